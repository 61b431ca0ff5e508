package history

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/test/kit/must"
)

func openLapses(path string) *Lapses {
	l := WatchLapses(slog.New(slog.DiscardHandler))
	l.Open(path)
	synctest.Wait()
	return l
}

func describeLapses(l *Lapses) string {
	var lines []string
	for _, f := range l.Findings("the broker", time.Now()) {
		lines = append(lines, fmt.Sprintf("%s %s: %s", f.Severity, f.Reason, f.Text))
	}
	return strings.Join(lines, "\n")
}

func expectLapses(t *testing.T, l *Lapses, want string) {
	t.Helper()
	if got := describeLapses(l); got != want {
		t.Errorf("findings = %q, want %q", got, want)
	}
}

// asOtherProcess makes a file look as if another process had written it.
func asOtherProcess(t *testing.T, path string) {
	text := strings.ReplaceAll(string(must.Get(os.ReadFile(path))(t)), thisProcess(), "other")
	must.OK(t, os.WriteFile(path, []byte(text), 0o600))
}

func TestALapseIsAWarningWhileItRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := openLapses("")
		defer l.Close(false)
		for range 3 {
			expectLapses(t, l, "")
			time.Sleep(20 * time.Second)
			l.Note(BrokenLink, "b", "reset")
			l.Note(BrokenLink, "b", "reset") // a parallel link
			l.Note(BrokenLink, fmt.Sprint("spoke", time.Now().Unix()), "reset")
		}
		time.Sleep(time.Minute)
		expectLapses(t, l, "warning UNSTABLE: the link with b has broken 3 times in 40 seconds"+
			" (3 a minute), last 60 seconds ago: reset")
		time.Sleep(time.Minute)
		expectLapses(t, l, "notice UNSTABLE: the link with b has broken 3 times, until it stopped"+
			" 2 minutes ago: reset")
		time.Sleep(10 * time.Minute)
		expectLapses(t, l, "")
	})
}

func TestAMasterThatHasCrashedCountsTheElectionToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), LapsesFileName)
		l := openLapses(path)
		for range 2 { // other masters have crashed
			l.Note(Election, "", "")
			time.Sleep(12 * time.Second)
		}
		l.SetMaster("m1:1")
		l.Close(true)
		asOtherProcess(t, path)
		l = openLapses(path)
		defer l.Close(false)
		expectLapses(t, l, "warning UNSTABLE: the group has had to elect another master 3 times in"+
			" 24 seconds (5 a minute), last 1 second ago: the last master to fail was m1:1")
	})
}

func TestOnlyAnUncleanEndOfAnotherProcessIsACrash(t *testing.T) {
	for name, c := range map[string]struct {
		hasFailed, isOtherProcess bool
		want                      int
	}{
		"a crash":            {hasFailed: true, isOtherProcess: true, want: 3},
		"a clean restart":    {isOtherProcess: true},
		"a change of a role": {hasFailed: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), LapsesFileName)
			for range 3 {
				openLapses(path).Close(c.hasFailed)
				if c.isOtherProcess {
					asOtherProcess(t, path)
				}
				time.Sleep(20 * time.Second)
			}
			l := openLapses(path)
			defer l.Close(false)
			if got := l.Ongoing(Crash, time.Now()); got != c.want {
				t.Errorf("%s: %d crashes, want %d", name, got, c.want)
			}
		})
	}
}

func TestTheFirstFormatOfLapsesIsReadAndAnyOtherFileIsReplaced(t *testing.T) {
	// The clock of synctest begins at 946684800000.
	const sample = `{"version":1,"lapses":[{"kind":"pause","timeMs":946684770000},` +
		`{"kind":"pause","timeMs":946684780000},{"kind":"pause","timeMs":946684790000,"text":"x"},` +
		`{"kind":"pause","timeMs":9223372036854775807},{"kind":"pause","timeMs":-1}]}`
	for text, want := range map[string]int{
		sample:      3,
		sample[:90]: 0,
		strings.Replace(sample, `"version":1`, `"version":2`, 1): 0,
	} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), LapsesFileName)
			must.OK(t, os.WriteFile(path, []byte(text), 0o600))
			openLapses(path).Close(false)
			l := openLapses(path)
			defer l.Close(false)
			if got := l.Ongoing(Pause, time.Now()); got != want {
				t.Errorf("%s: %d pauses, want %d", text, got, want)
			}
		})
	}
}

func TestAFloodOfBrokenLinksHidesNoPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := openLapses("")
		defer l.Close(false)
		for range 3 {
			l.Note(Pause, "", "")
			for i := range 2 * maxLapsesOfKind {
				l.Note(BrokenLink, fmt.Sprint(i), "")
			}
			time.Sleep(10 * time.Second)
		}
		if got := l.Ongoing(Pause, time.Now()); got != 3 || len(l.all) != 3+maxLapsesOfKind {
			t.Errorf("%d pauses among %d lapses", got, len(l.all))
		}
	})
}

func TestTheLapsesOfAReleaseAreRead(t *testing.T) {
	got := readLapses("testdata/lapses-1-0.7.0.json")
	want := []lapse{{Kind: Crash, TimeMs: 1798993533095}, {Kind: Crash, TimeMs: 1798993537825},
		{Kind: Pause, TimeMs: 1798993546617, Text: "the last pause lasted at least 3s"}}
	if !slices.Equal(got.Lapses, want) || got.Process == "" {
		t.Errorf("read %+v, want %+v and the process that was killed", got, want)
	}
}
