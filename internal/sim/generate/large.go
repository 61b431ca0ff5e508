package generate

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hopwire/internal/sim/shipped"
)

// This file generates meshes of six and twelve brokers. Such brokers relay only around a link that
// is missing, restricted or lost, so the faults aim at the links of a broker that has just acted.

// withLargeMesh changes a plan to a mesh whose brokers and links have the settings of a file.
func (p *Plan) withLargeMesh(file *shipped.Settings) {
	if p.Seed%2 == 0 {
		p.withMesh(&Mesh{Events: Events})
	}
	p.Large = true
	p.File = file
	p.Shape = "mesh"
	p.Brokers = 6
	if p.Seed%5 == 0 {
		p.Brokers = 12
	}
	p.Features |= Routed
	// The file decides these.
	p.Features &^= ActiveMQ | Mixed | Static | VirtualDemand | Locks | Replay | Throttled |
		LowMemory | Sweeps
	p.Priorities = false
	p.Messages = min(p.Messages, 30)
	p.Length = min(p.Length, 6*time.Second)
}

// largeLinks generates the connectors of a large mesh. In half of the meshes, up to three links are
// missing or restricted. Five brokers, which remain when one is retired, are then still connected.
func (g *generator) largeLinks() {
	restrictions := map[[2]string]string{}
	for range pick(g.dice, 0, 0, 0, 1, 2, 3) {
		i := g.IntN(len(g.pairs))
		if g.some(50) {
			g.pairs = slices.Delete(g.pairs, i, i+1)
		} else {
			restrictions[g.pairs[i]] = " excluded=(" + pick(g.dice, "Q.0", "UNUSED") + ")"
		}
	}
	isOneWay := g.some(20)
	for _, p := range g.pairs {
		options := g.File.Link + restrictions[p]
		if isOneWay {
			g.link(p[0], p[1], options)
			continue
		}
		g.add("link %s=%s name=%[1]s%[2]s%s", p[1], p[0], options)
		if g.has(ParallelLinks) {
			g.add("link %s=%s name=%[1]s%[2]s%s", p[0], p[1], options)
		}
	}
	g.ending = " connected all"
}

// lostLinks breaks or stalls single links of a large mesh, just before or after an application has
// acted on one of their ends.
func (g *generator) lostLinks() {
	if !g.Large {
		return
	}
	steps := slices.Clone(g.steps)
	for range 2 + g.IntN(6) {
		s := pick(g.dice, steps...)
		broker := strings.Fields(s.command)[1]
		pairs := slices.DeleteFunc(slices.Clone(g.pairs), func(p [2]string) bool {
			return !slices.Contains(p[:], broker)
		})
		if len(pairs) == 0 {
			continue
		}
		at := max(0, s.at-time.Millisecond+g.within(g.millis(3, 10, 100)))
		g.linkFault(pick(g.dice, Cuts, Cuts, Mutes, Clogs), pick(g.dice, pairs...), at,
			at+g.within(g.millis(100, 4000, 15_000)))
	}
}

// detourScript returns the script of a seed in which a subscription begins while the link to its
// publisher's broker fails. The other links are slow, so a confirmation must wait for the detour.
func detourScript(seed uint64) Script {
	g := &generator{Seed: seed, dice: dice{rand.New(rand.NewPCG(seed, 83))}}
	g.add("world seed=%d jitter=%v diskJitter=%v turn=%d", seed, g.millis(0, 1, 20),
		g.millis(0, 5), pick(g.dice, 3, 1000))
	g.Features = pick(g.dice, 0, Duplex, Duplex)
	g.Shape = "mesh"
	g.Brokers = pick(g.dice, 3, 3, 4, 6)
	g.Noticed = g.millis(0, 5, 500, 10_000)
	for i := range g.Brokers {
		g.brokers = append(g.brokers, string(rune('a'+i)))
		g.add("broker %s roamingClients=true", g.brokers[i])
	}
	g.shape()
	for _, p := range g.pairs {
		g.link(p[0], p[1], "")
		g.add("delay %s-%s by=%v", p[0], p[1], g.millis(5, 50, 200))
	}
	g.add("run 30s")
	g.add("guarantees roaming steady detour")
	g.at(time.Second, "sub a %s as S tries",
		pick(g.dice, busyQueue+" anonymous", busyTopic+" durable=s"))
	g.at(time.Second, "send b %s anonymous n=60 every=%v", busyTopic, g.millis(40, 100))
	g.linkFault(pick(g.dice, Cuts, Cuts, Mutes, Clogs), [2]string{"a", "b"},
		time.Second+g.within(g.millis(5, 200, 1000)), 20*time.Second)
	g.addSteps()
	g.add("settle")
	return g.lines
}
