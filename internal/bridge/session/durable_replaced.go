package session

import (
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A peer that has returned with a new store knows nothing of the subscribers behind it until their
// brokers have dialled it. It would drop their messages, and its advisories would end their durable
// routes. So the routes stay and the messages wait, until the peer offers each route again. A
// broker that is not linked with the peer after relinkWait is cut off, or its subscribers have
// gone.

// relinkWait returns the time after which a running broker has dialled its peer for certain.
func (g *Group) relinkWait() time.Duration {
	if g.roaming {
		return roamingBypassWait
	}
	return bypassWait
}

// awaitRoutesIfReplaced is called for a network durable of an earlier session, before it gets the
// id of the session's peer.
func (s *Session) awaitRoutesIfReplaced(p *network.NetworkDurable) {
	if !s.table.Routed || p.Closed || len(p.Ways) == 0 {
		return
	}
	g, peer := s.group, s.peer.ID
	if p.Peer != peer && !g.newPeers[peer] {
		g.newPeers[peer] = true
		g.env.After(g.relinkWait(), func() { delete(g.newPeers, peer) })
	}
	if !g.newPeers[peer] {
		return
	}
	if s.durables.awaitsRoutes == nil {
		s.durables.awaitsRoutes = map[message.Destination]bool{}
	}
	s.durables.awaitsRoutes[p.Topic] = true
	g.updateRoutesSoon(p.Topic)
}

// awaitsRoutesOf reports whether the routes over a session, which may be nil, stay although its
// peer does not offer them.
func (c *routePlan) awaitsRoutesOf(s *Session) bool {
	return s != nil && s.durables.awaitsRoutes[c.topic] && c.group.newPeers[s.peer.ID]
}

// endAwaits lets the messages go whose routes are all offered again, or are given up.
func (c *routePlan) endAwaits() {
	for _, x := range c.nextHops {
		s := x.session
		if s == nil || !s.durables.awaitsRoutes[c.topic] || x.isAwaited {
			continue
		}
		delete(s.durables.awaitsRoutes, c.topic)
		for _, d := range s.table.OfDestination(c.topic) {
			if d.Durable && d.State.Subscribed() {
				c.group.local.Ready(d.id)
			}
		}
	}
}
