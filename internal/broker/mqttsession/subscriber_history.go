package mqttsession

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A subscriber gets no message that its history has. If a part of the history is on a broker that
// cannot be reached, it gets the messages that may be in that part marked as redelivered.

// consumerHistory is the dest.History of a session of Subscribers.
type consumerHistory struct {
	s *Session
	d *dest.Durable
}

func unfinishedOf(m *message.Message) unfinished {
	return unfinished{jmsFilter, m.ID, m.Destination.Name}
}

// Consumed implements dest.History.
func (c consumerHistory) Consumed(e *queue.Entry) {
	s, m := c.s, e.Message
	if len(s.jms.delivered) > 0 {
		delete(s.jms.delivered, unfinishedOf(m))
	}
	if !s.header.left() {
		s.Consumed(jmsFilter, &m.ID, m.Destination)
	}
}

// Repeats implements dest.History.
func (c consumerHistory) Repeats(e *queue.Entry) bool {
	s, m := c.s, e.Message
	h := s.historyOf(jmsFilter)
	if !s.header.Unsettled || h == nil {
		return false
	}
	// The first copy stays until it is acknowledged, so the second is not needed. One that was
	// postponed is gone, and the redeliveryPlugin brings it back.
	first, wasDelivered := s.jms.delivered[unfinishedOf(m)]
	isSecond := wasDelivered && first != e.Seq && c.d.Dest.Queue.HeldEntry(first) != nil
	if isSecond || h.Has(m) {
		return true
	}
	if s.jms.delivered == nil {
		s.jms.delivered = map[unfinished]uint64{}
	}
	s.jms.delivered[unfinishedOf(m)] = e.Seq
	return false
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

// doubt says which messages the subscriber may have had on a broker whose history is missing.
type doubt struct {
	// lost is when that broker can last have got a message; monotonic.
	lost time.Duration
	// all means that it may also have had those that a session had before it left.
	all bool
	// stamp is that of the latest connection which is known to have been there, or 0.
	stamp roaming.Stamp
}

// missingHistory returns nil unless the subscriber may have consumed messages on a broker whose
// history neither the session nor the offers of a claim have.
func (s *Session) missingHistory(cl *claim) *doubt {
	h, now := &s.header, s.t.rt.Mono()
	latest := &offer{Stamp: h.Stamp, Taken: h.Taken}
	copies, adopted := len(s.subscriptions), h.Stamp == someStamp
	for _, o := range cl.offers {
		if o.Stamp > latest.Stamp {
			latest = o
		}
		copies += len(o.Subscriptions)
		adopted = adopted || o.Stamp == someStamp
	}
	// Copies from before the setting have collected the same messages, and have no history.
	if adopted && copies > 1 {
		return &doubt{lost: now, all: true}
	}
	// Each neighbour of an absent broker says when it has lost that.
	var found *doubt
	isTaken := latest.Taken // the latest known session has a successor
	for _, o := range cl.kept {
		if o.Stamp <= latest.Stamp {
			continue
		}
		found = cmp.Or(found, &doubt{lost: math.MinInt64})
		found.lost = max(found.lost, now-o.Lost)
		if o.Stamp > found.stamp {
			found.stamp = o.Stamp
			isTaken = o.Taken
		}
	}
	for _, o := range cl.offers {
		if o.Doubt != nil {
			found = cmp.Or(found, &doubt{lost: math.MinInt64})
			found.lost = max(found.lost, now-max(0, o.Doubt.Age))
		}
	}
	// The absent broker need not be a neighbour of any that can be reached.
	isUnknown := isTaken || (cl.doubt && copies == 0 && found == nil)
	if isUnknown || s.hasSilentNeighbour(cl, latest.Stamp) {
		return &doubt{lost: now}
	}
	if len(s.subscriptions) > 0 && s.t.directory.missesPeerSince(latest.Stamp) {
		found = cmp.Or(found, &doubt{lost: math.MinInt64})
		found.lost = max(found.lost, s.t.rt.Started)
	}
	return found
}

// hasSilentNeighbour reports whether a neighbour has had the subscriber after a connect, and nobody
// has answered for it. Its link may have failed unnoticed.
func (s *Session) hasSilentNeighbour(cl *claim, after roaming.Stamp) bool {
	for _, l := range s.t.directory.byClientID[s.header.ClientID] {
		hasOffered := slices.ContainsFunc(cl.offers, func(o *offer) bool {
			return !o.isOwn() && o.from.Broker() == l.peer
		})
		isKept := slices.ContainsFunc(cl.kept, func(o *offer) bool {
			return o.isOwn() && o.Stamp == l.Stamp
		})
		if l.Login == cl.Login && !l.Left && l.Stamp > after && !hasOffered && !isKept {
			return true
		}
	}
	return false
}

// missesPeerSince reports whether a neighbour was lost after a connect, and has not been linked
// since this broker started. It may have had the subscriber while this broker was down.
func (d *directory) missesPeerSince(connect roaming.Stamp) bool {
	for id, p := range d.peers {
		isMissed := !p.heard && d.t.network.Directory().State(id) == network.PeerAway
		if isMissed && p.Lost >= connect.Since(0).Milliseconds() {
			return true
		}
	}
	return false
}

// doubtUnclaimedCopy marks the messages of a copy that the subscriber's later brokers have not
// taken. They go first, before the later brokers' own copies, which may have a mark.
func (s *Session) doubtUnclaimedCopy(cl *claim) {
	h, d := &s.header, s.durable(s.jms.key.Name)
	overlooks := func(o *offer) bool {
		return o.Stamp > h.Stamp && !slices.Contains(o.Sources, s.t.liveSource())
	}
	if d != nil && !h.Taken && slices.ContainsFunc(cl.offers, overlooks) {
		d.DoubtPending()
	}
}

func (s *Session) beginDoubt(d *doubt) {
	s.jms.doubt = d
	s.applyDoubt()
}

// applyDoubt makes the session's durable subscriptions mark the messages of its doubt.
func (s *Session) applyDoubt() {
	doubt := s.jms.doubt
	if doubt == nil {
		return
	}
	for _, d := range s.allDurables() {
		if s.isMarked(d) {
			continue
		}
		d.DoubtOlder(s.t.rt.Mono() - doubt.lost)
		if doubt.all {
			d.DoubtPending()
		}
	}
}

// isMarked returns part.IsMarked for one of allDurables.
func (s *Session) isMarked(d *dest.Durable) bool {
	sub := s.subscriptions[jmsFilter]
	return sub != nil && slices.ContainsFunc(sub.Parts, func(p part) bool {
		return p.Name == d.Key.Name && p.IsMarked
	})
}

// applyOffers marks what the brokers of some offers cannot vouch for.
func (s *Session) applyOffers(offers ...*offer) {
	marksNothing := slices.ContainsFunc(offers, func(o *offer) bool { return !o.Marks })
	for _, d := range s.allDurables() {
		d.DoubtArrivalsBefore(s.jms.forgotten)
		if marksNothing && s.jms.doubt != nil {
			d.DoubtHandovers()
		}
	}
}

// doubtForPull returns the value of pull.Doubt.
func (s *Session) doubtForPull() *pullDoubt {
	d := s.jms.doubt
	if d == nil {
		return nil
	}
	return &pullDoubt{Age: s.t.rt.Mono() - d.lost, All: d.all}
}

// followDoubt gives a session that has left the doubt of its successor, which may be nil.
func (s *Session) followDoubt(d *pullDoubt) {
	switch {
	case d != nil && (s.jms.doubt == nil || s.jms.doubt.stamp != s.header.Follows):
		s.beginDoubt(&doubt{lost: s.t.rt.Mono() - max(0, d.Age), all: d.All, stamp: s.header.Follows})
	case d == nil && s.jms.doubt != nil && s.jms.doubt.stamp == s.header.Follows:
		s.clearDoubt()
	}
}

// endDoubt is called when a late offer has brought a history.
func (s *Session) endDoubt(o *offer) {
	d := s.jms.doubt
	if d == nil || o.Stamp < d.stamp || o.Stamp == standInStamp {
		return
	}
	if !s.t.directory.absentHolds(s.header.ClientID, s.header.Login) {
		s.clearDoubt()
	}
}

func (s *Session) clearDoubt() {
	s.jms.doubt = nil
	for _, d := range s.allDurables() {
		d.EndDoubt()
	}
}

// allDurables returns the subscription and its parts. The subscription may be new to the session.
func (s *Session) allDurables() []*dest.Durable {
	if sub := s.subscriptions[jmsFilter]; sub != nil {
		all, _ := s.durablesOf(sub)
		return all
	}
	if d := s.durable(s.jms.key.Name); d != nil {
		return []*dest.Durable{d}
	}
	return nil
}
