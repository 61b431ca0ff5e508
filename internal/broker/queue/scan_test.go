package queue

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
	"hopwire/test/kit/must"
)

// A traced dispatch never scans, because it reports each refusal.
func TestScanningChangesNeitherWhoGetsAnEntryNorTheOrder(t *testing.T) {
	rare := []string{"JMSCorrelationID = 'none'", "JMSCorrelationID = 'd' AND JMSType = 'x'",
		"JMSCorrelationID = 'c' AND JMSPriority = 9", "REGEX('^d$', JMSCorrelationID)"}
	rapid.Check(t, func(t *rapid.T) {
		p := twins{newWorld(), newWorld()}
		p.plain.traced = true
		p.quick.indexRoom = rapid.SampledFrom([]int64{0, 1 << 20}).Draw(t, "room")
		p.play(t, rare)
	})
}

func TestAScanPassesOverNoMatchAndNoExpiredEntry(t *testing.T) {
	const rarely = 50
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		w.indexRoom = 1 << 20
		w.Advance(time.Second)
		var want []*Entry
		expired := 0
		for range rapid.IntRange(1, 3*scanEntries).Draw(t, "entries") {
			m := &message.Message{Type: "other", Persistent: true}
			kind := rapid.Uint32().Draw(t, "kind") % rarely
			switch kind {
			case 7:
				m.Type = "wanted"
			case 8:
				m.Expiration = w.Wall()
				expired++
			}
			e := w.addAs(m)
			switch kind {
			case 7:
				want = append(want, e)
			case 9:
				w.q.Remove(e)
				delete(w.stored, e.Seq)
			}
			// Only a committed entry can be paged out, so the two kinds of ranges alternate.
			if kind == 7 || kind > rarely-4 {
				w.q.Committed(e)
			}
		}
		if rapid.Bool().Draw(t, "paged") {
			w.evictAll()
		}
		if rapid.Bool().Draw(t, "beside an index") {
			w.attach(&testSub{selector: mustParse("JMSType = 'none'")}, Traits{})
		}
		s := w.attach(&testSub{room: len(want) + 1, selector: mustParse("REGEX('^w', JMSType)")},
			Traits{})
		w.checkRest(t)
		if seqsOf(s.took) != seqsOf(want) || w.expired != expired {
			t.Fatalf("took %s and %d expired, want %s and %d", seqsOf(s.took), w.expired, seqsOf(want),
				expired)
		}
	})
}

func TestAScanYieldsTheLoop(t *testing.T) {
	w := deepWorld(t, 3*budgetEntries)
	s := w.attach(&testSub{room: 1, selector: mustParse("JMSRedelivered")}, Traits{})
	w.q.Dispatch(NewBudget(w.q.env))
	if at := s.slot.position(0, main); at != 1+budgetEntries {
		t.Errorf("one dispatch has reached position %d, want %d", at, 1+budgetEntries)
	}
}

func TestOnlyTheFirstMatchIsSentBeforeTheScanGoesOn(t *testing.T) {
	w := deepWorld(t, 1000)
	w.known = noKey
	s := w.attach(&testSub{room: 99, selector: mustParse("n % 100 = JMSXDeliveryCount")}, Traits{})
	for _, want := range []int{1, 10} {
		w.woken = false
		w.q.Dispatch(NewBudget(w.q.env))
		if len(s.took) != want || w.woken != (want == 1) {
			t.Fatalf("took %s, want %d entries; woken is %t", seqsOf(s.took), want, w.woken)
		}
	}
}

// searcher evaluates a selector as a client's consumer does, and offers no Lookup.
type searcher struct {
	eager
	selector *selector.Selector
	matcher  selector.Matcher
}

func (s *searcher) DecideEntry(e *Entry, _ time.Duration) message.Decision {
	if !s.matcher.Matches(s.selector, message.View{Message: e.Message, Redelivery: e.Redelivery}) {
		return message.Refused(message.SelectorNoMatch)
	}
	return message.Decision{}
}

// order returns a message whose nine properties follow its body in memory, as after a real send.
func order(t testing.TB, n int32) *message.Message {
	m := &message.Message{Priority: 4}
	must.OK(t, m.SetProperties(
		message.Property{Name: "amount", Value: float64(n) / 4},
		message.Property{Name: "number", Value: n},
		message.Property{Name: "due", Value: int64(n) << 20},
		message.Property{Name: "kind", Value: "order"},
		message.Property{Name: "shift", Value: int32(1)},
		message.Property{Name: "express", Value: n%2 == 0},
		message.Property{Name: "source", Value: "web-shop"},
		message.Property{Name: "region", Value: fmt.Sprint("region-", n%8)},
		message.Property{Name: "customer", Value: fmt.Sprintf("c-%d-retail", n)}))
	const bodyBytes = 1 << 10
	both := append(make([]byte, bodyBytes, bodyBytes+len(m.Properties)), m.Properties...)
	m.Content = both[:bodyBytes]
	m.Properties = both[bodyBytes:]
	return m
}

// BenchmarkScanOf10000Entries measures a new consumer that finds nothing, without an index.
func BenchmarkScanOf10000Entries(b *testing.B) {
	h := &testHost{}
	h.q = New(message.Destination{Kind: message.Queue, Name: "q"}, &wall{}, h, 1)
	for n := range int32(10_000) {
		h.q.Add(order(b, n), 0)
	}
	for _, c := range []struct{ name, text string }{
		{"sum", "number + JMSXDeliveryCount * 0 = -1"},
		{"header", "JMSRedelivered"},
		{"absent", "tenant = 'a'"},
		{"range", "amount BETWEEN 9000 AND 9001"},
		{"like", "customer LIKE '%-77-wholesale%'"},
		{"regex", "REGEX('^c-7+-whole', customer)"},
		{"or", "JMSPriority > 8 OR kind = 'refund' OR source IS NULL OR region LIKE '%-x' OR due < 0"},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := &searcher{selector: mustParse(c.text)}
			for b.Loop() {
				cursor := h.q.Attach(s, Traits{})
				h.settle()
				h.q.Detach(cursor)
			}
		})
	}
}
