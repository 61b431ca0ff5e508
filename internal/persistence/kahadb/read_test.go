package kahadb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	jt "hopwire/internal/persistence/kahadb/journaltest"
)

var (
	queue   = message.Destination{Kind: message.Queue, Name: "Q"}
	a, b, c = jt.Message(queue, 1, "a"), jt.Message(queue, 2, "b"), jt.Message(queue, 3, "c")
	plain   jt.Tx
	xa      = jt.Tx{Format: 1, Name: "x"}
)

type files = map[int][]byte

// describe reads a source, and returns the bodies of its messages and jobs.
func describe(t *testing.T, s Source, o Options) (string, error) {
	found, err := Find(s)
	if err != nil {
		return "", err
	}
	content, err := Read(t.Context(), found, o)
	if err != nil {
		return "", err
	}
	defer content.Close()
	var words []string
	for _, d := range content.Destinations {
		for _, e := range d.Messages {
			if m, _, err := content.Load(d, e); err != nil {
				return "", err
			} else if m != nil {
				words = append(words, string(m.Content))
			}
		}
	}
	for _, branch := range content.Branches {
		words = append(words, "prepared:"+branch.ID.Global)
	}
	for _, job := range content.Jobs {
		if m, err := content.LoadJob(job); err != nil {
			return "", err
		} else if m != nil {
			words = append(words, fmt.Sprintf("%s@%d/%d", m.Content, job.Due, job.Fired))
		}
	}
	return strings.Join(words, " "), nil
}

func TestCompactedAcknowledgementsCountInThePlaceOfTheirSource(t *testing.T) {
	both := jt.File(plain.Add(a), plain.Add(b))
	for name, c := range map[string]struct {
		files files
		want  string
	}{
		"a message that was sent again stays": {files{1: both, 3: jt.File(plain.Add(a)),
			4: jt.File(jt.Rewritten(2), plain.Remove(a))}, "b a"},
		"the commit is in a file between": {files{1: both, 3: jt.File(xa.Commit()),
			4: jt.File(jt.Rewritten(2), xa.Remove(a))}, "b"},
		"the source still exists": {files{1: both, 2: jt.File(plain.Remove(a), plain.Add(a)),
			3: jt.File(jt.Rewritten(2), plain.Remove(a))}, "b a"},
		"a restart went on in the file": {files{1: both, 3: jt.File(plain.Add(c)), 4: jt.File(
			jt.Rewritten(2), plain.Remove(a), jt.Trace(), plain.Remove(c), plain.Add(a))}, "b a"},
		"a restart committed a branch": {files{1: both, 3: jt.File(xa.Add(c), xa.Prepare()),
			4: jt.File(jt.Rewritten(2), plain.Remove(a), xa.Commit(), jt.Trace())}, "b c"},
	} {
		dir := t.TempDir()
		jt.Write(t, dir, c.files)
		if got, err := describe(t, Source{Dir: dir}, Options{}); got != c.want || err != nil {
			t.Errorf("%s: %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestOnlyAnIncompleteLastWriteIsNotDamage(t *testing.T) {
	whole := jt.File(plain.Add(a), plain.Add(b), plain.Add(c))
	batch, zeros := (len(whole)-len(endMarker))/3, make([]byte, 3*readAhead)
	flip := func(at int) []byte {
		file := slices.Clone(whole)
		file[at] ^= 1
		return file
	}
	torn := slices.Concat(whole[:3*batch-20], zeros)
	for name, c := range map[string]struct {
		files    files
		damageAt int // -1 for none
		want     string
	}{
		"preallocated":    {files{1: slices.Concat(whole, zeros), 2: jt.File()}, -1, "a b c"},
		"ends in zeros":   {files{1: slices.Concat(whole[:3*batch], zeros), 7: nil}, -1, "a b c"},
		"torn":            {files{1: torn, 2: jt.File(jt.Rewritten(0))}, -1, "a b"},
		"cut":             {files{1: whole[:2*batch+9]}, -1, "a b"},
		"torn, not last":  {files{1: torn, 2: jt.File(jt.Trace())}, 2 * batch, "a b"},
		"bit in the last": {files{1: flip(3*batch - 20)}, 2 * batch, "a b"},
		"bit in a head":   {files{1: flip(batch + 7)}, batch, "a c"},
		"bit in a size":   {files{1: flip(batch + len(batchMagic))}, batch, "a c"},
		"zeros within":    {files{1: slices.Concat(whole[:batch], zeros, whole[2*batch:])}, batch, "a c"},
	} {
		dir := t.TempDir()
		jt.Write(t, dir, c.files)
		_, err := describe(t, Source{Dir: dir}, Options{})
		if d, ok := errors.AsType[*Damage](err); c.damageAt < 0 && err != nil || c.damageAt >= 0 &&
			(!ok || d.Offset != int64(c.damageAt) || d.Path != filepath.Join(dir, "db-1.log")) {
			t.Errorf("%s: %v; want damage at %d", name, err, c.damageAt)
		}
		if got, err := describe(t, Source{Dir: dir}, Options{AcceptLoss: true}); got != c.want {
			t.Errorf("%s, accepting the loss: %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestMKahaDBEndsItsOwnTransactionsAsItHasDecided(t *testing.T) {
	dir := t.TempDir()
	decided, open := jt.Tx{Format: localFormat, Name: "d"}, jt.Tx{Format: localFormat, Name: "o"}
	jt.Write(t, dir+"/0", files{1: jt.File(decided.Add(a), decided.Prepare(), open.Add(b),
		open.Prepare(), xa.Add(c), xa.Prepare())})
	jt.Write(t, dir+"/txStore", files{1: jt.File(decided.Prepare())})
	if got, err := describe(t, Source{Dir: dir, Multi: true}, Options{}); got != "a prepared:x" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestJobsSurviveTheCleanUpOfTheirEarlierTimes(t *testing.T) {
	dir := t.TempDir()
	jt.Write(t, dir, files{1: jt.File(
		jt.AddJob("repeats", a, 10, 9), jt.AddJob("ended", c, 200, 2), jt.AddJob("swept", c, 15, 0),
		jt.AddJob("twice", c, 300, 0), jt.AddJob("twice", b, 400, 0), jt.RemoveJob("twice", 300),
		jt.AddJob("deleted", c, 500, 0), jt.RemoveJob("deleted", -1),
	), 3: jt.File(jt.RemoveJobs(0, 20), jt.RescheduleJob("repeats", 40, 50, 4),
		jt.RemoveJob("ended", 220), jt.RemoveJob("twice", 350))})
	if got, err := describe(t, Source{Scheduler: dir}, Options{}); got != "a@50/4 b@400/0" {
		t.Errorf("%q, %v", got, err)
	}
}

// sample returns a copy of testdata/sample, which ActiveMQ 6.3 wrote for a test: a queue and a
// durable subscription, each with one message consumed.
func sample(t testing.TB) (dir string) {
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/sample")); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestFilesThatTheIndexNeedsAreMissed(t *testing.T) {
	for name, harm := range map[string]func(dir string) error{
		"db-1.log": func(dir string) error { return os.Rename(dir+"/db-1.log", dir+"/db-9.log") },
		"db.data":  func(dir string) error { return os.Truncate(dir+"/db.data", 3*pageFileHead) },
	} {
		dir := sample(t)
		if got, err := describe(t, Source{Dir: dir}, Options{}); !strings.Contains(got, "yes") ||
			strings.Contains(got, "q0") {
			t.Fatalf("the sample has %q, %v", got, err)
		}
		if err := harm(dir); err != nil {
			t.Fatal(err)
		}
		_, err := describe(t, Source{Dir: dir}, Options{})
		if d, ok := errors.AsType[*Damage](err); !ok || filepath.Base(d.Path) != name {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAnInterruptedWriteOfTheIndexIsTakenFromTheRedoFile(t *testing.T) {
	dir := sample(t)
	want, err := describe(t, Source{Dir: dir}, Options{})
	index, other := os.ReadFile(dir + "/db.data")
	if err := errors.Join(err, other); err != nil {
		t.Fatal(err)
	}
	index = bytes.ReplaceAll(index, []byte("cleanShutdown=true"), []byte("cleanShutdown=fals"))
	page := index[pageFileHead : 2*pageFileHead]
	redo := make([]byte, pageFileHead+8) // ends with the id of page 0
	binary.BigEndian.PutUint64(redo[8:], uint64(adler32.Checksum(page)))
	binary.BigEndian.PutUint32(redo[16:], 1)
	redo = append(redo, page...)
	clear(page)
	if err := errors.Join(os.WriteFile(dir+"/db.data", index, 0o600),
		os.WriteFile(dir+"/db.redo", redo, 0o600)); err != nil {
		t.Fatal(err)
	}
	if got, err := describe(t, Source{Dir: dir}, Options{}); got != want || err != nil {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
}

// FuzzRecord is faster than FuzzRead, because it needs no files.
func FuzzRecord(f *testing.F) {
	for _, r := range []jt.Record{xa.Add(a), xa.Remove(a), xa.Commit(), jt.AddJob("j", a, 1, 1)} {
		f.Add([]byte(r))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r record
		if r.parse(b) != nil {
			return
		}
		if err := newStore(&journal{}).apply(1, &r); err != nil && !errors.As(err, new(*Damage)) {
			t.Fatal(err)
		}
		id := r.data[fieldMessageID]
		if m := new(loader).message(r.data[fieldMessage], id); m != nil && id != nil && !isID(m.ID, id) {
			t.Fatalf("message %s was taken for %q", m.ID, id)
		}
	})
}

// FuzzRead checks that any journal and index are read, or reported as damage.
func FuzzRead(f *testing.F) {
	seed := sample(f)
	journal, err := os.ReadFile(seed + "/db-1.log")
	index, other := os.ReadFile(seed + "/db.data")
	if err := errors.Join(err, other); err != nil {
		f.Fatal(err)
	}
	f.Add(journal, index, []byte(jt.AddJob("j", a, 1, 1)))
	f.Add(jt.File(jt.Rewritten(0), xa.Remove(a), xa.Add(b), xa.Prepare()), []byte{},
		[]byte(xa.Add(a)))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, journal, index, record []byte) {
		// The record gets a right checksum, which the fuzzer would not find.
		jt.Write(t, dir, files{1: journal, 2: jt.File(record)})
		if err := os.WriteFile(dir+"/db.data", index, 0o600); err != nil {
			t.Fatal(err)
		}
		s := Source{Dir: dir, Scheduler: dir}
		if _, err := describe(t, s, Options{}); err != nil && !errors.As(err, new(*Damage)) {
			t.Fatal(err)
		}
		if _, err := describe(t, s, Options{AcceptLoss: true}); err != nil {
			t.Fatal(err)
		}
	})
}
