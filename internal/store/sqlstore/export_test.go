package sqlstore

import (
	"context"
	"time"
)

// ReadFrom sends the reads to another server, as a load balancer may.
func (s *Store) ReadFrom(d Database) {
	s.reading.close()
	s.reading.database = d
	err := s.reading.run(s.ctx, 0, func(ctx context.Context, c Conn) error { return c.Prepare(ctx) })
	if err != nil {
		panic(err)
	}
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
