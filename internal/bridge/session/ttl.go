package session

import (
	"slices"
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file applies the messageTTL. That limits how far a message gets from its origin, so a detour
// costs no hops. paths.go has the rules for demand.

// rivalCheck is how often a reply that is left to another subscription is offered again.
const rivalCheck = time.Second

// ttlAllows decides whether the messageTTL lets a message go to a peer that it has not visited.
// isReturn means that the peer has replaced the message's origin, so the rules of replay apply.
func (d *demandSub) ttlAllows(c network.Candidate) (passes, isReturn bool) {
	m := c.Message()
	switch {
	case d.described.Routed, d.usesTargets():
	case d.Offloads && d.session.table.Routed: // Like a route, it leads to a broker at any distance.
	case d.requester != nil && d.requester.isTrusted && c.Replay().OwnerHasLeft:
		// The reply has reached its requester's broker within the TTL, and now follows the requester.
	case d.session.ttlPasses(m, d.destinationOf(m), 0):
	case d.Dest.Kind == message.Queue && d.HasConsumers() && d.session.opts.MessageTTL != 0:
		// An earlier consumer has drawn the message here. That must not cost it any other consumer.
		return c.OriginReaches(d.session.channel)
	default:
		return false, false
	}
	return true, false
}

// ttlPasses reports whether the messageTTL lets a message to dest cross the link, if it has made
// some more hops than its path shows.
func (s *Session) ttlPasses(m *message.Message, dest message.Destination, moreHops int) bool {
	ttl := int(s.opts.MessageTTL)
	if ttl < 0 || message.Hops(m.BrokerPath, s.self.ID)+moreHops < ttl {
		return true
	}
	if ttl <= 1 { // The distances ignore permissions, and are not shared for such links.
		return false
	}
	// A topic's message is passed on when its first copy arrives, which may have come by a detour.
	if hops, ok := s.group.local.Distance(m.BrokerPath, dest, s.self.ID); ok && hops < ttl {
		return true
	}
	// A queue's message has no other copy, which could take the shorter path to the peer.
	return dest.IsQueue() && s.comparesPaths() && s.isInReach(m, dest, s.peer.ID)
}

// NeedsShorterCopy reports whether a peer's topic message reaches one of the subscribers within the
// TTLs, while an earlier copy, which has come here in earlierHops hops, does not. Package
// topicroutes calls it.
func (d *demandSub) NeedsShorterCopy(m *message.Message, earlierHops int) bool {
	s := d.session
	hops := message.Hops(m.BrokerPath, s.self.ID)
	return slices.ContainsFunc(d.paths.best, func(p network.DemandPath) bool {
		if hops > int(p.MaxHops) || earlierHops <= int(p.MaxHops) {
			return false // The path fits both copies, or neither.
		}
		if leadsBeyondPeer(p) && !s.comparesPaths() {
			return true // This peer counts the hops of the earlier copy.
		}
		// The two copies have only their origin in common. See ttlPasses.
		origin := m.BrokerPath[:min(1, len(m.BrokerPath))]
		distance, isKnown := s.group.local.Distance(origin, d.destinationOf(m), s.self.ID)
		return !isKnown || distance > int(p.MaxHops)
	})
}

// isInReach reports whether the connectors allow some path from a message's origin to a broker.
func (s *Session) isInReach(m *message.Message, dest message.Destination,
	broker message.BrokerID) bool {
	_, ok := s.group.local.Distance(m.BrokerPath, dest, broker)
	return ok
}

// leaveToRival refuses a queue's message that another subscription is more certain to deliver. In a
// loop, the subscriptions of all paths would otherwise take turns.
func (d *demandSub) leaveToRival(c network.Candidate) message.Decision {
	switch kind := d.Dest.Kind; {
	case kind == message.TempQueue && (d.hasSaferRival(c) || d.requesterHasMoved(c)):
		// The other subscription's paths can change without a new subscriber of the queue.
		return message.RefusedUntil(message.OtherRoute, c.Now()+rivalCheck)
	case kind != message.Queue, d.session.table.Routed:
	case c.Underway(): // Message groups have their own choice of the path.
	case d.hasSaferRival(c):
		d.hasYielded = true
		return message.RefusedUntilConsumersChange(message.OtherRoute)
	}
	return message.Decision{}
}

// wakeRivals offers the other subscriptions the messages that they have left to d, which has begun
// to close. Its last responses may take long.
func (d *demandSub) wakeRivals() {
	g := d.session.group
	for _, s := range g.byDemand[d.Dest] {
		for _, x := range s.table.OfDestination(d.Dest) {
			if x.hasYielded && x.State == demand.Active {
				x.hasYielded = false
				g.local.Wake(x.id)
			}
		}
	}
}

// hasSaferRival reports whether another subscription takes a message to a consumer within the TTL,
// which d may not.
func (d *demandSub) hasSaferRival(c network.Candidate) bool {
	m := c.Message()
	isTooLong := d.isTooLongFor(m)
	// A connector further on may have a lower TTL than this one. A route has none, and a temporary
	// queue has one consumer, so nothing is gained by any other path.
	prefersRoute := d.Dest.IsTemp() && !d.described.Routed && len(d.Paths) > 0 &&
		len(d.ShortestPath()) > 0
	if !isTooLong && !prefersRoute {
		return false
	}
	isDeadEnd := d.isDeadEndFor(m)
	// Rather than change its consumer, such a message takes a detour that the TTLs allow.
	keepsBroker := (m.GroupID != "" || d.options.Exclusive) && !d.outOfReach(m)
	// A replay serves the consumers behind it. It yields only to a better path to the same consumers.
	isReplay := d.goesBack(m) && !isDeadEnd
	keepsBroker = keepsBroker || isReplay
	// A path that goes back later is not better, because a broker on that path may forbid replay. So
	// a message exceeds a TTL on such a path only if no bridge replays the message from here.
	prefersReplay := d.goesBackLater(m) && !d.session.ttlPasses(m, d.destinationOf(m), 0)
	for _, s := range d.session.group.byDemand[d.Dest] {
		for _, x := range s.table.OfDestination(d.Dest) {
			if x.State != demand.Active || !x.HasConsumers() || (isReplay && x.goesBackLater(m)) {
				continue
			}
			// A replay may never be allowed further on, so it is safer only than a worse path.
			isSafer := !x.goesBack(m) && (x.described.Routed || (isTooLong && !x.isTooLongFor(m)))
			isWorse := isDeadEnd || (prefersReplay && x.goesBack(m))
			isSafer = isSafer || (isWorse && !x.isDeadEndFor(m))
			mayReplace := !keepsBroker || x.consumersBroker() == d.consumersBroker()
			if isSafer && mayReplace && x.mayTake(c) && !c.GroupPrefers(d.id, x.id) {
				return true
			}
		}
	}
	return false
}

// goesBack reports whether a queue's message has visited the subscription's peer.
func (d *demandSub) goesBack(m *message.Message) bool {
	return !d.Dest.IsTemp() && message.Visited(m.BrokerPath, d.session.peer.ID)
}

// goesBackLater reports whether a message has visited not the peer, but a broker behind the peer.
func (d *demandSub) goesBackLater(m *message.Message) bool {
	isVisited := func(id message.BrokerID) bool { return message.Visited(m.BrokerPath, id) }
	return !d.goesBack(m) && slices.ContainsFunc(d.path, isVisited)
}

// isDeadEndFor reports whether all consumers of the subscription are known to be out of the reach
// of a message's origin, or behind a connector that even a new message from here would not pass.
func (d *demandSub) isDeadEndFor(m *message.Message) bool {
	s := d.session
	if d.Dest.IsTemp() || !s.comparesPaths() {
		return false
	}
	hops := message.Hops(m.BrokerPath, s.self.ID)
	return !slices.ContainsFunc(d.paths.best, func(p network.DemandPath) bool {
		consumers := p.Brokers[0]
		return hops <= int(p.MaxHops) || !leadsBeyondPeer(p) ||
			message.Visited(m.BrokerPath, consumers) ||
			(p.MaxHops >= 0 && s.isInReach(m, d.destinationOf(m), consumers))
	})
}

// mayTake reports whether the subscription takes a message, now or later.
func (d *demandSub) mayTake(c network.Candidate) bool {
	return !isFinal(d.decideAlone(c)) && !d.requesterHasMoved(c)
}

// consumersBroker returns the broker of the subscription's nearest consumer.
func (d *demandSub) consumersBroker() message.BrokerID {
	if len(d.path) > 0 {
		return d.path[0]
	}
	return d.session.peer.ID
}

// isTooLongFor reports whether a message fits no path of the subscription: it has made too many
// hops, it would come back to a broker that it has visited, or a connector excludes it.
func (d *demandSub) isTooLongFor(m *message.Message) bool {
	s := d.session
	if s.table.Routed || (d.Dest.IsTemp() && !s.comparesPaths()) {
		return d.outOfReach(m)
	}
	hops := message.Hops(m.BrokerPath, s.self.ID)
	isVisited := func(id message.BrokerID) bool { return message.Visited(m.BrokerPath, id) }
	return !slices.ContainsFunc(d.paths.best, func(p network.DemandPath) bool {
		return hops <= int(p.MaxHops) && !slices.ContainsFunc(p.Brokers, isVisited) &&
			!p.Excludes(d.destinationOf(m))
	})
}

// maxReachSteps limits the hops that outOfReach examines, summed over all paths. It runs for each
// message, and the peer controls the number and length of the paths.
const maxReachSteps = 32

// outOfReach reports whether a message replayed to the peer would reach none of the subscription's
// consumers, assuming that all connectors on their paths have this connector's messageTTL. The
// result only delays a message and never refuses it, because those connectors may have other TTLs
// and the peer may know other paths.
func (d *demandSub) outOfReach(m *message.Message) bool {
	s := d.session
	if s.opts.MessageTTL < 0 || d.described.Routed || len(m.BrokerPath) > message.PathFold {
		return false
	}
	steps := 0
	for _, w := range d.Paths {
		if len(w.Path) == 0 && w.Members == 1 && d.Members[0].Static {
			continue // the static member is not a consumer
		}
		if steps += len(w.Path); steps > maxReachSteps || s.reaches(m, d.destinationOf(m), w.Path) {
			return false
		}
	}
	return true
}

// reaches reports whether the TTL lets a message travel along the path of a remote consumer.
func (s *Session) reaches(m *message.Message, dest message.Destination,
	consumer []message.BrokerID) bool {
	path, at := message.AppendPath(m.BrokerPath, s.self.ID), s.peer.ID
	for _, next := range slices.Backward(consumer) {
		isSpent := !message.Visited(path, next) && message.Hops(path, at) >= int(s.opts.MessageTTL)
		if isSpent && !s.isInReach(m, dest, next) {
			return false
		}
		path, at = append(path, at), next
	}
	return true
}
