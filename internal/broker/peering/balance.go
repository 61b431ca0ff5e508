package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file is the sending side of load balancing between brokers; capacity.go answers its queries.
//
// A peer confirms a message as soon as it has stored it, so a bridge's window says nothing about
// how busy the remote consumers are. While they compete with other consumers for a queue, the
// bridge therefore needs credit for each message. The initial credit is the prefetch that the
// remote consumers advertise. After that, it is the free capacity in their broker's last report,
// plus the messages that they will finish before the next report takes effect.
//
// Credit only decides on which broker a message waits. A report replaces the credit instead of
// adding to it, so errors do not accumulate. The sender repeats its query until the credit is
// positive, so it cannot miss that capacity has become free.

const (
	// The pause between a report and the next query doubles, within these limits, while no message is
	// forwarded.
	minQueryPause = 10 * time.Millisecond
	maxQueryPause = time.Second
	// queryTimeout is the time after which a query counts as lost. The credit is then reset to the
	// prefetch.
	queryTimeout = 10 * time.Second
	// creditSlack is added to the time for which credit must last, to allow for pauses and busy CPUs.
	creditSlack = 40 * time.Millisecond
	// maxCreditTime limits the time for which credit must last, on a congested link.
	maxCreditTime = 5 * time.Second
)

// creditPool is the credit for the consumers of one queue on one remote broker. All bridge
// subscriptions that lead to that broker draw on it. It implements queue.Pacer.
type creditPool struct {
	p      *Peering
	dest   *dest.Destination
	broker message.BrokerID
	subs   []poolMember
	via    *network.Subscription // the one with the shortest path
	since  time.Duration         // when the first subscription joined

	contested bool        // see destState.findRivals
	way       network.Way // from the last offer
	prefetch  int         // the sum that the subscriptions advertise
	credit    int
	granted   int // the credit after the last report

	querying bool // a query is scheduled or unanswered
	taken    int  // messages sent or reserved that the last query does not account for
	pause    time.Duration
	trip     time.Duration // the last round-trip time

	sharing *sharing // nil unless forwarded messages wait for an offer
}

// poolMember is a subscription's cursor in the queue of a pool.
type poolMember struct {
	*subscription
	cursor *queue.Cursor
}

// updatePool adds a cursor to the pool of its consumers' broker, or removes it, depending on
// whether the subscription advertises a prefetch and can be balanced.
func (n *subscription) updatePool(c cursor) {
	_, can := n.sub.Sink.(network.Balancer)
	if !can || n.sub.Prefetch == 0 || !c.dest.IsPlainQueue() {
		n.leavePool(c)
		return
	}
	s, _ := c.Pacer().(*creditPool)
	if s == nil {
		s = n.p.poolOf(c.dest, n.sub.Info.BrokerPath[0])
		s.subs = append(s.subs, poolMember{n, c.Cursor})
	}
	s.updatePrefetch()
	c.SetPacer(s)
}

func (p *Peering) poolOf(d *dest.Destination, broker message.BrokerID) *creditPool {
	st := p.state.Get(d)
	if st.pools[broker] == nil {
		if st.pools == nil {
			st.pools = map[message.BrokerID]*creditPool{}
		}
		st.pools[broker] = &creditPool{p: p, dest: d, broker: broker, since: p.rt.Mono(), credit: 1}
	}
	return st.pools[broker]
}

func (n *subscription) leavePool(c cursor) {
	s, _ := c.Pacer().(*creditPool)
	if s == nil {
		return
	}
	s.subs = slices.DeleteFunc(s.subs, func(x poolMember) bool { return x.subscription == n })
	s.updatePrefetch()
	if len(s.subs) == 0 {
		delete(n.p.state.Get(s.dest).pools, s.broker)
	}
	c.SetPacer(nil)
}

// updatePrefetch adjusts the credit and the path for consumers that have come or gone.
func (s *creditPool) updatePrefetch() {
	sum := 0
	for i, x := range s.subs {
		sum += x.sub.Prefetch
		if i == 0 || len(x.sub.Info.BrokerPath) < len(s.via.Info.BrokerPath) {
			s.via = x.sub
		}
	}
	s.credit, s.prefetch = s.credit+sum-s.prefetch, sum
}

// Admit implements queue.Pacer.
func (s *creditPool) Admit() message.Decision {
	switch {
	case s.sharing != nil && s.sharing.spent:
		return message.RefusedUntilReady(message.RemoteBusy)
	case !s.isContested(), s.hasOffer():
		return message.Decision{}
	}
	s.queryIfLow()
	if s.credit > 0 {
		return message.Decision{}
	}
	return message.RefusedUntilReady(message.RemoteBusy)
}

// Charge implements queue.Pacer. A message that already has a target broker uses no credit, because
// the broker that chose the target has already used its own credit for it.
func (s *creditPool) Charge(e *queue.Entry) (more bool) {
	if to := network.Targets(e.Message); len(to) == 0 || to[0] == s.p.beyond {
		s.charge(e)
	}
	return s.Admit().Outcome == message.Deliver
}

// charge counts an entry against the offer if that has room for it, and otherwise against the
// credit.
func (s *creditPool) charge(e *queue.Entry) {
	if h := s.sharing; h != nil {
		h.sent++
	}
	if s.hasOffer() {
		s.useOffer(e)
	} else {
		s.credit, s.taken = max(s.credit-1, -network.MaxRoom), min(s.taken+1, network.MaxRoom)
	}
}

func (s *creditPool) isContested() bool {
	s.p.state.Get(s.dest).update(s.p, s.dest)
	return s.contested
}

// update applies the changes of the queue's subscribers since the last call.
func (st *destState) update(p *Peering, d *dest.Destination) {
	if st.rivalsAt != d.Queue.Changes() {
		st.rivalsAt, st.changedAt = d.Queue.Changes(), p.rt.Mono()
		st.findRivals(d)
	}
}

// findRivals decides which pools of a queue are contested, which means that a local consumer or
// another broker's consumers compete for their messages. Consumers with different selectors are
// assumed not to compete. No pool is contested if the queue has an exclusive consumer, or a bridge
// that cannot be balanced, because that bridge would get every message that the others refuse.
func (st *destState) findRivals(d *dest.Destination) {
	st.exclusive = false
	var all brokers
	bySelectors, balanced := map[network.Selectors]brokers{}, true
	for _, c := range d.Queue.Cursors() {
		at, selectors := message.BrokerID(""), network.Selectors("")
		switch x := c.Sub.(type) {
		case dest.Consumer:
			if text := x.Info().Selector; text != "" {
				selectors = network.JoinSelectors([]string{text})
			}
		case *subscription:
			at, selectors = x.sub.Info.BrokerPath[0], x.sub.Selectors
		}
		st.exclusive = st.exclusive || c.Exclusive.On
		balanced = balanced && !c.Exclusive.On && (!c.Network || c.Pacer() != nil)
		all, bySelectors[selectors] = all.with(at), bySelectors[selectors].with(at)
	}
	for _, s := range st.pools {
		balanced = balanced && !s.hasDetours()
		if s.way != network.WayBack { // the path or the rights may have changed
			s.way = network.WayUnknown
		}
	}
	for _, s := range st.pools {
		s.contested = balanced && slices.ContainsFunc(s.subs, func(x poolMember) bool {
			return x.sub.Selectors == "" && all.besides(s.broker) ||
				bySelectors[""].besides(s.broker) || bySelectors[x.sub.Selectors].besides(s.broker)
		})
	}
	for _, c := range d.Queue.Cursors() { // not over st.pools, whose order is random
		if s, ok := c.Pacer().(*creditPool); ok && s.contested {
			c.Sub.(*subscription).sub.Sink.(network.Balancer).OpenWindow()
		}
	}
}

// hasDetours reports whether the pool's broker is reached through several peers over links with a
// TTL. Messages on such links have no target broker, so they would pile up where their TTL runs
// out, and no report would count them.
func (s *creditPool) hasDetours() bool {
	return slices.ContainsFunc(s.subs, func(x poolMember) bool {
		return x.sub.Peer != s.subs[0].sub.Peer && x.sub.Info.Filter.MessageTTL != 1
	})
}

// relieves reports whether a route may forward a message that has reached its target broker,
// although a local consumer wants it. That needs no offer (share.go), which older peers do not
// make, if the route's consumers joined while the message was already waiting. A message of a group
// is never forwarded this way, because the later messages of its group will stay here.
func (n *subscription) relieves(d *dest.Destination, e *queue.Entry) bool {
	s := n.p.state.Get(d).pools[n.origin()]
	return s != nil && e.Arrived < s.since && e.Message.GroupID == "" && s.isContested()
}

// brokers records the first broker id that is added, and whether any other follows. "" stands for
// the local broker.
type brokers struct {
	first       message.BrokerID
	any, others bool
}

func (b brokers) with(id message.BrokerID) brokers {
	if !b.any {
		return brokers{first: id, any: true}
	}
	b.others = b.others || id != b.first
	return b
}

// besides reports whether the set has a broker other than id.
func (b brokers) besides(id message.BrokerID) bool { return b.others || b.any && b.first != id }

// queryIfLow schedules a query once half of the credit is used. An idle queue causes no queries.
func (s *creditPool) queryIfLow() {
	if s.querying || s.credit > max(s.prefetch, s.granted)/2 {
		return
	}
	s.querying = true
	s.p.rt.After(s.pause, func() {
		s.p.waitFor(func() bool { return s.p.settled(s.dest, s.broker) }, settleSteps, s.query)
	})
}

func (s *creditPool) query() {
	if len(s.subs) == 0 || s.dest.Gone {
		return
	}
	asked := s.p.rt.Mono()
	s.pause = min(max(2*s.pause, minQueryPause), maxQueryPause)
	if s.taken > 0 {
		s.pause = minQueryPause
	}
	s.taken = s.claims()
	s.ask(network.CapacityQuery{}, func(r network.CapacityReport, answered bool) {
		if answered {
			s.onReport(r, s.p.rt.Mono()-asked)
		} else {
			s.setCredit(s.prefetch)
		}
	})
}

// claims returns the number of messages that are reserved for the broker but not sent yet.
func (s *creditPool) claims() (n int) {
	for _, x := range s.subs {
		n += x.cursor.Claims()
	}
	return n
}

// onReport sets the credit from a report. The credit must last for two round trips: the report is
// one round trip old when the messages that it allows arrive, and the messages allowed by the next
// report arrive one round trip after that.
func (s *creditPool) onReport(r network.CapacityReport, trip time.Duration) {
	usual := trip
	if s.trip > 0 {
		usual = min(trip, s.trip) // a single slow report must not inflate the credit
	}
	s.trip, s.pause = trip, max(0, s.pause-trip)
	rate := float64(r.PerHour)
	credit := r.Room + int(rate*min(2*usual+creditSlack, maxCreditTime).Hours()) - s.taken
	if credit <= 0 && rate > 0 { // ask again well before the consumers have caught up
		hours := min(float64(1-credit)/rate/2, maxQueryPause.Hours())
		s.pause = min(s.pause, max(minQueryPause, time.Duration(hours*float64(time.Hour))))
	}
	s.setCredit(credit)
}

func (s *creditPool) setCredit(n int) {
	s.credit, s.granted, s.querying = n, n, false
	s.wake()
	if s.isContested() {
		s.queryIfLow()
	}
}

func (s *creditPool) wake() {
	for _, x := range s.subs {
		x.cursor.Ready()
	}
}
