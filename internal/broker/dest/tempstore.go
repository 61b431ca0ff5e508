package dest

import (
	"fmt"
	"math"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// TempStorage is the temp store as the loop sees it: a second store that is empty at startup. It
// has no read methods, because journal.Storage returns its records too (store.Overlay).
type TempStorage interface {
	Commit(b *store.Batch, done func(error))
	Space() store.Space
}

// TempStore spills non-persistent messages to disk while memory is short. They then leave memory
// and are paged back in like durable messages. They remain non-persistent: no recovery state is
// kept for them.
//
// Deletions are collected as they happen. The messages to write are chosen when a batch is built,
// and one batch is in flight at a time. An entry goes through these states:
//
//	in memory only -> being written -> spilled, and in memory or paged out
//
// An entry leaves memory only after its record is written. One that is removed while it is being
// written is deleted afterwards. A refused batch changes nothing: its entries stay in memory, and
// its deletions go with the next batch. Sends are blocked meanwhile, and make the temp store try
// again every second.
type TempStore struct {
	r       *Registry
	storage TempStorage // nil if the broker has none
	// target is the broker's memory use at which spilling begins, or 0. After a search that found
	// nothing, next is the memory use at which to search again.
	target, next int64
	nearLimit    []*Destination // queues that are near their own memory limit
	backlogs     []*Backlog     // backlogs that may have something to spill

	deletes  []tempDelete
	waits    []func() // for deletes to be done
	reads    []func() // for deletes to be handed over
	inFlight *tempBatch
	delay    time.Duration // before the next retry; 0 while batches are accepted
	paused   bool          // waiting for that delay
	failed   bool

	count, bytes int64 // of records
	total        int64 // messages ever spilled
}

// spilled is the temp store's state of one destination, as of the last batch handed over.
type spilled struct {
	count, bytes int64
	hasHeader    bool
	touched      bool  // its header goes into the batch being built
	nearLimit    bool  // in TempStore.nearLimit
	next         int64 // like TempStore.next, for the destination's own limit
}

// SpilledBytes returns the size of its messages in the temp store.
func (d *Destination) SpilledBytes() int64 { return d.spilled.bytes }

func (s *spilled) meanSize() int64 { return s.bytes / max(1, s.count) }

// tempDelete deletes n records.
type tempDelete struct {
	store.Op
	dest    *Destination
	n, size int64
}

// tempPut is the pending write of a queue entry or a backlog item.
type tempPut struct {
	dest     *Destination
	backlog  *Backlog // nil for a queue entry
	entry    *queue.Entry
	size     int64
	obsolete bool // the message was removed during the write
}

// expiration returns the time under which the record is in the expiry index. Backlog items are not
// indexed, because expiry scans cannot remove them.
func (p *tempPut) expiration() int64 {
	if p.backlog != nil {
		return 0
	}
	return p.entry.Message.Expiration
}

type tempBatch struct {
	deletes []tempDelete
	puts    []*tempPut
	size    int64 // of puts
	waits   []func()
}

func (b *tempBatch) add(p *tempPut) { b.puts, b.size = append(b.puts, p), b.size+p.size }

func (b *tempBatch) full() bool { return b.size >= tempBatchBytes }

const (
	// tempBatchBytes is the size of the messages in one batch for the temp store.
	tempBatchBytes = 4 << 20
	// spillPercent is the share of the broker's memory limit at which spilling begins.
	spillPercent = 70
	// A spill frees an extra 1/spillSlack of the limit, so that the next message does not cause
	// another batch.
	spillSlack = 16
	// The first pages of queues, which are not spilled, may use 1/firstPagesDivisor of a limit.
	firstPagesDivisor = 4
)

func newTempStore(r *Registry) TempStore {
	t := TempStore{r: r, target: r.cfg.MemoryLimitBytes / 100 * spillPercent}
	if r.rt.Persistent {
		t.storage = r.cfg.TempStore
	}
	return t
}

// TempStatus is a snapshot of the temp store.
type TempStatus struct {
	Count, Bytes int64 // of the messages that have a record in it
	Total        int64 // messages ever spilled
	DiskBytes    int64
	LimitBytes   int64 // 0 for no limit
	Full         bool
}

// Status returns the zero value if the broker has no temp store.
func (t *TempStore) Status() TempStatus {
	if t.storage == nil {
		return TempStatus{}
	}
	return TempStatus{Count: t.count, Bytes: t.bytes, Total: t.total,
		DiskBytes: t.Space().UsedBytes, LimitBytes: t.LimitBytes(), Full: t.Full()}
}

// Enabled reports whether the broker has a temp store. Space and Full need one.
func (t *TempStore) Enabled() bool { return t.storage != nil }

// LimitBytes returns tempUsage, or 0 for no limit.
func (t *TempStore) LimitBytes() int64 { return t.r.cfg.TempLimitBytes }

// SetLimit changes tempUsage.
func (t *TempStore) SetLimit(bytes int64) { t.r.cfg.TempLimitBytes = bytes }

// Space returns the disk usage of the temp store.
func (t *TempStore) Space() store.Space { return t.storage.Space() }

// Full reports whether nothing can be spilled now.
func (t *TempStore) Full() bool {
	if t.paused || t.failed {
		return true
	}
	space, writing := t.Space(), int64(0)
	if t.inFlight != nil {
		writing = t.inFlight.size
	}
	limit := t.LimitBytes()
	return space.Full || limit > 0 && space.UsedBytes >= limit ||
		space.FreeBytes >= 0 && space.FreeBytes-2*writing < space.ReserveBytes
}

// Accepts reports whether a destination's messages may be spilled. As in ActiveMQ, those of
// temporary queues never are.
func (t *TempStore) Accepts(d *Destination) bool {
	cursor := d.Policy.Cursors.Queue
	switch {
	case t.storage == nil || d.Name.Kind == message.TempQueue:
		return false
	case d.Queue == nil:
		cursor = d.Policy.Cursors.Subscriber
	case d.Durable != nil:
		cursor = d.Policy.Cursors.Durable
	}
	return cursor != policy.CursorVM
}

// Helps reports whether spilling can free memory for a destination. As in ActiveMQ, a topic at its
// own memory limit blocks its producers instead.
func (t *TempStore) Helps(d *Destination) bool {
	limit := d.Usage.Limit()
	return t.Accepts(d) && (d.Queue != nil || limit == 0 || d.Usage.Used() < limit ||
		!d.Policy.Memory.ProducerFlowControl)
}

// WillFree reports whether spilling is about to free memory for a destination.
func (t *TempStore) WillFree(d *Destination) bool {
	return t.Helps(d) && !t.Full() &&
		(t.inFlight != nil && len(t.inFlight.puts) > 0 || t.next == 0 && d.spilled.next == 0)
}

// Retry searches for messages to spill again, even if the last search found none.
func (t *TempStore) Retry() {
	if t.storage == nil {
		return
	}
	t.next = 0
	t.r.hooks.Flow.EachBlocking(func(d *Destination) {
		d.spilled.next = 0
		t.checkLimit(d)
	})
}

// WhenHandedOver calls f when a read will see all deletions collected so far.
func (t *TempStore) WhenHandedOver(f func()) {
	if len(t.deletes) == 0 {
		f()
		return
	}
	t.reads = append(t.reads, f)
}

func (t *TempStore) whenDone(f func()) {
	if len(t.deletes) == 0 && t.inFlight == nil {
		f()
		return
	}
	t.waits = append(t.waits, f)
}

// remove deletes the record of a removed entry, or marks it for deletion if it is being written.
func (t *TempStore) remove(d *Destination, e *queue.Entry) {
	if p, ok := e.PendingWrite.(*tempPut); ok {
		p.obsolete = true
		return
	}
	if e.Spilled {
		e.Spilled = false
		t.delete(d, store.Seq(e.Seq), e.Message.Expiration, e.Message.Size())
	}
}

func (t *TempStore) delete(d *Destination, seq store.Seq, expiration, size int64) {
	t.collect(d, store.Op{Kind: store.DeleteMessage, Dest: d.ID, Seq: seq, Expiration: expiration},
		1, size)
}

// deleteRange deletes an unreadable range. The caller corrects the counts with writeOff.
func (t *TempStore) deleteRange(d *Destination, from, to uint64) {
	if d.spilled.hasHeader {
		t.collect(d, store.Op{Kind: store.DeleteRange, Dest: d.ID, Seq: store.Seq(from),
			To: store.Seq(to)}, 0, 0)
	}
}

// writeOff removes n missing messages from the counts.
func (t *TempStore) writeOff(d *Destination, n int64) {
	if n > 0 {
		t.collect(d, store.Op{Kind: store.Nothing}, n, n*d.spilled.meanSize())
	}
}

func (t *TempStore) collect(d *Destination, x store.Op, n, size int64) {
	if !d.Gone {
		t.deletes = append(t.deletes, tempDelete{x, d, n, size})
	}
}

// drop deletes all records of a destination that is being removed.
func (t *TempStore) drop(d *Destination) {
	if d.spilled.hasHeader {
		t.deletes = append(t.deletes,
			tempDelete{Kind: store.DropDestination, Dest: d.ID, dest: d})
	}
}

// Flush writes a batch, unless one is in flight. It is called at the end of each loop iteration.
func (t *TempStore) Flush() {
	if t.storage == nil || t.inFlight != nil {
		return
	}
	chosen := t.choose()
	if t.failed {
		t.deletes = nil
	}
	if len(chosen.puts)+len(t.deletes) == 0 {
		t.idle()
		return
	}
	b := &tempBatch{deletes: t.deletes, puts: chosen.puts, size: chosen.size, waits: t.waits}
	t.deletes, t.waits = nil, nil
	t.inFlight = b
	t.storage.Commit(&store.Batch{Ops: t.encode(b), Bytes: b.size}, func(err error) {
		t.inFlight = nil
		switch {
		case err == nil:
			t.committed(b)
		case message.KindOf(err) == message.Limit:
			t.refused(b, err)
		default:
			t.fail(err)
		}
	})
	t.runReads()
}

// idle runs the callbacks when there is nothing to write.
func (t *TempStore) idle() {
	t.runReads()
	for len(t.waits) > 0 && len(t.deletes) == 0 {
		f := t.waits[0]
		t.waits = t.waits[1:]
		f()
	}
}

func (t *TempStore) runReads() {
	reads := t.reads
	t.reads = nil
	for _, f := range reads {
		f()
	}
}

// encode returns the changes of a batch, with the headers of all destinations concerned.
func (t *TempStore) encode(b *tempBatch) []store.Op {
	ops := make([]store.Op, 0, len(b.deletes)+len(b.puts)+4)
	var touched []*Destination
	touch := func(d *Destination) {
		if !d.spilled.touched && !d.Gone {
			d.spilled.touched = true
			touched = append(touched, d)
		}
	}
	for i := range b.deletes {
		x := &b.deletes[i]
		if x.Kind == store.DropDestination {
			x.n, x.size = x.dest.spilled.count, x.dest.spilled.bytes
		}
		t.account(x.dest, -x.n, -x.size)
		touch(x.dest)
		ops = append(ops, x.Op)
	}
	for _, p := range b.puts {
		t.account(p.dest, 1, p.size)
		touch(p.dest)
		ops = append(ops, store.Op{Kind: store.PutMessage, Dest: p.dest.ID,
			Seq: store.Seq(p.entry.Seq), Message: p.entry.Message, NoExpiry: p.backlog != nil})
	}
	headers := make([]store.Header, len(touched))
	for i, d := range touched {
		s := &d.spilled
		s.touched, s.hasHeader = false, true
		headers[i] = store.Header{ID: d.ID, Destination: d.tempStoreName(), Reserved: math.MaxInt64,
			Count: s.count, Bytes: s.bytes}
		ops = append(ops, store.Op{Kind: store.PutHeader, Dest: d.ID, Header: &headers[i]})
	}
	return ops
}

// tempStoreName returns a queue name. A store would treat a topic as a log, from which single
// messages cannot be deleted.
func (d *Destination) tempStoreName() message.Destination {
	if d.Name.IsQueue() {
		return d.Name
	}
	return message.Destination{Kind: message.Queue, Name: fmt.Sprintf("%s %d", d.Name.Name, d.ID)}
}

func (t *TempStore) account(d *Destination, n, size int64) {
	d.spilled.count += n
	d.spilled.bytes += size
	t.count += n
	t.bytes += size
}

// committed releases the memory of the messages that have been written.
func (t *TempStore) committed(b *tempBatch) {
	if t.delay > 0 && len(b.puts) > 0 {
		t.delay = 0
		t.r.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.TempFull,
			Text: "the temp store has space again"})
	}
	for i := 0; i < len(b.puts); {
		d, backlog, size := b.puts[i].dest, b.puts[i].backlog, int64(0)
		for ; i < len(b.puts) && b.puts[i].dest == d; i++ {
			p := b.puts[i]
			p.entry.PendingWrite = nil
			switch {
			case p.obsolete:
				t.delete(d, store.Seq(p.entry.Seq), p.expiration(), p.size)
			case !d.Gone:
				if backlog == nil {
					d.Queue.MarkSpilled(p.entry)
				}
				size += p.size
				t.total++
			}
		}
		switch {
		case size == 0:
		case backlog != nil:
			backlog.written()
			t.r.hooks.Flow.SpaceFreed()
		default:
			d.evict(d.Queue.ResidentBytes()-size, t.firstPageBytes(d.spillMark()))
			t.checkLimit(d)
		}
	}
	for _, f := range b.waits {
		f()
	}
}

// refused takes back a batch that did not fit.
func (t *TempStore) refused(b *tempBatch, err error) {
	if t.delay == 0 {
		t.r.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.TempFull,
			Text: "the temp store is full, so non-persistent messages stay in memory: " + err.Error()})
	}
	for _, x := range b.deletes {
		t.account(x.dest, x.n, x.size)
	}
	for _, p := range b.puts {
		t.account(p.dest, -1, -p.size)
		p.entry.PendingWrite = nil
		if q := p.backlog; q != nil && !p.obsolete && !p.dest.Gone {
			q.writing = nil
		}
	}
	t.deletes = append(b.deletes, t.deletes...)
	t.waits = append(b.waits, t.waits...)
	t.delay = min(max(journal.MinRetryDelay, 2*t.delay), journal.MaxRetryDelay)
	t.paused = true
	t.r.rt.After(t.delay, func() {
		t.paused = false
		t.Retry()
	})
}

func (t *TempStore) fail(err error) {
	t.failed = true
	if !t.r.rt.Stopping() {
		t.r.rt.Emit(event.Event{Kind: event.StoreProblem,
			Text: "the temp store has failed: " + err.Error()})
	}
}

// CheckIdle returns an error if a batch is in flight, or if the counters disagree with the spilled
// messages or with the storage. It is for tests.
func (t *TempStore) CheckIdle() error {
	n := int64(0)
	for _, d := range t.r.order {
		if d.Queue == nil {
			continue
		}
		n += d.Queue.PagedOutSpilled()
		d.Queue.Walk(0, math.MaxInt, func(e *queue.Entry) {
			if e.Spilled {
				n++
			}
		})
	}
	for _, q := range t.backlogs {
		n += q.records
	}
	if used := t.Space().UsedBytes; n != t.count || t.bytes != used || t.inFlight != nil {
		return fmt.Errorf("the temp store counts %d messages of %d bytes, but has %d messages of %d "+
			"bytes (batch in flight: %t)", t.count, t.bytes, n, used, t.inFlight != nil)
	}
	return nil
}

// TempStats describes the writes of the temp store that have not finished. It is for tests.
type TempStats struct {
	Writing        bool // a batch is in flight
	Puts, Deletes  int  // in that batch
	WaitingDeletes int  // for the next batch
}

// Stats returns a snapshot.
func (t *TempStore) Stats() TempStats {
	s := TempStats{WaitingDeletes: len(t.deletes)}
	if b := t.inFlight; b != nil {
		s.Writing, s.Puts, s.Deletes = true, len(b.puts), len(b.deletes)
	}
	return s
}
