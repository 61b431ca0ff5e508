package disk_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/kit/need"
)

// small returns an in-memory store with one damaged block, and the number of its readable messages.
func small(t *testing.T) (mem *vfs.MemFS, readable int) {
	t.Helper()
	f := newTestStore(t)
	f.apply(append(puts(1, 1, 301, 1, nil), header(1, message.Queue, 301, 300)))
	f.damage(500)
	got, _ := f.all(1, 301)
	f.close()
	mem = vfs.NewCrashableMem()
	if ok, err := vfs.Clone(vfs.Default, mem, f.dir, dir, vfs.CloneSync); err != nil || !ok {
		t.Fatal(ok, err)
	}
	for _, above := range []string{"", "data"} {
		d, err := mem.OpenDir(above)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(d.Sync(), d.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return roomy(mem), len(got)
}

func roomy(mem *vfs.MemFS) *vfs.MemFS {
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 30, TotalBytes: 1 << 30})
	return mem
}

// inspect opens a store. It returns the number of readable messages, the count in the header, and
// the entries of its directory.
func inspect(t *testing.T, fs vfs.FS) (read int, count int64, names string) {
	t.Helper()
	s, err := disk.Open(context.Background(), disk.Options{Dir: dir, NoWait: true, FS: fs})
	if err != nil {
		t.Fatal(err)
	}
	headers, err := s.Headers()
	if err != nil || len(headers) != 1 {
		t.Fatal(headers, err)
	}
	got, _ := (&testStore{t: t, s: s}).all(1, 301)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	list, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	return len(got), headers[0].Count, strings.Join(list, " ")
}

// After a power failure at any moment of a repair, the store is either unchanged or repaired, and
// no partial files remain.
func TestARepairThatIsKilledLeavesAWholeStore(t *testing.T) {
	need.Long(t)
	need.Slow(t)
	t.Parallel()
	mem, readable := small(t)
	var clones []*vfs.MemFS
	ops := 0
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(1, 1))
	o := repair.Options{Dir: dir, FS: errorfs.Wrap(mem, errorfs.InjectorFunc(
		func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() != errorfs.OpIsWrite {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			ops++
			if op.Kind != errorfs.OpRename && op.Kind != errorfs.OpOpenDir && ops%10 > 0 {
				return nil
			}
			for _, percent := range []int{0, 100} {
				clones = append(clones, mem.CrashClone(vfs.CrashCloneCfg{
					UnsyncedDataPercent: percent, RNG: random}))
			}
			return nil
		}))}
	if r, err := repair.Run(t.Context(), o); err != nil || r.Kept == "" {
		t.Fatal(r, err)
	}
	clones = append(clones, mem.CrashClone(vfs.CrashCloneCfg{}))
	was, is := 0, 0
	for i, mem := range clones {
		read, count, names := inspect(t, roomy(mem))
		if read != readable || strings.Contains(names, "db.new") || strings.Contains(names, "ready") {
			t.Fatalf("of %d, at %d: %d of %d are read; there is %s", len(clones), i, read, readable, names)
		}
		switch {
		case count == int64(readable) && strings.Contains(names, "db.damaged-"):
			is++
		case count == 300:
			was++
		default:
			t.Fatalf("of %d, at %d: the header has %d; there is %s", len(clones), i, count, names)
		}
	}
	if is < 3 || was < 3 || ops < 20 {
		t.Errorf("in %d moments it was repaired %d times, and %d times not", ops, is, was)
	}
}

// A repair that fails at any step of the swap reports it, and leaves a store that can be repaired.
func TestARepairThatFailsLeavesAWholeStore(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	t.Parallel()
	base, readable := small(t)
	clone := func(mem *vfs.MemFS) *vfs.MemFS {
		return roomy(mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100,
			RNG: rand.New(rand.NewPCG(1, 1))}))
	}
	for _, kind := range []errorfs.OpKind{errorfs.OpRename, errorfs.OpOpenDir} {
		for step := range 20 {
			mem := clone(base)
			n := 0
			o := repair.Options{Dir: dir, FS: errorfs.Wrap(mem, errorfs.InjectorFunc(
				func(op errorfs.Op) error {
					if op.Kind != kind || strings.Contains(op.Path, "db.new/") {
						return nil
					}
					if n++; n-1 == step {
						return errors.New("injected")
					}
					return nil
				}))}
			_, err := repair.Run(t.Context(), o)
			if n <= step {
				if err != nil || step < 3 {
					t.Fatal(kind, step, n, err)
				}
				break
			}
			if err == nil || message.KindOf(err) != message.Unavailable {
				t.Fatalf("%v %d of %d: %v", kind, step, n, err)
			}
			if strings.Contains(err.Error(), "\n") {
				t.Error("more than a line:", err)
			}
			mem = clone(mem) // as after a process exit, which releases the lock
			if read, count, names := inspect(t, mem); read != readable ||
				count != 300 && count != int64(readable) {
				t.Fatalf("%v %d: %d read, %d counted; there is %s", kind, step, read, count, names)
			}
			o.FS = mem
			if _, err := repair.Run(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			if read, count, _ := inspect(t, mem); read != readable || count != int64(readable) {
				t.Fatalf("%v %d: after a second try %d read, %d counted", kind, step, read, count)
			}
		}
	}
}

// A repair is refused, without any change, if the disk is too full or the store is in use.
func TestARepairRefusesWhatItCannotDo(t *testing.T) {
	mem, _ := small(t)
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 20, TotalBytes: 1 << 30})
	o := repair.Options{Dir: dir, FS: mem}
	before, _ := mem.List(dir)
	_, err := repair.Run(t.Context(), o)
	if message.KindOf(err) != message.Limit || !strings.Contains(err.Error(), "MiB are free") {
		t.Error("without room:", err)
	}
	if after, _ := mem.List(dir); len(after) != len(before) {
		t.Error("without room there is", after, "where there was", before)
	}
	f := newTestStore(t)
	f.apply([]store.Op{header(1, message.Queue, 10, 0)})
	_, err = repair.Run(t.Context(), repair.Options{Dir: f.dir})
	if message.KindOf(err) != message.Unavailable || !strings.Contains(err.Error(), "stop it first") {
		t.Error("in use:", err)
	}
	f.close()
	if r, err := repair.Run(t.Context(), repair.Options{Dir: f.dir}); err != nil || r.Kept != "" {
		t.Error("undamaged:", r, err)
	}
	_, err = repair.Run(t.Context(), repair.Options{Dir: t.TempDir()})
	if message.KindOf(err) != message.NotFound {
		t.Error("none:", err)
	}
}

// Foreign files in a repair's working directory are kept and reported, by Open and by a repair. The
// files of a killed repair are deleted.
func TestForeignFilesInARepairDirectoryAreKept(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	t.Parallel()
	write := func(dir string, names ...string) {
		t.Helper()
		for _, name := range names {
			name = filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []struct {
		name  string
		files []string
		kept  bool
	}{
		{"somebody's file", []string{"letter.txt"}, true},
		{"a copy of a store", []string{"MANIFEST-000001", "000005.sst"}, true},
		{"a file beside a repair's", []string{"made-by-repair", "000005.sst", "letter.txt"}, true},
		{"a folder beside a repair's", []string{"made-by-repair", "000005.sst/letter.txt"}, true},
		{"a repair's", []string{"made-by-repair", "known", "000005.sst", "LOCK", "OPTIONS-1"}, false},
		{"a repair's that was just begun", nil, false},
	} {
		for _, folder := range []string{"db.new", "db.ready"} {
			dir := killed(t, 10)
			change(t, inDB(t, dir, "*.log"), func(b []byte) []byte { b[20] ^= 0x55; return b })
			at := filepath.Join(dir, folder)
			if err := os.Mkdir(at, 0o700); err != nil {
				t.Fatal(err)
			}
			write(at, c.files...)
			_, err := repair.Run(t.Context(), repair.Options{Dir: dir})
			if c.kept {
				if message.KindOf(err) != message.Limit || !strings.Contains(err.Error(), folder) {
					t.Errorf("%s in %s: a repair says %v", c.name, folder, err)
				}
			} else if err != nil {
				t.Errorf("%s in %s: %v", c.name, folder, err)
			}
			dir = killed(t, 10)
			at = filepath.Join(dir, folder)
			if err := os.Mkdir(at, 0o700); err != nil {
				t.Fatal(err)
			}
			write(at, c.files...)
			report := ""
			s, err := disk.Open(context.Background(), disk.Options{Dir: dir, NoWait: true,
				OnWarning: func(line string) { report += line }})
			if err != nil {
				t.Fatal(err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if c.kept != strings.Contains(report, at+" contains a file that may not come from a repair") {
				t.Errorf("%s in %s: a start tells %q", c.name, folder, report)
			}
			for _, name := range c.files {
				if _, err := os.Stat(filepath.Join(at, name)); c.kept != (err == nil) {
					t.Errorf("%s in %s: %s: %v", c.name, folder, name, err)
				}
			}
		}
	}
}

func TestARepairLeavesNoMark(t *testing.T) {
	dir := killed(t, 10)
	change(t, inDB(t, dir, "known"), nil)
	if _, err := repair.Run(t.Context(), repair.Options{Dir: dir}); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(filepath.Join(dir, "db"))
	if err != nil || slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return strings.HasPrefix(e.Name(), "made")
	}) {
		t.Error(entries, err)
	}
}

// A database that is linked to another disk is not repaired onto the disk of the link.
func TestTablesBehindALinkAreNotRepairedElsewhere(t *testing.T) {
	dir := killed(t, 10)
	db, there := filepath.Join(dir, "db"), filepath.Join(t.TempDir(), "there")
	if err := os.Rename(db, there); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(there, db); err != nil {
		t.Fatal(err)
	}
	if n, err := countIn(t, dir); err != nil || n != 110 {
		t.Errorf("%d messages, %v", n, err)
	}
	r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
	if err != nil || r.Kept != "" {
		t.Errorf("without damage: %+v, %v", r, err)
	}
	change(t, inDB(t, dir, "known"), nil)
	_, err = repair.Run(t.Context(), repair.Options{Dir: dir})
	if message.KindOf(err) != message.Limit ||
		!strings.Contains(err.Error(), "db is a symbolic link to "+there) {
		t.Errorf("%v", err)
	}
}

// A prepared branch that has lost messages records how many, and later repairs keep that.
func TestARepairMarksAnIncompleteBranch(t *testing.T) {
	f := newTestStore(t)
	bytes, n := noise(200_000), 0
	f.apply(append(puts(5, 1, 201, 1, func(m *message.Message) {
		m.Content = bytes[n*1000:][:1000]
		n++
	}),
		store.Op{Kind: store.PutHeader, Header: &store.Header{ID: 5, Head: 1, Reserved: 201, Count: 200,
			Prepared: &store.Prepared{ID: message.TransactionID{XA: true, Global: "g", Branch: "b"},
				Acks: []store.AckRef{}}}}))
	f.damage(500)
	f.close()
	for range 2 {
		r, err := repair.Run(t.Context(), repair.Options{Dir: f.dir})
		if err != nil || len(r.Destinations) != 1 {
			t.Fatalf("%+v, %v", r, err)
		}
		lost := r.Destinations[0].Lost
		if lost == 0 || lost == 200 ||
			!strings.Contains(strings.Join(r.Others, "\n"), "cannot be committed, because messages") {
			t.Errorf("the repair says %+v", r)
		}
		f.open()
		h, err := f.s.Headers()
		if err != nil || len(h) != 1 || h[0].Prepared.Lost != lost || h[0].Count != 200 ||
			len(h[0].Prepared.Acks) != 0 {
			t.Errorf("of %d lost: %+v, %v", lost, h, err)
		}
		f.close()
		change(t, inDB(t, f.dir, "known"), nil)
		if err := os.RemoveAll(r.Kept); err != nil { // the next is named by the second
			t.Fatal(err)
		}
	}
}
