package peering

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// This file is the path of a queue message to a peer: the window, the dispatch decision, the
// forward and the peer's answer.

func (n *subscription) hasCapacity() bool {
	return n.windowIsOpen() && !n.linkFull &&
		(n.durable == nil || n.p.state.Get(n.durable.Dest).unsynced < maxUnsynced)
}

// Gate implements queue.Subscriber.
func (n *subscription) Gate(now time.Duration) message.Decision {
	if n.durable != nil && n.durable.IsHeld() {
		n.awaitsRelease = true
		return message.RefusedUntilReady(message.Rerouting)
	}
	v := n.sub.Filter.Gate(now)
	if v.Outcome == message.Deliver && !n.hasCapacity() {
		return message.RefusedUntilReady(message.RemoteWindowFull)
	}
	return v
}

func (n *subscription) addInFlight() {
	if n.inFlight++; n.inFlight == 1 {
		n.lastSettled = n.p.rt.Tick
	}
}

// Claim implements queue.Claimer.
func (n *subscription) Claim(e *queue.Entry) bool {
	n.p.journal.Hurry() // the entry is forwarded when it is durable
	n.addInFlight()
	n.countForward(e.Message.Destination, 1)
	return n.hasCapacity() && n.hasRoomFor(e.Message.Destination)
}

// Unclaim implements queue.Claimer. If no Take follows, nothing else would wake the other queues of
// a wildcard now that the shared window has capacity again.
func (n *subscription) Unclaim(e *queue.Entry) {
	n.uncountClaim(e.Message.Destination)
	n.inFlight--
	if len(n.cursors) > 1 && n.inFlight == n.window()-1 {
		n.p.rt.Soon(n.resume)
	}
}

// Ready implements bridge.Local.
func (p *Peering) Ready(id message.ConsumerID) {
	if n := p.subs.byID[id]; n != nil {
		n.linkReady()
	}
}

// Serve implements bridge.Local.
func (p *Peering) Serve(id message.ConsumerID) {
	p.Ready(id)
	p.dests.Dispatch()
}

// moveToBack lets the subscription's other queues go before a queue that has just filled the link.
// They are dispatched in the order in which resume wakes them.
func (n *subscription) moveToBack(d *dest.Destination) {
	if i := slices.IndexFunc(n.cursors, func(c cursor) bool { return c.dest == d }); i >= 0 {
		c := n.cursors[i]
		n.cursors = append(slices.Delete(n.cursors, i, i+1), c)
	}
}

func (n *subscription) linkReady() {
	n.linkFull = false
	n.resume()
}

func (n *subscription) resume() {
	if !n.hasCapacity() {
		return
	}
	for _, c := range n.cursors {
		c.Ready()
	}
	n.drainBacklog()
}

// Lookup implements queue.Selective.
func (n *subscription) Lookup() message.Lookup {
	if f, ok := n.sub.Filter.(network.SelectiveFilter); ok && n.durable == nil {
		return f.Lookup()
	}
	return nil
}

// DecideEntry implements queue.Subscriber.
func (n *subscription) DecideEntry(e *queue.Entry, now time.Duration) message.Decision {
	p, m := n.p, e.Message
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
		d = p.dests.Find(m.Destination)
	}
	v := n.decideQueued(d, e, now)
	if v.Outcome == message.Deliver && n.yields(d, e, now) {
		v = message.RefusedUntilConsumersChange(message.RemoteWindowFull)
		v.At = now + rivalCheck
	}
	return v
}

// decideQueued is the dispatch decision for an entry of a queue.
func (n *subscription) decideQueued(d *dest.Destination, e *queue.Entry,
	now time.Duration) message.Decision {
	p, m := n.p, e.Message
	if p.drains.Holds(d, m) {
		return message.RefusedUntilConsumersChange(message.Draining)
	}
	if p.cfg.MonitorSplits && n.consumersMovedHere() {
		return message.RefusedUntilConsumersChange(message.ConsumerMoved)
	}
	direction := groups.DirectionOf(d, n.sub, e)
	if direction == groups.ToOwner {
		return n.decideToOwner(d, e, now)
	}
	if len(m.BrokerPath) == 0 {
		return n.Decide(d, m, e.RedeliveryCount(), e.Arrived, now)
	}
	v := n.decideForwarded(d, e, now)
	if direction == groups.Unordered || v.Reason != message.ReplayOff {
		return v
	}
	if n.sub.Routed && !p.candidateOf(d, e, now).LocalConsumer(true) { // it needs an owner
		return n.decideToOwner(d, e, now)
	}
	return message.RefusedUntilConsumersChange(v.Reason) // it may yet go back to an owner
}

// decideForwarded is the dispatch decision for a message that has come from a peer.
func (n *subscription) decideForwarded(d *dest.Destination, e *queue.Entry,
	now time.Duration) (v message.Decision) {
	if n.sub.Routed {
		v = n.decideRouted(d, e, now)
	} else {
		v = n.decide(n.forwardedCandidate(d, e, now))
	}
	if v.Reason == message.ReplayOff || v.Reason == message.LocalConsumerPresent {
		v = n.decideShared(d, e, now, v)
	}
	return n.untilAwaited(d, e, now, v)
}

// Decide implements dest.Bridge. d is nil for an advisory.
func (n *subscription) Decide(d *dest.Destination, m *message.Message, redelivery int32,
	arrived, now time.Duration) message.Decision {
	n.p.candidate = candidate{p: n.p, dest: d, m: m, redelivery: redelivery, arrived: arrived,
		now: now}
	return n.decide(&n.p.candidate)
}

func (n *subscription) decide(k *candidate) message.Decision {
	p, d := n.p, k.dest
	if !n.sub.Hopwire && d != nil && d.IsPlainQueue() {
		// The replay delay to ActiveMQ counts from the latest of the arrival, ActiveMQ's last resend and
		// this broker's start. Earlier times are unreliable, because the clock may have jumped.
		k.arrived = max(k.arrived, p.ingress.LastResend(d), p.rt.Started)
	}
	k.onlyStandbys = n.overridesStandbys(d, k.m)
	return n.sub.Filter.Decide(k)
}

// consumersMovedHere reports whether all the remote consumers have failed over to this broker,
// which the peer has not noticed yet (monitorConnectionSplits).
func (n *subscription) consumersMovedHere() bool {
	r, ok := n.sub.Sink.(network.ConsumerSet)
	return ok && r.All(func(id message.ConsumerID) bool {
		return n.p.consumers.Has(n.p.conns.ByID(id.Connection), id)
	})
}

// overridesStandbys reports whether a message goes to the remote exclusive consumer although there
// are local consumers. It returns to that consumer's broker only once, so that it cannot circulate
// between brokers that disagree on the owner.
func (n *subscription) overridesStandbys(d *dest.Destination, m *message.Message) bool {
	return d != nil && d.IsExclusive(n.sub.Info) &&
		message.Visits(m.BrokerPath, cmp.Or(n.origin(), n.sub.Peer)) <= 1
}

// Take implements queue.Subscriber.
func (n *subscription) Take(e *queue.Entry) bool {
	p := n.p
	p.peers.ForwardedTo(n.sub.Peer)
	e.HandTo(n)
	if n.durable != nil {
		n.takeDurable(e)
		return n.hasCapacity()
	}
	d := p.dests.Find(e.Message.Destination)
	n.addInFlight()
	n.forwards++
	n.countForward(d.Name, 1)
	d.CountDispatched()
	n.sub.Filter.Took(d.Name, ReplayPolicy(d.Policy), p.rt.Mono())
	p.ingress.Forwarded(d, e.Message, n.sub)
	m := e.Message
	if e.Redelivery > 0 {
		m = d.WithFailures(e)
	}
	n.forward(network.Delivery{Message: groups.WithStamp(d, e, m), Redelivery: e.RedeliveryCount(),
		Ref: message.EntryRef{Destination: d.Name, Seq: e.Seq}})
	d.NotifyDispatched(e.Message, n.sub.Info.ID)
	if n.linkFull {
		n.moveToBack(d)
	}
	return n.hasCapacity() && n.hasRoomFor(d.Name)
}

// Settle implements bridge.Local. A reference names the local entry, not the message id, so a late
// answer cannot delete a message that has come back meanwhile.
func (p *Peering) Settle(id message.ConsumerID, refs []message.EntryRef, how network.Settlement) {
	n := p.subs.byID[id]
	if n == nil {
		return
	}
	n.lastSettled = p.rt.Tick
	for _, ref := range refs {
		switch {
		case n.durable != nil:
			n.settleDurable(ref, how)
		case ref.Destination.IsTopic():
			n.settleTopic(ref.Destination, how)
		default:
			if d := p.dests.Find(ref.Destination); d != nil {
				if e := d.Queue.HeldEntry(ref.Seq); e != nil && e.Owner == any(n) {
					n.settle(d, e, how)
				}
			}
		}
	}
	n.linkReady()
	p.ingress.SpaceFreed()
}

func (n *subscription) settle(d *dest.Destination, e *queue.Entry, how network.Settlement) {
	n.inFlight--
	n.answers++
	n.countForward(d.Name, -1)
	if how != network.Acked && how != network.Skipped && n.p.rt.Trace.Wants(e.Message) {
		s := n.step(trace.Returned, d.Name)
		if how == network.InDoubt {
			s.Reason = message.InDoubt
		}
		n.p.rt.Trace.Record(e.Message, s)
	}
	switch how {
	case network.Acked:
		e.ConfirmedByPeer = n.sub.Hopwire && !n.sub.ForwardAhead
		n.p.removeForwarded(d, e, n.sub.Peer)
	case network.Skipped:
		d.Trace(trace.Dropped, message.SelectorNoMatch, e.Message)
		d.Reasons[message.SelectorNoMatch]++
		d.Consume(e)
	case network.Returned:
		d.Queue.Place(e)
	case network.Redelivered:
		d.MarkRedelivered(e)
		d.Queue.Place(e)
	case network.InDoubt:
		e.MarkInDoubt(n.sub.Peer)
		d.Forwarding.Doubts++
		n.p.doubts.Note(n.sub.Peer, d.ID)
	case network.Poisoned:
		d.Poison(e, "java.lang.Throwable: the peer "+string(n.sub.Peer)+" cannot take the message")
	}
}

// step returns a step of a message that is being traced.
func (n *subscription) step(kind trace.Kind, d message.Destination) trace.Step {
	s := trace.Step{Kind: kind, Dest: d, Party: "broker " + n.p.peers.Name(n.sub.Peer)}
	if info := n.sub.Info; info.SubscriptionName != "" {
		s.Subscription = trace.Subscription{ClientID: info.ClientID, Name: info.SubscriptionName}
	}
	return s
}

func (p *Peering) removeForwarded(d *dest.Destination, e *queue.Entry, to message.BrokerID) {
	d.CountDeparture(traffic.Exit{How: traffic.Forwarded, Peer: to}, 1)
	d.Counts.Forwarded++
	p.rt.Counts.Forwarded++
	d.Consume(e)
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

// candidate is a message as a bridge's filter sees it.
type candidate struct {
	p            *Peering
	dest         *dest.Destination
	m            *message.Message
	redelivery   int32
	arrived, now time.Duration
	underway     bool
	shared       bool // it may go back, whatever the local consumers want; see decideShared
	onlyStandbys bool // the local consumers are standbys of a remote exclusive consumer
	awaited      bool // see isAwaited
	followsOwner bool // it is a reply, and may go back to where its requester has moved
	bridgesGaps  bool // a consumer that the queue expects counts as a local one
}

// candidateOf returns a queue entry as a candidate, which is valid until the next one is made.
func (p *Peering) candidateOf(d *dest.Destination, e *queue.Entry, now time.Duration) *candidate {
	p.candidate = candidate{p: p, dest: d, m: e.Message, redelivery: e.RedeliveryCount(),
		arrived: e.Arrived, now: now}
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
	r.WhenNoConsumers = r.WhenNoConsumers || k.shared || k.followsOwner
	r.Awaited = k.awaited
	r.OwnerHasLeft = k.dest.Temp.OwnerHasLeft
	return r
}

// LocalConsumer implements network.Candidate.
func (k *candidate) LocalConsumer(matching bool) bool {
	if k.onlyStandbys || k.shared {
		return false
	}
	if k.bridgesGaps && k.p.consumers.Expects(k.dest, k.m, k.redelivery) {
		return true
	}
	return slices.ContainsFunc(k.dest.Consumers, func(c dest.Consumer) bool {
		return !matching || c.Decide(k.m, k.redelivery).Outcome == message.Deliver
	})
}
