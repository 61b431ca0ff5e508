package peering

import (
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file says which subscriptions can take a message to the owner of its group, which package
// groups has chosen.

// leadsToOwners reports whether the consumers behind a subscription can own message groups.
func (p *Peering) leadsToOwners(d *dest.Destination, s *network.Subscription) bool {
	passesTTLs := p.rt.Roaming || d.LeasesGroupsByDefault()
	return s.Routed || (passesTTLs && s.Hopwire && !s.Static)
}

// UpdateGrouping implements groups.Route.
func (n *subscription) UpdateGrouping(d *dest.Destination, c *queue.Cursor) {
	c.Ungrouped = n.p.leadsToOwners(d, n.sub) && d.LeasesGroups()
	c.YieldsGroups = d.LeasesGroupsByDefault()
	if c.Ungrouped && c.YieldsGroups {
		d.Queue.CloseGroupsOf(c)
	}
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

// NeedsOwner implements groups.Route. A message follows its group's owner even toward a broker that
// it has visited. Without an owner, the message takes that path only as a replay.
func (n *subscription) NeedsOwner(d *dest.Destination, e *queue.Entry) bool {
	if len(e.Message.BrokerPath) == 0 {
		return false
	}
	k := n.candidateOf(d, e, n.p.rt.Mono(), fromPeer)
	return !k.mayReturn(n.sub) && n.sub.Filter.Decide(k).Reason == message.ReplayOff
}

// LeavesGroup implements groups.Route.
func (n *subscription) LeavesGroup(d *dest.Destination, group string,
	openedAt, leftAt time.Duration) bool {
	return n.p.consumers.KeepsGroup(d, group, openedAt, leftAt)
}

// GroupPrefers implements network.Candidate. With roamingClients or an explicit lease, package
// groups refuses an outsider each message that a route to an owner may carry. If that route left
// the message to the outsider, neither would take it.
func (k *candidate) GroupPrefers(own, rival message.ConsumerID) bool {
	p, d := k.p, k.dest
	if k.m.GroupID == "" || !d.LeasesGroups() || d.LeasesGroupsByDefault() {
		return false
	}
	route, other := p.subs.byID[own], p.subs.byID[rival]
	if route == nil || other == nil || p.leadsToOwners(d, other.sub) {
		return false
	}
	if hasLocalConsumer(d, k.m, k.redelivery, true) {
		return false // The local consumer takes the message, which is safer than either path.
	}
	// This is the test of MayCarry, which cannot be called here because it would overwrite k.
	asOwned := candidate{p: p, dest: d, m: k.m, redelivery: k.redelivery, arrived: k.arrived,
		now: k.now, kind: toAnyOwner, underway: true}
	return asOwned.mayTakeRoute(route.sub)
}

func (k *candidate) mayTakeRoute(s *network.Subscription) bool {
	if !k.p.leadsToOwners(k.dest, s) || (message.Visited(k.m.BrokerPath, s.Peer) && !k.mayReturn(s)) {
		return false
	}
	v := s.Filter.Decide(k)
	// Without a setting that asks for it, no message waits for an owner that it may never reach.
	if k.dest.LeasesGroupsByDefault() && (v.Reason == message.RemoteDenied || k.isTurnedBack(s)) {
		return false
	}
	return !dest.IsFinalRefusal(v)
}

// isTurnedBack reports whether a message has passed a subscription's peer again and again without
// reaching the consumers behind it. A TTL or a permission further on must be in its way.
func (k *candidate) isTurnedBack(s *network.Subscription) bool {
	const maxFailures = 2
	path := k.m.BrokerPath
	return message.Visits(path, s.Peer)-message.Visits(path, s.ConsumersBroker()) > maxFailures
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
