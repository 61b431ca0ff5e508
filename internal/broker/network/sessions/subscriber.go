package sessions

import (
	"slices"
	"strconv"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// A durable subscription of JMS, STOMP or AMQP moves as a session that has one subscription and no
// packet ids. It differs from an MQTT session in these points:
//
//   - A subscribe or an unsubscribe claims it, and it is connected while it has a consumer.
//   - It never leaves its consumer, because a claim may be that of a standby (defend).
//   - Any user may take it who could resume it on one broker.
//   - With followDurable alone, its login stands for its topic and selector. Subscriptions that
//     differ in those are then unrelated. With roamingClients, the later replaces the earlier.

// subscriber is a session of Subscribers.
type subscriber struct {
	*session
	durableKey network.DurableKey
	claimedBy  uint64      // the Number of the connection that has claimed it last
	contested  bool        // another broker may have a consumer of it too
	gap        *historyGap // nil unless a part of the history is missing
	// adoptedOwner is for the durable subscription of a session that is adopted without its client.
	adoptedOwner *access.Owner
	// restored is when this broker read the session from its store, in ms since the epoch, or 0. A
	// settled session keeps its history only in memory. For a session that had left by then, it is
	// about when the session left. forgotten is the latest such time of the session's earlier brokers.
	restored, forgotten int64
	hasLostHistory      bool // it was settled when it was read, and has handed nothing over since
	// delivered has the sequences of the messages that the consumer has got and not acknowledged.
	delivered map[unfinished]uint64
	// withheld has the messages that XA branches of the previous run have acknowledged.
	withheld map[unfinished]dest.Withheld
}

func (s *subscriber) label() string { return "durable subscription " + s.durableKey.String() }

// createDurable never uses a part's name twice, because the store may still know the subscription
// by that name; see setAside.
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
	s.t.dests.CreateDurableFor(s.rights, sub.topic(), store.Subscription{ClientID: s.owner,
		Name: name, Selector: sub.Selector, NoLocal: sub.NoLocal})
	if s.rights == nil { // the subscriber has not been here since the start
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

func (s *subscriber) arrived() { s.t.rt.Soon(s.correctName) }

// correctName moves the messages of an idle subscription that setAside has renamed into one whose
// header has its name. Releases before 0.5.0 find a subscription only by its header.
func (s *subscriber) correctName() {
	t, h := s.t, &s.header
	if t.byClientID[h.ClientID] != s.session || t.claims[h.ClientID] != nil {
		return
	}
	old, d := s.subscriptions[jmsFilter], s.durable(s.durableKey.Name)
	if old == nil || d == nil || !d.IsRenamed() || d.InUse() {
		return
	}
	isMoving := h.left() || len(h.Sources) > 0 || len(old.Parts) > 0
	inTransaction := d.Dest.Queue.Withheld() > 0
	d.Dest.Queue.EachHeld(func(*queue.Entry) { inTransaction = true })
	if isMoving || inTransaction || (t.rt.Stopping() && d.Size() > 0) {
		return
	}
	defer t.journal.End(t.journal.Begin())
	s.adoptedOwner = d.Owner()
	d.History = nil
	d.Successor = nil
	d.RevertName()
	sub := new(*old)
	sub.Parts = []part{{Name: d.Key.Name, ConnectTime: livePart}}
	s.createDurable(sub, false)
	s.store(sub)
	h.Sources = []source{t.liveSource()}
	s.save()
	s.freeze()
	// The new durable subscription must mark the same late arrivals as the one that it replaces.
	s.applyGap()
	s.applyOffers()
	if s.arrival == nil {
		s.arrive()
	} else {
		t.network.Flood(s.claim(), nil) // the earlier brokers need the new address
	}
	s.resumeArrival(nil)
}

func (s *subscriber) willTopic() uint64 { return 0 }

func (s *subscriber) ended() { s.t.directory.noteErased(s.header.ConnectTime) }

// judge decides what another broker's claim means for the session.
func (s *subscriber) judge(c *roaming.Claim, from roaming.Route, answered func()) {
	switch h := &s.header; {
	case s.conn != nil:
		s.defend(c, from)
	case h.yieldsTo(c) && s.awaitsCheck(c):
		s.offerForCheck(from)
	case h.yieldsTo(c):
		s.giveUp(c, from, answered)
		return
	case h.mustAnswer(c):
		s.t.network.Answer(from, s.claim())
	}
	answered()
}

// giveUp answers the claim of a later connection on another broker.
func (s *subscriber) giveUp(c *roaming.Claim, to roaming.Route, answered func()) {
	// A successor that has subscribed before this claim may have got the same messages directly.
	if !s.header.left() && c.State == roaming.Connecting && !s.contested {
		for _, sub := range s.durableSubscriptions() {
			// A part has copies of messages that the successor gets from an earlier source.
			if d := s.durable(sub.Durable); d != nil {
				d.SubscriberLeft()
			}
		}
	}
	o := s.leave(c)
	s.WhenStored(func() { // the successor would drop the messages of a commit that a crash can undo
		s.sendOffer(o, to)
		answered()
	})
}

func (s *subscriber) completeOffer(o *offer) {
	o.User = s.header.User
	o.Marks = true
	o.Marked = s.markedMessages().Encode()
	o.Gap = s.gapForPull()
	o.Forgotten = max(s.restored, s.forgotten)
}

func (s *subscriber) acceptLate(o *offer) {
	o.dropForeignEnds(s.header.User)
	s.history.mergeEnded(o)
	if sub := s.subscriptions[jmsFilter]; sub != nil {
		s.keepOnly(definitionOf(sub), o)
		s.endGap(o)
	}
	if _, isMerged := s.mergeLate(o); !isMerged {
		return
	}
	s.noteForgotten(o)
	s.applyOffers(o)
	sources := len(s.header.Sources)
	s.placeKept(o)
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

// succeed makes a session of Subscribers the successor of a claim's offers.
func (s *subscriber) succeed(cl *claim, resumed bool) {
	s.header.Expiry = Never
	s.contested = cl.contested || cl.lost
	s.delivered = nil
	missing := s.missingHistory(cl)
	s.markUnclaimedCopy(cl)
	all := slices.Concat(cl.offers, cl.kept)
	replaced := s.keepOnly(s.chooseDefinition(cl.wanted, all), all...)
	isNew := s.subscriptions[jmsFilter] == nil
	merged, _ := s.takeOver(cl, resumed)
	s.noteForgotten(merged...)
	s.history.mergeEnded(cl.kept...)
	if isNew || s.subscriptions[jmsFilter] == nil { // an offer may have ended the old one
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
	s.applyOffers(cl.offers...)
}

// chooseDefinition returns the definition that a claim asks for, or else the latest one.
func (s *subscriber) chooseDefinition(wanted *Subscription, offers []*offer) (definition string) {
	if wanted != nil {
		return definitionOf(wanted)
	}
	var latest roaming.ConnectTime
	if sub := s.subscriptions[jmsFilter]; sub != nil {
		definition = definitionOf(sub)
		latest = s.header.ConnectTime
	}
	for _, o := range offers {
		if len(o.Subscriptions) > 0 && o.ConnectTime > latest {
			definition = definitionOf(o.Subscriptions[0])
			latest = o.ConnectTime
		}
	}
	return definition
}

// keepOnly removes the subscriptions with another definition from the session and from offers, and
// reports whether there was one. As on one broker, their messages are deleted.
func (s *subscriber) keepOnly(definition string, offers ...*offer) (removed bool) {
	if sub := s.subscriptions[jmsFilter]; sub != nil && definitionOf(sub) != definition {
		s.remove(sub)
		removed = true
	}
	for _, o := range offers {
		if len(o.Subscriptions) > 0 && definitionOf(o.Subscriptions[0]) != definition {
			o.Subscriptions = nil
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
