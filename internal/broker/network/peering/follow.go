package peering

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/network/channels"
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

// OriginReaches implements network.Candidate.
func (k *candidate) OriginReaches(c *network.Channel) (reaches, isSuccessor bool) {
	l := k.p.channels.Find(c)
	// A virtual destination asks as sentHere, about a copy that the origin may have made already.
	if l == nil || k.kind == sentHere || !k.dest.IsPlainQueue() || len(k.m.BrokerPath) == 0 {
		return false, false
	}
	origin := k.p.originOf(k.m)
	isSuccessor = origin.Is(l.Peer, l.PeerName)
	switch {
	case !isSuccessor && l.LeadsToSpoke():
		return false, false
	case !isSuccessor && k.isWantedHere(true):
		k.awaitsConsumers = l.MayReach(origin, k.dest.Name)
		return false, false
	}
	reaches = l.Reaches(origin, k.dest.Name)
	return reaches, reaches && isSuccessor
}

func (p *Peering) originOf(m *message.Message) channels.Origin {
	return channels.Origin{ID: m.BrokerPath[0], Name: p.peers.FormerOrigin(m)}
}

// leadsBack reports whether the subscription's path contains a broker that a message has visited,
// or the successor of its origin.
func (n *subscription) leadsBack(m *message.Message) bool {
	isVisited := func(id message.BrokerID) bool { return message.Visited(m.BrokerPath, id) }
	return slices.ContainsFunc(n.sub.Info.BrokerPath, isVisited) ||
		n.p.originOf(m).Is(n.sub.Peer, n.p.peers.Name(n.sub.Peer))
}

// distancesChanged offers the messages again that a TTL has held back.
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
