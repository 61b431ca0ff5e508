package generate

import (
	"math/rand/v2"
	"strings"
)

// requests is how many requests a requester spreads over a run.
const requests = 10

// requesters adds a requester that fails over between the brokers, when they fail and in between.
// It has its own dice, so that the rest of a seed's script does not depend on it.
func (g *generator) requesters() {
	if !g.has(Requests) || len(g.brokers) < 2 {
		return
	}
	d := dice{rand.New(rand.NewPCG(g.Seed, 79))}
	var order []string
	for _, i := range d.Perm(len(g.brokers)) {
		order = append(order, g.brokers[i])
	}
	g.at(0, "request %s ASK as M n=%d every=%v", strings.Join(order, ","), requests,
		g.Length/requests)
	for range d.IntN(4) {
		g.at(d.within(g.Length), "move M noticed=%v", d.millis(0, 20, 3000))
	}
}
