// Package heap tunes Go's garbage collector and scheduler for a process that runs brokers, and
// returns unused memory to the system.
package heap

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"time"

	"hopwire/internal/base/memlimit"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
)

const (
	trimInterval = time.Second
	// calmBytes is the most that an idle process allocates in one trimInterval.
	calmBytes = 2 << 20
	// trimBytes is the least that must have been allocated since the last trim.
	trimBytes = 64 << 20
	// A heap of up to spareBytes is trimmed only after spareIntervals idle intervals, because a burst
	// that must get its memory back from the system costs a fifth more CPU.
	spareBytes, spareIntervals = 256 << 20, 10
	// ballastBytes is the size of the ballast.
	ballastBytes = 64 << 20
	// maxHeadroomBytes limits the garbage that the ballast allows; see gcPercent.
	maxHeadroomBytes = 96 << 20
	// heapPercent is the share of the available memory for the Go heap. The rest is for the binary,
	// socket buffers and the page cache.
	heapPercent = 80
)

// Tuner holds the ballast.
type Tuner struct {
	ballast []byte
	// Summary is a line that describes the runtime's settings.
	Summary string
}

// Tune sets up the garbage collector for brokers with the given memory limits, in bytes. A limit
// of 0 is none.
func Tune(brokers []int64) *Tuner {
	b := ballast()
	return &Tuner{ballast: b, Summary: tuneRuntime(brokers, b)}
}

// Run keeps the collector tuned until ctx ends.
func (t *Tuner) Run(ctx context.Context) error {
	defer runtime.KeepAlive(t.ballast)
	if t.ballast != nil {
		taperBallast(ctx, 100)
	}
	trim(ctx)
	return nil
}

// ballast returns an allocation that raises the garbage collector's target. It is never touched, so
// it uses no physical memory. A busy broker has only a few MiB of live data, and without the
// ballast it would collect dozens of times a second, for a fifth of its CPU. There is no ballast if
// GOGC or GOMEMLIMIT is set.
func ballast() []byte {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return nil
	}
	c := make([]byte, ballastBytes)
	releasePages(c) // the runtime touches reused pages to zero them
	return c
}

// gcPercent returns the GOGC for a live heap of that size, without the ballast. At 100 the garbage
// may grow to the live heap plus the ballast. A large heap is collected rarely enough without the
// ballast, so the percentage is lowered to take the ballast's share back.
func gcPercent(live uint64) int {
	headroom := max(live, min(live+ballastBytes, maxHeadroomBytes))
	return int(100 * headroom / (live + ballastBytes))
}

// taperBallast applies gcPercent after each collection until ctx ends. A timer would be too slow:
// a burst fills the heap within a second.
func taperBallast(ctx context.Context, current int) {
	runtime.AddCleanup(new(*byte), func(current int) {
		if ctx.Err() != nil {
			debug.SetGCPercent(100)
			return
		}
		s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(s)
		live := s[0].Value.Uint64()
		// Setting the percentage stops the world, so small changes are left out.
		if p := gcPercent(live-min(live, ballastBytes)) / 5 * 5; p != current {
			current = p
			debug.SetGCPercent(p)
		}
		taperBallast(ctx, current)
	}, current)
}

// heapLimit returns the soft limit for the Go heap and the reason for it, or 0 for no limit. It is
// the sum of the brokers' memory limits if all have one, capped at heapPercent of the available
// memory.
func heapLimit(brokers []int64, m memlimit.Memory) (bytes int64, why string) {
	if !slices.Contains(brokers, 0) {
		for _, n := range brokers {
			bytes += n
		}
	}
	most := m.Bytes / 100 * heapPercent
	if most == 0 || bytes > 0 && bytes <= most {
		return bytes, "from memoryUsage"
	}
	whose := "machine"
	if m.Cgroup {
		whose = "cgroup"
	}
	return most, fmt.Sprintf("%d %% of the %s's %s", heapPercent, whose, plural.Bytes(m.Bytes))
}

// tuneRuntime sets Go's memory limit unless GOMEMLIMIT does, and returns a line that describes the
// runtime's settings.
func tuneRuntime(brokers []int64, ballast []byte) string {
	limit := "off"
	if given := os.Getenv("GOMEMLIMIT"); given != "" {
		limit = given
	} else if n, why := heapLimit(brokers, memlimit.Available()); n > 0 {
		debug.SetMemoryLimit(n + int64(len(ballast)))
		limit = plural.Bytes(n) + " (" + why + ")"
	}
	garbage := cmp.Or(os.Getenv("GOGC"), "100")
	if ballast != nil {
		garbage += " plus up to " + plural.Bytes(int64(len(ballast)))
	}
	return fmt.Sprintf("  runtime   GOMAXPROCS %d, GOMEMLIMIT %s, GOGC %s", runtime.GOMAXPROCS(0),
		limit, garbage)
}

// trim returns memory to the system when the process becomes idle after allocating much. An idle
// process collects no garbage, so the memory of large messages would stay resident for minutes. The
// first trim frees the garbage of start-up.
func trim(ctx context.Context) {
	debug.FreeOSMemory()
	var t trimmer
	rungroup.Every(ctx, trimInterval, func() {
		if t.due(heapFigures()) {
			debug.FreeOSMemory()
		}
	})
}

// heapFigures returns the bytes allocated since the process started, and the bytes that the heap
// holds, used or free, without the ballast.
func heapFigures() (allocated, held uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(s)
	held = s[1].Value.Uint64() + s[2].Value.Uint64()
	return s[0].Value.Uint64(), held - min(held, ballastBytes)
}

// trimmer decides when to return memory to the system.
type trimmer struct {
	last, trimmed uint64 // total allocation at the last check, and at the last trim
	calm          int    // consecutive idle intervals
}

// due takes the current heapFigures and reports whether to trim now.
func (t *trimmer) due(allocated, held uint64) bool {
	t.calm++
	if allocated-t.last >= calmBytes {
		t.calm = 0
	}
	t.last = allocated
	if t.calm == 0 || t.calm < spareIntervals && held <= spareBytes ||
		allocated-t.trimmed < trimBytes {
		return false
	}
	t.trimmed = allocated
	return true
}
