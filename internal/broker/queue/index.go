package queue

import (
	"fmt"
	"math"
	"slices"

	"hopwire/internal/domain/message"
)

// Selective is a Subscriber with selectors.
type Selective interface {
	// Lookup describes the entries that it may take. It must refuse all others, and call
	// Cursor.Rescan when the result gets wider.
	Lookup() message.Lookup
}

const (
	// maxIndexes is how many fields of one queue have an index. A further field replaces the one that
	// was searched longest ago.
	maxIndexes = 4
	// IndexBytesPerEntry is the memory that is charged for an entry in an index. A map takes 20 to 40
	// bytes for it, depending on when it last grew.
	IndexBytesPerEntry = 48
	// An index is dropped when the queue has shrunk to 1/indexShrink of the entries that it has memory
	// for, because a map does not return memory.
	indexShrink = 8
)

// index finds the entries of the main lists by the value of one field.
//
// Invariant: it has every pending entry below indexedBelow that has a key, in memory or not. It may
// also have sequences without an entry, such as that of a record which turned out to be unreadable.
type index struct {
	field        string
	indexedBelow [message.Bands]uint64
	unique       map[message.Key]uint64 // by bandKey: the only sequence with that key
	repeated     map[message.Key]seqSet // the keys that are not in unique
	size         int64                  // number of sequences
	charged      int64                  // number of sequences whose memory is charged
	firstExpiry  int64                  // the earliest expiration of any entry so far
}

func newIndex(field string, charged int64) *index {
	x := &index{field: field, charged: charged, firstExpiry: math.MaxInt64,
		unique: map[message.Key]uint64{}, repeated: map[message.Key]seqSet{}}
	for b := range x.indexedBelow {
		x.indexedBelow[b] = message.BandStart(b)
	}
	return x
}

// bandKey gives each band its own keys, so that new entries go to the end of their seqSet.
func bandKey(k message.Key, band int) message.Key { return k + message.Key(band) }

func (x *index) keyOf(e *Entry) (k message.Key, ok bool) {
	k, ok = message.KeyOf(message.View{Message: e.Message}.Field(x.field))
	return bandKey(k, message.BandOf(e.Seq)), ok
}

// next returns the lowest sequence from seq on that has a key, or noKey.
func (x *index) next(k message.Key, seq uint64) uint64 {
	if only, ok := x.unique[k]; ok && only >= seq {
		return only
	}
	return x.repeated[k].next(seq)
}

func (x *index) add(e *Entry) {
	if at := e.Message.Expiration; at != 0 {
		x.firstExpiry = min(x.firstExpiry, at)
	}
	k, ok := x.keyOf(e)
	if !ok || x.next(k, e.Seq) == e.Seq {
		return
	}
	x.size++
	if set := x.repeated[k]; set != nil {
		x.repeated[k] = set.add(e.Seq)
	} else if other, ok := x.unique[k]; ok {
		delete(x.unique, k)
		x.repeated[k] = seqSet{{min(other, e.Seq), max(other, e.Seq)}}
	} else {
		x.unique[k] = e.Seq
	}
}

func (x *index) remove(e *Entry) {
	k, ok := x.keyOf(e)
	if !ok || x.next(k, e.Seq) != e.Seq {
		return
	}
	x.size--
	if set := x.repeated[k]; set == nil {
		delete(x.unique, k)
	} else if set = set.remove(e.Seq); len(set) == 0 {
		delete(x.repeated, k)
	} else {
		x.repeated[k] = set
	}
}

// nextCandidate returns the lowest sequence of a band, from seq on, that has one of some keys or is
// not indexed yet.
func (x *index) nextCandidate(keys []message.Key, band int, seq uint64) uint64 {
	next := x.indexedBelow[band]
	if seq >= next {
		return seq
	}
	for _, k := range keys {
		next = min(next, x.next(bandKey(k, band), seq))
	}
	return next
}

func (q *Queue) indexOf(field string) *index {
	for _, x := range q.indexes {
		if x.field == field {
			return x
		}
	}
	return nil
}

// beginSearch is called when a cursor is about to see all pending entries. It creates the indexes
// that its selectors can use. They are empty, and the dispatch passes fill them.
func (q *Queue) beginSearch(c *Cursor) {
	if q.expiresOnlyInDispatch { // skipping would keep the expired entries for ever
		wall := q.env.Wall()
		q.dropIndexesIf(func(x *index) bool { return x.firstExpiry <= wall })
	}
	if c.selective == nil || q.Pending() < q.host.MinIndexed() {
		return
	}
	var fields []string
	for _, alternative := range c.selective.Lookup() {
		for _, equality := range alternative {
			if len(fields) < maxIndexes && !slices.Contains(fields, equality.Field) {
				fields = append(fields, equality.Field)
			}
		}
	}
	for _, field := range fields {
		q.useIndex(field)
	}
	if len(q.indexes) > maxIndexes {
		unused := slices.Clone(q.indexes[maxIndexes:])
		q.dropIndexesIf(func(x *index) bool { return slices.Contains(unused, x) })
	}
}

// useIndex makes the index of a field the first one. It creates the index if there is room.
func (q *Queue) useIndex(field string) {
	x := q.indexOf(field)
	if x != nil {
		q.indexes = slices.DeleteFunc(q.indexes, func(other *index) bool { return other == x })
	} else if q.host.ChargeIndex(q.Pending() * IndexBytesPerEntry) {
		x = newIndex(field, q.Pending())
	} else {
		return
	}
	q.indexes = slices.Insert(q.indexes, 0, x)
}

// DropIndexes frees the memory of the queue's indexes. Its selectors then scan.
func (q *Queue) DropIndexes() { q.dropIndexesIf(func(*index) bool { return true }) }

func (q *Queue) dropIndexesIf(drop func(*index) bool) {
	q.indexes = slices.DeleteFunc(q.indexes, func(x *index) bool {
		if !drop(x) {
			return false
		}
		q.host.ChargeIndex(-x.charged * IndexBytesPerEntry)
		return true
	})
}

// dropOversizedIndexes drops the indexes that were made for a much deeper queue.
func (q *Queue) dropOversizedIndexes() {
	pending := q.Pending()
	q.dropIndexesIf(func(x *index) bool { return pending*indexShrink <= x.charged })
}

// IndexBytes returns the memory that is charged for the queue's indexes.
func (q *Queue) IndexBytes() (bytes int64) {
	for _, x := range q.indexes {
		bytes += x.charged * IndexBytesPerEntry
	}
	return bytes
}

// indexPlaced is called for an entry that has become pending in a main list, except by paging.
func (q *Queue) indexPlaced(e *Entry) {
	for _, x := range q.indexes {
		if e.Seq < x.indexedBelow[message.BandOf(e.Seq)] {
			x.add(e)
		}
	}
	q.extendIndexes(e)
}

// extendIndexes adds an entry of a main list to each index that ends directly before it.
func (q *Queue) extendIndexes(e *Entry) {
	grown := false
	for _, x := range q.indexes {
		below := &x.indexedBelow[message.BandOf(e.Seq)]
		if e.Seq == *below || (e.Seq > *below && q.nextUnheld(*below) == e.Seq) {
			x.add(e)
			*below = e.Seq + 1
		}
		grown = grown || x.size > x.charged
	}
	if grown {
		q.dropIndexesIf(func(x *index) bool { return !q.chargeGrowth(x) })
	}
}

// chargeGrowth charges the entries that an index has gained, and reports whether there is memory
// for them.
func (q *Queue) chargeGrowth(x *index) bool {
	more := max(0, x.size-x.charged)
	if more > 0 && !q.host.ChargeIndex(more*IndexBytesPerEntry) {
		return false
	}
	x.charged += more
	return true
}

// unindex is called for an entry of a main list that is no longer pending.
func (q *Queue) unindex(e *Entry) {
	for _, x := range q.indexes {
		if e.Seq < x.indexedBelow[message.BandOf(e.Seq)] {
			x.remove(e)
		}
	}
	q.dropOversizedIndexes()
}

// lookup returns the description of the entries that the cursor may not skip, or nil for all.
func (c *Cursor) lookup() message.Lookup {
	losesGroupByRefusal := c.Network && c.groups > 0 // see releaseRefusedGroup
	if c.selective == nil || losesGroupByRefusal {
		return nil
	}
	return c.selective.Lookup()
}

// nextCandidate returns a sequence, from seq on, below which the cursor would refuse every entry of
// a band's main list.
func (c *Cursor) nextCandidate(band int, seq uint64) uint64 {
	lookup := c.lookup()
	if len(lookup) == 0 {
		return seq
	}
	next := noKey
	for _, alternative := range lookup {
		at := seq
		for _, equality := range alternative {
			if x := c.queue.indexOf(equality.Field); x != nil {
				at = x.nextCandidate(equality.Keys, band, at)
			}
		}
		if at == seq {
			return seq
		}
		next = min(next, at)
	}
	return next
}

// nextPassCandidate is nextCandidate for all cursors of the pass. They skip only together, so that
// they compete for each entry exactly as they would without an index.
func (q *Queue) nextPassCandidate(seq uint64) uint64 {
	band, next := q.pass.band, noKey
	for _, c := range q.ready {
		if !c.inPass {
			continue
		}
		next = min(next, c.nextCandidate(band, max(seq, c.pos(band)[main])))
		if next == seq {
			break
		}
	}
	if next == noKey {
		return seq
	}
	return next
}

// skipRefused moves the pass over the entries that the indexes rule out.
func (q *Queue) skipRefused(budget *Budget) {
	// A trace names the consumers that refuse a message. Those that search a backlog are left out.
	isRecent := q.band(q.pass.band).next-q.pass.at <= PageEntries
	if !budget.Traced || !isRecent {
		q.pass.at = q.nextPassCandidate(q.pass.at)
	}
}

// needsOnly reports whether the pass would skip the rest of the page that starts at seq.
func (q *Queue) needsOnly(seq uint64) bool {
	if len(q.indexes) == 0 {
		return false
	}
	next := q.nextPassCandidate(seq + 1)
	return next > seq+PageEntries || next >= q.band(q.pass.band).next
}

// isRuledOut reports whether the cursor's selectors let it skip an entry.
func (c *Cursor) isRuledOut(e *Entry) bool {
	if c.selective == nil {
		return false
	}
	fails := func(equality message.Equality) bool {
		k, ok := message.KeyOf(message.View{Message: e.Message}.Field(equality.Field))
		return !ok || !slices.Contains(equality.Keys, k)
	}
	lookup := c.selective.Lookup()
	for _, alternative := range lookup {
		if !slices.ContainsFunc(alternative, fails) {
			return false
		}
	}
	return len(lookup) > 0
}

// checkIndexes verifies the invariant of the indexes for the entries in memory.
func (q *Queue) checkIndexes() (err error) {
	for _, x := range q.indexes {
		q.each(main, 0, func(e *Entry) bool {
			k, ok := x.keyOf(e)
			if ok && e.Seq < x.indexedBelow[message.BandOf(e.Seq)] && x.next(k, e.Seq) != e.Seq {
				err = fmt.Errorf("%s: entry %d is missing from the index of %s", q.Destination, e.Seq,
					x.field)
			}
			return err == nil
		})
	}
	return err
}
