package session

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// Durable demand is stored on the local broker as a network durable subscription
// (network.NetworkDurable), which outlives the link. A new session finds it there and gives it a
// placeholder member, which represents the former subscribers until the peer has advertised the
// current ones. The network durable is removed with its last member.

// metadataDelayStep delays storing a network durable's metadata, per member beyond the first, so
// that a burst of subscribers causes one write.
const metadataDelayStep = 100 * time.Microsecond

// durableState is the extra state of a subscription whose network durable exists.
type durableState struct {
	key         network.DurableKey
	placeholder message.ConsumerID // id of the placeholder member; zero if there is none
	// the subscribers that the placeholder represents, if known by name
	remembered    []network.DurableKey
	closed        bool                     // no member is left; it is removed when empty
	adopted       *network.DurableMetadata // set for an adopted orphan, which stays closed
	updatePending bool
	routes        []network.DurableRoute // as in the metadata
	relays        bool                   // as in the metadata
	ownVirtual    bool                   // as in the metadata
	selective     bool                   // as in the metadata
	members       network.SubscriberSum  // as in the metadata of the last link
}

// sessionDurables is a session's state for all of its network durables.
type sessionDurables struct {
	group *Group
	table *demand.Table[*demandSub]
	drain func(empty []*demandSub) // is called after members have been removed

	remembered map[network.DurableKey][]*demandSub // by the subscribers that placeholders represent
	closed     []*demandSub                        // may include reopened and removed ones
	advertised advertisedRoutes
	synced     bool                  // an ActiveMQ peer has listed its subscribers
	replayed   []message.Destination // advisory topics that a Hopwire peer has replayed completely
	// awaitsRoutes has the topics whose messages wait; see durable_replaced.go.
	awaitsRoutes map[message.Destination]bool
}

// DurableName returns the name of a broker's network durables for a topic.
func DurableName(broker string, topic message.Destination) string {
	return network.DurablePrefix + broker + "_" + topic.Name
}

// restoreDurables creates subscriptions for the network durables that earlier sessions of this
// bridge left or adopted.
func (s *Session) restoreDurables() {
	clientID, local := s.LocalClientID(), s.group.local
	related := func(k *network.DurableKey, t *network.DurableMetadata) bool {
		return k.ClientID == clientID || t.Heir == clientID || t.PeerName == s.peer.Name
	}
	for _, p := range local.NetworkDurablesWith(related) {
		if !s.mayResume(p.DurableKey) {
			continue
		}
		own := p.ClientID == clientID && p.Name == DurableName(s.self.Name, p.Topic)
		if own && !p.Claimed() {
			p.Terms = s.linkMetadata(nil)
		}
		if own {
			s.awaitRoutesIfReplaced(&p)
		}
		if !p.Linked && p.PeerName == s.peer.Name && (own || s.group.orphans.Reason(&p) != "") {
			p.Peer = s.peer.ID // an ActiveMQ broker has a new id after each start
			local.SetDurableMetadata(p.DurableKey, p.Terms)
		}
		switch _, why := s.table.Rules.Permit(p.Topic); {
		case own && why == "":
			s.restore(&p)
		case own && s.opts.SyncDurableSubs:
			s.removeDurable(p.DurableKey,
				"network connector "+s.opts.Name+" no longer includes its topic")
		case p.Heir == clientID && why == "":
			s.inherit(&p)
		}
	}
	s.group.orphans.LinkStarted()
}

// restore makes the session's durable subscription for p's topic represent p's former subscribers.
func (s *Session) restore(p *network.NetworkDurable) *demandSub {
	d := s.table.DurableFor(p.Topic)
	d.ensureDurable()
	d.stored.relays = d.stored.relays || p.Relays || !p.Direct()
	d.stored.ownVirtual, d.stored.selective = p.Ruled, p.Selective
	d.stored.members = p.Members
	if p.Closed && len(d.Members) == 0 {
		s.durables.close(d)
	}
	d.addPlaceholder(p.Path, storedPaths(&p.Terms)...)
	s.durables.remember(d, p.Subscribers)
	s.takeOverRoutes(p)
	return d
}

// remember makes the placeholder of d represent subscribers until the peer reports on each.
func (x *sessionDurables) remember(d *demandSub, subscribers []network.DurableKey) {
	if x.remembered == nil {
		x.remembered = map[network.DurableKey][]*demandSub{}
	}
	for _, k := range subscribers {
		d.stored.remembered = append(d.stored.remembered, k)
		x.remembered[k] = append(x.remembered[k], d)
	}
}

// takeOverRoutes copies the durable routes of p to the session's own network durable. The next
// route update removes those that the peer no longer has.
func (s *Session) takeOverRoutes(p *network.NetworkDurable) {
	routes := p.Ways
	if !p.Routed && !p.Direct() {
		routes = []network.DurableRoute{{Path: p.Path}}
	}
	if s.table.Routed && !p.Closed && len(routes) > 0 {
		d := s.table.DurableFor(p.Topic)
		d.ensureDurable()
		s.setDurableRoutes(p.Topic, slices.Concat(d.stored.routes, routes), nil)
	}
}

func (d *demandSub) ensureDurable() {
	if d.stored == nil {
		d.stored = &durableState{key: d.session.durableKey(d.Dest)}
	}
}

func (s *Session) durableKey(topic message.Destination) network.DurableKey {
	return network.DurableKey{ClientID: s.LocalClientID(), Name: DurableName(s.self.Name, topic)}
}

func (p *durableState) hasPlaceholder() bool { return p.placeholder != message.ConsumerID{} }

func (d *demandSub) addPlaceholder(path []message.BrokerID, all ...network.DemandPath) {
	s := d.session
	if d.stored.hasPlaceholder() {
		return
	}
	id := message.ConsumerID{Connection: s.localConn, Session: -1, Value: int64(d.Number())}
	d.stored.placeholder, d.path = id, path
	s.table.AddSynthetic(d, id, path, all...)
}

// removePlaceholder removes the placeholder member, and returns d if that leaves it empty.
func (d *demandSub) removePlaceholder() (empty []*demandSub) {
	s := d.session
	p := d.stored
	if p.hasPlaceholder() {
		empty = s.table.Remove(p.placeholder)
		if p.selective && d.State == demand.Active {
			s.group.local.Ready(d.id) // see awaitsSelectors
		}
	}
	p.placeholder, p.remembered = message.ConsumerID{}, nil
	return empty
}

// attachDurable makes sub the consumer of d's network durable.
func (d *demandSub) attachDurable(sub *network.Subscription) {
	d.ensureDurable()
	sub.Info.ClientID, sub.Info.SubscriptionName = d.stored.key.ClientID, d.stored.key.Name
	sub.Durable = new(d.metadata())
}

func (s *Session) linkMetadata(path []message.BrokerID) network.DurableMetadata {
	return network.DurableMetadata{Connector: s.opts.Name, Unlisted: s.accepted || s.opts.Discovered,
		Peer: s.peer.ID, PeerName: s.peer.Name, Path: path, MessageTTL: s.opts.MessageTTL}
}

func (d *demandSub) metadata() network.DurableMetadata {
	s := d.session
	if t := d.stored.adopted; t != nil {
		return *t
	}
	t := s.linkMetadata(d.path)
	p := d.stored
	p.relays = p.relays || len(d.path) > 0 || len(d.Paths) > 1
	p.ownVirtual = d.OwnVirtual() || p.ownVirtual && p.hasPlaceholder()
	if !p.hasPlaceholder() {
		p.selective = d.mayFilter() && d.Selectors.Len() > 0 && !d.Selectors.Has("")
	}
	t.Closed, t.Routed, t.Selective = p.closed, s.table.Routed, p.selective
	t.Ways, t.Relays, t.Ruled = p.routes, p.relays, p.ownVirtual
	t.Paths = d.paths.text
	t.Excluded = s.table.Rules.ExcludedFrom(d.Dest)
	if (lender{s}).Follows(d.Dest) {
		t.Groups = d.onlyGroups()
	}
	if s.hello.HopwireLevel > 0 {
		t.Members = d.subscriberSum()
		return t
	}
	t.Subscribers = slices.Clone(d.stored.remembered)
	for i := range d.Members {
		if m := &d.Members[i]; m.SubscriptionName != "" {
			t.Subscribers = append(t.Subscribers, network.DurableKey{ClientID: m.ClientID,
				Name: m.SubscriptionName})
		}
	}
	return t
}

// subscriberSum returns the value of network.DurableMetadata.Members.
func (d *demandSub) subscriberSum() network.SubscriberSum {
	s := d.session
	switch {
	case !s.group.roaming:
		return 0
	case d.stored.hasPlaceholder() && !d.hasSubscribers(): // the link may end before the peer speaks
		return d.stored.members
	case d.stored.hasPlaceholder():
		d.stored.members = 0
		return 0
	}
	var keys []network.DurableKey
	for i := range d.Members {
		// The messages for a durable route have their own targets.
		if m := &d.Members[i]; len(m.Path) == 0 || !s.table.Routed {
			keys = append(keys, network.DurableKey{ClientID: m.ClientID, Name: m.SubscriptionName})
		}
	}
	d.stored.members = 0
	return network.SumOf(keys)
}

// neverSuppressed reports whether the subscription must stay even if another path serves its
// consumers. An existing network durable holds messages, and a Hopwire peer's own subscribers
// should not depend on a detour, which may use up a message's TTL. Such a peer drops the
// duplicates.
func (d *demandSub) neverSuppressed() bool {
	return d.stored != nil || d.Durable && d.session.hello.HopwireLevel > 0 &&
		len(d.ShortestPath()) == 0
}

// dormant reports whether durable demand must wait until a subscriber connects (dynamicOnly,
// durableDestinations). A network durable that other demand depends on never waits.
func (d *demandSub) dormant() bool {
	s := d.session
	revived := policy.List(s.opts.DurableDestinations)
	switch {
	case d.stored == nil && s.opts.MessageTTL == 0: // no message would ever cross
		return true
	case !s.opts.DynamicOnly && (len(revived) == 0 || revived.Covers(d.Dest)):
		return false
	case d.stored != nil && (d.stored.closed || s.table.IsOverlapped(d)):
		return false
	}
	return !slices.ContainsFunc(d.Members, func(m demand.Member) bool {
		return m.ID.Connection != network.Offline && m.ID.Connection != s.localConn
	})
}

// openOverlapping opens the dormant network durables that carry messages for d.
func (x *sessionDurables) openOverlapping(d *demandSub) {
	for other := range x.table.Overlapping(d.Dest) {
		if other.stored != nil && other.State == demand.Waiting {
			x.group.reconsider(other.Dest)
		}
	}
}

// updateDurableSoon schedules updateDurable after the members of d have changed.
func (d *demandSub) updateDurableSoon() {
	s := d.session
	p := d.stored
	if p.closed && d.hasSubscribers() {
		p.closed = false // reopen at once, so that the new subscriber misses no message
		d.removePlaceholder()
		d.updateDurable()
	}
	if p.updatePending {
		return
	}
	p.updatePending = true
	s.group.env.After(metadataDelayStep*time.Duration(len(d.Members)-1), func() {
		p.updatePending = false
		if s.phase != Ended && d.State != demand.Gone && !p.closed {
			d.updateDurable()
		}
	})
}

// hasSubscribers reports whether a network durable has members besides its placeholder.
func (d *demandSub) hasSubscribers() bool {
	return len(d.Members) > 1 || len(d.Members) == 1 && !d.stored.hasPlaceholder()
}

func (d *demandSub) updateDurable() {
	s := d.session
	if s.hello.HopwireLevel == 0 && len(d.stored.remembered) == 0 && d.hasSubscribers() {
		d.removePlaceholder() // it represented consumers that cannot be recognised by name
	}
	if d.State != demand.Active || d.pathIsStale() {
		d.path = d.Nearest().Path
	}
	if d.transit() {
		s.updateDescription(d) // withdraw the route before advertising a path that is not a route's
	}
	d.storeMetadata()
	if d.State == demand.Active && d.routable() != d.described.Routed {
		s.updateDescription(d)
		d.routeChanged()
	}
}

func (x *sessionDurables) close(d *demandSub) {
	d.stored.closed = true
	x.closed = append(x.closed, d)
}

// keepUntilEmpty closes a network durable that has lost its last member, and reports whether it
// must forward its messages before it is removed. They may be meant for other demand of the link,
// or for distant subscribers whose route has changed.
func (d *demandSub) keepUntilEmpty() bool {
	s := d.session
	s.durables.close(d)
	d.storeMetadata()
	p, _ := s.group.local.NetworkDurable(d.stored.key)
	// The peer knows subscribers beyond it, which may be late targets of the messages.
	mayGoFurther := len(d.path) > 0 || d.stored.relays || len(s.durables.offeredRoutes(d.Dest)) > 0
	if p.Size == 0 {
		return false
	}
	mayGoFurther = mayGoFurther || s.mayHideRoutes(d.Dest)
	if !mayGoFurther && !s.table.IsOverlapped(d) && !s.durables.hasSibling(p) {
		return false
	}
	d.addPlaceholder(d.path)
	s.open(d)
	return true
}

// mayHideRoutes reports whether the peer may have durable routes for a topic that it does not
// advertise, because this broker has a direct link to their subscribers too.
func (s *Session) mayHideRoutes(topic message.Destination) bool {
	isForOther := func(_ *network.DurableKey, t *network.DurableMetadata) bool {
		return t.Routed && !t.Closed && t.Direct() && t.Peer != s.peer.ID
	}
	return s.group.roaming && s.hasHiddenDetour && len(s.group.durablesFor(topic, isForOther)) > 0
}

// hasSibling reports whether another connector has a network durable to the same peer with an
// overlapping topic. Only one of the two stores each message, whichever of them the subscriber is
// behind.
func (x *sessionDurables) hasSibling(p network.NetworkDurable) bool {
	others := x.group.local.NetworkDurablesOn(p.Topic,
		func(k *network.DurableKey, t *network.DurableMetadata) bool {
			return t.Peer == p.Peer && k.ClientID != p.ClientID
		})
	return len(others) > 0
}

// removeEmpty removes the closed network durables that have no messages left.
func (x *sessionDurables) removeEmpty() {
	closed := x.closed
	x.closed = nil
	for _, d := range closed {
		switch p, _ := x.group.local.NetworkDurable(d.stored.key); {
		case !d.stored.closed || !d.stored.hasPlaceholder():
		case p.Size > 0:
			x.closed = append(x.closed, d)
		default:
			x.drain(d.removePlaceholder())
		}
	}
}

// decideDurable is Decide for a message in a network durable, which can wait. Selectors are
// applied later (durable_selector.go).
func (d *demandSub) decideDurable(c network.Candidate) message.Decision {
	s, m := d.session, c.Message()
	if r := s.table.Rules.Refuses(m.Destination); r != "" {
		return never(r, true)
	}
	visits := message.Visits(m.BrokerPath, s.peer.ID)
	if !slices.Contains(network.StoredTargets(m), network.TransitOnly) {
		if _, r := d.checkLoopAndTTL(c, true); r != "" {
			return never(r, true)
		}
	} else if s.hello.HopwireLevel == 0 {
		return never(message.OtherRoute, true)
	} else if at := c.Arrived() + replayDelay(0, visits); c.Now() < at {
		return message.RefusedUntil(message.ReplayDelay, at) // its route has changed again
	}
	if r := s.cannotCarry(m); r != "" {
		return message.Refused(r)
	}
	return s.suspended.decide(m.Destination, c.Now())
}

// MayAdopt reports whether the session carries the topic of p to the named peer. An empty name
// means the peer that p was created for.
func (s *Session) MayAdopt(p *network.NetworkDurable, peer string) bool {
	return (peer == "" && s.LeadsToPeerOf(p) || peer != "" && s.peer.Name == peer) &&
		s.Includes(p.Topic) && s.mayResume(p.DurableKey)
}

// LeadsToPeerOf reports whether p was created for the session's peer, by whichever connector.
func (s *Session) LeadsToPeerOf(p *network.NetworkDurable) bool {
	if p.Claimed() {
		return s.peer.ID == p.Peer || s.peer.Name == p.PeerName
	}
	id, ok := network.ParseBridgeClientID(p.DurableKey, p.Topic)
	connector, named := strings.CutSuffix(id.Head, id.Token+s.peer.Name)
	// NC_big_shop is connector NC to big_shop rather than connector NC_big to shop.
	return ok && named && !strings.HasPrefix(connector, s.opts.Name+id.Token)
}

// Adopt makes the session forward the messages of the orphan p and represent its subscribers. It
// updates p with the new connector and peer.
func (s *Session) Adopt(p *network.NetworkDurable) {
	if !p.Closed && !s.durables.knowsAllSubscribers(p.Topic) {
		s.restore(p).forceOpen()
	} else {
		s.takeOverRoutes(p) // without a live route, the peer's advisories would create none
		s.group.updateRoutesSoon(p.Topic)
	}
	s.open(s.inherit(p))
}

// forceOpen makes sure that a network durable exists and is open, even if no subscriber is
// connected.
func (d *demandSub) forceOpen() {
	s := d.session
	d.stored.closed = false
	switch d.State {
	case demand.Waiting, demand.Suppressed:
		s.subscribe(d, s.group.env.Mono())
	case demand.Draining:
		s.revive(d)
	}
	d.updateDurable()
}

// inherit creates the subscription that empties another bridge's network durable.
func (s *Session) inherit(p *network.NetworkDurable) *demandSub {
	p.Terms = s.linkMetadata(p.Path)
	p.Closed, p.Heir = true, s.LocalClientID()
	d := s.table.Insert(demand.Demand{Dest: p.Topic, Durable: true, Alone: true})
	d.stored = &durableState{key: p.DurableKey, adopted: &p.Terms}
	s.durables.close(d)
	d.addPlaceholder(p.Path)
	return d
}
