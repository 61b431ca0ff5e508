package disk

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/need"
)

// backlogs fills queues in turn, with bodies that cannot be compressed.
type backlogs struct {
	*Store
	t      *testing.T
	noise  *rand.ChaCha8
	queues store.DestID
	next   store.Seq
}

func newBacklogs(t *testing.T, queues store.DestID, memTableBytes int64) *backlogs {
	s, err := Open(t.Context(), Options{Dir: "d", FS: vfs.NewMem(), MemTableBytes: memTableBytes})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return &backlogs{s, t, rand.NewChaCha8([32]byte{}), queues, 1}
}

func (l *backlogs) header(id store.DestID, head store.Seq) store.Op {
	return store.Op{Kind: store.PutHeader, Header: &store.Header{ID: id, Head: head,
		Reserved: l.next, Destination: message.Destination{Kind: message.Queue, Name: fmt.Sprint(id)}}}
}

// batch puts n messages to each queue.
func (l *backlogs) batch(n store.Seq, size int) *store.Batch {
	b := &store.Batch{}
	l.next += n
	for id := range l.queues {
		for seq := l.next - n; seq < l.next; seq++ {
			m := &message.Message{Content: make([]byte, size)}
			_, _ = l.noise.Read(m.Content)
			b.Ops = append(b.Ops, store.Op{Kind: store.PutMessage, Dest: id + 1, Seq: seq, Message: m})
			b.Bytes += m.Size()
		}
		b.Ops = append(b.Ops, l.header(id+1, 1))
	}
	return b
}

// commit applies a batch, and waits for the resulting flush and compactions.
func (l *backlogs) commit(b *store.Batch) {
	if err := l.Apply([]*store.Batch{b}); err != nil {
		l.t.Fatal(err)
	}
	AwaitBackground(l.t, l.Store)
}

func TestABacklogIsNotWrittenAgainAndAgain(t *testing.T) {
	need.Long(t)
	for _, queues := range []store.DestID{1, 4} {
		l := newBacklogs(t, queues, 1<<20)
		for range 96 {
			l.commit(l.batch(256/store.Seq(queues), 1<<10))
		}
		m := l.db.Metrics()
		flushed, again := m.Levels[0].TableBytesFlushed, m.Total().TableBytesCompacted
		if again > flushed/2 {
			t.Errorf("%d queues: of %d bytes, compactions wrote %d\n%s", queues, flushed, again, m)
		}
	}
}

func TestSmallBacklogsShareTheirTables(t *testing.T) {
	tables := func(l *backlogs) uint64 { return l.db.Metrics().Levels[0].TablesFlushed }
	for name, queues := range map[string]store.DestID{"a trickle": 4, "many queues": 128} {
		l := newBacklogs(t, queues, 1<<20)
		l.commit(l.batch(1100/store.Seq(queues)+1, 1<<10))
		var before uint64
		for range memTables + 1 {
			before = tables(l)
			l.commit(l.batch(1, 10))
			if err := l.db.Flush(); err != nil {
				t.Fatal(err)
			}
		}
		if last := tables(l) - before; last != 1 || tables(l) > 32 {
			t.Errorf("%s: the last flush made %d tables, all made %d", name, last, tables(l))
		}
	}
}

func TestLargeBodiesShareTheirBlobFiles(t *testing.T) {
	const bodies = 7 // of one flush
	l := newBacklogs(t, 1, defaultMemTable)
	for range bodies {
		l.commit(l.batch(1, 2<<20))
	}
	if err := l.db.Flush(); err != nil {
		t.Fatal(err)
	}
	if files := l.db.Metrics().BlobFiles.LiveCount; files != 2 {
		t.Errorf("%d bodies are in %d blob files, want 2", bodies, files)
	}
}
