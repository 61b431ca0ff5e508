package disk_test

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/kit/need"
)

func TestDamagedJobsAreReportedAndARepairKeepsTheOthers(t *testing.T) {
	need.Long(t)
	const n = 2000
	f, q := newTestStore(t), message.Destination{Kind: message.Queue, Name: "q"}
	bodies := noise(n * 500)
	var ops []store.Op
	for i := range int64(n) {
		ops = append(ops, store.Op{Kind: store.PutJob, Job: &store.Job{
			Due: n - i, ID: store.JobID(i + 1),
			Message: &message.Message{Destination: q, Content: bodies[i*500:][:500]}}})
	}
	f.apply(ops)
	format, _ := os.ReadFile(filepath.Join(f.dir, "format"))
	if string(format) != "hopwire store 7\n" {
		t.Errorf("the format is %q", format)
	}
	read := func() store.JobPage {
		t.Helper()
		page, err := f.s.Jobs(store.JobRequest{Destination: q, Until: math.MaxInt64})
		if err != nil {
			t.Fatal(err)
		}
		return page
	}
	f.settleAndHold()
	f.damage(400)
	before := read()
	lost := len(before.Damaged)
	if lost == 0 || lost > n/10 || len(before.Jobs)+lost != n {
		t.Fatalf("%d jobs are read and %d reported as damaged", len(before.Jobs), lost)
	}

	f.close()
	report, err := repair.Run(t.Context(), repair.Options{Dir: f.dir})
	if err != nil {
		t.Fatal(err)
	}
	if d := report.Destinations; len(d) != 1 || d[0].Name() != "scheduled for queue://q" ||
		d[0].Lost != int64(lost) || d[0].Copied != int64(n-lost) {
		t.Errorf("the report is %+v, want %d lost", report, lost)
	}
	f.open()
	defer f.close()
	totals, err := f.s.JobTotals()
	if after := read(); err != nil || len(after.Damaged) > 0 || len(after.Jobs) != n-lost ||
		len(totals) != 1 || totals[0].Count != int64(n-lost) || totals[0].LastID != n {
		t.Errorf("after the repair: %d jobs, %d damaged, totals %+v, %v", len(after.Jobs),
			len(after.Damaged), totals, err)
	}
}
