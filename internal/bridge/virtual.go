package bridge

import (
	"slices"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// subjectOf gives what an advisory tells. ActiveMQ tells of a target's consumer twice under one id,
// for the target and for the virtual destination: here these are two consumers, and the second asks
// for all of a topic, as the target keeps also what its consumer does not take.
func (b *Bridge) subjectOf(m *message.Message) message.Command {
	if b.hello.HopwireLevel > 0 || !isShadow(m) {
		return m.Data
	}
	const apart = "<virtual"
	switch c := m.Data.(type) {
	case *message.ConsumerInfo:
		second := *c
		second.ID.Connection += apart
		if c.Destination.IsTopic() {
			second.Selector = ""
		}
		return &second
	case *message.RemoveInfo:
		if id, ok := c.Object.(message.ConsumerID); ok {
			id.Connection += apart
			return &message.RemoveInfo{Object: id}
		}
	}
	return m.Data
}

// passFed leaves a message that goes out those of its fed queues whose copies can follow it, over
// any link to the peer. The others are queues of the peer's own, which it feeds itself.
func (b *Bridge) passFed(m *message.Message) {
	var left []network.Fed
	for _, f := range network.FedOf(m) {
		for _, link := range b.home.bridges {
			if link.peer.ID != b.peer.ID || b.hello.HopwireLevel == 0 {
				continue
			}
			if r := link.reach(f, m); r != network.Nowhere {
				left = append(left, network.Fed{Queue: f.Queue, Reach: r, Detour: f.Detour})
				break
			}
		}
	}
	network.SetFed(m, left)
}

// reach tells how far behind the peer the link brings a queue's copy of a message, now or when a
// consumer comes. Where it cannot be sure it says Nowhere.
func (b *Bridge) reach(f network.Fed, m *message.Message) network.Reach {
	t, o, q := b.table, b.opts, f.Queue
	carried, _ := t.rules.permit(q)
	served := slices.ContainsFunc(t.by[q], func(d *demand) bool { return d.state == active })
	spent := o.MessageTTL > -1 && message.Hops(m.BrokerPath, b.self.ID)+f.Detour >= int(o.MessageTTL)
	switch {
	case !slices.Contains(carried, q), t.rules.refuses(q) != "",
		b.home.guarded && b.as != nil && !served: // rights at home may keep it here
		return network.Nowhere
	case t.rules.static.Covers(q) && !spent && f.Reach != network.ByRoutes:
		return f.Reach.Over(network.Anywhere)
	case !served && !b.hearsOf(q):
		return network.Nowhere
	case t.routed:
		return f.Reach.Over(network.ByRoutes)
	case spent:
		return network.Nowhere
	case o.ConsumerTTL == -1:
		return f.Reach.Over(network.Anywhere)
	}
	return f.Reach.Over(network.Reach(max(0, o.ConsumerTTL-1)))
}

// hearsOf reports whether the peer would tell of a consumer of a queue that the lists permit.
func (b *Bridge) hearsOf(queue message.Destination) bool {
	return !b.opts.StaticBridge && b.unseen == "" &&
		(b.opts.DestinationFilter == "" || policy.Matches(b.opts.advisoryTopic(),
			message.Destination{Kind: message.Topic, Name: consumerAdvisory + "Queue." + queue.Name}))
}

// isShadow reports whether an advisory tells of a consumer as one of a virtual destination.
func isShadow(advisory *message.Message) bool {
	return strings.HasPrefix(advisory.Destination.Name, network.VirtualAdvisory)
}

// shadowSeen takes a route of the peer that a virtual destination there feeds. Messages have to
// come to the rule, so that is a consumer of the peer itself.
func (b *Bridge) shadowSeen(c *message.ConsumerInfo) {
	if why := b.table.admitRoute(c.BrokerPath); why != "" {
		b.notDemand(c, why)
		return
	}
	b.consumerSeen(&message.ConsumerInfo{ID: c.ID, Destination: c.Destination},
		network.Behind{Ruled: true})
}
