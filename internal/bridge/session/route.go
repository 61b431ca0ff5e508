package session

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// holdDown is how long after a route ends no worse route may replace it. When a consumer leaves, a
// neighbour in a ring or a grid still offers a path to it for about one round trip. Taking and
// advertising those paths would send messages down each of them. Slow links lengthen the hold-down.
func (g *Group) holdDown() time.Duration {
	const least, most = 250 * time.Millisecond, 10 * time.Second
	hold := least
	for _, s := range g.sessions {
		if s.table.Routed {
			hold = max(hold, 2*s.clock.roundTrip())
		}
	}
	return min(hold, most)
}

// routeKey identifies the consumers of one destination on one broker.
type routeKey struct {
	dest   message.Destination
	origin message.BrokerID
}

// rank orders the paths to a broker: shorter first, then by the id of the next broker. All brokers
// use this order, so the routes from one broker to all others form a tree.
type rank struct {
	distance int
	next     message.BrokerID
}

// anyRank is worse than the rank of every path.
var anyRank = rank{distance: demand.MaxDistance + 1}

func (a rank) compare(b rank) int {
	return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.next, b.next))
}

// route chooses among the subscriptions that lead to the consumers of a routeKey. Invariant: no
// active subscription ranks worse than limit, and either one has exactly that rank or the hold-down
// timer runs.
type route struct {
	group      *Group
	key        routeKey
	candidates []*demandSub
	limit      rank
	hold       loop.Timer
	afterHold  []func() // see Session.afterDemand
}

// target returns the broker where the consumers of a routed subscription are.
func (d *demandSub) target() message.BrokerID { return cmp.Or(d.Origin, d.session.peer.ID) }

// routable reports whether the subscription can be a route. A static list does not count as a
// consumer.
func (d *demandSub) routable() bool {
	return d.session.table.Routed && !d.Dest.IsAdvisory() && d.HasConsumers() && !d.transit()
}

// transit reports whether the subscription is a network durable only for brokers beyond the peer
// (see durable_route.go).
func (d *demandSub) transit() bool { return d.Durable && d.session.table.Routed && len(d.path) > 0 }

func (d *demandSub) rank() rank {
	if !d.routable() {
		return anyRank
	}
	if d.Durable {
		return rank{1, d.session.peer.ID}
	}
	return rank{len(d.ShortestPath()) + 1, d.session.peer.ID}
}

// offer adds d to the candidates of its route, and reports whether it may subscribe now.
func (g *Group) offer(d *demandSub) bool {
	if !d.session.table.Routed {
		return true
	}
	if d.route == nil {
		d.route = g.routeTo(d)
		d.route.candidates = append(d.route.candidates, d)
	}
	if !d.Far() || d.rank().compare(d.route.limit) <= 0 {
		return true
	}
	if d.route.hold != nil {
		g.heldBack[d.Origin] = d.route
	}
	return false
}

func (g *Group) routeTo(d *demandSub) *route {
	key := routeKey{d.Dest, d.target()}
	r := g.routes[key]
	if r != nil {
		return r
	}
	r = &route{group: g, key: key, limit: anyRank}
	g.routes[key] = r
	if d.Far() && len(g.byPeer[d.Origin]) > 0 {
		r.limit = rank{1, d.Origin} // the neighbour's own advisory is probably about to arrive
		r.review()
	}
	return r
}

// shortenHoldDown is called for a new consumer. If that is a detour to a neighbour's consumers, the
// peer may have waited before advertising it, and the route has then waited for that long already.
func (s *Session) shortenHoldDown(id message.ConsumerID, advisory *message.Message) {
	for _, d := range s.table.OfConsumer(id) {
		r := d.route
		if r == nil || r.hold == nil || len(r.candidates) > 1 || r.limit != (rank{1, d.Origin}) {
			continue
		}
		if age := network.AgeOf(advisory); age > 0 {
			r.hold.Stop()
			r.hold = s.group.env.After(max(0, s.group.holdDown()-age), r.choose)
		}
	}
}

// withdraw removes a closing subscription from its route.
func (d *demandSub) withdraw() {
	r := d.route
	if r == nil {
		return
	}
	d.route = nil
	r.candidates = slices.DeleteFunc(r.candidates, func(x *demandSub) bool { return x == d })
	// Detours arrive from several neighbours, and the hold-down lets the best one be the first.
	expectsDetours := d.session.phase == Ended && d.session.hasHiddenDetour
	if len(r.candidates) == 0 && r.hold == nil && !d.Far() && !expectsDetours {
		delete(r.group.routes, r.key) // the route to a neighbour needs no hold-down
		return
	}
	r.review()
}

// review restores the invariant after a candidate has changed. r may be nil.
func (r *route) review() {
	if r == nil {
		return
	}
	served := false
	for _, d := range r.candidates {
		if d.State == demand.Active && d.routable() && d.rank().compare(r.limit) <= 0 {
			r.limit, served = d.rank(), true
		}
	}
	switch {
	case served:
		r.endHold()
	case r.hold == nil:
		r.hold = r.group.env.After(r.group.holdDown(), r.choose)
	}
	for _, d := range slices.Clone(r.candidates) {
		if d.Far() && d.State == demand.Active && d.routable() && d.rank().compare(r.limit) > 0 &&
			d.session.phase != Ended {
			d.session.beginClose(d, demand.Yielding)
		}
	}
}

func (r *route) endHold() {
	loop.Stop(&r.hold)
	if r.group.heldBack[r.key.origin] == r {
		delete(r.group.heldBack, r.key.origin)
	}
	for _, f := range r.afterHold {
		r.group.env.Soon(f)
	}
	r.afterHold = nil
}

// choose opens the best remaining candidate when the hold-down ends.
func (r *route) choose() {
	r.endHold()
	r.limit = anyRank
	if len(r.candidates) == 0 {
		delete(r.group.routes, r.key)
	}
	better := func(a, b *demandSub) int { return a.rank().compare(b.rank()) }
	for _, d := range slices.SortedStableFunc(slices.Values(r.candidates), better) {
		if d.State == demand.Yielding && d.Far() && d.routable() && r.group.offer(d) {
			d.session.revive(d)
			d.session.renewStale([]*demandSub{d})
			d.session.describeChanges()
			r.review()
		}
		d.session.open(d)
	}
}

// notChosenReason returns why a candidate for a route has no subscription.
func (d *demandSub) notChosenReason() message.Reason {
	if d.route != nil && d.route.hold != nil {
		return message.Rerouting
	}
	return message.OtherRoute
}

// RoutingAdvice ends the text of the event for a link that starts to run with routing.
const RoutingAdvice = "no networkTTL is set and the peer is a Hopwire broker, so messages reach" +
	` consumers at any distance; set networkTTL="1" to limit them to one hop, as in ActiveMQ`

// RoutingNote returns a note for ActiveMQ users that the link uses routing, or "" if it does not.
func (s *Session) RoutingNote() string {
	if !s.table.Routed {
		return ""
	}
	return RoutingAdvice
}
