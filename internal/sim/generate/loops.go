package generate

import (
	"fmt"
	"slices"
	"time"
)

// loopTopic has subscribers on many brokers. settle publishes to it on every broker.
const loopTopic = "topic://LOOP.1"

// withLoops changes a plan to a network of Hopwire brokers such as one that was written for
// ActiveMQ: a loop with branches, whose connectors have TTLs that just suffice.
func (p *Plan) withLoops() {
	p.Loops = true
	p.Features &^= Routed | ActiveMQ | Static | ParallelLinks | VirtualDemand
	p.Brokers = 4 + int(p.Seed%4)
}

// loopShape links the first brokers as a ring. Each other broker is a branch on an earlier broker,
// or a spoke of two.
func (g *generator) loopShape() {
	ring := min(pick(g.dice, 3, 3, 4, 5), g.Brokers-1)
	for i, name := range g.brokers {
		if i < ring {
			g.pairs = append(g.pairs, [2]string{name, g.brokers[(i+1)%ring]})
			continue
		}
		first, second := pick(g.dice, g.brokers[:i]...), pick(g.dice, g.brokers[:ring]...)
		g.pairs = append(g.pairs, [2]string{first, name})
		if second != first && g.some(30) {
			g.pairs = append(g.pairs, [2]string{second, name})
		}
	}
}

// diameter returns the longest of the shortest paths between two brokers.
func (g *generator) diameter() (hops int) {
	for _, start := range g.brokers {
		reached := []string{start}
		for n := 1; len(reached) < len(g.brokers); n++ {
			before := slices.Clone(reached)
			for _, p := range g.pairs {
				for i, name := range p {
					if slices.Contains(before, p[1-i]) && !slices.Contains(reached, name) {
						reached = append(reached, name)
					}
				}
			}
			hops = max(hops, n)
		}
	}
	return hops
}

// loopLinks generates links of unequal delays. Their TTLs lie around the network's diameter.
func (g *generator) loopLinks() {
	usual := max(2, g.diameter()-pick(g.dice, 0, 0, 0, 1))
	differs, isSplit, hasLists := g.some(40), g.some(30), g.some(30)
	near := func(varies bool) int {
		if !varies {
			return usual
		}
		return pick(g.dice, usual-1, usual, usual, usual, usual+1, -1)
	}
	options := g.linkOptions()
	for _, pair := range g.pairs {
		if g.has(Mixed) {
			options = g.linkOptions()
		}
		g.link(pair[0], pair[1], fmt.Sprintf(" ttl=%d", near(differs))+
			when(isSplit, "%s=%d", pick(g.dice, "messageTTL", "consumerTTL"), near(true))+
			when(hasLists && g.some(25), "excluded=(Q.0,%s)", loopTopic)+options)
		g.add("delay %s-%s by=%v", pair[0], pair[1], g.millis(1, 1, 1, 20, 100))
	}
	g.ending = " paths" + when(g.replays(), "replays") + " probe=" + loopTopic
}

// loopSubscribers generates subscribers that come and go in any order. Some of the first begin
// while a link is down, so that their demand arrives by a detour.
func (g *generator) loopSubscribers() {
	if !g.Loops && !g.Handwritten {
		return
	}
	pair := pick(g.dice, g.pairs...)
	g.add("cut %s-%s", pair[0], pair[1])
	for i := range 2 + g.IntN(g.Brokers) {
		name, isDurable := fmt.Sprint("S", i), g.some(40)
		topic := loopTopic
		if g.has(Wildcards) && g.some(50) {
			topic = "topic://LOOP.*"
		}
		sub := fmt.Sprintf("sub %s %s as %s stays%s", g.anyBroker(), topic, name,
			when(isDurable, "durable=s"))
		if g.some(50) {
			g.add("%s", sub)
			g.add("run %v", g.millis(1, 100, 1000))
			continue
		}
		at := g.within(g.Length)
		g.at(at, "%s", sub)
		if !isDurable && g.some(30) {
			g.at(at+g.within(time.Second), "close %s", name)
		}
	}
	g.add("heal %s-%s", pair[0], pair[1])
	g.add("run 20s")
	g.targets, g.kept = append(g.targets, loopTopic), append(g.kept, loopTopic)
}
