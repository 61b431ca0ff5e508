package advisory

import (
	"maps"
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A broker that advertised each route to all its peers would make a full mesh do work in the square
// of its size. So a route is hidden from a peer that is directly linked with the route's next hop
// (channels.Table.AreDirect), and from the next hop itself. That peer has a shorter route anyway.
//
// When the direct link fails, the peer needs the routes after all, unless the next hop has died.
// That is decided once for all routes, and by evidence instead of a timer:
//
//	             both list each other             the peer no longer lists the next hop
//	advertised -----------------------> hidden ---------------------------------------> doubted
//	    ^                                 |                                                |
//	    '---------------------------------'------------------------------------------------'
//	      the next hop no longer lists the peer       the same, or it answers a round trip
//
// A dead broker does neither. Its routes therefore end on each broker without any advisory, however
// late the brokers notice its death. mesh_durable.go has the rules for durable routes.

// mesh says which routes are hidden from which peers.
type mesh struct {
	// hidden is indexed by the next hop, and then by the peer.
	hidden map[message.BrokerID]map[message.BrokerID]*hiding
	// routes has the subscriptions that may be hidden, by their next hop.
	routes map[message.BrokerID]map[*advertised]bool
	// temps has the owner's broker of each temporary destination that has had no other.
	temps map[*dest.Destination]message.BrokerID
	// shown has the network durables whose durable routes are advertised to all peers.
	shown map[*dest.Durable]bool
}

// hiding is the state of the routes through one next hop, for one peer.
type hiding struct{ isDoubted bool }

func newMesh() mesh {
	return mesh{
		hidden: map[message.BrokerID]map[message.BrokerID]*hiding{},
		routes: map[message.BrokerID]map[*advertised]bool{},
		temps:  map[*dest.Destination]message.BrokerID{},
		shown:  map[*dest.Durable]bool{},
	}
}

func (p *Publisher) listenToMesh() {
	p.channels.Unlisted.Add(p.sendDurableSums)
	if p.cfg.Enabled && !p.cfg.VirtualDemand { // virtual consumers are derived from routes too
		p.channels.ListChanged.Add(p.reviewPeer)
		p.channels.Opened.Add(func(*channels.Link) { p.forgetAbsentHops() })
		p.channels.Handle(sumsCommand, p.onDurableSums)
	}
}

// mayHide reports whether a subscription may be hidden from directly linked peers. While a direct
// link stalls unnoticed, a peer does not hear of a new hidden route. With roamingClients, the new
// subscriber waits until all brokers know it. Otherwise it would miss publications, so only those
// routes are hidden whose messages wait in their queue.
func (p *Publisher) mayHide(s *network.Subscription) bool {
	if !s.Unrestricted || (s.Durable != nil && !s.Durable.Routed) {
		return false
	}
	if p.rt.Roaming {
		return true
	}
	// A standby takes an exclusive consumer's messages until the detour is open.
	name := s.Info.Destination
	return isFiltered(name) && !s.Info.Exclusive && len(p.dests.Virtual().Sources(name)) == 0
}

func (m *mesh) addRoute(a *advertised) {
	a.nextHop = a.sub.Peer
	if m.routes[a.nextHop] == nil {
		m.routes[a.nextHop] = map[*advertised]bool{}
	}
	m.routes[a.nextHop][a] = true
}

func (m *mesh) removeRoute(a *advertised) {
	delete(m.routes[a.nextHop], a)
	if len(m.routes[a.nextHop]) == 0 {
		delete(m.routes, a.nextHop)
	}
}

// routesThrough returns the routes that have a next hop, oldest first.
func (m *mesh) routesThrough(hop message.BrokerID) []*advertised {
	return slices.SortedFunc(maps.Keys(m.routes[hop]), compareAdvertised)
}

// reviewPeer updates all states that depend on a neighbour's list.
func (p *Publisher) reviewPeer(id message.BrokerID) {
	others := slices.AppendSeq([]message.BrokerID{id}, maps.Keys(p.mesh.hidden[id]))
	others = append(others, p.channels.ListedBy(id)...)
	for hop, peers := range p.mesh.hidden {
		if peers[id] != nil {
			others = append(others, hop)
		}
	}
	slices.Sort(others)
	for _, other := range slices.Compact(others) {
		p.reviewHiding(id, other)
		p.reviewHiding(other, id)
	}
}

// reviewHiding makes the transitions of the diagram above.
func (p *Publisher) reviewHiding(hop, peer message.BrokerID) {
	c, state := p.channels, p.mesh.hidden[hop][peer]
	switch {
	case c.AreDirect(hop, peer), hop == peer && c.SendsLists(peer):
		p.hide(hop, peer)
	case state == nil:
	case !c.SendsLists(peer), c.Has(hop) && !c.Lists(hop, peer):
		p.reveal(hop, peer)
	case !c.Lists(peer, hop) && !state.isDoubted:
		state.isDoubted = true
		p.revealIfAlive(hop, peer, state)
	}
}

// hide withdraws the routes through a next hop from a peer, and advertises no more of them.
func (p *Publisher) hide(hop, peer message.BrokerID) {
	m := &p.mesh
	if m.hidden[hop] == nil {
		m.hidden[hop] = map[message.BrokerID]*hiding{}
	}
	wasHidden := m.hidden[hop][peer] != nil
	m.hidden[hop][peer] = &hiding{} // a new state, which ends revealIfAlive
	if wasHidden || hop == peer {   // the next hop has ignored the routes that lead to itself
		return
	}
	p.markShown(hop)
	emit := p.emitterTo(peer)
	for _, a := range m.routesThrough(hop) {
		p.emitConsumer(emit, a.sub.Info, true, nil)
	}
}

// reveal advertises the routes through a next hop to a peer.
func (p *Publisher) reveal(hop, peer message.BrokerID) {
	m := &p.mesh
	delete(m.hidden[hop], peer)
	if len(m.hidden[hop]) == 0 {
		delete(m.hidden, hop)
	}
	if hop == peer || !p.channels.Has(peer) {
		return
	}
	emit := p.emitterTo(peer)
	for _, a := range m.routesThrough(hop) {
		p.emitConsumer(emit, a.sub.Info, false, a.sub.Properties())
	}
}

// revealIfAlive calls reveal once the next hop has answered. If the hop was only frozen, the peer
// hears it again at about the same time, so a round trip to the peer comes before the routes.
func (p *Publisher) revealIfAlive(hop, peer message.BrokerID, state *hiding) {
	reveal := func() {
		if p.mesh.hidden[hop][peer] == state {
			p.reveal(hop, peer)
		}
	}
	// Without a bridge to the next hop, there are no routes, and a new bridge begins with no list.
	p.afterRoundTrip(hop, func() {
		if !p.afterRoundTrip(peer, reveal) {
			reveal()
		}
	})
}

// afterRoundTrip calls f for each of this broker's bridges on which a peer answers.
func (p *Publisher) afterRoundTrip(peer message.BrokerID, f func()) (hasBridge bool) {
	for _, l := range p.channels.To(peer) {
		if l.AfterRoundTrip != nil {
			hasBridge = true
			l.AfterRoundTrip(f)
		}
	}
	return hasBridge
}

// forgetAbsentHops drops the states of brokers that have left, which may never return with their
// ids. Until another link opens, those states hide the end of their temporary destinations.
func (p *Publisher) forgetAbsentHops() {
	maps.DeleteFunc(p.mesh.hidden, func(hop message.BrokerID, _ map[message.BrokerID]*hiding) bool {
		return !p.channels.Has(hop) && len(p.mesh.routes[hop]) == 0
	})
}

// withoutHidden leaves out of a replay the subscriptions that are hidden from a peer, or of which
// the peer is not to be told yet.
func (p *Publisher) withoutHidden(peer message.BrokerID, emit emitter) emitter {
	if !p.channels.SendsLists(peer) && !p.neighbours.isSpared(peer) {
		return emit
	}
	return func(name string, data message.Command, props ...message.Property) {
		info, isConsumer := data.(*message.ConsumerInfo)
		if !isConsumer || !info.NetworkSubscription {
			emit(name, data, props...)
			return
		}
		durable := p.dests.FindDurable(info.ClientID, info.SubscriptionName)
		if durable != nil && p.mesh.hidden[durable.Metadata.Peer][peer] != nil {
			p.mesh.shown[durable] = true
		}
		switch a := p.demand.bySub[info.ID]; {
		case a != nil && slices.Contains(a.untold, peer):
		case a == nil || p.mesh.hidden[a.nextHop][peer] == nil:
			emit(name, data, props...)
		case durable != nil:
			p.emitDurableRoutes(emit, durable)
		}
	}
}

// tempCreated returns who must hear of a new destination. A peer that hears the owner of a
// temporary destination directly has no use for another broker's stand-in.
func (p *Publisher) tempCreated(d *dest.Destination) audience {
	m := &p.mesh
	if !p.rt.Roaming || len(d.Temp.Path) != 1 || d.Temp.Owner != nil {
		return audience{}
	}
	m.temps[d] = d.Temp.Peer
	return audience{hidden: m.hidden[d.Temp.Peer]}
}

// tempRemoved returns who must hear of the end of a destination. If its owner has changed brokers,
// any peer may believe that the way to the owner leads through this broker.
func (m *mesh) tempRemoved(d *dest.Destination) audience {
	first := m.temps[d]
	delete(m.temps, d)
	if first != d.Temp.Peer {
		return audience{}
	}
	return audience{hidden: m.hidden[first]}
}
