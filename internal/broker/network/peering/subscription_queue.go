package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file is the path of a queue message to a peer: the window, the forward and the peer's
// answer. The dispatch decision is in decide.go.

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
	n.wakeIfDeserted() // The queue checks the gates after each change of its consumers.
	if n.sub.Offloads && len(n.cursors) > 0 && n.cursors[0].dest.HasConsumersAnywhere() {
		// The messages are for that consumer.
		return message.RefusedUntilConsumersChange(message.NoDemand)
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
	n.noteSupplier(e.Message)
	n.countForward(d.Name, 1)
	d.CountDispatched()
	n.sub.Filter.Took(d.Name, ReplayPolicy(d.Policy), p.rt.Mono())
	p.ingress.Forwarded(d, e.Message, n.sub)
	m := e.Message
	if e.Redelivery > 0 {
		m = d.WithFailures(e)
	}
	n.forward(network.Delivery{Message: groups.WithOrderTime(d, e, m), Redelivery: e.RedeliveryCount(),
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
		n.p.doubts.Note(n.sub.Peer, d.ID)
	case network.Poisoned:
		d.Poison(e, "java.lang.Throwable: the peer "+string(n.sub.Peer)+" cannot take the message")
	}
}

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
