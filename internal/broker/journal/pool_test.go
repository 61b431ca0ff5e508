package journal

import (
	"math/rand/v2"
	"reflect"
	"runtime"
	"testing"
	"weak"

	"hopwire/internal/store"
)

// Each batch has one large write, such as a commit, at another place among many small ones.
func TestPooledGroupsDoNotAllGrowToTheLargestWrite(t *testing.T) {
	const groups, largeOps = 200, 500
	var j Journal
	for large := range 5 * groups {
		for i := range groups {
			ops := 1
			if i == large%groups {
				ops = largeOps
			}
			opened := j.Begin()
			for range ops {
				j.change(nil, nil, &store.Op{Kind: store.PutMessage}, 0)
			}
			j.End(opened)
		}
		written := j.next
		j.next = j.newBatch()
		j.recycle(&written)
	}
	room := 0
	for _, g := range j.freeGroups.free {
		room += cap(g.ops)
	}
	if want := groups*smallGroupOps + 2*largeOps; room > want {
		t.Errorf("the pooled groups have room for %d ops, want at most %d", room, want)
	}
}

// writeBatch lets a batch of single sends pass through the pools.
func writeBatch(j *Journal, sends int) {
	for range sends {
		j.change(nil, nil, &store.Op{Kind: store.PutMessage}, 0)
	}
	written := j.next
	j.next = j.newBatch()
	j.recycle(&written)
}

func TestThePoolsKeepTheMemoryOfABurstOnlyWhileBurstsRecur(t *testing.T) {
	const burst = 20_000
	var j Journal
	for range 3 {
		writeBatch(&j, burst)
		for range shrinkAfterBatches - 1 {
			writeBatch(&j, 10)
		}
		if pooled := len(j.freeOps.free); pooled < burst {
			t.Fatalf("%d ops are pooled between two bursts, want at least %d", pooled, burst)
		}
	}
	writeBatch(&j, 10)
	writeBatch(&j, 10)
	ops, groups := len(j.freeOps.free), len(j.freeGroups.free)
	if ops != poolBlock || groups != poolBlock {
		t.Errorf("%d ops and %d groups are pooled at the end, want %d", ops, groups, poolBlock)
	}
}

// Under load, some ops and groups are in use when the pools are freed, and enter the new pools.
func TestChangesInProgressDoNotKeepTheMemoryOfABurst(t *testing.T) {
	var j Journal
	var burst []weak.Pointer[op]
	collect := func(groups, opsEach int) {
		for range groups {
			opened := j.Begin()
			for range opsEach {
				burst = append(burst, weak.Make(j.change(nil, nil, &store.Op{Kind: store.PutMessage}, 0)))
			}
			j.End(opened)
		}
	}
	collect(4000, 5)
	writeBatch(&j, 0)
	// In time, the ops of one block belong to groups of many blocks.
	free := j.freeOps.free
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(free), reflect.Swapper(free))
	collect(4000, 5)
	j.encode(&j.next)
	writeBatch(&j, 0)
	for range shrinkAfterBatches {
		j.change(nil, nil, &store.Op{Kind: store.PutMessage}, 0)
		written := j.next
		j.next = j.newBatch()
		j.change(nil, nil, &store.Op{Kind: store.PutMessage}, 0)
		j.recycle(&written)
	}
	runtime.GC()
	kept := 0
	for _, o := range burst {
		if o.Value() != nil {
			kept++
		}
	}
	if kept > smallPoolOps || cap(j.ops) > 0 {
		t.Errorf("%d ops of the burst are in memory, and a list for %d", kept, cap(j.ops))
	}
	runtime.KeepAlive(&j)
}

func TestASteadyLoadKeepsItsPools(t *testing.T) {
	for _, sends := range []int{1, 2 * smallPoolOps} {
		var j Journal
		for n := range 2 * shrinkAfterBatches {
			writeBatch(&j, sends)
			if pooled := len(j.freeOps.free); pooled < sends {
				t.Fatalf("%d ops are pooled after batch %d, want at least %d", pooled, n, sends)
			}
		}
	}
}
