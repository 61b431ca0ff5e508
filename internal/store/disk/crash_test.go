package disk_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/need"
)

// reusing recycles files by a rename, as the operating system does. MemFS does it in one step,
// during which it cannot be cloned.
type reusing struct {
	vfs.FS
	reused atomic.Int64
}

// ReuseForWrite implements vfs.FS.
func (fs *reusing) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	fs.reused.Add(1)
	if err := fs.Rename(old, name); err != nil {
		return nil, err
	}
	return fs.OpenReadWrite(name, c)
}

// A kill or a power failure at any write leaves files that match the ledger. That includes recycled
// logs, new manifests, and an interrupted Open.
func TestNoCrashLooksLikeDamage(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	t.Parallel()
	mem, l := roomy(vfs.NewCrashableMem()), newLoader(nil)
	for range 2 { // a new store, and a start with logs
		mem = crashEverywhere(t, mem, l)
	}
}

// crashEverywhere runs a store for a while, and opens the state after each of its writes twice. It
// returns the state of the running store.
func crashEverywhere(t *testing.T, mem *vfs.MemFS, l *loader) (killed *vfs.MemFS) {
	t.Helper()
	type crash struct {
		mem *vfs.MemFS
		op  string
	}
	var mu sync.Mutex
	var crashes []crash
	random := rand.New(rand.NewPCG(1, 1))
	at := func(op string, percents ...int) {
		mu.Lock()
		defer mu.Unlock()
		for _, percent := range percents {
			crashes = append(crashes, crash{mem.CrashClone(vfs.CrashCloneCfg{
				UnsyncedDataPercent: percent, RNG: random}), op})
		}
	}
	fs := &reusing{FS: errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && !strings.HasSuffix(op.Path, ".sst") {
			percents := []int{0, 50, 100}
			if op.Kind == errorfs.OpOpenDir { // of a few new names any may be there
				percents = append(percents, 50, 50, 50, 50, 50)
			}
			at(fmt.Sprint(op.Kind, " ", op.Path), percents...)
		}
		return nil
	}))}
	s, err := disk.Open(context.Background(), crashOptions(fs))
	if err != nil {
		t.Fatal(err)
	}
	l.s = s
	for round := range 5 {
		for range 3 {
			err = errors.Join(err, l.put(40))
		}
		if round == 3 { // the first raises the format, and the flush writes a blob file
			large := puts(1, l.next, l.next+1, 1, func(m *message.Message) { m.Content = noise(5000) })
			l.next++
			b := &store.Batch{Ops: large}
			l.header(b)
			err = errors.Join(err, s.Apply([]*store.Batch{b}))
		}
		if err = errors.Join(err, disk.Flush(s)); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.put(10); err != nil {
		t.Fatal(err)
	}
	killed = roomy(mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: random}))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if fs.reused.Load() == 0 {
		t.Error("no log was used again")
	}
	t.Log(len(crashes), "crashes")
	step := 1
	if testing.Short() {
		step = 16
	}
	for i := 0; i < len(crashes); i += step {
		if err := opensTwice(crashes[i].mem); err != nil {
			t.Fatalf("crash %d, at %s: %v", i, crashes[i].op, err)
		}
	}
	return killed
}

func crashOptions(fs vfs.FS) disk.Options {
	return disk.Options{Dir: dir, NoWait: true, ReserveBytes: 1 << 20, MemTableBytes: 1 << 20,
		Poll: time.Hour, FS: fs}
}

// opensTwice opens a crashed store, and then opens it again.
func opensTwice(mem *vfs.MemFS) error {
	for range 2 {
		s, err := disk.Open(context.Background(), crashOptions(roomy(mem)))
		if err == nil {
			err = s.Close()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// The simulation assumes that a crash keeps or loses whole batches. The disk store does so for any
// torn write: truncated, ending in zeros or noise, or missing its beginning.
func TestATornWriteIsABatchThatIsLostWhole(t *testing.T) {
	mem := roomy(vfs.NewCrashableMem())
	s, err := disk.Open(t.Context(), crashOptions(mem))
	if err != nil {
		t.Fatal(err)
	}
	l := newLoader(s)
	err = l.put(2)
	before := mem.CrashClone(vfs.CrashCloneCfg{})
	err = errors.Join(err, l.put(3))
	name, log := lastLog(t, mem)
	if err = errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	_, old := lastLog(t, before)
	write := log[len(old):]
	try := func(want int, parts ...[]byte) {
		t.Helper()
		fs := roomy(before.CrashClone(vfs.CrashCloneCfg{}))
		f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		_, wrote := f.Write(slices.Concat(old, slices.Concat(parts...)))
		s, err := disk.Open(t.Context(), crashOptions(fs))
		if err = errors.Join(wrote, f.Close(), err); err != nil {
			t.Fatalf("torn at byte %d: %v", len(parts[0]), err)
		}
		read, _ := (&testStore{t: t, s: s}).all(1, 1001)
		if err := s.Close(); err != nil || len(read) != want {
			t.Errorf("torn at byte %d: %d messages, want %d (%v)", len(parts[0]), len(read), want, err)
		}
	}
	try(5, write)
	try(2, write[:len(write)-1])
	for at := 4; at < len(write)-100; at *= 2 {
		try(2, write[:at])
		try(2, write[:at], make([]byte, len(write)-at))
		try(2, write[:at], noise(len(write)-at))
		try(2, make([]byte, at), write[at:])
	}
}

// lastLog reads the log that is being written.
func lastLog(t *testing.T, fs vfs.FS) (name string, content []byte) {
	t.Helper()
	names, err := fs.List(dir + "/db")
	names = slices.DeleteFunc(names, func(n string) bool { return !strings.HasSuffix(n, ".log") })
	if len(names) == 0 {
		t.Fatal("no log: ", err)
	}
	name = dir + "/db/" + slices.Max(names)
	f, err := fs.Open(name)
	if err == nil {
		content, err = io.ReadAll(f)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return name, content
}
