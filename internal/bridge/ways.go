package bridge

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/loop"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// A route ends with its link, and cannot say for whom messages are to be kept. A way can: for each
// topic and each far broker with durable subscribers, one proxy has a way in its terms.
//
//   - A way is made only along a route, whose next broker tells of one of its own. So nobody looks
//     for another when the subscribers are gone.
//   - It moves to another route only if it gets no longer by that. So ways are a tree at all times,
//     and brokers cannot keep each other's alive.
//   - It ends only by the word of its peer: when that tells of it no more.
//
// A route that is longer than the way has a proxy, too, while it lasts.

// bypassWait is how long a proxy keeps a neighbour's messages, in order, while a route leads round
// its link. It is twice the usual maxReconnectDelay.
const bypassWait = time.Minute

// heardWays are those that a peer tells of: by the topic as the link carries it, and by its proxy.
type heardWays struct {
	by     map[message.Destination]map[network.DurableKey][]network.Way
	topics map[network.DurableKey][]message.Destination
}

// waysSeen takes the advisory of a proxy of the peer, and reports whether that routes. One that
// follows a TTL has the way of its nearest subscriber, so that ways outlive a change of connectors.
func (b *Bridge) waysSeen(c *message.ConsumerInfo, advisory *message.Message) (routes bool) {
	if !b.table.routed || c.SubscriptionName == "" || len(c.BrokerPath) == 0 || isShadow(advisory) {
		return false
	}
	ways, routes := network.WaysOf(advisory)
	if !routes {
		ways = []network.Way{{Path: c.BrokerPath}}
	}
	k, h := network.DurableKey{ClientID: c.ClientID, Name: c.SubscriptionName}, &b.proxies.heard
	b.waysGone(k)
	if h.by == nil {
		h.by = map[message.Destination]map[network.DurableKey][]network.Way{}
		h.topics = map[network.DurableKey][]message.Destination{}
	}
	h.topics[k], _ = b.table.rules.permit(c.Destination)
	for _, topic := range h.topics[k] {
		if h.by[topic] == nil {
			h.by[topic] = map[network.DurableKey][]network.Way{}
		}
		h.by[topic][k] = ways
		b.home.survey(topic)
	}
	return routes
}

// waysGone forgets those of a proxy of the peer.
func (b *Bridge) waysGone(k network.DurableKey) {
	h := &b.proxies.heard
	for _, topic := range h.topics[k] {
		if delete(h.by[topic], k); len(h.by[topic]) == 0 {
			delete(h.by, topic)
		}
		b.home.survey(topic)
	}
	delete(h.topics, k)
}

// offeredWays gives the best way of the peer to each broker, of those that do not lead by this one.
func (b *Bridge) offeredWays(topic message.Destination) map[message.BrokerID]network.Way {
	best := map[message.BrokerID]network.Way{}
	for _, ways := range b.proxies.heard.by[topic] {
		for _, w := range ways {
			old, ok := best[w.Origin()]
			if b.table.admitRoute(w.Path) != "" {
				continue
			}
			ruled := w.Ruled || old.Ruled
			if ok && cmp.Or(len(old.Path)-len(w.Path), slices.Compare(old.Path, w.Path)) < 0 {
				w = old
			}
			best[w.Origin()] = network.Way{Path: w.Path, Ruled: ruled}
		}
	}
	return best
}

// surveys are the topics whose ways are to be looked at.
type surveys struct {
	soon  map[message.Destination][]network.Proxy
	later map[message.Destination]bool // with a detour, which time or an operator may change
	timer loop.Timer
}

// survey has the ways of a topic brought up to date, soon.
func (h *Home) survey(topic message.Destination) {
	if h.surveys.soon == nil {
		h.surveys.soon = map[message.Destination][]network.Proxy{}
		h.env.Soon(h.surveyAll)
	}
	h.surveys.soon[topic] = nil
}

// survey is for a demand that begins or ceases to be a route.
func (d *demand) survey() {
	if b := d.bridge; b.table.routed && (d.durable || d.far() && b.proxies.heard.by[d.dest] != nil) {
		b.home.survey(d.dest)
	}
}

func (h *Home) surveyAll() {
	s := &h.surveys
	topics := s.soon
	s.soon = nil
	for _, p := range h.local.Proxies() {
		if list, ok := topics[p.Topic]; ok && p.Routed {
			topics[p.Topic] = append(list, p)
		}
	}
	for _, topic := range slices.SortedFunc(maps.Keys(topics), message.Destination.Compare) {
		c := h.chartOf(topic, topics[topic])
		c.followRoutes()
		if c.apply(); c.unsettled {
			s.later[topic] = true
		}
	}
	if len(s.later) > 0 && s.timer == nil {
		s.timer = h.env.After(tick, func() {
			for topic := range s.later {
				h.survey(topic)
			}
			clear(s.later)
			s.timer = nil
		})
	}
}

// chart is the ways of one topic while they are looked at.
type chart struct {
	home      *Home
	topic     message.Destination
	exits     []*exit
	near      map[message.BrokerID][]*exit // to neighbours with subscribers
	far       map[message.BrokerID]charted
	unsettled bool
}

// exit is a link that routes, its proxy, or both.
type exit struct {
	link    *Bridge
	proxy   network.Proxy // zero for none
	offered map[message.BrokerID]network.Way
	detour  []message.BrokerID // the path of a route over the link that is not its origin's way
}

type charted struct {
	network.Way
	by     *exit
	routed bool
}

// chartOf reads the ways from the proxies of a topic, as their peers tell of them by now.
func (h *Home) chartOf(topic message.Destination, proxies []network.Proxy) *chart {
	c := &chart{home: h, topic: topic, near: map[message.BrokerID][]*exit{},
		far: map[message.BrokerID]charted{}}
	linked := map[network.DurableKey]*exit{}
	for _, b := range h.bridges {
		if _, why := b.table.rules.permit(topic); b.table.routed && why == "" {
			x := &exit{link: b, offered: b.offeredWays(topic)}
			c.exits, linked[b.proxyKey(topic)] = append(c.exits, x), x
		}
	}
	c.exits = slices.DeleteFunc(c.exits, func(x *exit) bool { // a link whose successor is there
		return linked[x.link.proxyKey(topic)] != x
	})
	for _, p := range proxies {
		x := linked[p.DurableKey]
		if x == nil {
			x = &exit{}
			c.exits = append(c.exits, x)
		}
		if x.proxy = p; p.Direct() && !p.Closed {
			c.near[p.Peer] = append(c.near[p.Peer], x)
		}
		for _, w := range p.Ways {
			if now, ok := x.offered[w.Origin()]; ok {
				w = now
			} else if x.link != nil && x.link.knowsAll(topic) {
				continue
			}
			if old, ok := c.far[w.Origin()]; !ok || len(w.Path) < len(old.Path) {
				c.far[w.Origin()] = charted{Way: w, by: x}
			}
		}
	}
	return c
}

// routes gives the routes to far brokers, each with its exit.
func (c *chart) routes(yield func(*exit, *demand) bool) {
	for _, x := range c.exits {
		if x.link == nil || x.link.stopping {
			continue
		}
		for _, d := range x.link.table.by[c.topic] {
			if d.far() && d.state == active && !yield(x, d) {
				return
			}
		}
	}
}

// followRoutes makes and moves ways, and finds the detours.
func (c *chart) followRoutes() {
	for x, d := range c.routes {
		if w := c.far[d.origin]; w.by == x {
			w.routed = true
			c.far[d.origin] = w
		}
	}
	for x, d := range c.routes {
		old, known := c.far[d.origin]
		switch w, offered := x.offered[d.origin]; {
		case len(c.near[d.origin]) > 0:
			if c.unsettled = true; c.bypass(d) {
				x.detour = d.path
			}
		case old.routed:
		case offered && (!known || len(w.Path) <= len(old.Path)):
			c.far[d.origin] = charted{Way: w, by: x, routed: true}
		case known:
			x.detour, c.unsettled = d.path, true
		}
	}
}

// bypass lets the messages for a neighbour take a route when its link is not expected back soon,
// and reports whether they do.
func (c *chart) bypass(route *demand) bool {
	h, all := c.home, true
	for _, x := range c.near[route.origin] {
		p := &x.proxy
		if x.link == nil && !p.Bypassed &&
			(h.env.Mono()-route.since >= bypassWait || h.orphaned(p) != "") {
			p.Bypassed = true
			h.local.SetTerms(p.DurableKey, p.Terms)
		}
		all = all && p.Bypassed
	}
	return all
}

// apply gives each proxy its ways. All gain theirs before any loses one: peers must not hear, not
// for a moment, that one which only moves is gone.
func (c *chart) apply() {
	ways := map[*exit][]network.Way{}
	for _, origin := range slices.Sorted(maps.Keys(c.far)) {
		if w := c.far[origin]; len(c.near[origin]) == 0 {
			ways[w.by] = append(ways[w.by], w.Way)
		}
	}
	for _, x := range c.exits {
		both := slices.Clone(ways[x])
		for _, w := range x.proxy.Ways {
			if to := c.far[w.Origin()].by; to != nil && to != x {
				both = append(both, w)
			}
		}
		c.give(x, both)
	}
	for _, x := range c.exits {
		p := &x.proxy
		if c.give(x, ways[x]); x.link != nil || p.Direct() || len(p.Ways) > 0 {
			continue
		}
		if p.Size > 0 {
			c.unsettled = true
		} else {
			c.home.local.EndProxy(p.DurableKey, "no route leads through "+p.PeerName+" any more")
		}
	}
}

func (c *chart) give(x *exit, ways []network.Way) {
	if p := &x.proxy; x.link != nil {
		x.link.relay(c.topic, ways, x.detour)
	} else if !slices.EqualFunc(p.Ways, ways, network.Way.Equal) {
		p.Ways = ways
		c.home.local.SetTerms(p.DurableKey, p.Terms)
	}
}

// relay has the link's proxy of a topic be there for ways and a detour, or not any more. One member
// stands for them all.
func (b *Bridge) relay(topic message.Destination, ways []network.Way, path []message.BrokerID) {
	for _, w := range ways {
		if path == nil || len(w.Path) < len(path) {
			path = w.Path
		}
	}
	if path == nil && b.table.joinable(routeKey{dest: topic}, false, true) == nil {
		return
	}
	d := b.table.durableFor(topic)
	id := message.ConsumerID{Connection: b.local + "<far", Value: int64(d.number)}
	if m := d.seated(id); m == nil && path == nil || m != nil && slices.Equal(m.path, path) &&
		slices.EqualFunc(d.proxy.ways, ways, network.Way.Equal) {
		return
	}
	b.giveProxy(d)
	d.proxy.ways, d.proxy.relays = ways, true
	empty := b.table.remove(id)
	if path != nil {
		d.join(member{id: id, texts: []string{""}, path: path}, nil)
		b.table.where[id], b.table.touched = []*demand{d}, append(b.table.touched, d)
		empty = nil
	}
	if b.demanded(empty, id); len(empty) == 0 {
		b.tend(d)
	}
}

// durableFor gives the durable demand for a topic, which is made if need be.
func (t *table) durableFor(topic message.Destination) *demand {
	d := t.joinable(routeKey{dest: topic}, false, true)
	if d == nil {
		d = &demand{dest: topic, durable: true}
		t.enlist(d)
	}
	return d
}
