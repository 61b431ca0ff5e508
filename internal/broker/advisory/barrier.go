package advisory

import "hopwire/internal/domain/message"

// WhenAdvertised implements roaming.Advisories. Whoever waits for it on the peer has a timeout, so
// it gives up after routeWait.
func (p *Publisher) WhenAdvertised(peer message.BrokerID, f func()) {
	until := p.rt.Mono() + routeWait
	hasBacklog := func(b Bridge) bool { return b.Backlog().Len() > 0 }
	var try func()
	try = func() {
		if p.rt.Mono() < until && (p.Backlogged(peer) || p.AnyBridgeTo(peer, hasBacklog)) {
			p.rt.After(syncPoll, try)
			return
		}
		f()
	}
	p.rt.Soon(try)
}

// SentToSpoke implements roaming.Advisories.
func (p *Publisher) SentToSpoke(peer message.BrokerID) (count uint64, isSpoke bool) {
	if !p.IsSpoke(peer) {
		return 0, false
	}
	return p.hub.spokes[peer].advisories, true
}

// SpokeLacks implements roaming.Advisories.
func (p *Publisher) SpokeLacks(peer message.BrokerID, queue string) bool {
	s := p.hub.spokes[peer]
	return s != nil && s.filtered && !s.has(message.Destination{Kind: message.Queue, Name: queue})
}

// countFor counts an advisory for a peer.
func (p *Publisher) countFor(peer message.BrokerID) {
	if s := p.hub.spokes[peer]; s != nil {
		s.advisories++
	}
}
