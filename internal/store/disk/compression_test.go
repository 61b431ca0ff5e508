package disk

import (
	"bytes"
	"crypto/rand"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/must"
)

func TestBodiesAreCompressedAgainAsSoonAsTheyCompress(t *testing.T) {
	s, err := Open(t.Context(), Options{Dir: "d", FS: vfs.NewMem(), MemTableBytes: 1 << 20})
	must.OK(t, err)
	defer s.Close()
	s.mustApply(t, store.Op{Kind: store.PutHeader, Header: &newBacklog(t, s, 1, 0).headers[0]})
	seq := store.Seq(0)
	put := func(times int, body []byte) (stored uint64) {
		before := s.db.Metrics().BlobFiles.LiveSize
		for range times {
			seq++
			s.mustApply(t, store.Op{Kind: store.PutMessage, Dest: 1, Seq: seq,
				Message: &message.Message{Content: body}})
		}
		must.OK(t, s.db.Flush())
		return s.db.Metrics().BlobFiles.LiveSize - before
	}
	noise := make([]byte, 64<<10)
	_, _ = rand.Read(noise) // it never fails
	put(64, noise)
	if s.flushCompression() == tablesOnly {
		t.Error("an unflushed memtable may still hold bodies that compress")
	}
	put(4, noise)
	if s.flushCompression() != tablesOnly {
		t.Error("noise is still compressed")
	}
	if stored := put(4, bytes.Repeat([]byte("text"), 16<<10)); stored > 64<<10 {
		t.Errorf("256 KiB of text take %d bytes", stored)
	}
}
