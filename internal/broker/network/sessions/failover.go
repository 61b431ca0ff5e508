package sessions

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// When a device's broker dies, its neighbours keep the device's messages in their network durable
// subscriptions. If the device connects to one of them and subscribes again, it gets copies. The
// originals go to the old broker when that returns, and the session's history then drops them.
//
// With roamingClients, kept.go usually acts first. This file then serves a device whose broker is
// older than 0.6.0, or has not been missed yet.

// takeNeighboursBacklog is called for a durable subscription that the client itself has just made.
func (s *Device) takeNeighboursBacklog(sub *Subscription) {
	if l := s.continuedListing(sub); l != nil && !l.Taken { // see kept.go
		s.copyBacklog(sub, l)
	}
}

// copyBacklog gives a subscription the messages that wait here for the neighbour of a listing.
func (s *Device) copyBacklog(sub *Subscription, l *listing) {
	if !s.beginCopy(sub, l) {
		return
	}
	// The messages are on disk. New ones wait behind them in a live part, as in any other move.
	sub = new(*s.subscriptions[sub.Filter])
	live := part{Name: s.createDurable(sub, true), AwaitsCopy: true}
	sub.Parts = append(slices.Clip(sub.Parts), live)
	s.store(sub)
	if h := &s.header; len(h.Sources) == 0 {
		h.Sources = []source{{Broker: s.t.rt.ID}}
		s.save()
	}
	s.freeze()
	s.arrive()
	s.resumeArrival(nil)
}

// beginCopy reports whether the copy continues in the background.
func (s *Device) beginCopy(sub *Subscription, l *listing) (background bool) {
	kept := slices.DeleteFunc(s.t.directory.keptFor(l), func(d *dest.Durable) bool {
		return d.Size() == 0
	})
	to := s.durable(sub.Durable)
	if len(kept) == 0 || to == nil {
		return false
	}
	isCurrent := func(m *message.Message) bool { return !s.t.network.IsStaleWill(m) }
	return to.CopyBacklog(dest.Kept{In: kept, After: l.After, Wanted: isCurrent})
}

// repeatCopies begins the copies again that a restart has interrupted. The session stays unsettled
// until its subscriptions are empty, so its history drops the messages that it gets twice.
func (s *Device) repeatCopies() {
	h := &s.header
	if h.left() || len(h.Sources) == 0 {
		return
	}
	for _, sub := range s.durableSubscriptions() {
		interrupted := slices.ContainsFunc(sub.Parts, func(p part) bool { return p.AwaitsCopy })
		l := s.t.directory.latest(h.ClientID, h.Login, sub.Topic)
		if interrupted && l != nil && !l.Left {
			h.HasRepeats = true
			s.history.unsettle()
			s.save()
			s.beginCopy(sub, l)
		}
	}
}
