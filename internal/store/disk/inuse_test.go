package disk_test

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/integrity"
	"hopwire/test/kit/must"
)

// withReader returns options for a store in which the operations that blocks selects fail, as they
// do on Windows while another program reads the file.
func withReader(fs vfs.FS, blocks func(errorfs.Op) bool) disk.Options {
	return disk.Options{Dir: "/s", ReserveBytes: -1,
		FS: errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if blocks(op) {
				return syscall.EBUSY
			}
			return nil
		}))}
}

func TestAReaderOfTheFormatFileDelaysNoWrite(t *testing.T) {
	for _, until := range []string{"before the stop", "after the stop"} {
		var reading atomic.Bool
		fs := vfs.NewMem()
		o := withReader(fs, func(op errorfs.Op) bool {
			return reading.Load() && op.Kind == errorfs.OpRename && strings.Contains(op.Path, "format")
		})
		s := must.Get(disk.Open(t.Context(), o))(t)
		reading.Store(true)
		must.OK(t, s.Apply([]*store.Batch{{Ops: []store.Op{
			{Kind: store.PutRecord, Name: "r", Value: []byte("v")}}}}))
		reading.Store(until == "after the stop")
		must.OK(t, s.Close())
		if reading.Load() {
			s = must.Get(disk.Open(t.Context(), o))(t)
			if records := must.Get(store.AllRecords(s))(t); len(records) != 1 {
				t.Errorf("with the old format file the store has the records %v", records)
			}
			must.OK(t, s.Close())
			reading.Store(false)
			s = must.Get(disk.Open(t.Context(), o))(t)
			defer s.Close()
		}
		if text := must.Get(integrity.Read(fs, "/s/format"))(t); string(text) != "hopwire store 8\n" {
			t.Errorf("with a reader until %s, the format is %q", until, text)
		}
		if _, err := fs.Stat("/s/format.8"); err == nil {
			t.Errorf("with a reader until %s, the stand-in is left", until)
		}
	}
}

func TestAReaderOfAnOldLogDelaysNoWrite(t *testing.T) {
	var refused atomic.Int64
	o := withReader(vfs.NewMem(), func(op errorfs.Op) bool {
		return op.Kind == errorfs.OpReuseForWrite && refused.Add(1) > 0
	})
	s := must.Get(disk.Open(t.Context(), o))(t)
	write := []*store.Batch{{Ops: []store.Op{{Kind: store.PutMeta, Name: "a", Value: []byte("b")}}}}
	eventually(t, "a log is to be reused", func() bool {
		must.OK(t, s.Apply(write))
		must.OK(t, disk.Flush(s))
		return refused.Load() > 1
	})
	must.OK(t, s.Close())
	must.OK(t, must.Get(disk.Open(t.Context(), o))(t).Close())
}

func TestAStoreIsReplacedAlthoughEachRenameMeetsAReader(t *testing.T) {
	var tries atomic.Int64
	o := withReader(vfs.NewMem(), func(op errorfs.Op) bool {
		return op.Kind == errorfs.OpRename && tries.Add(1)%2 == 1
	})
	o.Replica = true
	incoming := o
	incoming.Dir = "/s/incoming"
	must.OK(t, must.Get(disk.Open(t.Context(), o))(t).Close())
	must.OK(t, must.Get(disk.Open(t.Context(), incoming))(t).Close())
	must.OK(t, disk.Replace(o, "incoming"))
}
