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
	maxIndexes = 8
	// IndexBytesPerEntry is the memory that is charged for an entry in an index. A map takes 20 to 40
	// bytes for it, depending on when it last grew.
	IndexBytesPerEntry = 48
	// An index is dropped when the queue has shrunk to 1/indexShrink of the entries that it has memory
	// for, because a map does not return memory.
	indexShrink = 8
)

// index finds the entries of the main lists by the value of one field. It looks equalities up by
// their keys. Once a selector has needed that, it also keeps the values, for any other condition.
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

	use indexUse

	values        *valueList // of all entries, even those without a key; nil until it is needed
	valuesCharged int64      // in bytes
}

func (x *index) chargedBytes() int64 { return x.charged*IndexBytesPerEntry + x.valuesCharged }

func newIndex(field string, charged int64, keepsValues bool) *index {
	x := &index{field: field, charged: charged, firstExpiry: math.MaxInt64,
		unique: map[message.Key]uint64{}, repeated: map[message.Key]seqSet{}}
	for b := range x.indexedBelow {
		x.indexedBelow[b] = message.BandStart(b)
	}
	if keepsValues {
		x.values = &valueList{}
		x.valuesCharged = charged * valueBytes
	}
	return x
}

// bandKey gives each band its own keys, so that new entries go to the end of their seqSet.
func bandKey(k message.Key, band int) message.Key { return k + message.Key(band) }

func valueOf(e *Entry, field string) message.Value {
	return message.View{Message: e.Message}.Value(field)
}

func (x *index) keyOf(e *Entry) (k message.Key, ok bool) {
	k, ok = message.KeyOf(valueOf(e, x.field))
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
	if x.values != nil {
		x.values.add(e.Seq, valueOf(e, x.field))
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
	if x.values != nil {
		x.values.remove(e.Seq)
	}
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

func (q *Queue) indexOf(field string) *index {
	for _, x := range q.indexes {
		if x.field == field {
			return x
		}
	}
	return nil
}

// beginSearch is called when a cursor or a browser is about to see all pending entries. It creates
// the indexes that its selectors can use. They are empty, and the search fills them. s may be nil.
func (q *Queue) beginSearch(s Selective, rank IndexRank) {
	if q.expiresOnlyInDispatch { // skipping would keep the expired entries for ever
		wall := q.env.Wall()
		q.dropIndexesIf(func(x *index) bool { return x.firstExpiry <= wall })
	}
	if s == nil || q.Pending() < q.host.MinIndexed() {
		return
	}
	var fields, tested []string
	for _, alternative := range s.Lookup() {
		for _, c := range alternative {
			for _, field := range c.Fields {
				if len(fields) < maxIndexes && !slices.Contains(fields, field) {
					fields = append(fields, field)
				}
			}
			if c.Test != nil {
				tested = append(tested, c.Fields...)
			}
		}
	}
	for _, field := range fields {
		q.useIndex(field, slices.Contains(tested, field), fields, rank)
	}
	if len(q.indexes) > maxIndexes {
		unused := slices.Clone(q.indexes[maxIndexes:])
		q.dropIndexesIf(func(x *index) bool { return slices.Contains(unused, x) })
	}
}

// useIndex makes the index of a field the first one. If there is room, it creates the index, or
// replaces one that lacks the values. The indexes of the fields inUse are never dropped for it.
func (q *Queue) useIndex(field string, needsValues bool, inUse []string, rank IndexRank) {
	x := q.indexOf(field)
	if x == nil || (needsValues && x.values == nil) {
		created := newIndex(field, q.Pending(), needsValues)
		givesWay := func(other *index) bool {
			return !slices.Contains(inUse, other.field) && q.rankOf(other) <= rank
		}
		if q.chargeOverOthers(created.chargedBytes(), rank, givesWay) {
			if x != nil {
				created.use = x.use
			}
			q.dropIndexesIf(func(other *index) bool { return other == x })
			x = created
		}
	}
	if x != nil {
		q.noteSearch(x, rank)
		q.indexes = slices.DeleteFunc(q.indexes, func(other *index) bool { return other == x })
		q.indexes = slices.Insert(q.indexes, 0, x)
	}
}

// chargeOverOthers charges memory for an index of some rank. If there is no room, it drops the
// indexes that give way, the one searched longest ago first, provided that this helps. Otherwise it
// tries the lower ranks of other queues.
func (q *Queue) chargeOverOthers(bytes int64, rank IndexRank, givesWay func(*index) bool) bool {
	if q.host.ChargeIndex(bytes) {
		return true
	}
	others := slices.DeleteFunc(slices.Clone(q.indexes), func(x *index) bool { return !givesWay(x) })
	lacking := bytes
	for i, x := range slices.Backward(others) {
		lacking -= x.chargedBytes()
		if lacking <= 0 || q.host.ChargeIndex(lacking) {
			// The memory of the dropped indexes passes to the new one.
			q.host.ChargeIndex(min(0, lacking))
			q.indexes = slices.DeleteFunc(q.indexes,
				func(other *index) bool { return slices.Contains(others[i:], other) })
			return true
		}
	}
	return q.host.DisplaceIndexes(bytes, rank) && q.host.ChargeIndex(bytes)
}

// DropIndexes frees the memory of the queue's indexes. Its selectors then scan.
func (q *Queue) DropIndexes() { q.dropIndexesIf(func(*index) bool { return true }) }

func (q *Queue) dropIndexesIf(drop func(*index) bool) {
	q.indexes = slices.DeleteFunc(q.indexes, func(x *index) bool {
		if !drop(x) {
			return false
		}
		q.host.ChargeIndex(-x.chargedBytes())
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
		bytes += x.chargedBytes()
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
	q.extendIndexesIf(e, func(below uint64) bool { return q.nextUnheld(below) == e.Seq })
}

// extendIndexesIf is extendIndexes. isNext reports whether e is the first entry from a sequence on.
func (q *Queue) extendIndexesIf(e *Entry, isNext func(below uint64) bool) {
	lacksRoom := false
	for _, x := range q.indexes {
		below := &x.indexedBelow[message.BandOf(e.Seq)]
		if e.Seq == *below || (e.Seq > *below && isNext(*below)) {
			x.add(e)
			*below = e.Seq + 1
		}
		lacksRoom = !q.chargeGrowth(x, q.host.ChargeIndex) || lacksRoom
	}
	if lacksRoom {
		q.growOverOthers()
	}
}

// growOverOthers charges the growth of each index at the cost of lower ranks, or drops the index.
// The index of the latest search may also take the memory of its own rank.
func (q *Queue) growOverOthers() {
	for i, x := range slices.Clone(q.indexes) {
		rank := q.rankOf(x)
		givesWay := func(other *index) bool {
			return other != x && (q.rankOf(other) < rank || (i == 0 && q.rankOf(other) == rank))
		}
		charge := func(bytes int64) bool { return q.chargeOverOthers(bytes, rank, givesWay) }
		if slices.Contains(q.indexes, x) && !q.chargeGrowth(x, charge) {
			q.dropIndexesIf(func(other *index) bool { return other == x })
		}
	}
}

func (x *index) unchargedValueBytes() int64 {
	if x.values == nil {
		return 0
	}
	return max(0, x.values.bytes-x.valuesCharged)
}

// chargeGrowth charges the entries that an index has gained, and reports whether there is memory
// for them.
func (q *Queue) chargeGrowth(x *index, charge func(bytes int64) bool) bool {
	more, moreValues := max(0, x.size-x.charged), x.unchargedValueBytes()
	if bytes := more*IndexBytesPerEntry + moreValues; bytes > 0 && !charge(bytes) {
		return false
	}
	x.charged += more
	x.valuesCharged += moreValues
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

// checkIndexes verifies the invariant of the indexes for the entries in memory.
func (q *Queue) checkIndexes() (err error) {
	for _, x := range q.indexes {
		q.each(main, 0, func(e *Entry) bool {
			k, ok := x.keyOf(e)
			lacksKey := ok && x.next(k, e.Seq) != e.Seq
			lacksValue := x.values != nil && !x.values.has(e.Seq)
			if (lacksKey || lacksValue) && e.Seq < x.indexedBelow[message.BandOf(e.Seq)] {
				err = fmt.Errorf("%s: entry %d is missing from the index of %s", q.Destination, e.Seq,
					x.field)
			}
			return err == nil
		})
	}
	return err
}
