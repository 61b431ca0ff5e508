package topicroutes

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Under a network TTL, a topic message that first arrives by a detour has fewer hops left than it
// should. They may run out on this broker or on any later one. A copy that then arrives by a
// shorter path is not delivered, but follows the first copy from broker to broker as a shortcut
// (network.Shortcut). Where the first copy ran out of hops, the shortcut becomes an ordinary
// message again.

// ReceiveShortcut handles a send if it is a shortcut, and reports whether it is. A shortcut is
// never delivered here, even if the record of the first copy is long gone.
func (r *Router) ReceiveShortcut(d *dest.Destination, s *ingress.Send) bool {
	hops := network.ShortcutOf(s.Message)
	if hops == 0 || !d.Name.IsTopic() {
		return false
	}
	var to []message.BrokerID
	if slices.Contains(network.Targets(s.Message), network.AllBrokers) {
		to = everybody
	}
	s.CountDuplicate(d)
	r.forwardShortcut(d, s, hops, to)
	s.ConfirmDuplicate()
	return true
}

// RouteDuplicate is called for a peer's message that has arrived before, perhaps by a longer path.
func (r *Router) RouteDuplicate(d *dest.Destination, s *ingress.Send) {
	r.forwardShortcut(d, s, 0, nil)
}

// forwardShortcut passes a duplicate on to the peers if it has come by fewer hops than before.
// firstHops is the number in the message's Shortcut marker, or 0. It is used if no record has the
// hops of the first copy. to are the targets for routed subscriptions.
func (r *Router) forwardShortcut(d *dest.Destination, s *ingress.Send, firstHops int,
	to []message.BrokerID) {
	if !d.Name.IsTopic() || len(d.Bindings)+len(d.Bridges) == 0 {
		return
	}
	hops := len(s.Message.BrokerPath)
	first, fewest := d.Dedup.ArrivedAgain(s.DedupKey(), hops)
	if first == 0 {
		first, fewest = firstHops, firstHops
	}
	if fewest <= hops || !slices.Contains(r.dests.Expand(s.Name), d.Name) {
		return
	}
	defer r.journal.End(r.journal.Begin())
	m := dest.WithoutRetainFlag(s.Message).Clone()
	network.SetTargets(m, nil)
	r.ingress.Stamp(m, false)
	d.RestoreFed(m, first-hops)
	pl := r.planFor(d, addressed{m: m, to: to, published: true})
	for i := range pl.legs {
		pl.legs[i].makeShortcut(fewest)
	}
	pl.store(dest.Deposit{Message: m}, network.Publication{})

	if d.Name != s.Name || s.IsForScheduler() || m.Expired(r.rt.Wall()) {
		return
	}
	admitted := d.Dedup.Admitted(s.DedupKey())
	// The list is complete before the first Publish, which may reuse the plan's memory.
	bridges := slices.DeleteFunc(slices.Clone(d.Bridges), func(b dest.Bridge) bool {
		// Package ingress offers an ordinary duplicate to the subscriptions that missed the first copy.
		getsDuplicate := firstHops == 0 && b.Missed(admitted)
		return getsDuplicate || !pl.needsShortcut(b.Subscription(), m)
	})
	publishShortcut(d, bridges, m, fewest)
}

// needsShortcut reports whether a bridge's non-durable subscription is the only way for a shortcut
// to reach that bridge's peer. A route needs no shortcut, because it has no TTL.
func (pl *plan) needsShortcut(s *network.Subscription, m *message.Message) bool {
	if s.Addresser != nil || message.Visited(m.BrokerPath, s.Peer) {
		return false
	}
	stored := pl.toward(s.Peer)
	return stored == nil || (stored.forPeer && pl.covering(s) == nil)
}

// publishShortcut gives a duplicate to bridges' non-durable subscriptions. The earlier copy had
// arrived here after earlierHops hops.
func publishShortcut(topic *dest.Destination, bridges []dest.Bridge, m *message.Message,
	earlierHops int) {
	marked := WithTargets(m, []message.BrokerID{network.Shortcut(earlierHops + 1)})
	for _, b := range bridges {
		switch s := b.Subscription(); {
		case s.MessageTTL > -1 && int(s.MessageTTL) <= earlierHops:
			b.Publish(topic, m) // the TTL kept the earlier copy from this peer
		case s.Hopwire: // ActiveMQ would ignore the marker, and deliver the message again
			b.Publish(topic, marked)
		}
	}
}

// makeShortcut turns a leg into a shortcut if the earlier copy, after earlierHops hops, was
// still within the leg's TTL.
func (l *leg) makeShortcut(earlierHops int) {
	t := &l.binding.Sub.Metadata
	ttl := int(t.MessageTTL)
	if t.Routed || !l.forPeer || ttl > -1 && ttl <= earlierHops {
		return
	}
	l.forPeer = false
	if !t.Relays {
		return
	}
	l.beyond = []message.BrokerID{network.Shortcut(earlierHops + 1)}
	if ttl == earlierHops+1 { // the earlier copy was for the peer alone; see StoredTargets
		l.beyond = append(l.beyond, network.AllBrokers)
	}
}
