package check

import (
	"cmp"
	"slices"

	"hopwire/internal/bridge/options"
	"hopwire/internal/broker/access"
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
	from, to  *sim.Node
	isReverse bool // it is the half of a duplex connector that leads to the connector's broker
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
		all = append(all, direction{l.From, l.To, false, l.Options})
		if l.Options.Duplex {
			all = append(all, direction{l.To, l.From, true, l.Options})
		}
	}
	return all
}

// permitted returns the directions whose users may read and write a destination.
func (all directions) permitted(d message.Destination) directions {
	return slices.DeleteFunc(slices.Clone(all), func(x direction) bool {
		reader, writer := x.UserName, cmp.Or(x.RemoteUserName, x.UserName)
		if x.isReverse {
			reader, writer = writer, reader
		}
		return !x.from.Permits(reader, access.Read, d) || !x.to.Permits(writer, access.Write, d)
	})
}

// leadsAstray reports whether a static list draws a destination's messages from one broker to
// another, whether or not a consumer is there. The list's subscription is advertised like a
// consumer, so under a consumerTTL above 1 the list may be that of a connector further on.
func (all directions) leadsAstray(from, to *sim.Node, d message.Destination) bool {
	isStatic := func(x direction) bool { return options.NewRules(x.Options).Static.Matches(d) }
	isStaticFurtherOn := func(x direction) bool {
		return isStatic(x) && x.from != from && all.mustReach(to, x.from)
	}
	return slices.ContainsFunc(all, func(x direction) bool {
		hearsFurther := isWithin(2, x.ConsumerTTL) && slices.ContainsFunc(all, isStaticFurtherOn)
		return x.from == from && x.to == to && (isStatic(x) || hearsFurther)
	})
}

// watchStaticLists returns the set of messages that a static list has drawn to another broker.
func watchStaticLists(w *sim.World) (astray map[*sim.History]bool) {
	astray = map[*sim.History]bool{}
	if !slices.ContainsFunc(w.Links(), func(l sim.Link) bool {
		return len(l.Options.StaticallyIncluded) > 0
	}) {
		return astray
	}
	w.Ledger().OnCross(func(x sim.Crossing) {
		if d := x.Message.Destination; directionsOf(w, d).leadsAstray(x.From, x.To, d) {
			astray[x.History] = true
		}
	})
	return astray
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
// advisory each pass all TTLs.
func (all directions) mustReach(from, consumer *sim.Node) bool {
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
// consumer has left it.
func (all directions) followConsumers(nodes []*sim.Node) bool {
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
	from, to   *sim.Node
	dest       message.Destination
	isDelivery bool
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

// delivered applies the permissions too. A message that its receiver refuses has still crossed.
func (c distanceChecker) delivered(d *sim.Delivery) {
	h := d.History
	if h.Dest.Kind != message.Queue || h != h.Origin || len(d.Path) == 0 || !d.DeadIn.IsZero() {
		return
	}
	j := journey{from: c.nodeOf(d.Path[0]), to: d.Node, dest: h.Dest, isDelivery: true}
	if j.from == nil || c.verified[j] {
		return
	}
	c.verified[j] = true
	if !directionsOf(c.w, j.dest).permitted(j.dest).mayReach(j.from, j.to) {
		c.violate(TooFar, "delivered on %s by %v: %s", j.to.Name(), d.Path, h)
	}
}

// nodeOf returns nil for the id of a broker that has lost its disk since.
func (m *Monitor) nodeOf(id message.BrokerID) *sim.Node {
	for _, n := range m.w.Nodes() {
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
	links := directionsOf(m.w, topic).permitted(topic)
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
