package disk_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// tempPut returns a batch that puts a message, with the header that a broker uses in its temp
// store.
func tempPut(seq store.Seq, size int) *store.Batch {
	q := message.Destination{Kind: message.Queue, Name: "q"}
	m := &message.Message{Destination: q, Content: make([]byte, size)}
	return &store.Batch{Bytes: m.Size(), Ops: []store.Op{
		{Kind: store.PutMessage, Dest: 1, Seq: seq, Message: m},
		{Kind: store.PutHeader, Dest: 1, Header: &store.Header{ID: 1, Destination: q,
			Reserved: 1<<63 - 1, Count: int64(seq), Bytes: int64(seq) * m.Size()}}}}
}

func pageOf(t *testing.T, s store.Store, want int) {
	t.Helper()
	page, err := s.Page(store.PageRequest{Dest: 1, To: 1 << 40})
	if err != nil || len(page) != want {
		t.Errorf("%d messages are read (%v), want %d", len(page), err, want)
	}
}

// The directory exists from the first put until Close.
func TestATempStoreExistsOnlyWhileItIsUsed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "tmp", "b.hopwire")
	there := func(want bool) {
		t.Helper()
		if _, err := os.Stat(dir); (err == nil) != want {
			t.Errorf("the folder is there: %v (%v), want %v", err == nil, err, want)
		}
	}
	for range 2 {
		s := disk.NewTempStore(disk.Options{Dir: dir})
		if err := s.Clear(); err != nil {
			t.Fatal(err)
		}
		pageOf(t, s, 0)
		del := &store.Batch{Ops: []store.Op{{Kind: store.DeleteMessage, Dest: 1, Seq: 7}}}
		if err := s.Apply([]*store.Batch{del}); err != nil {
			t.Fatal(err)
		}
		there(false)
		for i := range store.Seq(100) {
			if err := s.Apply([]*store.Batch{tempPut(i+1, 10_000)}); err != nil {
				t.Fatal(err)
			}
		}
		there(true)
		pageOf(t, s, 100)
		eventually(t, "its size is measured", func() bool { return s.Space().UsedBytes > 0 })
		if x := s.Space(); x.Full || x.FreeBytes <= 0 {
			t.Errorf("its room is %+v", x)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		there(false)
		if err := s.Apply([]*store.Batch{tempPut(1, 1)}); message.KindOf(err) != message.Unavailable {
			t.Errorf("a closed spool takes something: %v", err)
		}
	}
}

// The files of a killed broker are removed, but not those that are in use.
func TestATempStoreClearsTheFilesOfAnEarlierRun(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "b.hopwire")
	if err := os.MkdirAll(filepath.Join(dir, "db"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"db/000002.sst", "spool", "lock"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("left"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a, b := disk.NewTempStore(disk.Options{Dir: dir}), disk.NewTempStore(disk.Options{Dir: dir})
	if err := a.Clear(); err != nil {
		t.Fatal(err)
	}
	if err := a.Apply([]*store.Batch{tempPut(1, 1)}); err != nil {
		t.Fatal(err)
	}
	if err := b.Clear(); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("another's spool is cleared: %v", err)
	}
	if err := b.Apply([]*store.Batch{tempPut(1, 1)}); message.KindOf(err) != message.Limit {
		t.Errorf("two use one folder: %v", err)
	}
	pageOf(t, a, 1)
	if err := errors.Join(a.Close(), b.Close()); err != nil {
		t.Error(err)
	}
}

// Foreign files in the directory stay, and no temp store is created there.
func TestATempStoreTouchesNoForeignFiles(t *testing.T) {
	for _, c := range []struct {
		files []string
		says  string
	}{
		{[]string{"db/000002.sst", "lock"}, "it contains db but no marker file named spool, so it may" +
			" not be a temp store: empty the directory if its contents are not needed, or set another" +
			" tmpDataDirectory"},
		{[]string{"a/file", "lock"}, "it contains a but no marker file named spool"},
		{[]string{"db/000002.sst", "spool", "lock", "mine"},
			"it contains mine, which is not a temp store file: move that away, or set another" +
				" tmpDataDirectory"},
		{[]string{"ballast", "db/000002.sst", "format", "lock"}, "it holds a message store"},
		{[]string{"db/000002.sst", "format", "lock", "spool"}, "it holds a message store"},
	} {
		dir := filepath.Join(t.TempDir(), "b.hopwire")
		for _, name := range c.files {
			name = filepath.Join(dir, name)
			err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700),
				os.WriteFile(name, []byte(name), 0o600))
			if err != nil {
				t.Fatal(err)
			}
		}
		s := disk.NewTempStore(disk.Options{Dir: dir})
		err := s.Clear()
		if message.KindOf(err) != message.Unavailable || !strings.Contains(err.Error(), c.says) ||
			strings.Contains(err.Error(), "\n") {
			t.Errorf("%v is cleared: %v", c.files, err)
		}
		err = s.Apply([]*store.Batch{tempPut(1, 1)})
		if message.KindOf(err) != message.Limit && message.KindOf(err) != message.Unavailable {
			t.Errorf("%v is spooled to: %v", c.files, err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		for _, name := range c.files {
			name = filepath.Join(dir, name)
			if text, err := os.ReadFile(name); err != nil || string(text) != name {
				t.Errorf("of %v %s is %q, %v", c.files, name, text, err)
			}
		}
	}
}

// The directory may be a mount point: lost+found is kept, and the directory itself cannot be
// removed.
func TestATempStoreMayBeAMountPoint(t *testing.T) {
	for _, c := range []struct {
		name  string
		files []string // in the directory before
		left  []string
	}{
		{"empty", nil, nil},
		{"new", []string{"lost+found/1"}, []string{"lost+found"}},
		{"of a killed broker", []string{"db/000002.sst", "lock", "spool"}, nil},
		{"both", []string{"db/2.sst", "lock", "lost+found/1", "spool"}, []string{"lost+found"}},
	} {
		dir := filepath.Join(t.TempDir(), "b.hopwire")
		for _, name := range append(c.files, "") {
			name = filepath.Join(dir, name)
			err := os.MkdirAll(filepath.Dir(name), 0o700)
			if name == dir {
				err = os.MkdirAll(dir, 0o700)
			} else if err == nil {
				err = os.WriteFile(name, nil, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		s := disk.NewTempStore(disk.Options{Dir: dir, FS: errorfs.Wrap(vfs.Default,
			errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpRemove && op.Path == dir {
					return syscall.EBUSY
				}
				return nil
			}))})
		for _, do := range []func() error{s.Clear,
			func() error { return s.Apply([]*store.Batch{tempPut(1, 1)}) }, s.Close} {
			if err := do(); err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		}
		var left []string
		entries, err := os.ReadDir(dir)
		for _, e := range entries {
			left = append(left, e.Name())
		}
		if err != nil || !slices.Equal(left, c.left) {
			t.Errorf("%s: left are %v, %v", c.name, left, err)
		}
	}
}

// A file that someone adds to the directory survives Close.
func TestClosingATempStoreLeavesForeignFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "b.hopwire")
	s := disk.NewTempStore(disk.Options{Dir: dir})
	if err := s.Apply([]*store.Batch{tempPut(1, 1)}); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "mine"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err == nil {
		t.Error("it does not tell that the folder stays")
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 1 || left[0].Name() != "mine" {
		t.Errorf("left are %v, %v", left, err)
	}
}

// A temp store leaves much more of its disk free than a store does, also before it is created. It
// accepts a refused put once there is space.
func TestATempStoreLeavesItsReserveFree(t *testing.T) {
	fs := vfs.NewMem()
	usage := func(free uint64) {
		fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: free, TotalBytes: 100 << 30})
	}
	var warned []string
	s := disk.NewTempStore(disk.Options{Dir: "spool", FS: fs,
		OnWarning: func(line string) { warned = append(warned, line) }})
	usage(200 << 20)
	for range 3 {
		if err := s.Apply([]*store.Batch{tempPut(1, 1)}); message.KindOf(err) != message.Limit {
			t.Errorf("it is made without room: %v", err)
		}
	}
	if len(warned) != 1 || !strings.Contains(warned[0], "bytes are free") {
		t.Errorf("warned of %q", warned)
	}
	usage(1 << 30)
	if err := s.Apply([]*store.Batch{tempPut(1, 1)}); err != nil {
		t.Error(err)
	}
	usage(150 << 20)
	if err := s.Apply([]*store.Batch{tempPut(2, 1)}); message.KindOf(err) != message.Limit {
		t.Errorf("it takes more without room: %v", err)
	}
	pageOf(t, s, 1)
	if x := s.Space(); x.ReserveBytes < 256<<20 {
		t.Errorf("it leaves %d bytes", x.ReserveBytes)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if names, err := fs.List(""); err != nil || len(names) != 0 {
		t.Errorf("%v are left, %v", names, err)
	}
}

// A failed write stops a temp store, as it does a store. A full disk only makes it wait.
func TestAFailingDiskStopsATempStore(t *testing.T) {
	mem := vfs.NewMem()
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 40, TotalBytes: 1 << 40})
	var broken atomic.Bool
	fatal := make(chan error, 1)
	s := disk.NewTempStore(disk.Options{Dir: "spool", OnFatal: func(err error) { fatal <- err },
		FS: errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if broken.Load() && op.Kind == errorfs.OpFileWrite {
				return syscall.EIO
			}
			return nil
		}))})
	if err := s.Apply([]*store.Batch{tempPut(1, 1)}); err != nil {
		t.Fatal(err)
	}
	broken.Store(true)
	var err error
	for i := store.Seq(2); err == nil && i < 10_000; i++ { // its memory is written now and then
		err = s.Apply([]*store.Batch{tempPut(i, 10_000)})
	}
	if message.KindOf(err) != message.Unavailable {
		t.Errorf("it fails with %v", err)
	}
	if err := <-fatal; !errors.Is(err, syscall.EIO) {
		t.Errorf("it ends with %v", err)
	}
	if err := s.Close(); err == nil {
		t.Error("it is closed as if nothing was wrong")
	}
}

// A temp store that is being created while the broker stops is removed.
func TestATempStoreClosedDuringCreationIsRemoved(t *testing.T) {
	mem := vfs.NewMem()
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 40, TotalBytes: 1 << 40})
	begun, goOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	s := disk.NewTempStore(disk.Options{Dir: "spool",
		FS: errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate {
				once.Do(func() {
					close(begun)
					<-goOn
				})
			}
			return nil
		}))})
	put := make(chan error)
	go func() { put <- s.Apply([]*store.Batch{tempPut(1, 1)}) }()
	<-begun
	closed := make(chan error)
	go func() { closed <- s.Close() }()
	for message.KindOf(errorOf(s)) != message.Unavailable { // Close has begun
		runtime.Gosched()
	}
	close(goOn)
	if err := <-closed; err != nil {
		t.Error(err)
	}
	if names, err := mem.List(""); err != nil || len(names) != 0 {
		t.Errorf("%v are left, %v", names, err)
	}
	if err := <-put; message.KindOf(err) != message.Unavailable {
		t.Errorf("it is put with %v", err)
	}
}

func errorOf(s *disk.TempStore) error {
	_, err := s.Headers()
	return err
}

func TestClosingATempStoreDoesNotWaitForAHungDisk(t *testing.T) {
	need.Slow(t)
	mem := vfs.NewMem()
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 40, TotalBytes: 1 << 40})
	again := make(chan struct{})
	var hangs, hung atomic.Bool
	s := disk.NewTempStore(disk.Options{Dir: "spool",
		FS: errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if hangs.Load() && op.Kind == errorfs.OpCreate {
				hung.Store(true)
				<-again
			}
			return nil
		}))})
	if err := s.Apply([]*store.Batch{tempPut(1, 1)}); err != nil {
		t.Fatal(err)
	}
	hangs.Store(true)
	waits := make(chan error)
	var at atomic.Int64
	go func() {
		for i := store.Seq(2); i < 10_000; i++ { // until its memory is to be written
			if err := s.Apply([]*store.Batch{tempPut(i, 10_000)}); err != nil {
				waits <- err
				return
			}
			at.Store(int64(i))
		}
	}()
	eventually(t, "a write hangs", hung.Load)
	last := int64(0)
	for now := int64(1); now != last; last, now = now, at.Load() {
		select {
		case err := <-waits:
			t.Fatal(err)
		case <-time.After(300 * time.Millisecond):
		}
	}
	begun := time.Now()
	err := s.Close()
	took := time.Since(begun)
	t.Run("in time", func(t *testing.T) {
		need.Idle(t)
		if took > 10*time.Second {
			t.Errorf("it closed after %s", took)
		}
	})
	if message.KindOf(err) != message.Unavailable {
		t.Errorf("after %s: %v", took, err)
	}
	close(again)
	if err := <-waits; err == nil {
		t.Error("a closed spool takes more")
	}
}

// A volatile store syncs nothing and has no write-ahead log.
func TestAVolatileStoreSyncsNothing(t *testing.T) {
	mem := vfs.NewMem()
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 40, TotalBytes: 1 << 40})
	var opened atomic.Bool
	var written, logged, synced atomic.Int64
	fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch op.Kind {
		case errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo:
			if opened.Load() {
				synced.Add(1)
			}
		case errorfs.OpFileWrite:
			written.Add(1)
			if strings.HasSuffix(op.Path, ".log") && opened.Load() {
				logged.Add(1)
			}
		}
		return nil
	}))
	s, err := disk.Open(context.Background(), disk.Options{Dir: "v", FS: fs, Volatile: true,
		MemTableBytes: 1 << 20, NoWait: true})
	if err != nil {
		t.Fatal(err)
	}
	opened.Store(true)
	for i := range store.Seq(500) {
		if err := s.Apply([]*store.Batch{tempPut(i+1, 10_000)}); err != nil {
			t.Fatal(err)
		}
	}
	pageOf(t, s, 500)
	if written.Load() == 0 || logged.Load() != 0 || synced.Load() != 0 {
		t.Errorf("%d writes, %d of logs, %d syncs", written.Load(), logged.Load(), synced.Load())
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if s, err := disk.Open(context.Background(), disk.Options{Dir: "v", FS: fs, Volatile: true,
		NoWait: true}); err == nil {
		t.Error("what is left of a volatile store is opened", s.Close())
	}
}

// A temp store can be read and emptied on a full disk, whoever filled it.
func TestATempStoreCanBeEmptiedOnAFullDisk(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	const count, each = 500_000, 10
	mem := vfs.NewMem()
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 40, TotalBytes: 1 << 40})
	var full atomic.Bool
	s := disk.NewTempStore(disk.Options{Dir: "spool",
		FS: errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if full.Load() && writes(op) {
				return syscall.ENOSPC
			}
			return nil
		}))})
	q := message.Destination{Kind: message.Queue, Name: "q"}
	apply := func(kind store.OpKind, from, left store.Seq) {
		t.Helper()
		b := &store.Batch{}
		for seq := from; seq < from+each; seq++ {
			op := store.Op{Kind: kind, Dest: 1, Seq: seq}
			if kind == store.PutMessage {
				op.Message = &message.Message{Destination: q}
			}
			b.Ops = append(b.Ops, op)
		}
		b.Ops = append(b.Ops, store.Op{Kind: store.PutHeader, Dest: 1, Header: &store.Header{ID: 1,
			Destination: q, Reserved: 1<<63 - 1, Count: int64(left)}})
		done := make(chan error, 1)
		go func() { done <- s.Apply([]*store.Batch{b}) }()
		select {
		case err := <-done:
			if err != nil {
				t.Fatal(err)
			}
		case <-time.After(wait.Timeout):
			full.Store(false)
			t.Fatalf("it takes no changes from %d on", from)
		}
	}
	for seq := store.Seq(1); seq < count; seq += each {
		apply(store.PutMessage, seq, seq)
	}
	full.Store(true)
	for seq := store.Seq(1); seq < count; seq += each {
		page, err := s.Page(store.PageRequest{Dest: 1, From: seq, To: 1 << 40, Count: 1})
		if err != nil || len(page) != 1 || page[0].Seq != seq {
			t.Fatalf("%d is not read: %v, %v", seq, page, err)
		}
		apply(store.DeleteMessage, seq, count-seq)
	}
	pageOf(t, s, 0)
	full.Store(false)
	_ = s.Close() // a waiting write may not have seen the free space yet
}

func TestALinkedTempStoreDirectoryIsEmptiedAndKept(t *testing.T) {
	link := filepath.Join(t.TempDir(), "spool")
	if err := os.Symlink(t.TempDir(), link); err != nil {
		t.Fatal(err)
	}
	p := disk.NewTempStore(disk.Options{Dir: link})
	if err := errors.Join(p.Clear(), p.Apply([]*store.Batch{tempPut(1, 10)}), p.Close()); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(link); err != nil || len(left) > 0 {
		t.Errorf("behind the link: %v, %v", left, err)
	}
}

// Twice the limit is written, and takes almost nothing on the disk.
func TestATempStoreCountsWhatItTakesOnDisk(t *testing.T) {
	const limit, size = 2 << 20, 100_000
	p := disk.NewTempStore(disk.Options{Dir: filepath.Join(t.TempDir(), "s"), LimitBytes: limit,
		ReserveBytes: -1, Poll: time.Hour})
	defer p.Close()
	ops := puts(1, 1, 2*limit/size, 1, func(m *message.Message) { m.Content = make([]byte, size) })
	ops = append(ops, header(1, message.Queue, 3000, len(ops)))
	if err := p.Apply([]*store.Batch{{Ops: ops}}); err != nil {
		t.Fatal(err)
	}
	if used := p.Space().UsedBytes; used >= limit/2 {
		t.Errorf("%d of %d bytes are said to be used", used, limit)
	}
}
