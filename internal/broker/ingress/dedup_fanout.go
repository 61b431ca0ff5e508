package ingress

import (
	"slices"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
)

// A client with ActiveMQ's fanout: transport sends each message to several brokers, under one id.
// If those are linked, a broker gets the message from the client and from a peer, in either order.
// Such a client logs in like a failover: client, so this file applies to both.
//
//   - If the client is first, the peer's message is a duplicate (Send.lookup). The client's copy
//     has at least as many hops left, so nothing needs to go on.
//   - If the peer is first, a queue drops the client's copy. A topic gives it only to its peers,
//     because a TTL may have kept the first copy from them.
//
// The rule applies to each target of a virtual or composite destination by itself.

// mayBeFannedOut reports whether a peer may bring the message of a client's send too.
func (s *Send) mayBeFannedOut() bool {
	return s.mayBeResent() && len(s.Message.BrokerPath) == 0 &&
		(s.in.peers.Count() > 0 || len(s.in.peers.Links()) > 0)
}

// isSecondCopy reports whether a peer has brought a target's copy of a client's message before. If
// not, it records the copy for the peer's message to come.
func (s *Send) isSecondCopy(t dest.Target) bool {
	d := t.Dest
	if s.hasPeerRecord(d, t.Message) {
		return true
	}
	if d.Name == s.Name { // its audit of producers has recorded the message
		return false
	}
	// The peer may have brought the message to the virtual destination, which has then fed d.
	wasFedBy := func(l peers.Link) bool { return d.HasCopyFrom(l.Peer.ID, t.Message) }
	if d.IsFedByPeers() && s.hasPeerRecord(s.FindDest(), s.Message) &&
		slices.ContainsFunc(s.in.peers.Links(), wasFedBy) {
		if d.Queue == nil || len(d.Consumers) > 0 {
			return true
		}
		// That copy may have no hop left to reach the queue's consumers, so both are kept.
		t.Message.RedeliveryCounter = max(t.Message.RedeliveryCounter, 1)
	}
	d.NoteClientCopy(t.Message)
	return false
}

// hasPeerRecord reports whether a peer has forwarded m to d, which may be nil.
func (s *Send) hasPeerRecord(d *dest.Destination, m *message.Message) bool {
	return d != nil && d.Dedup != nil && d.Dedup.Len() > 0 &&
		d.Dedup.Lookup(message.DedupKeyAfter(m, d.Name, 0)) != audit.Unknown
}

// checkSentHereToo sets the redelivered flag of a peer's message that counts as new, if its
// producer may have sent it to this broker too. That copy may have left, or be too old to be known.
func (in *Ingress) checkSentHereToo(d *dest.Destination, s *Send) {
	m := s.Message
	if m.Origin() != nil { // a dead letter or a moved message has the id of another message
		return
	}
	source := d
	if !m.OriginalDestination.IsZero() {
		source = in.dests.Find(dest.First(m.OriginalDestination))
	}
	if source != nil && source.Producers != nil && source.Producers.MayHave(m.ID) &&
		!message.Visited(m.BrokerPath, in.rt.ID) {
		s.markRedelivered()
	}
}
