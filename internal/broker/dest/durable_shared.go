package dest

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A shared subscription is a durable subscription of message.SharedClientID. Any number of
// consumers read from its queue, and each message goes to one of them.

// IsShared reports whether the subscription is a shared one.
func (s *Durable) IsShared() bool { return s.Key.ClientID == message.SharedClientID }

// CheckMember is Sharing.CheckMember for any consumer of a durable subscription.
func (r *Registry) CheckMember(info *message.ConsumerInfo, perms *access.Permissions) error {
	if info.ClientID != message.SharedClientID {
		return nil
	}
	return r.hooks.Sharing.CheckMember(info, perms)
}

// Members returns the number of members of a shared subscription that are connected here.
func (s *Durable) Members() int {
	if s.Consumer == nil || !s.IsShared() {
		return 0
	}
	return 1 + len(s.others)
}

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

// ConnectedMayRead reports whether a connected member may read a topic.
func (s *Durable) ConnectedMayRead(topic message.Destination) bool {
	mayRead := func(c Consumer) bool { return c.Conn().Permissions.Has(access.Read, topic) }
	// With a permission by {user}, the few consumers of the topic lead to its reader at once.
	if d := s.Dest.r.Find(topic); d != nil && len(d.Consumers) < len(s.others) {
		for _, c := range d.Consumers {
			if c.Info().SubscriptionName == s.Key.Name && slices.Contains(s.others, c) && mayRead(c) {
				return true
			}
		}
	}
	return s.Consumer != nil && (mayRead(s.Consumer) || slices.ContainsFunc(s.others, mayRead))
}

// MembersMayRead reports whether a member on this broker, connected or not, may read a topic.
func (s *Durable) MembersMayRead(topic message.Destination) bool {
	if network.JMSSubscriptionOf(s.Key.Name) != "" {
		return true // each member has the permission to read all of it
	}
	// The sessions answer from an index, while the connected members are asked one by one.
	reads, exists := s.Dest.r.hooks.Groups.GroupReads(s.Key.Name, topic)
	return reads || s.ConnectedMayRead(topic) || (!exists && s.Consumer == nil)
}

// RemoteMembers returns the number of members on other brokers that read from the subscription. A
// hub rounds it down for its spokes.
func (s *Durable) RemoteMembers() int { return s.remoteMembers }

// SetRemoteMembers sets RemoteMembers. A subscription that has any is not offline.
func (s *Durable) SetRemoteMembers(n int) {
	if (s.remoteMembers == 0) != (n == 0) && !s.InUse() {
		s.Since = s.Dest.r.rt.Mono()
	}
	s.remoteMembers = n
}

// IsOffline reports whether nobody reads from the subscription, on any broker.
func (s *Durable) IsOffline() bool { return !s.InUse() && s.remoteMembers == 0 }

// FeedGroups is Sharing.Feed for a topic that may have no shared subscriptions.
func (d *Destination) FeedGroups(m *message.Message) []*Binding {
	if len(d.Shared) == 0 {
		return nil
	}
	return d.r.hooks.Sharing.Feed(d, m)
}

// AddInMemory adds a message that another broker stores. It returns nil if the subscription does
// not cover the topic.
func (s *Durable) AddInMemory(topic *Destination, m *message.Message) *queue.Entry {
	if s.BindingOf(topic) == nil {
		return nil
	}
	topic.Counts.Enqueued++
	e := s.Dest.Queue.AddAt(topic.r.logSequence(m), m, topic.r.rt.Mono())
	s.added(e, nil, nil)
	return e
}

// MembersNarrowed makes the consumers of a shared subscription release the messages that only a
// former member could read.
func (s *Durable) MembersNarrowed() {
	for _, c := range s.Dest.Queue.Cursors() {
		c.Rescan()
	}
}
