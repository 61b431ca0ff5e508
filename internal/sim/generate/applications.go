package generate

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// applications generates the producers and consumers.
func (g *generator) applications() {
	for i := range g.Consumers {
		from := pick(g.dice, g.queues...)
		if g.has(Wildcards) {
			from = pick(g.dice, from, "Q.>", "Q.0,Q.1")
		}
		g.consumer("C"+strconv.Itoa(i), from)
	}
	if g.has(Topics) {
		news := g.topic("NEWS")
		g.targets = append(g.targets, news)
		g.consumer("N0", news)
		g.consumer("N1", pick(g.dice, news, g.topic("T")))
		if g.has(Wildcards) {
			g.consumer("N2", "topic://*")
		}
	}
	if g.has(VirtualTopics) {
		g.fanOut("V", "topic://VirtualTopic.V", "Consumer.A.VirtualTopic.V", "Consumer.B.VirtualTopic.V")
	}
	if g.has(Composites) {
		g.fanOut("B", "BOTH", "X", "Y")
	}
	if g.has(VirtualDemand) {
		g.fanOut("F", "topic://FEED", "Z")
	}
	if g.has(Requests) {
		g.requests()
	}
	if g.has(Durables) {
		g.durables()
	}
	g.roamers()
	var brokers []string
	for i := range g.Producers {
		brokers = append(brokers, g.anyBroker())
		g.producer("P"+strconv.Itoa(i), brokers[i])
	}
	if len(g.kept) == 0 {
		return
	}
	// A first message establishes which subscriptions each producer reaches.
	g.add("run 3s")
	for _, broker := range brokers {
		for _, target := range g.kept {
			g.add("send %s %s", broker, target)
		}
	}
	g.add("run 3s")
}

// fanOut adds a destination that feeds several queues, and a consumer for each queue.
func (g *generator) fanOut(prefix, target string, queues ...string) {
	g.targets, g.kept = append(g.targets, target), append(g.kept, target)
	for i, queue := range queues {
		name := prefix + strconv.Itoa(i)
		g.add("sub %s %s as %s", g.anyBroker(), queue, name)
		g.consumer(name, queue)
	}
}

// durables generates durable subscribers, each of which comes and goes on one broker.
func (g *generator) durables() {
	topic := g.topic("T")
	g.targets, g.kept = append(g.targets, topic), append(g.kept, topic)
	for i := range 1 + g.IntN(2) {
		name := "D" + strconv.Itoa(i)
		sub := fmt.Sprintf("sub %s %s as %s durable=s stays", g.anyBroker(), topic, name)
		g.add("%s", sub)
		g.visits(name, func() string { return sub + g.consumerOptions() })
	}
	if !g.has(Unsubscribes) {
		return
	}
	for i := range 1 + g.IntN(3) {
		at, broker := g.within(g.Length), g.anyBroker()
		g.at(at, "sub %s %s as U%d durable=s stays%s%s", broker, topic, i, g.consumerOptions(),
			when(g.has(Selectors), "selector=(color='red')"))
		g.at(at+g.within(g.millis(30, 3000)), "unsubscribe %s as U%d durable=s tries", broker, i)
	}
}

// requests generates a service and applications that send it requests.
func (g *generator) requests() {
	g.add("sub %s ASK as R stays reply", g.anyBroker())
	for i := range 1 + g.IntN(3) {
		g.at(g.within(g.Length), "converse %s ASK as A%d n=%d wait=%v tries%s", g.anyBroker(), i,
			1+g.IntN(3), g.millis(10, 100, 2000), when(g.some(30), "topic"))
	}
}

func (g *generator) consumer(name, from string) {
	g.visits(name, func() string {
		if g.OneMessage && g.has(Hop) && !strings.HasPrefix(from, "topic:") && g.some(60) {
			return g.receiver(name, from)
		}
		return fmt.Sprintf("sub %s %s as %s stays", g.anyBroker(), from, name) + g.consumerOptions() +
			when(g.has(Selectors) && g.some(50), "selector=(color='red')")
	})
}

// consumerOptions chooses a consumer's prefetch, acknowledgement mode and speed.
func (g *generator) consumerOptions() string {
	ack := pick(g.dice, "auto", "auto", "client", "client", "individual", "individual", "manual")
	if g.has(Transactions) && g.some(50) {
		ack = "transacted"
	}
	prefetch := pick(g.dice, -1, 1, 5, 100, 1000)
	polls := prefetch < 0 && g.Seed%4 == 1
	return fmt.Sprintf(" prefetch=%d ack=%s batch=%d work=%v", prefetch, ack, 1+g.IntN(5),
		g.within(20*time.Millisecond)) + when(polls, "poll=250ms")
}

// visits connects a consumer and, with the feature Hop, makes it leave and return repeatedly.
func (g *generator) visits(name string, sub func() string) {
	for at := g.within(g.Length / 2); at < g.Length; {
		g.at(at, "%s", sub())
		if !g.has(Hop) {
			return
		}
		stay := min(g.Length, 4*time.Second)
		if g.has(Flap) && g.some(70) {
			stay = 30 * time.Millisecond
		}
		at += g.within(stay)
		if g.has(Kills) && g.some(33) {
			g.at(at, "kill %s noticed=%v", name, g.Noticed)
		} else {
			g.at(at, "close %s", name)
		}
		at += g.within(stay / 6)
	}
}

// producer generates a producer that sends in bursts.
func (g *generator) producer(name, broker string) {
	at := g.within(time.Second)
	for left := g.Messages; left > 0 && at < g.Length; {
		n := min(left, 1+g.IntN(pick(g.dice, 3, 3, 8, 8, 40)))
		g.at(at, "send %s %s as %s n=%d body=%d%s", broker, pick(g.dice, g.targets...), name, n,
			g.IntN(pick(g.dice, 200, 200, 3000)), g.messageOptions())
		left -= n
		if g.some(60) {
			at += g.within(min(g.Length/2, g.Length*12/time.Duration(g.Messages)))
		}
	}
	if g.has(Resend) { // reconnect once more, to resend the unconfirmed messages
		g.at(g.Length+g.within(4*time.Second), "send %s %s as %s n=0 failover", broker, g.targets[0],
			name)
	}
}

func (g *generator) messageOptions() string {
	return when(g.has(Resend), "failover") + when(g.has(Volatile) && g.some(40), "volatile") +
		when(g.has(Selectors), "color=%s", pick(g.dice, "red", "blue")) +
		when(g.has(Expiry) && g.some(40), "expires=%v", g.millis(10, 300, 4000)) +
		when(g.some(10), "type=Advisory") + // an ordinary JMSType for clients
		when(g.has(Groups) && g.some(75), "group=g%d groupSeq=%d", g.IntN(3),
			pick(g.dice, 0, 0, 0, 1, -1)) +
		when(g.has(Transactions) && g.some(40), "%s", pick(g.dice, "commit", "commit", "rollback")) +
		when(g.has(Groups) && !g.has(Resend) && g.Seed%4 == 1, "newProducer") +
		g.priority() + g.delay()
}

// roaming gives roamingClients to a mesh, and to a third of the plans with virtual topics or
// message groups.
func (g *generator) roaming() string {
	return when(g.Mesh != nil || (g.has(VirtualTopics|Groups) && g.Seed%3 == 1), "roamingClients=true")
}
