package server

import (
	"sync"
	"time"

	"hopwire/internal/base/progress"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

// timedStore is a store of any kind, with meters on the writes and the reads of the committer. It
// also refuses messages while the store's directory is gone.
type timedStore struct {
	store.Store
	opened    time.Time
	directory *storeDirectory // nil if the store has none to watch

	mu     sync.Mutex
	record progress.Record
	// failedRead repeats the last read that has failed. It is nil once that has succeeded.
	failedRead repeatedRead
}

// repeatedRead runs a read through a committer, and then calls done.
type repeatedRead func(c *store.Committer, done func())

func newTimedStore(s store.Store, directory *storeDirectory) *timedStore {
	if embedded, ok := s.(*disk.Store); ok {
		s = disk.Direct{Store: embedded}
	}
	return &timedStore{Store: s, opened: time.Now(), directory: directory}
}

// ApplyDirectly implements store.DirectApplier.
func (s *timedStore) ApplyDirectly(batches []*store.Batch, abandon func(error)) error {
	var bytes int64
	for _, b := range batches {
		bytes += b.Bytes
	}
	write := s.begin(progress.Writing, bytes)
	defer s.end(progress.Writing, write) // a failed write stops the broker
	if err := s.directory.admit(batches); err != nil {
		return err
	}
	return store.ApplyDirectly(s.Store, batches, abandon)
}

// Space implements store.Store.
func (s *timedStore) Space() store.Space {
	space := s.Store.Space()
	if s.directory.isGone() {
		space.Unavailable = s.directory.problem()
	}
	return space
}

// Page implements store.Store. Only a page is timed, because the other reads have no limit of size
// and may take long on a sound disk.
func (s *timedStore) Page(r store.PageRequest) ([]store.Stored, error) {
	read := s.begin(progress.Reading, 0)
	page, err := s.Store.Page(r)
	s.end(progress.Reading, read)
	s.noteRead(err, func(c *store.Committer, done func()) {
		c.Page(r, func([]store.Stored, error) { done() })
	})
	return page, err
}

// Dedup implements store.Store.
func (s *timedStore) Dedup(dest store.DestID) (store.DedupState, error) {
	state, err := s.Store.Dedup(dest)
	s.noteRead(err, func(c *store.Committer, done func()) {
		c.Dedup(dest, func(store.DedupState, error) { done() })
	})
	return state, err
}

// Expired implements store.Store.
func (s *timedStore) Expired(after *store.ExpiredRef, before int64,
	limit int) ([]store.ExpiredRef, error) {
	refs, err := s.Store.Expired(after, before, limit)
	s.noteRead(err, func(c *store.Committer, done func()) {
		c.Expired(nil, before, limit, func([]store.ExpiredRef, error) { done() })
	})
	return refs, err
}

// Jobs implements store.Store.
func (s *timedStore) Jobs(r store.JobRequest) (store.JobPage, error) {
	page, err := s.Store.Jobs(r)
	s.noteRead(err, func(c *store.Committer, done func()) {
		c.Jobs(r, func(store.JobPage, error) { done() })
	})
	return page, err
}

// Records implements store.Store.
func (s *timedStore) Records(keys []string) ([]store.Record, error) {
	records, err := s.Store.Records(keys)
	s.noteRead(err, func(c *store.Committer, done func()) {
		c.Records(keys, func([]store.Record, error) { done() })
	})
	return records, err
}

func (s *timedStore) begin(kind progress.Kind, bytes int64) progress.Work {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.record.Meter(kind, "").Begin(time.Since(s.opened), bytes)
}

func (s *timedStore) end(kind progress.Kind, w progress.Work) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record.Meter(kind, "").End(time.Since(s.opened), w, nil)
}

// noteRead records a read's error if the machine is to blame for it.
func (s *timedStore) noteRead(err error, repeat repeatedRead) {
	if !store.IsFailedRead(err) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record.Meter(progress.Reading, "").Fail(time.Since(s.opened), err)
	s.failedRead = repeat
}

// noteFailedWrite records that the store can take no message, although no write has been tried.
func (s *timedStore) noteFailedWrite(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record.Meter(progress.Writing, "").Fail(time.Since(s.opened), err)
}

// repeatFailedRead finds out whether reading still fails, and then calls done on the loop.
func (s *timedStore) repeatFailedRead(c *store.Committer, done func()) {
	s.mu.Lock()
	read := s.failedRead
	s.failedRead = nil // another failure sets it again
	s.mu.Unlock()
	if read == nil {
		done()
		return
	}
	read(c, done)
}

// worstFault returns the work that is stuck, or else work that recovers. If all work is sound, it
// returns the zero value.
func (s *timedStore) worstFault() (worst progress.Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.record.Faults(time.Since(s.opened)) {
		if !worst.IsStuck() {
			worst = f
		}
	}
	return worst
}

// slowWrite returns how long a write takes if the store is slow, and otherwise 0.
func (s *timedStore) slowWrite() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.record.Meter(progress.Writing, "").Slow(time.Since(s.opened))
}
