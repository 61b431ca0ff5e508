package dest

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/lists"
	"hopwire/internal/message"
)

// A shared subscription is a durable subscription of message.SharedClientID. Any number of
// consumers read from its queue, and each message goes to one of them.

// IsShared reports whether the subscription is a shared one.
func (s *Durable) IsShared() bool { return s.Key.ClientID == message.SharedClientID }

// Leave records that a consumer has left. Another consumer of a shared subscription takes its
// place.
func (s *Durable) Leave(c Consumer) {
	switch {
	case s.Consumer != c:
		lists.Remove(&s.others, c)
	case len(s.others) == 0:
		s.Detach()
	default:
		s.Consumer, s.others = s.others[0], s.others[1:]
		s.rights = s.Consumer.Conn().Rights
	}
}

// othersMayRead reports whether a further consumer of a shared subscription may read a topic.
func (s *Durable) othersMayRead(topic message.Destination) bool {
	return slices.ContainsFunc(s.others, func(c Consumer) bool {
		return c.Conn().Rights.Has(access.Read, topic)
	})
}
