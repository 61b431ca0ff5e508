package generate

import "math/rand/v2"

// tails adds watchers, some of which never read. Every guarantee must hold as it does without them.
// They have their own dice, so that the rest of a seed's script does not depend on them.
func (g *generator) tails() {
	if !g.Tails || g.Given != nil { // a user's script should show only the user's network
		return
	}
	r := dice{rand.New(rand.NewPCG(g.Seed, 79))}
	for range 1 + r.IntN(3) {
		g.at(r.within(g.Length/2), "tail %s %s as W%d%s", pick(r, g.brokers...),
			pick(r, ">,topic://>", ">", pick(r, g.targets...)), r.IntN(2), when(r.some(25), "stalled"))
	}
}
