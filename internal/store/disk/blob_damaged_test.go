package disk_test

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// withBlobFiles returns a closed store whose messages 1 to 10 and 11 to 20 are in two blob files,
// one in each block. The bodies of the second file are compressed.
func withBlobFiles(t *testing.T) (dir string, before *contents) {
	f := newTestStore(t)
	sized := func(times int) func(*message.Message) {
		return func(m *message.Message) {
			m.Destination = message.Destination{Kind: message.Queue, Name: "d"}
			m.Content = slices.Concat(bytes.Repeat(m.Content, times), noise((30-times)*1000))
		}
	}
	f.apply(append(puts(1, 1, 11, 1, sized(1)), header(1, message.Queue, 100, 10)))
	f.apply(append(puts(1, 11, 21, 1, sized(20)), header(1, message.Queue, 100, 20)))
	must.OK(t, disk.CompactAll(f.s))
	before = contentsOf(t, f.s)
	f.close()
	return f.dir, before
}

func TestDamageToABlobFileIsNamedAndARepairKeepsTheOtherBodies(t *testing.T) {
	need.Long(t)
	t.Parallel()
	original, before := withBlobFiles(t)
	flip := func(fromEnd func(size int) int) func(*testing.T, string, []string) {
		return func(t *testing.T, _ string, blobs []string) {
			change(t, blobs[1], func(b []byte) []byte {
				b[len(b)-fromEnd(len(b))] ^= 0x55
				return b
			})
		}
	}
	for _, c := range []struct {
		name       string
		harm       func(t *testing.T, dir string, blobs []string)
		refusal    string // by Open; "" if it opens
		unreadable int    // in the open store
		lost       int    // after a repair
	}{
		{"a block", flip(func(size int) int { return size * 45 / 100 }), "", 1, 1},
		{"the index", flip(func(int) int { return 50 }), "", 10, 0},
		{"the footer", flip(func(int) int { return 20 }), "its end is damaged", 0, 0},
		{"shortened", func(t *testing.T, _ string, blobs []string) {
			change(t, blobs[0], func(b []byte) []byte { return b[:len(b)*75/100] })
		}, "is shortened", 0, 3},
		{"missing", func(t *testing.T, _ string, blobs []string) {
			change(t, blobs[0], nil)
		}, ".blob is missing", 0, 10},
		{"exchanged", func(t *testing.T, _ string, blobs []string) {
			must.OK(t, os.Rename(blobs[0], blobs[0]+"~"))
			must.OK(t, os.Rename(blobs[1], blobs[0]))
			must.OK(t, os.Rename(blobs[0]+"~", blobs[1]))
		}, "is the wrong file", 0, 0},
		{"no manifest", func(t *testing.T, dir string, _ []string) {
			for _, name := range allInDB(t, dir, "MANIFEST-*") {
				change(t, name, nil)
			}
		}, "is missing", 0, 0},
		{"the end of the table that refers to them", func(t *testing.T, dir string, _ []string) {
			change(t, inDB(t, dir, "*.sst"), func(b []byte) []byte { return b[:len(b)-10] })
		}, "wrong size", 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := snapshot(t, original)
			c.harm(t, dir, allInDB(t, dir, "*.blob"))
			if c.refusal == "" {
				wantUnreadable(t, dir, c.unreadable)
			} else if _, err := disk.Open(t.Context(), quiet(dir)); message.KindOf(err) != message.Corrupt ||
				!strings.Contains(err.Error(), c.refusal) {
				t.Fatalf("Open: %v, want %q", err, c.refusal)
			}

			report, err := repair.Run(t.Context(), repair.Options{Dir: dir})
			must.OK(t, err)
			if d := report.Destinations[0]; report.Kept == "" || d.Copied != int64(20-c.lost) {
				t.Errorf("want %d lost: %+v", c.lost, report)
			}
			s, err := disk.Open(t.Context(), quiet(dir))
			must.OK(t, err)
			defer s.Close()
			after := contentsOf(t, s).messages[1]
			for seq, got := range after {
				if !bytes.Equal(got.Message.Content, before.messages[1][seq].Message.Content) {
					t.Errorf("message %d has another body", seq)
				}
			}
			if len(after) != 20-c.lost {
				t.Errorf("%d of 20 messages are left, want %d lost", len(after), c.lost)
			}
		})
	}
}

// wantUnreadable checks that a store reports the damage to the bodies of n of its 20 messages.
func wantUnreadable(t *testing.T, dir string, n int) {
	t.Helper()
	o, reported := quiet(dir), ""
	o.OnDamage = func(err error) { reported = err.Error() }
	s, err := disk.Open(t.Context(), o)
	must.OK(t, err)
	read, damaged := (&testStore{t: t, s: s}).all(1, 100)
	must.OK(t, s.Close())
	if len(damaged) != n || len(read) != 20-n || !strings.Contains(reported, ".blob") {
		t.Errorf("%d are read and %d damaged, want %d damaged; %q", len(read), len(damaged), n, reported)
	}
}

// Pebble panics if it learns that a blob file is missing.
func TestABlobFileThatVanishesFromAnOpenStoreIsDamage(t *testing.T) {
	t.Parallel()
	dir, _ := withBlobFiles(t)
	s, err := disk.Open(t.Context(), quiet(dir))
	must.OK(t, err)
	change(t, inDB(t, dir, "*.blob"), nil)
	if read, damaged := (&testStore{t: t, s: s}).all(1, 100); len(read) != 10 || len(damaged) != 10 {
		t.Errorf("%d are read and %d damaged", len(read), len(damaged))
	}
	must.OK(t, s.Close())
}

func TestARewriteThatMeetsADamagedBodyKeepsTheOthersAndEndsWithTheirFile(t *testing.T) {
	t.Parallel()
	dir, _ := withBlobFiles(t)
	blobs := allInDB(t, dir, "*.blob")
	change(t, blobs[0], func(b []byte) []byte {
		b[100] ^= 0x55
		return b
	})
	s, err := disk.Open(t.Context(), quiet(dir))
	must.OK(t, err)
	defer s.Close()
	f := &testStore{t: t, s: s}
	if err := disk.RewriteBlobs(s); err == nil {
		t.Error("the damaged body was copied")
	}
	if !s.Space().Damaged {
		t.Error("the store does not report the damage that a rewrite has met")
	}
	must.OK(t, disk.CompactAll(s)) // which reads no body now
	if read, damaged := f.all(1, 100); len(read) != 19 || len(damaged) != 1 {
		t.Errorf("%d are read and %d damaged", len(read), len(damaged))
	}

	f.apply([]store.Op{{Kind: store.DeleteRange, Dest: 1, Seq: 1, To: 16}})
	must.OK(t, disk.CompactAll(s))
	disk.AwaitBackground(t, s)
	must.OK(t, disk.RewriteBlobs(s))
	disk.AwaitBackground(t, s)
	if s.Space().Damaged {
		t.Error("the store reports the damage of a deleted file")
	}
	// A reader in the background can keep an obsolete file for a moment.
	wait.For(t, wait.Timeout, "one new blob file", func() (string, bool) {
		left := allInDB(t, dir, "*.blob")
		return fmt.Sprint(left, ", after ", blobs), len(left) == 1 && !slices.Contains(blobs, left[0])
	})
	if read, _ := f.all(1, 100); len(read) != 5 {
		t.Errorf("%d messages are left, want 5", len(read))
	}
}

// The broker deletes a message whose record is damaged, so a failed read must not look like that.
func TestAFailedReadOfABlobFileIsNoDamage(t *testing.T) {
	for kind, failure := range map[errorfs.OpKind]error{
		errorfs.OpFileReadAt: syscall.EIO, errorfs.OpOpen: syscall.EMFILE} {
		d := newFaultyDisk()
		f := &testStore{t: t, s: d.open(t)}
		f.apply(append(puts(1, 1, 3, 1, func(m *message.Message) { m.Content = noise(20_000) }),
			header(1, message.Queue, 100, 2)))
		d.set(func(op errorfs.Op) error {
			if op.Kind == kind && strings.HasSuffix(op.Path, ".blob") {
				return failure
			}
			return nil
		})
		page, err := f.s.Page(store.PageRequest{Dest: 1, From: 1, To: 100})
		if message.KindOf(err) != message.Unavailable {
			t.Errorf("%v: a page of %d messages, %v", failure, len(page), err)
		}
		d.set(func(errorfs.Op) error { return nil })
		if read, _ := f.all(1, 100); len(read) != 2 {
			t.Errorf("%v: afterwards %d messages are read", failure, len(read))
		}
		f.close()
	}
}
