package queue

import (
	"cmp"
	"hash/crc32"
	"iter"
	"time"

	"github.com/RaduBerinde/btreemap"

	"hopwire/internal/domain/message"
)

// Order keeps the message groups of a queue in an order that it shares with other brokers. Package
// network/groups implements it.
//
// If it refuses an entry with WakeAnswer or WakeEarlier, the cursor defers that entry and all that
// have a later Place. The first of them is offered again in each dispatch. A wait therefore changes
// neither the order of a producer's messages nor that of priorities. Only a message without a group
// may pass, if nothing from its connection is deferred.
type Order interface {
	// PlaceOf returns the place of an entry, which never changes.
	PlaceOf(e *Entry) Place
	// EarliestFrom returns a place that no entry with seq <= sequence < to comes before. to is seq if
	// the order cannot tell.
	EarliestFrom(seq uint64) (earliest Place, to uint64)
	// BlockSize returns the usual number of entries in such a range.
	BlockSize() int
	// Decide is asked about a pending entry that the subscriber would take. It has no side effects.
	Decide(c *Cursor, e *Entry) message.Decision
	// Explain says in words why Decide refuses an entry. remedy is "" if that of the reason applies.
	Explain(c *Cursor, e *Entry) (remark, remedy string)
	// Prefer returns the index of the bridge that is first offered an entry, or -1 for a consumer.
	Prefer(ready []*Cursor, e *Entry) int

	// Refused is called for a refusal with message.GroupElsewhere or message.Paused, unless the entry
	// only follows another that is deferred.
	Refused(c *Cursor, e *Entry)
	// Taken is called before the entry becomes held.
	Taken(c *Cursor, e *Entry)
	// Removed is called while the entry still has its owner.
	Removed(e *Entry)
}

// Place is the position of an entry in an Order.
type Place struct {
	Group     uint64 // identifies its message group; 0 if it has none
	OrderTime int64  // lower is earlier
	Seq       uint64
}

// Band returns the band of the entry's priority.
func (p Place) Band() int { return message.BandOf(p.Seq) }

// Compare orders places by priority and then by order time, whatever their groups.
func (p Place) Compare(other Place) int {
	if band, otherBand := p.Band(), other.Band(); band != otherBand {
		return band - otherBand
	}
	return cmp.Or(cmp.Compare(p.OrderTime, other.OrderTime), cmp.Compare(p.Seq, other.Seq))
}

// Lookahead is how many entries a cursor defers before it stops to wait for an answer. It goes on
// if it waits for an earlier entry, which may be anywhere in the queue; see skipLater.
const Lookahead = 4096

// source is a hash of a message's connection, or 0 if that is not known.
type source uint32

func sourceOf(e *Entry) source {
	if e == nil {
		return 0
	}
	return source(crc32.ChecksumIEEE([]byte(e.Message.ID.Producer.Connection)))
}

// placeTree is a *btreemap.BTreeMap. The interface keeps Go from compiling that generic type again
// in every package that can reach a Queue.
type placeTree interface {
	Len() int
	Has(p Place) bool
	Min() (Place, source, bool)
	ReplaceOrInsert(p Place, from source) (Place, source, bool)
	Delete(p Place) (Place, source, bool)
}

// deferred has the entries that a cursor has passed, but will take in the order of their places.
type deferred struct {
	places   placeTree      // nil until it is needed
	bySource map[source]int // counts them
	// wake is the trigger of the first entry's refusal. It is WakeNever until that has been offered.
	wake message.Wake
	// isStalled means that the first entry has been refused since the queue last gave one out.
	isStalled bool
	reader    reader
	// skipped has entries that are deferred without having been read. None of them comes before
	// earliestSkipped, and the first of places does.
	skipped         seqRanges
	earliestSkipped Place
}

func (d *deferred) first() (p Place, has bool) {
	if d.places != nil {
		p, _, has = d.places.Min()
	}
	return p, has
}

func (d *deferred) has(p Place) bool {
	return d.places != nil && (d.places.Has(p) || d.skipped.has(p.Seq))
}

func (d *deferred) add(p Place, from source) {
	const degree = 16
	if d.places == nil {
		d.places = btreemap.New[Place, source](degree, Place.Compare)
		d.bySource = map[source]int{}
	}
	if !d.places.Has(p) {
		d.places.ReplaceOrInsert(p, from)
		d.bySource[from]++
	}
}

func (d *deferred) remove(p Place) {
	first, has := d.first()
	if !has {
		return
	}
	if _, from, had := d.places.Delete(p); had {
		d.bySource[from]--
		if d.bySource[from] == 0 {
			delete(d.bySource, from)
		}
	}
	if first == p {
		d.wake = message.WakeNever
	}
}

// skipLater defers the paged-out entries from seq on without reading them, as far as they all come
// after the first deferred entry. It returns where the cursor goes on. A cursor thus reaches an
// earlier message that has arrived behind a backlog, whatever the depth of that backlog.
func (c *Cursor) skipLater(seq uint64) (next uint64) {
	q, d := c.queue, &c.deferred
	first, has := d.first()
	if !has || d.places.Len() < q.order.BlockSize() {
		return seq
	}
	for pagedOut, _ := q.pagedOut.next(seq); seq < pagedOut.to; {
		earliest, to := q.order.EarliestFrom(seq)
		if to == seq || earliest.Compare(first) <= 0 {
			break
		}
		if len(d.skipped) == 0 || earliest.Compare(d.earliestSkipped) < 0 {
			d.earliestSkipped = earliest
		}
		to = min(to, pagedOut.to)
		d.skipped = d.skipped.add(seq, to)
		seq = to
	}
	return seq
}

// undefer removes a deferred entry. The cursor returns to the entries that it has skipped as soon
// as one of them may be the next.
func (c *Cursor) undefer(p Place) {
	d := &c.deferred
	d.remove(p)
	if len(d.skipped) == 0 {
		return
	}
	if first, has := d.first(); !has || d.earliestSkipped.Compare(first) <= 0 {
		c.rewindFrom(main, d.skipped[0].from)
		d.skipped = nil
		c.queue.wake()
	}
}

// IsBeyond reports whether the cursor is beyond a sequence of the main list, and will not return
// there for entries that it has skipped.
func (c *Cursor) IsBeyond(seq uint64) bool {
	skipped := c.deferred.skipped
	return c.hasSeen(location{main, seq}) && (len(skipped) == 0 || seq < skipped[0].from)
}

// defersTooMany reports whether the cursor takes no part in passes; see Lookahead.
func (c *Cursor) defersTooMany() bool {
	d := &c.deferred
	first, has := d.first()
	return has && d.places.Len() >= Lookahead && d.wake != message.WakeEarlier &&
		c.hasSeen(c.queue.locate(first.Seq))
}

func isDeferral(v message.Decision) bool {
	return v.Wake == message.WakeAnswer || v.Wake == message.WakeEarlier
}

// SetOrder gives the queue an Order, or says that its places have changed.
func (q *Queue) SetOrder(o Order) {
	q.order = o
	for _, c := range q.cursors {
		c.deferred = deferred{}
		c.RescanFrom(0)
	}
}

// Order returns the argument of SetOrder, or nil.
func (q *Queue) Order() Order { return q.order }

// RetryDeferred offers the deferred entries again.
func (q *Queue) RetryDeferred() { q.wake() }

// Deferred iterates over the places of the cursor's deferred entries, in order.
func (c *Cursor) Deferred() iter.Seq[Place] {
	return func(yield func(Place) bool) {
		// A call through the interface would move the caller's loop to the heap.
		if places, ok := c.deferred.places.(*btreemap.BTreeMap[Place, source]); ok {
			places.AscendFunc(btreemap.Min[Place](), btreemap.Max[Place](),
				func(p Place, _ source) bool { return yield(p) })
		}
	}
}

// AwaitsAnswer reports whether the cursor's next entry waits only for other brokers to answer.
func (c *Cursor) AwaitsAnswer() bool { return c.deferred.wake == message.WakeAnswer }

// AwaitsEarlier returns the entry at which a cursor with capacity waits for an earlier message.
func (c *Cursor) AwaitsEarlier() (p Place, isWaiting bool) {
	p, has := c.deferred.first()
	return p, has && c.ready && c.deferred.wake == message.WakeEarlier
}

// Defers reports whether the cursor has deferred an entry.
func (c *Cursor) Defers(p Place) bool { return c.deferred.has(p) }

// Holds reports whether the cursor's subscriber has taken or claimed a held entry.
func (c *Cursor) Holds(e *Entry) bool { return e.Owner == any(c) || e.Owner == any(c.Sub) }

// locate returns the location of a pending entry, which may be paged out.
func (q *Queue) locate(seq uint64) location {
	if q.bandAt(seq).lists[returned].get(seq) != nil {
		return location{returned, seq}
	}
	return location{main, seq}
}

// HasPassed reports whether the cursor has refused a pending entry, and no retry is due.
func (c *Cursor) HasPassed(seq uint64) bool {
	at := c.queue.locate(seq)
	return c.hasSeen(at) && !c.hasRetry(at)
}

// MayTakeLater reports whether the cursor may yet be offered a pending entry.
func (c *Cursor) MayTakeLater(p Place) bool {
	at := c.queue.locate(p.Seq)
	return !c.HasPassed(p.Seq) || c.rewindKeys[at.list] <= p.Seq || c.timedRetries[at] != nil ||
		c.deferred.has(p)
}

// OfferAgain offers a pending entry to the cursors that have passed it, and reports whether any
// has.
func (q *Queue) OfferAgain(p Place) (wasPassed bool) {
	for _, c := range q.cursors {
		if c.hasSeen(q.locate(p.Seq)) {
			c.deferred.add(p, sourceOf(q.InMemory(p.Seq)))
			wasPassed = true
			q.wake()
		}
	}
	return wasPassed
}

// decideOrder applies the Order to a pending entry that the cursor would take.
func (q *Queue) decideOrder(c *Cursor, e *Entry) message.Decision {
	v := q.order.Decide(c, e)
	first, has := c.deferred.first()
	if !has || v.Outcome != message.Deliver {
		return v
	}
	p := q.order.PlaceOf(e)
	isUnrelated := p.Group == 0 && p.Band() == first.Band() && len(c.deferred.skipped) == 0 &&
		c.deferred.bySource[sourceOf(e)] == 0
	if first.Compare(p) < 0 && !isUnrelated {
		return message.Deferred(message.WakeEarlier)
	}
	return v
}

// refusedInOrder adds a refused entry to the deferred ones, or removes it.
func (q *Queue) refusedInOrder(c *Cursor, e *Entry, v message.Decision) {
	d := &c.deferred
	p := q.order.PlaceOf(e)
	if isDeferral(v) {
		d.add(p, sourceOf(e))
		if first, _ := d.first(); first != p {
			return
		}
		d.wake = v.Wake
		d.isStalled = true
	} else if _, has := d.first(); has {
		c.undefer(p)
		q.wake() // the first may have waited for this one
	}
	if v.Reason == message.GroupElsewhere || v.Reason == message.Paused {
		q.order.Refused(c, e)
	}
}

// undefer is called when an entry is no longer pending.
func (q *Queue) undefer(e *Entry) {
	for _, c := range q.cursors {
		if _, has := c.deferred.first(); has {
			c.undefer(q.order.PlaceOf(e))
			c.deferred.isStalled = false
			q.wake()
		}
	}
}

// offerDeferred offers the deferred entries up to a band, the earliest first.
func (q *Queue) offerDeferred(band int, now time.Duration, budget *Budget) {
	for _, c := range q.ready {
		c.deferred.isStalled = c.hasUnseen(0, band)
	}
	for !budget.Exhausted() && !q.paused {
		c, p := q.nextDeferred()
		if c == nil || p.Band() > band {
			return
		}
		budget.countEntry()
		switch e, isPending := q.PendingEntry(p.Seq); {
		case !isPending:
			c.undefer(p)
		case !c.hasSeen(q.locate(p.Seq)): // it was rewound, and must see the earlier entries first
			c.deferred.isStalled = true
		case e == nil:
			q.want(pageRequest{by: &c.deferred.reader, from: p.Seq})
			c.deferred.isStalled = true
		case !q.expired(e):
			q.offerFirstDeferred(e, p, now)
			budget.countEvaluations(1)
		}
	}
}

// nextDeferred returns the ready cursor with the earliest entry that is to be offered, or nil.
func (q *Queue) nextDeferred() (next *Cursor, earliest Place) {
	for _, c := range q.ready {
		p, has := c.deferred.first()
		if has && !c.deferred.isStalled && (next == nil || p.Compare(earliest) < 0) {
			next = c
			earliest = p
		}
	}
	return next, earliest
}

// offerFirstDeferred is offerToReady for the cursors whose first deferred entry is e.
func (q *Queue) offerFirstDeferred(e *Entry, p Place, now time.Duration) {
	q.preferFewestGroups(e)
	at := location{e.list, e.key}
	for i := 0; i < len(q.ready); i++ {
		c := q.ready[i]
		if first, _ := c.deferred.first(); first != p || c.deferred.isStalled || !c.hasSeen(at) {
			continue
		}
		if q.offer(c, e, q.decide(c, e, now)) || q.paused || !c.ready {
			return
		}
	}
}

// deferredIsDue is Cursor.HasPending for the first deferred entry.
func (c *Cursor) deferredIsDue(now time.Duration) (found, pagedOut bool) {
	p, has := c.deferred.first()
	if !has {
		return false, false
	}
	e, isPending := c.queue.PendingEntry(p.Seq)
	if e == nil {
		return false, isPending && c.deferred.wake != message.WakeEarlier
	}
	v := c.queue.decide(c, e, now)
	return v.Outcome == message.Deliver || v.Wake == message.WakeAnswer, false
}

// firstDeferred returns the sequences of each cursor's first page of deferred entries, of up to the
// given bytes together. They stay in memory, because they may take turns from several pages of the
// store.
func (q *Queue) firstDeferred(bytes int64) map[uint64]bool {
	if q.order == nil {
		return nil
	}
	first := map[uint64]bool{}
	for _, c := range q.cursors {
		entries, size := 0, int64(0)
		for p := range c.Deferred() {
			first[p.Seq] = true
			if e, _ := q.PendingEntry(p.Seq); e != nil {
				size += e.Message.Size()
			}
			if entries++; entries == PageEntries || size >= bytes/int64(len(q.cursors)) {
				break
			}
		}
	}
	return first
}
