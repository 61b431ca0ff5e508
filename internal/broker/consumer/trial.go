package consumer

import (
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// Spring opens a consumer for each message, with the same large prefetch as one that stays for
// days. If that prefetch counted, each would draw the backlog from another broker and leave it
// behind. A new consumer of a queue is therefore on trial: bridges bring it one message, and one
// more for each step of time that it stays. The trial ends when it finishes a second message, or
// outlives a consumer for one message.
//
// All this decides only where a message waits, and for how short a time. A consumer that needs
// several messages before it acknowledges any gets them by staying.

const (
	// A step is twice the time that the queue's consumers keep their one message, within these limits.
	minTrialStep = 100 * time.Millisecond
	maxTrialStep = 500 * time.Millisecond
	// A consumer that is not known to take one message gets quickSteps more, one for each quickStep.
	// Those let a steady consumer end its trial soon. Until a queue has seen a consumer decline a
	// message, all steps after the first message are quick: a transacted job acknowledges nothing
	// before its end, and takes a longer pause for the end of the queue.
	quickStep  = 25 * time.Millisecond
	quickSteps = 2
	// A trial lasts from the first message for minTrial and twice that time, which counts up to
	// maxKept. Without cause for doubt, it ends after idleTrial if no message has come.
	minTrial  = time.Second
	idleTrial = 500 * time.Millisecond
	maxKept   = 10 * time.Second
	// trustedTrials is how many consumers may take one message before the next is offered more again.
	// An application that gives up waiting for a second message would otherwise never show its need.
	trustedTrials = 16
	// Gap is how long a queue expects a successor to a consumer that has closed on trial.
	Gap = time.Second
)

// habit is what a queue has learned from the consumers that have closed.
type habit struct {
	brief   bool          // the last one that finished any message finished only one
	idle    bool          // the last one finished none
	kept    time.Duration // for how long one kept its only message, although it could have had more
	trusted int           // see trustedTrials; 0 if none has been seen to do that
	bridged bool          // the queue has had a bridge, whose consumers may want the backlog

	closedAt  time.Duration
	expected  *Consumer // the last one, during the Gap
	gapEndsAt time.Duration
}

// trial is the state of a consumer's trial.
type trial struct {
	step, length time.Duration
	quick        int64 // quickSteps or 0
	isSuspected  bool  // an earlier consumer has declined a message, and no steady one has followed
	// atFirst is the allowance at the first message, from which the steps are quick. It is 0 before
	// that message, and for a suspected consumer.
	atFirst int64
	// began is the time of the consumer's first message. If its predecessors give no cause for doubt,
	// waiting counts too, and it is the time of opening.
	began       time.Duration
	awaitsFirst bool
	firstAt     time.Duration
	finished    int
	// found counts the messages beyond its allowance that it has found waiting on its own broker.
	found int64
	// limits means that the consumer's own queue also keeps to the allowance, so that the backlog is
	// not hidden in its prefetch.
	limits bool
}

// beginTrial is called when the consumer has been attached to its queues.
func (c *Consumer) beginTrial() {
	c.trial = trial{step: minTrialStep, quick: quickSteps, length: idleTrial, began: c.m.rt.Mono()}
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
	h, t := &q.habit, &c.trial
	h.bridged = h.bridged || len(d.Bridges) > 0
	t.awaitsFirst = true
	t.length = minTrial + 2*h.kept
	t.isSuspected = h.kept > 0 || h.trusted > 0
	if h.trusted > 0 {
		t.step = min(max(2*h.kept, minTrialStep), maxTrialStep)
		t.quick = 0
		t.limits = h.bridged
	}
}

func (t *trial) isOn(now time.Duration) bool {
	return t.finished < 2 && (t.awaitsFirst || now < t.began+t.length)
}

// allowance returns how many messages the consumer may have had by now.
func (t *trial) allowance(now time.Duration) int64 {
	if t.awaitsFirst {
		return 1
	}
	return t.usualAllowance(now) + t.extraForJob(now)
}

func (t *trial) usualAllowance(now time.Duration) int64 {
	age := now - t.began
	return 1 + int64(age/t.step) + min(int64(age/quickStep), t.quick)
}

// extraForJob returns the part of the allowance that only spares a job a long pause.
func (t *trial) extraForJob(now time.Duration) int64 {
	if t.atFirst == 0 {
		return 0
	}
	return max(0, t.atFirst+int64((now-t.firstAt)/quickStep)-t.usualAllowance(now))
}

// room returns how many more messages bridges may bring a consumer that has had some. Those that it
// has found here use up no later step, or a job that reads until nothing comes would end beside a
// backlog.
func (t *trial) room(now time.Duration, dispatched int64) int64 {
	return max(0, t.allowance(now)+t.found-dispatched)
}

// OnTrial reports whether the consumer may be one that lives for a single message.
func (c *Consumer) OnTrial() bool { return c.trial.isOn(c.m.rt.Mono()) }

// awaitsAllowance reports whether the consumer's queues must give it nothing now. A pull is exempt,
// because it shows that the application wants the message.
func (c *Consumer) awaitsAllowance() bool {
	return c.trial.limits && c.pull == nil && c.OnTrial() &&
		c.dispatched >= c.trial.allowance(c.m.rt.Mono())
}

// countTrialMessage is called for each queue message that the consumer takes.
func (c *Consumer) countTrialMessage() {
	t, now := &c.trial, c.m.rt.Mono()
	if c.dispatched == 1 {
		t.firstAt = now
		if !t.awaitsFirst && t.isOn(now) {
			t.length = now - t.began + minTrial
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

// countFinished is called when the consumer acknowledges messages.
func (c *Consumer) countFinished(n int) {
	t := &c.trial
	t.finished = min(t.finished+n, 2)
	if t.limits && t.finished == 2 {
		t.limits = false
		c.wakeQueues()
	}
}

func (c *Consumer) wakeQueues() {
	for _, x := range c.cursors {
		x.Ready()
	}
}

// teach lets one of a closing consumer's queues learn from it.
func (c *Consumer) teach(d *dest.Destination) {
	h, t, now := &c.m.queues.Get(d).habit, &c.trial, c.m.rt.Mono()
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
		h.trusted = trustedTrials
	case c.dispatched > 0:
		h.trusted = max(0, h.trusted-1)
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

// watchGap ends the gap when no further consumer has prolonged it.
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

// Expected returns the closed consumer whose successor a queue expects, or nil.
func (m *Manager) Expected(d *dest.Destination) *Consumer {
	if q := m.queues.Peek(d); q != nil {
		return q.habit.expected
	}
	return nil
}

// Expects reports whether a queue expects a consumer that will select a message.
func (m *Manager) Expects(d *dest.Destination, msg *message.Message, redelivery int32) bool {
	c := m.Expected(d)
	return c != nil && c.Decide(msg, redelivery).Outcome == message.Deliver
}

// ClosedWithin reports whether one of a queue's consumers has closed within that time.
func (m *Manager) ClosedWithin(d *dest.Destination, within time.Duration) bool {
	q := m.queues.Peek(d)
	return q != nil && q.habit.closedAt > 0 && m.rt.Mono()-q.habit.closedAt < within
}

// TakesOneAtATime reports whether a queue's consumers have been seen to live for one message.
func (m *Manager) TakesOneAtATime(d *dest.Destination) bool {
	q := m.queues.Peek(d)
	return q != nil && q.habit.trusted > 0
}
