package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/openwire"
)

// maxSkippedFrame is the largest oversized frame that is skipped. A larger size more likely means a
// corrupt stream.
const maxSkippedFrame = 1 << 30

// Codec is the session.Codec of one OpenWire connection.
//
// A message above the frame limit is skipped and reported as a *message.Oversized, whose Cause is
// the *openwire.FrameTooBigError. The session continues, unless the object cache is enabled: the
// skipped frame may have changed the cache, so the session closes after the response.
type Codec struct {
	shared *Codecs
	peer   Peer
}

// Codecs makes the codecs of one connector, whose sessions must belong to one hub. They share the
// offer and the encoded hello.
type Codecs struct {
	offer Offer

	once  sync.Once // sets the following fields at the first greeting
	hello *openwire.WireFormatInfo
	frame []byte // hello, encoded; its last eight bytes are the value of clockOption
	err   error
}

// NewCodecs returns the Codecs of a connector.
func NewCodecs(offer Offer) *Codecs { return &Codecs{offer: offer} }

// New returns the codec for one connection.
func (cs *Codecs) New() *Codec { return &Codec{shared: cs} }

// NewCodec returns the codec for a single connection.
func NewCodec(offer Offer) *Codec { return NewCodecs(offer).New() }

// greeting returns the frame of the hello, with the current time.
func (cs *Codecs) greeting(run int64) ([]byte, error) {
	cs.once.Do(func() {
		o := cs.offer.withShape().withRun(run)
		if cs.hello, cs.err = openwire.NewHello(o.Version, o.helloOptions()); cs.err == nil {
			cs.frame, cs.err = cs.hello.AppendFrame(nil)
		}
	})
	if cs.err != nil {
		return nil, cs.err
	}
	frame := bytes.Clone(cs.frame)
	binary.BigEndian.PutUint64(frame[len(frame)-8:], uint64(time.Now().UnixMilli()))
	return frame, nil
}

// PeerOf returns the result of the handshake of an OpenWire session. It is valid from Handler.Up
// on.
func PeerOf(s *session.Session) Peer { return s.Codec().(*Codec).peer }

// Name implements session.Codec.
func (c *Codec) Name() string { return "OpenWire" }

// Greeting implements session.Codec. Both sides send their hello without waiting for the other.
func (c *Codec) Greeting(s *session.Stream) ([]byte, error) { return c.shared.greeting(s.RunID()) }

// Handshake implements session.Codec.
func (c *Codec) Handshake(s *session.Stream) (session.Agreement, error) {
	in := &input{from: s}
	frames := openwire.NewFrameReader(in)
	first, err := frames.ReadBatch()
	if err != nil {
		return session.Agreement{}, err
	}
	offer := &c.shared.offer
	peer, err := offer.negotiate(c.shared.hello, first[0], s.Remote())
	if err != nil {
		return session.Agreement{}, err
	}
	c.peer, in.open = peer, true
	if shape := offer.agreeOnShape(&c.peer); shape != (transport.Shape{}) {
		in.from = s.Shape(shape)
	}
	frames.SetLimit(openwire.HelloLimit)
	frames.SetRoom(s.FrameBudget())
	enc := NewEncoder(peer.Format)
	enc.apart = s.WriteApart
	enc.jakarta = needsJakartaNames(peer.Options)
	return session.Agreement{
		Reader: &reader{stream: s, frames: frames, decoder: NewDecoder(peer.Format),
			frameLimit: offer.FrameLimit, cache: peer.Format.Cache,
			takesPieces: peer.HopwireLevel > 0},
		Encoder: enc, Inactivity: peer.Format.Inactivity, InitialDelay: peer.Format.InitialDelay,
		ReadTimeout: transport.ReadTimeout(offer.Options.MaxInactivityDuration,
			peer.Options.MaxInactivityDuration),
		Echo: peer.HopwireLevel > 0, NoDelay: peer.Format.TCPNoDelay,
	}, nil
}

// reader is the session.Reader of OpenWire.
type reader struct {
	stream     *session.Stream
	frames     *openwire.FrameReader
	decoder    *Decoder
	frameLimit int64 // after the login; before it, openwire.HelloLimit
	cache      bool  // the object cache is enabled
	trusted    bool  // frameLimit is in force
	// undecoded is the rest of the last read, if a batch has ended early. It is valid until the next.
	undecoded [][]byte

	takesPieces bool
	body        *partialBody // nil unless a message is arriving in pieces

	// One large frame is allowed before the login: with syncDurableSubs, a bridge of ActiveMQ up to
	// 5.17 first lists its durable subscribers. The frame is kept and decoded after the login, where
	// later versions send it. The longest possible list, 32,767 subscribers with typical names, takes
	// half of session.PreLoginBudget.
	listAnnounced bool
	list          []byte
}

// ReadBatch implements session.Reader.
func (r *reader) ReadBatch(b *session.Batch) error {
	r.noticeLogin()
	if r.trusted && r.list != nil {
		list := r.list
		r.list = nil
		r.stream.ReleaseBeforeLogin()
		return r.decode(b, [][]byte{list})
	}
	if len(r.undecoded) > 0 {
		return r.decode(b, r.undecoded)
	}
	frames, err := r.frames.ReadBatch()
	if err == nil {
		return r.decode(b, frames)
	}
	big, ok := errors.AsType[*openwire.FrameTooBigError](err)
	switch {
	case !ok:
		return err
	case r.trusted:
		return r.skip(b, big)
	case r.noticeLogin(): // the login succeeded during the read: the next call has the full limit
		return nil
	}
	return r.keepList(big)
}

// HasMore implements session.Lookahead.
func (r *reader) HasMore() bool {
	isCommand := func(frame []byte) bool {
		return len(frame) == 0 || frame[0] != openwire.TypeKeepAliveInfo
	}
	for !slices.ContainsFunc(r.undecoded, isCommand) {
		frames, err := r.frames.ReadBatch()
		if err != nil {
			r.undecoded = nil
			// Such a frame stays unread, and the login raises the limit.
			_, isLarge := errors.AsType[*openwire.FrameTooBigError](err)
			return isLarge
		}
		r.undecoded = frames
	}
	return true
}

// noticeLogin raises the frame limit once the peer has logged in, and reports whether it has.
func (r *reader) noticeLogin() bool {
	if !r.trusted && r.stream.Trusted() {
		r.trusted = true
		r.frames.SetLimit(r.frameLimit)
	}
	return r.trusted
}

// decode adds the frames' commands to b, up to the first invalid frame. While the stream is
// restrained, it stops after a message.
func (r *reader) decode(b *session.Batch, frames [][]byte) error {
	r.undecoded = nil
	for i := 0; i < len(frames); i++ {
		if r.takesPieces && frames[i][0] == openwire.TypePartialCommand {
			// A piece may have to wait for memory, so the commands before it are handled first.
			if i > 0 {
				r.undecoded = frames[i:]
				return nil
			}
			if err := r.addPiece(frames[i]); err != nil {
				return err
			}
			continue
		}
		c, err := r.decoder.decode(frames[i], b.Acks())
		if err != nil {
			return err
		}
		switch c := c.(type) {
		case *message.Message:
			if r.body != nil && r.body.commandID == c.CommandID {
				r.joinBody(c)
			}
			if i+1 < len(frames) && r.stream.Restrained() {
				b.Add(c)
				r.undecoded = frames[i+1:]
				return nil
			}
		case *message.MessageAck:
			b.Add(c)
			fast := r.decoder.fast
			for ; fast != nil && i+1 < len(frames) && fast.NextAck(frames[i], frames[i+1]); i++ {
				b.RepeatAck()
			}
			continue
		case *message.KeepAliveInfo:
			if !c.ResponseRequired && c.CommandID == 0 {
				if len(frames) == 1 {
					b.PeerIdle()
					r.frames.Shrink()
				}
				continue // a periodic keep-alive, which only the inactivity monitor needs
			}
		case *message.BrokerInfo:
			r.listAnnounced = strings.Contains(c.NetworkProperties, "syncDurableSubs=true")
		}
		b.Add(c)
	}
	return nil
}

// skip discards a frame above the limit and, if it is a message, reports it as oversized.
func (r *reader) skip(b *session.Batch, big *openwire.FrameTooBigError) error {
	if big.Size > maxSkippedFrame {
		return big
	}
	head, err := r.frames.Skip()
	if err != nil {
		return err
	}
	m := r.decoder.head(head)
	if m == nil {
		return big
	}
	b.Add(&message.Oversized{Message: m, Cause: big})
	if r.cache {
		b.CloseAfter(big.Error())
	}
	return nil
}

// keepList reads a frame that exceeds the limit before login, if it is the announced list of
// durable subscribers. Any other such frame is an error.
func (r *reader) keepList(big *openwire.FrameTooBigError) error {
	refuse := func(more string) error {
		return message.Errorf(message.Limit, "%w, and a frame of %d bytes exceeds the limit of %d"+
			" for unauthenticated connections, which maxFrameSize does not raise%s",
			session.ErrNoLogin, big.Size, big.Limit, more)
	}
	switch {
	case !r.listAnnounced || r.list != nil || big.Size > session.PreLoginBudget:
		return refuse("")
	case r.cache: // later frames could not be decoded before this one
		return refuse("; a syncDurableSubs list may be larger if wireFormat.cacheEnabled is off")
	case !r.stream.ReserveBeforeLogin(big.Size):
		return refuse("; the memory for syncDurableSubs lists is in use by other connections")
	}
	r.frames.SetRoom(nil)
	r.frames.SetLimit(big.Size)
	one, err := r.frames.ReadBatch() // it never reads beyond the end of a large frame
	r.frames.SetLimit(big.Limit)
	r.frames.SetRoom(r.stream.FrameBudget())
	if err != nil {
		return err
	}
	if one[0][0] != openwire.TypeBrokerSubscriptionInfo {
		return refuse("")
	}
	r.list = one[0]
	return nil
}

// Unsendable returns the response that a bridge gets, in place of its peer's, for a message that
// could not be encoded (session.Handler.Unsent). The exception's class says whether the message was
// too large.
func Unsendable(m *message.Message, err error) *message.Response {
	reason, kind := message.NotEncodable, message.Protocol
	if _, big := errors.AsType[*openwire.FrameTooBigError](err); big {
		reason, kind = message.FrameTooBig, message.Limit
	}
	return &message.Response{Correlation: m.CommandID,
		Exception: &message.Throwable{Class: reason.Class(), Message: err.Error(), Kind: kind}}
}
