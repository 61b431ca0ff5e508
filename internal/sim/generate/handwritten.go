package generate

import (
	"slices"
	"strings"
	"time"
)

// The remainders of the seeds whose networks have a fixed shape.
const (
	unevenRing  = 3 // with replay; some connectors are one-way, and some have a lower TTL
	doubledLine = 6 // several paths advertise each consumer
)

// withHandwritten changes a plan to a small network whose files have been edited one at a time.
// Its connectors differ in their TTLs and directions, and its consumers move.
func (p *Plan) withHandwritten() {
	p.Handwritten = true
	p.Features &^= Routed | ActiveMQ | VirtualDemand
	p.Features |= Hop
	p.Brokers = 3 + int(p.Seed%3)
	if p.Shape == "line" || p.Shape == "tree" || p.Shape == "grid" {
		p.Shape = "mesh"
	}
	if p.Shape == "mesh" { // Demand takes every path, and a mesh of five has too many.
		p.Brokers = min(p.Brokers, 4)
	}
	// Chance alone would rarely bring these features together.
	switch p.Seed % 8 {
	case unevenRing:
		p.Shape, p.Brokers = "ring", 4
		p.Features |= Replay
	case doubledLine:
		p.Shape, p.Brokers = "line", 4
		p.Features |= ParallelLinks
	}
}

// The TTLs of one network, from which each connector draws its own. 0 stands for no TTL.
var handwrittenTTLs = [][]int{{1}, {1}, {1, 1, 2}, {0, 1}, {0, 2}, {0, 1, 2, 3}, {2}, {1, 3}, {4}}

// handwrittenLinks generates the connectors. Some pairs of brokers are linked in only one
// direction, and some twice.
func (g *generator) handwrittenLinks() {
	ttls := pick(g.dice, handwrittenTTLs...)
	hasOneWay := g.some(25)
	switch g.Seed % 8 {
	case unevenRing:
		ttls, hasOneWay = []int{1, 3, 3, 3}, true
	case doubledLine:
		ttls = []int{4}
	}
	g.allInReach = !hasOneWay && g.restricted == "" && g.diameter() <= max(1, slices.Min(ttls))
	options := g.linkOptions()
	draw := func() string {
		ttl := pick(g.dice, ttls...)
		// A broker may ignore the permissions on a detour only under a higher TTL.
		isRestricted := g.restricted != "" && len(ttls) == 1 && ttl == 1 && g.some(50)
		return when(ttl > 0, "ttl=%d", ttl) + options + when(isRestricted, "userName=net") +
			when(g.has(Static) && g.some(25), "static=(%s)", g.queues[0])
	}
	for _, pair := range g.pairs {
		if g.has(Mixed) {
			options = g.linkOptions()
		}
		if !hasOneWay || g.some(60) {
			g.link(pair[0], pair[1], draw())
		} else {
			g.oneWayLink(pair, draw())
		}
		if g.has(ParallelLinks) && g.some(75) {
			g.oneWayLink(pair, "2"+draw())
		}
		g.add("delay %s-%s by=%v", pair[0], pair[1], g.millis(1, 1, 1, 20, 100))
	}
	g.ending = " paths" + when(g.replays(), "replays") + " silent probe=" + loopTopic
}

func (g *generator) oneWayLink(pair [2]string, rest string) {
	side := g.IntN(2)
	g.add("link %s->%s name=%[1]s%[2]s%s", pair[side], pair[1-side], rest)
}

// permissions returns the option of the one broker on which the bridges' user may not read, or may
// not write, the first queue.
func (g *generator) permissions(name string) string {
	if !g.Handwritten || g.has(Locks) || g.Seed%5 > 0 || name != g.brokers[len(g.brokers)-1] {
		return ""
	}
	g.restricted = name
	grants := []string{"net:rwa:topic://>", "net:" + pick(g.dice, "ra", "wa") + ":" + g.queues[0]}
	for _, queue := range g.queues[1:] {
		grants = append(grants, "net:rwa:"+queue)
	}
	return " rights=(" + strings.Join(grants, ",") + ")"
}

// movingWorker generates a worker that draws a backlog to its broker, and leaves most of it there.
func (g *generator) movingWorker() {
	if !g.Handwritten {
		return
	}
	queue, at := pick(g.dice, g.queues...), g.within(g.Length/2)
	g.at(at, "sub %s %s as W stays ack=manual", g.anyBroker(), queue)
	g.at(at+500*time.Millisecond, "send %s %s as PW n=6 every=20ms", g.anyBroker(), queue)
	g.at(at+time.Second, "close W")
	if g.some(50) {
		g.at(at+time.Second, "sub %s %s as W stays", g.anyBroker(), queue)
	}
	if g.some(50) { // Competing consumers make the bridges ask for credit.
		for _, name := range []string{"W1", "W2"} {
			g.at(g.Length, "sub %s %s as %s stays", g.anyBroker(), queue, name)
		}
	}
	for i, name := range g.brokers { // These are still there when the run gathers its messages.
		g.at(g.Length, "send %s L as PL%d n=4", name, i)
	}
	// A topic's message that leaves the reach of its copy gets a second copy, as documented.
	if g.has(VirtualTopics) && g.allInReach {
		g.add("sub %s topic://VirtualTopic.V as VT stays", g.anyBroker())
	}
}
