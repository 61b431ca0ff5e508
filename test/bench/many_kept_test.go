package bench

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// costOfManyKept prints the memory of a broker while it keeps more and more consumed messages, up
// to count, and what a search and a restart take then.
func (l *lab) costOfManyKept(count int) {
	const steps = 4
	l.columns("kept messages", "resident memory")
	o := l.options()
	o.Policy += keepingPolicy(broker.Hopwire)
	b := broker.Start(l.t, broker.Hopwire, o)
	stream := l.aim(windowed, b)
	stream.Dest = "queue://kept.many"
	stream.Size = 100
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Hour)
	defer cancel()
	kept := 0
	for range steps / 2 { // Pass sends its count twice
		must.OK(l.t, load.Pass(ctx, stream, count/steps, func() {
			kept += count / steps
			l.cells(fmt.Sprint(kept), plural.Bytes(load.Memory(b.PID())))
		}))
	}
	addRow := func(what string, began time.Time) {
		l.cells(fmt.Sprintf("%s of %v", what, time.Since(began).Round(10*time.Millisecond)),
			plural.Bytes(load.Memory(b.PID())))
	}
	began := time.Now()
	found := must.Get(l.hopwire(broker.Hopwire, "browse", "kept.many", "--consumed", "--count",
		"--selector=JMSPriority >= 0", "--broker", b.Name()).CombinedOutput())(l.t)
	if !strings.Contains(string(found), fmt.Sprintf(": %d consumed messages", kept)) {
		l.t.Errorf("want %d kept messages: %s", kept, found)
	}
	addRow("after a search", began)
	b.Kill9()
	began = time.Now()
	l.start(b)
	must.Get(load.Fill(ctx, stream, 1))(l.t)
	addRow("after a restart", began)
}

func TestMeasureManyKept(t *testing.T) {
	l := measuring(t)
	l.heading()
	l.costOfManyKept(l.backlog)
}

func TestTheCostOfManyKeptMessagesCanBeMeasured(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).costOfManyKept(brief.backlog)
	if rows := strings.Count(out.String(), "\n| "); rows != 6 {
		t.Errorf("rows = %d, want 6:\n%s", rows, &out)
	}
}
