package sessions

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// A client id is marked as doubtful if two of its connections were alive at once (twins.go), or if
// two brokers have imported a session for it. That may be two devices, or one application that was
// deployed with an overlap. The sessions of a marked id are namesakes, and what follows harms
// neither kind of client:
//
//   - No session moves. Each keeps its own filters, and collects all their messages.
//   - A filter gets a copy of each namesake's backlog, once (device_copy.go).
//   - The messages that have waited for a connect get the DUP flag.
//
// A marked session answers each claim with a namesakeReport, which marks the claimant's session
// too. The mark ends with a later clean start, or when an echo finds no other session.

// namesakeReport is the answer of a marked session to a claim.
type namesakeReport struct {
	Doubted roaming.ConnectTime `json:"doubted"`
	// Used is the time of the session's last connect, or the present while it is connected.
	Used roaming.ConnectTime `json:"used,omitempty"`
	// Offers has the filters that keep messages. The value is the filterCopies.Began for which the
	// sender needs no further copyRequest from the receiver's broker, or 0.
	Offers map[string]roaming.ConnectTime `json:"offers,omitempty"`
}

// marking is what a Device keeps in memory about its namesakes.
type marking struct {
	// cleanStart is the latest clean start on another broker. It makes earlier marks void.
	cleanStart roaming.ConnectTime
	telling    loop.Timer // floods the claim
	copies     map[copyKey]*deviceCopy
	retry      time.Duration // the pause after the last failure of a copy
}

func (l *lineage) isMarked() bool { return l.Doubted != 0 }

func (s *Device) lastCleanStart() roaming.ConnectTime {
	return max(s.header.Born, s.marking.cleanStart)
}

// now returns the present as a ConnectTime that is later than all those of the session.
func (s *Device) now() roaming.ConnectTime {
	return s.t.network.NextConnectTime(max(s.header.latest(), s.lastCleanStart()))
}

// mark makes the session a namesake, because of evidence from a given time.
func (s *Device) mark(at roaming.ConnectTime) {
	h := &s.header
	switch {
	case at <= max(h.Doubted, s.lastCleanStart()):
	case s.t.outlivesBrokers():
		// With any-broker the sessions are one client's. They are merged like imported ones.
		h.Doubted = 0
		h.ApartUntil = 0
		h.Native = true
		s.flagBacklog()
	case h.isMarked():
		h.Doubted = at
		s.save()
	default:
		h.Doubted = at
		h.ApartUntil = math.MaxInt64
		s.stopMoving()
		for _, sub := range s.durableSubscriptions() {
			s.awaitCopies(sub, 0) // the client may have taken its messages to a namesake
		}
		s.flagBacklog()
		s.tellNamesakes(0)
		s.warnOfMark()
	}
}

func (s *Device) warnOfMark() {
	id := s.header.ClientID
	e := event.Event{Kind: event.PeerWarning, Of: id,
		Text: "MQTT client id " + id + " seems to belong to different devices on this broker and on" +
			" another, so its sessions no longer move; start all brokers with --clients=any-broker if" +
			" it is one client, or with --clients=own-broker if each site has its own"}
	if !s.header.native() { // imported sessions are marked although no connection was replaced
		e.Reason = message.LinkStolen
	}
	s.t.rt.Emit(e)
}

// meetImported is called if this session and another broker's were both created before sessions
// could move. Each has collected messages that the other has delivered.
func (s *Device) meetImported(from roaming.Route) {
	s.mark(s.now())
	if s.t.outlivesBrokers() {
		s.send(from, sessionMessage{Apart: true}) // the other session must flag its backlog too
	}
}

// followLogin gives an imported session the login of a claim. The session would otherwise answer
// no client that has a user name, because a store of ActiveMQ names no user.
func (t *Devices) followLogin(c *roaming.Claim) {
	s := t.byClientID[c.ClientID]
	if s == nil || s.header.ConnectTime != 0 || s.claim().Login != "" {
		return
	}
	// That user has resumed an imported session on another broker. A connect may still be refused.
	hasResumed := c.Native && c.State != roaming.Connecting
	// Any user could resume the session here, and the claim takes nothing from a second device.
	isHarmless := !t.access.Enabled() && (s.header.isMarked() || t.outlivesBrokers())
	if hasResumed || isHarmless {
		s.header.Login = c.Login
		s.announceChange() // a neighbour may have to adopt the session
	}
}

// stopMoving ends a move in either direction. The copies bring what has not been handed over.
func (s *Device) stopMoving() {
	h := &s.header
	loop.Stop(&s.previews.timer)
	s.previews = previews{}
	h.Merged = 0 // when the mark ends, the next move is a first move
	h.Taken = false
	if s.arrival != nil {
		s.arrival.stopSource()
		clear(s.arrival.holders)
	}
	h.Sources = slices.DeleteFunc(h.Sources, func(x source) bool { return x.Broker != s.t.rt.ID })
	// A stand-in has its kept messages in a part that only its successor would have asked for.
	for _, sub := range s.durableSubscriptions() {
		h.Sources = s.withFrozenParts(h.Sources, sub)
	}
	if s.departure != nil {
		s.departure.stay(false)
	} else {
		s.resumeArrival(nil)
	}
}

// unmark lets the session move again.
func (s *Device) unmark() {
	s.header.Doubted = 0
	s.header.ApartUntil = 0
	s.twin = ""
	for _, c := range s.marking.copies {
		c.stop()
	}
	s.flagBacklog()
}

// restoreMark is called after a restart.
func (s *Device) restoreMark() {
	h := &s.header
	// Release 0.10.0 stores only ApartUntil, and does not reset it when that time has passed.
	if h.ApartUntil > s.t.rt.Wall() && (!h.isMarked() || s.t.outlivesBrokers()) {
		h.Doubted = 0
		s.mark(s.now())
	} else if h.isMarked() {
		s.flagBacklog() // the restart has forgotten which messages were copied
	}
	s.applySharedUntil()
}

// flagBacklog gives the DUP flag to all messages so far, which a namesake may have delivered.
func (s *Device) flagBacklog() {
	s.header.SharedUntil = s.t.rt.Wall()
	s.save()
	s.applySharedUntil()
}

func (s *Device) applySharedUntil() {
	for _, sub := range s.durableSubscriptions() {
		all, _ := s.durablesOf(sub)
		for _, d := range all {
			d.MarkSharedUntil(s.header.SharedUntil)
		}
	}
}

// tellNamesakes floods the claim of a marked session after a time. The namesakes then exchange
// reports with it. Each of them also objects, so a complete echo shows that none is left.
func (s *Device) tellNamesakes(after time.Duration) {
	m := &s.marking
	if !s.header.isMarked() || (m.telling != nil && after > 0) {
		return
	}
	loop.Stop(&m.telling)
	m.telling = s.t.rt.After(after, func() {
		m.telling = nil
		doubted := s.header.Doubted
		echoed := func(incomplete bool) {
			isAlone := !incomplete && !s.hasOwnObjection() && !s.isListedByNeighbour()
			if isAlone && s.isHere() && s.header.Doubted == doubted {
				s.unmark()
			}
		}
		mayAsk := doubted != 0 && !s.header.Pinned && s.isHere() && s.t.network.Joined()
		if mayAsk && !s.t.network.Flood(s.claim(), echoed) {
			echoed(false)
		}
	})
}

// isListedByNeighbour reports whether a linked neighbour has a session with this client id. A
// marked session of release 0.10.0 shows itself in no other way.
func (s *Device) isListedByNeighbour() bool {
	d := &s.t.directory
	for _, l := range d.byClientID[s.header.ClientID] {
		if l.Login == s.claim().Login && !d.isAbsent(l.peer) {
			return true
		}
	}
	return false
}

// answerNamesake answers a claim whose verdict is unknown.
func (s *Device) answerNamesake(c *roaming.Claim, from roaming.Route) {
	if c.Doubted != 0 && c.State == roaming.Left { // the namesake has ended
		s.tellNamesakes(0)
		return
	}
	s.mark(c.Doubted)
	r := &namesakeReport{Doubted: s.header.Doubted, Used: s.header.ConnectTime,
		Offers: s.offersTo(from.Broker())}
	if s.conn != nil {
		r.Used = s.now()
	}
	s.send(from, sessionMessage{Namesake: r})
	if c.Doubted != 0 && from.Flooded { // ask for that session's report
		s.t.network.Answer(from, s.claim())
	}
}

// onNamesakeMessage handles a session message with Namesake, Apart, Copies or CopiedSoFar.
func (t *Devices) onNamesakeMessage(m *sessionMessage, from roaming.Route) {
	s, cl := asDevice(t.sessionFor(m.ClientID, m.Login, from)), t.claims[m.ClientID]
	var doubted roaming.ConnectTime
	if m.Namesake != nil {
		doubted = m.Namesake.Doubted
	}
	if cl != nil && cl.Login == m.Login && (m.Namesake != nil || m.Apart) {
		cl.hasOffers = cl.hasOffers || (m.Namesake != nil && len(m.Namesake.Offers) > 0)
		cl.doubted = max(cl.doubted, cmp.Or(doubted, t.network.NextConnectTime(cl.ConnectTime)))
	}
	switch {
	case s == nil || t.rt.Stopping():
	case m.Copies != nil:
		s.onCopyRequests(m.Copies, from)
	case m.CopiedSoFar:
		s.endTurn(from.Broker())
	case m.Namesake != nil:
		s.mark(doubted)
		s.onReport(m.Namesake, from)
	default: // that broker has found the evidence
		s.mark(s.now())
		s.twin = from.Broker()
		s.partFromTwin()
	}
}

func (s *Device) onReport(r *namesakeReport, from roaming.Route) {
	if !s.header.isMarked() {
		return
	}
	if s.conn == nil && r.Used > s.header.ConnectTime {
		s.noteUseOn(from.Broker())
	}
	s.askForCopies(r.Offers, from)
}

// noteUseOn makes hopwire explain name the session, which its client may have abandoned.
func (s *Device) noteUseOn(broker message.BrokerID) {
	for _, sub := range s.durableSubscriptions() {
		if d := s.durable(sub.Durable); d != nil {
			d.SeenOn = cmp.Or(s.t.network.Directory().Name(broker), string(broker))
			d.MayBeAbandoned = true
		}
	}
}
