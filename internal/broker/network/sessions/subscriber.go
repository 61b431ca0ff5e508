package sessions

import (
	"slices"
	"strconv"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// A durable subscription of JMS, STOMP or AMQP moves as a session that has one subscription and no
// packet ids. It differs from an MQTT session in these points:
//
//   - A subscribe or an unsubscribe claims it, and it is connected while it has a consumer.
//   - It never leaves its consumer, because a claim may be that of a standby (defend).
//   - Any user may take it who could resume it on one broker.
//   - By default, its login stands for its latest connection (subscriber_proof.go).
//   - With followDurable alone, its login stands for its topic and selector. Subscriptions that
//     differ in those are then unrelated. With roamingClients, the later replaces the earlier.

type subscriber struct {
	*session
	durableKey network.DurableKey
	claimedBy  uint64      // the Number of the connection that has claimed the session last
	contested  bool        // another broker may have a consumer of this subscription too
	gap        *historyGap // nil unless a part of the history is missing
	// adoptedOwner becomes the owner of the durable subscription, if the session has no client here.
	adoptedOwner *access.Owner
	// restored is when this broker read the session from its store, in ms since the epoch, or 0. A
	// settled session's history is only in memory, and was lost then. If the session had already left,
	// restored is about when it left. forgotten is the latest such time on its earlier brokers.
	restored, forgotten int64
	hasLostHistory      bool // a restart lost the history, and nothing was handed over since
	// continued is the connect time of an absent broker's session, if this session has begun with
	// that session's kept messages and has merged no unrelated one. Otherwise it is 0.
	continued roaming.ConnectTime
	// leftFor is the connect time of the claim for which dest.Durable.SubscriberLeft was called.
	leftFor roaming.ConnectTime
	// used is the last time at which the session, or one that it has merged, may have delivered a
	// message; monotonic. It is not kept up to date while the session has a consumer.
	used time.Duration
	// delivered has the sequences of the messages that the consumer has got and not acknowledged.
	delivered map[unfinished]uint64
	// withheld has the messages that XA branches have acknowledged before this broker's restart.
	withheld map[unfinished]dest.Withheld

	namesakes namesakes
}

func (s *subscriber) label() string { return "durable subscription " + s.durableKey.String() }

// createDurable never uses a part's name twice, because a subscription that setAside has renamed
// may still have that name in the store.
func (s *subscriber) createDurable(sub *Subscription, isPart bool) string {
	name := s.durableKey.Name
	if isPart {
		name = partPrefix + strconv.FormatUint(uint64(s.t.journal.NextID()), 10) + ":" + name
	}
	if s.durable(name) != nil {
		return name
	}
	owner := s.adoptedOwner
	if main := s.durable(s.durableKey.Name); main != nil {
		owner = main.Owner()
	}
	s.t.dests.CreateDurableFor(s.perms, sub.topic(), store.Subscription{ClientID: s.owner,
		Name: name, Selector: sub.Selector, NoLocal: sub.NoLocal})
	if s.perms == nil { // the subscriber has not connected since this broker's start
		s.durable(name).ContinueOwner(owner)
	}
	return name
}

// setAside renames d, because the client knows the name of its durable subscription.
func (s *subscriber) setAside(sub *Subscription, d *dest.Durable) (name string) {
	d.History = nil
	d.SwapNames(s.durable(s.createDurable(sub, true)))
	return d.Key.Name
}

func (s *subscriber) willTopic() uint64 { return 0 }

func (s *subscriber) ended() { s.t.directory.noteErased(s.header.ConnectTime) }

// judge answers another broker's claim to the session.
func (s *subscriber) judge(c *roaming.Claim, from roaming.Route, answered func()) {
	s.isOnlyCopy = false
	switch h := &s.header; {
	case s.conn != nil:
		s.defend(c, from)
	case h.yieldsTo(c) && s.awaitsCheck(c):
		s.sendForCheck(from)
	case h.yieldsTo(c):
		s.giveUp(c, from, answered)
		return
	case h.mustAnswer(c):
		s.t.network.Answer(from, s.claim())
	}
	answered()
}

func (s *subscriber) giveUp(c *roaming.Claim, to roaming.Route, answered func()) {
	// A successor that has subscribed before this claim may have received the same messages directly.
	// Otherwise it can get them only by a handover, which SubscriberLeft records.
	if !s.header.left() && c.State == roaming.Connecting && !s.contested && !s.hasMissedMove(c) {
		s.leftFor = c.ConnectTime
		for _, sub := range s.durableSubscriptions() {
			// Leave the parts out: they have copies of what the successor gets from an earlier source.
			if d := s.durable(sub.Durable); d != nil {
				d.SubscriberLeft()
			}
		}
	}
	st := s.leave(c)
	// Send the history only when it is stored, because a crash could undo a commit whose messages the
	// successor has dropped as acknowledged.
	s.WhenStored(func() {
		s.sendState(st, to)
		answered()
	})
}

// hasMissedMove reports whether a neighbour has listed a connect of the subscriber that is later
// than this session's connect, and earlier than a claim.
func (s *subscriber) hasMissedMove(c *roaming.Claim) bool {
	after := max(s.header.ConnectTime, standInTime)
	for _, l := range s.t.directory.byClientID[s.header.ClientID] {
		if l.Login == c.Login && after < l.ConnectTime && l.ConnectTime < c.ConnectTime {
			return true
		}
	}
	return false
}

func (s *subscriber) completeState(st *sessionState) {
	st.User = s.header.User
	st.Marks = true
	st.Failover = s.header.Failover
	st.WasSeparate = s.header.WasSeparate
	st.Continued = s.continued
	st.Marked = s.markedMessages().Encode()
	st.Gap = s.gapForPull()
	st.Forgotten = max(s.restored, s.forgotten)
	if s.conn == nil {
		st.Unused = s.t.rt.Mono() - s.used
	}
}

func (s *subscriber) acceptLate(st *sessionState) {
	st.dropForeignEnds(s.header.User)
	s.history.mergeEnded(st)
	if sub := s.subscriptions[jmsFilter]; sub != nil {
		s.keepOnly(definitionOf(sub), st)
		s.endGap(st)
		if len(st.Subscriptions) > 0 && !st.Taken && st.origin() != s.ownOrigin() {
			s.continued = 0
			if st.WasSeparate || s.header.WasSeparate { // st is of a namesake
				s.beginGap(s.gapOfAll())
			}
		}
	}
	if _, isMerged := s.mergeLate(st); !isMerged {
		return
	}
	s.used = s.t.rt.Mono()
	s.header.Failover.merge(st.Failover)
	s.shareIfDistant(st, s.header.ConnectTime)
	s.inheritLateUses(st)
	s.noteForgotten(st)
	s.applyStates(st)
	sources := len(s.header.Sources)
	s.placeKept(st)
	if len(s.header.Sources) > sources {
		s.save()
	}
}

func (s *subscriber) completePull(p *pull, to roaming.Route) {
	if address := p.To[jmsFilter]; address.Key != 0 {
		address.Definition = s.currentDefinition()
		p.To[jmsFilter] = address
	}
	p.Forgotten = s.forgottenForPull()
	if s.gap != nil {
		p.Gap = s.gapForPull()
		s.gap.addFollower(to)
	}
}

// isStillClaimed reports whether a connection has the session from an earlier claim. A framework
// that opens a consumer for each message then costs the network nothing.
func (s *subscriber) isStillClaimed(cl *claim) bool {
	sub := s.subscriptions[jmsFilter]
	if sub == nil || s.claimedBy != cl.conn.Number || s.header.left() || s.contested {
		return false
	}
	return cl.wanted == nil || definitionOf(cl.wanted) == definitionOf(sub)
}

// succeed makes a session of Subscribers the successor of a claim's session states.
func (s *subscriber) succeed(cl *claim, resumed bool) {
	s.header.Expiry = Never
	s.contested = cl.contested || cl.lost
	s.markUndecided()
	s.delivered = nil
	s.used = s.t.rt.Mono()
	if cl.Namesake != nil {
		s.namesakes.answers = cl.namesakes
		s.namesakes.hasHeardOfDistant = cl.hasHeardOfDistant
		if cl.isUnanswered {
			s.namesakes.unanswered = cl
		}
		s.namesakes.mayBeUnheard = s.mayComeFromUnheard(cl)
		if s.renewRecord(cl) { // the earlier brokers must learn the new login
			defer func() { s.t.network.Flood(s.claim(), nil) }()
		}
	}
	var missing *historyGap
	if !s.isOnlyCopy {
		missing = s.missingHistory(cl)
	}
	if !cl.incomplete && !s.t.network.Directory().AnyAway() { // no namesake can come late
		s.header.WasSeparate = false
	}
	s.markUnclaimedCopy(cl)
	s.continued = s.continuedAfter(cl)
	all := slices.Concat(cl.states, cl.kept)
	replaced := s.keepOnly(s.chooseDefinition(cl.wanted, all), all...)
	isNew := s.subscriptions[jmsFilter] == nil
	merged, _ := s.takeOver(cl, resumed)
	s.noteForgotten(merged...)
	s.history.mergeEnded(cl.kept...)
	if isNew || s.subscriptions[jmsFilter] == nil { // a session state may have ended the subscription
		s.beginWithKept(cl.kept)
	}
	if replaced && len(s.subscriptions) == 0 {
		s.history.recordEnd(jmsFilter, s.header.ConnectTime)
	}
	s.takeKept(cl.kept)
	s.save()
	cl.incomplete = cl.incomplete || replaced || s.contested || missing != nil
	s.reviewConnect(cl)
	if missing != nil {
		s.beginGap(missing)
	}
	s.applyStates(cl.states...)
	s.markShared()
}

// chooseDefinition returns the hash of the topic and selector that the session will have: those of
// wanted, or else those of the latest session.
func (s *subscriber) chooseDefinition(wanted *Subscription, all []*sessionState) (chosen string) {
	if wanted != nil {
		return definitionOf(wanted)
	}
	var latest roaming.ConnectTime
	if sub := s.subscriptions[jmsFilter]; sub != nil {
		chosen = definitionOf(sub)
		latest = s.header.ConnectTime
	}
	for _, st := range all {
		if len(st.Subscriptions) > 0 && st.ConnectTime > latest {
			chosen = definitionOf(st.Subscriptions[0])
			latest = st.ConnectTime
		}
	}
	return chosen
}

// keepOnly removes the subscriptions with another topic or selector from the session and from
// states, and reports whether there were any. As on a single broker, their messages are deleted.
func (s *subscriber) keepOnly(definition string, states ...*sessionState) (removed bool) {
	if sub := s.subscriptions[jmsFilter]; sub != nil && definitionOf(sub) != definition {
		if s.isOnlyCopy {
			// Package dest replaces the subscription. It does so without an unsubscribe, which would make
			// the neighbours delete the messages that are on their way.
			s.forget(sub)
		} else {
			s.removeReplaced(sub)
			removed = true
		}
	}
	for _, st := range states {
		if len(st.Subscriptions) > 0 && definitionOf(st.Subscriptions[0]) != definition {
			st.Subscriptions = nil
			removed = true
		}
	}
	return removed
}

// defend answers another broker's claim to a subscription that has a consumer here. Both consumers
// get the messages while both are open. The one that stays then gets the other's backlog.
func (s *subscriber) defend(c *roaming.Claim, from roaming.Route) {
	h := &s.header
	isLater := c.ConnectTime > h.ConnectTime
	hasConsumer := c.State == roaming.Connecting || c.State == roaming.Connected
	if hasConsumer || isLater {
		s.history.unsettle()
		s.save()
	}
	switch {
	case hasConsumer:
		s.contested = true
	case isLater:
		h.ConnectTime = s.t.network.NextConnectTime(c.ConnectTime)
		s.contested = false
		s.save()
		if sub := s.subscriptions[jmsFilter]; sub != nil {
			s.subscribe(new(*sub))
		}
		s.t.network.Flood(s.claim(), nil)
		return
	}
	if h.mustAnswer(c) {
		s.t.network.Answer(from, s.claim())
	}
}
