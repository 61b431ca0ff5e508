package bench

import (
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

var (
	outFlag     = flag.String("out", "", "the file for the table; without it nothing is measured")
	rowsFlag    = flag.String("rows", "", "numbers of rows and names of groups, with commas")
	roundsFlag  = flag.Int("rounds", 1, "how often each case is measured")
	measureFlag = flag.Duration("measure", time.Second, "how long a load is measured")
	backlogFlag = flag.Int("backlog", 100_000, "messages of a backlog")
)

// measuring returns a lab configured from the command-line flags. Without an output file it skips
// the test.
func measuring(t *testing.T) *lab {
	t.Helper()
	need.Request(t, *outFlag != "", "make bench, or another target that measures")
	if *roundsFlag < 1 || *measureFlag <= 0 || *backlogFlag < 1 {
		t.Fatal("ROUNDS, MEASURE and BACKLOG have to be above 0")
	}
	file, err := os.Create(*outFlag)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	p := plan{rounds: *roundsFlag, measure: *measureFlag, backlog: *backlogFlag, shrink: 1,
		roaming: os.Getenv("ROAMING") != ""}
	return newLab(t, p, file, os.Stdout)
}

func TestMeasureTargets(t *testing.T) {
	l := measuring(t)
	chosen, err := choose(*rowsFlag)
	must.OK(l.t, err)
	theirs := broker.ActiveMQ
	if os.Getenv("ACTIVEMQ") == "6" {
		theirs = broker.ActiveMQ6
	}
	if os.Getenv("HOPWIRE_BASE") != "" {
		theirs, chosen = broker.Base, withoutTargets(chosen)
	}
	l.table(chosen, theirs, broker.Hopwire)
}

// brief is a minimal plan, only for checking that the measurements run.
var brief = plan{rounds: 1, measure: 5 * time.Millisecond, backlog: 500, shrink: 100, tested: true}

func TestEveryRowCanBeMeasured(t *testing.T) {
	t.Parallel()
	need.ActiveMQ(t)
	var out strings.Builder
	l := newLab(t, brief, &out, io.Discard)
	l.table(groups, broker.Hopwire, broker.Hopwire)
	for n := 1; n <= 22; n++ {
		if strings.Count(out.String(), fmt.Sprintf("\n| %d |", n)) != 1 {
			t.Fatalf("row %d is not there once:\n%s", n, &out)
		}
	}
	l.storedTable(nil, storedRows)
	for _, r := range storedRows {
		if !strings.Contains(out.String(), fmt.Sprintf("\n| %d |", r.number)) {
			t.Fatalf("row %d is not there:\n%s", r.number, &out)
		}
	}
}

func TestRowsAreChosenByNumberAndByGroup(t *testing.T) {
	chosen, err := choose("15,mixed,1")
	var got []int
	for _, g := range chosen {
		for _, r := range g.rows {
			got = append(got, r.number)
		}
	}
	if err != nil || fmt.Sprint(got) != "[1 15 21 22]" {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := choose("1,23"); err == nil {
		t.Error("there is a row 23")
	}
}

func TestABrokerThatFallsBehindAFixedRateIsNamed(t *testing.T) {
	var out strings.Builder
	rows := []row{{number: 14, trial: hop}, {number: 26, trial: trickling},
		{number: 7, trial: oneByOne}}
	newLab(t, brief, &out, io.Discard).printLate(rows, broker.Hopwire, map[side]samples{
		{hop, broker.Hopwire}:       {{ofOffered: 99}, {ofOffered: 101}},
		{trickling, broker.Hopwire}: {{ofOffered: 100}, {ofOffered: 80}},
		{oneByOne, broker.Hopwire}:  {{rate: 3}},
	})
	if got := out.String(); !strings.HasPrefix(got, "* Row 26: ") || strings.Count(got, "*") != 1 {
		t.Error(got)
	}
}

func TestMediansAreJudgedByTheirTargets(t *testing.T) {
	var out strings.Builder
	r := row{1, "a", nil, []line{{cpu, times(5), times(10)}, {rate, none, times(3)},
		{rss, most(30), most(15)}, {p50Hop, most(40), none}}}
	theirs := samples{{cpu: 10, rate: 30, rss: 120, p50Hop: 50},
		{cpu: 30, rate: 30, rss: 120, p50Hop: 50}}
	var ours samples
	for _, us := range []float64{90, 1, 4} {
		ours = append(ours, figures{cpu: us, rate: 120, rss: 30, p50Hop: -2})
	}
	newLab(t, brief, &out, io.Discard).printRow(r, theirs, ours)
	const want = `| 1 | a | CPU | 20.0 µs ±50 % | 4.00 µs ±1112 % | ×5.00 | ×5 met | ×10 **missed** |
|  |  | rate | 30.0 k/s ±0 % | 120 k/s ±0 % | ×4.00 |  | ×3 met |
|  |  | RSS | 120 MB ±0 % | 30.0 MB ±0 % | ×4.00 | ≤ 30 MB met | ≤ 15 MB **missed** |
|  |  | p50 added | 50.0 µs ±0 % | -2.00 µs ±0 % |  | ≤ 40 µs unclear |  |
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
