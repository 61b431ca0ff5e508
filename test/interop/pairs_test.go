package interop

import (
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

// eachKind runs a test with every kind of broker.
func eachKind(t *testing.T, play func(t *testing.T, k broker.Kind)) {
	t.Helper()
	for _, k := range []broker.Kind{broker.ActiveMQ, broker.Hopwire, broker.ActiveMQ6} {
		t.Run(k.String(), func(t *testing.T) { play(t, k) })
	}
}

// mostKinds is like eachKind, but includes ActiveMQ 6 only in soak runs.
func mostKinds(t *testing.T, play func(t *testing.T, k broker.Kind)) {
	t.Helper()
	eachKind(t, func(t *testing.T, k broker.Kind) {
		if k == broker.ActiveMQ6 {
			need.Soak(t)
		}
		play(t, k)
	})
}

// oneBroker marks a scenario that has one broker, and runs no command of Hopwire. On ActiveMQ it
// only checks the expected result.
func oneBroker(play func(t *testing.T, k broker.Kind)) func(t *testing.T, k broker.Kind) {
	return func(t *testing.T, k broker.Kind) {
		if k.Real() {
			need.Reference(t)
		}
		need.NoRepeat(t)
		play(t, k)
	}
}

// pair holds the kinds of the two brokers in a scenario. Broker a forwards to b.
type pair struct{ a, b broker.Kind }

func (p pair) String() string { return p.a.String() + " to " + p.b.String() }

// newer reports whether either broker is ActiveMQ 6.
func (p pair) newer() bool { return p.a == broker.ActiveMQ6 || p.b == broker.ActiveMQ6 }

// compat returns the --compat level that gives Hopwire its peer's defaults: 6 for ActiveMQ 6,
// otherwise 0.
func (p pair) compat() int {
	if p.newer() {
		return 6
	}
	return 0
}

// pairs are the broker combinations for every network scenario. The pair of two ActiveMQ brokers
// validates the scenario and the harness. It involves no Hopwire code, so only soak runs include
// it.
var pairs = []pair{
	{broker.ActiveMQ, broker.ActiveMQ},
	{broker.Hopwire, broker.Hopwire},
	{broker.ActiveMQ, broker.Hopwire},
	{broker.Hopwire, broker.ActiveMQ},
	{broker.ActiveMQ6, broker.Hopwire},
	{broker.Hopwire, broker.ActiveMQ6},
}

// eachPair runs a scenario with every pair.
func eachPair(t *testing.T, play func(t *testing.T, p pair)) {
	t.Helper()
	pairSubtests(t, func(t *testing.T, p pair) {
		need.NoRepeat(t)
		play(t, p)
	})
}

// pairSubtests is like eachPair, for a caller that leaves further cases to soak runs.
func pairSubtests(t *testing.T, play func(t *testing.T, p pair)) {
	t.Helper()
	for _, p := range pairs {
		t.Run(p.String(), func(t *testing.T) {
			if p.a.Real() && p.b.Real() {
				need.Soak(t)
			}
			play(t, p)
		})
	}
}

// mostPairs is like eachPair, but includes ActiveMQ 6 only in soak runs.
func mostPairs(t *testing.T, play func(t *testing.T, p pair)) {
	t.Helper()
	pairSubtests(t, func(t *testing.T, p pair) {
		if p.newer() {
			need.Soak(t)
		}
		need.NoRepeat(t)
		play(t, p)
	})
}
