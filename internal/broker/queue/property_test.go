package queue

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// anyPolicy draws a destination policy.
func anyPolicy(t *rapid.T) *policy.Entry {
	e := policy.NewEntry()
	e.Groups = rapid.SampledFrom([]policy.Groups{
		policy.NewGroups(policy.GroupsSimple),
		{Kind: policy.GroupsCached, CacheSize: 1},
		{Kind: policy.GroupsCached, CacheSize: 2},
		{Kind: policy.GroupsBucket, Buckets: 2, CacheSize: 2},
	}).Draw(t, "groups")
	e.Dispatch.ConsumersBeforeStart = rapid.SampledFrom([]int{0, 0, 2}).Draw(t, "consumers")
	e.Dispatch.TimeBeforeStart = rapid.SampledFrom([]time.Duration{0, 0, time.Second}).Draw(t, "time")
	e.Dispatch.Prioritized = rapid.Bool().Draw(t, "prioritized")
	return e
}

// kinds selects the features of a run. Leaving some out keeps them from masking the others.
type kinds struct {
	groups []string
	delay  int // the longest, in seconds
	alone  bool
	// selectors are those of the subscriptions. They read JMSCorrelationID and JMSType.
	selectors []string
}

func anyKinds(t *rapid.T) kinds {
	k := kinds{groups: []string{""}, alone: rapid.Bool().Draw(t, "alone")}
	if rapid.Bool().Draw(t, "groups") {
		k.groups = []string{"G", "G", "H", ""}
	}
	if rapid.Bool().Draw(t, "delays") {
		k.delay = 3
	}
	k.selectors = []string{""}
	if rapid.Bool().Draw(t, "selectors") {
		k.selectors = someSelectors
	}
	return k
}

func (k kinds) message(t *rapid.T) *message.Message {
	return &message.Message{Persistent: rapid.Bool().Draw(t, "stored"),
		Priority:      rapid.SampledFrom([]uint8{0, 4, 4, 9}).Draw(t, "JMSPriority"),
		CorrelationID: rapid.SampledFrom([]string{"", "a", "a", "b", "c", "d"}).Draw(t, "id"),
		Type:          rapid.SampledFrom([]string{"x", "y"}).Draw(t, "type"),
		GroupID:       rapid.SampledFrom(k.groups).Draw(t, "group"),
		GroupSequence: rapid.SampledFrom([]int32{0, 0, 0, 1, -1}).Draw(t, "number")}
}

func (k kinds) sub(t *rapid.T) (*testSub, Traits) {
	return &testSub{
		step:     rapid.Uint64Range(1, 4).Draw(t, "step"),
		delay:    time.Duration(rapid.IntRange(0, k.delay).Draw(t, "delay")) * time.Second,
		selector: mustParse(rapid.SampledFrom(k.selectors).Draw(t, "selector")),
		consumer: rapid.Bool().Draw(t, "consumer"),
		room:     rapid.IntRange(0, 5).Draw(t, "room"),
	}, Traits{Priority: rapid.IntRange(-1, 1).Draw(t, "priority"),
		Network: rapid.Bool().Draw(t, "network"), UsesMark: rapid.Bool().Draw(t, "mark"),
		Link: rapid.SampledFrom([]message.ConnectionID{"", "r"}).Draw(t, "route"),
		Exclusive: Exclusive{On: rapid.IntRange(0, 2).Draw(t, "wants") == 0 && k.alone,
			Priority: rapid.SampledFrom([]int{0, 1, takesOver}).Draw(t, "right")}}
}

// No message gets stuck, whatever sequence of operations came before.
func TestAnIdleQueueHasNoEntryThatASubscriptionWouldTake(t *testing.T) {
	spilled := 0
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		defer func() { spilled += w.spooled }()
		w.q.SetPolicy(anyPolicy(t))
		w.indexRoom = rapid.SampledFrom([]int64{20 * IndexBytesPerEntry, 1 << 20}).Draw(t, "room")
		k := anyKinds(t)
		t.Repeat(map[string]func(*rapid.T){
			"send":       func(t *rapid.T) { w.send(t, k) },
			"commit":     func(*rapid.T) { w.commit() },
			"evict":      func(*rapid.T) { w.evictAll() },
			"spool":      func(t *rapid.T) { w.spool(rapid.IntRange(1, 8).Draw(t, "n")) },
			"spooled":    func(*rapid.T) { w.arrives() },
			"take":       func(t *rapid.T) { w.take(t) },
			"attach":     func(t *rapid.T) { w.attach(k.sub(t)) },
			"detach":     func(t *rapid.T) { w.detach(t) },
			"ack":        func(t *rapid.T) { w.ack(t) },
			"place back": func(t *rapid.T) { w.placeBack(t) },
			"rescan":     func(t *rapid.T) { w.rescan(t) },
			"break": func(t *rapid.T) {
				if len(w.stored) > 0 {
					w.bad[rapid.SampledFrom(slices.Sorted(maps.Keys(w.stored))).Draw(t, "bad")] = true
				}
			},
			"mend": func(*rapid.T) {
				clear(w.bad)
				w.Advance(time.Second)
			},
			"waits": func(t *rapid.T) {
				if s := w.any(t); s != nil {
					s.slot.HasPending(rapid.IntRange(1, 9).Draw(t, "looks"))
				}
			},
			"settle":  func(*rapid.T) { w.settle() },
			"advance": func(*rapid.T) { w.Advance(700 * time.Millisecond) },
			"":        func(t *rapid.T) { w.checkRest(t) },
		})
	})
	if spilled == 0 && !testing.Short() { // a short run may never spill
		t.Error("nothing was ever spooled")
	}
}

func (w *world) send(t *rapid.T, k kinds) {
	for range rapid.IntRange(1, 8).Draw(t, "n") {
		c := w.addAs(k.message(t))
		if c.Stored && rapid.Bool().Draw(t, "durable") {
			w.q.Committed(c)
		}
	}
}

func (w *world) commit() {
	w.q.Walk(0, 1<<30, func(c *Entry) {
		if c.Stored && !c.Durable {
			w.q.Committed(c)
		}
	})
}

func (w *world) detach(t *rapid.T) {
	if s := w.any(t); s != nil {
		w.q.Detach(s.slot)
		w.q.Return(s.took)
		w.drop(s)
	}
}

func (w *world) ack(t *rapid.T) {
	if s := w.any(t); s != nil && len(s.took) > 0 {
		c := s.took[0]
		s.took = s.took[1:]
		delete(w.stored, c.Seq)
		w.q.Remove(c)
		s.room++
		s.slot.Ready()
	}
}

func (w *world) placeBack(t *rapid.T) {
	if s := w.any(t); s != nil && len(s.took) > 0 {
		c := s.took[0]
		s.took = s.took[1:]
		w.q.Place(c)
	}
}

func (w *world) rescan(t *rapid.T) {
	if s := w.any(t); s != nil {
		s.step = rapid.Uint64Range(1, 4).Draw(t, "step")
		s.slot.Rescan()
	}
}

// arrives completes the writes to the temp store.
func (w *world) arrives() {
	for _, c := range w.spilling {
		c.PendingWrite = nil
		if !c.Removed() {
			w.q.MarkSpilled(c)
			w.stored[c.Seq] = c
			w.spooled++
		}
	}
	w.spilling = nil
}

func (w *world) any(t *rapid.T) *testSub {
	if len(w.subs) == 0 {
		return nil
	}
	return rapid.SampledFrom(w.subs).Draw(t, "sub")
}

func (w *world) drop(s *testSub) {
	for i, o := range w.subs {
		if o == s {
			w.subs = append(w.subs[:i], w.subs[i+1:]...)
			return
		}
	}
}

// spool starts writing some entries to the temp store.
func (w *world) spool(n int) {
	w.q.EachSpillable(PageBytes, func(c *Entry) bool {
		c.PendingWrite = w
		w.spilling = append(w.spilling, c)
		n--
		return n > 0
	})
}

// take removes a paged-out entry, either by a side read or as unreadable.
func (w *world) take(t *rapid.T) {
	var in []uint64
	for seq := range w.stored {
		if w.q.pagedOut.has(seq) {
			in = append(in, seq)
		}
	}
	if len(in) == 0 {
		return
	}
	slices.Sort(in)
	c := w.stored[rapid.SampledFrom(in).Draw(t, "taken")]
	delete(w.stored, c.Seq)
	if rapid.Bool().Draw(t, "lost") {
		if !w.q.DropUnreadable(c.Seq, c.Spilled) {
			t.Fatalf("copy %d cannot be lost", c.Seq)
		}
	} else {
		x := &Entry{Seq: c.Seq, Message: c.Message, Spilled: c.Spilled}
		if !w.q.TakeStored(x, w) || x.Stored == x.Spilled || x.Durable != x.Stored {
			t.Fatalf("copy %d cannot be taken, or not as what it is: %+v", c.Seq, x)
		}
		w.q.Remove(x)
	}
	w.q.RecordDeleted(c.Seq)
}

// evictAll evicts every evictable entry, including the first page.
func (w *world) evictAll() {
	for b := range w.q.Bands() {
		w.q.evictFrom(&w.q.band(b).lists[main], -1, 0, nil)
	}
}

func (w *world) checkRest(t *rapid.T) {
	w.settle()
	w.checkView(t)
	if w.q.pagedOutCount < 0 || len(w.q.pagedOut) == 0 &&
		w.q.pagedOutCount != 0 { // a taken entry stays in its range
		t.Fatalf("gaps %v with %d copies", w.q.pagedOut, w.q.pagedOutCount)
	}
	inGap, spilled := int64(0), int64(0)
	pending := map[uint64]bool{}
	for seq := range w.stored {
		if w.q.pagedOut.has(seq) {
			inGap++
			pending[seq] = true
			if w.stored[seq].Spilled {
				spilled++
			}
		}
	}
	if inGap != w.q.pagedOutCount {
		t.Fatalf("%d stored copies in the gaps %v, counted %d", inGap, w.q.pagedOut, w.q.pagedOutCount)
	}
	if n := w.q.PagedOutSpilled(); spilled != n {
		t.Fatalf("%d of those in gaps are in the spool, counted %d", spilled, n)
	}
	w.q.Scan(ScanPosition{}, 1<<30, func(c *Entry) {
		w.q.Explain(c, func(s *Cursor, v message.Decision) {
			if v.Outcome == message.Deliver && !w.waitsBefore(s, c.list, c.key) {
				t.Fatalf("copy %d waits although %+v would take it", c.Seq, s.Traits)
			}
			hasTimer := w.q.timer != nil || s.isRuledOut(c)
			if v.Wake == message.WakeAt && !hasTimer && !w.waitsBefore(s, c.list, c.key) {
				t.Fatalf("copy %d waits for a time without a timer", c.Seq)
			}
		})
	})
	for _, s := range w.subs {
		for seq := range pending {
			open := w.q.gate(s.slot, w.Now).Outcome == message.Deliver && !s.slot.claimsFull()
			if open && w.q.decide(s.slot, w.stored[seq], w.Now).Outcome == message.Deliver &&
				!w.waitsBefore(s.slot, main, seq) {
				t.Fatalf("stored copy %d waits although a subscription would take it", seq)
			}
		}
	}
	if got := w.q.IndexBytes(); got != w.indexBytes {
		t.Fatalf("the indexes have %d bytes, but %d are charged", got, w.indexBytes)
	}
	if err := w.q.Check(); err != nil {
		t.Fatal(err)
	}
}

// waitsBefore reports whether an unreadable page keeps the cursor from reaching the location.
func (w *world) waitsBefore(s *Cursor, l int8, key uint64) bool {
	unreadable := func(seq uint64) bool { return w.q.failedPages[seq] && w.q.pagedOut.has(seq) }
	band := message.BandOf(key)
	for b := range band {
		if w.q.awaitsPageIn(s, b) {
			return unreadable(s.retries[0].key)
		}
		if unreadable(s.pos(b)[main]) {
			return true
		}
	}
	if s.hasRetry(location{l, key}) || w.q.awaitsPageIn(s, band) {
		return unreadable(s.retries[0].key)
	}
	return l == main && s.pos(band)[main] <= key && unreadable(s.pos(band)[main])
}
