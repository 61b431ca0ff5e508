package postgres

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
	conn *connection
}

// snapshotTimeout bounds each read of a snapshot.
const snapshotTimeout = 5 * time.Minute

// Snapshot implements store.Snapshotter.
func (s *Store) Snapshot() (store.Snapshot, error) {
	if s.ctx.Err() != nil {
		return nil, context.Cause(s.ctx)
	}
	last := s.committed.Load()
	conn, err := connect(s.ctx, s.opts.Config, snapshotTimeout)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", s.name, oneLine(err))
	}
	snap := &snapshot{conn: conn}
	snap.reader = reader{prefix: s.prefix, query: func(_ time.Duration, f attempt) error {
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
	// The transaction's view is fixed by its first query.
	if err := snap.query(0, func(ctx context.Context, conn *connection) error {
		_, err := conn.pgx.Exec(ctx, `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;`+
			transactionSettings)
		return err
	}); err != nil {
		conn.discard()
		return nil, err
	}
	return snap, nil
}

// Close implements store.Snapshot.
func (s *snapshot) Close() error {
	s.conn.discard()
	return nil
}
