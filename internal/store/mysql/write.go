package mysql

import (
	"context"
	"database/sql/driver"
	"fmt"
	"maps"
	"math"
	"slices"

	"hopwire/internal/store/sqlstore"
)

// countCommit begins each write. Setting commits to NULL fails, and so ends the packet.
const countCommit = `
	UPDATE hopwire_state
	SET commits = IF(epoch = ? AND commits = ?, commits + 1, NULL), log_bytes = log_bytes + ?
	WHERE id = 1`

// The indexes are forced, because a queue's table may be empty when it is analyzed, and large a
// minute later.
const messageRange = `(dest = ? AND seq >= ? AND seq < ?)`

const laterEntryParts = `(dest = ? AND kind = ? AND hash = ? AND part > 0)`

func deletion(table, condition string) *list {
	return &list{head: `DELETE t FROM ` + table + ` t FORCE INDEX (PRIMARY) WHERE `, row: condition}
}

func insertion(into, row, tail string) *list {
	return &list{head: `INSERT INTO ` + into + ` VALUES `, row: row, tail: tail, values: true}
}

// repeatable makes an insertion skip the rows that the table has already.
func repeatable(l *list) *list {
	if l.values && l.tail == "" {
		l.tail = ` ON DUPLICATE KEY UPDATE part = part`
	}
	return l
}

// listOf returns the statement of a change. That of an insertion has the part as its last column.
func listOf(change sqlstore.Change) *list {
	switch change {
	case sqlstore.DropEntries:
		return deletion(`hopwire_entry`, `dest = ?`)
	case sqlstore.DropDedup:
		return deletion(`hopwire_dedup`, `dest = ?`)
	case sqlstore.DeleteEntries:
		return deletion(`hopwire_entry`, `(dest = ? AND kind = ? AND hash = ?)`)
	case sqlstore.DeleteDedup:
		return deletion(`hopwire_dedup`, `(dest = ? AND highest >= ? AND highest < ? AND peer = ?)`)
	case sqlstore.DeleteJobs:
		return deletion(`hopwire_job`, `id = ?`)
	case sqlstore.InsertMessages:
		return insertion(`hopwire_message (dest, seq, expiration, log, log_seq, size, redelivery, record,
			part)`, `(?,?,?,?,?,?,?,?,?)`, ``)
	case sqlstore.PutEntries:
		return insertion(`hopwire_entry (dest, kind, hash, name, value, part)`, `(?,?,?,?,?,?)`,
			` ON DUPLICATE KEY UPDATE value = VALUES(value)`)
	case sqlstore.InsertDedup:
		return insertion(`hopwire_dedup (dest, highest, peer, records, part)`, `(?,?,?,?,?)`, ``)
	case sqlstore.InsertJobs:
		return insertion(`hopwire_job (id, due, size, destination, record, part)`, `(?,?,?,?,?,?)`, ``)
	default:
		return deletion(`hopwire_message`, messageRange)
	}
}

// Write implements sqlstore.Conn.
func (c *connection) Write(ctx context.Context, w *sqlstore.Transaction,
) (logBytes int64, err error) {
	t := c.begin(ctx, `READ WRITE`)
	t.each = func(r row) { logBytes = r.number(0) }
	t.add(countCommit, w.Epoch, w.Commits, w.LogBytes)
	if w.Piece != nil {
		t.addPiece(w.Statements[0], w.Piece)
	} else {
		t.addStatements(w)
	}
	t.add(`SELECT log_bytes FROM hopwire_state`)
	t.add(requirePrimary)
	err = t.commit()
	switch number := errorNumber(err); {
	case number == nullValue:
		return 0, sqlstore.ErrFenced
	case (number == tableFull || number == diskFull) && !c.Closed():
		return 0, fmt.Errorf("%w: %w", sqlstore.ErrDiskFull, err)
	case (number == binlogCacheFull || number == hookFailed) && w.MaySplit:
		return 0, sqlstore.ErrTooLarge
	}
	return logBytes, err
}

func (t *transaction) addStatements(w *sqlstore.Transaction) {
	frees := false
	for _, st := range w.Statements {
		switch st.Change {
		case sqlstore.SetRedelivery:
			t.setRedelivery(st)
			continue
		case sqlstore.DeleteLogged:
			t.addRows(&list{head: `UPDATE hopwire_state SET log_bytes = log_bytes - (
				SELECT COALESCE(SUM(size), 0) FROM hopwire_message FORCE INDEX (PRIMARY)
				WHERE part = 0 AND (`, row: messageRange, tail: `))`}, st)
		case sqlstore.DeleteReferences:
			frees = true
			t.addRows(&list{head: fmt.Sprintf(`INSERT IGNORE INTO hopwire_freed
				SELECT %d, log, log_seq FROM hopwire_message FORCE INDEX (PRIMARY) WHERE `, w.Commits),
				row: messageRange}, st)
		case sqlstore.PutEntries: // the old value may have more parts than the new one
			t.addRows(deletion(`hopwire_entry`, laterEntryParts),
				&sqlstore.Statement{Numbers: st.Numbers, Values: st.Values[:1]})
		default:
		}
		l := listOf(st.Change)
		if w.MayRepeat {
			l = repeatable(l)
		}
		t.addRows(l, st)
	}
	if frees {
		t.add(deleteUnreferenced, w.Commits, w.Commits, w.Commits, w.Commits)
	}
}

// deleteUnreferenced deletes the messages that hopwire_freed names, unless they still have a
// reference. It runs after the insertions, so it sees the new references.
const deleteUnreferenced = `
	DELETE f FROM hopwire_freed f FORCE INDEX (PRIMARY) WHERE commits = ?
		AND (SELECT 1 FROM hopwire_message r FORCE INDEX (by_log)
			WHERE r.log = f.log AND r.log_seq = f.log_seq LIMIT 1) IS NOT NULL;
	UPDATE hopwire_state SET log_bytes = log_bytes - (
		SELECT COALESCE(SUM(m.size), 0) FROM ` + freedMessages + ` AND m.part = 0);
	DELETE m FROM ` + freedMessages + `;
	DELETE f FROM hopwire_freed f FORCE INDEX (PRIMARY) WHERE commits = ?`

const freedMessages = `hopwire_freed f FORCE INDEX (PRIMARY)
	STRAIGHT_JOIN hopwire_message m FORCE INDEX (PRIMARY) ON m.dest = f.log AND m.seq = f.log_seq
	WHERE f.commits = ?`

// addRows adds the rows of a statement to a list.
func (t *transaction) addRows(l *list, st *sqlstore.Statement) {
	for i := range st.Numbers[0] {
		t.addParts(l, st, i, 0, math.MaxInt)
	}
}

// addParts adds the parts from <= part < to of a statement's row i to a list. It reports whether
// the row has further parts.
func (t *transaction) addParts(l *list, st *sqlstore.Statement, i, from, to int) (more bool) {
	var space [10]driver.Value
	more = true
	for part := from; more && part < to; part++ {
		args := space[:0]
		more = false
		for _, column := range st.Numbers {
			args = append(args, column[i])
		}
		for j, column := range st.Values {
			value := column[i]
			if isHash := j == 0 && st.Change != sqlstore.InsertMessages; !isHash {
				value = value[min(part*partBytes, len(value)):]
				more = more || len(value) > partBytes
			}
			args = append(args, value[:min(partBytes, len(value))])
		}
		if l.values {
			args = append(args, int64(part))
		}
		t.addRow(l, args...)
	}
	return more
}

// setRedelivery adds a list for each redelivery count.
func (t *transaction) setRedelivery(st *sqlstore.Statement) {
	rows := map[int64][]int{}
	for i, count := range st.Numbers[2] {
		rows[count] = append(rows[count], i)
	}
	for _, count := range slices.Sorted(maps.Keys(rows)) {
		l := &list{head: fmt.Sprintf(`UPDATE hopwire_message FORCE INDEX (PRIMARY) SET redelivery = %d
			WHERE `, count), row: `(dest = ? AND seq = ? AND part = 0)`}
		for _, i := range rows[count] {
			t.addRow(l, st.Numbers[0][i], st.Numbers[1][i])
		}
	}
}

// TakeOver implements sqlstore.Conn. The lease is read only once the state's row is locked, because
// reading it holds up the renewals.
func (c *connection) TakeOver(ctx context.Context, epoch int64) (sqlstore.StateRow, error) {
	t := c.touch(ctx)
	t.add(`UPDATE hopwire_state SET epoch = ? WHERE (SELECT epoch FROM hopwire_lease) = ?`, epoch,
		epoch)
	return t.commitWithState()
}

// Touch implements sqlstore.Conn.
func (c *connection) Touch(ctx context.Context, _ int64) (sqlstore.StateRow, error) {
	return c.touch(ctx).commitWithState()
}

func (c *connection) touch(ctx context.Context) *transaction {
	t := c.begin(ctx, `READ WRITE`)
	t.add(`UPDATE hopwire_state SET touches = touches + 1 WHERE id = 1`)
	return t
}

func (t *transaction) commitWithState() (state sqlstore.StateRow, err error) {
	t.each = func(r row) {
		state = sqlstore.StateRow{Epoch: r.number(0), Commits: r.number(1), LogBytes: r.number(2)}
	}
	t.add(`SELECT epoch, commits, log_bytes FROM hopwire_state`)
	t.add(requirePrimary)
	err = t.commit()
	return state, err
}
