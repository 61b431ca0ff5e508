package check

import (
	"math/rand/v2"
	"slices"
	"testing"

	"hopwire/internal/bridge/options"
	"hopwire/internal/sim"
)

// anyPathDraws is the rule of drawsFrom, applied to each path that continues a beginning.
func anyPathDraws(all, path directions, at, consumer *sim.Node, mayEnter func(*sim.Node) bool,
	mayGoBack bool) bool {
	last := at
	if len(path) > 0 {
		last = path[len(path)-1].to
	}
	if last == consumer {
		isRoute := true
		for i, x := range slices.Backward(path) {
			isRoute = isRoute && x.Routes()
			if !isRoute && !isWithin(len(path)-i, x.ConsumerTTL) {
				return false
			}
		}
		return mayGoBack || len(path) == 1 || !path[0].Routes()
	}
	return slices.ContainsFunc(all, func(x direction) bool {
		isLoop := x.to == at || slices.ContainsFunc(path, func(y direction) bool { return y.to == x.to })
		return x.from == last && !isLoop && mayEnter(x.to) &&
			anyPathDraws(all, append(slices.Clip(path), x), at, consumer, mayEnter, mayGoBack)
	})
}

var routed = &options.Options{Routed: true, ConsumerTTL: 1, MessageTTL: 1}

func newNodes(count int) (nodes []*sim.Node) {
	for range count {
		nodes = append(nodes, &sim.Node{})
	}
	return nodes
}

func TestDemandIsJudgedAsIfEachPathWereTried(t *testing.T) {
	kinds := []*options.Options{routed, {ConsumerTTL: 1}, {ConsumerTTL: 2}, {ConsumerTTL: 3}}
	verdicts := map[bool]int{}
	for seed := range uint64(20_000) {
		r, nodes := rand.New(rand.NewPCG(seed, 0)), newNodes(6)
		var all directions
		for range 4 + r.IntN(12) {
			pair := r.Perm(len(nodes))
			all = append(all,
				direction{from: nodes[pair[0]], to: nodes[pair[1]], Options: kinds[r.IntN(len(kinds))]})
		}
		closed, mayGoBack := nodes[r.IntN(len(nodes))], r.IntN(2) == 0
		mayEnter := func(n *sim.Node) bool { return n != closed }
		got := all.drawsFrom(nodes[0], nodes[1], mayEnter, mayGoBack)
		if got != anyPathDraws(all, nil, nodes[0], nodes[1], mayEnter, mayGoBack) {
			t.Fatalf("seed %d: drawsFrom = %t", seed, got)
		}
		verdicts[got]++
	}
	if min(verdicts[true], verdicts[false]) < 1000 {
		t.Errorf("the verdicts are %v", verdicts)
	}
}

// The consumer is on broker 0 of a ring, and the message on broker 2 may not go back to broker 1.
func TestSuppressionHidesOnlyThePathsOfBrokersThatRouteThroughTheMessage(t *testing.T) {
	for _, c := range []struct {
		brokers           int
		suppresses, draws bool
	}{
		{brokers: 5, suppresses: true, draws: true},  // broker 3 prefers broker 4
		{brokers: 6, suppresses: true, draws: false}, // broker 3 may keep either route
		{brokers: 7, suppresses: true, draws: false}, // broker 3 prefers broker 2
		{brokers: 7, suppresses: false, draws: true},
	} {
		nodes := newNodes(c.brokers)
		o := &options.Options{ConsumerTTL: 10, SuppressDuplicateQueueSubscriptions: c.suppresses}
		var ring directions
		for i, n := range nodes {
			next := nodes[(i+1)%len(nodes)]
			ring = append(ring, direction{from: n, to: next, Options: o},
				direction{from: next, to: n, Options: o})
		}
		consumer, at := nodes[0], nodes[2]
		mayEnter := func(n *sim.Node) bool { return n != nodes[1] }
		got := ring.withoutSuppressed(at, consumer).drawsFrom(at, consumer, mayEnter, false)
		if got != c.draws {
			t.Errorf("%+v: drawsFrom = %t", c, got)
		}
	}
}

// This mesh has more than 10^30 paths.
func TestADenseMeshThatReachesNoConsumerIsJudged(t *testing.T) {
	nodes := newNodes(32)
	var all directions
	for _, from := range nodes {
		for _, to := range nodes {
			if from != to {
				all = append(all, direction{from: from, to: to, Options: routed})
			}
		}
	}
	mayEnter := func(*sim.Node) bool { return true }
	outside := &sim.Node{}
	if all.drawsFrom(nodes[0], outside, mayEnter, true) ||
		all.drawsFrom(outside, nodes[0], mayEnter, true) {
		t.Error("demand passes between the mesh and a broker outside it")
	}
}
