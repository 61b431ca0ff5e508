package generate

import (
	"fmt"
	"time"
)

// withOutages changes a plan to a routed network of Hopwire brokers that goes through long outages.
func (p *Plan) withOutages() {
	p.Outages = true
	p.Features |= Routed
	// These end routes, or let messages arrive twice by the user's choice.
	p.Features &^= ActiveMQ | Mixed | Static | VirtualDemand | Durables | ShortInDoubtTimeout
	p.Brokers = max(p.Brokers, 3+int(p.Seed%3))
	switch p.Seed % 16 {
	case 0: // on either side of the 16 peers that make a hub
		p.Shape, p.Brokers = "star", 16+int(p.Seed/16%4)
	case 1, 2, 3, 4:
		p.withHubs()
	}
}

// lateTopics are the topics to which the applications of outages publish.
var lateTopics = []string{"topic://L.1", "topic://L.1", "topic://L.2"}

// outages generates, after the short faults, outages that last from seconds to days and may
// overlap. Meanwhile applications publish, and durable subscribers come, change and leave.
func (g *generator) outages() {
	if !g.Outages {
		return
	}
	for i := range 1 + g.IntN(g.Brokers) {
		g.at(g.within(g.Length), "%s", g.lateSubscriber(fmt.Sprint("E", i), g.anyBroker()))
	}
	at := g.Length + time.Minute
	for episode := range 1 + g.IntN(3) {
		length := g.outageLength()
		g.outage(at, length)
		// Most events lie near the ends of the outage, where brokers learn of it or recover.
		moment := func() time.Duration {
			edge := g.within(min(length, 15*time.Second))
			return at + pick(g.dice, edge, length-edge, length+edge/4, g.within(length))
		}
		for i := range 1 + g.IntN(3) {
			// The name is a client id. With a dash, it could be that of a producer: L0 connects as L0-1.
			g.visitDuring(fmt.Sprint("L", episode, "v", i), moment)
		}
		for range 3 + g.IntN(6) {
			g.at(moment(), "send %s %s n=%d color=%s", g.anyBroker(),
				pick(g.dice, pick(g.dice, lateTopics...), pick(g.dice, lateTopics...), g.queues[0]),
				1+g.IntN(3), pick(g.dice, "red", "blue"))
		}
		at += pick(g.dice, g.within(length), length+g.within(time.Minute))
	}
}

// outageLength chooses a length on either side of the brokers' timers. Long ones are rare,
// because a day takes seconds to play.
func (g *generator) outageLength() time.Duration {
	few := g.Brokers <= 4
	switch n := g.IntN(400); {
	case n == 0 && few:
		return pick[time.Duration](g.dice, 25, 50) * time.Hour
	case n < 10 && few:
		return pick[time.Duration](g.dice, 61, 130) * time.Minute
	case n < 60:
		return pick[time.Duration](g.dice, 4, 6, 12) * time.Minute
	}
	return pick[time.Duration](g.dice, 3, 10, 25, 50, 90) * time.Second
}

// outage generates a cut link, a broker that is cut off or down, or a rolling restart.
func (g *generator) outage(at, length time.Duration) {
	name, pair := g.anyBroker(), pick(g.dice, g.pairs...)
	cut := func(pair [2]string) {
		g.at(at, "cut %s-%s noticed=%v", pair[0], pair[1], g.Noticed)
		g.at(at+length+g.within(g.millis(0, 5000)), "heal %s-%s", pair[0], pair[1])
	}
	switch g.IntN(6) {
	case 0:
		cut(pair)
	case 1, 2, 3:
		for _, p := range g.pairs {
			if p[0] == name || p[1] == name {
				cut(p)
			}
		}
	case 4:
		g.brokerFault(pick(g.dice, Crashes, Stops), name, at, at+length)
	default:
		turn := min(length, time.Minute) / time.Duration(len(g.brokers))
		for i, name := range g.brokers {
			start := at + time.Duration(i)*turn
			g.brokerFault(Stops, name, start, start+g.within(turn))
		}
	}
}

// visitDuring generates a durable subscriber that comes, and may later change its subscription,
// disconnect or unsubscribe.
func (g *generator) visitDuring(name string, moment func() time.Duration) {
	broker, first, second := g.anyBroker(), moment(), moment()
	comes, goes := min(first, second), max(first, second)+time.Second
	g.at(comes, "%s", g.lateSubscriber(name, broker))
	switch g.IntN(6) {
	case 0:
		g.at(goes, "%s", g.lateSubscriber(name, broker))
	case 1:
		g.at(goes, "close %s", name)
	case 2:
		g.at(goes, "unsubscribe %s as %s durable=s tries", broker, name)
	}
}

func (g *generator) lateSubscriber(name, broker string) string {
	topic := pick(g.dice, "topic://L.1", "topic://L.1", "topic://L.2", "topic://L.*", "topic://L.>")
	return fmt.Sprintf("sub %s %s as %s durable=s stays%s", broker, topic, name,
		when(g.some(20), "selector=(color='red')"))
}
