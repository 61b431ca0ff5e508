package groups

import (
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// never is later than every stamp.
const never stamp = math.MaxInt64

// report is the JSON of one broker's answer to a census.
type report struct {
	Broker       message.BrokerID `json:"broker"`
	Sightings    []sighting       `json:"sightings,omitempty"`
	HasConsumers bool             `json:"consumers,omitempty"`
	// HasLeftovers means that it has forwarded messages from before the last change; see isCalm.
	HasLeftovers bool `json:"leftovers,omitempty"`
	// IsBusy means that it cannot say yet.
	IsBusy bool `json:"busy,omitempty"`
}

// sighting is what one broker has of one group.
type sighting struct {
	Broker message.BrokerID `json:"-"`
	Group  key              `json:"group"`
	Holds  bool             `json:"holds,omitempty"` // one of its consumers has the group
	// Oldest has, for each band, the oldest message that this consumer will not get, or 0.
	Oldest []stamp `json:"oldest,omitempty"`
	// Next is the broker whose consumers will probably get those messages, or "".
	Next message.BrokerID `json:"next,omitempty"`
	// HasUnwanted means that messages are left out because no consumer selects them.
	HasUnwanted bool `json:"unwanted,omitempty"`

	heardAt time.Duration
}

func (s *sighting) oldest(band int) stamp {
	if band < len(s.Oldest) && s.Oldest[band] != 0 {
		return s.Oldest[band]
	}
	return never
}

// first returns the oldest stamp of all bands.
func (s *sighting) first() stamp {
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
	s.Oldest[p.Band()] = min(s.oldest(p.Band()), p.Stamp)
}

// sightingOn returns the sighting of a broker, and adds it if necessary.
func (g *group) sightingOn(broker message.BrokerID) *sighting {
	i := slices.IndexFunc(g.sightings, func(s sighting) bool { return s.Broker == broker })
	if i < 0 {
		i = len(g.sightings)
		g.sightings = append(g.sightings, sighting{Broker: broker})
	}
	return &g.sightings[i]
}

// holders returns the other brokers whose consumers have the group.
func (g *group) holders() (all []message.BrokerID) {
	for _, s := range g.sightings {
		if s.Holds {
			all = append(all, s.Broker)
		}
	}
	return all
}

// hear applies the news in another broker's question.
func (o *order) hear(q *question) {
	if q.IsOneGroup && !o.isOneGroup && o.hasOwners && len(o.dest.Queue.Cursors()) == 0 {
		o.restart(true)
	}
	if q.HasChanged {
		o.hearChange()
	}
	for _, k := range q.Groups {
		if g := o.groups[k]; g != nil && o.originOf(g.path) != q.Asker {
			g.steadyFrom = o.t.clock.next()
		}
	}
	for _, k := range q.Held { // its messages must not wait here for a busy consumer
		g := o.groups[k]
		if (g == nil || !slices.Contains(g.holders(), q.Asker)) && o.oldestQueued(k) != never {
			o.ask(k)
		}
	}
}

// report answers a question, which may be this broker's own.
func (o *order) report(v *visit) report {
	q := v.question
	r := report{Broker: o.self(), HasLeftovers: !o.hasOwners && (o.leftovers > 0 || v.hadLeftovers)}
	if o.scan != nil || (q.IsOneGroup != o.isOneGroup && q.HasChanged) {
		r.IsBusy = true
		return r
	}
	for _, k := range q.Groups {
		s := v.departed[k]
		s.Group = k
		if q.Asker == o.self() {
			o.sightForwards(&s, q.Asked)
		} else {
			o.sightAll(&s, q.Asked)
		}
		if network.IsBeyond(s.Next) && q.Asker != o.self() {
			s.Next = "" // the hub will choose
		}
		if s.Holds || s.HasUnwanted || len(s.Oldest) > 0 {
			r.Sightings = append(r.Sightings, s)
		}
	}
	return r
}

// sightForwards adds the messages that this broker's bridges have under way.
func (o *order) sightForwards(s *sighting, asked []message.BrokerID) {
	q := o.dest.Queue
	for band := range q.Bands() {
		left := q.HeldCount()
		for p := range o.after(startOf(s.Group, band)) {
			e := q.HeldEntry(p.Seq)
			if e != nil && o.isUnderWay(e, asked) {
				s.add(p)
				s.Next = o.nextOf(s.Group, e)
				break
			}
			if e != nil {
				left--
			}
			if left == 0 || p.Stamp > o.lastForward {
				break
			}
		}
	}
}

// isUnderWay reports whether a bridge has an entry, or will soon know whether it has arrived.
// asked are the brokers that the census has reached.
func (o *order) isUnderWay(e *queue.Entry, asked []message.BrokerID) bool {
	if !e.InDoubt() {
		return stateOf(e) == forwarded
	}
	return slices.ContainsFunc(e.InDoubtPeers, func(peer message.BrokerID) bool {
		return slices.Contains(asked, peer) || o.t.SeemsReachable(o.dest, peer)
	})
}

// sightAll adds the messages that a consumer on another broker may have to wait for.
func (o *order) sightAll(s *sighting, asked []message.BrokerID) {
	q, g := o.dest.Queue, o.groups[s.Group]
	consumer := o.consumerOf(g)
	s.Holds = o.hasOwners && consumer != nil
	if s.Holds && (consumer.Exclusive.On || consumer.Sub.(dest.Consumer).Info().Selector == "") {
		o.sightForwards(s, asked) // the others stay
		return
	}
	for band := range q.Bands() {
		for p := range o.after(startOf(s.Group, band)) {
			e := q.InMemory(p.Seq)
			if (e == nil && !q.IsPagedOut(p.Seq)) || !o.counts(s, p, e, asked) {
				continue
			}
			if p.Stamp < s.first() {
				s.Next = o.nextOf(s.Group, e)
			}
			s.add(p)
			break
		}
	}
}

// counts reports whether an entry belongs into a sighting. e is nil if it is paged out.
func (o *order) counts(s *sighting, p queue.Place, e *queue.Entry, asked []message.BrokerID) bool {
	switch stateOf(e) {
	case forwarded:
		return o.isUnderWay(e, asked)
	case delivered:
		return !o.hasOwners // else its consumer holds the group, or the group is closed
	case queued:
	}
	if e != nil && e.Message.Expired(o.t.Runtime.Wall()) {
		return false
	}
	if s.Holds && o.mayTake(o.consumerOf(o.groups[p.Group]), e) {
		return false
	}
	isWanted := o.isWantedByAny(p, e)
	s.HasUnwanted = s.HasUnwanted || !isWanted
	return isWanted
}

// isWantedByAny reports whether a queued entry is likely to move on.
func (o *order) isWantedByAny(p queue.Place, e *queue.Entry) bool {
	q := o.dest.Queue
	switch {
	case q.Suspended():
		return false
	case len(q.Cursors()) == 0: // a route may be on its way
		return o.t.Runtime.Mono()-max(o.t.linkChangedAt, o.routeEndedAt) < relinkTime
	case slices.ContainsFunc(q.Cursors(), o.isClosing):
		return true
	case e != nil:
		return o.anyInsiderMayTake(e)
	}
	return slices.ContainsFunc(q.Cursors(), func(c *queue.Cursor) bool {
		return !o.isOutsider(c) && c.MayTakeLater(p)
	})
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
	if o.hasOwners && o.groupOf(k).proposed != next {
		o.groupOf(k).proposed = next
		o.offerAgain(k)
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

// oldestQueued returns the oldest stamp among a group's pending entries.
func (o *order) oldestQueued(k key) stamp {
	q, oldest := o.dest.Queue, never
	for band := range q.Bands() {
		for p := range o.after(startOf(k, band)) {
			if e, isPending := q.PendingEntry(p.Seq); isPending && o.isWantedByAny(p, e) {
				oldest = min(oldest, p.Stamp)
				break
			}
		}
	}
	return oldest
}
