package sessions

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// A refused request changes nothing on any broker. Only the claiming broker knows the permissions
// of its user, so a session of another user first sends its state without leaving. If the user may
// take that state, the claim is repeated without the user.

// awaitsCheck reports whether the session must stay until the user of a claim has been checked.
func (s *subscriber) awaitsCheck(c *roaming.Claim) bool {
	return c.User != "" && c.User != s.header.User && len(s.subscriptions) > 0
}

// sendForCheck sends the state that the claiming broker needs to check its user. The session stays.
func (s *subscriber) sendForCheck(to roaming.Route) {
	s.send(to, sessionMessage{State: &sessionState{ConnectTime: s.header.ConnectTime, Stays: true,
		User: s.header.User, Subscriptions: []*Subscription{s.subscriptions[jmsFilter].portable()}}})
}

// checkUser is called with the echo of a claim. It reports whether the claim must be repeated.
// After an error, the claim has ended.
func (t *Subscribers) checkUser(cl *claim) (asksAgain bool, err error) {
	stays := func(st *sessionState) bool { return st.Stays }
	if t.claims[cl.ClientID] != cl || !slices.ContainsFunc(cl.states, stays) {
		return false, nil
	}
	if err := cl.dropForeignStates(asSubscriber(t.byClientID[cl.ClientID])); err != nil {
		delete(t.claims, cl.ClientID)
		t.network.Release(cl.ClientID)
		return false, err
	}
	asksAgain = cl.User != "" && !cl.conn.Closed && slices.ContainsFunc(cl.states, stays)
	cl.User = ""
	cl.states = slices.DeleteFunc(cl.states, stays)
	return asksAgain, nil
}

// dropForeignStates removes the session states that the claim's user may not take. Finding one is
// an error unless the user has the subscription too, because another user can make a subscription
// with the same name during an outage. s is this broker's session, or nil.
func (cl *claim) dropForeignStates(s *subscriber) error {
	r := cl.conn.Permissions
	hasOwn := s != nil && len(s.subscriptions) > 0
	var foreign *sessionState
	isForeign := func(st *sessionState) bool {
		if !st.mayBeTakenBy(r) {
			foreign = st
			return true
		}
		st.dropForeignEnds(r.User())
		hasOwn = hasOwn || len(st.Subscriptions) > 0
		return false
	}
	cl.states = slices.DeleteFunc(cl.states, isForeign)
	cl.kept = slices.DeleteFunc(cl.kept, isForeign)
	if foreign == nil || hasOwn {
		return nil
	}
	return r.DenyStored("resume durable subscription "+parseSessionID(cl.ClientID).String(),
		foreign.Subscriptions[0].topic(), "it is another user's on another broker, and keeps topics"+
			" that this user may not read")
}

// dropForeignEnds ignores the unsubscribes of another user, who may have had no permission to
// delete the copies that were out of reach.
func (st *sessionState) dropForeignEnds(user string) {
	if st.User != user {
		st.Ended = nil
	}
}

// maySendState reports whether the users of a route may read the subscription that a session state
// is for. A state can delete that subscription's messages, even if it contains no subscription.
func (t *Subscribers) maySendState(m *sessionMessage, from roaming.Route) bool {
	id := m.ClientID
	if cl := t.claims[id]; cl != nil && cl.wanted != nil {
		return !slices.ContainsFunc(cl.conn.Permissions.Readable(cl.wanted.topic()),
			func(topic string) bool { return !from.MayRead(topic) })
	}
	if s := t.byClientID[id]; s != nil && s.subscriptions[jmsFilter] != nil {
		return s.isReadable(s.subscriptions[jmsFilter], from)
	}
	if t.network.Scope() == roaming.Clients { // all its links are trusted
		return true
	}
	// The client has unsubscribed here. A hash of the topic and selector identifies the topic.
	subs := m.State.Subscriptions
	definition := m.Login
	if s := t.byClientID[id]; s != nil && s.header.Failover != nil {
		definition = s.header.Failover.Definition
	}
	return len(subs) == 1 && definitionOf(subs[0]) == definition && from.MayRead(subs[0].Topic)
}

// mayBeTakenBy reports whether a user may resume the subscription of a session state.
func (st *sessionState) mayBeTakenBy(r *access.Permissions) bool {
	if r.IsUser(st.User) || len(st.Subscriptions) == 0 {
		return true
	}
	return !slices.ContainsFunc(st.Subscriptions[0].topic().Split(), func(m message.Destination) bool {
		if st.User == "" { // nobody knows which part of a wildcard its user could read
			return !r.Has(access.Read, m)
		}
		return !r.HasAll(access.Read, []string{m.Name})
	})
}

func (s *subscriber) permits(st *sessionState) bool {
	if s.perms == nil && s.header.User != "" { // the permissions are unknown since a restart
		return st.User == s.header.User
	}
	return st.mayBeTakenBy(s.perms)
}
