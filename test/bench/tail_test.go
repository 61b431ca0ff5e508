package bench

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// probes are the loads whose latency is measured. They run together, each on its own queue.
var probes = []struct {
	title string
	load  load.Options
}{
	{"non-persistent, 1,000/s", steady},
	{"persistent, confirmed, 200/s", load.Options{Rate: 200, Persistent: true, Window: 100}},
}

var tailCases = []string{"quiet", "beside a backlog"}

// The deadlines of a backlog's phases, from its start. They grow with a MEASURE above a minute.
const (
	filledBy  = 80 * time.Second
	drainedBy = 100 * time.Second
	purgedBy  = 120 * time.Second
	// straggling is how long the probes wait for their last messages.
	straggling = 10 * time.Second
)

// tails holds one broker's results.
type tails struct {
	name  string
	cases [][]load.Tail // by case and probe
	notes []string
}

// probe measures the probes while work runs, and at least for the planned time.
func (l *lab) probe(r rival, into *tails, work func()) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection here would count as latency
	l.settle(r.pid)
	ctx, cancel := context.WithCancel(l.step())
	defer cancel()
	results, title := make([]load.Tail, len(probes)), tailCases[len(into.cases)]
	var took time.Duration
	run := func() {
		began := time.Now()
		work()
		<-time.After(l.measure - time.Since(began))
		took = time.Since(began)
		time.AfterFunc(straggling, cancel)
	}
	for i, p := range probes { // each runs around the one before
		o, inner := l.aim(r.load(p.load)), run
		o.Warm = l.measure / 60
		run = func() {
			var err error
			results[i], err = load.Probe(ctx, o, inner)
			share := 100 * float64(results[i].Received) / (o.Rate * took.Seconds())
			if err != nil && ctx.Err() == nil {
				l.t.Error(err)
			}
			if err != nil || share < 95 {
				into.note("%s, %s: it fell behind, and only the %.0f %% that arrived are counted",
					title, p.title, share)
			}
		}
	}
	run()
	into.cases = append(into.cases, results)
	fmt.Fprintf(l.log, "%s, %s: %+v\n", r.name, title, results)
}

func (t *tails) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// churn fills a queue with n persistent messages within the given time, drains half of them and
// purges the rest. A phase that misses its deadline is cut short. It returns what happened.
func (l *lab) churn(r purgeable, n int, filling time.Duration) string {
	const parts = 20 // the end of each is confirmed, so the size of an unfinished backlog is known
	o, began := l.aim(r.load(load.Options{Persistent: true})), time.Now()
	var report []string
	phase := func(name string, by time.Duration, do func(context.Context) error) {
		start := time.Now()
		by = time.Duration(float64(by) * max(1, l.measure.Minutes()))
		ctx, cancel := context.WithDeadline(l.t.Context(), began.Add(by))
		defer cancel()
		err, outcome := do(ctx), "took"
		if err != nil {
			outcome = "**did not finish** in"
			if ctx.Err() == nil {
				l.t.Errorf("%s, %s: %v", r.name, name, err)
			}
		}
		report = append(report, fmt.Sprintf("%s %s %.1f s", name, outcome, time.Since(start).Seconds()))
	}
	filled := 0
	phase("the fill", filledBy, func(ctx context.Context) error {
		paced := o
		paced.Rate, paced.Burst = float64(n)/filling.Seconds(), 50
		for ; filled < n; filled += max(1, n/parts) {
			if _, err := load.Fill(ctx, paced, max(1, n/parts)); err != nil {
				return err
			}
		}
		return nil
	})
	phase("the drain", drainedBy, func(ctx context.Context) error {
		_, _, err := load.Drain(ctx, o, filled/2)
		return err
	})
	phase("the purge", purgedBy, func(ctx context.Context) error {
		return r.purge(ctx, strings.TrimPrefix(o.Dest, "queue://"))
	})
	return "with " + thousands(filled) + " messages, " + strings.Join(report, ", ")
}

// warmForTail runs every path of the measurement at full speed, because at the rates of the probes
// a JVM would need many minutes to compile them.
func (l *lab) warmForTail(r purgeable) {
	report := l.churn(r, min(l.backlog, 30_000), time.Millisecond)
	fmt.Fprintf(l.log, "%s, warm-up %s\n", r.name, report)
	l.unread(min(l.measure, 625*time.Millisecond), func() {
		l.warmUp(r.jvm, func() figures {
			return watchJIT([]int{r.pid}, func() figures {
				l.run(r.load(lockstep))
				l.run(r.load(windowed))
				return l.run(r.load(shallow))
			})
		})
	})
}

// tailsOf measures both cases on one broker.
func (l *lab) tailsOf(r purgeable) tails {
	t := tails{name: r.name, notes: []string{r.terms}}
	l.warmForTail(r)
	quiet := watchJIT([]int{r.pid}, func() figures {
		l.probe(r.rival, &t, func() {})
		return figures{}
	})
	if r.jvm {
		t.note("%.0f %% of its CPU went to compilation in the quiet case", quiet[jit])
	}
	l.probe(r.rival, &t, func() { t.note("%s", l.churn(r, l.backlog, l.measure*2/3)) })
	return t
}

// tailTable measures the named brokers one after the other, each alone on the machine.
func (l *lab) tailTable(keys []string) {
	l.rounds = 1
	l.heading()
	var all []tails
	for _, key := range keys {
		l.t.Run(key, func(t *testing.T) {
			own := newLab(t, l.plan, l.out, l.log)
			if r, installed := own.startPurgeable(key); installed {
				all = append(all, own.tailsOf(r))
			}
		})
	}
	l.columns("case", "messages", "broker", "p50", "p99", "p99.9", "maximum", "sent late, p99.9")
	show := func(d time.Duration) string { return digits(millis(d)) + " ms" }
	for i, title := range tailCases {
		for j, p := range probes {
			for _, t := range all {
				f := t.cases[i][j]
				l.cells(title, p.title, t.name, show(f.P50), show(f.P99), show(f.P999), show(f.Max),
					show(f.Late))
			}
		}
	}
	fmt.Fprintf(l.out, "\nTimes are from the scheduled send to receipt. The last column "+
		"is from the scheduled send to the real one, so it shows the machine's own delays. Beside a "+
		"backlog, another queue is offered %s persistent messages within %v; then half of them are "+
		"drained at full speed and the rest is purged. That case lasts longer than %v if the broker "+
		"needs it.\n\n", thousands(l.backlog), (l.measure * 2 / 3).Round(time.Millisecond), l.measure)
	for _, t := range all {
		fmt.Fprintf(l.out, "* %s: %s.\n", t.name, strings.Join(t.notes, "; "))
	}
}

func TestMeasureTail(t *testing.T) {
	l := measuring(t)
	chosen, err := choosePeers(*peersFlag)
	must.OK(l.t, err)
	keys := []string{broker.Hopwire.String()}
	if os.Getenv("HOPWIRE_BASE") != "" {
		keys = append(keys, broker.Base.String())
	}
	for _, key := range []string{broker.ActiveMQ.String(), "artemis", "rabbitmq"} {
		if slices.Contains(chosen, key) {
			keys = append(keys, key)
		}
	}
	l.tailTable(keys)
}

func TestTailLatencyCanBeMeasured(t *testing.T) { // not parallel: it turns off garbage collection
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).tailTable([]string{broker.Hopwire.String()})
	if strings.Count(out.String(), " | Hopwire | ") != 4 ||
		!strings.Contains(out.String(), "with 500 messages, the fill took") {
		t.Errorf("not four rows and a whole backlog:\n%s", &out)
	}
}
