package peering

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// In a census, a broker asks all others about the message groups of one queue. Each says which
// buckets its consumers hold or want, and which is its oldest message in each bucket
// (group_backlog.go). The question has the asker's own claims, so of two brokers that want one
// bucket, at least one hears of the other before it takes a message.
//
// A queue has one census at a time, and only while a consumer is being refused a message for it.

const (
	// The pause after a census that messages still wait for doubles up to maxCensusPause.
	maxCensusPause = 250 * time.Millisecond
	// The least pause is linkCost for each neighbour, and entryCost for each message that the census
	// has made a broker examine. The second part is at most maxCostPause.
	linkCost     = time.Millisecond
	entryCost    = 5 * time.Microsecond
	maxCostPause = 2 * time.Second
	// maxOrderWait is how long idle consumers wait for an earlier message that does not move.
	maxOrderWait = 20 * time.Second
)

// groupClaims are the buckets that a broker's consumers hold, and those that it has asked for.
type groupClaims struct {
	Number int64           `json:"number"` // higher in a later statement of that broker
	Holds  network.Buckets `json:"holds,omitzero"`
	Wants  network.Buckets `json:"wants,omitzero"`
}

func (c *groupClaims) isEmpty() bool { return *c == groupClaims{Number: c.Number} }

// groupQuestion is the JSON of a census.
type groupQuestion struct {
	groupClaims
	// Expect lists the brokers that reply even if they have nothing to say.
	Expect []message.BrokerID `json:"expect,omitempty"`
}

// groupReport is the JSON of a reply.
type groupReport struct {
	groupClaims
	Oldest   backlogHeads `json:"oldest,omitempty"`
	Resident int64        `json:"resident,omitempty"` // messages of the queue
	PagedOut int64        `json:"pagedOut,omitempty"`
}

// heardBroker is what another broker has said last.
type heardBroker struct {
	groupReport
	at time.Duration
	// front is its oldest message that the local consumers may need. It has not moved for stalled.
	front   sendOrder
	stalled time.Duration
	// routelessSince is when it first replied although no route led to its consumers, or 0.
	routelessSince time.Duration
}

// census is one that is in progress.
type census struct {
	began   time.Duration
	changes uint64      // groupOrder.changes when it began
	claims  groupClaims // this broker's
	expect  []message.BrokerID
	own     backlogHeads // what this broker's bridges had under way
	reports map[message.BrokerID]*groupReport
	left    network.Buckets // those of which a message has been forwarded since
	// isObsolete means that the consumers have changed, so that the result allows nothing.
	isObsolete bool
}

// censusState is the part of a groupOrder for its censuses.
type censusState struct {
	running     *census
	isScheduled bool
	isAwaited   bool // a message that no census covers has been refused
	isRepeated  bool // the next one is for messages that the last has kept waiting
	endedAt     time.Duration
	leastPause  time.Duration
	pause       time.Duration

	heard     map[message.BrokerID]*heardBroker
	elsewhere backlogHeads // of all brokers together
	horizon   horizon
	forwards  map[network.Bucket]oldestForward // as of the last census
	// routeEndedAt is when the consumers of another broker last left the queue, or 0.
	routeEndedAt time.Duration

	wanted network.Buckets
	// granted are the wanted buckets of the last census, which began at grantedTo.
	granted   network.Buckets
	grantedTo time.Duration
}

// oldestForward is the oldest message of a bucket that this broker's bridges have under way.
type oldestForward struct {
	order   sendOrder
	stalled time.Duration // how long idle consumers have waited for it
}

// horizon is a timestamp after which all brokers have sent their messages the same way.
type horizon struct {
	time    int64
	changes uint64 // it applies while groupOrder.changes and holds stay the same
	holds   network.Buckets
}

func newCensusState() censusState {
	return censusState{heard: map[message.BrokerID]*heardBroker{}}
}

// groupNetwork returns the brokers that a census reaches. That of MQTT sessions needs no setting.
func (p *Peering) groupNetwork() *roaming.Network {
	if p.rt.Roaming {
		return p.clients
	}
	return p.devices
}

// AwaitsPeers implements consumer.GroupOwners.
func (h Hooks) AwaitsPeers(d *dest.Destination) bool {
	o := h.p.knownOrder(d)
	return o != nil && o.isAwaited
}

// awaitCensus is called when a message is refused because no census covers it.
func (o *groupOrder) awaitCensus() {
	o.isAwaited = true
	o.schedule(0)
}

// askAgain is called when a message is refused because of what the last census has found.
func (o *groupOrder) askAgain() {
	o.isRepeated = true
	o.schedule(o.pause)
}

// schedule starts a census in a later event, so that it covers all messages of this dispatch pass.
// The end of a running one offers the messages again.
func (o *groupOrder) schedule(pause time.Duration) {
	if o.isScheduled || o.running != nil {
		return
	}
	o.isScheduled = true
	at := o.endedAt + max(pause, o.leastPause)
	o.p.rt.After(max(0, at-o.p.rt.Mono()), func() {
		if !o.p.rt.Roaming || !o.p.clients.AwaitPeers(o.begin) {
			o.begin()
		}
	})
}

func (o *groupOrder) begin() {
	p, d := o.p, o.dest
	o.isScheduled = false
	if d.Gone {
		return
	}
	o.applyLinkChanges()
	c := &census{began: p.rt.Mono(), changes: o.changes, claims: p.claimsOf(d), expect: o.expected(),
		own: o.underWay(), reports: map[message.BrokerID]*groupReport{}}
	o.running = c
	text, _ := json.Marshal(groupQuestion{c.claims, c.expect}) // it cannot fail
	p.groupNetwork().Ask(d.Name.Name, text, c.add, o.end)
}

// expected returns the brokers whose silence means that they cannot be reached.
func (o *groupOrder) expected() (all []message.BrokerID) {
	for id, h := range o.heard {
		if len(h.Oldest) > 0 || !h.isEmpty() {
			all = append(all, id)
		}
	}
	for _, l := range o.p.state.Get(o.dest).leases {
		all = append(all, l.broker)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// add records a reply. A message counts if any reply of its broker has it.
func (c *census) add(from message.BrokerID, text []byte) {
	r := &groupReport{Oldest: backlogHeads{}}
	if json.Unmarshal(text, r) != nil || r.Oldest == nil {
		return
	}
	if other := c.reports[from]; other != nil {
		r.Oldest.join(other.Oldest)
		if other.Number > r.Number {
			r.groupClaims = other.groupClaims
		}
	}
	c.reports[from] = r
}

func (o *groupOrder) end() {
	p, d, c := o.p, o.dest, o.running
	o.running = nil
	if d.Gone {
		return
	}
	o.isAwaited = false
	o.applyLinkChanges()
	o.hearReports(c)
	if lost := p.lostLink; lost.peer != "" && lost.at >= c.began && c.reports[lost.peer] == nil {
		p.awaitRelink(d, lost.peer)
	}
	o.elsewhere = o.trackForwards(c)
	examined := d.Queue.Len()
	for _, h := range o.heard {
		examined = max(examined, h.Resident)
		if h.stalled < maxOrderWait {
			o.elsewhere.join(h.Oldest)
		}
	}
	if !c.isObsolete {
		o.cover(c)
	}
	o.endedAt = p.rt.Mono()
	o.leastPause = time.Duration(p.groupNetwork().Neighbours())*linkCost +
		min(time.Duration(examined)*entryCost, maxCostPause)
	if !o.isRepeated {
		o.pause = 0
	}
	o.pause = min(max(2*o.pause, minQueryPause), maxCensusPause)
	o.isRepeated = false
	o.wake()
}

// trackForwards records the forwards that a census has found, and returns those that later messages
// wait for. It leaves out the stalled ones, because a full peer can block a forward without end.
func (o *groupOrder) trackForwards(c *census) backlogHeads {
	var waited time.Duration
	if o.isRepeated && o.hasIdleConsumer() {
		waited = min(o.p.rt.Mono()-o.endedAt, maxCostPause)
	}
	before := o.forwards
	o.forwards = map[network.Bucket]oldestForward{}
	awaited := backlogHeads{}
	for b, order := range c.own {
		f := oldestForward{order: order}
		if last, has := before[b]; has && last.order == order {
			f.stalled = last.stalled + waited
		}
		o.forwards[b] = f
		if f.stalled < maxOrderWait {
			awaited[b] = order
		}
	}
	return awaited
}

// hearReports replaces what the other brokers have said before.
func (o *groupOrder) hearReports(c *census) {
	now := o.p.rt.Mono()
	for id, h := range o.heard {
		isAway := slices.Contains(c.expect, id)
		switch {
		case c.reports[id] != nil:
		case isAway && o.dest.LeasesGroups() && now-h.at < o.dest.GroupLease():
			// Its messages keep their turn for the lease, as its consumers keep their groups.
		case h.at >= c.began: // it has asked a question since
			h.Oldest = nil
		default:
			delete(o.heard, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.reports)) {
		r, h := c.reports[id], o.heardOf(id)
		front := o.frontOf(r.Oldest, c.claims)
		if front != h.front || r.PagedOut < h.PagedOut || len(h.Oldest) == 0 {
			h.stalled = 0
		} else if o.isRepeated && o.hasIdleConsumer() {
			h.stalled += min(now-h.at, maxCostPause)
		}
		if h.Number > r.Number {
			r.groupClaims = h.groupClaims
		}
		h.groupReport = *r
		h.at = now
		h.front = front
		if len(routesTo(o.dest, id)) > 0 {
			h.routelessSince = 0
		} else if h.routelessSince == 0 {
			h.routelessSince = now
		}
		if o.p.rt.Roaming {
			o.p.endLeasesOf(o.dest, id, c.began)
		}
	}
}

func (o *groupOrder) heardOf(id message.BrokerID) *heardBroker {
	if o.heard[id] == nil {
		o.heard[id] = &heardBroker{}
	}
	return o.heard[id]
}

// frontOf returns the oldest message of a backlog that the local consumers may need.
func (o *groupOrder) frontOf(oldest backlogHeads, own groupClaims) (front sendOrder) {
	isFirst := true
	for b, order := range oldest {
		isNeeded := own.Holds.Has(b) || own.Wants.Has(b) || !o.p.rt.Roaming
		if isNeeded && (isFirst || order.before(front)) {
			front = order
			isFirst = false
		}
	}
	return front
}

// hasIdleConsumer reports whether the other brokers get credit for more messages.
func (o *groupOrder) hasIdleConsumer() bool {
	return slices.ContainsFunc(o.dest.Consumers, func(c dest.Consumer) bool {
		return c.Capacity(o.dest).Starved
	})
}

// cover applies a census to the messages that had arrived when it began, and settles the buckets of
// which no other broker has a message from before the last change.
func (o *groupOrder) cover(c *census) {
	o.granted = c.claims.Wants
	o.grantedTo = c.began
	isCurrent := c.changes == o.changes
	z := &o.horizon
	if isCurrent && (z.time == 0 || z.changes != c.changes || z.holds != c.claims.Holds) {
		*z = horizon{time: o.p.rt.Wall(), changes: c.changes, holds: c.claims.Holds}
		for _, x := range o.buckets { // a producer's clock may be ahead
			z.time = max(z.time, x.newest.Time)
		}
	}
	for b := range allBuckets {
		if c.left.Has(b) {
			continue
		}
		if x := o.buckets[b]; x != nil {
			x.isCovered = true
			x.coveredTo = c.began
		}
		// The brokers send a bucket here only once they have heard that it is held here.
		comesHere := c.claims.Holds.Has(b) || !o.dest.LeasesGroups()
		oldest, has := o.elsewhere[b]
		if isCurrent && comesHere && (!has || oldest.Time > o.horizon.time) {
			o.settled.Add(b)
		}
	}
}

// isGranted reports whether a census since the arrival of an entry has asked for its bucket.
func (o *groupOrder) isGranted(b network.Bucket, e *queue.Entry) bool {
	return o.granted.Has(b) && e.Arrived <= o.grantedTo
}

// claimsOf returns this broker's claims in a queue.
func (p *Peering) claimsOf(d *dest.Destination) groupClaims {
	// The clock keeps the numbers rising across a restart.
	p.lastClaims = max(p.lastClaims+1, p.rt.Wall()*1000)
	claims := groupClaims{Number: p.lastClaims}
	if d == nil || !d.LeasesGroups() {
		return claims
	}
	for _, c := range d.Consumers {
		claims.Holds.Join(*groupsOf(c))
	}
	if o := p.knownOrder(d); o != nil {
		claims.Wants = o.wanted
	}
	return claims
}

// answerCensus is a roaming.QuestionHandler.
func (p *Peering) answerCensus(from message.BrokerID, name string, text []byte) []byte {
	var q groupQuestion
	if json.Unmarshal(text, &q) != nil {
		return nil
	}
	d := p.dests.Find(message.Destination{Kind: message.Queue, Name: name})
	if d != nil && (!d.IsPlainQueue() || (len(d.Bridges) == 0 && !p.routesMayReturn(d, p.rt.Mono()))) {
		d = nil // a queue that no bridge carries is not the asker's, whatever its name
	}
	r := groupReport{groupClaims: p.claimsOf(d)}
	if d != nil {
		r.Oldest = p.backlogFor(d, from, r.Holds)
		r.Resident = d.Queue.Resident()
		r.PagedOut = d.Queue.PagedOut()
		p.hearClaims(d, from, q.groupClaims)
	}
	if r.isEmpty() && len(r.Oldest) == 0 && !slices.Contains(q.Expect, p.rt.ID) {
		return nil
	}
	text, _ = json.Marshal(r) // it cannot fail
	return text
}

// hearClaims records the claims in another broker's question.
func (p *Peering) hearClaims(d *dest.Destination, from message.BrokerID, claims groupClaims) {
	o := p.knownOrder(d)
	if o == nil || !p.rt.Roaming {
		return
	}
	h := o.heardOf(from)
	if claims.Number < h.Number {
		return
	}
	isNews := claims.Holds != h.Holds || claims.Wants != h.Wants
	h.groupClaims = claims
	// The end of a census of its own would take an old statement for one that is withdrawn.
	if isNews || o.running != nil {
		h.at = p.rt.Mono()
		d.ConsumersChanged()
	}
}

// routesMayReturn reports whether a queue may lack a route only because of a recent change.
func (p *Peering) routesMayReturn(d *dest.Destination, at time.Duration) bool {
	if !d.LeasesGroups() {
		return false
	}
	changed := p.linkChangedAt
	if o := p.knownOrder(d); o != nil {
		changed = max(changed, o.routeEndedAt)
	}
	return at-changed < d.GroupLease()
}
