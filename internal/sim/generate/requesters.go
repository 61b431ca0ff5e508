package generate

import (
	"math/rand/v2"
	"strings"
)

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
	// Requests on several brokers would have no order, and without roamingClients a resend could be
	// doubled. The replies come from the final settle.
	g.at(0, "request %s ASK as M n=0", strings.Join(order, ","))
	for range d.IntN(4) {
		g.at(d.within(g.Length), "move M noticed=%v", d.millis(0, 20, 3000))
	}
}
