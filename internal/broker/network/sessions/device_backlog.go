package sessions

import (
	"slices"

	"hopwire/internal/broker/dest"
)

// When a device's broker dies, its neighbours keep the device's messages in their network durable
// subscriptions. With roamingClients, they usually hand these messages over when the device
// connects (kept.go). They cannot do so without that setting, or if they have not missed that
// broker yet.
//
// A device that connects to such a neighbour finds no session, and subscribes again. That tells the
// neighbour what the listing does not, so the neighbour then gives the messages to its own session.
// The originals go to the old broker when it returns, and the session's history drops them.

// takeNeighboursBacklog gives a subscription the messages that wait here for the neighbour on which
// the device has had the same subscription.
func (s *Device) takeNeighboursBacklog(filter string) {
	sub := s.subscriptions[filter]
	l := s.continuedListing(sub)
	hasMessages := func(kept *dest.Durable) bool { return kept.Size() > 0 }
	if l == nil || l.Taken || !slices.ContainsFunc(s.t.directory.keptFor(l), hasMessages) {
		return
	}
	if s.previewOf(l.peer) != nil && !s.t.directory.isAbsent(l.peer) {
		return // that neighbour hands the messages over itself
	}
	st := s.t.newKeptState(l)
	st.addBacklog(l, sub)
	s.addLivePart(sub, part{AwaitsCopy: true})
	s.putLiveLast()
	// No other broker is a source, so the live part need not wait until they know the subscription.
	s.arrive().keptFirst = true
	s.takeKept([]*sessionState{st})
}

// resumeBacklogs repeats each takeNeighboursBacklog that a restart may have interrupted. The
// history drops the messages that the session then has twice.
func (s *Device) resumeBacklogs() {
	if s.header.left() || len(s.header.Sources) == 0 {
		return
	}
	for _, sub := range s.durableSubscriptions() {
		if slices.ContainsFunc(sub.Parts, func(p part) bool { return p.AwaitsCopy }) {
			s.takeNeighboursBacklog(sub.Filter)
		}
	}
}

// markOlderCopies flags the messages of a device's older sessions if the latest of those has had a
// successor. That successor is then out of reach, and so is the record of what it has delivered. A
// subscriber has a historyGap for this case.
func (s *session) markOlderCopies(lacksSuccessor bool) {
	for _, sub := range s.durableSubscriptions() {
		all, _ := s.durablesOf(sub)
		for _, d := range all {
			d.EndGap()
			if lacksSuccessor {
				d.MarkPending()
				d.MarkHandovers()
			}
		}
	}
}
