package disk

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
	"hopwire/internal/store/storetest"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// stopTidying stops the background work of a store, so that the test can do it step by step.
func (s *Store) stopTidying(t *testing.T) {
	t.Helper()
	s.stopBackground()
	s.space.Halt()
	if err := s.watch.Wait(); err != nil {
		t.Fatal(err)
	}
}

// reclaimAll finishes the current pass, and runs another over the sequences released since.
func (s *Store) reclaimAll(t *testing.T) {
	t.Helper()
	for range 2 {
		for len(s.reclaimer.pass) > 0 {
			if _, err := s.reclaimStep(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		s.reclaimer.beginPass()
	}
}

// seqsOf returns the sequences of a destination's message records.
func (s *Store) seqsOf(t *testing.T, id store.DestID) (seqs []store.Seq) {
	t.Helper()
	for key := range s.keys(t) {
		if strings.HasPrefix(key, string(keys.Dest(nil, keys.KindMessage, id))) {
			seqs = append(seqs, keys.SeqOf([]byte(key)))
		}
	}
	slices.Sort(seqs)
	return seqs
}

// The destinations of the tests below: one topic with two subscriptions.
const (
	theLog store.DestID = iota + 1
	slowOne
	fastOne
)

func topicHeaders() (ops []store.Op) {
	for id, name := range map[store.DestID]string{theLog: "", slowOne: "slow", fastOne: "fast"} {
		h := &store.Header{ID: id, Head: 1, Reserved: 1 << 40,
			Destination: message.Destination{Kind: message.Topic, Name: "t"}}
		if name != "" {
			h.Subscription = &store.Subscription{Name: name}
		}
		ops = append(ops, store.Op{Kind: store.PutHeader, Header: h})
	}
	return ops
}

func published(seq store.Seq, size int, to ...store.DestID) []store.Op {
	m := &message.Message{Content: make([]byte, size)}
	fill(m.Content, byte(seq))
	ops := []store.Op{{Kind: store.PutMessage, Dest: theLog, Seq: seq, Message: m}}
	for _, id := range to {
		ops = append(ops, store.Op{Kind: store.PutReference, Dest: id, Seq: seq, Source: theLog})
	}
	return ops
}

func (s *Store) mustApply(t *testing.T, ops ...store.Op) {
	t.Helper()
	if err := s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
		t.Fatal(err)
	}
}

func TestATopicMessageIsDeletedWithItsLastReference(t *testing.T) {
	const count = 300
	ends := map[string]func(seqs []store.Seq) []store.Op{
		"acknowledged": func(seqs []store.Seq) (ops []store.Op) {
			for _, seq := range seqs {
				ops = append(ops, store.Op{Kind: store.DeleteMessage, Dest: fastOne, Seq: seq})
			}
			return ops
		},
		"purged": func([]store.Seq) []store.Op {
			return []store.Op{{Kind: store.DeleteRange, Dest: fastOne, Seq: 1, To: 1 << 40}}
		},
		"unsubscribed": func([]store.Seq) []store.Op {
			return []store.Op{{Kind: store.DropDestination, Dest: fastOne}}
		},
	}
	for how, end := range ends {
		for _, c := range []struct {
			size   int
			step   store.Seq
			reopen bool
		}{{100, 1, false}, {2000, 1000, false}, {7000, 1 << 28, false}, {7000, 100, true}} {
			fs := vfs.NewMem()
			s := openMem(t, fs)
			s.stopTidying(t)
			ops := topicHeaders()
			var all, kept []store.Seq
			for i := range store.Seq(count) {
				seq, to := 1+i*c.step, []store.DestID{fastOne}
				all = append(all, seq)
				if i == 0 || i == 5 || i == 200 {
					kept, to = append(kept, seq), append(to, slowOne)
				}
				ops = append(ops, published(seq, c.size, to...)...)
			}
			s.mustApply(t, ops...)
			s.reclaimAll(t)
			if got := s.seqsOf(t, theLog); !slices.Equal(got, all) {
				t.Fatalf("%s, %+v: %d of %d needed messages are left", how, c, len(got), count)
			}
			s.mustApply(t, end(all)...)
			if c.reopen {
				if err := s.Close(); err != nil {
					t.Fatal(err)
				}
				s = openMem(t, fs)
				s.stopTidying(t)
			}
			s.reclaimAll(t)
			if got := s.seqsOf(t, theLog); !slices.Equal(got, kept) {
				t.Errorf("%s, %+v: the log has %v, want %v", how, c, got, kept)
			}
			if n := len(s.keys(t)); n > 5+6*len(kept) { // headers, terms, and the records of those
				t.Errorf("%s, %+v: %d records are left", how, c, n)
			}
			page, err := s.Page(store.PageRequest{Dest: slowOne, To: 1 << 40})
			if err != nil || len(page) != len(kept) ||
				slices.ContainsFunc(page, func(st store.Stored) bool { return st.Damage != nil }) {
				t.Errorf("%s, %+v: the other subscription reads %+v, %v", how, c, page, err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestAMessagePutAmongGarbageDuringAPassStays(t *testing.T) {
	s := openMem(t, vfs.NewMem())
	defer s.Close()
	s.stopTidying(t)
	ops := topicHeaders()
	for i := range store.Seq(2 * maxPointDeletes) {
		ops = append(ops, published(2+2*i, 10)...)
	}
	s.mustApply(t, ops...)
	w := &window{all: allSeqs, next: allSeqs.hi, seqs: span{0, windowSeqs}}
	if err := s.openWindow(w); err != nil {
		t.Fatal(err)
	}
	if err := w.search(); err != nil {
		t.Fatal(err)
	}
	s.mustApply(t, published(11, 10, slowOne)...)
	if err := s.deleteUnreferenced(t.Context(), w.garbage); err != nil {
		t.Fatal(err)
	}
	if got := s.seqsOf(t, theLog); !slices.Equal(got, []store.Seq{11}) {
		t.Errorf("the log has %v, want 11", got)
	}
}

func TestReclaimingLeavesExactlyTheReferencedMessages(t *testing.T) {
	need.Slow(t)
	references := 0
	for seed := range rounds(12, 3) {
		s := openMem(t, vfs.NewMem())
		s.stopTidying(t)
		for _, b := range storetest.Batches(seed, 80) {
			s.mustApply(t, b.Ops...)
			s.reclaimAll(t)
		}
		s.reclaimer.pass = []span{allSeqs} // for messages that never had a reference
		s.reclaimAll(t)
		references += s.checkReferences(t)
		var needed []store.Seq
		for id, d := range s.dests {
			if d.role == record.RoleSubscription {
				needed = append(needed, s.seqsOf(t, id)...)
			}
		}
		for id, d := range s.dests {
			for _, seq := range s.seqsOf(t, id) {
				if d.role == record.RoleLog && !slices.Contains(needed, seq) {
					t.Fatalf("seed %d: message %d of log %d has no reference", seed, seq, id)
				}
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if references == 0 {
		t.Error("no seed left a reference")
	}
}

// storeAtItsLimit returns a store that is full of topic messages. consume deletes the references to
// a tenth of them, and freed reports whether the files have shrunk by a 16th.
func storeAtItsLimit(t *testing.T) (s *Store, consume func(), freed func() bool) {
	const count, size = 200, 50_000
	s, err := Open(t.Context(), Options{Dir: t.TempDir(), NoWait: true, LimitBytes: count * size,
		Poll: 5 * time.Millisecond, ReserveBytes: -1})
	must.OK(t, err)
	t.Cleanup(func() { must.OK(t, s.Close()) })
	s.mustApply(t, topicHeaders()...)
	for seq := range store.Seq(count) {
		s.mustApply(t, published(seq+1, size, slowOne)...)
	}
	must.OK(t, CompactAll(s))
	before := liveFileBytes(s.db.Metrics())
	consume = func() {
		for seq := store.Seq(10); seq <= count; seq += 10 {
			s.mustApply(t, store.Op{Kind: store.DeleteMessage, Dest: slowOne, Seq: seq})
		}
	}
	return s, consume, func() bool { return liveFileBytes(s.db.Metrics()) < before-before/16 }
}

// A tenth is less than the share of garbage at which a store below its limit is compacted.
func TestAStoreAtItsLimitFreesATenthThatIsConsumed(t *testing.T) {
	s, consume, freed := storeAtItsLimit(t)
	consume()
	wait.For(t, wait.Timeout, "smaller by a 16th", func() (string, bool) { return Levels(s), freed() })
}

func TestAStoreAtItsLimitFreesWhatAnOrdinaryCompactionHasLeft(t *testing.T) {
	s, consume, freed := storeAtItsLimit(t)
	s.stopTidying(t)
	consume()
	s.reclaimAll(t)
	s.compactAll(t.Context(), garbageShare)
	if freed() {
		t.Fatal("the ordinary compaction has left nothing")
	}
	s.compactor.restUntil = time.Time{}
	if tried := s.unblock(t.Context()); !tried || !freed() {
		t.Errorf("unblock tried: %v\n%s", tried, Levels(s))
	}
	s.compactor.restUntil = time.Time{}
	if s.unblock(t.Context()) {
		t.Error("the store is compacted again, although nothing more was deleted")
	}
}
