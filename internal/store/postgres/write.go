package postgres

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// countCommit begins each write. Setting commits to NULL fails, and so aborts the transaction.
const countCommit = `
	UPDATE hopwire_state
	SET commits = CASE WHEN epoch = $1 AND commits = $2 THEN commits + 1 END,
		log_bytes = log_bytes + $3
	RETURNING log_bytes`

// endWriters ends the sessions that are in the middle of a write, provided that the lease has the
// given epoch. A session whose broker is frozen or cut off could keep its locks for hours.
const endWriters = `
	SELECT pg_terminate_backend(l.pid) FROM pg_locks l JOIN pg_stat_activity a USING (pid)
	WHERE l.relation = to_regclass($2) AND l.mode = 'RowExclusiveLock'
		AND a.datname = current_database() AND a.usename = session_user AND l.pid <> pg_backend_pid()
		AND (SELECT epoch FROM hopwire_lease) = $1`

func (s *Store) endWriters(ctx context.Context, conn *connection) error {
	return conn.exec(ctx, s.prefix.in(endWriters), s.lease.epoch, s.prefix.in("hopwire_state"))
}

// takeOver makes this broker the only one that can write. It must have the lease.
func (s *Store) takeOver(ctx context.Context, conn *connection) error {
	if err := s.endWriters(ctx, conn); err != nil {
		return err
	}
	err := conn.queryRow(ctx, s.prefix.in(`
		UPDATE hopwire_state SET epoch = $1 WHERE (SELECT epoch FROM hopwire_lease) = $1
		RETURNING commits, log_bytes`), s.lease.epoch).Scan(&s.state.commits, &s.state.logBytes)
	if errors.Is(err, pgx.ErrNoRows) {
		return errReplaced
	}
	return err
}

// Apply implements store.Store. It waits while the database is unavailable.
func (s *Store) Apply(batches []*store.Batch) error {
	s.applying.Lock()
	defer s.applying.Unlock()
	if s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	puts := slices.ContainsFunc(batches, (*store.Batch).Puts)
	if puts && s.full() {
		return errFull
	}
	if err := s.loadWindows(s.state.missingWindows(batches)); err != nil {
		return err
	}
	p := newPlan(&s.state)
	for _, b := range batches {
		if err := p.add(b); err != nil {
			return err
		}
	}
	after, err := s.commit(p.transaction(), puts)
	if err != nil {
		return err
	}
	s.state.counters = after
	s.committed.Store(after.commits)
	s.state.update(p)
	s.usedBytes.Store(s.state.bytes + s.state.logBytes)
	return nil
}

var errFull = message.Errorf(message.Limit, "store: the database has no space left: consume"+
	" messages, or give it more disk space")

// commit runs a transaction exactly once, and returns the counters after it. If it may be refused,
// it does not wait for disk space.
func (s *Store) commit(t *transaction, mayRefuse bool) (after counters, err error) {
	inDoubt := false // an attempt was sent and has failed, possibly after its commit
	err = s.writing.run(s.ctx, t.work, func(ctx context.Context, conn *connection) (err error) {
		for range 2 { // the second time finds out why countCommit has failed
			if inDoubt {
				if after, err = s.resolve(ctx, conn); err != nil || after.commits > s.state.commits {
					return err
				}
			}
			inDoubt = true
			if after, err = s.send(ctx, conn, t); sqlState(err) != notNullViolation {
				break
			}
		}
		if sqlState(err) == diskFull && mayRefuse && !conn.pgx.IsClosed() { // it was rolled back
			return errFull
		}
		return err
	})
	switch {
	case errors.Is(err, errFull):
		until := time.Now().Add(fullFor)
		s.fullUntil.Store(&until)
	case err != nil:
		s.fail(err)
	}
	return after, err
}

// send runs a transaction in one round trip.
func (s *Store) send(ctx context.Context, conn *connection, t *transaction) (counters, error) {
	after := counters{commits: s.state.commits + 1}
	var b pgx.Batch
	b.Queue(s.prefix.in(countCommit), s.lease.epoch, s.state.commits, t.logBytes).
		QueryRow(func(row pgx.Row) error { return row.Scan(&after.logBytes) })
	t.queue(&b, s.prefix, &after.logBytes)
	err := conn.send(ctx, &b)
	return after, err
}

// resolve returns the counters after an attempt with an unknown outcome.
//
// It writes the row instead of only reading it, for two reasons. It then waits until the attempt
// has ended. And an attempt may be visible although a synchronous replica does not have it yet,
// whereas a later commit waits for the replica to have both.
func (s *Store) resolve(ctx context.Context, conn *connection) (now counters, err error) {
	if err := s.endWriters(ctx, conn); err != nil {
		return now, err
	}
	var epoch int64
	err = conn.queryRow(ctx, s.prefix.in(`
		UPDATE hopwire_state SET commits = commits RETURNING epoch, commits, log_bytes`)).
		Scan(&epoch, &now.commits, &now.logBytes)
	switch {
	case err != nil:
		return now, err
	case now.commits < s.state.commits:
		return now, lostWritesError(s.state.commits - now.commits)
	case epoch != s.lease.epoch:
		return now, errReplaced
	}
	return now, nil
}

// loadWindows reads producer windows into the state. One that cannot be decoded starts anew.
func (s *Store) loadWindows(keys []windowKey) error {
	if len(keys) == 0 {
		return nil
	}
	dests, hashes := make([]int64, len(keys)), make([][]byte, len(keys))
	for i, key := range keys {
		dests[i], hashes[i] = int64(key.dest), hash(producerName(key.producer))
	}
	var values [][]byte
	err := s.writing.run(s.ctx, time.Duration(len(keys))*timePerRow,
		func(ctx context.Context, conn *connection) (err error) {
			values, err = readFresh(ctx, conn, &s.reader, pgx.RowTo[[]byte], `
				SELECT (SELECT value FROM hopwire_entry e
					WHERE e.dest = r.dest AND e.kind = $3 AND e.hash = r.hash)
				FROM unnest($1::int8[], $2::bytea[]) WITH ORDINALITY r(dest, hash, n) ORDER BY n`,
				dests, hashes, int16(windowEntry))
			return err
		})
	if _, lost := errors.AsType[lostWritesError](err); lost {
		s.fail(err)
	}
	if err != nil {
		return err
	}
	for i, value := range values {
		s.state.windows[keys[i]], _ = message.ParseSequenceWindow(value)
	}
	return nil
}
