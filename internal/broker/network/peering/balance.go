package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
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
// Consumers that may close after one message need credit even without a competitor. Their broker
// reports that they are in slow start (see package consumer). A pool that is created while the
// queue has messages assumes slow start until its first report, and has one credit per consumer.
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
	// slowStartCheck is how long after a change of its consumers a pool asks whether they are in slow
	// start, even if it has nothing to forward. By then, an idle consumer's slow start has ended.
	slowStartCheck = 700 * time.Millisecond
	// formerTime is how long a queue remembers a pool that has ended, in destState.former.
	formerTime = 3 * consumer.Gap
	// spareCredit lets one message wait on the remote broker, beyond its consumers' prefetch.
	spareCredit = 1
)

// creditPool is the credit for the consumers of one queue on one remote broker. All bridge
// subscriptions that lead to that broker draw on it. It implements queue.Pacer.
type creditPool struct {
	p      *Peering
	dest   *dest.Destination
	broker message.BrokerID
	subs   []poolMember
	via    *network.Subscription // the subscription with the shortest path, which carries queries
	since  time.Duration         // when the first subscription joined

	// The small fields are together, because a link has a pool for each queue.
	rule      network.ReturnRule // the return rule in the last idle report
	noReturn  bool               // the last known rule forbade returns; outlasts new consumers
	contested bool               // local consumers or another pool compete for the messages
	slowStart bool               // all consumers of the pool are in slow start
	checking  bool               // the timer of checkSlowStartLater is running
	changed   bool               // the consumers have changed again since that timer started
	querying  bool               // a capacity query is scheduled or unanswered
	scheduled bool               // a capacity query is scheduled, but not sent yet
	swept     bool               // a hub's query for idle consumers (beginSweep) is unanswered
	hidesLoad bool               // the reported load omits messages acknowledged on delivery
	isSettled bool               // the last report only confirmed unused credit, so queries pause
	consumers int32              // the number of consumers that the subscriptions advertise

	prefetch int // the sum of the prefetch sizes that the subscriptions advertise
	credit   int
	granted  int // the credit after the last report

	taken int // messages sent or reserved that the last query does not account for
	pause time.Duration
	trip  time.Duration // the last round-trip time

	idleReport *idleState // nil unless forwarded messages wait for an idle report
	idle       int32      // idle consumers in the last sweep, less the messages sent since
	charged    int32      // counts all messages forwarded through the pool; may wrap around

	load remoteLoad // the consumers' unfinished messages, for preferLocalConsumers
}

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
		s := &creditPool{p: p, dest: d, broker: broker, since: p.rt.Mono()}
		st.churns = st.churns || st.former[broker] != nil // that broker's last consumer has just left
		// The consumers that a spoke learns of when it creates a queue are not new. A summary route leads
		// to a hub, which handles the slow starts on its spokes itself.
		isNew := !d.Queue.AwaitsRoutes() && !network.IsBeyond(broker)
		if isNew {
			s.slowStart = d.Queue.Len() > 0 || st.churns || p.consumers.TakesOneAtATime(d)
		}
		if !s.slowStart {
			s.credit = spareCredit
		}
		st.pools[broker] = s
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
		n.p.endPool(s)
	}
	c.SetPacer(nil)
}

// endPool removes a pool. The queue remembers it for formerTime, to notice a quick new consumer.
func (p *Peering) endPool(s *creditPool) {
	st := p.state.Get(s.dest)
	delete(st.pools, s.broker)
	if !s.via.Sink.(network.Balancer).Linked() { // the link has ended, and not the consumers
		return
	}
	st.churns = st.churns || s.slowStart
	if st.former == nil {
		st.former = map[message.BrokerID]*network.Subscription{}
	}
	st.former[s.broker] = s.via
	p.rt.After(formerTime, func() {
		if st.former[s.broker] == s.via {
			delete(st.former, s.broker)
		}
	})
}

// updatePrefetch adjusts the credit and the path for consumers that have come or gone.
func (s *creditPool) updatePrefetch() {
	var prefetch, consumers int
	for i, x := range s.subs {
		prefetch += x.sub.Prefetch
		consumers += 1 + x.sub.Others
		if i == 0 || len(x.sub.Info.BrokerPath) < len(s.via.Info.BrokerPath) {
			s.via = x.sub
		}
	}
	if s.slowStart { // one message for each consumer, whatever its prefetch
		s.credit += consumers - int(s.consumers)
	} else {
		s.credit += prefetch - s.prefetch
	}
	// A new link advertises its existing consumers one by one, so a young pool skips the check.
	if s.slowStart || s.p.rt.Mono()-s.since > slowStartCheck {
		s.checkSlowStartLater()
	}
	s.prefetch = prefetch
	s.isSettled = false
	delete(s.p.otherRules, s)
	s.consumers = int32(consumers)
	if s.slowStart && s.scheduled { // a new consumer must not wait for the end of a long pause
		s.scheduled = false
		s.querying = false
		s.pause = 0
	}
}

// Admit implements queue.Pacer.
func (s *creditPool) Admit() message.Decision {
	switch {
	case s.idleReport != nil && s.idleReport.spent:
		return message.RefusedUntilReady(message.RemoteBusy)
	case !s.isPaced(), s.hasIdleReport():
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

// charge counts an entry against the idle report if that has room, or else against the credit.
func (s *creditPool) charge(e *queue.Entry) {
	s.charged++
	s.isSettled = false
	s.idle = max(0, s.idle-1)
	if h := s.idleReport; h != nil {
		h.sent++
	}
	if s.hasIdleReport() {
		s.useIdleReport(e)
	} else {
		// An unpaced pool is charged too, and no report resets it, so credit and taken need bounds.
		s.credit = max(s.credit-1, -network.MaxRoom)
		s.taken = min(s.taken+1, network.MaxRoom)
	}
}

func (s *creditPool) isContested() bool {
	s.p.state.Get(s.dest).update(s.p, s.dest)
	return s.contested
}

func (s *creditPool) isInSlowStart() bool {
	st := s.p.state.Get(s.dest)
	st.update(s.p, s.dest)
	return s.slowStart && st.balanced
}

// isPaced reports whether messages need credit.
func (s *creditPool) isPaced() bool { return s.isContested() || s.isInSlowStart() }

// checkSlowStartLater asks whether new consumers are in slow start, before a burst of messages
// comes. Long-lived consumers must get their full share of the burst. Consumers that close after
// one message must not, even if their lifetimes overlap and so keep the pool alive.
func (s *creditPool) checkSlowStartLater() {
	if s.checking || network.IsBeyond(s.broker) {
		s.changed = true
		return
	}
	s.checking = true
	s.changed = false
	s.p.rt.After(slowStartCheck, func() {
		s.checking = false
		if len(s.subs) == 0 || s.dest.Gone {
			return
		}
		s.ask(network.CapacityQuery{}, func(r network.CapacityReport, answered bool) {
			if answered && r.SlowStart != s.slowStart {
				s.queryLater()
			}
		})
		if s.changed {
			s.checkSlowStartLater()
		}
	})
}

// setSlowStart records whether the pool's consumers are in slow start, as their broker has
// reported.
func (s *creditPool) setSlowStart(on bool) {
	if s.slowStart == on {
		return
	}
	st := s.p.state.Get(s.dest)
	s.slowStart = on
	if st.churns && !on { // relieves may now allow messages that it has refused
		for _, c := range s.dest.Queue.Cursors() {
			if c.Pacer() != nil {
				c.RescanFrom(0)
			}
		}
	}
	st.churns = on
	s.wake()
}

// update reruns findRivals if the queue's subscribers have changed since the last call.
func (st *destState) update(p *Peering, d *dest.Destination) {
	if st.rivalsAt != d.Queue.Changes() {
		st.rivalsAt = d.Queue.Changes()
		st.changedAt = p.rt.Mono()
		st.findRivals(d, p.consumers.Expected(d))
	}
}

// findRivals decides which pools of a queue are contested, which means that a local consumer or
// another broker's consumers compete for their messages. Consumers with different selectors are
// assumed not to compete. No pool is contested if the queue has an exclusive consumer, or a bridge
// without a pool, because that bridge would get every message that the pools refuse. expected, if
// not nil, is a local consumer that has just closed and counts as if it were back.
func (st *destState) findRivals(d *dest.Destination, expected *consumer.Consumer) {
	st.exclusive = false
	st.summarized = false
	var all brokers
	bySelectors := map[network.Selectors]brokers{}
	balanced := true
	if expected != nil {
		all = all.with(thisBroker)
		bySelectors[selectorsOf(expected)] = all
	}
	for _, c := range d.Queue.Cursors() {
		at := thisBroker
		selectors := noSelector
		switch x := c.Sub.(type) {
		case dest.Consumer:
			selectors = selectorsOf(x)
		case *subscription:
			at = x.sub.Info.BrokerPath[0]
			selectors = x.sub.Selectors
		}
		st.exclusive = st.exclusive || c.Exclusive.On
		bridgeWithoutPool := c.Network && c.Pacer() == nil
		balanced = balanced && !c.Exclusive.On && !bridgeWithoutPool
		all = all.with(at)
		bySelectors[selectors] = bySelectors[selectors].with(at)
	}
	for _, s := range st.pools {
		balanced = balanced && !s.hasDetours()
		st.summarized = st.summarized || network.IsBeyond(s.broker)
		if s.rule != network.ReturnAllowed { // the path or the permissions may have changed
			s.rule = network.ReturnUnknown
		}
	}
	st.balanced = balanced
	for _, s := range st.pools {
		s.contested = balanced && slices.ContainsFunc(s.subs, func(x poolMember) bool {
			if x.sub.Selectors == noSelector { // a subscription without selectors competes with everyone
				return all.besides(s.broker)
			}
			return bySelectors[noSelector].besides(s.broker) ||
				bySelectors[x.sub.Selectors].besides(s.broker)
		})
	}
	for _, c := range d.Queue.Cursors() { // not over st.pools, whose order is random
		if s, ok := c.Pacer().(*creditPool); ok && s.contested {
			c.Sub.(*subscription).sub.Sink.(network.Balancer).OpenWindow()
		}
	}
}

func selectorsOf(c dest.Consumer) network.Selectors {
	if text := c.Info().Selector; text != "" {
		return network.JoinSelectors([]string{text})
	}
	return noSelector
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
// although a local consumer wants it. If the route's consumers joined while the message was already
// waiting, no idle report is needed. A message with a JMSXGroupID is never
// forwarded this way, because the later messages of its group will stay here.
func (n *subscription) relieves(d *dest.Destination, e *queue.Entry) bool {
	s := n.p.state.Get(d).pools[n.origin()]
	if s == nil || e.Message.GroupID != "" {
		return false
	}
	// Consumers that close after each message are always new, so they need an idle report.
	alwaysNew := n.p.state.Get(d).churns && n.shares()
	return !alwaysNew && e.Arrived < s.since && s.isContested()
}

const (
	// thisBroker stands for the local broker in a set of brokers.
	thisBroker message.BrokerID = ""
	// noSelector takes every message.
	noSelector network.Selectors = ""
)

// brokers is a minimal set of broker ids: it records the first id, and whether any other was added.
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
func (b brokers) besides(id message.BrokerID) bool {
	firstIsOther := b.any && b.first != id
	return firstIsOther || b.others
}

// queryIfLow schedules a query once half of the credit is used. An idle queue causes no queries.
func (s *creditPool) queryIfLow() {
	full := s.granted
	if !s.slowStart {
		full = max(full, s.prefetch)
	}
	if s.credit <= full/2 && !s.isSettled {
		s.queryLater()
	}
}

// queryLater schedules a query after the pause, unless one is scheduled or unanswered.
func (s *creditPool) queryLater() {
	if s.querying {
		return
	}
	s.querying = true
	s.scheduled = true
	s.p.rt.After(s.pause, func() {
		if !s.scheduled { // updatePrefetch has cancelled this query
			return
		}
		s.scheduled = false
		s.p.waitFor(func() bool { return s.p.settled(s.dest, s.broker) }, settleSteps, s.query)
	})
}

func (s *creditPool) query() {
	if len(s.subs) == 0 || s.dest.Gone {
		return
	}
	asked := s.p.rt.Mono()
	s.pause = min(max(2*s.pause, minQueryPause), maxQueryPause)
	if s.taken > 0 { // messages are flowing
		s.pause = minQueryPause
	}
	s.taken = s.claims() // the query overtakes claimed entries, so its report will not count them
	s.ask(network.CapacityQuery{}, func(r network.CapacityReport, answered bool) {
		if len(s.subs) == 0 {
			return
		}
		if s.slowStart && !r.SlowStart && s.isUntried(r) {
			r.SlowStart = true
			r.Room = min(r.Room, int(s.consumers))
		}
		slowStartEnds := s.slowStart && !r.SlowStart
		if slowStartEnds && r.PerHour == 0 {
			r.Room++ // a consumer's speed shows only when it gets two messages in a row
		}
		s.setSlowStart(r.SlowStart)
		if answered {
			s.onReport(r, s.p.rt.Mono()-asked)
		} else {
			s.setCredit(s.prefetch)
		}
	})
}

// isUntried reports whether the pool's new consumers may yet close after one message, as the local
// ones do. Their slow start may have ended only because the local consumers have held the backlog,
// so it goes on here, with one more message for each consumer and report.
func (s *creditPool) isUntried(r network.CapacityReport) bool {
	finished := int(s.charged) - s.taken - r.Load
	isNew := s.p.rt.Mono()-s.since < formerTime
	return isNew && r.HasLoad && finished <= int(s.consumers) && s.p.consumers.TakesOneAtATime(s.dest)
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
	s.trip = trip
	s.pause = max(0, s.pause-trip) // the round trip counts as a part of the pause
	rate := float64(r.PerHour)
	finished := int(rate * creditTime(usual).Hours())
	credit := r.Room + finished - s.taken
	if credit > 0 && s.slowStart { // slow start may soon allow the consumers more messages
		s.pause = min(s.pause, minQueryPause)
	}
	if credit <= 0 && rate > 0 { // ask again well before the consumers have caught up
		hours := min(float64(1-credit)/rate/2, maxQueryPause.Hours())
		s.pause = min(s.pause, max(minQueryPause, time.Duration(hours*float64(time.Hour))))
	}
	s.setCredit(credit)
}

// creditTime returns how long credit or an idle report must last: two round trips, plus slack.
func creditTime(trip time.Duration) time.Duration { return min(2*trip+creditSlack, maxCreditTime) }

// setCredit ends a query, and schedules the next at once if the credit is low (invariant 3). The
// credit can stay low for ever, for example if several paths advertise the same prefetch. So the
// queries end when a report only confirms unused credit, and resume with the next message.
func (s *creditPool) setCredit(n int) {
	s.isSettled = n > 0 && n == s.credit && n == s.granted
	s.credit = n
	s.granted = n
	s.querying = false
	s.wake()
	if s.isPaced() {
		s.queryIfLow()
	}
}

func (s *creditPool) wake() {
	for _, x := range s.subs {
		x.cursor.Ready()
	}
}
