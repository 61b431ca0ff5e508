package peering

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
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

// LeaveNetwork makes the other brokers retire this one when its links end.
func (p *Peering) LeaveNetwork() { p.peers.Leave() }

// dropMarksIfRetired is called when nothing is in doubt toward a peer. A mark is ahead of the last
// forward, so after a crash it would put messages in doubt that the peer has never been offered.
func (p *Peering) dropMarksIfRetired(peer message.BrokerID) {
	if p.peers.State(peer) != network.PeerRetired || len(p.doubtedQueues()[peer]) > 0 {
		return
	}
	for _, d := range p.dests.All() {
		if _, isMarked := d.Forwarding.Marks[peer]; isMarked {
			delete(d.Forwarding.Marks, peer)
			p.journal.Touch(&d.State)
		}
	}
}
