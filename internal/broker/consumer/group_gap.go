package consumer

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
)

// An application that opens a consumer for each message frees its message group with each close. If
// an idle consumer on another broker took the group each time, the group's backlog would cross the
// link back and forth. So the group waits briefly for the next consumer on this broker.

// groupGapTime is how long a message group waits for the replacement of its consumer.
const groupGapTime = 250 * time.Millisecond

// groupGap is the time between two consumers of one message group.
type groupGap struct {
	group string
	// takenAt and closedAt are when the last consumer received its message, and when it closed.
	takenAt, closedAt time.Duration
}

// beginGroupGap is called when a consumer closes after one message.
func (c *Consumer) beginGroupGap(d *dest.Destination, h *habit) {
	if c.slowStart.firstGroup == "" || len(d.Bridges) == 0 || !d.LeasesGroups() {
		return
	}
	gap := groupGap{c.slowStart.firstGroup, c.slowStart.firstAt, c.m.rt.Mono()}
	h.groupGaps = append(h.groupGaps, gap)
	c.m.rt.After(groupGapTime, func() {
		if i := slices.Index(h.groupGaps, gap); i >= 0 {
			h.groupGaps = slices.Delete(h.groupGaps, i, i+1)
			d.ConsumersChanged()
		}
	})
}

// endGroupGap is called when a new consumer receives its first message, which is of that group. If
// no gap is for that group, the replacement has found other work, and the oldest gap ends instead.
func (m *Manager) endGroupGap(d *dest.Destination, group string) {
	q := m.queues.Peek(d)
	if q == nil || len(q.habit.groupGaps) == 0 {
		return
	}
	i := q.habit.indexOfGap(group)
	if i < 0 {
		i = 0
		m.rt.Soon(d.ConsumersChanged) // the caller is in the middle of a dispatch
	}
	q.habit.groupGaps = slices.Delete(q.habit.groupGaps, i, i+1)
}

func (h *habit) indexOfGap(group string) int {
	return slices.IndexFunc(h.groupGaps, func(gap groupGap) bool { return gap.group == group })
}

// KeepsGroup reports whether a free message group stays here for the replacement of its consumer,
// rather than go to another broker. That broker has had consumers since openedAt, and leftAt is
// when the last consumer of any other broker has closed.
//
// A remote consumer that has opened during the gap may be the replacement itself, as behind a load
// balancer, and so does not wait. It is another application's if a remote consumer was also open
// while the local one had its message.
func (m *Manager) KeepsGroup(d *dest.Destination, group string,
	openedAt, leftAt time.Duration) bool {
	q := m.queues.Peek(d)
	if q == nil {
		return false
	}
	i := q.habit.indexOfGap(group)
	if i < 0 {
		return false
	}
	gap := q.habit.groupGaps[i]
	return openedAt < gap.closedAt || leftAt > gap.takenAt
}
