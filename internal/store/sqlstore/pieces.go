package sqlstore

import "errors"

// One message can be more than the server accepts in a transaction, if an operator has lowered the
// limit since the broker admitted it. MySQL's tables have a long value in several rows, so a write
// in parts (parts.go) then inserts or deletes those rows in several transactions, called pieces.
// Reads wait meanwhile, and a new master may repeat any piece.

// A piece begins with this many rows, and has half as many after each refusal. Inserted rows are
// full, but deleted ones may be small.
const (
	insertedRows = 32
	deletedRows  = 1024
)

// Piece limits a transaction, which has one row of one statement, to some rows of its table.
type Piece struct {
	// Deletes makes the transaction delete up to Count of the rows that its statement would delete or
	// replace. It leaves the first row of a message and of a replaced entry. Otherwise the transaction
	// inserts up to Count rows, beginning with the row that has the index First.
	Deletes      bool
	First, Count int
	// IsLast is set by Write if no rows are left for another piece.
	IsLast bool
}

func (c Change) inserts() bool {
	return c == InsertMessages || c == PutEntries || c == InsertDedup || c == InsertJobs
}

func (c Change) deletes() bool { return c == PutEntries || (!c.inserts() && c != SetRedelivery) }

// commitOrDivide commits a transaction whose changes are harmless to repeat, and need not be
// atomic.
func (s *Store) commitOrDivide(t *Transaction, mayRefuse bool) error {
	t.MaySplit = true
	err := s.commit(t, mayRefuse)
	if errors.Is(err, ErrTooLarge) {
		return s.commitEachRow(t.Statements, mayRefuse)
	}
	return err
}

// commitEachRow runs statements that the server has refused for their size, one row at a time.
func (s *Store) commitEachRow(statements []*Statement, mayRefuse bool) error {
	for _, st := range statements {
		for i := range st.Numbers[0] {
			row := st.slice(i, i+1)
			t := transactionOf(row)
			t.MaySplit = true
			err := s.commit(t, mayRefuse)
			if errors.Is(err, ErrTooLarge) {
				err = s.commitInPieces(row, mayRefuse)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// transactionOf returns a transaction with the only row of a statement.
func transactionOf(row *Statement) *Transaction {
	t := &Transaction{MayRepeat: true}
	numbers, values := row.row(0)
	t.add(row.Change, numbers, values...)
	return t
}

// commitInPieces runs a statement whose only row is too large for a transaction.
func (s *Store) commitInPieces(row *Statement, mayRefuse bool) error {
	s.wholeValues.Lock()
	defer s.wholeValues.Unlock()
	if row.Change.deletes() {
		if err := s.commitPieces(row, Piece{Deletes: true, Count: deletedRows}, false); err != nil {
			return err
		}
	}
	if row.Change.inserts() {
		return s.commitPieces(row, Piece{Count: insertedRows}, mayRefuse)
	}
	return s.commit(transactionOf(row), mayRefuse)
}

// commitPieces commits a piece and all that follow it. If even one row of the table is too large,
// it waits for an operator to raise the limit.
func (s *Store) commitPieces(row *Statement, p Piece, mayRefuse bool) error {
	for {
		t := transactionOf(row)
		t.Piece = &p
		t.MaySplit = p.Count > 1
		switch err := s.commit(t, mayRefuse); {
		case errors.Is(err, ErrTooLarge):
			p.Count /= 2
		case err != nil || p.IsLast:
			return err
		default:
			p.First += p.Count
		}
	}
}
