package sessions

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// While a subscription's broker is absent, its neighbours keep its messages in their network
// durable subscriptions. These messages belong to the subscription, so with roamingClients each
// neighbour is a further source, and answers a claim with what its directory says. Here the
// subscription's broker c is absent, a is its neighbour, and the subscriber comes to b:
//
//	b -> all  claim
//	a -> b    kept        a session state made from the listing; nothing changes on a
//	b -> a    pull(Only)  a copies the messages into a part, of a session that has left
//
// The rest is an ordinary move. b pulls only when a knows the new subscription, so b gets each of
// a's messages either from that part or directly. A neighbour that loses its link after the claim
// looks for the successor itself, as a session that has left does.

// standInTime is the connect time of a stand-in session of Subscribers. It is above someTime, and
// below that of any connection.
const standInTime roaming.ConnectTime = 2

// backlog is the messages that this broker keeps for one subscription of an absent neighbour.
type backlog struct {
	listing *listing
	sub     *Subscription
}

// keptListings returns the listings of a session whose messages wait here for an absent neighbour,
// oldest first.
func (d *directory) keptListings(clientID, login string) []*listing {
	return withLogin(d.keptOfAnyLogin(clientID), login)
}

func withLogin(all []*listing, login string) []*listing {
	return slices.DeleteFunc(all, func(l *listing) bool { return l.Login != login })
}

func (d *directory) keptOfAnyLogin(clientID string) (all []*listing) {
	for _, l := range d.byClientID[clientID] {
		if d.isKept(l) {
			all = append(all, l)
		}
	}
	slices.SortFunc(all, func(a, b *listing) int {
		return cmp.Or(cmp.Compare(a.ConnectTime, b.ConnectTime), cmp.Compare(a.peer, b.peer),
			compareListings(a, b))
	})
	return all
}

// isKept reports whether a listing's messages wait here, and a successor can get them.
func (d *directory) isKept(l *listing) bool {
	return d.canAnswerClaim(l) && (l.Forgotten || d.isAbsent(l.peer)) && d.hasBacklog(l)
}

// hasBacklog reports whether this broker keeps messages for a listing that no successor has taken.
func (d *directory) hasBacklog(l *listing) bool {
	return !l.Taken && d.isListed(l) && len(d.keptFor(l)) > 0
}

// canAnswerClaim reports whether a listing says enough to answer a claim with a session state. A
// subscriber's claim names its subscription, but an MQTT claim does not, so the listing must.
func (d *directory) canAnswerClaim(l *listing) bool {
	return !d.t.isMQTT() || (d.mayContinue(l.peer) && l.Device.Filter != "")
}

// bySession groups the listings that form one session state: the filters that a session has had on
// one neighbour, with one connect time.
func bySession(listings []*listing) (sessions [][]*listing) {
	type key struct {
		clientID, login string
		source          source
	}
	index := map[key]int{}
	for _, l := range listings {
		k := key{l.ClientID, l.Login, l.source(l.peer)}
		if l.Device.Filter == "" {
			sessions = append(sessions, []*listing{l})
		} else if i, ok := index[k]; ok {
			sessions[i] = append(sessions[i], l)
		} else {
			index[k] = len(sessions)
			sessions = append(sessions, []*listing{l})
		}
	}
	return sessions
}

func (l *listing) isBeingCopied() bool { return l.copy != nil && !l.copy.Dest.Gone }

// source returns the source that stands for the listing's kept messages on a broker.
func (l *listing) source(on message.BrokerID) source {
	return source{Broker: on, ConnectTime: max(l.ConnectTime, someTime), Kept: true}
}

// subscription returns the listed subscription, or nil if the listing has only its topic.
func (l *listing) subscription() *Subscription {
	if l.Subscribed == 0 {
		return nil
	}
	if l.Device.Filter != "" {
		return l.deviceSubscription()
	}
	return &Subscription{Filter: jmsFilter, QoS: 1, Topic: l.Topic, Selector: l.Selector,
		NoLocal: l.NoLocal, Durable: parseSessionID(l.ClientID).Name, ConnectTime: l.Subscribed}
}

// keptState builds a session state from the listings of one session. A listing that was stored
// before 0.6.0 has only the topic. The state then assumes wanted, the subscription that the client
// asks for. The result is nil if wanted is nil too, or is for another topic.
func (t *table) keptState(listings []*listing, wanted *Subscription) *sessionState {
	st := t.newKeptState(listings[0])
	for _, l := range listings {
		sub := l.subscription()
		if sub == nil && wanted != nil && wanted.Topic == l.Topic {
			sub = wanted.portable()
			sub.ConnectTime = l.ConnectTime
		}
		if sub == nil {
			return nil
		}
		st.addBacklog(l, sub)
	}
	return st
}

// newKeptState returns the state of a listing's session, still without subscriptions.
func (t *table) newKeptState(l *listing) *sessionState {
	st := &sessionState{ConnectTime: l.ConnectTime, Taken: l.Left, User: l.User,
		Sources: []source{l.source(t.rt.ID)}}
	if t.isMQTT() {
		st.Born = min(l.Device.Born, l.ConnectTime)
		st.Expiry = l.Device.Expiry
		st.Owners = map[string]string{}
		st.Partial = true
		return st
	}
	st.Expiry = Never
	st.Owner = l.Owner
	st.Marks = true
	st.Lost = t.directory.sinceReached(l)
	if !l.Forgotten {
		st.For = l.peer
	}
	return st
}

func (st *sessionState) addBacklog(l *listing, sub *Subscription) {
	st.Subscriptions = append(st.Subscriptions, sub)
	st.backlogs = append(st.backlogs, backlog{l, sub})
	if st.Owners != nil && l.Owner != "" {
		st.Owners[sub.Filter] = l.Owner
	}
}

// ownKeptStates returns what this broker keeps for the session of a claim that it has made itself.
func (t *table) ownKeptStates(cl *claim) (all []*sessionState) {
	for _, listings := range bySession(t.directory.keptListings(cl.ClientID, cl.Login)) {
		if st := t.keptState(listings, cl.wanted); st != nil {
			all = append(all, st)
		}
	}
	return all
}

// sendKept tells a claim's broker of the messages that are kept here for the session, if the claim
// is later than the absent neighbour's listing.
func (t *table) sendKept(c *roaming.Claim, to roaming.Route) {
	if !t.outlivesBrokers() || c.State == roaming.Left || t.takesNoPart() {
		return
	}
	t.directory.dropEnded(c, to)
	isCarried := func(sub *Subscription) bool { return t.network.Carries(to.Path[0], sub.topic()) }
	for _, listings := range bySession(t.directory.keptListings(c.ClientID, c.Login)) {
		l := listings[0]
		st := t.keptState(listings, nil)
		// If the absent neighbour itself has sent the claim by a detour, its messages take that detour.
		if st == nil || to.Broker() == l.peer || !st.isReadableBy(to) {
			continue
		}
		if c.ConnectTime > l.ConnectTime && slices.ContainsFunc(st.Subscriptions, isCarried) {
			t.send(to, sessionMessage{ClientID: c.ClientID, Login: c.Login, Kept: st})
		} else if t.isMQTT() && c.State == roaming.Connecting { // send the connect time to outbid
			t.network.Answer(to, roaming.Claim{ClientID: c.ClientID, Login: c.Login,
				State: roaming.Left, ConnectTime: l.ConnectTime})
		}
	}
}

// seekSuccessors claims the sessions of a neighbour that has become absent, because their
// subscribers may be on other brokers already.
func (t *table) seekSuccessors(peer message.BrokerID) {
	var asked []string
	for _, listings := range bySession(t.directory.listingsOf(peer)) {
		l := listings[0]
		if !t.directory.canAnswerClaim(l) || t.isOccupied(l.ClientID, l.Login) {
			continue
		}
		s := t.byClientID[l.ClientID]
		if s == nil || s.header.left() || s.header.ConnectTime <= l.ConnectTime {
			asked = append(asked, l.ClientID)
		} else if st := t.keptState(listings, nil); st != nil && !l.Taken && t.claims[l.ClientID] == nil {
			s.onLateKept(st)
		}
	}
	t.network.Announce(asked)
}

// onLateKept handles a session state with kept messages that arrives after the claim.
func (s *session) onLateKept(st *sessionState) {
	if st.ConnectTime < s.header.ConnectTime && s.accepts(st) {
		s.client.acceptKept(st)
	}
}

// putLiveLast makes the live parts the last source and stops their draining, so that kept messages
// can still be put before them.
func (s *session) putLiveLast() {
	h := &s.header
	if live := s.t.liveSource(); !slices.Contains(h.Sources, live) {
		h.Sources = append(h.Sources, live)
	} else if h.Sources[0] == live {
		s.arrive().stopSource()
	}
	s.freeze()
}

// putKeptFirst holds the live part back until the other brokers know the session's subscriptions.
func (s *session) putKeptFirst() {
	a := s.arrive()
	a.keptFirst = true
	a.isUnknown = true
	s.t.rt.Soon(func() { // after the subscription has been advertised
		s.t.network.WhenKnown(func(bool) {
			a.isUnknown = false
			if s.arrival == a {
				s.resumeArrival(nil)
			}
		})
	})
}

// takeKept makes kept messages sources of a session that has not left. A state without a
// subscription stands for one that the client has ended or replaced.
func (s *session) takeKept(kept []*sessionState) {
	if len(kept) == 0 {
		return
	}
	h := &s.header
	s.arrive()
	for _, st := range kept {
		hasPlace := len(st.Subscriptions) > 0 && s.placeKept(st)
		var wanted []backlog
		for _, b := range st.backlogs {
			switch {
			case !s.t.directory.hasBacklog(b.listing): // the kept messages were taken or given up already
			case slices.Contains(st.Subscriptions, b.sub) && s.continues(b.sub):
				// The caller has removed from the state each subscription that the client has replaced.
				wanted = append(wanted, b)
			default:
				s.t.directory.setTaken(b.listing)
			}
		}
		s.copyKept(wanted)
		if len(wanted) > 0 && !hasPlace && !slices.Contains(h.Sources, st.Sources[0]) {
			h.Sources = append(h.Sources, st.Sources[0])
		}
	}
	h.HasRepeats = true // another copy of the session may have the same messages
	s.history.unsettle()
	s.save()
	s.resumeArrival(kept)
}

// placeKept puts the kept sources of a state before the live part, and reports whether that was
// still possible.
func (s *session) placeKept(st *sessionState) bool {
	a, h := s.arrival, &s.header
	live := slices.Index(h.Sources, s.t.liveSource())
	if a == nil || !a.keptFirst || live < 0 || (live == 0 && a.active) {
		return false
	}
	for _, x := range st.Sources {
		if x.Kept && !slices.Contains(h.Sources, x) && len(h.Sources) < maxSources {
			h.Sources = slices.Insert(h.Sources, live, x)
			live++
		}
	}
	return slices.Contains(h.Sources, st.Sources[0])
}

// onKeptPull prepares the kept messages that a pull asks for. It returns the session that has them,
// or nil if this broker has neither kept messages nor a session.
func (t *table) onKeptPull(m *sessionMessage, from roaming.Route) *session {
	p := m.Pull
	for _, listings := range bySession(t.directory.keptListings(m.ClientID, m.Login)) {
		s := t.byClientID[m.ClientID]
		// The subscriber has moved again since the pull, perhaps to this broker.
		hasMovedOn := t.claims[m.ClientID] != nil || (s != nil && s.header.Follows != p.ConnectTime)
		if hasMovedOn || t.isOccupied(m.ClientID, m.Login) {
			continue
		}
		if asked := t.applyPull(p, listings, from); len(asked) > 0 {
			t.standIn(asked, p.ConnectTime)
		}
	}
	s := t.sessionFor(m.ClientID, m.Login, from)
	if s == nil && p.Only != nil && p.Only.Kept { // the messages go to the listing's broker after all
		t.network.Send(from, sessionMessage{ClientID: m.ClientID, Login: m.Login,
			Progress: &progress{Number: p.Number, Done: true}}.encode())
	}
	return s
}

// applyPull gives up the listings whose subscriptions have ended, and returns those whose messages
// are to be handed over now.
func (t *table) applyPull(p *pull, listings []*listing, from roaming.Route) (asked []*listing) {
	for _, l := range listings {
		sub := l.subscription()
		if sub == nil || l.ConnectTime >= p.ConnectTime || !from.MayRead(l.Topic) {
			continue
		}
		to, isSubscribed := p.To[sub.Filter]
		// A successor without an ID has no durable subscription for the filter any more.
		isChanged := to.ID == 0 || (to.Definition != "" && to.Definition != definitionOf(sub))
		isReplaced := isChanged || sub.ConnectTime < p.Ended[sub.Filter]
		isAsked := p.All || (p.Only != nil && p.Only.ConnectTime == l.source(t.rt.ID).ConnectTime)
		switch {
		case !isSubscribed || isReplaced: // a single broker would delete the messages too
			t.directory.setTaken(l)
		case isAsked && t.reaches(from, l):
			asked = append(asked, l)
		}
	}
	return asked
}

// reaches reports whether this broker sends the messages of a listing to another broker without
// passing the listing's neighbour. A connector's destination lists may allow no other path.
func (t *table) reaches(to roaming.Route, l *listing) bool {
	kept := t.directory.keptFor(l)
	return slices.ContainsFunc(t.networkDurablesOn(l.Topic), func(d *dest.Durable) bool {
		m := &d.Metadata
		excludesMore := len(m.Excluded) > 0 && !slices.Equal(m.Excluded, kept[0].Metadata.Excluded)
		if m.Closed || excludesMore || (m.Peer == l.peer && !l.Forgotten) {
			return false
		}
		if !m.Routed {
			return m.Peer == to.Path[0]
		}
		isDetour := len(m.Path) > 0 && m.Path[0] == to.Broker()
		return isDetour || slices.ContainsFunc(m.AllWays(), func(w network.DurableRoute) bool {
			return w.Origin() == to.Broker() || network.IsBeyond(w.Origin())
		})
	})
}

// standIn copies the kept messages of one session's listings into a session that has left, and
// returns that session. If there is none, it creates a stand-in: a session that exists only to hand
// these messages over. follows is then the connect time of the successor.
func (t *table) standIn(listings []*listing, follows roaming.ConnectTime) *session {
	s := t.byClientID[listings[0].ClientID]
	isNew := s == nil
	if isNew {
		s = t.createStandIn(listings[0].ClientID, follows)
	}
	var backlogs []backlog
	for _, l := range listings {
		backlogs = append(backlogs, backlog{l, l.subscription()})
	}
	s.client.standIn(backlogs, isNew)
	s.save()
	s.copyKept(backlogs)
	return s
}

func (t *table) createStandIn(clientID string, follows roaming.ConnectTime) *session {
	s := t.create(clientID)
	s.header.Follows = follows
	s.header.Created = t.rt.Wall()
	s.header.LeftAt = t.rt.Wall()
	return s
}

// adoptBacklog gives a stand-in the subscription for which the messages of b were kept.
func (s *session) adoptBacklog(b backlog) *Subscription {
	s.header.User = b.listing.User
	s.perms = nil
	sub := s.adopt(b.sub)
	s.continueOwner(sub, b.listing.Owner)
	return sub
}

// continueOwner sets the user whose permissions limit what a subscription and its parts keep. owner
// is an encoded access.Owner.
func (s *session) continueOwner(sub *Subscription, owner string) {
	all, _ := s.durablesOf(sub)
	for _, d := range all {
		d.ContinueOwner(s.t.decodeOwner(owner))
	}
}

// decodeOwner decodes an access.Owner. With nil, no user's permissions limit what is kept.
func (t *table) decodeOwner(text string) *access.Owner {
	owner, _ := t.access.DecodeOwner([]byte(text))
	return owner
}

// copyKept gives the subscription of each backlog a frozen part with copies of the messages.
func (s *session) copyKept(backlogs []backlog) {
	var begun []*listing
	for _, b := range backlogs {
		l := b.listing
		sub := s.subscriptions[b.sub.Filter]
		if sub == nil || !sub.ownsDurable() {
			s.t.directory.setTaken(l)
			continue
		}
		if l.isBeingCopied() {
			continue
		}
		sub = new(*sub)
		p := part{Name: s.client.createDurable(sub, true), ConnectTime: l.source(s.t.rt.ID).ConnectTime,
			IsMarked: !l.Left}
		sub.Parts = append(slices.Clip(sub.Parts), p)
		s.store(sub)
		l.copy = s.durable(p.Name)
		begun = append(begun, l)
	}
	if len(begun) > 0 {
		s.freeze()
	}
	for _, l := range begun {
		s.fillCopy(l)
	}
}

func (s *session) fillCopy(l *listing) {
	d := &s.t.directory
	to := l.copy
	k := dest.Kept{In: d.keptFor(l), After: l.After, Lost: d.lostAt(l)}
	k.Copied = func() {
		// A crash before this write repeats the copy.
		s.t.journal.WhenAllDurable(func() {
			if l.copy == to {
				d.setTaken(l)
			}
		})
	}
	s.client.prepareCopy(l, &k)
	to.DeferExpiry(true)
	to.CopyBacklog(k)
}

// lostAt returns when the link to a kept listing's neighbour ended, in ms since the epoch. A
// neighbour that has forgotten the listing is linked again. If the start of its absence is unknown,
// it may have received any message so far.
func (d *directory) lostAt(l *listing) int64 {
	return cmp.Or(d.peer(l.peer).Lost, l.lastReached, d.t.rt.Wall())
}

// sinceReached returns the time since a kept listing's subscription could last receive a message
// through this broker.
func (d *directory) sinceReached(l *listing) time.Duration {
	if p := d.peer(l.peer); p.Lost != 0 {
		return d.sinceLost(p)
	}
	return max(0, time.Duration(d.t.rt.Wall()-d.lostAt(l))*time.Millisecond)
}

// sinceLost returns the time since an absent neighbour could last receive a message through this
// broker.
func (d *directory) sinceLost(p *peerEntry) time.Duration {
	since := time.Duration(d.t.rt.Wall()-p.Lost) * time.Millisecond
	if !p.heard { // the neighbour may have run for as long as this broker was down
		since = min(since, d.t.rt.Mono()-d.t.rt.Started)
	}
	return max(0, since)
}

// isOccupied reports whether a client id belongs to another device on this broker.
func (t *table) isOccupied(clientID, login string) bool {
	s := t.byClientID[clientID]
	if s == nil || !t.isMQTT() {
		return false
	}
	return !s.roams() || s.header.Provisional || s.claim().Login != login
}

// dropEnded gives up the kept messages of a session that has expired, or had a clean start.
func (d *directory) dropEnded(c *roaming.Claim, from roaming.Route) {
	for _, l := range d.keptListings(c.ClientID, c.Login) {
		hasEnded := l.ConnectTime < c.Born || (c.State == roaming.Ended && l.ConnectTime <= c.ConnectTime)
		if hasEnded && from.MayRead(l.Topic) {
			d.setTaken(l)
		}
	}
}

// continues reports whether the messages of an earlier subscription belong to the session.
func (s *session) continues(earlier *Subscription) bool {
	sub := s.subscriptions[earlier.Filter]
	return sub != nil && sub.ownsDurable() && !s.history.hasEnded(earlier)
}
