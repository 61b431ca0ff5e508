package retryfs

import (
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/base/platform"
	"hopwire/internal/store/disk/integrity"
)

// When a block has a wrong checksum, pebble searches for a flipped bit by trying each one. That
// takes 0.1 s for a block of small records and several seconds for a piece of a large body, on
// every read. So once a table is known to be damaged, its blocks are checked here first, and a
// damaged block fails before pebble sees it. Blocks that compactions read are always checked.

// DamagedTables tracks the tables in which damage was found, and the compactions stalled at them.
type DamagedTables struct {
	sync.Mutex
	flags   map[string]*atomic.Bool // by file name, for each table that has been opened
	found   atomic.Bool             // see Found
	all     bool                    // treat every table as damaged
	stop    <-chan struct{}         // ends the stalled compactions; may be nil
	warn    func(error)             // reports a stalled compaction
	stalled atomic.Int32            // the number of stalled compactions
	cancel  chan struct{}           // closed to cancel the stalled compactions
	onStall func()                  // called when a compaction stalls; may be nil
}

// errCancelled ends a stalled compaction. Pebble treats it as one that gave way to other work, so
// its tables can be compacted again at once.
var errCancelled = fmt.Errorf("compaction cancelled to free space: %w",
	pebble.ErrCancelledCompaction)

// NewDamagedTables returns an empty set. Closing stop ends the stalled compactions. warn is called
// periodically while one is stalled.
func NewDamagedTables(stop <-chan struct{}, warn func(error)) *DamagedTables {
	return &DamagedTables{stop: stop, warn: warn, cancel: make(chan struct{})}
}

// CancelStalled ends the compactions that are stalled now, but not those that stall later.
func (s *DamagedTables) CancelStalled() {
	s.Lock()
	defer s.Unlock()
	close(s.cancel)
	s.cancel = make(chan struct{})
}

// OnStall sets a function that is called when a compaction stalls; nil removes it.
func (s *DamagedTables) OnStall(f func()) {
	s.Lock()
	defer s.Unlock()
	s.onStall = f
}

// Stalled returns the number of compactions that are stalled at damage.
func (s *DamagedTables) Stalled() int { return int(s.stalled.Load()) }

// stall blocks a compaction that has reached damage (see Scheduler), and returns the error with
// which it should end.
func (s *DamagedTables) stall(damage error) error {
	s.Lock()
	cancel, onStall := s.cancel, s.onStall
	s.Unlock()
	defer s.stalled.Add(-1)
	if s.stalled.Add(1) > maxStalled {
		return damage
	}
	if onStall != nil {
		onStall()
	}
	tick := time.NewTicker(warnEvery)
	defer tick.Stop()
	for end := time.Now().Add(stallTime); time.Now().Before(end); {
		s.warn(damage)
		select {
		case <-tick.C:
		case <-cancel:
			return errCancelled
		case <-s.stop:
			return damage
		}
	}
	return damage
}

// Any reports whether damage was found in a table that still exists.
func (s *DamagedTables) Any() bool { return s.anyOf(false) }

// AnyBlob reports whether damage was found in a blob file that still exists.
func (s *DamagedTables) AnyBlob() bool { return s.anyOf(true) }

func (s *DamagedTables) anyOf(blobs bool) bool {
	s.Lock()
	defer s.Unlock()
	for name, flag := range s.flags {
		if flag.Load() && integrity.IsBlob(name) == blobs {
			return true
		}
	}
	return false
}

// flag returns the damage flag of a table.
func (s *DamagedTables) flag(path string) *atomic.Bool {
	s.Lock()
	defer s.Unlock()
	name := filepath.Base(path)
	if s.flags == nil {
		s.flags = map[string]*atomic.Bool{}
	}
	if s.flags[name] == nil {
		s.flags[name] = &atomic.Bool{}
		s.flags[name].Store(s.all)
	}
	return s.flags[name]
}

// Add records that damage was found in a table or a blob file.
func (s *DamagedTables) Add(path string) {
	if known := s.flag(path).Swap(true); known {
		return
	}
	s.Lock()
	defer s.Unlock()
	s.updateFound()
}

// Found reports whether damage was found in any file that still exists. It takes no lock.
func (s *DamagedTables) Found() bool { return s.found.Load() }

// updateFound needs the lock.
func (s *DamagedTables) updateFound() {
	found := false
	for _, flag := range s.flags {
		found = found || flag.Load()
	}
	s.found.Store(found)
}

func (s *DamagedTables) forget(path string) {
	s.Lock()
	defer s.Unlock()
	delete(s.flags, filepath.Base(path))
	if s.Found() {
		s.updateFound()
	}
}

// tableFile is a table that is open for reading.
type tableFile struct {
	vfs.File
	path     string
	tables   *DamagedTables
	damaged  *atomic.Bool
	compacts bool // a compaction is reading
}

// ReadAt implements vfs.File.
func (f *tableFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	if platform.IsUnreadable(err) {
		return n, &integrity.UnreadableError{Path: f.path, Offset: at, Err: err}
	}
	if err != nil || !f.compacts && !f.damaged.Load() {
		return n, err
	}
	err = integrity.Check(f.File, f.path, b[:n], at)
	if err != nil && f.compacts {
		f.tables.Add(f.path)
		err = f.tables.stall(err)
	}
	return n, err
}
