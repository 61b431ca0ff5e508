package sessions

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// decode returns another broker's session message, after the checks that hold for all clients. It
// returns nil if the message is not valid, or is a fragment that completes no message.
func (t *table) decode(text []byte, from roaming.Route) (m *sessionMessage, valid bool) {
	m = &sessionMessage{}
	if json.Unmarshal(text, m) != nil {
		return nil, false
	}
	for _, st := range [...]*sessionState{m.State, m.Kept, m.Yield} {
		if st != nil && !st.valid(m.ClientID) {
			return nil, false
		}
	}
	if m.Fragment == nil {
		return m, true
	}
	whole := t.onFragment(m.Fragment, from.Broker())
	if whole == nil {
		return nil, true
	}
	return t.decode(whole, from)
}

// onMessage handles a session message that Devices or Subscribers has checked.
func (t *table) onMessage(m *sessionMessage, from roaming.Route) (valid bool) {
	if m.Holds != nil || m.List != nil || m.Synced != 0 {
		return t.directory.onMessage(m, from)
	}
	s := t.sessionFor(m.ClientID, m.Login, from)
	if t.takesNoPart() {
		return true
	}
	if s != nil && !s.roams() {
		s = nil
	}
	if m.Pull != nil && t.outlivesBrokers() {
		s = t.onKeptPull(m, from)
	}
	cl := t.claims[m.ClientID]
	if cl != nil && cl.Login != m.Login {
		cl = nil
	}
	switch {
	case m.Kept != nil:
		m.Kept.from = from
		onKeptState(m.Kept, cl, s)
	case m.Yield != nil:
		t.onYield(m, from)
	case s == nil && cl == nil:
	case m.AnyAway && cl != nil:
		cl.isAnyAway = true
	case m.State != nil:
		m.State.from = from
		t.onState(m.State, cl, s)
	case s == nil:
	case m.Pull != nil:
		s.onPull(m.Pull, from)
	case m.Progress != nil && s.arrival != nil:
		s.arrival.onProgress(m.Progress)
	}
	return true
}

// onState gives a session state to the waiting claim, or else to the session. Either may be nil.
func (t *table) onState(st *sessionState, cl *claim, s *session) {
	for _, sub := range st.Subscriptions {
		sub.ConnectTime = cmp.Or(sub.ConnectTime, st.ConnectTime) // the peer may have omitted it
	}
	switch {
	case cl != nil && len(cl.states) < maxStates:
		cl.states = append(cl.states, st)
		cl.hasMoved = cl.hasMoved || st.Moved
		// A peer's clean start must not end a session here that the peer may not act on.
		mayAct := s != nil || t.byClientID[cl.ClientID] == nil
		mayBeOtherDevice := st.Preview || (cl.IsSeparate && st.from.MayJoinTwins)
		if mayAct && (cl.hasMoved || !mayBeOtherDevice) {
			cl.Born = max(cl.Born, min(st.Born, cl.ConnectTime))
		}
	case s != nil && !s.header.left() && !st.Stays:
		s.onLateState(st)
	}
}

// onKeptState is onState for a session state with kept messages.
func onKeptState(st *sessionState, cl *claim, s *session) {
	switch {
	case cl != nil && len(cl.kept) < maxStates:
		cl.kept = append(cl.kept, st)
	case s != nil && !s.header.left():
		s.onLateKept(st)
	}
}

func (st *sessionState) valid(clientID string) bool {
	for filter, at := range st.Ended {
		if len(filter) > maxFilterBytes || !at.Valid() {
			return false
		}
	}
	return st.ConnectTime.Valid() && st.Generation.Valid() && st.Born <= st.ConnectTime &&
		st.Lost >= 0 && st.Offline >= 0 &&
		len(st.Sources) <= maxSources && len(st.Flights) <= maxFlights &&
		(st.Expiry == 0 || len(st.Sources) > 0) &&
		!slices.ContainsFunc(st.Subscriptions, func(s *Subscription) bool {
			return s == nil || !s.valid(clientID)
		}) &&
		!slices.ContainsFunc(st.Flights, func(f *Flight) bool {
			return f == nil || f.ID == 0 || f.QoS < 1 || f.QoS > 2
		})
}

// valid reports whether the front could have made a subscription for a client.
func (s *Subscription) valid(clientID string) bool {
	if s.Filter == "" || len(s.Filter) > maxFilterBytes || s.QoS > 2 ||
		dest.CheckName(s.topic()) != nil {
		return false
	}
	if s.Shared {
		return s.Durable == s.Filter && strings.HasPrefix(s.Filter, message.SharedClientID+"/") &&
			s.Queue == ""
	}
	owner, queued, ok := parseQueue(s.Queue)
	ownQueue := ok && owner == clientID && queued.Topic == s.Topic && s.Durable == ""
	return s.Queue == "" || ownQueue
}
