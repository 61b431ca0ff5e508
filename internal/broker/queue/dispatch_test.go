package queue

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

// pondering is a subscription whose refusals are slow.
type pondering struct {
	clock  *clock
	looked int
}

func (*pondering) Gate(time.Duration) message.Decision { return message.Decision{} }
func (*pondering) Take(*Entry) bool                    { return true }

func (s *pondering) DecideEntry(*Entry, time.Duration) message.Decision {
	s.looked++
	s.clock.Now += 100 * time.Microsecond
	return message.Refused(message.SelectorNoMatch)
}

func TestDispatchYieldsWhenSelectorsAreExpensive(t *testing.T) {
	env, h := &clock{}, &testHost{stored: map[uint64]*Entry{}}
	h.q = New(message.Destination{Kind: message.Queue, Name: "q"}, env, h, 1)
	const many = 1000
	for range many {
		h.q.Add(&message.Message{}, 0)
	}
	s := &pondering{clock: env}
	h.q.Attach(s, Traits{})
	slices := 0
	for h.woken {
		h.woken = false
		before := s.looked
		h.q.Dispatch(NewBudget(h.q.env))
		if n := s.looked - before; n > int(budgetTime/(100*time.Microsecond))+clockInterval {
			t.Fatalf("one dispatch looked at %d copies", n)
		}
		slices++
	}
	if s.looked != many || slices < many/40 {
		t.Errorf("%d looks at %d copies in %d slices", s.looked, many, slices)
	}
}

func TestEntriesReturnedBySeveralConsumersKeepTheirOrder(t *testing.T) {
	h := &testHost{stored: map[uint64]*Entry{}}
	h.q = New(message.Destination{Kind: message.Queue, Name: "q"}, &clock{}, h, 1)
	for range 6 {
		h.q.Add(&message.Message{}, 0)
	}
	first := &testSub{step: 1, room: 4}
	first.slot = h.q.Attach(first, Traits{})
	h.settle()
	h.q.Detach(first.slot)
	h.q.Return(first.took[2:])
	h.q.Return(first.took[:2])
	next := &testSub{step: 1, room: 10}
	next.slot = h.q.Attach(next, Traits{})
	h.settle()
	for i, c := range next.took {
		if c.Seq != uint64(i+1) {
			t.Errorf("copy %d comes as number %d", c.Seq, i+1)
		}
	}
	if len(next.took) != 6 {
		t.Errorf("%d of 6 came", len(next.took))
	}
}

// nested is a subscription that acts on its cursor inside Take, as happens when a client
// acknowledges at once.
type nested struct {
	slot *Cursor
	took int
	more bool
	does func(*nested)
}

func (*nested) Gate(time.Duration) message.Decision                { return message.Decision{} }
func (*nested) DecideEntry(*Entry, time.Duration) message.Decision { return message.Decision{} }

func (n *nested) Take(c *Entry) bool {
	n.took++
	n.does(n)
	return n.more
}

func TestTakeMayCallReadyOrDetach(t *testing.T) {
	for _, c := range []struct {
		name string
		more bool
		does func(q *Queue, n *nested)
		took int
	}{
		{"room, and it has some", true, func(_ *Queue, n *nested) { n.slot.Ready() }, 3},
		{"room, and it had none", false, func(_ *Queue, n *nested) { n.slot.Ready() }, 3},
		{"it ends, with room", true, func(q *Queue, n *nested) { q.Detach(n.slot) }, 1},
		{"it ends, without", false, func(q *Queue, n *nested) { q.Detach(n.slot) }, 1},
		{"it has no room", false, func(*Queue, *nested) {}, 1},
	} {
		q, env, _ := fresh(3, false)
		n := &nested{more: c.more, does: func(n *nested) { c.does(q, n) }}
		n.slot = q.Attach(n, Traits{})
		other := &nested{does: func(*nested) {}} // it is full, so it does not affect the order
		other.slot = q.Attach(other, Traits{Priority: -1})
		for range 10 {
			q.Dispatch(NewBudget(env))
		}
		if n.took != c.took {
			t.Errorf("%s: it took %d, want %d", c.name, n.took, c.took)
		}
		if in := len(q.ready); n.slot.queue != nil && n.slot.ready && in > 2 || n.slot.queue == nil &&
			in > 1 {
			t.Errorf("%s: %d are ready", c.name, in)
		}
		if n.slot.queue != nil {
			q.Detach(n.slot)
		}
		q.Add(&message.Message{}, 0)
		q.Dispatch(NewBudget(env))
	}
}
