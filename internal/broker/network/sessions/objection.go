package sessions

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// No broker forgets anything about a move because time has passed. It floods a claim, and forgets
// only if the echo is complete: every broker has answered, and none objects. Timers only decide
// when the claim is sent.

const (
	// tellDelay batches the unsubscribes that the session's earlier brokers must hear of.
	tellDelay = 100 * time.Millisecond
	// A message that has waited this long for a link is a backlog, and not ordinary traffic.
	backlogAge = time.Second
)

// HasObjection implements roaming.Sessions.
func (t *table) HasObjection(c *roaming.Claim, from roaming.Route) bool {
	if c.Ending != nil {
		return t.mayHaveMessagesFor(c.Ending, from)
	}
	if t.directory.absentHolds(c.ClientID, c.Login) {
		return true
	}
	s := t.byClientID[c.ClientID]
	if c.Doubted != 0 { // the mark ends only if no other session is left
		cl := t.claims[c.ClientID]
		isConnecting := cl != nil && cl.Login == c.Login
		return isConnecting || (s != nil && !s.header.Pinned && s.claim().Login == c.Login)
	}
	if s == nil || !s.header.left() || s.header.Login != c.Login {
		return false
	}
	// For a connect, object only if this session may still hold messages that the history must filter.
	return c.State != roaming.Connecting || !s.departure.wasCurrent
}

// mayHaveMessagesFor reports whether messages for the broker of a session that wants to end still
// wait here, or may wait on an absent neighbour. They may have passed the successor's broker before
// the session came there, and then only the old subscription can catch them.
func (t *table) mayHaveMessagesFor(e *roaming.Ending, from roaming.Route) bool {
	if t.directory.lostRelayWithin(e.Age) {
		return true
	}
	for _, topic := range e.Topics {
		for _, d := range t.networkDurablesOn(topic) {
			if leadsTo(&d.Metadata, from) && t.hasBacklog(d) {
				return true
			}
		}
	}
	return false
}

func (t *table) networkDurablesOn(topic string) []*dest.Durable {
	return t.dests.NetworkDurablesOn(message.Destination{Kind: message.Topic, Name: topic})
}

func leadsTo(m *network.DurableMetadata, to roaming.Route) bool {
	return m.Peer == to.Broker() || m.Peer == to.Path[0] ||
		slices.ContainsFunc(m.Ways, func(w network.DurableRoute) bool {
			return w.Origin() == to.Broker()
		})
}

func (t *table) hasBacklog(d *dest.Durable) bool {
	q := d.Dest.Queue
	found := q.PagedOut() > 0
	check := func(e *queue.Entry) { found = found || t.rt.Mono()-e.Arrived >= backlogAge }
	q.EachHeld(check)
	q.EachPending(func(e *queue.Entry) bool {
		check(e)
		return false // the first pending entry is the oldest
	})
	return found
}

// isCutOff reports whether this broker keeps a subscription's messages for brokers that it cannot
// reach, and whose sessions are not in its directory. The client may have come from there.
func (t *table) isCutOff(sub *Subscription) bool {
	return sub.ownsDurable() && t.isCutOffOn(sub.Topic)
}

func (t *table) isCutOffOn(topic string) bool {
	return slices.ContainsFunc(t.networkDurablesOn(topic), func(d *dest.Durable) bool {
		m := &d.Metadata
		isRetired := t.network.Directory().State(m.Peer) == network.PeerRetired
		absent := m.Routed && d.Bridge == nil && !t.network.IsNeighbour(m.Peer) && !isRetired
		return absent && (len(m.Ways) > 0 || !t.directory.knows(m.Peer))
	})
}

func (s *session) mayHoldRepeats() bool { return s.header.HasRepeats && !s.isEmpty() }

// hasOwnObjection reports whether the session must stay unsettled by what this broker knows:
// another broker may have a copy of the session, or a message can still come twice.
func (s *session) hasOwnObjection() bool {
	if s.mayHoldRepeats() {
		return true
	}
	if s.t.directory.absentHolds(s.header.ClientID, s.header.Login) {
		return true
	}
	if s.sharesFilterBeforeCleanStart() {
		return true
	}
	for _, sub := range s.subscriptions {
		if s.t.isCutOff(sub) {
			return true
		}
	}
	if !s.t.isMQTT() { // a subscriber's filter names no topic
		return false
	}
	for filter := range s.history.ended { // an unreachable copy of the session may revive the filter
		topic := message.Destination{Kind: message.Topic, Name: DestinationName(filter)}
		if dest.CheckName(topic) == nil && s.t.isCutOffOn(topic.Name) {
			return true
		}
	}
	return false
}

// reviewConnect decides from the echo of a connect whether the session is unsettled.
func (s *session) reviewConnect(x *claim) {
	h := &s.header
	if !s.Stored() || h.Pinned || s.isOnlyCopy {
		return
	}
	incomplete := x.incomplete || s.hasOwnObjection()
	if !incomplete && h.Generation != 0 && h.ConnectTime.Since(h.Generation) >= s.t.cfg.FollowTimeout {
		s.history.startGeneration()
	}
	if incomplete || h.Unsettled || s.arrival != nil {
		s.history.unsettle()
		s.save()
	}
}

// askLater repeats the claim when the earlier brokers can have ended their copies of the session. A
// complete echo then settles the session.
func (h *history) askLater() {
	s := h.s
	if h.asking != nil {
		return
	}
	h.asking = s.t.rt.After(2*s.t.cfg.FollowTimeout, func() {
		h.asking = nil
		h.askLater()
		if s.conn == nil && s.mayHoldRepeats() && len(s.previews.all) == 0 {
			return // no echo can settle the session before its client has taken those messages
		}
		asked := h.asking
		s.previews.all = nil // the sessions that still exist answer the claim with new ones
		echoed := func(incomplete bool) {
			// Another timer means that the session has connected, left or ended meanwhile.
			if h.asking == asked && !incomplete && !s.hasOwnObjection() && !s.t.rt.Stopping() {
				h.settle()
				s.save()
				s.endIfUnused()
			}
		}
		if !s.roams() || !s.t.network.Flood(s.claim(), echoed) {
			echoed(false)
		}
	})
}

// tellEarlierBrokers repeats the claim. The earlier brokers then send their states again, and learn
// the current filters from the pulls.
func (s *session) tellEarlierBrokers() {
	if s.arrival == nil || s.telling != nil {
		return
	}
	s.telling = s.t.rt.After(tellDelay, func() {
		s.telling = nil
		s.t.network.Flood(s.claim(), nil)
	})
}

// continueFrom makes the subscriptions to some topics accept messages that were published before
// they came to this broker. Until now, an earlier broker has caught those messages, and has known
// which of them the client had received there.
func (s *session) continueFrom(topics []string) {
	continued := map[string]bool{}
	for _, topic := range topics {
		continued[topic] = true
	}
	for _, sub := range s.durableSubscriptions() {
		if d := s.durable(sub.Durable); d != nil && continued[sub.Topic] {
			d.ForgetStart()
		}
	}
}
