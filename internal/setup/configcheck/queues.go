package configcheck

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/setup/topology"
)

// sample is a queue that stands for a name or pattern of the files.
type sample struct {
	label string
	queue message.Destination
}

// anyName takes the place of a wildcard. No file can list it, so a sample is matched by patterns
// only.
const anyName = "\x00"

// samples returns a queue for each name and pattern in the connectors' lists and in the policies,
// and first one for all other queues.
func samples(nodes []*topology.Node) []sample {
	named := []message.Destination{{Kind: message.Queue, Name: ">"}}
	for _, n := range nodes {
		for _, c := range n.Networks {
			named = append(named, config.Patterns(slices.Concat(c.Dynamic, c.Static, c.Excluded))...)
		}
		for _, e := range n.Policy.Entries {
			named = append(named, e.Destination)
		}
	}
	var out []sample
	seen := map[message.Destination]bool{}
	concrete := strings.NewReplacer("*", anyName, ">", anyName)
	for _, composite := range named {
		for _, d := range composite.Split() {
			queue := message.Destination{Kind: message.Queue, Name: concrete.Replace(d.Name)}
			if d.Kind == message.Queue && !seen[queue] {
				seen[queue], out = true, append(out, sample{d.Name, queue})
			}
		}
	}
	return out
}

// queueFacts sums up the routes of all samples.
type queueFacts struct {
	// tooShort has, for each connector whose TTL is too low, the longest path that it cuts off.
	tooShort map[*config.Network][]*topology.Bridge
	// stranding has the queues whose messages cannot go back from a broker.
	stranding map[*topology.Node][]string
	// returning has those whose messages go back only to Hopwire brokers.
	returning map[*topology.Node][]string
	// deadEnd is the first bridge after which a message cannot follow its consumer, if there is one.
	deadEnd *deadEnd
	// newReach has, for each broker, those that it reaches only by routing.
	newReach map[*topology.Node]map[*topology.Node]bool
}

// deadEnd is a bridge that draws messages away from a broker which reaches target. The receiver of
// the messages never hears of the consumers on target.
type deadEnd struct {
	*topology.Bridge
	target *topology.Node
}

// checkQueues follows the routes of the queues that the files name.
func (r *Report) checkQueues() {
	facts := queueFacts{tooShort: map[*config.Network][]*topology.Bridge{},
		stranding: map[*topology.Node][]string{},
		returning: map[*topology.Node][]string{},
		newReach:  map[*topology.Node]map[*topology.Node]bool{}}
	all, followed := samples(r.network.Nodes), map[string]bool{}
	for _, s := range all {
		flow := r.network.For(s.queue)
		firstOfItsKind := !followed[flow.Key()]
		followed[flow.Key()] = true
		for _, target := range r.network.Nodes {
			if firstOfItsKind {
				facts.addDistances(flow, r.network, target)
			}
			switch filter := target.Policy.Find(s.queue).Bridge; {
			case filter.ReplayWhenNoConsumers || !flow.NeedsReplay(target):
			case filter.ForbidsReplay():
				facts.stranding[target] = append(facts.stranding[target], s.label)
			default:
				facts.returning[target] = append(facts.returning[target], s.label)
			}
		}
	}
	for _, n := range r.network.Nodes {
		r.reportNoReplay(Risk, n, facts.stranding[n], "stay there")
		r.reportNoReplay(Differs, n, facts.returning[n],
			"follow it back to Hopwire brokers, but not to ActiveMQ")
		for _, c := range n.Networks {
			r.reportLowTTL(c, facts.tooShort[c])
		}
	}
	r.reportDeadEnd(facts.deadEnd)
	r.reportNewReach(facts.newReach)
	r.checkDevices(facts.tooShort)
}

// addDistances compares the routes to one broker under the three readings of the TTLs.
func (q *queueFacts) addDistances(flow *topology.Flow, network *topology.Network,
	target *topology.Node) {
	unlimited := flow.RoutesTo(target, topology.Unlimited)
	if len(unlimited) == 1 {
		return
	}
	configured := flow.RoutesTo(target, topology.AsConfigured)
	oneHop := flow.RoutesTo(target, topology.OneHop)
	if q.deadEnd == nil {
		q.deadEnd = findDeadEnd(flow, network, target, configured)
	}
	for _, from := range network.Nodes {
		route := unlimited[from]
		switch {
		case route == nil:
		case configured[from] == nil:
			path := route.Bridges()
			for _, b := range flow.LimitedBy(path) {
				if len(path) > len(q.tooShort[b.Connector]) {
					q.tooShort[b.Connector] = path
				}
			}
		case oneHop[from] == nil:
			if q.newReach[from] == nil {
				q.newReach[from] = map[*topology.Node]bool{}
			}
			q.newReach[from][target] = true
		}
	}
}

// findDeadEnd returns nil if there is none. routes are those to target.
func findDeadEnd(flow *topology.Flow, network *topology.Network, target *topology.Node,
	routes map[*topology.Node]*topology.Route) *deadEnd {
	var knowsTarget map[*topology.Node]*topology.Route
	for _, b := range network.Bridges {
		if !flow.Carriage(b).Dynamic || routes[b.From] == nil || routes[b.To] != nil {
			continue
		}
		if knowsTarget == nil {
			knowsTarget = flow.RoutesTo(target, topology.OnlyConsumerTTL)
		}
		// checkDirections reports a bridge from whose receiver no path leads back.
		if knowsTarget[b.To] == nil && (b.From != target || b.To.Downstream()[target]) {
			return &deadEnd{b, target}
		}
	}
	return nil
}

func (r *Report) reportDeadEnd(d *deadEnd) {
	if d == nil {
		return
	}
	r.caution(Strands, d.Connector.Pos,
		fmt.Sprintf("these files can strand messages: %s forwards to %s, which never hears of the"+
			" consumers on %s", d.From.Name, d.To.Name, d.target.Name),
		fmt.Sprintf("if a consumer moves from %s to %s, the messages that it leaves behind stay on %[1]s",
			d.To.Name, d.target.Name),
		fmt.Sprintf("if consumers move between these brokers, add a connector from %s to %s",
			d.To.Name, d.target.Name))
}

func (r *Report) reportNoReplay(level Level, n *topology.Node, queues []string, fate string) {
	if len(queues) == 0 {
		return
	}
	if queues[0] == ">" {
		queues[0] = "every queue (>)"
	}
	r.add(level, NoReplay, n.Pos,
		fmt.Sprintf("broker %s has no replayWhenNoConsumers for queues that are bridged in both"+
			" directions: %s", n.Name, listOf(queues, maxListed)),
		fmt.Sprintf("if a consumer moves to another broker, messages that were already forwarded to %s"+
			" %s", n.Name, fate),
		`put <networkBridgeFilterFactory><conditionalNetworkBridgeFilterFactory`+
			` replayWhenNoConsumers="true"/></networkBridgeFilterFactory> into a policyEntry`+
			` that matches these queues`)
}

func (r *Report) reportLowTTL(c *config.Network, path []*topology.Bridge) {
	if path == nil {
		return
	}
	from, to := path[0].From.Name, path[len(path)-1].To.Name
	fix := fmt.Sprintf(`if they should, set networkTTL="%d" on every connector of that path`,
		len(path))
	isHigher := func(b *topology.Bridge) bool {
		exceeds := func(ttl int) bool { return ttl < 0 || ttl > len(path) }
		return exceeds(b.Connector.ConsumerTTL) || exceeds(b.Connector.MessageTTL)
	}
	switch {
	case r.anyBridge(func(c *config.Network) bool { return c.Routed }):
		// A TTL on this path would cut off the routes that cross it.
		fix = "if they should, " + r.routingEdit()
	case slices.ContainsFunc(path, isHigher):
		fix += ", but keep each TTL that is higher"
	case c.NoTTL && !r.hasFarTTL():
		fix += `, or routing="true" for any distance`
	}
	r.add(Risk, LowTTL, c.Pos,
		fmt.Sprintf("%s, but %s is %d hops from %s (%s)", ttlText(c), to, len(path), from,
			pathText(path)),
		fmt.Sprintf("messages sent to %s do not reach consumers on %s", from, to), fix)
}

// ttlText says how far a connector reaches.
func ttlText(c *config.Network) string {
	switch {
	case c.Routed:
		return "network connector " + c.Name + " has no TTL and so reaches one hop, because the" +
			" path goes on over a connector with a TTL or a static list"
	case c.NoTTL:
		return "network connector " + c.Name + " has no networkTTL and --one-hop limits it to 1 hop"
	case c.ConsumerTTL == c.MessageTTL:
		return fmt.Sprintf("network connector %s has a networkTTL of %d", c.Name, c.MessageTTL)
	}
	return fmt.Sprintf("network connector %s has a consumerTTL of %d and a messageTTL of %d", c.Name,
		c.ConsumerTTL, c.MessageTTL)
}

// pathText returns "a -> b -> c".
func pathText(path []*topology.Bridge) string {
	names := []string{path[0].From.Name}
	for _, b := range path {
		names = append(names, b.To.Name)
	}
	return strings.Join(names, " -> ")
}

// reportNewReach names the brokers that connectors without a TTL newly join. A connector whose peer
// is unknown gets the general warning.
func (r *Report) reportNewReach(reach map[*topology.Node]map[*topology.Node]bool) {
	warned := map[*config.Network]bool{}
	for _, u := range r.network.Unresolved {
		if c := u.Connector; c.Routed && !c.AlwaysRouted && !c.StaticBridge && !warned[c] {
			warned[c], r.Findings = true, append(r.Findings, defaultTTL(c))
		}
	}
	for _, from := range r.network.Nodes {
		if reach[from] == nil {
			continue
		}
		var names []string
		for _, to := range r.network.Nodes {
			if reach[from][to] {
				names = append(names, to.Name)
			}
		}
		r.NewReach = append(r.NewReach, Reach{From: from.Name, To: names})
		at := from.Pos
		if i := slices.IndexFunc(from.Out,
			func(b *topology.Bridge) bool { return b.Connector.Routed }); i >= 0 {
			at = from.Out[i].Connector.Pos
			if from.Out[i].Connector.AlwaysRouted { // the file asks for it
				continue
			}
		}
		r.add(Differs, NewReach, at,
			fmt.Sprintf("on Hopwire, broker %s reaches brokers that it does not reach on ActiveMQ: %s",
				from.Name, listOf(names, maxListed)),
			"connectors without a networkTTL reach any distance, so these brokers share queues and"+
				" topics of the same name", oneHopFix)
	}
}
