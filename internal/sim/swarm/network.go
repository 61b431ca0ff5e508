package swarm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// mostPaths bounds the ways on which the demand of one consumer spreads. Under a TTL it takes every
// path without a loop, of which a mesh of nine has 109,600.
const mostPaths = 24

// network draws brokers and connectors.
func (t *teller) network() {
	for i := range t.Brokers {
		t.brokers = append(t.brokers, string(rune('a'+i)))
	}
	for i := range t.Queues {
		t.queues = append(t.queues, "Q."+strconv.Itoa(i))
	}
	t.targets = slices.Clone(t.queues)
	t.shape()
	foreign, fed, options := t.anyBroker(), t.anyBroker(), t.brokerOptions()
	for _, name := range t.brokers {
		if t.has(Mixed) {
			options = t.brokerOptions()
		}
		t.say("broker %s%s%s%s", name, options,
			when(t.has(ActiveMQ) && name == foreign, "activemq forgets ackLag=%v", t.millis(5, 900, 900)),
			t.virtual(name == fed))
	}
	t.links()
}

// links draws the connectors, and notes what they promise. Routes end at ActiveMQ, and where some
// connectors have a TTL all the same.
func (t *teller) links() {
	ttl, partly := t.ttl(), t.has(Mixed) && t.some(30)
	draw := func() string {
		return when(!t.has(Routed) || partly && t.some(50), "ttl=%d", ttl) + t.linkOptions()
	}
	options := draw()
	for _, pair := range t.pairs {
		if t.has(Mixed) {
			options = draw()
		}
		t.link(pair[0], pair[1], options)
		if t.has(Twins) {
			t.link(pair[0], pair[1], "2"+options)
		}
	}
	connected := ttl >= t.Brokers-1
	if t.has(Routed) {
		connected = !partly && !t.has(ActiveMQ)
	}
	if connected && !t.has(Static) {
		t.ending = " connected" + when(t.has(Replay), "all")
	}
}

// shape draws which brokers are linked; each is with one before it.
func (t *teller) shape() {
	const width = 3 // of a grid
	for j := 1; j < t.Brokers; j++ {
		parent := t.IntN(j)
		for i := range j {
			linked := i == j-1
			switch t.Shape {
			case "star":
				linked = i == 0
			case "tree":
				linked = i == parent
			case "ring":
				linked = linked || i == 0 && j == t.Brokers-1
			case "mesh":
				linked = true
			case "grid":
				linked = linked && j%width > 0 || i == j-width
			case "random":
				linked = i == parent || t.IntN(t.Brokers) == 0
			}
			if linked {
				t.pairs = append(t.pairs, [2]string{t.brokers[i], t.brokers[j]})
			}
		}
	}
}

// ttl draws a networkTTL under which demand stays within mostPaths.
func (t *teller) ttl() int {
	most, ttl := pick(t.dice, 1, 2, 10, 10, 10), 1
	for ttl < most && t.paths([]string{"a"}, ttl+1) <= mostPaths {
		ttl++
	}
	return ttl
}

// paths counts those that go on from a path for some hops at most.
func (t *teller) paths(path []string, hops int) (n int) {
	for _, p := range t.pairs {
		i := slices.Index(p[:], path[len(path)-1])
		if hops > 0 && i >= 0 && !slices.Contains(path, p[1-i]) {
			n += 1 + t.paths(append(path, p[1-i]), hops-1)
		}
	}
	if t.has(Twins) {
		return 2 * n
	}
	return n
}

func (t *teller) brokerOptions() string {
	return when(t.has(Replay), "replay delay=%v", t.millis(0, 0, 0, 10, 500, 3000)) +
		when(t.has(Selectors), "selectorAware") + when(t.has(Spool), "spool") +
		when(t.has(Throttled), "rate=%d per=%v", pick(t.dice, 3, 20), t.millis(100, 1000)) +
		when(t.has(Tight), "%s=%d", pick(t.dice, "memory", "policy.memoryLimit"),
			pick(t.dice, 15_000, 30_000, 100_000)) +
		when(t.has(Sweeps), "gc=%v%s", t.millis(1000, 2000, 10_000), when(t.some(50), "gcNetworks"))
}

// virtual gives the virtual destinations of a broker, where the usual ones do not do.
func (t *teller) virtual(fed bool) string {
	var options, rules string
	if t.has(Composites) {
		rules = `
    <compositeQueue name="BOTH"><forwardTo><queue physicalName="X"/><queue physicalName="Y"/>
    </forwardTo></compositeQueue>`
	}
	if t.has(VirtualDemand) && fed {
		options = ` useVirtualDestSubs=true useVirtualDestSubsOnCreation=true
  <destinations><queue physicalName="Z"/></destinations>`
		rules += `
    <compositeTopic name="FEED"><forwardTo><queue physicalName="Z"/></forwardTo></compositeTopic>`
	}
	if rules == "" {
		return ""
	}
	return options + `
  <destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
    <virtualTopic name="VirtualTopic.>"/>` + rules + `
  </virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>`
}

func (t *teller) linkOptions() string {
	inDoubt := "never"
	if t.has(Impatient) {
		inDoubt = pick(t.dice, "2000", "5000", "30000")
	}
	return fmt.Sprintf(" prefetch=%d inDoubtTimeout=%s", pick(t.dice, 1, 3, 20, 1000),
		inDoubt) + when(t.some(80), "advisoryPrefetchSize=1000") +
		when(t.some(30), "conduit=false") + when(t.some(40), "decrease=true") +
		when(t.some(15), "conduitWeight=consumers") +
		when(t.has(Ahead), "forwardAhead=true") + when(t.has(Locks), "remoteUserName=bridge") +
		when(t.has(Suppress), "suppressDuplicateQueueSubscriptions=true") +
		when(t.has(Durables) && t.some(20), "dynamicOnly=true") +
		when(t.has(VirtualDemand), "useVirtualDestSubs=true"+
			" dynamic=(>,topic://NEWS,topic://T,topic://FEED?forceDurable=true)") +
		when(t.has(Static), "static=(%s)", strings.Join(t.queues, ","))
}

// link joins two brokers in both directions; rest comes behind the name of each connector.
func (t *teller) link(a, b, rest string) {
	if t.some(50) {
		a, b = b, a
	}
	if t.has(Duplex) && t.some(75) {
		t.say("link %s=%s name=%[1]s%[2]s%s", a, b, rest)
		return
	}
	t.say("link %s->%s name=%[1]s%[2]s%s", a, b, rest)
	t.say("link %s->%s name=%[1]s%[2]s%s", b, a, rest)
}
