package retryfs

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/test/kit/must"
)

// nearlyFull is a policy without spare space.
type nearlyFull struct{ failFast }

func (nearlyFull) hasSpare() bool { return false }

// The sizes cross that of pebble's buffer, so the last write has each length up to that.
func TestABlobFileThatACompactionCannotFinishIsRemovedWithoutAPanic(t *testing.T) {
	outcomes := map[bool]int{}
	for size := 3950; size < 4150; size++ {
		fs := New(vfs.NewMem(), nearlyFull{}, NewDamagedTables(nil, nil), false)
		f, err := fs.Create("000001.blob", compaction)
		must.OK(t, err)
		to := objstorageprovider.NewFileWritable(f)
		w := blob.NewFileWriter(1, to, blob.FileWriterOptions{Compression: sstable.NoCompression})
		w.AddValue(make([]byte, size))
		_, failed := w.Close()
		names, err := fs.List("")
		must.OK(t, err)
		refused := errors.Is(failed, ErrNoSpare)
		if refused != (failed != nil) || refused != (len(names) == 0) {
			t.Fatalf("%d bytes: %v; the files are %v", size, failed, names)
		}
		outcomes[refused]++
	}
	if len(outcomes) != 2 {
		t.Errorf("refused: %v", outcomes)
	}
}
