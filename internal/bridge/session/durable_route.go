package session

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A route ends with its link, so it cannot say for whom messages must be kept during an outage. A
// durable route can: for each topic and each distant broker with durable subscribers, one network
// durable stores a path to that broker in its metadata. Three rules apply.
//
// A durable route is created only if the next broker advertises a durable route of its own, and
// either a live route leads there or that advisory is new. So a broker learns of subscribers whose
// broker is away, but none searches the older advisories for a path once the subscribers are gone.
//
// It moves to another live route only if that does not lengthen it, or if its peer has been
// removed. So durable routes form a tree, and brokers cannot keep each other's alive.
//
// It ends only when its peer stops advertising it.
//
// A live route that is longer than the durable route (a detour) also has a network durable while it
// lasts.

// bypassWait is how long a network durable keeps a neighbour's messages, in order, while a live
// route bypasses its link. It is twice the default maxReconnectDelay.
const bypassWait = time.Minute

// roamingBypassWait replaces it with roamingClients. Such brokers dial each other every second, and
// their subscribers expect the delays of one broker.
const roamingBypassWait = 10 * time.Second

// advertisedRoutes holds the durable routes that the peer advertises, by permitted topic and by the
// peer's network durable.
type advertisedRoutes struct {
	by     map[message.Destination]map[network.DurableKey][]network.DurableRoute
	topics map[network.DurableKey][]message.Destination
	// further is set once the peer has advertised a route that does not lead through this broker.
	further bool
}

// leadsNoFurther reports whether the peer has listed its durable routes, and all lead back here.
func (x *sessionDurables) leadsNoFurther() bool {
	return len(x.replayed) > 0 && !x.advertised.further
}

// newOffer is a durable route that a peer has just begun to advertise.
type newOffer struct {
	from   *sessionDurables
	origin message.BrokerID
}

// onRoutes records the durable routes in the advisory of a peer's network durable, and
// reports whether that one uses routing. One that uses a TTL counts as a route to its nearest
// subscriber, so that durable routes survive a change of connectors.
func (x *sessionDurables) onRoutes(c *message.ConsumerInfo,
	advisory *message.Message) (routed bool) {
	if !x.table.Routed || c.SubscriptionName == "" || len(c.BrokerPath) == 0 ||
		isVirtualAdvisory(advisory) {
		return false
	}
	routes, routed := network.DurableRoutesOf(advisory)
	if !routed {
		routes = []network.DurableRoute{{Path: c.BrokerPath}}
	}
	k, h := network.DurableKey{ClientID: c.ClientID, Name: c.SubscriptionName}, &x.advertised
	var added []newOffer
	if routed {
		added = x.newOffers(k, routes)
	}
	h.further = h.further || len(added) > 0
	x.forgetRoutes(k)
	if h.by == nil {
		h.by = map[message.Destination]map[network.DurableKey][]network.DurableRoute{}
		h.topics = map[network.DurableKey][]message.Destination{}
	}
	h.topics[k], _ = x.table.Rules.Permit(c.Destination)
	for _, topic := range h.topics[k] {
		if h.by[topic] == nil {
			h.by[topic] = map[network.DurableKey][]network.DurableRoute{}
		}
		h.by[topic][k] = routes
		x.group.updateRoutesSoon(topic)
		if updates := &x.group.routeUpdates; len(added) > 0 {
			updates.soon[topic] = append(updates.soon[topic], added...)
		}
	}
	return routed
}

// newOffers returns the usable routes of a peer's network durable that its last advisory lacked.
func (x *sessionDurables) newOffers(k network.DurableKey,
	routes []network.DurableRoute) (added []newOffer) {
	had := map[message.BrokerID]bool{}
	if topics := x.advertised.topics[k]; len(topics) > 0 {
		for _, w := range x.advertised.by[topics[0]][k] {
			had[w.Origin()] = x.table.CheckRoute(w.Path) == ""
		}
	}
	for _, w := range routes {
		if !had[w.Origin()] && x.table.CheckRoute(w.Path) == "" {
			added = append(added, newOffer{from: x, origin: w.Origin()})
		}
	}
	return added
}

// forgetRoutes removes the routes advertised by one network durable of the peer.
func (x *sessionDurables) forgetRoutes(k network.DurableKey) {
	h := &x.advertised
	for _, topic := range h.topics[k] {
		delete(h.by[topic], k)
		if len(h.by[topic]) == 0 {
			delete(h.by, topic)
		}
		x.group.updateRoutesSoon(topic)
	}
	delete(h.topics, k)
}

// offeredRoutes returns the peer's best durable route to each broker, ignoring routes through this
// broker.
func (x *sessionDurables) offeredRoutes(
	topic message.Destination) map[message.BrokerID]network.DurableRoute {
	best := map[message.BrokerID]network.DurableRoute{}
	for _, routes := range x.advertised.by[topic] {
		for _, w := range routes {
			old, ok := best[w.Origin()]
			if x.table.CheckRoute(w.Path) != "" {
				continue
			}
			ruled := w.Ruled || old.Ruled
			if ok && cmp.Or(len(old.Path)-len(w.Path), slices.Compare(old.Path, w.Path)) < 0 {
				w = old
			}
			best[w.Origin()] = network.DurableRoute{Path: w.Path, Ruled: ruled}
		}
	}
	return best
}

// routeUpdates holds the topics whose durable routes must be recomputed.
type routeUpdates struct {
	soon  map[message.Destination][]newOffer
	later map[message.Destination]bool // unsettled topics, which time or an operator may change
	timer loop.Timer
}

// updateRoutesSoon schedules the recomputation of a topic's durable routes.
func (g *Group) updateRoutesSoon(topic message.Destination) {
	if g.routeUpdates.soon == nil {
		g.routeUpdates.soon = map[message.Destination][]newOffer{}
		g.env.Soon(g.updateRoutes)
	}
	if _, scheduled := g.routeUpdates.soon[topic]; !scheduled {
		g.routeUpdates.soon[topic] = nil
	}
}

// routeChanged schedules a recomputation when d becomes or ceases to be a route.
func (d *demandSub) routeChanged() {
	if s := d.session; s.table.Routed && (d.Durable || d.Far() &&
		s.durables.advertised.by[d.Dest] != nil) {
		s.group.updateRoutesSoon(d.Dest)
	}
}

// updateRoutes handles all scheduled topics at once. It must not work in slices: with parallel
// links, an update that comes milliseconds late can lose a durable route.
func (g *Group) updateRoutes() {
	updates := &g.routeUpdates
	topics := updates.soon
	updates.soon = nil
	routed := func(_ *network.DurableKey, t *network.DurableMetadata) bool { return t.Routed }
	for _, topic := range slices.SortedFunc(maps.Keys(topics), message.Destination.Compare) {
		if len(topics[topic]) == 0 && g.isNear(topic) {
			continue
		}
		c := g.planFor(topic, g.durablesFor(topic, routed))
		c.followRoutes()
		c.acceptOffers(topics[topic])
		c.apply()
		c.endAwaits()
		if c.unsettled {
			updates.later[topic] = true
		}
	}
	if len(updates.later) > 0 && updates.timer == nil {
		updates.timer = g.env.After(tick, func() {
			for topic := range updates.later {
				g.updateRoutesSoon(topic)
			}
			clear(updates.later)
			updates.timer = nil
		})
	}
}

// durablesFor returns the matching network durables of exactly this topic or wildcard.
func (g *Group) durablesFor(topic message.Destination,
	match network.DurableMatcher) []network.NetworkDurable {
	return slices.DeleteFunc(g.local.NetworkDurablesOn(topic, match),
		func(p network.NetworkDurable) bool { return p.Topic != topic })
}

// isNear reports whether a topic's subscribers are all on neighbours, and always were. It then has
// no durable routes, and a plan would cost a hub work for every spoke whenever one connects.
func (g *Group) isNear(topic message.Destination) bool {
	for _, s := range g.byDemand[topic] {
		for _, d := range s.table.OfDestination(topic) {
			if d.Far() || (d.stored != nil && d.stored.relays) {
				return false
			}
		}
	}
	far := g.durablesFor(topic, func(_ *network.DurableKey, t *network.DurableMetadata) bool {
		return t.Relays || len(t.Ways) > 0 || !t.Direct()
	})
	return len(far) == 0
}

// routePlan is the working state while one topic's durable routes are recomputed.
type routePlan struct {
	group     *Group
	topic     message.Destination
	nextHops  []*nextHop
	near      map[message.BrokerID][]*nextHop // the next hops to neighbours that have subscribers
	far       map[message.BrokerID]plannedRoute
	unsettled bool
}

// nextHop is a routed session, its network durable, or both.
type nextHop struct {
	session *Session
	stored  network.NetworkDurable // zero if there is none
	offered map[message.BrokerID]network.DurableRoute
	detour  []message.BrokerID // path of a live route over this link that is not the durable route
	// isAwaited means that the peer has yet to offer a route again; see durable_replaced.go.
	isAwaited bool
}

type plannedRoute struct {
	network.DurableRoute
	via    *nextHop
	routed bool
}

// planFor reads the durable routes from a topic's network durables, updated with their peers'
// current advisories.
func (g *Group) planFor(topic message.Destination, durables []network.NetworkDurable) *routePlan {
	c := &routePlan{group: g, topic: topic, near: map[message.BrokerID][]*nextHop{},
		far: map[message.BrokerID]plannedRoute{}}
	linked := map[network.DurableKey]*nextHop{}
	for _, s := range g.sessions {
		_, why := s.table.Rules.Permit(topic)
		if s.table.Routed && why == "" && s.mayResume(s.durableKey(topic)) {
			x := &nextHop{session: s, offered: s.durables.offeredRoutes(topic)}
			c.nextHops, linked[s.durableKey(topic)] = append(c.nextHops, x), x
		}
	}
	c.nextHops = slices.DeleteFunc(c.nextHops, func(x *nextHop) bool { // drop superseded sessions
		return linked[x.session.durableKey(topic)] != x
	})
	for _, p := range durables {
		x := linked[p.DurableKey]
		if x == nil {
			x = &nextHop{}
			c.nextHops = append(c.nextHops, x)
		}
		x.stored = p
		if p.Direct() && !p.Closed {
			c.near[p.Peer] = append(c.near[p.Peer], x)
		}
		for _, w := range p.Ways {
			switch now, isOffered := x.offered[w.Origin()]; {
			case isOffered:
				now.Moved = w.Moved
				w = now
			case c.awaitsRoutesOf(x.session):
				x.isAwaited = true
				c.unsettled = true
			case x.session != nil && x.session.durables.knowsAllSubscribers(topic):
				c.replace(w, x)
				continue
			case x.session == nil && network.IsBeyond(w.Origin()) && c.hasLeftHub(&p):
				continue
			}
			c.keep(w, x)
		}
	}
	return c
}

// hasLeftHub reports whether this broker has moved from the hub of a network durable to another
// peer, long enough ago for the hub's other spokes to have followed. The summary's messages then go
// to the subscribers that the new peer knows.
func (c *routePlan) hasLeftHub(p *network.NetworkDurable) bool {
	g := c.group
	c.unsettled = true
	return g.orphans.Reason(p) != "" && slices.ContainsFunc(c.nextHops, func(x *nextHop) bool {
		s := x.session
		return s != nil && g.env.Mono()-s.began >= bypassWait && s.table.HasDurableFor(c.topic)
	})
}

// keep enters a durable route, unless a route to its broker is known that is no longer.
func (c *routePlan) keep(w network.DurableRoute, via *nextHop) {
	if old, ok := c.far[w.Origin()]; !ok || len(w.Path) < len(old.Path) {
		c.far[w.Origin()] = plannedRoute{DurableRoute: w, via: via}
	}
}

// replace keeps the routes that take the place of one that has ended: a hub's summary for a single
// route, or the reverse. They need no live route, because their subscribers were served before.
func (c *routePlan) replace(ended network.DurableRoute, via *nextHop) {
	for origin, w := range via.offered {
		if network.IsBeyond(origin) || network.IsBeyond(ended.Origin()) {
			c.keep(w, via)
		}
	}
}

// liveRoutes yields the active routes to brokers beyond the peers, each with its next hop.
func (c *routePlan) liveRoutes(yield func(*nextHop, *demandSub) bool) {
	for _, x := range c.nextHops {
		if x.session == nil || x.session.stopping {
			continue
		}
		for _, d := range x.session.table.OfDestination(c.topic) {
			if d.Far() && d.State == demand.Active && !yield(x, d) {
				return
			}
		}
	}
}

// followRoutes creates and moves durable routes, and finds the detours.
func (c *routePlan) followRoutes() {
	for x, d := range c.liveRoutes {
		if w := c.far[d.Origin]; w.via == x {
			w.routed = true
			c.far[d.Origin] = w
		}
	}
	for x, d := range c.liveRoutes {
		old, known := c.far[d.Origin]
		switch w, offered := x.offered[d.Origin]; {
		case len(c.near[d.Origin]) > 0:
			c.unsettled = true
			if c.bypass(d) {
				x.detour = d.path
			}
		case old.routed:
		case offered && (!known || len(w.Path) <= len(old.Path) || c.isRemoved(old.via)):
			w.Moved = known
			c.far[d.Origin] = plannedRoute{DurableRoute: w, via: x, routed: true}
		case known:
			x.detour, c.unsettled = d.path, true
		}
	}
}

// isRemoved reports whether the peer of a next hop has left the network for good.
func (c *routePlan) isRemoved(x *nextHop) bool {
	return x.session == nil && c.group.local.KnownPeer(x.stored.Peer).Cause == network.Removed
}

// acceptOffers creates the durable routes to brokers that have none and no live route either.
func (c *routePlan) acceptOffers(offers []newOffer) {
	if len(offers) == 0 {
		return
	}
	hops := map[*sessionDurables]*nextHop{}
	for _, x := range c.nextHops {
		if x.session != nil && !x.session.stopping {
			hops[&x.session.durables] = x
		}
	}
	for _, o := range offers {
		x := hops[o.from]
		if _, known := c.far[o.origin]; known || x == nil {
			continue
		}
		if w, offered := x.offered[o.origin]; offered {
			c.keep(w, x)
		}
	}
}

// bypass lets a neighbour's messages take a live route when its direct link is not expected back
// soon, and reports whether they do.
func (c *routePlan) bypass(route *demandSub) bool {
	g, all := c.group, true
	wait := g.relinkWait()
	for _, x := range c.near[route.Origin] {
		p := &x.stored
		if x.session == nil && !p.Bypassed &&
			(g.env.Mono()-route.since >= wait || g.orphans.Reason(p) != "") {
			p.Bypassed = true
			g.local.SetDurableMetadata(p.DurableKey, p.Terms)
		}
		all = all && p.Bypassed
	}
	return all
}

// apply assigns the durable routes to the network durables. All additions precede all removals, so
// that peers never see a moving route disappear, even briefly.
func (c *routePlan) apply() {
	routes := map[*nextHop][]network.DurableRoute{}
	for _, origin := range slices.Sorted(maps.Keys(c.far)) {
		if w := c.far[origin]; len(c.near[origin]) == 0 {
			routes[w.via] = append(routes[w.via], w.DurableRoute)
		}
	}
	for _, x := range c.nextHops {
		both := slices.Clone(routes[x])
		for _, w := range x.stored.Ways {
			if to := c.far[w.Origin()].via; to != nil && to != x {
				both = append(both, w)
			}
		}
		c.assign(x, both)
	}
	for _, x := range c.nextHops {
		p := &x.stored
		c.assign(x, routes[x])
		if x.session != nil || p.Direct() || len(p.Ways) > 0 {
			continue
		}
		if p.Size > 0 {
			c.unsettled = true
		} else {
			c.group.local.RemoveNetworkDurable(p.DurableKey,
				"no route leads through "+p.PeerName+" any more")
		}
	}
}

func (c *routePlan) assign(x *nextHop, routes []network.DurableRoute) {
	if p := &x.stored; x.session != nil {
		x.session.setDurableRoutes(c.topic, routes, x.detour)
	} else if !slices.EqualFunc(p.Ways, routes, network.DurableRoute.Equal) {
		p.Ways = routes
		c.group.local.SetDurableMetadata(p.DurableKey, p.Terms)
	}
}

// setDurableRoutes gives the session's network durable for a topic its durable routes and detour
// path, creating or draining it as needed. One member represents all of them.
func (s *Session) setDurableRoutes(topic message.Destination, routes []network.DurableRoute,
	path []message.BrokerID) {
	for _, w := range routes {
		if path == nil || len(w.Path) < len(path) {
			path = w.Path
		}
	}
	if path == nil && !s.table.HasDurableFor(topic) {
		return
	}
	d := s.table.DurableFor(topic)
	id := message.ConsumerID{Connection: s.localConn + "<far", Value: int64(d.Number())}
	if m := d.Member(id); m == nil && path == nil || m != nil && slices.Equal(m.Path, path) &&
		slices.EqualFunc(d.stored.routes, routes, network.DurableRoute.Equal) {
		return
	}
	d.ensureDurable()
	d.stored.routes, d.stored.relays = routes, true
	empty := s.table.Remove(id)
	if path != nil {
		s.table.AddSynthetic(d, id, path)
		s.table.MarkChanged(d)
		empty = nil
	}
	s.onMemberAdded(empty, id)
	if len(empty) == 0 {
		d.updateDurable()
	}
}
