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
func (g *generator) network() {
	for i := range g.Brokers {
		g.brokers = append(g.brokers, string(rune('a'+i)))
	}
	for i := range g.Queues {
		g.queues = append(g.queues, "Q."+strconv.Itoa(i))
	}
	g.targets = slices.Clone(g.queues)
	g.shape()
	activeMQ, fed, options := g.anyBroker(), g.anyBroker(), g.brokerOptions()
	for _, name := range g.brokers {
		if g.has(Mixed) {
			options = g.brokerOptions()
		}
		own := options + g.scheduler() + g.roaming() + g.keepConsumed()
		isActiveMQ := g.has(ActiveMQ) && name == activeMQ
		g.configurations[name] = fmt.Sprint(g.members(name, activeMQ)+when(g.Hubs, "hubLinks=1"),
			// Without the option activemq, reconfigure would migrate the broker to Hopwire.
			own+g.prioritize(name, own+when(isActiveMQ, "activemq")+g.virtual(name == fed)),
			when(isActiveMQ, "activemq forgets ackLag=%v", g.millis(5, 900, 900)),
			g.virtual(name == fed), g.filePolicy())
		g.add("broker %s%s%s", name, g.permissions(name), g.configurations[name])
	}
	g.links()
}

// links generates the connectors, and records what settle may require of them. Routes end at
// ActiveMQ and at connectors that have a TTL.
func (g *generator) links() {
	if g.Large {
		g.largeLinks()
		return
	}
	if g.Loops {
		g.loopLinks()
		return
	}
	if g.Handwritten {
		g.handwrittenLinks()
		return
	}
	ttl, partly := g.ttl(), g.has(Mixed) && g.some(30)
	draw := func() string {
		return when(!g.has(Routed) || partly && g.some(50), "ttl=%d", ttl) + g.linkOptions()
	}
	options := draw()
	for _, pair := range g.pairs {
		if g.has(Mixed) {
			options = draw()
		}
		g.link(pair[0], pair[1], options)
		if g.has(ParallelLinks) {
			g.link(pair[0], pair[1], "2"+options)
		}
	}
	g.ending = " paths" + when(g.replays(), "replays")
	// ActiveMQ's detours cannot use up a TTL that is as long as the longest path.
	if g.has(ActiveMQ) && !g.has(Routed|Static) && ttl >= g.Brokers-1 {
		g.ending = " connected" + when(g.replays(), "all")
	}
}

// replays reports whether messages can go back over every link.
func (g *generator) replays() bool {
	unbalanced := func(line string) bool { return strings.Contains(line, "balanceQueues=false") }
	return g.has(Replay) || g.File != nil ||
		g.hasNoFilter() && !g.has(ActiveMQ) && !slices.ContainsFunc(g.lines, unbalanced)
}

// shape chooses which brokers are linked. Each is linked to at least one earlier broker.
func (g *generator) shape() {
	if g.Loops {
		g.loopShape()
		return
	}
	const width = 3 // of a grid
	for j := 1; j < g.Brokers; j++ {
		parent := g.IntN(j)
		for i := range j {
			linked := i == j-1
			switch g.Shape {
			case "star":
				linked = i == 0
			case "tree":
				linked = i == parent
			case "ring":
				linked = linked || i == 0 && j == g.Brokers-1
			case "mesh":
				linked = true
			case "grid":
				linked = linked && j%width > 0 || i == j-width
			case "random":
				linked = i == parent || g.IntN(g.Brokers) == 0
			}
			if linked {
				g.pairs = append(g.pairs, [2]string{g.brokers[i], g.brokers[j]})
			}
		}
	}
}

// ttl chooses a networkTTL under which demand stays within maxPaths.
func (g *generator) ttl() int {
	most, ttl := pick(g.dice, 1, 2, 10, 10, 10), 1
	for ttl < most && g.paths([]string{"a"}, ttl+1) <= maxPaths {
		ttl++
	}
	return ttl
}

// paths counts the extensions of a path by at most the given number of hops.
func (g *generator) paths(path []string, hops int) (n int) {
	for _, p := range g.pairs {
		i := slices.Index(p[:], path[len(path)-1])
		if hops > 0 && i >= 0 && !slices.Contains(path, p[1-i]) {
			n += 1 + g.paths(append(path, p[1-i]), hops-1)
		}
	}
	if g.has(ParallelLinks) {
		return 2 * n
	}
	return n
}

// hasNoFilter reports whether the brokers' policies leave replay to the default. Half of the plans
// without Replay forbid it instead.
func (g *generator) hasNoFilter() bool { return !g.has(Replay|Throttled) && g.Seed%2 == 0 }

// filePolicy returns the line with the policy of the plan's file, if it has one.
func (g *generator) filePolicy() string {
	if g.File == nil || g.File.Policy == "" {
		return ""
	}
	return "\n  " + g.File.Policy
}

func (g *generator) brokerOptions() string {
	if g.File != nil {
		return when(g.has(TempStore), "tempStore")
	}
	return when(g.has(Replay), "replay delay=%v", g.millis(0, 0, 0, 10, 500, 3000)) +
		when(!g.has(Replay) && !g.hasNoFilter(), "replay=false") +
		when(g.has(Selectors) && !g.hasNoFilter(), "selectorAware") +
		when(g.has(TempStore), "tempStore") +
		when(g.has(Throttled), "rate=%d per=%v", pick(g.dice, 3, 20), g.millis(100, 1000)) +
		when(g.has(LowMemory), "%s=%d", pick(g.dice, "memory", "policy.memoryLimit"),
			pick(g.dice, 15_000, 30_000, 100_000)) +
		when(g.has(LowMemory) && g.Seed%3 == 1, "policy.storeLimit=20000") +
		when(g.has(Resend) && g.Seed%3 == 0, "policy.maxProducersToAudit=1") +
		when(g.Seed%7 < 2, "policy.preferLocalConsumers=true") +
		when(g.has(Sweeps), "gc=%v%s", g.millis(1000, 2000, 10_000),
			when(g.some(50), "gcNetworks policy.gcWithOnlyWildcardConsumers=true"))
}

// virtual returns a broker's virtual destinations, or "" if the defaults suffice.
func (g *generator) virtual(fed bool) string {
	var options, rules string
	if g.has(Composites) {
		rules = `
    <compositeQueue name="BOTH"><forwardTo><queue physicalName="X"/><queue physicalName="Y"/>
    </forwardTo></compositeQueue>`
	}
	if g.has(VirtualDemand) && fed {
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

func (g *generator) linkOptions() string {
	inDoubt := "never"
	if g.has(ShortInDoubtTimeout) {
		inDoubt = pick(g.dice, "2000", "5000", "30000")
	}
	return fmt.Sprintf(" prefetch=%d inDoubtTimeout=%s", pick(g.dice, 1, 3, 20, 1000),
		inDoubt) + when(g.some(80), "advisoryPrefetchSize=1000") +
		when(g.some(30), "conduit=false") + when(g.some(40), "decrease=true") +
		when(g.some(15), "conduitWeight=consumers") + when(g.some(10), "balanceQueues=false") +
		when(g.has(ForwardAhead), "forwardAhead=true") + when(g.has(Locks), "remoteUserName=bridge") +
		when(g.has(Suppress), "suppressDuplicateQueueSubscriptions=true") +
		when(g.has(Durables) && g.some(20), "dynamicOnly=true") +
		when(g.has(VirtualDemand), "useVirtualDestSubs=true"+
			" dynamic=(>,topic://NEWS,topic://T,topic://FEED?forceDurable=true)") +
		when(g.has(Static) && !g.Handwritten, "static=(%s)", strings.Join(g.queues, ","))
}

// link joins two brokers in both directions. rest is appended to each connector's name.
func (g *generator) link(a, b, rest string) {
	if g.some(50) {
		a, b = b, a
	}
	if g.has(Duplex) && g.some(75) {
		g.add("link %s=%s name=%[1]s%[2]s%s", a, b, rest)
		return
	}
	g.add("link %s->%s name=%[1]s%[2]s%s", a, b, rest)
	g.add("link %s->%s name=%[1]s%[2]s%s", b, a, rest)
}
