package sessions

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A subscriber receives no message that is in its history. If some of the history is on a broker
// that cannot be reached, the messages that it may contain get the redelivered flag.

// consumerHistory is the dest.History of a session of Subscribers.
type consumerHistory struct {
	s *subscriber
	d *dest.Durable
}

func unfinishedOf(m *message.Message) unfinished {
	return unfinished{jmsFilter, m.ID, m.Destination.Name}
}

// Consumed implements dest.History.
func (c consumerHistory) Consumed(e *queue.Entry) {
	s, m := c.s, e.Message
	if len(s.delivered) > 0 {
		delete(s.delivered, unfinishedOf(m))
	}
	if !s.header.left() {
		s.history.add(jmsFilter, &m.ID, m.Destination)
	}
}

// withheld remembers a message that waits for the outcome of an XA branch from before the restart.
func (t *Subscribers) withheld(w dest.Withheld) {
	s := t.sessionOfPart(w.Sub)
	if s == nil {
		return
	}
	if s.withheld == nil {
		s.withheld = map[unfinished]dest.Withheld{}
	}
	s.withheld[unfinished{jmsFilter, w.ID, w.Topic.Name}] = w
}

// withheldConsumed adds to the history a message that an XA branch from before the restart has
// consumed. The subscriber need not have connected since, so its dest.History may not be set yet.
func (t *Subscribers) withheldConsumed(w dest.Withheld) {
	s := t.sessionOfPart(w.Sub)
	if s == nil {
		return
	}
	delete(s.withheld, unfinished{jmsFilter, w.ID, w.Topic.Name})
	if !s.header.left() {
		s.history.add(jmsFilter, &w.ID, w.Topic)
	}
}

// isWithheld reports whether an XA branch from before the restart holds another copy of a message.
func (s *subscriber) isWithheld(m *message.Message) bool {
	w, was := s.withheld[unfinishedOf(m)]
	return was && w.Lasts()
}

// Repeats implements dest.History.
func (c consumerHistory) Repeats(e *queue.Entry) bool {
	s, m := c.s, e.Message
	s.history.hasOwnMarks = false // the consumer may give the message back
	h := s.history.of(jmsFilter)
	if !s.header.Unsettled || h == nil {
		return false
	}
	// The first copy of a message stays until it is acknowledged, so a second is not needed. But a
	// postponed first copy has left the queue, so the copy from the redeliveryPlugin must pass.
	first, wasDelivered := s.delivered[unfinishedOf(m)]
	isSecond := wasDelivered && first != e.Seq && c.d.Dest.Queue.HeldEntry(first) != nil
	if isSecond || s.isWithheld(m) || h.Has(m) {
		return true
	}
	if s.delivered == nil {
		s.delivered = map[unfinished]uint64{}
	}
	s.delivered[unfinishedOf(m)] = e.Seq
	if s.history.marked.Has(m) || s.mayHaveForgotten(m) {
		c.d.Dest.MarkRedelivered(e)
	}
	return false
}

// mayHaveForgotten reports whether a message has come back that was on this broker before a restart
// lost the session's history.
func (s *subscriber) mayHaveForgotten(m *message.Message) bool {
	sent := network.SentAt(m)
	isOlder := sent != 0 && sent < s.restored && m.BrokerInTime >= s.restored
	return s.hasLostHistory && isOlder && message.Visited(m.BrokerPath, s.t.rt.ID)
}

// maxMarkedRuns limits the messages with the redelivered flag that a session state lists, in runs
// of consecutive messages. It is twice the largest prefetch of ActiveMQ's client.
const maxMarkedRuns = 1 << 16

// markedMessages updates and returns the set of messages that have the redelivered flag. Those that
// a consumer has given back are at the head of the subscription, and so in memory.
func (s *subscriber) markedMessages() *audit.Digest {
	marked := &s.history.marked
	d := s.durable(s.durableKey.Name)
	if s.history.hasOwnMarks || d == nil {
		return marked
	}
	s.history.hasOwnMarks = s.conn == nil
	s.markUndecided()
	d.Dest.Queue.EachPending(func(e *queue.Entry) bool {
		if e.RedeliveryCount() > 0 {
			marked.Keep(&e.Message.ID, e.Message.Destination.Name)
		}
		return marked.Runs() < maxMarkedRuns
	})
	return marked
}

// markUndecided adds to the marked messages those that a transaction still holds after their
// consumer has closed, such as a prepared XA branch. The subscriber has seen these messages, but
// they are neither in the history nor pending.
func (s *subscriber) markUndecided() {
	d := s.durable(s.durableKey.Name)
	if d == nil || d.InUse() {
		return
	}
	d.Dest.Queue.EachHeld(func(e *queue.Entry) {
		m := e.Message
		if seq, wasDelivered := s.delivered[unfinishedOf(m)]; wasDelivered && seq == e.Seq {
			s.history.marked.Keep(&m.ID, m.Destination.Name)
		}
	})
}

// Postponed implements dest.History.
func (c consumerHistory) Postponed(delay time.Duration) {
	h := &c.s.header
	// Adding endGap saves a write for most messages, and covers a scheduler that is behind.
	if due := c.s.t.rt.Wall() + delay.Milliseconds(); due+endGap.Milliseconds() > h.KeepUntil {
		h.KeepUntil = due + 2*endGap.Milliseconds()
		c.s.save()
	}
}

// historyGap says which messages the subscriber may have had on a broker whose history is missing.
type historyGap struct {
	// lost is the last time at which the unreachable broker can have received a message; monotonic.
	lost time.Duration
	// left is the latest time at which the subscriber can have left the unreachable broker. Until then
	// it may have received what was published on that side of a partition.
	left time.Duration
	// wasFed means that an older copy of the session may have handed the unreachable broker messages
	// which another neighbour still keeps.
	wasFed bool
	// all means that the subscriber may have received any pending message on another broker.
	all bool
	// isGuess means that the only sign of another broker is a peer that has been away since the start.
	isGuess bool
	// connect is the latest known connect time on the unreachable broker, or 0. Only a session state
	// that is at least as recent ends the gap.
	connect roaming.ConnectTime
	// followers has the earlier brokers of the session that a pull has told of the gap.
	followers map[message.BrokerID]roaming.Route
}

func (d *historyGap) addFollower(to roaming.Route) {
	if d.followers == nil {
		d.followers = map[message.BrokerID]roaming.Route{}
	}
	d.followers[to.Broker()] = to
}

func newGap() *historyGap { return &historyGap{lost: math.MinInt64, left: math.MinInt64} }

// gapOfAll returns the gap of a subscriber that may have received any message so far.
func (s *subscriber) gapOfAll() *historyGap {
	now := s.t.rt.Mono()
	return &historyGap{lost: now, left: now, all: true}
}

// at converts another broker's gap to this broker's clock.
func (d *pullGap) at(now time.Duration) *historyGap {
	age := max(0, d.Age)
	stayed := min(max(0, d.Stayed), age)
	return &historyGap{lost: now - age, left: now - age + stayed, wasFed: d.Fed, all: d.All}
}

// missingHistory returns nil unless the subscriber may have consumed messages on a broker whose
// history neither the session nor the claim's session states have.
func (s *subscriber) missingHistory(cl *claim) *historyGap {
	h, now := &s.header, s.t.rt.Mono()
	latest := &sessionState{ConnectTime: h.ConnectTime, Taken: h.Taken}
	adopted := h.ConnectTime == someTime || h.WasSeparate
	for _, st := range cl.states {
		if st.ConnectTime > latest.ConnectTime {
			latest = st
		}
		adopted = adopted || st.ConnectTime == someTime || (st.WasSeparate && !st.Taken)
	}
	// Copies from before sessions could move have collected the same messages, and have no history.
	if adopted && s.countOrigins(cl) > 1 {
		return s.gapOfAll()
	}
	// Each neighbour of an absent broker says when it lost its link to that broker.
	var found *historyGap
	hasAsked := cl.conn != nil // an adoption sends no claim first, so no answer is missing
	isTaken := latest.Taken    // the latest known session has a successor
	latestTime := latest.ConnectTime
	for _, st := range cl.kept {
		if st.ConnectTime <= latest.ConnectTime {
			continue
		}
		found = cmp.Or(found, newGap())
		found.lost = max(found.lost, now-st.Lost)
		found.left = max(found.left, found.lost)
		mayBeCutOff := st.For != "" && s.t.directory.isAbsent(st.For) && !s.t.directory.isGone(st.For)
		if hasAsked && mayBeCutOff {
			found.left = now
			// A TTL may keep the claim from a broker that still gets messages from its other peers.
			if !s.t.outlivesBrokers() {
				found.lost = now
			}
		}
		found.wasFed = latest.Taken
		if st.ConnectTime > found.connect {
			found.connect = st.ConnectTime
			latestTime = st.ConnectTime
			isTaken = st.Taken
		}
	}
	for _, st := range cl.states {
		if st.Gap != nil {
			found = cmp.Or(found, newGap())
			inherited := st.Gap.at(now)
			found.lost = max(found.lost, inherited.lost)
			found.left = max(found.left, inherited.left)
			found.wasFed = found.wasFed || inherited.wasFed
		}
	}
	// The subscriber may come from an absent broker that no reachable broker has as a neighbour.
	hasNoTrace := latest.ConnectTime == 0 && len(cl.kept) == 0
	// The late state of an earlier connection lacks the missing history, and must not end the gap.
	var missed roaming.ConnectTime
	if hasAsked {
		missed = s.latestUnanswered(cl, latest.ConnectTime)
	}
	if isTaken {
		missed = max(missed, latestTime+1) // a successor's connect time is later than latestTime
	}
	if missed != 0 || (cl.incomplete && hasNoTrace) {
		return &historyGap{lost: now, left: now, connect: missed}
	}
	if len(s.subscriptions) > 0 && s.t.directory.missesPeerSince(latest.ConnectTime) {
		isGuess := found == nil && latest.ConnectTime == h.ConnectTime && !h.Unsettled
		found = cmp.Or(found, newGap())
		found.isGuess = isGuess
		found.lost = max(found.lost, s.t.rt.Started)
		found.left = now
	}
	return found
}

// latestUnanswered returns the subscriber's latest connect time, later than after, on a neighbour
// for which no session state has come. That neighbour's link may have failed unnoticed. It returns
// 0 if there is no such connect.
func (s *subscriber) latestUnanswered(cl *claim, after roaming.ConnectTime) roaming.ConnectTime {
	var latest roaming.ConnectTime
	for _, l := range s.t.directory.byClientID[s.header.ClientID] {
		hasSentState := slices.ContainsFunc(cl.states, func(st *sessionState) bool {
			return !st.isOwn() && st.from.Broker() == l.peer
		})
		isKept := slices.ContainsFunc(cl.kept, func(st *sessionState) bool {
			return st.isOwn() && st.ConnectTime == l.ConnectTime
		})
		if l.Login == cl.Login && !l.Left && l.ConnectTime > after && !hasSentState && !isKept {
			latest = max(latest, l.ConnectTime)
		}
	}
	return latest
}

// missesPeerSince reports whether a neighbour was lost after a connect, and has not been linked
// since this broker started. It may have had the subscriber while this broker was down.
func (d *directory) missesPeerSince(connect roaming.ConnectTime) bool {
	connectedAt := d.t.network.WallTimeOf(connect)
	for id, p := range d.peers {
		isMissed := !p.heard && d.t.network.Directory().State(id) == network.PeerAway
		if isMissed && p.Lost >= connectedAt {
			return true
		}
	}
	return false
}

// markUnclaimedCopy sets the redelivered flag in this broker's copy of the subscription, if the
// subscriber's later brokers have not taken it. Its messages go before those brokers' own copies,
// which may have the flag.
func (s *subscriber) markUnclaimedCopy(cl *claim) {
	h, d := &s.header, s.durable(s.durableKey.Name)
	if d == nil || h.Taken {
		return
	}
	for _, st := range cl.states {
		switch {
		case st.ConnectTime <= h.ConnectTime, slices.Contains(st.Sources, s.t.liveSource()):
		case st.Unused > producerLead && !s.t.network.Directory().AnyAway():
			// A copy that has left for a connect which never completed stays unclaimed until the
			// subscriber returns. The later broker has delivered nothing that was sent meanwhile.
			used := s.t.rt.Wall() - st.Unused.Milliseconds()
			d.MarkPendingUntil(used + s.t.network.ClockLeadMs() + producerLead.Milliseconds())
		default:
			d.MarkPending()
		}
	}
}

func (s *subscriber) beginGap(d *historyGap) {
	s.gap = d
	s.header.GapBefore = s.t.rt.Wall() - (s.t.rt.Mono() - d.left).Milliseconds()
	s.save()
	s.applyGap()
}

// restoreMarks is called after a restart, so that the messages which arrive late and fall into a
// gap of the history still get the redelivered flag.
func (s *subscriber) restoreMarks() {
	s.restored = s.t.rt.Wall()
	if h := &s.header; h.left() && h.LeftAt != 0 {
		// The session has delivered nothing since it left, so it has forgotten no later message.
		lastSent := h.LeftAt
		if !h.Taken { // no successor has the history, so the timestamps alone decide
			lastSent += producerLead.Milliseconds()
		}
		s.restored = min(s.restored, lastSent)
		if h.Taken && h.Forgotten != nil { // the successor has the history, so the restart has lost none
			s.restored = *h.Forgotten
		}
	}
	s.announced = s.header.ConnectTime
	s.hasLostHistory = !s.header.Unsettled && !s.header.left()
	s.forgotten = s.header.GapBefore
	s.applyStates()
}

// applyGap makes the session's durable subscriptions flag the messages in the gap as redelivered.
func (s *subscriber) applyGap() {
	gap := s.gap
	if gap == nil {
		return
	}
	for _, d := range s.allDurables() {
		if s.isMarked(d) && !gap.wasFed {
			continue
		}
		d.BeginGap(s.t.rt.Mono()-gap.lost, s.t.rt.Mono()-gap.left)
		if gap.isGuess {
			d.SpareLocal()
		}
		if gap.all {
			d.MarkPending()
		}
	}
}

func (s *subscriber) isMarked(d *dest.Durable) bool {
	sub := s.subscriptions[jmsFilter]
	return sub != nil && slices.ContainsFunc(sub.Parts, func(p part) bool {
		return p.Name == d.Key.Name && p.IsMarked
	})
}

// noteForgotten records the time before which the merged session states' histories may have gaps.
func (s *subscriber) noteForgotten(states ...*sessionState) {
	for _, st := range states {
		if !st.isOwn() {
			s.forgotten = max(s.forgotten, st.Forgotten)
		}
	}
}

// applyStates sets the redelivered flag on the messages that, according to some session states, the
// subscriber may have received already.
func (s *subscriber) applyStates(states ...*sessionState) {
	for _, st := range states {
		s.history.marked.Merge(st.Marked, maxMarkedRuns)
	}
	marksNothing := slices.ContainsFunc(states, func(st *sessionState) bool { return !st.Marks })
	for _, d := range s.allDurables() {
		d.MarkArrivalsBefore(s.forgotten, s.t.network.ClockLeadMs())
		if marksNothing && s.gap != nil {
			d.MarkHandovers()
		}
	}
}

// forgottenForPull returns the time before which the history may be incomplete. This broker's own
// restart counts too, because an earlier broker may keep a message until the subscriber returns.
func (s *subscriber) forgottenForPull() int64 {
	if s.hasLostHistory {
		return max(s.forgotten, s.restored)
	}
	return s.forgotten
}

func (s *subscriber) gapForPull() *pullGap {
	d := s.gap
	if d == nil {
		return nil
	}
	return &pullGap{Age: s.t.rt.Mono() - d.lost, All: d.all, Stayed: d.left - d.lost, Fed: d.wasFed,
		Previous: max(d.connect, s.header.Merged)}
}

// pulled gives a session that has left the gap of its successor, or ends that gap.
func (s *subscriber) pulled(p *pull) {
	// From now on, a message that comes back may be one that this session has handed over.
	s.hasLostHistory = s.hasLostHistory && s.isEmpty()
	s.noteMissedMove(p)
	switch d := p.Gap; {
	case d != nil && (s.gap == nil || s.gap.connect != s.header.Follows):
		followed := d.at(s.t.rt.Mono())
		followed.connect = s.header.Follows
		s.beginGap(followed)
	case d == nil && s.gap != nil && s.gap.connect == s.header.Follows:
		s.clearGap()
		// The history that has ended the gap may lack what its broker delivered before a restart. The
		// successor relies on this session to flag such messages as redelivered before handing them over.
		s.forgotten = max(s.forgotten, p.Forgotten)
		s.applyStates()
	}
	if h, at := &s.header, max(s.restored, s.forgotten); h.Forgotten == nil || *h.Forgotten != at {
		h.Forgotten = &at
		s.save()
	}
}

// noteMissedMove handles a pull which shows that the subscriber was on a third broker between this
// session's connect and the claim that this session has left for.
func (s *subscriber) noteMissedMove(p *pull) {
	if p.Gap == nil || p.Gap.Previous <= s.header.ConnectTime {
		return
	}
	if p.ConnectTime == s.leftFor || p.Gap.Previous < s.leftFor {
		for _, d := range s.allDurables() {
			d.MissedMove()
		}
	}
}

// producerLead allows for a producer whose clock is ahead of all brokers' clocks.
const producerLead = 10 * time.Second

// endGap ends the session's historyGap if a late session state has brought the missing history.
func (s *subscriber) endGap(st *sessionState) {
	d := s.gap
	if d == nil || st.ConnectTime < d.connect || st.ConnectTime == standInTime {
		return
	}
	if st.Taken && st.ConnectTime > s.header.Merged && !s.header.left() {
		// The history has gone to a successor whose session state has not come yet.
		d.connect = st.ConnectTime + 1
		return
	}
	for _, l := range s.t.directory.absentListings(s.header.ClientID, s.header.Login) {
		// A neighbour whose link is still down may have sent this state through other brokers.
		hasSentState := !st.isOwn() && st.from.Broker() == l.peer && st.ConnectTime >= l.ConnectTime
		if !hasSentState || st.Taken { // a Taken state lacks what its successor has added to the history
			return
		}
	}
	if st.ConnectTime == d.connect {
		// The state's broker may have restarted long after the subscriber had left it. The subscriber
		// cannot have received the messages that were sent in between.
		left := s.header.GapBefore + s.t.network.ClockLeadMs()
		st.Forgotten = min(st.Forgotten, left+producerLead.Milliseconds())
	}
	s.clearGap()
	delete(d.followers, st.from.Broker()) // that broker gets a pull for its session state anyway
	s.endFollowedGaps(d.followers)
}

// endFollowedGaps repeats the last pulls, now without a gap. The earlier brokers would otherwise
// give the gap back with their next session states.
func (s *subscriber) endFollowedGaps(followers map[message.BrokerID]roaming.Route) {
	s.t.rt.Soon(func() { // after the caller has stored the history
		s.WhenStored(func() {
			// While sources remain, each earlier broker will still get a pull when the last source is done.
			if s.arrival == nil || len(s.header.Sources) > 0 {
				return
			}
			for _, broker := range slices.Sorted(maps.Keys(followers)) {
				s.arrival.pull(followers[broker], &pull{All: true})
			}
		})
	})
}

func (s *subscriber) clearGap() {
	s.gap = nil
	s.header.GapBefore = 0 // if this is not saved, a restart only flags more as redelivered
	for _, d := range s.allDurables() {
		d.EndGap()
	}
}

func (s *subscriber) allDurables() []*dest.Durable {
	if sub := s.subscriptions[jmsFilter]; sub != nil {
		all, _ := s.durablesOf(sub)
		return all
	}
	if d := s.durable(s.durableKey.Name); d != nil {
		return []*dest.Durable{d}
	}
	return nil
}
