package sessions

import (
	"slices"

	"hopwire/internal/broker/dest"
)

// A subscriber's session has one subscription, so each of its listings forms a session state of its
// own. The messages belong to the session only while the client has not changed the topic or the
// selector.

func (s *subscriber) completeListing(x *holds, _ *Subscription) { x.Announced = s.announced }

func (s *subscriber) acceptKept(st *sessionState) {
	// A pull without the subscription makes the other broker drop the messages. That is right only if
	// the client has unsubscribed.
	if s.subscriptions[jmsFilter] == nil && !s.history.hasEnded(st.Subscriptions[0]) {
		return
	}
	s.keepOnly(s.currentDefinition(), st)
	s.takeKept([]*sessionState{st})
}

func (s *subscriber) currentDefinition() string {
	if sub := s.subscriptions[jmsFilter]; sub != nil {
		return definitionOf(sub)
	}
	return ""
}

func (s *subscriber) prepareCopy(l *listing, k *dest.Kept) { k.HasCopies = s.mayHaveFed(l) }

func (s *subscriber) standIn(backlogs []backlog, isNew bool) {
	if isNew {
		s.header.Expiry = Never
		s.header.ConnectTime = standInTime
		s.depart()
	}
	s.keepOnly(definitionOf(backlogs[0].sub))
	if s.subscriptions[jmsFilter] == nil {
		s.adoptBacklog(backlogs[0])
	}
}

func (s *subscriber) completeYield(st *sessionState) bool {
	sub := s.subscriptions[jmsFilter]
	if sub != nil {
		st.Owner = s.encodedOwner(sub)
	}
	return sub != nil
}

// beginWithKept prepares a session that has just got its subscription for kept messages, which must
// come before all new messages. A subscription that existed here before needs no preparation: it
// has collected the same messages, behind its older ones.
func (s *subscriber) beginWithKept(kept []*sessionState) {
	h := &s.header
	i := slices.IndexFunc(kept, func(st *sessionState) bool { return len(st.Subscriptions) > 0 })
	if i < 0 {
		return
	}
	if s.subscriptions[jmsFilter] == nil {
		s.adopt(kept[i].Subscriptions[0])
	}
	if !slices.Contains(h.Sources, s.t.liveSource()) {
		s.makeRoom(s.subscriptions[jmsFilter], h.ConnectTime)
		s.putLiveLast()
	}
	s.putKeptFirst()
}

// mayHaveFed reports whether this broker or another neighbour had the session before the listing's
// neighbour did, and so may have handed messages over to that neighbour.
func (s *subscriber) mayHaveFed(l *listing) bool {
	for _, other := range s.t.directory.byClientID[l.ClientID] {
		if other.peer != l.peer && other.ConnectTime < l.ConnectTime {
			return true
		}
	}
	return s.header.LeftAt != 0 && s.header.LeftAt <= s.t.directory.lostAt(l)
}

func (s *subscriber) adoptOffline(cl *claim, latest *sessionState, resumed bool) {
	s.claimedBy = 0
	s.adoptedOwner = s.t.decodeOwner(latest.Owner)
	cl.wanted = latest.Subscriptions[0]
	s.succeed(cl, resumed)
	if d := s.durable(s.durableKey.Name); d != nil {
		d.ContinueOwner(s.adoptedOwner)
		s.t.advertise(d.ConsumerInfo())
	}
}
