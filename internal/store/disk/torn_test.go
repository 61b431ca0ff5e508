package disk_test

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/store/disk"
)

// The simulation's crashes keep or lose whole batches. So does the disk, wherever a write is torn:
// cut off, with zeros or noise for its end, or with an end and no beginning.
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
		read, _ := (&folder{t: t, s: s}).all(1, 1001)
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
