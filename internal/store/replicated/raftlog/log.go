// Package raftlog keeps a member's raft log in a store of its own, as one queue with a message for
// each entry. The log thereby has the store's detection of damage and its handling of a full disk,
// and in the simulation the store's model of a crash.
//
// A store never reuses a sequence, while raft overwrites entries that were not committed. So the
// log maps indexes to sequences; see run. That map, the member's identity and raft's hard state are
// one metadata entry, which every write replaces.
//
// A Log is used on its member's loop. Its writes are asynchronous, but its methods see them at
// once.
package raftlog

import (
	"errors"
	"fmt"
	"slices"
	"sort"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Store is the storage of a log.
type Store interface {
	Meta(name string) ([]byte, error)
	Page(r store.PageRequest) ([]store.Stored, error)
	// Commit makes a batch durable, in order, and then calls done on the loop. It is never refused
	// for lack of space. After a failure it need not call done.
	Commit(b *store.Batch, done func(error))
}

// ErrUnreadable is wrapped by the error of Entries if the store cannot return an entry.
var ErrUnreadable = errors.New("the log cannot be read")

const (
	queueID store.DestID = 1
	// cacheBytes is the size of the newest durable entries that stay in memory.
	cacheBytes = 8 << 20
	// markBytes is the precision with which the log knows the size of its older parts.
	markBytes = 1 << 20
	// overheadBytes stands for the memory and the disk space of an entry, apart from its data.
	overheadBytes = 128
)

// Log is a raft log. It implements the methods of raft.Storage that concern entries.
type Log struct {
	store Store
	state

	cache   []*pb.Entry // the newest entries, including all that are not durable
	cached  int64       // their size
	marks   []mark      // ascending; their bytes add up to state.bytes
	ops     []store.Op  // changes that the next write includes
	dirty   bool        // state has a change that must be durable
	writing [][]func()  // for each write under way, the callbacks that wait for it
	written uint64      // the number of writes that have finished
}

// mark is the size of the entries after the previous mark, up to index.
type mark struct {
	index uint64
	bytes int64
}

// Open reads the state of the log in a store, which may be empty.
func Open(s Store) (*Log, error) {
	rec, err := s.Meta(metaName)
	if err != nil {
		return nil, err
	}
	l := &Log{store: s, head: 1, next: 1}
	if rec != nil {
		if l.state, err = decodeState(rec); err != nil {
			return nil, err
		}
	}
	l.marks = []mark{{l.last, l.bytes}}
	return l, nil
}

// Identity returns the id and the address of the member that owns the log. A new log has id 0.
func (l *Log) Identity() (id uint64, address string) { return l.id, l.address }

// SetIdentity names the owner of a new log.
func (l *Log) SetIdentity(id uint64, address string) {
	l.id, l.address, l.dirty = id, address, true
}

// Seal starts a write that gives the log a format which releases before 0.7.0 refuse. It is for a
// member whose group has been replaced: 0.5.0 and earlier would let that group serve again.
func (l *Log) Seal() {
	if !l.sealed {
		l.sealed = true
		l.write()
	}
}

// HardState returns raft's term, vote and commit index.
func (l *Log) HardState() *pb.HardState {
	return &pb.HardState{Term: new(l.term), Vote: new(l.vote), Commit: new(l.commit)}
}

// SetHardState records raft's term, vote and commit index. A new commit index alone is not worth a
// sync, and is stored with the next write.
func (l *Log) SetHardState(term, vote, commit uint64) {
	l.dirty = l.dirty || term != l.term || vote != l.vote
	l.term, l.vote, l.commit = term, vote, commit
}

// Append adds consecutive entries. They replace all entries from the first one's index on.
func (l *Log) Append(entries []*pb.Entry) {
	if len(entries) > 0 && entries[0].GetIndex() <= l.last {
		l.truncate(entries[0].GetIndex())
	}
	for _, e := range entries {
		l.last++
		n := len(l.runs) - 1
		if n < 0 || l.runs[n].term != e.GetTerm() || l.runs[n].seqOf(l.last) != l.next {
			l.runs = append(l.runs, run{l.last, e.GetTerm(), l.next})
		}
		l.ops = append(l.ops, store.Op{Kind: store.PutMessage, Dest: queueID, Seq: l.next,
			Message: &message.Message{Properties: []byte{byte(e.GetType())}, Content: e.GetData()}})
		l.next++
		l.cache, l.cached = append(l.cache, e), l.cached+sizeOf(e)
		l.count(sizeOf(e))
	}
}

func sizeOf(e *pb.Entry) int64 { return int64(len(e.GetData())) + overheadBytes }

// count adds the size of the last entry.
func (l *Log) count(bytes int64) {
	if n := len(l.marks); n == 0 || l.marks[n-1].bytes >= markBytes {
		l.marks = append(l.marks, mark{})
	}
	m := &l.marks[len(l.marks)-1]
	m.index, m.bytes, l.bytes = max(m.index, l.last), m.bytes+bytes, l.bytes+bytes
}

// truncate deletes the entries from an index on. Their size is counted until the log is compacted.
func (l *Log) truncate(from uint64) {
	l.ops = append(l.ops, store.Op{Kind: store.DeleteRange, Dest: queueID, Seq: l.seqOf(from),
		To: l.next})
	l.runs = slices.DeleteFunc(l.runs, func(r run) bool { return r.index >= from })
	for n := len(l.cache) - 1; n >= 0 && l.cache[n].GetIndex() >= from; n-- {
		l.cached -= sizeOf(l.cache[n])
		l.cache = l.cache[:n]
	}
	l.last = from - 1
}

// Reset deletes all entries. The log continues after a snapshot with this index and term.
func (l *Log) Reset(index, term uint64) {
	l.deleteBelow(l.next)
	l.runs, l.marks, l.cache, l.cached, l.bytes = nil, nil, nil, 0, 0
	l.base, l.baseTerm, l.last, l.commit = index, term, index, index
}

// Compact deletes the entries up to an index, which must be durable.
func (l *Log) Compact(index uint64) {
	if index <= l.base {
		return
	}
	r := l.runOf(index)
	l.base, l.baseTerm = index, l.runs[r].term
	l.deleteBelow(l.runs[r].seqOf(index) + 1)
	l.runs = slices.Delete(l.runs, 0, r)
	for len(l.marks) > 0 && l.marks[0].index <= index {
		l.bytes, l.marks = l.bytes-l.marks[0].bytes, l.marks[1:]
	}
	for len(l.cache) > 0 && l.cache[0].GetIndex() <= index {
		l.evict()
	}
}

func (l *Log) deleteBelow(seq store.Seq) {
	l.ops = append(l.ops, store.Op{Kind: store.DeleteRange, Dest: queueID, Seq: l.head, To: seq})
	l.head = seq
}

func (l *Log) evict() {
	l.cached -= sizeOf(l.cache[0])
	l.cache[0] = nil
	l.cache = l.cache[1:]
}

// Excess returns the index up to which the log must be compacted to have at most about this size.
func (l *Log) Excess(bytes int64) (index uint64) {
	for i, size := 0, l.bytes; i < len(l.marks) && size > bytes; i++ {
		index, size = l.marks[i].index, size-l.marks[i].bytes
	}
	return index
}

// Sync writes the changes so far. It calls done when they are durable, at once if they already are.
func (l *Log) Sync(done func()) {
	if l.dirty || len(l.ops) > 0 {
		l.write()
	}
	if n := len(l.writing) - 1; n >= 0 {
		l.writing[n] = append(l.writing[n], done)
		return
	}
	done()
}

func (l *Log) write() {
	b := &store.Batch{Ops: append(l.ops,
		store.Op{Kind: store.PutMeta, Name: metaName, Value: l.encode()},
		store.Op{Kind: store.PutHeader, Header: &store.Header{ID: queueID, Head: l.head,
			Destination: message.Destination{Kind: message.Queue, Name: "log"},
			Reserved:    l.next, Count: int64(l.last - l.base), Bytes: l.bytes}})}
	for i := range b.Ops {
		if m := b.Ops[i].Message; m != nil {
			b.Bytes += int64(len(m.Content))
		}
	}
	l.ops, l.dirty, l.writing = nil, false, append(l.writing, nil)
	next := l.next
	l.store.Commit(b, func(err error) {
		if err != nil { // the member is being closed
			return
		}
		waiting := l.writing[0]
		l.writing, l.written = l.writing[1:], l.written+1
		for l.cached > cacheBytes && l.seqOf(l.cache[0].GetIndex()) < next {
			l.evict()
		}
		for _, done := range waiting {
			done()
		}
	})
}

// Progress returns how many writes have finished, and whether one is under way.
func (l *Log) Progress() (written uint64, busy bool) { return l.written, len(l.writing) > 0 }

// Last returns the index of the last entry.
func (l *Log) Last() uint64 { return l.last }

// LastIndex implements raft.Storage.
func (l *Log) LastIndex() (uint64, error) { return l.last, nil }

// FirstIndex implements raft.Storage.
func (l *Log) FirstIndex() (uint64, error) { return l.base + 1, nil }

// Term implements raft.Storage.
func (l *Log) Term(index uint64) (uint64, error) {
	switch {
	case index < l.base:
		return 0, raft.ErrCompacted
	case index == l.base:
		return l.baseTerm, nil
	case index > l.last:
		return 0, raft.ErrUnavailable
	}
	return l.runs[l.runOf(index)].term, nil
}

// runOf returns the position in runs of the run that has an entry.
func (l *Log) runOf(index uint64) int {
	return sort.Search(len(l.runs), func(i int) bool { return l.runs[i].index > index }) - 1
}

func (l *Log) seqOf(index uint64) store.Seq { return l.runs[l.runOf(index)].seqOf(index) }

// Entries implements raft.Storage. It reads the store, and so may block, only for old entries.
func (l *Log) Entries(lo, hi, maxBytes uint64) ([]*pb.Entry, error) {
	firstCached := l.last + 1 - uint64(len(l.cache))
	switch {
	case lo <= l.base:
		return nil, raft.ErrCompacted
	case hi > l.last+1:
		return nil, raft.ErrUnavailable
	case lo < firstCached:
		return l.read(lo, min(hi, firstCached), maxBytes)
	}
	list, size := l.cache[lo-firstCached:hi-firstCached], uint64(0)
	for i, e := range list {
		size += uint64(len(e.GetData()))
		if i > 0 && size > maxBytes {
			return slices.Clone(list[:i]), nil
		}
	}
	return slices.Clone(list), nil
}

func (l *Log) read(lo, hi, maxBytes uint64) ([]*pb.Entry, error) {
	page, err := l.store.Page(store.PageRequest{Dest: queueID, From: l.seqOf(lo),
		To: l.seqOf(hi-1) + 1, Bytes: int64(max(1, min(maxBytes, cacheBytes)))})
	if err == nil && len(page) == 0 {
		err = fmt.Errorf("entry %d is missing", lo)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
	list := make([]*pb.Entry, len(page))
	for i, st := range page {
		index := lo + uint64(i)
		r := l.runs[l.runOf(index)]
		switch {
		case st.Damage != nil:
			return nil, fmt.Errorf("%w: %w", ErrUnreadable, st.Damage)
		case st.Seq != r.seqOf(index) || len(st.Message.Properties) != 1:
			return nil, fmt.Errorf("%w: entry %d is missing", ErrUnreadable, index)
		}
		list[i] = &pb.Entry{Index: new(index), Term: new(r.term), Data: st.Message.Content,
			Type: pb.EntryType(st.Message.Properties[0]).Enum()}
	}
	return list, nil
}
