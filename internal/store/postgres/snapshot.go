package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/store"
)

// snapshot is a read-only transaction in a session of its own. It cannot be continued on another
// connection, so its reads fail instead of waiting for the database.
type snapshot struct {
	reader
	conn *pgx.Conn
}

// snapshotTimeout bounds each read of a snapshot.
const snapshotTimeout = 5 * time.Minute

// Snapshot implements store.Snapshotter.
func (s *Store) Snapshot() (store.Snapshot, error) {
	if s.ctx.Err() != nil {
		return nil, context.Cause(s.ctx)
	}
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
	// The transaction's view is fixed by its first query.
	if err := snap.query(0, func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT 1`)
		return err
	}); err != nil {
		discard(conn)
		return nil, err
	}
	return snap, nil
}

// Close implements store.Snapshot.
func (s *snapshot) Close() error {
	discard(s.conn)
	return nil
}
