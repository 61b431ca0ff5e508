package check

import (
	"time"

	"hopwire/internal/sim"
)

// delayChecker verifies that a scheduled message does not arrive before its delay is over.
type delayChecker struct{ baseChecker }

func (c delayChecker) delivered(d *sim.Delivery) {
	f := d.History.Origin
	// A resend may have gone to another broker.
	if f.Delay == 0 || !f.At.Schedules() || f.At.ClockJumps() > 0 || f.Resent {
		return
	}
	if d.At < f.Sent+f.Delay-time.Millisecond { // a wall clock has whole milliseconds
		c.violate(Early, "before its delay of %v: %s", f.Delay, d.History)
	}
}

// orderedByDelay reports whether a message keeps its place among those of its producer that have
// the same delay. Jobs are ordered by the wall clock, so a jump of that may reorder them.
func orderedByDelay(f *sim.History) bool {
	for _, n := range f.Visited {
		if f.Delay > 0 && n.ClockJumps() > 0 {
			return false
		}
	}
	return true
}

// scheduledDelay returns how long the scheduled messages of a world may still have to wait.
func (m *Monitor) scheduledDelay() (longest time.Duration) {
	for _, f := range m.w.Ledger().Order {
		for _, n := range f.Visited {
			if f.Delay > 0 {
				longest = max(longest, f.Delay+n.ClockJumps())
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
