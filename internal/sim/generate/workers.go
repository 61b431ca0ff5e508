package generate

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// This file generates workers. In a run of its own (Search.Workers) nothing fails, so the checkers
// can also require that little is wasted.

// workersScript returns the script of a seed in which workers share one queue.
func workersScript(seed uint64) Script {
	g := &generator{Seed: seed, dice: dice{rand.New(rand.NewPCG(seed, 79))}}
	g.add("world seed=%d jitter=%v diskJitter=%v turn=%d", seed, g.millis(0, 1, 5, 20),
		g.millis(0, 5, 20), pick(g.dice, 3, 50, 1000))
	switch {
	case seed%5 == 0:
		g.workersThatPoll()
	case g.some(50):
		g.oneMessageWorkers()
	default:
		g.workersBehindAHub()
	}
	g.add("settle")
	return g.lines
}

// star adds a broker with spokes, and waits for the links.
func (g *generator) star(spokes int, brokerOptions, linkOptions string) {
	for i := range 1 + spokes {
		name := string(rune('a' + i))
		g.brokers = append(g.brokers, name)
		g.add("broker %s%s", name, brokerOptions)
		if i > 0 {
			g.link("a", name, linkOptions)
		}
	}
	g.add("run 2s")
}

// oneMessageWorkers generates a backlog, and applications that open a consumer for each message.
func (g *generator) oneMessageWorkers() {
	g.Features = pick(g.dice, 0, Duplex, Duplex)
	spokes := pick(g.dice, 1, 1, 1, 2)
	summarizes := spokes > 1 && g.some(50)
	g.star(spokes, when(g.some(25), "replay")+when(summarizes, "hubLinks=1"),
		when(g.some(30), "ttl=%d", spokes)+when(g.some(50), "decrease=%t", g.some(50))+
			when(g.some(20), "conduit=false"))
	work, messages := g.millis(1, 10, 10, 100, 400), pick(g.dice, 40, 100)
	pause := g.millis(0, 0, 1, 5, 50)
	send := "send " + g.anyBroker() + " Q n=" + strconv.Itoa(messages) +
		when(g.some(30), "group=g") + when(g.some(20), "volatile")
	early := g.some(70)
	// The first consumer of an empty queue counts as one that stays, and can draw the backlog once.
	// A hub's queue is empty at first. And a peer sees no successor that opens in the same instant.
	hops := spokes
	if summarizes || (!early && pause == 0) {
		hops *= 2
	}
	g.add("guarantees thrifty=%d", hops)
	if early {
		g.add("%s", send)
		g.add("run 200ms") // the backlog is there before the first consumer; see below
	}
	if g.some(30) { // as with JmsTemplate.receive: the work follows the close
		g.add("receive a,%s Q as R ack=auto pause=%v timeout=10s", g.brokers[spokes], work+pause)
	} else {
		for _, i := range g.Perm(len(g.brokers)) {
			for k := range pick(g.dice, 1, 1, 3) {
				g.add("receive %s Q as R%s%d work=%v pause=%v prefetch=%d", g.brokers[i], g.brokers[i], k,
					work, pause, pick(g.dice, -1, 1, 1000, 1000, 1000))
			}
			g.add("run %v", g.within(g.millis(0, 50, 1000)))
		}
	}
	if !early {
		g.add("send a Q n=2") // so that the first consumers have gone when the backlog comes
		g.add("run %v", 2*time.Second+g.within(2*time.Second))
		g.add("%s", send)
	}
	g.add("run %v", time.Duration(messages)*(work+pause+200*time.Millisecond))
}

// workersBehindAHub generates workers that come after the jobs, and keep theirs for long. The hub
// summarizes its spokes in about half of the runs.
func (g *generator) workersBehindAHub() {
	g.Features = Duplex
	spokes, threshold := 3+g.IntN(5), " hubLinks="+strconv.Itoa(2+g.IntN(4))
	if g.some(10) {
		spokes, threshold = 15+g.IntN(5), ""
	}
	g.star(spokes, threshold, when(g.some(30), "decrease=%t", g.some(50)))
	// The first worker draws all jobs over two links, and each then needs two more.
	g.add("guarantees thrifty=6")
	g.add("send %s Q n=%d", pick(g.dice, "a", "b", "b"), pick(g.dice, spokes-1, spokes-1, 3*spokes))
	g.add("run %v", g.within(time.Second))
	apart := g.millis(0, 20, 200, 1000)
	keeps := g.some(60)
	for _, name := range g.brokers[2:] {
		g.add("sub %s Q as W%[1]s prefetch=1%s", name,
			when(keeps, "ack=manual")+when(!keeps, "work=%v", g.millis(500, 4000, 8000)))
		g.add("run %v", g.within(apart))
	}
	g.add("run 20s")
}

// workersThatPoll generates consumers without a prefetch that do not wait for a message, beside one
// that is in a long job.
func (g *generator) workersThatPoll() {
	g.Features = pick(g.dice, 0, Duplex, Duplex)
	spokes := pick(g.dice, 1, 1, 2)
	g.star(spokes, "", when(g.some(50), "decrease=%t", g.some(50)))
	g.add("guarantees thrifty=%d", 3*spokes)
	order := g.Perm(len(g.brokers))
	g.add("sub %s Q as Busy prefetch=-1 work=1h", g.brokers[order[0]])
	g.add("send %s Q", g.brokers[order[0]])
	for _, i := range order[1:] {
		g.add("run %v", g.within(time.Second))
		g.add("sub %s Q as P%[1]s poll=%v work=%v%s", g.brokers[i], g.millis(5, 50, 100),
			g.millis(0, 10, 100), when(g.some(40), "credit"))
	}
	for range 1 + g.IntN(3) {
		g.add("run %v", g.within(2*time.Second))
		g.add("send %s Q n=%d", g.anyBroker(), pick(g.dice, 1, 8, 20))
	}
	g.add("run 10s")
}

// receiver returns the command for an application of an ordinary run that opens a consumer for each
// message, on one broker or on two in turn.
func (g *generator) receiver(name, from string) string {
	brokers := g.anyBroker()
	if g.some(30) {
		brokers += "," + g.anyBroker()
	}
	return "receive " + brokers + " " + from + " as " + name +
		when(true, "ack=%s work=%v pause=%v timeout=%v", pick(g.dice, "auto", "transacted"),
			g.within(20*time.Millisecond), g.millis(0, 5, 100), g.millis(50, 1000, 1000))
}
