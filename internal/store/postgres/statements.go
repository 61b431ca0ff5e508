package postgres

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// This file turns a plan into SQL. Each statement takes its rows as one array for each column.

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

// statementBytes is the size at which the rows continue in another statement.
const statementBytes = 4 << 20

// The time that a slow database may need for a row and for a byte.
const (
	timePerRow  = 50 * time.Microsecond
	timePerByte = 200 * time.Nanosecond
)

// statement is a statement with its rows. Its columns of numbers come before those of bytes.
type statement struct {
	sql     string
	numbers [][]int64
	values  []pgtype.FlatArray[[]byte]
	bytes   int
}

// transaction is the SQL of a plan.
type transaction struct {
	statements []*statement
	latest     map[string]*statement // by its SQL
	logBytes   int64                 // of the messages that are added to topic logs
	work       time.Duration
}

// add adds a row to a statement. Statements run in the order of their first rows.
func (t *transaction) add(sql string, numbers []int64, values ...[]byte) {
	st := t.latest[sql]
	if st == nil || st.bytes >= statementBytes {
		st = &statement{sql: sql, numbers: make([][]int64, len(numbers)),
			values: make([]pgtype.FlatArray[[]byte], len(values))}
		t.statements, t.latest[sql] = append(t.statements, st), st
	}
	for i, n := range numbers {
		st.numbers[i] = append(st.numbers[i], n)
	}
	t.work += timePerRow
	for i, v := range values {
		if v == nil {
			v = []byte{} // not NULL
		}
		st.values[i] = append(st.values[i], v)
		st.bytes += len(v)
		t.work += time.Duration(len(v)) * timePerByte
	}
}

// queue adds the statements to a pgx batch. Those that change log_bytes scan it into logBytes.
func (t *transaction) queue(b *pgx.Batch, prefix tablePrefix, logBytes *int64) {
	for _, st := range t.statements {
		var args []any
		for _, column := range st.numbers {
			args = append(args, column)
		}
		for _, column := range st.values {
			args = append(args, column)
		}
		q := b.Queue(prefix.in(st.sql), args...)
		if st.sql == deleteLogged || st.sql == deleteReferences {
			q.QueryRow(func(row pgx.Row) error { return row.Scan(logBytes) })
		}
	}
}

// bigint converts an upper bound, which may be the highest number of its type.
func bigint[T ~uint64](n T) int64 { return int64(min(n, math.MaxInt64)) }

// transaction returns the SQL of a plan.
func (p *plan) transaction() *transaction {
	t := &transaction{latest: map[string]*statement{}}
	stillNeeded := p.dropUnreferenced()
	ids := slices.Sorted(maps.Keys(p.dests))
	for _, id := range ids {
		p.addDeletes(t, id)
	}
	if st := t.latest[deleteReferences]; st != nil {
		logs, seqs := []int64{}, []int64{}
		for m := range stillNeeded {
			logs, seqs = append(logs, int64(m.log)), append(seqs, int64(m.seq))
		}
		st.numbers = append(st.numbers, logs, seqs)
	}
	for _, id := range ids {
		p.addRows(t, id)
		p.dests[id].addEntries(t, id)
	}
	for key, value := range p.entries {
		t.setEntry(key, value)
	}
	p.addJobs(t)
	return t
}

var deleteStatements = [...]string{record.RoleQueue: deleteMessages,
	record.RolePrepared: deleteMessages, record.RoleLog: deleteLogged,
	record.RoleSubscription: deleteReferences}

func (p *plan) addDeletes(t *transaction, id store.DestID) {
	d, old, dest := p.dests[id], p.state.dests[id], int64(id)
	if d.dropped {
		t.add(deleteStatements[old.role], []int64{dest, 0, math.MaxInt64})
		t.add(dropEntries, []int64{dest})
		t.add(dropDedup, []int64{dest})
		t.work += time.Duration(old.count) * timePerRow
		return
	}
	for _, s := range merge(d.deletes) {
		t.add(deleteStatements[d.role], []int64{dest, bigint(s.from), bigint(s.to)})
		t.work += time.Duration(min(bigint(s.to-s.from), old.count)) * timePerRow
	}
	for name, peer := range d.peers {
		if peer.low > peer.oldLow {
			t.add(deleteDedup, []int64{dest, bigint(peer.oldLow), bigint(peer.low)}, hash(string(name)))
		}
	}
}

// merge joins the spans that touch or overlap.
func merge(spans []span) (merged []span) {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	for _, s := range spans {
		if last := len(merged) - 1; last >= 0 && s.from <= merged[last].to {
			merged[last].to = max(merged[last].to, s.to)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// headBytes is enough for the record of a usual message, apart from its body.
const headBytes = 256

func (p *plan) addRows(t *transaction, id store.DestID) {
	d, dest := p.dests[id], int64(id)
	for seq, count := range d.counts {
		t.add(setRedelivery, []int64{dest, int64(seq), int64(count)})
	}
	for _, seq := range slices.Sorted(maps.Keys(d.puts)) {
		r := d.puts[seq]
		var rec []byte
		var size, logSeq int64
		if m := r.message; m != nil {
			rec = make([]byte, 0, headBytes+len(m.Properties)+len(m.Content))
			rec, p.scratch = record.AppendMessage(rec, p.scratch, m, record.Inline)
			rec, size = appendBody(rec, m), sizeOf(m)
		} else {
			logSeq = int64(seq.Position())
		}
		if d.role == record.RoleLog {
			t.logBytes += size
		}
		t.add(insertMessages,
			[]int64{dest, int64(seq), r.expiration, int64(r.log), logSeq, size, int64(r.redelivery)}, rec)
	}
}

func (d *destPlan) addEntries(t *transaction, id store.DestID) {
	if d.header != nil {
		t.setEntry(entryKey{id, headerEntry, ""}, record.AppendHeader(nil, d.header))
	}
	if d.defines && d.definition != nil {
		t.setEntry(entryKey{id, definitionEntry, ""}, record.AppendDefinition(nil, d.definition))
	}
	for name, peer := range d.peers {
		t.setEntry(entryKey{id, peerEntry, string(name)}, peer.encode())
		if highest, records := peer.row(); len(records) > 0 {
			t.add(insertDedup, []int64{int64(id), int64(highest)}, hash(string(name)), records)
		}
	}
	for producer, w := range d.windows {
		var value []byte
		if w != nil {
			value = w.Append(nil)
		}
		t.setEntry(entryKey{id, windowEntry, producerName(producer)}, value)
	}
}

// setEntry writes an entry, or deletes it if value is nil.
func (t *transaction) setEntry(key entryKey, value []byte) {
	numbers := []int64{int64(key.dest), int64(key.kind)}
	if value == nil {
		t.add(deleteEntries, numbers, hash(key.name))
	} else {
		t.add(putEntries, numbers, hash(key.name), []byte(key.name), value)
	}
}

func (p *plan) addJobs(t *transaction) {
	for _, id := range p.deletedJobs {
		t.add(deleteJobs, []int64{id})
	}
	for _, j := range p.putJobs {
		var rec []byte
		rec, p.scratch = record.AppendJob(nil, p.scratch, j)
		t.add(insertJobs, []int64{int64(j.ID), j.Due, j.Bytes()},
			hash(destinationName(j.Message.Destination)), appendBody(rec, j.Message))
	}
	for to, total := range p.jobTotals {
		var value []byte
		if total.Count > 0 {
			value = record.AppendJobTotal(nil, &total)
		}
		t.setEntry(entryKey{kind: jobTotalEntry, name: destinationName(to)}, value)
	}
}
