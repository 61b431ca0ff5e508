package peering

import (
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/advisory"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// MaySkip implements bridge.Local.
func (p *Peering) MaySkip(from network.Peer, topics []string) network.SkipVerdict {
	return p.maySkip(from.ID, p.ingress.BridgePermissions(from.As, from.ID), topics)
}

// maySkip decides whether a peer may drop the messages that no advertised selector matches. A peer
// that may not send to a topic always gets SkipNo, which reveals nothing and loses no message.
func (p *Peering) maySkip(peer message.BrokerID, perms *access.Permissions,
	topics []string) network.SkipVerdict {
	for _, name := range topics {
		topic := message.Destination{Kind: message.Topic, Name: name}
		if topic.IsComposite() || !perms.Has(access.Write, topic) ||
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
