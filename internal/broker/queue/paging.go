package queue

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// PageEntries and PageBytes are the size of a page. A queue with a ready subscription may keep one
// page in memory regardless of memory limits. A host may read more entries at once, but not more
// bytes.
const (
	PageEntries = 200
	PageBytes   = 1 << 20
)

// Loaded answers Host.ReadPage with all stored entries that have from <= seq < complete.
func (q *Queue) Loaded(from, complete uint64, entries []*Entry) {
	q.reading = false
	q.evictRefused()
	before := q.pagedOut.covered(from, complete)
	if evicted := before.without(q.asked); len(evicted) == 0 {
		q.pagedOut = q.pagedOut.cut(from, complete)
	} else { // entries evicted during the read may be missing from the page
		before = before.without(evicted)
		for _, g := range before {
			q.pagedOut = q.pagedOut.cut(g.from, g.to)
		}
	}
	q.asked = nil
	wait := make([]*Entry, 0, len(entries))
	if q.bandOf(from) > 0 {
		noteUnusedIn(before, entries)
	}
	for _, e := range entries {
		if _, taken := q.taken[e.Seq]; taken || !before.has(e.Seq) {
			continue // taken or marked absent during the read, or not paged out
		}
		q.uncountPagedOut(e.Spilled)
		e.markLoaded()
		q.countResident(e.Message, 1)
		if e.InDoubt() {
			e.list = main
			q.hold(e, nil)
			continue
		}
		wait = append(wait, e)
	}
	q.placeAll(wait)
	for _, e := range wait {
		q.retryIfRecovered(e)
	}
	q.damage.tried = q.damage.tried.cut(from, complete)
	q.clearEmptyDamage()
	q.forgetDeleted()
	q.rereadNext()
	q.wake()
}

// noteUnusedIn records in each entry of a page which sequences before it the read has found unused.
func noteUnusedIn(read seqRanges, page []*Entry) {
	from := uint64(0)
	for _, e := range page {
		if i, j := read.span(e.Seq, e.Seq+1); i < j {
			e.noteUnused(max(from, read[i].from))
		}
		from = e.Seq + 1
	}
}

// BeginSideRead announces a read of stored entries that bypasses paging, in order to call
// TakeStored. The caller calls done when it has finished with the result.
func (q *Queue) BeginSideRead() (done func()) {
	q.sideReads++
	return func() {
		q.sideReads--
		q.forgetDeleted()
	}
}

// TakeStored turns a paged-out entry from a side read into one that owner holds. The owner must
// call RecordDeleted once the record is deleted. It returns false if the entry is no longer paged
// out or was already taken.
//
// The paged-out range stays whole, because splitting it for each entry would fragment it without
// bound.
func (q *Queue) TakeStored(e *Entry, owner any) bool {
	if !q.take(e.Seq, e.Spilled) {
		return false
	}
	e.markLoaded()
	e.list = main
	q.countResident(e.Message, 1)
	q.unindex(e)
	q.hold(e, owner)
	return true
}

// DropUnreadable removes a paged-out entry whose record cannot be read. As with TakeStored, the
// caller must call RecordDeleted later.
func (q *Queue) DropUnreadable(seq uint64, spilled bool) bool { return q.take(seq, spilled) }

func (q *Queue) take(seq uint64, spilled bool) bool {
	if !q.IsPagedOut(seq) {
		return false
	}
	if q.taken == nil {
		q.taken = map[uint64]bool{}
	}
	q.taken[seq] = false
	q.uncountPagedOut(spilled)
	return true
}

// RecordDeleted signals that no new read will find the record of a taken entry.
func (q *Queue) RecordDeleted(seq uint64) {
	if _, ok := q.taken[seq]; !ok {
		return
	}
	if !q.reading && q.sideReads == 0 {
		delete(q.taken, seq)
		return
	}
	q.taken[seq], q.anyDeleted = true, true
}

// forgetDeleted forgets the taken entries with deleted records once no read is in progress.
func (q *Queue) forgetDeleted() {
	if !q.anyDeleted || q.reading || q.sideReads > 0 {
		return
	}
	q.anyDeleted = false
	maps.DeleteFunc(q.taken, func(_ uint64, deleted bool) bool { return deleted })
}

// AddPagedOut appends a stored entry that is never in memory, and returns its sequence. It is for
// a queue without subscriptions.
func (q *Queue) AddPagedOut() uint64 {
	seq := q.plain.next
	q.plain.next++
	q.pagedOut = q.pagedOut.add(seq, seq+1)
	q.pagedOutCount++
	return seq
}

// DropPagedOut removes n entries of AddPagedOut. None with a sequence less than below remains.
func (q *Queue) DropPagedOut(below uint64, n int64) {
	q.pagedOut = q.pagedOut.cut(0, below)
	q.pagedOutCount -= n
}

// MarkAbsent records that there are no readable paged-out entries with from <= seq < to.
func (q *Queue) MarkAbsent(from, to uint64) {
	q.pagedOut = q.pagedOut.cut(from, to)
	q.clearEmptyDamage()
}

// Evict pages out pending entries, from the last in dispatch order, until the queue has at most
// keep bytes in memory or nothing more can be evicted. It returns the bytes freed. While there are
// subscriptions, the first page, of up to page bytes, stays in memory.
func (q *Queue) Evict(keep, page int64) int64 {
	if q.evictableBytes == 0 {
		return 0
	}
	before, floor := q.resident, q.evictionFloor(page)
	spared := q.firstDeferred(page)
	for b := q.Bands() - 1; b >= 0; b-- {
		q.evictFrom(&q.band(b).lists[main], keep, floor, spared)
	}
	return before - q.resident
}

// evictFrom is Evict for one list, down to the key floor.
func (q *Queue) evictFrom(l *entryList, keep int64, floor uint64, spared map[uint64]bool) {
	var left []*Entry
	for i := len(l.items) - 1; i >= l.start && q.resident > keep && q.evictableBytes > 0; i-- {
		e := l.items[i].entry
		if e == nil {
			continue
		}
		if e.key < floor {
			break
		}
		if !e.canEvict() || spared[e.Seq] {
			continue
		}
		l.drop(i)
		left = append(left, e)
		q.countPagedOut(e)
	}
	slices.Reverse(left)
	q.addPagedOut(left)
	l.trim()
}

// addPagedOut adds evicted entries, given in ascending order, to the paged-out ranges. A range
// extends over unused sequences only to join another, so that OldestStored does not decrease.
func (q *Queue) addPagedOut(entries []*Entry) {
	var left seqRanges
	for _, e := range entries {
		switch n := len(left); {
		case n > 0 && left[n-1].to == e.reach():
			left[n-1].to = e.Seq + 1
		case e.skipped > 0 && q.pagedOut.has(e.reach()-1):
			left = append(left, seqRange{e.reach(), e.Seq + 1})
		default:
			left = append(left, seqRange{e.Seq, e.Seq + 1})
		}
	}
	q.pagedOut = q.pagedOut.join(left)
}

// evictRefused pages out the entries that every cursor has passed, except for the first page. They
// are not needed until a retry trigger fires. It runs before each page is added, so a selector that
// searches a deep backlog keeps only a few pages in memory. It does not run again until the list
// has doubled, to avoid rescanning entries that cannot be evicted.
func (q *Queue) evictRefused() {
	if len(q.cursors) == 0 || q.pendingIn(main) < q.evictRefusedAt {
		return
	}
	onlyLooksUp := func(x *index) bool { return x.values == nil }
	if !slices.ContainsFunc(q.indexes, onlyLooksUp) && q.host.BacklogFits() {
		return // the next consumer with such a selector may have to read them all again
	}
	for _, c := range q.cursors {
		if len(c.retries) > 0 && !q.pagedOut.has(c.retries[0].key) {
			return // the entry was paged in for this retry
		}
	}
	floor, spared := q.pageEnd(PageBytes), q.firstDeferred(PageBytes)
	for b := range q.Bands() {
		l, below := &q.band(b).lists[main], noKey
		for _, c := range q.cursors {
			below = min(below, c.position(b, main))
		}
		var left []*Entry
		for i := l.find(floor); i < len(l.items) && l.items[i].key < below; i++ {
			if e := l.items[i].entry; e != nil && e.canEvict() && !spared[e.Seq] {
				l.drop(i)
				left = append(left, e)
				q.countPagedOut(e)
			}
		}
		q.addPagedOut(left)
		l.compact()
	}
	q.evictRefusedAt = 2*q.pendingIn(main) + PageEntries
}

// pageEnd returns the key that follows the first page of the main list, for a page of up to the
// given bytes.
func (q *Queue) pageEnd(bytes int64) uint64 {
	n, size, end := 0, int64(0), uint64(0)
	q.each(main, 0, func(e *Entry) bool {
		n++
		size += e.Message.Size()
		end = e.key + 1
		return n < PageEntries && size < bytes
	})
	return end
}

func (g seqRanges) has(seq uint64) bool {
	r, ok := g.next(seq)
	return ok && r.from == seq
}

// Oldest calls f for the first n pending entries in memory, in dispatch order.
func (q *Queue) Oldest(n int, f func(*Entry)) {
	q.EachPending(func(e *Entry) bool {
		if n--; n >= 0 {
			f(e)
		}
		return n > 0
	})
}

// OldestInMemory returns the entry that arrived first, pending or held, or nil. It examines the
// first entry of each list.
func (q *Queue) OldestInMemory() (oldest *Entry) {
	first := func(e *Entry) bool {
		if oldest == nil || e.Arrived < oldest.Arrived {
			oldest = e
		}
		return false
	}
	firstHeld := func(e *Entry) bool { return !e.held || first(e) }
	for b := range q.Bands() {
		in := q.band(b)
		in.heldStored.each(0, firstHeld)
		in.heldUnstored.each(0, firstHeld)
		for l := range listCount {
			in.lists[l].each(0, first)
		}
	}
	return oldest
}

// HasInDoubt reports whether any held entry is in doubt.
func (q *Queue) HasInDoubt() bool {
	found := false
	q.EachHeld(func(e *Entry) { found = found || e.InDoubt() })
	return found
}

// Explain calls f with each cursor's decision about an entry. These are the decisions that Dispatch
// follows, except that for a blocked cursor a permanent refusal of the entry takes precedence over
// the block.
func (q *Queue) Explain(e *Entry, f func(c *Cursor, v message.Decision)) {
	for _, c := range q.cursors {
		f(c, q.ExplainTo(c, e))
	}
}

// ExplainTo is Explain for one subscription.
func (q *Queue) ExplainTo(c *Cursor, e *Entry) message.Decision {
	now := q.env.Mono()
	v := q.gate(c, now)
	switch {
	case v.Outcome != message.Deliver:
		if x := q.decide(c, e, now); x.Outcome == message.Refuse && x.Wake == message.WakeNever {
			return x
		}
		return v
	case c.claimsFull():
		return message.RefusedUntilReady(message.Committing)
	}
	return q.decide(c, e, now)
}

// RefusalOfAll returns the reason that ExplainTo gives for each entry that the subscriber itself
// would take, if the subscription can take none at present.
func (q *Queue) RefusalOfAll(c *Cursor) (_ message.Reason, refusesAll bool) {
	v := q.gate(c, q.env.Mono())
	dependsOnEntry := q.owner != nil && q.owner.Network // see decideExclusive
	return v.Reason, v.Outcome == message.Refuse && !dependsOnEntry
}

// reader is a cursor or the host, as a requester of pages.
type reader struct{ last uint64 } // value of Queue.pages at its last read

type pageRequest struct {
	by     *reader
	from   uint64
	single bool // the page is that one entry
}

// want registers a request for a page. It returns false if a read is in progress or that page has
// just failed. Dispatch starts one read when it ends. It serves the reader that has waited longest,
// so that one selector's search cannot starve other subscriptions.
func (q *Queue) want(r pageRequest) bool {
	if q.reading || q.failedPages[r.from] {
		return false
	}
	if q.wanted.by == nil || r.by.last < q.wanted.by.last {
		q.wanted = r
	}
	return true
}

// RequestPage requests the page that starts at a paged-out sequence, even if no subscription needs
// it. It does nothing if a read is in progress or that page has just failed.
func (q *Queue) RequestPage(seq uint64) {
	if q.pagedOut.has(seq) && q.want(pageRequest{by: &q.reader, from: seq}) {
		q.wake()
	}
}

// KeepFirstPage requests the first page if there are ready subscriptions but the main list is
// entirely paged out. Only entries in memory can be explained to an operator.
func (q *Queue) KeepFirstPage() {
	if g, ok := q.pagedOut.next(0); ok && len(q.ready) > 0 && q.pendingIn(main) == 0 {
		q.RequestPage(g.from)
	}
}

// startRead passes the chosen page request to the host.
func (q *Queue) startRead() {
	w := q.wanted
	q.wanted = pageRequest{}
	if w.by == nil || q.reading || !q.pagedOut.has(w.from) {
		return
	}
	q.pages++
	w.by.last = q.pages
	for _, c := range q.cursors {
		if c.pos(q.bandOf(w.from))[main] == w.from {
			c.reader.last = q.pages
		}
	}
	from, to := w.from, w.from+1
	if !w.single {
		from, to = q.pageAt(w.from)
	}
	q.reading, q.asked = true, q.pagedOut.covered(from, to)
	q.host.ReadPage(q, from, to)
}

// pageAt returns the sequences to read for the paged-out range at seq. It includes later ranges, up
// to a page of them, while at most a page of entries in memory lies in between. Selective consumers
// leave one range per entry, and reading these separately would cost one read per message.
func (q *Queue) pageAt(seq uint64) (from, to uint64) {
	g, _ := q.pagedOut.next(seq)
	from, to = g.from, g.to
	i, _ := q.pagedOut.span(from, to)
	between, in := 0, q.bandAt(from)
	for n := 1; n < PageEntries && i+n < len(q.pagedOut); n++ {
		next := q.pagedOut[i+n]
		for _, l := range []*entryList{&in.lists[main], &in.heldStored} {
			between += l.find(next.from) - l.find(to)
		}
		if between > PageEntries || q.bandAt(next.from) != in {
			break
		}
		to = next.to
	}
	return from, to
}

// LoadFailed answers Host.ReadPage when the read failed. The queue does not request that page again
// for a second, and then calls again. Cursors that need the page keep waiting, while other pages
// can be read.
func (q *Queue) LoadFailed(again func()) {
	from := q.asked[0].from
	if q.failedPages == nil {
		q.failedPages = map[uint64]bool{}
	}
	q.reading, q.failedPages[from] = false, true
	q.forgetDeleted()
	q.wake()
	q.env.After(time.Second, func() {
		delete(q.failedPages, from)
		q.rereadNext()
		q.wake()
		again()
	})
}

// HasFailedRead reports whether the read of a page has failed within the last second.
func (q *Queue) HasFailedRead() bool { return len(q.failedPages) > 0 }

// MayDeliverLater reports whether a ready cursor may still receive an entry without any outside
// change: it has unseen entries that are readable, or dispatch is paused. Check again after the
// next Dispatch.
func (q *Queue) MayDeliverLater(c *Cursor) bool {
	if !c.ready || q.paused {
		return c.ready
	}
	if first, has := c.deferred.first(); has && c.deferred.wake != message.WakeEarlier {
		return !q.failedPages[first.Seq]
	}
	for b := range q.Bands() {
		retry := len(c.retries) > 0 && c.retries[0].band() == b
		switch {
		case retry && !q.failedPages[c.retries[0].key]:
			return true
		case retry && q.awaitsPage(c):
			return false
		}
		if g, ok := q.pagedOutIn(b, c.position(b, main)); ok {
			return !q.failedPages[g.from]
		}
		if c.hasUnseen(b, b+1) {
			return true
		}
	}
	return false
}

// A non-persistent entry can be spilled to the temp store, and can then be paged out like a durable
// one. It stays non-persistent in every other respect: it has no high-water mark, is never in
// doubt, and has no stored dedup record. Invariant: 0 <= spilledCount <= pagedOutCount.

// countPagedOut updates the counters for an entry that leaves memory.
func (q *Queue) countPagedOut(e *Entry) {
	q.uncountEvictable(e)
	q.dateEvicted(e)
	q.pagedOutCount++
	if e.Spilled {
		q.spilledCount++
	}
	q.countResident(e.Message, -1)
}

// uncountPagedOut updates the counters for an entry that is no longer paged out.
func (q *Queue) uncountPagedOut(spilled bool) {
	q.pagedOutCount--
	q.forgetPagedOutDate()
	if spilled {
		q.spilledCount--
	}
	// A lost entry may have been attributed to the wrong store.
	q.spilledCount = max(0, min(q.spilledCount, q.pagedOutCount))
}

// MarkSpilled records that the entry has a record in the temp store.
func (q *Queue) MarkSpilled(e *Entry) {
	e.Spilled = true
	q.countEvictable(e)
}

// countEvictable adds the entry to evictableBytes if it qualifies.
func (q *Queue) countEvictable(e *Entry) {
	if !e.evictable && !e.held && !e.removed && e.list == main && e.canEvict() {
		e.evictable = true
		q.evictableBytes += e.Message.Size()
	}
}

func (q *Queue) uncountEvictable(e *Entry) {
	if e.evictable {
		e.evictable = false
		q.evictableBytes -= e.Message.Size()
	}
}

// EvictableBytes returns the size of the entries that could be paged out.
func (q *Queue) EvictableBytes() int64 { return q.evictableBytes }

// PagedOutSpilled returns the number of paged-out entries that are in the temp store.
func (q *Queue) PagedOutSpilled() int64 { return q.spilledCount }

// EachSpillable calls f, from the last in dispatch order and until it returns false, for the
// pending entries that could be evicted if they were spilled. It skips entries that are being
// written and, as Evict does, the first page.
func (q *Queue) EachSpillable(page int64, f func(*Entry) bool) {
	floor := q.evictionFloor(page)
	for b := q.Bands() - 1; b >= 0; b-- {
		l := &q.band(b).lists[main]
		for i := len(l.items) - 1; i >= l.start; i-- {
			e := l.items[i].entry
			switch {
			case e == nil:
			case e.key < floor:
				return
			case e.Stored, e.Spilled, e.PendingWrite != nil, e.Redelivery != 0, e.Arrival != nil:
			case !f(e):
				return
			}
		}
	}
}

// evictionFloor returns the key below which the main list stays in memory: the first page is kept
// while there are subscriptions.
func (q *Queue) evictionFloor(page int64) uint64 {
	if len(q.cursors) == 0 {
		return 0
	}
	return q.pageEnd(page)
}

// withheld tracks stored entries that an XA branch acknowledged and prepared before the broker
// restarted. They are neither in memory nor in a paged-out range, so dispatch, expiry, browsers and
// bridges do not see them until the branch is resolved.
type withheld struct {
	seqs  seqRanges
	count int64
}

// Withhold withholds a paged-out entry. It returns false if seq is not paged out.
func (q *Queue) Withhold(seq uint64) bool {
	if q.pagedOutCount == 0 || !q.pagedOut.has(seq) {
		return false
	}
	q.pagedOut = q.pagedOut.cut(seq, seq+1)
	q.pagedOutCount--
	q.withheld.seqs = q.withheld.seqs.add(seq, seq+1)
	q.withheld.count++
	return true
}

// Withheld returns the number of withheld entries.
func (q *Queue) Withheld() int64 { return q.withheld.count }

// RemoveWithheld removes a withheld entry. It returns false if there is none at seq.
func (q *Queue) RemoveWithheld(seq uint64) bool {
	if !q.withheld.seqs.has(seq) {
		return false
	}
	q.withheld.seqs = q.withheld.seqs.cut(seq, seq+1)
	q.withheld.count--
	return true
}

// ReleaseWithheld makes a withheld entry pending at its position in the order of arrival. Cursors
// that have passed that position retry it.
func (q *Queue) ReleaseWithheld(seq uint64) bool {
	if !q.RemoveWithheld(seq) {
		return false
	}
	q.pagedOut = q.pagedOut.add(seq, seq+1)
	q.pagedOutCount++
	for _, c := range q.cursors {
		if c.hasSeen(location{main, seq}) {
			c.addRetry(location{main, seq})
		}
	}
	q.wake()
	return true
}

// IsWithheld reports whether the entry at seq is withheld.
func (q *Queue) IsWithheld(seq uint64) bool { return q.withheld.seqs.has(seq) }
