package queue

import (
	"slices"

	"hopwire/internal/domain/message"
)

// Cover is a set of sequences of one band: those below a bound, except for some gaps. The broker
// stores one that has every entry that a client may have received. A queue that is consumed in
// order needs no gaps. A Cover is never modified, so it can be copied.
type Cover struct {
	below uint64
	gaps  seqRanges
}

// NewCover returns the sequences below a bound, without those in the gaps.
func NewCover(below uint64, gaps ...Range) Cover {
	c := Cover{below: below}
	for _, g := range gaps {
		if to := min(g.To, below); g.From < to {
			c.gaps = c.gaps.add(g.From, to)
		}
	}
	return c
}

// Below returns the bound. It is 0 for an empty cover.
func (c Cover) Below() uint64 { return c.below }

// HasGaps reports whether a sequence below the bound is left out.
func (c Cover) HasGaps() bool { return len(c.gaps) > 0 }

// Gaps returns the gaps in ascending order.
func (c Cover) Gaps() []Range {
	gaps := make([]Range, len(c.gaps))
	for i, g := range c.gaps {
		gaps[i] = Range{g.from, g.to}
	}
	return gaps
}

// Has reports whether a sequence of the band is in the cover.
func (c Cover) Has(seq uint64) bool {
	return seq < c.below && (len(c.gaps) == 0 || !c.gaps.has(seq))
}

// Equal reports whether two covers have the same bound and gaps.
func (c Cover) Equal(other Cover) bool {
	return c.below == other.below && slices.Equal(c.gaps, other.gaps)
}

func (c Cover) ranges() seqRanges {
	if c.below == 0 {
		return nil
	}
	return seqRanges{{message.BandStart(message.BandOf(c.below)), c.below}}.without(c.gaps)
}

// Widen returns a cover with a further range. The sequences up to that range become a gap if the
// queue has an entry among them.
func (q *Queue) Widen(c Cover, r Range) Cover {
	if i, j := c.gaps.span(r.From, r.To); i < j {
		c.gaps = slices.Clone(c.gaps).cut(r.From, r.To)
	}
	c.gaps = slices.Clip(c.gaps) // copies of c share the array
	return q.extend(c, seqRange{r.From, r.To})
}

// extend raises a cover's bound to the end of a range. It may append to the cover's gaps.
func (q *Queue) extend(c Cover, r seqRange) Cover {
	skipped := seqRange{max(c.below, message.BandStart(message.BandOf(r.from))), r.from}
	if q.hasEntryIn(skipped) {
		c.gaps = append(c.gaps, skipped)
	}
	c.below = max(c.below, r.to)
	return c
}

// DeliveredCover returns a cover of exactly those entries of a band that are in earlier, or that a
// client has or may have seen in this run. It takes time for each held entry.
func (q *Queue) DeliveredCover(band int, earlier Cover) Cover {
	all := q.deliveredRuns(band)
	for _, r := range earlier.ranges() {
		if q.hasEntryIn(r) {
			all = all.add(r.from, r.to)
		}
	}
	var c Cover
	for _, r := range all {
		c = q.extend(c, r)
	}
	return c
}

// deliveredRuns returns ranges that have all delivered entries of a band, and no other entry.
func (q *Queue) deliveredRuns(band int) (runs seqRanges) {
	var limit uint64 // the latest run can grow up to here
	q.band(band).heldStored.each(0, func(e *Entry) bool {
		switch {
		case !e.delivered:
			limit = 0
		case e.Seq < limit:
			runs[len(runs)-1].to = e.Seq + 1
		default:
			runs = append(runs, seqRange{e.Seq, e.Seq + 1})
			limit = q.nextUnheld(e.Seq)
		}
		return true
	})
	return runs
}

// Uncovers reports whether the queue has an entry that is in the cover old and not in now.
func (q *Queue) Uncovers(old, now Cover) bool {
	return slices.ContainsFunc(old.ranges().without(now.ranges()), q.hasEntryIn)
}

// hasEntryIn reports whether a range of one band may have a stored entry.
func (q *Queue) hasEntryIn(r seqRange) bool {
	if r.from >= r.to {
		return false
	}
	held := q.bandAt(r.from).heldStored.next(r.from)
	return (held != nil && held.Seq < r.to) || q.nextUnheld(r.from) < r.to
}

// nextUnheld returns the first sequence from seq on that may have an entry outside the held lists.
// It returns noKey, or a sequence of a later band, if there is none.
func (q *Queue) nextUnheld(seq uint64) uint64 {
	next := q.nextUnpaged(seq)
	if g, ok := q.pagedOut.next(seq); ok {
		next = min(next, g.from)
	}
	return next
}

// nextUnpaged is nextUnheld without the paged-out ranges.
func (q *Queue) nextUnpaged(seq uint64) uint64 {
	next := noKey
	if e := q.bandAt(seq).lists[main].next(seq); e != nil {
		next = e.Seq
	}
	for _, ranges := range [...]seqRanges{q.withheld.seqs, q.damage.ranges} {
		if g, ok := ranges.next(seq); ok {
			next = min(next, g.from)
		}
	}
	return next
}

// Prefetcher is a Subscriber that knows how many more entries it would take now.
type Prefetcher interface {
	FreeSlots() int
}

// ClientCapacity returns how many entries from e on the ready clients would take now, or limit if
// that is less. It leaves out those that have refused e, as one with a selector may have.
func (q *Queue) ClientCapacity(e *Entry, limit int) (n int) {
	for _, c := range q.ready {
		hasRefused := c.hasSeen(location{e.list, e.Seq}) && len(c.retries) == 0
		if p, ok := c.Sub.(Prefetcher); ok && !c.Network && !hasRefused {
			n += min(p.FreeSlots(), limit-n)
		}
		if n == limit {
			break
		}
	}
	return n
}

// After estimates the sequence that follows the next n pending entries from seq on. It takes the
// sequences of entries that are not in memory, or have yet to arrive, as consecutive.
func (q *Queue) After(seq uint64, n int) uint64 {
	pagedOut := noKey
	if g, ok := q.pagedOut.next(seq); ok && message.BandOf(g.from) == message.BandOf(seq) {
		pagedOut = g.from
	}
	in := q.bandAt(seq)
	for l := range in.lists {
		list := &in.lists[l]
		first, end := list.find(seq), len(list.items)
		if l == main {
			end = list.find(pagedOut)
		}
		if count := min(n, end-first); count > 0 {
			seq = list.items[first+count-1].key + 1
			n -= count
		}
	}
	if n > 0 && pagedOut != noKey {
		seq = max(seq, pagedOut)
	}
	return seq + uint64(n)
}
