package sessions

import (
	"cmp"
	"slices"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// Two subscriptions on different brokers are namesakes if their client id, name, user, topic and
// selector match, but nothing proves that they are one client's (identity.go). The client may have
// restarted on the other broker, or there may be two clients (twins). What follows harms neither:
//
//   - Both subscriptions stay, and both collect all messages.
//   - The newer one gets a copy of the older one's backlog, once (subscriber_copy.go).
//   - A message that the client may have consumed from a namesake gets the redelivered flag.

// maxNamesakes limits the lists of a failoverRecord, at the price of flagged repeats. A full
// UsedSince is replaced by an entry for which no namesake answers. Copied loses its oldest entry.
const maxNamesakes = 1024

// heardClaim is the claim of a namesake, with the route to its broker.
type heardClaim struct {
	roaming.Claim
	from roaming.Route
}

// namesakes is what a session knows of its namesakes, in memory.
type namesakes struct {
	// answers has the claims that have come during the latest connect, until its consumer opens.
	answers []heardClaim
	// answered has the Began of each namesake that has answered the latest connect.
	answered []roaming.ConnectTime
	// mayBeUnheard means that the latest connect may have come from a namesake that is unknown here.
	mayBeUnheard bool
	// newer has the namesakes that may need this session's backlog, by their brokers.
	newer map[message.BrokerID]*backlogCopy
	// late is shared by the copies in newer.
	late lateQuery
	// metBy is the Number of the connection for which the answers were last evaluated.
	metBy uint64
	// unanswered is the claim with which the subscription has begun, until its echo has come.
	unanswered *claim
	// hasHeardOfDistant means that a hub has reported a distant namesake since the latest claim.
	hasHeardOfDistant bool
	// copyEnd ends the detection of duplicate copies.
	copyEnd loop.Timer
}

// onOtherLogin handles a claim whose login is not that of this broker's session.
func (t *Subscribers) onOtherLogin(c *roaming.Claim, from roaming.Route) {
	s := asSubscriber(t.byClientID[c.ClientID])
	if s == nil || s.header.left() || t.takesNoPart() {
		return
	}
	switch {
	case s.header.Failover == nil || t.sessionFor(c.ClientID, s.header.Login, from) == nil:
	case s.identify(c) == same:
		if c.State != roaming.Connected { // else that broker repeats its claim when the consumer closes
			t.network.Answer(from, s.claim())
		}
	case s.isNamesake(c):
		s.onNamesake(heardClaim{*c, from})
	}
}

// isNamesake reports whether the claimed subscription and this one both collect messages, and may
// be one client's.
func (s *subscriber) isNamesake(c *roaming.Claim) bool {
	return c.State != roaming.Left && s.subscriptions[jmsFilter] != nil && s.identify(c) == unknown
}

func (s *subscriber) onNamesake(c heardClaim) {
	s.noteNamesake(&c)
	if c.from.Flooded {
		s.t.network.Answer(c.from, s.claim())
	}
}

// noteNamesake records a namesake's claim, and asks for its backlog if this session lacks that.
func (s *subscriber) noteNamesake(c *heardClaim) {
	h, r := &s.header, s.header.Failover
	isLater := c.ConnectTime > h.ConnectTime
	isNewUse := isLater && r.noteUse(c.Namesake.Began)
	if isNewUse || !r.HasTwin {
		r.noteNamesake()
		s.save()
	}
	if d := s.durable(s.durableKey.Name); d != nil && isLater {
		d.SeenOn = cmp.Or(s.t.network.Directory().Name(c.from.Broker()), string(c.from.Broker()))
		d.MayBeAbandoned = true
	}
	if s.conn != nil && !isLater { // the client may have come from there
		s.shareUntil(c.usedUntil(h.ConnectTime))
	}
	if c.Namesake.Began > r.Began {
		s.copyFor(c.Namesake.Began, c.from).to = c.from
	} else if c.State == roaming.Offline && c.Ending == nil { // Ending only asks for late messages
		s.askForCopy(c)
	}
}

// noteUse adds a namesake to UsedSince.
func (r *failoverRecord) noteUse(began roaming.ConnectTime) (isNew bool) {
	if slices.Contains(r.UsedSince, began) {
		return false
	}
	if len(r.UsedSince) == maxNamesakes {
		r.UsedSince = []roaming.ConnectTime{someTime}
	}
	r.UsedSince = append(slices.Clip(r.UsedSince), began)
	return true
}

// inheritUses takes over what an earlier broker of the subscription knows of the use of namesakes.
// That broker cannot flag the messages itself, because only a connect asks the namesakes.
func (s *subscriber) inheritUses(st *sessionState, connect roaming.ConnectTime) {
	r := s.header.Failover
	if r == nil || st.Failover == nil {
		return
	}
	if until := st.Failover.SharedUntil; until > 0 { // a still earlier broker may return later
		s.shareUntil(min(s.t.network.ConnectTimeAt(until), connect))
	}
	if s.conn == nil { // an open consumer is using no namesake
		for _, began := range st.unaskedUses() {
			r.noteUse(began)
		}
	}
}

// inheritLateUses is inheritUses for a session state that comes after the connect.
func (s *subscriber) inheritLateUses(st *sessionState) {
	if s.header.Failover == nil {
		return
	}
	s.inheritUses(st, s.header.ConnectTime)
	if s.namesakes.isAnySilent(st.unaskedUses()) && !s.t.rt.SeparateSites {
		s.shareUntil(s.header.ConnectTime)
	}
}

// unaskedUses returns the UsedSince of a session state, unless a successor has taken that over.
func (st *sessionState) unaskedUses() []roaming.ConnectTime {
	if st.Failover == nil || st.Taken {
		return nil
	}
	return st.Failover.UsedSince
}

// isAnySilent reports whether one of some namesakes has not answered the latest connect.
func (n *namesakes) isAnySilent(used []roaming.ConnectTime) bool {
	return slices.ContainsFunc(used, func(began roaming.ConnectTime) bool {
		return !slices.Contains(n.answered, began)
	})
}

// usedUntil returns the last time at which a client that connects here at a given time can have
// consumed from a namesake.
func (c *heardClaim) usedUntil(connect roaming.ConnectTime) roaming.ConnectTime {
	if c.State == roaming.Connected {
		return connect
	}
	return min(c.Namesake.Used, connect)
}

func (s *subscriber) shareUntil(t roaming.ConnectTime) {
	r := s.header.Failover
	if until := s.t.network.WallTimeOf(t); t != 0 && until > r.SharedUntil {
		r.SharedUntil = until
		s.save()
		s.markShared()
	}
}

// markShared makes the session's durable subscriptions flag the messages up to SharedUntil.
func (s *subscriber) markShared() {
	r := s.header.Failover
	if r == nil {
		return
	}
	var began int64
	if cl := s.namesakes.unanswered; cl != nil {
		began = s.t.network.WallTimeOf(cl.ConnectTime)
	}
	for _, d := range s.allDurables() {
		d.MarkSharedUntil(r.SharedUntil)
		d.MarkSentBefore(began)
	}
}

// floodWithoutWaiting sends the claim of a command that does not wait for the answers. s may be
// nil. On a link, a message that the client has consumed from a namesake may be ahead of that
// namesake's answer. So a new subscription flags older messages until the echo of its claim.
func (t *Subscribers) floodWithoutWaiting(cl *claim, s *subscriber) {
	isNew := cl.wanted != nil && (s == nil || !s.continuesFor(cl))
	if !isNew || cl.IsOfSeparateSite {
		t.network.Flood(cl.Claim, nil)
		return
	}
	cl.isUnanswered = t.network.Flood(cl.Claim, func(bool) {
		// Even an incomplete echo ends the flags, because a link that has failed begins with claims.
		s := asSubscriber(t.byClientID[cl.ClientID])
		if s != nil && s.namesakes.unanswered == cl {
			s.namesakes.unanswered = nil
			s.markShared()
		}
	})
}

// meetNamesakes is called when a consumer has opened, before it gets a message.
func (s *subscriber) meetNamesakes() {
	h, r, n := &s.header, s.header.Failover, &s.namesakes
	answers := slices.DeleteFunc(n.answers, func(c heardClaim) bool {
		return !s.isNamesake(&c.Claim) || !s.isReadable(s.subscriptions[jmsFilter], c.from)
	})
	isNewConnect := s.claimedBy != n.metBy
	if isNewConnect {
		n.answered = nil
		for _, c := range answers {
			n.answered = append(n.answered, c.Namesake.Began)
		}
		// Nobody can say when a namesake was last used that is out of reach, or has been deleted.
		isHubSilent := r.HasDistantNamesake && !n.hasHeardOfDistant
		isUnknown := n.mayBeUnheard || isHubSilent || n.isAnySilent(r.UsedSince)
		if isUnknown && !s.t.rt.SeparateSites {
			s.shareUntil(h.ConnectTime)
		}
		r.UsedSince = nil
		r.HasDistantNamesake = n.hasHeardOfDistant
	} else {
		s.reportUse()
	}
	for _, c := range answers {
		s.noteNamesake(&c)
	}
	n.answers = nil
	n.metBy = s.claimedBy
	s.markShared()
	if isNewConnect || !r.IsOpen {
		r.IsOpen = true
		s.save()
	}
}

// leaveNamesakes is called when the consumer has closed.
func (s *subscriber) leaveNamesakes() {
	r := s.header.Failover
	r.Used = s.t.network.NextConnectTime(0)
	// Without a namesake the time is not worth a write. A restart then takes its own time for it.
	if r.HasNamesake {
		r.IsOpen = false
		s.save()
	}
	s.offerCopies()
	s.reportUse()
}

// restoreNamesakes is called after a restart.
func (s *subscriber) restoreNamesakes() {
	r := s.header.Failover
	if r.IsOpen {
		r.Used = s.t.network.NextConnectTime(0)
	}
	if r.hasVerdict() && !s.t.rt.SeparateSites {
		// The subscription has had no copy from its namesakes, and has not heard when they were used.
		r.Copied = nil
		r.SharedUntil = s.t.rt.Wall()
		r.noteNamesake()
		s.save()
	}
	// The restart has forgotten which messages were copied, and a peer may still bring them directly.
	r.SharedUntil = max(r.SharedUntil, r.CopiedUntil)
	s.markShared()
}

// mayHaveMissedClaims reports whether this broker has started, or a link has opened or closed,
// since the session's last connect.
func (s *subscriber) mayHaveMissedClaims() bool { return s.since <= s.t.relinked }

// mayComeFromUnheard reports whether a claim's client may have used a namesake that cannot answer,
// and that UsedSince lacks.
func (s *subscriber) mayComeFromUnheard(cl *claim) bool {
	continues := s.continuesFor(cl)
	if continues && cl.hasAbsentNamesake && s.mayHaveMissedClaims() {
		return true
	}
	// A subscription that moves here brings messages from brokers that may have been away while the
	// client used the namesake. Those brokers may answer only later, or a neighbour answers for them.
	isMove := !continues || s.header.left() || len(cl.states) > 0 || len(cl.kept) > 0
	return isMove && cl.conn.Info.FailoverReconnect &&
		(cl.hasAbsentLogin || s.t.directory.listsSilentNamesake(cl))
}

// listsSilentNamesake reports whether a neighbour has a subscription with another login than this
// broker's claim, and could not answer that claim.
func (d *directory) listsSilentNamesake(cl *claim) bool {
	for _, l := range d.byClientID[cl.ClientID] {
		isFromPeer := func(c heardClaim) bool { return c.from.Broker() == l.peer }
		isSilent := (cl.incomplete || d.isAbsent(l.peer)) &&
			!slices.ContainsFunc(cl.namesakes, isFromPeer)
		if isSilent && d.mayBeUsedBy(l, &cl.Claim) && l.latestLogin() != cl.Login {
			return true
		}
	}
	return false
}

// mayBeUsedBy reports whether a claim's client may have consumed from a listed subscription.
func (d *directory) mayBeUsedBy(l *listing, c *roaming.Claim) bool {
	return !l.Left && l.Topic == c.Namesake.Topic && d.t.network.IsKnown(l.peer)
}

func (l *listing) latestLogin() string { return cmp.Or(l.claimedLogin, l.Login) }

// noteLogin records the login of a neighbour's claim in its listing.
func (d *directory) noteLogin(c *roaming.Claim, from roaming.Route) {
	key := listingKey{peer: from.Broker(), topic: c.Namesake.Topic}
	if l := d.byClientID[c.ClientID][key]; l != nil {
		l.claimedLogin = c.Login
	}
}

// absentNamesakes returns the answer for the neighbours that are away and have a subscription with
// a claim's client id, name and topic, from which the client may have come. It is nil without any.
func (t *table) absentNamesakes(c *roaming.Claim, from roaming.Route) (answer *roaming.Namesake) {
	if c.State != roaming.Connecting || c.IsOfSeparateSite {
		return nil
	}
	// The TTLs may keep the two brokers apart, as they do two spokes of a hub.
	if !from.Allows(1) && !c.Namesake.HasAbsentPeer {
		return nil
	}
	for _, l := range t.directory.byClientID[c.ClientID] {
		// If only the direct link is down, the claim may come from that neighbour by another path.
		isAway := l.peer != from.Broker() && t.directory.isAbsent(l.peer)
		if isAway && t.directory.mayBeUsedBy(l, c) {
			answer = cmp.Or(answer, &roaming.Namesake{Topic: c.Namesake.Topic, IsAbsent: true})
			answer.HasOtherLogin = answer.HasOtherLogin || l.latestLogin() != c.Login
		}
	}
	return answer
}
