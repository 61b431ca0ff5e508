package queue

import (
	"cmp"
	"slices"
	"time"
)

// rereadInterval is how often damaged ranges are read again.
const rereadInterval = 30 * time.Second

// damage tracks pending entries whose records cannot be read. They are not in the paged-out ranges,
// so cursors skip them, but they still count in pagedOutCount. Their exact number is known only
// when no paged-out range is left.
type damage struct {
	ranges    seqRanges
	reported  seqRanges // ranges already reported to the host
	rereading bool      // a reread is scheduled or in progress
	at        uint64
	tried     seqRanges // ranges being reread; cursors may have passed them
}

// Damage summarises the entries that cannot be read.
type Damage struct {
	Count    int64 // their number, or an upper bound
	Exact    bool  // Count is exact
	From, To uint64
	Ranges   int // number of separate ranges between From and To
}

// MarkUnreadable moves the paged-out entries with from <= seq < to into the damaged ranges, so that
// no cursor waits for them. It reports whether any of the damage is new.
func (q *Queue) MarkUnreadable(from, to uint64) (isNew bool) {
	for _, g := range q.pagedOut.covered(from, to) {
		q.damage.ranges = q.damage.ranges.add(g.from, g.to)
		if old, ok := q.damage.reported.next(g.from); !ok || old.from > g.from || old.to < g.to {
			q.damage.reported = q.damage.reported.add(g.from, g.to)
			isNew = true
		}
	}
	q.pagedOut = q.pagedOut.cut(from, to)
	q.damage.tried = q.damage.tried.cut(from, to)
	q.clearEmptyDamage()
	if len(q.damage.ranges) > 0 && !q.damage.rereading {
		q.damage.rereading = true
		q.env.After(rereadInterval, q.rereadDamage)
	}
	return isNew
}

// clearEmptyDamage forgets the damaged ranges if the counts show that they contain no entry.
func (q *Queue) clearEmptyDamage() {
	if len(q.pagedOut) == 0 && q.pagedOutCount <= 0 {
		q.damage.ranges, q.damage.reported = nil, nil
	}
}

// ExpectsStored reports whether TakeMissing would find stored entries missing if the range from <=
// sequence < to had none.
func (q *Queue) ExpectsStored(from, to uint64) bool {
	return q.pagedOutCount > q.spilledCount && len(q.damage.ranges) == 0 &&
		len(slices.Clone(q.pagedOut).cut(from, to)) == 0
}

// TakeMissing returns how many counted entries turned out not to exist in the store and in the temp
// store, and corrects the counts. It returns zeros until every range has been read.
func (q *Queue) TakeMissing() (stored, spilled int64) {
	if len(q.pagedOut) == 0 && len(q.damage.ranges) == 0 && q.pagedOutCount != 0 {
		stored, spilled = q.pagedOutCount-q.spilledCount, q.spilledCount
		q.pagedOutCount, q.spilledCount = 0, 0
	}
	return stored, spilled
}

// rereadDamage starts reading the damaged ranges again, one at a time.
func (q *Queue) rereadDamage() {
	q.damage.at = cmp.Or(q.damage.at, 1)
	q.rereadNext()
}

func (q *Queue) rereadNext() {
	if q.damage.at == 0 || q.reading {
		return
	}
	for len(q.damage.tried) > 0 {
		g := q.damage.tried[0]
		if left := q.pagedOut.covered(g.from, g.to); len(left) > 0 {
			q.RequestPage(left[0].from)
			return
		}
		q.damage.tried = q.damage.tried[1:]
	}
	g, ok := q.damage.ranges.next(q.damage.at)
	if !ok {
		q.damage.at, q.damage.rereading = 0, len(q.damage.ranges) > 0
		if q.damage.rereading {
			q.env.After(rereadInterval, q.rereadDamage)
		}
		return
	}
	q.damage.at = g.to
	q.damage.ranges = q.damage.ranges.cut(g.from, g.to)
	q.damage.tried = q.damage.tried.add(g.from, g.to)
	q.pagedOut = q.pagedOut.add(g.from, g.to)
	q.RequestPage(g.from)
}

// retryIfRecovered offers an entry that has become readable to the cursors that skipped it.
func (q *Queue) retryIfRecovered(e *Entry) {
	if !q.damage.tried.has(e.Seq) {
		return
	}
	for _, c := range q.cursors {
		if c.hasSeen(location{main, e.key}) {
			c.addRetry(location{main, e.key})
		}
	}
}

// Damage returns a summary of the entries that cannot be read.
func (q *Queue) Damage() (d Damage) {
	width := uint64(0)
	for _, r := range q.damage.ranges {
		width += r.to - r.from
	}
	if d.Ranges = len(q.damage.ranges); d.Ranges == 0 {
		return d
	}
	d.From, d.To = q.damage.ranges[0].from, q.damage.ranges[d.Ranges-1].to
	d.Count, d.Exact = q.pagedOutCount, len(q.pagedOut) == 0
	if !d.Exact {
		d.Count = int64(min(width, uint64(d.Count)))
	}
	return d
}

// DropDamage removes the unreadable entries and calls drop for each damaged range. It returns their
// numbers in the store and in the temp store. While paged-out ranges remain, the total is a lower
// bound.
func (q *Queue) DropDamage(drop func(from, to uint64)) (stored, spilled int64) {
	d := q.Damage()
	n := d.Count
	if !d.Exact {
		n = q.pagedOutCount
		for _, g := range q.pagedOut {
			n -= int64(min(g.to-g.from, uint64(q.pagedOutCount)))
		}
		n = max(0, n)
	}
	for _, r := range q.damage.ranges {
		drop(r.from, r.to)
	}
	// The split between the two stores is unknown while other entries are paged out. Attribute as many
	// as possible to the store.
	stored = min(n, q.pagedOutCount-q.spilledCount)
	spilled = n - stored
	q.pagedOutCount -= n
	q.spilledCount -= spilled
	q.damage.ranges, q.damage.reported = nil, nil
	q.wake()
	return stored, spilled
}
