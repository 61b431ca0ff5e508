package disk_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// badSector is a disk that fails every read of one byte of one file.
type badSector struct {
	vfs.FS
	path string
	at   int64
}

func (d badSector) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.FS.Open(name, o...)
	if err != nil || name != d.path {
		return f, err
	}
	return &badSectorFile{File: f, disk: d}, nil
}

type badSectorFile struct {
	vfs.File
	disk badSector
	next int64
}

func (f *badSectorFile) ReadAt(b []byte, at int64) (int, error) {
	if at <= f.disk.at && f.disk.at < at+int64(len(b)) {
		return 0, &os.PathError{Op: "read", Path: f.disk.path, Err: syscall.EIO}
	}
	return f.File.ReadAt(b, at)
}

func (f *badSectorFile) Read(b []byte) (int, error) {
	n, err := f.ReadAt(b, f.next)
	f.next += int64(n)
	return n, err
}

func namesFileAndRepair(t *testing.T, err error, path string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "\n") ||
		strings.Count(err.Error(), "hopwire repair") != 1 {
		t.Errorf("%v; want one line that names %s and hopwire repair", err, path)
	}
}

func TestAnUnreadableSectorOfATableStopsTheStoreAndIsLostInARepair(t *testing.T) {
	const count = 500
	f := newTestStore(t)
	f.apply(append(puts(1, 1, count+1, 1, nil), header(1, message.Queue, 3000, count)))
	if err := disk.Flush(f.s); err != nil {
		t.Fatal(err)
	}
	f.close()
	bad, fatal := badSector{vfs.Default, inDB(t, f.dir, "*.sst"), 100_000}, make(chan error, 1)
	f.o = disk.Options{FS: bad, OnFatal: func(err error) { fatal <- err }}
	f.open()
	_, err := f.s.Page(store.PageRequest{Dest: 1, To: 3000})
	namesFileAndRepair(t, err, bad.path)
	// Tables that overlap the bad one make pebble compact it.
	for i := 0; len(fatal) == 0 && i < 8; i++ {
		ops := append(puts(1, store.Seq(1000+i), store.Seq(1001+i), 1, nil),
			header(1, message.Queue, 3000, count+1+i))
		if f.s.Apply([]*store.Batch{{Ops: ops}}) == nil {
			_ = disk.Flush(f.s)
		}
	}
	select {
	case err = <-fatal:
		namesFileAndRepair(t, err, bad.path)
	case <-time.After(wait.Timeout):
		t.Fatal("the store goes on")
	}

	// A failed store keeps its lock until the process exits.
	dir := snapshot(t, f.dir)
	bad.path = filepath.Join(dir, "db", filepath.Base(bad.path))
	r, err := repair.Run(t.Context(), repair.Options{Dir: dir, FS: bad})
	if err != nil || len(r.Destinations) != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	d := r.Destinations[0]
	if d.Lost < 1 || d.Lost > 32 || d.Copied+d.Lost <= count {
		t.Errorf("%d messages are copied and %d lost, want one or two blocks lost", d.Copied, d.Lost)
	}
	f.dir, f.o = dir, disk.Options{}
	f.open()
	if read, damaged := f.all(1, 3000); int64(len(read)) != d.Copied || len(damaged) > 0 {
		t.Errorf("%d of %d messages are read, %d places are damaged", len(read), d.Copied, len(damaged))
	}
}

// The disk begins to fail at each of its reads in turn, which includes those that open a file.
func TestEveryFailedReadCountsAsAFaultOfTheDisk(t *testing.T) {
	const count = 20
	d := newFaultyDisk()
	s := d.open(t)
	expires := func(m *message.Message) { m.Expiration = 1 }
	isLarge := func(m *message.Message) { m.Content = make([]byte, 60_000) }
	for _, ops := range [][]store.Op{
		append(puts(1, 1, count, 1, expires), header(1, message.Queue, 3000, count-1)),
		append(puts(1, count, count+1, 1, isLarge), header(1, message.Queue, 3000, count)),
		{{Kind: store.SetRedelivery, Dest: 1, Seq: 2, Count: 1}},
		{{Kind: store.PutDedup, Dest: 1, Peer: "p", Dedup: store.DedupRecord{N: 1}}},
	} {
		must.OK(t, s.Apply([]*store.Batch{{Ops: ops}}))
		must.OK(t, disk.Flush(s))
	}
	must.OK(t, s.Close())
	for name, read := range map[string]func() (isWhole bool, err error){
		"Page": func() (bool, error) {
			page, err := s.Page(store.PageRequest{Dest: 1, To: 3000})
			return len(page) == count && page[1].Redelivery == 1 && page[count-1].Message != nil, err
		},
		"Dedup": func() (bool, error) {
			state, err := s.Dedup(1)
			return len(state.Peers) == 1, err
		},
		"Expired": func() (bool, error) {
			refs, err := s.Expired(nil, 2, count)
			return len(refs) == count-1, err
		},
	} {
		for good, isDone := int64(0), false; !isDone; good++ {
			s = d.open(t)
			var reads atomic.Int64
			d.set(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpFileReadAt && reads.Add(1) > good {
					return syscall.EIO
				}
				return nil
			})
			isWhole, err := read()
			d.fault.Store(nil)
			isDone = err == nil
			if (isDone && !isWhole) || (!isDone && message.KindOf(err) != message.Unavailable) {
				t.Errorf("%s after %d good reads: whole = %v, error %v", name, good, isWhole, err)
			}
			must.OK(t, s.Close()) // which fails if an iterator has been left open
		}
	}
}

func TestAnUnreadableSectorOfALogRefusesTheStartAndIsLostInARepair(t *testing.T) {
	const count = 200
	f := newTestStore(t)
	for seq := store.Seq(1); seq <= count; seq++ {
		ops := append(puts(1, seq, seq+1, 1, nil), header(1, message.Queue, 3000, int(seq)))
		if err := f.s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
			t.Fatal(err)
		}
	}
	f.close()
	bad := badSector{vfs.Default, inDB(t, f.dir, "*.log"), 50_000}
	_, err := disk.Open(t.Context(), disk.Options{Dir: f.dir, NoWait: true, FS: bad})
	namesFileAndRepair(t, err, bad.path)
	r, err := repair.Run(t.Context(), repair.Options{Dir: f.dir, FS: bad})
	if err != nil || len(r.Destinations) != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	if d := r.Destinations[0]; !r.Cut || d.Lost < 1 || d.Lost > 2 || d.Copied+d.Lost != count {
		t.Errorf("%d messages are copied and %d lost, want one or two lost", d.Copied, d.Lost)
	}
}
