package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/network/temps"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// This file decides whether a queue's message leaves on a subscription. The package comment lists
// everything that can hold the message back.

// DecideEntry implements queue.Subscriber.
func (n *subscription) DecideEntry(e *queue.Entry, now time.Duration) message.Decision {
	if n.durable != nil {
		if v := n.decideDurable(e, now); v.Outcome == message.Refuse {
			return v
		}
		return message.Decision{} // Take removes an entry that is to be discarded
	}
	var d *dest.Destination
	if len(n.cursors) == 1 {
		d = n.cursors[0].dest
	} else {
		d = n.p.dests.Find(e.Message.Destination)
	}
	n.p.candidate.awaitsConsumers = false
	v := n.decideQueued(d, e, now)
	if !n.sub.Routed && (v.Reason == message.TTLMessage || v.Reason == message.OtherRoute) {
		n.isHeldByTTL = true
		if n.p.candidate.awaitsConsumers && dest.IsFinalRefusal(v) {
			v = n.awaitConsumers(v)
		}
	}
	if v.Reason == message.TTLMessage || v.Reason == message.ReplayOff {
		n.noteIfStranded(d, e)
	}
	if v.Outcome == message.Deliver && n.yields(d, e, now) {
		v = message.RefusedUntilConsumersChange(message.RemoteWindowFull)
		v.At = now + rivalCheck
	}
	return v
}

// decideQueued is the dispatch decision for an entry of a queue, whatever the peer's congestion.
func (n *subscription) decideQueued(d *dest.Destination, e *queue.Entry,
	now time.Duration) message.Decision {
	if n.p.drains.Holds(d, e.Message) {
		return message.RefusedUntilConsumersChange(message.Draining)
	}
	if (n.p.cfg.MonitorSplits && n.consumersMovedHere()) || n.requesterMovedHere(d, e) {
		return message.RefusedUntilConsumersChange(message.ConsumerMoved)
	}
	direction := groups.DirectionOf(d, n.sub, e)
	if direction == groups.ToOwner { // The group's order outranks every local consumer.
		return n.decideToOwner(d, e, now)
	}
	if len(e.Message.BrokerPath) == 0 { // A client sent the message here, so it cannot be a return.
		return n.sub.Filter.Decide(n.candidateOf(d, e, now, sentHere))
	}
	k := n.candidateOf(d, e, now, fromPeer)
	v := n.sub.Filter.Decide(k)
	if n.sub.Routed && !dest.IsFinalRefusal(v) {
		v = n.decideRouted(k, e, v)
	}
	// An idle report from the peer's consumers can overrule these two refusals.
	if v.Reason == message.ReplayOff || v.Reason == message.LocalConsumerPresent {
		v = n.decideShared(d, e, now, v)
	}
	switch {
	case direction == groups.Unordered || v.Reason != message.ReplayOff:
		return n.untilAwaited(d, e, now, v)
	case n.sub.Routed && !hasLocalConsumer(d, e.Message, e.RedeliveryCount(), true):
		return n.decideToOwner(d, e, now) // The message's group needs an owner, and has none here.
	}
	return message.RefusedUntilConsumersChange(v.Reason) // The message may yet return to an owner.
}

// decideRouted returns the filter's decision v on a message from a peer, unless the message is for
// another route or for a local consumer.
func (n *subscription) decideRouted(k *candidate, e *queue.Entry,
	v message.Decision) message.Decision {
	d, to := k.dest, network.Targets(k.m)
	switch {
	case k.underway && to[0] == n.origin():
		// This route leads to the message's target, and each hop brings the message closer.
	case len(to) > 0 && to[0] == n.p.beyond:
		// A spoke has left the choice to this hub. The message goes back to that spoke only if nobody
		// else takes it, or on an idle report.
		if k.underway && (k.LocalConsumer(true) || k.hasRouteOnward() || n.hasReturned(d, k.m)) {
			return n.decideShared(d, e, k.now, message.RefusedUntilConsumersChange(message.OtherRoute))
		}
	case k.underway && k.hasRoute(to[0]):
		// The message is on its way to a target that another route leads to.
		return message.RefusedUntilConsumersChange(message.OtherRoute)
	case k.LocalConsumer(true) && !n.relieves(d, e):
		// The message has reached its target, or the target is unreachable. A further hop would gain
		// nothing.
		return message.RefusedUntilConsumersChange(message.LocalConsumerPresent)
	}
	return v
}

// decideShared reconsiders, in the light of idle reports, the refusal of a forwarded message that
// would have to go back, or that a local consumer or another route wants. A local consumer keeps
// the message only if its selector matches, even without selectorAware. Otherwise a policy that
// allows replay would strand messages that move on without any policy.
func (n *subscription) decideShared(d *dest.Destination, e *queue.Entry, now time.Duration,
	refusal message.Decision) message.Decision {
	st, m := n.p.state.Get(d), e.Message
	s := st.pools[n.sub.Info.BrokerPath[0]]
	if s == nil || !n.shares() {
		return refusal
	}
	back := n.leadsBack(m)
	if back && d.Policy.Bridge.ForbidsReplay() {
		return refusal
	}
	k := n.candidateOf(d, e, now, onIdleReport)
	local := k.isWantedHere(true)
	wanted := local || refusal.Reason == message.OtherRoute
	v := n.sub.Filter.Decide(k)
	if dest.IsFinalRefusal(v) {
		return v
	}
	st.update(n.p, d)
	stays := message.RefusedUntilConsumersChange(refusal.Reason)
	if local {
		stays.Reason = message.LocalConsumerPresent
	}
	// A group, or the queue of an exclusive consumer, must not be spread over consumers.
	hasOneOwner := st.exclusive || (m.GroupID != "" && !n.mayGetGroup(d, e))
	needsReport := wanted || n.bounces(st, m)
	rule, isDetour := s.rule, n.sub.Peer != s.via.Peer
	if isDetour && !wanted && !s.shortestPathTakes(k) {
		rule = s.ruleOver(n.sub)
		isDetour = false
	}
	switch {
	case wanted && hasOneOwner:
		return stays
	case rule == network.ReturnClosed, back && rule == network.ReturnForbidden:
		return stays // a broker on the path would refuse the message
	case isDetour: // idle reports are for the shortest path, unless the message may not take that path
		return message.RefusedUntilConsumersChange(message.OtherRoute)
	case v.Outcome != message.Deliver, e.Held(): // a claimed entry has had its idle report
		return v
	case rule == network.ReturnUnknown: // RemoteSilent and RemoteBusy make the pool ask for a report
		return message.RefusedUntilConsumersChange(message.RemoteSilent)
	case needsReport && !s.hasIdleReportFor(e):
		return message.RefusedUntilConsumersChange(message.RemoteBusy)
	}
	return v
}

// decideToOwner decides for a subscription that leads to the owner of an entry's message group.
func (n *subscription) decideToOwner(d *dest.Destination, e *queue.Entry,
	now time.Duration) message.Decision {
	isReplay := !n.sub.Routed && message.Visited(e.Message.BrokerPath, n.sub.Peer)
	k := n.candidateOf(d, e, now, toOwner)
	v := n.sub.Filter.Decide(k)
	switch s := n.pool(d); {
	case dest.IsFinalRefusal(v):
		return v
	case !k.mayTakeRoute(n.sub), n.isDetour(k):
		return message.RefusedUntilConsumersChange(message.OtherRoute)
	case isReplay && s != nil && s.rule != network.ReturnAllowed:
		// This refusal asks for an idle report, which says whether messages may return.
		return message.RefusedUntilConsumersChange(message.RemoteSilent)
	}
	return n.untilAwaited(d, e, now, v)
}

// consumersMovedHere reports whether all the remote consumers have failed over to this broker,
// which the peer has not noticed yet (monitorConnectionSplits).
func (n *subscription) consumersMovedHere() bool {
	r, ok := n.sub.Sink.(network.ConsumerSet)
	return ok && r.All(func(id message.ConsumerID) bool {
		return n.p.consumers.Has(n.p.conns.ByID(id.Connection), id)
	})
}

// requesterMovedHere reports whether a reply's requester has failed over to this broker, and the
// subscription leads to the consumer that the requester has left behind. If the requester has moved
// on again, the end of its connection here offers the reply to the subscription once more.
func (n *subscription) requesterMovedHere(d *dest.Destination, e *queue.Entry) bool {
	owner := d.Temp.Owner
	return owner != nil && owner.Info.FailoverReconnect && temps.LeadsToOwner(n.sub, d.Name) &&
		hasLocalConsumer(d, e.Message, e.RedeliveryCount(), true)
}

// isUnderway reports whether a message has a target, and so may take this route back even without
// replayWhenNoConsumers. A message that came by a summary route may return only to its sender.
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

// hasRouteOnward reports whether a route to a peer that the message has not visited will take it.
func (k *candidate) hasRouteOnward() bool {
	return slices.ContainsFunc(k.dest.Bridges, func(b dest.Bridge) bool {
		s := b.Subscription()
		return s.Routed && !message.Visited(k.m.BrokerPath, s.Peer) &&
			!dest.IsFinalRefusal(s.Filter.Decide(k))
	})
}

// ReplayPolicy returns a policy's conditionalNetworkBridgeFilterFactory settings.
func ReplayPolicy(e *policy.Entry) network.Replay {
	f := e.Bridge
	if !f.Conditional {
		return network.Replay{}
	}
	return network.Replay{WhenNoConsumers: f.ReplayWhenNoConsumers, SelectorAware: f.SelectorAware,
		Delay: f.ReplayDelay, RateLimit: f.RateLimit, RateDuration: f.RateDuration}
}

// passage says how a message came here, or why it may leave. It decides the flags of a candidate.
type passage uint8

const (
	sentHere     passage = iota // a client has sent the message here, or it is a topic message
	fromPeer                    // a peer has forwarded the message here
	onIdleReport                // an idle report may send it back, despite local consumers
	toOwner                     // it goes to its message group's owner, despite local consumers
	toAnyOwner                  // like toOwner, but only to test whether it could ever go
)

// candidate is a message as a bridge's filter sees it.
type candidate struct {
	p            *Peering
	dest         *dest.Destination
	m            *message.Message
	redelivery   int32
	arrived, now time.Duration
	kind         passage

	underway     bool
	onlyStandbys bool // the local consumers are standbys of a remote exclusive consumer
	awaited      bool // there is a new reason to send the message back without delay
	followsOwner bool // the message is a reply, and may go back to where its requester has moved
	bridgesGaps  bool // a local consumer that has just closed and is expected back still counts
	// awaitsConsumers is set by OriginReaches if only a local consumer keeps the message here.
	awaitsConsumers bool
}

// Decide implements dest.Bridge. d is nil for an advisory.
func (n *subscription) Decide(d *dest.Destination, m *message.Message, redelivery int32,
	arrived, now time.Duration) message.Decision {
	k := candidate{dest: d, m: m, redelivery: redelivery, arrived: arrived, now: now}
	return n.sub.Filter.Decide(n.complete(k, nil))
}

// candidateOf returns a queue entry as a candidate, which is valid until the next one is made.
func (n *subscription) candidateOf(d *dest.Destination, e *queue.Entry, now time.Duration,
	kind passage) *candidate {
	return n.complete(candidate{dest: d, m: e.Message, redelivery: e.RedeliveryCount(),
		arrived: e.Arrived, now: now, kind: kind}, e)
}

// complete sets all the flags of a candidate. e is its queue entry, and may be nil for sentHere.
func (n *subscription) complete(k candidate, e *queue.Entry) *candidate {
	p, d := n.p, k.dest
	switch k.kind {
	case fromPeer, onIdleReport:
		k.awaited = n.isAwaited(d, e, k.now)
		k.underway = n.sub.Routed && n.isUnderway(k.m)
		k.followsOwner = d.Name.IsTemp() && n.sub.Hopwire && !d.Policy.Bridge.ForbidsReplay()
		k.bridgesGaps = n.shares() // without idle reports, the peer could not ask for the message
	case toOwner:
		mayCircle := message.Visits(k.m.BrokerPath, n.sub.Peer) >= maxGroupMoves
		k.awaited = !mayCircle || n.isAwaited(d, e, k.now)
		k.underway = true
	case toAnyOwner:
		k.underway = true
	}
	if k.kind == sentHere || k.kind == fromPeer {
		k.onlyStandbys = n.overridesStandbys(d, k.m)
		if !n.sub.Hopwire && d != nil && d.IsPlainQueue() {
			// The replay delay to ActiveMQ counts from the latest of the arrival, ActiveMQ's last resend
			// and this broker's start. Earlier times are unreliable, because the clock may have jumped.
			k.arrived = max(k.arrived, p.ingress.LastResend(d), p.rt.Started)
		}
	}
	k.p = p
	p.candidate = k // A new candidate for each message would cost an allocation.
	return &p.candidate
}

// Message implements network.Candidate.
func (k *candidate) Message() *message.Message { return k.m }

// Arrived implements network.Candidate.
func (k *candidate) Arrived() time.Duration { return k.arrived }

// Now implements network.Candidate.
func (k *candidate) Now() time.Duration { return k.now }

// Underway implements network.Candidate.
func (k *candidate) Underway() bool { return k.underway }

// Replay implements network.Candidate.
func (k *candidate) Replay() network.Replay {
	r := ReplayPolicy(k.dest.Policy)
	r.WhenNoConsumers = r.WhenNoConsumers || k.kind == onIdleReport || k.followsOwner
	r.Awaited = k.awaited
	r.OwnerHasLeft = k.dest.Temp.OwnerHasLeft
	return r
}

// LocalConsumer implements network.Candidate.
func (k *candidate) LocalConsumer(matching bool) bool {
	return !k.onlyStandbys && k.kind != onIdleReport && k.isWantedHere(matching)
}

func (k *candidate) isWantedHere(matching bool) bool {
	return (k.bridgesGaps && k.p.consumers.Expects(k.dest, k.m, k.redelivery)) ||
		hasLocalConsumer(k.dest, k.m, k.redelivery, matching)
}

func hasLocalConsumer(d *dest.Destination, m *message.Message, redelivery int32,
	matching bool) bool {
	return slices.ContainsFunc(d.Consumers, func(c dest.Consumer) bool {
		return !matching || c.Decide(m, redelivery).Outcome == message.Deliver
	})
}
