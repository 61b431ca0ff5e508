package session

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// demandSub is a demand together with the network subscription that serves it on the local broker.
// It is that subscription's network.Filter and network.Sink: the broker asks it to decide on each
// message and delivers those that may cross, and the peer's responses settle them.
type demandSub struct {
	demand.Demand
	session *Session

	// The subscription as it was opened.
	id       message.ConsumerID
	since    time.Duration
	priority int8
	options  demand.ConsumerOptions
	path     []message.BrokerID // excluding the peer

	paths *subscriptionPaths // never nil

	// The remote demand that the local broker advertises to its Hopwire peers.
	described       network.RemoteDemand
	describePending bool // an update is scheduled
	countPending    bool // an update of the consumer count is scheduled

	// Forwarding.
	inFlight    int
	window      int         // limit of inFlight; grows to the prefetch
	accepted    bool        // the peer has accepted a message, so sends may be asynchronous
	settlements settlements // not yet passed to the local broker
	hasYielded  bool        // it has left a queue's message to another subscription; see ttl.go
	strands     bool        // see NoteStranded
	awaitsOlder bool        // see renewStale
	dirty       bool        // it is in Session.dirty
	awaitsRoom  bool        // it is in a list of Session.turns, or is a follower
	place       topicPlace
	share       share
	rates       rates
	taken       int64
	drainTimer  loop.Timer
	skipping    skipping

	route     *route        // that it is a candidate for; nil on a link without routing
	stored    *durableState // nil unless it has a network durable
	requester *requester    // nil unless it serves a requester on the peer
	refusal   refusal       // set in state demand.Refused
}

// refusal records that the local broker refused a subscription.
type refusal struct {
	text   string
	reason message.Reason
	again  time.Duration // when to retry
	wait   time.Duration // the current retry delay
}

// settlements holds finished deliveries, indexed by network.Settlement.
type settlements [network.Skipped + 1][]message.EntryRef

// pathIsStale reports whether the path of an active subscription is no longer that of a nearest
// member. A stale path would let demand outlive its consumers: in a ring, conduits would keep each
// other's subscriptions alive for ever.
func (d *demandSub) pathIsStale() bool {
	if d.State != demand.Active || len(d.Members) == 0 {
		return false
	}
	return len(d.ShortestPath()) < len(d.path) || !d.HasPath(d.path)
}

var (
	_ network.Sink            = (*demandSub)(nil)
	_ network.Closer          = (*demandSub)(nil)
	_ network.Namer           = (*demandSub)(nil)
	_ network.ConsumerSet     = (*demandSub)(nil)
	_ network.Filter          = (*demandSub)(nil)
	_ network.SelectiveFilter = (*demandSub)(nil)
	_ network.Remarker        = (*demandSub)(nil)
)

// onMemberAdded updates the subscriptions that a remote consumer has joined: it opens new ones and
// revives draining ones. empty lists the subscriptions that the consumer has left without members.
func (s *Session) onMemberAdded(empty []*demandSub, id message.ConsumerID) {
	noteSiblings(s.table.OfConsumer(id))
	for _, d := range slices.Clone(s.table.OfConsumer(id)) {
		switch d.State {
		case demand.Draining:
			s.revive(d)
		case demand.Waiting, demand.Suppressed, demand.Refused:
			s.open(d) // the bridge that suppressed d may not serve the new consumer
		default:
			d.Widened = d.Widened || d.Overlaps
			s.wakeIfWidened(d)
		}
	}
	if len(empty) > 0 {
		s.onMembersRemoved(empty)
		return
	}
	s.describeChanges()
	s.renewStale(s.table.OfConsumer(id))
}

// renewStale replaces each subscription whose path or consumer options have changed. The old
// subscription drains.
func (s *Session) renewStale(demands []*demandSub) {
	if s.phase != Running || s.stopping {
		return
	}
	for _, d := range slices.Clone(demands) {
		if d.Durable || !d.pathIsStale() && !d.optionsAreStale() {
			continue
		}
		next := s.table.Renew(d)
		if d.Dest.IsTopic() && (d.inFlight > 0 || d.awaitsOlder || d.mayHoldTopicMessages()) {
			// A topic's backlog stays with the old subscription, and must not be overtaken.
			next.awaitsOlder = true
			if s.successors == nil {
				s.successors = map[*demandSub]*demandSub{}
			}
			s.successors[d] = next
		}
		s.open(next)
		s.drain(d)
	}
}

// releaseSuccessor lets the subscription forward that has replaced d, if there is one.
func (s *Session) releaseSuccessor(d *demandSub) {
	next := s.successors[d]
	if next == nil {
		return
	}
	delete(s.successors, d)
	s.group.env.Soon(func() {
		next.awaitsOlder = false
		if s.phase != Ended && next.State.Subscribed() {
			s.group.local.Ready(next.id)
			s.closeIfDrained(next)
		}
	})
}

// onMembersRemoved drains the subscriptions in empty, which have no members left, and updates the
// others that changed.
func (s *Session) onMembersRemoved(empty []*demandSub) {
	for _, d := range empty {
		s.drain(d)
	}
	s.renewStale(s.table.Changed())
	for _, d := range s.table.Changed() {
		s.group.reconsider(d.Dest)
	}
	s.describeChanges()
}

// offload implements network.Channel.Offload.
func (s *Session) offload(queue message.Destination, on bool) {
	if on {
		s.open(s.table.AddOffload(queue))
	} else {
		s.onMembersRemoved(s.table.RemoveOffload(queue))
	}
}

// open subscribes on the local broker if d is not subscribed and may be.
func (s *Session) open(d *demandSub) {
	if s.phase != Running || s.stopping || d.Durable && d.dormant() {
		return
	}
	now := s.group.env.Mono()
	switch d.State {
	case demand.Waiting, demand.Suppressed:
		s.subscribe(d, now)
	case demand.Refused:
		if now >= d.refusal.again {
			s.subscribe(d, now)
		}
	}
}

// subscribe opens the network subscription of d, unless a better route or another bridge serves its
// consumers.
func (s *Session) subscribe(d *demandSub, now time.Duration) {
	if why := s.group.suppression(d); why != "" {
		if d.State != demand.Suppressed {
			s.counters.ignore(why)
		}
		d.State, d.refusal = demand.Suppressed, refusal{}
		return
	}
	s.lastConsumer++
	d.id = message.ConsumerID{Connection: s.localConn, Session: 1, Value: s.lastConsumer}
	d.options = s.table.OptionsOf(d)
	info := s.consumerInfo(d)
	d.priority, d.path = info.Priority, d.ShortestPath()
	d.reviewPaths()
	d.described = d.description()
	d.window = min(d.initialWindow(), int(s.opts.PrefetchSize))
	d.State, d.since, d.Widened = demand.Active, now, false
	sub := &network.Subscription{Info: info, Peer: s.peer.ID, Filter: d, Sink: d,
		RemoteDemand: d.described, SeveralQueues: d.severalQueues(),
		Hopwire: s.hello.HopwireLevel > 0, ForwardAhead: s.opts.ForwardAhead, Renewed: d.Renewed,
		As: s.principal, Static: d.IsStatic(), Weighted: d.weighted(), Run: s.soleRun(),
		Decreased: s.opts.DecreaseNetworkConsumerPriority, HasLoggedIn: s.accepted,
		Offloads: d.Offloads}
	// Both halves of a duplex bridge have the same TTL.
	sub.OneHop = d.Dest.IsAdvisory() && !sub.Static && sub.Hopwire && !s.table.Routed &&
		s.opts.ConsumerTTL == 1
	sub.Unrestricted = s.isUnrestricted() && (sub.Routed || d.transit())
	if d.usesTargets() {
		sub.Addresser = d
	}
	if d.Durable {
		d.attachDurable(sub)
	}
	// After a restart, no configured connector would supply this timeout.
	if s.accepted || s.opts.Discovered {
		sub.InDoubtTimeout = s.opts.InDoubtTimeout
	}
	err := s.group.local.Subscribe(sub)
	if err != nil {
		s.subscribeFailed(d, err, now)
		return
	}
	d.refusal, d.Retroactive = refusal{}, false
	s.emit(Event{Kind: DemandOpened, Destination: d.Dest})
	if d.Overlaps {
		s.durables.openOverlapping(d)
	}
	d.route.review()
	d.routeChanged()
	s.group.suppressDuplicates(d)
}

// demandRefused reports that the local broker refused the peer's demand, and returns the reason
// code.
func (s *Session) demandRefused(d message.Destination, err error) message.Reason {
	why := message.DemandRefused
	if message.KindOf(err) == message.Denied {
		why = message.AccessDenied
	}
	s.report(Event{Kind: DemandRefused, Destination: d, Reason: why, Text: err.Error()})
	return why
}

// drain removes a subscription that has no members, after its outstanding responses.
func (s *Session) drain(d *demandSub) {
	if d.stored != nil && d.keepUntilEmpty() {
		return
	}
	switch d.State {
	case demand.Waiting, demand.Suppressed, demand.Refused:
		s.forget(d)
	case demand.Active:
		s.beginClose(d, demand.Draining)
	}
}

// beginClose closes a subscription after its outstanding responses. how is demand.Draining or
// demand.Yielding.
func (s *Session) beginClose(d *demandSub, how demand.State) {
	d.State = how
	d.passOnPaths()
	d.wakeRivals()
	defer s.withdrawRoute(d)
	if d.inFlight == 0 {
		s.closeIfDrained(d)
		return
	}
	if s.hello.HopwireLevel > 0 {
		if d.Dest.IsQueue() {
			s.reclaim.schedule(d)
		}
		return // a Hopwire peer responds to every message, or can be queried
	}
	s.awaitResponses(d, s.lastID)
}

// awaitResponses gives up on the responses to a closing subscription, whose command ids are at most
// lastID, unless the peer responds to one of those commands within each drainTimeout. On a slow
// link, the messages may still be on their way, and returning them would deliver them twice.
func (s *Session) awaitResponses(d *demandSub, lastID int32) {
	before := s.lastAnswered
	d.drainTimer = s.group.env.After(drainTimeout, func() {
		d.drainTimer = nil
		if s.lastAnswered != before && lastID-s.lastAnswered > 0 { // The ids may wrap around.
			s.awaitResponses(d, lastID)
		} else {
			s.giveUp(d)
		}
	})
}

// withdrawRoute advertises at once that a closing subscription is no longer a route, however long
// its responses take.
func (s *Session) withdrawRoute(d *demandSub) {
	mayLeadToOwners := d.Dest.IsQueue() && (s.group.roaming || s.hello.HopwireLevel > 0)
	if now := d.described; now.Routed && d.State.Closing() {
		now.Routed = false
		s.describe(d, now)
	} else if mayLeadToOwners && d.State.Closing() {
		s.group.local.Wake(d.id) // its message groups need another owner now
	}
	d.route.review()
}

// giveUp returns the unconfirmed messages of a closing subscription as redelivered, and closes it.
func (s *Session) giveUp(d *demandSub) {
	var ids []int32
	for id, p := range s.pending {
		if p.sub == d {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		p := s.pending[id]
		delete(s.pending, id)
		s.suspended.cancelProbe(p.destination())
		s.settle(d, p.ref, network.Redelivered)
		s.counters.Add(message.RemoteSilent)
	}
	d.inFlight = 0
	s.flush()
	s.finish(d)
}

// closeIfDrained closes a subscription that has no outstanding responses. Flushing its last
// settlements may deliver topic messages that waited for the window; the subscription then stays
// until those are confirmed too. It also stays while topic messages wait for room on the link.
func (s *Session) closeIfDrained(d *demandSub) {
	for d.dirty {
		s.flush()
	}
	if d.inFlight == 0 && !d.awaitsOlder && !d.mayHoldTopicMessages() && d.State.Closing() {
		s.finish(d)
	}
}

func (s *Session) finish(d *demandSub) {
	yields := d.State == demand.Yielding
	s.unsubscribe(d)
	if yields && len(d.Members) > 0 {
		d.State = demand.Suppressed
		return
	}
	s.forget(d)
}

// revive reactivates a closing subscription, because it is needed again.
func (s *Session) revive(d *demandSub) {
	loop.Stop(&d.drainTimer)
	d.State = demand.Active
	d.routeChanged()
	s.releaseSuccessor(d)
	s.group.local.Wake(d.id)
	s.table.MarkChanged(d)
}

func (s *Session) unsubscribe(d *demandSub) {
	loop.Stop(&d.drainTimer)
	d.State, d.skipping = demand.Gone, skipping{} // the broker takes back what was held
	d.leaveTurns()
	d.routeChanged()
	d.passOnPaths()
	s.group.local.Unsubscribe(d.id)
	s.releaseSuccessor(d)
	s.group.reconsider(d.Dest)
}

// forget removes a subscription from the table, together with its network durable.
func (s *Session) forget(d *demandSub) {
	d.State = demand.Gone
	d.place.siblings = nil
	s.table.Drop(d)
	if d.stored != nil {
		s.removeDurable(d.stored.key, "no subscriber is left behind "+s.peer.Name)
	}
	d.withdraw()
	s.emit(Event{Kind: DemandClosed, Destination: d.Dest})
}

// subscribeFailed records that the local broker refused a subscription, and schedules a retry.
func (s *Session) subscribeFailed(d *demandSub, err error, now time.Duration) {
	wait := min(max(2*d.refusal.wait, firstRetryDelay), maxRetryDelay)
	d.State, d.refusal = demand.Refused, refusal{text: err.Error(), wait: wait, again: now + wait,
		reason: s.demandRefused(d.Dest, err)}
}

// optionsAreStale reports whether the subscription to a queue has other options than its consumers
// now call for. On a topic the options do not affect the delivery, so they may differ.
func (d *demandSub) optionsAreStale() bool {
	return d.State == demand.Active && len(d.Members) > 0 && d.Dest.IsQueue() &&
		d.session.table.OptionsOf(d) != d.options
}

// consumerInfo returns the consumer that represents d on the local broker. It has the path of the
// nearest member.
func (s *Session) consumerInfo(d *demandSub) *message.ConsumerInfo {
	near := d.Nearest()
	path := message.AppendPath(near.Path, s.table.Peer)
	return &message.ConsumerInfo{
		ID:                  d.id,
		Destination:         d.Dest,
		ClientID:            s.LocalClientID(),
		Selector:            d.SoleSelector(),
		PrefetchSize:        s.opts.PrefetchSize,
		Priority:            d.options.Priority,
		Exclusive:           d.options.Exclusive,
		DispatchAsync:       true,
		Retroactive:         d.Retroactive,
		RetainedOnly:        d.Retroactive && d.RetainedOnly,
		NetworkSubscription: true,
		BrokerPath:          path,
		NetworkConsumerPath: slices.Clone(near.Origins),
		Filter: &message.NetworkFilter{Broker: s.table.Peer, MessageTTL: s.opts.MessageTTL,
			ConsumerTTL: s.opts.ConsumerTTL},
	}
}
