package sessions

import (
	"maps"
	"math"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

const (
	defaultFollowTimeout = 10 * time.Minute
	// A session ends after two complete echoes, endGap apart. A message that was between two
	// brokers during the first has arrived by the second, or is a backlog.
	endGap = time.Minute
	// A session that has left and is not being forwarded looks for its successor at growing intervals.
	firstSearch = 5 * time.Second
	lastSearch  = 5 * time.Minute
	// progressInterval is the least time between two progress notes that are not Done.
	progressInterval = 500 * time.Millisecond
)

// Handovers moves the messages of a durable subscription to its successor.
type Handovers interface {
	// HandOver forwards them along a path until stop is called. It calls settled for each message,
	// in an event of its own. After an error the caller must stop.
	HandOver(from *dest.Durable, via *roaming.Network, path []message.BrokerID, id store.DestID,
		key int64, settled func(error)) (stop func(), err error)
	// HandOverLocally moves them within the broker, until from.EndDiversion. It calls emptied during
	// the dispatch of from.
	HandOverLocally(from, to *dest.Durable, emptied func())
}

// departure is the state of a session that has left.
type departure struct {
	pull     *pull // the latest, or nil
	to       roaming.Route
	stops    map[*dest.Durable]func()
	due      map[*dest.Durable]int64 // the messages that pull.Only still waits for
	reported time.Duration           // the time of the last progress note
	search   time.Duration           // the next interval
	timer    loop.Timer              // for the next search, or for the end

	copyTimer loop.Timer // see awaitCopies
	isEnding  bool       // it collects no more messages; see endWhenEmpty
	// expectsPull means that the successor is about to take the messages, or is taking them.
	expectsPull bool

	asked      bool // no pull has come since the latest question about the end
	answered   bool // the successor has claimed the session since that question
	wasCurrent bool // a successor has had all its messages, and no handover has failed since
}

// leave gives the session up to a later connection on another broker.
func (s *Session) leave(c *roaming.Claim, to roaming.Route, answered func()) {
	t, h := s.t, &s.header
	o := &offer{Stamp: h.Stamp, Born: h.Born, Taken: h.Taken, Rounds: s.nextRound(to)}
	s.closeForSuccessor()
	// The session ends with its connection, or the client has asked for a clean start since. The
	// offer is then empty, and only continues the takeoverStreak.
	if h.Expiry == 0 || h.Stamp < c.Born {
		s.send(to, note{Offer: o})
		t.end(s)
		answered()
		return
	}
	if c.Stamp > h.Follows { // a new successor; the known one only needs the offer again
		hadLeft := h.left()
		wasCurrent := !hadLeft || s.departure.wasCurrent
		s.endMove()
		h.Follows = c.Stamp
		h.OfflineSince = t.rt.Wall()
		if !hadLeft {
			s.noteLeaving(c)
		}
		s.save()
		s.depart()
		s.departure.wasCurrent = wasCurrent && s.isEmpty()
		if t.evacuated != nil {
			t.evacuated[s] = true
		}
		if !hadLeft {
			s.announceAll()
		}
	}
	s.departure.answered = true
	s.describe(o)
	send := func() {
		hasHistory := len(o.Consumed) > 0 || len(o.Ended) > 0
		if whole := s.send(to, note{Offer: o}); !whole && hasHistory {
			// A released broker ignores fragments, but can do with less.
			o.Consumed = nil
			o.Ended = nil
			s.send(to, note{Offer: o})
		}
		answered()
	}
	// The successor would confirm messages that a crash can still lose, or drop those of a commit
	// that a crash can still undo.
	if len(o.Received) > 0 || s.jms != nil {
		s.WhenStored(send)
	} else {
		send()
	}
}

func (s *Session) noteLeaving(c *roaming.Claim) {
	s.header.LeftAt = s.t.rt.Wall()
	// A successor that has subscribed before this claim may have got the same messages directly.
	if s.jms == nil || c.State != roaming.Connecting || s.jms.contested {
		return
	}
	for _, sub := range s.durableSubscriptions() {
		// A part has copies of messages that the successor gets from an earlier source.
		if d := s.durable(sub.Durable); d != nil {
			d.SubscriberLeft()
		}
	}
}

// depart puts the session into the state "left", in which it takes no handovers itself.
func (s *Session) depart() {
	s.departure = &departure{search: firstSearch, expectsPull: true}
	loop.Stop(&s.asking)
	s.stopForwarding()
	for _, sub := range s.durableSubscriptions() {
		if d := s.durable(sub.Durable); d != nil {
			d.Successor = nil
		}
	}
}

// describe fills an offer with the session's state.
func (s *Session) describe(o *offer) {
	o.Expiry = s.header.Expiry
	o.Flights = s.Flights()[max(0, len(s.flights)-maxFlights):]
	o.Received = slices.Sorted(maps.Keys(s.received))
	o.Consumed = map[string][2][]byte{}
	for filter, h := range s.histories {
		o.Consumed[filter] = h.Encode()
	}
	o.Ended = maps.Clone(s.ended)
	o.Generation = s.header.Generation
	o.Asks = true
	o.Partial = s.header.Partial
	if s.jms != nil {
		o.User = s.header.User
		o.Marks = true
		o.Marked = s.markedMessages().Encode()
		o.Gap = s.gapForPull()
		o.Forgotten = max(s.jms.restored, s.jms.forgotten)
	}
	for _, sub := range s.Subscriptions() {
		o.Subscriptions = append(o.Subscriptions, sub.portable())
	}
	own := s.t.liveSource()
	// A session that is still arriving has frozen its own subscriptions.
	if slices.Contains(s.header.Sources, own) {
		own.Stamp = s.header.Stamp
	}
	o.Sources = append([]source{own}, s.header.Sources...)
	o.Sources = o.Sources[:min(len(o.Sources), maxSources)]
}

// portable returns a copy of a subscription without the fields that concern only one broker.
func (s *Subscription) portable() *Subscription {
	sub := new(*s)
	sub.Parts = nil
	sub.Made = 0
	sub.Reads = nil
	sub.KeepQueue = false
	return sub
}

// stopForwarding ends the handovers, and starts the search for the successor and the expiry.
func (s *Session) stopForwarding() {
	d := s.departure
	s.stopHandovers()
	d.isEnding = false
	s.freeze()
	s.t.scheduleExpiry(s)
	d.pull = nil
	d.wasCurrent = false
	s.searchLater()
}

func (s *Session) stopHandovers() {
	d := s.departure
	for _, durable := range slices.SortedFunc(maps.Keys(d.stops), byNumber) {
		d.stops[durable]()
	}
	d.stops = map[*dest.Durable]func(){}
	d.due = nil
}

func byNumber(a, b *dest.Durable) int { return int(a.Number()) - int(b.Number()) }

func (s *Session) searchLater() {
	d := s.departure
	loop.Stop(&d.timer)
	d.timer = s.t.rt.After(d.search, func() {
		// A successor answers the first search. An absent one must not keep messages from expiring.
		if d.search > firstSearch && len(d.stops) == 0 && d.expectsPull {
			d.expectsPull = false
			s.freeze()
		}
		d.search = min(2*d.search, lastSearch)
		s.t.network.Flood(s.claim(), nil)
		s.searchLater()
		s.endIfUnused()
		s.endIfSuperseded()
	})
}

// awaitsRetries reports whether the redeliveryPlugin may still return a message to the session.
func (s *Session) awaitsRetries() bool {
	return s.t.rt.Wall() < s.header.KeepUntil && !s.t.dests.HavePostponedReturned()
}

// endIfSuperseded ends an empty session that has left, on a broker whose setting has been removed.
func (s *Session) endIfSuperseded() {
	isCurrent := s.t.byClientID[s.header.ClientID] == s
	mayEnd := s.header.Taken && s.isEmpty() && !s.awaitsRetries()
	if s.t.network.Scope() == roaming.Alone && isCurrent && mayEnd && !s.t.rt.Stopping() {
		s.t.end(s)
	}
}

// onPull starts the handovers that the successor asks for.
func (s *Session) onPull(p *pull, from roaming.Route) {
	d, h := s.departure, &s.header
	if d == nil || p.Stamp != h.Follows { // the client has returned, or moved on, since the offer
		return
	}
	if d.asked && d.pull != nil && p.All {
		// The question about the end has caused this pull, which may have come by another path. The
		// handovers go on, and so does the wait.
		from = d.to
	}
	d.asked = false
	if d.isRedirectedBy(p, from) {
		s.stopForwarding()
	}
	wasForwardingAll := d.pull != nil && d.pull.All
	d.pull = p
	d.to = from
	d.due = map[*dest.Durable]int64{}
	h.Taken = true
	h.OfflineSince = s.t.rt.Wall()
	s.settle() // the successor has stored the history
	s.histories = nil
	s.forgetPacketIDs()
	s.save()
	loop.Stop(&s.expiry)
	d.expectsPull = true
	s.freeze()
	if s.jms != nil {
		s.followGap(p)
	}
	for _, sub := range s.Subscriptions() {
		to, wanted := p.To[sub.Filter]
		// The client has unsubscribed since. If it has subscribed again, that is a new subscription.
		isReplaced := to.Definition != "" && to.Definition != s.definition(sub)
		if !wanted || isReplaced || sub.Stamp < p.Ended[sub.Filter] {
			s.remove(sub)
		} else if sub.ownsDurable() && to.ID != 0 && !s.handOver(sub, to) {
			s.handoverFailed()
			return
		}
	}
	if !p.All {
		// Another pull must follow. It can be lost, so the session goes on looking for its successor.
		s.t.scheduleExpiry(s)
		s.searchLater()
		s.reportProgress()
		s.awaitCopies()
	} else if s.hasOutstayed() {
		s.endWhenEmpty()
	} else if !wasForwardingAll { // a repeated pull must not put off the end
		s.endAfter(s.t.cfg.FollowTimeout-s.t.endGap(), firstEcho)
	}
	d.wasCurrent = d.wasCurrent || s.isEmpty()
}

// hasOutstayed reports whether a broker in its last run has forwarded a session for long enough.
// That time does not begin anew with each successor, because the client may move every few seconds.
func (s *Session) hasOutstayed() bool {
	rt, wait := s.t.rt, s.t.cfg.FollowTimeout
	hasLeftLongAgo := rt.Wall()-s.header.LeftAt >= wait.Milliseconds()
	return s.t.cfg.LastRun && rt.Mono()-rt.Started >= wait && hasLeftLongAgo
}

// isRedirectedBy reports whether the running handovers have another path or address than a pull.
func (d *departure) isRedirectedBy(p *pull, from roaming.Route) bool {
	if d.pull == nil {
		return false
	}
	return !slices.Equal(d.to.Path, from.Path) || !maps.Equal(d.pull.To, p.To)
}

// isEmpty reports whether the session's durable subscriptions have no messages.
func (s *Session) isEmpty() bool {
	for _, sub := range s.durableSubscriptions() {
		all, _ := s.durablesOf(sub)
		if slices.ContainsFunc(all, func(d *dest.Durable) bool { return !isDrained(d) }) {
			return false
		}
	}
	return true
}

// handOver starts the handovers of one subscription, and reports whether it could.
func (s *Session) handOver(sub *Subscription, to successor) bool {
	d := s.departure
	all, stamps := s.durablesOf(sub)
	for i, durable := range all {
		// A filter that was subscribed while the session was arriving has no live part. Its Durable
		// gets what is published, but the offer lists it among the frozen ones.
		isMain := durable.Key.Name == sub.Durable
		only := d.pull.Only
		if only != nil && only.Kept && s.jms == nil { // a stand-in shares its stamp with that source
			isMain = false
		}
		awaited := only != nil && (only.Stamp == stamps[i] || (isMain && only.Stamp == s.header.Stamp))
		if awaited && durable.Copying {
			d.due[durable] = math.MaxInt64
		} else if awaited && durable.Size() > 0 {
			d.due[durable] = durable.Size()
		}
		running := d.stops[durable] != nil
		requested := awaited || d.pull.All
		if running || !requested {
			continue
		}
		stop, err := s.t.handovers.HandOver(durable, s.t.network, d.to.Path, to.ID, to.Key,
			func(err error) { s.settled(durable, err) })
		if err != nil {
			return false
		}
		d.stops[durable] = stop
	}
	return true
}

// settled handles the successor's answer to one message.
func (s *Session) settled(durable *dest.Durable, err error) {
	d := s.departure
	if err != nil {
		s.handoverFailed()
		return
	}
	d.search = firstSearch
	left, awaited := d.due[durable]
	if !awaited {
		return
	}
	d.due[durable] = left - 1
	if left == 1 || isDrained(durable) { // messages that expire are never settled
		delete(d.due, durable)
	}
	s.reportProgress()
}

// handoverFailed lets the successor go on without the messages, which follow later.
func (s *Session) handoverFailed() {
	clear(s.departure.due)
	s.reportProgress()
	s.header.OfflineSince = s.t.rt.Wall()
	s.stopForwarding()
}

// reportProgress keeps the successor waiting for the source that it has pulled, or releases it.
func (s *Session) reportProgress() {
	d := s.departure
	now := s.t.rt.Mono()
	done := len(d.due) == 0
	tooSoon := !done && now < d.reported+progressInterval
	if d.pull.Only == nil || tooSoon {
		return
	}
	d.reported = now
	s.header.OfflineSince = s.t.rt.Wall() // a long handover must not let the session expire
	s.t.scheduleExpiry(s)
	s.send(d.to, note{Progress: &progress{Number: d.pull.Number, Done: done}})
}

func (t *Table) endGap() time.Duration { return min(endGap, t.cfg.FollowTimeout/2) }

// endEcho is one of the two echoes that precede the end of a session; see endGap.
type endEcho int

const (
	firstEcho endEcho = iota
	secondEcho
)

// endAfter asks after a time whether any broker still has messages on their way here, and ends the
// session if none has at the second echo. A session with a queue stays, because a virtual topic
// feeds only the queues that exist.
func (s *Session) endAfter(wait time.Duration, echo endEcho) {
	d := s.departure
	loop.Stop(&d.timer)
	hasQueue := func(x *Subscription) bool { return x.Queue != "" }
	if !s.t.cfg.LastRun && slices.ContainsFunc(s.Subscriptions(), hasQueue) {
		return
	}
	d.timer = s.t.rt.After(wait, func() {
		timer := d.timer
		echoed := func(incomplete bool) {
			switch {
			case d.timer != timer || s.t.rt.Stopping(): // another timer means another state
			case !d.answered: // the successor cannot be reached, or has moved on
				s.handoverFailed()
			case !s.t.cfg.LastRun && (incomplete || s.t.directory.lostRelayWithin(s.ending().Age)):
				s.endAfter(s.t.cfg.FollowTimeout, firstEcho)
			case echo == firstEcho:
				s.endAfter(s.t.endGap(), secondEcho)
			default:
				s.endWhenEmpty()
			}
		}
		d.asked = true
		d.answered = false
		c := s.claim()
		c.Ending = s.ending()
		if !s.t.network.Flood(c, echoed) {
			echoed(true) // no broker can be asked, so the echo is incomplete
		}
	})
}

// endWhenEmpty stops collecting messages, and ends the session once the last have followed.
func (s *Session) endWhenEmpty() {
	d := s.departure
	d.isEnding = true
	s.freeze()
	if s.t.rt.Stopping() || !s.isEmpty() || s.awaitsRetries() {
		wait := s.t.endGap()
		if s.t.cfg.LastRun {
			wait = copyPoll
		}
		loop.Stop(&d.timer)
		d.timer = s.t.rt.After(wait, s.endWhenEmpty)
		return
	}
	for _, sub := range s.subscriptions {
		sub.KeepQueue = true // in a last run, hopwire hand-over moves its messages
	}
	s.t.rt.Count(message.Followed)
	s.t.end(s)
}

// endMove stops the session's timers and handovers in both directions.
func (s *Session) endMove() {
	if d := s.departure; d != nil {
		s.stopHandovers()
		loop.Stop(&d.timer)
	}
	if a := s.arrival; a != nil {
		s.stopSource()
		loop.Stop(&a.end)
	}
	loop.Stop(&s.telling)
	s.arrival = nil
	s.departure = nil
}

// restoreMove continues a move after a restart.
func (s *Session) restoreMove() {
	if s.header.Unsettled {
		s.askLater()
	}
	if s.header.left() {
		s.depart()
	} else if len(s.header.Sources) > 0 {
		s.freeze()
		s.repeatCopies()
		s.arrive()
		s.advance()
	} else if s.jms != nil {
		s.t.rt.Soon(s.correctName)
	}
}
