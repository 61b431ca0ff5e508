package raftlog

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

// slowStore is a Store whose writes wait until the test finishes them.
type slowStore struct {
	*mem.Store
	waiting []func()
}

func (s *slowStore) Commit(b *store.Batch, done func(error)) {
	s.waiting = append(s.waiting, func() {
		if err := s.Apply([]*store.Batch{b}); err != nil {
			panic(err)
		}
		done(nil)
	})
}

// change is something that was done to a log, in the form for raft's own storage.
type change func(*raft.MemoryStorage) error

// logModel does the same to a Log and to a raft.MemoryStorage.
type logModel struct {
	store *slowStore
	log   *Log
	want  *raft.MemoryStorage
	term  uint64

	changes []change
	writes  []int // for each write under way, the number of changes that it makes durable
	durable int
}

func (m *logModel) note(t *rapid.T, c change) {
	m.changes = append(m.changes, c)
	if err := c(m.want); err != nil {
		t.Fatal(err)
	}
}

func (m *logModel) bounds() (base, last uint64) {
	first, _ := m.want.FirstIndex()
	last, _ = m.want.LastIndex()
	return first - 1, last
}

// large is the source of all data. Three such entries exceed the cache.
var large = bytes.Repeat([]byte("0123456789"), cacheBytes/25)

func (m *logModel) append(t *rapid.T) {
	base, last := m.bounds()
	from := last + 1
	if rapid.IntRange(0, 3).Draw(t, "newTerm") == 0 {
		m.term++
		from = rapid.Uint64Range(base+1, last+1).Draw(t, "from")
	}
	var entries []*pb.Entry
	for i := range rapid.Uint64Range(1, 4).Draw(t, "entries") {
		size := rapid.SampledFrom([]int{0, 1, 100, len(large) - 10}).Draw(t, "size")
		kind := rapid.SampledFrom([]pb.EntryType{pb.EntryNormal, pb.EntryConfChangeV2}).Draw(t, "type")
		entries = append(entries, &pb.Entry{Index: new(from + i), Term: new(m.term), Type: kind.Enum(),
			Data: large[(from+i+m.term)%10:][:size:size]})
	}
	m.log.Append(entries)
	m.note(t, func(s *raft.MemoryStorage) error { return s.Append(entries) })
}

func (m *logModel) vote(t *rapid.T) {
	m.term++
	hard := &pb.HardState{Term: new(m.term), Vote: new(rapid.Uint64().Draw(t, "vote"))}
	m.log.SetHardState(hard.GetTerm(), hard.GetVote(), 0)
	m.note(t, func(s *raft.MemoryStorage) error { return s.SetHardState(hard) })
}

func (m *logModel) compact(t *rapid.T) {
	base, last := m.bounds()
	if base == last || m.durable < len(m.changes) {
		t.Skip("only durable entries are compacted")
	}
	index := rapid.Uint64Range(base+1, last).Draw(t, "index")
	m.log.Compact(index)
	m.note(t, func(s *raft.MemoryStorage) error { return s.Compact(index) })
}

func (m *logModel) reset(t *rapid.T) {
	base, last := m.bounds()
	m.term++
	index, term := rapid.Uint64Range(base+1, last+3).Draw(t, "index"), m.term
	m.log.Reset(index, term)
	m.note(t, func(s *raft.MemoryStorage) error {
		return s.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term}})
	})
}

func (m *logModel) sync(t *rapid.T) {
	changes := len(m.changes)
	m.log.Sync(func() {
		if m.durable < changes {
			t.Fatalf("a sync of %d changes ends when %d are durable", changes, m.durable)
		}
	})
	if len(m.store.waiting) > len(m.writes) {
		m.writes = append(m.writes, changes)
	}
}

func (m *logModel) finishWrite(t *rapid.T) {
	if len(m.writes) == 0 {
		t.Skip("no write is under way")
	}
	finish := m.store.waiting[0]
	m.durable, m.writes, m.store.waiting = m.writes[0], m.writes[1:], m.store.waiting[1:]
	finish()
}

func (m *logModel) crash(t *rapid.T) {
	m.store, m.want = &slowStore{Store: m.store.CrashClone(0)}, raft.NewMemoryStorage()
	survivors := m.changes[:m.durable]
	m.changes, m.writes = nil, nil
	for _, c := range survivors {
		m.note(t, c)
	}
	var err error
	if m.log, err = Open(m.store); err != nil {
		t.Fatal(err)
	}
}

func (m *logModel) check(t *rapid.T) {
	base, last := m.bounds()
	hard, _, _ := m.want.InitialState()
	if first, _ := m.log.FirstIndex(); first != base+1 || m.log.Last() != last {
		t.Fatalf("it has %d to %d, want %d to %d", first, m.log.Last(), base+1, last)
	}
	if got := m.log.HardState(); got.GetTerm() != hard.GetTerm() || got.GetVote() != hard.GetVote() {
		t.Fatalf("the hard state is %v, want %v", got, hard)
	}
	for i := range last + 2 {
		got, err := m.log.Term(i)
		if want, wantErr := m.want.Term(i); got != want || !errors.Is(err, wantErr) {
			t.Fatalf("the term of %d is %d, %v; want %d, %v", i, got, err, want, wantErr)
		}
	}
	limit := rapid.SampledFrom([]uint64{0, 150, math.MaxUint64}).Draw(t, "limit")
	for next := base + 1; next <= last; {
		got, err := m.log.Entries(next, last+1, limit)
		if err != nil || len(got) == 0 {
			t.Fatalf("from %d it returns %d entries, %v", next, len(got), err)
		}
		want, _ := m.want.Entries(next, next+uint64(len(got)), math.MaxUint64)
		if !slices.EqualFunc(got, want, func(a, b *pb.Entry) bool { return proto.Equal(a, b) }) {
			t.Fatalf("the %d entries from %d differ", len(got), next)
		}
		next += uint64(len(got))
	}
	if m.durable == len(m.changes) {
		stored, _ := m.store.Page(store.PageRequest{Dest: queueID, To: math.MaxUint64})
		if uint64(len(stored)) != last-base {
			t.Fatalf("%d messages are stored for %d entries", len(stored), last-base)
		}
	}
}

func TestALogEqualsRaftsOwnStorageAndSurvivesCrashes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &logModel{store: &slowStore{Store: mem.New()}, term: 1}
		m.crash(t)
		t.Repeat(map[string]func(*rapid.T){"": m.check, "append": m.append, "vote": m.vote,
			"compact": m.compact, "reset": m.reset, "sync": m.sync, "finishWrite": m.finishWrite,
			"crash": m.crash, "appendDurably": func(t *rapid.T) {
				m.append(t)
				for m.sync(t); len(m.writes) > 0; {
					m.finishWrite(t)
				}
			}})
	})
}

// FuzzState opens a log with any state. It is refused, or describes a log that can be used.
func FuzzState(f *testing.F) {
	good := state{id: 7, address: "a:1", term: 3, commit: 6, base: 4, baseTerm: 2, last: 9, head: 5,
		next: 14, runs: []run{{2, 2, 2}, {8, 3, 12}}}
	f.Add(good.encode())
	good.commit = 10
	f.Add(good.encode())
	f.Add([]byte{sealedFormat + 1})
	f.Fuzz(func(t *testing.T, rec []byte) {
		s, err := decodeState(rec)
		if err != nil {
			if kind := message.KindOf(err); kind != message.Corrupt && kind != message.IllegalState {
				t.Fatalf("the error is of kind %v", kind)
			}
			return
		}
		if again, err := decodeState(s.encode()); err != nil || !reflect.DeepEqual(again, s) {
			t.Fatalf("%+v is encoded as %+v, %v", s, again, err)
		}
		if s.commit > s.last {
			t.Fatal("raft would panic at this commit index")
		}
		l := &Log{store: &slowStore{Store: mem.New()}, state: s}
		if _, err := l.Term(s.last); err != nil {
			t.Fatal(err)
		}
		if s.last > s.base {
			if _, err := l.Entries(s.base+1, s.last+1, 1); !errors.Is(err, ErrUnreadable) {
				t.Fatalf("it reads from an empty store: %v", err)
			}
			l.Compact(s.base + 1)
		}
	})
}
