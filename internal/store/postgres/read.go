package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/store"
	"hopwire/internal/store/sqlstore"
)

// collect returns the rows of a query, which fails unless the server has commit number last.
func collect[T any](ctx context.Context, c *connection, last int64, scan pgx.RowToFunc[T],
	sql string, args ...any) (all []T, err error) {
	// The condition is evaluated once, before the query. Dividing by zero is how it can fail.
	guarded := fmt.Sprintf(`SELECT * FROM (%s) q
		WHERE (SELECT 1 / (commits >= $%d)::int FROM hopwire_state) = 1`, sql, len(args)+1)
	err = c.query(ctx, func(rows pgx.Rows) (err error) {
		all, err = pgx.AppendRows([]T(nil), rows, scan)
		return err
	}, c.db.prefix.in(guarded), append(slices.Clip(args), last)...)
	if sqlState(err) == divisionByZero {
		return nil, sqlstore.ErrStale
	}
	return all, err
}

// PrimaryCommits implements sqlstore.Conn. Only the primary can lock a row.
func (c *connection) PrimaryCommits(ctx context.Context) (commits int64, err error) {
	err = c.queryRow(ctx, c.db.prefix.in(`SELECT commits FROM hopwire_state FOR SHARE`)).Scan(&commits)
	return commits, err
}

// BeginSnapshot implements sqlstore.Conn. The transaction's view is fixed by its first query.
func (c *connection) BeginSnapshot(ctx context.Context) error {
	_, err := c.pgx.Exec(ctx, `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;`+transactionSettings)
	return err
}

func scanEntry(row pgx.CollectableRow) (e sqlstore.Entry, err error) {
	err = row.Scan(&e.Dest, &e.Kind, &e.Name, &e.Value)
	return e, err
}

// Entries implements sqlstore.Conn.
func (c *connection) Entries(ctx context.Context, last int64, kinds []sqlstore.Kind,
) ([]sqlstore.Entry, error) {
	return collect(ctx, c, last, scanEntry,
		`SELECT dest, kind, name, value FROM hopwire_entry WHERE kind = ANY($1::int2[])`, kinds)
}

// Sizes implements sqlstore.Conn.
func (c *connection) Sizes(ctx context.Context, last int64, kind sqlstore.Kind,
) ([]sqlstore.EntrySize, error) {
	return collect(ctx, c, last, pgx.RowToStructByPos[sqlstore.EntrySize],
		`SELECT name, octet_length(value)::int8 FROM hopwire_entry WHERE kind = $1`, int16(kind))
}

// Values implements sqlstore.Conn.
func (c *connection) Values(ctx context.Context, last int64, kind sqlstore.Kind, dests []int64,
	hashes [][]byte) ([][]byte, error) {
	return collect(ctx, c, last, pgx.RowTo[[]byte], `
		SELECT (SELECT value FROM hopwire_entry e
			WHERE e.dest = r.dest AND e.kind = $3 AND e.hash = r.hash)
		FROM unnest($1::int8[], $2::bytea[]) WITH ORDINALITY r(dest, hash, n) ORDER BY n`,
		dests, hashes, int16(kind))
}

// selectDedup returns each peer's value with all its records appended, and each producer's window.
const selectDedup = `
	SELECT dest, kind, name, CASE WHEN kind = $2 THEN value || coalesce(
		(SELECT string_agg(records, '') FROM hopwire_dedup WHERE dest = $1 AND peer = e.hash), '')
		ELSE value END
	FROM hopwire_entry e WHERE dest = $1 AND kind IN ($2, $3)`

// Dedup implements sqlstore.Conn.
func (c *connection) Dedup(ctx context.Context, last, dest int64) ([]sqlstore.Entry, error) {
	return collect(ctx, c, last, scanEntry, selectDedup, dest, int16(sqlstore.PeerEntry),
		int16(sqlstore.WindowEntry))
}

// selectPage adds up sizes, so that bodies beyond the end of the page are not read.
const selectPage = `
	SELECT seq, redelivery, expiration, log, record FROM (
		SELECT m.seq, m.redelivery, m.expiration, m.log,
			CASE WHEN m.log = 0 THEN m.record ELSE l.record END record,
			sum(m.size + coalesce(l.size, 0))
				OVER (ORDER BY m.seq ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) size_before
		FROM (SELECT * FROM hopwire_message WHERE dest = $1 AND seq >= $2 AND seq < $3
			ORDER BY seq LIMIT $4) m
		LEFT JOIN LATERAL (SELECT size, record FROM hopwire_message
			WHERE m.log <> 0 AND dest = m.log AND seq = m.log_seq LIMIT 1) l ON true) page
	WHERE coalesce(size_before, 0) < $5::int8 ORDER BY seq`

// Page implements sqlstore.Conn.
func (c *connection) Page(ctx context.Context, last int64, q sqlstore.PageQuery,
	each func(sqlstore.MessageRow)) error {
	var m sqlstore.MessageRow
	_, err := collect(ctx, c, last, func(row pgx.CollectableRow) (none struct{}, err error) {
		if err := row.Scan(&m.Seq, &m.Redelivery, &m.Expiration, &m.Log, nil); err != nil {
			return none, err
		}
		m.Record = row.RawValues()[4]
		each(m)
		return none, nil
	}, selectPage, q.Dest, q.From, q.To, q.Count, q.Bytes)
	return err
}

// Expired implements sqlstore.Conn.
func (c *connection) Expired(ctx context.Context, last int64, after store.ExpiredRef, before int64,
	limit int) ([]store.ExpiredRef, error) {
	return collect(ctx, c, last, func(row pgx.CollectableRow) (store.ExpiredRef, error) {
		var expiration, dest, seq int64
		err := row.Scan(&expiration, &dest, &seq)
		return store.ExpiredRef{Dest: store.DestID(dest), Seq: store.Seq(seq),
			Expiration: expiration}, err
	}, `SELECT expiration, dest, seq FROM hopwire_message
		WHERE expiration <> 0 AND (expiration, dest, seq) > ($1, $2, $3) AND expiration < $4
		ORDER BY expiration, dest, seq LIMIT $5`,
		after.Expiration, int64(after.Dest), int64(after.Seq), before, limit)
}

// Job implements sqlstore.Conn.
func (c *connection) Job(ctx context.Context, last, id int64) ([]sqlstore.JobRow, error) {
	return collect(ctx, c, last, pgx.RowToStructByPos[sqlstore.JobRow],
		`SELECT id, due, record FROM hopwire_job WHERE id = $1`, id)
}

// selectJobs returns a page of jobs and, after it, at least the position of the next job.
const selectJobs = `
	SELECT id, due, CASE WHEN due <= $5 AND row_number() OVER w < $4
		AND coalesce(sum(size) OVER w, 0) < $6::int8 THEN record END
	FROM (SELECT * FROM hopwire_job WHERE destination = $1 AND (due, id) >= ($2, $3)
		ORDER BY due, id LIMIT $4) j
	WINDOW w AS (ORDER BY due, id ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
	ORDER BY due, id`

// Jobs implements sqlstore.Conn.
func (c *connection) Jobs(ctx context.Context, last int64, q sqlstore.JobQuery,
) ([]sqlstore.JobRow, error) {
	return collect(ctx, c, last, pgx.RowToStructByPos[sqlstore.JobRow], selectJobs, q.Destination,
		q.Due, q.ID, q.Count, q.Until, q.Bytes)
}
