package queue

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// restored returns a queue whose entries 1 to n are paged out and deliverable.
func restored(n int) *world {
	w := newWorld()
	for range n {
		w.add(true)
	}
	w.q = New(w.q.Destination, &w.clock, &w.testHost, 1)
	w.q.Restore(int64(n), Range{1, uint64(n) + 1})
	w.known = ^uint64(0)
	return w
}

// dispatch runs the pending dispatches, but completes no page read.
func (w *world) dispatch() {
	for w.woken {
		w.woken = false
		w.q.Dispatch(NewBudget(&w.clock))
	}
}

func TestASelectorSearchDoesNotDelayNewEntriesForOthers(t *testing.T) {
	w := restored(30)
	done := w.attach(&testSub{room: 9, step: 100}, Traits{Priority: -1})
	w.settle()
	w.evictAll()
	w.attach(&testSub{room: 9, step: 1000}, Traits{})
	w.dispatch() // it waits for its first page
	w.seq = 99
	w.q.plain.next = 100
	w.add(false)
	w.dispatch()
	if got := seqsOf(done.took); got != "[100]" || len(w.reads) != 1 {
		t.Errorf("took %s while %d pages are on their way", got, len(w.reads))
	}
}

func TestAnUnreadablePageBlocksOnlyTheCursorsThatNeedIt(t *testing.T) {
	w := restored(30)
	late := w.attach(&testSub{room: 1, step: 20}, Traits{})
	w.settle() // it has seen the first 20
	w.evictAll()
	w.bad[5] = true
	early := w.attach(&testSub{room: 9}, Traits{})
	w.settle()
	late.room, late.step = 9, 10
	late.slot.Ready()
	w.settle()
	if got := seqsOf(early.took) + seqsOf(late.took); got != "[1 2 3][20 30]" {
		t.Errorf("took %s", got)
	}
	if err := w.q.Check(); err != nil {
		t.Error(err)
	}
	w.bad[5] = false
	w.Advance(time.Second)
	w.settle()
	if got := seqsOf(early.took); got != "[1 2 3 4 5 6 7 8 9]" {
		t.Errorf("when it can be read: took %s", got)
	}
}

func TestTwoSearchesTakeTurns(t *testing.T) {
	w := restored(60)
	far := w.attach(&testSub{room: 1, step: 30}, Traits{})
	w.settle()
	w.evictAll()
	far.room, far.step = 9, 1000
	far.slot.Ready()
	for range 2 { // at one place
		w.attach(&testSub{room: 9, step: 1000}, Traits{})
	}
	w.dispatch()
	pages := ""
	for len(w.reads) > 0 && len(pages) < 40 {
		g := w.reads[0]
		w.reads = w.reads[1:]
		pages += fmt.Sprint(" ", g.from)
		w.load(g)
		w.dispatch()
	}
	if want := " 1 31 4 34 7 37 10 40"; pages[:len(want)] != want {
		t.Errorf("pages were read from%s on, want%s", pages, want)
	}
}

// One read covers several ranges. Entries evicted between them during the read may be missing from
// the page.
func TestEntriesEvictedDuringAReadAreReadLater(t *testing.T) {
	s := newShelf(0)
	for n := range 3 {
		c := s.q.Add(s.m, 0)
		c.Stored = true
		if n != 1 {
			s.q.Committed(c)
		}
	}
	second := s.q.plain.lists[main].get(2)
	s.q.Evict(0, 0)
	s.q.Attach(&eager{}, Traits{})
	s.q.Dispatch(NewBudget(s.q.env))
	if len(s.h.reads) != 1 || s.h.reads[0] != (seqRange{1, 4}) {
		t.Fatalf("it reads %v", s.h.reads)
	}
	s.q.Committed(second)
	s.q.cursors[0].queue.Detach(s.q.cursors[0])
	s.q.Evict(0, 0)
	s.q.Loaded(1, 4, []*Entry{{Seq: 1, Message: s.m}, {Seq: 3, Message: s.m}})
	if g := s.q.pagedOut; len(g) != 1 || g[0] != (seqRange{2, 3}) || s.q.Pending() != 3 {
		t.Errorf("gaps %v, %d wait", g, s.q.Pending())
	}
}

func TestOneOldEntryDoesNotKeepLaterOnesInMemory(t *testing.T) {
	w := newWorld()
	s := w.attach(&testSub{room: 1 << 20}, Traits{})
	w.add(true)
	for range 5000 {
		c := w.add(true)
		w.settle()
		w.q.Remove(c)
	}
	if n := len(w.q.plain.heldStored.items); n > 200 || w.q.OldestStored(0) != 1 {
		t.Errorf("%d places are kept for 1 copy that is out, the oldest stored is %d", n,
			w.q.OldestStored(0))
	}
	w.q.Remove(s.took[0])
	if len(w.q.plain.heldStored.items) != 0 || w.q.OldestStored(0) != w.q.NextSeq(0) {
		t.Errorf("with none out %d places are kept, the oldest stored is %d",
			len(w.q.plain.heldStored.items), w.q.OldestStored(0))
	}
}

// OldestStored is compared with a search of all entries.
func TestOldestStoredIsALowerBound(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		var all []*Entry
		for range rapid.IntRange(1, 200).Draw(t, "steps") {
			var c *Entry
			if len(all) > 0 {
				c = all[rapid.IntRange(0, len(all)-1).Draw(t, "copy")]
			}
			switch op := rapid.IntRange(0, 5).Draw(t, "op"); {
			case c == nil || op == 0:
				all = append(all, w.add(true))
			case op == 1 && !c.held:
				w.q.Hold(c, w)
			case op == 2:
				w.q.Place(c)
			case op == 3:
				w.q.Return([]*Entry{c})
			case op == 4:
				w.q.Remove(c)
				for i := range all {
					if all[i] == c {
						all = append(all[:i], all[i+1:]...)
						break
					}
				}
			}
			want := w.q.NextSeq(0)
			for _, c := range all {
				want = min(want, c.Seq)
			}
			if got := w.q.OldestStored(0); got != want {
				t.Fatalf("the oldest stored is %d, want %d", got, want)
			}
		}
	})
}

func TestAnEntryHasOneTimedRetryPerCursor(t *testing.T) {
	w := newWorld()
	late := w.attach(&testSub{room: 1 << 20, delay: time.Hour}, Traits{})
	var entries []*Entry
	for range 100 {
		entries = append(entries, w.add(false))
	}
	for range 20 {
		w.settle()
		late.slot.Rescan()
	}
	w.settle()
	if n := len(w.q.timedRetries); n != 100 {
		t.Errorf("%d times for 100 copies", n)
	}
	w.q.Remove(entries[7])
	w.q.Hold(entries[8], w)
	if n := len(w.q.timedRetries); n != 98 {
		t.Errorf("%d times for 98 copies that wait", n)
	}
	w.q.Place(entries[8])
	w.settle()
	w.Advance(2 * time.Hour)
	w.settle()
	if n := len(late.took); n != 99 {
		t.Errorf("%d of 99 were taken when their time came", n)
	}
	again := w.attach(&testSub{room: 1 << 20, delay: time.Hour}, Traits{})
	w.add(false)
	late.room = 0
	w.q.Detach(late.slot)
	w.settle()
	if len(w.q.timedRetries) != 1 || w.q.timer == nil {
		t.Fatalf("%d times for 1 copy, timer %v", len(w.q.timedRetries), w.q.timer)
	}
	w.q.Detach(again.slot)
	if len(w.q.timedRetries) != 0 || w.q.timer != nil {
		t.Errorf("%d times without a subscription, timer %v", len(w.q.timedRetries), w.q.timer)
	}
}

// An entry is taken by a side read while a page that contains it is being read.
func TestAnEntryTakenFromTheStoreIsNotPagedIn(t *testing.T) {
	w := newWorld()
	for range 3 {
		w.add(true)
	}
	w.q = New(w.q.Destination, &w.clock, &w.testHost, 1)
	w.q.Restore(3, Range{1, 4})
	s := w.attach(&testSub{room: 99}, Traits{})
	w.q.Dispatch(NewBudget(w.q.env))
	if len(w.reads) != 1 {
		t.Fatalf("reads %v", w.reads)
	}
	two := &Entry{Seq: 2, Message: w.stored[2].Message}
	if !w.q.TakeStored(two, w) || w.q.TakeStored(two, w) {
		t.Error("a copy must be taken once")
	}
	w.q.Remove(two)
	w.settle()
	if got := seqsOf(s.took); got != "[1 3]" || w.q.Len() != 2 || w.q.ResidentBytes() != 2*1024 {
		t.Errorf("delivered %s, %d copies, %d bytes; want [1 3], 2, 2048", got, w.q.Len(),
			w.q.ResidentBytes())
	}
	one := &Entry{Seq: 1, Message: w.stored[1].Message}
	if w.q.TakeStored(one, w) {
		t.Error("a copy in memory was taken from the store")
	}
}

// Every read that starts before the record is deleted may still find it.
func TestAnEntryIsTakenFromTheStoreOnce(t *testing.T) {
	w := newWorld()
	for range 3 {
		w.add(true)
	}
	w.q = New(w.q.Destination, &w.clock, &w.testHost, 1)
	w.q.Restore(3, Range{1, 4})
	take := func(seq uint64) bool {
		c := &Entry{Seq: seq, Message: w.stored[seq].Message}
		ok := w.q.TakeStored(c, w)
		if ok {
			w.q.Remove(c)
		}
		if err := w.q.Check(); err != nil || w.q.Len() < 0 {
			t.Fatalf("%d copies; %v", w.q.Len(), err)
		}
		return ok
	}
	if !take(2) || take(2) {
		t.Error("a copy must be taken once")
	}
	done := w.q.BeginSideRead()
	w.q.RecordDeleted(2)
	if take(2) {
		t.Error("a copy was taken again by a read that began before it was gone")
	}
	done()
	if len(w.q.taken) > 0 {
		t.Errorf("%v are remembered for ever", w.q.taken)
	}
	if !take(3) {
		t.Error("a copy cannot be taken")
	}
	s := w.attach(&testSub{room: 99}, Traits{})
	delete(w.stored, 2)
	w.settle() // a page, which has the record of 3
	w.q.RecordDeleted(3)
	if got := seqsOf(s.took); got != "[1]" || w.q.Len() != 1 || len(w.q.taken) > 0 {
		t.Errorf("delivered %s, %d copies, remembered %v", got, w.q.Len(), w.q.taken)
	}
}

func TestEntriesThatEveryCursorRefusedAreEvicted(t *testing.T) {
	const many = 3000
	w := newWorld()
	for range many {
		w.add(true)
	}
	w.q = New(w.q.Destination, &w.clock, &w.testHost, 1)
	w.q.Restore(many, Range{1, many + 1})
	last := w.attach(&testSub{room: 99, step: many}, Traits{})
	timed := w.attach(&testSub{room: many, delay: time.Hour}, Traits{})
	most := int64(0)
	w.known = many + 1
	for w.woken || len(w.reads) > 0 {
		if w.woken {
			w.woken = false
			w.q.Dispatch(NewBudget(w.q.env))
			continue
		}
		g := w.reads[0]
		w.reads = w.reads[1:]
		w.load(g)
		most = max(most, w.q.Resident())
	}
	if got := seqsOf(last.took); got != "[3000]" || w.q.Pending() != many-1 {
		t.Errorf("delivered %s, %d wait; want the last, and %d", got, w.q.Pending(), many-1)
	}
	if most > 4*PageEntries || w.q.ResidentBytes() != 1024*w.q.Resident() {
		t.Errorf("%d copies were in memory at once, %d bytes for %d now", most, w.q.ResidentBytes(),
			w.q.Resident())
	}
	if err := w.q.Check(); err != nil {
		t.Error(err)
	}
	w.Advance(2 * time.Hour)
	w.settle()
	if len(timed.took) != many-1 || w.q.Pending() != 0 {
		t.Errorf("%d of %d were delivered when their time came, %d wait", len(timed.took), many-1,
			w.q.Pending())
	}
}

// One dispatch handles only part of the due retries. All are delivered eventually, in order.
func TestManyDueRetriesAreSpreadOverDispatches(t *testing.T) {
	w := newWorld()
	s := w.attach(&testSub{room: 1 << 20, delay: time.Second}, Traits{})
	for range 3*maxDueRetries + 7 {
		w.add(false)
	}
	w.settle()
	w.Advance(time.Second)
	for left := 2*maxDueRetries + 7; left > 0; left -= maxDueRetries {
		w.dispatch()
		if len(w.q.timedRetries) != left {
			t.Fatalf("%d are left when one turn more has looked, want %d", len(w.q.timedRetries), left)
		}
		w.Advance(0) // the timer for the rest
	}
	w.settle()
	if len(s.took) != 3*maxDueRetries+7 || !slices.IsSortedFunc(s.took, func(a, b *Entry) int {
		return cmp.Compare(a.Seq, b.Seq)
	}) {
		t.Errorf("%d were taken, or out of order", len(s.took))
	}
}

// The entries that consumers need next stay in memory, so writing them would be wasted.
func TestTheFirstPageIsNotSpilledWhileThereAreConsumers(t *testing.T) {
	w := newWorld()
	for range 500 {
		w.add(false)
	}
	spoolable := func(page int64) (last, n uint64) {
		w.q.EachSpillable(page, func(c *Entry) bool {
			if last == 0 && c.Seq != w.q.plain.next-1 {
				t.Errorf("the first given is %d, not the last in the queue", c.Seq)
			}
			last = c.Seq
			n++
			return true
		})
		return last, n
	}
	if last, n := spoolable(PageBytes); last != 1 || n != 500 {
		t.Errorf("without consumers %d can go, from %d on", n, last)
	}
	s := w.attach(&testSub{room: 0}, Traits{})
	if last, n := spoolable(PageBytes); last != PageEntries+1 || n != 500-PageEntries {
		t.Errorf("with a consumer %d can go, from %d on", n, last)
	}
	if last, n := spoolable(10 * 1024); last != 11 || n != 490 {
		t.Errorf("with a page of 10 KiB %d can go, from %d on", n, last)
	}
	w.q.Detach(s.slot)
	w.q.EachSpillable(PageBytes, func(c *Entry) bool { w.q.MarkSpilled(c); return c.Seq > 400 })
	if freed := w.q.Evict(0, PageBytes); freed != 101*1024 || w.q.PagedOutSpilled() != 101 {
		t.Errorf("%d bytes are freed, %d are in the spool alone", freed, w.q.PagedOutSpilled())
	}
}

// Unreadable entries are counted as stored, as far as possible, while others are in the temp store.
func TestDroppedDamageIsAttributedToTheStoreFirst(t *testing.T) {
	w := newWorld()
	w.q.Restore(5, Range{1, 6})
	for range 3 {
		w.add(false)
	}
	w.q.EachSpillable(PageBytes, func(c *Entry) bool { w.q.MarkSpilled(c); return true })
	w.q.Evict(0, PageBytes)
	w.q.MarkUnreadable(1, 6)
	stored, spilled := w.q.DropDamage(func(uint64, uint64) {})
	if stored != 5 || spilled != 0 || w.q.PagedOutSpilled() != 3 || w.q.Len() != 3 {
		t.Errorf("%d stored and %d spooled are dropped; %d are left, %d in the spool", stored, spilled,
			w.q.Len(), w.q.PagedOutSpilled())
	}
}

// Two of four stored entries are withheld. One is removed, and the other is released after later
// entries were delivered.
func TestAWithheldEntryIsInvisibleUntilReleased(t *testing.T) {
	w := newWorld()
	for range 4 {
		w.add(true)
	}
	w.q = New(w.q.Destination, &w.clock, &w.testHost, 1)
	w.q.Restore(4, Range{1, 5})
	for _, seq := range []uint64{1, 2} {
		if !w.q.Withhold(seq) || w.q.Withhold(seq) {
			t.Fatal("a copy is not withheld once")
		}
	}
	if w.q.Withhold(5) || w.q.ReleaseWithheld(3) || w.q.RemoveWithheld(9) {
		t.Error("there are withheld copies that there cannot be")
	}
	s := w.attach(&testSub{room: 99}, Traits{})
	w.settle()
	if got := seqsOf(s.took); got != "[3 4]" || w.q.Len() != 2 || w.q.Withheld() != 2 ||
		w.q.OldestStored(0) != 1 {
		t.Errorf("took %s of %d, %d are withheld, the oldest stored is %d", got, w.q.Len(),
			w.q.Withheld(), w.q.OldestStored(0))
	}
	if !w.q.RemoveWithheld(1) || w.q.OldestStored(0) != 2 || w.q.Withheld() != 1 {
		t.Errorf("one ended: %d are left, the oldest stored is %d", w.q.Withheld(),
			w.q.OldestStored(0))
	}
	if !w.q.ReleaseWithheld(2) || w.q.Pending() != 1 || w.q.PagedOut() != 1 {
		t.Errorf("one is released: %d wait", w.q.Pending())
	}
	w.settle()
	if got := seqsOf(s.took); got != "[3 4 2]" || w.q.HeldCount() != 3 {
		t.Errorf("took %s, %d are out", got, w.q.HeldCount())
	}
	if err := w.q.Check(); err != nil {
		t.Error(err)
	}
}
