package generate

import (
	"strings"
	"time"

	"hopwire/internal/sim"
)

// withRelays changes a plan to one with relays, whose brokers crash.
func (p *Plan) withRelays() {
	p.Relays = true
	p.Relapses = true
	p.Features |= Transactions | Crashes
}

// relays generates applications whose transactions receive and send, and a producer for them.
func (g *generator) relays() {
	if !g.Relays {
		return
	}
	for i := range 1 + g.IntN(2) {
		broker := g.anyBroker()
		from := pick(g.dice, "IN", "IN", g.queues[0])
		var ends []string
		for range 1 + g.IntN(8) {
			ends = append(ends, string(pick(g.dice, sim.Endings...)))
		}
		g.at(g.within(g.Length/4),
			"relay %s %s %s as T%d n=%d body=%d batch=%d prefetch=%d work=%v ends=(%s)%s",
			pick(g.dice, broker, broker, broker+","+g.anyBroker()), from,
			pick(g.dice, "OUT", "OUT,LOG"), i, 1+g.IntN(2), pick(g.dice, 0, 200, 3000), 1+g.IntN(4),
			pick(g.dice, 1, 5, 1000), g.millis(0, 5, 50), strings.Join(ends, ","),
			when(g.some(50), "failover"))
		for range 3 {
			at := g.within(g.Length)
			g.at(at, "send %s %s n=%d", pick(g.dice, broker, g.anyBroker()), from, 1+g.IntN(5))
			if g.some(30) { // about when the relay commits
				at += g.within(g.millis(20, 150))
				g.brokerFault(pick(g.dice, Crashes, Crashes, Stops), broker, at, at+g.within(time.Second))
			}
		}
	}
	if g.some(70) {
		g.consumer("O", "OUT")
	}
}
