package peering

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file says which subscriptions can take a message to the owner of its group, which package
// groups has chosen.

// leadsToOwners reports whether the consumers behind a subscription can own message groups.
func (p *Peering) leadsToOwners(s *network.Subscription) bool {
	return s.Routed || (p.rt.Roaming && s.Hopwire && !s.Static)
}

// MayCarry implements groups.Route.
func (n *subscription) MayCarry(d *dest.Destination, e *queue.Entry) bool {
	now := n.p.rt.Mono()
	if !d.LeasesGroups() {
		v := n.decideQueued(d, e, now)
		return !dest.IsFinalRefusal(v) && v.Reason != message.ReplayOff
	}
	return n.candidateOf(d, e, now, toAnyOwner).mayTakeRoute(n.sub)
}

func (k *candidate) mayTakeRoute(s *network.Subscription) bool {
	if !k.p.leadsToOwners(s) || (message.Visited(k.m.BrokerPath, s.Peer) && !k.mayReturn(s)) {
		return false
	}
	return !dest.IsFinalRefusal(s.Filter.Decide(k))
}

// mayReturn reports whether the message of a group may go back to a subscription's peer.
func (k *candidate) mayReturn(s *network.Subscription) bool {
	p, d := k.p, k.dest
	if s.Routed {
		return true
	}
	// Without routing this is a replay, which each broker on the way may forbid.
	pool := p.state.Get(d).pools[s.ConsumersBroker()]
	return !d.Policy.Bridge.ForbidsReplay() && pool != nil && shares(s) && !pool.noReturn
}

// isDetour reports whether a shorter path to the same consumers takes the message. Only links with
// a TTL can give several paths to the same consumers.
func (n *subscription) isDetour(k *candidate) bool {
	s := n.pool(k.dest)
	return s != nil && !n.sub.Routed && s.via.Peer != n.sub.Peer && k.mayTakeRoute(s.via)
}

// mayGetGroup reports whether an idle report may move a forwarded message of an unowned message
// group to the subscription's consumers. The group's later messages follow, so a message may return
// to a broker only once. Otherwise a backlog would move each time that the group closes.
func (n *subscription) mayGetGroup(d *dest.Destination, e *queue.Entry) bool {
	return message.Visits(e.Message.BrokerPath, n.sub.ConsumersBroker()) <= 1 &&
		groups.DirectionOf(d, n.sub, e) == groups.Unowned
}
