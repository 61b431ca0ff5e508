package disk_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/kit/need"
)

// An intact manifest or log from another store, or from an older copy of this one, is damage. A
// repair does not use it.
func TestAForeignManifestOrLogIsDetected(t *testing.T) {
	need.Long(t)
	another := func(file string) func(b []byte) []byte {
		return func([]byte) []byte {
			b, err := os.ReadFile(inDB(t, killedOf(t, 320, 1001), file))
			if err != nil {
				t.Fatal(err)
			}
			return b
		}
	}
	for _, c := range []struct {
		file        string
		least, most int
	}{{"MANIFEST-*", 400, 400}, {"*.log", 200, 390}} {
		dir := killed(t, 300)
		change(t, inDB(t, dir, c.file), another(c.file))
		n, err := countIn(t, dir)
		if message.KindOf(err) != message.Corrupt || !strings.Contains(err.Error(), " is the wrong"+
			" file") ||
			!strings.Contains(err.Error(), "run hopwire repair FILE") {
			t.Errorf("%s: %d messages, %v", c.file, n, err)
		}
		r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
		if err != nil || !r.Cut || !strings.Contains(strings.Join(r.Others, "\n"), " is the wrong file") {
			t.Errorf("%s: the repair says %+v, %v", c.file, r, err)
		}
		if n, err := countIn(t, dir); err != nil || n < c.least || n > c.most {
			t.Errorf("%s: %d messages after it, %v", c.file, n, err)
		}
	}
}

// The current manifest is replaced by an older one of the same length.
func TestAnOlderManifestIsDetected(t *testing.T) {
	f := newTestStore(t)
	f.apply(append(puts(1, 1, 101, 1, nil), header(1, message.Queue, 1001, 100)))
	old, err := os.ReadFile(inDB(t, f.dir, "MANIFEST-*"))
	if err != nil {
		t.Fatal(err)
	}
	f.close()
	f.open()
	if err := disk.CompactAll(f.s); err != nil {
		t.Fatal(err)
	}
	dir := snapshot(t, f.dir)
	change(t, inDB(t, dir, "MANIFEST-*"), func(b []byte) []byte {
		return append(old, make([]byte, max(0, len(b)-len(old)))...)
	})
	if n, err := countIn(t, dir); message.KindOf(err) != message.Corrupt {
		t.Errorf("%d messages, %v", n, err)
	}
}

// twins creates a store in which each queue has 100 messages in a table of its own. It returns two
// tables of the same length, and their queues.
func twins(t *testing.T, content byte) (dir string, tables [2]string, ids [2]store.DestID) {
	t.Helper()
	f := newTestStore(t)
	disk.HoldCompactions(f.t, f.s)
	for id := store.DestID(1); id < 40; id++ {
		h := header(id, message.Queue, 1001, 100)
		h.Header.Destination.Name = string(rune('A' + id))
		f.apply(append(puts(id, 1, 101, 1, func(m *message.Message) {
			m.Content = bytes.Repeat([]byte{content}, 100)
		}), h))
	}
	f.close()
	all, err := filepath.Glob(filepath.Join(f.dir, "db", "*.sst"))
	if err != nil || len(all) != 39 {
		t.Fatal(all, err)
	}
	of := map[int64]int{}
	for i, name := range all {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		if j, has := of[info.Size()]; has {
			ids = [2]store.DestID{store.DestID(j + 1), store.DestID(i + 1)}
			return f.dir, [2]string{all[j], all[i]}, ids
		}
		of[info.Size()] = i
	}
	t.Fatal("no two are of one length")
	return "", tables, ids
}

// Two swapped tables, and a table from another store, are refused although each is intact and has
// the length in the manifest. A repair puts the swapped ones back and skips the foreign one.
func TestAnExchangedTableIsDetected(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	swap := func(a, b string) error {
		return errors.Join(os.Rename(a, a+".t"), os.Rename(b, a), os.Rename(a+".t", b))
	}
	copied := func(from, to string) error {
		b, err := os.ReadFile(from)
		return errors.Join(err, os.WriteFile(to, b, 0o600))
	}
	_, other, _ := twins(t, 'y')
	for _, c := range []struct {
		name, want string
		left       [2]int
		change     func(tables [2]string) error
	}{
		{"swapped", "; it is used as 0", [2]int{100, 100}, func(tables [2]string) error {
			return swap(tables[0], tables[1])
		}},
		{"of another store", "; it is skipped", [2]int{0, 100}, func(tables [2]string) error {
			return copied(other[1], tables[0])
		}},
		{"twice", "; it is skipped", [2]int{100, 0}, func(tables [2]string) error {
			return copied(tables[0], tables[1])
		}},
	} {
		dir, tables, ids := twins(t, 'x')
		if err := c.change(tables); err != nil {
			t.Fatal(err)
		}
		if n, err := countIn(t, dir); message.KindOf(err) != message.Corrupt ||
			!strings.Contains(err.Error(), "is the wrong table") ||
			!strings.Contains(err.Error(), "run hopwire repair FILE") {
			t.Errorf("%s: %d messages, %v", c.name, n, err)
		}
		r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
		if err != nil || !strings.Contains(strings.Join(r.Others, "\n"), c.want) {
			t.Errorf("%s: the repair says %+v, %v", c.name, r, err)
		}
		s, err := disk.Open(t.Context(), quiet(dir))
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range c.left {
			got, damage := (&testStore{t: t, s: s}).all(ids[i], 1001)
			for _, m := range got {
				if m.Message.Content[0] != 'x' {
					t.Errorf("%s: a message of another store", c.name)
					break
				}
			}
			if len(got) != want || len(damage) > 0 {
				t.Errorf("%s: %d messages of queue %d, want %d; %v", c.name, len(got), ids[i], want, damage)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
