package consumer

import (
	"fmt"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// slowState tracks whether a consumer is slow: its prefetch is full while more messages wait.
type slowState struct {
	active   bool
	since    time.Duration // when the consumer became slow; monotonic
	count    int           // how often the consumer was found slow, for maxSlowCount
	lastAck  time.Duration // the last acknowledgement, or the first delivery into an empty window
	aborting bool          // the broker has closed the consumer, or has asked the client to
}

const (
	// PendingScan is how many entries of a queue are examined to see whether one waits for a
	// subscriber.
	PendingScan = 100
	// SlowCheckPause is the time between two checks of a queue that found no slow consumer. A check
	// evaluates up to PendingScan selectors per consumer, which is too much for every dispatch pass.
	SlowCheckPause = 100 * time.Millisecond
	// AbortGrace is how long a client has to close an aborted consumer itself.
	AbortGrace = time.Second
)

func (c *Consumer) markSlow(d *dest.Destination) {
	if c.slow.active {
		return
	}
	c.slow.active, c.slow.since = true, c.m.rt.Mono()
	if d.Policy.SlowConsumer.Kind == policy.AbortSlow {
		c.slow.count++
	}
	c.m.Events.Slow.Notify(Slow{c, d})
}

func (c *Consumer) prefetchFull() bool {
	return c.window != nil && c.browser == nil && c.window.Capacity() == 0 &&
		(c.window.Prefetch() > 0 || c.credit != nil && c.window.Len() > 0)
}

// hasPending reports whether an entry waits for the consumer. Paged-out entries count only if the
// consumer would take any message.
func (c *Consumer) hasPending(x cursor) bool {
	some, pagedOut := x.HasPending(PendingScan)
	return some || pagedOut && (c.durable != nil || c.selector == nil && !c.info.NoLocal)
}

// findSlow marks the slow consumers of a queue, if its policy has a use for that.
func (m *Manager) findSlow(d *dest.Destination) {
	if !d.Policy.Advisory.SlowConsumers && d.Policy.SlowConsumer.Kind != policy.AbortSlow ||
		d.Queue.Pending() == 0 {
		return
	}
	consumers := d.Consumers
	if d.Durable != nil && d.Durable.Consumer != nil {
		consumers = []dest.Consumer{d.Durable.Consumer}
	}
	q, now := m.queues.Get(d), m.rt.Mono()
	paused := now < q.nextSlowCheck
	for _, x := range consumers {
		c := x.(*Consumer)
		switch {
		case c.slow.active || !c.prefetchFull():
		case paused:
			m.findSlowLater(d, q)
			return
		case c.hasPending(c.cursors[c.cursorIndex(d)]):
			c.markSlow(d)
		default:
			q.nextSlowCheck = now + SlowCheckPause
		}
	}
}

func (m *Manager) findSlowLater(d *dest.Destination, q *queueState) {
	if q.slowCheckDue {
		return
	}
	q.slowCheckDue = true
	m.rt.After(q.nextSlowCheck-m.rt.Mono(), func() {
		q.slowCheckDue = false
		if !d.Gone && !m.rt.Stopping() {
			m.findSlow(d)
		}
	})
}

// underPolicy returns one of the consumer's destinations that has the policy, or nil. It prefers
// one where messages wait for the consumer, and reports whether they do.
func (c *Consumer) underPolicy(p *policy.Entry) (d *dest.Destination, pending bool) {
	full := c.prefetchFull()
	for _, x := range c.cursors {
		if x.dest.Policy.Written() != p {
			continue
		}
		d = x.dest
		if full && c.hasPending(x) {
			return d, true
		}
	}
	for _, t := range c.topics {
		if t.Policy.Written() == p && c.durable == nil {
			return t, c.backlog.Len() > 0
		}
	}
	return d, false
}

// CheckSlow runs one periodic check of a policy's slowConsumerStrategy. If the consumer is to be
// aborted, it returns the reason and a destination with that policy.
func (c *Consumer) CheckSlow(p *policy.Entry) (d *dest.Destination, why string) {
	if c.closed || c.slow.aborting || c.browser != nil {
		return nil, ""
	}
	d, pending := c.underPolicy(p)
	if d == nil {
		return nil, ""
	}
	strategy, s, now := &p.SlowConsumer, &c.slow, c.m.rt.Mono()
	unacked := c.window.Len() + c.topicInFlight - c.window.Exempt()
	if strategy.Kind == policy.AbortSlowAck {
		silent := now - s.lastAck
		isExempt := unacked == 0 && strategy.IgnoreIdleConsumers
		if strategy.OnlyIfSpaceIsShort {
			isExempt = c.backlog.Len() == 0 || !c.m.spaceIsShort(d)
		}
		if strategy.MaxTimeSinceLastAck < 0 || silent <= strategy.MaxTimeSinceLastAck || isExempt {
			s.count = 0
			return d, ""
		}
		if s.count == 0 && !s.active { // otherwise the consumer is already reported as slow
			c.m.Events.Slow.Notify(Slow{c, d})
		}
		if s.count++; strategy.Over(silent-strategy.MaxTimeSinceLastAck, s.count) {
			return d, fmt.Sprintf("it has not acknowledged anything for %v and holds %s",
				silent.Round(time.Second/10), plural.Of(unacked, "message"))
		}
		return d, ""
	}
	if !s.active || !pending {
		s.count = 0
		if len(c.topics) == 0 {
			s.active = false // other consumers have taken the messages
		}
		return d, ""
	}
	if slow := now - s.since; strategy.Over(slow, s.count) {
		return d, fmt.Sprintf("its prefetch buffer has been full for %v, with %s unacknowledged",
			slow.Round(time.Second/10), plural.Of(unacked, "message"))
	}
	return d, ""
}

// spaceIsShort reports whether the backlogs of a topic's subscribers may soon block senders. Half
// of the temp store's space is the margin for the time that it takes to notice a stuck subscriber.
func (m *Manager) spaceIsShort(topic *dest.Destination) bool {
	temp := &m.dests.Temp
	if !temp.Helps(topic) || temp.Full() {
		return topic.MemoryFull() || temp.MemoryShort()
	}
	space := temp.Space()
	nearsLimit := temp.LimitBytes() > 0 && 2*space.UsedBytes >= temp.LimitBytes()
	fillsDisk := space.FreeBytes >= 0 && space.UsedBytes >= space.FreeBytes-space.ReserveBytes
	return nearsLimit || fillsDisk
}

// Abort asks the client to close the consumer, and closes it after AbortGrace if the client has
// not.
func (c *Consumer) Abort() {
	c.slow.aborting = true
	c.conn.Out.Send(&message.ConsumerControl{Consumer: c.info.ID, Close: true})
	c.m.rt.After(AbortGrace, func() {
		if !c.m.rt.Stopping() {
			c.close(lastSeen{sequence: message.LastDeliveredUnknown})
		}
	})
}

// AbortConnection closes the connection because of this consumer. why is logged.
func (c *Consumer) AbortConnection(why string) {
	c.slow.aborting = true
	c.conn.Close(why)
}
