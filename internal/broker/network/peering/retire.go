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
func (p *Peering) OnRetired(f func(network.KnownPeer)) { p.peers.Retired.Add(f) }

// RetirePeer retires a peer that has no link in the whole network; see peers.Directory.Retire.
func (p *Peering) RetirePeer(nameOrID string) (network.KnownPeer, error) {
	return p.peers.Retire(nameOrID)
}

// PeerWaits counts the messages that wait for one peer.
type PeerWaits struct {
	// InDoubt leaves out those that a restart has put in doubt, and that are not in memory.
	InDoubt int64
	// Kept is the size of its network durable subscriptions.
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
