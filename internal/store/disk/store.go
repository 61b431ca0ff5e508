package disk

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/retryfs"
)

// Store is a store.Store in a directory. One goroutine may call Apply, and any may read.
type Store struct {
	opts           Options
	lock           io.Closer
	fs             retryfs.FS // the file system that pebble uses
	db             *pebble.DB
	space          *retryfs.SpaceMonitor
	scheduler      *retryfs.Scheduler
	jobs           chan func()        // work for the writer goroutine; see onWriter
	run            *rungroup.Group    // the writer goroutine, and those of Close
	watch          *rungroup.Group    // the space monitor, compactLoop and the lock check
	stopBackground context.CancelFunc // stops the goroutines of watch
	compactor      compactor
	splitter       tableSplitter
	sampler        bodySampler
	rewritesBlobs  atomic.Bool // compactions copy bodies to new blob files; see rewriteBlobs
	apply          applier     // only Apply uses it, and format
	applying       atomic.Bool // a batch is being written, or was when the store failed

	reclaimer reclaimer

	format int // of the directory

	warned   warnings
	failOnce sync.Once
	failed   chan struct{} // closed after failure is set
	failure  error
	// abandonable is set while a write is in onCaller. Whoever clears it owns the write's locks.
	abandonable atomic.Pointer[func(error)]

	closing sync.Once
	use     sync.RWMutex // read-locked while db is in use; Close takes the write lock
	closed  bool

	applyMu sync.Mutex // held during one Apply
	// sequences put since background work took its view; nil if not tracked
	puts map[store.DestID]span

	expiredMu sync.Mutex // held during one Expired
	mu        sync.RWMutex
	dests     map[store.DestID]*destState
	expLow    int64 // no stored message expires earlier, according to the last scan
	putLow    int64 // the earliest expiration put since the last scan began
	orphans   map[store.ExpiredRef]bool
	snapshots map[*snapshot]bool // the open ones
}

// Open opens the store in o.Dir, and creates it if there is none. If the directory is in use, Open
// waits until ctx ends, unless o.NoWait is set.
func Open(ctx context.Context, o Options) (*Store, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	fs := cmp.Or(o.FS, vfs.Default)
	background, stopBackground := context.WithCancel(context.Background())
	s := &Store{opts: o, stopBackground: stopBackground, jobs: make(chan func()),
		failed: make(chan struct{}), snapshots: map[*snapshot]bool{},
		dests: map[store.DestID]*destState{}, orphans: map[store.ExpiredRef]bool{}, expLow: minTime,
		putLow: maxTime, run: rungroup.New(context.Background()),
		watch: rungroup.New(background)} // Close stops both groups
	s.apply.s, s.reclaimer.released = s, []span{allSeqs}
	if err := integrity.MakeDir(fs, o.Dir); err != nil {
		return nil, message.Errorf(message.Unavailable, "store %s: cannot create the directory: %w",
			o.Dir, err)
	}
	var err error
	if s.lock, err = o.acquire(ctx); err != nil {
		return nil, err
	}
	if o.Prepare != nil {
		if err = o.Prepare(); err != nil {
			return nil, errors.Join(err, s.lock.Close())
		}
	}
	if err = s.open(ctx, fs); err != nil {
		s.unlockUnlessFailed()
		// readError has already added the remedy to those
		if !errors.As(err, new(*integrity.UnreadableError)) {
			err = s.withRemedy(err)
		}
		return nil, err
	}
	return s, nil
}

// open is the part of Open that runs with the directory locked.
func (s *Store) open(ctx context.Context, fs vfs.FS) error {
	ledger, err := s.inspect(fs)
	if err != nil {
		return err
	}
	dir := s.databaseDir(fs)
	s.opts.fitMemTable(fs)
	s.splitter.windowBytes = s.opts.MemTableBytes
	s.space = retryfs.NewSpaceMonitor(fs, s.opts.spaceOptions(s.fail))
	s.fs = retryfs.New(fs, s.space, retryfs.NewDamagedTables(s.space.Halted(), s.warnDamaged),
		s.opts.Volatile)
	opened := context.AfterFunc(ctx, s.space.Halt)
	s.scheduler = retryfs.NewScheduler(s.fs.Damaged.Stalled)
	s.run.Go("store write", s.writeLoop)
	err = s.onWriter(func() (err error) {
		if err = integrity.MakeDir(s.fs, dir); err == nil && !s.opts.Volatile {
			s.fs.Ledger, err = integrity.OpenLedger(s.fs, dir, ledger)
		}
		if err == nil {
			s.db, err = pebble.Open(dir, s.pebbleOptions(s.fs))
		}
		if err != nil {
			return s.openError(err)
		}
		if err = s.checkTables(ctx, fs, dir); err != nil {
			return err
		}
		s.scheduler.Begin()
		return nil
	})
	if err == nil {
		err = s.loadHeaders()
	}
	if err == nil {
		err = s.loadJobTotals()
	}
	if !opened() && err == nil {
		err = unavailable(s.opts.Dir, context.Cause(ctx))
	}
	if err != nil {
		s.space.Halt()
		s.stopBackground()
		switch {
		case s.db != nil:
			_, _ = s.closeDB(nil) // err already reports why the open failed
		case s.fs.Ledger != nil && !s.hasFailed():
			close(s.jobs)
			_ = s.fs.Ledger.Close()
		default:
			close(s.jobs)
		}
		return err
	}
	for _, line := range []string{integrity.Leftovers(fs, s.opts.Dir), integrity.Obstacle(fs,
		s.opts.Dir)} {
		if line != "" {
			s.warn(line)
		}
	}
	s.watch.Go("store space", func(context.Context) error {
		s.space.Watch(s.usedBytes, s.logBytes, s.flush)
		return nil
	})
	s.watch.Go("store tidy", s.compactLoop)
	s.watch.Go("store lock", s.keepLockAlive)
	return nil
}

func (s *Store) databaseDir(fs vfs.FS) string {
	return fs.PathJoin(s.opts.Dir, integrity.DBName(fs, s.opts.Dir))
}

// inspect finishes an interrupted repair, then checks the directory's format and files.
func (s *Store) inspect(fs vfs.FS) (ledger integrity.LedgerState, err error) {
	if s.opts.Volatile {
		if _, err := fs.Stat(s.databaseDir(fs)); err == nil {
			return ledger, message.Errorf(message.Internal, "store %s: %s already exists", s.opts.Dir,
				integrity.DB)
		}
		s.format = formatNewest // it is never opened again
		return ledger, nil
	}
	if err = integrity.FinishSwap(fs, s.opts.Dir); err != nil {
		return ledger, message.Errorf(message.Unavailable, "store %s: cannot finish an interrupted"+
			" repair: %w", s.opts.Dir, err)
	}
	notSeparated := SeparateFromKahaDB(fs, s.opts.Dir)
	if s.format, err = checkFormat(fs, s.opts.Dir); err != nil {
		return ledger, err
	}
	settleFormat(fs, s.opts.Dir, s.format)
	if isReplicaFormat(s.format) && !s.opts.Replica {
		return ledger, message.Errorf(message.IllegalState, "store %s: it belongs to a"+
			" <replicatedStore>, whose other members may have newer messages: configure that element,"+
			" or restore a backup into an empty directory", s.opts.Dir)
	}
	if notSeparated != nil { // the disk may be full, and only a running broker can free space
		s.warn(notSeparated.Error())
	}
	return s.verifyFiles(fs, s.databaseDir(fs))
}

// writeLoop is the goroutine that writes to pebble for callers that must return. It blocks forever
// when pebble gives up (see logger.Fatalf), so a goroutine that waits for it must also watch
// s.failed.
func (s *Store) writeLoop(context.Context) error {
	for f := range s.jobs {
		f()
	}
	return nil
}

// onWriter runs f on the writer goroutine and returns its error, or the store's failure.
func (s *Store) onWriter(f func() error) error {
	done := make(chan error, 1)
	select {
	case s.jobs <- func() { done <- f() }:
	case <-s.failed:
		return s.failure
	}
	select {
	case err := <-done:
		if s.hasFailed() { // a failed store confirms nothing, whatever f returned
			return s.failure
		}
		return err
	case <-s.failed:
		return s.failure
	}
}

// onCaller is onWriter without the two changes of goroutine, for a write whose caller may block
// forever. If the store fails meanwhile, abandonWrite releases the write's locks instead of the
// caller.
func (s *Store) onCaller(f func() error, abandon func(error)) (abandoned bool, err error) {
	s.abandonable.Store(&abandon)
	if !s.hasFailed() {
		err = f()
	}
	return s.abandonable.Swap(nil) == nil, err
}

// abandonWrite gives up the write that is in onCaller, if any. The store must have failed.
func (s *Store) abandonWrite() {
	if abandon := s.abandonable.Swap(nil); abandon != nil {
		s.endWrite()
		(*abandon)(s.failure)
	}
}

// acquireDB keeps the store from closing until releaseDB is called. It fails if the store is
// closed.
func (s *Store) acquireDB() error {
	s.use.RLock()
	if s.closed {
		s.use.RUnlock()
		return message.Errorf(message.Unavailable, "store %s: it is closed", s.opts.Dir)
	}
	return nil
}

func (s *Store) releaseDB() { s.use.RUnlock() }

// Close implements store.Store. After a failure the directory stays locked until the process exits,
// because pebble may still be working in it.
func (s *Store) Close() (err error) {
	s.closing.Do(func() { err = s.close() })
	return err
}

func (s *Store) close() error {
	s.space.Halt()
	s.stopBackground()
	idle := make(chan struct{})
	s.run.Go("store close", func(context.Context) error {
		s.use.Lock()
		s.closed = true
		s.closeSnapshots()
		s.use.Unlock()
		close(idle)
		return nil
	})
	deadline := s.closeDeadline()
	select {
	case <-idle:
	case <-s.failed: // a read may be blocked forever inside pebble
		return s.abandon()
	case <-deadline:
		return s.errCloseTimeout()
	}
	inTime, err := s.closeDB(deadline)
	switch {
	case !inTime:
		return s.errCloseTimeout()
	case s.hasFailed():
		return s.abandon()
	}
	if !s.opts.Volatile {
		settleFormat(s.fs.Unwrap(), s.opts.Dir, s.format)
	}
	return errors.Join(err, s.run.Wait(), s.lock.Close())
}

// closeDB closes pebble. If the deadline passes first, pebble is abandoned, as after a failure.
func (s *Store) closeDB(deadline <-chan time.Time) (inTime bool, err error) {
	ended := make(chan error, 1)
	s.run.Go("store end", func(context.Context) error {
		ended <- s.onWriter(func() error {
			return errors.Join(s.watch.Wait(), s.db.Close(), s.fs.Ledger.Close())
		})
		return nil
	})
	select {
	case err = <-ended:
	case <-deadline:
		return false, nil
	}
	if !s.hasFailed() {
		close(s.jobs)
	}
	return true, err
}

// closeDeadline returns the deadline of Close. Only a volatile store has one, because its content
// is not needed any more.
func (s *Store) closeDeadline() <-chan time.Time {
	if !s.opts.Volatile {
		return nil
	}
	return time.After(closeTimeout)
}

// closeTimeout is how long Close waits for a volatile store.
const closeTimeout = 3 * time.Second

func (s *Store) errCloseTimeout() error {
	return message.Errorf(message.Unavailable, "store %s: the disk did not respond within %s, so the"+
		" store was not closed", s.opts.Dir, closeTimeout)
}

// abandon returns the result of a Close that cannot stop pebble. If pebble was only waiting for
// disk space, nothing is lost: the next Open recovers the data from the write-ahead logs.
func (s *Store) abandon() error {
	if errors.Is(s.failure, retryfs.ErrHalted) && !s.applying.Load() && !s.opts.Volatile {
		s.warn("the disk is full; nothing is lost: the next start recovers the data from the" +
			" write-ahead logs")
		return nil
	}
	return s.failure
}

func (s *Store) hasFailed() bool {
	select {
	case <-s.failed:
		return true
	default:
		return false
	}
}

// unlockUnlessFailed releases the directory, unless pebble may still be working in it.
func (s *Store) unlockUnlessFailed() {
	if !s.hasFailed() {
		_ = s.lock.Close()
	}
}

// Space implements store.Store.
func (s *Store) Space() store.Space {
	free, need := s.space.Free(), s.space.Needs()
	return store.Space{UsedBytes: s.space.Used(), FreeBytes: free, ReserveBytes: need,
		Full: retryfs.Full(free, need), Damaged: s.fs.Damaged.Found()}
}

// flush starts a flush, which frees the write-ahead logs. It can only fail on a closed store.
func (s *Store) flush() { _, _ = s.db.AsyncFlush() }

// logBytes returns the size of the write-ahead logs. A volatile store has none, and counts its
// memtables instead.
func (s *Store) logBytes() int64 {
	if s.opts.Volatile {
		return int64(s.db.Metrics().MemTable.Size)
	}
	return int64(s.db.Metrics().WAL.PhysicalSize)
}
