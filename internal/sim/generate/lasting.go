package generate

import (
	"slices"
	"time"
)

// withLastingFaults changes a plan to one in which a broker or a link fails for good.
func (p *Plan) withLastingFaults() {
	p.Lasting = true
	p.Relapses = true
	p.Brokers = max(p.Brokers, 3+int(p.Seed/2%2)) // so that a network is left
	if p.Seed%4 != 0 {
		p.Features |= Routed
	}
}

// lastingFaults generates one or two faults that do not heal, while messages are in transit.
func (g *generator) lastingFaults() {
	if !g.Lasting {
		return
	}
	for range pick(g.dice, 1, 1, 2) {
		at := pick(g.dice, g.steps...).at + g.within(g.millis(5, 20, 150))
		noticed := pick(g.dice, g.Noticed, 30*time.Second)
		pair, side := pick(g.dice, g.pairs...), g.IntN(2)
		a, b := pair[side], pair[1-side]
		switch {
		case g.some(40) && !slices.Contains(g.groups, a):
			g.at(at, "crash %s forever%s", a, when(g.some(50), "noticed=%v", noticed))
		case g.some(50):
			g.at(at, "cut %s-%s forever noticed=%v", a, b, noticed)
		default:
			g.at(at, "mute %s->%s forever noticed=%v", a, b, noticed)
		}
	}
}
