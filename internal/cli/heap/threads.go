package heap

import (
	"os"
	"runtime"
)

// SpareThread lets Go run three threads at once on a machine with two processors, unless GOMAXPROCS
// is set. Call it before Tune if a broker has a store.
//
// A thread that waits for a sync keeps its place in Go's scheduler for a while, and a compaction or
// the collector can hold the other place for 10 ms, during which no socket is read. With a third,
// the kernel decides instead. That costs a stream of non-persistent messages up to a tenth more
// CPU. On one processor a second thread only costs.
func SpareThread() {
	if os.Getenv("GOMAXPROCS") == "" && runtime.NumCPU() == 2 && runtime.GOMAXPROCS(0) == 2 {
		runtime.GOMAXPROCS(3)
	}
}
