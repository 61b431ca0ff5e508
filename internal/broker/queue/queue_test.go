package queue

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/base/loop/looptest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

// clock is an Env whose time the test moves.
type clock struct{ looptest.Clock }

func (c *clock) Soon(f func()) { f() }
func (c *clock) Rand() uint64  { return 4 }

// testHost keeps the stored entries, and answers page reads in settle.
type testHost struct {
	q       *Queue
	woken   bool
	traced  bool              // see Budget.Traced
	stored  map[uint64]*Entry // as they were added
	reads   []seqRange
	expired int
	bad     map[uint64]bool // cannot be read
	known   uint64          // entries at positions below it are deliverable
	asked   uint64          // the value of known that Deliverable has requested

	indexRoom  int64 // bytes
	indexBytes int64
	loaded     int // entries read
}

func (h *testHost) Wake(*Queue) { h.woken = true }
func (h *testHost) ReadPage(_ *Queue, from, to uint64) {
	h.reads = append(h.reads, seqRange{from,
		to})
}
func (h *testHost) RaiseMark(s *Cursor, seq uint64) { s.SetMark(seq + 3) }
func (h *testHost) Deliverable(_ *Cursor, c *Entry) bool {
	if message.Position(c.Seq) < h.known {
		return true
	}
	h.asked = message.Position(c.Seq) + 1
	return false
}
func (*testHost) Refused(*Cursor, *Entry, message.Reason) {}

func (*testHost) MinIndexed() int64 { return 2 }
func (*testHost) BacklogFits() bool { return false }

func (*testHost) DisplaceIndexes(int64, IndexRank) bool { return false }

func (h *testHost) ChargeIndex(bytes int64) bool {
	if bytes > 0 && h.indexBytes+bytes > h.indexRoom {
		return false
	}
	h.indexBytes += bytes
	return true
}

func (h *testHost) Expire(q *Queue, c *Entry) { h.expired++; q.Remove(c) }

// settle runs everything that can run without time passing.
func (h *testHost) settle() {
	for h.woken || len(h.reads) > 0 || h.asked > h.known {
		if h.woken {
			h.woken = false
			budget := NewBudget(h.q.env)
			budget.Traced = h.traced
			h.q.Dispatch(budget)
			continue
		}
		if h.asked > h.known {
			h.known = h.asked + 2
			h.q.ResumeDispatch()
			continue
		}
		g := h.reads[0]
		h.reads = h.reads[1:]
		h.load(g)
	}
}

func (h *testHost) load(g seqRange) {
	var seqs []uint64
	for s := range h.stored {
		if s >= g.from && s < g.to {
			seqs = append(seqs, s)
		}
	}
	slices.Sort(seqs)
	if len(seqs) > 3 { // small pages, so that several are needed
		seqs = seqs[:3]
	}
	complete := g.to
	var entries []*Entry
	for _, s := range seqs {
		if h.bad[s] {
			h.q.LoadFailed(func() {})
			return
		}
		entries = append(entries, &Entry{Seq: s, Message: h.stored[s].Message,
			Arrived: h.stored[s].Arrived, Spilled: h.stored[s].Spilled})
		complete = s + 1
	}
	h.loaded += len(entries)
	h.q.Loaded(g.from, complete, entries)
}

// testSub takes entries whose sequence is a multiple of step, once delay has passed since their
// arrival.
type testSub struct {
	step     uint64
	delay    time.Duration
	consumer bool // refuse until the consumers change
	selector *selector.Selector
	room     int
	slot     *Cursor
	took     []*Entry
}

func (s *testSub) Gate(time.Duration) message.Decision {
	if s.room == 0 {
		return message.Decision{Outcome: message.Refuse, Wake: message.WakeEvent,
			Reason: message.WindowFull}
	}
	return message.Decision{}
}

func (s *testSub) DecideEntry(c *Entry, now time.Duration) message.Decision {
	if c.Seq%s.step != 0 || !s.selector.Matches(message.View{Message: c.Message}) {
		return message.Refused(message.SelectorNoMatch)
	}
	if at := c.Arrived + s.delay; now < at {
		return message.RefusedUntil(message.ReplayDelay, at)
	}
	if s.consumer && len(s.slot.queue.cursors) > 1 {
		return message.Decision{Outcome: message.Refuse, Wake: message.WakeConsumers,
			Reason: message.LocalConsumerPresent}
	}
	return message.Decision{}
}

func (s *testSub) Lookup() message.Lookup { return s.selector.Lookup() }

func (s *testSub) Take(c *Entry) bool {
	s.took = append(s.took, c)
	s.room--
	return s.room > 0
}

func (s *testSub) Claim(*Entry) bool { s.room--; return s.room > 0 }

func (s *testSub) Unclaim(*Entry) { s.room++ }

type world struct {
	clock
	testHost
	subs []*testSub
	seq  int

	spilling []*Entry // being written to the temp store
	spooled  int      // number of entries spilled so far
}

func newWorld() *world {
	w := &world{}
	w.stored, w.bad = map[uint64]*Entry{}, map[uint64]bool{}
	w.q = New(message.Destination{Kind: message.Queue, Name: "q"}, &w.clock, &w.testHost, 1)
	return w
}

func (w *world) add(stored bool) *Entry {
	return w.addAs(&message.Message{Persistent: stored})
}

// addAs adds a message; a persistent one is stored.
func (w *world) addAs(m *message.Message) *Entry {
	w.seq++
	m.ID = message.MessageID{Sequence: int64(w.seq)}
	c, stored := w.q.Add(m, w.Now), m.Persistent
	if stored {
		c.Stored = true
		w.stored[c.Seq] = c
	}
	return c
}

func (w *world) attach(s *testSub, t Traits) *testSub {
	if s.step == 0 {
		s.step = 1
	}
	w.subs = append(w.subs, s)
	s.slot = w.q.Attach(s, t)
	return s
}

func seqsOf(entries []*Entry) string {
	var out []uint64
	for _, c := range entries {
		out = append(out, c.Seq)
	}
	return fmt.Sprint(out)
}

func TestEqualSubscriptionsTakeTurnsTheOlderFirst(t *testing.T) {
	w := newWorld()
	a := w.attach(&testSub{room: 99}, Traits{})
	b := w.attach(&testSub{room: 99}, Traits{})
	for range 5 {
		w.add(false)
	}
	w.settle()
	if got := seqsOf(a.took) + seqsOf(b.took); got != "[1 3 5][2 4]" {
		t.Errorf("took %s", got)
	}
}

func TestHigherPriorityIsServedUntilItIsFull(t *testing.T) {
	w := newWorld()
	low := w.attach(&testSub{room: 99}, Traits{Priority: -5})
	high := w.attach(&testSub{room: 2}, Traits{})
	for range 4 {
		w.add(false)
	}
	w.settle()
	if got := seqsOf(high.took) + seqsOf(low.took); got != "[1 2][3 4]" {
		t.Errorf("took %s", got)
	}
}

func TestAMatchBehindManyOthersIsDelivered(t *testing.T) {
	w := newWorld()
	s := w.attach(&testSub{step: 100_001, room: 1}, Traits{})
	for range 100_001 {
		w.add(false)
	}
	w.settle()
	if got := seqsOf(s.took); got != "[100001]" {
		t.Errorf("took %s", got)
	}
}

func TestADelayedEntryIsDeliveredWhenTheDelayIsOver(t *testing.T) {
	w := newWorld()
	s := w.attach(&testSub{delay: 3 * time.Second, room: 9}, Traits{Network: true})
	w.add(false)
	w.settle()
	w.Advance(2999 * time.Millisecond)
	w.settle()
	if len(s.took) != 0 {
		t.Fatal("delivered too early")
	}
	w.Advance(time.Millisecond)
	w.settle()
	if len(s.took) != 1 {
		t.Fatal("not delivered when the delay was over")
	}
}

func TestANetworkSubscriptionWaitsForTheCommit(t *testing.T) {
	w := newWorld()
	s := w.attach(&testSub{room: 9}, Traits{Network: true, UsesMark: true})
	c := w.add(true)
	w.settle()
	if len(s.took) != 0 {
		t.Fatal("delivered before it was durable")
	}
	w.q.Committed(c)
	w.settle()
	if len(s.took) != 1 {
		t.Fatal("not delivered when it was durable")
	}
}

func TestReturnedEntriesComeFirstAndInOrder(t *testing.T) {
	w := newWorld()
	a := w.attach(&testSub{room: 2}, Traits{})
	for range 4 {
		w.add(false)
	}
	w.settle()
	w.q.Detach(a.slot)
	w.q.Return(a.took)
	b := w.attach(&testSub{room: 9}, Traits{})
	w.settle()
	if got := seqsOf(b.took); got != "[1 2 3 4]" {
		t.Errorf("took %s", got)
	}
}

func TestAnEntryPlacedLateIsOfferedInItsOrder(t *testing.T) {
	w := newWorld()
	s := w.attach(&testSub{room: 1}, Traits{})
	held := w.q.AddHeld(&message.Message{}, 0, "transaction")
	w.add(false)
	w.add(false)
	w.settle()
	w.q.Place(held)
	s.room = 9
	s.slot.Ready()
	w.settle()
	if got := seqsOf(s.took); got != "[2 1 3]" {
		t.Errorf("took %s", got)
	}
}
