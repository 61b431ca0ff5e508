package check

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// keptChecker compares the consumed messages on each disk (keepConsumed) with what applications
// have acknowledged on that broker.
type keptChecker struct{ baseChecker }

type keptKey struct {
	queue message.Destination
	id    message.MessageID
}

func (c keptChecker) end() {
	for _, n := range c.w.Nodes() {
		if n.LostDiskSince(0) || !n.Stores() {
			continue
		}
		copies := map[keptKey]int{}
		for _, b := range n.Kept() {
			for _, m := range b.Messages {
				copies[keptKey{b.Destination, m.ID}]++
			}
		}
		for _, sent := range c.w.Ledger().Order {
			for _, h := range append(slices.Clip(sent.Copies), sent) {
				c.compare(n, h, copies[keptKey{h.Dest, h.ID}])
			}
		}
	}
}

func (c keptChecker) compare(n *sim.Node, h *sim.History, copies int) {
	received, final, mayRepeat := 0, 0, false
	for _, d := range h.Deliveries {
		if d.Node != n {
			continue
		}
		received++
		mayRepeat = mayRepeat || !exactlyOnce(d) || !d.DeadIn.IsZero()
		if d.Final {
			final++
		}
	}
	mayRepeat = mayRepeat || outlivedAudit(h.Origin) || lostRecords(h.Origin)
	switch {
	case copies > received, copies > max(1, final) && !mayRepeat:
		c.violate(Invented, "%s keeps %d consumed copies of %s", n.Name(), copies, h)
	case copies < final && h.Origin.Persistent && c.keepsAll(n, h.Dest):
		c.violate(Lost, "%s keeps no consumed copy of %s", n.Name(), h)
	}
}

// keepsAll reports whether a broker has had no reason to leave out or delete a consumed message.
func (c keptChecker) keepsAll(n *sim.Node, queue message.Destination) bool {
	p := n.Policy(queue)
	return queue.Kind == message.Queue && p.KeepConsumed > c.w.Now()+n.ClockJumps() &&
		p.KeepConsumedLimitBytes == 0 && !n.HasLackedSpace() && c.w.Ledger().LastDeletion(queue) == 0
}
