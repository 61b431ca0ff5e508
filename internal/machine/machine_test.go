package machine

import (
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestACgroupCountsWhereItHasLessThanTheMachine(t *testing.T) {
	none := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	for i, c := range []struct {
		system, cgroup memlimit.Provider
		want           Memory
	}{
		{memlimit.Limit(8), memlimit.Limit(2), Memory{2, true}},
		{memlimit.Limit(8), memlimit.Limit(9), Memory{8, false}},
		{memlimit.Limit(8), none, Memory{8, false}},
		{none, memlimit.Limit(2), Memory{2, true}},
		{none, memlimit.Limit(1 << 63), Memory{}},
	} {
		if got := least(c.system, c.cgroup); got != c.want {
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
