package sessions

import (
	"slices"
	"strconv"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Device is the session of one MQTT client id. Only the connection attached to it calls its
// methods. They never cause output, so they may be called from within a call of the broker to the
// front.
type Device struct {
	*session
	// PacketIDs has the exchanges of QoS 1 and 2 that are not finished.
	PacketIDs PacketIDs
	// MayLackHistory means that the client may have come from a broker that is out of reach.
	MayLackHistory bool

	devices *Devices
	will    *pendingWill
	heard   time.Duration // when the client's last packet arrived; monotonic
	rival   rivalConnect
	streak  takeoverStreak
	probe   *probe // tests whether the current connection is alive; may be nil
	// twin is the broker of another device with this client id, or "" if none is known.
	twin        message.BrokerID
	marking     marking
	question    question
	lacksExpiry bool // of the latest Request
}

// Expiry returns for how many seconds the session outlives its connection.
func (s *Device) Expiry() uint32 { return s.header.Expiry }

// SetExpiry sets for how many seconds the session outlives its connection. A provisional user
// cannot shorten that time.
func (s *Device) SetExpiry(seconds uint32) {
	if h := &s.header; seconds > h.Expiry || (seconds < h.Expiry && !h.Provisional) {
		h.Expiry = seconds
		s.announceChange()
	}
}

// Subscription returns the subscription of a filter, or nil.
func (s *Device) Subscription(filter string) *Subscription { return s.subscriptions[filter] }

// SubscriptionCount returns the number of subscriptions.
func (s *Device) SubscriptionCount() int { return len(s.subscriptions) }

// Subscribe adds a subscription. It may replace one with the same filter, provided that the old one
// has the same Durable and Queue or has neither.
func (s *Device) Subscribe(sub *Subscription) {
	if s.t.rt.Stopping() && sub.ownsDurable() && s.durable(sub.Durable) == nil {
		return // the broker has ignored the consumer, and will not confirm the SUBSCRIBE
	}
	s.noteAnswer()
	s.noteSite(sub)
	old := s.subscriptions[sub.Filter]
	isNewDurable := s.subscribe(sub)
	if old == nil || isNewDurable {
		s.continuePrevious(sub.Filter)
	}
	if isNewDurable {
		s.takeNeighboursBacklog(sub.Filter)
	}
	if s.header.isMarked() && sub.ownsDurable() && (old == nil || !old.ownsDurable()) {
		s.awaitCopies(s.subscriptions[sub.Filter], s.t.rt.Wall())
		s.durable(sub.Durable).MarkSharedUntil(s.t.rt.Wall())
		s.tellNamesakes(0)
	}
}

// Consumed records that the client has acknowledged a subscription's message, or its retained copy.
// The same message or copy that another broker has kept for the client is then not delivered.
func (s *Device) Consumed(filter string, id *message.MessageID, topic message.Destination,
	isRetained bool) {
	if isRetained {
		topic.Name = audit.RetainedName(topic.Name)
	}
	s.history.add(filter, id, topic)
}

// Repeats reports whether the client has had a message that is about to be sent to it.
func (s *Device) Repeats(filter string, id *message.MessageID, topic message.Destination) bool {
	return s.history.repeats(filter, id, topic)
}

// Heard records that the client has sent a packet.
func (s *Device) Heard() {
	s.heard = s.t.rt.Tick
	if s.question.isOpen {
		s.hearAskedDevice()
	}
}

// Publishes is called with each message that the client publishes, once the message has its id.
func (s *Device) Publishes(m *message.Message) {
	toWillTopic := s.will != nil && s.will.Message.Destination == m.Destination
	if toWillTopic && s.t.network.Joined() && s.roams() {
		roaming.Mark(m, s.claim(), false)
	}
}

func (s *Device) label() string { return "the MQTT session of client " + s.header.ClientID }

func (s *Device) createDurable(sub *Subscription, isPart bool) string {
	name := DurableName(sub.Filter, max(1, sub.QoS))
	unusable := isPart || s.durable(name) != nil
	for n := 1; unusable; n++ {
		name = partPrefix + strconv.Itoa(n) + ":" + sub.Filter
		unusable = s.durable(name) != nil
	}
	s.t.dests.CreateDurableFor(s.perms, sub.topic(),
		store.Subscription{ClientID: s.owner, Name: name})
	return name
}

func (s *Device) setAside(sub *Subscription, d *dest.Durable) (name string) {
	sub.Durable = s.createDurable(sub, false)
	return d.Key.Name
}

func (s *Device) willTopic() uint64 {
	switch h := &s.header; {
	case s.will != nil:
		return roaming.WillTopic(s.will.Message)
	case h.Adopted && !h.left():
		return noConnection
	}
	return 0
}

func (s *Device) ended() {
	s.PacketIDs.forgetAll()
	s.publishWill()
	if c := s.claim(); c.Doubted != 0 { // a namesake may be the only session now
		c.State = roaming.Left
		s.t.network.Flood(c, nil)
	}
}

// judge answers another broker's claim to the session.
func (s *Device) judge(c *roaming.Claim, from roaming.Route, answered func()) {
	h := &s.header
	if c.Native && h.native() && !h.isMarked() {
		s.meetImported(from)
	}
	if v := s.identify(c); v != same {
		if v == unknown {
			s.answerNamesake(c, from)
		}
		answered()
		return
	}
	if c.State != roaming.Ended && s.suspectsTwin(c, from) {
		s.probeForTwin(c, from, answered)
		return
	}
	s.marking.cleanStart = max(s.marking.cleanStart, c.Born)
	if h.isMarked() {
		s.unmark()
	}
	switch {
	case c.State == roaming.Ended:
		hasConnectedSince := s.conn != nil || h.latest() > c.ConnectTime
		if !hasConnectedSince && !s.mayBeOtherDevice(c, from) {
			s.DropWill()
			s.t.end(s.session)
		}
	case h.yieldsTo(c):
		s.giveUp(c, from, answered)
		return
	case h.mustAnswer(c):
		s.t.network.Answer(from, s.claim())
	}
	answered()
}

func (s *Device) giveUp(c *roaming.Claim, to roaming.Route, answered func()) {
	h := &s.header
	rounds := s.nextRound(to)
	if h.native() && c.State != roaming.Connecting { // the later session has grown up beside this one
		s.flagBacklog()
	}
	s.closeForSuccessor()
	s.previews.all = nil // the later connection gets previews of its own
	loop.Stop(&s.previews.timer)
	stays := s.mayBeOtherDevice(c, to)
	isCleanStart := h.ConnectTime < c.Born
	// The session ends with its connection, or the client has asked for a clean start since. The
	// session state is then empty, except for the count of takeovers that reveals a shared client id.
	if h.Expiry == 0 || (isCleanStart && !stays) {
		empty := &sessionState{ConnectTime: h.ConnectTime, Born: h.Born, Taken: h.Taken, Rounds: rounds,
			Preview: stays, Moved: h.hasMoved() && !stays}
		s.send(to, sessionMessage{State: empty})
		s.t.end(s.session)
		answered()
		return
	}
	// An open exchange of QoS 2 needs Session Present, so that session moves whole.
	if stays && (isCleanStart || !s.PacketIDs.hasOpenQoS2()) {
		s.sendPreview(c, to, rounds)
		answered()
		return
	}
	st := s.leave(c)
	st.Rounds = rounds
	send := func() {
		s.sendState(st, to)
		answered()
	}
	// Store the received QoS 2 messages first, or the successor would confirm what a crash can lose.
	if len(st.Received) > 0 {
		s.WhenStored(send)
	} else {
		send()
	}
}

// closeForSuccessor closes the connection, without its will.
func (s *Device) closeForSuccessor() {
	s.DropWill()
	c := s.conn
	if c == nil {
		return
	}
	text := "client " + c.ClientID + " has connected to another broker, which replaces its" +
		" connection at " + c.Remote.Address + " (followDevices)"
	c.Out.Send(&message.ConnectionError{Exception: message.Exception(
		message.Errorf(message.InvalidClientID, "Broker: %s - %s", s.t.rt.Name, text))})
	c.CloseFor(message.LinkStolen, text)
}

func (s *Device) completeState(st *sessionState) { s.PacketIDs.describe(st) }

// permits is always true, because a session state goes only to a session with the same login.
func (s *Device) permits(*sessionState) bool { return true }

// takeState makes the session the successor of a claim's session states, including their packet
// ids. It returns the Session Present flag.
func (s *Device) takeState(cl *claim, resumed bool) (present bool) {
	s.streak = streakOf(cl.states)
	s.heard = s.t.rt.Mono()
	s.probe = nil
	before := s.header.ConnectTime
	merged, inherited := s.takeOver(cl, resumed)
	if inherited != nil && !inherited.isOwn() {
		s.PacketIDs.replace(inherited)
	}
	for _, st := range merged {
		s.PacketIDs.reserve(st)
	}
	mustSubscribe := s.openPreviews(cl, before)
	isAnyAway := cl.incomplete || cl.isAnyAway || s.t.network.Directory().AnyAway()
	s.MayLackHistory = s.roams() && isAnyAway
	inNetwork := s.t.network.Joined() || s.header.Merged != 0
	if inNetwork && s.hasQoS2() {
		s.PacketIDs.scatter()
	}
	// The last connection may have ended before its SUBSCRIBE. A marked id gets no filter without one.
	lacksFilters := s.header.isMarked() && len(s.subscriptions) == 0 && (cl.hasOffers || cl.incomplete)
	if mustSubscribe || (lacksFilters && !s.PacketIDs.hasOpenQoS2()) {
		return false
	}
	// The session has filters of another device with this client id, and none that were subscribed
	// here. With Session Present, this device might never subscribe.
	if len(s.twinsFilters()) > 0 && !s.hasSubscribedHere() {
		return false
	}
	// If the inherited state is Taken, the session had moved on to a broker that cannot be reached.
	// The client must then forget the packet ids that are not known here, and repeat the subscriptions
	// that it has made there.
	if inherited != nil && inherited.Taken {
		return !s.hasQoS2() && !s.lacksListedTopic()
	}
	return resumed || len(merged) > 0
}

func (s *Device) hasQoS2() bool {
	return slices.ContainsFunc(s.Subscriptions(), func(sub *Subscription) bool { return sub.QoS == 2 })
}

// lacksListedTopic reports whether a neighbour's session has a subscription that this one lacks.
func (s *Device) lacksListedTopic() bool {
	has := map[listingKey]bool{}
	for _, sub := range s.subscriptions {
		has[listingKey{topic: sub.Topic, group: sub.group()}] = true
	}
	for _, l := range s.t.directory.byClientID[s.header.ClientID] {
		lacks := !has[listingKey{topic: l.Topic, group: l.Group}]
		if lacks && !l.Left && l.Login == s.header.Login {
			return true
		}
	}
	return false
}

func (s *Device) acceptLate(st *sessionState) {
	if st.Preview {
		s.addPreview(st)
		if p := s.previewOf(st.from.Broker()); p != nil {
			s.takeLatePreview(p)
		}
		s.awaitSubscriptions()
		return
	}
	s.dropPresumed(st)
	s.history.mergeEnded(st)
	added, isMerged := s.mergeLate(st)
	if !isMerged {
		return
	}
	s.PacketIDs.reserve(st)
	for _, sub := range added {
		if s.conn != nil {
			s.front.Added(sub)
		}
	}
}

// completePull tells the sender of a preview which of its filters the client has unsubscribed.
func (s *Device) completePull(p *pull, to roaming.Route) {
	if x := s.previewOf(to.Broker()); x != nil {
		for filter, at := range s.history.ended {
			if x.byFilter[filter] != nil {
				p.Ended[filter] = at
			}
		}
	}
}

func (s *Device) pulled(*pull) { s.PacketIDs.forgetAll() }
