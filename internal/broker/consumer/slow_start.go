package consumer

import (
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// Spring opens a consumer for each message, with the same large prefetch as a consumer that stays
// for days. If that prefetch counted, each such consumer would pull the backlog from another broker
// and leave it behind. A new consumer of a queue is therefore in slow start: bridges bring it one
// message, and one more for each step of time that it stays. The slow start ends when the consumer
// finishes a second message, or stays longer than a one-message consumer would.
//
// All this decides only where a message waits, and only for a short time. A consumer that needs
// several messages before it acknowledges any gets them by staying.

const (
	// The allowance grows by one message per step. A step is twice the time for which the queue's
	// one-message consumers hold their message, within these limits.
	minStep = 100 * time.Millisecond
	maxStep = 500 * time.Millisecond
	// Unless a queue's consumers are known to take one message each, the allowance also grows by one
	// per quickStep, quickSteps times, so that a long-lived consumer ends its slow start soon. Until a
	// consumer of the queue has closed after one message although more were available, it grows that
	// fast throughout: a transacted batch job acknowledges nothing before its end, and would mistake a
	// longer pause for the end of the queue.
	quickStep  = 25 * time.Millisecond
	quickSteps = 2
	// A slow start lasts from the first message for minLength, plus twice habit.kept, which is at most
	// maxKept. After long-lived consumers, it also ends after idleLength without any message.
	minLength  = time.Second
	idleLength = 500 * time.Millisecond
	maxKept    = 10 * time.Second
	// trustedStarts is how many consumers in a row are assumed to want only one message, before the
	// next is offered more again. An application that gives up waiting for a second message could
	// otherwise never show that it wants more.
	trustedStarts = 16
	// Gap is how long a queue expects a new consumer to replace one that has closed in slow start.
	Gap = time.Second
)

// habit is what a queue has learned from the consumers that have closed.
type habit struct {
	brief   bool          // the last consumer that finished any message finished only one
	idle    bool          // the last consumer finished no message
	kept    time.Duration // how long a consumer held its only message while more were available
	trusted int           // how many more consumers are assumed to want only one message
	bridged bool          // the queue has had a bridge, whose consumers may want the backlog

	closedAt  time.Duration
	expected  *Consumer // the consumer that closed last, while a replacement is expected
	gapEndsAt time.Duration
	groupGaps []groupGap // oldest first
}

// slowStart is the state of a consumer's slow start.
type slowStart struct {
	step, length time.Duration
	quick        int64 // how many messages are allowed early: quickSteps or 0
	isSuspected  bool  // earlier consumers closed after one message although more were available
	// atFirst is the allowance at the first message, from which it grows by one per quickStep. It is 0
	// before that message, and if isSuspected is set.
	atFirst int64
	// began is the time of the consumer's first message. If the queue's last consumers were
	// long-lived, it is the time of opening instead, so that the wait for a message counts too.
	began       time.Duration
	awaitsFirst bool
	firstAt     time.Duration
	firstGroup  string // the JMSXGroupID of the first message
	finished    int
	// found counts the messages beyond the allowance that the consumer has found on its own broker.
	found int64
	// limits means that the allowance also limits the local queue's deliveries, so that messages which
	// other brokers could use do not sit in this consumer's prefetch.
	limits bool
}

// beginSlowStart begins the slow start, when the consumer has been attached to its queues.
func (c *Consumer) beginSlowStart() {
	c.slowStart = slowStart{step: minStep, quick: quickSteps, length: idleLength, began: c.m.rt.Mono()}
	if len(c.cursors) == 0 { // a wildcard may get queues later
		return
	}
	d := c.cursors[0].dest
	q := c.m.queues.Peek(d)
	if q == nil {
		return
	}
	replacesIdle := q.habit.idle && c.m.ClosedWithin(d, Gap)
	if !q.habit.brief && !replacesIdle {
		return
	}
	h, t := &q.habit, &c.slowStart
	h.bridged = h.bridged || len(d.Bridges) > 0
	t.awaitsFirst = true
	t.length = minLength + 2*h.kept
	t.isSuspected = h.kept > 0 || h.trusted > 0
	if h.trusted > 0 {
		t.step = min(max(2*h.kept, minStep), maxStep)
		t.quick = 0
		t.limits = h.bridged
	}
}

func (t *slowStart) isOn(now time.Duration) bool {
	return t.finished < 2 && (t.awaitsFirst || now < t.began+t.length)
}

// allowance returns how many messages the consumer may have had by now.
func (t *slowStart) allowance(now time.Duration) int64 {
	if t.awaitsFirst {
		return 1
	}
	return t.usualAllowance(now) + t.extraForJob(now)
}

func (t *slowStart) usualAllowance(now time.Duration) int64 {
	age := now - t.began
	return 1 + int64(age/t.step) + min(int64(age/quickStep), t.quick)
}

// extraForJob returns the part of the allowance that is granted in case the consumer is a batch
// job. Such a job reads until no message comes, and would end early at a pause.
func (t *slowStart) extraForJob(now time.Duration) int64 {
	if t.atFirst == 0 {
		return 0
	}
	return max(0, t.atFirst+int64((now-t.firstAt)/quickStep)-t.usualAllowance(now))
}

// room returns how many more messages bridges may bring a consumer that has received dispatched
// messages. Those that it has found locally beyond its allowance do not count, or a batch job that
// reads until no message comes would end while another broker has a backlog.
func (t *slowStart) room(now time.Duration, dispatched int64) int64 {
	return max(0, t.allowance(now)+t.found-dispatched)
}

// InSlowStart reports whether the consumer may still be one that closes after a single message.
func (c *Consumer) InSlowStart() bool { return c.slowStart.isOn(c.m.rt.Mono()) }

// awaitsAllowance reports whether the consumer's queues must give it nothing now. A pull is exempt,
// because it shows that the application wants the message.
func (c *Consumer) awaitsAllowance() bool {
	return c.slowStart.limits && c.pull == nil && c.InSlowStart() &&
		c.dispatched >= c.slowStart.allowance(c.m.rt.Mono())
}

func (c *Consumer) countInSlowStart(d *dest.Destination, m *message.Message) {
	t, now := &c.slowStart, c.m.rt.Mono()
	if c.dispatched == 1 {
		t.firstAt = now
		t.firstGroup = m.GroupID
		c.m.endGroupGap(d, m.GroupID)
		if !t.awaitsFirst && t.isOn(now) {
			t.length = now - t.began + minLength
		}
	}
	if t.awaitsFirst {
		t.awaitsFirst = false
		t.began = now
	}
	if c.dispatched == 1 && !t.isSuspected {
		t.atFirst = t.allowance(now)
	}
	if !t.limits {
		t.found = max(t.found, c.dispatched-t.allowance(now))
	} else if t.isOn(now) {
		next := min(time.Duration(c.dispatched)*t.step, t.length)
		c.m.rt.After(max(0, t.began+next-now), c.wakeQueues)
	}
}

func (c *Consumer) countFinished(n int) {
	t := &c.slowStart
	t.finished = min(t.finished+n, 2)
	if t.limits && t.finished == 2 {
		t.limits = false
		c.wakeQueues()
	}
}

// teach records in a queue's habit how the closing consumer has behaved.
func (c *Consumer) teach(d *dest.Destination) {
	h, t, now := &c.m.queues.Get(d).habit, &c.slowStart, c.m.rt.Mono()
	h.closedAt = now
	h.bridged = h.bridged || len(d.Bridges) > 0
	h.idle = t.finished == 0
	if !h.idle {
		h.brief = t.finished == 1
	}
	declined := c.dispatched > 1 || (t.allowance(now) > 1 && d.Queue.Pending() > 0)
	switch {
	case t.finished > 1:
		h.kept = 0
		h.trusted = 0
	case t.finished == 1 && declined:
		h.kept = min(now-t.firstAt, maxKept)
		h.trusted = trustedStarts
	case c.dispatched > 0:
		h.trusted = max(0, h.trusted-1)
	}
	if t.finished == 1 {
		c.beginGroupGap(d, h)
	}
	if !t.isOn(now) && t.finished != 1 {
		return
	}
	inGap := h.expected != nil
	h.expected = c
	h.gapEndsAt = now + Gap
	if !inGap {
		c.m.watchGap(d, h)
	}
}

// watchGap clears h.expected after Gap, which restarts whenever another consumer closes.
func (m *Manager) watchGap(d *dest.Destination, h *habit) {
	m.rt.After(h.gapEndsAt-m.rt.Mono(), func() {
		if m.rt.Mono() < h.gapEndsAt {
			m.watchGap(d, h)
			return
		}
		h.expected = nil
		if len(d.Bridges) > 0 {
			d.ConsumersChanged()
		}
	})
}

// Expected returns a consumer that has just closed, if the queue expects a similar consumer to
// replace it. Otherwise it returns nil.
func (m *Manager) Expected(d *dest.Destination) *Consumer {
	if q := m.queues.Peek(d); q != nil {
		return q.habit.expected
	}
	return nil
}

// Expects reports whether a queue expects a replacement for a closed consumer that selects msg.
func (m *Manager) Expects(d *dest.Destination, msg *message.Message, redelivery int32) bool {
	c := m.Expected(d)
	return c != nil && c.Decide(msg, redelivery).Outcome == message.Deliver
}

// ClosedWithin reports whether one of a queue's consumers has closed within that time.
func (m *Manager) ClosedWithin(d *dest.Destination, within time.Duration) bool {
	q := m.queues.Peek(d)
	return q != nil && q.habit.closedAt > 0 && m.rt.Mono()-q.habit.closedAt < within
}

// TakesOneAtATime reports whether a queue's consumers have been seen to close after one message.
func (m *Manager) TakesOneAtATime(d *dest.Destination) bool {
	q := m.queues.Peek(d)
	return q != nil && q.habit.trusted > 0
}
