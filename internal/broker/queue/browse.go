package queue

import "hopwire/internal/domain/message"

// following returns the first entry in memory, pending or held, with a sequence of at least seq.
func (q *Queue) following(seq uint64) *Entry {
	for b := q.bandOf(seq); b < q.Bands(); b++ {
		if e := q.band(b).following(seq); e != nil {
			return e
		}
	}
	return nil
}

func (b *band) following(seq uint64) *Entry {
	first := b.lists[main].next(seq)
	for _, l := range []*entryList{&b.heldStored, &b.heldUnstored} {
		if e := l.next(seq); e != nil && (first == nil || e.Seq < first.Seq) {
			first = e
		}
	}
	return first
}

// Browser iterates over a queue in sequence order. It yields entries in memory one by one, and
// paged-out entries as ranges for the caller to read. It sees the entries that were added before it
// started and still exist when it reaches them.
type Browser struct {
	queue *Queue
	from  uint64 // the next sequence to visit
	ends  Ends   // where each band ended when the browser started

	lookup message.Lookup // see Select
}

// Ends has a sequence for each band, before which that band ends. It is 0 for a band that the queue
// lacks.
type Ends [message.Bands]uint64

// Ends returns the sequences that the next entries will get.
func (q *Queue) Ends() (ends Ends) {
	for b := range q.Bands() {
		ends[b] = q.band(b).next
	}
	return ends
}

// Browse returns a browser at the start of the queue.
func (q *Queue) Browse() *Browser { return &Browser{queue: q, ends: q.Ends()} }

// EndAt leaves out the entries that were added since the queue had those Ends.
func (v *Browser) EndAt(ends Ends) {
	for b := range v.ends {
		v.ends[b] = min(v.ends[b], ends[b])
	}
}

// Between leaves out the entries before the sequence first, and after the sequence last.
func (v *Browser) Between(first, last uint64) {
	v.from = first
	for b := range v.ends {
		if v.ends[b] > last {
			v.ends[b] = last + 1
		}
	}
}

// Next returns the next entry in memory, or the paged-out range that precedes it. At the end all
// results are zero.
func (v *Browser) Next() (e *Entry, from, to uint64) {
	q := v.queue
	for b := q.bandOf(v.from); b < q.Bands() && e == nil; b++ {
		if e = q.band(b).following(v.from); e != nil && e.Seq >= v.ends[b] {
			e = nil
		}
	}
	if from, to := v.NextStored(); to > 0 && (e == nil || from < e.Seq) {
		return nil, from, v.endOfRead(from, to)
	}
	if e == nil {
		return nil, 0, 0
	}
	if v.lookup != nil && !e.held && e.list == main {
		q.extendIndexes(e)
	}
	v.from = e.Seq + 1
	return e, 0, 0
}

// NextStored returns the next paged-out range, or zeros if there is none.
func (v *Browser) NextStored() (from, to uint64) {
	q := v.queue
	for b := q.bandOf(v.from); b < q.Bands(); b++ {
		if g, ok := q.pagedOutIn(b, v.from); ok && g.from < v.ends[b] {
			return g.from, min(g.to, v.ends[b])
		}
	}
	return 0, 0
}

// Advance records that the caller has read the stored entries below complete.
func (v *Browser) Advance(complete uint64) { v.from = max(v.from, complete) }

// Rewind makes the browser continue with the entry of that sequence, which it has passed.
func (v *Browser) Rewind(seq uint64) { v.from = seq }

// Walk calls f for at most n entries in memory, pending or held, in sequence order starting at
// from. It returns the sequence at which to continue, or 0 at the end.
func (q *Queue) Walk(from uint64, n int, f func(*Entry)) (next uint64) {
	for ; n > 0; n-- {
		e := q.following(from)
		if e == nil {
			return 0
		}
		from = e.Seq + 1
		f(e)
	}
	return from
}

// InMemory returns the pending or held entry with the given sequence, or nil if it is not in
// memory.
func (q *Queue) InMemory(seq uint64) *Entry {
	if e := q.bandAt(seq).following(seq); e != nil && e.Seq == seq {
		return e
	}
	return nil
}

// IsPagedOut reports whether seq may belong to a paged-out entry.
func (q *Queue) IsPagedOut(seq uint64) bool {
	_, taken := q.taken[seq]
	return !taken && q.pagedOut.has(seq)
}

// MayHaveIn reports whether there may be a pending or held entry with from <= sequence < to.
func (q *Queue) MayHaveIn(from, to uint64) bool {
	if g, ok := q.pagedOut.next(from); ok && g.from < to {
		return true
	}
	e := q.bandAt(from).following(from)
	return e != nil && e.Seq < to
}
