package queue

import (
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

// A full subscription that takes even sequences is asked whether an entry is pending for it.
func TestHasPendingCountsOnlyEntriesThatTheCursorWouldTake(t *testing.T) {
	group := func(w *world) { // another cursor takes entry 1
		w.attach(&testSub{room: 1}, Traits{})
		w.addAs(&message.Message{GroupID: "G"})
		w.settle()
	}
	for name, c := range map[string]struct {
		before, after func(w *world)
		some, unread  bool
		takes         string // once it has capacity
	}{
		"nothing": {nil, func(*world) {}, false, false, "[]"},
		"others'": {nil, func(w *world) { w.adds(1) }, false, false, "[]"},
		"its own": {nil, func(w *world) { w.adds(2) }, true, false, "[2]"},
		"group's": {group, func(w *world) {
			w.addAs(&message.Message{GroupID: "G"})
		}, false, false, "[]"},
		"of no group":   {group, func(w *world) { w.adds(1) }, true, false, "[2]"},
		"queue's owner": {nil, func(w *world) { w.adds(2); w.owned() }, false, false, "[]"},
		"expired": {nil, func(w *world) {
			w.Advance(time.Second)
			w.adds(1)
			w.addAs(&message.Message{Expiration: 1})
			w.adds(1)
		}, false, false, "[]"},
		"stored":             {nil, func(w *world) { w.gap(2) }, false, true, "[2]"},
		"behind stored ones": {nil, func(w *world) { w.gap(2); w.adds(2) }, true, false, "[2 4]"},
		"others' behind":     {nil, func(w *world) { w.gap(2); w.adds(1) }, false, true, "[2]"},
		"placed back":        {nil, func(w *world) { w.placed(t, 0) }, true, false, "[2]"},
		"placed back, expired": {nil, func(w *world) {
			w.Advance(time.Second)
			w.placed(t, 1)
		}, false, false, "[]"},
		"placed back, stored": {nil, func(w *world) {
			w.gap(2)
			w.subs[0].slot.advanceTo(0, main, 3)
			w.subs[0].slot.addRetry(location{main, 2})
		}, false, true, "[2]"},
	} {
		w := newWorld()
		s := &testSub{step: 2}
		if c.before != nil {
			c.before(w)
		}
		w.subs = append([]*testSub{s}, w.subs...)
		s.slot = w.q.Attach(s, Traits{})
		w.settle()
		c.after(w)
		for range 2 { // advancing the cursor must not change the answer
			if some, unread := s.slot.HasPending(9); some != c.some || unread != c.unread {
				t.Errorf("%s: %t and %t", name, some, unread)
			}
		}
		s.room = 9
		s.slot.Ready()
		w.settle()
		if got := seqsOf(s.took); got != c.takes || strings.Contains(name, "expired") && w.expired != 1 {
			t.Errorf("%s: with room it takes %s, want %s; %d expired", name, got, c.takes, w.expired)
		}
		if err := w.q.Check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func (w *world) adds(n int) {
	for range n {
		w.add(false)
	}
}

// placed makes the second entry pending after the first cursor has seen the third.
func (w *world) placed(t *testing.T, expiration int64) {
	var c [3]*Entry
	for i := range c {
		c[i] = w.q.AddHeld(&message.Message{Expiration: expiration * int64(i%2)}, 0, w)
	}
	w.q.Place(c[2])
	if some, _ := w.subs[0].slot.HasPending(9); some {
		t.Error("the third waits for it")
	}
	w.q.Place(c[1])
}

// owned attaches another subscription that is exclusive.
func (w *world) owned() { w.attach(&testSub{}, Traits{Exclusive: Exclusive{On: true}}) }

// gap adds n paged-out entries.
func (w *world) gap(n int) {
	for range n {
		w.q.Committed(w.add(true))
	}
	w.q.Evict(0, 0)
}

// Each call evaluates few entries, and no refused entry twice.
func TestHasPendingContinuesWhereItStopped(t *testing.T) {
	w := newWorld()
	s := w.attach(&testSub{step: 50}, Traits{})
	w.adds(60)
	w.settle()
	for n := range 5 {
		if some, _ := s.slot.HasPending(10); some != (n == 4) {
			t.Errorf("call %d finds one: %t", n+1, some)
		}
	}
	s.step = 51
	s.slot.advanceTo(0, main, 60)
	for n := range uint64(51) {
		s.slot.addRetry(location{main, n + 1})
	}
	if some, _ := s.slot.HasPending(50); some {
		t.Error("51 are looked at again")
	}
	if some, _ := s.slot.HasPending(51); !some {
		t.Error("the last of 51 is not found")
	}
}
