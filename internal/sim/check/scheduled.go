package check

import (
	"slices"
	"time"

	"hopwire/internal/sim"
)

// delayChecker verifies that a scheduled message does not arrive before its delay is over.
type delayChecker struct{ baseChecker }

func (c delayChecker) delivered(d *sim.Delivery) {
	h := d.History.Origin
	// A resend may have gone to another broker.
	if h.Delay == 0 || !h.At.Schedules() || h.At.ClockJumps() > 0 || h.Resent {
		return
	}
	if d.At < h.Sent+h.Delay-time.Millisecond { // a wall clock has whole milliseconds
		c.violate(Early, "before its delay of %v: %s", h.Delay, d.History)
	}
}

// orderedByDelay reports whether a message keeps its place among those of its producer that have
// the same delay. Jobs are ordered by the wall clock, so a clock jump may reorder them.
func orderedByDelay(h *sim.History) bool {
	return h.Delay <= 0 ||
		!slices.ContainsFunc(h.Visited, func(n *sim.Node) bool { return n.ClockJumps() > 0 })
}

// scheduledDelay returns how long the scheduled messages of a world may still have to wait.
func (m *Monitor) scheduledDelay() (longest time.Duration) {
	for _, h := range m.w.Ledger().Order {
		for _, n := range h.Visited {
			if h.Delay > 0 {
				longest = max(longest, h.Delay+n.ClockJumps())
			}
		}
	}
	return longest
}

// jobCount returns the number of scheduled messages on the running brokers.
func (m *Monitor) jobCount() (count int64) {
	for _, n := range m.w.Nodes() {
		if n.Up() && n.Schedules() {
			for _, d := range n.Core().Status().Destinations {
				count += d.Scheduled
			}
		}
	}
	return count
}
