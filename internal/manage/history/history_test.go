package history

import (
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/need"
)

func TestTheMorningShowsWhatHappenedAtThree(t *testing.T) {
	r := newRig(t, "", noon)
	orders := r.add(queue("orders"))
	flow := func() {
		orders.Consumers, orders.Messages, orders.Oldest = 2, 0, 0
		orders.Enqueued += 20
		orders.Dequeued = orders.Enqueued
	}
	r.run(15*time.Hour, flow)
	r.run(10*time.Minute-period, func() {
		orders.Consumers = 0
		orders.Enqueued, orders.Messages = orders.Enqueued+20, orders.Messages+20
		orders.Oldest += period
	})
	r.run(10*time.Hour, flow)

	h := r.ask(Query{Destination: queue("orders")})
	three := noon.Add(15 * time.Hour).UnixMilli()
	i := slices.IndexFunc(h.Samples, func(s operate.Sample) bool { return s.TimeMs == three+300_000 })
	want := operate.Sample{TimeMs: three + 300_000, Messages: 5980, OldestMs: 598_000, InPerSecond: 10}
	if len(h.Samples) != 289 || h.StepMs != 300_000 || i < 0 || h.Samples[i] != want {
		t.Fatalf("%d samples of %d ms; at 03:05: %+v", len(h.Samples), h.StepMs, h.Samples[max(i, 0)])
	}
	if got := incidents(h); got != "15h0m2s lastConsumerGone queue://orders x1,"+
		" 15h10m0s consumerBack queue://orders x1" {
		t.Error(got)
	}
	peaks := r.ask(Query{}).DestinationPeaks
	if len(peaks) != 1 || peaks[0] != (operate.Peak{Name: "queue://orders", Messages: 5980,
		TimeMs: want.TimeMs}) {
		t.Errorf("peaks: %+v", peaks)
	}
	for _, c := range []struct {
		since         time.Duration
		most, samples int
		step          time.Duration
	}{{5 * time.Minute, 0, 151, period}, {time.Hour, 0, 121, 30 * time.Second},
		{time.Hour, 25, 13, 5 * time.Minute}, {6 * time.Hour, 25, 25, 15 * time.Minute}} {
		h := r.ask(Query{Destination: queue("orders"), RangeMs: c.since.Milliseconds(),
			MaxSamples: c.most})
		if len(h.Samples) != c.samples || h.StepMs != c.step.Milliseconds() || len(h.Incidents) > 0 ||
			slices.ContainsFunc(h.Samples, func(s operate.Sample) bool {
				return s != operate.Sample{TimeMs: s.TimeMs, Consumers: 2, InPerSecond: 10, OutPerSecond: 10}
			}) {
			t.Errorf("%+v: %d samples: %+v", c, len(h.Samples), h)
		}
	}

	r.readings = nil
	r.step(period)
	r.step(25 * time.Hour)
	if h := r.ask(Query{}); r.table.count[ofDestination] > 0 || len(h.Samples) != 1 ||
		len(h.Incidents) > 0 {
		t.Errorf("after a day there is still %+v", h)
	}
}

func TestACounterThatIsResetMakesNoSpike(t *testing.T) {
	r := newRig(t, "", noon)
	q := r.add(queue("q"))
	for _, q.Enqueued = range []int64{1000, 1010, 2, 12} {
		r.step(period)
	}
	var rates []float64
	for _, s := range r.ask(Query{Destination: q.Name}).Samples {
		rates = append(rates, s.InPerSecond)
	}
	if !slices.Equal(rates, []float64{500, 5, 0, 5}) {
		t.Error(rates)
	}
}

func TestBridgesToOnePeerAreAddedUp(t *testing.T) {
	r := newRig(t, "", noon)
	r.figures.Bridges = []Bridge{{Name: "b", Forwarded: 4}, {Name: "b", Forwarded: 6, Received: 2}}
	r.step(period)
	r.figures.Bridges[0] = Bridge{Name: "b", Forwarded: 4, Down: true, Backlog: 7, Lag: time.Second}
	r.step(period)
	ms := r.now.UnixMilli()
	want := []operate.Sample{{TimeMs: ms - 2000, ForwardedPerSecond: 5, InPerSecond: 1},
		{TimeMs: ms, Messages: 7, OldestMs: 1000, Down: true}}
	if got := r.ask(Query{Bridge: "b"}).Samples; !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
}

func TestAmongTooManyQueuesTheFullestAndTheWatchedHaveAHistory(t *testing.T) {
	r := newRig(t, "", noon)
	for i := range 100_000 {
		x := r.add(queue(fmt.Sprint("q", i)))
		x.Consumers, x.Messages = 1, int64(1+i%3)
	}
	r.step(period)
	r.step(period)
	if n := len(r.sampler.round.dropped); n > 0 {
		t.Errorf("%d series were replaced although nothing has changed", n)
	}
	r.readings[99_000].Messages = 50
	r.step(period)
	if h := r.ask(Query{Destination: queue("q99000")}); !h.Partial || len(h.Samples) != 1 ||
		last(h).Messages != 50 {
		t.Errorf("the fullest queue: %+v", h)
	}
	if h := r.ask(Query{Destination: queue("q0")}); !h.Partial || len(h.Samples) > 0 {
		t.Errorf("a queue that was not sampled: %+v", h)
	}
	r.Watch(Query{Destination: queue("q0"), Now: r.now})
	r.step(period)
	r.step(period)
	if h := r.ask(Query{Destination: queue("q0")}); len(h.Samples) != 2 || last(h).Messages != 1 {
		t.Errorf("a watched queue: %+v", h)
	}
	if s := last(r.ask(Query{})); s.Messages != 199_999+49 || s.Consumers != 100_000 ||
		r.table.count[ofDestination] != maxSeries[ofDestination] {
		t.Errorf("%d series, and in all %+v", r.table.count[ofDestination], s)
	}
}

func TestTemporaryAndAdvisoryDestinationsAreSampledOnlyOnRequest(t *testing.T) {
	for _, name := range []message.Destination{{Kind: message.TempQueue, Name: "ID:1"},
		{Kind: message.Topic, Name: message.AdvisoryPrefix + "Queue"}} {
		r := newRig(t, "", noon)
		x := r.add(name)
		x.Consumers = 1
		r.step(period)
		x.Consumers = 0
		r.step(period)
		if h := r.ask(Query{Destination: name}); len(h.Samples)+len(h.Incidents) > 0 || !h.Partial ||
			r.ask(Query{Destination: queue("idle")}).Partial {
			t.Errorf("%v: %+v", name, h)
		}
		r.Watch(Query{Destination: name, Now: r.now})
		x.Enqueued = 6
		r.step(period)
		if h := r.ask(Query{Destination: name}); len(h.Samples) != 1 || last(h).InPerSecond != 3 {
			t.Errorf("%v, watched: %+v", name, h)
		}
	}
}

func TestLongNamesAreKeptShortAndApart(t *testing.T) {
	r, long := newRig(t, "", noon), strings.Repeat("é", 30_000)
	r.add(queue(long + "a")).Messages = 1
	r.add(queue(long + "b")).Messages = 2
	r.step(period)
	r.note(operate.ProducersBlocked, queue(long+"b").String())
	h := r.ask(Query{Destination: queue(long + "b")})
	if last(h).Messages != 2 || len(h.Incidents) != 1 ||
		len(h.Incidents[0].Destination) > maxTextBytes ||
		len(r.ask(Query{Destination: queue(long + "a")}).Incidents) > 0 {
		t.Errorf("%+v, %d incidents", h.Samples, len(h.Incidents))
	}
}

func TestAFloodOfIncidentsSparesTheOthers(t *testing.T) {
	r := newRig(t, "", noon)
	r.note(operate.OperatorAction, "queue://purged")
	r.note(operate.DeadLettered, "queue://orders")
	for range 1000 {
		r.now = r.now.Add(61 * time.Second)
		r.note(operate.DeadLettered, "queue://polled")
		r.note(operate.DeadLettered, "queue://polled")
	}
	r.now = r.now.Add(61 * time.Second)
	for i := range 10_000 {
		r.note(operate.DeadLettered, fmt.Sprint("queue://", i))
	}
	h := r.ask(Query{})
	rest := h.Incidents[len(h.Incidents)-1]
	if got := incidents(h); len(h.Incidents) != maxOfKind+1 || rest.Count != 10_000-maxBurst ||
		!strings.HasPrefix(got, "0s deadLettered queue://orders x1, 0s operatorAction") ||
		!strings.Contains(got, "queue://polled x2") {
		t.Errorf("%d incidents: %s", len(h.Incidents), got)
	}
}

func TestTheLastIncidentOfABridgeIsItsState(t *testing.T) {
	states := []operate.IncidentKind{operate.BridgeUp, operate.BridgeDown}
	for _, pause := range []time.Duration{0, 10 * time.Second} {
		path := filepath.Join(t.TempDir(), FileName)
		r := newRig(t, path, noon)
		for i := range 3 * maxBurst {
			r.Note(operate.Incident{Kind: states[i%2], Bridge: "b", TimeMs: r.now.UnixMilli()})
			r.step(pause)
			all, counted := r.ask(Query{}).Incidents, int64(0)
			for _, x := range all {
				counted += x.Count
			}
			if x := all[len(all)-1]; x.Kind != states[i%2] || x.Count != 1 || len(all) > 4 ||
				counted != int64(i+1) {
				t.Fatalf("after %d changes every %v: %s", i+1, pause, incidents(r.ask(Query{})))
			}
		}
		r.stop(r.now)
		got, want := incidents(newRig(t, path, r.now).ask(Query{})), incidents(r.ask(Query{}))
		if got != want {
			t.Errorf("after a restart: %s, want %s", got, want)
		}
	}
}

func TestAnIncidentDoesNotRepeatOneOfAnEarlierRun(t *testing.T) {
	path, now := filepath.Join(t.TempDir(), FileName), noon
	for range 2 {
		r := newRig(t, path, now)
		r.step(period)
		r.note(operate.ProducersBlocked, "queue://q")
		r.note(operate.BrokerStopped, "")
		r.stop(r.now)
		now = r.now.Add(time.Second)
	}
	if got := incidents(newRig(t, path, now).ask(Query{})); got != "2s producersBlocked queue://q x1,"+
		" 2s brokerStopped x1, 5s producersBlocked queue://q x1, 5s brokerStopped x1" {
		t.Error(got)
	}
}

func TestThePastKeepsItsDistanceWhenTheClockGoesBack(t *testing.T) {
	r := newRig(t, "", noon)
	q := r.add(queue("q"))
	r.note(operate.OperatorAction, "")
	r.run(time.Minute, func() { q.Messages++ })
	r.now = r.now.Add(-time.Hour)
	r.run(time.Minute, func() { q.Messages++ })
	h := r.ask(Query{Destination: q.Name})
	for i, s := range h.Samples {
		if s.Messages != int64(i+1) || s.TimeMs != r.now.UnixMilli()-int64(59-i)*2000 {
			t.Fatalf("sample %d is %+v", i, s)
		}
	}
	if got := incidents(h); len(h.Samples) != 60 ||
		got != "-1h0m0s operatorAction x1, -58m58s clockJumped x1" {
		t.Errorf("%d samples, and %s", len(h.Samples), got)
	}
}

func TestAClockThatGoesForwardLeavesAGapAndTrueRates(t *testing.T) {
	r := newRig(t, "", noon)
	q := r.add(queue("q"))
	r.run(time.Minute, func() { q.Enqueued += 2 })
	r.now = r.now.Add(30 * time.Minute)
	r.run(time.Minute, func() { q.Enqueued += 2 })
	h := r.ask(Query{Destination: q.Name})
	if len(h.Samples) != 6 || incidents(h) != "31m2s clockJumped x1" ||
		slices.ContainsFunc(h.Samples, func(s operate.Sample) bool { return s.InPerSecond != 1 }) {
		t.Errorf("%+v", h)
	}
}

func heapBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestADayOfAnIdleBrokerTakesLittleMemory(t *testing.T) {
	need.Long(t)
	before := heapBytes()
	r := newRig(t, "", noon)
	r.add(queue("listening")).Consumers = 1
	for i := range 24 * 3600 / 10 {
		r.step(10*time.Second + time.Duration(i%7)*time.Millisecond)
	}
	if grown := heapBytes() - before; grown > 200_000 {
		t.Errorf("the heap has grown by %d bytes", grown)
	}
	runtime.KeepAlive(r)
}

// fill gives every series that there can be a different value in each slot, and fills the timeline.
func (r *rig) fill(queues int) {
	long := strings.Repeat("x", maxTextBytes-10)
	for i := range queues {
		r.add(queue(fmt.Sprint(long, i)))
	}
	for i := range maxSeries[ofBridge] {
		r.figures.Bridges = append(r.figures.Bridges, Bridge{Name: fmt.Sprint(long, i)})
	}
	var n int64
	for _, res := range slices.Backward(resolutions[:]) {
		for range res.slots + 2 {
			n++
			for i := range r.readings {
				x := &r.readings[i]
				x.Messages, x.InFlight, x.Oldest, x.Consumers = 1000+n, n, time.Minute, 1
				x.Enqueued, x.Dequeued, x.Forwarded = n, n, n
			}
			for i := range r.figures.Bridges {
				b := &r.figures.Bridges[i]
				b.Backlog, b.Lag, b.Forwarded, b.Received = n, time.Minute, n, n
			}
			for kind := range 16 {
				r.Note(operate.Incident{Kind: operate.IncidentKind(fmt.Sprint("kind", kind)),
					TimeMs: r.now.UnixMilli(), Destination: fmt.Sprint(long, n), Text: fmt.Sprint(long, n),
					By: fmt.Sprint(long, n)})
			}
			r.step(time.Duration(res.stepMs) * time.Millisecond)
		}
	}
}

// The figures are those of docs/reference/history-rules.md.
func TestAFullHistoryStaysWithinItsBounds(t *testing.T) {
	need.Long(t)
	need.Slow(t)
	before := heapBytes()
	r := newRig(t, "", noon)
	r.fill(maxSeries[ofDestination] + 100)
	grown := heapBytes() - before
	var size countingWriter
	if err := r.snapshot(&size); err != nil {
		t.Fatal(err)
	}
	t.Logf("memory %d, snapshot %d", grown, size)
	if grown > 30e6 || grown < 20e6 || 2*size+maxAppendedBytes > 60e6 {
		t.Errorf("%d bytes of memory, and a snapshot of %d", grown, size)
	}
}

type countingWriter int64

func (w *countingWriter) Write(p []byte) (int, error) {
	*w += countingWriter(len(p))
	return len(p), nil
}

func TestAnOutageHasItsFirstAndItsLatestCause(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	r := newRig(t, path, noon)
	long := strings.Repeat("x", maxTextBytes+1)
	for _, x := range [][2]string{{"a", "refused"}, {"b", "refused"}, {"c", long}} {
		r.Note(operate.Incident{Kind: operate.BridgeDown, Bridge: x[0], Text: x[1],
			TimeMs: r.now.UnixMilli()})
	}
	want := func(r *rig, texts ...string) {
		t.Helper()
		var got []string
		for _, x := range r.ask(Query{}).Incidents {
			got = append(got, x.Text)
		}
		if !slices.Equal(got, texts) {
			t.Errorf("the texts are %q, want %q", got, texts)
		}
	}
	r.step(period)
	r.NoteLaterCause("a", "refused", "no route")
	r.NoteLaterCause("a", "refused", "wrong password")
	r.NoteLaterCause("b", "refused", "no route")
	r.NoteLaterCause("b", "refused", "refused")
	r.NoteLaterCause("c", long, "no route")
	r.step(period)
	texts := []string{"refused; latest: wrong password", "refused",
		long[:maxTextBytes/2] + "...; latest: no route"}
	want(r, texts...)
	r.stop(r.now)
	want(newRig(t, path, r.now), texts...)
}
