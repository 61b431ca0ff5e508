package sessions

import (
	"cmp"
	"slices"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/network/roaming"
)

// someStamp is the least value of lineage.Merged after a merge. A native session has no stamp.
const someStamp roaming.ConnectTime = 1

// takeOver makes a session that has just got its connection the successor of all others. resumed
// says whether it existed before. It returns the offers that it has merged, oldest first, and the
// one whose state it has inherited. inherited is nil if the client was on this broker last.
func (s *session) takeOver(x *claim, resumed bool) (merged []*offer, inherited *offer) {
	h := &s.header
	before := h.lineage
	offers := s.usableOffers(x)
	s.history.mergeEnded(offers...)
	s.dropPresumed(offers...)
	own := &offer{ConnectTime: h.ConnectTime, Taken: h.Taken}
	// The session's own state competes with the offers by its stamp.
	hasBeenElsewhere := len(offers) > 0 || h.left()
	if resumed && hasBeenElsewhere {
		s.describe(own)
		offers = append(offers, own)
	}
	h.Login = x.Login
	h.ConnectTime = x.ConnectTime
	h.Born = x.Born
	h.Native = x.Native
	h.Pinned = x.pinned
	h.ApartUntil = max(h.ApartUntil, s.t.twins[x.ClientID])
	h.Follows = 0
	h.Taken = false
	if !resumed && s.t.network.Joined() {
		h.Created = s.t.rt.Wall()
	}
	s.since = s.t.rt.Mono()
	s.history.unfinished = nil
	loop.Stop(&s.history.asking)
	if before.left() {
		s.announceAll()
	}
	if len(offers) == 0 {
		s.resumeArrival(nil)
		return nil, nil
	}
	slices.SortStableFunc(offers, compareOffers)
	latest := offers[len(offers)-1]
	if latest == own && !before.left() {
		// The client was here last. The others are older copies, whose messages have no place in the
		// order any more.
		merged = offers[:len(offers)-1]
		for _, o := range merged {
			s.merge(o)
		}
		s.resumeArrival(offers)
		return merged, nil
	}
	s.endMove()
	s.inherit(offers, own, &before)
	s.arrive()
	s.resumeArrival(offers)
	return offers, latest
}

// compareOffers orders offers by age. A stand-in comes before the session whose stamp it has.
func compareOffers(a, b *offer) int {
	switch {
	case a.ConnectTime != b.ConnectTime || a.Partial == b.Partial:
		return cmp.Compare(a.ConnectTime, b.ConnectTime)
	case a.Partial:
		return -1
	}
	return 1
}

// usableOffers returns the offers of sessions that still exist and that no clean start has ended.
func (s *session) usableOffers(x *claim) (usable []*offer) {
	for _, o := range x.offers {
		if o.Expiry > 0 && o.ConnectTime >= x.Born && s.accepts(o) {
			usable = append(usable, o)
		}
	}
	return usable
}

// accepts reports whether the session's user may take an offer, and the bridges' users may read all
// that the offer and the session have.
func (s *session) accepts(o *offer) bool {
	if !s.client.permits(o) {
		return false
	}
	return !slices.ContainsFunc(slices.Concat(o.Subscriptions, s.Subscriptions()),
		func(sub *Subscription) bool { return !s.isReadable(sub, o.from) })
}

// inherit gives the session the state of the last of some offers, and the subscriptions and sources
// of those that no successor has taken yet. own describes the session itself.
func (s *session) inherit(offers []*offer, own *offer, before *lineage) {
	h, latest := &s.header, offers[len(offers)-1]
	h.Expiry = latest.Expiry // the session must be stored, whatever its new connection asks for
	h.Partial = latest.Partial
	s.save()
	if latest != own {
		s.replaceSubscriptions(latest, own.Taken && !latest.Partial)
	}
	var sources []source
	for _, o := range offers {
		h.Merged = max(h.Merged, latest.ConnectTime, someStamp)
		s.merge(o)
		// No successor has this older copy among its sources, so its messages go first.
		unclaimed := !o.Taken && !slices.Contains(latest.Sources, o.Sources[0])
		if o == latest || unclaimed {
			sources = append(sources, o.Sources...)
		}
	}
	live := s.t.liveSource()
	if i := slices.Index(sources, live); i >= 0 { // it has everything that the later ones have
		sources = sources[:i]
	}
	sources = sources[:min(len(sources), maxSources)]
	for _, sub := range s.durableSubscriptions() {
		s.makeRoom(sub, before.ConnectTime)
		// A frozen part that no offer lists must be drained too.
		for _, p := range s.subscriptions[sub.Filter].Parts {
			isListed := slices.ContainsFunc(sources, func(x source) bool {
				return x.Broker == live.Broker && x.ConnectTime == p.ConnectTime
			})
			if p.ConnectTime != livePart && !isListed {
				sources = append(sources, source{Broker: live.Broker, ConnectTime: p.ConnectTime})
			}
		}
	}
	h.Sources = slices.Concat(sources, []source{live})
	s.freeze()
	for _, sub := range s.durableSubscriptions() {
		s.durable(sub.Durable).Successor = nil
	}
}

// replaceSubscriptions gives the session the subscriptions of an offer. If outdated is set, it
// loses the subscriptions that the offer does not have.
func (s *session) replaceSubscriptions(o *offer, outdated bool) {
	offered := map[string]bool{}
	for _, sub := range o.Subscriptions {
		offered[sub.Filter] = true
		s.adopt(sub)
	}
	for _, sub := range s.Subscriptions() {
		if outdated && !offered[sub.Filter] {
			s.remove(sub)
		}
	}
}

// adopt adds another broker's subscription. One that exists keeps the place of its messages.
func (s *session) adopt(offered *Subscription) *Subscription {
	sub := offered.portable()
	old := s.subscriptions[offered.Filter]
	if old != nil && old.KeepsOwn() {
		sub.Topic = old.Topic
		sub.Durable = old.Durable
		sub.Queue = old.Queue
	} else if sub.ownsDurable() {
		sub.Durable = s.client.createDurable(sub, false)
	}
	if old != nil {
		sub.ConnectTime = max(sub.ConnectTime, old.ConnectTime)
		sub.Presumed = min(sub.Presumed, old.Presumed)
		sub.Sites = joinSites(old.Sites, sub.Sites...)
	}
	s.set(sub)
	return s.subscriptions[sub.Filter]
}

// missing returns the subscriptions of an offer that the session lacks and has not ended itself.
func (s *session) missing(o *offer) []*Subscription {
	// The session descends from such an offer, so the client has unsubscribed whatever it lacks.
	inherited := o.Taken && o.ConnectTime <= s.header.Merged
	return slices.DeleteFunc(slices.Clone(o.Subscriptions), func(sub *Subscription) bool {
		return inherited || s.subscriptions[sub.Filter] != nil
	})
}

// merge takes from an offer the missing subscriptions, which it returns, and the consumed messages.
func (s *session) merge(o *offer) (added []*Subscription) {
	for _, sub := range s.missing(o) {
		added = append(added, s.adopt(sub))
	}
	s.header.Merged = max(s.header.Merged, o.ConnectTime, someStamp)
	s.header.Born = max(s.header.Born, o.Born)
	s.history.merge(o.Consumed)
	s.header.Generation = max(s.header.Generation, o.Generation)
	if !o.Asks { // a released broker ends its session without a word
		s.continueFrom(o.topics())
	}
	return added
}

// onLateOffer handles an offer that comes after the claim.
func (s *session) onLateOffer(o *offer) {
	switch h := &s.header; {
	case o.Expiry == 0 || o.ConnectTime >= h.ConnectTime || !s.accepts(o):
	case o.ConnectTime < h.Born: // the claim tells its broker that a clean start has ended it
		s.t.network.Answer(o.from, s.claim())
	default:
		s.client.acceptLate(o)
	}
}

// mergeLate merges a late offer, and pulls its messages. New subscriptions need the rights of the
// client, so an offer that has some is left for the next connect if the client is offline.
func (s *session) mergeLate(o *offer) (added []*Subscription, isMerged bool) {
	isMerged = s.conn != nil || len(s.missing(o)) == 0
	if isMerged {
		added = s.merge(o)
	}
	s.history.unsettle()
	s.save()
	if isMerged {
		s.resumeArrival([]*offer{o})
	}
	return added, isMerged
}

// dropPresumed removes, from the session and from offers, the presumed filters that a whole copy of
// the session lacks although it is as recent as their listing. The client had unsubscribed them.
func (s *session) dropPresumed(offers ...*offer) {
	if len(offers) == 0 {
		return
	}
	own := &offer{ConnectTime: s.header.ConnectTime, Partial: s.header.Partial,
		Subscriptions: s.Subscriptions()}
	filters := map[*offer]map[string]bool{}
	confirmed := map[string]roaming.ConnectTime{} // by filter: the latest copy not presuming it
	for _, o := range append([]*offer{own}, offers...) {
		filters[o] = map[string]bool{}
		for _, sub := range o.Subscriptions {
			filters[o][sub.Filter] = true
			if sub.Presumed == 0 {
				confirmed[sub.Filter] = max(confirmed[sub.Filter], o.ConnectTime)
			}
		}
	}
	isRefuted := func(sub *Subscription) bool {
		for o, has := range filters {
			isRecent := o.ConnectTime >= max(sub.Presumed, confirmed[sub.Filter])
			if sub.Presumed != 0 && isRecent && !o.Partial && !has[sub.Filter] {
				return true
			}
		}
		return false
	}
	for _, sub := range own.Subscriptions {
		if isRefuted(sub) {
			s.revoke(sub, false)
			s.tellEarlierBrokers()
		}
	}
	for _, o := range offers {
		o.Subscriptions = slices.DeleteFunc(o.Subscriptions, isRefuted)
	}
}
