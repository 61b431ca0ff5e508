package server

import (
	"context"

	"hopwire/internal/config"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

// tempStore holds non-persistent messages while memory is short. Its files exist from the first
// such message until the broker stops.
type tempStore struct {
	*disk.TempStore
	committer *store.Committer
}

// openTempStore deletes the files that a crashed broker left in the temp store's directory. It
// returns nil if the broker has no store, or if the directory cannot be used.
func (s *Setup) openTempStore(c *config.Broker, fatal func(error)) *tempStore {
	if c.Persistence.Memory {
		return nil
	}
	log := s.options.Log
	p := disk.NewTempStore(disk.Options{
		Dir:        absolute(c.Persistence.TempStoreDir(c.Name)),
		LimitBytes: settings.TempLimit(c, disk.Capacity),
		OnFatal:    fatal, MaxOpenFiles: s.tableFiles(),
		OnFull:    func(line string) { log.Error(line) },
		OnSpace:   func() { log.Warn("the temp store has space again") },
		OnWarning: func(line string) { log.Warn(line) },
	})
	if err := p.Clear(); err != nil {
		log.Warn("the temp store is disabled: non-persistent messages stay in memory, up to"+
			" memoryUsage", "error", err)
		return nil
	}
	return &tempStore{TempStore: p}
}

// overlay combines the store and the temp store into the core's storage.
func (p *tempStore) overlay(st *store.Committer, post func(func()) bool,
	fatal func(error)) *store.Overlay {
	p.committer = store.NewCommitter(p, post)
	p.committer.OnFatal = fatal
	return store.NewOverlay(st, p.committer)
}

// remove closes and deletes the temp store, without waiting for pending writes. p may be nil.
func (p *tempStore) remove() error {
	if p == nil || p.committer == nil {
		return nil
	}
	now, cancel := context.WithCancel(context.Background())
	cancel()
	_ = p.committer.Close(now) // its error only says that writes were dropped
	return p.Close()
}
