package disk

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// backlog writes to queues with the ids 1, 2 and so on, and keeps their headers right.
type backlog struct {
	t       *testing.T
	s       *Store
	size    int
	headers []store.Header
}

func newBacklog(t *testing.T, s *Store, queues, size int) *backlog {
	b := &backlog{t: t, s: s, size: size}
	for i := range queues {
		b.headers = append(b.headers, store.Header{ID: store.DestID(i + 1), Head: 1, Reserved: 1 << 20,
			Destination: message.Destination{Kind: message.Queue, Name: fmt.Sprint(i)}})
	}
	return b
}

func (b *backlog) message(id store.DestID, seq store.Seq) *message.Message {
	m := &message.Message{Content: make([]byte, b.size)}
	fill(m.Content, byte(seq)+byte(id))
	return m
}

// apply puts or deletes the message with a sequence in each queue.
func (b *backlog) apply(kind store.OpKind, seq store.Seq) {
	var ops []store.Op
	for i := range b.headers {
		h := &b.headers[i]
		op, sign := store.Op{Kind: kind, Dest: h.ID, Seq: seq}, int64(-1)
		if kind == store.PutMessage {
			op.Message, sign = b.message(h.ID, seq), 1
		}
		h.Count += sign
		h.Bytes += sign * (1024 + int64(b.size))
		ops = append(ops, op, store.Op{Kind: store.PutHeader, Header: new(*h)})
	}
	b.s.mustApply(b.t, ops...)
}

// want checks that each queue has exactly these messages.
func (b *backlog) want(seqs ...store.Seq) {
	b.t.Helper()
	for _, h := range b.headers {
		page, err := b.s.Page(store.PageRequest{Dest: h.ID, From: 1, To: h.Reserved})
		must.OK(b.t, err)
		if !slices.EqualFunc(page, seqs, func(got store.Stored, seq store.Seq) bool {
			return got.Seq == seq && got.Damage == nil &&
				bytes.Equal(got.Message.Content, b.message(h.ID, seq).Content)
		}) {
			b.t.Fatalf("queue %d has %d messages, want %v with their bodies", h.ID, len(page), seqs)
		}
	}
}

// Each blob file holds one of the old messages, so pebble alone would free nothing.
func TestAConsumedBacklogIsFreedAlthoughOldMessagesAreLeft(t *testing.T) {
	t.Parallel()
	const queues, each, size = 4, 400, 8000
	for name, limit := range map[string]int64{"no limit": 0, "at the limit": queues * each * size} {
		t.Run(name, func(t *testing.T) {
			s, err := Open(t.Context(), Options{Dir: "d", FS: vfs.NewMem(), NoWait: true,
				MemTableBytes: 1 << 20, LimitBytes: limit, Poll: 5 * time.Millisecond})
			must.OK(t, err)
			defer s.Close()
			b := newBacklog(t, s, queues, size)
			for seq := store.Seq(1); seq <= each; seq++ {
				b.apply(store.PutMessage, seq)
			}
			must.OK(t, s.db.Flush())
			peak := liveFileBytes(s.db.Metrics())
			var left []store.Seq
			for seq := store.Seq(1); seq <= each; seq++ {
				if seq%20 == 1 {
					left = append(left, seq)
				} else {
					b.apply(store.DeleteMessage, seq)
				}
			}
			wait.For(t, wait.Timeout, "the space to be freed", func() (string, bool) {
				used := liveFileBytes(s.db.Metrics()) // up to a memtable of garbage may stay
				return fmt.Sprint(used, " of ", peak), used < peak/20+2<<20
			})
			b.want(left...)
		})
	}
}

func TestABacklogThatIsStillShrinkingDoesNotCountAsConsumed(t *testing.T) {
	var c compactor
	consumedAfter := func(ticks int, used, live int64) (consumed bool) {
		for range ticks {
			consumed = c.backlogIsConsumed(used, live, 1<<20)
		}
		return consumed
	}
	switch {
	case consumedAfter(2*steadyTicks, 1000<<20, 1000<<20):
		t.Error("a whole backlog is garbage")
	case consumedAfter(2*steadyTicks, 1000<<20, 501<<20):
		t.Error("less than half of a backlog is most of it")
	case consumedAfter(steadyTicks, 1000<<20, 400<<20):
		t.Error("it has just shrunk")
	case !consumedAfter(1, 1000<<20, 399<<20):
		t.Error("it has hardly shrunk, but is not consumed")
	}
	c.unfreed = 601 << 20
	if consumedAfter(2*steadyTicks, 1000<<20, 399<<20) {
		t.Error("what a compaction could not free is compacted again")
	}
}

func TestBlobFilesFromBeforeARestartCountAsUsed(t *testing.T) {
	fs := vfs.NewMem()
	b := newBacklog(t, openMem(t, fs), 1, 500_000)
	b.apply(store.PutMessage, 1)
	must.OK(t, errors.Join(CompactAll(b.s), b.s.Close()))
	b.s = openMem(t, fs)
	defer b.s.Close()
	if used := b.s.usedBytes(); used < 500_000 {
		t.Errorf("%d bytes are used", used)
	}
	b.apply(store.DeleteMessage, 1)
	must.OK(t, CompactAll(b.s))
	AwaitBackground(t, b.s)
	if used := b.s.usedBytes(); used < 0 || used > 100_000 {
		t.Errorf("%d bytes are used by an empty store", used)
	}
}

// beforeBlobFS calls a function before it looks at a blob file.
type beforeBlobFS struct {
	vfs.FS
	before func()
}

func (fs beforeBlobFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if strings.HasSuffix(name, ".blob") {
		fs.before()
	}
	return fs.FS.Open(name, opts...)
}

func TestABlobFileThatIsFreedWhileTheStoreOpensIsNoDamage(t *testing.T) {
	fs := vfs.NewMem()
	b := newBacklog(t, openMem(t, fs), 1, 500_000)
	defer b.s.Close()
	b.apply(store.PutMessage, 1)
	must.OK(t, CompactAll(b.s))
	freed := false
	free := func() {
		b.apply(store.DeleteMessage, 1)
		must.OK(t, CompactAll(b.s))
		AwaitBackground(t, b.s)
		freed = true
	}
	must.OK(t, b.s.checkTables(t.Context(), beforeBlobFS{fs, free}, b.s.databaseDir(fs)))
	if !freed {
		t.Error("no blob file was checked")
	}
}

func TestTheLastBodyOfABlobFileIsRewrittenToo(t *testing.T) {
	b := newBacklog(t, openMem(t, vfs.NewMem()), 1, 2000)
	defer b.s.Close()
	for seq := store.Seq(255); seq <= 257; seq++ {
		b.apply(store.PutMessage, seq)
	}
	must.OK(t, CompactAll(b.s))
	b.apply(store.DeleteMessage, 255)
	b.apply(store.DeleteMessage, 257)
	must.OK(t, errors.Join(CompactAll(b.s), RewriteBlobs(b.s), RewriteBlobs(b.s)))
	if garbage := b.s.blobGarbage(b.s.db.Metrics()); garbage > 0 {
		t.Errorf("%d bytes of garbage are left", garbage)
	}
	b.want(256)
}

// toOldFormat moves all bodies and pieces to the keys of formats below 11.
func (s *Store) toOldFormat(t *testing.T) {
	for key := range s.keys(t) {
		if key[0] < keys.KindBody {
			continue
		}
		body, err := s.copyBody(s.db, []byte(key))
		must.OK(t, err)
		must.OK(t, s.db.Set(keys.Old([]byte(key)), body, pebble.NoSync))
		must.OK(t, s.db.Delete([]byte(key), pebble.Sync))
	}
}

func TestBodiesOfAnOlderFormatAreReadBesideNewOnesAndLeaveNothing(t *testing.T) {
	ends := map[string][]store.Op{
		"range": {{Kind: store.DeleteRange, Dest: 1, Seq: 1, To: 5}},
		"drop":  {{Kind: store.DropDestination, Dest: 1}},
	}
	for seq := store.Seq(1); seq <= 4; seq++ {
		ends["each"] = append(ends["each"], store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: seq})
	}
	for _, size := range []int{2000, 7000} { // a body, and pieces
		for how, end := range ends {
			fs := vfs.NewMem()
			b := newBacklog(t, openMem(t, fs), 1, size)
			b.apply(store.PutMessage, 1)
			b.apply(store.PutMessage, 2)
			b.s.toOldFormat(t)
			must.OK(t, b.s.Close())
			b.s = openMem(t, fs)
			b.apply(store.PutMessage, 3)
			b.apply(store.PutMessage, 4)
			must.OK(t, CompactAll(b.s))
			b.want(1, 2, 3, 4)
			b.s.mustApply(t, end...)
			left := b.s.keys(t)
			delete(left, string(keys.Dest(nil, keys.KindHeader, 1)))
			if len(left) > 0 {
				t.Errorf("%d bytes, %s: left are %q", size, how, slices.Sorted(maps.Keys(left)))
			}
			must.OK(t, b.s.Close())
		}
	}
}

// A repair can tell only whose a body is.
func TestOnlyBodiesGoIntoBlobFiles(t *testing.T) {
	s := openMem(t, vfs.NewMem())
	defer s.Close()
	newBacklog(t, s, 1, 2000).apply(store.PutMessage, 1)
	s.mustApply(t, store.Op{Kind: store.PutMeta, Name: "large", Value: make([]byte, 50_000)})
	must.OK(t, CompactAll(s))
	if got := s.db.Metrics().BlobFiles.ValueSize; got != 2000+keys.SeqSize {
		t.Errorf("the blob files have %d bytes", got)
	}
}

func TestAMembersStoreWithBlobFilesIsStillRefusedAsASingleStore(t *testing.T) {
	for _, memberFirst := range []bool{true, false} {
		o := Options{Dir: "d", FS: vfs.NewMem(), NoWait: true, Replica: true, MemTableBytes: 1 << 20}
		s, err := Open(t.Context(), o)
		must.OK(t, err)
		if memberFirst {
			must.OK(t, s.ApplyCommitted(nil, true))
		}
		newBacklog(t, s, 1, 5000).apply(store.PutMessage, 1)
		if !memberFirst {
			must.OK(t, s.ApplyCommitted(nil, true))
		}
		must.OK(t, s.Close())
		o.Replica = false
		_, err = Open(t.Context(), o)
		if s.format != 12 || err == nil || !strings.Contains(err.Error(), "<replicatedStore>") {
			t.Errorf("format %d: %v", s.format, err)
		}
	}
}
