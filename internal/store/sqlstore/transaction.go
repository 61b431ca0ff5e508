package sqlstore

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// Change is what a statement does with each of its rows.
type Change int

// The changes, with their columns: first the numbers, then the bytes. A range is lo <= n < hi.
const (
	DeleteMessages Change = iota // dest, lo, hi
	DeleteLogged                 // the same, and their sizes leave log_bytes
	// DeleteReferences is the same. A message of a log that is left without a reference at the end of
	// the transaction is deleted too, and its size leaves log_bytes.
	DeleteReferences
	DropEntries    // dest
	DropDedup      // dest
	SetRedelivery  // dest, seq, redelivery
	InsertMessages // dest, seq, expiration, log, log_seq, size, redelivery; record
	DeleteEntries  // dest, kind; hash
	PutEntries     // dest, kind; hash, name, value
	DeleteDedup    // dest, and the range of highest; peer
	InsertDedup    // dest, highest; peer, records
	DeleteJobs     // id
	InsertJobs     // id, due, size; destination, record
	Changes        // their number
)

// statementBytes is the size at which the rows continue in another statement.
const statementBytes = 4 << 20

// The time that a slow database may need for a row and for a byte.
const (
	timePerRow  = 50 * time.Microsecond
	timePerByte = 200 * time.Nanosecond
)

// Statement is a change with its rows, by column. No value is nil.
type Statement struct {
	Change  Change
	Numbers [][]int64
	Values  [][][]byte
	bytes   int
}

// Transaction is the rows that a plan changes.
type Transaction struct {
	// Epoch and Commits must be those of hopwire_state.
	Epoch, Commits int64
	LogBytes       int64 // of the messages that are added to topic logs
	Statements     []*Statement
	// KeptLogs and KeptSeqs are the stored messages of logs that get a new reference. They are set
	// only with DeleteReferences.
	KeptLogs, KeptSeqs []int64
	// MaySplit lets Write fail with ErrTooLarge. Otherwise that failure is transient, because an
	// operator can raise the limit.
	MaySplit bool
	// MayRepeat means that the tables may already have some of the rows that it inserts. It and Piece
	// are set only for a dialect that returns ErrTooLarge.
	MayRepeat bool
	Piece     *Piece

	latest [Changes]*Statement
	work   time.Duration
}

// add adds a row to a statement. Statements run in the order of their first rows.
func (t *Transaction) add(c Change, numbers []int64, values ...[]byte) {
	st := t.latest[c]
	if st == nil || st.bytes >= statementBytes {
		st = &Statement{Change: c, Numbers: make([][]int64, len(numbers)),
			Values: make([][][]byte, len(values))}
		t.Statements, t.latest[c] = append(t.Statements, st), st
	}
	for i, n := range numbers {
		st.Numbers[i] = append(st.Numbers[i], n)
	}
	t.work += timePerRow
	for i, v := range values {
		if v == nil {
			v = []byte{} // not NULL
		}
		st.Values[i] = append(st.Values[i], v)
		st.bytes += len(v)
		t.work += time.Duration(len(v)) * timePerByte
	}
}

// bigint converts an upper bound, which may be the highest number of its type.
func bigint[T ~uint64](n T) int64 { return int64(min(n, math.MaxInt64)) }

// transaction returns the rows that a plan changes.
func (p *plan) transaction() *Transaction {
	t := &Transaction{}
	stillNeeded := p.dropUnreferenced()
	ids := slices.Sorted(maps.Keys(p.dests))
	for _, id := range ids {
		p.addDeletes(t, id)
	}
	if t.latest[DeleteReferences] != nil {
		t.KeptLogs, t.KeptSeqs = []int64{}, []int64{}
		for m := range stillNeeded {
			t.KeptLogs, t.KeptSeqs = append(t.KeptLogs, int64(m.log)), append(t.KeptSeqs, int64(m.seq))
		}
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

var deleteStatements = [...]Change{record.RoleQueue: DeleteMessages,
	record.RolePrepared: DeleteMessages, record.RoleLog: DeleteLogged,
	record.RoleSubscription: DeleteReferences}

func (p *plan) addDeletes(t *Transaction, id store.DestID) {
	d, old, dest := p.dests[id], p.state.dests[id], int64(id)
	if d.dropped {
		t.add(deleteStatements[old.role], []int64{dest, 0, math.MaxInt64})
		t.add(DropEntries, []int64{dest})
		t.add(DropDedup, []int64{dest})
		t.work += time.Duration(old.count) * timePerRow
		return
	}
	for _, s := range merge(d.deletes) {
		t.add(deleteStatements[d.role], []int64{dest, bigint(s.from), bigint(s.to)})
		t.work += time.Duration(min(bigint(s.to-s.from), old.count)) * timePerRow
	}
	for name, peer := range d.peers {
		if peer.low > peer.oldLow {
			t.add(DeleteDedup, []int64{dest, bigint(peer.oldLow), bigint(peer.low)}, hash(string(name)))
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

func (p *plan) addRows(t *Transaction, id store.DestID) {
	d, dest := p.dests[id], int64(id)
	for seq, count := range d.counts {
		t.add(SetRedelivery, []int64{dest, int64(seq), int64(count)})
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
			t.LogBytes += size
		}
		t.add(InsertMessages,
			[]int64{dest, int64(seq), r.expiration, int64(r.log), logSeq, size, int64(r.redelivery)}, rec)
	}
}

func (d *destPlan) addEntries(t *Transaction, id store.DestID) {
	if d.header != nil {
		t.setEntry(entryKey{id, HeaderEntry, ""}, record.AppendHeader(nil, d.header))
	}
	if d.defines && d.definition != nil {
		t.setEntry(entryKey{id, DefinitionEntry, ""}, record.AppendDefinition(nil, d.definition))
	}
	for name, peer := range d.peers {
		t.setEntry(entryKey{id, PeerEntry, string(name)}, peer.encode())
		if highest, records := peer.row(); len(records) > 0 {
			t.add(InsertDedup, []int64{int64(id), int64(highest)}, hash(string(name)), records)
		}
	}
	for producer, w := range d.windows {
		var value []byte
		if w != nil {
			value = w.Append(nil)
		}
		t.setEntry(entryKey{id, WindowEntry, producerName(producer)}, value)
	}
}

// setEntry writes an entry, or deletes it if value is nil.
func (t *Transaction) setEntry(key entryKey, value []byte) {
	numbers := []int64{int64(key.dest), int64(key.kind)}
	if value == nil {
		t.add(DeleteEntries, numbers, hash(key.name))
	} else {
		t.add(PutEntries, numbers, hash(key.name), []byte(key.name), value)
	}
}

func (p *plan) addJobs(t *Transaction) {
	for _, id := range p.deletedJobs {
		t.add(DeleteJobs, []int64{id})
	}
	for _, j := range p.putJobs {
		var rec []byte
		rec, p.scratch = record.AppendJob(nil, p.scratch, j)
		t.add(InsertJobs, []int64{int64(j.ID), j.Due, j.Bytes()},
			hash(destinationName(j.Message.Destination)), appendBody(rec, j.Message))
	}
	for to, total := range p.jobTotals {
		var value []byte
		if total.Count > 0 {
			value = record.AppendJobTotal(nil, &total)
		}
		t.setEntry(entryKey{kind: JobTotalEntry, name: destinationName(to)}, value)
	}
}
