package history

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/golden"
	"hopwire/test/kit/must"
)

var update = flag.Bool("update", false, "rewrite what is expected of the stored sample")

// busyMinute writes a file with every type of record but a stop, and returns its recorder.
func busyMinute(t testing.TB, path string) *rig {
	r := newRig(t, path, noon)
	r.add(message.Destination{Kind: message.Topic, Name: "news"}).Consumers = 3
	orders := r.add(queue("orders"))
	r.figures.Bridges = []Bridge{{Name: "billing"}}
	r.figures.Status.MemoryLimitBytes = 1 << 20
	r.note(operate.BrokerStarted, "")
	r.run(time.Minute, func() {
		orders.Messages, orders.Enqueued = orders.Messages+4, orders.Enqueued+4
		r.figures.Bridges[0].Forwarded += 2
		r.figures.Status.MemoryBytes += 4096
		r.note(operate.ProducersBlocked, "queue://orders")
		if orders.Messages == 60 {
			r.file.current = false
		}
	})
	return r
}

func (r *rig) everything() []*operate.History {
	return []*operate.History{r.ask(Query{MaxSamples: 3}), r.ask(Query{Bridge: "billing",
		MaxSamples: 3}), r.ask(Query{Destination: queue("orders"), RangeMs: 6000})}
}

func TestARestartLosesNoRoundAndNotesACrash(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", FileName)
	r := busyMinute(t, path)
	killed := newRig(t, path, r.now)
	if !reflect.DeepEqual(killed.table.series[totalsKey].tracks, r.table.series[totalsKey].tracks) ||
		incidents(killed.ask(Query{})) != incidents(r.ask(Query{}))+", 1m0s brokerCrashed x1" {
		t.Errorf("after a kill: %+v", killed.ask(Query{}))
	}
	r.stop(r.now)
	next := newRig(t, path, r.now)
	if !reflect.DeepEqual(next.everything(), r.everything()) || next.log.Len() > 0 {
		t.Errorf("after a stop: %+v\n%s", next.ask(Query{}), &next.log)
	}

	next.now = next.now.Add(time.Minute)
	next.step(period)
	if h := next.ask(Query{Destination: queue("orders")}); len(h.Samples) != 31 ||
		last(h).Messages != 0 || len(h.Incidents) != 2 {
		t.Errorf("the time in which it did not run is not a gap: %+v", h)
	}
}

func TestAClockThatWentBackDuringARestartLosesNothing(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	r := busyMinute(t, path)
	for i := range 2 {
		r.stop(r.now)
		r = newRig(t, path, r.now.Add(-48*time.Hour))
		r.step(period)
		if h := r.ask(Query{}); len(h.Samples) != 31+i || len(h.Incidents) != 3+i ||
			last(h).TimeMs != r.now.UnixMilli() {
			t.Errorf("%+v", h)
		}
	}
}

// The samples must never be rewritten. The first is from the commit that added the format. Release
// 0.3.0 wrote the second, which also has the record of a stop.
func TestAFileOfFormat1IsRead(t *testing.T) {
	for _, sample := range []string{"testdata/format-1", "testdata/format-1-0.3.0"} {
		r := newRig(t, sample, noon.Add(time.Minute))
		text, err := json.MarshalIndent(r.everything(), "", " ")
		must.OK(t, err)
		golden.Page(t, sample+".json", string(text)+"\n", *update)
		if r.log.Len() > 0 {
			t.Error(&r.log)
		}
	}
}

func TestADamagedFileIsReadUpToTheDamageAndReplaced(t *testing.T) {
	whole, err := os.ReadFile("testdata/format-1")
	must.OK(t, err)
	flipped := bytes.Clone(whole)
	flipped[len(flipped)-400] ^= 1
	for name, c := range map[string]struct {
		content []byte
		least   int
	}{"empty": {nil, 0}, "foreign": {[]byte("<xml/>\n"), 0}, "cut": {whole[:len(whole)-400], 20},
		"flipped": {flipped, 20}, "zeros": {append(bytes.Clone(whole), make([]byte, 4096)...), 30}} {
		path := filepath.Join(t.TempDir(), FileName)
		must.OK(t, os.WriteFile(path, c.content, 0o600))
		r := newRig(t, path, noon.Add(time.Minute))
		r.run(3*period, func() {})
		next := newRig(t, path, r.now)
		if n := len(next.ask(Query{}).Samples); r.warnings() != 1 || next.warnings() > 0 ||
			n < c.least+3 {
			t.Errorf("%s: %d samples\n%s%s", name, n, &r.log, &next.log)
		}
	}
}

func TestAFileOfALaterVersionIsLeftAlone(t *testing.T) {
	path, content := filepath.Join(t.TempDir(), FileName), "hopwire history 2\nunknown"
	must.OK(t, os.WriteFile(path, []byte(content), 0o600))
	r := busyMinute(t, path)
	r.stop(r.now)
	after, err := os.ReadFile(path)
	if string(after) != content || r.warnings() != 1 || len(r.ask(Query{}).Samples) != 30 {
		t.Errorf("%q, %v\n%s", after, err, &r.log)
	}
}

func TestAFailureToWriteIsLoggedOnceAndMadeUpFor(t *testing.T) {
	for name, set := range map[string]func(r *rig, dir string, broken bool){
		"no directory": func(_ *rig, dir string, broken bool) {
			must.OK(t, os.RemoveAll(dir))
			if !broken {
				must.OK(t, os.Mkdir(dir, 0o700))
			}
		},
		"the store needs the disk": func(r *rig, _ string, broken bool) {
			r.figures.Status.StoreFreeBytes = minFreeBytes
			if broken {
				r.figures.Status.StoreFreeBytes--
			}
		},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, FileName)
		r := busyMinute(t, path)
		set(r, dir, true)
		r.run(2*time.Minute, func() {})
		if n := len(newRig(t, path, r.now).ask(Query{}).Samples); n > 30 {
			t.Errorf("%s: %d samples were written", name, n)
		}
		must.OK(t, os.RemoveAll(dir))
		r.run(time.Minute, func() {})
		must.OK(t, os.MkdirAll(dir, 0o700))
		set(r, dir, false)
		r.run(time.Minute+period, func() {})
		if n := len(newRig(t, path, r.now).ask(Query{}).Samples); n != 151 || r.warnings() != 1 {
			t.Errorf("%s: %d samples\n%s", name, n, &r.log)
		}
	}
}

func TestTheFileStopsGrowing(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	r := newRig(t, path, noon)
	r.run(2*time.Hour+time.Minute, func() {})
	info, err := os.Stat(path)
	must.OK(t, err)
	if info.Size() > 2000 {
		t.Errorf("an idle broker's file has %d bytes", info.Size())
	}
}

// The checksums keep random bytes from the decoder, so this gives it the bodies of records.
func FuzzARecordNeverPanics(f *testing.F) {
	whole, err := os.ReadFile("testdata/format-1")
	must.OK(f, err)
	r := busyMinute(f, "")
	var round, series encoder
	round.round(&r.sampler.round)
	series.series(totalsKey, r.table.series[totalsKey])
	f.Add(round.data[frameBytes:])
	f.Add(series.data[frameBytes:])
	f.Fuzz(func(t *testing.T, body []byte) {
		r := newRig(t, "", noon.Add(time.Minute))
		l := loader{table: r.table, timeline: &r.timeline}
		must.OK(t, l.load(strings.NewReader(string(whole))))
		if len(body) > 0 {
			l.apply(body[0], &decoder{data: body[1:]})
		}
		r.step(period)
		_, err := json.Marshal(r.everything())
		must.OK(t, err)
	})
}
