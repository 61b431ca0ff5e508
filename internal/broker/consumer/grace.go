package consumer

import (
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
)

// Grace is the time before a stop in which consumers finish the messages that they have, while the
// broker goes on serving all clients. A quick consumer gets messages as usual, because the stop
// itself leaves it enough time. A slow consumer gets another message only if the stop waits for
// another client anyway, and if it should finish the message well before the deadline.
//
// A consumer that has been quick may have just begun a long job. So when only quick work seems to
// be left, all deliveries pause until that work is finished. If a job outlasts the pause, its
// consumer counts as slow, and the others go on.
type Grace struct {
	m        *Manager
	deadline time.Duration // monotonic
	quick    time.Duration // a consumer is quick if it finishes its window within this time
	// firstNew has the number of each connection's first delivery in the grace period.
	firstNew map[*conn.Conn]uint64
	// longestWait has, for each consumer, the longest time in which it was seen to acknowledge
	// nothing. Times below quick are not recorded.
	longestWait map[*Consumer]time.Duration
	// longestJob has, for each destination, the longest of those times that has ended.
	longestJob map[message.Destination]time.Duration
	hasOldWork bool // a client still has work from before the grace period
	isPaused   bool
}

// BeginGrace begins a grace period. The caller calls Review often, and then stops the broker.
func (m *Manager) BeginGrace(period, quick time.Duration) *Grace {
	g := &Grace{m: m, deadline: m.rt.Mono() + period, quick: quick,
		firstNew: map[*conn.Conn]uint64{}, longestWait: map[*Consumer]time.Duration{},
		longestJob: map[message.Destination]time.Duration{}}
	for c := range m.sets {
		g.firstNew[c] = c.NextDelivery()
	}
	m.grace = g
	return g
}

// Review reports whether the grace period is over. sets are the consumers of all connections.
// hasOldTransaction says that a transaction from before the period is still open.
func (g *Grace) Review(sets []*Set, hasOldTransaction bool) (isOver bool) {
	now := g.m.rt.Mono()
	g.hasOldWork = hasOldTransaction
	hasWork, hasLongWork := false, false
	for _, s := range sets {
		for _, c := range s.order {
			isWorking := c.hasQueueMessageBefore(s.conn.NextDelivery())
			g.measure(c, isWorking)
			if !isWorking {
				continue
			}
			hasWork = true
			g.hasOldWork = g.hasOldWork || c.hasQueueMessageBefore(g.firstNew[s.conn])
			hasLongWork = hasLongWork || g.timeFor(c, c.window.Len()) > g.quick
		}
	}
	wasPaused := g.isPaused
	g.isPaused = !g.hasOldWork && !hasLongWork
	for _, s := range sets {
		for _, c := range s.order {
			isSlowAndIdle := c.window.Len() == 0 && g.timeFor(c, 1) > g.quick
			if (wasPaused || isSlowAndIdle) && g.admits(c) {
				c.wakeQueues()
			}
		}
	}
	return now >= g.deadline || (g.isPaused && !hasWork)
}

// measure updates longestWait and longestJob for a consumer.
func (g *Grace) measure(c *Consumer, isWorking bool) {
	if waited := g.m.rt.Mono() - c.slow.lastAck; isWorking && waited >= g.quick {
		g.longestWait[c] = max(g.longestWait[c], waited)
	} else if longest := g.longestWait[c]; longest > 0 {
		g.longestJob[c.info.Destination] = max(g.longestJob[c.info.Destination], longest)
	}
}

// hasQueueMessageBefore reports whether the consumer has an unacknowledged queue message that was
// delivered before the connection's delivery with this number.
func (c *Consumer) hasQueueMessageBefore(number uint64) bool {
	return c.browser == nil &&
		c.window.Any(func(x *delivery) bool { return x.Ref != nil && x.Number < number })
}

// timeFor estimates how long a consumer needs for some messages. It is 0 if nothing is known.
func (g *Grace) timeFor(c *Consumer, messages int) time.Duration {
	each := g.longestWait[c]
	if s := &c.speed; s.finished > 0 {
		each = max(each, s.busy/time.Duration(s.finished))
	}
	return each * time.Duration(messages)
}

// admits reports whether a consumer may get another message. g is nil outside a grace period.
func (g *Grace) admits(c *Consumer) bool {
	if g == nil {
		return true
	}
	// The next message may take as long as one that another consumer of the destination has had.
	if g.isPaused || g.m.rt.Mono()+g.longestJob[c.info.Destination] > g.deadline {
		return false
	}
	needed := g.timeFor(c, c.window.Len()+1)
	endsInTime := g.m.rt.Mono()+2*needed < g.deadline
	return needed <= g.quick || (c.window.Len() == 0 && g.hasOldWork && endsInTime)
}
