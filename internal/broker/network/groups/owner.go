package groups

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// consumerOf returns the local consumer that has a group, or nil. g may be nil.
func (o *order) consumerOf(g *group) *queue.Cursor {
	c := o.dest.Queue.ExclusiveOwner()
	if c == nil && g != nil && g.id != "" {
		c = o.dest.Queue.GroupOwner(g.id)
	}
	if c == nil || c.Network {
		return nil
	}
	return c
}

// ownerOf returns the broker to which an entry must go, or "" if any subscriber may have it. A
// broker that cannot get the entry, because of a selector or a TTL, does not count. g is nil for an
// unknown group, and e for an entry that is paged out.
func (o *order) ownerOf(g *group, e *queue.Entry) (owner message.BrokerID) {
	if c := o.dest.Queue.ExclusiveOwner(); c != nil {
		if !c.Network {
			return o.self()
		}
		if o.mayGoTo(brokerOf(c), e) {
			return brokerOf(c)
		}
		return ""
	}
	if g == nil {
		return ""
	}
	if c := o.consumerOf(g); c != nil && o.mayTake(c, e) {
		owner = o.self()
	}
	// After a partition, two consumers may have the group. By rank, all brokers choose the same owner.
	for i := range g.sightings {
		s := &g.sightings[i]
		wins := owner == "" || rank(s.Group, s.Broker) < rank(s.Group, owner)
		if s.Holds && wins && o.mayGoTo(s.Broker, e) {
			owner = s.Broker
		}
	}
	if owner == "" && g.next != "" && o.mayGoTo(g.next, e) {
		owner = g.next
	}
	return owner
}

// staysHere reports whether a bridge must leave an entry's free group to the local consumer that is
// about to replace a closed one.
func (o *order) staysHere(c *queue.Cursor, e *queue.Entry) bool {
	if !c.Ungrouped || e == nil {
		return false
	}
	openedAt := o.routeTo(brokerOf(c)).openedAt
	return c.Sub.(Route).LeavesGroup(o.dest, e.Message.GroupID, openedAt, o.routeEndedAt)
}

// hasGoneToOutsider reports whether the queue has given an entry's group to an outsider.
func (o *order) hasGoneToOutsider(e *queue.Entry) bool {
	c := o.dest.Queue.GroupOwner(e.Message.GroupID)
	return c != nil && o.isOutsider(c)
}

// rank breaks the tie between brokers that both have a group. The order differs for each group.
func rank(k key, broker message.BrokerID) uint64 {
	const spread = 0x9e3779b97f4a7c15 // ids often differ only in their last letter
	return addToHash(k, string(broker)) * spread
}

// Direction says whether a bridge's subscription leads to the owner of an entry's group.
type Direction uint8

// The directions.
const (
	Unordered Direction = iota // the entry has no group, or its groups have no owners
	Unowned                    // its group is free
	ToOwner                    // the subscription leads to the owner
	Elsewhere                  // the subscription leads to a broker that is not the owner
)

// DirectionOf returns the Direction of a subscription for an entry. With ToOwner, the bridge may
// forward the message even to a broker that it has visited.
func DirectionOf(d *dest.Destination, s *network.Subscription, e *queue.Entry) Direction {
	o := orderOf(d)
	if o == nil || !o.hasOwners {
		return Unordered
	}
	k := o.PlaceOf(e).Group
	if k == noGroup {
		return Unordered
	}
	switch owner := o.ownerOf(o.groups[k], e); {
	case owner == "":
		return Unowned
	case o.standsFor(s.ConsumersBroker(), owner):
		return ToOwner
	}
	return Elsewhere
}

// propose suggests an owner for a free group whose oldest message waits here, or returns "". Other
// brokers can then send their messages ahead, and need not wait for a round trip for each group.
func (o *order) propose(k key, e *queue.Entry) message.BrokerID {
	hasCrossed := e != nil && len(e.Message.BrokerPath) > 0
	if !hasCrossed && o.hasChoiceOfOneHop() {
		return "" // messages sent ahead could not cross again if the group went elsewhere
	}
	if e != nil {
		if to := network.Targets(e.Message); len(to) > 0 && o.mayGoTo(to[0], e) {
			return to[0]
		}
	}
	if o.mayGoTo(o.self(), e) {
		return o.self()
	}
	var candidates []message.BrokerID
	for _, c := range o.dest.Queue.Cursors() {
		if c.Ungrouped && o.mayTake(c, e) && !o.staysHere(c, e) {
			candidates = append(candidates, brokerOf(c))
		}
	}
	if len(candidates) == 0 {
		return ""
	}
	return candidates[k%key(len(candidates))]
}

// hasChoiceOfOneHop reports whether the queue has consumers on several brokers, and a bridge that
// lets a message cross only once.
func (o *order) hasChoiceOfOneHop() bool {
	bridges := o.dest.Bridges
	return slices.ContainsFunc(bridges, func(b dest.Bridge) bool {
		s := b.Subscription()
		hasRival := len(o.dest.Consumers) > 0 || s.Peer != bridges[0].Subscription().Peer
		return hasRival && isOneHop(s)
	})
}

func isOneHop(s *network.Subscription) bool {
	return !s.Routed && (s.Info.Filter == nil || s.Info.Filter.MessageTTL == 1)
}

// Prefer implements queue.Order. Each broker gets new groups in proportion to its consumers, for as
// long as it has capacity. The result -1 leaves the choice of the subscriber to the queue.
func (o *order) Prefer(ready []*queue.Cursor, e *queue.Entry) int {
	if !o.hasOwners {
		return -1
	}
	var chosen message.BrokerID
	if to := network.Targets(e.Message); len(to) > 0 && !network.IsBeyond(to[0]) {
		chosen = to[0]
	} else if g := o.groups[o.PlaceOf(e).Group]; g != nil {
		chosen = g.proposed
	}
	if chosen != "" {
		return slices.IndexFunc(ready, func(c *queue.Cursor) bool {
			return c.Ungrouped && brokerOf(c) == chosen
		})
	}
	if o.isChosenByPeer(e) {
		return -1
	}
	// Without a route to owners, the queue chooses between its consumers and the outsiders.
	isRoute := func(c *queue.Cursor) bool { return c.Ungrouped }
	outsidersCompete := o.isDefault && slices.ContainsFunc(ready, isRoute)
	best, bestShare, hasAny := -1, 0.0, false
	for i, c := range ready {
		if c.Priority != ready[0].Priority {
			break
		}
		if leadsBack(c, e) {
			continue // An earlier broker on the entry's path has already considered those consumers.
		}
		share := max(*o.shareOf(c), o.lastShare)
		winsTie := !c.Network // a local consumer saves a hop
		competes := outsidersCompete || !o.isOutsider(c)
		if competes && (!hasAny || share < bestShare || (share == bestShare && winsTie)) {
			best = i
			bestShare = share
			hasAny = true
		}
	}
	if hasAny && ready[best].Network {
		return best
	}
	return -1
}

// leadsBack reports whether a subscriber is a bridge with a TTL that would return an entry to a
// broker on its path.
func leadsBack(c *queue.Cursor, e *queue.Entry) bool {
	if !c.Network || subscriptionOf(c).Routed {
		return false
	}
	return slices.ContainsFunc(subscriptionOf(c).Info.BrokerPath, func(id message.BrokerID) bool {
		return message.Visited(e.Message.BrokerPath, id)
	})
}

// shareOf returns a subscriber's share: the number of new groups that it has been given, per
// consumer behind it. All local consumers have one share together.
func (o *order) shareOf(c *queue.Cursor) *float64 {
	if !c.Network {
		return &o.localShare
	}
	return &o.subscriberOf(c).share
}

// countNewGroup counts a free group for the subscriber that takes it, so that Prefer can balance. A
// subscriber that is new, or has been busy, does not catch up on the groups that it has missed.
func (o *order) countNewGroup(c *queue.Cursor, e *queue.Entry) {
	if o.isChosenByPeer(e) {
		return
	}
	consumers := len(o.dest.Consumers)
	if c.Network {
		consumers = 1 + subscriptionOf(c).Others
	}
	share := o.shareOf(c)
	o.lastShare = max(*share, o.lastShare)
	*share = o.lastShare + 1/float64(consumers)
}

// isChosenByPeer reports whether an earlier broker on an entry's path has already chosen the broker
// that gets the entry's group. This broker then leaves that group out of its own balancing.
func (o *order) isChosenByPeer(e *queue.Entry) bool {
	to := network.Targets(e.Message)
	isLeftToHub := len(to) > 0 && network.IsBeyond(to[0])
	return len(e.Message.BrokerPath) > 0 && !isLeftToHub &&
		!slices.ContainsFunc(o.dest.Bridges, hasTTL)
}

// hasTTL reports whether a bridge's messages name no target, so that the next broker chooses again.
func hasTTL(b dest.Bridge) bool {
	s := b.Subscription()
	return !s.Routed && !isOneHop(s)
}
