package sessions

import (
	"cmp"
	"slices"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/network/roaming"
)

// someTime is the lowest connect time. It stands in for that of a session which was created before
// sessions could move, and so has none.
const someTime roaming.ConnectTime = 1

// takeOver makes a session that has just got its connection the successor of all other copies.
// resumed says whether it existed before. merged has the session states that it has merged, oldest
// first. last is the latest of them, or nil if the client was on this broker last.
func (s *session) takeOver(x *claim, resumed bool) (merged []*sessionState, last *sessionState) {
	h := &s.header
	before := h.lineage
	states := s.usableStates(x)
	s.history.mergeEnded(states...)
	s.dropPresumed(states...)
	own := &sessionState{ConnectTime: h.ConnectTime, Taken: h.Taken}
	// The session's own state competes with the received ones by its connect time.
	hasBeenElsewhere := len(states) > 0 || h.left()
	if resumed && hasBeenElsewhere {
		s.describe(own)
		states = append(states, own)
	}
	h.Login = x.Login
	h.ConnectTime = x.ConnectTime
	h.Born = x.Born
	h.Native = x.Native
	h.Pinned = x.pinned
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
	if len(states) == 0 {
		s.resumeArrival(nil)
		return nil, nil
	}
	slices.SortStableFunc(states, compareStates)
	latest := states[len(states)-1]
	if latest == own && !before.left() {
		// The client was here last. The other states are from older copies of the session, whose messages
		// have no place in the order any more.
		merged = states[:len(states)-1]
		for _, st := range merged {
			s.merge(st)
		}
		s.resumeArrival(states)
		return merged, nil
	}
	s.endMove()
	s.inherit(states, own, &before)
	if s.t.isMQTT() {
		s.markOlderCopies(latest.Taken)
	}
	s.arrive()
	s.resumeArrival(states)
	return states, latest
}

// compareStates orders session states by connect time. In a tie, a state that was rebuilt from
// listings comes first.
func compareStates(a, b *sessionState) int {
	switch {
	case a.ConnectTime != b.ConnectTime || a.Partial == b.Partial:
		return cmp.Compare(a.ConnectTime, b.ConnectTime)
	case a.Partial:
		return -1
	}
	return 1
}

// usableStates returns the states of sessions that still exist and that no clean start has ended.
func (s *session) usableStates(x *claim) (usable []*sessionState) {
	for _, st := range x.states {
		if st.Expiry > 0 && st.ConnectTime >= x.Born && !st.Preview && s.accepts(st) {
			usable = append(usable, st)
		}
	}
	return usable
}

// accepts reports whether the session's user may take a session state, and the bridges' users may
// read all that the state and the session have.
func (s *session) accepts(st *sessionState) bool {
	if !s.client.permits(st) {
		return false
	}
	return !slices.ContainsFunc(slices.Concat(st.Subscriptions, s.Subscriptions()),
		func(sub *Subscription) bool { return !s.isReadable(sub, st.from) })
}

// inherit gives the session the last of some session states, and the subscriptions and sources of
// those that no successor has taken yet. own describes the session itself.
func (s *session) inherit(states []*sessionState, own *sessionState, before *lineage) {
	h, latest := &s.header, states[len(states)-1]
	h.Expiry = latest.Expiry // the session must be stored, whatever its new connection asks for
	h.Partial = latest.Partial
	s.save()
	if latest != own {
		s.replaceSubscriptions(latest, own.Taken && !latest.Partial)
	}
	var sources []source
	for _, st := range states {
		h.Merged = max(h.Merged, latest.ConnectTime, someTime)
		s.merge(st)
		// No successor has this older copy among its sources, so its messages go first.
		unclaimed := !st.Taken && !slices.Contains(latest.Sources, st.Sources[0])
		if st == latest || unclaimed {
			sources = append(sources, st.Sources...)
		}
	}
	live := s.t.liveSource()
	// This broker's live source has every message that the sources after it have.
	if i := slices.Index(sources, live); i >= 0 {
		sources = sources[:i]
	}
	sources = sources[:min(len(sources), maxSources)]
	for _, sub := range s.durableSubscriptions() {
		s.makeRoom(sub, before.ConnectTime)
		sources = s.withFrozenParts(sources, s.subscriptions[sub.Filter])
	}
	h.Sources = slices.Concat(sources, []source{live})
	s.freeze()
	for _, sub := range s.durableSubscriptions() {
		s.durable(sub.Durable).Successor = nil
	}
}

// withFrozenParts appends the frozen parts of a subscription that are not among the sources yet,
// so that they are drained too.
func (s *session) withFrozenParts(sources []source, sub *Subscription) []source {
	for _, p := range sub.Parts {
		isListed := slices.ContainsFunc(sources, func(x source) bool {
			return x.Broker == s.t.rt.ID && x.ConnectTime == p.ConnectTime
		})
		if p.ConnectTime != livePart && !isListed {
			sources = append(sources, source{Broker: s.t.rt.ID, ConnectTime: p.ConnectTime})
		}
	}
	return sources
}

// replaceSubscriptions gives the session the subscriptions of a session state. If outdated is set,
// it loses the subscriptions that the state does not have.
func (s *session) replaceSubscriptions(st *sessionState, outdated bool) {
	received := map[string]bool{}
	for _, sub := range st.Subscriptions {
		received[sub.Filter] = true
		s.adopt(sub)
	}
	for _, sub := range s.Subscriptions() {
		if outdated && !received[sub.Filter] {
			s.remove(sub)
		}
	}
}

// adopt adds a subscription from another broker. If the filter already keeps messages here, its
// durable subscription or queue stays.
func (s *session) adopt(received *Subscription) *Subscription {
	sub := received.portable()
	old := s.subscriptions[received.Filter]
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

// missing returns the subscriptions of a session state that the session lacks and has not ended
// itself.
func (s *session) missing(st *sessionState) []*Subscription {
	// If this session has merged st's before, the client has unsubscribed any filter missing here.
	inherited := st.Taken && st.ConnectTime <= s.header.Merged
	return slices.DeleteFunc(slices.Clone(st.Subscriptions), func(sub *Subscription) bool {
		return inherited || s.subscriptions[sub.Filter] != nil
	})
}

// merge takes from a session state the missing subscriptions, which it returns, and the consumed
// messages.
func (s *session) merge(st *sessionState) (added []*Subscription) {
	for _, sub := range s.missing(st) {
		added = append(added, s.adopt(sub))
	}
	s.header.Merged = max(s.header.Merged, st.ConnectTime, someTime)
	s.header.Born = max(s.header.Born, st.Born)
	s.history.merge(st.Consumed)
	s.header.Generation = max(s.header.Generation, st.Generation)
	if !st.Asks { // no last claim will follow, for example after a state from listings
		s.continueFrom(st.topics())
	}
	return added
}

// onLateState handles a session state that comes after the claim.
func (s *session) onLateState(st *sessionState) {
	switch h := &s.header; {
	case st.Expiry == 0 || st.ConnectTime >= h.ConnectTime || !s.accepts(st):
	case st.ConnectTime < h.Born && !st.Preview: // tell its broker that a clean start has ended it
		s.t.network.Answer(st.from, s.claim())
	default:
		s.client.acceptLate(st)
	}
}

// mergeLate merges a late session state, and pulls its messages. New subscriptions need the
// permissions of the client, so a state that has some is left for the next connect if the client is
// offline.
func (s *session) mergeLate(st *sessionState) (added []*Subscription, isMerged bool) {
	isMerged = s.conn != nil || len(s.missing(st)) == 0
	if isMerged {
		added = s.merge(st)
	}
	s.history.unsettle()
	s.save()
	if isMerged {
		s.resumeArrival([]*sessionState{st})
	}
	return added, isMerged
}

// dropPresumed removes, from the session and from states, the filters that are known only from a
// listing, if a complete copy of the session lacks them and is as recent as that listing. The
// client had unsubscribed them.
func (s *session) dropPresumed(states ...*sessionState) {
	if len(states) == 0 {
		return
	}
	own := &sessionState{ConnectTime: s.header.ConnectTime, Partial: s.header.Partial,
		Subscriptions: s.Subscriptions()}
	filters := map[*sessionState]map[string]bool{}
	confirmed := map[string]roaming.ConnectTime{} // the latest session that surely had each filter
	for _, st := range append([]*sessionState{own}, states...) {
		filters[st] = map[string]bool{}
		for _, sub := range st.Subscriptions {
			filters[st][sub.Filter] = true
			if sub.Presumed == 0 {
				confirmed[sub.Filter] = max(confirmed[sub.Filter], st.ConnectTime)
			}
		}
	}
	isRefuted := func(sub *Subscription) bool {
		for st, has := range filters {
			isRecent := st.ConnectTime >= max(sub.Presumed, confirmed[sub.Filter])
			if sub.Presumed != 0 && isRecent && !st.Partial && !has[sub.Filter] {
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
	for _, st := range states {
		st.Subscriptions = slices.DeleteFunc(st.Subscriptions, isRefuted)
	}
}
