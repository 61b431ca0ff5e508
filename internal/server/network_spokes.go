package server

import (
	"slices"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/config"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/server/spokes"
	"hopwire/internal/store"
)

// spokeTable is the part of a Broker that keeps the record of package spokes. All its methods but
// readSpokes run on the loop.
type spokeTable struct {
	b       *Broker
	record  spokes.Record
	unsaved bool // the record has changed since it was stored
}

// spokesDelay lets the ends of many links share one write of the record.
const spokesDelay = 5 * time.Second

// readSpokes restores the record before the loop runs.
func (sp *spokeTable) readSpokes(st store.Store) {
	data, err := st.Meta(spokes.MetaName)
	if err != nil {
		sp.b.log.Warn("the map will lack the spokes that are away", "error", err)
	}
	sp.record = spokes.Decode(data)
	for _, s := range sp.record.All(sp.b.loop.Wall()) {
		for _, queue := range s.Queues {
			sp.b.core.RestoreLastBridge(queue, s.ClientID)
		}
	}
}

// onBridgeEvent logs an event, and notices the end of a peer's duplex bridge.
func (b *Broker) onBridgeEvent(e bridge.Event) {
	b.lapses.followBridge(&e)
	if logged, ok := withoutNeedlessAdvice(b.config, e); ok {
		b.events.Bridge(logged)
	}
	if e.Kind == session.StateChanged && (e.State == bridge.Running || e.State == bridge.Degraded) {
		delete(b.farewells, e.PeerName)
		if e.URI != "" {
			b.noteDialledPeers()
		}
	}
	if h := e.Ended; h != nil {
		b.spokeLeft(spokes.Spoke{Name: h.LastPeerName, ID: h.LastPeer, Hopwire: h.LastPeerHopwire,
			Connector: e.Connector, ClientID: h.LocalClientID})
	}
}

// onCoreEvent logs an event, and notices the end of a Hopwire peer's one-way bridge.
func (b *Broker) onCoreEvent(e event.Event) {
	b.observe(e)
	if e.Kind == event.BridgeConnected {
		delete(b.farewells, e.Peer)
	}
	if e.Kind == event.BridgeDisconnected && e.Surveyed != "" {
		b.spokeLeft(spokes.Spoke{Name: e.Peer, ID: e.Surveyed, Hopwire: true})
	}
}

func (sp *spokeTable) spokeLeft(s spokes.Spoke) {
	s.LeftMs = sp.b.loop.Wall()
	sp.record.Add(s)
	sp.saveSoon()
}

// noteDialledPeers records to whom the connectors' addresses have led.
func (sp *spokeTable) noteDialledPeers() {
	for _, c := range sp.b.connectors {
		h := c.History()
		peer := spokes.Dialled{ID: h.LastPeer, Name: h.LastPeerName, Hopwire: h.LastPeerHopwire,
			Duplex: h.LastDuplex}
		if h.Links > 0 && sp.record.SetDialled(c.key, peer) {
			sp.saveSoon()
		}
	}
}

// recallPeer tells a new connector to whom its addresses led before the broker's start.
func (sp *spokeTable) recallPeer(c *bridgeConnector) {
	if p, isKnown := sp.record.Dialled(c.key); isKnown {
		c.Recall(bridge.History{LastPeer: p.ID, LastPeerName: p.Name, LastPeerHopwire: p.Hopwire,
			LastDuplex: p.Duplex})
	}
}

func (sp *spokeTable) saveSoon() {
	if sp.unsaved {
		return
	}
	sp.unsaved = true
	sp.b.loop.After(spokesDelay, func() {
		if !sp.b.stopBegun.Load() { // stopBridges saves them
			sp.saveSpokes()
		}
	})
}

func (sp *spokeTable) saveSpokes() {
	if !sp.unsaved {
		return
	}
	sp.unsaved = false
	var keys []string
	for _, c := range sp.b.connectors {
		keys = append(keys, c.key)
	}
	sp.record.KeepDialled(keys)
	data, err := sp.record.Encode(sp.b.loop.Wall(), sp.b.core.QueuesByLastBridge())
	if err == nil {
		sp.b.core.PutMeta(spokes.MetaName, data)
	}
}

// absentSpokes returns the spokes that have not come back, except those that are retired, or that
// the bridge manager or the core lists as away.
func (sp *spokeTable) absentSpokes() []spokes.Spoke {
	if sp.record.Len() == 0 {
		return nil
	}
	known := map[spokes.Key]bool{}
	for peer, connector := range sp.b.bridgeManager.Inbound() {
		known[spokes.Key{Name: peer, Connector: connector}] = true
	}
	for _, x := range sp.b.core.Incoming() {
		known[spokes.Key{Name: x.Peer.Name}] = true
	}
	return slices.DeleteFunc(sp.record.All(sp.b.loop.Wall()), func(s spokes.Spoke) bool {
		return known[s.Key()] || sp.b.core.KnownPeer(s.ID).State == network.PeerRetired
	})
}

// absentBridges returns the duplex bridges of absentSpokes.
func (sp *spokeTable) absentBridges() (all []bridge.Status) {
	for _, s := range sp.absentSpokes() {
		if s.ClientID == "" {
			continue
		}
		x := bridge.Status{Name: s.Connector, State: bridge.Gone, Hopwire: s.Hopwire, Duplex: true,
			Accepted: true, Error: "the bridge was stopped, and the peer has not connected again",
			Since: sp.b.loop.Mono() - sp.sinceLeft(&s), LastPeer: s.ID,
			LastPeerName: s.Name, LastPeerHopwire: s.Hopwire, LocalClientID: s.ClientID}
		x.Peer.ID, x.Peer.Name = s.ID, s.Name
		if s.LeftMs < sp.b.started.UnixMilli() {
			x.Error = "the peer has not connected since this broker started"
		}
		all = append(all, x)
	}
	return all
}

func (sp *spokeTable) sinceLeft(s *spokes.Spoke) time.Duration {
	return time.Duration(max(0, sp.b.loop.Wall()-s.LeftMs)) * time.Millisecond
}

// recentSpokes returns those of absentSpokes that are expected back.
func (sp *spokeTable) recentSpokes() []spokes.Spoke {
	return slices.DeleteFunc(sp.absentSpokes(), func(s spokes.Spoke) bool {
		return !sp.b.core.KnownPeer(s.ID).IsExpected(sp.sinceLeft(&s), peering.LostBridgeTime)
	})
}

// mayStayAway reports whether nothing is amiss while a peer has stopped its bridge.
func (sp *spokeTable) mayStayAway(x manage.Bridge) bool {
	return x.Backlog == 0 && !sp.isOfMesh(x.Name)
}

// isOfMesh reports whether a peer that dials with a connector of this name is a member of this
// broker's mesh, rather than a spoke. The members of a mesh have the same file, and so this broker
// has that connector too, unless it is the first host of hopwire init --mesh, which dials nobody.
// ActiveMQ's default name proves nothing.
func (sp *spokeTable) isOfMesh(connector string) bool {
	isNamesake := func(c *config.Network) bool { return c.Name == connector }
	isShared := connector != "NC" && slices.ContainsFunc(sp.b.config.Networks, isNamesake)
	return sp.b.core.Roaming() && (isShared || connector == "mesh")
}
