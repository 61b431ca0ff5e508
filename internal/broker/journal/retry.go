package journal

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// The delay before a refused write is retried doubles between these bounds.
const (
	MinRetryDelay = 50 * time.Millisecond
	MaxRetryDelay = time.Second
)

// retry is the journal's state while the store is full.
//
// Held groups are retried all at once, together with whatever has been collected by then. A held
// group whose messages have all been consumed needs no space. It goes with the next batch, so that
// its duplicate-detection records become durable together with the acknowledgements.
//
// Headers written meanwhile must not count held changes. deltas has the difference.
type retry struct {
	deltas   map[*State]*delta
	byDest   map[store.DestID]int // number of held changes
	delay    time.Duration        // 0 while the store accepts everything
	timer    bool
	due      bool // the next flush includes the held groups
	stopped  bool
	emptied  []*Group // held groups without puts; they may still have to wait for Group.after
	released int      // groups that have left Journal.held but are still in its slice
}

// delta is the effect of the held changes on one header.
type delta struct {
	count, bytes int64
	firstDelete  [message.Bands]uint64 // the lowest sequence of a held delete in each band, or 0
	deletes      []store.Seq           // of the held deletes; some may have been released since
	unseen       []store.Seq           // of those with op.unseen, which deletes leaves out
}

// Holding reports whether any changes are held because the store is full.
func (j *Journal) Holding() bool { return !j.held.empty() }

// HoldsMessagesOf reports whether puts or deletes of a destination are held.
func (j *Journal) HoldsMessagesOf(d *State) bool { return j.retry.deltas[d] != nil }

// heldDeletes returns the sequences of a queue's messages whose deletion is held.
func (r *retry) heldDeletes(d *State) []store.Seq {
	if x := r.deltas[d]; x != nil {
		return x.deletes
	}
	return nil
}

func (r *retry) holdsAny(dests []store.DestID) bool {
	return slices.ContainsFunc(dests, func(id store.DestID) bool { return r.byDest[id] > 0 })
}

// count adds a held change to the deltas (sign 1) or removes it (sign -1).
func (r *retry) count(o *op, sign int64) {
	if r.byDest[o.Dest] += int(sign); r.byDest[o.Dest] == 0 {
		delete(r.byDest, o.Dest)
	}
	if o.dest == nil || !o.Puts() && o.Kind != store.DeleteMessage {
		return
	}
	x := r.deltas[o.dest]
	if x == nil {
		x = &delta{}
		r.deltas[o.dest] = x
	}
	if o.Kind == store.DeleteMessage {
		if sign > 0 && o.unseen {
			x.unseen = append(x.unseen, o.Seq)
		} else if sign > 0 {
			x.deletes = append(x.deletes, o.Seq)
		}
		sign = -sign
		if first := &x.firstDelete[o.Seq.Band()]; *first == 0 || uint64(o.Seq) < *first {
			*first = uint64(o.Seq)
		}
	}
	x.count += sign
	x.bytes += sign * o.size
}

// header fills in a destination's header without the effect of held changes.
func (r *retry) header(d *State, out *store.Header) {
	d.header(out)
	if x := r.deltas[d]; x != nil {
		out.Count -= x.count
		out.Bytes -= x.bytes
	}
	if d.Queue == nil {
		out.Head = r.logHead(d)
		return
	}
	out.Head, _ = r.bandHead(d, 0)
	for i := range out.Bands {
		b := &out.Bands[i]
		b.Head, _ = r.bandHead(d, b.Reserved.Band())
	}
}

// bandHead returns a lower bound of the sequences that the store has in one band of a queue.
// Messages whose deletion is held count as present, and deleting reports whether there are any.
func (r *retry) bandHead(d *State, band int) (head store.Seq, deleting bool) {
	head = store.Seq(min(d.Queue.OldestStored(band), d.bandEnd(band)))
	if x := r.deltas[d]; x != nil && x.firstDelete[band] > 0 {
		return min(head, store.Seq(x.firstDelete[band])), true
	}
	return head, false
}

// queueHead returns a lower bound of the positions that the store has of a queue, in any band, and
// whether it has any message. For a durable subscription, these are sequences of the topic logs.
func (r *retry) queueHead(d *State) (head store.Seq, nonEmpty bool) {
	q := d.Queue
	if q.Bands() == 1 {
		head, nonEmpty = r.bandHead(d, 0)
		return head, nonEmpty || d.count > 0
	}
	head, nonEmpty = store.Seq(q.NextPosition()), d.count > 0
	for b := range q.Bands() {
		first, deleting := r.bandHead(d, b)
		nonEmpty = nonEmpty || deleting
		if uint64(first) < min(d.bandEnd(b), q.NextSeq(b)) {
			head = min(head, first.Position())
		}
	}
	return head, nonEmpty
}

// refused takes back a batch that the store had no space for.
func (j *Journal) refused(b batch, err error) {
	later := j.next
	j.next = batch{}
	j.next.join(b)
	j.retainLogs(&j.next)
	j.reconcile(later.groups)
	j.next.join(later)
	if j.omitKept() {
		j.Hurry()
		return // the rest may fit without the copies of consumed messages
	}
	r := &j.retry
	if r.delay == 0 {
		j.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.StoreFull,
			Text: "the store is full, so sends wait unconfirmed; consumers keep running and free" +
				" space: " + err.Error()})
	}
	r.delay = min(max(MinRetryDelay, 2*r.delay), MaxRetryDelay)
	if !r.timer {
		r.timer = true
		j.rt.After(r.delay, func() { r.timer, r.due = false, true })
	}
	j.holdPuts()
	j.host.BatchRefused()
}

// accepted updates the retry state after a successful batch.
func (j *Journal) accepted() {
	j.kept.refused = false
	switch {
	case j.retry.delay == 0:
	case j.held.empty():
		j.retry.delay = 0
		j.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.StoreFull,
			Text: "the store has space again, and the waiting messages are being written"})
	case j.drained == nil && !j.DiskFullWith(0):
		j.retry.due = true
	}
}

// mergeHeld decides what the next batch contains while groups are held: everything if a retry is
// due, else only the changes that need no space.
func (j *Journal) mergeHeld() {
	r := &j.retry
	switch {
	case j.held.empty():
	case r.due && !r.stopped:
		byID := func(x, y *State) int { return cmp.Compare(x.ID, y.ID) }
		for _, d := range slices.SortedFunc(maps.Keys(r.deltas), byID) {
			if !d.Gone {
				j.Touch(d)
			}
		}
		clear(r.deltas)
		clear(r.byDest)
		j.compactHeld()
		later := j.next
		j.next = batch{}
		j.next.join(j.held)
		j.next.join(later)
		j.held, r.emptied = batch{}, nil
	default:
		j.holdPuts()
	}
	r.due = false
}

// reconcile handles changes that were made to entries while their puts were in flight, now that the
// puts have been refused. A delete cancels the put, and any other change joins the put's group.
func (j *Journal) reconcile(groups []*Group) {
	for _, g := range groups {
		for _, o := range g.ops {
			if o.entry == nil || o.Puts() {
				continue
			}
			put := unwrittenPut(o.entry)
			switch {
			case put == nil: // the entry is durable
				continue
			case o.Kind != store.DeleteMessage:
				j.update(o.dest, o.entry, &o.Op, o.size)
			case g.needsSpace():
				j.cancelPut(put, g)
			default:
				j.cancelPut(put, nil)
			}
			j.cancel(o)
		}
	}
}

// holdPuts moves the groups that need space, and their waiters, from the next batch to the held
// one.
func (j *Journal) holdPuts() {
	b := j.next
	j.next = j.newBatch()
	j.next.meta, j.next.drops, j.next.lazy = b.meta, b.drops, b.lazy
	for _, g := range b.groups {
		if !g.needsSpace() {
			j.next.add(g, collecting)
			continue
		}
		j.held.add(g, held)
		if g.puts == 0 {
			j.retry.emptied = append(j.retry.emptied, g)
		}
		for _, o := range g.ops {
			if o.cancelled {
				continue
			}
			j.retry.count(o, 1)
			if o.entry != nil && o.entry.MayGoUnwritten && o.Puts() {
				o.dest.Queue.WriteHeld(o.entry)
				j.rt.RequestIteration() // this may run after the iteration's dispatch
			}
		}
	}
	for _, w := range b.waits {
		switch {
		case w.all, j.retry.holdsAny(w.dests):
			j.held.waits = append(j.held.waits, w)
		case w.group != nil && w.group.stage == held:
			w.group.waits = append(w.group.waits, w.f)
		default:
			j.next.waits = append(j.next.waits, w)
		}
	}
	for o := range j.next.changes() {
		if o.Kind == store.DropDestination {
			j.cancelHeld(o.Dest)
		}
	}
	j.releaseEmptied()
}

// releaseEmptied moves held groups that no longer need space to the next batch.
func (j *Journal) releaseEmptied() {
	r := &j.retry
	r.emptied = slices.DeleteFunc(r.emptied, func(g *Group) bool {
		if g.needsSpace() {
			return false
		}
		for _, o := range g.ops {
			if o.cancelled {
				continue
			}
			r.count(o, -1)
			if o.dest != nil && !o.dest.Gone {
				j.Touch(o.dest)
			}
		}
		j.held.logPuts -= g.logPuts
		g.pinned = true
		r.released++
		j.next.add(g, collecting)
		j.next.takeWaits(g)
		return true
	})
	if 2*r.released >= len(j.held.groups) {
		j.compactHeld()
	}
	if len(j.held.groups) == 0 { // everything will be durable with the next batch
		j.next.waits = append(j.next.waits, j.held.waits...)
		j.held.waits = nil
		clear(r.deltas)
		clear(r.byDest)
	}
}

func (j *Journal) compactHeld() {
	if j.retry.released > 0 {
		j.held.groups = slices.DeleteFunc(j.held.groups, func(g *Group) bool { return g.stage != held })
		j.retry.released = 0
	}
}

// cancelHeld cancels the held changes of a destination that is being deleted.
func (j *Journal) cancelHeld(id store.DestID) {
	for o := range j.held.changes() {
		if o.Dest == id && o.group.stage == held {
			j.cancel(o)
		}
	}
	maps.DeleteFunc(j.retry.deltas, func(d *State, _ *delta) bool { return d.ID == id })
}
