package cli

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

	"hopwire"
	"hopwire/internal/machine"
	"hopwire/internal/plural"
)

const (
	trimLook = time.Second
	// calmBytes is what may be allocated from one look to the next when little is to be done.
	calmBytes = 2 << 20
	// trimBytes is what must have been allocated since memory was last given back.
	trimBytes = 64 << 20
	// A heap of up to spareBytes keeps its memory for spareLooks calm looks: a burst that has to
	// fetch it from the system anew costs a fifth more CPU.
	spareBytes, spareLooks = 256 << 20, 10
	// cushionBytes is what may lie as garbage in a small heap: see cushion.
	cushionBytes = 64 << 20
	// heapPercent of the memory there is may be Go's; the rest is for the program itself, sockets
	// and what is on its way to the disk.
	heapPercent = 80
)

// cushion counts as memory in use for the garbage collector alone. Nobody touches it, so there is
// no memory behind it. What is on its way through a busy broker takes a few MiB, and is garbage
// soon: collected each time it has doubled, it was so dozens of times a second, a fifth of all CPU.
// There is none where the environment says how much garbage may lie.
func cushion() []byte {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return nil
	}
	c := make([]byte, cushionBytes)
	vacate(c) // of memory that was in use before, the runtime makes zeros
	return c
}

// heapLimit is near what size garbage is collected more often, where the heap would else grow to
// twice of what is in use: what the brokers' limits allow, if all have one, within the memory there
// is. It comes with its reason; 0 is no limit.
func heapLimit(brokers []int64, m machine.Memory) (bytes int64, why string) {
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

// tune sets Go's memory limit, unless the environment does, and tells in one line what the runtime
// works with. Processors are the runtime's own choice, which follows a cgroup's quota.
func tune(setups []*hopwire.Setup, cushion []byte) string {
	var brokers []int64
	for _, s := range setups {
		brokers = append(brokers, s.MemoryBytes())
	}
	limit := "off"
	if given := os.Getenv("GOMEMLIMIT"); given != "" {
		limit = given
	} else if n, why := heapLimit(brokers, machine.Available()); n > 0 {
		debug.SetMemoryLimit(n + int64(len(cushion)))
		limit = plural.Bytes(n) + " (" + why + ")"
	}
	garbage := cmp.Or(os.Getenv("GOGC"), "100")
	if cushion != nil {
		garbage += " plus " + plural.Bytes(int64(len(cushion)))
	}
	return fmt.Sprintf("  runtime   GOMAXPROCS %d, GOMEMLIMIT %s, GOGC %s", runtime.GOMAXPROCS(0),
		limit, garbage)
}

// trim gives memory back to the system when much was allocated and nothing is any more. Without it
// what large messages took stays resident for minutes: nobody collects garbage while nothing is
// allocated. It begins with what reading the command line and the files left.
func trim(ctx context.Context) error {
	debug.FreeOSMemory()
	tick := time.NewTicker(trimLook)
	defer tick.Stop()
	var t trimmer
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if t.due(heapFigures()) {
			debug.FreeOSMemory()
		}
	}
}

// heapFigures gives the bytes that were allocated since the start of the process, and those that
// the heap has from the system beside the cushion, in use or not.
func heapFigures() (allocated, held uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(s)
	held = s[1].Value.Uint64() + s[2].Value.Uint64()
	return s[0].Value.Uint64(), held - min(held, cushionBytes)
}

// trimmer decides when memory is given back.
type trimmer struct {
	last, trimmed uint64 // what was allocated until the last look, and until the last trim
	calm          int    // looks in a row
}

// due takes a look at the heapFigures.
func (t *trimmer) due(allocated, held uint64) bool {
	if t.calm++; allocated-t.last >= calmBytes {
		t.calm = 0
	}
	t.last = allocated
	if t.calm == 0 || t.calm < spareLooks && held <= spareBytes || allocated-t.trimmed < trimBytes {
		return false
	}
	t.trimmed = allocated
	return true
}
