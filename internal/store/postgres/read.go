package postgres

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// reader has the reads of a store and of a snapshot. Each is one statement, so that it sees whole
// transactions.
type reader struct {
	prefix tablePrefix
	query  func(work time.Duration, f attempt) error
	// lastCommit returns the number of the latest commit, which a read must see.
	lastCommit func() int64
}

// pageTime is what a slow database may need for a page.
const pageTime = 5 * time.Second

// collect returns the rows of a query.
func collect[T any](r *reader, scan pgx.RowToFunc[T], sql string, args ...any,
) (all []T, err error) {
	err = r.query(pageTime, func(ctx context.Context, conn *connection) error {
		all, err = readFresh(ctx, conn, r, scan, sql, args...)
		return err
	})
	return all, err
}

// readFresh runs a query that fails unless the server which answers it has the last commit. A load
// balancer may send it to a standby, where messages that are missing would be taken for lost.
func readFresh[T any](ctx context.Context, conn *connection, r *reader, scan pgx.RowToFunc[T],
	sql string, args ...any) (all []T, err error) {
	last := r.lastCommit()
	// The condition is evaluated once, before the query. Dividing by zero is how it can fail.
	guarded := fmt.Sprintf(`SELECT * FROM (%s) q
		WHERE (SELECT 1 / (commits >= $%d)::int FROM hopwire_state) = 1`, sql, len(args)+1)
	err = conn.query(ctx, func(rows pgx.Rows) (err error) {
		all, err = pgx.AppendRows([]T(nil), rows, scan)
		return err
	}, r.prefix.in(guarded), append(slices.Clip(args), last)...)
	switch {
	case sqlState(err) != divisionByZero:
		return all, err
	case conn.inTransaction(): // of a snapshot
		return nil, errLagging
	}
	// Only the primary can lock a row.
	var commits int64
	err = conn.queryRow(ctx, r.prefix.in(`SELECT commits FROM hopwire_state FOR SHARE`)).Scan(&commits)
	if err == nil && commits < last {
		return nil, lostWritesError(last - commits)
	}
	return nil, errLagging
}

func scanEntry(row pgx.CollectableRow) (e entry, err error) {
	var dest int64
	var name []byte
	err = row.Scan(&dest, &e.kind, &name, &e.value)
	e.dest, e.name = store.DestID(dest), string(name)
	return e, err
}

// entries returns the entries of some kinds, ordered by destination, kind and name.
func (r *reader) entries(kinds ...kind) ([]entry, error) {
	return collect(r, scanEntry, `
		SELECT dest, kind, name, value FROM hopwire_entry WHERE kind = ANY($1::int2[])
		ORDER BY dest, kind, name`, kinds)
}

// Headers implements store.Store.
func (r *reader) Headers() (headers []store.Header, err error) {
	all, err := r.entries(headerEntry, definitionEntry)
	for i, e := range all {
		if e.kind != headerEntry {
			continue
		}
		h, err := record.DecodeHeader(e.dest, e.value)
		if err == nil && h.Subscription != nil {
			var rec []byte
			if i+1 < len(all) && all[i+1].dest == e.dest {
				rec = all[i+1].value
			}
			var d record.Definition
			d, err = record.DecodeDefinition(rec)
			h.Destination, *h.Subscription = d.Destination, d.Subscription
		}
		if err != nil {
			return nil, corrupt(fmt.Sprintf("destination %d", e.dest), err)
		}
		headers = append(headers, h)
	}
	return headers, err
}

// Meta implements store.Store.
func (r *reader) Meta(name string) ([]byte, error) {
	values, err := collect(r, pgx.RowTo[[]byte],
		`SELECT value FROM hopwire_entry WHERE dest = 0 AND kind = $1 AND hash = $2`,
		int16(metaEntry), hash(name))
	if len(values) == 0 {
		return nil, err
	}
	return values[0], nil
}

// MetaNames implements store.Snapshot.
func (r *reader) MetaNames() (names []string, err error) {
	all, err := r.entries(metaEntry)
	for _, e := range all {
		names = append(names, e.name)
	}
	return names, err
}

// Records implements store.Store.
func (r *reader) Records() (records []store.Record, err error) {
	all, err := r.entries(recordEntry)
	for _, e := range all {
		rec, err := record.DecodeKeyed(e.name, e.value)
		if err != nil {
			rec = store.Record{Key: e.name, Damage: corrupt(fmt.Sprintf("record %q", e.name), err)}
		}
		records = append(records, rec)
	}
	return records, err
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

// Page implements store.Store.
func (r *reader) Page(q store.PageRequest) ([]store.Stored, error) {
	count, bytes := cmp.Or(int64(q.Count), math.MaxInt64), cmp.Or(q.Bytes, math.MaxInt64)
	// No more messages than this can fit. The second extra one allows for an unreadable message.
	count = min(count, bytes/emptySize+2)
	page, err := collect(r, func(row pgx.CollectableRow) (store.Stored, error) {
		return scanStored(row, q.Dest)
	}, selectPage, int64(q.Dest), bigint(q.From), bigint(q.To), count, bytes)
	for i, st := range page {
		if st.Message != nil {
			if bytes -= st.Message.Size(); bytes <= 0 {
				return page[:i+1], nil
			}
		}
	}
	return page, err
}

func scanStored(row pgx.CollectableRow, dest store.DestID) (store.Stored, error) {
	var seq, expiration, log int64
	var redelivery int32
	if err := row.Scan(&seq, &redelivery, &expiration, &log, nil); err != nil {
		return store.Stored{}, err
	}
	damaged := store.Stored{Seq: store.Seq(seq), Expiration: expiration}
	rec := row.RawValues()[4] // not copied, because the message shares no memory with it
	if rec == nil {
		damaged.Damage = message.Errorf(message.Corrupt, "store: reference %d of destination %d points"+
			" to a message that destination %d does not have", seq, dest, log)
		return damaged, nil
	}
	m, err := record.DecodeMessage(rec,
		func(uint64) ([]byte, error) { return nil, record.ErrMalformed })
	if err != nil {
		damaged.Damage = corrupt(fmt.Sprintf("message %d of destination %d", seq, dest), err)
		return damaged, nil
	}
	return store.Stored{Seq: store.Seq(seq), Redelivery: redelivery, Message: m}, nil
}

// Expired implements store.Store.
func (r *reader) Expired(after *store.ExpiredRef, before int64, limit int,
) ([]store.ExpiredRef, error) {
	if after == nil {
		after = &store.ExpiredRef{Expiration: math.MinInt64}
	}
	return collect(r, func(row pgx.CollectableRow) (store.ExpiredRef, error) {
		var expiration, dest, seq int64
		err := row.Scan(&expiration, &dest, &seq)
		return store.ExpiredRef{Dest: store.DestID(dest), Seq: store.Seq(seq),
			Expiration: expiration}, err
	}, `SELECT expiration, dest, seq FROM hopwire_message
		WHERE expiration <> 0 AND (expiration, dest, seq) > ($1, $2, $3) AND expiration < $4
		ORDER BY expiration, dest, seq LIMIT $5`,
		after.Expiration, bigint(after.Dest), bigint(after.Seq), before, max(limit, 0))
}

// JobTotals implements store.Store.
func (r *reader) JobTotals() (totals []store.JobTotal, err error) {
	all, err := r.entries(jobTotalEntry)
	for _, e := range all {
		t, err := record.DecodeJobTotal(e.value)
		if err != nil {
			return nil, corrupt("a total of scheduled messages", err)
		}
		totals = append(totals, t)
	}
	slices.SortFunc(totals, func(a, b store.JobTotal) int {
		return a.Destination.Compare(b.Destination)
	})
	return totals, err
}

// jobRow is a row of hopwire_job. It has no record if it comes after the end of the page.
type jobRow struct {
	ID, Due int64
	Record  []byte
}

// selectJobs returns a page of jobs and, after it, at least the position of the next job.
const selectJobs = `
	SELECT id, due, CASE WHEN due <= $5 AND row_number() OVER w < $4
		AND coalesce(sum(size) OVER w, 0) < $6::int8 THEN record END
	FROM (SELECT * FROM hopwire_job WHERE destination = $1 AND (due, id) >= ($2, $3)
		ORDER BY due, id LIMIT $4) j
	WINDOW w AS (ORDER BY due, id ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
	ORDER BY due, id`

// Jobs implements store.Store.
func (r *reader) Jobs(q store.JobRequest) (page store.JobPage, err error) {
	var rows []jobRow
	if scan := pgx.RowToStructByPos[jobRow]; q.ID != 0 {
		rows, err = collect(r, scan, `SELECT id, due, record FROM hopwire_job WHERE id = $1`, int64(q.ID))
	} else {
		bytes := cmp.Or(q.Bytes, math.MaxInt64)
		fit := bytes/(&store.Job{Message: &message.Message{}}).Bytes() + 1
		rows, err = collect(r, scan, selectJobs, hash(destinationName(q.Destination)), q.From.Due,
			bigint(q.From.ID), min(cmp.Or(int64(q.Count), fit), fit)+1, q.Until, bytes)
	}
	for _, row := range rows {
		if row.Record == nil {
			page.Next = store.JobKey{Due: row.Due, ID: store.JobID(row.ID)}
			break
		}
		if j, err := record.DecodeJob(store.JobID(row.ID), row.Record); err != nil {
			page.Damaged = append(page.Damaged, corrupt(fmt.Sprintf("scheduled message %d", row.ID), err))
		} else {
			page.Jobs = append(page.Jobs, j)
		}
	}
	return page, err
}
