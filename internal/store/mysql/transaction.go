package mysql

import (
	"context"
	"database/sql/driver"
)

const (
	// packetBytes bounds a packet. It is below the smallest default of max_allowed_packet, 1 MiB.
	packetBytes = 1_000_000
	// partBytes bounds a value in one row, so that a row with two values fits into a packet even if
	// each byte must be escaped.
	partBytes = 128 << 10
	// maxConditions bounds a list of conditions, which the server tests each row against.
	maxConditions = 100
)

// transaction collects statements, and sends them when a packet is full. After a failure it does
// nothing, and commit returns the error.
type transaction struct {
	c    *connection
	ctx  context.Context // of the call that the transaction belongs to
	each func(row)       // gets the rows of the statements that are sent next

	sql   []byte
	args  []driver.Value
	bytes int // at most those of the packet
	err   error

	open *list // the statement that the next row may join
	rows int   // in that statement
}

// list is a statement with a varying number of rows or conditions.
type list struct {
	head, row, tail string
	values          bool // the rows are those of an INSERT, and not conditions
}

// begin starts a transaction, unless a snapshot has one.
func (c *connection) begin(ctx context.Context, mode string) *transaction {
	t := &transaction{c: c, ctx: ctx}
	if !c.snapshot {
		t.add(`SET wait_timeout = ?; START TRANSACTION `+mode, seconds(c.opts.Timeout()))
	}
	return t
}

// sizeOf returns the most bytes that a piece of SQL can have in a packet.
func sizeOf(sql string, args []driver.Value) int {
	size := len(sql)
	for _, arg := range args {
		value, _ := arg.([]byte)
		size += len("-9223372036854775808") + 2*len(value)
	}
	return size
}

// reserve makes room for size bytes, and for the head and the tail of any list.
func (t *transaction) reserve(size int) {
	const frame = 1000
	if t.bytes+size+frame > packetBytes {
		t.flush()
	}
}

func (t *transaction) write(sql string, args ...driver.Value) {
	t.sql, t.args = append(t.sql, sql...), append(t.args, args...)
	t.bytes += sizeOf(sql, args)
}

// add adds a statement.
func (t *transaction) add(sql string, args ...driver.Value) {
	t.closeList()
	sql = t.c.in(sql) + ";"
	t.reserve(sizeOf(sql, args))
	t.write(sql, args...)
}

// addRow adds a row to a list. It begins another statement where necessary.
func (t *transaction) addRow(l *list, args ...driver.Value) {
	if t.open != l || !l.values && t.rows == maxConditions {
		t.closeList()
	}
	t.reserve(sizeOf(l.row, args))
	switch {
	case t.open == nil:
		t.write(t.c.in(l.head))
	case l.values:
		t.write(",")
	default:
		t.write(" OR ")
	}
	t.write(l.row, args...)
	t.open, t.rows = l, t.rows+1
}

func (t *transaction) closeList() {
	if t.open != nil {
		t.write(t.open.tail + ";")
		t.open, t.rows = nil, 0
	}
}

// flush sends the statements so far.
func (t *transaction) flush() {
	t.closeList()
	if t.err == nil && len(t.sql) > 0 {
		t.err = t.c.send(t.ctx, t.each, string(t.sql), t.args...)
	}
	t.sql, t.args, t.bytes = t.sql[:0], t.args[:0], 0
}

// commit sends the rest. After a failure, the transaction is rolled back or the connection closed.
func (t *transaction) commit() error {
	if t.c.snapshot {
		t.flush()
		return t.err
	}
	t.add(`COMMIT; SET wait_timeout = DEFAULT`)
	t.flush()
	if t.err != nil && t.c.send(t.ctx, nil, `ROLLBACK; SET wait_timeout = DEFAULT`) != nil {
		t.c.Discard()
	}
	return t.err
}
