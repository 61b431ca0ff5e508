package dest

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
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
	}
}

// anyMemberMayRead reports whether a member of a shared subscription, connected or not, may read a
// topic.
func (s *Durable) anyMemberMayRead(topic message.Destination) bool {
	mayRead := func(c Consumer) bool { return c.Conn().Rights.Has(access.Read, topic) }
	if s.Consumer != nil && mayRead(s.Consumer) {
		return true
	}
	reads, exists := s.Dest.r.hooks.Groups.GroupReads(s.Key.Name, topic)
	return reads || !exists && s.Consumer == nil || slices.ContainsFunc(s.others, mayRead)
}

// MembersNarrowed makes the consumers of a shared subscription release the messages that only a
// former member could read.
func (s *Durable) MembersNarrowed() {
	for _, c := range s.Dest.Queue.Cursors() {
		c.Rescan()
	}
}
