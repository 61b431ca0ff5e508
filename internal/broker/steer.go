package broker

import (
	"cmp"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// Describe implements bridge.Local.
func (b *Broker) Describe(id message.ConsumerID, behind network.RemoteDemand) {
	n := b.networks.subs[id]
	if n == nil {
		return
	}
	was := n.sub.RemoteDemand
	if behind.Selectors != was.Selectors {
		if was.Selectors == "" {
			b.uncacheSelectors(n.sub.Info)
		}
		b.cacheSelectors(n.sub.Info, behind.Selectors)
	}
	both := was.Groups
	if both.Join(behind.Groups); !behind.Routed || both != behind.Groups {
		n.leaseGroups()
	}
	n.sub.RemoteDemand = behind
	for _, cs := range n.slots {
		n.fit(cs)
		if behind.Routed && !was.Routed {
			cs.slot.Rescan()
		}
		if behind.Routed || was.Routed {
			cs.dest.queue.ConsumersChanged() // others may have left copies to it
		}
	}
	if behind.Routed != was.Routed {
		b.divert(n.sub.Info.Destination)
	}
	if behind != was {
		b.adviseBehind(n.sub.Info, behind)
	}
}

// adviseBehind tells the bridges of Hopwire peers what is behind a subscription by now.
func (b *Broker) adviseBehind(info *message.ConsumerInfo, behind network.RemoteDemand) {
	if !info.Destination.IsAdvisory() && b.heard() {
		b.adviseTo(true, "Consumer."+family(info.Destination), info,
			append(b.consumerProperties(info), behind.Properties()...))
	}
}

// fit tells a queue what follows from the consumers behind the subscription.
func (n *netSub) fit(cs consumerSlot) {
	cs.slot.Ungrouped = n.sub.Routed && cs.dest.leasesGroups()
	if n.sub.Weighted {
		cs.slot.SetWeight(1 + n.sub.Others)
	}
}

// origin is the broker to whose consumers the subscription is a route; "" when it is no route.
func (n *netSub) origin() message.BrokerID {
	if !n.sub.Routed {
		return ""
	}
	return n.sub.Info.BrokerPath[0]
}

// steer is the verdict of a route on a copy that came from a peer. One that is under way keeps to
// the route to its target, which gets shorter with each hop. One that has arrived, or whose target
// cannot be reached, sets out anew only if no consumer here takes it.
func (n *netSub) steer(d *destination, c *queue.Entry, now time.Duration) message.Decision {
	to, k := network.Targets(c.Message), n.b.candidateOf(d, c, now)
	k.underway, k.standbys = len(to) > 0, n.passesStandbys(d, c.Message)
	v := n.sub.Filter.Decide(k)
	switch {
	case final(v), k.underway && to[0] == n.origin():
	case k.underway && k.hasRoute(to[0]):
		return untilConsumersChange(message.OtherRoute)
	case k.LocalConsumer(true):
		return untilConsumersChange(message.LocalConsumerPresent)
	}
	return v
}

// candidateOf gives a queue's copy as filters see it, until the next is asked for.
func (b *Broker) candidateOf(d *destination, c *queue.Entry, now time.Duration) *candidate {
	b.networks.cand = candidate{b: b, dest: d, m: c.Message, redelivery: c.RedeliveryCount(),
		arrived: c.Arrived, now: now}
	return &b.networks.cand
}

// hasRoute reports whether a route to a broker takes the copy, now or later.
func (k *candidate) hasRoute(to message.BrokerID) bool {
	for _, n := range k.dest.nets {
		if n.sub.Routed && n.origin() == to && !final(n.sub.Filter.Decide(k)) {
			return true
		}
	}
	return false
}

// final reports whether a verdict is a refusal that does not end by itself.
func final(v message.Decision) bool {
	return v.Outcome != message.Deliver && v.Wake == message.WakeNever
}

func untilConsumersChange(r message.Reason) message.Decision {
	return message.Decision{Outcome: message.Refuse, Wake: message.WakeConsumers, Reason: r}
}

// setOut makes this broker the beginning of the way of a copy that it made of a peer's message: as
// a topic's it is for the brokers with subscribers that pass a test.
func (t target) setOut(due func(network.DurableRoute) bool) {
	if len(t.m.BrokerPath) == 0 {
		return
	}
	var to []message.BrokerID
	aim := func(w network.DurableRoute) {
		if t.dest.name.IsTopic() && due(w) {
			to = append(to, w.Origin())
		}
	}
	for _, n := range t.dest.nets {
		aim(network.DurableRoute{Path: []message.BrokerID{cmp.Or(n.origin(), n.sub.Peer)}, Ruled: n.sub.OwnVirtual})
	}
	for _, h := range t.dest.shares {
		for _, w := range h.sub.terms.AllWays() {
			aim(w)
		}
	}
	network.SetTargets(t.m, to)
}

// anyWay is for what takes the place of a queue's message, which no other broker can copy again.
func anyWay(network.DurableRoute) bool { return true }

// unruled is for other copies: where all brokers have the same rules, each makes its own.
func unruled(w network.DurableRoute) bool { return !w.Ruled }

// unconsign takes from a message that arrives what this broker alone may say.
func unconsign(m *message.Message) {
	if network.StoredTargets(m) != nil {
		network.SetTargets(m, nil)
	}
}
