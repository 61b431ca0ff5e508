package peering

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Mirror implements bridge.Local.
func (p *Peering) Mirror(from network.Peer, info *message.DestinationInfo, inactive bool) error {
	name := info.Destination
	if err := dest.CheckName(name); err != nil {
		return err
	}
	if name.IsComposite() || name.IsAdvisory() {
		return nil
	}
	d, perms := p.dests.Find(name), p.ingress.BridgePermissions(from.As, from.ID)
	var err error
	switch {
	case info.Op == message.AddDestination && d == nil:
		if err = perms.Check(access.Create, name); err == nil {
			p.advisories.Mirror(info, func() { p.dests.Get(name) })
		}
	case info.Op != message.RemoveDestination || d == nil || isUsedByOthers(d, from.ID):
	case inactive && (d.KeepsForRecovery() || d.Queue != nil && d.Queue.Len() > 0):
	default:
		if err = perms.Check(access.Delete, name); err != nil {
			return err
		}
		reason := message.DestinationRemoved
		if inactive {
			reason = message.Inactive
		}
		p.advisories.Mirror(info, func() {
			err = d.RemoveFor(true, reason, "the destination was removed on broker "+from.Name+
				", and the bridge's destinationFilter asks for such advisories")
		})
		p.ingress.SpaceFreed()
	}
	return err
}

// isUsedByOthers reports whether a destination has subscribers apart from the bridges to peer.
// Those bridges do not count, because they may be static, or still forwarding their last messages.
func isUsedByOthers(d *dest.Destination, peer message.BrokerID) bool {
	return len(d.Consumers)+len(d.Bindings) > 0 ||
		slices.ContainsFunc(d.Bridges, func(b dest.Bridge) bool { return b.Subscription().Peer != peer })
}
