package peering

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file tells a bridge's filter (session/ttl.go) how far a message could have got from its
// origin.

// Distance implements bridge.Local.
func (p *Peering) Distance(path []message.BrokerID, d message.Destination,
	to message.BrokerID) (hops int, ok bool) {
	return p.channels.Distances.Hops(path, d, to)
}

// ConnectorRemoved is called when a network connector has been removed, and its links have closed.
func (p *Peering) ConnectorRemoved(name string) { p.channels.Distances.NoteRemoval(name) }

// OriginReaches implements network.Candidate.
func (k *candidate) OriginReaches(c *network.Channel) (reaches, isSuccessor bool) {
	l := k.p.channels.Find(c)
	// The kind sentHere may be a virtual destination's copy, which the origin may have made already.
	if l == nil || k.kind == sentHere || !k.dest.IsPlainQueue() || len(k.m.BrokerPath) == 0 {
		return false, false
	}
	// This broker made the copy from a topic. The origin never had it, and the peer may have its own.
	if slices.Contains(network.FedQueues(k.m), network.CopiedOnTheWay) {
		return false, false
	}
	origin := k.p.originOf(k.m)
	isSuccessor = origin.Is(l.Peer, l.PeerName)
	followsGroup := (k.kind == toOwner || k.kind == toAnyOwner) && k.dest.LeasesGroupsByDefault()
	switch {
	case !isSuccessor && l.LeadsToSpoke():
		return false, false
	case followsGroup && k.kind == toAnyOwner && l.AwaitsReach(origin, k.dest.Name):
		return true, isSuccessor // No other consumer may get the message before the answer has come.
	case !isSuccessor && !followsGroup && k.isWantedHere(true):
		k.awaitsConsumers = l.MayReach(origin, k.dest.Name)
		return false, false
	}
	reaches = l.Reaches(origin, k.dest.Name)
	return reaches, reaches && isSuccessor
}

// noteIfStranded lets the bridges open other paths to the subscription's consumers, after the
// subscription has refused a message. No other path helps if the consumers are on the peer itself.
func (n *subscription) noteIfStranded(d *dest.Destination, e *queue.Entry) {
	if n.sub.Routed || len(n.sub.Info.BrokerPath) < 2 {
		return
	}
	f, ok := n.sub.Filter.(network.SuppressingFilter)
	if ok && !hasLocalConsumer(d, e.Message, e.RedeliveryCount(), true) {
		f.NoteStranded()
	}
}

// awaitConsumers returns the refusal of a message that stays only because a local consumer wants
// it. While a local consumer has no selector, a change of consumers need not cause a rescan.
func (n *subscription) awaitConsumers(v message.Decision) message.Decision {
	if len(n.cursors) == 1 && n.hasUnselectiveRival() {
		n.awaitsLocal = true
	} else {
		v.Wake = message.WakeConsumers
	}
	return v
}

// wakeIfDeserted rescans the queue once the last local consumer without a selector has gone.
func (n *subscription) wakeIfDeserted() {
	if n.awaitsLocal && (len(n.cursors) != 1 || !n.hasUnselectiveRival()) {
		n.awaitsLocal = false
		n.p.rt.Soon(func() { n.p.Wake(n.sub.Info.ID) })
	}
}

// hasUnselectiveRival reports whether the subscription's only queue has or expects a local consumer
// without a selector.
func (n *subscription) hasUnselectiveRival() bool {
	d := n.cursors[0].dest
	takesAll := func(c dest.Consumer) bool { return c.Info().Selector == "" }
	expected := n.p.consumers.Expected(d)
	return slices.ContainsFunc(d.Consumers, takesAll) ||
		(expected != nil && n.shares() && takesAll(expected))
}

func (p *Peering) originOf(m *message.Message) channels.Origin {
	return channels.Origin{ID: m.BrokerPath[0], Name: p.peers.FormerOrigin(m)}
}

// leadsBack reports whether the subscription's path contains a broker that a message has visited,
// or its peer has replaced the message's origin.
func (n *subscription) leadsBack(m *message.Message) bool {
	isVisited := func(id message.BrokerID) bool { return message.Visited(m.BrokerPath, id) }
	return slices.ContainsFunc(n.sub.Info.BrokerPath, isVisited) ||
		n.p.originOf(m).Is(n.sub.Peer, n.p.peers.Name(n.sub.Peer))
}

// distancesChanged wakes the subscriptions that have refused a message because of its TTL.
func (p *Peering) distancesChanged(struct{}) {
	var held []*subscription
	for _, n := range p.subs.byID {
		if n.isHeldByTTL {
			held = append(held, n)
		}
	}
	slices.SortFunc(held, func(a, b *subscription) int { return cmp.Compare(a.number, b.number) })
	for _, n := range held {
		n.isHeldByTTL = false
		p.Wake(n.sub.Info.ID)
	}
}

// reachAnswered offers a queue's messages to the bridges again, after an answer about their reach.
func (p *Peering) reachAnswered(queue message.Destination) {
	if !p.hasMessages(queue) {
		return
	}
	d := p.dests.Find(queue)
	for _, c := range d.Queue.Cursors() {
		if c.Network {
			c.Rescan()
		}
	}
	if d.IsOrdered() { // The local consumers may have left messages to their groups' owners.
		d.ConsumersChanged()
	}
}

func (p *Peering) hasMessages(queue message.Destination) bool {
	d := p.dests.Find(queue)
	return d != nil && d.Queue.Len() > 0
}
