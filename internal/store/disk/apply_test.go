package disk

import (
	"math"
	"runtime"
	"testing"

	"hopwire/internal/store"
)

func TestABatchReusesTheMemoryOfTheLast(t *testing.T) {
	l := newBacklogs(t, 1, defaultMemTable)
	// It is refused when it is filled, so that logs and memtables are no part of what is counted.
	b := l.batch(3, 1<<20)
	b.Ops = append(b.Ops, store.Op{Kind: math.MaxUint8})
	var before, after runtime.MemStats
	for range 20 { // a pool may drop what it is given
		runtime.ReadMemStats(&before)
		if l.Apply([]*store.Batch{b}) == nil {
			t.Fatal("an unknown operation is taken")
		}
		runtime.ReadMemStats(&after)
		if after.TotalAlloc-before.TotalAlloc < 1<<20 {
			return
		}
	}
	t.Errorf("each batch takes %d new bytes", after.TotalAlloc-before.TotalAlloc)
}
