package advisory

import (
	"slices"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// WhenAdvertised implements roaming.Advisories. It does not wait for later advisories, which may
// never stop. It ends after channels.MaxWait, because the question that follows is then abandoned.
func (p *Publisher) WhenAdvertised(peer message.BrokerID, f func()) {
	began := p.rt.Mono()
	var marks []func() bool
	var try func()
	try = func() {
		marks = slices.DeleteFunc(marks, func(remains func() bool) bool { return !remains() })
		waited := p.rt.Mono() - began
		if len(marks) == 0 || waited > channels.MaxWait {
			f()
			return
		}
		p.rt.After(syncPoll+waited/16, try) // thousands of questions may wait on a slow link
	}
	p.rt.Soon(func() {
		p.tellYoung()
		p.endOpenDeferrals()
		p.sendEnds(peer)
		marks = p.markBacklogs(peer)
		try()
	})
}

// markBacklogs returns a dest.Backlog.Mark for each backlog of advisories to a peer.
func (p *Publisher) markBacklogs(peer message.BrokerID) (marks []func() bool) {
	for _, c := range p.subs.hopwireOf(peer) {
		if c.Backlog().Len() > 0 {
			marks = append(marks, c.Backlog().Mark())
		}
	}
	for _, l := range p.subs.byPeer[peer] {
		if l.Backlog().Len() > 0 {
			marks = append(marks, l.Backlog().Mark())
		}
	}
	return marks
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
