package heap

import (
	"os"
	"runtime"
	"runtime/metrics"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/base/memlimit"
	"hopwire/test/kit/need"
)

func TestMemoryIsReturnedWhenIdleAfterABurst(t *testing.T) {
	const mib = 1 << 20
	var tr trimmer
	for i, c := range []struct {
		allocated uint64
		want      bool
	}{
		{63 * mib, false}, {63*mib + 1000, false}, // little
		{1000 * mib, false}, {1010 * mib, false}, {1011 * mib, true}, // much, and then calm
		{1011 * mib, false}, {1012 * mib, false}, {1013 * mib, false}, // once
		{2000 * mib, false}, {2000 * mib, true},
	} {
		if got := tr.due(c.allocated, spareBytes+1); got != c.want {
			t.Errorf("[%d] after %d MiB: %t", i, c.allocated/mib, got)
		}
	}
}

func TestASmallHeapKeepsItsMemoryBetweenBursts(t *testing.T) {
	var tr trimmer
	for burst, looks := range []int{spareIntervals - 1, spareIntervals - 1, 2 * spareIntervals} {
		for look := range looks + 1 {
			if got := tr.due(uint64(burst+1)<<30, spareBytes); got != (look == spareIntervals) {
				t.Errorf("%d calm looks after burst %d: %t", look, burst, got)
			}
		}
	}
}

func TestTheBallastDelaysCollections(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	held := ballast()
	runtime.GC()
	goal := []metrics.Sample{{Name: "/gc/heap/goal:bytes"}}
	metrics.Read(goal)
	if g := goal[0].Value.Uint64(); g < 2*ballastBytes {
		t.Errorf("garbage is collected when the heap has %d bytes", g)
	}
	runtime.KeepAlive(held)
}

func TestALargeHeapGetsNoExtraGarbageFromTheBallast(t *testing.T) {
	for _, c := range []struct{ liveMiB, garbageMiB uint64 }{
		{0, 64}, {16, 80}, {32, 96}, {64, 96}, {96, 96}, {192, 192},
	} {
		live := c.liveMiB << 20
		if got := (live + ballastBytes) / 100 * uint64(gcPercent(live)); (got+1<<19)>>20 !=
			c.garbageMiB {
			t.Errorf("%+v: %d MiB", c, (got+1<<19)>>20)
		}
	}
}

func TestGCSettingsInTheEnvironmentDisableTheBallast(t *testing.T) {
	for name, value := range map[string]string{"GOGC": "400", "GOMEMLIMIT": "64MiB"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("GOGC", "")
			t.Setenv("GOMEMLIMIT", "")
			t.Setenv(name, value)
			if c := ballast(); c != nil {
				t.Errorf("it has %d bytes", len(c))
			}
		})
	}
}

func TestReleasedPagesAreNotResident(t *testing.T) {
	need.Linux(t)
	b := make([]byte, ballastBytes)
	for i := range b {
		b[i] = 1
	}
	before := residentBytes(t)
	releasePages(b)
	if freed := before - residentBytes(t); freed < ballastBytes/2 {
		t.Errorf("%d bytes less are resident", freed)
	}
	if b[0] != 0 || b[len(b)-1] != 0 {
		t.Error("it is not zeros")
	}
}

func residentBytes(t *testing.T) int64 {
	t.Helper()
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		t.Fatal(err)
	}
	pages, err := strconv.ParseInt(strings.Fields(string(text))[1], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return pages * int64(os.Getpagesize())
}

func TestTheHeapLimitFollowsBrokerLimitsAndAvailableMemory(t *testing.T) {
	box, host := memlimit.Memory{Bytes: 1000, Cgroup: true}, memlimit.Memory{Bytes: 1000}
	for _, c := range []struct {
		brokers []int64
		memory  memlimit.Memory
		want    int64
		why     string
	}{
		{[]int64{300, 400}, box, 700, "from memoryUsage"},
		{[]int64{500, 400}, box, 800, "80 % of the cgroup's 1000 B"},
		{[]int64{300, 0}, host, 800, "80 % of the machine's 1000 B"},
		{[]int64{300}, memlimit.Memory{}, 300, "from memoryUsage"},
		{[]int64{0}, memlimit.Memory{}, 0, "from memoryUsage"},
	} {
		if got, why := heapLimit(c.brokers, c.memory); got != c.want || why != c.why {
			t.Errorf("%+v: %d, %s", c, got, why)
		}
	}
}
