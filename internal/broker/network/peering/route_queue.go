package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// decideRouted is a route's dispatch decision for a queue message that has come from a peer. A
// message with a target keeps to the route to that broker, which gets shorter with each hop. One
// that has reached its target, or whose target is unreachable, takes another route only if no local
// consumer wants it, or to relieve those consumers.
func (n *subscription) decideRouted(d *dest.Destination, e *queue.Entry,
	now time.Duration) message.Decision {
	to, k := network.Targets(e.Message), n.forwardedCandidate(d, e, now)
	k.underway, k.onlyStandbys = n.isUnderway(e.Message), n.overridesStandbys(d, e.Message)
	v := n.sub.Filter.Decide(k)
	switch {
	case dest.IsFinalRefusal(v), k.underway && to[0] == n.origin():
	case len(to) > 0 && to[0] == n.p.beyond: // a spoke has left the choice to this hub
		if k.underway && (k.LocalConsumer(true) || k.hasRouteOnward() || n.hasReturned(d, e.Message)) {
			return n.decideShared(d, e, now, message.RefusedUntilConsumersChange(message.OtherRoute))
		}
	case k.underway && k.hasRoute(to[0]):
		return message.RefusedUntilConsumersChange(message.OtherRoute)
	case k.LocalConsumer(true) && !n.relieves(d, e):
		return message.RefusedUntilConsumersChange(message.LocalConsumerPresent)
	}
	return v
}

// hasReturned reports whether a message has gone back to the peer before, and the peer can ask for
// it by an offer.
func (n *subscription) hasReturned(d *dest.Destination, m *message.Message) bool {
	s := n.pool(d)
	if s == nil || !n.shares() || d.Policy.Bridge.ForbidsReplay() {
		return false
	}
	canAsk := s.way == network.WayBack || s.way == network.WayUnknown
	return canAsk && message.Visits(m.BrokerPath, n.sub.Peer) > 1
}

// isUnderway reports whether a message may take this route back without replay, because it has a
// target. One that came by a summary route may return only to its sender that way.
func (n *subscription) isUnderway(m *message.Message) bool {
	to := network.Targets(m)
	return len(to) > 0 && (to[0] != n.p.beyond || n.leadsToSender(m))
}

// leadsToSender reports whether the peer is the broker that a forwarded message has just come from.
func (n *subscription) leadsToSender(m *message.Message) bool {
	return m.BrokerPath[len(m.BrokerPath)-1] == n.sub.Peer
}

// hasRoute reports whether a route to a broker will take the message, now or later.
func (k *candidate) hasRoute(to message.BrokerID) bool {
	return slices.ContainsFunc(k.dest.Bridges, func(b dest.Bridge) bool {
		s := b.Subscription()
		return s.Routed && dest.RouteOrigin(s) == to && !dest.IsFinalRefusal(s.Filter.Decide(k))
	})
}

// hasRouteOnward reports whether a route will take the message that does not lead back.
func (k *candidate) hasRouteOnward() bool {
	return slices.ContainsFunc(k.dest.Bridges, func(b dest.Bridge) bool {
		s := b.Subscription()
		return s.Routed && !message.Visited(k.m.BrokerPath, s.Peer) &&
			!dest.IsFinalRefusal(s.Filter.Decide(k))
	})
}
