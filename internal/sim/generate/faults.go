package generate

import (
	"slices"
	"strings"
	"time"
)

// faults generates the faults. Most follow closely on an application's action, while messages and
// demand are in transit.
func (g *generator) faults() {
	var kinds []Feature
	for f := Cuts; f < features; f <<= 1 {
		if g.has(f) && (f >= Crashes || g.pairs != nil) {
			kinds = append(kinds, f)
		}
	}
	if kinds == nil {
		return
	}
	for range 2 + g.IntN(10+len(g.brokers)) {
		at, name := g.within(g.Length), g.anyBroker()
		if g.some(70) {
			s := pick(g.dice, g.steps...)
			at = s.at + g.within(g.millis(5, 20, 150))
			if where := strings.Fields(s.command)[1]; g.some(50) && slices.Contains(g.brokers, where) {
				name = where
			}
		}
		over := at + g.within(g.millis(100, 4000, 4000))
		if kind := pick(g.dice, kinds...); kind < Crashes {
			g.linkFault(kind, pick(g.dice, g.pairs...), at, over)
		} else {
			g.brokerFault(kind, name, at, over)
		}
	}
}

func (g *generator) linkFault(kind Feature, pair [2]string, at, over time.Duration) {
	side := g.IntN(2)
	a, b := pair[side], pair[1-side]
	switch kind {
	case Lingers:
		g.at(at, "linger %s->%s for=%v", a, b, over-at)
		return
	case Pauses:
		g.at(at, "pause %s-%s for=%v", a, b, over-at)
		return
	case Cuts:
		g.at(at, "cut %s-%s noticed=%v", a, b, g.Noticed)
	case Mutes:
		g.at(at, "mute %s->%s noticed=%v", a, b, g.millis(500, 5000))
	case Clogs:
		g.at(at, "clog %s->%s", a, b)
	}
	g.at(over, "heal %s-%s", a, b)
}

func (g *generator) brokerFault(kind Feature, name string, at, over time.Duration) {
	switch kind {
	case Crashes:
		g.at(at, "crash %s%s", name, when(g.some(50), "noticed=%v", g.Noticed))
		g.at(over, "start %s", name)
	case PileUps:
		g.at(max(0, at-g.within(time.Second/2)), "disk %s slow=6s", name)
		g.resetAll(name, at, 0)
		over += time.Second
		if g.some(60) {
			g.at(over, "restart %s", name)
		}
		g.at(over, "disk %s slow=0s", name)
	case Stops:
		g.at(at, "stop %s for=%v", name, over-at)
	case FullDisks:
		g.at(at, "disk %s room=%d", name, 1+g.IntN(20_000))
		g.at(over, "disk %s free", name)
	case Jams:
		g.at(max(0, at-g.within(time.Second)), "disk %s room=1", name)
		g.resetAll(name, at, 0)
		g.at(over+2*time.Second, "disk %s free", name)
	case SlowDisks:
		g.at(at, "disk %s slow=%v", name, g.within(time.Second))
		g.at(over, "disk %s slow=0s", name)
	case BadReads:
		g.at(at, "disk %s unreadable=%d", name, g.IntN(101))
		g.at(over, "disk %s unreadable=0", name)
	case Jumps:
		g.at(at, "clock %s ahead=%v", name, g.within(2*time.Hour)-time.Hour)
	case Locks:
		g.at(at, "lock %s", name)
		g.resetAll(name, at, g.Noticed)
		g.at(over, "unlock %s", name)
	}
}

// resetAll breaks all connections between a broker and its peers.
func (g *generator) resetAll(name string, at, noticed time.Duration) {
	for _, p := range g.pairs {
		if slices.Contains(p[:], name) {
			g.at(at, "reset %s-%s noticed=%v", p[0], p[1], noticed)
		}
	}
}

// relapses makes some brokers crash again as they start: before their first event, during their
// first reads and writes, or in their bridges' handshakes. Another broker may crash with them.
func (g *generator) relapses() {
	if !g.Relapses {
		return
	}
	for _, s := range slices.Clone(g.steps) {
		name, starts := strings.CutPrefix(s.command, "start ")
		for at := s.at; starts && g.some(40); {
			at += g.within(g.millis(0, 5, 20, 150))
			g.at(at, "restart %s", name)
			if g.some(20) {
				g.at(at, "restart %s", g.anyBroker())
			}
		}
	}
}
