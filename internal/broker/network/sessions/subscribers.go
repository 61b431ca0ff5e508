package sessions

import (
	"crypto/sha256"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
	"hopwire/internal/store"
)

// jmsFilter is the Filter of such a session's subscription.
const jmsFilter = "jms"

// Subscribers has the durable subscriptions of one broker that follow their subscribers.
type Subscribers struct{ *table }

// NewSubscribers creates an empty table. devices is the same broker's table of MQTT sessions.
func NewSubscribers(d Deps, cfg Config, devices *Devices) *Subscribers {
	cfg.OfflineTimeout = 0 // package dest applies it to each subscription
	t := &Subscribers{newTable(d, cfg, jmsRecords)}
	t.newClient = newSubscriber
	t.whyRemoved = "was unsubscribed or changed by its client, or has moved to another broker"
	t.directory.sibling = &devices.directory
	devices.directory.sibling = &t.directory
	d.Dests.Events.Unsubscribed.Add(t.unsubscribed)
	d.Dests.Events.Withheld.Add(t.withheld)
	d.Dests.Events.WithheldConsumed.Add(t.withheldConsumed)
	d.Network.Declined.Add(t.directory.forget)
	return t
}

func newSubscriber(s *session) client {
	key := parseSessionID(s.header.ClientID)
	s.owner = key.ClientID
	return &subscriber{session: s, durableKey: key}
}

// asSubscriber returns the client of a session of Subscribers, or nil if s is nil.
func asSubscriber(s *session) *subscriber {
	if s == nil {
		return nil
	}
	return s.client.(*subscriber)
}

// Restore is as in Devices.
func (t *Subscribers) Restore(records []store.Record) {
	stored := t.restore(records, func(*session, string, []byte) error { return errMalformed })
	for _, s := range append(stored, t.adoptDurables()...) {
		asSubscriber(s).restoreMarks()
		t.directory.stored = max(t.directory.stored, s.header.ConnectTime)
		s.resume()
	}
}

// Claimed implements roaming.Sessions.
func (t *Subscribers) Claimed(c *roaming.Claim, from roaming.Route, answered func()) {
	t.noteClaim(c, from)
	if s := asSubscriber(t.claimedSession(c, from, answered)); s != nil {
		s.judge(c, from, answered)
	}
}

// OnSessionMessage implements roaming.Sessions.
func (t *Subscribers) OnSessionMessage(text []byte, from roaming.Route) (valid bool) {
	n, valid := t.decode(text, from)
	if n == nil {
		return valid
	}
	if !t.isValid(n) {
		return false
	}
	if n.Offer != nil && !t.mayOffer(n, from) {
		n.Offer = nil // onNote still reports a bridge whose user may not read the subscription
	}
	return t.onNote(n, from)
}

// isValid reports whether another broker's Subscribers could have sent a note.
func (t *Subscribers) isValid(n *note) bool {
	isOfDevice := n.Apart || (n.Holds != nil && n.Holds.Device.Filter != "")
	if isOfDevice || (n.Offer != nil && !n.Offer.validForSubscriber()) {
		return false
	}
	o := n.earlyOffer()
	if o == nil {
		return true
	}
	key := parseSessionID(n.ClientID)
	isSubscriber := mayFollow(key) && sessionID(key) == n.ClientID && n.Login == ""
	isWhole := o.validForSubscriber() && len(o.Subscriptions) == 1 && o.Expiry == Never
	return t.outlivesBrokers() && isSubscriber && isWhole
}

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

// definitionOf identifies what a subscriber has asked for.
func definitionOf(sub *Subscription) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %t", sub.Topic, sub.Selector, sub.NoLocal))
	return fmt.Sprintf("%x", sum[:16])
}

// loginFor returns the Login of a subscription's claims.
func (t *Subscribers) loginFor(sub *Subscription) string {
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
func (t *Subscribers) adoptDurables() (created []*session) {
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

func (t *Subscribers) adoptDurable(d *dest.Durable) *session {
	s := t.create(sessionID(d.Key))
	sub := subscriptionOf(d.ConsumerInfo())
	sub.ConnectTime = someStamp
	s.header.Expiry = Never
	s.header.ConnectTime = someStamp
	s.header.User = d.OwnerName()
	s.header.Login = t.loginFor(sub)
	s.set(sub)
	return s
}

// Follows reports whether Fetch may have something to do for a subscription of a connection.
func (t *Subscribers) Follows(c *conn.Conn, name string) bool {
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
func (t *Subscribers) Fetch(c *conn.Conn, name string, wanted *message.ConsumerInfo,
	done func(error)) (waits bool) {
	key := network.DurableKey{ClientID: c.ClientID, Name: name}
	id := sessionID(key)
	s, d := asSubscriber(t.byClientID[id]), t.dests.FindDurable(key.ClientID, key.Name)
	if d != nil && (d.Consumer != nil || d.CheckResume(c.Rights) != nil) {
		return false // the command will be refused
	}
	if s == nil && d != nil {
		s = asSubscriber(t.adoptDurable(d))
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
	cl.ConnectTime = t.network.NextConnectTime(cl.beaten)
	t.claims[id] = cl
	var echoed func()
	echoed = func() {
		asksAgain, err := t.checkUser(cl)
		switch {
		case err != nil:
			done(err)
		case !asksAgain || !t.ask(cl, echoed):
			done(t.open(cl))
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
	if err := t.open(cl); err != nil { // this broker keeps messages of another user's subscription
		t.rt.Soon(func() { done(err) })
		return true
	}
	return false
}

// open makes this broker's session the successor of those that have answered a claim.
func (t *Subscribers) open(cl *claim) error {
	c, id := cl.conn, cl.ClientID
	if t.claims[id] != cl { // the connection has been replaced
		return nil
	}
	delete(t.claims, id)
	defer t.network.Release(id)
	s := asSubscriber(t.byClientID[id])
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
		s = asSubscriber(t.create(id))
	}
	if s.header.User != c.Rights.User() { // see dropForeignEnds
		s.history.forgetEnded(math.MaxInt64)
	}
	s.header.User = c.Rights.User()
	s.rights = c.Rights
	s.claimedBy = c.Number
	t.rt.Soon(func() { t.afterCommand(s) })
	s.succeed(cl, resumed)
	return nil
}

// afterCommand handles a session for which no consumer has been opened.
func (t *Subscribers) afterCommand(s *subscriber) {
	if t.byClientID[s.header.ClientID] != s.session || s.conn != nil {
		return
	}
	// Without History it has had no consumer, so no bridge knows of it yet.
	if d := s.durable(s.durableKey.Name); d != nil && d.History == nil && !d.InUse() {
		t.advertise(d.ConsumerInfo())
	}
	s.endIfUnused()
}

// Opened must be called when a client has opened the consumer of a durable subscription.
func (t *Subscribers) Opened(d *dest.Durable, c *conn.Conn) {
	s := t.sessionOf(d)
	if s == nil || s.claimedBy != c.Number {
		return
	}
	s.conn = c
	// No late offer can end the subscription of a connected session, which has the session's stamp.
	s.front = Front{Removed: func(string) {}}
	d.History = consumerHistory{s, d}
	if s.subscriptions[jmsFilter] == nil { // d is new
		s.applyGap()
		s.applyOffers()
	}
	if sub := s.subscriptions[jmsFilter]; sub == nil || sub.ConnectTime != s.header.ConnectTime {
		s.subscribe(subscriptionOf(d.ConsumerInfo()))
	}
	if len(s.header.Sources) > 0 { // a source that cannot be reached is skipped for a consumer
		s.resumeArrival(nil)
	}
}

// Closed must be called when that consumer has closed.
func (t *Subscribers) Closed(d *dest.Durable) {
	s := t.sessionOf(d)
	if s == nil || s.conn == nil {
		return
	}
	s.conn = nil
	if d.IsRenamed() {
		t.rt.Soon(s.correctName)
	}
	if s.contested { // the other consumer can have the session now
		t.network.Flood(s.claim(), nil)
	}
}

func (t *Subscribers) sessionOf(d *dest.Durable) *subscriber {
	if len(t.byClientID) == 0 {
		return nil
	}
	return asSubscriber(t.byClientID[sessionID(d.Key)])
}

// sessionOfPart is sessionOf for a subscription that may have been set aside as a part.
func (t *Subscribers) sessionOfPart(d *dest.Durable) *subscriber {
	key := d.Key
	if rest, isPart := strings.CutPrefix(key.Name, partPrefix); isPart {
		_, key.Name, _ = strings.Cut(rest, ":") // see createDurable
	}
	return asSubscriber(t.byClientID[sessionID(key)])
}

// unsubscribed handles a subscription that its client, an operator or a timeout has deleted.
func (t *Subscribers) unsubscribed(d *dest.Durable) {
	s := t.sessionOf(d)
	if s == nil || s.subscriptions[jmsFilter] == nil {
		return
	}
	s.forget(s.subscriptions[jmsFilter])
	if !s.header.left() { // else only an old copy is gone
		s.Unsubscribe(jmsFilter)
	}
	t.rt.Soon(s.endIfUnused)
}
