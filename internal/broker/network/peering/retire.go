package peering

import (
	"math"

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

// divertFrom reconsiders the topic messages that wait for a peer which has just been retired.
func (p *Peering) divertFrom(retired network.KnownPeer) {
	if retired.Cause != network.Removed {
		return
	}
	for _, s := range p.dests.NetworkDurables() {
		if s.Metadata.Peer == retired.ID {
			p.divert(s)
		}
	}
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
	for peer, ids := range p.doubtedQueues() {
		var waits PeerWaits
		for _, id := range ids {
			if d := p.dests.ByID(id); d != nil && d.Queue != nil && (of.IsZero() || d.Name == of) {
				waits.InDoubt += int64(len(p.doubtsOf(d, peer, 0, math.MaxUint64, math.MaxInt)))
			}
		}
		all[peer] = waits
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
