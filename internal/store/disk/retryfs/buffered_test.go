package retryfs

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/test/kit/must"
)

func TestBlocksAreWrittenTogetherAndBeforeASync(t *testing.T) {
	t.Run("table", func(t *testing.T) { writeBlocks(t, "000001.sst", 16000) })
	t.Run("log", func(t *testing.T) { writeBlocks(t, "000001.log", logBlockBytes) })
}

func TestAShortWriteToALogTakesTheWaitingBlocksWithIt(t *testing.T) {
	fs := FailFast(vfs.NewMem(), func(err error) { t.Fatal(err) })
	f, _ := fs.Create("000001.log", vfs.WriteCategoryUnspecified)
	want := int64(0)
	for _, size := range []int{10, logBlockBytes, logBlockBytes, 20} {
		_, _ = f.Write(make([]byte, size))
		want += int64(size)
	}
	if info, _ := fs.Stat("000001.log"); info.Size() != want {
		t.Errorf("the log has %d bytes, want %d", info.Size(), want)
	}
}

func TestASyncOfEarlierBytesKeepsTheWritesOfATableAligned(t *testing.T) {
	fs := FailFast(vfs.NewMem(), func(err error) { t.Fatal(err) })
	f := must.Get(fs.Create("000001.blob", vfs.WriteCategoryUnspecified))(t)
	for range 3 {
		must.Get(f.Write(make([]byte, bufferBytes*3/4)))(t)
	}
	for _, c := range []struct{ length, written int64 }{
		{2 * bufferBytes, 2 * bufferBytes},
		{2*bufferBytes + 1, bufferBytes * 9 / 4},
	} {
		must.Get(f.SyncTo(c.length))(t)
		if size := must.Get(fs.Stat("000001.blob"))(t).Size(); size != c.written {
			t.Errorf("after a sync to %d the file has %d bytes, want %d", c.length, size, c.written)
		}
	}
}

// wholeSyncer is a file of a system that cannot sync a part of a file.
type wholeSyncer struct{ vfs.File }

func (f wholeSyncer) SyncTo(int64) (bool, error) { return true, f.Sync() }

func TestAFileCountsAsWhollySyncedOnlyWithAnEmptyBuffer(t *testing.T) {
	inner := must.Get(vfs.NewMem().Create("000001.sst", vfs.WriteCategoryUnspecified))(t)
	f := buffered(wholeSyncer{inner})
	must.Get(f.Write(make([]byte, 10)))(t)
	for _, want := range []bool{false, true} {
		whole := must.Get(f.SyncTo(0))(t)
		if size := must.Get(inner.Stat())(t).Size(); whole != want || whole != (size == 10) {
			t.Errorf("SyncTo = %t with %d bytes in the file, want %t", whole, size, want)
		}
	}
}

func writeBlocks(t *testing.T, file string, blockBytes int64) {
	const blocks = 100
	for name, end := range map[string]func(vfs.File) error{
		"Sync": vfs.File.Sync, "SyncData": vfs.File.SyncData, "Close": vfs.File.Close,
		"SyncTo": func(f vfs.File) error { _, err := f.SyncTo(blocks * blockBytes); return err },
	} {
		writes := 0
		fs := FailFast(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileWrite {
				writes++
			}
			return nil
		})), func(err error) { t.Fatal(err) })
		f, _ := fs.Create(file, vfs.WriteCategoryUnspecified)
		for range blocks {
			_, _ = f.Write(make([]byte, blockBytes))
		}
		if err := end(f); err != nil {
			t.Fatal(err)
		}
		if info, _ := fs.Stat(file); info.Size() != blocks*blockBytes || writes > blocks/5 {
			t.Errorf("after %s %d bytes are there, by %d writes", name, info.Size(), writes)
		}
	}
}
