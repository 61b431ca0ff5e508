package sim

import (
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/internal/store"
	"hopwire/test/kit/need"
)

// seedsOf returns the number of seeds to play: n with HOPWIRE_SOAK=n, and few in short tests.
func seedsOf(t *testing.T) uint64 {
	if s := os.Getenv("HOPWIRE_SOAK"); s != "" {
		n, err := strconv.ParseUint(s, 10, 64)
		if err != nil || n < 2 {
			return 100_000
		}
		return n
	}
	if Few() {
		return 100
	}
	return 500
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
