package wire

import (
	"strings"

	"hopwire/internal/message"
	"hopwire/openwire"
)

// Trust lifts the guard: the peer has logged in.
func (s *Session) Trust() {
	s.trusted.Store(true)
	if s.login != nil {
		s.login.Stop()
	}
}

// noLogin ends a session that nobody came to trust.
func (s *Session) noLogin() {
	if !s.trusted.Load() {
		s.fail(message.Errorf(message.Unavailable, "%w within %v after the OpenWire handshake",
			ErrNoLogin,
			s.cfg.HelloTimeout))
	}
}

// listBytes is what the early lists of all sessions of a hub may take together. OpenWire's longest
// list, of 32,767 subscribers with usual names, takes half of it.
const listBytes = 16 << 20

// earlyList is the one large frame that may come before the login: up to 5.17, a bridge of ActiveMQ
// with syncDurableSubs lists its durable subscribers first. It is not decoded until the peer is
// trusted, and so comes behind the login, as that of later versions does.
type earlyList struct {
	announced bool
	bytes     int64 // of Hub.lists
	frame     []byte
}

// notice looks at a command that came before the login.
func (l *earlyList) notice(c message.Command) {
	if info, ok := c.(*message.BrokerInfo); ok {
		l.announced = strings.Contains(info.NetworkProperties, "syncDurableSubs=true")
	}
}

// keepList reads a frame that is too large for a stranger, if it is the list that was announced.
// room is that of all other frames, for which no stranger shall make anybody wait.
func (s *Session) keepList(frames *openwire.FrameReader, big *openwire.FrameTooBigError,
	room openwire.FrameRoom) error {
	refuse := func(more string) error {
		return message.Errorf(message.Limit, "%w, and a frame of %d bytes exceeds the limit of %d"+
			" for unauthenticated connections, which maxFrameSize does not raise%s",
			ErrNoLogin, big.Size, big.Limit, more)
	}
	switch l := &s.list; {
	case !l.announced || l.frame != nil || big.Size > listBytes:
		return refuse("")
	case s.peer.Format.Cache: // what follows could not be decoded first
		return refuse("; a syncDurableSubs list may be larger if wireFormat.cacheEnabled is off")
	}
	if s.list.bytes = big.Size; s.cfg.Hub.lists.Add(big.Size) > listBytes {
		return refuse("; the memory for syncDurableSubs lists is in use by other connections")
	}
	frames.SetRoom(nil)
	frames.SetLimit(big.Size)
	one, err := frames.ReadBatch() // nothing is read beyond the end of a large frame
	frames.SetLimit(big.Limit)
	frames.SetRoom(room)
	if err != nil {
		return err
	}
	if one[0][0] != openwire.TypeBrokerSubscriptionInfo {
		return refuse("")
	}
	s.list.frame = one[0]
	return nil
}

// dropList gives up the list, if there is one, and its room.
func (s *Session) dropList() (frame []byte) {
	s.cfg.Hub.lists.Add(-s.list.bytes)
	frame, s.list = s.list.frame, earlyList{}
	return frame
}
