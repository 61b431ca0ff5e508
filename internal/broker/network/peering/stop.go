package peering

import (
	"slices"
	"time"
)

// Forwarding reports whether a bridge has messages in flight, or waiting to be forwarded. It
// ignores the bridges whose peer has confirmed nothing since the given monotonic time.
func (p *Peering) Forwarding(since time.Duration) bool {
	return slices.ContainsFunc(p.subs.all(), func(n *subscription) bool {
		return n.lastSettled >= since && n.hasWork()
	})
}

func (n *subscription) hasWork() bool {
	if n.sub.Info.Destination.IsAdvisory() {
		return false
	}
	if n.inFlight > 0 || n.backlog.Len() > 0 {
		return true
	}
	return slices.ContainsFunc(n.cursors, func(c cursor) bool {
		found, pagedOut := c.HasPending(relayScan)
		return found || pagedOut
	})
}
