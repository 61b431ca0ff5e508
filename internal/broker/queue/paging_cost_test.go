package queue

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/test/kit/wait"
)

// growthMost is the time limit of these tests: ten times their duration on a slow machine, and less
// than a tenth of what a quadratic algorithm takes.
const growthMost = time.Second

// halves takes every second entry.
type halves struct{ odd uint64 }

func (halves) Gate(time.Duration) message.Decision { return message.Decision{} }

func (s halves) DecideEntry(c *Entry, _ time.Duration) message.Decision {
	if c.Seq%2 == s.odd {
		return message.Decision{}
	}
	return message.Refused(message.SelectorNoMatch)
}

func (halves) Take(*Entry) bool { return true }

// shelf is a queue whose store is a plain list.
type shelf struct {
	h    *testHost
	q    *Queue
	m    *message.Message
	gone []bool
}

func newShelf(stored int) *shelf {
	h := &testHost{stored: map[uint64]*Entry{}, known: 1 << 40}
	h.q = New(message.Destination{Kind: message.Queue, Name: "q"}, &wall{}, h, 1)
	h.q.Restore(int64(stored), Range{1, uint64(stored) + 1})
	return &shelf{h, h.q, &message.Message{}, make([]bool, stored+1)}
}

// drain makes a subscription take and acknowledge n entries, and returns the number of pages read.
func (s *shelf) drain(t *testing.T, sub Subscriber, n int) (pages uint64) {
	t.Helper()
	slot, before := s.q.Attach(sub, Traits{}), s.q.pages
	defer s.q.Detach(slot)
	for at := wait.CPU(); n > 0; {
		if wait.CPU()-at > wait.CPULimit(growthMost) {
			t.Fatalf("%d are left after %v and %d pages", n, growthMost, s.q.pages-before)
		}
		s.h.woken = false
		s.q.Dispatch(NewBudget(s.q.env))
		for _, g := range s.h.reads {
			s.read(g)
		}
		s.h.reads = s.h.reads[:0]
		for _, c := range slices.Collect(s.q.outs()) {
			if c.Seq < uint64(len(s.gone)) {
				s.gone[c.Seq] = true
			}
			s.q.Remove(c)
			n--
		}
	}
	return s.q.pages - before
}

func (s *shelf) read(g seqRange) {
	var page []*Entry
	for seq := g.from; seq < g.to && len(page) < PageEntries; seq++ {
		if !s.gone[seq] {
			page = append(page, &Entry{Seq: seq, Message: s.m})
		}
	}
	s.q.Loaded(g.from, page[len(page)-1].Seq+1, page)
}

// outs returns the held entries.
func (q *Queue) outs() func(func(*Entry) bool) {
	return func(yield func(*Entry) bool) {
		var list []*Entry
		q.EachHeld(func(c *Entry) { list = append(list, c) })
		for _, c := range list {
			if !yield(c) {
				return
			}
		}
	}
}

// A selective consumer leaves one paged-out range per entry. They must still be read in pages.
func TestEntriesThatASelectorSkippedAreReadInPages(t *testing.T) {
	const n = 200_000
	s := newShelf(n)
	s.drain(t, halves{0}, n/2)
	s.q.Evict(0, PageBytes)
	if len(s.q.pagedOut) < n/3 {
		t.Fatalf("%d gaps: that is not what is to be tried", len(s.q.pagedOut))
	}
	if pages := s.drain(t, halves{1}, n/2); pages > n/2/PageEntries*2 {
		t.Errorf("%d copies are read in %d pages", n/2, pages)
	}
}

func TestPagesComeBeforeALongTail(t *testing.T) {
	const stored, tail = 20_000, 300_000
	s := newShelf(stored)
	for range tail {
		s.q.Add(s.m, 0)
	}
	s.drain(t, &eager{}, stored)
	if err := s.q.Check(); err != nil {
		t.Error(err)
	}
}

// Every second entry can be evicted.
func TestEntriesAreEvictedInBulk(t *testing.T) {
	const n = 200_000
	s := newShelf(0)
	for i := range n {
		c := s.q.Add(s.m, 0)
		if c.Stored = i%2 == 0; c.Stored {
			s.q.Committed(c)
		}
	}
	at := wait.CPU()
	freed := s.q.Evict(0, PageBytes)
	if took := wait.CPU() - at; took > wait.CPULimit(growthMost) || freed != n/2*s.m.Size() {
		t.Errorf("%d bytes leave in %v", freed, took)
	}
	if err := s.q.Check(); err != nil {
		t.Error(err)
	}
}

// The messages of a transaction are placed before all that arrived during its commit.
func TestManyArePlacedBeforeALongTail(t *testing.T) {
	const n, tail = 50_000, 300_000
	s := newShelf(0)
	var sent []*Entry
	for range n {
		sent = append(sent, s.q.AddHeld(s.m, 0, s))
	}
	for range tail {
		s.q.Add(s.m, 0)
	}
	at := wait.CPU()
	s.q.PlaceAll(sent)
	if took := wait.CPU() - at; took > wait.CPULimit(growthMost) || s.q.Pending() != n+tail {
		t.Errorf("%d wait after %v", s.q.Pending(), took)
	}
	if err := s.q.Check(); err != nil {
		t.Error(err)
	}
}
