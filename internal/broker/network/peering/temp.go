package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// RemoteTempTimeout is how long a remote temporary destination may stay unconfirmed: while there is
// no link to its peer, or after a new link has started. A reply thus survives a short outage.
const RemoteTempTimeout = time.Minute

// tempPeer is a peer whose temporary destinations have stand-ins here. It advertises removals only
// while a link is up. A new link advertises the destinations that exist, so any other is gone.
type tempPeer struct {
	links int           // that advertise temporary destinations
	since time.Duration // of the last change of links or confirmation; monotonic
	timer bool
}

// HasPeers reports whether a client may fail over to another broker that shares its temporary
// destinations, now or when a link is back.
func (p *Peering) HasPeers() bool { return len(p.tempPeers) > 0 || p.peers.AnyAway() }

// TempPeerCount returns the number of peers whose temporary destinations are being tracked.
func (p *Peering) TempPeerCount() int { return len(p.tempPeers) }

func (p *Peering) tempLinkChanged(e network.Event) {
	if !e.Temps {
		return
	}
	id := e.Peer.ID
	t := p.tempPeers[id]
	if t == nil {
		t = &tempPeer{}
		p.tempPeers[id] = t
	}
	t.since = p.rt.Mono()
	if e.Started {
		// With an additional link, the older ones may be dead and may have lost a removal.
		if t.links++; t.links == 1 {
			return
		}
	} else if t.links--; t.links > 0 {
		return
	}
	for _, d := range p.dests.Temps() {
		switch {
		case d.Temp.Peer != id:
		case d.Temp.Owner != nil:
			d.SetOwnerPath(nil) // a new link will advertise it again
		default:
			d.Temp.Unconfirmed = true
			p.scheduleSweep(id, t)
		}
	}
	p.forgetTempPeer(id, t)
}

func (p *Peering) forgetTempPeer(id message.BrokerID, t *tempPeer) {
	if t.links == 0 && !t.timer {
		delete(p.tempPeers, id)
	}
}

func (p *Peering) scheduleSweep(id message.BrokerID, t *tempPeer) {
	if !t.timer {
		t.timer = true
		p.rt.After(t.since+RemoteTempTimeout-p.rt.Mono(), func() {
			t.timer = false
			p.sweepTemps(id, t)
			p.forgetTempPeer(id, t)
		})
	}
}

// sweepTemps removes a peer's unconfirmed temporary destinations that have no subscribers.
func (p *Peering) sweepTemps(id message.BrokerID, t *tempPeer) {
	if p.rt.Mono() < t.since+RemoteTempTimeout {
		p.scheduleSweep(id, t)
		return
	}
	reason, why := message.BridgeDown, "no bridge leads to the broker that owns the temporary"+
		" destination"
	if t.links > 0 {
		reason, why = message.NoConsumer, "the temporary destination no longer exists on its broker"
	}
	t.since = p.rt.Mono()
	for _, d := range slices.Clone(p.dests.Temps()) {
		switch {
		case d.Temp.Peer != id || !d.Temp.Unconfirmed:
		case len(d.Bridges) > 0 || len(d.Consumers) > 0:
			p.scheduleSweep(id, t)
		case d.Temp.Routed: // another route may be about to open
			d.Temp.Routed = false
			p.scheduleSweep(id, t)
		default:
			_ = d.RemoveFor(true, reason, why) // a forced removal of a temporary destination cannot fail
		}
	}
}

// Temp implements bridge.Local.
func (p *Peering) Temp(from network.Peer, info *message.DestinationInfo) error {
	name := info.Destination
	if !name.IsTemp() {
		return message.Errorf(message.InvalidDestination, "%s is not a temporary destination", name)
	}
	d := p.dests.Find(name)
	if info.Op == message.RemoveDestination {
		if d != nil && d.Temp.Peer != from.ID {
			return nil
		}
		if d == nil && message.Visited(info.BrokerPath, p.rt.ID) { // this broker's own removal
			return nil
		}
		defer p.ingress.GiveUpReplies(name)
		switch {
		case d == nil:
		case d.Temp.Owner != nil: // its owner has failed over to this broker
			d.SetOwnerPath(nil)
		case p.followConsumer(d, from.ID):
			// Another path to the same broker is not advertised. In a loop that advisory would come back,
			// count as a removal, and cause the next one without end.
			if !d.Temp.Withdrawn {
				p.dests.Events.OwnerChanged.Notify(d)
			}
		default:
			return d.RemoveTemp()
		}
		return nil
	}
	if d == nil || d.Temp.Peer != from.ID {
		if err := p.ingress.BridgeRights(from.As, from.ID).Check(access.Create, name); err != nil {
			return err
		}
	}
	path := info.BrokerPath
	if len(path) == 0 || path[len(path)-1] != from.ID {
		path = message.AppendPath(path, from.ID)
	}
	if !p.isEcho(from, info, len(path)) {
		p.tempAdvertised(name, path)
	}
	return nil
}

// followConsumer keeps a temporary destination that a peer, or its local owner, has given up, if
// a route still leads to a consumer of the owner. It reports whether there is such a route. The
// owner may have failed over to a broker whose advisories do not come this far.
func (p *Peering) followConsumer(d *dest.Destination, gaveUp message.BrokerID) bool {
	for _, b := range d.Bridges {
		s := b.Subscription()
		peer := p.tempPeers[s.Peer]
		path := s.Info.BrokerPath
		// A peer that the owner has only passed gives it up, and may still lead to its real broker.
		endsWhereGivenUp := s.Peer == gaveUp && len(path) == 1
		if endsWhereGivenUp || peer == nil || !leadsToOwner(s, d.Name) {
			continue
		}
		hasMoved := len(d.Temp.Path) == 0 || d.Temp.Path[0] != path[0]
		d.SetOwnerPath(path)
		d.Temp.Unconfirmed = true
		d.Temp.Routed = s.Routed
		d.Temp.Withdrawn = !hasMoved || s.Peer == gaveUp
		p.scheduleSweep(s.Peer, peer)
		return true
	}
	return false
}

// leadsToOwner reports whether a subscription stands for a consumer of the connection that has
// created a temporary destination. Another connection's consumer does not keep it alive.
func leadsToOwner(s *network.Subscription, temp message.Destination) bool {
	consumers := s.Info.NetworkConsumerPath
	return s.Info.Destination == temp && len(s.Info.BrokerPath) > 0 &&
		len(consumers) > 0 && consumers[0].Connection == temp.TempOwner()
}

func (p *Peering) followLeavingOwner(d *dest.Destination) {
	if d.Temp.Peer == "" {
		p.followConsumer(d, "")
	}
}

// removeWithdrawn is called when a subscription has left some destinations.
func (p *Peering) removeWithdrawn(names []message.Destination) {
	for _, name := range names {
		if !name.IsTemp() {
			continue
		}
		if d := p.dests.Find(name); d != nil && d.Temp.Withdrawn && !hasOwnersConsumer(d) {
			_ = d.RemoveTemp() // a forced removal of a temporary destination cannot fail
		}
	}
}

func hasOwnersConsumer(d *dest.Destination) bool {
	return slices.ContainsFunc(d.Bridges, func(b dest.Bridge) bool {
		return leadsToOwner(b.Subscription(), d.Name)
	})
}

// restoreTemp creates the stand-in for a subscription that has outlived its temporary destination
// and is needed again: the owner has reconnected to the same broker.
func (n *subscription) restoreTemp() {
	name := n.sub.Info.Destination
	if name.IsTemp() && leadsToOwner(n.sub, name) && !n.p.dests.Exists(name) &&
		n.rights.Check(access.Create, name) == nil {
		n.p.remoteTempFor(name, n.sub) // destinationCreated attaches the subscription
	}
}

// isEcho reports whether a peer advertises a destination that it knows only from this broker. If a
// bridge's subscription reaches ActiveMQ before the destination's advisory, ActiveMQ creates the
// destination and advertises it without a path, with the bridge's connection id (seen with 5.17.2).
func (p *Peering) isEcho(from network.Peer, info *message.DestinationInfo, hops int) bool {
	owner := info.Destination.TempOwner()
	if from.Hopwire || hops > 1 || info.Connection == "" || info.Connection == owner {
		return false
	}
	d := p.dests.Find(info.Destination)
	return p.conns.ByID(owner) != nil || d != nil && d.Temp.Peer != "" && d.Temp.Peer != from.ID
}

// tempAdvertised creates or updates the stand-in of a temporary destination. A path through the
// current peer is ignored. So is one to the same broker that is no shorter, or the brokers of a
// loop could point at each other. Any other path replaces the current one, because the owner may
// have failed over.
func (p *Peering) tempAdvertised(name message.Destination, path []message.BrokerID) {
	d, peer := p.dests.Find(name), path[len(path)-1]
	if d == nil {
		p.dests.Create(name, path)
		return
	}
	switch t := &d.Temp; {
	case t.Peer == peer && t.Unconfirmed:
		if tp := p.tempPeers[peer]; tp != nil {
			tp.since = p.rt.Mono() // the peer is still replaying its destinations
		}
	case t.Peer != "" && t.Peer != peer && !t.Unconfirmed:
		isNoBetter := t.Owner == nil && path[0] == t.Path[0] && len(path) >= len(t.Path)
		if isNoBetter || message.Visited(path, t.Peer) {
			return
		}
	}
	changed := d.Temp.Owner == nil && !slices.Equal(d.Temp.Path, path)
	d.SetOwnerPath(path)
	if changed {
		p.dests.Events.OwnerChanged.Notify(d)
	}
}

// RemoteTemp implements ingress.Peering.
func (h Hooks) RemoteTemp(name message.Destination, peer message.BrokerID) *dest.Destination {
	p := h.p
	if d := p.dests.Find(name); d != nil {
		return d
	}
	d := p.dests.Create(name, []message.BrokerID{peer})
	if t := p.tempPeers[peer]; t != nil { // its removal may already have been advertised
		d.Temp.Unconfirmed = true
		p.scheduleSweep(peer, t)
	}
	return d
}

// remoteTempFor returns the temporary destination that a subscription is for. Routing advertises
// temporary destinations to neighbours only. Further away, the route to the consumer creates the
// stand-in, which is never confirmed.
func (p *Peering) remoteTempFor(name message.Destination,
	s *network.Subscription) *dest.Destination {
	d, path, t := p.dests.Find(name), s.Info.BrokerPath, p.tempPeers[s.Peer]
	if !s.Routed || len(path) == 1 || t == nil || d != nil && !d.Temp.Unconfirmed {
		return p.Hooks().RemoteTemp(name, s.Peer)
	}
	if d == nil {
		d = p.dests.Create(name, path)
	}
	d.SetOwnerPath(path)
	d.Temp.Unconfirmed, d.Temp.Routed = true, true
	p.scheduleSweep(s.Peer, t)
	return d
}
