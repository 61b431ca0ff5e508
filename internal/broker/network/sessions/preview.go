package sessions

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// With default settings, a client id that appears on a second broker may belong to a second device.
// So a session that has never moved answers a claim with a preview, which is a session state that
// does not make it leave (divided.go). This file is the side of the later connection, on b:
//
//	b -> all     claim     a closes the connection, and keeps the session
//	a -> b       preview   b answers the CONNECT without Session Present
//	device -> b  SUBSCRIBE
//	b -> a       pull      only if the preview has that filter; a leaves with the pulled filters
//
// A device that subscribes to nothing, for subscribeTime or until its DISCONNECT, relies on its
// session, and gets all filters. Once all filters have moved, the client id is taken for one
// device, and its later moves need no preview.

// previews is what a session knows of the older sessions of its client id that have not left.
type previews struct {
	all    []*sessionState // oldest first, one for each broker
	timer  loop.Timer      // ends the time that the device has to subscribe
	asking loop.Timer      // repeats askForMissed
	isDue  bool            // takeShared is about to be called
	isSent bool            // this session has sent a preview itself, so a pull may come for it
}

// addPreview keeps a preview in place of an earlier one from the same broker.
func (s *Device) addPreview(st *sessionState) {
	all := slices.DeleteFunc(s.previews.all, func(p *sessionState) bool {
		return p.from.Broker() == st.from.Broker()
	})
	if len(st.Subscriptions)+len(st.Ended) > 0 && s.accepts(st) {
		st.byFilter = map[string]*Subscription{}
		for _, sub := range st.Subscriptions {
			st.byFilter[sub.Filter] = sub
		}
		all = append(all, st)
	}
	slices.SortStableFunc(all, compareStates)
	s.previews.all = all
}

// previewOf returns the preview from a broker, or nil.
func (s *session) previewOf(broker message.BrokerID) *sessionState {
	for _, p := range s.previews.all {
		if p.from.Broker() == broker {
			return p
		}
	}
	return nil
}

// openPreviews handles the previews among the answers to a connect, after takeOver. It reports
// whether the device must subscribe again. before is the connect time of its last connection here.
func (s *Device) openPreviews(cl *claim, before roaming.ConnectTime) (mustSubscribe bool) {
	s.previews.all = nil
	if cl.hasMoved && cl.TakesPreviews { // that stays known after a clean start
		s.header.Merged = max(s.header.Merged, someTime)
	}
	for _, st := range cl.states {
		if st.Preview {
			s.addPreview(st)
		}
	}
	for _, p := range slices.Backward(s.previews.all) {
		s.takeMissed(p)
	}
	s.placeSources(func(p *sessionState) bool { return len(s.sharedWith(p)) > 0 })
	s.takeShared(s.previews.all)
	s.awaitSubscriptions()
	loop.Stop(&s.previews.asking)
	if !cl.TakesPreviews || !s.roams() {
		return false
	}
	// Without Session Present, the device would discard its half of an exchange of QoS 2.
	if s.PacketIDs.hasOpenQoS2() {
		if s.hasMissed() {
			s.previews.asking = s.t.rt.After(askPoll, s.askForMissed)
		}
		return false
	}
	if s.mustAsk() {
		return true
	}
	if s.header.hasMoved() {
		return false
	}
	mayBeWanted := func(p *sessionState) bool {
		// A preview that has only unsubscribes has no filter that the device could repeat.
		hasFilters := len(p.Subscriptions) > 0 && !s.predatesCleanStart(p)
		return hasFilters && (p.ConnectTime > before || len(s.subscriptions) == 0)
	}
	isHiddenByOutage := s.t.directory.absentHolds(cl.ClientID, cl.Login) && s.lacksListedTopic()
	return isHiddenByOutage || slices.ContainsFunc(s.previews.all, mayBeWanted)
}

func (s *session) predatesCleanStart(p *sessionState) bool { return p.ConnectTime < s.header.Born }

// Previous returns the subscription of a filter on an earlier broker, if that subscription would
// follow a SUBSCRIBE. Otherwise it returns nil.
func (s *Device) Previous(filter string) *Subscription {
	for _, p := range slices.Backward(s.previews.all) {
		if sub := p.byFilter[filter]; sub != nil && !s.predatesCleanStart(p) {
			return sub
		}
	}
	return nil
}

// sharedWith returns the subscriptions of a preview that the device has named here too, in a
// SUBSCRIBE or an UNSUBSCRIBE.
func (s *session) sharedWith(p *sessionState) []*Subscription {
	return slices.DeleteFunc(slices.Clone(p.Subscriptions), func(earlier *Subscription) bool {
		sub := s.subscriptions[earlier.Filter]
		canTake := sub != nil && (sub.ownsDurable() || !earlier.ownsDurable())
		return !canTake && !s.history.hasEnded(earlier)
	})
}

// continuePrevious makes a subscription that is new here wait for its messages on earlier brokers.
func (s *Device) continuePrevious(filter string) {
	sub := s.subscriptions[filter]
	if s.Previous(filter) != nil && sub.ownsDurable() {
		s.addLivePart(sub, part{})
		s.durable(sub.Durable).Frozen = true
		if live := s.t.liveSource(); !slices.Contains(s.header.Sources, live) {
			s.header.Sources = append(s.header.Sources, live)
		}
		s.placeSources(func(p *sessionState) bool { return p.byFilter[filter] != nil })
	}
	s.reviewPreviews(filter)
}

// reviewPreviews is called when the device has named a filter. One pull serves a whole packet.
func (s *session) reviewPreviews(filter string) {
	hasFilter := func(p *sessionState) bool { return p.byFilter[filter] != nil }
	if s.previews.isDue || !slices.ContainsFunc(s.previews.all, hasFilter) {
		return
	}
	s.previews.isDue = true
	s.t.rt.Soon(func() {
		s.previews.isDue = false
		if s.isHere() {
			s.takeShared(s.previews.all)
		}
	})
}

func (s *session) isHere() bool {
	return s.t.byClientID[s.header.ClientID] == s && !s.header.left() && !s.t.takesNoPart()
}

// placeSources puts the sources of some previews before the live parts, if there are live parts.
func (s *session) placeSources(isWanted func(*sessionState) bool) {
	h, live := &s.header, s.t.liveSource()
	// A session that has left comes last, because its successor has the older messages.
	for _, hasLeft := range []bool{false, true} {
		for _, p := range s.previews.all {
			isTurn := p.Taken == hasLeft && slices.Contains(h.Sources, live)
			if !isTurn || s.predatesCleanStart(p) || !isWanted(p) {
				continue
			}
			a := s.arrive()
			a.stopSource()
			a.since = s.t.rt.Mono()
			a.holders[p.from.Broker()] = p.from
			for _, x := range p.Sources {
				if !slices.Contains(h.Sources, x) && len(h.Sources) < maxSources {
					h.Sources = slices.Insert(h.Sources, slices.Index(h.Sources, live), x)
				}
			}
			s.save()
		}
	}
}

// takeShared pulls from some previews the filters that this session has too.
func (s *session) takeShared(from []*sessionState) {
	h := &s.header
	var states []*sessionState
	// Begin with the latest preview, whose clean start may concern the others.
	for _, p := range slices.Backward(from) {
		st := new(*p)
		st.Subscriptions = s.sharedWith(p)
		hasUnsubscribed := func(sub *Subscription) bool { return sub.ConnectTime < p.Ended[sub.Filter] }
		if len(st.Subscriptions) == 0 && !slices.ContainsFunc(s.Subscriptions(), hasUnsubscribed) {
			continue
		}
		isWhole := len(st.Subscriptions) == len(p.Subscriptions)
		switch {
		case !s.predatesCleanStart(p):
			h.Divided = !isWhole || (h.Divided && len(states) > 0)
			s.history.mergeEnded(st)
			s.merge(st)
		case h.hasMoved(): // the clean start was this device's, so it ends the filters there
			for _, sub := range st.Subscriptions {
				s.history.recordEnd(sub.Filter, h.Born)
			}
		default:
			continue
		}
		states = append(states, st)
	}
	if len(states) > 0 || s.sharesFilterBeforeCleanStart() {
		s.history.unsettle()
		s.freeze()
		s.save()
		s.resumeArrival(states)
	}
}

// sharesFilterBeforeCleanStart reports whether a session that a clean start has not ended collects
// the same messages as this one. The device may return to it, so the history must be kept.
func (s *session) sharesFilterBeforeCleanStart() bool {
	return slices.ContainsFunc(s.previews.all, func(p *sessionState) bool {
		return s.predatesCleanStart(p) && len(s.sharedWith(p)) > 0
	})
}

// awaitSubscriptions gives a device without subscriptions subscribeTime to make some.
func (s *Device) awaitSubscriptions() {
	isUndecided := len(s.subscriptions) == 0 && s.conn != nil
	if !isUndecided || len(s.previews.all) == 0 || s.previews.timer != nil {
		return
	}
	s.takeAllAfter(subscribeTime)
}

// takeAllAfter moves all filters here after a time, unless the device has named a filter by then.
func (s *Device) takeAllAfter(wait time.Duration) {
	loop.Stop(&s.previews.timer)
	s.previews.timer = s.t.rt.After(wait, func() {
		s.previews.timer = nil
		if s.isHere() && s.roams() && len(s.subscriptions)+len(s.history.ended) == 0 {
			s.takeAll()
		}
	})
}

// takeAll moves all filters of the previews here.
func (s *Device) takeAll() {
	var added []*Subscription
	for _, p := range slices.Backward(s.previews.all) {
		if s.predatesCleanStart(p) {
			continue
		}
		s.header.Born = max(s.header.Born, p.Born)
		for _, earlier := range p.Subscriptions {
			if s.subscriptions[earlier.Filter] == nil {
				s.adopt(earlier)
				s.continuePrevious(earlier.Filter)
				added = append(added, s.subscriptions[earlier.Filter])
			}
		}
	}
	s.startAdded(added)
}
