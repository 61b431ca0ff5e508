package retryfs

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// leaving is a disk with a fixed number of free bytes.
type leaving struct {
	vfs.FS
	free uint64
}

func (l leaving) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: l.free}, nil
}

func TestSpaceIsFreedWhenTheDiskIsNearlyFull(t *testing.T) {
	for _, c := range []struct {
		free           uint64
		put            int64
		tight, flushes bool
	}{{1000, 10, false, false}, {150, 10, true, false}, {1000, 600, true, true}} {
		s := NewSpaceMonitor(leaving{vfs.NewMem(), c.free}, Options{ReserveBytes: 100, Poll: time.Hour})
		s.Refuses(c.put)
		s.Halt() // so it looks once
		flushed, none := false, func() int64 { return 0 }
		s.Watch(none, none, func() { flushed = true })
		if s.Tight() != c.tight || flushed != c.flushes {
			t.Errorf("%+v: tight %v, flushed %v", c, s.Tight(), flushed)
		}
	}
}

func TestAnOversizedLogIsNotReused(t *testing.T) {
	for size, want := range map[int]int64{100: 100, 101: 0} {
		fs := FailFast(vfs.NewMem(), func(err error) { t.Fatal(err) })
		fs.LogBytes = 100
		f, _ := fs.Create("000001.log", vfs.WriteCategoryUnspecified)
		_, _ = f.Write(make([]byte, size))
		_ = f.Close()
		f, err := fs.ReuseForWrite("000001.log", "000002.log", vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		names, _ := fs.List("")
		if info, _ := f.Stat(); info.Size() != want || len(names) != 1 {
			t.Errorf("of %d bytes %d are left, in %v", size, info.Size(), names)
		}
	}
}

// Each flush adds an overlapping table, and a full disk cannot compact them.
func TestFlushesThatFreeNothingBecomeRare(t *testing.T) {
	for name, c := range map[string]struct {
		free      uint64
		put, logs int64
	}{"refused": {1000, 600, 0}, "large logs": {140, 0, 50}, "old logs": {90, 0, 0}} {
		s := NewSpaceMonitor(leaving{vfs.NewMem(), c.free}, Options{ReserveBytes: 100, Poll: time.Hour})
		s.Halt()
		logs := func() int64 { return c.logs }
		flushesIn := func(looks int) (n int) {
			for range looks {
				if c.put > 0 {
					s.Refuses(c.put)
				}
				s.Watch(logs, logs, func() { n++ })
			}
			return n
		}
		if n := flushesIn(1000); n > 15 {
			t.Errorf("%s: %d flushes", name, n)
		}
		s.Refuses(1)
		if n := flushesIn(6); n != 6 {
			t.Errorf("%s: %d of 6 flushes after a put was taken", name, n)
		}
	}
}

func TestOnlyAmpleSpaceIsNotMeasuredForEachPut(t *testing.T) {
	for free, stands := range map[uint64]bool{ampleBytes + 52: true, ampleBytes + 51: false} {
		synctest.Test(t, func(t *testing.T) {
			disk := &leaving{vfs.NewMem(), free}
			s := NewSpaceMonitor(disk, Options{ReserveBytes: 100})
			disk.free = 0
			if refuses := s.Refuses(1); refuses == stands {
				t.Errorf("with %d bytes free a moment ago, Refuses = %v", free, refuses)
			}
			<-time.After(ampleTime)
			if !s.Refuses(1) {
				t.Errorf("with %d bytes free %v ago, Refuses = false, want true", free, ampleTime)
			}
		})
	}
}
