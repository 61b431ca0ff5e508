package consumer

import (
	"time"

	"hopwire/internal/broker/dest"
)

// Progress says whether a consumer is working, and how fast.
type Progress struct {
	// PerSecond is the consumer's recent rate of finished messages. It is 0 if the consumer is
	// stalled, or has finished no message yet.
	PerSecond float64
	// Pause is the usual time between acknowledgements, or 0 if that is less than a second.
	Pause time.Duration
	// Silence is how long the consumer has held messages without finishing any. Stalled is set if
	// Silence is much longer than Pause.
	Silence time.Duration
	Stalled bool
}

// Progress returns the consumer's progress on all of its destinations together.
func (c *Consumer) Progress() Progress {
	now := c.m.rt.Mono()
	p := Progress{PerSecond: c.finished.WorkRate(now), Pause: c.finished.Pause()}
	if c.Stats().InFlight > 0 {
		p.Silence, p.Stalled = c.finished.Silence(now), c.finished.Stalled(now)
	}
	return p
}

// HoldsUp reports whether a queue has pending messages that the consumer would take if it had
// capacity.
func (c *Consumer) HoldsUp(d *dest.Destination) bool {
	i := c.cursorIndex(d)
	return i >= 0 && c.hasPending(c.cursors[i])
}

// QueueCount returns the number of queues that the consumer reads.
func (c *Consumer) QueueCount() int { return len(c.cursors) }

// milestones samples, about once a minute, the number of a consumer's latest finished delivery.
type milestones struct {
	older, newer uint64        // the last two samples; older is at least a minute old
	at           time.Duration // when newer was sampled
}

func (m *milestones) note(now time.Duration, furthest uint64) {
	if now-m.at >= time.Minute {
		*m = milestones{older: m.newer, newer: furthest, at: now}
	}
}

// PassedOver counts the messages of a queue that the consumer still holds, although it finished a
// later one more than a minute ago.
func (c *Consumer) PassedOver(d *dest.Destination) (count int64) {
	c.window.Each(func(x *delivery) {
		if x.Number < c.milestones.older && c.queueHolding(x) == d {
			count++
		}
	})
	return count
}

// HasFinishedAny reports whether the consumer has ever finished a message.
func (c *Consumer) HasFinishedAny() bool { return c.finished.Total() > 0 }
