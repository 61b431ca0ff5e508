package sim

import "time"

// CalmSince returns since when two brokers have been able to talk and to store without any fault,
// over all of their links. ok is false if they are not now. It asks neither broker.
func (w *World) CalmSince(a, b *Node, links int) (since time.Duration, ok bool) {
	c := w.cable(a.Name(), b.Name())
	if !a.isCalm() || !b.isCalm() || c.refuses() != nil || len(c.sockets) != links {
		return 0, false
	}
	since = max(a.disturbed, b.disturbed, c.healed)
	for _, s := range c.sockets {
		if s.ends[0].gone() || s.ends[1].gone() {
			return 0, false
		}
		since = max(since, s.opened, s.stall)
	}
	return since, true
}

// isCalm reports whether the broker runs on a sound disk. A replicated store has faults of its own,
// and never counts as sound.
func (n *Node) isCalm() bool {
	soundDisk := n.disk.slow == 0 && n.disk.failPercent == 0 && !n.limited && n.group == nil
	return n.Up() && !n.stopping && !n.locked && soundDisk
}
