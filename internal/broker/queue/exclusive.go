package queue

import (
	"time"

	"hopwire/internal/domain/message"
)

// Exclusive describes an exclusive consumer. Of several, the one with the highest priority owns the
// queue, and among equals the oldest.
type Exclusive struct {
	On       bool
	Priority int
	// Since orders consumers across brokers: lower is older. Equal values are ordered by attachment.
	Since int64
}

// takesOver is the priority with which the newest consumer takes a queue from its owner.
const takesOver = 127

// before reports whether e is next in line before other.
func (e Exclusive) before(other Exclusive) bool {
	if e.Priority != other.Priority {
		return e.Priority > other.Priority
	}
	return e.Since < other.Since
}

// displaces reports whether a new subscription takes the queue from its owner.
func (e Exclusive) displaces(owner Exclusive) bool {
	if e.Priority == takesOver && owner.Priority == takesOver {
		return e.Since >= owner.Since
	}
	return e.before(owner)
}

// ExclusiveOwner returns the exclusive subscription that owns the queue, or nil.
func (q *Queue) ExclusiveOwner() *Cursor { return q.owner }

// gate decides whether any entry may be offered to a cursor. None may while another local consumer
// owns the queue, or before dispatch has started. A remote owner is handled per entry, by
// decideExclusive.
func (q *Queue) gate(c *Cursor, now time.Duration) message.Decision {
	if c.postponed {
		return c.block
	}
	v := q.unpacedGate(c, now)
	if v.Outcome == message.Deliver && c.pacer != nil {
		return c.pacer.Admit()
	}
	return v
}

// unpacedGate is gate for an entry that the cursor's Pacer has already admitted.
func (q *Queue) unpacedGate(c *Cursor, now time.Duration) message.Decision {
	if q.suspended {
		return message.RefusedUntilReady(message.Paused)
	}
	if q.awaitsRoutes {
		return message.RefusedUntilReady(message.Rerouting)
	}
	if q.owner != nil && q.owner != c && !q.owner.Network {
		return message.RefusedUntilReady(message.ExclusiveOwned)
	}
	if v := q.start.gate(); v.Outcome != message.Deliver {
		return v
	}
	v := c.Sub.Gate(now)
	if v.Outcome == message.Deliver && c.Gate != nil {
		return c.Gate()
	}
	return v
}

// decideExclusive returns the subscriber's own decision, or a refusal if the entry belongs to an
// exclusive consumer behind a bridge or to the next in line.
func (q *Queue) decideExclusive(c *Cursor, e *Entry, now time.Duration) message.Decision {
	v := c.Sub.DecideEntry(e, now)
	if v.Outcome != message.Deliver || q.owner == nil || q.owner == c || !q.owner.Network {
		return v
	}
	// A message that cannot cross the owner's bridge goes to the next in line. Otherwise it would be
	// stranded beside a consumer, for example when two brokers each take the other's consumer for
	// the owner.
	if refusal, ok := q.owner.excludesOthers(e, now); ok {
		return refusal
	}
	for _, o := range q.cursors {
		if o == c || o == q.owner || !o.Exclusive.On ||
			c.Exclusive.On && !o.Exclusive.before(c.Exclusive) {
			continue
		}
		if refusal, ok := o.excludesOthers(e, now); ok {
			return refusal
		}
	}
	return v
}

// excludesOthers reports whether an exclusive subscription keeps an entry from those behind it in
// line, and returns the refusal for them. It does unless it is a bridge that the message must not
// cross. A selector is no such reason: a local exclusive consumer also blocks the messages that it
// does not select.
//
// A bridge that only delays the message may refuse it for good when the delay ends. The refusal
// then has that time in At, so that the others retry even if the consumers do not change.
func (c *Cursor) excludesOthers(e *Entry, now time.Duration) (refusal message.Decision, ok bool) {
	refusal = message.RefusedUntilConsumersChange(message.ExclusiveOwned)
	if !c.Network {
		return refusal, true
	}
	switch v := c.Sub.DecideEntry(e, now); {
	case v.Outcome == message.Deliver, v.Reason == message.SelectorNoMatch:
	case v.Wake == message.WakeAt:
		refusal.At = v.At
	case v.Wake == message.WakeNever, v.Wake == message.WakeConsumers:
		return message.Decision{}, false
	}
	return refusal, true
}

// offerOwnership makes a new exclusive subscription the owner if it outranks the present one. The
// claims of other bridges are then released.
func (q *Queue) offerOwnership(c *Cursor) {
	if !c.Exclusive.On || q.owner != nil && !c.Exclusive.displaces(q.owner.Exclusive) {
		return
	}
	q.owner = c
	for _, o := range q.cursors {
		if o != c {
			q.Unclaim(o)
		}
	}
	q.openGates()
}

// passOwnership chooses the next owner, if any, when the owner is detached.
func (q *Queue) passOwnership(c *Cursor) {
	if q.owner != c {
		return
	}
	q.owner = nil
	for _, o := range q.cursors {
		if o.Exclusive.On && (q.owner == nil || o.Exclusive.before(q.owner.Exclusive)) {
			q.owner = o
		}
	}
	q.openGates()
	if o := q.owner; o != nil { // it may now take entries that it refused because of groups
		o.Ready()
		for l := range int8(listCount) {
			o.rewindFrom(l, 0)
		}
	}
}

// openGates wakes all cursors after a change of owner, unless the new owner is a local consumer.
func (q *Queue) openGates() {
	if q.owner != nil && !q.owner.Network {
		return
	}
	for _, o := range q.cursors {
		o.Ready()
	}
}
