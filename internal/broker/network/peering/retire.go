package peering

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// KnownPeer implements bridge.Local.
func (p *Peering) KnownPeer(id message.BrokerID) network.KnownPeer { return p.peers.Peer(id) }

// KnownPeers returns the table of peers, sorted by name.
func (p *Peering) KnownPeers() []network.KnownPeer {
	return p.peers.Peers(network.PeerLinked, network.PeerAway, network.PeerRetired)
}

// OnRetired implements bridge.Local.
func (p *Peering) OnRetired(f func(network.KnownPeer)) {
	p.peers.Retired.Add(f)
	p.peers.Forgotten.Add(f)
}

// RetirePeer tells the whole network that a disconnected peer will not return.
func (p *Peering) RetirePeer(nameOrID string) (network.KnownPeer, error) {
	return p.peers.Retire(nameOrID)
}

// PeerWaits counts the messages that wait for one peer.
type PeerWaits struct {
	// InDoubt counts the messages in doubt, except those from before a restart that are not in memory.
	InDoubt int64
	// Kept counts the messages in the network durable subscriptions for the peer.
	Kept int64
}

// WaitsByPeer counts the messages of a destination that wait for peers, or with the zero value
// those of all destinations.
func (p *Peering) WaitsByPeer(of message.Destination) map[message.BrokerID]PeerWaits {
	all := map[message.BrokerID]PeerWaits{}
	for peer, count := range p.doubts.CountByPeer(of) {
		all[peer] = PeerWaits{InDoubt: count}
	}
	for _, s := range p.dests.NetworkDurables() {
		if of.IsZero() || policy.Covers(s.Dest.Name, of) {
			waits := all[s.Metadata.Peer]
			waits.Kept += s.Dest.Queue.Len()
			all[s.Metadata.Peer] = waits
		}
	}
	return all
}

// LeaveNetwork makes the other brokers retire this one when its links end.
func (p *Peering) LeaveNetwork() { p.peers.Leave() }
