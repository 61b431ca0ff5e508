package mqttsession

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/roaming"
	"hopwire/internal/domain/message"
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
	// rejected is gone, and the redeliveryPlugin may bring it back.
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

// mayMissHistory reports whether the subscriber may have consumed messages on a broker whose
// history neither the session nor the offers of a claim have.
func (s *Session) mayMissHistory(cl *claim) bool {
	h := &s.header
	latest := &offer{Stamp: h.Stamp, Taken: h.left()}
	copies, adopted := len(s.subscriptions), h.Stamp == someStamp
	for _, o := range cl.offers {
		if o.Stamp > latest.Stamp {
			latest = o
		}
		copies += len(o.Subscriptions)
		adopted = adopted || o.Stamp == someStamp
	}
	// Copies from before the setting have collected the same messages, and have no history.
	if latest.Taken || (adopted && copies > 1) {
		return true
	}
	if cl.doubt && copies == 0 { // the absent broker need not be a neighbour of this one
		return true
	}
	for _, l := range s.t.directory.byClientID[h.ClientID] {
		hasOffered := slices.ContainsFunc(cl.offers, func(o *offer) bool {
			return o.from.Broker() == l.peer
		})
		if l.Login == cl.Login && !l.Left && l.Stamp > latest.Stamp && !hasOffered {
			return true
		}
	}
	return len(s.subscriptions) > 0 && s.t.directory.missesPeerSince(latest.Stamp)
}

// missesPeerSince reports whether a neighbour was lost after a connect, and has not been linked
// since this broker started. It may have had the subscriber while this broker was down.
func (d *directory) missesPeerSince(connect roaming.Stamp) bool {
	for id, p := range d.peers {
		if !p.heard && !d.t.network.IsNeighbour(id) && p.Lost >= connect.Since(0).Milliseconds() {
			return true
		}
	}
	return false
}

// doubtUnclaimedCopy marks the messages of a copy that the subscriber's later brokers have not
// taken. They go first, before the later brokers' own copies, which may have a mark.
func (s *Session) doubtUnclaimedCopy(cl *claim) {
	h, d := &s.header, s.durable(s.jms.key.Name)
	own := source{Broker: s.t.rt.ID, Stamp: livePart}
	overlooks := func(o *offer) bool { return o.Stamp > h.Stamp && !slices.Contains(o.Sources, own) }
	if d != nil && !h.Taken && slices.ContainsFunc(cl.offers, overlooks) {
		d.DoubtPending()
	}
}

// applyDoubt makes the session's durable subscriptions mark old messages, if a history is missing.
func (s *Session) applyDoubt() {
	for _, d := range s.allDurables() {
		d.DoubtArrivalsBefore(s.jms.forgotten)
		if s.jms.doubted {
			d.Doubt()
		}
	}
}

// endDoubt is called when a late offer has brought a history.
func (s *Session) endDoubt() {
	if s.t.directory.absentHolds(s.header.ClientID, s.header.Login) {
		return
	}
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
