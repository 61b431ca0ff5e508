package server

import (
	"sync"
	"time"

	"hopwire/internal/base/progress"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

// timedStore is a store of any kind, with a meter on its writes.
type timedStore struct {
	store.Store
	opened time.Time

	mu    sync.Mutex
	meter progress.Meter
}

func newTimedStore(s store.Store) *timedStore {
	if embedded, ok := s.(*disk.Store); ok {
		s = disk.Direct{Store: embedded}
	}
	return &timedStore{Store: s, opened: time.Now()}
}

// ApplyDirectly implements store.DirectApplier.
func (s *timedStore) ApplyDirectly(batches []*store.Batch, abandon func(error)) error {
	var bytes int64
	for _, b := range batches {
		bytes += b.Bytes
	}
	s.mu.Lock()
	write := s.meter.Begin(time.Since(s.opened), bytes)
	s.mu.Unlock()
	err := store.ApplyDirectly(s.Store, batches, abandon)
	s.mu.Lock()
	s.meter.End(time.Since(s.opened), write, nil)
	s.mu.Unlock()
	return err
}

// slowWrite returns how long a write takes if the store is slow, and otherwise 0.
func (s *timedStore) slowWrite() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.meter.Slow(time.Since(s.opened))
}
