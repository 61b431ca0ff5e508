package check

import (
	"slices"

	"hopwire/internal/bridge/options"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// This file works out from the connectors alone where a message must arrive, and where it must not.
// It shares no code with the brokers' own rules.

// TooFar is the kind of violation of a message that has reached a broker beyond its TTLs or lists.
const TooFar Kind = "too far"

// direction is one direction of a connector.
type direction struct {
	from, to *sim.Node
	*options.Options
}

// directions are the ways in which a destination's messages may cross between brokers.
type directions []direction

// directionsOf returns the directions whose lists permit a destination. The zero destination
// selects all directions.
func directionsOf(w *sim.World, d message.Destination) (all directions) {
	for _, l := range w.Links() {
		rules := options.NewRules(l.Options)
		if l.To == nil || (!d.IsZero() && rules.Refuses(d) != "") {
			continue
		}
		all = append(all, direction{l.From, l.To, l.Options})
		if l.Options.Duplex {
			all = append(all, direction{l.To, l.From, l.Options})
		}
	}
	return all
}

func isWithin(hops int, ttl int32) bool { return ttl < 0 || hops <= int(ttl) }

// step returns the brokers that one more link leads to, if that link passes a test.
func (all directions) step(from []*sim.Node, passes func(direction) bool) (to []*sim.Node) {
	for _, x := range all {
		if slices.Contains(from, x.from) && !slices.Contains(to, x.to) && passes(x) {
			to = append(to, x.to)
		}
	}
	return to
}

// mayReach reports whether some path lets a message get from one broker to another, whichever
// consumers draw it there.
func (all directions) mayReach(from, to *sim.Node) bool {
	at := []*sim.Node{from}
	for hop := 1; hop <= len(from.World().Nodes()) && !slices.Contains(at, to); hop++ {
		at = all.step(at, func(x direction) bool { return x.Routes() || isWithin(hop, x.MessageTTL) })
	}
	return slices.Contains(at, to)
}

// mustReach reports whether a consumer must get the messages of another broker. That takes a path
// of Hopwire brokers on which all connectors route, or on which the message and the consumer's
// advisory each pass all TTLs. A static list draws messages away from such a path.
func (all directions) mustReach(from, consumer *sim.Node) bool {
	if slices.ContainsFunc(all, func(x direction) bool { return len(x.StaticallyIncluded) > 0 }) {
		return from == consumer
	}
	routed := []*sim.Node{from}
	for length := range len(from.World().Nodes()) {
		at := []*sim.Node{from}
		for hop := 1; hop <= length; hop++ {
			at = all.step(at, func(x direction) bool {
				return x.joinsHopwire() && isWithin(hop, x.MessageTTL) &&
					isWithin(length-hop+1, x.ConsumerTTL)
			})
		}
		if slices.Contains(at, consumer) || slices.Contains(routed, consumer) {
			return true
		}
		routed = all.step(routed, func(x direction) bool { return x.joinsHopwire() && x.Routes() })
	}
	return false
}

// joinsHopwire reports whether both ends are Hopwire brokers that have not been discarded.
func (x direction) joinsHopwire() bool {
	isHopwire := func(n *sim.Node) bool { return !n.IsActiveMQ() && !n.IsGone() }
	return isHopwire(x.from) && isHopwire(x.to)
}

// followConsumers reports whether a queue's message must reach a consumer from wherever an earlier
// consumer has left it. A messageTTL of 1 keeps every such message off its link.
func (all directions) followConsumers(nodes []*sim.Node) bool {
	isOneHop := func(x direction) bool { return !x.Routes() && !isWithin(2, x.MessageTTL) }
	routes := func(x direction) bool { return x.Routes() }
	hasTTL := func(x direction) bool { return !x.Routes() }
	isMixed := slices.ContainsFunc(all, routes) && slices.ContainsFunc(all, hasTTL)
	if len(nodes) > 2 && (isMixed || slices.ContainsFunc(all, isOneHop)) {
		return false
	}
	return !slices.ContainsFunc(nodes, func(from *sim.Node) bool {
		return slices.ContainsFunc(nodes, func(to *sim.Node) bool { return !all.mustReach(from, to) })
	})
}

// distanceChecker verifies that no message goes further than the connectors allow.
type distanceChecker struct {
	baseChecker
	verified map[journey]bool
}

type journey struct {
	from, to *sim.Node
	dest     message.Destination
}

func (c distanceChecker) crossed(x sim.Crossing) {
	m, h := x.Message, x.History.Origin
	// A reply follows its requester, and a durable subscription's backlog its subscriber.
	followsClient := m.Destination.IsTemp() ||
		m.Extras().TargetConsumer.Connection == ingress.SuccessorConnection
	j := journey{from: h.At, to: x.To}
	if h.ResentElsewhere {
		j.from = c.nodeOf(m.BrokerPath[0])
	}
	if m.Destination == h.Dest { // A copy may have passed earlier lists under another name.
		j.dest = h.Dest
	}
	if followsClient || j.from == nil || c.verified[j] {
		return
	}
	c.verified[j] = true
	if !directionsOf(c.w, j.dest).mayReach(j.from, j.to) {
		c.violate(TooFar, "at %s by %v: %s", x.To.Name(), m.BrokerPath, x.History)
	}
}

// nodeOf returns nil for the id of a broker that has lost its disk since.
func (c distanceChecker) nodeOf(id message.BrokerID) *sim.Node {
	for _, n := range c.w.Nodes() {
		if n.ID() == id {
			return n
		}
	}
	return nil
}

// probe publishes to a topic on every broker, once the links have had time to return. Each open
// subscriber must get the messages of the brokers from which the connectors allow a path.
func (m *Monitor) probe(topic message.Destination) {
	m.w.Run(m.w.Slowed(reconnectTime + demandTime))
	subscribers := slices.DeleteFunc(m.w.Consumers(), func(s *sim.Consumer) bool {
		return !policy.Matches(s.Destination(), topic)
	})
	first := len(m.w.Ledger().Order)
	for _, n := range m.w.Nodes() {
		p := m.w.Client("probe-" + n.Name())
		p.Connect(n)
		for _, volatile := range []bool{false, true} {
			p.Send(sim.MessageSpec{To: topic, Volatile: volatile}, func(error) {})
		}
	}
	probes := slices.Clone(m.w.Ledger().Order[first:])
	links := directionsOf(m.w, topic)
	m.await(func() *Violation {
		for _, s := range subscribers {
			name, at := s.Client().Name(), s.Client().Node()
			isItsOwn := func(d *sim.Delivery) bool { return d.Application == name }
			for _, h := range probes {
				if !slices.ContainsFunc(h.Deliveries, isItsOwn) && links.mustReach(h.At, at) {
					return &Violation{Kind: Lost, Text: name + " on " + at.Name() + " never got " + h.String()}
				}
			}
		}
		return nil
	})
	m.await(m.undrained)
}
