package disk

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// The consumed messages are an eighth of the store, which is too little for a full compaction. The
// store is near its limit, but not so near that senders would wait.
func TestAFewDeletedConsumedMessagesAreFreedWhenSpaceIsShort(t *testing.T) {
	const kept, waiting, size = 40, 280, 30_000
	s := must.Get(Open(t.Context(), Options{Dir: t.TempDir(), NoWait: true, ReserveBytes: -1,
		LimitBytes: (kept + waiting) * size * 6 / 5, Poll: 5 * time.Millisecond,
		MemTableBytes: 1 << 20}))(t)
	t.Cleanup(func() { _ = s.Close() })
	queue := message.Destination{Kind: message.Queue, Name: "A"}
	header := func(id store.DestID, d message.Destination, head, end store.Seq) store.Op {
		count := int64(end - head)
		return store.Op{Kind: store.PutHeader, Dest: id, Header: &store.Header{ID: id, Destination: d,
			Head: head, Reserved: 1000, Count: count, Bytes: count * size}}
	}
	put := func(id store.DestID, d message.Destination, count store.Seq) {
		for seq := range count {
			m := &message.Message{Destination: d, Content: make([]byte, size)}
			fill(m.Content, byte(seq))
			must.OK(t, s.Apply([]*store.Batch{{Bytes: size, Ops: []store.Op{header(id, d, 0, seq+1),
				{Kind: store.PutMessage, Dest: id, Seq: seq, Message: m}}}}))
		}
		must.OK(t, s.db.Flush())
	}
	put(1, store.KeptName(queue), kept)
	put(2, queue, waiting)

	ops := []store.Op{header(1, store.KeptName(queue), kept, kept)}
	for seq := range store.Seq(kept) {
		ops = append(ops, store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: seq})
	}
	must.OK(t, s.Apply([]*store.Batch{{Ops: ops}}))
	wait.For(t, wait.Timeout, "the space of the consumed messages", func() (string, bool) {
		files := liveFileBytes(s.db.Metrics())
		return fmt.Sprintf("the files have %d bytes", files), files < (waiting+kept/4)*size
	})
}
