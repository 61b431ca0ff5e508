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
// shorter path is not delivered, but follows the first from one network durable subscription to the
// next as a shortcut (network.Shortcut). It takes the place of the first where that ran out of
// hops. A non-durable subscription gets the later copy if the first cannot reach its subscribers.
//
// Hopwire brokers know the distances between them, and a detour among them costs no hops. So this
// matters where a path begins on ActiveMQ, or leads through it.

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
// firstHops is used if no record has the hops of the first copy. to are the targets for routed
// subscriptions.
func (r *Router) forwardShortcut(d *dest.Destination, s *ingress.Send, firstHops int,
	to []message.BrokerID) {
	// A queue's earlier copy is the message itself, which has stayed here or gone on.
	if !d.Name.IsTopic() || (len(d.Bindings) == 0 && len(d.Bridges) == 0) {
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
	needy := bridgesThatNeed(d, s.Message, fewest)
	if len(d.Bindings) == 0 && len(needy) == 0 {
		return
	}
	defer r.journal.End(r.journal.Begin())
	m := dest.WithoutRetainFlag(s.Message).Clone()
	network.SetTargets(m, nil)
	r.ingress.Stamp(m, false)
	d.RestoreFed(m, first-hops)
	pl := r.planFor(d, addressed{m: m, to: to, published: true})
	for i := range pl.legs {
		pl.legs[i].makeShortcut(d, fewest)
	}
	needy = slices.DeleteFunc(needy, func(b dest.Bridge) bool {
		return pl.covering(b.Subscription()) != nil
	})
	pl.store(dest.Deposit{Message: m}, network.Publication{})
	for _, b := range needy {
		b.Publish(d, m)
	}
}

// hopCounter is an optional interface of a subscription's Sink.
type hopCounter interface {
	NeedsShorterCopy(m *message.Message, earlierHops int) bool
}

// bridgesThatNeed returns the non-durable subscriptions of the peers that need a duplicate. It
// returns all subscriptions of such a peer, because only one of them carries each message.
func bridgesThatNeed(topic *dest.Destination, m *message.Message, earlierHops int) []dest.Bridge {
	var peers []message.BrokerID
	for _, b := range topic.Bridges {
		s := b.Subscription()
		if x, ok := s.Sink.(hopCounter); ok && x.NeedsShorterCopy(m, earlierHops) {
			peers = append(peers, s.Peer)
		}
	}
	if len(peers) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(topic.Bridges), func(b dest.Bridge) bool {
		s := b.Subscription()
		return s.Addresser != nil || !slices.Contains(peers, s.Peer)
	})
}

// makeShortcut turns a leg into a shortcut if the earlier copy, after earlierHops hops, was
// still within the leg's TTL.
func (l *leg) makeShortcut(topic *dest.Destination, earlierHops int) {
	t := &l.binding.Sub.Metadata
	ttl := int(t.MessageTTL)
	if t.Routed || !l.forPeer || ttl > -1 && ttl <= earlierHops {
		return
	}
	l.forPeer = false
	// The leg also carries the message for the peer's other subscriptions, such as a wildcard's.
	relays := func(h *dest.Binding) bool {
		return h.Sub.Metadata.Peer == t.Peer && h.Sub.Metadata.Relays
	}
	if !slices.ContainsFunc(topic.PeerBindings, relays) {
		return
	}
	l.beyond = []message.BrokerID{network.Shortcut(earlierHops + 1)}
	if ttl == earlierHops+1 { // the earlier copy was for the peer alone; see StoredTargets
		l.beyond = append(l.beyond, network.AllBrokers)
	}
}
