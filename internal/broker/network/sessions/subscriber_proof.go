package sessions

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
)

// By default (the scope Failover), a client id proves nothing, because two sites may each run a
// client with that id. A subscription moves only to the connection that has used it last: a
// failover client keeps its connection id when it reconnects. So the session's login is a hash of
// that id, the user, the topic and the selector, and sessions with different logins are unrelated.
// The proof may come late, when the earlier broker returns. Without proof, subscriber_namesake.go
// applies.
//
// The login changes when another process resumes the subscription on the same broker. The earlier
// brokers of the session learn the new login from the former logins in its claims.

// failoverRecord is the part of a header that exists only in the scope Failover.
type failoverRecord struct {
	roaming.Namesake
	// IsOpen means that a consumer may have been open after Used.
	IsOpen bool `json:"open,omitempty"`
	// HasArrived means that a failover client has brought its login here from another broker.
	HasArrived bool `json:"arrived,omitempty"`
	// HasNamesake means that another broker has a matching subscription with a different login.
	HasNamesake bool `json:"hasNamesake,omitempty"`
	// HasDistantNamesake means that a hub has reported a namesake that claims do not reach.
	HasDistantNamesake bool `json:"hasDistant,omitempty"`
	// HasTwin is written with HasNamesake, for a rollback. Only with it does 0.10.0 keep a failover
	// client from taking another client's subscription away.
	HasTwin bool `json:"hasTwin,omitempty"`
	// HasNoVerdict is written with HasTwin. 0.10.0 drops it; see hasVerdict.
	HasNoVerdict bool `json:"noVerdict,omitempty"`
	// UsedSince has the Began of each namesake that a client has used since the last connect here.
	UsedSince []roaming.ConnectTime `json:"usedSince,omitempty"`
	// SharedUntil is the latest time at which the client may have consumed from a namesake,
	// in ms since the epoch. Older messages get the redelivered flag.
	SharedUntil int64 `json:"sharedUntil,omitempty"`
	// Copied has the Began of each older namesake whose backlog is not needed any more.
	Copied []roaming.ConnectTime `json:"copied,omitempty"`
	// CopiedUntil is a time after which no copied message was sent, in ms since the epoch.
	CopiedUntil int64 `json:"copiedUntil,omitempty"`
}

// probeTime is how long a connection has to answer a probe. The rest of roaming.AnswerTime is for
// the session state.
const probeTime = roaming.AnswerTime / 2

// noteNamesake records that the subscription has a namesake.
func (r *failoverRecord) noteNamesake() {
	r.HasNamesake = true
	r.HasTwin = true
	r.HasNoVerdict = true
}

// hasVerdict reports whether 0.10.0 has written the record after it took a namesake for another
// client's. Copied then lists namesakes whose backlog has never been copied.
func (r *failoverRecord) hasVerdict() bool { return r.HasTwin && !r.HasNoVerdict }

// hasStoppedMoving reports whether the session is from a time with roamingClients or followDurable,
// and the broker now has neither. No other broker answers the claims of such a session.
func (s *session) hasStoppedMoving() bool { return s.t.needsProof() && s.header.Failover == nil }

// claimedNamesake returns the roaming.Claim.Namesake of a session, or nil in other scopes.
func (h *header) claimedNamesake() *roaming.Namesake {
	if h.Failover == nil {
		return nil
	}
	return new(h.Failover.Namesake)
}

// hasNeverMoved returns the roaming.Claim.HasNeverMoved of a session.
func (h *header) hasNeverMoved() bool {
	return h.Failover != nil && !h.Failover.HasArrived && !h.Unsettled && !h.left()
}

// recordExisting gives a session the record of a subscription that has begun without one.
func (s *subscriber) recordExisting(d *dest.Durable) {
	t, h := s.t, &s.header
	r := &failoverRecord{User: d.OwnerName(), HasNoUser: d.Owner() == nil,
		Topic:      d.Dest.Name.Name,
		Definition: definitionOf(subscriptionOf(d.ConsumerInfo())),
		Began:      t.network.ConnectTimeAfter(0), Used: t.network.NextConnectTime(0)}
	if began, isKnown := d.Began(); isKnown {
		r.Began = t.network.ConnectTimeAt(began)
	}
	h.Failover = r
	h.Login = t.provenLogin(r.Definition, nil)
}

// adoptAll gives each durable subscription a session, when the broker links with its first peer. A
// broker without peers needs no sessions.
func (t *Subscribers) adoptAll() {
	for _, s := range t.adoptDurables() {
		sub := asSubscriber(s)
		d := s.durable(sub.durableKey.Name)
		s.header.ConnectTime = t.network.NextConnectTime(0)
		sub.restored = t.rt.Wall() // nobody has recorded what the client has acknowledged so far
		sub.isOnlyCopy = true
		if d.Consumer != nil {
			c := d.Consumer.Conn()
			s.header.Failover.User = c.Principal.User
			s.header.Failover.HasNoUser = false
			s.header.Login = t.provenLogin(s.header.Failover.Definition, c)
			s.perms = c.Permissions
			sub.claimedBy = c.Number
			sub.isOnlyCopy = !c.Info.FailoverReconnect
			t.Opened(d, c)
		}
		s.save()
	}
}

// prove completes a claim in the scope Failover. s is this broker's session, or nil.
func (t *Subscribers) prove(cl *claim, s *subscriber) {
	cl.Namesake = &roaming.Namesake{User: cl.conn.Principal.User, Began: t.network.NextConnectTime(0),
		HasAbsentPeer: t.network.Directory().AnyAway()}
	sub := cl.wanted
	if sub == nil {
		sub = s.subscriptions[jmsFilter]
	}
	if sub != nil {
		cl.Namesake.Topic = sub.Topic
		cl.Namesake.Definition = definitionOf(sub)
	} else if r := s.header.Failover; r != nil { // an earlier broker must still learn of the end
		cl.Namesake.Topic = r.Topic
		cl.Namesake.Definition = r.Definition
	}
	cl.Login = t.provenLogin(cl.Namesake.Definition, cl.conn)
	if s != nil && s.mayBeOfTwin(cl) {
		// The client may use the subscription, as on one broker, but must not take it away later.
		cl.Login = t.provenLogin(cl.Namesake.Definition, nil)
	}
	if s != nil && s.continuesFor(cl) {
		cl.Namesake.Began = s.header.Failover.Began
		cl.Namesake.Used = s.header.Failover.Used
	}
	if t.rt.SeparateSites {
		cl.IsOfSeparateSite = true
		cl.HasNeverMoved = !cl.conn.Info.FailoverReconnect && (s == nil || s.header.hasNeverMoved())
	}
}

// needsAnswers reports whether a command must wait for the echo of its claim. It must if the
// subscription may come from another broker, or if a namesake's answer decides which messages are
// flagged. A new subscription begins at once, because it would miss messages meanwhile.
func (cl *claim) needsAnswers(s *subscriber) bool {
	if cl.conn.Info.FailoverReconnect || (s != nil && s.header.left()) {
		return true
	}
	if cl.IsOfSeparateSite {
		return false
	}
	resumes := cl.wanted != nil && s != nil && s.continuesFor(cl)
	return resumes && (s.header.Failover.HasNamesake || s.mayHaveMissedClaims())
}

// continuesFor reports whether the session has collected all of a claim's messages since its Began.
// A session that has left has given them to a client that may be a different one.
func (s *subscriber) continuesFor(cl *claim) bool {
	h := &s.header
	exists := h.Failover != nil && s.subscriptions[jmsFilter] != nil
	return exists && h.Failover.Definition == cl.Namesake.Definition &&
		(!h.left() || h.Login == cl.Login)
}

// renewRecord is called before a claim takes the session over. It reports whether the login changes
// while other brokers may have the former one.
func (s *subscriber) renewRecord(cl *claim) (hasFormer bool) {
	h := &s.header
	isNewLogin := h.Login != cl.Login
	r := &failoverRecord{Began: cl.Namesake.Began}
	if s.continuesFor(cl) {
		r = h.Failover
	}
	r.Topic = cl.Namesake.Topic
	r.Definition = cl.Namesake.Definition
	r.User = cl.Namesake.User
	r.HasNoUser = false
	r.HasArrived = r.HasArrived || (isNewLogin && cl.conn.Info.FailoverReconnect)
	// Only an unsettled session can have older copies.
	if h.Unsettled && !h.left() && h.Failover != nil {
		r.Former = h.Failover.Former
		if isNewLogin {
			r.addFormer(roaming.FormerLogin{Login: h.Login, Until: h.ConnectTime})
		}
	} else {
		r.Former = nil
	}
	if isNewLogin && len(cl.states) > 0 && s.subscriptions[jmsFilter] != nil {
		// The subscription here has collected what the client has consumed on its last broker.
		r.SharedUntil = s.t.rt.Wall()
	}
	if cl.conn.Info.FailoverReconnect && cl.Namesake.HasAbsentPeer {
		// The client may have been on that peer meanwhile, and have had what the peer will bring.
		s.forgotten = s.t.rt.Wall()
	}
	h.Failover = r
	for _, st := range cl.states {
		r.merge(st.Failover)
		s.shareIfDistant(st, cl.ConnectTime)
		s.inheritUses(st, cl.ConnectTime)
	}
	s.isOnlyCopy = !cl.conn.Info.FailoverReconnect && !h.Unsettled && !h.left()
	if s.isOnlyCopy {
		cl.incomplete = false // a broker that has not answered has no copy with this login
	}
	return isNewLogin && len(r.Former) > 0
}

// addFormer forgets the oldest login if there are too many. A copy with that login is then a
// namesake, whose backlog is copied.
func (r *failoverRecord) addFormer(f roaming.FormerLogin) {
	if !r.Continues(f.Login, f.Until) {
		r.Former = append(slices.Clip(r.Former), f)
		r.Former = r.Former[max(0, len(r.Former)-roaming.MaxFormerLogins):]
	}
}

// merge takes over the record of an earlier broker, which may be nil.
func (r *failoverRecord) merge(earlier *failoverRecord) {
	if r == nil || earlier == nil || earlier.Definition != r.Definition {
		return
	}
	r.Began = min(r.Began, earlier.Began)
	if earlier.HasNamesake {
		r.noteNamesake()
	}
	for _, f := range earlier.Former {
		r.addFormer(f)
	}
	if earlier.hasVerdict() {
		return
	}
	for _, began := range earlier.Copied {
		r.noteCopied(began)
	}
}

// sortClaim handles a claim in the scope Failover. Only one with the session's login may move it.
func (t *Subscribers) sortClaim(c *roaming.Claim, from roaming.Route, answered func()) {
	cl, s := t.claims[c.ClientID], asSubscriber(t.byClientID[c.ClientID])
	if c.Namesake.IsAbsent {
		if cl != nil {
			cl.hasAbsentNamesake = true
			cl.hasAbsentLogin = cl.hasAbsentLogin || c.Namesake.HasOtherLogin
		}
		answered()
		return
	}
	if absent := t.absentNamesakes(c, from); absent != nil {
		t.network.Answer(from, roaming.Claim{ClientID: c.ClientID, State: roaming.Offline,
			Namesake: absent})
	}
	t.directory.noteLogin(c, from)
	t.directory.noteUse(c, from)
	t.followLogin(c, from)
	if cl != nil && cl.Login != c.Login {
		cl.namesakes = append(cl.namesakes, heardClaim{*c, from})
	}
	if s == nil || s.header.Login != c.Login {
		t.noteClaim(c, from)
		t.onOtherLogin(c, from)
		answered()
		return
	}
	judge := func() { t.judgeClaim(c, from, answered) }
	hasMoved := s.conn != nil && c.State != roaming.Left && c.ConnectTime > s.header.ConnectTime
	if !hasMoved || !s.closeIfMoved(judge) {
		judge()
	}
}

// followLogin gives this broker's session the login of a claim that continues the session. A claim
// of a connect does not count, because that connect may still be refused.
func (t *Subscribers) followLogin(c *roaming.Claim, from roaming.Route) {
	s := t.byClientID[c.ClientID]
	if s == nil || s.conn != nil || c.State == roaming.Connecting || t.claims[c.ClientID] != nil {
		return
	}
	h := &s.header
	if c.Namesake.Continues(h.Login, h.latest()) && t.sessionFor(c.ClientID, h.Login, from) != nil {
		h.Login = c.Login
		s.save()
	}
}

// closeIfMoved closes a connection whose client has reconnected to another broker, unless the
// client answers a probe. The backlog would otherwise stay here until the inactivity monitor acts.
// A client that is closed by mistake reconnects.
func (s *subscriber) closeIfMoved(then func()) (waits bool) {
	c := s.conn
	return c.Probe(probeTime, func(isAlive bool) {
		if !isAlive && !c.Closed {
			c.Lost = true
			c.Close("replaced by a new connection of the same client on another broker")
		}
		then()
	})
}
