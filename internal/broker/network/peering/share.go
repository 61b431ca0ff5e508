package peering

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
)

// This file passes on the messages that peers have forwarded here, if consumers elsewhere can work
// on them sooner. That includes the brokers that they came from.
//
// The credit of balance.go cannot decide that. Credit lasts while it is unused, and includes a
// spare message for each busy consumer, so two brokers would pass their spare messages to and fro.
// A forwarded message therefore leaves a local consumer only on an idle report: a capacity report
// that was requested while the message waited, and that expires with the next report. The report
// also says whether all brokers on the way let messages go back.
//
// A report of an idle consumer is all that a message needs, however often it has been passed on.
// The delay that grows with each return (package session) is for messages that no consumer is known
// to wait for.
//
// A broker asks only while it has refused such a message, so consumers that come and go on an empty
// queue cause no traffic.

const (
	// deepBacklog is the number of pending messages above which a pool stops all dispatch when its
	// idle report is used up. Otherwise it would examine and refuse the whole backlog after each
	// report.
	deepBacklog = 64
	// stockTime is how much work a distant sender may keep here on purpose, to cover its round trips.
	// While the oldest message is younger, that much work is not passed on to busy consumers.
	stockTime = time.Second
	// filterCost, for each pending message, is the least time between two searches of the queue for
	// the selectors of an idle report.
	filterCost = 100 * time.Microsecond
	// maxIdleSelectors limits the bytes of selectors in an idle report.
	maxIdleSelectors = 16 << 10
	// noSeq is the sequence of no message.
	noSeq uint64 = 0
)

// idleState is the state of a creditPool while it asks for idle reports.
type idleState struct {
	left     int  // how many more messages the last idle report allows
	idle     bool // the last idle report had an idle consumer
	only     idleFilter
	filterAt time.Duration // the earliest time to search the queue for new selectors
	spent    bool          // the report is used up and the backlog is deep, so dispatch stops

	missed   uint64 // the lowest sequence that was refused for lack of an idle report, or noSeq
	filtered uint64 // the lowest sequence that the idle report's selectors refused, or noSeq

	began    time.Duration
	lastSent time.Duration
	sent     int // the messages forwarded or claimed since the last query
}

// idleFilter has the selectors to which an idle report is limited. The zero value matches
// everything.
type idleFilter struct {
	text network.Selectors
	list []*selector.Selector
}

// newIdleFilter parses the selectors of an idle report, and skips invalid ones.
func newIdleFilter(text network.Selectors) idleFilter {
	f := idleFilter{text: text}
	texts, _ := text.Split()
	for _, t := range texts {
		if s, err := selector.Parse(t); err == nil {
			f.list = append(f.list, s)
		}
	}
	return f
}

func (f *idleFilter) matches(e *queue.Entry) bool {
	return f.text == noSelector || slices.ContainsFunc(f.list, func(s *selector.Selector) bool {
		return s.Matches(message.View{Message: e.Message, Redelivery: e.RedeliveryCount()})
	})
}

func (n *subscription) pool(d *dest.Destination) *creditPool {
	if n.sub.Prefetch == 0 {
		return nil
	}
	return n.p.state.Get(d).pools[n.sub.Info.BrokerPath[0]]
}

// shares reports whether the subscription is in a pool and its peer sends idle reports.
func (n *subscription) shares() bool { return shares(n.sub) }

func shares(s *network.Subscription) bool {
	_, ok := s.Sink.(network.Balancer)
	return ok && s.Prefetch > 0
}

// Refused implements queue.Pacer. It asks for an idle report if the entry waits for one.
func (s *creditPool) Refused(e *queue.Entry, why message.Reason) {
	delayed := why == message.ReplayDelay && s.subs[0].shares()
	if !delayed && why != message.RemoteBusy && why != message.RemoteSilent {
		return
	}
	if s.idleReport == nil {
		s.idleReport = &idleState{began: s.p.rt.Mono(), lastSent: s.p.rt.Mono()}
		if s.slowStart { // a consumer in slow start may close soon
			s.pollAfter(0)
		} else {
			s.pollLater()
		}
	}
	h := s.idleReport
	lowest := &h.missed
	if why != message.RemoteSilent && !h.only.matches(e) {
		lowest = &h.filtered
	}
	*lowest = lowestOf(*lowest, e.Seq)
}

// shortestPathTakes reports whether a message may leave on the path that the idle reports are for.
// A path that leaves the message to another one does not take it.
func (s *creditPool) shortestPathTakes(k *candidate) bool {
	return slices.ContainsFunc(s.subs, func(x poolMember) bool {
		if x.sub.Peer != s.via.Peer {
			return false
		}
		v := x.sub.Filter.Decide(k)
		return !dest.IsFinalRefusal(v) && v.Reason != message.OtherRoute
	})
}

// pathRules has the ReturnRule of each further path of a pool. Few pools need it.
type pathRules map[*network.Subscription]network.ReturnRule

// ruleOver returns the ReturnRule of a path other than the shortest, and asks for it if necessary.
func (s *creditPool) ruleOver(via *network.Subscription) network.ReturnRule {
	rules := s.p.otherRules[s]
	if rule, isAsked := rules[via]; isAsked {
		return rule
	}
	if rules == nil {
		rules = pathRules{}
		s.p.otherRules[s] = rules
	}
	rules[via] = network.ReturnUnknown
	q := network.CapacityQuery{AsksIdle: true, Broker: s.broker, Queue: s.dest.Name.Name}
	s.p.rt.Soon(func() { // The caller is in the middle of a dispatch.
		s.p.ask(via, q, func(r network.CapacityReport, _ bool) {
			if r.Idle.Rule == network.ReturnUnknown {
				s.p.rt.After(maxQueryPause, func() {
					delete(rules, via)
					s.p.Wake(via.Info.ID)
				})
				return
			}
			rules[via] = r.Idle.Rule
			s.p.Wake(via.Info.ID)
		})
	})
	return network.ReturnUnknown
}

func (s *creditPool) hasIdleReport() bool { return s.idleReport != nil && s.idleReport.left > 0 }

func (s *creditPool) hasIdleReportFor(e *queue.Entry) bool {
	return s.hasIdleReport() && s.idleReport.only.matches(e)
}

// lowestOf returns the lower of two sequences, either of which may be noSeq.
func lowestOf(a, b uint64) uint64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

func (s *creditPool) useIdleReport(e *queue.Entry) {
	h := s.idleReport
	h.left--
	for _, c := range s.dest.Consumers {
		c.PassOver(e.Message, e.RedeliveryCount())
	}
	h.lastSent = s.p.rt.Mono()
	forwarded := len(e.Message.BrokerPath) > 0
	h.spent = h.left == 0 && forwarded && s.dest.Queue.Pending() > deepBacklog
}

// pollLater schedules the next query for an idle report. The pause is short enough to replace a
// consumer's spare message in time, and is a small fraction of the time that the messages have
// already waited. It grows with the number of pools, so that they query no more often than one.
func (s *creditPool) pollLater() {
	now := s.p.rt.Mono()
	forIdle := (now - s.idleReport.began) / 8
	forSpare := (now - s.idleReport.lastSent) / 2
	least := minQueryPause * time.Duration(len(s.p.state.Get(s.dest).pools))
	pause := max(min(forIdle, forSpare), least)
	if network.IsBeyond(s.broker) { // a query to a hub is costly, because all its spokes ask
		pause = max(pause, forSpare)
	}
	s.pollAfter(min(pause, maxQueryPause))
}

func (s *creditPool) pollAfter(pause time.Duration) {
	s.p.rt.After(pause, func() {
		s.p.waitFor(func() bool { return s.p.settled(s.dest, s.broker) }, settleSteps, s.poll)
	})
}

func (s *creditPool) poll() {
	if len(s.subs) == 0 || s.dest.Gone {
		return
	}
	if !s.needsReport() {
		s.idleReport = nil
		s.wake()
		return
	}
	asked := s.p.rt.Mono()
	s.idleReport.sent = s.claims() // the query overtakes claimed entries, so the report omits them
	s.ask(network.CapacityQuery{AsksIdle: true}, func(r network.CapacityReport, _ bool) {
		s.onIdleReport(r, s.p.rt.Mono()-asked)
		s.pollLater()
	})
}

// needsReport reports whether a pending entry may be waiting for an idle report, or about to use
// one.
func (s *creditPool) needsReport() bool {
	if s.dest.Queue.Pending() == 0 {
		return false
	}
	h := s.idleReport
	if h.spent || h.missed != noSeq || h.filtered != noSeq {
		return true
	}
	return h.left > 0 && slices.ContainsFunc(s.subs, func(x poolMember) bool {
		found, pagedOut := x.cursor.HasPending(relayScan)
		return found || pagedOut
	})
}

// onIdleReport applies a new idle report, and lets the subscriptions see the entries that it may
// cover.
func (s *creditPool) onIdleReport(r network.CapacityReport, trip time.Duration) {
	if len(s.subs) == 0 || s.dest.Gone {
		return
	}
	h := s.idleReport
	q := s.dest.Queue
	now := s.p.rt.Mono()
	left, only := s.sizeIdleReport(r, creditTime(trip))
	newSelectors := only != h.only.text
	if newSelectors && only != noSelector && now < h.filterAt { // too soon to search again
		left = 0
	}
	h.left = max(0, left-h.sent)
	h.idle = r.Idle.Count > 0

	// Only the refusals whose reason has changed are examined again.
	from := noSeq
	if rule := r.Idle.Rule; rule != network.ReturnUnknown && rule != s.rule {
		from = lowestOf(h.missed, h.filtered)
		h.missed = noSeq
		h.filtered = noSeq
		h.spent = false
		noReturn := rule != network.ReturnAllowed
		movesGroups := s.dest.LeasesGroups() && noReturn != s.noReturn // a group's owner may change
		// The refusals under the old rule are recorded in neither missed nor filtered.
		if s.rule != network.ReturnUnknown || movesGroups {
			q.ConsumersChanged()
		}
		s.rule = rule
		s.noReturn = noReturn
	}
	if h.left > 0 {
		from = lowestOf(from, h.missed)
		h.missed = noSeq
		h.spent = false
	}
	if h.left > 0 && newSelectors {
		from = lowestOf(from, h.filtered)
		h.filtered = noSeq
		h.only = newIdleFilter(only)
		if only != noSelector {
			h.filterAt = now + filterCost*time.Duration(q.Pending())
		}
	}
	for _, x := range s.subs {
		if from != noSeq {
			x.cursor.RescanFrom(from)
		}
	}
	s.wake()
}

// sizeIdleReport returns how many messages may leave on an idle report that must last for some
// time, and the selectors that they must match. Idle consumers always get a message. Busy ones get
// only the messages that the local consumers will not need by then.
func (s *creditPool) sizeIdleReport(r network.CapacityReport, lasts time.Duration) (int,
	network.Selectors) {
	o := r.Idle
	if o.Rule == network.ReturnUnknown { // the query was lost, or has not reached the consumers
		return 0, noSelector
	}
	surplus := s.p.surplus(s.dest, lasts)
	forAll := min(surplus, r.Room+int(float64(r.PerHour)*lasts.Hours()))
	forDry := max(o.Count, min(surplus, o.Room))
	allDry := r.Room == o.Room
	if forAll > forDry && !allDry {
		return forAll, noSelector // the report has selectors only for consumers with nothing pending
	}
	return max(forAll, forDry), o.Selectors
}

// surplus returns how many of a queue's pending messages the local consumers will not need within
// some time.
func (p *Peering) surplus(d *dest.Destination, within time.Duration) int {
	d.Queue.Oldest(1, func(e *queue.Entry) {
		if p.rt.Mono()-e.Arrived < stockTime {
			within = max(within, stockTime)
		}
	})
	n := int(min(d.Queue.Pending(), network.MaxRoom))
	for _, c := range d.Consumers {
		switch k := c.Capacity(d); {
		case k.Dry: // this consumer takes none of the pending messages
		case k.Asked: // this consumer pulls, and may select only the message that would leave
			return 0
		default:
			n -= 1 + int(float64(k.PerHour)*within.Hours())
		}
	}
	return n
}

// localIdleReport returns the idle report of a queue's local consumers. A large free prefetch
// counts as 1, because its consumer may select none of the messages that would come. A fast
// consumer gets more messages through the reported rate.
func (p *Peering) localIdleReport(d *dest.Destination, hasRival bool) (r network.CapacityReport) {
	o := &r.Idle
	o.Rule = ruleOf(d)
	if d.Queue.Suspended() {
		return r
	}
	var selectors, ofBusy []string
	busyRoom := 0
	for _, c := range d.Consumers {
		k := capacityOf(c, d, hasRival)
		if p.isBlocked(c) { // the consumer is busy, whatever is left of its prefetch
			k.Free = 0
			k.Asked = false
		}
		free := min(k.Free, 1)
		room := min(k.Room, free+1)
		if k.Asked {
			free = 1
		}
		r.Room += room
		r.PerHour += k.PerHour
		switch {
		case k.Dry && free > 0:
			o.Count++
			o.Room += room
			selectors = append(selectors, c.Info().Selector)
		case k.Dry:
			busyRoom += room
			ofBusy = append(ofBusy, c.Info().Selector)
		}
	}
	// A report of an idle consumer takes a message even from consumers that wait for it elsewhere. So
	// the report must not ask for messages that only a busy or non-polling consumer selects.
	if o.Count == 0 || slices.Contains(selectors, "") {
		o.Room += busyRoom
		selectors = append(selectors, ofBusy...)
	}
	pending := p.pendingPerBroker(d)
	r.Room -= pending
	// A bridge lets all messages cross for a selector on the delivery count, or on another header that
	// the crossing may change. Two idle consumers could then pass a message to and fro.
	unfiltered := slices.ContainsFunc(selectors, func(s string) bool {
		return strings.Contains(s, "JMS")
	})
	// Pending messages that an idle consumer does not select show that the route is wider than its
	// selector. The route also carries messages for the consumers that are not in the report.
	needsSelectors := pending > 0 || unfiltered || len(selectors) < len(d.Consumers)
	oneTakesAll := slices.Contains(selectors, "")
	if needsSelectors && !oneTakesAll {
		o.Selectors = network.JoinSelectors(selectors)
	}
	if len(o.Selectors) > maxIdleSelectors {
		o.Selectors = noSelector
	}
	return r
}

// isBlocked reports whether a consumer gets no message although its prefetch has room: its client
// does not read, or it must first finish a message that has failed before.
func (p *Peering) isBlocked(c dest.Consumer) bool {
	why := c.(queue.Subscriber).Gate(p.rt.Mono()).Reason
	return why == message.LinkFull || why == message.Isolated
}

// ruleOf returns the ReturnRule of a queue on this broker.
func ruleOf(d *dest.Destination) network.ReturnRule {
	if d.Policy.Bridge.ForbidsReplay() {
		return network.ReturnForbidden
	}
	return network.ReturnAllowed
}
