package bridge

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/loop"
	"hopwire/internal/message"
)

// holdDown is how long after the end of a route no worse one takes its place. When a consumer goes,
// each neighbour still offers a way to it for a moment. To take these, and tell of them, would be
// to try all paths of the mesh, and to send messages down each.
// That moment is about a round trip, so slow links make it longer.
func (h *Home) holdDown() time.Duration {
	const least, most = 250 * time.Millisecond, 10 * time.Second
	hold := least
	for _, b := range h.bridges {
		if b.table.routed {
			hold = max(hold, 2*b.clock.roundTrip())
		}
	}
	return min(hold, most)
}

// maxDistance is the most links that a route may have.
const maxDistance = 64

// routeKey names the consumers of a destination at one broker.
type routeKey struct {
	dest   message.Destination
	origin message.BrokerID
}

// rank orders the ways to a broker: the shorter first, then by the next broker's id. As all brokers
// choose so, the routes from one of them to all others are a tree.
type rank struct {
	distance int
	next     message.BrokerID
}

// anyRank is worse than that of any way.
var anyRank = rank{distance: maxDistance + 1}

func (a rank) compare(b rank) int {
	return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.next, b.next))
}

// route is the choice among the demands that lead to the consumers of a routeKey. Invariant: none
// is active whose rank is worse than bar, and one of that rank is, or hold runs.
type route struct {
	home   *Home
	key    routeKey
	offers []*demand
	bar    rank
	hold   loop.Timer
}

// far reports whether the demand is for the consumers of a broker behind the peer.
func (d *demand) far() bool { return d.origin != "" }

// target is the broker where the consumers of a routed demand are.
func (d *demand) target() message.BrokerID { return cmp.Or(d.origin, d.bridge.peer.ID) }

// routable reports whether the demand can be a route. A static list is no consumer.
func (d *demand) routable() bool {
	return d.bridge.table.routed && !d.dest.IsAdvisory() && d.consumed() && !d.transit()
}

// transit reports whether the demand is a proxy for brokers beyond the peer alone (ways.go).
func (d *demand) transit() bool { return d.durable && d.bridge.table.routed && len(d.path) > 0 }

func (d *demand) rank() rank {
	if !d.routable() {
		return anyRank
	}
	if d.durable {
		return rank{1, d.bridge.peer.ID}
	}
	return rank{len(d.shortest()) + 1, d.bridge.peer.ID}
}

// offer makes a demand one of its route's, and reports whether it may have a subscription now.
func (h *Home) offer(d *demand) bool {
	if !d.bridge.table.routed {
		return true
	}
	if d.route == nil {
		d.route = h.routeTo(d)
		d.route.offers = append(d.route.offers, d)
	}
	return !d.far() || d.rank().compare(d.route.bar) <= 0
}

func (h *Home) routeTo(d *demand) *route {
	key := routeKey{d.dest, d.target()}
	r := h.routes[key]
	if r != nil {
		return r
	}
	r = &route{home: h, key: key, bar: anyRank}
	h.routes[key] = r
	toOrigin := func(b *Bridge) bool { return b.peer.ID == d.origin }
	if d.far() && slices.ContainsFunc(h.bridges, toOrigin) {
		r.bar = rank{1, d.origin} // a neighbour's own word is likely to be on its way
		r.review()
	}
	return r
}

// withdraw takes a demand that ends out of its route.
func (d *demand) withdraw() {
	r := d.route
	if r == nil {
		return
	}
	d.route = nil
	r.offers = slices.DeleteFunc(r.offers, func(x *demand) bool { return x == d })
	if len(r.offers) == 0 && r.hold == nil && !d.far() {
		delete(r.home.routes, r.key) // routeTo knows a neighbour without it
		return
	}
	r.review()
}

// review restores the invariant after an offer changed. A nil route needs none.
func (r *route) review() {
	if r == nil {
		return
	}
	served := false
	for _, d := range r.offers {
		if d.state == active && d.routable() && d.rank().compare(r.bar) <= 0 {
			r.bar, served = d.rank(), true
		}
	}
	switch {
	case served && r.hold != nil:
		r.hold.Stop()
		r.hold = nil
	case !served && r.hold == nil:
		r.hold = r.home.env.After(r.home.holdDown(), r.choose)
	}
	for _, d := range slices.Clone(r.offers) {
		if d.far() && d.state == active && d.routable() && d.rank().compare(r.bar) > 0 &&
			d.bridge.phase != over {
			d.bridge.windUp(d, yielding)
		}
	}
}

// choose opens the best of what is still offered after the hold.
func (r *route) choose() {
	r.hold, r.bar = nil, anyRank
	if len(r.offers) == 0 {
		delete(r.home.routes, r.key)
	}
	better := func(a, b *demand) int { return a.rank().compare(b.rank()) }
	for _, d := range slices.SortedStableFunc(slices.Values(r.offers), better) {
		if d.state == yielding && d.far() && d.routable() && r.home.offer(d) {
			d.bridge.revive(d)
			d.bridge.straighten([]*demand{d})
			d.bridge.tellChanges()
			r.review()
		}
		d.bridge.open(d)
	}
}

// passedOver is why a far demand has no subscription.
func (d *demand) passedOver() message.Reason {
	if d.route != nil && d.route.hold != nil {
		return message.Rerouting
	}
	return message.OtherRoute
}

// admitRoute tells why a route of the peer is none for this broker; "" when it is one.
func (t *table) admitRoute(path []message.BrokerID) message.Reason {
	switch {
	case message.Visited(path, t.self):
		return message.AlreadyVisited
	case len(path) >= maxDistance, message.Brokers(path) < len(path), message.Visited(path, t.peer),
		slices.Contains(path, ""):
		return message.Implausible
	}
	return ""
}

// routingNote tells who comes from ActiveMQ what is different about a link; "" when nothing is.
func (b *Bridge) routingNote() string {
	if !b.table.routed {
		return ""
	}
	return "no networkTTL is set and the peer is a Hopwire broker, so messages reach consumers at" +
		` any distance; set networkTTL="1" to limit them to one hop, as in ActiveMQ`
}
