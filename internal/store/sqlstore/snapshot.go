package sqlstore

import (
	"context"
	"fmt"
	"time"

	"hopwire/internal/store"
)

// snapshot is a read-only transaction in a session of its own. It cannot be continued on another
// connection, so its reads fail instead of waiting for the database.
type snapshot struct {
	reader
	conn Conn
}

// snapshotTimeout bounds each read of a snapshot.
const snapshotTimeout = 5 * time.Minute

// Snapshot implements store.Snapshotter.
func (s *Store) Snapshot() (store.Snapshot, error) {
	if s.ctx.Err() != nil {
		return nil, context.Cause(s.ctx)
	}
	s.whole.RLock()
	defer s.whole.RUnlock()
	last := s.committed.Load()
	conn, err := s.database.Connect(s.ctx, &s.opts)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.name, err)
	}
	snap := &snapshot{conn: conn}
	snap.reader = reader{snapshot: true, query: func(_ time.Duration, f attempt) error {
		ctx, cancel := context.WithTimeout(s.ctx, snapshotTimeout)
		defer cancel()
		switch err := f(ctx, conn); {
		case err != nil && s.ctx.Err() != nil:
			return context.Cause(s.ctx)
		case err != nil:
			return fmt.Errorf("%s: %w", s.name, err)
		}
		return nil
	}}
	snap.lastCommit = func() int64 { return last }
	err = snap.query(0, func(ctx context.Context, conn Conn) error { return conn.BeginSnapshot(ctx) })
	if err != nil {
		conn.Discard()
		return nil, err
	}
	return snap, nil
}

// Close implements store.Snapshot.
func (s *snapshot) Close() error {
	s.conn.Discard()
	return nil
}
