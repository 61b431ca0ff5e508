package peering

import (
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/advisory"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Control implements bridge.Local.
func (p *Peering) Control(from network.Peer, text string, reply func(text string)) (valid bool) {
	return p.onLevel3(from.ID, p.ingress.BridgeRights(from.As, from.ID), text, reply)
}

// onLevel3 handles a control message of network.BalanceLevel: a skip query, a capacity query or a
// capacity report. It reports whether text is valid.
func (p *Peering) onLevel3(peer message.BrokerID, rights *access.Rights, text string,
	reply func(text string)) (valid bool) {
	if q, ok := network.ParseSkipQuery(text); ok {
		reply(network.SkipAnswer{ID: q.ID, Verdict: p.maySkip(peer, rights, q.Topics)}.Encode())
		return true
	}
	return p.onCapacity(peer, rights, text, reply)
}

// maySkip decides whether a peer may drop the messages that no advertised selector matches. A peer
// that may not send to a topic always gets SkipNo, which reveals nothing and loses no message.
func (p *Peering) maySkip(peer message.BrokerID, rights *access.Rights,
	topics []string) network.SkipVerdict {
	for _, name := range topics {
		topic := message.Destination{Kind: message.Topic, Name: name}
		if topic.IsComposite() || !rights.Has(access.Write, topic) ||
			p.dests.Virtual().Forwards(topic) {
			return network.SkipNo
		}
	}
	if p.advisories.Backlogged(peer) || p.advisories.AnyBridgeTo(peer,
		func(b advisory.Bridge) bool {
			n := b.(*subscription)
			return n.backlog.Len()+len(n.delayed) > 0
		}) {
		return network.SkipLater
	}
	return network.SkipYes
}
