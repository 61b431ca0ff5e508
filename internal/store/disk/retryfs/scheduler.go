package retryfs

import (
	"context"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/base/rungroup"
)

// A compaction that meets damage fails, and pebble immediately picks the same one again: always in
// level 0, and in other levels after at most five minutes. To prevent that loop, a compaction that
// reaches a damaged block stalls there for a long time (DamagedTables.stall). It keeps its input
// tables reserved, so pebble compacts everything else, including newer writes. A compaction that
// does fail at damage delays the next one. When much of the store is garbage, stalled compactions
// are cancelled for a moment (DamagedTables.CancelStalled).

const (
	// stallTime is how long a compaction stalls at damage. It is finite because every table that
	// existed when the compaction began is kept until it ends, and its inputs keep overlapping.
	stallTime = 24 * time.Hour
	// warnEvery is how often a stalled compaction is reported.
	warnEvery = 30 * time.Second
	// maxStalled bounds the number of stalled compactions.
	maxStalled = 64
	// After a compaction has failed at damage, none starts for minPause. The pause doubles, up to
	// maxPause, with each failure that follows the previous one within failureMemory.
	minPause      = 100 * time.Millisecond
	maxPause      = 10 * time.Second
	failureMemory = time.Minute
)

// Scheduler grants as many compactions as pebble allows, like pebble's own scheduler. It differs in
// two ways: stalled compactions do not count, and it pauses after damage.
type Scheduler struct {
	stalled func() int // returns the number of stalled compactions

	db      pebble.DBForCompaction
	ticking *rungroup.Group
	poke    chan struct{}

	granting   sync.Mutex // held while db is asked for a compaction
	mu         sync.Mutex
	running    int
	opened     bool // pebble.Open, which waits for running compactions, has returned
	closed     bool
	held       bool // no compaction may start
	fails      int
	totalFails int64 // failures since Open
	failed     time.Time
	until      time.Time // no compaction starts before then
}

// grantEvery is how often the scheduler checks whether another compaction may start.
const grantEvery = 100 * time.Millisecond

// NewScheduler returns a scheduler. stalled returns the number of compactions stalled at damage.
func NewScheduler(stalled func() int) *Scheduler {
	return &Scheduler{stalled: stalled, poke: make(chan struct{}, 1),
		ticking: rungroup.New(context.Background())} // Unregister stops it
}

// MetDamage starts a pause.
func (s *Scheduler) MetDamage() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Sub(s.failed) > failureMemory {
		s.fails = 0
	}
	s.failed = now
	s.until = now.Add(min(minPause<<s.fails, maxPause))
	s.fails = min(s.fails+1, 10)
	s.totalFails++
}

// Begin allows compactions to start. Call it when the database is open.
func (s *Scheduler) Begin() {
	s.mu.Lock()
	s.opened = true
	s.mu.Unlock()
	s.UpdateGetAllowedWithoutPermission()
}

// Hold keeps new compactions from starting until it is called with false.
func (s *Scheduler) Hold(held bool) {
	s.mu.Lock()
	s.held = held
	s.mu.Unlock()
	s.UpdateGetAllowedWithoutPermission()
}

// Running returns the number of running compactions, including stalled ones.
func (s *Scheduler) Running() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running
}

// Failures returns how many compactions have failed at damage.
func (s *Scheduler) Failures() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.totalFails
}

// Register implements pebble.CompactionScheduler.
func (s *Scheduler) Register(_ int, db pebble.DBForCompaction) {
	s.db = db
	s.ticking.Go("store compactions", func(ctx context.Context) error {
		tick := time.NewTicker(grantEvery)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-s.poke:
			case <-ctx.Done():
				return nil
			}
			s.grant()
		}
	})
}

// Unregister implements pebble.CompactionScheduler.
func (s *Scheduler) Unregister() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.ticking.Stop()
	_ = s.ticking.Wait() // its goroutine returns no error
	s.granting.Lock()    // wait for a grant on another goroutine
	defer s.granting.Unlock()
}

// TrySchedule implements pebble.CompactionScheduler.
func (s *Scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mayRun() {
		return false, nil
	}
	s.running++
	return true, s
}

// mayRun reports whether another compaction may start now. The caller holds s.mu.
func (s *Scheduler) mayRun() bool {
	return s.opened && !s.closed && !s.held && time.Now().After(s.until) &&
		s.running < s.db.GetAllowedWithoutPermission()+s.stalled()
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler.
func (s *Scheduler) UpdateGetAllowedWithoutPermission() {
	select {
	case s.poke <- struct{}{}:
	default: // a check is already pending
	}
}

// grant starts waiting compactions for as long as mayRun allows.
func (s *Scheduler) grant() {
	s.granting.Lock()
	defer s.granting.Unlock()
	for {
		s.mu.Lock()
		may := s.mayRun()
		s.mu.Unlock()
		if !may {
			return
		}
		if waits, _ := s.db.GetWaitingCompaction(); !waits || !s.db.Schedule(s) {
			return
		}
		s.mu.Lock()
		s.running++
		s.mu.Unlock()
	}
}

// Started implements pebble.CompactionGrantHandle.
func (s *Scheduler) Started() {}

// MeasureCPU implements pebble.CompactionGrantHandle.
func (s *Scheduler) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle.
func (s *Scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}

// Done implements pebble.CompactionGrantHandle.
func (s *Scheduler) Done() {
	s.mu.Lock()
	s.running--
	s.mu.Unlock()
	s.grant()
}
