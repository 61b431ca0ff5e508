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

// lacksListedTopic reports whether a neighbour's session has a subscription that this one lacks.
func (s *Session) lacksListedTopic() bool {
	has := map[listingKey]bool{}
	for _, sub := range s.subscriptions {
		has[listingKey{topic: sub.Topic, group: sub.group()}] = true
	}
	for _, l := range s.t.directory.byClientID[s.header.ClientID] {
		lacks := !has[listingKey{topic: l.Topic, group: l.Group}]
		if lacks && !l.Left && l.Login == s.header.Login {
			return true
		}
	}
	return false
}

// subscribedAnew is called for a durable subscription that the client itself has just made.
func (s *Session) subscribedAnew(sub *Subscription) {
	h := &s.header
	if !s.roams() {
		return
	}
	l := s.t.directory.latest(h.ClientID, h.Login, sub.Topic)
	// A session that had left may have had those messages on a third broker.
	continues := l != nil && !l.Left && l.Stamp >= max(h.Born, s.ended[sub.Filter])
	if !h.Unsettled && (continues || s.t.isCutOff(sub)) {
		s.unsettle()
		s.save()
	}
	if continues && s.jms == nil && !l.Taken { // see kept.go
		s.copyBacklog(sub, l)
	}
}

// copyBacklog gives a subscription the messages that wait here for the neighbour of a listing.
func (s *Session) copyBacklog(sub *Subscription, l *listing) {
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
	if s.arrival == nil {
		s.arrive()
	}
	s.resumeArrival(nil)
}

// beginCopy reports whether the copy continues in the background.
func (s *Session) beginCopy(sub *Subscription, l *listing) (background bool) {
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
func (s *Session) repeatCopies() {
	h := &s.header
	for _, sub := range s.durableSubscriptions() {
		interrupted := slices.ContainsFunc(sub.Parts, func(p part) bool { return p.AwaitsCopy })
		l := s.t.directory.latest(h.ClientID, h.Login, sub.Topic)
		if interrupted && l != nil && !l.Left {
			h.HasRepeats = true
			s.unsettle()
			s.save()
			s.beginCopy(sub, l)
		}
	}
}
