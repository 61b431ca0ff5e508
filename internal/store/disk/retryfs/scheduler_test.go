package retryfs

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// wanting is a database that always wants a compaction and may run one.
type wanting struct{ begun atomic.Int64 }

func (*wanting) GetAllowedWithoutPermission() int { return 1 }
func (*wanting) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	return true, pebble.WaitingCompaction{}
}

func (w *wanting) Schedule(pebble.CompactionGrantHandle) bool {
	w.begun.Add(1)
	return true
}

// After a compaction has met damage, the next one does not start at once. Stalled compactions do
// not count towards the limit.
func TestCompactionsPauseAfterDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stalled atomic.Int64
		w := &wanting{}
		s := NewScheduler(func() int { return int(stalled.Load()) })
		s.Register(1, w)
		s.grant()
		if w.begun.Load() != 0 {
			t.Error("one runs before the database is open")
		}
		s.Begin()
		synctest.Wait()
		if n := w.begun.Load(); n != 1 {
			t.Errorf("%d run", n)
		}
		for range 100 {
			s.MetDamage()
			s.Done()
			if ok, _ := s.TrySchedule(); ok {
				t.Fatal("one begins at once")
			}
			for n := w.begun.Load(); w.begun.Load() == n; {
				time.Sleep(grantEvery)
			}
		}
		if now := time.Now(); now.Sub(s.failed) > 2*maxPause {
			t.Error("the last pause is longer than", maxPause)
		}
		w.begun.Store(0)
		stalled.Store(2)
		s.grant()
		if n := w.begun.Load(); n != 2 {
			t.Errorf("beside 2 that stay %d more run", n)
		}
		s.Unregister()
	})
}
