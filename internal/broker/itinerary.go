package broker

import (
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// itinerary is how a topic's message goes on by proxies. Each broker with durable subscribers is
// the target of one copy, and a proxy stores the targets with its copy: so a message is in one
// place for each such broker, however routes change while it waits.
type itinerary struct {
	legs   []leg
	byPeer map[message.BrokerID]int
	goals  []goal
	byName map[message.BrokerID]int
}

// leg is the copy for one peer.
type leg struct {
	by    *share             // the one proxy that keeps it
	stops bool               // it is for the peer itself
	to    []message.BrokerID // and for these beyond
	asked bool               // routes were asked what else it is for
}

// goal is a broker whose durable subscribers are to get the message.
type goal struct {
	id    message.BrokerID
	topic message.Destination // as they name it
	leg   int
}

func (l *leg) used() bool { return l.stops || len(l.to) > 0 }

// targets are those of the copy.
func (l *leg) targets() []message.BrokerID {
	if l.stops {
		return l.to
	}
	return append(slices.Clip(l.to), network.TransitOnly)
}

// toward gives the leg to a peer; nil if no proxy keeps the message for that.
func (it *itinerary) toward(peer message.BrokerID) *leg {
	if i, ok := it.byPeer[peer]; ok && it.legs[i].used() {
		return &it.legs[i]
	}
	return nil
}

// serves reports whether a broker gets the message from a proxy.
func (it *itinerary) serves(id message.BrokerID) bool {
	_, is := it.byName[id]
	l := it.toward(id)
	return is || l != nil && l.stops
}

// offer gives the leg to the peer of a proxy that may keep the message. Of the proxies of one
// bridge the oldest does, so that the order holds; of several bridges one that is linked, else the
// youngest.
func (it *itinerary) offer(h *share) int {
	s := h.sub
	i, ok := it.byPeer[s.terms.Peer]
	if !ok {
		i, it.byPeer[s.terms.Peer] = len(it.legs), len(it.legs)
		it.legs = append(it.legs, leg{by: h})
	}
	if best := it.legs[i].by.sub; best.key.clientID != s.key.clientID &&
		(s.link != nil || best.link == nil) {
		it.legs[i].by = h
	}
	return i
}

// aim notes a goal. The way of a name goes before that of a pattern, which lists may narrow.
func (it *itinerary) aim(g goal) {
	if i, ok := it.byName[g.id]; !ok {
		it.byName[g.id] = len(it.goals)
		it.goals = append(it.goals, g)
	} else if !g.topic.IsPattern() {
		it.goals[i] = g
	}
}

// mailing is whom a message is for.
type mailing struct {
	m         *message.Message
	to        []message.BrokerID
	all       bool // it sets out here, for everybody
	published bool // it is the topic's here, and so for proxies that follow a TTL, too
}

// publishing is the mailing of a message that comes to a topic.
func publishing(m *message.Message) mailing {
	return mailing{m: m, to: network.Targets(m), all: len(m.BrokerPath) == 0, published: true}
}

func (e *mailing) names(id message.BrokerID) bool {
	return e.all || slices.Contains(e.to, id) && !message.Visited(e.m.BrokerPath, id)
}

// plan divides a mailing among the proxies of a topic. The result holds until the next call.
func (b *Broker) plan(d *destination, e mailing) *itinerary {
	it := &b.networks.itinerary
	it.legs, it.goals = it.legs[:0], it.goals[:0]
	clear(it.byPeer)
	clear(it.byName)
	for _, h := range d.shares {
		switch s := h.sub; {
		case s.terms.Routed:
			it.consider(h, &e)
		case s.terms.Peer != "" && e.published && s.refuses(e.m) == "":
			it.legs[it.offer(h)].stops = true
		}
	}
	if len(it.goals) > 0 {
		it.follow(d.nets)
	}
	return it
}

// consider notes whom a proxy that routes would keep the message for.
func (it *itinerary) consider(h *share, e *mailing) {
	s, t := h.sub, &h.sub.terms
	if s.shuts(e.m) != "" || s.denied(e.m) != "" {
		return
	}
	i := it.offer(h)
	switch l := &it.legs[i]; {
	case slices.Contains(e.to, network.AllBrokers):
		if !message.Visited(e.m.BrokerPath, t.Peer) {
			l.stops, l.to = true, everybody
		}
		return
	case !t.Direct() || !e.names(t.Peer):
	case t.Bypassed:
		it.aim(goal{id: t.Peer, topic: s.dest.name, leg: i})
	default:
		l.stops = true
	}
	for _, w := range t.Ways {
		if e.names(w.Origin()) {
			it.aim(goal{id: w.Origin(), topic: s.dest.name, leg: i})
		}
	}
}

// follow gives each goal to the leg of its route; one that has none stays with its way.
func (it *itinerary) follow(routes []*netSub) {
	for _, n := range routes {
		g, wanted := it.byName[n.origin()]
		l, kept := it.byPeer[n.sub.Peer]
		if wanted && kept && it.goals[g].topic == n.sub.Info.Destination &&
			it.legs[l].by.sub.link != nil {
			it.goals[g].leg = l
		}
	}
	for _, g := range it.goals {
		switch l, own := &it.legs[g.leg], it.toward(g.id); {
		case own != nil && own.stops:
		case l.by.sub.terms.Peer == g.id:
			l.stops = true
		default:
			l.to = append(l.to, g.id)
		}
	}
}

// carrying gives the leg that a subscription's copy would be a second one of; nil for none.
func (it *itinerary) carrying(n *netSub) *leg {
	l := it.toward(n.sub.Peer)
	if l == nil || !l.stops && n.sub.Addresser == nil ||
		l.by.sub.link == nil && l.by.sub.key.clientID != n.sub.Info.ClientID {
		return nil
	}
	return l
}

// board has the copies of proxies be for the subscribers that are not durable, too, whose routes
// begin with the same link.
func (it *itinerary) board(d *destination, m *message.Message, now time.Duration) {
	for _, n := range d.nets {
		l := it.carrying(n)
		if l == nil || l.asked || n.sub.Addresser == nil || message.Visited(m.BrokerPath, n.sub.Peer) {
			continue
		}
		to := n.sub.Addresser.Targets(m, now)
		l.asked, l.stops = true, l.stops || !slices.Contains(to, network.TransitOnly)
		for _, id := range to {
			if id != network.TransitOnly && !it.serves(id) {
				l.to = append(l.to, id)
			}
		}
	}
}

// keepLegs gives the proxies their copies. One that names targets is a record of its own; others
// share one, with the subscriptions that k has served.
func (k *deposit) keepLegs(it *itinerary, add adder) {
	for i := range it.legs {
		if l := &it.legs[i]; l.stops && len(l.to) == 0 {
			k.keep(l.by, add)
		}
	}
	for i := range it.legs {
		if l := &it.legs[i]; len(l.to) > 0 {
			own := deposit{m: k.m.Clone(), a: k.a}
			network.SetStoredTargets(own.m, l.targets())
			own.keep(l.by, add)
		}
	}
}

// publishBeside offers a message to a topic's network subscriptions, but for those whose peer gets
// it from a proxy.
func (b *Broker) publishBeside(d *destination, e mailing) {
	it := b.plan(d, e)
	rest := slices.DeleteFunc(slices.Clone(d.nets), func(n *netSub) bool {
		return it.carrying(n) != nil || !e.published && n.sub.Addresser == nil
	})
	for _, n := range rest {
		n.publish(d, e.m)
	}
}

// address gives a topic's message the targets that it has over the subscription's link; nil when
// proxies keep it for all of them.
func (n *netSub) address(d *destination, m *message.Message,
	arrived time.Duration) *message.Message {
	if n.sub.Addresser == nil {
		return m
	}
	to := n.sub.Addresser.Targets(m, arrived)
	if len(to) > 0 && len(d.shares) > 0 {
		e := publishing(m)
		e.published = e.all
		to = slices.DeleteFunc(to, n.b.plan(d, e).serves)
	}
	if len(to) == 1 && to[0] == network.TransitOnly {
		return nil
	}
	return withTargets(m, to)
}

func withTargets(m *message.Message, to []message.BrokerID) *message.Message {
	if len(to) > 0 || m.Extra != nil {
		m = m.Clone()
		network.SetTargets(m, to)
	}
	return m
}
