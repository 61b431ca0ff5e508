package queue

import (
	"time"

	"hopwire/internal/message"
)

// Exclusive is the trait of a slot that wants a queue for itself. Of two such slots the one with
// the higher priority owns the queue, then the older one.
type Exclusive struct {
	On       bool
	Priority int
	// Since orders consumers across brokers: lower is older. Slots with the same value are as old
	// as the order in which they were attached.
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

// displaces reports whether a new slot takes the queue from its owner.
func (e Exclusive) displaces(owner Exclusive) bool {
	if e.Priority == takesOver && owner.Priority == takesOver {
		return e.Since >= owner.Since
	}
	return e.before(owner)
}

// gate asks whether a slot may look at copies: not while a client's consumer owns the queue, and
// not before dispatch starts. An owner behind a bridge is respected per message (reserves).
func (q *Queue) gate(s *Slot, now time.Duration) message.Verdict {
	if q.owner != nil && q.owner != s && !q.owner.Network {
		return message.Verdict{Outcome: message.Refuse, Wake: message.WakeEvent,
			Reason: message.ExclusiveOwned}
	}
	if v := q.start.waits(); v.Outcome != message.Deliver {
		return v
	}
	return s.Sub.Gate(now)
}

// unlessReserved is the slot's own verdict, or a refusal if the message belongs to another slot.
func (q *Queue) unlessReserved(s *Slot, c *Copy, now time.Duration) message.Verdict {
	v := s.Sub.Verdict(c, now)
	if v.Outcome != message.Deliver || q.owner == nil || q.owner == s || !q.owner.Network {
		return v
	}
	// A message that cannot cross the owner's bridge goes to the next in line. Otherwise it would be
	// stranded beside a consumer, for example when two brokers each take the other's consumer for
	// the owner.
	if refusal, ok := q.owner.reserves(c, now); ok {
		return refusal
	}
	for _, o := range q.slots {
		if o == s || o == q.owner || !o.Exclusive.On ||
			s.Exclusive.On && !o.Exclusive.before(s.Exclusive) {
			continue
		}
		if refusal, ok := o.reserves(c, now); ok {
			return refusal
		}
	}
	return v
}

// reserves reports whether an exclusive slot keeps a message from the slots behind it in line, and
// returns the refusal for them. It does unless it is a bridge that the message must not cross. A
// selector is no such reason: a local exclusive consumer also blocks the messages that it does not
// select.
//
// A bridge that only delays the message may refuse it for good when the delay ends. The refusal
// then has that time in At, so that the other slots retry even if the consumers do not change.
func (s *Slot) reserves(c *Copy, now time.Duration) (refusal message.Verdict, ok bool) {
	refusal = message.Verdict{Outcome: message.Refuse, Wake: message.WakeConsumers,
		Reason: message.ExclusiveOwned}
	if !s.Network {
		return refusal, true
	}
	switch v := s.Sub.Verdict(c, now); {
	case v.Outcome == message.Deliver, v.Reason == message.SelectorNoMatch:
	case v.Wake == message.WakeAt:
		refusal.At = v.At
	case v.Wake == message.WakeNever, v.Wake == message.WakeConsumers:
		return message.Verdict{}, false
	}
	return refusal, true
}

// own gives the queue to a new slot, if it wants it and has the better right. What others claimed
// and did not get is the owner's now.
func (q *Queue) own(s *Slot) {
	if !s.Exclusive.On || q.owner != nil && !s.Exclusive.displaces(q.owner.Exclusive) {
		return
	}
	q.owner = s
	for _, o := range q.slots {
		if o != s {
			q.Unclaim(o)
		}
	}
	q.openGates()
}

// disown passes the queue on when its owner goes: to the next in line, else to everybody.
func (q *Queue) disown(s *Slot) {
	if q.owner != s {
		return
	}
	q.owner = nil
	for _, o := range q.slots {
		if o.Exclusive.On && (q.owner == nil || o.Exclusive.before(q.owner.Exclusive)) {
			q.owner = o
		}
	}
	q.openGates()
	if o := q.owner; o != nil { // what it refused because of groups is its own now
		o.Ready()
		for l := range int8(laneCount) {
			o.lookFrom(l, 0)
		}
	}
}

// openGates wakes all slots after a change of the owner, unless a client's consumer shuts them out.
func (q *Queue) openGates() {
	if q.owner != nil && !q.owner.Network {
		return
	}
	for _, o := range q.slots {
		o.Ready()
	}
}
