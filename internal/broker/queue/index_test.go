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
	"JMSCorrelationID = 'b' AND JMSPriority = 4", "JMSCorrelationID LIKE 'd%'",
	"JMSCorrelationID IS NULL", "JMSType = 'x' AND JMSCorrelationID NOT IN ('a', 'b')",
	"JMSType LIKE 'y' OR JMSCorrelationID LIKE '%c'", "JMSType + JMSCorrelationID = 'yd'",
	"JMSPriority > 4", "JMSExpiration = 0 OR JMSPriority = 9", "JMSDeliveryMode <> 'PERSISTENT'",
	"JMSType + JMSCorrelationID + JMSPriority + JMSExpiration + JMSDeliveryMode LIKE 'xa4%'",
	"a = 1 OR b = 1 OR c = 1 OR d = 1 OR e = 1 OR f = 1 OR g = 1 OR h = 1 OR JMSType = 'x'"}

func mustParse(text string) *selector.Selector {
	s, err := selector.Parse(text)
	if err != nil {
		panic(err)
	}
	return s
}

// twins are two queues that get the same operations. Only the quick one may take a shortcut, such
// as an index.
type twins struct{ quick, plain *world }

func (p twins) each(f func(*world)) {
	f(p.quick)
	f(p.plain)
}

// onSub calls f with the same subscription of each queue.
func (p twins) onSub(f func(*world, *testSub)) func(*rapid.T) {
	return func(t *rapid.T) {
		if n := len(p.quick.subs); n > 0 {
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
	for i, s := range p.quick.subs {
		if got, want := seqsOf(s.took), seqsOf(p.plain.subs[i].took); got != want {
			t.Fatalf("subscription %d took %s with the shortcut, want %s", i, got, want)
		}
	}
}

// browse returns the sequences of the entries that a browser with the selector of s shows.
func (w *world) browse(s *testSub) (shown []uint64) {
	v := w.q.Browse()
	v.Select(s)
	for {
		if _, isComplete := v.Skip(); !isComplete {
			continue
		}
		e, from, to := v.Next()
		page := []*Entry{e}
		if e == nil && to == 0 {
			return shown
		}
		if e == nil {
			page = nil
			for _, seq := range slices.Sorted(maps.Keys(w.stored)) {
				if seq >= from && seq < to {
					page = append(page, &Entry{Seq: seq, Message: w.stored[seq].Message})
					w.loaded++
				}
			}
			v.Advance(to)
			v.Index(from, page)
		}
		for _, e := range page {
			if s.selector.Matches(message.View{Message: e.Message}) {
				shown = append(shown, e.Seq)
			}
		}
	}
}

// deepWorld returns a queue whose entries have their position as the property n.
func deepWorld(t testing.TB, depth int) *world {
	w := newWorld()
	w.indexRoom = 1 << 30
	for n := range int32(depth) {
		m := &message.Message{Persistent: true}
		if err := m.SetProperties(message.Property{Name: "n", Value: n},
			message.Property{Name: "s", Value: fmt.Sprintf("c-%d-x", n)}); err != nil {
			t.Fatal(err)
		}
		w.q.Committed(w.addAs(m))
	}
	return w
}

func TestAfterTheFirstBrowserOnlyMatchesAreRead(t *testing.T) {
	for _, text := range []string{"n = 4007", "n > 4006 AND n < 4008", "s LIKE 'c-4007-%'",
		"s LIKE '%-4007-x'", "n % 5000 = 4007", "s + n = 'c-4007-x4007'",
		"n >= 0 AND (s LIKE 'c-4007-_' OR s IS NULL)", "JMSPriority > 6 OR n = 4007",
		"n + JMSPriority + JMSExpiration + JMSTimestamp = 4007",
		"a = 1 OR b = 1 OR c = 1 OR d < 1 OR n = 4007"} {
		w := deepWorld(t, 5000)
		w.evictAll()
		s := &testSub{selector: mustParse(text)}
		first := w.browse(s)
		w.loaded = 0
		if again := w.browse(s); len(again) != 1 || !slices.Equal(again, first) || w.loaded > 1 {
			t.Errorf("%s shows %v and then %v, with %d reads", text, first, again, w.loaded)
		}
	}
}

func TestASearchOfTheValuesYieldsTheLoop(t *testing.T) {
	const depth = 100_000
	w := deepWorld(t, depth)
	w.browse(&testSub{selector: mustParse("n < 0")})
	s := w.attach(&testSub{room: 1, selector: mustParse("n > 99998")}, Traits{})
	w.q.Dispatch(NewBudget(w.q.env))
	if at := s.slot.position(0, main); at == 0 || at > depth/4 {
		t.Errorf("one dispatch has reached position %d", at)
	}
	w.settle()
	if len(s.took) != 1 {
		t.Errorf("took %s, want the last entry", seqsOf(s.took))
	}
}

func TestAValueListIsSortedAndCountsItsBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var list valueList
		model := map[uint64]bool{}
		for range rapid.IntRange(1, 8).Draw(t, "runs") {
			from := rapid.Uint64Range(0, 4*maxChunk).Draw(t, "from")
			step := rapid.Uint64Range(1, 3).Draw(t, "step")
			for seq := from; seq < from+2*maxChunk; seq += step {
				if model[seq] {
					list.remove(seq)
					delete(model, seq)
				} else {
					list.add(seq, message.ValueOf("ab"))
					model[seq] = true
				}
			}
		}
		var got []uint64
		walk := list.walkFrom(0)
		for v := walk.advance(0); v != nil; v = walk.advance(v.seq + 1) {
			got = append(got, v.seq)
		}
		want := slices.Sorted(maps.Keys(model))
		if !slices.Equal(got, want) || list.bytes != int64(len(want)*(valueBytes+2)) {
			t.Fatalf("%v in %d bytes, want %v", got, list.bytes, want)
		}
	})
}

func BenchmarkSearchOf10000Entries(b *testing.B) {
	for _, text := range []string{"n < 0", "n > 6 AND n < 7", "s LIKE 'c-7-y%'", "n = s"} {
		b.Run(text, func(b *testing.B) {
			w, parsed := deepWorld(b, 10_000), mustParse(text)
			for b.Loop() {
				s := w.attach(&testSub{room: 1, selector: parsed}, Traits{})
				w.settle()
				w.q.Detach(s.slot)
				w.drop(s)
			}
		})
	}
}

// play gives both queues the same random operations, and compares their deliveries.
func (p twins) play(t *rapid.T, selectors []string) {
	rules, k := anyPolicy(t), anyKinds(t)
	k.selectors, k.delay = selectors, 0
	// Also without an index, the result depends on when pages arrive if one event wakes consumers at
	// different positions, or if a bridge waits for the mark of one band. A paged run has neither.
	paged := rapid.Bool().Draw(t, "paged")
	onlyOne := paged && (len(k.groups) > 1 || k.alone)
	p.each(func(w *world) { w.q.SetPolicy(rules) })
	t.Repeat(map[string]func(*rapid.T){
		"send":   func(t *rapid.T) { p.send(t, k) },
		"commit": func(*rapid.T) { p.each(func(w *world) { w.q.PlaceAll(w.q.HeldBy(w)) }) },
		"attach": func(t *rapid.T) {
			if onlyOne && len(p.quick.subs) > 0 {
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
		"browse": func(t *rapid.T) {
			s := &testSub{selector: mustParse(rapid.SampledFrom(someSelectors).Draw(t, "selector"))}
			if got, want := p.quick.browse(s), p.plain.browse(s); !slices.Equal(got, want) {
				t.Fatalf("a browser saw %v with indexes, want %v", got, want)
			}
		},
		"": p.compare,
	})
}

func TestIndexesChangeNeitherWhoGetsAnEntryNorTheOrder(t *testing.T) {
	saved := 0
	rapid.Check(t, func(t *rapid.T) {
		p := twins{newWorld(), newWorld()}
		defer func() { saved += p.plain.loaded - p.quick.loaded }()
		p.quick.indexRoom = 1 << 20
		p.play(t, someSelectors)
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
	for _, field := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "a", "i"} {
		w.attach(&testSub{selector: mustParse(field + " = 1")}, Traits{})
	}
	var fields []string
	for _, x := range w.q.indexes {
		fields = append(fields, x.field)
	}
	if got, want := fmt.Sprint(fields), "[i a h g f e d c]"; got != want {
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
