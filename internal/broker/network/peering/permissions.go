package peering

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// MayResumeDurable implements session.Durables.
func (p *Peering) MayResumeDurable(k network.DurableKey, as *message.Principal,
	peer message.BrokerID) bool {
	s := p.dests.FindDurable(k.ClientID, k.Name)
	return s == nil || s.MayResume(p.ingress.BridgePermissions(as, peer))
}

// MayDeleteDurable implements session.Durables.
func (p *Peering) MayDeleteDurable(k network.DurableKey, as *message.Principal,
	peer message.BrokerID) bool {
	s := p.dests.FindDurable(k.ClientID, k.Name)
	return s == nil || s.MayDelete(p.ingress.BridgePermissions(as, peer))
}

// checkOwner returns an error if the subscription would consume from a durable subscription that
// its user may not resume. A handover also deletes it in the end.
func (n *subscription) checkOwner() error {
	switch s := n.p.dests.FindDurable(n.sub.Info.ClientID, n.sub.Info.SubscriptionName); {
	case s == nil:
	case n.sub.Successor != 0:
		return s.CheckDelete(n.perms)
	case n.sub.Durable != nil:
		return s.CheckBridge(n.perms)
	}
	return nil
}
