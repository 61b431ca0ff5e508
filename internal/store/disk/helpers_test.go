package disk_test

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

// snapshot copies a store's directory as a kill would leave it, and returns the copy.
//
// The store may be open or failed. Pebble then still creates and deletes files in the background,
// so the copy is repeated until no file has appeared, vanished or grown while it was made.
func snapshot(t *testing.T, dir string) string {
	t.Helper()
	if _, err := os.Stat(dir); err != nil {
		t.Fatal(err)
	}
	to := filepath.Join(t.TempDir(), "s")
	eventually(t, "the files of the store stop changing", func() bool {
		if err := os.RemoveAll(to); err != nil {
			t.Fatal(err)
		}
		before, errBefore := fileSizes(dir)
		errCopy := os.CopyFS(to, os.DirFS(dir))
		after, errAfter := fileSizes(dir)
		copied, errCopied := fileSizes(to)
		err := errors.Join(errBefore, errCopy, errAfter, errCopied)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		return err == nil && maps.Equal(before, copied) && maps.Equal(after, copied)
	})
	return to
}

// fileSizes returns the size of each file below dir, by its relative path.
func fileSizes(dir string) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			sizes[path] = info.Size()
		}
		return err
	})
	return sizes, err
}

// testStore is a store whose tables can be damaged while it is closed.
type testStore struct {
	t    *testing.T
	dir  string
	s    *disk.Store
	kept map[string][]byte // tables as they were
	o    disk.Options      // without Dir
}

func newTestStore(t *testing.T) *testStore {
	f := &testStore{t: t, dir: t.TempDir(), kept: map[string][]byte{}}
	f.open()
	return f
}

func (f *testStore) open() {
	f.t.Helper()
	f.o.Dir, f.o.NoWait = f.dir, true
	s, err := disk.Open(context.Background(), f.o)
	if err != nil {
		f.t.Fatal(err)
	}
	f.s = s
	f.t.Cleanup(func() { _ = s.Close() })
}

func (f *testStore) close() {
	f.t.Helper()
	if err := f.s.Close(); err != nil {
		f.t.Fatal(err)
	}
}

// apply applies operations and flushes them to a table.
func (f *testStore) apply(ops []store.Op) {
	f.t.Helper()
	if err := f.s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
		f.t.Fatal(err)
	}
	if err := disk.Flush(f.s); err != nil {
		f.t.Fatal(err)
	}
}

// settleAndHold compacts everything into the lowest level and then stops compactions, so that each
// later apply leaves exactly one table, which stays where it is.
func (f *testStore) settleAndHold() {
	f.t.Helper()
	if err := disk.CompactAll(f.s); err != nil {
		f.t.Fatal(err)
	}
	disk.HoldCompactions(f.t, f.s)
}

// damage closes the store, corrupts its largest table or blob file at the given positions (in
// thousandths of its size), and opens the store again.
func (f *testStore) damage(places ...int) {
	f.t.Helper()
	f.close()
	blobs, err := filepath.Glob(filepath.Join(f.dir, "db", "*.blob"))
	if err != nil {
		f.t.Fatal(err)
	}
	tables := append(allInDB(f.t, f.dir, "*.sst"), blobs...)
	var data []byte
	name := ""
	for _, table := range tables {
		b, err := os.ReadFile(table)
		if err != nil {
			f.t.Fatal(err)
		}
		if len(b) > len(data) {
			data, name = b, table
		}
	}
	f.kept[name] = append([]byte(nil), data...)
	for _, p := range places {
		data[len(data)*p/1000] ^= 0x55
	}
	if err := os.WriteFile(name, data, 0o600); err != nil {
		f.t.Fatal(err)
	}
	f.open()
}

// repair restores the original tables.
func (f *testStore) repair() {
	f.t.Helper()
	f.close()
	for name, data := range f.kept {
		if err := os.WriteFile(name, data, 0o600); err != nil {
			f.t.Fatal(err)
		}
	}
	f.open()
}

// all reads a destination page by page, and returns its messages and unreadable ranges below to.
func (f *testStore) all(id store.DestID, to store.Seq) (messages map[store.Seq]store.Stored,
	ranges []store.Stored) {
	f.t.Helper()
	messages = map[store.Seq]store.Stored{}
	for from := store.Seq(1); from < to; {
		page, err := f.s.Page(store.PageRequest{Dest: id, From: from, To: to, Count: 100})
		if err != nil {
			f.t.Fatalf("from %d: %v", from, err)
		}
		if len(page) == 0 {
			break
		}
		for _, st := range page {
			switch {
			case st.Seq < from:
				f.t.Fatalf("%d comes behind %d", st.Seq, from-1)
			case st.To == 0 && st.Message != nil:
				messages[st.Seq] = st
			case st.To > st.Seq && st.To <= to && st.Message == nil &&
				message.KindOf(st.Damage) == message.Corrupt:
				ranges = append(ranges, st)
			default:
				f.t.Fatalf("a page has %+v", st)
			}
			from = st.Next()
		}
	}
	return messages, ranges
}

// inDB returns the last file in pebble's directory that matches a pattern.
func inDB(t *testing.T, dir, pattern string) string {
	t.Helper()
	names := allInDB(t, dir, pattern)
	return names[len(names)-1]
}

// allInDB returns the files in pebble's directory that match a pattern, oldest first.
func allInDB(t *testing.T, dir, pattern string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "db", pattern))
	if err != nil || len(names) == 0 {
		t.Fatal(pattern, names, err)
	}
	return names
}

// change rewrites a file with f, or removes it if f is nil.
func change(t *testing.T, name string, f func(b []byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(name)
	switch {
	case err != nil:
	case f == nil:
		err = os.Remove(name)
	default:
		err = os.WriteFile(name, f(b), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
