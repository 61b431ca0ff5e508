package sessions

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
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

// jmsFilter is the Filter of such a session's subscription.
const jmsFilter = "jms"

// Subscribers has the durable subscriptions of one broker that follow their subscribers.
type Subscribers struct{ t *Table }

// subscriber is the further state of a session of Subscribers.
type subscriber struct {
	key       network.DurableKey
	claimedBy uint64      // the Number of the connection that has claimed it last
	contested bool        // another broker may have a consumer of it too
	gap       *historyGap // nil unless a part of the history is missing
	// owner is for the durable subscription of a session that is adopted without its client.
	owner *access.Owner
	// restored is when this broker read the session from its store, in ms since the epoch, or 0. A
	// settled session keeps its history only in memory. For a session that had left by then, it is
	// about when the session left. forgotten is the latest such time of the session's earlier brokers.
	restored, forgotten int64
	hasLostHistory      bool // it was settled when it was read, and has handed nothing over since
	// announced is the session's stamp when the subscription began, left or returned, or 0.
	announced roaming.Stamp
	// delivered has the sequences of the messages that the consumer has got and not acknowledged.
	delivered map[unfinished]uint64
	// withheld has the messages that XA branches of the previous run have acknowledged.
	withheld map[unfinished]dest.Withheld
	// marked has the messages that a copy of the subscription has marked as redelivered. Another copy
	// may reach the subscriber first. hasOwnMarks means that it has all those of this broker's copy.
	marked      audit.Digest
	hasOwnMarks bool
}

// NewSubscribers creates an empty table. devices is the same broker's table of MQTT sessions.
func NewSubscribers(d Deps, cfg Config, devices *Table) *Subscribers {
	cfg.OfflineTimeout = 0 // package dest applies it to each subscription
	t := newTable(d, cfg, jmsRecords)
	t.directory.sibling = &devices.directory
	devices.directory.sibling = &t.directory
	x := &Subscribers{t}
	d.Dests.Events.Unsubscribed.Add(x.unsubscribed)
	d.Dests.Events.Withheld.Add(x.withheld)
	d.Dests.Events.WithheldConsumed.Add(x.withheldConsumed)
	d.Network.Declined.Add(t.directory.forget)
	return x
}

// Sessions returns the receiver of the other brokers' claims.
func (x *Subscribers) Sessions() roaming.Sessions { return x.t }

// Restore is Table.Restore.
func (x *Subscribers) Restore(records []store.Record) { x.t.Restore(records) }

// sessionID returns what stands for a subscription in place of an MQTT client id.
func sessionID(k network.DurableKey) string {
	return strconv.Quote(k.ClientID) + strconv.Quote(k.Name)
}

// parseSessionID is the inverse of sessionID.
func parseSessionID(id string) (k network.DurableKey) {
	clientID, _ := strconv.QuotedPrefix(id)
	k.ClientID, _ = strconv.Unquote(clientID)
	k.Name, _ = strconv.Unquote(id[len(clientID):])
	return k
}

// mayFollow reports whether a subscription is a client's own, and not an MQTT session's.
func mayFollow(k network.DurableKey) bool {
	_, ofMQTT := parseDurable(k.Name, message.Destination{})
	isOwn := !k.IsProxy() && k.ClientID != message.SharedClientID
	return isOwn && !ofMQTT && !strings.HasPrefix(k.Name, partPrefix) && utf8.ValidString(k.Name)
}

func subscriptionOf(info *message.ConsumerInfo) *Subscription {
	return &Subscription{Filter: jmsFilter, QoS: 1, Topic: info.Destination.Name,
		Selector: info.Selector, NoLocal: info.NoLocal, Durable: info.SubscriptionName}
}

// definition identifies what a subscriber has asked for. It is "" for a filter of MQTT.
func (s *Session) definition(sub *Subscription) string {
	if s.jms == nil {
		return ""
	}
	return definitionOf(sub)
}

func definitionOf(sub *Subscription) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %t", sub.Topic, sub.Selector, sub.NoLocal))
	return fmt.Sprintf("%x", sum[:16])
}

// loginFor returns the Login of a subscription's claims.
func (t *Table) loginFor(sub *Subscription) string {
	if t.network.Scope() == roaming.Durables {
		return definitionOf(sub)
	}
	return ""
}

// validForSubscriber reports whether a session of Subscribers could have made an offer.
func (o *offer) validForSubscriber() bool {
	for _, sub := range o.Subscriptions {
		_, err := selector.Parse(sub.Selector)
		if err != nil || sub.Filter != jmsFilter || !sub.ownsDurable() || sub.topic().IsAdvisory() {
			return false
		}
	}
	return len(o.Subscriptions) <= 1 && len(o.Flights) == 0 && len(o.Received) == 0 && o.Born == 0
}

// adoptDurables makes sessions for the subscriptions that have none, and returns them. They are
// stored when they are claimed.
func (t *Table) adoptDurables() (created []*Session) {
	for _, s := range t.byClientID { // the setting may have changed
		if sub := s.subscriptions[jmsFilter]; sub != nil {
			s.header.Login = t.loginFor(sub)
		}
	}
	if t.network.Scope() == roaming.Alone {
		return nil
	}
	for _, d := range t.dests.Durables() {
		if mayFollow(d.Key) && t.byClientID[sessionID(d.Key)] == nil {
			created = append(created, t.adoptDurable(d))
		}
	}
	return created
}

func (t *Table) adoptDurable(d *dest.Durable) *Session {
	s := t.create(sessionID(d.Key))
	sub := subscriptionOf(d.ConsumerInfo())
	sub.Stamp = someStamp
	s.header.Expiry = Never
	s.header.Stamp = someStamp
	s.header.User = d.OwnerName()
	s.header.Login = t.loginFor(sub)
	s.set(sub)
	return s
}

// Follows reports whether Fetch may have something to do for a subscription of a connection.
func (x *Subscribers) Follows(c *conn.Conn, name string) bool {
	t := x.t
	isAlone := t.network.Scope() == roaming.Alone
	if isAlone && len(t.byClientID) == 0 {
		return false
	}
	key := network.DurableKey{ClientID: c.ClientID, Name: name}
	isClient := c.Opened && !c.IsBridge && c.Remote.Protocol != conn.MQTT
	// A subscription that was moving when the setting was removed must still be put together.
	return isClient && mayFollow(key) && (!isAlone || t.byClientID[sessionID(key)] != nil)
}

// Fetch brings a subscription for which Follows is true to this broker. wanted is the consumer that
// is about to be opened, and has passed its checks; it is nil for a command that needs an existing
// subscription. If Fetch returns true, it calls done in a later event, with an error of kind Denied
// if the user may not resume the subscription.
func (x *Subscribers) Fetch(c *conn.Conn, name string, wanted *message.ConsumerInfo,
	done func(error)) (waits bool) {
	t, key := x.t, network.DurableKey{ClientID: c.ClientID, Name: name}
	id := sessionID(key)
	s, d := t.byClientID[id], t.dests.FindDurable(key.ClientID, key.Name)
	if d != nil && (d.Consumer != nil || d.CheckResume(c.Rights) != nil) {
		return false // the command will be refused
	}
	if s == nil && d != nil {
		s = t.adoptDurable(d)
	}
	cl := &claim{Claim: roaming.Claim{ClientID: id, State: roaming.Connecting}, conn: c}
	cl.User = c.Rights.User()
	switch {
	case wanted != nil:
		cl.wanted = subscriptionOf(wanted)
		cl.Login = t.loginFor(cl.wanted)
	case s != nil:
		cl.Login = s.header.Login
	case t.network.Scope() != roaming.Clients: // the login is unknown
		return false
	}
	if s != nil && s.isStillClaimed(cl) {
		return false
	}
	if s != nil {
		cl.beaten = s.header.latest()
	}
	cl.Stamp = t.network.NextStamp(cl.beaten)
	t.claims[id] = cl
	var echoed func()
	echoed = func() {
		asksAgain, err := t.checkUser(cl)
		switch {
		case err != nil:
			done(err)
		case !asksAgain || !t.ask(cl, echoed):
			done(x.open(cl))
		}
	}
	linked := func() {
		if !t.ask(cl, echoed) {
			echoed()
		}
	}
	if t.network.AwaitAnyPeer(linked) || t.ask(cl, echoed) {
		return true
	}
	if err := x.open(cl); err != nil { // this broker keeps messages of another user's subscription
		t.rt.Soon(func() { done(err) })
		return true
	}
	return false
}

// isStillClaimed reports whether a connection has the session from an earlier claim. A framework
// that opens a consumer for each message then costs the network nothing.
func (s *Session) isStillClaimed(cl *claim) bool {
	sub := s.subscriptions[jmsFilter]
	if sub == nil || s.jms.claimedBy != cl.conn.Number || s.header.left() || s.jms.contested {
		return false
	}
	return cl.wanted == nil || definitionOf(cl.wanted) == definitionOf(sub)
}

// open makes this broker's session the successor of those that have answered a claim.
func (x *Subscribers) open(cl *claim) error {
	t, c, id := x.t, cl.conn, cl.ClientID
	if t.claims[id] != cl { // the connection has been replaced
		return nil
	}
	delete(t.claims, id)
	defer t.network.Release(id)
	s := t.byClientID[id]
	cl.kept = append(t.ownKeptOffers(cl), cl.kept...)
	foundNothing := s == nil && cl.wanted == nil && len(cl.offers) == 0 && len(cl.kept) == 0
	if c.Closed || t.rt.Stopping() || foundNothing {
		return nil // a session that has left for this claim waits for the next
	}
	if err := cl.dropForeignOffers(s); err != nil {
		return err
	}
	resumed := s != nil
	if !resumed {
		s = t.create(id)
	}
	if s.header.User != c.Rights.User() { // see dropForeignEnds
		s.forgetEnded(math.MaxInt64)
	}
	s.header.User = c.Rights.User()
	s.rights = c.Rights
	s.jms.claimedBy = c.Number
	t.rt.Soon(func() { x.afterCommand(s) })
	s.succeed(cl, resumed)
	return nil
}

// succeed makes a session of Subscribers the successor of a claim's offers.
func (s *Session) succeed(cl *claim, resumed bool) {
	s.header.Expiry = Never
	s.jms.contested = cl.contested || cl.lost
	s.jms.delivered = nil
	missing := s.missingHistory(cl)
	s.markUnclaimedCopy(cl)
	all := slices.Concat(cl.offers, cl.kept)
	replaced := s.keepOnly(s.chooseDefinition(cl.wanted, all), all...)
	isNew := s.subscriptions[jmsFilter] == nil
	s.takeOver(cl, resumed)
	s.mergeEnded(cl.kept...)
	if isNew || s.subscriptions[jmsFilter] == nil { // an offer may have ended the old one
		s.beginWithKept(cl.kept)
	}
	if replaced && len(s.subscriptions) == 0 {
		s.recordEnd(jmsFilter, s.header.Stamp)
	}
	s.takeKept(cl.kept)
	s.save()
	cl.incomplete = cl.incomplete || replaced || s.jms.contested || missing != nil
	s.reviewConnect(cl)
	if missing != nil {
		s.beginGap(missing)
	}
	s.applyOffers(cl.offers...)
}

// afterCommand handles a session for which no consumer has been opened.
func (x *Subscribers) afterCommand(s *Session) {
	if x.t.byClientID[s.header.ClientID] != s || s.conn != nil {
		return
	}
	// Without History it has had no consumer, so no bridge knows of it yet.
	if d := s.durable(s.jms.key.Name); d != nil && d.History == nil && !d.InUse() {
		x.t.advertise(d.ConsumerInfo())
	}
	s.endIfUnused()
}

// chooseDefinition returns the definition that a claim asks for, or else the latest one.
func (s *Session) chooseDefinition(wanted *Subscription, offers []*offer) (definition string) {
	if wanted != nil {
		return definitionOf(wanted)
	}
	var latest roaming.Stamp
	if sub := s.subscriptions[jmsFilter]; sub != nil {
		definition = definitionOf(sub)
		latest = s.header.Stamp
	}
	for _, o := range offers {
		if len(o.Subscriptions) > 0 && o.Stamp > latest {
			definition = definitionOf(o.Subscriptions[0])
			latest = o.Stamp
		}
	}
	return definition
}

// keepOnly removes the subscriptions with another definition from the session and from offers, and
// reports whether there was one. As on one broker, their messages are deleted.
func (s *Session) keepOnly(definition string, offers ...*offer) (removed bool) {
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

// Opened must be called when a client has opened the consumer of a durable subscription.
func (x *Subscribers) Opened(d *dest.Durable, c *conn.Conn) {
	s := x.sessionOf(d)
	if s == nil || s.jms.claimedBy != c.Number {
		return
	}
	s.conn = c
	// No late offer can add or end the subscription of a connected session, which has the
	// session's stamp.
	s.front = Front{Added: func(*Subscription) {}, Removed: func(string) {}}
	d.History = consumerHistory{s, d}
	if s.subscriptions[jmsFilter] == nil { // d is new
		s.applyGap()
		s.applyOffers()
	}
	if sub := s.subscriptions[jmsFilter]; sub == nil || sub.Stamp != s.header.Stamp {
		s.Subscribe(subscriptionOf(d.ConsumerInfo()))
	}
	if len(s.header.Sources) > 0 { // a source that cannot be reached is skipped for a consumer
		s.resumeArrival(nil)
	}
}

// Closed must be called when that consumer has closed.
func (x *Subscribers) Closed(d *dest.Durable) {
	s := x.sessionOf(d)
	if s == nil || s.conn == nil {
		return
	}
	s.conn = nil
	if d.IsRenamed() {
		x.t.rt.Soon(s.correctName)
	}
	if s.jms.contested { // the other consumer can have the session now
		x.t.network.Flood(s.claim(), nil)
	}
}

func (x *Subscribers) sessionOf(d *dest.Durable) *Session {
	if len(x.t.byClientID) == 0 {
		return nil
	}
	return x.t.byClientID[sessionID(d.Key)]
}

// sessionOfPart is sessionOf for a subscription that may have been set aside as a part.
func (x *Subscribers) sessionOfPart(d *dest.Durable) *Session {
	key := d.Key
	if rest, isPart := strings.CutPrefix(key.Name, partPrefix); isPart {
		_, key.Name, _ = strings.Cut(rest, ":") // see createForSubscriber
	}
	return x.t.byClientID[sessionID(key)]
}

// unsubscribed handles a subscription that its client, an operator or a timeout has deleted.
func (x *Subscribers) unsubscribed(d *dest.Durable) {
	s := x.sessionOf(d)
	if s == nil || s.subscriptions[jmsFilter] == nil {
		return
	}
	s.forget(s.subscriptions[jmsFilter])
	if !s.header.left() { // else only an old copy is gone
		s.Unsubscribe(jmsFilter)
	}
	x.t.rt.Soon(s.endIfUnused)
}

// endIfUnused ends a session of Subscribers that has nothing left to remember.
func (s *Session) endIfUnused() {
	t, h := s.t, &s.header
	if s.jms == nil || t.byClientID[h.ClientID] != s || len(s.subscriptions) > 0 {
		return
	}
	// A session that has left knows what the client has unsubscribed, until its successor has it.
	successorIsGone := h.left() && s.departure.search == lastSearch
	if successorIsGone || (!h.left() && !h.Unsettled) {
		t.end(s)
	}
}

// defend answers another broker's claim to a subscription that has a consumer here. Both consumers
// get the messages while both are open. The one that stays then gets the other's backlog.
func (s *Session) defend(c *roaming.Claim, from roaming.Route) {
	h := &s.header
	isLater := c.Stamp > h.Stamp
	hasConsumer := c.State == roaming.Connecting || c.State == roaming.Connected
	if hasConsumer || isLater {
		s.unsettle()
		s.save()
	}
	switch {
	case hasConsumer:
		s.jms.contested = true
	case isLater:
		h.Stamp = s.t.network.NextStamp(c.Stamp)
		s.jms.contested = false
		s.save()
		if sub := s.subscriptions[jmsFilter]; sub != nil {
			s.Subscribe(new(*sub))
		}
		s.t.network.Flood(s.claim(), nil)
		return
	}
	if h.mustAnswer(c) {
		s.t.network.Answer(from, s.claim())
	}
}
