package groups

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// key identifies a group among brokers. Its top byte is the group's hash class, a network.Bucket.
type key = uint64

const (
	noGroup    key = 0
	wholeQueue key = 1 // the group of all messages, for an exclusive consumer
	hashBits       = 56

	// minSweep is the size from which maps such as order.groups are swept of unused entries.
	minSweep = 4096
)

func bucketOf(k key) network.Bucket { return network.Bucket(k >> hashBits) }

// order is the state of one queue. It implements queue.Order.
type order struct {
	t    *Table
	dest *dest.Destination
	// hasOwners means that each group has one owner in the network, because the queue has a lease.
	hasOwners bool
	// isDefault means that the queue has owners although no setting asks for them; see doc.go.
	isDefault bool
	// isOneGroup means that all messages count as one group, for an exclusive consumer.
	isOneGroup bool

	index
	groups  map[key]*group
	sweepAt int
	// lastPlace is the last result of PlaceOf, which one dispatch needs many times.
	lastPlace queue.Place

	// changedAt is the time of the last change of consumers or routes that could redirect messages.
	changedAt orderTime
	// isCalm, which is never set with hasOwners, means that no broker has a forwarded message from
	// before changedAt. No message then needs a census.
	isCalm bool

	subscribers
	censuses
	parties
	sendGrants
	excess
	preparesStop     bool // this broker is about to stop, and reads its blocks to list their groups
	hasAnnouncedStop bool // the last census before this broker's stop has begun
}

// group is what this broker knows about one group.
type group struct {
	// askedAt (logical) and began (monotonic) are the start of the census that produced sightings.
	askedAt   orderTime
	began     time.Duration
	sightings []sighting
	// voidBefore is like censuses.voidBefore, for this group alone.
	voidBefore orderTime
	// spokes, unless nil, are the one-hop spokes from which all the group's messages here have come.
	spokes  []message.BrokerID
	movedAt orderTime // when the oldest messages on other brokers last changed

	sentAt time.Duration // when a local producer last sent, while the group had no local consumer

	// id is the group's JMSXGroupID, if the last of its messages has gone to a local consumer.
	id        string
	lastTaken orderTime // the order time of the last message that a local consumer has taken
	// next is the broker to which the group is going while no consumer has it, or "".
	next message.BrokerID
	// proposed is the broker that this broker's reports suggest as the free group's owner, or "".
	proposed message.BrokerID
	// hasRefusals means that a subscriber has skipped a message because the group had another owner.
	hasRefusals bool

	// Since steadyFrom, all the group's messages have come along the brokers in path, and no broker
	// has announced messages that take another path.
	path       []message.BrokerID
	steadyFrom orderTime
}

func newOrder(t *Table, d *dest.Destination) *order {
	o := &order{t: t, dest: d, subscribers: newSubscribers(), censuses: newCensuses(),
		others: map[message.BrokerID]party{}}
	for _, c := range d.Queue.Cursors() {
		o.addSubscriber(c)
	}
	o.start()
	return o
}

// start begins to order the queue, at first or when it has gained or lost its owners.
func (o *order) start() {
	o.hasOwners = o.dest.LeasesGroups()
	o.isDefault = o.dest.LeasesGroupsByDefault()
	o.hadConsumer = len(o.dest.Consumers) > 0
	o.leaseForStart()
	o.restart(o.wantsOneGroup())
	if o.isDefault {
		for _, id := range o.dest.Queue.ConsumersGroups() {
			o.groups[o.keyOf(&message.Message{GroupID: id})] = &group{id: id, steadyFrom: o.voidBefore}
		}
	}
}

// wantsOneGroup returns the value for isOneGroup. It stays true between two exclusive consumers.
func (o *order) wantsOneGroup() bool {
	q := o.dest.Queue
	isExclusive := q.ExclusiveOwner() != nil || o.dest.Policy.Dispatch.AllConsumersExclusive
	isBetweenTwo := o.isOneGroup && len(q.Cursors()) == 0
	return o.t.Runtime.Roaming && o.hasOwners && (isExclusive || isBetweenTwo)
}

// restart sets isOneGroup, and forgets all state that depends on the keys of the groups.
func (o *order) restart(isOneGroup bool) {
	o.isOneGroup = isOneGroup
	o.lastPlace = queue.Place{}
	o.groups = map[key]*group{}
	o.voidBefore = o.t.clock.next()
	o.meetAllFrom = o.voidBefore
	o.forgetGrants()
	o.dest.Queue.SetOrder(o)
	o.buildIndex()
	o.hearChange()
	o.hasNews = o.hasOwners
}

// keyOf returns the key of a message's group. In a queue without owners, each broker chooses a
// consumer for its own producers' messages, so the key also depends on the message's first broker.
func (o *order) keyOf(m *message.Message) key {
	switch {
	case o.isOneGroup:
		return wholeQueue
	case m.GroupID == "":
		return noGroup
	}
	const fnvBasis = 14695981039346656037
	hash := addToHash(fnvBasis, m.GroupID)
	if !o.hasOwners {
		hash = addToHash(hash, string(o.originOf(m.BrokerPath)))
	}
	return key(network.BucketOf(m.GroupID))<<hashBits | max(hash%(1<<hashBits), wholeQueue+1)
}

// addToHash is FNV-1a, without the allocations of package fnv.
func addToHash(hash uint64, text string) uint64 {
	const fnvPrime = 1099511628211
	for i := range len(text) {
		hash = (hash ^ uint64(text[i])) * fnvPrime
	}
	return hash
}

func (o *order) self() message.BrokerID { return o.t.Runtime.ID }

func (o *order) originOf(path []message.BrokerID) message.BrokerID {
	if len(path) == 0 {
		return o.self()
	}
	return path[0]
}

// PlaceOf implements queue.Order. A message without an order time is older than all that have one.
func (o *order) PlaceOf(e *queue.Entry) queue.Place {
	if o.lastPlace.Seq == e.Seq {
		return o.lastPlace
	}
	p := queue.Place{Group: o.keyOf(e.Message), OrderTime: e.Message.Arrival, Seq: e.Seq}
	if p.OrderTime < network.MinOrderTime {
		p.OrderTime = o.t.clock.timeOf(int64(message.Position(e.Seq)))
	}
	o.lastPlace = p
	return p
}

func (o *order) groupOf(k key) *group {
	if g := o.groups[k]; g != nil {
		return g
	}
	if len(o.groups) >= max(minSweep, o.sweepAt) {
		for other, g := range o.groups {
			if !o.hasEntries(other) && o.consumerOf(g) == nil && !o.isWanted[other] && !o.rechecked[other] {
				delete(o.groups, other)
			}
		}
		clear(o.skips)
		o.sweepAt = 2 * len(o.groups)
	}
	g := &group{steadyFrom: o.t.clock.next()}
	o.groups[k] = g
	return g
}

// noteChange makes the next message of each group need a census, which tells the other brokers of
// the change.
func (o *order) noteChange() {
	o.hasNews = true
	o.hearChange()
}

func (o *order) hearChange() {
	o.changedAt = o.t.clock.next()
	o.leftovers = o.places.Len()
	o.isCalm = false
}

func (o *order) added(e *queue.Entry) {
	p, q := o.PlaceOf(e), o.dest.Queue
	o.noteNewest(p)
	o.countExcess(p)
	if p.Group == noGroup {
		return
	}
	isOnly := o.isDefault && !o.hasEntries(p.Group) && !o.mayHaveUnread(p.Group)
	if o.isIndexed(e) {
		o.enter(e, p)
	}
	o.introduce(p.Group)
	// Ask early, so that the entry's census runs while the subscribers work on earlier messages.
	isDueSoon := !o.isCalm && len(q.Cursors()) > 0 && q.Pending() <= queue.Lookahead
	if !isDueSoon && o.groups[p.Group] == nil {
		return
	}
	g := o.groupOf(p.Group)
	if path := e.Message.BrokerPath; !slices.Equal(g.path, path) {
		g.path = path
		g.steadyFrom = o.t.clock.next()
	}
	if o.isDefault {
		o.noteArrival(g, e, isOnly)
	}
	if !isDueSoon {
		return
	}
	owner := o.ownerOf(g, e)
	if o.hasOwners && owner != o.self() && !o.isOneGroup && len(g.path) == 0 {
		// The group may have been closed through another broker. If this is its first message for a
		// while, the message waits for a census. A continuous flow goes on while the census runs.
		now := o.t.Runtime.Mono()
		gap := now - max(g.began, g.sentAt)
		g.sentAt = now
		switch {
		case gap > 2*recheckPause && o.oldestQueued(p.Group) >= p.OrderTime:
			g.askedAt = 0
		case now-g.began > recheckPause:
			o.ask(p.Group)
		}
	}
	// If a message from a paused queue arrives, that queue has been resumed.
	if _, paused := g.oldestPaused(); paused == p.OrderTime || o.needsCensus(g, e, owner) {
		o.ask(p.Group)
	}
}

// Taken implements queue.Order.
func (o *order) Taken(c *queue.Cursor, e *queue.Entry) {
	o.noteProgress(c)
	p := o.PlaceOf(e)
	if p.Group == noGroup {
		return
	}
	o.endWaitFor(p)
	if c.Network {
		o.forwards.ReplaceOrInsert(p, struct{}{})
		if !o.isIndexed(e) {
			o.enter(e, p)
		}
	}
	g := o.groups[p.Group]
	if g == nil {
		return
	}
	owner, wasFree := o.ownerOf(g, e), o.consumerOf(g) == nil
	if owner == "" {
		o.countNewGroup(c, e)
		g.proposed = ""
	}
	if c.Network {
		o.noteForward(g, e, c, owner)
	} else {
		g.id = e.Message.GroupID
		g.lastTaken = p.OrderTime
		if g.next == o.self() {
			g.next = ""
		}
	}
	opensHere := !c.Network && wasFree && g.hasRefusals
	closesHere := !c.Network && e.Message.GroupSequence < 0 // a bridge may take its later messages
	if opensHere || closesHere || (c.Network && owner == "") {
		g.hasRefusals = false
		o.offerAgain(p.Group)
	}
}

// noteForward records that a bridge has taken an entry. owner is "" if the group was free.
func (o *order) noteForward(g *group, e *queue.Entry, c *queue.Cursor, owner message.BrokerID) {
	p := o.PlaceOf(e)
	if own := o.consumerOf(g); own != nil && o.hasOwners && o.mayTake(own, e) {
		o.dest.Queue.CloseGroup(g.id) // after a partition, the remote consumer keeps the group
	}
	if owner == "" {
		owner = brokerOf(c)
		if c.Ungrouped || !o.hasOwners {
			g.next = owner
		}
	}
	g.steadyFrom = o.t.clock.next()
	own := g.sightingOn(o.self())
	own.add(p)
	own.Next = owner
}

// Removed implements queue.Order.
func (o *order) Removed(e *queue.Entry) {
	p := o.PlaceOf(e)
	o.uncountExcess(p)
	if o.dest.Queue.Len() == 0 && len(o.unread)+len(o.dest.Spans()) > 0 {
		o.t.pruneSpans(o.dest)
	}
	if p.Group == noGroup || (!o.leave(p) && o.blockAt(p.Seq) == nil) {
		return
	}
	o.refill()
	o.keepPart()
	o.endWaitFor(p)
	g := o.groups[p.Group]
	switch {
	case stateOf(e) == forwarded:
		o.t.recordDeparture(o, e, p)
		mayHaveRefused := o.rechecked[p.Group] && o.mayHaveUnread(p.Group)
		if e.Message.GroupSequence < 0 && !o.isOneGroup && !o.hasEntries(p.Group) &&
			!mayHaveRefused {
			delete(o.groups, p.Group)
		}
	case e.Owner == nil && g != nil: // expired or purged; the group's next entry may have waited
		o.offerFirstAgain(p)
		if g.hasRefusals {
			o.offerBlocksAgain(p.Group)
		}
	}
}
