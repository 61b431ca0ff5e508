package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"hopwire/internal/store/sqlstore"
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

const (
	deleteMessages = `
		DELETE FROM hopwire_message m USING unnest($1::int8[], $2::int8[], $3::int8[]) r(dest, lo, hi)
		WHERE m.dest = r.dest AND m.seq >= r.lo AND m.seq < r.hi`
	deleteLogged = `
		WITH gone AS (` + deleteMessages + ` RETURNING m.size)
		UPDATE hopwire_state SET log_bytes = log_bytes - (SELECT coalesce(sum(size), 0) FROM gone)
		RETURNING log_bytes`
	// A statement does not see its own deletions. So a log's message is unreferenced if it has no more
	// references than were deleted, unless it is among those that are about to get a new one.
	deleteReferences = `
		WITH gone AS (` + deleteMessages + ` RETURNING m.log, m.log_seq),
		unreferenced AS MATERIALIZED (
			SELECT log, log_seq FROM (SELECT log, log_seq, count(*) n FROM gone GROUP BY 1, 2) g
			WHERE n = (SELECT count(*) FROM (SELECT FROM hopwire_message r
				WHERE r.log <> 0 AND r.log = g.log AND r.log_seq = g.log_seq LIMIT n + 1) x)
			EXCEPT SELECT * FROM unnest($4::int8[], $5::int8[])),
		freed AS (DELETE FROM hopwire_message m USING unreferenced u
			WHERE m.dest = u.log AND m.seq >= u.log_seq AND m.seq <= u.log_seq RETURNING m.size)
		UPDATE hopwire_state SET log_bytes = log_bytes - (SELECT coalesce(sum(size), 0) FROM freed)
		RETURNING log_bytes`
	dropEntries = `DELETE FROM hopwire_entry WHERE dest = ANY($1)`
	dropDedup   = `DELETE FROM hopwire_dedup WHERE dest = ANY($1)`

	setRedelivery = `
		UPDATE hopwire_message m SET redelivery = r.n
		FROM unnest($1::int8[], $2::int8[], $3::int8[]) r(dest, seq, n)
		WHERE m.dest = r.dest AND m.seq >= r.seq AND m.seq <= r.seq`
	insertMessages = `
		INSERT INTO hopwire_message (dest, seq, expiration, log, log_seq, size, redelivery, record)
		SELECT * FROM unnest($1::int8[], $2::int8[], $3::int8[], $4::int8[], $5::int8[], $6::int8[],
			$7::int8[], $8::bytea[])`

	deleteEntries = `
		DELETE FROM hopwire_entry e USING unnest($1::int8[], $2::int8[], $3::bytea[]) r(dest, kind, hash)
		WHERE e.dest = r.dest AND e.kind = r.kind AND e.hash >= r.hash AND e.hash <= r.hash`
	putEntries = `
		INSERT INTO hopwire_entry (dest, kind, hash, name, value)
		SELECT * FROM unnest($1::int8[], $2::int8[], $3::bytea[], $4::bytea[], $5::bytea[])
		ON CONFLICT (dest, kind, hash) DO UPDATE SET value = excluded.value`

	deleteDedup = `
		DELETE FROM hopwire_dedup d
		USING unnest($1::int8[], $2::int8[], $3::int8[], $4::bytea[]) r(dest, lo, hi, peer)
		WHERE d.dest = r.dest AND d.peer = r.peer AND d.highest >= r.lo AND d.highest < r.hi`
	insertDedup = `
		INSERT INTO hopwire_dedup (dest, highest, peer, records)
		SELECT * FROM unnest($1::int8[], $2::int8[], $3::bytea[], $4::bytea[])`

	deleteJobs = `DELETE FROM hopwire_job WHERE id = ANY($1)`
	insertJobs = `
		INSERT INTO hopwire_job (id, due, size, destination, record)
		SELECT * FROM unnest($1::int8[], $2::int8[], $3::int8[], $4::bytea[], $5::bytea[])`
)

var statements = [sqlstore.Changes]string{
	sqlstore.DeleteMessages:   deleteMessages,
	sqlstore.DeleteLogged:     deleteLogged,
	sqlstore.DeleteReferences: deleteReferences,
	sqlstore.DropEntries:      dropEntries,
	sqlstore.DropDedup:        dropDedup,
	sqlstore.SetRedelivery:    setRedelivery,
	sqlstore.InsertMessages:   insertMessages,
	sqlstore.DeleteEntries:    deleteEntries,
	sqlstore.PutEntries:       putEntries,
	sqlstore.DeleteDedup:      deleteDedup,
	sqlstore.InsertDedup:      insertDedup,
	sqlstore.DeleteJobs:       deleteJobs,
	sqlstore.InsertJobs:       insertJobs,
}

// Write implements sqlstore.Conn.
func (c *connection) Write(ctx context.Context, t *sqlstore.Transaction,
) (logBytes int64, err error) {
	scanLogBytes := func(row pgx.Row) error { return row.Scan(&logBytes) }
	var b pgx.Batch
	b.Queue(c.db.prefix.in(countCommit), t.Epoch, t.Commits, t.LogBytes).QueryRow(scanLogBytes)
	for _, st := range t.Statements {
		var args []any
		for _, column := range st.Numbers {
			args = append(args, column)
		}
		for _, column := range st.Values {
			args = append(args, pgtype.FlatArray[[]byte](column))
		}
		if st.Change == sqlstore.DeleteReferences {
			args = append(args, t.KeptLogs, t.KeptSeqs)
		}
		q := b.Queue(c.db.prefix.in(statements[st.Change]), args...)
		if st.Change == sqlstore.DeleteLogged || st.Change == sqlstore.DeleteReferences {
			q.QueryRow(scanLogBytes)
		}
	}
	err = c.send(ctx, &b)
	switch code := sqlState(err); {
	case code == notNullViolation:
		return 0, sqlstore.ErrFenced
	case code == diskFull && !c.Closed():
		return 0, fmt.Errorf("%w: %w", sqlstore.ErrDiskFull, err)
	}
	return logBytes, err
}

// TakeOver implements sqlstore.Conn.
func (c *connection) TakeOver(ctx context.Context, epoch int64) (sqlstore.StateRow, error) {
	row, err := c.updateState(ctx, epoch,
		`SET epoch = $1 WHERE (SELECT epoch FROM hopwire_lease) = $1`, epoch)
	if errors.Is(err, pgx.ErrNoRows) {
		return sqlstore.StateRow{}, nil
	}
	return row, err
}

// Touch implements sqlstore.Conn.
func (c *connection) Touch(ctx context.Context, epoch int64) (sqlstore.StateRow, error) {
	return c.updateState(ctx, epoch, `SET commits = commits`)
}

// updateState ends the other writers, updates hopwire_state and returns its row.
func (c *connection) updateState(ctx context.Context, epoch int64, set string, args ...any,
) (row sqlstore.StateRow, err error) {
	in := c.db.prefix.in
	if err := c.exec(ctx, in(endWriters), epoch, in("hopwire_state")); err != nil {
		return row, err
	}
	err = c.queryRow(ctx, in(`UPDATE hopwire_state `+set+` RETURNING epoch, commits, log_bytes`),
		args...).Scan(&row.Epoch, &row.Commits, &row.LogBytes)
	return row, err
}
