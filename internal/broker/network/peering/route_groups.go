package peering

import (
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file takes a message to the owner of its group, which package groups has chosen.

// maxGroupMoves is how often a message goes to the same broker without the growing delay of a
// replay. A backlog follows each new consumer, but must not circle fast between brokers that
// disagree.
const maxGroupMoves = 32

// leadsToOwners reports whether the consumers of a subscription can own groups.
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
	return n.p.groupCandidate(d, e, now).mayTakeRoute(n.sub)
}

// groupCandidate is candidateOf for a message that goes to its owner, whatever local consumers
// want.
func (p *Peering) groupCandidate(d *dest.Destination, e *queue.Entry,
	now time.Duration) *candidate {
	k := p.candidateOf(d, e, now)
	k.underway = true
	return k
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
	return !d.Policy.Bridge.ForbidsReplay() && pool != nil && shares(s) && !pool.noWayBack
}

// decideToOwner is the dispatch decision of a subscription that leads to the owner of an entry.
func (n *subscription) decideToOwner(d *dest.Destination, e *queue.Entry,
	now time.Duration) message.Decision {
	path := e.Message.BrokerPath
	mayCircle := message.Visits(path, n.sub.Peer) >= maxGroupMoves
	isAwaited := !mayCircle || n.isAwaited(d, e, now)
	k := n.p.groupCandidate(d, e, now)
	k.awaited = isAwaited
	v := n.sub.Filter.Decide(k)
	switch s := n.pool(d); {
	case dest.IsFinalRefusal(v):
		return v
	case !k.mayTakeRoute(n.sub), n.isDetour(k):
		return message.RefusedUntilConsumersChange(message.OtherRoute)
	case !n.sub.Routed && s != nil && s.way != network.WayBack && message.Visited(path, n.sub.Peer):
		// This refusal asks for an offer, which says whether there is a way back.
		return message.RefusedUntilConsumersChange(message.RemoteSilent)
	}
	return n.untilAwaited(d, e, now, v)
}

// isDetour reports whether a shorter path to the same consumers takes the message. Only links with
// a TTL have several.
func (n *subscription) isDetour(k *candidate) bool {
	s := n.pool(k.dest)
	return s != nil && !n.sub.Routed && s.via.Peer != n.sub.Peer && k.mayTakeRoute(s.via)
}

// mayGetGroup reports whether the subscription's consumers may ask for a forwarded message of a
// group. All its later messages follow, so a backlog does not go to and fro each time that it
// closes.
func (n *subscription) mayGetGroup(d *dest.Destination, e *queue.Entry) bool {
	return message.Visits(e.Message.BrokerPath, n.sub.ConsumersBroker()) <= 1 &&
		groups.DirectionOf(d, n.sub, e) == groups.Unowned
}
