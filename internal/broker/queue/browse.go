package queue

// following returns the first entry in memory, pending or held, with a sequence of at least seq.
func (q *Queue) following(seq uint64) *Entry {
	first := q.lists[main].next(seq)
	for _, l := range []*entryList{&q.heldStored, &q.heldUnstored} {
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
	queue    *Queue
	from, to uint64 // the sequences still to visit
}

// Browse returns a browser at the start of the queue.
func (q *Queue) Browse() *Browser { return &Browser{q, 0, q.next} }

// Next returns the next entry in memory, or the paged-out range that precedes it. At the end all
// results are zero.
func (v *Browser) Next() (e *Entry, from, to uint64) {
	e = v.queue.following(v.from)
	if e != nil && e.Seq >= v.to {
		e = nil
	}
	if from, to := v.NextStored(); to > 0 && (e == nil || from < e.Seq) {
		return nil, from, to
	}
	if e == nil {
		return nil, 0, 0
	}
	v.from = e.Seq + 1
	return e, 0, 0
}

// NextStored returns the next paged-out range, or zeros if there is none.
func (v *Browser) NextStored() (from, to uint64) {
	if g, ok := v.queue.pagedOut.next(v.from); ok && g.from < v.to {
		return g.from, min(g.to, v.to)
	}
	return 0, 0
}

// Advance records that the caller has read the stored entries below complete.
func (v *Browser) Advance(complete uint64) { v.from = max(v.from, complete) }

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
	if e := q.following(seq); e != nil && e.Seq == seq {
		return e
	}
	return nil
}

// IsPagedOut reports whether seq may belong to a paged-out entry.
func (q *Queue) IsPagedOut(seq uint64) bool {
	_, taken := q.taken[seq]
	return !taken && q.pagedOut.has(seq)
}
