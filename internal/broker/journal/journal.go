package journal

import (
	"time"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Storage is the store as the loop sees it. Every callback runs later, on the loop. A read sees
// every batch that was committed before the call.
type Storage interface {
	Commit(b *store.Batch, done func(error))
	Page(r store.PageRequest, done func([]store.Stored, error))
	Dedup(dest store.DestID, done func(store.DedupState, error))
	Expired(after *store.ExpiredRef, before int64, limit int, done func([]store.ExpiredRef, error))
	Jobs(r store.JobRequest, done func(store.JobPage, error))
	Records(keys []string, done func([]store.Record, error))
	Space() store.Space
}

// Host is the journal's view of the packages above it.
type Host interface {
	// BatchCommitted is called after the callbacks of a durable batch have run.
	BatchCommitted()
	// BatchRefused is called after the store has refused a batch for lack of space.
	BatchRefused()
	// SendsBlocked reports whether any send waits for space, which the next batch may free.
	SendsBlocked() bool
}

// Waiter is a send that is confirmed when all its stored queue entries are safe.
type Waiter interface {
	// Await is called for each entry that is being stored. It must set the entry's Arrival field to
	// the Waiter.
	Await(e *queue.Entry)
	// Safe is called when such an entry is durable or has been consumed.
	Safe(e *queue.Entry)
}

// Config configures a Journal.
type Config struct {
	// Linger is how long changes that nobody waits for may be delayed to share a sync.
	Linger time.Duration
	// NextID is the result of ReadNextID.
	NextID store.DestID
}

// maxPendingBytes is the size of messages on their way to the disk above which sends are blocked.
const maxPendingBytes = 64 << 20

// Journal is the write path of one broker.
type Journal struct {
	rt      *core.Runtime
	storage Storage
	host    Host

	next    batch    // collects changes
	open    *Group   // between Begin and End, else nil
	touched []*State // destinations whose headers go into the next batch
	logs    []*State // topic logs whose heads may advance in the next batch
	reads   []func() // see WhenHandedOver
	linger  linger
	held    batch // waits for space in the store
	retry   retry
	reviews reviews
	kept    keptWrites

	busy    bool       // a batch is in flight
	ops     []store.Op // of that batch
	batches int64      // answered by the store
	drained func()     // see Drain
	closed  bool
	failed  error

	puts         int
	pendingBytes int64 // of messages that are collected, held or in flight
	nextID       store.DestID
	// sequenceLimit is greater than the broker sequence of every message that was put.
	sequenceLimit int64
	jobs          jobTotals
	records       records

	freeGroups pool[Group]
	freeOps    pool[op]
	spare      batch // empty; keeps its slices for reuse
	// smallBatches counts the consecutive batches that used little of the pools; see shrinkPools.
	smallBatches int
}

// New creates a journal. The runtime's sequence must already have been restored.
func New(rt *core.Runtime, storage Storage, host Host, c Config) *Journal {
	return &Journal{rt: rt, storage: storage, host: host, sequenceLimit: rt.Sequence(),
		nextID: max(1, c.NextID), linger: linger{delay: c.Linger},
		retry: retry{deltas: map[*State]*delta{}, byDest: map[store.DestID]int{}}}
}

// Storage returns the store, for reads that need not see the changes collected so far.
func (j *Journal) Storage() Storage { return j.storage }

// ReadPage reads stored messages. The result reflects all changes collected before the call, except
// held ones.
func (j *Journal) ReadPage(r store.PageRequest, done func([]store.Stored, error)) {
	j.WhenHandedOver(func() { j.storage.Page(r, done) })
}

// PendingBytes returns the size of the messages that have been put and are not durable yet.
func (j *Journal) PendingBytes() int64 { return j.pendingBytes }

// Backlogged reports whether so much is waiting for the disk that sends must be blocked.
func (j *Journal) Backlogged() bool { return j.pendingBytes > maxPendingBytes>>j.rt.Shrink }

// DiskFullWith reports whether the store's disk is full, or would be with more bytes of messages.
func (j *Journal) DiskFullWith(more int64) bool {
	space := j.storage.Space()
	// Pending messages count twice, because the store writes them to its log and then to a table.
	left := space.FreeBytes - 2*(j.pendingBytes+more)
	wouldBeFull := space.FreeBytes >= 0 && left < space.ReserveBytes
	return space.Full || wouldBeFull
}

// Busy reports whether a batch is in flight.
func (j *Journal) Busy() bool { return j.busy }

// Batches returns the number of batches that the store has answered.
func (j *Journal) Batches() int64 { return j.batches }

// Puts returns the number of queue entries and jobs put so far. Comparing it before and after an
// operation shows whether the operation stored anything.
func (j *Journal) Puts() int { return j.puts }

// Err returns the error with which the store has failed, or nil.
func (j *Journal) Err() error { return j.failed }

// hasChanges reports whether there is a reason to write a batch.
func (j *Journal) hasChanges() bool {
	b := &j.next
	if len(b.groups)+len(b.meta)+len(j.touched) > 0 || len(b.drops) > b.lazy {
		return true
	}
	if j.drained == nil {
		return false
	}
	// Drain also writes what would otherwise wait for another change.
	logsMayAdvance := len(j.logs) > 0 && j.held.logPuts == 0
	return len(b.drops) > 0 || logsMayAdvance
}

// Flush hands the collected changes to the store, unless a batch is in flight. It is called at the
// end of each loop iteration.
func (j *Journal) Flush() {
	if j.busy || j.failed != nil || j.closed {
		return
	}
	if j.open != nil {
		panic("journal: Flush inside a write group")
	}
	j.mergeHeld()
	if !j.hasChanges() && len(j.next.waits) == 0 {
		j.idle()
		return
	}
	if j.delayFlush() {
		return
	}
	floors := j.setFloors()
	j.advanceLogs()
	for _, d := range j.touched {
		if !d.Gone {
			j.handOverDelivered(d)
		}
	}
	b := j.next
	touched := j.touched
	reads := j.reads
	bytes := j.encode(&b)
	j.encodeHeaders(touched)
	for _, d := range floors {
		d.log.floor = 0
	}
	j.next = j.newBatch()
	j.touched = nil
	j.reads = nil
	j.busy = true
	j.kept.bytes = 0
	j.reviews.writeBegan = j.rt.Mono()
	j.storage.Commit(&store.Batch{Ops: j.ops, Bytes: bytes}, func(err error) {
		j.answered(&b, touched, err)
	})
	for _, f := range reads {
		f()
	}
}

// idle runs the callbacks that wait for a batch when there is nothing to write.
func (j *Journal) idle() {
	reads := j.reads
	j.reads = nil
	for _, f := range reads {
		f()
	}
	if f := j.drained; f != nil {
		j.drained = nil
		f()
	}
}

// encode appends a batch's changes to j.ops and returns the size of its messages.
func (j *Journal) encode(b *batch) (bytes int64) {
	j.ops = append(append(j.ops, b.meta...), b.drops...)
	for _, g := range b.groups {
		g.stage = handedOver
		for _, o := range g.ops {
			switch {
			case o.cancelled:
				continue
			case o.Kind == store.PutProducerSeq && !o.dest.Producers.IsStored(o.ID.Producer):
				continue // the producer has been forgotten since
			case j.records.supersedes(o):
				continue
			case o.Kind == store.PutMessage, o.Kind == store.PutJob:
				bytes += o.size
			}
			j.ops = append(j.ops, o.Op)
		}
	}
	return bytes
}

func (j *Journal) encodeHeaders(touched []*State) {
	headers := make([]store.Header, len(touched))
	for i, d := range touched {
		d.touched = false
		if d.Gone {
			continue
		}
		d.hasHeader = true
		h := &headers[i]
		j.retry.header(d, h)
		if d.Queue == nil {
			d.log.head = uint64(h.Head)
			j.recheckLater(d)
		}
		j.ops = append(j.ops, store.Op{Kind: store.PutHeader, Dest: d.ID, Header: h})
	}
}

// answered handles the store's answer to a batch.
func (j *Journal) answered(b *batch, touched []*State, err error) {
	j.busy = false
	j.batches++
	j.reviews.writeEnded(j.rt.Mono())
	clear(j.ops)
	if j.ops = j.ops[:0]; cap(j.ops) > maxPooled {
		j.ops = nil
	}
	switch {
	case err == nil:
		for _, d := range touched {
			d.deliveredIsDurable()
		}
		j.committed(b)
		j.recycle(b)
	case message.KindOf(err) == message.Limit:
		for _, d := range touched {
			j.Touch(d)
		}
		j.refused(*b, err)
	default:
		j.failed = err // no callback runs from here on, so nothing is confirmed
		j.rt.Emit(event.Event{Kind: event.StoreProblem,
			Text: "the store has failed, so no more messages are confirmed: " + err.Error()})
	}
}

func (j *Journal) committed(b *batch) {
	j.accepted()
	for _, g := range b.groups {
		j.pendingBytes -= g.pendingBytes
		for _, o := range g.ops {
			if o.putsEntry() {
				if o.size >= LargeMessageBytes && !o.cancelled {
					o.dest.ackRace().written(o, j.batches, j.reviews.lastWriteTime)
				}
				o.markDurable()
			}
			j.records.committed(o)
		}
	}
	for _, w := range b.waits {
		w.f()
	}
	j.host.BatchCommitted()
}

func (o *op) markDurable() {
	e := o.entry
	e.PendingWrite = nil
	if o.dest.Queue != nil {
		o.dest.Queue.Committed(e)
	}
	if w, ok := e.Arrival.(Waiter); ok {
		w.Safe(e)
	}
}

// Drain calls f when nothing is left to write. Held groups get one more try and stay held if they
// still do not fit.
func (j *Journal) Drain(f func()) {
	j.drained = f
	j.retry.due = true
	j.Flush()
}

// StopRetrying gives up on held groups. It is for a stop, once their senders can no longer be
// answered.
func (j *Journal) StopRetrying() { j.retry.stopped = true }

// Close ends all writing.
func (j *Journal) Close() { j.closed = true }
