package disk

import (
	"bytes"
	"slices"
	"testing"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// Otherwise each compaction would rewrite all the ids of a duplicateWindow.
func TestNoTableSpansALongSeriesOfRecords(t *testing.T) {
	ids := series{dest: 7, peer: "(ids)"}
	for _, count := range []uint64{minLongSeries - 1, minLongSeries} {
		b := &tableSplitter{}
		p := &peerDedup{low: 1<<20 - count, next: 1 << 20}
		b.addRecord(ids, p)
		b.updateBorders()
		oldest := keys.Dedup(nil, ids.dest, ids.peer, p.low)
		newest := keys.Dedup(nil, ids.dest, ids.peer, p.next)
		for _, span := range [][2][]byte{{keys.Meta("m"), oldest}, {oldest, newest},
			{newest, keys.Dedup(nil, ids.dest+1, ids.peer, 1)}} {
			end := b.tableEnd(span[0])
			isSplit := end != nil && bytes.Compare(end, span[1]) <= 0
			if want := count >= minLongSeries; isSplit != want {
				t.Errorf("%d records: split between %q and %q = %v, want %v", count, span[0], span[1],
					isSplit, want)
			}
		}
	}
}

// The range tombstones at the start of a long series get tables of their own. If those never
// overlapped, pebble would leave them in level 0, and would keep the tables that they cover.
func TestTheTablesOfALongSeriesDoNotPileUp(t *testing.T) {
	need.Long(t)
	need.Slow(t)
	const peer, kept, recordsPerBatch = "b", 2 * minLongSeries, 4000
	for _, dropAtOnce := range []uint64{recordsPerBatch, minLongSeries + 64} {
		l := newBacklogs(t, 1, 1<<20)
		var low, next uint64
		for next < 6*kept {
			b := l.batch(256, 1<<10)
			for range recordsPerBatch {
				next++
				b.Ops = append(b.Ops,
					store.Op{Kind: store.PutDedup, Dest: 1, Peer: peer, Dedup: store.DedupRecord{N: next}})
			}
			if next-low >= kept+dropAtOnce {
				low += dropAtOnce
				b.Ops = append(b.Ops,
					store.Op{Kind: store.DropDedup, Dest: 1, Peer: peer, Dedup: store.DedupRecord{N: low}})
			}
			l.commit(b)
		}
		// The latest tombstones may still wait for their compaction.
		longDropped := keys.Dedup(nil, 1, peer, low-2*kept)
		left := 0
		for _, table := range slices.Concat(must.Get(l.db.SSTables())(t)...) {
			last := table.Largest.UserKey
			if last[0] == keys.KindDedup && bytes.Compare(last, longDropped) < 0 {
				left++
			}
		}
		if left > 0 {
			t.Errorf("drops of %d: %d tables have only records that were dropped long ago",
				dropAtOnce, left)
		}
		if got := must.Get(l.Dedup(1))(t).Peers[0].List; uint64(len(got)) != next-low+1 {
			t.Errorf("drops of %d: %d records are left, want %d", dropAtOnce, len(got), next-low+1)
		}
	}
}

// Many overlapping tombstones would slow down reads.
func TestTombstonesRarelyStartAtTheFirstKeyOfTheirSeries(t *testing.T) {
	const lengths = 10
	p := &peerDedup{low: minTombstoneRange, deletedBelow: minTombstoneRange}
	fromTheStart := 0
	for p.low < lengths*minLongSeries {
		p.low += minTombstoneRange
		if start := p.tombstoneStart(); start == 0 {
			fromTheStart++
		} else if start != p.deletedBelow {
			t.Fatalf("a tombstone starts at %d, and the last one ended at %d", start, p.deletedBelow)
		}
		p.deletedBelow = p.low
	}
	if fromTheStart != lengths {
		t.Errorf("%d tombstones start at the first key, want %d", fromTheStart, lengths)
	}
}
