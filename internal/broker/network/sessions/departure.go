package sessions

import (
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

const (
	defaultFollowTimeout = 10 * time.Minute
	// A session that has left ends after two complete echoes, endGap apart. A message that was between
	// two brokers during the first echo has arrived by the second, or waits in a backlog.
	endGap = time.Minute
	// A session that has left, and has no handover running, repeats its claim at growing intervals to
	// find its successor.
	firstSearch = 5 * time.Second
	lastSearch  = 5 * time.Minute
	// progressInterval is the least time between two progress reports that are not Done.
	progressInterval = 500 * time.Millisecond
	// maxDueStall is how long the successor waits while only messages from after its pull leave. The
	// earlier ones may have expired or have no path. The next claim causes a pull that counts them
	// again, so this time must be shorter than firstSearch.
	maxDueStall = firstSearch - time.Second
	// allMessages is due from a subscription that is still being filled, and cannot be counted.
	allMessages = math.MaxInt64
)

// Handovers moves the messages of a durable subscription to its successor.
type Handovers interface {
	// HandOver forwards the messages of from along a path until Stop is called. It calls settled for
	// each message, with the sequence of its entry, in an event of its own. After an error the caller
	// must call Stop. If wasRefused is set, it prefers a path on which the successor is advertised. A
	// topic that a link on the path excludes takes another path, or waits. That is no error.
	HandOver(from *dest.Durable, via *roaming.Network, path []message.BrokerID, id store.DestID,
		key int64, wasRefused bool, settled func(seq uint64, err error)) (Handover, error)
	// HandOverLocally moves the messages of from within the broker, until from.EndDiversion. It calls
	// emptied during the dispatch of from.
	HandOverLocally(from, to *dest.Durable, emptied func())
	// Copy is like HandOver for copies of the wanted messages. It begins with the first round.
	Copy(from *dest.Durable, via *roaming.Network, path []message.BrokerID, id store.DestID,
		key int64, start roaming.CopyPosition, wanted func(*message.Message) bool) roaming.Copier
}

// Handover is a running handover to another broker.
type Handover interface {
	// Retry offers the messages again that no path has carried so far.
	Retry()
	// Stop ends the handover. The messages in flight stay in the subscription.
	Stop()
}

// departure is the state of a session that has left.
type departure struct {
	s          *session
	pull       *pull // the successor's latest pull, or nil
	to         roaming.Route
	running    map[*dest.Durable]Handover
	due        map[*dest.Durable]int64 // how many messages of the pulled source are still to go
	dueUpTo    uint64                  // the broker sequence when due was counted
	dueMovedAt time.Duration           // when due was last counted or lowered
	reported   time.Duration           // the time of the last progress report
	search     time.Duration           // the wait until the next claim that seeks the successor
	timer      loop.Timer              // for that claim, or for the end of the session

	copyTimer loop.Timer // reports progress while kept messages are being copied
	isEnding  bool       // the session is frozen, and ends when it is empty
	// expectsPull means that the successor is about to take the messages, or is taking them.
	expectsPull bool
	// wasRefused means that another broker has refused a message of the last handover, which took the
	// path of the pull. A bridge further along that path may forward only the other way.
	wasRefused bool

	asked      bool // a claim has asked whether the session may end, and no pull has come since
	answered   bool // the successor has sent its own claim since that claim
	wasCurrent bool // a successor has had all messages, and no handover has failed since
}

// leave gives up a session that has no connection to a later connection on another broker. It
// returns the session state for that broker.
func (s *session) leave(c *roaming.Claim) *sessionState {
	t, h := s.t, &s.header
	// The claim is that of a new successor. A known successor only needs the session state again.
	if c.ConnectTime > h.Follows {
		hadLeft := h.left()
		wasCurrent := !hadLeft || s.departure.wasCurrent
		s.endMove()
		h.Follows = c.ConnectTime
		h.OfflineSince = t.rt.Wall()
		if !hadLeft {
			h.LeftAt = t.rt.Wall()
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
	st := &sessionState{ConnectTime: h.ConnectTime, Born: h.Born, Taken: h.Taken}
	s.describe(st)
	return st
}

func (s *session) sendState(st *sessionState, to roaming.Route) {
	s.send(to, sessionMessage{State: st})
}

// depart puts the session into the state "left", in which it accepts no handed-over messages.
func (s *session) depart() {
	s.departure = &departure{s: s, search: firstSearch, expectsPull: true}
	loop.Stop(&s.history.asking)
	s.departure.stopForwarding()
	for _, sub := range s.durableSubscriptions() {
		if d := s.durable(sub.Durable); d != nil {
			d.Successor = nil
		}
	}
}

// describe copies the session's subscriptions, history and sources into st.
func (s *session) describe(st *sessionState) {
	st.Expiry = s.header.Expiry
	st.Consumed = map[string][2][]byte{}
	for filter, h := range s.history.consumed {
		st.Consumed[filter] = h.Encode()
	}
	st.Ended = maps.Clone(s.history.ended)
	st.Generation = s.header.Generation
	st.Asks = true
	st.Partial = s.header.Partial
	s.client.completeState(st)
	for _, sub := range s.Subscriptions() {
		st.Subscriptions = append(st.Subscriptions, sub.portable())
	}
	own := s.t.liveSource()
	// A session that is still arriving has frozen its own subscriptions.
	if slices.Contains(s.header.Sources, own) {
		own.ConnectTime = s.header.ConnectTime
	}
	st.Sources = append([]source{own}, s.header.Sources...)
	st.Sources = st.Sources[:min(len(st.Sources), maxSources)]
}

// portable returns a copy of a subscription without the fields that concern only one broker.
func (s *Subscription) portable() *Subscription {
	sub := new(*s)
	sub.Parts = nil
	sub.Made = 0
	sub.Copies = nil
	sub.Reads = nil
	sub.KeepQueue = false
	return sub
}

// stopForwarding ends the handovers. It starts the search for the successor, and the expiry timer.
func (d *departure) stopForwarding() {
	s := d.s
	d.stopHandovers()
	d.isEnding = false
	s.freeze()
	s.t.scheduleExpiry(s)
	d.pull = nil
	d.wasCurrent = false
	d.searchLater()
}

func (d *departure) stopHandovers() {
	for _, durable := range slices.SortedFunc(maps.Keys(d.running), byNumber) {
		d.running[durable].Stop()
	}
	d.running = map[*dest.Durable]Handover{}
	d.due = nil
}

func byNumber(a, b *dest.Durable) int { return int(a.Number()) - int(b.Number()) }

func (d *departure) searchLater() {
	s := d.s
	loop.Stop(&d.timer)
	d.timer = s.t.rt.After(d.search, func() {
		// A reachable successor answers the first repeated claim. After that, messages may expire here.
		if d.search > firstSearch && len(d.running) == 0 && d.expectsPull {
			d.expectsPull = false
			s.freeze()
		}
		d.search = min(2*d.search, lastSearch)
		s.t.network.Flood(s.claim(), nil)
		d.searchLater()
		s.endIfUnused()
		d.endIfSuperseded()
		if s.header.Divided && d.search == lastSearch && len(d.running) == 0 {
			d.stay(false)
		}
	})
}

// awaitsRetries reports whether the redeliveryPlugin may still return a message to the session.
func (d *departure) awaitsRetries() bool {
	s := d.s
	return s.t.rt.Wall() < s.header.KeepUntil && !s.t.dests.HavePostponedReturned()
}

// endIfSuperseded ends an empty session that has left, if this broker's sessions no longer move.
func (d *departure) endIfSuperseded() {
	s := d.s
	isCurrent := s.t.byClientID[s.header.ClientID] == s
	mayEnd := s.header.Taken && s.isEmpty() && !d.awaitsRetries()
	if s.hasStoppedMoving() && isCurrent && mayEnd && !s.t.rt.Stopping() {
		s.t.end(s)
	}
}

// onPull starts the handovers that the successor asks for.
func (d *departure) onPull(p *pull, from roaming.Route) {
	s := d.s
	h := &s.header
	if d.asked && d.pull != nil && p.All {
		// This pull answers the claim that asked whether the session may end, and may have come by
		// another path. The handovers keep their present path, and the wait for the end goes on.
		from = d.to
	}
	d.asked = false
	if d.isRedirectedBy(p, from) {
		d.stopForwarding()
	}
	wasForwardingAll := d.pull != nil && d.pull.All
	d.pull = p
	d.to = from
	d.due = map[*dest.Durable]int64{}
	d.dueUpTo = uint64(s.t.rt.Sequence())
	d.dueMovedAt = s.t.rt.Mono()
	h.Taken = !h.Divided
	h.OfflineSince = s.t.rt.Wall()
	if h.Taken { // the successor has stored the history
		s.history.settle()
		s.history.consumed = nil
	}
	s.save()
	loop.Stop(&s.expiry)
	d.expectsPull = true
	s.freeze()
	s.client.pulled(p)
	for _, sub := range s.Subscriptions() {
		if !d.moves(sub) {
			continue
		}
		to, wanted := p.To[sub.Filter]
		// The client has unsubscribed since. If it has subscribed again, that is a new subscription.
		isReplaced := to.Definition != "" && to.Definition != definitionOf(sub)
		switch {
		case isReplaced:
			s.removeReplaced(sub)
		case !wanted || sub.ConnectTime < p.Ended[sub.Filter]:
			s.remove(sub)
		case sub.ownsDurable() && to.ID != 0 && !d.handOver(sub, to):
			d.handoverFailed()
			return
		}
	}
	if !p.All {
		// Another pull must follow. It can be lost, so the session goes on looking for its successor.
		s.t.scheduleExpiry(s)
		d.searchLater()
		d.reportProgress()
		d.awaitCopies()
	} else if d.hasOutstayed() {
		d.endWhenEmpty()
	} else if !wasForwardingAll { // a repeated pull must not put off the end
		d.endAfter(s.t.cfg.FollowTimeout-s.t.endGap(), firstEcho)
	}
	d.wasCurrent = d.wasCurrent || s.isEmpty()
}

// hasOutstayed reports whether a broker that is about to be removed has handed a session's messages
// over for long enough. That time does not restart with each successor, as a client may move often.
func (d *departure) hasOutstayed() bool {
	s := d.s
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

// handOver starts the handovers of one subscription, and reports whether it could.
func (d *departure) handOver(sub *Subscription, to successor) bool {
	s := d.s
	all, times := s.durablesOf(sub)
	for i, durable := range all {
		// A filter that was subscribed while the session was arriving has no live part. Its Durable gets
		// what is published, but the session state lists it as a frozen source. A pull for kept messages
		// never means that Durable, although a stand-in may have the same connect time.
		only := d.pull.Only
		isMain := only != nil && !only.Kept && durable.Key.Name == sub.Durable
		awaitsMain := isMain && only.ConnectTime == s.header.ConnectTime
		awaited := awaitsMain || (only != nil && only.ConnectTime == times[i])
		if awaited && durable.IsFilling() {
			d.due[durable] = allMessages
		} else if awaited && durable.Size() > 0 {
			d.due[durable] = durable.Size()
		}
		if running := d.running[durable]; running != nil {
			running.Retry() // a link that opens anywhere in the network causes a pull
			continue
		}
		if !awaited && !d.pull.All {
			continue
		}
		handover, err := s.t.handovers.HandOver(durable, s.t.network, d.to.Path, to.ID, to.Key,
			d.wasRefused, func(seq uint64, err error) { d.settled(durable, seq, err) })
		if err != nil {
			return false
		}
		d.running[durable] = handover
	}
	return true
}

func (d *departure) settled(durable *dest.Durable, seq uint64, err error) {
	if err != nil {
		// The other path may fail too, so the handovers take the two paths in turn.
		_, isRefusal := errors.AsType[*message.Throwable](err)
		d.wasRefused = isRefusal && !d.wasRefused
		d.handoverFailed()
		return
	}
	d.search = firstSearch
	left, awaited := d.due[durable]
	if !awaited {
		return
	}
	now := d.s.t.rt.Mono()
	switch {
	case isDrained(durable): // messages that expire are never settled
		delete(d.due, durable)
	case left == allMessages:
	case message.Position(seq) > d.dueUpTo:
		// A message from after the pull has overtaken a topic that waits for its detour.
		if now > d.dueMovedAt+maxDueStall && !d.hasDueInFlight(durable) {
			delete(d.due, durable)
		}
	case left == 1:
		delete(d.due, durable)
	default:
		d.due[durable] = left - 1
		d.dueMovedAt = now
	}
	d.reportProgress()
}

// hasDueInFlight reports whether a message from before the pull is still unconfirmed.
func (d *departure) hasDueInFlight(durable *dest.Durable) (found bool) {
	durable.Dest.Queue.EachHeld(func(e *queue.Entry) {
		found = found || (e.Owner == any(durable.Bridge) && message.Position(e.Seq) <= d.dueUpTo)
	})
	return found
}

// handoverFailed lets the successor go on without the messages, which follow later.
func (d *departure) handoverFailed() {
	clear(d.due)
	d.reportProgress()
	d.s.header.OfflineSince = d.s.t.rt.Wall()
	d.stopForwarding()
}

// reportProgress tells the successor whether the source that it has pulled is done.
func (d *departure) reportProgress() {
	s := d.s
	now := s.t.rt.Mono()
	done := len(d.due) == 0
	tooSoon := !done && now < d.reported+progressInterval
	if d.pull.Only == nil || tooSoon {
		return
	}
	d.reported = now
	s.header.OfflineSince = s.t.rt.Wall() // a long handover must not let the session expire
	s.t.scheduleExpiry(s)
	s.send(d.to, sessionMessage{Progress: &progress{Number: d.pull.Number, Done: done}})
}

func (t *table) endGap() time.Duration { return min(endGap, t.cfg.FollowTimeout/2) }

// endEcho is one of the two echoes, endGap apart, that must precede the end of a session.
type endEcho int

const (
	firstEcho endEcho = iota
	secondEcho
)

// endAfter asks after a time whether any broker still has messages on their way here, and ends the
// session if none has at the second echo. A session with a queue stays, because a virtual topic
// feeds only the queues that exist.
func (d *departure) endAfter(wait time.Duration, echo endEcho) {
	s := d.s
	loop.Stop(&d.timer)
	hasQueue := func(x *Subscription) bool { return x.Queue != "" && d.moves(x) }
	if !s.t.cfg.LastRun && slices.ContainsFunc(s.Subscriptions(), hasQueue) {
		return
	}
	d.timer = s.t.rt.After(wait, func() {
		timer := d.timer
		echoed := func(incomplete bool) {
			switch {
			case d.timer != timer || s.t.rt.Stopping(): // the departure has moved on since the claim
			case !d.answered: // the successor cannot be reached, or has moved on
				d.handoverFailed()
			case !s.t.cfg.LastRun && (incomplete || s.t.directory.lostRelayWithin(s.ending().Age)):
				d.endAfter(s.t.cfg.FollowTimeout, firstEcho)
			case echo == firstEcho:
				d.endAfter(s.t.endGap(), secondEcho)
			default:
				d.endWhenEmpty()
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
func (d *departure) endWhenEmpty() {
	s := d.s
	d.isEnding = true
	s.freeze()
	if s.t.rt.Stopping() || !s.isEmpty() || d.awaitsRetries() {
		wait := s.t.endGap()
		if s.t.cfg.LastRun {
			wait = copyPoll
		}
		loop.Stop(&d.timer)
		d.timer = s.t.rt.After(wait, d.endWhenEmpty)
		return
	}
	if s.header.Divided {
		d.stay(true)
		return
	}
	for _, sub := range s.subscriptions {
		sub.KeepQueue = true // if this broker is being removed, hopwire hand-over moves the queue
	}
	s.t.rt.Count(message.Followed)
	s.t.end(s)
}

// awaitCopies keeps the successor waiting while kept or retained messages are still being read from
// the store.
func (d *departure) awaitCopies() {
	isFilling := (*dest.Durable).IsFilling
	if d.copyTimer != nil || !slices.ContainsFunc(slices.Collect(maps.Keys(d.due)), isFilling) {
		return
	}
	d.copyTimer = d.s.t.rt.After(copyPoll, func() {
		d.copyTimer = nil
		if d.s.departure != d || len(d.due) == 0 {
			return
		}
		maps.DeleteFunc(d.due, func(x *dest.Durable, _ int64) bool { return isDrained(x) })
		d.reportProgress()
		d.awaitCopies()
	})
}

// ending returns the roaming.Ending with which a session asks for messages on their way to it.
func (s *session) ending() *roaming.Ending {
	age := time.Duration(s.t.rt.Wall()-s.header.Created) * time.Millisecond
	e := &roaming.Ending{Age: max(0, age)}
	for _, sub := range s.Subscriptions() {
		if sub.Durable != "" && (s.departure == nil || s.departure.moves(sub)) {
			e.Topics = append(e.Topics, sub.Topic)
		}
	}
	return e
}

// endMove stops the session's timers and handovers in both directions.
func (s *session) endMove() {
	if d := s.departure; d != nil {
		d.stopHandovers()
		loop.Stop(&d.timer)
	}
	if a := s.arrival; a != nil {
		a.stopSource()
		loop.Stop(&a.end)
	}
	loop.Stop(&s.telling)
	s.arrival = nil
	s.departure = nil
}
