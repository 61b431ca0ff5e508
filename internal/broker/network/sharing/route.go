package sharing

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

const (
	maxHops     = 64
	maxWindow   = 1000 // the default prefetchSize of a network connector
	maxPatterns = 100
)

// route leads to members of a group.
type route struct {
	// Path begins with the members' broker and ends with the peer that advertises the route. In a
	// summary of several routes, which a hub sends to a spoke, all brokers but the last are "".
	Path []message.BrokerID `json:"path"`
	// Topics and Excluded are the names and patterns that the route carries, and their exceptions.
	Topics   []string `json:"topics"`
	Excluded []string `json:"excluded,omitempty"`
	// Hops is how many hops a message may have made when it takes the route.
	Hops int `json:"hops"`
	// Limited means that a connector on the route has a TTL. Such a route is not continued over a
	// connector without a TTL.
	Limited bool `json:"limited,omitempty"`
	// Members is the number of connected members, and Window the sum of their prefetch sizes.
	Members int `json:"members,omitempty"`
	Window  int `json:"window,omitempty"`
	// Down means that a link on the route is down. It is set only for durable JMS groups.
	Down bool `json:"down,omitempty"`
}

// path is a route and its first link. link is nil while that link is down.
type path struct {
	route
	link *link
}

func (r *route) origin() message.BrokerID { return r.Path[0] }

func (r *route) valid(peer message.BrokerID) bool {
	return len(r.Path) > 0 && len(r.Path) <= maxHops && r.Path[len(r.Path)-1] == peer &&
		r.Hops >= 0 && r.Hops <= maxHops && r.Members >= 0 && r.Window >= 0
}

// dropWindow makes the route say only that the group exists.
func (r *route) dropWindow() {
	r.Members = 0
	r.Window = 0
}

// rank is lower for a better route: one with connected members, then one whose links are up.
func (r *route) rank() int {
	switch {
	case r.Window > 0:
		return 0
	case !r.Down:
		return 1
	}
	return 2
}

// terms identifies the messages that a route carries.
func (r *route) terms() string {
	return fmt.Sprintf("%q %q", r.Topics, r.Excluded)
}

func (r *route) carries(topic message.Destination) bool {
	return access.AnyMatches(r.Topics, topic) && !access.AnyMatches(r.Excluded, topic)
}

// takes reports whether a message may take the route from the broker here. Going back to a
// neighbour costs no hop.
func (r *route) takes(m *message.Message, here message.BrokerID) bool {
	inReach := message.Hops(m.BrokerPath, here) <= r.Hops
	goesBack := len(r.Path) == 1 && message.Visited(m.BrokerPath, r.origin())
	return r.carries(m.Destination) && (inReach || goesBack)
}

func topicNamed(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: name}
}

// admit restricts a route that the peer advertises to what the link may carry, and reports whether
// anything is left.
func (l *link) admit(r route, topic message.Destination, here message.BrokerID) (route, bool) {
	t := &l.Terms
	r.Hops--
	if !t.Routed && t.MessageTTL > -1 {
		r.Hops = min(r.Hops, int(t.MessageTTL)-1)
	}
	tooFar := r.Limited
	if !t.Routed {
		tooFar = t.ConsumerTTL > -1 && len(r.Path) > max(1, int(t.ConsumerTTL))
	}
	if tooFar || r.Hops < 0 || slices.Contains(r.Path, here) {
		return r, false
	}
	r.Limited = r.Limited || !t.Routed
	r.Topics = l.permitted(r.Topics, topic)
	for _, x := range t.Excluded {
		if policy.Overlap(x, topic) {
			r.Excluded = append(r.Excluded, x.Name)
		}
	}
	slices.Sort(r.Excluded)
	r.Excluded = slices.Compact(r.Excluded)
	r.Members = min(r.Members, maxWindow)
	r.Window = min(r.Window, maxWindow)
	return r, len(r.Topics) > 0
}

// permitted returns the parts of some patterns that belong to a group's topic, that the connector
// includes and that the bridge's user may read.
func (l *link) permitted(patterns []string, topic message.Destination) (parts []string) {
	included := policy.List{topic}
	if len(l.Terms.Dynamic) > 0 {
		included = intersect(included, slices.Concat(l.Terms.Dynamic, l.Terms.Static))
	}
	for _, name := range patterns {
		for _, part := range intersect(included, topicNamed(name).Split()) {
			if !l.Terms.Excluded.Covers(part) {
				parts = append(parts, l.Permissions.Readable(part)...)
			}
		}
	}
	slices.Sort(parts)
	return slices.Compact(parts)
}

func intersect(a, b policy.List) (both policy.List) {
	for _, x := range a {
		for _, y := range b {
			if part, ok := policy.Intersect(x, y); ok {
				both = append(both, part)
			}
		}
	}
	return both
}

// chooseRoutes keeps the best route to each broker: that of the best rank, then the shortest.
// A route that carries other topics is no alternative, so it is kept too.
//
// It also keeps the shorter routes of a worse rank. While news of a fault is still spreading, the
// best routes of all of a broker's neighbours can lead through that broker. That broker would then
// be sent no route, and delete the group's messages. The shortest routes prevent that, because no
// fault changes them.
func (g *group) chooseRoutes() {
	var all []path
	for _, mr := range g.advertised {
		for _, r := range mr.Routes {
			if mr.link == nil {
				r.dropWindow()
				r.Down = g.jms.IsDurable()
			}
			all = append(all, path{r, mr.link})
		}
	}
	slices.SortStableFunc(all, func(a, b path) int {
		return cmp.Or(a.rank()-b.rank(), len(a.Path)-len(b.Path))
	})
	type key struct {
		origin message.BrokerID
		terms  string
		down   bool
	}
	shortest := map[key]int{} // the least length among the routes kept so far
	g.routes = nil
	g.shorter = nil
	for _, p := range all {
		isSum := p.origin() == ""
		k := key{p.origin(), p.terms(), isSum && p.Down}
		length, seen := shortest[k]
		switch {
		case !seen, isSum && p.Window > 0: // two hubs' summaries may stand for different members
			g.routes = append(g.routes, p)
		case !isSum && len(p.Path) < length:
			g.shorter = append(g.shorter, p.route)
		default:
			continue
		}
		shortest[k] = len(p.Path)
	}
}

// ownRoutes returns the routes to this broker's members: one for the connected members, and one for
// all members, including offline sessions, if those may read other topics.
func (g *group) ownRoutes() (own []route) {
	if !g.isHere() {
		return nil
	}
	add := func(reads []string, members, window int) {
		if len(reads) > maxPatterns {
			reads = []string{g.topic().Name}
		}
		if len(reads) > 0 && (own == nil || !slices.Equal(own[0].Topics, reads)) {
			own = append(own, route{Path: []message.BrokerID{g.t.Runtime.ID}, Topics: reads,
				Hops: maxHops, Members: members, Window: min(window, maxWindow)})
		}
	}
	add(slices.Sorted(maps.Keys(g.members.reads)), len(g.members.all), g.members.window)
	if g.jms.IsDurable() {
		add([]string{g.topic().Name}, 0, 0)
	} else {
		add(g.t.Sessions.GroupTopics(g.name), 0, 0)
	}
	return own
}

// outlook has the routes that a group can advertise. A hub computes it once for all its spokes.
type outlook struct {
	own    []route
	onward []route // the peers' routes, best first, with this broker added to their paths
	sums   []sum
}

// sum is a hub's summary of the routes that differ only in the brokers on their paths.
type sum struct {
	route
	all    share
	byPeer map[message.BrokerID]share
}

type share struct{ routes, members, window int }

func (s share) with(r route) share {
	return share{s.routes + 1, s.members + r.Members, s.window + r.Window}
}

func (g *group) outlook() (o outlook) {
	if g.sub == nil {
		return o
	}
	here, index := g.t.Runtime.ID, map[string]int{}
	o.own = g.ownRoutes()
	for _, p := range g.routes {
		if len(p.Path) == maxHops {
			continue
		}
		r, via := p.route, p.Path[len(p.Path)-1]
		if r.origin() == "" {
			// This broker got the summary route as a spoke. It may lead back to the peer that receives it,
			// so pass on only that the group exists.
			r.dropWindow()
		}
		r.Path = append(slices.Clip(r.Path), here)
		o.onward = append(o.onward, r)
		k := fmt.Sprint(r.terms(), len(r.Path), r.Hops, r.Limited, r.Down)
		i, known := index[k]
		if !known {
			i = len(o.sums)
			index[k] = i
			o.sums = append(o.sums, sum{route: r, byPeer: map[message.BrokerID]share{}})
			o.sums[i].Path = append(make([]message.BrokerID, len(p.Path)), here)
		}
		s := &o.sums[i]
		s.all = s.all.with(r)
		s.byPeer[via] = s.byPeer[via].with(r)
	}
	for _, r := range g.shorter {
		r.dropWindow()
		r.Path = append(slices.Clip(r.Path), here)
		o.onward = append(o.onward, r)
	}
	return o
}

// routesFor returns the routes to advertise to a peer, without those that lead through it.
func (o *outlook) routesFor(peer message.BrokerID, spoke bool) []route {
	all := slices.Clone(o.own)
	if !spoke {
		for _, r := range o.onward {
			if !slices.Contains(r.Path, peer) {
				all = append(all, r)
			}
		}
		return all
	}
	for _, s := range o.sums {
		if its := s.byPeer[peer]; its.routes < s.all.routes {
			s.Members = coarse(s.all.members - its.members)
			s.Window = coarse(s.all.window - its.window)
			all = append(all, s.route)
		}
	}
	return all
}

// coarse rounds a sum down to its two leading bits, so that it seldom changes in a large network.
func coarse(n int) int {
	n = min(n, maxWindow)
	drop := max(0, bits.Len(uint(n))-2)
	return n >> drop << drop
}
