package audit

import (
	"encoding/hex"
	"math/rand/v2"
	"runtime"
	"strconv"
	"testing"

	"hopwire/internal/domain/message"
)

var orders = message.Destination{Kind: message.Queue, Name: "orders"}

func numberedID(n int) ID { return NewID(orders, strconv.AppendInt(nil, int64(n), 10)) }

// Stores and peers have these bytes, so they must never change.
func TestTheRecordOfAnIDIsStable(t *testing.T) {
	const at, want = 1_798_761_600_000, "9b552ba1c972b975abbe01a2ce8bd400"
	id := NewID(orders, []byte("order-4711"))
	key := id.Record(at)
	if got := hex.EncodeToString(key[:]); got != want {
		t.Errorf("record = %s, want %s", got, want)
	}
	if gotID, gotAt := ParseIDRecord(key); gotID != id || gotAt != at {
		t.Errorf("ParseIDRecord = %v, %d, want %v, %d", gotID, gotAt, id, int64(at))
	}
}

// These values are stored and sent to peers too.
func TestChecksumsAndFingerprintsAreStable(t *testing.T) {
	// The halves are the published check values of CRC-32C and CRC-32.
	sum := Checksum([]byte("123456789"))
	if sum != 0xe3069283_cbf43926 {
		t.Errorf("Checksum = %x", sum)
	}
	id := NewID(orders, []byte("order-4711"))
	for want, stored := range map[string]ID{
		"9b552ba1cbf43926abbe000000000000": id.WithFingerprint(BodyFingerprint(sum)),
		"9b552ba600000007abbe000000000000": id.WithFingerprint(DerivedFingerprint(7).Repeatable()),
		"0d24812f7a28b6374a4e3c0000000000": id.Derive(1, 2),
	} {
		if key := stored.Record(0); hex.EncodeToString(key[:]) != want {
			t.Errorf("record = %x, want %s", key[:], want)
		}
	}
}

func TestEachDeliveryHasItsOwnCountOfIdenticalParts(t *testing.T) {
	table := NewIDs(1)
	most := 0
	for delivery, parts := range []int{1, 700, 300, 5000, 5000} {
		f := DerivedFingerprint(uint32(delivery))
		for range parts {
			if m := table.Match(numberedID(1), f, 0); m.Verdict == Repeat {
				table.SetFingerprint(m.Key, f, 0)
			} else {
				table.Add(m.Key, f, 1)
			}
		}
		most = max(most, parts)
		if table.Len() != most {
			t.Fatalf("after a delivery with %d parts, %d are taken, want %d", parts, table.Len(), most)
		}
	}
}

func TestSourcesDoNotCountAsIDs(t *testing.T) {
	const forwards = 3 * idBlockEntries
	table, f := NewIDs(1), DerivedFingerprint(7)
	for n := range forwards {
		table.Add(numberedID(2*n), f.OfSource(), int64(n+1))
		table.Add(numberedID(2*n+1), f, int64(n+1))
	}
	for _, forgotten := range []int{0, 10, idBlockEntries + 20, forwards} {
		table.Forget(int64(forgotten))
		if got, want := table.Count(), forwards-forgotten; got != want {
			t.Errorf("after %d forwards are forgotten, Count = %d, want %d", forgotten, got, want)
		}
	}
}

func TestIDsAgreeWithAMap(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		table := NewIDs(random.Uint64())
		if seed%2 == 1 { // positions pass the 32 bits that the index has of them
			table.head = 1<<32 - 2*idBlockEntries
			table.tail = table.head
		}
		window := int64(1 + random.IntN(8000))
		arrived := map[int]int64{}
		records := map[uint64]int64{} // the times of those in the store, by number
		for now := int64(1); now < 30_000; now += int64(random.IntN(3)) {
			n := random.IntN(10_000)
			want, isKnown := arrived[n]
			isKnown = isKnown && want > now-window
			match := table.Match(numberedID(n), 0, now-window)
			got, found := match.AtMs, match.Verdict == Repeat
			if found != isKnown || (found && got != want) {
				t.Fatalf("seed %d at %d: Match = %d, %v, want %d, %v", seed, now, got, found, want, isKnown)
			}
			if !found {
				table.Add(numberedID(n), 0, now)
				arrived[n] = now
				if n%3 > 0 {
					records[table.NewRecord()] = now
				}
			}
			if random.IntN(500) == 0 {
				checkForget(t, table, records, now-window)
			}
		}
		checkForget(t, table, records, 30_000)
		if table.Len() > 0 || len(records) > 0 {
			t.Errorf("seed %d: %d ids and %d records are left", seed, table.Len(), len(records))
		}
	}
}

// checkForget deletes the records that Forget gives up, and checks that those are the old ones.
func checkForget(t *testing.T, table *IDs, records map[uint64]int64, until int64) {
	t.Helper()
	below := table.Forget(until)
	old := 0
	for n, at := range records {
		switch {
		case n < below && at > until:
			t.Fatalf("record %d of time %d is given up at %d", n, at, until)
		case n < below:
			delete(records, n)
		case at <= until:
			old++
		}
	}
	if old >= idBlockEntries {
		t.Fatalf("%d records are kept beyond their window, want less than a block", old)
	}
}

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestIDsTakeBoundedMemoryAndGiveItBack(t *testing.T) {
	const count, slack = 300_000, 200 << 10
	before := liveHeap()
	table := NewIDs(rand.Uint64())
	for n := range 3 * count {
		table.Add(numberedID(n), 0, int64(n))
		if n%1000 == 0 {
			table.Forget(int64(n - count))
		}
	}
	// The allocator rounds sizes up by an eighth at most.
	if used := liveHeap() - before; used > count*BytesPerID*9/8 {
		t.Errorf("%d ids take %d bytes each, want %d", count, used/count, BytesPerID)
	}
	for range idShards / shardsPerShrink {
		table.Forget(3*count - 100)
	}
	if used := liveHeap() - before; used > slack {
		t.Errorf("%d ids take %d bytes after a burst, want at most %d", table.Len(), used, slack)
	}
	runtime.KeepAlive(table)
}

func BenchmarkNewIDAmongTenMillion(b *testing.B) {
	const count = 10_000_000
	table := NewIDs(rand.Uint64())
	for n := range count {
		table.Add(numberedID(n), 0, int64(n))
	}
	for n := count; b.Loop(); n++ {
		id := numberedID(n)
		if table.Has(id, int64(n-count)) {
			b.Fatal("a new id is found")
		}
		table.Add(id, 0, int64(n))
		if n%30_000 == 0 {
			table.Forget(int64(n - count))
		}
	}
}
