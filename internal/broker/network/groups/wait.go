package groups

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// cause is why a subscriber may not take a message of a group; doc.go explains each value.
type cause uint8

const (
	noWait cause = iota
	forCensus
	forStore
	forEarlier
	forRoute
	forOwner
	forLease
	forPause
	forStop
)

// wait is a cause, and the broker that is awaited. broker is "" for this broker, or an unknown one.
type wait struct {
	cause  cause
	broker message.BrokerID
}

// waitOf says why a pending entry must not go to a subscriber that selects it. Dispatch and
// hopwire explain both ask here.
func (o *order) waitOf(c *queue.Cursor, e *queue.Entry) wait {
	p := o.PlaceOf(e)
	choosesOwner := c.Network && !o.hasOwners && !o.isOutsider(c)
	if p.Group == noGroup {
		return wait{}
	}
	g := o.groups[p.Group]
	// By default, an outsider competes for free groups, and the queue then keeps them with it.
	isRival := o.isOutsider(c) && o.hasOwners && o.anyInsiderMayTake(e)
	switch {
	case isRival && !o.isDefault && (o.ownerOf(g, e) != "" || o.anyInsiderMayOpen(e)):
		return wait{cause: forOwner}
	case o.scan != nil, o.hasAnnouncedStop: // once a stop is announced, the entry must stay here
		return wait{cause: forStore}
	case isRival && !o.isDefault:
		// The routes would carry the entry only to an owner. If a census finds none, only an outsider
		// can take the entry.
		if g == nil || o.needsCensus(g, e, "") {
			return wait{cause: forCensus}
		}
		return o.waitInQueue(c, p, choosesOwner)
	case o.isCalm, o.isOutsider(c) && (!isRival || o.hasGoneToOutsider(e)):
		return o.waitInQueue(c, p, choosesOwner)
	case g == nil:
		return wait{cause: forCensus}
	}

	owner := o.ownerOf(g, e)
	isOwner := owner != "" && o.leadsTo(c, owner) && !o.isOutsider(c)
	isOwnedByOther := o.hasOwners && owner != "" && !isOwner
	switch {
	case isOwnedByOther && owner == o.self():
		return wait{cause: forOwner} // the local consumer that has the group asks for the census
	case o.needsCensus(g, e, owner):
		return wait{cause: forCensus}
	case isOwnedByOther:
		return wait{forOwner, owner}
	case owner == "" && o.staysHere(c, e):
		return wait{cause: forOwner}
	case isOwner && c.Network:
		from := cmp.Or(o.relaysEarlierFrom(g, p), o.earlierOutOfSight(c, g, e))
		if from != "" && !o.hasGivenUp(c, g) {
			return wait{forEarlier, from}
		}
		return o.waitInQueue(c, p, choosesOwner) // the owner's broker restores the order
	}

	isFree := o.hasOwners && o.consumerOf(g) == nil && o.dest.Queue.ExclusiveOwner() == nil
	if w := o.waitForAbsent(g, p, isFree); w.cause != noWait {
		return w
	}
	if o.blockBefore(p) != nil {
		return wait{cause: forStore}
	}
	// If the earlier message has not moved for maxOrderWait, deliver out of order rather than stall.
	if !o.hasGivenUp(c, g) {
		if w := o.waitForOthers(g, e, isFree, isFree && owner == "" && !c.Network); w.cause != noWait {
			return w
		}
	}
	return o.waitInQueue(c, p, choosesOwner || (isFree && c.Network))
}

// waitForAbsent checks for a stopped broker, a paused queue or a lease. These waits may last long,
// so they hold up only this group.
func (o *order) waitForAbsent(g *group, p queue.Place, isFree bool) wait {
	if broker := o.stoppedBefore(p.Group, p.OrderTime); broker != "" && o.hasOwners {
		return wait{forStop, broker}
	}
	if w, oldest := g.oldestPaused(); oldest < p.OrderTime {
		return w
	}
	if l := o.leaseOf(p.Group); l != nil && isFree {
		return wait{forLease, l.broker}
	}
	return wait{}
}

// waitForOthers looks for an earlier message that may still come here, and for a route to the
// group's consumer that may still appear. opens means that the entry would give its group a
// consumer.
func (o *order) waitForOthers(g *group, e *queue.Entry, isFree, opens bool) wait {
	if isFree && slices.ContainsFunc(o.routeTo(g.next).cursors, o.isClosing) {
		return wait{forRoute, g.next} // that route is closing, and its broker may then get a lease
	}
	if l := o.leaseOfAll(); l != nil && isFree {
		return wait{forRoute, l.broker}
	}
	if o.isSteady(g) {
		return wait{}
	}
	p := o.PlaceOf(e)
	for i := range g.sightings {
		s := &g.sightings[i]
		awaitsHolder := s.Holds && (s.isRouteOutdated || o.awaitsRouteTo(s.Broker))
		if awaitsHolder && (o.isOneGroup || o.consumerOf(g) == nil) {
			return wait{forRoute, s.Broker}
		}
		// Only one broker has the group's oldest message over all bands, so only it chooses a consumer.
		opensThere := opens && s.first() < p.OrderTime && s.first() < o.oldestQueued(p.Group)
		if (s.oldest(p.Band()) < p.OrderTime || opensThere) && o.mayMeet(s, e) {
			return wait{forEarlier, s.Broker}
		}
	}
	return wait{}
}

// Decide implements queue.Order.
func (o *order) Decide(c *queue.Cursor, e *queue.Entry) message.Decision {
	switch o.waitOf(c, e).cause {
	case noWait:
		return message.Decision{}
	case forCensus, forStore:
		return message.Deferred(message.WakeAnswer)
	case forEarlier, forRoute:
		return message.Deferred(message.WakeEarlier)
	case forPause:
		return o.refuseGroup(message.Paused)
	case forStop:
		return o.refuseGroup(message.GroupElsewhere)
	case forOwner, forLease:
	}
	g := o.groups[o.PlaceOf(e).Group]
	switch {
	case !o.hasOwners, o.isOutsider(c) && !o.isDefault:
	case o.dest.Queue.ExclusiveOwner() != nil:
		return message.RefusedUntilConsumersChange(message.ExclusiveOwned)
	case g != nil && o.consumerOf(g) != nil && o.ownerOf(g, e) == o.self():
		// The queue offers the entry again when that consumer loses the group.
		return message.RefusedUntilConsumersChange(message.GroupOwned)
	}
	return message.RefusedUntilConsumersChange(message.GroupElsewhere)
}

// refuseGroup returns a refusal that lets a subscriber go on to the other groups, if there are any.
func (o *order) refuseGroup(reason message.Reason) message.Decision {
	v := message.RefusedUntilConsumersChange(reason)
	if o.isOneGroup {
		v.Wake = message.WakeEarlier
	}
	return v
}

// Refused implements queue.Order. It arranges for the census or the read that may end the wait.
func (o *order) Refused(c *queue.Cursor, e *queue.Entry) {
	p := o.PlaceOf(e)
	switch o.waitOf(c, e).cause {
	case forCensus:
		o.askForDeferred(p)
	case forStore: // the end of the read offers the entry again
		if b := o.blockBefore(p); b != nil {
			o.read(b)
		}
	case forEarlier, forRoute:
		o.subscriberOf(c).awaits = p.Group
		o.askAgain()
	case forPause, forStop:
		o.recheck(p.Group)
	case forOwner, forLease:
		if o.hasOwners {
			o.recheck(p.Group)
			if g := o.groups[p.Group]; g != nil && (o.isDefault || !o.isOutsider(c)) {
				g.hasRefusals = true
			}
		} else if earlier, has := o.predecessor(c, p); has {
			o.awaited[earlier.Seq] = true
		}
	case noWait:
	}
}

// needsCensus reports whether an entry must wait for a new census, because the last census of its
// group may be outdated.
func (o *order) needsCensus(g *group, e *queue.Entry, owner message.BrokerID) bool {
	if g.askedAt < max(o.voidBefore, g.voidBefore, o.t.linkOpenedAt) {
		return true
	}
	if owner != "" && owner != o.self() {
		// If the entry has already visited the owner or this broker, the brokers disagree on the owner.
		path := e.Message.BrokerPath
		wasSentAway := message.Visited(path, owner) || message.Visited(path, o.self())
		hasBounced := wasSentAway && g.began < e.Arrived
		if hasBounced || g.askedAt < o.routeTo(owner).movedAt {
			return true
		}
		if o.hasOwners {
			return false
		}
	}
	for i := range g.sightings {
		// The entry stays here although the sighting's broker has messages or the consumer of the group.
		// That is right only if the consumers there have not changed since the census.
		s := &g.sightings[i]
		if g.askedAt < max(o.routeTo(s.Broker).changedAt, o.routeTo(s.Next).changedAt) {
			return true
		}
		if s.HasUnwanted && g.askedAt < o.consumerAddedAt {
			return true
		}
	}
	return g.askedAt < e.Message.Arrival && !o.isSteady(g)
}

// isSteady reports whether all messages of a group come here by one path, and so in order.
func (o *order) isSteady(g *group) bool {
	from := max(g.steadyFrom, o.changedAt)
	if g.askedAt < from || o.consumerOf(g) == nil {
		return false
	}
	return !slices.ContainsFunc(g.sightings, func(s sighting) bool {
		return s.Holds || s.first() < from
	})
}

// mayMeet reports whether the messages of a sighting may end up with the same consumer as an entry.
func (o *order) mayMeet(s *sighting, e *queue.Entry) bool {
	if o.hasOwners && !s.IsUnselected && o.hasSelectors(s.Next) {
		// The two brokers may know different selectors of s.Next, so the messages may yet come here.
		return true
	}
	return s.Next == "" || s.Next == o.self() || o.awaitsRouteTo(s.Next) || o.mayGoTo(s.Next, e)
}

// waitInQueue looks for an earlier message in this queue. choosesOwner means that the entry would
// decide where its group goes, which only the group's first message may do.
func (o *order) waitInQueue(c *queue.Cursor, p queue.Place, choosesOwner bool) wait {
	if o.blockBefore(p) != nil {
		return wait{cause: forStore}
	}
	if p.Seq > o.lastLate[p.Band()] && !choosesOwner {
		return wait{} // the subscriber has been offered all earlier entries of the group
	}
	switch earlier, has := o.predecessor(c, p); {
	case !has:
		return wait{}
	case !c.HasPassed(earlier.Seq), c.Defers(earlier):
		return wait{cause: forEarlier}
	case choosesOwner: // the bridge has left the earlier message to another subscriber, for now
		return wait{cause: forOwner}
	}
	return wait{}
}

// predecessor returns the last pending entry before a place that a subscriber may yet take.
func (o *order) predecessor(c *queue.Cursor, p queue.Place) (earlier queue.Place, has bool) {
	q := o.dest.Queue
	passed := 0
	for earlier = range o.before(p) {
		passed++
		if passed == minSkip && !o.isOutsider(c) && o.oldestQueued(p.Group) > earlier.OrderTime {
			break
		}
		e, isPending := q.PendingEntry(earlier.Seq)
		if isPending && (e != nil || c.MayTakeLater(earlier)) && o.mayTake(c, e) {
			return earlier, true
		}
		if held := q.HeldEntry(earlier.Seq); held != nil && c.Holds(held) {
			break // the subscriber has this entry, so the entries before it have had their turn
		}
	}
	return earlier, false
}
