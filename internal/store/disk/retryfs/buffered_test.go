package retryfs

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func TestBlocksOfATableAreWrittenTogetherAndBeforeASync(t *testing.T) {
	const blocks, blockBytes = 100, 16000
	for name, end := range map[string]func(vfs.File) error{
		"Sync": vfs.File.Sync, "SyncData": vfs.File.SyncData, "Close": vfs.File.Close,
		"SyncTo": func(f vfs.File) error { _, err := f.SyncTo(1); return err },
	} {
		writes := 0
		fs := FailFast(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileWrite {
				writes++
			}
			return nil
		})), func(err error) { t.Fatal(err) })
		f, _ := fs.Create("000001.sst", vfs.WriteCategoryUnspecified)
		for range blocks {
			_, _ = f.Write(make([]byte, blockBytes))
		}
		if err := end(f); err != nil {
			t.Fatal(err)
		}
		if info, _ := fs.Stat("000001.sst"); info.Size() != blocks*blockBytes || writes > blocks/10 {
			t.Errorf("after %s %d bytes are there, by %d writes", name, info.Size(), writes)
		}
	}
}
