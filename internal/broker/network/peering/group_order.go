package peering

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// When the consumer, the producer or the route of a message group changes, its messages take
// different ways. The consumers' broker restores their order, for any number of groups:
//
//  1. After such a change the buckets of the queue are unsettled. A consumer then gets a message
//     only if a census that began after its arrival has found no earlier one of its bucket on
//     another broker (group_census.go). A bucket is settled again when no other broker has one of
//     its messages from before the change. A steady flow therefore needs no census.
//  2. A message that arrives behind later ones of its group leaves before them (group_late.go).
//  3. A message does not overtake one of its connection or its group that waits for any of these
//     reasons (group_delay.go).
//
// A message waits only for earlier ones, and bridges never wait for a census, so brokers cannot
// wait for each other in a circle.
//
// Without a lease, each producer's broker may have its own consumer for a group. Only the changes
// of consumers count then, and only the messages that were sent toward them.

// maxLanes limits the connections whose paths a queue remembers. One that is forgotten only costs a
// census.
const maxLanes = 4096

// sendOrder orders messages that have taken different ways as one queue would: by the band of their
// priority, by their timestamps, and within a millisecond by their producers' sequence numbers.
type sendOrder struct {
	Band     int   `json:"band,omitempty"`
	Time     int64 `json:"time"`
	Sequence int64 `json:"seq"`
}

func sendOrderOf(d *dest.Destination, m *message.Message) sendOrder {
	order := sendOrder{Time: m.Timestamp, Sequence: m.ID.Sequence}
	if d.Policy.Dispatch.Prioritized {
		order.Band = message.PriorityBand(m.Priority)
	}
	return order
}

func (a sendOrder) compare(b sendOrder) int {
	return cmp.Or(cmp.Compare(a.Band, b.Band), cmp.Compare(a.Time, b.Time),
		cmp.Compare(a.Sequence, b.Sequence))
}

func (a sendOrder) before(b sendOrder) bool { return a.compare(b) < 0 }

// groupOrder is the state of a queue in a network that has had a message of a group.
type groupOrder struct {
	p    *Peering
	dest *dest.Destination

	buckets map[network.Bucket]*bucketOrder
	settled network.Buckets
	// changes counts the events that unsettle the buckets. linkChanges is the last value of
	// Peering.linkChanges among them.
	changes, linkChanges uint64
	// lanes has the path by which the last message of each producer's connection has come.
	lanes map[message.ConnectionID][]message.BrokerID

	delays
	lateMessages
	censusState
}

// bucketOrder is what a queue knows about the messages of one bucket.
type bucketOrder struct {
	newest    sendOrder // of those that have arrived
	forwarded sendOrder // the newest of those that have left for another broker
	// sentTo is the broker to whose consumers the last of those has gone, while its route lasts.
	sentTo message.BrokerID
	// With isCovered, the last census applies to the messages that had arrived by coveredTo.
	isCovered bool
	coveredTo time.Duration
}

func (p *Peering) listenForGroups() {
	p.orders = map[*dest.Destination]*groupOrder{}
	p.queueHolds = map[*dest.Destination]map[message.BrokerID]*queueHold{}
	p.dests.Events.Enqueued.Add(p.noteArrival)
	p.dests.Events.Consumed.Add(p.noteDeparture)
	p.dests.Events.DispatchEnded.Add(p.endWaits)
	p.dests.Events.Removed.Add(p.forgetOrder)
	p.channels.Opened.Add(p.noteLinkChange)
	p.channels.Closed.Add(p.noteLinkLoss)
	p.devices.HandleQuestions(p.answerCensus)
	p.clients.HandleQuestions(p.answerCensus)
}

// orderOf returns the state of a queue that has a message of a group, or nil if it needs none.
func (p *Peering) orderOf(d *dest.Destination) *groupOrder {
	if o := p.knownOrder(d); o != nil {
		return o
	}
	if !d.IsPlainQueue() || (!d.LeasesGroups() && p.groupNetwork().Neighbours() == 0) {
		return nil
	}
	o := &groupOrder{p: p, dest: d, buckets: map[network.Bucket]*bucketOrder{},
		lanes:  map[message.ConnectionID][]message.BrokerID{},
		delays: newDelays(), lateMessages: newLateMessages(), censusState: newCensusState()}
	if d.Queue.Len() > 1 { // the others may be in the store, and of any age
		o.unseen = sendOrder{Band: message.Bands, Time: p.rt.Wall()}
		if !d.Policy.Dispatch.Prioritized {
			o.unseen.Band = 0
		}
	}
	p.orders[d] = o
	return o
}

// knownOrder is orderOf without creating the state.
func (p *Peering) knownOrder(d *dest.Destination) *groupOrder { return p.orders[d] }

func (p *Peering) forgetOrder(d *dest.Destination) {
	if o := p.knownOrder(d); o != nil {
		o.endDelays()
		delete(p.orders, d)
	}
}

func (o *groupOrder) bucket(b network.Bucket) *bucketOrder {
	x := o.buckets[b]
	if x == nil {
		x = &bucketOrder{newest: o.unseen}
		o.buckets[b] = x
	}
	return x
}

// unsettle makes the messages that arrive after some time need a census.
func (o *groupOrder) unsettle(since time.Duration) {
	o.changes++
	if o.settled == (network.Buckets{}) {
		return
	}
	for b, x := range o.buckets {
		if o.settled.Has(b) {
			x.isCovered = true
			x.coveredTo = since - 1
		}
	}
	o.settled = network.Buckets{}
}

// unsettleAll makes the messages that are here already need a census too.
func (o *groupOrder) unsettleAll() {
	o.changes++
	o.settled = network.Buckets{}
	o.granted = network.Buckets{}
	for _, x := range o.buckets {
		x.isCovered = false
	}
	if o.running != nil {
		o.running.isObsolete = true
	}
}

func (p *Peering) noteLinkChange(*channels.Link) {
	p.linkChanges++
	p.linkChangedAt = p.rt.Mono()
}

// lostLink is the link that has closed last.
type lostLink struct {
	peer message.BrokerID
	at   time.Duration
}

func (p *Peering) noteLinkLoss(l *channels.Link) {
	p.noteLinkChange(l)
	p.lostLink = lostLink{peer: l.Peer, at: p.rt.Mono()}
}

// applyLinkChanges is called before the state is used. A link that opens or closes changes the
// routes, and may lead to a broker with earlier messages.
func (o *groupOrder) applyLinkChanges() {
	if o.linkChanges != o.p.linkChanges && o.dest.LeasesGroups() {
		o.linkChanges = o.p.linkChanges
		o.unsettle(o.p.linkChangedAt)
	}
}

// noteArrival is called for each new message.
func (p *Peering) noteArrival(e dest.Enqueued) {
	m, d := e.Message, e.Dest
	if m.GroupID == "" || d.Queue == nil {
		return
	}
	o := p.orderOf(d)
	if o == nil {
		return
	}
	if d.LeasesGroups() {
		o.applyLinkChanges()
		o.noteLane(m)
	}
	b, order := network.BucketOf(m.GroupID), sendOrderOf(d, m)
	x := o.bucket(b)
	if !order.before(x.newest) {
		x.newest = order
		return
	}
	// Otherwise two producers are at work at once, and their messages have no order.
	isMoving := !o.settled.Has(b) && (d.LeasesGroups() || len(d.Consumers) > 0)
	if len(m.BrokerPath) > 0 && (isMoving || message.Visited(m.BrokerPath, p.rt.ID)) {
		o.addLate(m)
	}
}

// noteLane unsettles the queue if a message is the first of its connection, or has come another way
// than the one before.
func (o *groupOrder) noteLane(m *message.Message) {
	from := m.ID.Producer.Connection
	if path, known := o.lanes[from]; known && slices.Equal(path, m.BrokerPath) {
		return
	}
	if len(o.lanes) >= maxLanes {
		clear(o.lanes)
	}
	o.lanes[from] = m.BrokerPath
	o.unsettle(o.p.rt.Mono())
}

// noteForward is called when a bridge takes a message of a group.
func (n *subscription) noteForward(d *dest.Destination, m *message.Message) {
	p := n.p
	o := p.orderOf(d)
	if o == nil {
		return
	}
	b := network.BucketOf(m.GroupID)
	x := o.bucket(b)
	if order := sendOrderOf(d, m); x.forwarded.before(order) {
		x.forwarded = order
	}
	if !d.LeasesGroups() {
		return
	}
	x.sentTo = consumersBroker(n.sub)
	// No census has seen this message, and those that stay here may be later.
	if o.settled.Has(b) {
		o.unsettle(p.rt.Mono())
	}
	x.isCovered = false
	if o.running != nil {
		o.running.left.Add(b)
	}
}

// takeSent returns the buckets whose last messages have gone to a broker, and forgets that.
func (p *Peering) takeSent(d *dest.Destination, to message.BrokerID) (sent network.Buckets) {
	o := p.knownOrder(d)
	if o == nil {
		return sent
	}
	for b, x := range o.buckets {
		if x.sentTo == to {
			x.sentTo = ""
			sent.Add(b)
		}
	}
	return sent
}

// noteRouteEnd is called when the consumers of another broker have left a queue.
func (n *subscription) noteRouteEnd(d *dest.Destination) {
	p, s := n.p, n.pool(d)
	o := p.knownOrder(d)
	if o == nil {
		return
	}
	broker := consumersBroker(n.sub)
	if h := o.heard[broker]; h != nil && n.needsNoLease() {
		h.groupClaims = groupClaims{Number: h.Number}
	}
	if p.leadsToOwners(n.sub) && !n.needsNoLease() {
		p.awaitRelink(d, broker)
	}
	if h := o.heard[broker]; h != nil {
		h.routelessSince = 0
	}
	o.routeEndedAt = p.rt.Mono()
	o.retryLate()
	// The holds of group_hold.go serve consumers that live for one message, without a round trip.
	if !d.LeasesGroups() && (s == nil || !s.trial) {
		o.unsettleAll()
	}
}

// ConsumerLeaves implements consumer.GroupOwners.
func (h Hooks) ConsumerLeaves(d *dest.Destination, c *consumer.Consumer) {
	o := h.p.knownOrder(d)
	if o == nil {
		return
	}
	o.retryLate()
	isLast := len(d.Consumers) == 0
	if isLast {
		o.wanted = network.Buckets{}
	}
	if d.LeasesGroups() || (isLast && !c.OnTrial()) {
		o.unsettleAll()
	}
}

// MayTake implements consumer.GroupOwners.
func (h Hooks) MayTake(d *dest.Destination, c *consumer.Consumer, e *queue.Entry,
	now time.Duration) bool {
	p, m := h.p, e.Message
	if m.GroupID == "" {
		return p.knownOrder(d).admitsUngrouped(m)
	}
	if p.isHeld(d, m, nil) || p.awaitsDoubt(d, m) {
		return false
	}
	isNew := false // this broker does not hold the bucket yet
	if d.LeasesGroups() && !d.IsExclusive(c.Info()) {
		owner, known := p.candidateOf(d, e, now).groupOwner()
		if !known || owner.broker != p.rt.ID {
			return false
		}
		isNew = p.rt.Roaming && owner.claim != heldClaim
	}
	o := p.orderOf(d)
	if o == nil || isLocal(d, m) {
		return true
	}
	o.applyLinkChanges()
	b := network.BucketOf(m.GroupID)
	switch {
	case isNew && !o.isGranted(b, e):
		o.wanted.Add(b)
		o.awaitCensus()
	case isNew && o.isReserved(b):
		// A broker that is away keeps only its own groups waiting.
		o.askAgain()
		return false
	case isNew && o.awaitsRelink():
		// The group will most likely stay here, so the producer's later messages must not overtake it.
		o.askAgain()
	case o.isInTurn(b, c, e):
		return true
	}
	o.delay(m)
	return false
}

// isLocal reports whether a queue and its next message have nothing to do with other brokers, so
// that a silent one must not delay them.
func isLocal(d *dest.Destination, next *message.Message) bool {
	hasCrossed := len(next.BrokerPath) > 0 || d.Counts.Received > 0 || d.Counts.Forwarded > 0 ||
		d.Forwarding.Doubts > 0
	return !d.LeasesGroups() && !hasCrossed && len(d.Bridges) == 0
}

// isInTurn applies the three rules to a message that a local consumer wants.
func (o *groupOrder) isInTurn(b network.Bucket, c *consumer.Consumer, e *queue.Entry) bool {
	m := e.Message
	if !o.settled.Has(b) {
		if x := o.bucket(b); !x.isCovered || e.Arrived > x.coveredTo {
			o.awaitCensus()
			return false
		}
		if oldest, has := o.elsewhere[b]; has && oldest.before(sendOrderOf(o.dest, m)) {
			o.askAgain()
			return false
		}
	}
	selects := func(e *queue.Entry) bool {
		return c.Decide(e.Message, e.RedeliveryCount()).Outcome == message.Deliver
	}
	// A delayed message must not replace the wait of the one that delays it.
	return !o.isDelayed(m) && !o.followsLate(m, selects)
}

// wake offers the messages again that have waited. Those that must wait further say so anew.
func (o *groupOrder) wake() {
	o.endDelays()
	o.dest.ConsumersChanged()
}
