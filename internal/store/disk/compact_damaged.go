package disk

import (
	"bytes"
	"context"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
)

// This file frees disk space in a store that has a damaged table.
//
// A compaction that is stalled at the damage (see package retryfs) holds every table that overlaps
// the damaged one, and keeps pebble from deleting tables that were replaced since it started. So
// messages that were deleted one by one free little space. To free it, the store cancels the
// stalled compactions, pauses compaction, and writes a range tombstone over each table that has no
// live record. Pebble drops a table that a tombstone covers completely without reading it, damaged
// or not, unless the table is being compacted.

// messageKinds are the kinds of keys that consist of a destination and a sequence.
const messageKinds = string(keys.KindBody) + string(keys.KindPieceCount) +
	string(keys.KindRedelivery) + string(keys.KindMessage) + string(keys.KindPiece) +
	string(keys.KindOldBody) + string(keys.KindOldPiece)

const (
	// damagedTicks is the smallest number of ticks between two attempts to drop tables.
	damagedTicks = 10
	// cancelTimeout and dropTimeout bound how long compaction is paused.
	cancelTimeout = 10 * time.Second
	dropTimeout   = 5 * time.Second
)

// dropPacing decides when to try to drop tables. Only compactLoop uses it.
type dropPacing struct {
	since        int   // ticks since the last attempt
	pause        int   // ticks between attempts
	deletedTotal int64 // compactor.deletedTotal at the last attempt
}

// reclaimBesideDamage does one tick's work in a store that has damaged tables.
func (s *Store) reclaimBesideDamage(ctx context.Context) {
	t, m := &s.compactor.drops, s.db.Metrics()
	used, zombies := s.usedBytes(), zombieBytes(m)
	live, gone := s.compactor.live.Load(), s.compactor.deletedTotal.Load()
	waste := max(used-s.logBytes()-live, zombies)
	switch {
	case gone-t.deletedTotal > used/garbageShare:
		t.pause = min(t.pause, damagedTicks)
	case live == 0: // the store may have just become empty
		t.pause = min(t.pause, maxWaitTicks)
	}
	t.since++
	if waste <= max(used/garbageShare, s.opts.MemTableBytes) || t.since <= t.pause {
		return
	}
	freed := s.dropEmptyTables(ctx) + zombies - zombieBytes(s.db.Metrics())
	t.since, t.deletedTotal = 0, gone
	t.pause = min(2*t.pause+damagedTicks, 64*maxWaitTicks)
	if freed > used/10 {
		t.pause = damagedTicks
	}
}

// dropEmptyTables drops the tables that have no live record, and returns their size.
func (s *Store) dropEmptyTables(ctx context.Context) (size int64) {
	s.scheduler.Hold(true)
	defer s.scheduler.Hold(false)
	waitUntil(ctx, cancelTimeout, func() bool {
		s.fs.Damaged.CancelStalled() // repeated, for compactions that reach the damage only now
		return s.scheduler.Running() == 0
	})

	s.applyMu.Lock()
	s.puts = map[store.DestID]span{}
	snap := s.db.NewSnapshot()
	s.applyMu.Unlock()
	tables := s.findEmptyTables(ctx, snap)
	_ = snap.Close()
	s.applyMu.Lock()
	laid, err := s.deleteEmptyRanges(ctx, tables)
	s.puts = nil
	s.applyMu.Unlock()
	if err != nil || !laid {
		return 0 // the next Apply reports the failure
	}
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return 0
	}
	select {
	case <-flushed:
	case <-ctx.Done():
		return 0
	}
	before := liveFileBytes(s.db.Metrics())
	waitUntil(ctx, dropTimeout, func() bool { return !s.anyTableLeft(tables) })
	return before - liveFileBytes(s.db.Metrics())
}

// waitUntil polls done until it returns true or the timeout has passed.
func waitUntil(ctx context.Context, limit time.Duration, done func() bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// emptyRange is a key range of adjacent tables in which all records are deleted.
type emptyRange struct {
	level    int
	from, to []byte // to is exclusive
	tables   map[uint64]bool
}

// findEmptyTables returns the tables below level 0 that hold a single one of messageKinds and have
// no live record in the snapshot.
func (s *Store) findEmptyTables(ctx context.Context, snap *pebble.Snapshot) (out []emptyRange) {
	levels, err := s.db.SSTables()
	if err != nil {
		return nil
	}
	for level := 1; level < len(levels); level++ {
		for _, table := range levels[level] {
			from, last := table.Smallest.UserKey, table.Largest.UserKey
			if ctx.Err() != nil || len(from) == 0 || len(last) == 0 || from[0] != last[0] ||
				!bytes.Contains([]byte(messageKinds), from[:1]) {
				continue
			}
			to, id := append(bytes.Clone(last), 0), uint64(table.FileNum)
			if n := len(out) - 1; n >= 0 && out[n].level == level && out[n].from[0] == from[0] &&
				s.isEmpty(snap, out[n].to, to) {
				out[n].to, out[n].tables[id] = to, true
				continue
			}
			if s.isEmpty(snap, from, to) {
				out = append(out, emptyRange{level, from, to, map[uint64]bool{id: true}})
			}
		}
	}
	return out
}

// isEmpty reports whether the snapshot certainly has no key in the range.
func (s *Store) isEmpty(snap *pebble.Snapshot, from, to []byte) bool {
	it, err := snap.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return false
	}
	some := it.First()
	return it.Close() == nil && !some
}

// deleteEmptyRanges writes a range tombstone over each range to which nothing was put since the
// snapshot. The caller holds s.applyMu.
func (s *Store) deleteEmptyRanges(ctx context.Context, ranges []emptyRange) (some bool, err error) {
	b := s.db.NewBatch()
	for _, r := range ranges {
		if !s.wasPut(r.from, r.to) {
			_ = b.DeleteRange(r.from, r.to, nil) // cannot fail on a batch that is not indexed
		}
	}
	if b.Empty() {
		return false, b.Close()
	}
	err = s.applyInBackground(ctx, b)
	return err == nil, err
}

// applyInBackground writes a batch for compactLoop, without a sync. The caller holds s.applyMu.
func (s *Store) applyInBackground(ctx context.Context, b *pebble.Batch) error {
	done := make(chan error, 1)
	select {
	case s.jobs <- func() { done <- s.db.Apply(b, pebble.NoSync) }:
	case <-s.failed:
		return s.failure
	case <-ctx.Done(): // during Close, the writer goroutine waits for this one
		return ctx.Err()
	}
	select {
	case err := <-done:
		return err
	case <-s.failed:
		return s.failure
	}
}

// wasPut reports whether s.puts may include a key of the range.
func (s *Store) wasPut(from, to []byte) bool {
	for id, p := range s.puts {
		if bytes.Compare(keys.Seq(nil, from[0], id, p.lo), to) < 0 &&
			bytes.Compare(keys.Seq(nil, from[0], id, p.hi), from) >= 0 {
			return true
		}
	}
	return false
}

// notePut adds a sequence to s.puts, if puts are being tracked.
func (s *Store) notePut(id store.DestID, seq store.Seq) {
	if s.puts != nil {
		p := s.puts[id]
		p.add(seq)
		s.puts[id] = p
	}
}

// anyTableLeft reports whether a table of the ranges still exists.
func (s *Store) anyTableLeft(ranges []emptyRange) bool {
	levels, _ := s.db.SSTables()
	for level, tables := range levels {
		for _, table := range tables {
			for _, r := range ranges {
				if r.level == level && r.tables[uint64(table.FileNum)] {
					return true
				}
			}
		}
	}
	return false
}

// zombieBytes returns the size of the replaced files that a reader or a compaction still holds.
func zombieBytes(m *pebble.Metrics) int64 {
	return int64(m.Table.ZombieSize + m.BlobFiles.ZombieSize)
}
