package mysql

import (
	"bytes"
	"context"
	"slices"

	"hopwire/internal/store"
	"hopwire/internal/store/sqlstore"
)

// read is a read-only transaction that begins with a look at the number of commits.
type read struct {
	*transaction
	scan           func(row) // gets the rows of the statements that are sent next
	counted, stale bool
}

func (c *connection) read(ctx context.Context, last int64, scan func(row)) *read {
	r := &read{transaction: c.begin(ctx, `READ ONLY`), scan: scan}
	r.add(`SELECT (SELECT commits FROM hopwire_state)`)
	r.each = func(values row) {
		switch {
		case !r.counted:
			r.counted, r.stale = true, values.number(0) < last
		case !r.stale:
			r.scan(values)
		}
	}
	return r
}

// then runs the statements so far, and sets the function for the rows of the next ones.
func (r *read) then(scan func(row)) {
	r.flush()
	r.scan = scan
}

func (r *read) end() error {
	err := r.commit()
	if err == nil && r.stale {
		return sqlstore.ErrStale
	}
	return err
}

// PrimaryCommits implements sqlstore.Conn.
func (c *connection) PrimaryCommits(ctx context.Context) (commits int64, err error) {
	primary := false
	err = c.send(ctx, func(r row) { commits, primary = r.number(0), r.number(1) == 1 },
		c.in(`SELECT commits, `+writable+` FROM hopwire_state LOCK IN SHARE MODE`))
	if err == nil && !primary {
		return 0, errReadOnly
	}
	return commits, err
}

// BeginSnapshot implements sqlstore.Conn. A backup may wait long for its reader.
func (c *connection) BeginSnapshot(ctx context.Context) error {
	c.snapshot = true
	return c.send(ctx, nil,
		`SET wait_timeout = 86400; START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY`)
}

// entries collects the rows of a list from selectEntries.
type entries struct {
	all    []sqlstore.Entry
	hashes []string
}

func selectEntries(condition string) *list {
	return &list{head: `SELECT dest, kind, hash, part, name, value
		FROM hopwire_entry FORCE INDEX (PRIMARY) WHERE `, row: condition,
		tail: ` ORDER BY dest, kind, hash, part`}
}

func (e *entries) scan(r row) {
	if r.number(3) == 0 || len(e.all) == 0 {
		e.all = append(e.all,
			sqlstore.Entry{Dest: r.number(0), Kind: sqlstore.Kind(r.number(1)), Value: []byte{}})
		e.hashes = append(e.hashes, string(r.bytes(2)))
	}
	last := &e.all[len(e.all)-1]
	last.Name, last.Value = append(last.Name, r.bytes(4)...), append(last.Value, r.bytes(5)...)
}

// Entries implements sqlstore.Conn.
func (c *connection) Entries(ctx context.Context, last int64, kinds []sqlstore.Kind,
) ([]sqlstore.Entry, error) {
	var found entries
	r, l := c.read(ctx, last, found.scan), selectEntries(`kind = ?`)
	for _, kind := range kinds {
		r.addRow(l, int64(kind))
	}
	err := r.end()
	return found.all, err
}

// Sizes implements sqlstore.Conn.
func (c *connection) Sizes(ctx context.Context, last int64, kind sqlstore.Kind,
) (sizes []sqlstore.EntrySize, err error) {
	r := c.read(ctx, last, func(part row) {
		if part.number(0) == 0 || len(sizes) == 0 {
			sizes = append(sizes, sqlstore.EntrySize{})
		}
		entry := &sizes[len(sizes)-1]
		entry.Name = append(entry.Name, part.bytes(1)...)
		entry.Bytes += part.number(2)
	})
	r.addRow(&list{head: `SELECT part, name, LENGTH(value)
		FROM hopwire_entry FORCE INDEX (PRIMARY) WHERE `, row: `kind = ?`,
		tail: ` ORDER BY dest, kind, hash, part`}, int64(kind))
	err = r.end()
	return sizes, err
}

// Values implements sqlstore.Conn.
func (c *connection) Values(ctx context.Context, last int64, kind sqlstore.Kind, dests []int64,
	hashes [][]byte) ([][]byte, error) {
	var found entries
	r, l := c.read(ctx, last, found.scan), selectEntries(`(dest = ? AND kind = ? AND hash = ?)`)
	for i, dest := range dests {
		r.addRow(l, dest, int64(kind), hashes[i])
	}
	err := r.end()
	type key struct {
		dest int64
		hash string
	}
	byKey, values := map[key][]byte{}, make([][]byte, len(dests))
	for i, e := range found.all {
		byKey[key{e.Dest, found.hashes[i]}] = e.Value
	}
	for i, dest := range dests {
		values[i] = byKey[key{dest, string(hashes[i])}]
	}
	return values, err
}

// Dedup implements sqlstore.Conn.
func (c *connection) Dedup(ctx context.Context, last, dest int64) ([]sqlstore.Entry, error) {
	var found entries
	r := c.read(ctx, last, found.scan)
	r.addRow(selectEntries(`dest = ? AND kind IN (?, ?)`), dest, int64(sqlstore.PeerEntry),
		int64(sqlstore.WindowEntry))
	records := map[string][]byte{}
	r.then(func(values row) {
		peer := string(values.bytes(0))
		records[peer] = append(records[peer], values.bytes(1)...)
	})
	r.add(`SELECT peer, records FROM hopwire_dedup FORCE INDEX (PRIMARY) WHERE dest = ?
		ORDER BY peer, highest, part`, dest)
	err := r.end()
	for i, e := range found.all {
		if e.Kind == sqlstore.PeerEntry {
			found.all[i].Value = slices.Concat(e.Value, records[found.hashes[i]])
		}
	}
	return found.all, err
}

// withLogged joins a reference m with the parts l of its message.
const withLogged = `
	FROM hopwire_message m FORCE INDEX (PRIMARY) LEFT JOIN hopwire_message l FORCE INDEX (PRIMARY)
		ON m.log <> 0 AND l.dest = m.log AND l.seq = m.log_seq`

// Page implements sqlstore.Conn. It adds up the sizes first, so that bodies beyond the end of the
// page are not read.
func (c *connection) Page(ctx context.Context, last int64, q sqlstore.PageQuery,
	each func(sqlstore.MessageRow)) error {
	end, size := q.From, int64(0)
	r := c.read(ctx, last, func(values row) {
		if size < q.Bytes {
			end, size = values.number(0)+1, size+values.number(1)+values.number(2)
		}
	})
	r.add(`SELECT m.seq, m.size, l.size`+withLogged+` AND l.part = 0
		WHERE m.dest = ? AND m.seq >= ? AND m.seq < ? AND m.part = 0 ORDER BY m.seq LIMIT ?`,
		q.Dest, q.From, q.To, q.Count)
	page := pageScanner{each: each}
	r.then(page.scan)
	r.add(`SELECT m.seq, m.expiration, m.log, m.redelivery, m.part, m.record, l.part, l.record`+
		withLogged+` WHERE m.dest = ? AND m.seq >= ? AND m.seq < ? ORDER BY m.seq, m.part`,
		q.Dest, q.From, end)
	if err := r.end(); err != nil {
		return err
	}
	page.finishMessage()
	return nil
}

// pageScanner joins the parts of each message. Those of a log's message may come in any order,
// because sorting them would copy the page into a temporary table.
type pageScanner struct {
	each    func(sqlstore.MessageRow)
	begun   bool
	message sqlstore.MessageRow
	parts   [][]byte
}

func (p *pageScanner) scan(r row) {
	if !p.begun || p.message.Seq != r.number(0) {
		p.finishMessage()
		p.begun, p.message = true, sqlstore.MessageRow{Seq: r.number(0), Expiration: r.number(1),
			Log: r.number(2), Redelivery: int32(r.number(3))}
	}
	part, record := int(r.number(4)), r.bytes(5)
	if p.message.Log != 0 {
		part, record = int(r.number(6)), r.bytes(7)
	}
	if record != nil {
		p.parts = append(p.parts, make([][]byte, max(part+1-len(p.parts), 0))...)
		p.parts[part] = slices.Clone(record)
	}
}

func (p *pageScanner) finishMessage() {
	if len(p.parts) == 1 {
		p.message.Record = p.parts[0]
	} else if len(p.parts) > 1 {
		p.message.Record = bytes.Join(p.parts, nil)
	}
	if p.begun {
		p.each(p.message)
	}
	p.parts = p.parts[:0]
}

// Expired implements sqlstore.Conn. A comparison of tuples would not use the index.
func (c *connection) Expired(ctx context.Context, last int64, after store.ExpiredRef, before int64,
	limit int) (refs []store.ExpiredRef, err error) {
	r := c.read(ctx, last, func(values row) {
		refs = append(refs, store.ExpiredRef{Expiration: values.number(0),
			Dest: store.DestID(values.number(1)), Seq: store.Seq(values.number(2))})
	})
	r.add(`SELECT expiration, dest, seq FROM hopwire_message FORCE INDEX (by_expiration)
		WHERE expiration <> 0 AND expiration < ? AND part = 0
			AND (expiration > ? OR expiration = ? AND (dest > ? OR dest = ? AND seq > ?))
		ORDER BY expiration, dest, seq LIMIT ?`, before, after.Expiration, after.Expiration,
		int64(after.Dest), int64(after.Dest), int64(after.Seq), int64(limit))
	err = r.end()
	return refs, err
}

// Job implements sqlstore.Conn.
func (c *connection) Job(ctx context.Context, last, id int64) (jobs []sqlstore.JobRow, err error) {
	r := c.read(ctx, last, func(values row) {
		if jobs == nil {
			jobs = []sqlstore.JobRow{{ID: id, Due: values.number(0), Record: []byte{}}}
		}
		jobs[0].Record = append(jobs[0].Record, values.bytes(1)...)
	})
	r.add(`SELECT due, record FROM hopwire_job WHERE id = ? ORDER BY part`, id)
	err = r.end()
	return jobs, err
}

// Jobs implements sqlstore.Conn. It reads the records only of the jobs that are on the page.
func (c *connection) Jobs(ctx context.Context, last int64, q sqlstore.JobQuery,
) (jobs []sqlstore.JobRow, err error) {
	size, onPage := int64(0), map[int64]int{}
	r := c.read(ctx, last, func(values row) {
		j := sqlstore.JobRow{ID: values.number(0), Due: values.number(1)}
		if j.Due <= q.Until && int64(len(jobs))+1 < q.Count && size < q.Bytes {
			j.Record, onPage[j.ID] = []byte{}, len(jobs)
		}
		jobs, size = append(jobs, j), size+values.number(2)
	})
	r.add(`SELECT id, due, size FROM hopwire_job FORCE INDEX (by_due)
		WHERE destination = ? AND (due > ? OR due = ? AND id >= ?) AND part = 0
		ORDER BY due, id LIMIT ?`, q.Destination, q.Due, q.Due, q.ID, q.Count)
	r.then(func(values row) {
		j := &jobs[onPage[values.number(0)]]
		j.Record = append(j.Record, values.bytes(1)...)
	})
	records := &list{head: `SELECT id, record FROM hopwire_job FORCE INDEX (PRIMARY) WHERE `,
		row: `id = ?`, tail: ` ORDER BY id, part`}
	for _, j := range jobs[:len(onPage)] {
		r.addRow(records, j.ID)
	}
	err = r.end()
	return jobs, err
}
