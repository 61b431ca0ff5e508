package sim

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/internal/store"
	"hopwire/test/kit/need"
)

// seedsOf returns the seeds of a sweep: few in short tests, or a fifth of HOPWIRE_SEEDS.
func seedsOf(t *testing.T) (first, count uint64) {
	usual := need.Seeds{From: 1, To: 500, OneIn: 5}
	if Few() {
		usual.To = 100
	}
	first, last := usual.Range(t)
	return first, last - first + 1
}

// sweep calls f for the seeds from first on, on all processors.
func sweep(first, count uint64, f func(seed uint64)) {
	var next atomic.Uint64
	next.Store(first)
	var all sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		all.Go(func() {
			for seed := next.Add(1) - 1; seed < first+count; seed = next.Add(1) - 1 {
				f(seed)
			}
		})
	}
	all.Wait()
}

func nameOf(i int) string { return string(rune('a' + i)) }

// Few reports whether tests should play only a few seeds.
func Few() bool { return testing.Short() || need.Quick() }

// within returns a random duration up to d.
func (w *World) within(d time.Duration) time.Duration { return within(w.rnd, d) }

// WireBytes lets the tests of package sim_test weigh frames.
var WireBytes = wireBytes

// PutRecord lets the tests of package sim_test change the store of a broker that is down.
func (n *Node) PutRecord(key string, value []byte) error {
	op := store.Op{Kind: store.PutRecord, Name: key, Value: value}
	return syncing{n.disk.store}.Apply([]*store.Batch{{Ops: []store.Op{op}}})
}
