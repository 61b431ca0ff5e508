package bench

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

// roundsPerProcess is how long a pair of brokers is used. Two processes may differ by some percent
// for all their lives, which more rounds on the same two would not even out.
const roundsPerProcess = 4

// renewedPairs returns the brokers for compareCPU, and a function that discards the last pair.
// configure makes the two differ.
func (l *lab) renewedPairs(configure func(o *broker.Options, isSecond bool),
) (next func(round int) [2]*broker.Broker, discardPair func()) {
	var pair [2]*broker.Broker
	discardPair = func() {
		for _, b := range pair {
			if b != nil {
				discard(b)
			}
		}
	}
	next = func(round int) [2]*broker.Broker {
		if round%roundsPerProcess != 0 {
			return pair
		}
		discardPair()
		for i := range pair {
			o := l.options()
			configure(&o, i == 1)
			pair[i] = broker.New(l.t, broker.Hopwire, o)
			l.start(pair[i])
		}
		return pair
	}
	return next, discardPair
}

// Each message has a traceparent, and one in 100 is sampled. The difference is smaller than the
// noise of one run, so this needs many short rounds.
func TestMeasureSpans(t *testing.T) {
	l := measuring(t)
	l.heading()
	l.columns("case", "without OTEL_* variables", "with a collector")
	var received atomic.Int64
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		received.Add(n)
	}))
	defer collector.Close()
	renewed, discardPair := l.renewedPairs(func(o *broker.Options, isSecond bool) {
		if isSecond {
			o.Env = []string{"OTEL_EXPORTER_OTLP_ENDPOINT=" + collector.URL}
		}
	})
	l.compareCPU("CPU per non-persistent message", load.Options{InFlight: 5000, Traced: 100}, renewed)
	l.compareCPU("CPU per persistent message",
		load.Options{InFlight: 5000, Persistent: true, Window: 100, Traced: 100}, renewed)
	discardPair()
	if received.Load() == 0 {
		t.Error("the collector got no span")
	}
}

// compareCPU runs a load on two brokers in turn, and prints a row with the CPU time of both. next
// returns the brokers for a round.
func (l *lab) compareCPU(title string, o load.Options, next func(round int) [2]*broker.Broker) {
	l.compareRuns(title, next, func(b *broker.Broker) figures { return l.run(o, b) })
}

// compareRuns is compareCPU for any way to run a load.
func (l *lab) compareRuns(title string, next func(round int) [2]*broker.Broker,
	run func(*broker.Broker) figures) {
	var without, with samples
	var changes []float64
	for round := range l.rounds {
		pair := next(round)
		var f [2]figures
		for _, i := range []int{round % 2, 1 - round%2} {
			f[i] = run(pair[i])
		}
		without, with = append(without, f[0]), append(with, f[1])
		changes = append(changes, math.Log(f[1][cpu]/f[0][cpu]))
	}
	mean, margin := meanOf(changes) // of the logarithms
	change := 100 * math.Expm1(mean)
	margin *= 100 + change
	l.cells(title, cpu.show(without.median(cpu)),
		fmt.Sprintf("%s (mean of the pairs %+.1f ± %.1f %%)", cpu.show(with.median(cpu)), change, margin))
}

// meanOf returns a mean, and twice its standard error.
func meanOf(values []float64) (mean, margin float64) {
	n, squares := float64(len(values)), 0.0
	for _, v := range values {
		mean += v / n
	}
	for _, v := range values {
		squares += (v - mean) * (v - mean)
	}
	return mean, 2 * math.Sqrt(squares/(n-1)/n)
}
