package groups

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// never is later than every order time.
const never orderTime = math.MaxInt64

// report is the JSON of one broker's answer to a census.
type report struct {
	Broker       message.BrokerID `json:"broker"`
	Sightings    []sighting       `json:"sightings,omitempty"`
	HasConsumers bool             `json:"consumers,omitempty"`
	// HasOwners means that the queue has owners there. If not, an asker with default settings keeps
	// sending a group to that broker once it has begun to.
	HasOwners bool `json:"owners,omitempty"`
	// Selectors are the hashed selectors of the broker's consumers, if it owns a queried group.
	Selectors []selectorHash `json:"selectors,omitempty"`
	// HasLeftovers means that the broker still has messages that were forwarded before the last change
	// of consumers. Only a queue without owners reports it.
	HasLeftovers bool `json:"leftovers,omitempty"`
	// IsBusy means that the broker cannot report yet, so the census must be repeated.
	IsBusy bool `json:"busy,omitempty"`
	// IsFull means that forwards wait for space in the broker's queue.
	IsFull bool `json:"full,omitempty"`
	// IsAtLimit means that the broker's queue has reached a storeLimit.
	IsAtLimit bool `json:"limit,omitempty"`
	// IsStopping means that the broker has announced that it is shutting down.
	IsStopping bool `json:"stopping,omitempty"`
	// HasNoPart means that the broker need not be asked again until it begins a census itself.
	HasNoPart bool `json:"idle,omitempty"`

	// Refused are the send grants that the asker claims and does not get. It gets the others.
	Refused []key `json:"refused,omitempty"`
	// Unannounced has an order time for each of the broker's send grants. Before that time, the broker
	// may have confirmed messages without a census.
	Unannounced []groupTime `json:"unannounced,omitempty"`
}

// sighting is what a census has found of one group on one broker.
type sighting struct {
	Broker message.BrokerID `json:"-"`
	Group  key              `json:"group"`
	Holds  bool             `json:"holds,omitempty"` // a consumer on Broker has the group
	// Oldest has, for each band, the oldest message that the broker's own consumer will not get, or 0.
	Oldest []orderTime `json:"oldest,omitempty"`
	// Next is the broker whose consumers will probably get the messages in Oldest, or "".
	Next message.BrokerID `json:"next,omitempty"`
	// Via is the neighbour that will relay the messages in Oldest to Next, or "".
	Via message.BrokerID `json:"via,omitempty"`
	// HasUnwanted means that Oldest ignores some messages, because no consumer selects them.
	HasUnwanted bool `json:"unwanted,omitempty"`
	// IsUnselected means that the oldest message cannot go to any consumer of the asker.
	IsUnselected bool `json:"unselected,omitempty"`
	// IsPaused means that the messages are in a paused queue, or wait for a stopped broker.
	IsPaused bool `json:"paused,omitempty"`
	// Stopped, with IsPaused, is the stopped broker for which the messages wait, or "".
	Stopped message.BrokerID `json:"stopped,omitempty"`
	// IsCrossing means that the oldest message is being sent over a responsive link, or waits only for
	// capacity on that link.
	IsCrossing bool `json:"crossing,omitempty"`
	// IsUnread means that Oldest has the order time of a block, which may have no message of the
	// group.
	IsUnread bool `json:"unread,omitempty"`

	heardAt         time.Duration
	isRouteOutdated bool // the local route to Broker lacks a selector that Broker has named
}

func (s *sighting) oldest(band int) orderTime {
	if band < len(s.Oldest) && s.Oldest[band] != 0 {
		return s.Oldest[band]
	}
	return never
}

func (s *sighting) first() orderTime {
	first := never
	for band := range s.Oldest {
		first = min(first, s.oldest(band))
	}
	return first
}

func (s *sighting) add(p queue.Place) {
	for len(s.Oldest) <= p.Band() {
		s.Oldest = append(s.Oldest, 0)
	}
	s.Oldest[p.Band()] = min(s.oldest(p.Band()), p.OrderTime)
}

func (g *group) sightingOn(broker message.BrokerID) *sighting {
	i := slices.IndexFunc(g.sightings, func(s sighting) bool { return s.Broker == broker })
	if i < 0 {
		i = len(g.sightings)
		g.sightings = append(g.sightings, sighting{Broker: broker})
	}
	return &g.sightings[i]
}

// oldestPaused returns the order time of the group's oldest paused message, or never.
func (g *group) oldestPaused() (w wait, oldest orderTime) {
	oldest = never
	for i := range g.sightings {
		if s := &g.sightings[i]; s.IsPaused && s.first() < oldest {
			w = wait{forPause, s.Broker}
			if s.Stopped != "" {
				w = wait{forStop, s.Stopped}
			}
			oldest = s.first()
		}
	}
	return w, oldest
}

// isCrossing reports whether the oldest message on other brokers is only held up by a slow link.
func (g *group) isCrossing() (isCrossing bool) {
	oldest := never
	for i := range g.sightings {
		if s := &g.sightings[i]; s.first() < oldest {
			oldest = s.first()
			isCrossing = s.IsCrossing
		}
	}
	return isCrossing
}

func (g *group) holders() (all []message.BrokerID) {
	for _, s := range g.sightings {
		if s.Holds {
			all = append(all, s.Broker)
		}
	}
	return all
}

// hearOneGroup is called when another broker says that the queue is one group. If the queue has
// subscribers here, they decide that instead.
func (o *order) hearOneGroup() {
	mayBeOneGroup := o.hasOwners && !o.isDefault
	if !o.isOneGroup && mayBeOneGroup && len(o.dest.Queue.Cursors()) == 0 {
		o.restart(true)
	}
}

// hear updates the queue's state from another broker's query.
func (o *order) hear(q *question) {
	if q.IsOneGroup {
		o.hearOneGroup()
	}
	// Sparing censuses may leave out a broker without consumers, which therefore is never missed.
	if o.hasOwners && (!o.isDefault || len(q.Selectors) > 0) {
		o.hearOfParty(q.Asker)
	}
	o.hearOpens(q)
	if q.HasChanged {
		o.hearChange()
	}
	for _, k := range q.Groups {
		if g := o.groups[k]; g != nil && o.originOf(g.path) != q.Asker {
			g.steadyFrom = o.t.clock.next()
		}
	}
	for _, k := range q.Held { // these groups' messages go to the asker, and must not wait here
		g := o.groups[k]
		if (g == nil || !slices.Contains(g.holders(), q.Asker)) && o.hasQueued(k) {
			o.ask(k)
		}
	}
	if len(o.unread) > 0 {
		o.hearStalls(q)
	}
}

// hearStalls reads the blocks that keep the asker's subscribers idle.
func (o *order) hearStalls(q *question) {
	request := func(k key, before orderTime) {
		for band := range o.dest.Queue.Bands() {
			if len(o.requests) < maxAsked && o.reportedBlock(k, band) != nil {
				o.requests = append(o.requests,
					queue.Place{Group: k, OrderTime: before, Seq: message.BandStart(band)})
			}
		}
	}
	for _, s := range q.Stalls {
		request(s.Group, s.Time)
	}
	if len(o.requests) > 0 {
		o.readAhead()
	}
}

// asker is the broker for which a report is made.
type asker struct {
	broker message.BrokerID
	// mayWantAll means that this broker cannot tell yet which messages the asker's consumers select.
	mayWantAll bool
}

// report returns this broker's report for a census, which may be its own.
func (o *order) report(v *visit) report {
	q := v.question
	r := report{Broker: o.self(), HasLeftovers: !o.hasOwners && (o.hasLeftovers() || v.hadLeftovers)}
	r.IsFull = o.t.Runtime.Mono() < o.fullUntil
	r.IsAtLimit = o.dest.FullQuota() != nil
	r.IsStopping = o.hasAnnouncedStop
	if o.scan != nil || (q.IsOneGroup != o.isOneGroup && q.HasChanged) {
		r.IsBusy = true
		return r
	}
	if q.Asker != o.self() {
		r.Unannounced = o.unannounced(q.Groups)
	}
	by := asker{broker: q.Asker}
	by.mayWantAll = q.Asker != o.self() && o.isRouteOutdated(q.Asker, q.Selectors)
	for _, k := range q.Groups {
		s := v.departed[k]
		s.Group = k
		o.sightForwards(&s, by, q.Asked)
		if q.Asker != o.self() {
			o.sightOthers(&s, by)
		}
		if s.Holds && r.Selectors == nil {
			r.Selectors = o.ownSelectors()
		}
		if cursors := o.routeTo(s.Next).cursors; len(cursors) > 0 {
			if peer := subscriptionOf(cursors[0]).Peer; peer != s.Next {
				s.Via = peer
			}
		}
		if network.IsBeyond(s.Next) && q.Asker != o.self() {
			s.Next = "" // Next only stood for the brokers beyond a hub, which will choose among them
		}
		if s.Holds || s.HasUnwanted || len(s.Oldest) > 0 {
			r.Sightings = append(r.Sightings, s)
		}
	}
	return r
}

// sightForwards adds to a sighting the messages that this broker's bridges are forwarding.
func (o *order) sightForwards(s *sighting, by asker, asked []message.BrokerID) {
	q := o.dest.Queue
	for band := range q.Bands() {
		for p := range after(o.forwards, startOf(s.Group, band)) {
			if e := q.HeldEntry(p.Seq); e != nil && o.isUnderWay(e, asked) {
				o.sight(s, by, p, e)
				break
			}
		}
	}
}

func (o *order) sight(s *sighting, by asker, p queue.Place, e *queue.Entry) {
	if p.OrderTime < s.first() {
		s.Next = o.nextOf(p.Group, e)
		s.IsCrossing = o.isCrossing(e, s.Next)
		s.IsUnselected = !by.mayWantAll && s.Next != by.broker && !o.mayGoTo(by.broker, e)
	}
	s.add(p)
}

// isCrossing reports whether an entry is being sent over a responsive link, or waits only for
// capacity on a link toward next. e is nil if the entry is paged out.
func (o *order) isCrossing(e *queue.Entry, next message.BrokerID) bool {
	return slices.ContainsFunc(o.dest.Queue.Cursors(), func(c *queue.Cursor) bool {
		if !c.Network || o.isOutsider(c) {
			return false
		}
		waitsForLink := stateOf(e) == queued && isLinkFull(c, o.t.Runtime.Mono()) &&
			(next == "" || o.leadsTo(c, next))
		if !waitsForLink && (e == nil || !c.Holds(e)) {
			return false
		}
		return slices.ContainsFunc(o.t.neighbours, func(n *neighbour) bool {
			return n.Peer == subscriptionOf(c).Peer && !n.isOverdue
		})
	})
}

// isLinkFull reports whether a bridge waits for its link, or for the peer's confirmations.
func isLinkFull(c *queue.Cursor, now time.Duration) bool {
	v := c.Sub.Gate(now)
	if v.Outcome == message.Deliver && c.Gate != nil {
		v = c.Gate()
	}
	return v.Reason == message.RemoteWindowFull || v.Reason == message.LinkFull
}

// isUnderWay reports whether a bridge is forwarding an entry, or will soon know whether an entry in
// doubt has arrived. asked are the brokers that the census has reached.
func (o *order) isUnderWay(e *queue.Entry, asked []message.BrokerID) bool {
	if !e.InDoubt() {
		return stateOf(e) == forwarded
	}
	return slices.ContainsFunc(e.InDoubtPeers, func(peer message.BrokerID) bool {
		return slices.Contains(asked, peer) || o.t.SeemsReachable(o.dest, peer)
	})
}

// sightOthers adds to a sighting whether a local consumer has the group, and the messages other
// than forwards that a consumer elsewhere may have to wait for.
func (o *order) sightOthers(s *sighting, by asker) {
	holder, takesAll := o.holderOf(s.Group)
	s.Holds = holder != nil
	if takesAll {
		return
	}
	q := o.dest.Queue
	for band := range q.Bands() {
		// With owners, delivered messages do not count: their consumer has the group, or it is closed.
		x := search{start: startOf(s.Group, band), except: holder, withDelivered: !o.hasOwners,
			withUnselected: by.mayWantAll}
		p, found, passedAny := o.firstWanted(x)
		s.HasUnwanted = s.HasUnwanted || passedAny
		if found {
			o.sight(s, by, p, q.InMemory(p.Seq))
			s.Stopped = cmp.Or(s.Stopped, o.stoppedBefore(s.Group, p.OrderTime))
			s.IsPaused = q.Suspended() || s.Stopped != ""
		}
		b := o.reportedBlock(s.Group, band)
		if b == nil {
			continue
		}
		if b.Oldest < s.first() {
			s.Next = o.ownerOf(o.groups[s.Group], nil)
			s.IsUnselected = false
		}
		s.add(queue.Place{OrderTime: b.Oldest, Seq: b.From})
		s.IsUnread = true
		s.IsPaused = false // the asker waits until this broker knows which message is paused
	}
	if s.Stopped != "" { // repeat the census, as the asker relies on this broker to see Stopped return
		o.groupOf(s.Group)
		o.recheck(s.Group)
	}
}

// holderOf returns the local consumer that has a group for the whole network, or nil.
func (o *order) holderOf(k key) (holder *queue.Cursor, takesAll bool) {
	holder = o.consumerOf(o.groups[k])
	if holder == nil || !o.hasOwners {
		return nil, false
	}
	return holder, holder.Exclusive.On || holder.Sub.(dest.Consumer).Info().Selector == ""
}

// reportedBlock returns the unread block whose oldest order time a report gives for a group, or nil
// if the index has an older message, or no block matters.
func (o *order) reportedBlock(k key, band int) *block {
	b := o.oldestBlock(k, band)
	if b == nil || o.wantsNone() {
		return nil
	}
	holder, takesAll := o.holderOf(k)
	if takesAll {
		return nil
	}
	p, found, _ := o.firstWanted(search{start: startOf(k, band), except: holder})
	if found && p.OrderTime <= b.Oldest {
		return nil
	}
	return b
}

// nextOf returns the broker whose consumers will probably get an entry, or "".
func (o *order) nextOf(k key, e *queue.Entry) message.BrokerID {
	g := o.groups[k]
	if stateOf(e) == delivered {
		return o.self()
	}
	if stateOf(e) == forwarded {
		if s := carrierOf(e); s != nil {
			return s.ConsumersBroker()
		}
		return ""
	}
	if owner := o.ownerOf(g, e); owner != "" {
		return owner
	}
	next := o.propose(k, e)
	if o.hasOwners && next != o.self() {
		o.groupOf(k).proposed = next
	}
	return next
}

// carrierOf returns the subscription that has taken or claimed an entry, or nil.
func carrierOf(e *queue.Entry) *network.Subscription {
	switch owner := e.Owner.(type) {
	case Route:
		return owner.Subscription()
	case *queue.Cursor:
		return subscriptionOf(owner)
	}
	return nil
}
