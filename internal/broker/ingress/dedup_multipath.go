package ingress

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A message can travel on two paths at once: after an in-doubt timeout, with forwardAhead, through
// ActiveMQ, or after its producer failed over. Two brokers could then each drop one copy as a
// duplicate of the other, and lose the message. A queue therefore drops a message only if the
// earlier copy came by the same path or has never left the queue. Package audit has the rule. This
// file records which copies have left.

// hasLocalCopy reports whether a local producer has sent the message to this queue and that copy
// cannot have been forwarded.
func hasLocalCopy(d *dest.Destination, id message.MessageID) bool {
	p := d.Producers
	if p == nil || !p.Has(id) || p.WasForwarded(id) {
		return false
	}
	// WasForwarded knows only this run. An earlier one may have forwarded what it could.
	exit := d.Forwarding.BootExit
	if exit == journal.ExitWhenDurable {
		return !p.Restored(id.Producer)
	}
	return exit == journal.NoExit
}

// pathHash identifies the path by which a peer's message came. An ActiveMQ peer counts by its name,
// because it resends under a new id after a restart.
func pathHash(path []message.BrokerID, peer *network.Peer) uint32 {
	last := len(path) - 1
	if last < 0 || !peer.Hopwire {
		return message.PathHash(path[:max(0, last)], peer.Name)
	}
	return message.PathHash(path[:last], string(path[last]))
}

// Forwarded records that a queue's message has been handed to a bridge.
func (in *Ingress) Forwarded(d *dest.Destination, m *message.Message, to *network.Subscription) {
	switch {
	case d.Durable != nil:
	case len(m.BrokerPath) == 0:
		if d.Producers != nil {
			d.Producers.MarkForwarded(m.ID)
		}
		d.NoteCopyForwarded(m)
	case d.Dedup != nil:
		in.markForwarded(d, m, to)
	default:
		l := &in.stateOf(d).load
		l.forwarded = append(l.forwarded, func() { in.markForwarded(d, m, to) })
		if !l.reading {
			in.LoadDedup(d, func() {})
		}
	}
}

// revokedVisits is the number of a message's latest visits whose records a replay revokes.
const revokedVisits = 16

// markForwarded marks the message's record. A replay to ActiveMQ also revokes its records, because
// ActiveMQ drops a returning message while it still has the original, and then sends that again.
func (in *Ingress) markForwarded(d *dest.Destination, m *message.Message,
	to *network.Subscription) {
	visits := message.Visits(m.BrokerPath, in.rt.ID)
	d.Dedup.MarkForwarded(message.DedupKeyAfter(m, d.Name, visits))
	if to.Hopwire || d.Gone || !message.Visited(m.BrokerPath, to.Peer) {
		return
	}
	defer in.journal.End(in.journal.Begin())
	for n := max(0, visits-revokedVisits); n <= visits; n++ {
		d.Dedup.Revoke(message.DedupKeyAfter(m, d.Name, n),
			func(peer message.BrokerID, key message.DedupKey) {
				in.storeRecord(d, peer, key)
				in.journal.WhenDurable(func() { d.Dedup.Confirm(key) })
			})
	}
}
