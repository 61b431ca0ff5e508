package groups

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

const (
	// maxCensuses limits a queue's concurrent censuses. With several, a sender seldom waits for a
	// running census to end before its own begins.
	maxCensuses = 4
	// maxAsked limits the groups of one census.
	maxAsked = 2 * queue.Lookahead
	// The pause before a census is repeated doubles within these limits while no message moves.
	minPause = 2 * time.Millisecond
	maxPause = 250 * time.Millisecond
	// busyPause limits the pause after an incomplete census or a busy report, because senders wait.
	busyPause = 20 * time.Millisecond
	// recheckPause is how often a queue repeats the census for groups that wait for another broker.
	recheckPause = time.Second
)

// censuses is the part of an order that asks the other brokers.
type censuses struct {
	running  []*census
	endedAt  time.Duration
	expected []message.BrokerID // brokers that should answer the next census, or get a lease
	// voidBefore marks the results of all censuses that began before it as outdated.
	voidBefore orderTime

	// These fields collect what the next census will ask.
	wanted      []key
	isWanted    map[key]bool
	hasNews     bool // the next query announces a change of consumers or routes
	forDeferred bool // the next census also covers the groups of the deferred entries
	isScheduled bool

	senders

	isPausing bool
	pause     time.Duration
	rechecked map[key]bool
}

// census is a census that this broker has begun.
type census struct {
	askedAt       orderTime
	began         time.Duration
	groups        []key // sorted
	question      *question
	hasNews       bool
	isForDeferred bool
	hasAnswered   map[message.BrokerID]bool
	hasConsumers  map[message.BrokerID]bool
	// hidesOwners has the brokers with consumers that do not report which groups those have.
	hidesOwners []message.BrokerID
}

// covers reports whether the census asks about a group, and began after the time s.
func (c *census) covers(k key, s orderTime) bool {
	_, isAsked := slices.BinarySearch(c.groups, k)
	return isAsked && c.askedAt > s
}

func newCensuses() censuses {
	return censuses{isWanted: map[key]bool{}, rechecked: map[key]bool{},
		isSent: map[key]bool{}}
}

func (o *order) ask(k key) {
	o.groupOf(k)
	o.want(k)
	o.schedule()
}

func (o *order) want(k key) {
	if !o.isWanted[k] {
		o.isWanted[k] = true
		o.wanted = append(o.wanted, k)
	}
}

// askForDeferred starts a census for a subscriber's first deferred entry p, if none covers p yet.
func (o *order) askForDeferred(p queue.Place) {
	o.groupOf(p.Group)
	isCovered := slices.ContainsFunc(o.running, func(c *census) bool {
		return c.covers(p.Group, p.OrderTime)
	})
	if !isCovered { // else the entry is offered again when the running census ends
		o.forDeferred = true
		o.schedule()
	}
}

// askAgain repeats the census for the deferred entries after a pause.
func (o *order) askAgain() {
	isRunning := slices.ContainsFunc(o.running, func(c *census) bool { return c.isForDeferred })
	if isRunning || o.isPausing || o.isCalm {
		return
	}
	o.isPausing = true
	o.t.Runtime.After(o.nextPause(), func() {
		o.isPausing = false
		o.forDeferred = true
		o.schedule()
	})
}

func (o *order) nextPause() time.Duration {
	o.pause = min(max(2*o.pause, minPause), maxPause)
	return o.pause
}

// recheck repeats the census for a group while its messages wait for another broker, whose consumer
// may lose the group.
func (o *order) recheck(k key) {
	if len(o.rechecked) == 0 {
		o.t.Runtime.After(recheckPause, o.recheckAll)
	}
	o.rechecked[k] = true
}

func (o *order) recheckAll() {
	all := slices.Sorted(maps.Keys(o.rechecked))
	o.rechecked = map[key]bool{}
	for _, k := range all {
		g := o.groups[k]
		if o.dest.Gone || g == nil || !o.hasQueued(k) {
			continue
		}
		awaitsAbsent := o.waitForAbsent(g, queue.Place{Group: k, OrderTime: never}, true).cause != noWait
		if owner := o.ownerOf(g, nil); (owner != "" && owner != o.self()) || awaitsAbsent {
			o.ask(k)
			o.recheck(k)
		}
	}
}

// schedule begins a census in a later event, so that it covers all messages of the present event.
func (o *order) schedule() {
	if o.isScheduled || len(o.running) >= maxCensuses || (len(o.wanted) == 0 && !o.forDeferred) {
		return
	}
	o.isScheduled = true
	o.t.Runtime.Soon(o.begin)
}

// eachNextDeferred calls f for each subscriber's next grouped entries, up to limit deferred ones.
func (o *order) eachNextDeferred(limit int, f func(queue.Place)) {
	for _, c := range o.dest.Queue.Cursors() {
		left := limit
		for p := range c.Deferred() {
			if p.Group != noGroup {
				f(p)
			}
			left--
			if left == 0 {
				break
			}
		}
	}
}

func (o *order) begin() {
	o.isScheduled = false
	c := &census{began: o.t.Runtime.Mono(), isForDeferred: o.forDeferred}
	if o.forDeferred {
		o.forDeferred = false
		o.eachNextDeferred(queue.Lookahead, func(p queue.Place) {
			o.groupOf(p.Group)
			o.want(p.Group)
		})
	}
	n := min(len(o.wanted), maxAsked)
	if n == 0 {
		return
	}
	c.askedAt = o.t.clock.next()
	c.groups = slices.Sorted(slices.Values(o.wanted[:n]))
	c.hasNews = o.hasNews
	q := &question{Groups: c.groups, IsOneGroup: o.isOneGroup, HasChanged: o.hasNews,
		IsNarrow: o.hasOwners && o.hasMetAll(), Stalls: o.stalls(), Selectors: o.ownSelectors()}
	c.question = q
	for _, k := range c.groups {
		delete(o.isWanted, k)
		if o.isSent[k] {
			delete(o.isSent, k)
			q.Sends = append(q.Sends, k)
		}
		if o.hasOwners && !o.isOneGroup && o.consumerOf(o.groups[k]) != nil {
			q.Held = append(q.Held, k)
		}
	}
	if o.isDefault {
		o.makeSparing(q)
	}
	if len(q.Sends) > 0 {
		o.addClaims(q, c.askedAt)
	}
	o.wanted = o.wanted[n:]
	o.hasNews = false
	o.running = append(o.running, c)
	o.t.beginFlood(o.dest.Name.Name, q, func(a *answer) { o.end(c, a) })
	o.schedule()
}

func (o *order) end(c *census, a *answer) {
	c.hasAnswered = make(map[message.BrokerID]bool, len(a.Reports))
	for _, r := range a.Reports {
		c.hasAnswered[r.Broker] = true
	}
	for _, spoke := range c.question.spared {
		c.hasAnswered[spoke] = true
	}
	isIncomplete := a.IsIncomplete || (o.hasOwners && o.notePartiesOf(c, a))
	if isIncomplete {
		for _, s := range o.waiting {
			o.wantFor(s)
		}
	} else {
		o.settleGrants(c, a.Reports)
		defer o.releaseSenders(c)
	}
	goOn := func() {
		lists.Remove(&o.running, c)
		o.schedule()
		if !o.dest.Gone {
			o.dest.Queue.RetryDeferred()
		}
	}
	switch {
	case o.dest.Gone:
	case isIncomplete, slices.ContainsFunc(a.Reports, func(r report) bool { return r.IsBusy }):
		// Ask again after a pause. The next census avoids a link that has failed.
		o.hasNews = o.hasNews || (c.hasNews && isIncomplete)
		if isIncomplete && o.hasOwners && !o.hasMetAll() {
			o.want(c.groups[0]) // some brokers may not know yet that this broker has a part
		}
		o.t.Runtime.After(min(o.nextPause(), busyPause), goOn)
		return
	default:
		o.apply(c, a.Reports)
	}
	goOn()
}

func (o *order) apply(c *census, reports []report) {
	now := o.t.Runtime.Mono()
	slices.SortFunc(reports, func(a, b report) int { return cmp.Compare(a.Broker, b.Broker) })
	found := map[key][]sighting{}
	c.hasConsumers = make(map[message.BrokerID]bool, len(reports))
	hasLeftovers := false
	// If a queue is full, a forward that seems to be on a slow link may really wait for space there.
	isAnyFull := slices.ContainsFunc(reports, func(r report) bool { return r.IsFull })
	o.isSpaceShort = isAnyFull ||
		slices.ContainsFunc(reports, func(r report) bool { return r.IsAtLimit })
	for _, r := range reports {
		o.hearUnannounced(c, &r)
		hasLeftovers = hasLeftovers || r.HasLeftovers
		c.hasConsumers[r.Broker] = r.HasConsumers
		if o.isDefault && r.HasConsumers && !r.HasOwners {
			c.hidesOwners = append(c.hidesOwners, r.Broker)
		}
	}
	for _, r := range reports {
		isRouteOutdated := o.isRouteOutdated(r.Broker, r.Selectors)
		for _, s := range r.Sightings {
			s.isRouteOutdated = isRouteOutdated
			s.Broker = r.Broker
			s.heardAt = now
			s.IsCrossing = s.IsCrossing && !isAnyFull
			s.Oldest = s.Oldest[:min(len(s.Oldest), message.Bands)]
			if c.hasAnswered[s.Next] && !c.hasConsumers[s.Next] { // Next will pass the messages on
				s.Next = ""
			}
			found[s.Group] = append(found[s.Group], s)
			if s.Holds {
				o.expectRouteTo(s.Broker, c)
			}
			o.expectRouteTo(s.Next, c)
		}
	}
	for _, k := range c.groups {
		if g := o.groups[k]; g != nil && g.askedAt < c.askedAt {
			o.update(k, g, c, found[k])
		}
	}
	o.hasMetPeers = o.hasMetPeers || !slices.ContainsFunc(reports, func(r report) bool {
		return r.HasLeftovers && r.Broker != o.self() && !o.exits[r.Broker] && !o.entrances[r.Broker]
	})
	o.endAnsweredLeases(c)
	o.noteReturns(c, reports)
	o.leaseForMissing(c, reports)
	o.countWaits(c.askedAt, now-o.endedAt)
	o.endedAt = now
	if !o.hasOwners && !hasLeftovers && c.askedAt > o.changedAt {
		o.isCalm = true
		o.groups = map[key]*group{}
	}
}

func (o *order) update(k key, g *group, c *census, found []sighting) {
	for _, s := range g.sightings {
		// The messages of a broker that is away keep their turn, as its consumers keep their groups.
		lasts := o.dest.GroupLease()
		if s.first() <= g.lastTaken { // its reported message has arrived, and may have been its last
			lasts = min(lasts, relinkTime)
		}
		if !c.hasAnswered[s.Broker] && o.t.Runtime.Mono()-s.heardAt < lasts {
			found = append(found, s)
		}
	}
	isStalled := func(a, b sighting) bool { return slices.Equal(a.Oldest, b.Oldest) && !b.IsPaused }
	if g.movedAt == 0 || !slices.EqualFunc(g.sightings, found, isStalled) {
		g.movedAt = c.askedAt
		if slices.ContainsFunc(found, func(s sighting) bool { return s.IsUnread }) {
			o.pause = 0 // the reporting broker reads its next block only when a census asks
		}
	}
	holders, next := g.holders(), g.next
	_, pausedBefore := g.oldestPaused()
	g.sightings = found
	g.askedAt = c.askedAt
	g.began = c.began
	g.next = o.nextByCensus(k, g, c)
	_, paused := g.oldestPaused()
	if g.next != next || paused > pausedBefore || !slices.Equal(g.holders(), holders) {
		o.offerAgain(k)
	}
}

// nextByCensus returns the broker to which a group's oldest message is going, or "" if it waits
// here.
func (o *order) nextByCensus(k key, g *group, c *census) (next message.BrokerID) {
	if o.hasOwners && o.consumerOf(g) != nil {
		return ""
	}
	if slices.Contains(c.hidesOwners, g.next) {
		return g.next
	}
	oldest := never
	if len(g.sightings) > 0 {
		oldest = o.oldestQueued(k)
	}
	for _, s := range g.sightings {
		if s.first() < oldest {
			oldest = s.first()
			next = s.Next
		}
	}
	return cmp.Or(next, o.advertisedOwner(k, g, c))
}
