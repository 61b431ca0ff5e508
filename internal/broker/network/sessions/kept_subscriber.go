package sessions

import (
	"slices"

	"hopwire/internal/broker/dest"
)

// A subscriber's session has one subscription, so each of its listings makes an offer of its own.
// The messages belong to the session only while the client has not changed the topic or the
// selector.

func (s *subscriber) completeListing(x *holds, _ *Subscription) { x.Announced = s.announced }

func (s *subscriber) acceptKept(o *offer) {
	// A pull without the subscription makes the other broker drop the messages. That is right only if
	// the client has unsubscribed.
	if s.subscriptions[jmsFilter] == nil && !s.history.hasEnded(o.Subscriptions[0]) {
		return
	}
	s.keepOnly(s.currentDefinition(), o)
	s.takeKept([]*offer{o})
}

// currentDefinition returns the definition of the session's subscription, or "".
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
		s.header.ConnectTime = standInStamp
		s.depart()
	}
	s.keepOnly(definitionOf(backlogs[0].sub))
	if s.subscriptions[jmsFilter] == nil {
		s.adoptBacklog(backlogs[0])
	}
}

func (s *subscriber) completeYield(o *offer) bool {
	sub := s.subscriptions[jmsFilter]
	if sub != nil {
		o.Owner = s.encodedOwner(sub)
	}
	return sub != nil
}

// beginWithKept prepares a session that has just got its subscription for kept messages, which must
// come before all new ones. An older copy on this broker needs none of this: it has collected the
// same messages, behind older ones.
func (s *subscriber) beginWithKept(kept []*offer) {
	h := &s.header
	i := slices.IndexFunc(kept, func(o *offer) bool { return len(o.Subscriptions) > 0 })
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

// mayHaveFed reports whether this broker or another neighbour has had the session before the
// neighbour of a listing, and so has handed messages over to that.
func (s *subscriber) mayHaveFed(l *listing) bool {
	for _, other := range s.t.directory.byClientID[l.ClientID] {
		if other.peer != l.peer && other.ConnectTime < l.ConnectTime {
			return true
		}
	}
	return s.header.LeftAt != 0 && s.header.LeftAt <= s.t.directory.peer(l.peer).Lost
}

func (s *subscriber) adoptOffline(cl *claim, latest *offer, resumed bool) {
	s.claimedBy = 0
	s.adoptedOwner = s.t.decodeOwner(latest.Owner)
	cl.wanted = latest.Subscriptions[0]
	s.succeed(cl, resumed)
	if d := s.durable(s.durableKey.Name); d != nil {
		d.ContinueOwner(s.adoptedOwner)
		s.t.advertise(d.ConsumerInfo())
	}
}
