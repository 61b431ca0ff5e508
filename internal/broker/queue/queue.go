package queue

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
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
	// Refused reports a subscription's decision not to take an entry.
	Refused(c *Cursor, e *Entry, r message.Reason)
	// RaiseMark requests a durable high-water mark above seq for the cursor's peer. The host answers
	// with Cursor.SetMark.
	RaiseMark(c *Cursor, seq uint64)
	// Deliverable is called before a stored entry goes to a client. It reports whether, after a crash,
	// the store would show that the entry may have been delivered. If not yet, the host calls
	// Queue.ResumeDispatch once that is so.
	Deliverable(c *Cursor, e *Entry) bool
	// MinIndexed returns the number of pending entries from which a selector gets an index.
	MinIndexed() int64
	// ChargeIndex charges memory for indexes, or releases it if bytes is negative. It returns false,
	// and charges nothing, if there is no room.
	ChargeIndex(bytes int64) bool
	// DisplaceIndexes drops indexes of other queues, below some rank, until there is room for that
	// many bytes. If that is impossible, it drops none and returns false.
	DisplaceIndexes(bytes int64, rank IndexRank) bool
	// BacklogFits reports whether all entries could be in memory without any eviction.
	BacklogFits() bool
}

// Queue holds the entries of one queue and offers them to its subscriptions.
type Queue struct {
	Destination message.Destination

	env  loop.Env
	host Host

	plain         band            // band 0
	byPriority    *[lastBand]band // the other bands; nil until one is used
	first         uint64          // the first position of each band
	pagedOut      seqRanges       // sequences of the main lists that are not in memory
	pagedOutCount int64
	spilledCount  int64 // the part of pagedOutCount that is in the temp store
	pagedOutDate  pagedOutDate
	absences      Absences
	withheld      withheld
	damage        damage
	asked         seqRanges   // the ranges being read; more entries may be evicted during the read
	pages         uint64      // number of page reads so far
	wanted        pageRequest // the next page to read
	reader        reader      // the host's, for RequestPage
	// failedPages has the first sequence of each page whose read failed within the last second.
	failedPages    map[uint64]bool
	evictRefusedAt int // length of the main list at which evictRefused runs again
	// taken has the sequences that TakeStored removed and that a read could still return. The value is
	// true once the record is deleted, when only a read in progress can return it.
	taken                 map[uint64]bool
	anyDeleted            bool  // some value in taken is true
	reading               bool  // a page read is in progress
	touched               byte  // see touch
	sideReads             int   // side reads in progress; see BeginSideRead
	heldCount             int   // number of held entries; each is in a held list of its band
	resident              int64 // bytes of the entries in memory, pending or held
	residentNonPersistent int64
	evictableBytes        int64 // the part of resident that could be evicted

	indexes []*index     // the one that was last searched is first
	row     *message.Row // reused by each test of their values; nil until the first
	// expiresOnlyInDispatch means that nothing else removes expired entries (expireMessagesPeriod=0).
	expiresOnlyInDispatch bool
	// KeepsExpired means that expired entries are dispatched like any other. It is not for a queue
	// with a client's consumer.
	KeepsExpired bool

	cursors      []*Cursor // in the order of attachment
	owner        *Cursor   // the exclusive consumer that owns the queue
	groups       groups
	order        Order   // nil for most
	chooser      Chooser // nil for most
	start        delayedStart
	ready        []*Cursor // cursors with capacity, by descending priority and then by turn
	turns        uint64
	changes      uint64 // see Changes
	strict       bool   // strictOrderDispatch: no round robin
	prioritized  bool   // prioritizedMessages
	draining     bool   // see bandFor
	pass         pass
	timedRetries retryHeap
	timer        loop.Timer
	timerAt      time.Duration
	woken        bool
	// servedNewcomer means that a cursor has taken its first entry in this dispatch; see scan.
	servedNewcomer bool
	// paused means that the next entry for a client must first be recorded in the store (see
	// Host.Deliverable). Nothing else is offered meanwhile, to keep the round-robin order.
	paused bool
	// pausedAt is when Host.Deliverable refused an entry, until a dispatch gets past it; else 0.
	pausedAt time.Duration
	// that entry, if DeliverWhenDurable; retried at each dispatch in case the disk is full
	awaited *Entry
	// suspended closes the gate of every cursor; see Suspend.
	suspended    bool
	awaitsRoutes bool // see AwaitRoutes
	anyPostponed bool // see Cursor.Postpone
}

// New returns an empty queue whose sequences start at first.
func New(d message.Destination, env loop.Env, host Host, first uint64) *Queue {
	return &Queue{Destination: d, env: env, host: host, first: max(1, first),
		plain:  band{next: max(1, first)},
		groups: newGroups(policy.NewGroups(policy.GroupsCached))}
}

// SetPolicy applies the destination policy for message groups, strict order, priorities and delayed
// start. It must be called before Restore, and before any subscription is attached.
func (q *Queue) SetPolicy(e *policy.Entry) {
	q.groups, q.strict = newGroups(e.Groups), e.Dispatch.StrictOrder
	q.prioritized = e.Dispatch.Prioritized
	q.expiresOnlyInDispatch = e.Expiry.Period == 0
	q.start = delayedStart{consumers: e.Dispatch.ConsumersBeforeStart,
		time: e.Dispatch.TimeBeforeStart}
}

// ChangePolicy applies those differences between two policies that a queue in use can follow: in
// strict order, expiry, the delayed start, and the filter of bridges.
func (q *Queue) ChangePolicy(old, e *policy.Entry) {
	q.strict = e.Dispatch.StrictOrder
	q.expiresOnlyInDispatch = e.Expiry.Period == 0
	q.changeStart(e.Dispatch.ConsumersBeforeStart, e.Dispatch.TimeBeforeStart)
	for _, c := range q.cursors {
		if c.Network && old.Bridge != e.Bridge {
			c.Rescan()
		}
	}
}

// Range is the sequences From <= seq < To of one band.
type Range struct{ From, To uint64 }

// Restore registers count paged-out entries in a new queue. They lie in the given ranges, and each
// band continues at the end of its range.
func (q *Queue) Restore(count int64, ranges ...Range) {
	for _, r := range ranges {
		b := message.BandOf(r.To)
		if b > 0 {
			q.addPriorityBands()
		}
		if count > 0 && r.From < r.To {
			q.pagedOut = q.pagedOut.add(r.From, r.To)
			q.pagedOutCount = count
			q.draining = q.draining || b > 0
		}
		q.band(b).next = max(q.band(b).next, r.To)
	}
	q.wake()
}

// NextSeq returns the sequence that the next entry of a band will get.
func (q *Queue) NextSeq(band int) uint64 { return q.band(band).next }

// NextPosition returns a position that no entry of any band has reached.
func (q *Queue) NextPosition() (next uint64) {
	for b := range q.Bands() {
		next = max(next, message.Position(q.band(b).next))
	}
	return next
}

// BandUsed reports whether a band has ever had an entry.
func (q *Queue) BandUsed(band int) bool { return message.Position(q.band(band).next) > q.first }

// Len returns the number of pending and held entries, in memory or not. It excludes withheld
// entries.
func (q *Queue) Len() int64 { return q.Pending() + int64(q.heldCount) }

// Pending returns the number of pending entries, in memory or not.
func (q *Queue) Pending() int64 {
	return int64(q.pendingIn(returned)+q.pendingIn(main)) + q.pagedOutCount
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

// AddAt is Add with a given position in the entry's band. It panics if the band has passed it.
func (q *Queue) AddAt(position uint64, m *message.Message, now time.Duration) *Entry {
	return q.addPending(q.newEntryAt(position, m, now))
}

// AddHeldAt is AddHeld with a given position, like AddAt.
func (q *Queue) AddHeldAt(position uint64, m *message.Message, now time.Duration,
	owner any) *Entry {
	return q.addHeld(q.newEntryAt(position, m, now), owner)
}

func (q *Queue) newEntryAt(position uint64, m *message.Message, now time.Duration) *Entry {
	b := q.bandFor(m)
	seq, next := message.BandStart(b)+position, q.band(b).next
	if seq < next {
		panic("queue: sequence " + strconv.FormatUint(seq, 10) + " of " + q.Destination.String() +
			" was given before")
	}
	q.band(b).next = seq
	e := q.newEntry(b, m, now)
	e.noteUnused(next)
	return e
}

// NonPersistent returns the number of non-persistent messages, including the spilled ones.
func (q *Queue) NonPersistent() int64 { return q.residentNonPersistent + q.spilledCount }

// countResident counts a message that enters memory with n = 1, or leaves it with n = -1.
func (q *Queue) countResident(m *message.Message, n int64) {
	q.resident += n * m.Size()
	if !m.Persistent {
		q.residentNonPersistent += n
	}
}

// newEntry creates the next entry of a band.
func (q *Queue) newEntry(b int, m *message.Message, now time.Duration) *Entry {
	in := q.band(b)
	e := &Entry{Seq: in.next, Message: m, Arrived: now, Redelivery: m.RedeliveryCounter, list: main}
	in.next++
	q.countResident(m, 1)
	return e
}

// Add appends a pending entry to its band.
func (q *Queue) Add(m *message.Message, now time.Duration) *Entry {
	return q.addPending(q.newEntry(q.bandFor(m), m, now))
}

func (q *Queue) addPending(e *Entry) *Entry {
	q.place(e, main, e.Seq)
	q.wake()
	return e
}

func (q *Queue) place(e *Entry, list int8, key uint64) {
	e.list, e.key, e.held = list, key, false
	q.bandAt(key).lists[list].add(key, e)
	q.countEvictable(e)
	if len(q.indexes) > 0 && list == main {
		q.indexPlaced(e)
	}
}

// unplace removes a pending entry from its list.
func (q *Queue) unplace(e *Entry) {
	q.bandAt(e.key).lists[e.list].remove(e.key)
	q.uncountEvictable(e)
	if len(q.indexes) > 0 && e.list == main {
		q.unindex(e)
	}
	if len(q.timedRetries) > 0 {
		q.cancelEntryRetries(location{e.list, e.key})
	}
	if q.order != nil {
		q.undefer(e)
	}
}

// Hold turns a pending entry into one that owner holds.
func (q *Queue) Hold(e *Entry, owner any) {
	q.unplace(e)
	q.hold(e, owner)
}

func (q *Queue) hold(e *Entry, owner any) {
	e.held, e.Owner = true, owner
	q.countHeld(e)
	switch {
	case e.list != main: // a returned entry is still in one of the held lists
	case e.Stored:
		q.bandAt(e.Seq).heldStored.add(e.Seq, e)
	default:
		q.bandAt(e.Seq).heldUnstored.add(e.Seq, e)
	}
}

// AddHeld appends an entry that owner holds from the start. This fixes the entry's position in the
// order of arrival. Place makes it pending.
func (q *Queue) AddHeld(m *message.Message, now time.Duration, owner any) *Entry {
	return q.addHeld(q.newEntry(q.bandFor(m), m, now), owner)
}

func (q *Queue) addHeld(e *Entry, owner any) *Entry {
	e.held, e.Owner = true, owner
	q.countHeld(e)
	q.bandAt(e.Seq).heldStored.add(e.Seq, e)
	return e
}

// OldestStored returns a lower bound of the sequences of a band's stored entries, at which a read
// of the whole band can start. It is NextSeq if the band is empty.
func (q *Queue) OldestStored(band int) uint64 {
	low := q.OldestResident(band)
	for _, ranges := range []seqRanges{q.pagedOut, q.withheld.seqs, q.damage.ranges} {
		if g, ok := ranges.next(message.BandStart(band)); ok {
			low = min(low, g.from)
		}
	}
	return low
}

// OldestResident returns a lower bound of the sequences of a band's stored entries in memory.
func (q *Queue) OldestResident(band int) uint64 {
	in := q.band(band)
	low := in.next
	for _, l := range []*entryList{&in.lists[main], &in.heldStored} {
		if l.live > 0 {
			low = min(low, l.items[l.start].key)
		}
	}
	return low
}

// HeldEntry returns the held entry with the given sequence, or nil.
func (q *Queue) HeldEntry(seq uint64) *Entry {
	in := q.bandAt(seq)
	for _, l := range []*entryList{&in.heldStored, &in.heldUnstored} {
		if e := l.get(seq); e != nil && e.held {
			return e
		}
	}
	return nil
}

// PendingEntry reports whether an entry is pending, and returns it unless it is paged out.
func (q *Queue) PendingEntry(seq uint64) (e *Entry, pending bool) {
	for l := range listCount {
		if e = q.bandAt(seq).lists[l].get(seq); e != nil {
			return e, true
		}
	}
	return nil, q.pagedOut.has(seq)
}

// EachHeld calls f for the held entries of each band in sequence order, first the stored ones and
// then the others. f must not modify the queue.
func (q *Queue) EachHeld(f func(*Entry)) {
	for b := range q.Bands() {
		for _, l := range []*entryList{&q.band(b).heldStored, &q.band(b).heldUnstored} {
			l.each(0, func(e *Entry) bool {
				if e.held {
					f(e)
				}
				return true
			})
		}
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
	slices.SortFunc(list, bySeq)
	return list
}

func bySeq(a, b *Entry) int { return cmp.Compare(a.Seq, b.Seq) }

// NextPagedOut returns the first sequence at or above seq that is in a paged-out range.
func (q *Queue) NextPagedOut(seq uint64) (uint64, bool) {
	g, ok := q.pagedOut.next(seq)
	return g.from, ok
}

// Remove deletes a pending or held entry.
func (q *Queue) Remove(e *Entry) {
	if e.held {
		q.uncountHeld(e)
		e.held = false
		if _, claimed := e.Owner.(*Cursor); claimed { // other claims may wait behind it
			q.wake()
		}
	} else {
		q.unplace(e)
		if e == q.awaited {
			q.wake()
		}
	}
	q.unlistHeld(e)
	if q.order != nil {
		q.order.Removed(e)
	}
	e.Owner, e.Tx, e.removed = nil, nil, true
	q.countResident(e.Message, -1)
}

// Return makes held entries pending again. They are dispatched in sequence order, before all
// entries of their band that were never delivered.
func (q *Queue) Return(entries []*Entry) {
	for _, e := range entries {
		if e.held {
			q.returnBut(e, nil)
		}
	}
	q.wake()
}

// returnBut is Return for one entry, which one cursor does not see again.
func (q *Queue) returnBut(e *Entry, but *Cursor) {
	q.unhold(e)
	q.place(e, returned, e.Seq)
	for _, c := range q.cursors {
		if c != but {
			c.rewindTo(returned, e.Seq) // cheap, because the returned list is short
		}
	}
}

// EachPending calls f for every pending entry in memory, in dispatch order, until f returns false.
func (q *Queue) EachPending(f func(*Entry) bool) {
	for b := range q.Bands() {
		for l := range listCount {
			if !q.band(b).lists[l].each(0, f) {
				return
			}
		}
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
		q.each(at.list, at.key, func(e *Entry) bool {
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
	if q.byPriority != nil {
		c.addPriorityBands()
	}
	c.selective, _ = sub.(Selective)
	q.beginSearch(c.selective, ConsumedIndex)
	if len(q.cursors) == 0 {
		q.absences.end(q.env.Mono(), q.Len())
	}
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
	loop.Stop(&c.gateTimer)
	lists.Remove(&q.cursors, c)
	if len(q.cursors) == 0 {
		q.absences.begin(q.env.Mono())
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
// WakeConsumers. It also asks the gates again that have closed with WakeConsumers.
func (q *Queue) rewindForConsumers(cause *Cursor) {
	q.countChange()
	for _, c := range q.cursors {
		if c == cause {
			continue
		}
		for l, key := range c.rewindKeys {
			c.rewindKeys[l] = noKey
			c.rewindFrom(int8(l), key)
		}
		if c.block.Wake == message.WakeConsumers {
			c.Ready()
		}
	}
}

// Committed records that a stored entry is now durable.
func (q *Queue) Committed(e *Entry) {
	e.Durable = true
	q.countEvictable(e)
	if e.Claimed() || e == q.awaited {
		q.wake()
	}
}

// AwaitWrite keeps a stored entry from clients until it is durable, with the exception of
// WriteHeld. An entry that waits already keeps its own rule.
func (e *Entry) AwaitWrite() {
	if !e.DeliverWhenDurable {
		e.DeliverWhenDurable = true
		e.MayGoUnwritten = true
	}
}

// WriteHeld records that the store has no space for an entry with MayGoUnwritten. Clients then get
// it if durable entries would otherwise wait behind it, because consuming those frees space.
func (q *Queue) WriteHeld(e *Entry) {
	e.writeHeld = true
	q.wake()
}

// AwaitsSpace reports whether WriteHeld has been called for an entry that is not durable yet.
func (e *Entry) AwaitsSpace() bool { return e.writeHeld && !e.Durable }

// awaitsWrite reports whether clients must wait for an entry to become durable.
func (q *Queue) awaitsWrite(e *Entry) bool {
	if !e.DeliverWhenDurable || e.Durable {
		return false
	}
	return !e.writeHeld || !q.hasDurablePending()
}

func (q *Queue) hasDurablePending() bool {
	found := q.PagedOut() > 0
	q.EachPending(func(e *Entry) bool {
		found = found || e.Durable
		return !found
	})
	return found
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
// passed that position retry it. An entry from the returned list goes back there, or the later
// entries of that list would overtake it.
func (q *Queue) Place(e *Entry) {
	if e.held {
		q.placeBut(e, nil)
	}
}

// ClearDoubt records that a peer does not have an entry in doubt, or cannot say. The entry becomes
// pending when no other peer may have it.
func (q *Queue) ClearDoubt(e *Entry, peer message.BrokerID) {
	e.InDoubtPeers = slices.DeleteFunc(e.InDoubtPeers,
		func(id message.BrokerID) bool { return id == peer })
	if !e.InDoubt() {
		q.Place(e)
	}
}

// PlaceAll is Place for several entries, given in their order of arrival or in sequence order.
func (q *Queue) PlaceAll(entries []*Entry) {
	wait := make([]*Entry, 0, len(entries))
	for _, e := range entries {
		if e.held && e.list == returned {
			q.returnBut(e, nil)
		} else if e.held {
			q.unhold(e)
			q.unlistHeld(e)
			wait = append(wait, e)
		}
	}
	if q.byPriority != nil {
		slices.SortFunc(wait, bySeq)
	}
	q.placeAll(wait)
	for _, e := range wait {
		q.indexPlaced(e)
	}
	q.eachBandOf(wait, func(b int, entries []*Entry) {
		for _, c := range q.cursors {
			c.addRetries(b, entries)
		}
	})
	q.wake()
}

// unhold clears the state of an entry that is no longer held.
func (q *Queue) unhold(e *Entry) {
	q.uncountHeld(e)
	e.Owner, e.Tx, e.InDoubtPeers = nil, nil, nil
	if e.Redelivery == 0 { // a client that may have seen it would have raised the count
		e.delivered = false
	}
}

// placeBut is Place, except that one cursor does not retry the entry.
func (q *Queue) placeBut(e *Entry, but *Cursor) {
	if e.list == returned {
		q.returnBut(e, but)
		q.wake()
		return
	}
	q.unhold(e)
	q.unlistHeld(e)
	q.place(e, main, e.Seq)
	for _, c := range q.cursors {
		if c != but && c.hasSeen(location{main, e.key}) {
			c.addRetry(location{main, e.key})
		}
	}
	q.wake()
}

// unlistHeld removes an entry from both held lists, because its Stored flag may have changed since
// it was listed.
func (q *Queue) unlistHeld(e *Entry) {
	in := q.bandAt(e.Seq)
	in.heldStored.remove(e.Seq)
	in.heldUnstored.remove(e.Seq)
}

// placeAll inserts entries, given in sequence order, into the main lists.
func (q *Queue) placeAll(entries []*Entry) {
	for _, e := range entries {
		e.list, e.key, e.held = main, e.Seq, false
		q.countEvictable(e)
	}
	q.eachBandOf(entries, func(b int, entries []*Entry) { q.band(b).lists[main].addAll(entries) })
}
