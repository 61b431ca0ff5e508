package importer

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/persistence/kahadb"
	jt "hopwire/internal/persistence/kahadb/journaltest"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/kit/must"
)

var queue = message.Destination{Kind: message.Queue, Name: "Q"}

func find(t testing.TB, dir string) *kahadb.Files {
	files, err := kahadb.Find(kahadb.Source{Dir: dir})
	must.OK(t, err)
	return files
}

// imported returns a directory in which one message has been imported.
func imported(t *testing.T) string {
	dir := t.TempDir()
	jt.Write(t, dir, map[int][]byte{1: jt.File(jt.Tx{}.Add(jt.Message(queue, 1, "a")))})
	_, err := Run(t.Context(), find(t, dir), Options{Dir: dir})
	must.OK(t, err)
	return dir
}

func TestAnImportThatWasKilledAtAnyStepEndsInOneWholeStore(t *testing.T) {
	parts := []string{"db", formatName, receiptName}
	for moved := range len(parts) + 1 {
		dir := imported(t)
		work := filepath.Join(dir, workDir)
		must.OK(t, os.Mkdir(work, 0o700))
		must.OK(t, os.Rename(filepath.Join(dir, "hopwire-db"), filepath.Join(dir, "db"))) // the last step
		for _, name := range parts[moved:] {
			must.OK(t, move(dir, work, name))
		}
		must.OK(t, Tidy(dir))
		if committed := moved >= 2; committed != disk.Exists(dir) {
			t.Fatalf("after %d moves, the store exists: %t", moved, !committed)
		}
		if StateOf(dir, find(t, dir)) == Pending {
			_, err := Run(t.Context(), find(t, dir), Options{Dir: dir})
			must.OK(t, err)
		}
		st, err := disk.Open(t.Context(), disk.Options{Dir: dir})
		must.OK(t, err)
		page, err := st.Page(store.PageRequest{Dest: 1, From: 1, To: 100})
		must.OK(t, errors.Join(err, st.Close()))
		if state := StateOf(dir, find(t, dir)); len(page) != 1 || state != Imported || exists(work) {
			t.Errorf("after %d moves: %d messages, state %d", moved, len(page), state)
		}
	}
}

func TestDataIsImportedOnlyOnce(t *testing.T) {
	remove := func(dir string, names ...string) {
		for _, name := range names {
			must.OK(t, os.RemoveAll(filepath.Join(dir, name)))
		}
	}
	const db = "hopwire-db"
	runAgain := func(dir string) { jt.Write(t, dir, map[int][]byte{2: jt.File(jt.Trace())}) }
	for name, c := range map[string]struct {
		change func(dir string)
		want   State
	}{
		"run again":     {runAgain, Changed},
		"store deleted": {func(dir string) { remove(dir, db, formatName) }, StoreDeleted},
		"both":          {func(dir string) { remove(dir, db, formatName); runAgain(dir) }, Pending},
		"format lost":   {func(dir string) { remove(dir, formatName, receiptName) }, Unrelated},
	} {
		dir := imported(t)
		c.change(dir)
		if got := StateOf(dir, find(t, dir)); got != c.want {
			t.Errorf("%s: state %d, want %d", name, got, c.want)
		}
		_, err := Run(t.Context(), find(t, dir), Options{Dir: dir})
		refused := c.want == Changed || c.want == Unrelated
		if refused != errors.Is(err, ErrStoreExists) {
			t.Errorf("%s: an import by hand: %v", name, err)
		}
	}
}

func TestDeletingKahaDBsFilesByPatternSparesTheStore(t *testing.T) {
	count := func(dir string) int {
		st, err := disk.Open(t.Context(), disk.Options{Dir: dir})
		must.OK(t, err)
		page, err := st.Page(store.PageRequest{Dest: 1, From: 1, To: 100})
		must.OK(t, errors.Join(err, st.Close()))
		return len(page)
	}
	for name, prepare := range map[string]func(dir string){
		"just imported": func(string) {},
		"imported by an older version, and opened": func(dir string) {
			must.OK(t, os.Rename(filepath.Join(dir, "hopwire-db"), filepath.Join(dir, "db")))
			must.OK(t, os.WriteFile(filepath.Join(dir, formatName), []byte("hopwire store 1\n"), 0o600))
			count(dir)
		},
		"repaired": func(dir string) {
			must.OK(t, os.Remove(filepath.Join(dir, "hopwire-db", "known")))
			report, err := repair.Run(t.Context(), repair.Options{Dir: dir})
			must.OK(t, err)
			if report.Kept == "" {
				t.Error("the repair has not replaced the database")
			}
		},
	} {
		dir := imported(t)
		prepare(dir)
		old, _ := filepath.Glob(filepath.Join(dir, "db*"))
		for _, path := range old {
			must.OK(t, os.RemoveAll(path))
		}
		format, _ := os.ReadFile(filepath.Join(dir, formatName))
		if n := count(dir); n != 1 || string(format) != "hopwire store 9\n" {
			t.Errorf("%s: %d messages in %q", name, n, format)
		}
	}
}

// BenchmarkImport imports a million messages of 1 KiB. Run it alone, for the peak memory.
func BenchmarkImport(b *testing.B) {
	const files, perFile = 40, 25_000
	dir, body := b.TempDir(), []byte(strings.Repeat("x", 1024))
	for f := range files {
		var records []jt.Record
		for i := range perFile {
			n := f*perFile + i
			for k := range body { // so that it does not compress
				body[k] = byte((n*1024 + k) * (n + k*k) * 2654435761 >> 17)
			}
			records = append(records, jt.Tx{}.Add(jt.Message(queue, int64(n), string(body))))
		}
		jt.Write(b, dir, map[int][]byte{f + 1: jt.File(records...)})
		runtime.GC()
	}
	cpu := func() (usage syscall.Rusage, seconds float64) {
		must.OK(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return usage, float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
	}
	_, before := cpu()
	for b.Loop() {
		report, err := Run(b.Context(), find(b, dir), Options{Dir: b.TempDir()})
		must.OK(b, err)
		if report.Messages != files*perFile {
			b.Fatal(report.Summary())
		}
	}
	usage, after := cpu()
	b.ReportMetric((after-before)/float64(b.N), "cpu-s/op")
	b.ReportMetric(float64(usage.Maxrss)/1000, "peak-MB") // Linux counts in KB
}
