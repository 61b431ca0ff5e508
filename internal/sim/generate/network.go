package generate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// maxPaths limits the paths over which one consumer's demand spreads. Under a TTL, demand takes
// every loop-free path, and a full mesh of nine has 109,600.
const maxPaths = 24

// network generates the brokers and connectors.
func (t *generator) network() {
	for i := range t.Brokers {
		t.brokers = append(t.brokers, string(rune('a'+i)))
	}
	for i := range t.Queues {
		t.queues = append(t.queues, "Q."+strconv.Itoa(i))
	}
	t.targets = slices.Clone(t.queues)
	t.shape()
	activeMQ, fed, options := t.anyBroker(), t.anyBroker(), t.brokerOptions()
	for _, name := range t.brokers {
		if t.has(Mixed) {
			options = t.brokerOptions()
		}
		own := options + t.scheduler()
		t.add("broker %s%s%s%s", name, own+t.prioritize(name, own+t.virtual(name == fed)),
			when(t.has(ActiveMQ) && name == activeMQ, "activemq forgets ackLag=%v", t.millis(5, 900, 900)),
			t.virtual(name == fed))
	}
	t.links()
}

// links generates the connectors, and records what settle may require of them. Routes end at
// ActiveMQ and at connectors that have a TTL.
func (t *generator) links() {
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
		if t.has(ParallelLinks) {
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

// shape chooses which brokers are linked. Each is linked to at least one earlier broker.
func (t *generator) shape() {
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

// ttl chooses a networkTTL under which demand stays within maxPaths.
func (t *generator) ttl() int {
	most, ttl := pick(t.dice, 1, 2, 10, 10, 10), 1
	for ttl < most && t.paths([]string{"a"}, ttl+1) <= maxPaths {
		ttl++
	}
	return ttl
}

// paths counts the extensions of a path by at most the given number of hops.
func (t *generator) paths(path []string, hops int) (n int) {
	for _, p := range t.pairs {
		i := slices.Index(p[:], path[len(path)-1])
		if hops > 0 && i >= 0 && !slices.Contains(path, p[1-i]) {
			n += 1 + t.paths(append(path, p[1-i]), hops-1)
		}
	}
	if t.has(ParallelLinks) {
		return 2 * n
	}
	return n
}

func (t *generator) brokerOptions() string {
	return when(t.has(Replay), "replay delay=%v", t.millis(0, 0, 0, 10, 500, 3000)) +
		when(t.has(Selectors), "selectorAware") + when(t.has(TempStore), "tempStore") +
		when(t.has(Throttled), "rate=%d per=%v", pick(t.dice, 3, 20), t.millis(100, 1000)) +
		when(t.has(LowMemory), "%s=%d", pick(t.dice, "memory", "policy.memoryLimit"),
			pick(t.dice, 15_000, 30_000, 100_000)) +
		when(t.has(Sweeps), "gc=%v%s", t.millis(1000, 2000, 10_000), when(t.some(50), "gcNetworks"))
}

// virtual returns a broker's virtual destinations, or "" if the defaults suffice.
func (t *generator) virtual(fed bool) string {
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

func (t *generator) linkOptions() string {
	inDoubt := "never"
	if t.has(ShortInDoubtTimeout) {
		inDoubt = pick(t.dice, "2000", "5000", "30000")
	}
	return fmt.Sprintf(" prefetch=%d inDoubtTimeout=%s", pick(t.dice, 1, 3, 20, 1000),
		inDoubt) + when(t.some(80), "advisoryPrefetchSize=1000") +
		when(t.some(30), "conduit=false") + when(t.some(40), "decrease=true") +
		when(t.some(15), "conduitWeight=consumers") + when(t.some(10), "balanceQueues=false") +
		when(t.has(ForwardAhead), "forwardAhead=true") + when(t.has(Locks), "remoteUserName=bridge") +
		when(t.has(Suppress), "suppressDuplicateQueueSubscriptions=true") +
		when(t.has(Durables) && t.some(20), "dynamicOnly=true") +
		when(t.has(VirtualDemand), "useVirtualDestSubs=true"+
			" dynamic=(>,topic://NEWS,topic://T,topic://FEED?forceDurable=true)") +
		when(t.has(Static), "static=(%s)", strings.Join(t.queues, ","))
}

// link joins two brokers in both directions. rest is appended to each connector's name.
func (t *generator) link(a, b, rest string) {
	if t.some(50) {
		a, b = b, a
	}
	if t.has(Duplex) && t.some(75) {
		t.add("link %s=%s name=%[1]s%[2]s%s", a, b, rest)
		return
	}
	t.add("link %s->%s name=%[1]s%[2]s%s", a, b, rest)
	t.add("link %s->%s name=%[1]s%[2]s%s", b, a, rest)
}
