package dest

import (
	"slices"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
)

// This file serves package ingress, for a message that a client sends to several linked brokers.

// The names that take the place of a peer's id in the keys of virtualState.fedByClients.
const (
	clientCopy    = "client"
	forwardedCopy = "forwarded"
)

// NoteClientCopy records that a virtual or composite destination has copied a client's message to
// d. m is the copy.
func (d *Destination) NoteClientCopy(m *message.Message) {
	d.fedByClient = true
	d.r.virtual.fedByClients.Add(&m.ID, d.copyKey(clientCopy, m.OriginalDestination), fedMessages)
}

// NoteCopyForwarded records that a client's message has left a queue. This record is newer than
// that of NoteClientCopy, and so lasts at least as long.
func (d *Destination) NoteCopyForwarded(m *message.Message) {
	if d.fedByClient {
		d.r.virtual.fedByClients.Add(&m.ID, d.copyKey(forwardedCopy, m.OriginalDestination), fedMessages)
	}
}

// HasClientCopy reports whether NoteClientCopy has recorded a copy that has not been forwarded.
// Otherwise two brokers could each drop the other's copy and leave none.
func (d *Destination) HasClientCopy(m *message.Message) bool {
	has := func(kind message.BrokerID) bool {
		return d.r.virtual.fedByClients.HasID(&m.ID, d.copyKey(kind, m.OriginalDestination))
	}
	isDerived := m.Origin() != nil // a dead letter or a moved message has the id of another message
	return d.fedByClient && !isDerived && has(clientCopy) && !has(forwardedCopy)
}

// IsFedByPeers reports whether a rule has given the destination a copy of any peer's message.
func (d *Destination) IsFedByPeers() bool { return d.fedByPeer }

// HasCopyFrom reports whether a rule has recently given the destination a copy of a message that
// came from a peer.
func (d *Destination) HasCopyFrom(peer message.BrokerID, m *message.Message) bool {
	return d.fedByPeer && d.r.virtual.fedByPeers.HasID(&m.ID, d.copyKey(peer, m.OriginalDestination))
}

// PutSecondCopy is Put for a message that the destination has had. A topic passes it to its peers
// only, and a queue ignores it.
func (d *Destination) PutSecondCopy(m *message.Message, w journal.Waiter) {
	if d.Queue == nil {
		m = WithoutRetainFlag(m)
		d.storeForPeers(Deposit{Message: m, Waiter: w})
		d.publishToPeers(m)
	}
}

// PutSecondCopy is the transactional form of Destination.PutSecondCopy.
func (s *Staged) PutSecondCopy(t Target) {
	if d := t.Dest; d.Queue == nil {
		t.Message = WithoutRetainFlag(t.Message)
		d.storeForPeers(Deposit{Message: t.Message, staged: s})
		s.forPeers = append(s.forPeers, t)
	}
}

// storeForPeers is the part of storeForDurables that serves network durable subscriptions.
func (d *Destination) storeForPeers(k Deposit) {
	if slices.ContainsFunc(d.PeerBindings, isClaimed) {
		k = d.r.hooks.Router.StoreForPeers(d, k)
	}
	for _, h := range d.PeerBindings {
		if !isClaimed(h) {
			k.offer(h)
		}
	}
}

func isClaimed(h *Binding) bool { return h.Sub.Metadata.Claimed() }
