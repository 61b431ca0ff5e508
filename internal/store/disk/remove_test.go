package disk

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
	"hopwire/internal/store/storetest"
	"hopwire/test/kit/need"
)

// keys returns all visible keys of the database.
func (s *Store) keys(t *testing.T) map[string]bool {
	t.Helper()
	it, err := s.db.NewIter(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	out := map[string]bool{}
	for ok := it.First(); ok; ok = it.Next() {
		out[string(it.Key())] = true
	}
	return out
}

// checkReferences reports dangling references, and returns the number of references.
func (s *Store) checkReferences(t *testing.T) (n int) {
	t.Helper()
	stored := s.keys(t)
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{keys.KindMessage},
		UpperBound: []byte{keys.KindMessage + 1}})
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		if !record.IsReference(it.Value()) {
			continue
		}
		source, err := record.DecodeReference(it.Value())
		to := keys.Seq(nil, keys.KindMessage, source, keys.SeqOf(it.Key()))
		if err != nil || !stored[string(to)] {
			t.Fatalf("%q is a reference to %q, which is not there: %v", it.Key(), to, err)
		}
		n++
	}
	return n
}

func openMem(t *testing.T, fs vfs.FS) *Store {
	t.Helper()
	s, err := Open(context.Background(), Options{Dir: "d", FS: fs, InlineBytes: 1000,
		PieceBytes:    3000,
		MemTableBytes: 1 << 20, NoWait: true, Poll: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestNoRecordOutlivesItsMessage(t *testing.T) {
	need.Long(t)
	need.Slow(t)
	looked, kinds := 0, map[byte]int{}
	for seed := range rounds(20, 4) {
		fs := vfs.NewMem()
		s := openMem(t, fs)
		for i, b := range storetest.Batches(seed, 60) {
			if err := s.Apply([]*store.Batch{b}); err != nil {
				t.Fatal(err)
			}
			if i%20 == 19 { // what is remembered of destinations must be found again
				if err := s.Close(); err != nil {
					t.Fatal(err)
				}
				s = openMem(t, fs)
			}
		}
		// Expirations of dropped destinations go with the Apply after a look at them.
		if _, err := s.Expired(nil, maxTime, 1<<30); err != nil {
			t.Fatal(err)
		}
		if err := s.Apply(nil); err != nil {
			t.Fatal(err)
		}
		looked += s.checkReferences(t)
		stored := s.keys(t)
		for key := range stored {
			kinds[key[0]]++
			var of string
			switch key[0] {
			case keys.KindBody, keys.KindRedelivery, keys.KindPieceCount:
				of = key[1:]
			case keys.KindPiece:
				of = key[1:keys.SeqSize]
			case keys.KindExpiry:
				of = key[9:]
			case keys.KindDedup, keys.KindDedupLow, keys.KindWindow, keys.KindDefinition:
				if !stored[string(keys.KindHeader)+key[1:keys.DestSize]] {
					t.Fatalf("seed %d: %q is left of a dropped destination", seed, key)
				}
				continue
			default:
				continue
			}
			if !stored[string(keys.KindMessage)+of] {
				t.Fatalf("seed %d: %q is left of a message that is gone", seed, key)
			}
		}
		if err := s.db.Compact(context.Background(), []byte{0}, []byte{255}, false); err != nil {
			t.Fatal(err)
		}
		if got := s.keys(t); len(got) != len(stored) {
			t.Fatalf("seed %d: %d keys before compaction, %d after", seed, len(stored), len(got))
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for _, kind := range []byte{keys.KindBody, keys.KindPiece, keys.KindPieceCount,
		keys.KindRedelivery, keys.KindExpiry, keys.KindDedup,
		keys.KindDedupLow, keys.KindWindow, keys.KindDefinition} {
		if kinds[kind] == 0 {
			t.Errorf("no %c record was there to be looked at", kind)
		}
	}
	if looked == 0 {
		t.Error("no reference was there to be looked at")
	}
}

// The head of a topic log advances one message at a time. Few messages remain below it, whatever
// their size, also after a reopen.
func TestALogsMessagesAreRemovedBelowItsHead(t *testing.T) {
	need.Long(t)
	for _, c := range []struct {
		name        string
		size, holes int
		merged      int // batches an Apply
		most        int // messages left below the head
	}{
		{"dense", 100, 1, 1, minTombstoneRange},
		{"with holes", 100, 50, 1, minTombstoneRange / 50},
		{"with holes, put and ended at once", 100, 50, 40, minTombstoneRange / 50},
		{"large", 2000, 1, 1, minLargeRange},
		{"large with holes", 2000, 50, 1, 1},
		{"large with holes, put and ended at once", 2000, 50, 40, 1},
		{"in pieces", 7000, 1, 1, minLargeRange},
		{"in pieces, with holes, put and ended at once", 7000, 50, 40, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			fs := vfs.NewMem()
			s := openMem(t, fs)
			var batches []*store.Batch
			step := func(i int, head store.Seq) {
				seq := store.Seq(i * c.holes)
				b := &store.Batch{Ops: []store.Op{
					{Kind: store.PutMessage, Dest: 1, Seq: seq, Message: &message.Message{
						Content: make([]byte, c.size), Expiration: 7}},
					{Kind: store.PutHeader, Header: &store.Header{ID: 1, Head: head, Reserved: seq + 1,
						Destination: message.Destination{Kind: message.Topic, Name: "t"}}}}}
				if batches = append(batches, b); len(batches) < c.merged {
					return
				}
				if err := s.Apply(batches); err != nil {
					t.Fatal(err)
				}
				batches = nil
				left := map[byte]int{}
				for key := range s.keys(t) {
					left[key[0]]++
				}
				if n := left[keys.KindMessage]; n > c.most+10 {
					t.Fatalf("after %d messages %d are left, want at most %d below the head", i, n, c.most)
				}
				if n := max(left[keys.KindBody], left[keys.KindPieceCount],
					left[keys.KindPiece]/3); n > left[keys.KindMessage] ||
					left[keys.KindExpiry] > 0 {
					t.Fatalf("after %d messages %v records are left", i, left)
				}
			}
			for i := 1; i < 1000; i++ {
				if i%100 == 70 {
					if err := s.Close(); err != nil {
						t.Fatal(err)
					}
					s = openMem(t, fs)
				}
				step(i, store.Seq(max(1, i-5)*c.holes))
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestDeletedRunsGetOneRangeTombstone(t *testing.T) {
	type laid struct{ lo, hi store.Seq }
	for _, c := range []struct {
		name string
		rows [][2]store.Seq
		want []laid
	}{
		{"short", [][2]store.Seq{{10, 265}}, nil},
		{"long at once", [][2]store.Seq{{10, 266}}, []laid{{10, 266}}},
		{"long in steps", [][2]store.Seq{{10, 200}, {200, 300}}, []laid{{10, 300}}},
		{"two rows grow side by side", [][2]store.Seq{{10, 200}, {1000, 1200}, {200, 300},
			{1200, 1300}}, []laid{{10, 300}, {1000, 1300}}},
		{"only what is new is laid", [][2]store.Seq{{10, 300}, {300, 400}, {400, 600}},
			[]laid{{10, 300}, {300, 600}}},
		{"a gap begins a new row", [][2]store.Seq{{10, 200}, {201, 400}}, nil},
	} {
		d := &destState{}
		var got []laid
		for _, r := range c.rows {
			if lo, hi := d.removed(r[0], r[1]); lo < hi {
				got = append(got, laid{lo, hi})
			}
		}
		if len(got) != len(c.want) {
			t.Errorf("%s: laid %v, want %v", c.name, got, c.want)
			continue
		}
		for i := range got {
			if got[i] != c.want[i] {
				t.Errorf("%s: laid %v, want %v", c.name, got, c.want)
			}
		}
	}
	d := &destState{}
	for i := range store.Seq(1000) { // scattered removals
		d.removed(i*10, i*10+1)
	}
	if len(d.runs) > maxRuns {
		t.Errorf("%d rows are remembered, want at most %d", len(d.runs), maxRuns)
	}
}

// After a restart the head of every queue jumps, and a hub has thousands of queues.
func TestAHeadThatJumpsOverFewMessagesGetsNoRangeTombstone(t *testing.T) {
	s := openMem(t, vfs.NewMem())
	t.Cleanup(func() { _ = s.Close() })
	const gap = 1000
	for n := store.Seq(1); n <= minTombstoneRange; n++ {
		header := queueHeader(n*gap + 1)
		header.Header.Head = n * gap
		applyOps(t, s, header, store.Op{Kind: store.PutMessage, Dest: 1, Seq: n * gap,
			Message: &message.Message{}})
		header = queueHeader(n*gap + 1)
		header.Header.Head = n*gap + 1
		applyOps(t, s, header, store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: n * gap})
		if ranged := s.dests[1].deletedBelow > 0; ranged != (n == minTombstoneRange) {
			t.Fatalf("after %d deletions, a range tombstone: %v", n, ranged)
		}
	}
}

// All range deletes of one Apply share one scan of the expirations, so fifty cost only a few times
// as much as one.
func TestRangeDeletesShareOneScanOfExpirations(t *testing.T) {
	need.Long(t)
	const others, ranges, times = 40_000, 50, 10
	s, err := Open(t.Context(), Options{Dir: t.TempDir(), NoWait: true, ReserveBytes: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	seq := store.Seq(0)
	for range others / 10_000 {
		var ops []store.Op
		for range 10_000 {
			seq++
			ops = append(ops, store.Op{Kind: store.PutMessage, Dest: 1, Seq: seq,
				Message: &message.Message{Expiration: 1 << 41}})
		}
		applyOps(t, s, append(ops, queueHeader(1<<40))...)
	}
	deletes := func(n int) (ops []store.Op) {
		for range n {
			ops = append(ops, store.Op{Kind: store.DeleteRange, Dest: 1, Seq: seq - 3, To: seq})
			seq -= 10
		}
		return ops
	}
	least := func(n int) time.Duration {
		var took []time.Duration
		for range 5 {
			ops := deletes(n)
			began := CPU() // on a busy machine, elapsed time varies more than tenfold
			applyOps(t, s, ops...)
			took = append(took, CPU()-began)
		}
		return slices.Min(took)
	}
	one := least(1)
	many := least(ranges)
	t.Logf("1 range %v, %d ranges %v", one, ranges, many)
	if many > times*one {
		t.Errorf("%d ranges take %v, one %v", ranges, many, one)
	}
	left := map[store.Seq]bool{}
	for key := range s.keys(t) {
		if r, ok := keys.ParseExpiry([]byte(key)); ok {
			left[r.Seq] = true
		}
	}
	if want := others - 3*5*(ranges+1); len(left) != want {
		t.Errorf("%d expirations are left, want %d", len(left), want)
	}
}

// Puts and range deletes in one Apply take effect in order, and the ranges may overlap.
func TestARangeDeletesEarlierPutsOfItsApply(t *testing.T) {
	s, err := Open(t.Context(), Options{Dir: t.TempDir(), NoWait: true, ReserveBytes: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	put := func(seq store.Seq) store.Op {
		return store.Op{Kind: store.PutMessage, Dest: 1, Seq: seq,
			Message: &message.Message{Expiration: int64(seq)}}
	}
	cut := func(from, to store.Seq) store.Op {
		return store.Op{Kind: store.DeleteRange, Dest: 1, Seq: from, To: to}
	}
	other := queueHeader(100)
	other.Header.ID = 2
	applyOps(t, s, queueHeader(100), other, put(1), put(2), put(3), put(40),
		store.Op{Kind: store.PutMessage, Dest: 2, Seq: 2, Message: &message.Message{Expiration: 2}})
	applyOps(t, s, put(10), put(11), cut(2, 4), cut(10, 20), put(12), cut(3, 11), cut(11, 12), put(5))
	refs, err := s.Expired(nil, 1000, 100)
	if err != nil {
		t.Fatal(err)
	}
	var got []store.ExpiredRef
	for _, r := range refs {
		got = append(got, store.ExpiredRef{Dest: r.Dest, Seq: r.Seq})
	}
	want := []store.ExpiredRef{{Dest: 1, Seq: 1}, {Dest: 2, Seq: 2}, {Dest: 1, Seq: 5},
		{Dest: 1, Seq: 12}, {Dest: 1, Seq: 40}}
	if !slices.Equal(got, want) {
		t.Errorf("%v expire, want %v", got, want)
	}
}

// Tables under a range tombstone are removed unread, while a few point deletes would not make
// pebble compact.
func TestABranchOfFewLargeMessagesIsDroppedUnderARange(t *testing.T) {
	for size, want := range map[int64]bool{100: false, 4 << 20: true} {
		s, err := Open(t.Context(), Options{Dir: t.TempDir(), NoWait: true, ReserveBytes: -1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		m := &message.Message{Content: make([]byte, size)}
		h := &store.Header{ID: 1, Prepared: &store.Prepared{}, Head: 1, Reserved: 2, Count: 1,
			Bytes: size}
		for _, ops := range [][]store.Op{
			{{Kind: store.PutMessage, Dest: 1, Seq: 1, Message: m}, {Kind: store.PutHeader, Header: h}},
			{{Kind: store.DropDestination, Dest: 1}},
		} {
			if err := s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
				t.Fatal(err)
			}
		}
		ranged := false
		err = s.db.ScanInternal(t.Context(), 0, []byte{0}, []byte{0xff},
			func(*pebble.InternalKey, pebble.LazyValue, pebble.IteratorLevel) error { return nil },
			func(_, _ []byte, _ pebble.SeqNum) error { ranged = true; return nil }, nil, nil, nil)
		if err != nil || ranged != want {
			t.Errorf("%d bytes: under a range: %v, %v", size, ranged, err)
		}
	}
}
