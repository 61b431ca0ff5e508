package bridge

import (
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// Durable demand is a proxy at home (network.Proxy), which outlives the link. A new link finds it
// there and gives it a stand-in: a member for those who were behind it, until the peer has told
// who is. The proxy ends with its last member.

// Durables are the durable subscriptions of the home broker as a bridge sees them.
type Durables interface {
	// Proxies gives those of all bridges, the oldest first; Proxy one, if it is there.
	Proxies() []network.Proxy
	Proxy(k network.DurableKey) (network.Proxy, bool)
	// SetTerms changes the terms of a proxy. Bridges of Hopwire peers are told of a new path.
	SetTerms(k network.DurableKey, t network.Terms)
	// EndProxy removes one that no bridge forwards now, with what it keeps.
	EndProxy(k network.DurableKey, why string)
	// Subscribers lists them for a peer with syncDurableSubs, but for its own proxies.
	Subscribers(to network.Peer) *message.BrokerSubscriptionInfo
	// LeftBehind reports whether a peer's durable subscriber has a subscription here that is to
	// follow it, and whether nobody uses that now.
	LeftBehind(c *message.ConsumerInfo) (there, free bool)
	// EndHandover closes a subscription with a Successor and removes what it forwards, if that is
	// empty and has had its time.
	EndHandover(id message.ConsumerID)
}

// tendStep is how long the storing of a proxy's terms waits for each member beside the first, so
// that many who come together are written once.
const tendStep = 100 * time.Microsecond

// proxy is what a durable demand has once its proxy is there.
type proxy struct {
	key        network.DurableKey
	standIn    message.ConsumerID   // zero when it has none
	remembered []network.DurableKey // whom that stands for, if they are known by name
	closed     bool                 // nobody is behind it; it ends when it is empty
	adopted    *network.Terms       // of an orphan, which is closed for good; nil for the link's own
	tending    bool
	ways       []network.Way // as in its terms
	relays     bool          // as in its terms
	ruled      bool          // as in its terms
}

// proxies is what a link knows of all of its proxies.
type proxies struct {
	remembered map[network.DurableKey][]*demand
	closed     []*demand // and some that are open again, or gone
	handovers  []*handover
	heard      heardWays
	synced     bool                  // an ActiveMQ peer has listed its subscribers
	told       []message.Destination // advisory topics on which a Hopwire peer has named all
}

func proxyName(home string, topic message.Destination) string {
	return network.ProxyPrefix + home + "_" + topic.Name
}

// forces reports whether all demand for a destination is durable.
func (o *Options) forces(d message.Destination) bool {
	return d.Kind == message.Topic && !d.IsAdvisory() && policy.List(o.ForceDurable).Covers(d)
}

// findProxies makes demand of the proxies that earlier links left, and of those adopted for them.
func (b *Bridge) findProxies() {
	clientID, local := b.localClientID(), b.home.local
	for _, p := range local.Proxies() {
		own := p.ClientID == clientID && p.Name == proxyName(b.self.Name, p.Topic)
		if !p.Linked && p.PeerName == b.peer.Name && (own || b.home.orphaned(&p) != "") {
			p.Peer = b.peer.ID // that of an ActiveMQ broker is new with each start
			local.SetTerms(p.DurableKey, p.Terms)
		}
		switch _, why := b.table.rules.permit(p.Topic); {
		case own && why == "":
			b.remember(&p)
		case own && b.opts.SyncDurableSubs:
			local.EndProxy(p.DurableKey, "network connector "+b.opts.Name+" no longer includes its"+
				" topic")
		case p.Heir == clientID && why == "":
			b.inherit(&p)
		}
	}
	b.home.watchOrphans(orphanWait)
}

// remember has the link's demand for the topic of a proxy stand for those who were behind that.
func (b *Bridge) remember(p *network.Proxy) *demand {
	d := b.table.durableFor(p.Topic)
	b.giveProxy(d)
	d.proxy.relays = d.proxy.relays || p.Relays || !p.Direct()
	d.proxy.ruled = p.Ruled
	if p.Closed && len(d.members) == 0 {
		b.closeProxy(d)
	}
	b.standIn(d, p.Path)
	if b.proxies.remembered == nil {
		b.proxies.remembered = map[network.DurableKey][]*demand{}
	}
	for _, k := range p.Subscribers {
		d.proxy.remembered = append(d.proxy.remembered, k)
		b.proxies.remembered[k] = append(b.proxies.remembered[k], d)
	}
	b.takeWays(p)
	return d
}

// takeWays gives the link's own proxy the ways of one that it follows, until the next survey says
// which of them the peer still has.
func (b *Bridge) takeWays(p *network.Proxy) {
	ways := p.Ways
	if !p.Routed && !p.Direct() {
		ways = []network.Way{{Path: p.Path}}
	}
	if b.table.routed && !p.Closed && len(ways) > 0 {
		d := b.table.durableFor(p.Topic)
		b.giveProxy(d)
		b.relay(p.Topic, slices.Concat(d.proxy.ways, ways), nil)
	}
}

func (b *Bridge) giveProxy(d *demand) {
	if d.proxy == nil {
		d.bridge, d.proxy = b, &proxy{key: b.proxyKey(d.dest)}
	}
}

func (b *Bridge) proxyKey(topic message.Destination) network.DurableKey {
	return network.DurableKey{ClientID: b.localClientID(), Name: proxyName(b.self.Name, topic)}
}

func (p *proxy) hasStandIn() bool { return p.standIn != message.ConsumerID{} }

func (b *Bridge) standIn(d *demand, path []message.BrokerID) {
	if d.proxy.hasStandIn() {
		return
	}
	id := message.ConsumerID{Connection: b.local, Session: -1, Value: int64(d.number)}
	d.proxy.standIn, d.path = id, path
	d.join(member{id: id, texts: []string{""}, path: path}, nil)
	b.table.where[id] = []*demand{d}
}

// dismiss takes the stand-in out, and gives the demand if that leaves it empty.
func (b *Bridge) dismiss(d *demand) (empty []*demand) {
	p := d.proxy
	if p.hasStandIn() {
		empty = b.table.remove(p.standIn)
	}
	p.standIn, p.remembered = message.ConsumerID{}, nil
	return empty
}

// asProxy makes the subscription of a durable demand the consumer of its proxy.
func (b *Bridge) asProxy(d *demand, s *network.Subscription) {
	b.giveProxy(d)
	s.Info.ClientID, s.Info.SubscriptionName = d.proxy.key.ClientID, d.proxy.key.Name
	s.Proxy = new(b.terms(d))
}

func (b *Bridge) linkTerms(path []message.BrokerID) network.Terms {
	return network.Terms{Connector: b.opts.Name, Unlisted: b.accepted || b.opts.Discovered,
		Peer: b.peer.ID, PeerName: b.peer.Name, Path: path, MessageTTL: b.opts.MessageTTL}
}

func (b *Bridge) terms(d *demand) network.Terms {
	if t := d.proxy.adopted; t != nil {
		return *t
	}
	t := b.linkTerms(d.path)
	p := d.proxy
	p.relays = p.relays || len(d.path) > 0 || len(d.ways) > 1
	p.ruled = d.ruled > 0 || p.ruled && p.hasStandIn()
	t.Closed, t.Routed = p.closed, b.table.routed
	t.Ways, t.Relays, t.Ruled = p.ways, p.relays, p.ruled
	for _, x := range b.table.rules.excluded {
		if policy.Overlap(x, d.dest) {
			t.Excluded = append(t.Excluded, x.Name)
		}
	}
	if b.hello.HopwireLevel > 0 {
		return t
	}
	t.Subscribers = slices.Clone(d.proxy.remembered)
	for i := range d.members {
		if m := &d.members[i]; m.durable != "" {
			t.Subscribers = append(t.Subscribers, network.DurableKey{ClientID: m.clientID, Name: m.durable})
		}
	}
	return t
}

// keepsItsWay reports whether demand is never suppressed in favour of another route: a proxy that
// is there has messages, and a Hopwire peer's own subscribers should not depend on a detour, which
// may use up a message's TTL. That peer knows what comes twice.
func (d *demand) keepsItsWay() bool {
	return d.proxy != nil || d.durable && d.bridge.hello.HopwireLevel > 0 && len(d.shortest()) == 0
}

// dormant reports whether durable demand waits for a subscriber to connect (dynamicOnly,
// durableDestinations). A proxy that other demand depends on does not.
func (b *Bridge) dormant(d *demand) bool {
	revived := policy.List(b.opts.DurableDestinations)
	switch {
	case d.proxy == nil && b.opts.MessageTTL == 0: // nothing would ever cross
		return true
	case !b.opts.DynamicOnly && (len(revived) == 0 || revived.Covers(d.dest)):
		return false
	case d.proxy != nil && (d.proxy.closed || b.table.shared(d)):
		return false
	}
	return !slices.ContainsFunc(d.members, func(m member) bool {
		return m.id.Connection != network.Offline && m.id.Connection != b.local
	})
}

// rouse opens the proxies that carry messages for a demand.
func (b *Bridge) rouse(d *demand) {
	for x := range b.table.sharing(d.dest) {
		if x.proxy != nil && x.state == waiting {
			b.home.reconsider(x.dest)
		}
	}
}

// tendSoon has a proxy follow its members, which changed.
func (b *Bridge) tendSoon(d *demand) {
	p := d.proxy
	if p.closed && d.manned() {
		p.closed = false // at once: what is published from now on is for who came
		b.dismiss(d)
		b.tend(d)
	}
	if p.tending {
		return
	}
	p.tending = true
	b.home.env.After(tendStep*time.Duration(len(d.members)-1), func() {
		if p.tending = false; b.phase != over && d.state != gone && !p.closed {
			b.tend(d)
		}
	})
}

// manned reports whether a proxy has members beside its stand-in.
func (d *demand) manned() bool {
	return len(d.members) > 1 || len(d.members) == 1 && !d.proxy.hasStandIn()
}

func (b *Bridge) tend(d *demand) {
	if b.hello.HopwireLevel == 0 && len(d.proxy.remembered) == 0 && d.manned() {
		b.dismiss(d) // it stood for consumers that have no name to be known by again
	}
	if d.state != active || d.strayed() {
		d.path = d.nearest().path
	}
	if d.transit() {
		b.tell(d) // before its path is told, which is not that of a route
	}
	b.home.local.SetTerms(d.proxy.key, b.terms(d))
	if d.state == active && d.routable() != d.told.Routed {
		b.tell(d)
		d.survey()
	}
}

func (b *Bridge) closeProxy(d *demand) {
	d.proxy.closed = true
	b.proxies.closed = append(b.proxies.closed, d)
}

// lingers closes a proxy that has lost its last member, and reports whether it forwards what it
// has before it ends. That may be for other demand of the link, too, or for subscribers farther
// away whose route has changed.
func (b *Bridge) lingers(d *demand) bool {
	b.closeProxy(d)
	b.home.local.SetTerms(d.proxy.key, b.terms(d))
	p, _ := b.home.local.Proxy(d.proxy.key)
	if p.Size == 0 || len(d.path) == 0 && !d.proxy.relays && !b.table.shared(d) && !b.twinned(p) {
		return false
	}
	b.standIn(d, d.path)
	b.open(d)
	return true
}

// twinned reports whether another connector has a proxy toward the same peer for a topic of this
// one. One of both keeps a message, whichever of them its subscriber is behind.
func (b *Bridge) twinned(p network.Proxy) bool {
	return slices.ContainsFunc(b.home.local.Proxies(), func(x network.Proxy) bool {
		return x.Peer == p.Peer && x.ClientID != p.ClientID && policy.Overlap(x.Topic, p.Topic)
	})
}

// endEmptied ends the closed proxies that have nothing left.
func (b *Bridge) endEmptied() {
	closed := b.proxies.closed
	b.proxies.closed = nil
	for _, d := range closed {
		switch p, _ := b.home.local.Proxy(d.proxy.key); {
		case !d.proxy.closed || !d.proxy.hasStandIn():
		case p.Size > 0:
			b.proxies.closed = append(b.proxies.closed, d)
		default:
			b.removed(b.dismiss(d))
		}
	}
}

// keptVerdict is Verdict for a copy that a proxy keeps, which can wait. Selectors are left to the
// peer: those of subscribers who are away are not always known.
func (d *demand) keptVerdict(c network.Candidate) message.Verdict {
	b, m := d.bridge, c.Message()
	if r := b.table.rules.refuses(m.Destination); r != "" {
		return never(r, true)
	}
	visits := message.Visits(m.BrokerPath, b.peer.ID)
	if !slices.Contains(network.Consigned(m), network.Passing) {
		if r := d.routeless(c, m, true, visits); r != "" {
			return never(r, true)
		}
	} else if b.hello.HopwireLevel == 0 {
		return never(message.OtherRoute, true)
	} else if at := c.Arrived() + replayDelay(0, visits); c.Now() < at {
		return message.RefusedUntil(message.ReplayDelay, at) // its route has changed again
	}
	if r := b.misfit(m); r != "" {
		return message.Refused(r)
	}
	return b.parked.verdict(m.Destination, c.Now())
}
