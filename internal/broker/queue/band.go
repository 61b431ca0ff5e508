package queue

import (
	"hopwire/internal/domain/message"
)

// band has the entries in memory whose sequences are in one band (see message.Bands).
type band struct {
	lists        [listCount]entryList // pending entries
	heldStored   entryList            // stored entries that are held or returned, by sequence
	heldUnstored entryList            // the same for entries that are not stored
	next         uint64               // the next sequence to assign
}

// positions has a cursor's position in each list of a band.
type positions [listCount]uint64

// lastBand is the band of the lowest priority.
const lastBand = message.Bands - 1

// Bands returns the number of bands: 1, or message.Bands once the queue has used priorities.
func (q *Queue) Bands() int {
	if q.byPriority == nil {
		return 1
	}
	return message.Bands
}

func (q *Queue) band(b int) *band {
	if b == 0 {
		return &q.plain
	}
	return &q.byPriority[b-1]
}

// bandOf is message.BandOf, limited to the bands that the queue has.
func (q *Queue) bandOf(seq uint64) int {
	if q.byPriority == nil {
		return 0
	}
	return message.BandOf(seq)
}

func (q *Queue) bandAt(seq uint64) *band { return q.band(q.bandOf(seq)) }

// listAt returns the pending list that a location is in.
func (q *Queue) listAt(p location) *entryList { return &q.bandAt(p.key).lists[p.list] }

// addPriorityBands creates the bands for priorities when they are first needed.
func (q *Queue) addPriorityBands() {
	if q.byPriority != nil {
		return
	}
	q.byPriority = new([lastBand]band)
	for b := 1; b <= lastBand; b++ {
		q.band(b).next = message.BandStart(b) + q.first
	}
	for _, c := range q.cursors {
		c.addPriorityBands()
	}
}

func (c *Cursor) addPriorityBands() {
	c.byPriority = new([lastBand]positions)
	for b := 1; b <= lastBand; b++ {
		*c.pos(b) = positions{message.BandStart(b), message.BandStart(b)}
	}
}

// bandFor returns the band of a new entry.
//
// If priorities were switched off while the queue had a backlog in their bands, new entries go
// behind that backlog, into the last band, until the queue is empty. In band 0 they would overtake
// it.
func (q *Queue) bandFor(m *message.Message) int {
	if q.prioritized {
		q.addPriorityBands()
		return message.PriorityBand(m.Priority)
	}
	if q.draining = q.draining && q.Len()+q.withheld.count > 0; q.draining {
		return lastBand
	}
	return 0
}

// pagedOutIn is seqRanges.next for the paged-out ranges of one band.
func (q *Queue) pagedOutIn(b int, seq uint64) (seqRange, bool) {
	g, ok := q.pagedOut.next(max(seq, message.BandStart(b)))
	return g, ok && q.bandOf(g.from) == b
}

// hasPending reports whether a band may have pending entries, in memory or not.
func (q *Queue) hasPending(b int) bool {
	if l := &q.band(b).lists; l[returned].live+l[main].live > 0 {
		return true
	}
	if len(q.pagedOut) == 0 {
		return false
	}
	_, ok := q.pagedOutIn(b, 0)
	return ok
}

// firstPending returns the first band below limit that has pending entries, or limit.
func (q *Queue) firstPending(limit int) int {
	b := 0
	for b < limit && !q.hasPending(b) {
		b++
	}
	return b
}

// hasUnseen reports whether the bands from <= b < to have pending entries that the cursor has not
// reached.
func (c *Cursor) hasUnseen(from, to int) bool {
	q := c.queue
	for b := from; b < to; b++ {
		for l := range int8(listCount) {
			if list := &q.band(b).lists[l]; list.live > 0 && list.next(c.position(b, l)) != nil {
				return true
			}
		}
		if _, ok := q.pagedOutIn(b, c.position(b, main)); ok {
			return true
		}
	}
	return false
}

// each calls f for the entries of one list of every band, from a key on, until f returns false.
func (q *Queue) each(list int8, from uint64, f func(*Entry) bool) {
	for b := q.bandOf(from); b < q.Bands(); b++ {
		if !q.band(b).lists[list].each(from, f) {
			return
		}
	}
}

// pendingIn returns the number of entries in one list of every band.
func (q *Queue) pendingIn(list int8) (n int) {
	for b := range q.Bands() {
		n += q.band(b).lists[list].live
	}
	return n
}

// eachBandOf splits entries, given in sequence order, by band.
func (q *Queue) eachBandOf(entries []*Entry, f func(b int, entries []*Entry)) {
	for len(entries) > 0 {
		b, n := q.bandOf(entries[0].Seq), len(entries)
		for q.bandOf(entries[n-1].Seq) != b {
			n--
		}
		f(b, entries[:n])
		entries = entries[n:]
	}
}
