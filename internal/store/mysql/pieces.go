package mysql

import (
	"database/sql/driver"

	"hopwire/internal/store/sqlstore"
)

// addPiece adds the statements of a piece of a change, which has one row.
func (t *transaction) addPiece(st *sqlstore.Statement, p *sqlstore.Piece) {
	p.IsLast = false
	if p.Deletes {
		t.deletePiece(st, p)
		return
	}
	p.IsLast = !t.addParts(repeatable(listOf(st.Change)), st, 0, p.First, p.First+p.Count)
}

// deletePiece deletes the last rows first. What is left of a value thus begins with its first part,
// by which a new master finds the value.
func (t *transaction) deletePiece(st *sqlstore.Statement, p *sqlstore.Piece) {
	const (
		lastMessages = ` ORDER BY dest DESC, seq DESC, part DESC`
		lastEntries  = ` ORDER BY dest DESC, kind DESC, hash DESC, part DESC`
		lastDedup    = ` ORDER BY dest DESC, peer DESC, highest DESC, part DESC`
	)
	var args []driver.Value
	for _, column := range st.Numbers {
		args = append(args, column[0])
	}
	if len(st.Values) > 0 {
		args = append(args, st.Values[0][0])
	}
	var rows string
	switch condition := listOf(st.Change).row; st.Change {
	case sqlstore.DeleteReferences:
		if args = t.lastReferenceTo(args); args == nil {
			p.IsLast = true
			return
		}
		rows = `hopwire_message WHERE dest = ? AND seq = ? AND part > 0` + lastMessages
	case sqlstore.PutEntries:
		rows = `hopwire_entry WHERE ` + laterEntryParts + lastEntries
	case sqlstore.DropEntries, sqlstore.DeleteEntries:
		rows = `hopwire_entry WHERE ` + condition + lastEntries
	case sqlstore.DropDedup, sqlstore.DeleteDedup:
		rows = `hopwire_dedup WHERE ` + condition + lastDedup
	case sqlstore.DeleteJobs:
		rows = `hopwire_job WHERE ` + condition + ` ORDER BY id DESC, part DESC`
	default: // the first part has the size that leaves log_bytes
		rows = `hopwire_message WHERE ` + condition + ` AND part > 0` + lastMessages
	}
	t.add(`DELETE FROM `+rows+` LIMIT ?`, append(args, int64(p.Count))...)
	t.query(func(r row) { p.IsLast = r.number(0) < int64(p.Count) }, `SELECT ROW_COUNT()`)
}

// lastReferenceTo returns the log and the sequence of the message that the deletion of a reference
// would free, or nil. reference has the arguments of messageRange.
func (t *transaction) lastReferenceTo(reference []driver.Value) (logged []driver.Value) {
	t.query(func(r row) { logged = []driver.Value{r.number(0), r.number(1)} }, `
		SELECT log, log_seq FROM hopwire_message r FORCE INDEX (PRIMARY) WHERE `+messageRange+`
			AND (SELECT COUNT(*) FROM hopwire_message o FORCE INDEX (by_log)
				WHERE o.log = r.log AND o.log_seq = r.log_seq) = 1`, reference...)
	return logged
}

// query sends the statements so far, which must return no rows, and one whose rows go to each.
func (t *transaction) query(each func(row), sql string, args ...driver.Value) {
	usual := t.each
	t.each = each
	t.add(sql, args...)
	t.flush()
	t.each = usual
}
