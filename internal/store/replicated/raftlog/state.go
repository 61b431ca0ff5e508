package raftlog

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// The metadata entry of a log has its format (1 byte), the numbers of state in order, the number of
// runs, the index, term and sequence of each, and the address. Numbers are uvarints.
const (
	metaName = "log"
	format   = 1
	// sealedFormat has the same fields. It is the format of a log whose group has been replaced.
	sealedFormat = 2
)

// state is all of a log except the content of its entries.
type state struct {
	id      uint64
	address string
	sealed  bool // see Log.Seal

	term, vote, commit uint64 // raft's hard state

	base, baseTerm uint64 // the last entry that was compacted
	last           uint64
	head, next     store.Seq // the messages of the entries are in [head, next)
	bytes          int64     // at least the size of the entries
	runs           []run     // ascending; they cover base < index <= last
}

// run is entries of one term with consecutive sequences. It ends where the next run begins.
type run struct {
	index, term uint64
	seq         store.Seq
}

func (r run) seqOf(index uint64) store.Seq { return r.seq + store.Seq(index-r.index) }

func (s *state) encode() []byte {
	b := append(make([]byte, 0, 128), format)
	if s.sealed {
		b[0] = sealedFormat
	}
	for _, n := range [...]uint64{s.id, s.term, s.vote, s.commit, s.base, s.baseTerm, s.last,
		uint64(s.head), uint64(s.next), uint64(s.bytes), uint64(len(s.runs))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, r := range s.runs {
		b = binary.AppendUvarint(binary.AppendUvarint(b, r.index), r.term)
		b = binary.AppendUvarint(b, uint64(r.seq))
	}
	return append(b, s.address...)
}

// consistent reports whether the runs cover the entries, and the commit index is not beyond them.
func (s *state) consistent() bool {
	covered := s.last == s.base || s.last > s.base && len(s.runs) > 0 && s.runs[0].index <= s.base+1
	return covered && s.commit <= s.last && s.last <= math.MaxInt64 &&
		slices.IsSortedFunc(s.runs, func(a, b run) int { return cmp.Compare(a.index, b.index) })
}

func decodeState(rec []byte) (state, error) {
	if len(rec) > 0 && rec[0] > sealedFormat {
		return state{}, message.Errorf(message.IllegalState, "its log has format %d, but this version"+
			" reads format %d: use a newer Hopwire", rec[0], sealedFormat)
	}
	valid := len(rec) > 0 && rec[0] >= format
	sealed := valid && rec[0] == sealedFormat
	rec = rec[min(1, len(rec)):]
	next := func() uint64 {
		n, size := binary.Uvarint(rec)
		valid, rec = valid && size > 0, rec[max(0, size):]
		return n
	}
	s := state{id: next(), term: next(), vote: next(), commit: next(), base: next(), baseTerm: next(),
		last: next(), head: store.Seq(next()), next: store.Seq(next()), bytes: int64(next())}
	for n := next(); n > 0 && valid; n-- {
		s.runs = append(s.runs, run{next(), next(), store.Seq(next())})
	}
	s.address = string(rec)
	s.sealed = sealed
	if !valid || !s.consistent() {
		return state{}, message.Errorf(message.Corrupt, "the state of its log cannot be decoded")
	}
	return s, nil
}
