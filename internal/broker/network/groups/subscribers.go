package groups

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const (
	// relinkTime is enough to replace a link that was only reset, and for a route to arrive.
	relinkTime = 3 * time.Second
	// maxOrderWait is how long an idle subscriber waits for an earlier message that does not move.
	maxOrderWait = 20 * time.Second
)

// Route is a bridge's subscription: the subscriber of a queue.Cursor that has Network set. That
// cursor is Ungrouped if the consumers behind the bridge can own groups.
type Route interface {
	Subscription() *network.Subscription
	// MayCarry reports whether the route can take an entry, now or later, if its consumers own the
	// group.
	MayCarry(d *dest.Destination, e *queue.Entry) bool
	// NeedsOwner reports whether the route refuses an entry for as long as the entry's group is free.
	NeedsOwner(d *dest.Destination, e *queue.Entry) bool
	// UpdateGrouping sets Ungrouped and YieldsGroups of the route's cursor in a queue.
	UpdateGrouping(d *dest.Destination, c *queue.Cursor)
	// LeavesGroup returns the result of consumer.Manager.KeepsGroup.
	LeavesGroup(d *dest.Destination, group string, openedAt, leftAt time.Duration) bool
}

func subscriptionOf(c *queue.Cursor) *network.Subscription { return c.Sub.(Route).Subscription() }

func brokerOf(c *queue.Cursor) message.BrokerID { return subscriptionOf(c).ConsumersBroker() }

// subscribers is the part of an order that follows the queue's consumers and bridges.
type subscribers struct {
	byCursor map[*queue.Cursor]*subscriber
	routes   map[message.BrokerID]*route
	// summary is a hub's route that stands for all brokers without a route of their own, or nil.
	summary *route
	// exits are the peers to which the queue has had a route.
	exits map[message.BrokerID]bool
	// entrances are the peers from which a queue without owners has received a message of a group.
	entrances map[message.BrokerID]bool
	// hasMetPeers means that a census has shown that only this broker and the peers in exits and
	// entrances have messages that were forwarded before the last change of consumers.
	hasMetPeers bool
	leases      []*lease

	hadConsumer     bool
	consumerAddedAt orderTime
	routeEndedAt    time.Duration
	localShare      float64 // new groups given to the local consumers, per consumer
	lastShare       float64
}

type subscriber struct {
	share float64 // new groups given to this bridge, per consumer behind it
	// awaits is the group for whose earlier message the subscriber has been idle since the last
	// census.
	awaits key
	waited time.Duration
	// idleCensuses counts the censuses during which the subscriber has waited since its last message.
	idleCensuses int
	// gaveUpAt is when a wait of the subscriber last exceeded maxOrderWait. The subscriber no longer
	// waits for messages that have not moved since then.
	gaveUpAt orderTime
}

// route has the cursors that lead to one broker's consumers.
type route struct {
	cursors   []*queue.Cursor
	changedAt orderTime // when that broker's consumers last changed
	movedAt   orderTime // when a link last began or ceased to lead to that broker
	// missingSince is when the last cursor ended, or censuses began to name the broker without one.
	missingSince time.Duration
	namedAt      time.Duration // the end of the last census that named the broker
	openedAt     time.Duration // since when the route has had a cursor
	// isOutOfReach means that censuses have named the broker for relinkTime, and no cursor has come.
	isOutOfReach bool
}

func newSubscribers() subscribers {
	return subscribers{byCursor: map[*queue.Cursor]*subscriber{},
		routes: map[message.BrokerID]*route{}, exits: map[message.BrokerID]bool{},
		entrances: map[message.BrokerID]bool{}}
}

func (o *order) subscriberOf(c *queue.Cursor) *subscriber { return o.byCursor[c] }

// isOutsider reports whether a cursor is a bridge for whose consumers groups are not kept in order:
// a static bridge, a bridge to ActiveMQ, or a bridge that cannot lead to an owner.
func (o *order) isOutsider(c *queue.Cursor) bool {
	if !c.Network || o.hasOwners {
		return c.Network && !c.Ungrouped
	}
	s := subscriptionOf(c)
	return !s.Hopwire || s.Static
}

// routeTo returns the route to a broker. If it has no cursors, those of summary stand in.
func (o *order) routeTo(id message.BrokerID) (r route) {
	if own := o.routes[id]; own != nil {
		r = *own
	}
	if len(r.cursors) == 0 && o.summary != nil && id != "" && id != o.self() {
		r.cursors = o.summary.cursors
		r.changedAt = max(r.changedAt, o.summary.changedAt)
		r.movedAt = max(r.movedAt, o.summary.movedAt)
	}
	return r
}

func (o *order) noteBroker(id message.BrokerID) *route {
	if o.routes[id] == nil {
		now := o.t.Runtime.Mono()
		if len(o.routes)%minSweep == 0 {
			maps.DeleteFunc(o.routes, func(_ message.BrokerID, r *route) bool {
				return len(r.cursors) == 0
			})
		}
		o.routes[id] = &route{missingSince: now}
	}
	return o.routes[id]
}

// expectRouteTo is called when the census c names a broker whose consumers have a group, or will
// get it. If that broker has no route, its consumers may be new and their advisories still under
// way. So the wait for the route begins now, however long ago an earlier route ended.
func (o *order) expectRouteTo(id message.BrokerID, c *census) {
	r, now := o.noteBroker(id), o.t.Runtime.Mono()
	// A waiting subscriber repeats its census within maxPause, so a longer gap begins a new wait.
	isNewWait := c.began-r.namedAt > 2*maxPause
	r.namedAt = now
	switch {
	case len(r.cursors) > 0, r.isOutOfReach:
	case isNewWait:
		r.missingSince = now
	case now-r.missingSince >= relinkTime:
		r.isOutOfReach = true
	}
}

// awaitsRouteTo reports whether a broker may lack a route only because of a recent change. Where
// links carry a queue one way or not far enough, the route never comes.
func (o *order) awaitsRouteTo(id message.BrokerID) bool {
	r := o.routeTo(id)
	if len(r.cursors) > 0 {
		return slices.ContainsFunc(r.cursors, o.isChanging)
	}
	return o.endedAt-max(r.missingSince, o.t.linkChangedAt) < relinkTime
}

// isClosing reports whether a cursor is a bridge whose consumers have left. It selects nothing, and
// ends when its forwards are confirmed.
func (o *order) isClosing(c *queue.Cursor) bool {
	return c.Network && subscriptionOf(c).Filter.Gate(o.t.Runtime.Mono()).Reason == message.NoDemand
}

// standsFor reports whether the route to broker is the subscription whose ConsumersBroker is
// consumers. That is broker itself, or an id for all brokers beyond a hub.
func (o *order) standsFor(consumers, broker message.BrokerID) bool {
	cursors := o.routeTo(broker).cursors
	return len(cursors) > 0 && brokerOf(cursors[0]) == consumers
}

func (o *order) leadsTo(c *queue.Cursor, broker message.BrokerID) bool {
	if !c.Network {
		return broker == o.self()
	}
	return o.standsFor(brokerOf(c), broker)
}

// mayTake reports whether a subscriber could take an entry if it owned the group. The result is
// true if e is nil, which stands for an entry that is paged out.
func (o *order) mayTake(c *queue.Cursor, e *queue.Entry) bool {
	if e == nil {
		return true
	}
	if consumer, isLocal := c.Sub.(dest.Consumer); isLocal {
		return consumer.Decide(e.Message, e.RedeliveryCount()).Outcome == message.Deliver
	}
	return o.isOutsider(c) || c.Sub.(Route).MayCarry(o.dest, e)
}

// mayGoTo reports whether an entry can reach a consumer on a broker.
func (o *order) mayGoTo(broker message.BrokerID, e *queue.Entry) bool {
	if broker == o.self() {
		return slices.ContainsFunc(o.dest.Queue.Cursors(), func(c *queue.Cursor) bool {
			return !c.Network && o.mayTake(c, e)
		})
	}
	return slices.ContainsFunc(o.routeTo(broker).cursors, func(c *queue.Cursor) bool {
		return !o.isOutsider(c) && o.mayTake(c, e)
	})
}

func (o *order) anyInsiderMayTake(e *queue.Entry) bool {
	if c := o.dest.Queue.ExclusiveOwner(); c != nil {
		return !o.isOutsider(c) && o.mayTake(c, e)
	}
	return slices.ContainsFunc(o.dest.Queue.Cursors(), func(c *queue.Cursor) bool {
		return !o.isOutsider(c) && o.mayTake(c, e)
	})
}

// anyInsiderMayOpen is like anyInsiderMayTake, for an entry whose group is free.
func (o *order) anyInsiderMayOpen(e *queue.Entry) bool {
	return slices.ContainsFunc(o.dest.Queue.Cursors(), func(c *queue.Cursor) bool {
		if o.isOutsider(c) || !o.mayTake(c, e) {
			return false
		}
		return !c.Network || !c.Sub.(Route).NeedsOwner(o.dest, e)
	})
}

// addSubscriber adds a cursor, and reports whether it is its link's first route to its broker.
func (o *order) addSubscriber(c *queue.Cursor) (isNewPath bool) {
	o.byCursor[c] = &subscriber{}
	if !c.Network {
		return false
	}
	r := o.noteBroker(brokerOf(c))
	if len(r.cursors) == 0 {
		r.openedAt = o.t.Runtime.Mono()
		r.isOutOfReach = false
	}
	isNewPath = !r.usesLinkOf(c)
	r.cursors = append(r.cursors, c)
	o.exits[subscriptionOf(c).Peer] = true
	if network.IsBeyond(brokerOf(c)) {
		o.summary = r
	}
	return isNewPath
}

func (r *route) usesLinkOf(c *queue.Cursor) bool {
	return slices.ContainsFunc(r.cursors, func(x *queue.Cursor) bool { return x.Link == c.Link })
}

func (o *order) attached(c *queue.Cursor) {
	isNewPath := o.byCursor[c] == nil && o.addSubscriber(c)
	o.consumerAddedAt = o.t.clock.next()
	if c.Network {
		o.routeChanged(c)
		o.recheckLeasesOf(brokerOf(c))
	} else if o.isDefault && len(o.dest.Consumers) <= 1 {
		o.noteFirstConsumer()
	}
	// Another broker may have an older exclusive consumer that has not been advertised yet.
	if !c.Network && c == o.dest.Queue.ExclusiveOwner() {
		o.voidBefore = o.t.clock.next()
		if !o.dest.Policy.Dispatch.AllConsumersExclusive {
			// A broker that knew of no exclusive consumer has accepted messages without a census.
			o.meetAllFrom = o.voidBefore
		}
	}
	if isNewPath {
		o.routes[brokerOf(c)].movedAt = o.t.clock.next()
	}
	if (isNewPath || c.Exclusive.On) && (o.hasOwners || o.places.Len()+len(o.unread) > 0) {
		o.noteChange()
	}
	o.updateMode()
}

func (o *order) routeChanged(c *queue.Cursor) {
	o.noteBroker(brokerOf(c)).changedAt = o.t.clock.next()
	o.dest.ConsumersChanged() // other subscribers may have skipped messages that were meant for c
}

func (o *order) detached(c *queue.Cursor) {
	delete(o.byCursor, c)
	if c.Network {
		o.routeEnded(c)
	} else if o.hasOwners || (o.dest.Counts.Received > 0 && len(o.dest.Bridges) > 0) {
		o.noteChange()
	}
	o.updateMode()
}

func (o *order) routeEnded(c *queue.Cursor) {
	o.t.addPath(o.dest.Name.Name, subscriptionOf(c).Peer) // the last forwards may still be on the peer
	o.routeChanged(c)
	r := o.routes[brokerOf(c)]
	r.cursors = slices.DeleteFunc(r.cursors, func(x *queue.Cursor) bool { return x == c })
	o.noteChange()
	if !r.usesLinkOf(c) {
		r.movedAt = o.t.clock.next()
	}
	if len(r.cursors) == 0 {
		r.missingSince = o.t.Runtime.Mono()
		o.routeEndedAt = r.missingSince
	}
	if !slices.ContainsFunc(r.cursors, func(x *queue.Cursor) bool { return x.Ungrouped }) {
		o.leaseGroupsOf(c)
	}
}

func (o *order) updateMode() {
	if want := o.wantsOneGroup(); want != o.isOneGroup {
		o.restart(want)
	}
}

// knowsItsPeers reports whether a census needs to ask only the peers in exits and entrances.
// Without owners, a group's messages all come from one broker, and so lie along those peers' links.
func (o *order) knowsItsPeers() bool {
	if o.hasOwners || !o.hasMetPeers { // before a restart, the queue may have had other peers
		return false
	}
	for _, peers := range []map[message.BrokerID]bool{o.exits, o.entrances} {
		for peer := range peers {
			if !o.t.Channels.Has(peer) { // the unlinked peer's messages may come by another path
				return false
			}
		}
	}
	return true
}

// noteProgress resets the waits of a subscriber that has taken a message.
func (o *order) noteProgress(c *queue.Cursor) {
	s := o.subscriberOf(c)
	s.awaits = noGroup
	s.waited = 0
	s.idleCensuses = 0
	o.pause = 0
}

// countWaits adds a finished census, which began at askedAt, to the waits of the idle subscribers.
// A subscriber gives up after maxOrderWait.
func (o *order) countWaits(askedAt orderTime, sinceLast time.Duration) {
	for _, c := range o.dest.Queue.Cursors() {
		s := o.subscriberOf(c)
		g := o.groups[s.awaits]
		s.awaits = noGroup
		if g == nil {
			continue
		}
		s.idleCensuses++
		if !g.isCrossing() {
			s.waited += min(sinceLast, channels.MaxSilence)
		}
		if g.movedAt == askedAt {
			s.waited = 0
		}
		if s.waited >= maxOrderWait {
			s.gaveUpAt = askedAt
			s.waited = 0
			o.warnOfStall(g)
		}
	}
}

// stalls returns the messages at which idle subscribers wait for another broker's unread blocks. A
// subscriber that is getting other messages can wait until that broker reads the blocks anyway.
func (o *order) stalls() (all []groupTime) {
	isUnread := func(s sighting) bool { return s.IsUnread }
	for _, c := range o.dest.Queue.Cursors() {
		for p := range c.Deferred() {
			g := o.groups[p.Group]
			if g != nil && o.subscriberOf(c).idleCensuses > 0 && slices.ContainsFunc(g.sightings, isUnread) {
				all = append(all, groupTime{Group: p.Group, Time: p.OrderTime})
			}
			break
		}
	}
	return all
}

func (o *order) warnOfStall(g *group) {
	for _, s := range g.sightings {
		if len(s.Oldest) > 0 {
			name := o.t.nameOf(s.Broker)
			o.t.Runtime.Emit(event.Event{Kind: event.ConsumerWarning, Dest: o.dest.Name, Count: 1,
				Text: fmt.Sprintf("a message group goes on without an earlier message on broker %.200s,"+
					" which has not moved for %v; run hopwire explain there", name, maxOrderWait)})
			return
		}
	}
}

func (o *order) hasGivenUp(c *queue.Cursor, g *group) bool {
	return g.movedAt < o.subscriberOf(c).gaveUpAt && !g.isCrossing()
}
