package memlimit

import (
	"testing"
	"testing/fstest"

	automem "github.com/KimMachineGun/automemlimit/memlimit"
)

func TestACgroupCountsWhereItHasLessThanTheMachine(t *testing.T) {
	none := func() (uint64, error) { return 0, automem.ErrNoLimit }
	for i, c := range []struct {
		system, cgroup automem.Provider
		want           Memory
	}{
		{automem.Limit(8), automem.Limit(2), Memory{2, true}},
		{automem.Limit(8), automem.Limit(9), Memory{8, false}},
		{automem.Limit(8), none, Memory{8, false}},
		{none, automem.Limit(2), Memory{2, true}},
		{none, automem.Limit(1 << 63), Memory{}},
	} {
		if got := smallest(c.system, c.cgroup); got != c.want {
			t.Errorf("row %d: %+v, want %+v", i, got, c.want)
		}
	}
}

func TestBuffersShrinkWithTheMemory(t *testing.T) {
	for mib, want := range map[int64]uint{0: 0, 2048: 0, 1024: 1, 256: 3, 128: 4, 1: 4} {
		if got := (Memory{Bytes: mib << 20}).Shrink(); got != want {
			t.Errorf("%d MiB: halved %d times, want %d", mib, got, want)
		}
	}
}

func TestTheLowestMemoryHighOfTheCgroupAndItsAncestorsCounts(t *testing.T) {
	const service = "0::/system.slice/hopwire.service\n"
	for _, c := range []struct {
		groups, root, slice, unit string
		want                      Memory
	}{
		{service, "", "max\n", "4\n", Memory{4, true}},
		{service, "", "3\n", "4\n", Memory{3, true}},
		{service, "", "max\n", "7\n", Memory{6, true}}, // memory.max is lower
		{service, "", "max\n", "max\n", Memory{6, true}},
		{"0::/\n", "5\n", "1\n", "1\n", Memory{5, true}}, // a container
		{"10:memory:/system.slice\n", "", "1\n", "1\n", Memory{6, true}},
	} {
		root := fstest.MapFS{
			"proc/self/cgroup":                       {Data: []byte(c.groups)},
			"sys/fs/cgroup/memory.high":              {Data: []byte(c.root)},
			"sys/fs/cgroup/system.slice/memory.high": {Data: []byte(c.slice)},

			"sys/fs/cgroup/system.slice/hopwire.service/memory.high": {Data: []byte(c.unit)},
		}
		if got := smallest(automem.Limit(8), automem.Limit(6), memoryHigh(root)); got != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
