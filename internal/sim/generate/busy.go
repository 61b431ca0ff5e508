package generate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// This file generates slow links, large messages and wrong clocks. In a run of their own
// (Search.Busy) no broker fails, so the checkers can require all that roamingClients promises.

// deepBufferBytes is the unsent data that a proxy lets a link have.
const deepBufferBytes = 4 << 20

// wrongClocks lists how far a broker's clock may be ahead.
var wrongClocks = []string{"0s", "50ms", "5s", "-5s", "1m", "-1m", "1h", "-1h"}

// slowLinks limits or delays the links of an ordinary run, and sends large messages. It has its own
// dice, so that the rest of a seed's script does not depend on it.
func (g *generator) slowLinks() {
	if !g.SlowLinks {
		return
	}
	d := dice{rand.New(rand.NewPCG(g.Seed, 80))}
	rate := pick(d, 16_000, 64_000)
	for _, p := range g.pairs {
		if d.some(70) {
			g.add("bandwidth %s-%s bytes=%d buffer=%d", p[0], p[1], rate,
				pick(d, 4000, sim.DefaultBufferBytes, deepBufferBytes))
		}
		if d.some(30) {
			g.add("delay %s-%s by=%v", p[0], p[1], d.millis(100, 400, 1200))
		}
	}
	for i := range 1 + d.IntN(2) {
		g.at(d.within(g.Length), "send %s %s as L%d n=%d body=%d", pick(d, g.brokers...),
			pick(d, g.targets...), i, 1+d.IntN(3), pick(d, rate/4, rate, 3*rate))
	}
}

// setClocks gives the brokers wrong clocks before their links open.
func (g *generator) setClocks() {
	if !g.WrongClocks {
		return
	}
	d := dice{rand.New(rand.NewPCG(g.Seed, 81))}
	for _, name := range g.brokers {
		g.add("clock %s ahead=%s", name, pick(d, wrongClocks...))
	}
}

// busyStories are what applications do in a busy run. The seeds take them in turn.
var busyStories = []func(*generator){(*generator).newSubscriber, (*generator).deletedQueue,
	(*generator).fullOrderedQueue, (*generator).repeatedIDs, (*generator).movingSubscriber}

// busyPolicy gives the queue ORDERED a storeLimit, and the queue IDS a duplicateWindow.
const busyPolicy = `
  <destinationPolicy><policyMap><policyEntries><policyEntry queue="ORDERED" storeLimit="40000"/>
  <policyEntry queue="IDS" duplicateWindow="600000"/>
  </policyEntries></policyMap></destinationPolicy>`

// busyScript returns the script of a seed in which applications use a network with slow links.
func busyScript(seed uint64) Script {
	g := &generator{Seed: seed, dice: dice{rand.New(rand.NewPCG(seed, 82))}}
	g.add("world seed=%d jitter=%v diskJitter=%v turn=%d", seed, g.millis(0, 1, 20),
		g.millis(0, 5, 20), pick(g.dice, 3, 50, 1000))
	g.Features = pick(g.dice, 0, Duplex, Duplex)
	g.Shape = pick(g.dice, "mesh", "mesh", "line")
	g.Brokers = pick(g.dice, 2, 2, 3, 3, 4)
	g.WrongClocks = g.some(50)
	for i := range g.Brokers {
		g.brokers = append(g.brokers, string(rune('a'+i)))
		g.add("broker %s roamingClients=true%s", g.brokers[i], busyPolicy)
	}
	g.setClocks()
	g.shape()
	for _, p := range g.pairs {
		g.link(p[0], p[1], "")
		if g.some(30) {
			g.add("delay %s-%s by=%v", p[0], p[1], g.millis(50, 400, 1200))
		}
	}
	g.add("run 30s")
	g.add("guarantees roaming steady")
	busyStories[seed%uint64(len(busyStories))](g)
	g.add("run 1m")
	g.add("settle")
	return g.lines
}

// loadLinks lets a backlog of up to 12 s begin to cross some of the links. It returns a broker,
// which sends such a backlog if any broker does.
func (g *generator) loadLinks() (sender string) {
	sender = g.anyBroker()
	var sends []string
	for i, p := range g.pairs {
		if g.some(35) {
			continue
		}
		rate := pick(g.dice, 16_000, 64_000)
		g.add("bandwidth %s-%s bytes=%d buffer=%d", p[0], p[1], rate,
			pick(g.dice, sim.DefaultBufferBytes, deepBufferBytes))
		side := g.IntN(2)
		sender = p[1-side]
		body := pick(g.dice, rate/2, rate, 4*rate)
		g.add("sub %s LOAD.%d as L%[2]d", p[side], i)
		sends = append(sends, fmt.Sprintf("send %s LOAD.%d anonymous as B%[2]d n=%d body=%d", sender,
			i, pick(g.dice, 4, 8, 12, 12)*rate/body, body))
	}
	g.add("run 10s")
	g.lines = append(g.lines, sends...)
	g.add("run %v", g.within(2*time.Second))
	return sender
}

// publishSteadily publishes on a broker for about half a minute.
func (g *generator) publishSteadily(broker, topic string) {
	g.add("send %s %s anonymous n=15 every=%v", broker, topic, time.Second+g.within(time.Second))
}

const (
	busyTopic = "topic://VirtualTopic.T"
	busyQueue = "Consumer.A.VirtualTopic.T"
)

// newSubscriber generates a durable subscription or a virtual topic's queue that begins while
// another application publishes.
func (g *generator) newSubscriber() {
	busy := g.loadLinks()
	g.add("sub %s %s as S tries", pick(g.dice, busy, busy, g.anyBroker()),
		pick(g.dice, busyQueue, busyTopic+" durable=s", busyTopic+" durable=s"))
	g.publishSteadily(g.anyBroker(), busyTopic)
}

// deletedQueue deletes a virtual topic's queue on a broker that is cut off or behind slow links.
// Later, an application asks for that queue on another broker.
func (g *generator) deletedQueue() {
	order := g.Perm(len(g.brokers))
	deleter := g.brokers[order[0]]
	user := g.brokers[order[1]]
	g.add("make %s %s", g.anyBroker(), busyQueue)
	g.add("run %v", g.millis(20_000, 120_000))
	g.loadLinks()
	var heals []string
	isCutOff := g.some(75)
	for _, p := range g.pairs {
		if isCutOff && slices.Contains(p[:], deleter) {
			g.add("cut %s-%s noticed=%v", p[0], p[1], g.millis(0, 500, 30_000))
			heals = append(heals, fmt.Sprintf("heal %s-%s", p[0], p[1]))
		}
	}
	g.add("delete %s %s anonymous as D", deleter, busyQueue)
	g.add("run %v", g.millis(5000, 20_000))
	g.add("sub %s %s as S tries", user, busyQueue)
	g.add("run %v", g.millis(1000, 10_000))
	g.add("close S")
	g.add("send %s %s anonymous as P n=3", user, busyTopic)
	g.add("run %v", g.within(5*time.Second))
	g.lines = append(g.lines, heals...)
}

// fullOrderedQueue sends on several brokers to a queue that must keep its order, up to the
// storeLimit and beyond. The consumer comes last.
func (g *generator) fullOrderedQueue() {
	// Until the exclusive consumer has come, only the brokers' clocks order the messages.
	isExclusive := !g.WrongClocks && g.some(50)
	var last string
	for i := range 2 + g.IntN(3) {
		last = g.anyBroker()
		g.add("send %s ORDERED anonymous as P%d n=%d body=4000%s", last, i,
			pick(g.dice, 2, 5, 12, 12), when(!isExclusive, "group=g%d", pick(g.dice, 0, 0, 0, 1)))
		g.add("run %v", g.millis(2000, 10_000))
	}
	if g.some(50) {
		g.loadLinks()
	}
	g.add("sub %s ORDERED as C prefetch=%d work=%v%s", pick(g.dice, last, g.anyBroker()),
		pick(g.dice, 1, 1000), g.millis(0, 50), when(isExclusive, "exclusive"))
}

// repeatedIDs sends messages with ids, and repeats some of them on a neighbour.
func (g *generator) repeatedIDs() {
	g.add("sub %s IDS as C", g.anyBroker())
	g.loadLinks()
	for i := range 2 + g.IntN(4) {
		p := pick(g.dice, g.pairs...)
		side := g.IntN(2)
		g.add("pool %s,%s IDS n=%d %s=id%d%s", p[side], p[1-side], 1+g.IntN(3),
			policy.DefaultIDProperty, i, when(g.some(30), "commit=1"))
	}
}

// movingSubscriber moves a durable subscriber between the brokers while another application
// publishes. A second instance may ask for the same client id.
func (g *generator) movingSubscriber() {
	const sub = "sub %s topic://R as %s durable=s id=W stays"
	g.add(sub+" tries", g.anyBroker(), "W0")
	g.add("run 20s")
	g.loadLinks()
	g.publishSteadily(g.anyBroker(), "topic://R")
	for range 1 + g.IntN(3) {
		g.add(sub, g.anyBroker(), pick(g.dice, "W0", "W0", "W1"))
		g.add("run %v", g.within(15*time.Second))
	}
}
