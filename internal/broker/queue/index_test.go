package queue

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

var someSelectors = []string{"", "JMSCorrelationID = 'a'", "JMSCorrelationID = 'b'",
	"JMSCorrelationID IN ('c', 'd')", "JMSCorrelationID = 'none'", "JMSCorrelationID <> 'a'",
	"JMSType = 'x' AND JMSCorrelationID = 'a'", "JMSType = 'y' OR JMSCorrelationID = 'd'",
	"JMSCorrelationID = 'b' AND JMSPriority = 4"}

func mustParse(text string) *selector.Selector {
	s, err := selector.Parse(text)
	if err != nil {
		panic(err)
	}
	return s
}

// twins are two queues that get the same operations. Only one has memory for indexes.
type twins struct{ indexed, scanning *world }

func (p twins) each(f func(*world)) {
	f(p.indexed)
	f(p.scanning)
}

// onSub calls f with the same subscription of each queue.
func (p twins) onSub(f func(*world, *testSub)) func(*rapid.T) {
	return func(t *rapid.T) {
		if n := len(p.indexed.subs); n > 0 {
			i := rapid.IntRange(0, n-1).Draw(t, "sub")
			p.each(func(w *world) { f(w, w.subs[i]) })
		}
	}
}

func (p twins) send(t *rapid.T, k kinds) {
	held := rapid.Bool().Draw(t, "in a transaction")
	for range rapid.IntRange(1, 12).Draw(t, "n") {
		m := k.message(t)
		m.Persistent = true
		p.each(func(w *world) {
			e := w.addAs(m.Clone())
			w.q.Committed(e)
			if held {
				w.q.Hold(e, w)
			}
		})
	}
}

func (p twins) compare(t *rapid.T) {
	p.each(func(w *world) { w.checkRest(t) })
	for i, s := range p.indexed.subs {
		if got, want := seqsOf(s.took), seqsOf(p.scanning.subs[i].took); got != want {
			t.Fatalf("subscription %d took %s with indexes, want %s", i, got, want)
		}
	}
}

func TestIndexesChangeNeitherWhoGetsAnEntryNorTheOrder(t *testing.T) {
	saved := 0
	rapid.Check(t, func(t *rapid.T) {
		p := twins{newWorld(), newWorld()}
		defer func() { saved += p.scanning.loaded - p.indexed.loaded }()
		p.indexed.indexRoom = 1 << 20
		rules, k := anyPolicy(t), anyKinds(t)
		k.selectors, k.delay = someSelectors, 0
		// Also without an index, the result depends on when pages arrive if one event wakes consumers at
		// different positions, or if a bridge waits for the mark of one band. A paged run has neither.
		paged := rapid.Bool().Draw(t, "paged")
		onlyOne := paged && (len(k.groups) > 1 || k.alone)
		p.each(func(w *world) { w.q.SetPolicy(rules) })
		t.Repeat(map[string]func(*rapid.T){
			"send":   func(t *rapid.T) { p.send(t, k) },
			"commit": func(*rapid.T) { p.each(func(w *world) { w.q.PlaceAll(w.q.HeldBy(w)) }) },
			"attach": func(t *rapid.T) {
				if onlyOne && len(p.indexed.subs) > 0 {
					return
				}
				s, traits := k.sub(t)
				s.step = 1
				s.consumer = s.consumer && !paged
				traits.UsesMark = traits.UsesMark && !paged
				p.each(func(w *world) {
					own := *s
					if paged {
						w.evictAll()
					}
					w.attach(&own, traits)
				})
			},
			"detach": p.onSub(func(w *world, s *testSub) {
				w.q.Detach(s.slot)
				w.q.Return(s.took)
				w.drop(s)
			}),
			"ack": p.onSub(func(w *world, s *testSub) {
				for _, e := range s.took {
					delete(w.stored, e.Seq)
					w.q.Remove(e)
				}
				s.took = nil
				s.room += 3
				s.slot.Ready()
			}),
			"": p.compare,
		})
	})
	if saved <= 0 && !testing.Short() {
		t.Errorf("the indexes saved %d reads of entries, want some", saved)
	}
}

func TestOnlyTheFieldsThatWereLastSearchedHaveAnIndex(t *testing.T) {
	w := newWorld()
	w.indexRoom = 1 << 20
	w.add(false)
	w.add(false)
	for _, field := range []string{"a", "b", "c", "d", "a", "e"} {
		w.attach(&testSub{selector: mustParse(field + " = 1")}, Traits{})
	}
	var fields []string
	for _, x := range w.q.indexes {
		fields = append(fields, x.field)
	}
	if got, want := fmt.Sprint(fields), "[e a d c]"; got != want {
		t.Errorf("indexed fields = %s, want %s", got, want)
	}
	if want := int64(maxIndexes * 2 * IndexBytesPerEntry); w.indexBytes != want {
		t.Errorf("%d bytes are charged, want %d", w.indexBytes, want)
	}
}

func TestASeqSetIsASortedSet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var set seqSet
		model := map[uint64]bool{}
		for range rapid.IntRange(1, 8).Draw(t, "runs") {
			from := rapid.Uint64Range(0, 4*maxChunk).Draw(t, "from")
			step := rapid.Uint64Range(1, 3).Draw(t, "step")
			for seq := from; seq < from+2*maxChunk; seq += step {
				if model[seq] {
					set = set.remove(seq)
					delete(model, seq)
				} else {
					set = set.add(seq)
					model[seq] = true
				}
			}
		}
		var got []uint64
		for seq := set.next(0); seq != noKey; seq = set.next(seq + 1) {
			got = append(got, seq)
		}
		if want := slices.Sorted(maps.Keys(model)); !slices.Equal(got, want) {
			t.Fatalf("set = %v, want %v", got, want)
		}
	})
}

func TestAnEntryThatIsMissingFromAnIndexFailsTheCheck(t *testing.T) {
	w := newWorld()
	w.indexRoom = 1 << 20
	w.addAs(&message.Message{CorrelationID: "a"})
	e := w.addAs(&message.Message{CorrelationID: "b"})
	w.attach(&testSub{room: 1, selector: mustParse("JMSCorrelationID = 'c'")}, Traits{})
	w.settle()
	if err := w.q.Check(); err != nil {
		t.Fatal(err)
	}
	w.q.indexes[0].remove(e)
	if w.q.Check() == nil {
		t.Error("Check() = nil, want an error")
	}
}
