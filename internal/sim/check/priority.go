package check

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// priorityChecker verifies that a broker with prioritizedMessages dispatches no message while one
// of higher priority waits for the same consumer. That is certain for a message which was sent to
// this broker and confirmed before the dispatch, unless it was scheduled for later.
type priorityChecker struct {
	baseChecker
	last map[feed]*lastDispatches
}

// feed is the messages that one consumer receives from one destination.
type feed struct {
	consumer message.ConsumerID
	dest     message.Destination
}

// lastDispatches has the latest delivery of each priority, or nil.
type lastDispatches [10]*sim.Delivery

func (c priorityChecker) delivered(d *sim.Delivery) {
	h := d.History
	if c.settling || !waitsInQueue(d) || !prioritizes(d.Node, h.Dest) {
		return
	}
	k := feed{d.Consumer, h.Dest}
	if c.last[k] == nil {
		c.last[k] = &lastDispatches{}
	}
	last := c.last[k]
	last[h.Origin.Priority] = d
	if !h.Confirmed || len(d.Path) > 0 || d.Redelivery > 0 || h.Delay > 0 {
		return
	}
	for priority, o := range last[:h.Priority] {
		if o != nil && o.Dispatched > h.ConfirmedAt {
			c.violate(Disorder, "%s of priority %d was dispatched while priority %d waited: %s",
				o.History.ID, priority, h.Priority, h)
		}
	}
}

// waitsInQueue reports whether a delivery comes from a queue or a durable subscription.
func waitsInQueue(d *sim.Delivery) bool { return d.History.Dest.IsQueue() || d.Durable != "" }

func prioritizes(n *sim.Node, d message.Destination) bool {
	return n.Policy(d).Dispatch.Prioritized
}

// mayBePrioritized reports whether a delivery may have waited anywhere in the order of priorities.
// On its way from another broker, a topic message may wait in a network durable subscription.
func (m *Monitor) mayBePrioritized(d *sim.Delivery) bool {
	h := d.History
	return (waitsInQueue(d) || len(d.Path) > 0) && slices.ContainsFunc(m.w.Nodes(),
		func(n *sim.Node) bool { return prioritizes(n, h.Dest) || prioritizes(n, h.Origin.Dest) })
}
