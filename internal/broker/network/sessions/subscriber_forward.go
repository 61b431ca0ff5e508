package sessions

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// A subscriber's dead letters stay on the broker where they have failed. An operator may retry them
// there after the subscriber has moved. They then go into a session that has left, which hands them
// over like any late message. If that session has ended, a stand-in takes its place.

// HasMoved reports whether a durable subscription has left this broker, and ForwarderFor can reach
// it.
func (t *Subscribers) HasMoved(key network.DurableKey) bool {
	if s := t.byClientID[sessionID(key)]; s != nil {
		return s.header.left()
	}
	return t.presentListing(sessionID(key)) != nil
}

// Wants reports whether the topic and the selector of a subscription that HasMoved match a message.
// Unlike ForwarderFor, it creates no stand-in, so a dry run can call it.
func (t *Subscribers) Wants(key network.DurableKey, m *message.Message) bool {
	matches := func(sub *Subscription) bool {
		x, err := selector.Parse(sub.Selector)
		return err == nil && policy.Matches(sub.topic(), m.Destination) &&
			x.Matches(message.View{Message: m})
	}
	if s := t.byClientID[sessionID(key)]; s != nil {
		return slices.ContainsFunc(s.durableSubscriptions(), matches)
	}
	return matches(t.presentListing(sessionID(key)).subscription())
}

// ForwarderFor returns a durable subscription whose new messages follow a subscriber that HasMoved.
// It returns nil while the subscriber's old session is ending.
func (t *Subscribers) ForwarderFor(key network.DurableKey) *dest.Durable {
	id := sessionID(key)
	s := t.byClientID[id]
	if s == nil {
		l := t.presentListing(id)
		s = t.createStandIn(id, l.ConnectTime)
		s.client.standIn([]backlog{{l, l.subscription()}}, true)
		s.save()
		t.network.Flood(s.claim(), nil) // the successor answers, and pulls
	}
	for _, sub := range s.durableSubscriptions() {
		all, _ := s.durablesOf(sub)
		for _, d := range all {
			if !d.Frozen {
				return d
			}
		}
	}
	return nil
}

// presentListing returns the listing of the neighbour that has a subscription now, or nil.
func (t *Subscribers) presentListing(id string) (found *listing) {
	if !t.outlivesBrokers() || !t.mayAdopt() || t.claims[id] != nil {
		return nil
	}
	for _, l := range t.directory.byClientID[id] {
		// The client may have changed or ended its subscription on a neighbour that is absent.
		isCurrent := !l.Left && !l.Forgotten && !t.directory.isAbsent(l.peer)
		if isCurrent && l.Subscribed != 0 && (found == nil || l.ConnectTime > found.ConnectTime) {
			found = l
		}
	}
	return found
}
