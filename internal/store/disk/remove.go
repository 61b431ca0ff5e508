package disk

import (
	"errors"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

// remove writes the tombstones for the messages that an Apply deleted from a destination.
func (a *applier) remove(w *destWrite) error {
	d := w.d
	if w.role == record.RoleLog {
		return a.removeBelowHead(w)
	}
	// A head can advance far over few records: a subscription's sequences are sparse, and a restart
	// skips a block of every queue's. Each range tombstone slows down all reads until the next flush.
	d.deletions += len(w.deleted)
	risen := w.head >= d.deletedBelow+minTombstoneRange && d.deletions >= minTombstoneRange
	if len(w.deleted) == 0 && !risen {
		return nil
	}
	if err := a.loadSpans(w.id, d); err != nil {
		return err
	}
	if risen {
		a.removeRange(w.id, d, d.deletedBelow, w.head)
		d.raise(w.head)
	}
	slices.Sort(w.deleted)
	seqs := slices.Compact(w.deleted)
	first, _ := slices.BinarySearch(seqs, d.deletedBelow)
	seqs = seqs[first:]
	for len(seqs) > 0 {
		n := 1
		for n < len(seqs) && seqs[n] == seqs[n-1]+1 {
			n++
		}
		row := seqs[:n]
		seqs = seqs[n:]
		// A range tombstone written now covers this whole row, so it needs no point deletes.
		if lo, hi := d.removed(row[0], row[n-1]+1); lo < hi {
			a.removeRange(w.id, d, lo, hi)
		} else if err := a.removeEach(w, row); err != nil {
			return err
		}
	}
	return nil
}

// removeBelowHead deletes the messages below a topic log's head, in batches. Until then they are
// invisible, and amount to fewer than minTombstoneRange small or minLargeRange large messages.
func (a *applier) removeBelowHead(w *destWrite) error {
	d := w.d
	if w.head < d.deletedBelow+minLargeRange {
		return nil
	}
	if err := a.loadSpans(w.id, d); err != nil {
		return err
	}
	large := d.bodies.overlaps(d.deletedBelow, w.head) || d.pieces.overlaps(d.deletedBelow, w.head) ||
		d.oldBodies.overlaps(d.deletedBelow, w.head)
	if w.head < d.deletedBelow+minTombstoneRange && !large {
		return nil
	}
	seqs, few, err := a.belowHead(w)
	if err != nil {
		return err
	}
	if !few {
		a.removeRange(w.id, d, d.deletedBelow, w.head)
	} else if err := a.removeEach(w, seqs); err != nil {
		return err
	}
	d.raise(w.head)
	return nil
}

// belowHead returns the messages below a topic log's head, if there are few. That is common,
// because all topics share one sequence counter, and a few point deletes are cheaper than a range
// tombstone.
func (a *applier) belowHead(w *destWrite) (seqs []store.Seq, few bool, err error) {
	for _, seq := range w.logged {
		if seq < w.head {
			seqs = append(seqs, seq)
		}
	}
	it, err := a.s.db.NewIter(&pebble.IterOptions{
		LowerBound: keys.Seq(nil, keys.KindMessage, w.id, w.d.deletedBelow),
		UpperBound: keys.Seq(nil, keys.KindMessage, w.id, w.head)})
	if err != nil {
		return nil, false, a.s.readError(err)
	}
	for ok := len(seqs) < maxPointDeletes && it.First(); ok &&
		len(seqs) < maxPointDeletes; ok = it.Next() {
		seqs = append(seqs, keys.SeqOf(it.Key()))
	}
	err = it.Close()
	switch {
	case pebble.IsCorruptionError(err): // they cannot be listed: delete by range
		return nil, false, nil
	case err != nil:
		return nil, false, a.s.readError(err)
	}
	return seqs, len(seqs) < maxPointDeletes, nil
}

func (a *applier) removeEach(w *destWrite, seqs []store.Seq) error {
	for _, seq := range seqs {
		if err := a.removeOne(w, seq); err != nil {
			return err
		}
	}
	return nil
}

// removeOne deletes all records of a message.
func (a *applier) removeOne(w *destWrite, seq store.Seq) error {
	d := w.d
	a.key = keys.Seq(a.key[:0], keys.KindMessage, w.id, seq)
	a.delete(a.key)
	if d.bodies.has(seq) {
		a.key[0] = keys.KindBody
		a.delete(a.key)
	}
	if d.oldBodies.has(seq) {
		a.key[0] = keys.KindOldBody
		a.delete(a.key)
	}
	if d.redeliveries.has(seq) {
		a.key[0] = keys.KindRedelivery
		a.delete(a.key)
	}
	if d.pieces.has(seq) {
		return a.removePieces(w, seq)
	}
	return nil
}

// removeRange writes range tombstones over all records of the messages in [lo, hi).
func (a *applier) removeRange(id store.DestID, d *destState, lo, hi store.Seq) {
	a.key, a.stop = keys.Seq(a.key[:0], keys.KindMessage, id, lo), keys.Seq(a.stop[:0],
		keys.KindMessage, id, hi)
	remove := func(kind byte) {
		a.key[0], a.stop[0] = kind, kind
		a.rangeDelete(a.key, a.stop)
	}
	remove(keys.KindMessage)
	if d.bodies.overlaps(lo, hi) {
		remove(keys.KindBody)
	}
	if d.oldBodies.overlaps(lo, hi) {
		remove(keys.KindOldBody)
	}
	if d.redeliveries.overlaps(lo, hi) {
		remove(keys.KindRedelivery)
	}
	if d.pieces.overlaps(lo, hi) {
		remove(keys.KindPieceCount)
		remove(keys.KindPiece)
		if d.oldPieces {
			remove(keys.KindOldPiece)
		}
	}
}

// loadSpans finds out which messages from before Open may have a separate body, pieces or a
// redelivery record. It costs up to ten seeks, once per destination.
func (a *applier) loadSpans(id store.DestID, d *destState) (err error) {
	if d.loaded {
		return nil
	}
	load := func(kind byte, mayExist bool) (p span) {
		if mayExist && err == nil {
			p, err = a.s.spanOf(kind, id, d.deletedBelow)
		}
		return p
	}
	bodies := load(keys.KindBody, a.mayHaveBlobs())
	oldBodies := load(keys.KindOldBody, true)
	redeliveries := load(keys.KindRedelivery, true)
	pieces := load(keys.KindPieceCount, a.mayHavePieces())
	oldPieces := load(keys.KindOldPiece, pieces != span{})
	if err != nil {
		return err
	}
	a.s.mu.Lock()
	defer a.s.mu.Unlock()
	d.bodies.join(bodies)
	d.redeliveries.join(redeliveries)
	d.pieces.join(pieces)
	d.oldBodies = oldBodies
	d.oldPieces = oldPieces != span{}
	d.loaded = true
	return nil
}

// spanOf returns the span of the sequences, starting at from, that have a record of this kind.
func (s *Store) spanOf(kind byte, id store.DestID, from store.Seq) (p span, err error) {
	it, err := s.db.NewIter(&pebble.IterOptions{
		LowerBound: keys.Seq(nil, kind, id, from), UpperBound: keys.Dest(nil, kind, id+1)})
	if err != nil {
		return p, s.readError(err)
	}
	if it.First() {
		p.add(keys.SeqOf(it.Key()))
	}
	err = it.Error() // the next seek would clear it
	if it.Last() {
		p.add(keys.SeqOf(it.Key()))
	}
	err = errors.Join(err, it.Close())
	switch {
	case pebble.IsCorruptionError(err):
		return span{from, math.MaxUint64}, nil // any sequence may have one
	case err != nil:
		return p, s.readError(err)
	}
	return p, nil
}

// drop deletes a destination with all its records. Its expiry keys do not form a range, so they are
// deleted later as orphans.
func (a *applier) drop(id store.DestID) error {
	w := a.writeFor(id)
	w.dropped, w.header, w.deleted = true, false, nil
	a.noteReleased(w, w.d.head, max(w.d.reserved, w.reserved))
	for _, p := range slices.Concat(w.d.bands, w.bands) {
		a.noteReleased(w, p.lo, p.hi)
	}
	a.removed += max(1, w.d.bytes)
	a.s.compactor.live.Add(-w.d.bytes)
	bytes := w.d.bytes
	w.d.bytes = 0
	if w.role == record.RolePrepared {
		return a.dropPrepared(w, bytes)
	}
	kinds := []byte{keys.KindMessage, keys.KindOldBody, keys.KindRedelivery, keys.KindDedup,
		keys.KindDedupLow, keys.KindWindow}
	if a.mayHavePieces() {
		kinds = append(kinds, keys.KindPieceCount, keys.KindOldPiece)
	}
	if a.mayHaveBlobs() {
		kinds = append(kinds, keys.KindBody, keys.KindPiece)
	}
	for _, kind := range kinds {
		a.key, a.stop = keys.Dest(a.key[:0], kind, id), keys.Dest(a.stop[:0], kind, id+1)
		a.rangeDelete(a.key, a.stop)
	}
	a.delete(keys.Dest(a.key[:0], keys.KindHeader, id))
	a.dropDefinition(w)
	return nil
}

// deletedRange is a range of messages that an Apply deletes, including those that the same Apply
// put earlier.
type deletedRange struct {
	dest     store.DestID
	from, to store.Seq
	before   uint32 // the number of operations that precede it in the pebble batch
}

func (c deletedRange) has(r store.ExpiredRef) bool {
	return r.Dest == c.dest && r.Seq >= c.from && r.Seq < c.to
}

// deleteRange removes messages, readable or not.
func (a *applier) deleteRange(op *store.Op) error {
	w := a.writeFor(op.Dest)
	if w.role == record.RoleLog || w.role == record.RolePrepared {
		return message.Errorf(message.Internal,
			"store: messages of topic log or prepared transaction %d cannot be deleted"+
				" individually", op.Dest)
	}
	if op.Seq >= op.To {
		return nil
	}
	if err := a.loadSpans(w.id, w.d); err != nil {
		return err
	}
	a.removeRange(w.id, w.d, op.Seq, op.To)
	a.noteReleased(w, op.Seq, op.To)
	a.ranges = append(a.ranges, deletedRange{op.Dest, op.Seq, op.To, a.b.Count()})
	return nil
}

// minTombstoneBytes is the size from which a branch is worth a range tombstone, which frees tables
// without a compaction.
const minTombstoneBytes = 1 << 20

// dropPrepared deletes a branch. A small one is deleted key by key, because branches are frequent
// and every read has to go through all range tombstones of the memtable.
func (a *applier) dropPrepared(w *destWrite, bytes int64) error {
	if err := a.loadSpans(w.id, w.d); err != nil {
		return err
	}
	if w.reserved <= maxPointDeletes && bytes < minTombstoneBytes {
		for seq := store.Seq(1); seq < w.reserved; seq++ {
			if err := a.removeOne(w, seq); err != nil {
				return err
			}
		}
	} else {
		a.removeRange(w.id, w.d, 1, w.reserved)
	}
	a.delete(keys.Dest(a.key[:0], keys.KindHeader, w.id))
	return nil
}
