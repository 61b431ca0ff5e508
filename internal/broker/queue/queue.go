package queue

import (
	"sort"
	"strconv"
	"time"

	"hopwire/internal/loop"
	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// Host is the part of the broker that a queue depends on.
type Host interface {
	// Wake requests a call of Dispatch at the end of this loop iteration.
	Wake(q *Queue)
	// ReadPage requests the stored entries with from <= seq < to. The host answers with Queue.Loaded
	// or Queue.LoadFailed.
	ReadPage(q *Queue, from, to uint64)
	// Expire reports an expired pending entry. The host must remove it.
	Expire(q *Queue, e *Entry)
	// RaiseMark requests a durable high-water mark above seq for the cursor's peer. The host answers
	// with Cursor.SetMark.
	RaiseMark(c *Cursor, seq uint64)
	// Deliverable is called before a stored entry goes to a client. It reports whether, after a crash,
	// the store would show that the entry may have been delivered. If not yet, the host calls
	// Queue.ResumeDispatch once that is so.
	Deliverable(c *Cursor, e *Entry) bool
}

// Queue holds the entries of one queue and offers them to its subscriptions.
type Queue struct {
	Destination message.Destination

	env  loop.Env
	host Host

	lists         [listCount]entryList
	pagedOut      seqRanges // sequences of the main list that are not in memory
	pagedOutCount int64
	spilledCount  int64 // the part of pagedOutCount that is in the temp store
	withheld      withheld
	damage        damage
	reading       bool        // a page read is in progress
	asked         seqRanges   // its ranges; more entries may be evicted during the read
	pages         uint64      // number of page reads so far
	wanted        pageRequest // the next page to read
	reader        reader      // stands for the host in RequestPage
	// failedPages has the first sequence of each page whose read failed within the last second.
	failedPages    map[uint64]bool
	evictRefusedAt int // length of the main list at which evictRefused runs again
	// taken has the sequences that TakeStored removed and that a read could still return. The value is
	// true once the record is deleted, when only a read in progress can return it.
	taken          map[uint64]bool
	anyDeleted     bool      // some value in taken is true
	sideReads      int       // side reads in progress; see BeginSideRead
	next           uint64    // the next sequence to assign
	heldCount      int       // number of held entries; each is in one of the next two lists
	heldStored     entryList // stored entries that are held or returned, by sequence
	heldUnstored   entryList // the same for entries that are not stored
	resident       int64     // bytes of the entries in memory, pending or held
	evictableBytes int64     // the part of resident that could be evicted

	cursors      []*Cursor // in the order of attachment
	owner        *Cursor   // the exclusive consumer that owns the queue
	groups       groups
	start        delayedStart
	ready        []*Cursor // cursors with capacity, by descending priority and then by turn
	turns        uint64
	strict       bool // strictOrderDispatch: no round robin
	pass         pass
	timedRetries retryHeap
	timer        loop.Timer
	timerAt      time.Duration
	woken        bool
	// paused means that the next entry for a client must first be recorded in the store (see
	// Host.Deliverable). Nothing else is offered meanwhile, to keep the round-robin order.
	paused bool
	// that entry, if DeliverWhenDurable; retried at each dispatch in case the disk is full
	awaited *Entry
}

// New returns an empty queue whose sequences start at first.
func New(d message.Destination, env loop.Env, host Host, first uint64) *Queue {
	return &Queue{Destination: d, env: env, host: host, next: max(1, first),
		groups: newGroups(policy.NewGroups(policy.GroupsCached))}
}

// SetPolicy applies the destination policy for message groups, strict order and delayed start. It
// must be called before any subscription is attached.
func (q *Queue) SetPolicy(e *policy.Entry) {
	q.groups, q.strict = newGroups(e.Groups), e.Dispatch.StrictOrder
	q.start = delayedStart{consumers: e.Dispatch.ConsumersBeforeStart,
		time: e.Dispatch.TimeBeforeStart}
}

// Restore registers count paged-out entries with from <= seq < to in a new queue.
func (q *Queue) Restore(from, to uint64, count int64) {
	if count > 0 && from < to {
		q.pagedOut = q.pagedOut.add(from, to)
		q.pagedOutCount += count
	}
	q.next = max(q.next, to)
	q.wake()
}

// NextSeq returns the sequence that the next entry will get.
func (q *Queue) NextSeq() uint64 { return q.next }

// Len returns the number of pending and held entries, in memory or not. It excludes withheld
// entries.
func (q *Queue) Len() int64 { return q.Pending() + int64(q.heldCount) }

// Pending returns the number of pending entries, in memory or not.
func (q *Queue) Pending() int64 {
	return int64(q.lists[returned].len()+q.lists[main].len()) + q.pagedOutCount
}

// Resident returns the number of entries in memory.
func (q *Queue) Resident() int64 { return q.Len() - q.pagedOutCount }

// PagedOut returns the number of pending entries that are not in memory.
func (q *Queue) PagedOut() int64 { return q.pagedOutCount }

// HeldCount returns the number of held entries.
func (q *Queue) HeldCount() int { return q.heldCount }

// ResidentBytes returns the size of the entries in memory.
func (q *Queue) ResidentBytes() int64 { return q.resident }

// Cursors returns the cursors in the order of attachment. Callers must not modify the result.
func (q *Queue) Cursors() []*Cursor { return q.cursors }

// AddAt is Add with a given sequence. It panics if seq is below NextSeq.
func (q *Queue) AddAt(seq uint64, m *message.Message, now time.Duration) *Entry {
	q.skipTo(seq)
	return q.Add(m, now)
}

// AddHeldAt is AddHeld with a given sequence. It panics if seq is below NextSeq.
func (q *Queue) AddHeldAt(seq uint64, m *message.Message, now time.Duration, owner any) *Entry {
	q.skipTo(seq)
	return q.AddHeld(m, now, owner)
}

func (q *Queue) skipTo(seq uint64) {
	if seq < q.next {
		panic("queue: sequence " + strconv.FormatUint(seq, 10) + " of " + q.Destination.String() +
			" was given before")
	}
	q.next = seq
}

// Add appends a pending entry.
func (q *Queue) Add(m *message.Message, now time.Duration) *Entry {
	e := &Entry{Seq: q.next, Message: m, Arrived: now, Redelivery: m.RedeliveryCounter}
	q.next++
	q.resident += m.Size()
	q.place(e, main, e.Seq)
	q.wake()
	return e
}

func (q *Queue) place(e *Entry, list int8, key uint64) {
	e.list, e.key, e.held = list, key, false
	q.lists[list].add(key, e)
	q.countEvictable(e)
}

// unplace removes a pending entry from its list.
func (q *Queue) unplace(e *Entry) {
	q.lists[e.list].remove(e.key)
	q.uncountEvictable(e)
	if len(q.timedRetries) > 0 {
		q.cancelEntryRetries(location{e.list, e.key})
	}
}

// Hold turns a pending entry into one that owner holds.
func (q *Queue) Hold(e *Entry, owner any) {
	q.unplace(e)
	q.hold(e, owner)
}

func (q *Queue) hold(e *Entry, owner any) {
	e.held, e.Owner = true, owner
	q.heldCount++
	switch {
	case e.list != main: // a returned entry is still in one of the held lists
	case e.Stored:
		q.heldStored.add(e.Seq, e)
	default:
		q.heldUnstored.add(e.Seq, e)
	}
}

// AddHeld appends an entry that owner holds from the start. This fixes the entry's position in the
// order of arrival. Place makes it pending.
func (q *Queue) AddHeld(m *message.Message, now time.Duration, owner any) *Entry {
	e := &Entry{Seq: q.next, Message: m, Arrived: now, Redelivery: m.RedeliveryCounter, list: main}
	q.next++
	q.resident += m.Size()
	e.held, e.Owner = true, owner
	q.heldCount++
	q.heldStored.add(e.Seq, e)
	return e
}

// OldestStored returns a lower bound of the sequences of stored entries, at which a read of the
// whole queue can start.
func (q *Queue) OldestStored() uint64 {
	low := q.next
	if len(q.pagedOut) > 0 {
		low = min(low, q.pagedOut[0].from)
	}
	for _, g := range []seqRanges{q.withheld.seqs, q.damage.ranges} {
		if len(g) > 0 {
			low = min(low, g[0].from)
		}
	}
	if l := &q.lists[main]; l.live > 0 {
		low = min(low, l.items[l.start].key)
	}
	if l := &q.heldStored; l.live > 0 {
		low = min(low, l.items[l.start].key)
	}
	return low
}

// OldestResident returns a lower bound of the sequences of stored entries in memory.
func (q *Queue) OldestResident() uint64 {
	low := q.next
	for _, l := range []*entryList{&q.lists[main], &q.heldStored} {
		if l.live > 0 {
			low = min(low, l.items[l.start].key)
		}
	}
	return low
}

// HeldEntry returns the held entry with the given sequence, or nil.
func (q *Queue) HeldEntry(seq uint64) *Entry {
	for _, l := range []*entryList{&q.heldStored, &q.heldUnstored} {
		if e := l.get(seq); e != nil && e.held {
			return e
		}
	}
	return nil
}

// EachHeld calls f for the held entries in sequence order, first the stored ones and then the
// others. f must not modify the queue.
func (q *Queue) EachHeld(f func(*Entry)) {
	for _, l := range []*entryList{&q.heldStored, &q.heldUnstored} {
		l.each(0, func(e *Entry) bool {
			if e.held {
				f(e)
			}
			return true
		})
	}
}

// HeldBy returns the entries that owner holds, in sequence order.
func (q *Queue) HeldBy(owner any) []*Entry {
	var list []*Entry
	q.EachHeld(func(e *Entry) {
		if e.Owner == owner {
			list = append(list, e)
		}
	})
	sort.Slice(list, func(i, j int) bool { return list[i].Seq < list[j].Seq })
	return list
}

// NextPagedOut returns the first sequence at or above seq that is in a paged-out range.
func (q *Queue) NextPagedOut(seq uint64) (uint64, bool) {
	g, ok := q.pagedOut.next(seq)
	return g.from, ok
}

// Remove deletes a pending or held entry.
func (q *Queue) Remove(e *Entry) {
	if e.held {
		q.heldCount--
		e.held = false
	} else {
		q.unplace(e)
		if e == q.awaited {
			q.wake()
		}
	}
	q.unlistHeld(e)
	e.Owner, e.Tx, e.removed = nil, nil, true
	q.resident -= e.Message.Size()
}

// Return makes held entries pending again. They are dispatched in sequence order, before all
// entries that were never delivered.
func (q *Queue) Return(entries []*Entry) {
	for _, e := range entries {
		if !e.held {
			continue
		}
		q.unhold(e)
		q.place(e, returned, e.Seq)
		for _, c := range q.cursors {
			c.rewindTo(returned, e.Seq) // cheap, because the returned list is short
		}
	}
	q.wake()
}

// EachPending calls f for every pending entry in memory until f returns false.
func (q *Queue) EachPending(f func(*Entry) bool) {
	for i := range q.lists {
		q.lists[i].each(0, f)
	}
}

// ScanPosition is where a Scan continues. The zero value is the start of the queue.
type ScanPosition struct {
	list int8
	key  uint64
}

// Scan calls f for at most n pending entries in memory. It returns where to continue, the unused
// part of n, and whether more entries follow. f must not modify the queue.
func (q *Queue) Scan(at ScanPosition, n int, f func(*Entry)) (next ScanPosition, left int,
	more bool) {
	for ; at.list < listCount && !more; at.list, at.key = at.list+1, 0 {
		q.lists[at.list].each(at.key, func(e *Entry) bool {
			if n == 0 {
				next, more = ScanPosition{e.list, e.key}, true
				return false
			}
			n--
			f(e)
			return true
		})
	}
	return next, n, more
}

// HasReady reports whether any subscription has capacity.
func (q *Queue) HasReady() bool { return len(q.ready) > 0 }

// Attach adds a subscription. Among equal priorities the older one is served first.
func (q *Queue) Attach(sub Subscriber, t Traits) *Cursor {
	q.turns++
	c := &Cursor{Traits: t, Sub: sub, queue: q, turn: q.turns, link: q.linkOf(t),
		rewindKeys: [listCount]uint64{noKey, noKey}}
	q.cursors = append(q.cursors, c)
	q.insertReady(c)
	q.offerOwnership(c)
	q.countForStart()
	q.rewindForConsumers(c)
	q.wake()
	return c
}

// Detach removes a subscription. Its held entries stay held until the caller returns them.
func (q *Queue) Detach(c *Cursor) {
	q.Unclaim(c)
	q.removeReady(c)
	q.cancelCursorRetries(c)
	if c.gateTimer != nil {
		c.gateTimer.Stop()
	}
	for i, t := range q.cursors {
		if t == c {
			q.cursors = append(q.cursors[:i], q.cursors[i+1:]...)
			break
		}
	}
	c.queue, c.inPass = nil, false
	q.passOwnership(c)
	q.groups.closeAllOf(c)
	q.retryFreedGroups()
	q.resetStartIfIdle()
	q.rewindForConsumers(c)
	q.wake()
}

// ConsumersChanged retries the entries that were refused with WakeConsumers. Call it when the
// remote consumers behind a subscription change.
func (q *Queue) ConsumersChanged() {
	q.rewindForConsumers(nil)
	q.wake()
}

// rewindForConsumers rewinds every cursor except cause to the first entry that it refused with
// WakeConsumers.
func (q *Queue) rewindForConsumers(cause *Cursor) {
	for _, c := range q.cursors {
		if c == cause {
			continue
		}
		for l, key := range c.rewindKeys {
			c.rewindKeys[l] = noKey
			c.rewindTo(int8(l), key)
		}
	}
}

// Committed records that a stored entry is now durable.
func (q *Queue) Committed(e *Entry) {
	e.Durable = true
	q.countEvictable(e)
	if _, claimed := e.Owner.(*Cursor); claimed || e == q.awaited {
		q.wake()
	}
}

// ResumeDispatch signals that the entry which Host.Deliverable refused may now be delivered.
func (q *Queue) ResumeDispatch() {
	q.paused = false
	q.wake()
}

func (q *Queue) wake() {
	if !q.woken {
		q.woken = true
		q.host.Wake(q)
	}
}

func (q *Queue) insertReady(c *Cursor) {
	i := len(q.ready)
	for i > 0 && c.before(q.ready[i-1]) {
		i--
	}
	q.ready = append(q.ready, nil)
	copy(q.ready[i+1:], q.ready[i:])
	q.ready[i] = c
	c.ready = true
}

func (q *Queue) removeReady(c *Cursor) {
	if !c.ready {
		return
	}
	c.ready = false
	for i, t := range q.ready {
		if t == c {
			q.ready = append(q.ready[:i], q.ready[i+1:]...)
			return
		}
	}
}

func (c *Cursor) before(t *Cursor) bool {
	if c.Priority != t.Priority {
		return c.Priority > t.Priority
	}
	return c.turn < t.turn
}

// Place makes a held entry pending at its position in the order of arrival. Cursors that have
// passed that position retry it.
func (q *Queue) Place(e *Entry) {
	if !e.held {
		return
	}
	q.placeBut(e, nil)
}

// PlaceAll is Place for several entries, given in sequence order.
func (q *Queue) PlaceAll(entries []*Entry) {
	wait := make([]*Entry, 0, len(entries))
	for _, e := range entries {
		if e.held {
			q.unhold(e)
			q.unlistHeld(e)
			wait = append(wait, e)
		}
	}
	q.placeAll(wait)
	for _, c := range q.cursors {
		c.addRetries(wait)
	}
	q.wake()
}

// unhold clears the state of an entry that is no longer held.
func (q *Queue) unhold(e *Entry) {
	q.heldCount--
	e.Owner, e.Tx, e.InDoubtPeers, e.RedeliveryRaised = nil, nil, nil, false
}

// placeBut is Place, except that one cursor does not retry the entry.
func (q *Queue) placeBut(e *Entry, but *Cursor) {
	q.unhold(e)
	q.unlistHeld(e)
	q.place(e, main, e.Seq)
	for _, c := range q.cursors {
		if c != but && c.position(main) > e.key {
			c.addRetry(location{main, e.key})
		}
	}
	q.wake()
}

// unlistHeld removes an entry from both held lists, because its Stored flag may have changed since
// it was listed.
func (q *Queue) unlistHeld(e *Entry) {
	q.heldStored.remove(e.Seq)
	q.heldUnstored.remove(e.Seq)
}

// placeAll inserts entries, given in sequence order, into the main list.
func (q *Queue) placeAll(entries []*Entry) {
	for _, e := range entries {
		e.list, e.key, e.held = main, e.Seq, false
		q.countEvictable(e)
	}
	q.lists[main].addAll(entries)
}
