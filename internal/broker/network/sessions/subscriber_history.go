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

// A subscriber gets no message that its history has. If a part of the history is on a broker that
// cannot be reached, it gets the messages that may be in that part marked as redelivered.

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

// withheld remembers a message that waits for the outcome of an XA branch of the previous run.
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

// withheldConsumed is Consumed for such a branch. The subscriber need not have connected since the
// start, so the subscription may have no History yet.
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

// isWithheld reports whether such a branch holds another copy of a message.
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
	// The first copy stays until it is acknowledged, so the second is not needed. One that was
	// postponed is gone, and the redeliveryPlugin brings it back.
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
// took the session's history.
func (s *subscriber) mayHaveForgotten(m *message.Message) bool {
	sent := network.SentAt(m)
	isOlder := sent != 0 && sent < s.restored && m.BrokerInTime >= s.restored
	return s.hasLostHistory && isOlder && message.Visited(m.BrokerPath, s.t.rt.ID)
}

// maxMarkedRuns keeps an offer small. It is twice the largest prefetch of ActiveMQ's client.
const maxMarkedRuns = 1 << 16

// markedMessages brings history.marked up to date, and returns it. What a consumer has given
// back is at the head of its subscription, and so in memory.
func (s *subscriber) markedMessages() *audit.Digest {
	marked := &s.history.marked
	d := s.durable(s.durableKey.Name)
	if s.history.hasOwnMarks || d == nil {
		return marked
	}
	s.history.hasOwnMarks = s.conn == nil
	d.Dest.Queue.EachPending(func(e *queue.Entry) bool {
		if e.RedeliveryCount() > 0 {
			marked.Keep(&e.Message.ID, e.Message.Destination.Name)
		}
		return marked.Runs() < maxMarkedRuns
	})
	return marked
}

// Postponed implements dest.History.
func (c consumerHistory) Postponed(delay time.Duration) {
	h := &c.s.header
	// The slack saves a write for most messages, and covers a scheduler that is behind.
	if due := c.s.t.rt.Wall() + delay.Milliseconds(); due+endGap.Milliseconds() > h.KeepUntil {
		h.KeepUntil = due + 2*endGap.Milliseconds()
		c.s.save()
	}
}

// historyGap says which messages the subscriber may have had on a broker whose history is missing.
type historyGap struct {
	// lost is when that broker can last have got a message; monotonic.
	lost time.Duration
	// left is when the subscriber has left that broker at the latest. Until then it may have had what
	// was published on that side of a partition.
	left time.Duration
	// wasFed means that an older copy may have handed it messages that another neighbour still keeps.
	wasFed bool
	// all means that it may also have had those that a session had before it left.
	all bool
	// isGuess means that nothing suggests another broker, except that one is away since the start.
	isGuess bool
	// stamp is that of the latest connection which is known to have been there, or 0. Only an offer
	// with at least this stamp ends the gap.
	stamp roaming.ConnectTime
	// followers has the brokers whose older copies have got the gap with a pull.
	followers map[message.BrokerID]roaming.Route
}

func (d *historyGap) addFollower(to roaming.Route) {
	if d.followers == nil {
		d.followers = map[message.BrokerID]roaming.Route{}
	}
	d.followers[to.Broker()] = to
}

// newGap returns a gap that covers no message yet.
func newGap() *historyGap { return &historyGap{lost: math.MinInt64, left: math.MinInt64} }

// at returns another broker's gap on this broker's clock.
func (d *pullGap) at(now time.Duration) *historyGap {
	age := max(0, d.Age)
	stayed := min(max(0, d.Stayed), age)
	return &historyGap{lost: now - age, left: now - age + stayed, wasFed: d.Fed, all: d.All}
}

// missingHistory returns nil unless the subscriber may have consumed messages on a broker whose
// history neither the session nor the offers of a claim have.
func (s *subscriber) missingHistory(cl *claim) *historyGap {
	h, now := &s.header, s.t.rt.Mono()
	latest := &offer{ConnectTime: h.ConnectTime, Taken: h.Taken}
	copies, adopted := len(s.subscriptions), h.ConnectTime == someStamp
	for _, o := range cl.offers {
		if o.ConnectTime > latest.ConnectTime {
			latest = o
		}
		copies += len(o.Subscriptions)
		adopted = adopted || o.ConnectTime == someStamp
	}
	// Copies from before the setting have collected the same messages, and have no history.
	if adopted && copies > 1 {
		return &historyGap{lost: now, left: now, all: true}
	}
	// Each neighbour of an absent broker says when it has lost that.
	var found *historyGap
	hasAsked := cl.conn != nil // an adoption asks nobody, so silence means nothing
	isTaken := latest.Taken    // the latest known session has a successor
	latestStamp := latest.ConnectTime
	for _, o := range cl.kept {
		if o.ConnectTime <= latest.ConnectTime {
			continue
		}
		found = cmp.Or(found, newGap())
		found.lost = max(found.lost, now-o.Lost)
		found.left = max(found.left, found.lost)
		mayBeCutOff := o.For != "" && s.t.directory.isAbsent(o.For) && !s.t.directory.isGone(o.For)
		if hasAsked && mayBeCutOff {
			found.left = now
		}
		found.wasFed = latest.Taken
		if o.ConnectTime > found.stamp {
			found.stamp = o.ConnectTime
			latestStamp = o.ConnectTime
			isTaken = o.Taken
		}
	}
	for _, o := range cl.offers {
		if o.Gap != nil {
			found = cmp.Or(found, newGap())
			inherited := o.Gap.at(now)
			found.lost = max(found.lost, inherited.lost)
			found.left = max(found.left, inherited.left)
			found.wasFed = found.wasFed || inherited.wasFed
		}
	}
	// The absent broker need not be a neighbour of any that can be reached.
	hasNoTrace := latest.ConnectTime == 0 && len(cl.kept) == 0
	// The late offer of an earlier connection lacks the missing history, and must not end the gap.
	var missed roaming.ConnectTime
	if hasAsked {
		missed = s.latestUnanswered(cl, latest.ConnectTime)
	}
	if isTaken {
		missed = max(missed, latestStamp+1) // the successor's stamp is at least that
	}
	if missed != 0 || (cl.incomplete && hasNoTrace) {
		return &historyGap{lost: now, left: now, stamp: missed}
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

// latestUnanswered returns the subscriber's latest connect, after a given one, to a
// neighbour for which nobody has answered. Its link may have failed unnoticed. It returns 0 if
// there is no such connect.
func (s *subscriber) latestUnanswered(cl *claim, after roaming.ConnectTime) roaming.ConnectTime {
	var latest roaming.ConnectTime
	for _, l := range s.t.directory.byClientID[s.header.ClientID] {
		hasOffered := slices.ContainsFunc(cl.offers, func(o *offer) bool {
			return !o.isOwn() && o.from.Broker() == l.peer
		})
		isKept := slices.ContainsFunc(cl.kept, func(o *offer) bool {
			return o.isOwn() && o.ConnectTime == l.ConnectTime
		})
		if l.Login == cl.Login && !l.Left && l.ConnectTime > after && !hasOffered && !isKept {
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

// markUnclaimedCopy marks the messages of a copy that the subscriber's later brokers have not
// taken. They go first, before the later brokers' own copies, which may have a mark.
func (s *subscriber) markUnclaimedCopy(cl *claim) {
	h, d := &s.header, s.durable(s.durableKey.Name)
	overlooks := func(o *offer) bool {
		return o.ConnectTime > h.ConnectTime && !slices.Contains(o.Sources, s.t.liveSource())
	}
	if d != nil && !h.Taken && slices.ContainsFunc(cl.offers, overlooks) {
		d.MarkPending()
	}
}

func (s *subscriber) beginGap(d *historyGap) {
	s.gap = d
	s.header.GapBefore = s.t.rt.Wall() - (s.t.rt.Mono() - d.left).Milliseconds()
	s.save()
	s.applyGap()
}

// restoreMarks is called after a restart. The late arrivals of a gap are still marked.
func (s *subscriber) restoreMarks() {
	s.restored = s.t.rt.Wall()
	if h := &s.header; h.left() && h.LeftAt != 0 {
		// The session has delivered nothing since it left, so it has forgotten no later message.
		lastSent := h.LeftAt
		if !h.Taken { // no successor has the history, so the timestamps alone decide
			lastSent += producerLead.Milliseconds()
		}
		s.restored = min(s.restored, lastSent)
	}
	s.announced = s.header.ConnectTime
	s.hasLostHistory = !s.header.Unsettled && !s.header.left()
	s.forgotten = s.header.GapBefore
	s.applyOffers()
}

// applyGap makes the session's durable subscriptions mark the messages of its gap.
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

// isMarked returns part.IsMarked for one of allDurables.
func (s *subscriber) isMarked(d *dest.Durable) bool {
	sub := s.subscriptions[jmsFilter]
	return sub != nil && slices.ContainsFunc(sub.Parts, func(p part) bool {
		return p.Name == d.Key.Name && p.IsMarked
	})
}

// noteForgotten takes from merged offers the time before which their histories may have gaps.
func (s *subscriber) noteForgotten(offers ...*offer) {
	for _, o := range offers {
		if !o.isOwn() {
			s.forgotten = max(s.forgotten, o.Forgotten)
		}
	}
}

// applyOffers marks what the brokers of some offers cannot vouch for.
func (s *subscriber) applyOffers(offers ...*offer) {
	for _, o := range offers {
		s.history.marked.Merge(o.Marked, maxMarkedRuns)
	}
	marksNothing := slices.ContainsFunc(offers, func(o *offer) bool { return !o.Marks })
	for _, d := range s.allDurables() {
		d.MarkArrivalsBefore(s.forgotten, s.t.network.ClockLeadMs())
		if marksNothing && s.gap != nil {
			d.MarkHandovers()
		}
	}
}

// forgottenForPull returns the value of pull.Forgotten. It includes this broker's own restart,
// because the older copy may keep a message until the subscriber is back there.
func (s *subscriber) forgottenForPull() int64 {
	if s.hasLostHistory {
		return max(s.forgotten, s.restored)
	}
	return s.forgotten
}

// gapForPull returns the value of pull.Gap.
func (s *subscriber) gapForPull() *pullGap {
	d := s.gap
	if d == nil {
		return nil
	}
	return &pullGap{Age: s.t.rt.Mono() - d.lost, All: d.all, Stayed: d.left - d.lost, Fed: d.wasFed}
}

// pulled gives a session that has left the gap of its successor, or ends that gap.
func (s *subscriber) pulled(p *pull) {
	// From now on, a message that comes back may be one that this session has handed over.
	s.hasLostHistory = s.hasLostHistory && s.isEmpty()
	switch d := p.Gap; {
	case d != nil && (s.gap == nil || s.gap.stamp != s.header.Follows):
		followed := d.at(s.t.rt.Mono())
		followed.stamp = s.header.Follows
		s.beginGap(followed)
	case d == nil && s.gap != nil && s.gap.stamp == s.header.Follows:
		s.clearGap()
		// The history that has ended the gap may lack what its broker delivered before a restart. The
		// successor relies on this session to mark such messages before it hands them over.
		s.forgotten = max(s.forgotten, p.Forgotten)
		s.applyOffers()
	}
}

// producerLead allows for a producer whose clock is ahead of all brokers' clocks.
const producerLead = 10 * time.Second

// endGap is called when a late offer has brought a history.
func (s *subscriber) endGap(o *offer) {
	d := s.gap
	if d == nil || o.ConnectTime < d.stamp || o.ConnectTime == standInStamp {
		return
	}
	for _, l := range s.t.directory.absentListings(s.header.ClientID, s.header.Login) {
		// A neighbour whose link is still down may have sent this offer through other brokers.
		hasOffered := !o.isOwn() && o.from.Broker() == l.peer && o.ConnectTime >= l.ConnectTime
		if !hasOffered || o.Taken { // a session that is taken lacks its successor's history
			return
		}
	}
	if o.ConnectTime == d.stamp {
		// That broker may have restarted long after the subscriber had left it. The subscriber cannot
		// have had the messages in between.
		left := s.header.GapBefore + s.t.network.ClockLeadMs()
		o.Forgotten = min(o.Forgotten, left+producerLead.Milliseconds())
	}
	s.clearGap()
	delete(d.followers, o.from.Broker()) // its offer is answered anyway
	s.endFollowedGaps(d.followers)
}

// endFollowedGaps repeats the last pulls, now without a gap. The older copies would otherwise give
// the gap back with their next offers.
func (s *subscriber) endFollowedGaps(followers map[message.BrokerID]roaming.Route) {
	s.t.rt.Soon(func() { // after the caller has stored the history
		s.WhenStored(func() {
			// While sources remain, each copy still gets a pull after the last of them.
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
	s.header.GapBefore = 0 // if it is not saved, a restart only marks more
	for _, d := range s.allDurables() {
		d.EndGap()
	}
}

// allDurables returns the subscription and its parts. The subscription may be new to the session.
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
