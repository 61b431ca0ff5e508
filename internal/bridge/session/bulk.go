package session

import (
	"slices"

	"hopwire/internal/domain/message"
)

// A link may carry a topic subscription for each device of a fleet. Its start and its end handle
// those in slices, between which the loop serves the clients. For a topic in a later slice, it is
// as if the link had started, or its failure had been noticed, a moment later.

// sliceSize is how many subscriptions one event handles.
const sliceSize = 256

// firstSlice divides subscriptions into those to handle at once and those that can wait. Only
// topics can: queues have messages in doubt, and advisories carry the demand.
func firstSlice(all []*demandSub) (now, later []*demandSub) {
	for _, d := range all {
		if len(now) >= sliceSize && d.Dest.Kind == message.Topic && !d.Dest.IsAdvisory() {
			later = append(later, d)
		} else {
			now = append(now, d)
		}
	}
	return now, later
}

// nextSlice removes a slice from the start of a list, and returns it.
func nextSlice(list *[]*demandSub) []*demandSub {
	n := min(len(*list), sliceSize)
	slice := (*list)[:n]
	*list = (*list)[n:]
	return slice
}

// openWaiting opens all waiting subscriptions, oldest first.
func (s *Session) openWaiting() {
	if s.phase == Running && !s.stopping {
		s.openInSlices(firstSlice(s.table.Ordered()))
	}
}

func (s *Session) openInSlices(now, later []*demandSub) {
	for _, d := range now {
		s.open(d)
	}
	if len(later) > 0 && s.phase == Running {
		next := nextSlice(&later)
		s.group.env.Soon(func() { s.openInSlices(next, later) })
		return
	}
	s.hasOpenedAll = true
	s.reviewDirect()
}

// closeSubscriptions closes the subscriptions of a session that has ended. Until its turn has come,
// a subscription takes no message (see Gate).
func (s *Session) closeSubscriptions() {
	g := s.group
	now, later := firstSlice(s.table.Ordered())
	closeEnded(now)
	// A stop must be complete when it is reported, and another link to the peer may be about to take
	// over the network durables.
	if s.stopping || s.closedLocally != nil || g.Find(s.hasSamePeer) != nil {
		closeEnded(later)
		return
	}
	if len(g.toClose) == 0 && len(later) > 0 {
		g.env.Soon(g.closeNextSlice)
	}
	g.toClose = append(g.toClose, later...)
}

func (g *Group) closeNextSlice() {
	slice := nextSlice(&g.toClose)
	if len(g.toClose) > 0 {
		g.env.Soon(g.closeNextSlice)
	} else {
		g.toClose = nil // frees the ended sessions
	}
	closeEnded(slice)
}

// finishClosing closes what the ended sessions with the same peer have left, because this new one
// needs their network durables.
func (s *Session) finishClosing() {
	g := s.group
	var left []*demandSub
	g.toClose = slices.DeleteFunc(g.toClose, func(d *demandSub) bool {
		same := s.hasSamePeer(d.session)
		if same {
			left = append(left, d)
		}
		return same
	})
	closeEnded(left)
}

// hasSamePeer compares the names too, because an ActiveMQ peer has a new id after each start.
func (s *Session) hasSamePeer(other *Session) bool {
	return s.peer.ID == other.peer.ID || s.peer.Name == other.peer.Name
}

func closeEnded(list []*demandSub) {
	for _, d := range list {
		if s := d.session; d.State.Subscribed() && d != s.closedLocally {
			s.unsubscribe(d)
		}
		d.withdraw()
	}
}
