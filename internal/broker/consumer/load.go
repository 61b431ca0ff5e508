package consumer

import "time"

// This file says how busy a consumer is, for queues with preferLocalConsumers.

const (
	// Finished messages count as recent during the current and the previous period of this length.
	recentPeriod = 100 * time.Millisecond
	// startTime is how long a consumer that was idle has to show that it is fast.
	startTime = 20 * time.Millisecond
	// A consumer that has needed less than quickWork for a message has quickStartTime instead, so that
	// a short pause of its process does not spread a burst over the network.
	quickWork      = 2 * time.Millisecond
	quickStartTime = 100 * time.Millisecond
)

// recentCount counts the messages that were finished in the present and the previous period.
type recentCount struct {
	period            time.Duration // the start of the present period
	present, previous int32
}

func (r *recentCount) advance(now time.Duration) {
	switch age := now - r.period; {
	case age >= 2*recentPeriod:
		*r = recentCount{period: now}
	case age >= recentPeriod:
		*r = recentCount{period: r.period + recentPeriod, previous: r.present}
	}
}

func (r *recentCount) add(now time.Duration, n int) {
	r.advance(now)
	r.present += int32(n)
}

func (r *recentCount) total(now time.Duration) int {
	r.advance(now)
	return int(r.present + r.previous)
}

// Load returns the number of queue messages that the consumer has received and may not have worked
// on yet.
func (c *Consumer) Load() int {
	if prefetch := c.window.Prefetch(); prefetch > 0 {
		return max(0, prefetch-c.window.Capacity())
	}
	return c.window.Len()
}

// HidesLoad reports whether the consumer's messages are acknowledged before the application has
// seen them. It then looks idle however many wait in its socket, so KeepsUp means nothing.
func (c *Consumer) HidesLoad() bool { return c.info.AckedOnDelivery }

// KeepsUp reports whether a further message would not wait long at the consumer: it is idle, is
// pulling, or holds fewer messages than it has recently finished. Its speed would be a worse guide,
// because the quick messages of an hour ago say nothing about the next batch.
func (c *Consumer) KeepsUp(now time.Duration) bool {
	return c.pull != nil || c.Load() < max(1, c.speed.recent.total(now))
}

// IsFast reports whether the consumer has recently finished several messages, and at least half as
// many as it holds. Unlike KeepsUp, it stays true when the recent count drops at a period's end.
func (c *Consumer) IsFast(now time.Duration) bool {
	recent := c.speed.recent.total(now)
	return recent > 2 && c.Load() <= 2*recent
}

// StartsUntil returns the time until which a consumer that has just begun to work may yet turn out
// to keep up. It returns 0 for a consumer that is known to be too slow for that.
func (c *Consumer) StartsUntil() time.Duration {
	s := &c.speed
	switch finished := time.Duration(s.finished); {
	case !s.working, s.busy > finished*startTime/2:
		return 0
	case s.busy < finished*quickWork:
		return s.idleUntil + quickStartTime
	}
	return s.idleUntil + startTime
}
