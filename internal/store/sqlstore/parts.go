package sqlstore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// A MySQL server may limit the size of a transaction, and counts each deleted body too. A write
// that it refuses is done in parts, and still takes effect whole or not at all:
//
//  1. Each part is stored as a StagedEntry. The parts mean nothing yet.
//  2. The entry progressName is written. The write has now taken effect.
//  3. The parts are run in order, and each transaction updates that entry.
//  4. That entry and the parts are deleted.
//
// A new master goes on with step 3 if the entry exists, and then does step 4. In steps 1, 3 and 4,
// a single message may itself need several transactions (pieces.go).

// The names of the staged entries: a part's is stagedPrefix and its index. The 1 is the version of
// their format.
const (
	stagedPrefix = "1/"
	progressName = stagedPrefix + "progress"
)

// unfinishedKey is an entry that 0.10.0 stores during step 3. It is no valid PeerEntry, so a master
// that finishes the write must delete it.
var unfinishedKey = entryKey{kind: PeerEntry, name: "unfinished write"}

// A part has at most partRows rows, and partBytes unless it has only one row.
const (
	partRows  = 2000
	partBytes = 4 << 20
	// rowBytes is the most that a row needs in a binary log, apart from its values.
	rowBytes = 128
)

// progress is the JSON of the entry progressName.
type progress struct {
	Next  int `json:"next"` // the index of the first part that has not been run whole
	Parts int `json:"parts"`
}

// readLimit reads the server's limit for a transaction, which an operator can change at any time.
func (s *Store) readLimit() error {
	return s.query(0, func(ctx context.Context, conn Conn) error {
		limit, err := conn.WriteLimit(ctx)
		if err == nil {
			s.limitBytes.Store(limit)
		}
		return err
	})
}

// maxMessageBytes returns the size of the largest message that fits into a transaction, or 0.
func (s *Store) maxMessageBytes() int64 { return s.limitBytes.Load() / 10 * 9 }

func (s *Store) maxPartBytes() int64 {
	return min(partBytes, cmp.Or(s.limitBytes.Load()/4, partBytes))
}

// writeInParts runs a transaction that the server has refused for its size.
func (s *Store) writeInParts(t *Transaction, mayRefuse bool) error {
	s.whole.Lock()
	defer s.whole.Unlock()
	if err := s.readLimit(); err != nil {
		return err
	}
	parts := split(t.Statements, s.maxPartBytes())
	for i, part := range parts {
		var value bytes.Buffer
		if err := gob.NewEncoder(&value).Encode(part); err != nil {
			return internal("cannot encode a part of a write: %v", err)
		}
		staging := &Transaction{}
		staging.setEntry(stagedKey(strconv.Itoa(i)), value.Bytes())
		if err := s.commitOrDivide(staging, mayRefuse); err != nil {
			return cmp.Or(s.deleteStaged(), err)
		}
	}
	p := progress{Parts: len(parts)}
	begin := &Transaction{LogBytes: t.LogBytes}
	begin.setProgress(p)
	if err := s.commit(begin, false); err != nil {
		return err
	}
	for ; p.Next < p.Parts; p.Next++ {
		if err := s.runPart(parts[p.Next], p); err != nil {
			return err
		}
	}
	return s.deleteStaged()
}

// split divides statements into parts. The deletions of references come last, because each frees
// the messages of a topic log that have no reference, and the write may add references to them.
func split(statements []*Statement, maxBytes int64) (parts []*Statement) {
	isFreeing := func(st *Statement) bool { return st.Change == DeleteReferences }
	others := slices.DeleteFunc(slices.Clone(statements), isFreeing)
	freeing := slices.DeleteFunc(slices.Clone(statements), func(st *Statement) bool {
		return !isFreeing(st)
	})
	for _, st := range slices.Concat(others, freeing) {
		first, size, rows := 0, int64(0), len(st.Numbers[0])
		for i := range rows {
			next := st.sizeOfRow(i)
			if i > first && (size+next > maxBytes || i-first == partRows) {
				parts = append(parts, st.slice(first, i))
				first = i
				size = 0
			}
			size += next
		}
		parts = append(parts, st.slice(first, rows))
	}
	return parts
}

func (st *Statement) sizeOfRow(i int) int64 {
	size := int64(rowBytes)
	for _, column := range st.Values {
		size += int64(len(column[i]))
	}
	return size
}

// slice returns the statement for the rows from <= i < to.
func (st *Statement) slice(from, to int) *Statement {
	part := &Statement{Change: st.Change}
	for _, column := range st.Numbers {
		part.Numbers = append(part.Numbers, column[from:to])
	}
	for _, column := range st.Values {
		part.Values = append(part.Values, column[from:to])
	}
	return part
}

// row returns the numbers and the values of one row.
func (st *Statement) row(i int) (numbers []int64, values [][]byte) {
	for _, column := range st.Numbers {
		numbers = append(numbers, column[i])
	}
	for _, column := range st.Values {
		values = append(values, column[i])
	}
	return numbers, values
}

// runPart runs part p.Next. A deletion may need several transactions, because its rows do not show
// the size of what they delete. It is harmless to repeat those that have been committed.
func (s *Store) runPart(part *Statement, p progress) error {
	b := &boundedWrite{store: s, progress: p, open: &Transaction{}}
	for i := range part.Numbers[0] {
		numbers, values := part.row(i)
		var err error
		switch part.Change {
		case DeleteMessages, DeleteLogged, DeleteReferences:
			err = b.deleteRange(part.Change, numbers[0], numbers[1], numbers[2])
		case DeleteJobs, DeleteEntries, DropEntries, DropDedup, DeleteDedup:
			b.open.add(part.Change, numbers, values...)
			err = b.flush()
		default:
			b.open.add(part.Change, numbers, values...)
		}
		if err != nil {
			return err
		}
	}
	b.progress.Next++
	return b.flush()
}

// boundedWrite collects the rows of one part's transactions.
type boundedWrite struct {
	store    *Store
	progress progress
	open     *Transaction
	bytes    int64 // of the messages that open deletes
}

func (b *boundedWrite) flush() error {
	t := b.open
	b.open = &Transaction{}
	b.bytes = 0
	changes := t.Statements
	clear(t.latest[:]) // so that the progress joins none of those statements
	t.setProgress(b.progress)
	t.MaySplit = true
	t.MayRepeat = true // the previous master may have ended in commitEachRow
	if err := b.store.commit(t, false); !errors.Is(err, ErrTooLarge) {
		return err
	}
	if err := b.store.commitEachRow(changes, false); err != nil {
		return err
	}
	t = &Transaction{}
	t.setProgress(b.progress)
	return b.store.commit(t, false)
}

// deleteRange deletes the rows from <= seq < to, which it reads first to learn their sizes.
func (b *boundedWrite) deleteRange(change Change, dest, from, to int64) error {
	maxBytes := b.store.maxPartBytes()
	for from < to {
		rows, err := b.store.rowSizes(PageQuery{dest, from, to, partRows, maxBytes})
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, r := range rows {
			if b.bytes > 0 && b.bytes+r.bytes > maxBytes {
				if err := b.flush(); err != nil {
					return err
				}
			}
			b.open.add(change, []int64{dest, r.seq, r.seq + 1})
			b.bytes += r.bytes
			from = r.seq + 1
		}
	}
	return nil
}

// rowSize is what the deletion of a message or a reference needs in a binary log.
type rowSize struct{ seq, bytes int64 }

func (r *reader) rowSizes(q PageQuery) ([]rowSize, error) {
	return read(r, func(ctx context.Context, conn Conn, last int64) (rows []rowSize, err error) {
		err = conn.Page(ctx, last, q, func(row MessageRow) {
			// Deleting a reference also adds and deletes a row of hopwire_freed, and may free its message.
			rows = append(rows, rowSize{row.Seq, 4*rowBytes + int64(len(row.Record))})
		})
		return rows, err
	})
}

// setProgress adds the entry progressName to a transaction.
func (t *Transaction) setProgress(p progress) {
	value, _ := json.Marshal(p) // numbers cannot fail
	t.setEntry(stagedKey("progress"), value)
	if p.Next == p.Parts {
		t.setEntry(unfinishedKey, nil)
	}
	t.KeptLogs, t.KeptSeqs = []int64{}, []int64{} // the new references are stored by now
}

func stagedKey(name string) entryKey {
	return entryKey{kind: StagedEntry, name: stagedPrefix + name}
}

func (s *Store) readStaged(name string) ([]byte, error) {
	values, err := read(&s.reader, func(ctx context.Context, conn Conn, last int64) ([][]byte, error) {
		return conn.Values(ctx, last, StagedEntry, []int64{0}, [][]byte{hash(name)})
	})
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// finishParts finishes the write in parts that the previous master has left, if there is one.
func (s *Store) finishParts() error {
	value, err := s.readStaged(progressName)
	if err != nil {
		return err
	}
	var p progress
	if value != nil {
		if err := json.Unmarshal(value, &p); err != nil {
			return corrupt("the progress of a write in parts", err)
		}
	}
	for ; p.Next < p.Parts; p.Next++ {
		value, err := s.readStaged(stagedPrefix + strconv.Itoa(p.Next))
		if err != nil {
			return err
		}
		var part Statement
		if err := gob.NewDecoder(bytes.NewReader(value)).Decode(&part); err != nil {
			return corrupt(fmt.Sprintf("part %d of a write", p.Next), err)
		}
		if err := s.runPart(&part, p); err != nil {
			return err
		}
	}
	return s.deleteStaged()
}

// deleteStaged deletes all staged entries. Each takes a transaction, because each has a part's
// size.
func (s *Store) deleteStaged() error {
	staged, err := read(&s.reader,
		func(ctx context.Context, conn Conn, last int64) ([]EntrySize, error) {
			return conn.Sizes(ctx, last, StagedEntry)
		})
	for i := 0; i < len(staged) && err == nil; i++ {
		t := &Transaction{}
		t.setEntry(entryKey{kind: StagedEntry, name: string(staged[i].Name)}, nil)
		err = s.commitOrDivide(t, false)
	}
	return err
}
