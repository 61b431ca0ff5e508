package retryfs

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/base/platform"
)

// ballastName is a file that occupies space only to release it when the disk is full.
const ballastName = "ballast"

// Options configures a SpaceMonitor. disk.Options documents the fields.
type Options struct {
	Dir          string
	ReserveBytes int64
	LimitBytes   int64
	Volatile     bool
	Poll         time.Duration
	OnFull       func(line string)
	OnSpace      func()
	Fail         func(error) // called with an error that the store cannot survive
}

// SpaceMonitor tracks the store's size and the free disk space. It is also the policy of the
// store's FS: it makes writes wait while the disk is full.
type SpaceMonitor struct {
	fs      vfs.FS
	opts    Options
	reserve int64
	stop    chan struct{} // closed by Halt
	halted  sync.Once
	used    atomic.Int64 // the store's size at the last tick, plus the bytes written since
	free    atomic.Int64 // -1 if unknown
	// measuredAt is when free was measured, as the time since created.
	measuredAt atomic.Int64
	created    time.Time
	// logs is the size of the write-ahead logs at the last tick, plus the bytes written since. A flush
	// or a restart writes their content again before it deletes them, so as much space must stay free.
	logs  atomic.Int64
	ticks chan struct{} // see Ticks
	soon  chan struct{} // requests an early tick

	sinceTick atomic.Int64 // bytes written since the last tick
	// wanted is the space that the last put needed if it was refused, and otherwise 0.
	wanted        atomic.Int64
	refused       atomic.Bool  // a put was refused since the last tick
	flushesWanted atomic.Int64 // ticks that wanted a flush since a put was last accepted

	mu      sync.Mutex
	ballast int64 // size of the ballast file; 0 if there is none
	waiting int   // operations that wait for space
}

// NewSpaceMonitor returns a monitor for the file system that holds o.Dir.
func NewSpaceMonitor(fsys vfs.FS, o Options) *SpaceMonitor {
	s := &SpaceMonitor{fs: fsys, opts: o, stop: make(chan struct{}), created: time.Now(),
		ticks: make(chan struct{}, 1), soon: make(chan struct{}, 1)}
	usage, err := fsys.GetDiskUsage(o.Dir)
	s.reserve = o.ReserveBytes
	if s.reserve == 0 && err == nil {
		s.reserve = min(64<<20, int64(usage.TotalBytes/8))
	}
	s.reserve = max(0, s.reserve)
	if _, err := fsys.Stat(fsys.PathJoin(s.opts.Dir, ballastName)); err == nil {
		s.ballast = s.reserve / 4 // left by the previous run
	}
	s.MeasureFree()
	return s
}

// Halt ends Watch and makes all operations that wait for space give up.
func (s *SpaceMonitor) Halt() { s.halted.Do(func() { close(s.stop) }) }

// MeasureFree asks the file system for the free space, stores it and returns it.
func (s *SpaceMonitor) MeasureFree() int64 {
	free := int64(-1)
	if usage, err := s.fs.GetDiskUsage(s.opts.Dir); err == nil {
		free = int64(min(usage.AvailBytes, 1<<62))
	}
	s.free.Store(free)
	s.measuredAt.Store(int64(time.Since(s.created)))
	return free
}

// Halted returns a channel that Halt closes.
func (s *SpaceMonitor) Halted() <-chan struct{} { return s.stop }

// Ticks returns a channel that receives a value after each round of Watch. It paces the store's
// background work.
func (s *SpaceMonitor) Ticks() <-chan struct{} { return s.ticks }

// Free returns the last measured free space, or -1 if it is unknown.
func (s *SpaceMonitor) Free() int64 { return s.free.Load() }

// Used returns the store's size in bytes.
func (s *SpaceMonitor) Used() int64 { return s.used.Load() }

// Logs returns the size of the write-ahead logs, which Used includes.
func (s *SpaceMonitor) Logs() int64 { return s.logs.Load() }

// Wrote accounts for bytes that were appended to the write-ahead log.
func (s *SpaceMonitor) Wrote(n int64) {
	s.logs.Add(n)
	if !s.opts.Volatile { // a volatile store has no log: its writes reach the disk later, compressed
		s.used.Add(n)
	}
	// A fast producer fills a small store between two ticks, mostly with consumed messages.
	if limit := s.opts.LimitBytes; limit > 0 && s.sinceTick.Add(n) > limit/8 {
		s.RefreshSoon()
	}
}

// RefreshSoon refreshes the figures without waiting for the next tick.
func (s *SpaceMonitor) RefreshSoon() {
	select {
	case s.soon <- struct{}{}:
	default: // already requested
	}
}

// Needs returns the free space below which the store is full.
func (s *SpaceMonitor) Needs() int64 { return s.reserve + s.logs.Load() }

// Full reports whether the free space is known and below a limit.
func Full(free, limit int64) bool { return free >= 0 && free < limit }

// A measurement that has found ampleBytes to spare stands for ampleTime, in which no disk can be
// filled by writing. That saves most writes of the store a system call.
const (
	ampleBytes = 4 << 30
	ampleTime  = 50 * time.Millisecond
)

// Refuses reports whether the disk is too full for a put of this size.
func (s *SpaceMonitor) Refuses(size int64) bool {
	needed := s.reserve/2 + s.logs.Load() + 2*size
	isRecent := time.Since(s.created)-time.Duration(s.measuredAt.Load()) < ampleTime
	isAmple := isRecent && s.Free() >= needed+ampleBytes
	if !isAmple && Full(s.MeasureFree(), needed) {
		s.wanted.Store(2 * size)
		s.refused.Store(true)
		return true
	}
	s.wanted.Store(0)
	s.flushesWanted.Store(0)
	return false
}

// hasSpare implements policy.
func (s *SpaceMonitor) hasSpare() bool { return !Full(s.MeasureFree(), s.reserve/4) }

// hasPlenty implements policy.
func (s *SpaceMonitor) hasPlenty() bool { return !Full(s.Free(), 2*s.Needs()) }

// Watch refreshes the figures until Halt is called. It calls flush when the write-ahead logs are
// the reason that the store is full.
func (s *SpaceMonitor) Watch(used, logs func() int64, flush func()) {
	tick := time.NewTicker(s.opts.Poll)
	defer tick.Stop()
	for {
		s.sinceTick.Store(0)
		s.used.Store(used())
		s.logs.Store(logs())
		free, need := s.MeasureFree(), s.Needs()
		switch {
		case s.refused.Swap(false) && !s.opts.Volatile:
			s.flushWithBackoff(flush)
		case free > 2*need:
			s.createBallast()
		case Full(free, need) && need > s.reserve+s.reserve/8:
			s.flushWithBackoff(flush)
		case Full(free, need) && !s.opts.Volatile && !Full(free, s.reserve/4):
			s.flushWithBackoff(flush) // a full store gets no puts, and an idle log may be large
		}
		select {
		case s.ticks <- struct{}{}:
		default: // the previous tick is still pending
		}
		select {
		case <-tick.C:
		case <-s.soon:
		case <-s.stop:
			return
		}
	}
}

// logsRound is the number of flushes after which every recycled write-ahead log has been reused.
const logsRound = 6

// flushWithBackoff flushes logsRound times, and then at doubling intervals. Each flush adds an
// overlapping table, a full disk cannot compact them, and too many of them would block deletes too.
func (s *SpaceMonitor) flushWithBackoff(flush func()) {
	if n := s.flushesWanted.Add(1); n <= logsRound || n&(n-1) == 0 {
		flush()
	}
}

// Tight reports whether the store is near its limit or the disk is nearly full.
func (s *SpaceMonitor) Tight() bool {
	used, limit := s.used.Load(), s.opts.LimitBytes
	return limit > 0 && used > limit/4*3 ||
		!s.opts.Volatile && Full(s.Free(), 2*s.Needs()+s.wanted.Load())
}

// Short reports whether half of the limit is used or the disk is nearly full.
func (s *SpaceMonitor) Short() bool {
	return s.opts.LimitBytes > 0 && s.used.Load() > s.opts.LimitBytes/2 || s.Tight()
}

// createBallast creates the ballast, a quarter of the reserve, if it is missing. Failure is
// harmless.
func (s *SpaceMonitor) createBallast() {
	s.mu.Lock()
	defer s.mu.Unlock()
	size := s.reserve / 4
	if s.ballast > 0 || size == 0 || s.waiting > 0 || s.opts.Volatile {
		return
	}
	name := s.fs.PathJoin(s.opts.Dir, ballastName)
	f, err := s.fs.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return
	}
	defer f.Close()
	if err := f.Preallocate(0, size); err != nil {
		_ = s.fs.Remove(name)
		return
	}
	s.ballast = size
}

// releaseBallast deletes the ballast, and reports whether there was one.
func (s *SpaceMonitor) releaseBallast() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ballast == 0 {
		return false
	}
	s.ballast = 0
	return s.fs.Remove(s.fs.PathJoin(s.opts.Dir, ballastName)) == nil
}

// begin implements policy.
func (s *SpaceMonitor) begin() {
	s.mu.Lock()
	s.waiting++
	first := s.waiting == 1
	s.mu.Unlock()
	if first && s.opts.OnFull != nil {
		s.opts.OnFull(fmt.Sprintf("store %s: the disk is full and all writes are blocked: free some"+
			" space", s.opts.Dir))
	}
}

// end implements policy.
func (s *SpaceMonitor) end() {
	s.mu.Lock()
	s.waiting--
	last := s.waiting == 0
	s.mu.Unlock()
	if last && s.opts.OnSpace != nil {
		s.opts.OnSpace()
	}
}

// pause implements policy.
func (s *SpaceMonitor) pause() bool {
	if s.releaseBallast() {
		return true
	}
	select {
	case <-time.After(s.opts.Poll):
		return true
	case <-s.stop:
		return false
	}
}

// ErrHalted is the failure of a store that was closed, or whose Open was cancelled, while it waited
// for space. Everything that was confirmed is in the write-ahead logs.
var ErrHalted = errors.New("it was closed while waiting for disk space")

// broken implements policy. It blocks the caller forever, with any locks that it holds, so that the
// failed operation has no further effect.
func (s *SpaceMonitor) broken(err error) {
	select {
	case <-s.stop:
		if platform.IsNoSpace(err) {
			err = ErrHalted
		}
	default:
	}
	s.opts.Fail(err)
	select {}
}
