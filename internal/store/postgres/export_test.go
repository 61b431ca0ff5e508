package postgres

import (
	"time"

	"github.com/jackc/pgx/v5"
)

// ReadFrom sends the reads to another server, as a load balancer may.
func (s *Store) ReadFrom(config *pgx.ConnConfig) {
	s.reading.close()
	s.reading.config = config
}

// Abandon ends the store as a crash does: the lease is not released.
func (s *Store) Abandon() {
	s.cancel(errClosed)
	_ = s.group.Wait() // it never fails
	s.lease.epoch = -1
	_ = s.Close()
}

// SetFull acts as if the database had just run out of space, or had some again.
func (s *Store) SetFull(full bool) {
	until := time.Now()
	if full {
		until = until.Add(time.Hour)
	}
	s.fullUntil.Store(&until)
}
