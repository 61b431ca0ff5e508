package disk

import (
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/message"
	"hopwire/internal/store"
)

// Tables under a range are removed unread; a few tombstones are no reason for pebble to compact.
func TestABranchOfFewLargeMessagesIsDroppedUnderARange(t *testing.T) {
	for size, want := range map[int64]bool{100: false, 4 << 20: true} {
		s, err := Open(t.Context(), Options{Dir: t.TempDir(), NoWait: true, ReserveBytes: -1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		m := &message.Message{Content: make([]byte, size)}
		h := &store.Header{ID: 1, Prepared: &store.Prepared{}, Head: 1, Reserved: 2, Count: 1,
			Bytes: size}
		for _, ops := range [][]store.Op{
			{{Kind: store.PutMessage, Dest: 1, Seq: 1, Message: m}, {Kind: store.PutHeader, Header: h}},
			{{Kind: store.DropDestination, Dest: 1}},
		} {
			if err := s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
				t.Fatal(err)
			}
		}
		ranged := false
		err = s.db.ScanInternal(t.Context(), 0, []byte{0}, []byte{0xff},
			func(*pebble.InternalKey, pebble.LazyValue, pebble.IteratorLevel) error { return nil },
			func(_, _ []byte, _ pebble.SeqNum) error { ranged = true; return nil }, nil, nil, nil)
		if err != nil || ranged != want {
			t.Errorf("%d bytes: under a range: %v, %v", size, ranged, err)
		}
	}
}
