package sessions

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"slices"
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

// jmsFilter is the Filter of the one subscription in a session of Subscribers.
const jmsFilter = "jms"

// Subscribers has the durable subscriptions of one broker that follow their subscribers.
type Subscribers struct{ *table }

// NewSubscribers creates an empty table. devices is the same broker's table of MQTT sessions.
func NewSubscribers(d Deps, cfg Config, devices *Devices) *Subscribers {
	cfg.OfflineTimeout = 0 // package dest applies the timeout to each subscription
	t := &Subscribers{newTable(d, cfg, jmsRecords)}
	t.newClient = newSubscriber
	t.whyRemoved = "was unsubscribed or changed by its client, or has moved to another broker"
	t.directory.sibling = &devices.directory
	devices.directory.sibling = &t.directory
	d.Dests.Events.Unsubscribed.Add(t.unsubscribed)
	d.Dests.Events.Withheld.Add(t.withheld)
	d.Dests.Events.WithheldConsumed.Add(t.withheldConsumed)
	d.Network.Declined.Add(t.directory.forget)
	if t.needsProof() {
		d.Network.Joining.Add(func(message.BrokerID) { t.adoptAll() })
	}
	return t
}

func newSubscriber(s *session) client {
	key := parseSessionID(s.header.ClientID)
	s.owner = key.ClientID
	return &subscriber{session: s, durableKey: key, used: s.t.rt.Mono()}
}

func asSubscriber(s *session) *subscriber {
	if s == nil {
		return nil
	}
	return s.client.(*subscriber)
}

// Restore recreates the sessions from a store's records, like Devices.Restore.
func (t *Subscribers) Restore(records []store.Record) {
	stored := t.restore(records, func(*session, string, []byte) error { return errMalformed })
	t.adaptLogins()
	if !t.needsProof() {
		stored = append(stored, t.adoptDurables()...)
	}
	for _, s := range stored {
		asSubscriber(s).restoreMarks()
		if s.header.Failover != nil {
			asSubscriber(s).restoreNamesakes()
		}
		t.directory.stored = max(t.directory.stored, s.header.ConnectTime)
		s.resume()
	}
}

// Claimed implements roaming.Sessions.
func (t *Subscribers) Claimed(c *roaming.Claim, from roaming.Route, answered func()) {
	if c.Namesake != nil && t.needsProof() {
		t.sortClaim(c, from, answered)
	} else {
		t.judgeClaim(c, from, answered)
	}
}

func (t *Subscribers) judgeClaim(c *roaming.Claim, from roaming.Route, answered func()) {
	t.noteClaim(c, from)
	if s := asSubscriber(t.claimedSession(c, from, answered)); s != nil {
		s.judge(c, from, answered)
	}
}

// OnSessionMessage implements roaming.Sessions.
func (t *Subscribers) OnSessionMessage(text []byte, from roaming.Route) (valid bool) {
	m, valid := t.decode(text, from)
	if m == nil {
		return valid
	}
	if !t.isValid(m) {
		return false
	}
	if m.Copy != nil || m.CopiedSoFar || m.Copied != nil {
		t.onCopyMessage(m, from)
		return true
	}
	if m.DistantUse != nil {
		t.onDistantUse(m.ClientID, m.DistantUse, from)
		return true
	}
	if m.State != nil && !t.maySendState(m, from) {
		m.State = nil // onMessage still reports a bridge whose user may not read the subscription
	}
	return t.onMessage(m, from)
}

// isValid reports whether another broker's Subscribers could have sent a session message.
func (t *Subscribers) isValid(m *sessionMessage) bool {
	isOfDevice := m.Apart || (m.Holds != nil && m.Holds.Device.Filter != "")
	if isOfDevice || (m.State != nil && !m.State.validForSubscriber()) {
		return false
	}
	st := m.earlyState()
	if st == nil {
		return true
	}
	key := parseSessionID(m.ClientID)
	isSubscriber := mayFollow(key) && sessionID(key) == m.ClientID && m.Login == ""
	isWhole := st.validForSubscriber() && len(st.Subscriptions) == 1 && st.Expiry == Never
	return t.outlivesBrokers() && isSubscriber && isWhole
}

// sessionID returns what stands for a subscription in place of an MQTT client id.
func sessionID(k network.DurableKey) string {
	return strconv.Quote(k.ClientID) + strconv.Quote(k.Name)
}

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

// definitionOf returns a subscription's definition: a hash of its topic, selector and noLocal.
func definitionOf(sub *Subscription) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %t", sub.Topic, sub.Selector, sub.NoLocal))
	return fmt.Sprintf("%x", sum[:16])
}

// validForSubscriber reports whether a session of Subscribers could have sent a session state.
func (st *sessionState) validForSubscriber() bool {
	for _, sub := range st.Subscriptions {
		_, err := selector.Parse(sub.Selector)
		if err != nil || sub.Filter != jmsFilter || !sub.ownsDurable() || sub.topic().IsAdvisory() {
			return false
		}
	}
	if r := st.Failover; r != nil && (!r.Valid() || len(r.Copied) > maxNamesakes) {
		return false
	}
	return len(st.Subscriptions) <= 1 && len(st.Flights) == 0 && len(st.Received) == 0 && st.Born == 0
}

// adaptLogins is called at the start, because a login depends on settings that may have changed.
func (t *Subscribers) adaptLogins() {
	for _, id := range slices.Sorted(maps.Keys(t.byClientID)) {
		s := asSubscriber(t.byClientID[id])
		h, sub, d := &s.header, s.subscriptions[jmsFilter], s.durable(s.durableKey.Name)
		switch {
		case !t.needsProof():
			h.WasSeparate = h.WasSeparate || (h.Failover != nil && !h.left())
			h.Failover = nil
			if sub != nil {
				h.Login = t.loginFor(sub)
			}
		case h.Failover != nil:
		case d != nil && !h.left() && len(h.Sources) == 0:
			s.recordExisting(d)
		default:
			h.Login = t.provenLogin("", nil)
		}
	}
}

// adoptDurables makes sessions for the subscriptions that have none, and returns them. They are
// stored when they are claimed.
func (t *Subscribers) adoptDurables() (created []*session) {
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
	sub.ConnectTime = someTime
	s.header.Expiry = Never
	s.header.ConnectTime = someTime
	s.header.User = d.OwnerName()
	s.header.Login = t.loginFor(sub)
	if t.needsProof() {
		asSubscriber(s).recordExisting(d)
	} else {
		s.header.WasSeparate = true // for example on ActiveMQ, from whose store it was imported
	}
	s.set(sub)
	return s
}

// Follows reports whether Fetch may have something to do for a subscription of a connection.
func (t *Subscribers) Follows(c *conn.Conn, name string) bool {
	isAlone := t.needsProof() && !t.network.HasPeer()
	if isAlone && len(t.byClientID) == 0 {
		return false
	}
	key := network.DurableKey{ClientID: c.ClientID, Name: name}
	isClient := c.Opened && !c.IsBridge && c.Remote.Protocol != conn.MQTT
	// A subscription that was moving when the broker last had a peer must still merge its parts.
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
	if d != nil && (d.Consumer != nil || d.CheckResume(c.Permissions) != nil) {
		return false // the command will be refused
	}
	if s == nil && d != nil {
		s = asSubscriber(t.adoptDurable(d))
	}
	cl := &claim{ClientID: id, State: roaming.Connecting, conn: c}
	cl.User = c.Permissions.User()
	if wanted != nil {
		cl.wanted = subscriptionOf(wanted)
	}
	switch {
	case wanted == nil && s == nil && t.network.Scope() != roaming.Clients:
		// In these scopes a claim needs a hash of the topic and the selector, and both are unknown here.
		return false
	case t.needsProof():
		t.prove(cl, s)
	case wanted != nil:
		cl.Login = t.loginFor(cl.wanted)
	case s != nil:
		cl.Login = s.header.Login
	}
	if s != nil && s.isStillClaimed(cl) {
		return false
	}
	if s != nil {
		cl.beaten = s.header.latest()
	}
	cl.ConnectTime = t.network.NextConnectTime(cl.beaten)
	t.claims[id] = cl
	if t.needsProof() && !cl.needsAnswers(s) {
		t.floodWithoutWaiting(cl, s)
		_ = t.open(cl) // only a session state causes an error, and the claim has none
		return false
	}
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
	cl.kept = append(t.ownKeptStates(cl), cl.kept...)
	foundNothing := s == nil && cl.wanted == nil && len(cl.states) == 0 && len(cl.kept) == 0
	if c.Closed || t.rt.Stopping() || foundNothing {
		return nil // a session that has left for this claim waits for the next claim
	}
	if err := cl.dropForeignStates(s); err != nil {
		return err
	}
	resumed := s != nil
	if !resumed {
		s = asSubscriber(t.create(id))
	}
	if s.header.User != c.Permissions.User() { // another user's unsubscribes do not count
		s.history.forgetEnded(math.MaxInt64)
	}
	s.header.User = c.Permissions.User()
	s.perms = c.Permissions
	s.claimedBy = c.Number
	t.rt.Soon(func() { t.afterCommand(s) })
	s.succeed(cl, resumed)
	return nil
}

// afterCommand advertises or ends a session for which the client's command has opened no consumer.
func (t *Subscribers) afterCommand(s *subscriber) {
	if t.byClientID[s.header.ClientID] != s.session || s.conn != nil {
		return
	}
	// A subscription without History has had no consumer, so no bridge knows of it yet.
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
	// No late session state can end the subscription, because it has the session's own connect time.
	s.front = Front{Removed: func(string) {}}
	d.History = consumerHistory{s, d}
	if s.subscriptions[jmsFilter] == nil { // d is new
		s.applyGap()
		s.applyStates()
	}
	if sub := s.subscriptions[jmsFilter]; sub == nil || sub.ConnectTime != s.header.ConnectTime {
		s.subscribe(subscriptionOf(d.ConsumerInfo()))
	}
	if len(s.header.Sources) > 0 { // with a consumer, unreachable sources are now skipped
		s.resumeArrival(nil)
	}
	if s.header.Failover != nil {
		s.meetNamesakes()
	}
}

// Closed must be called when the consumer of a durable subscription has closed.
func (t *Subscribers) Closed(d *dest.Durable) {
	s := t.sessionOf(d)
	if s == nil || s.conn == nil {
		return
	}
	s.conn = nil
	s.used = t.rt.Mono()
	if s.header.Failover != nil {
		s.leaveNamesakes()
	}
	if s.contested { // the consumer on the other broker can have the session now
		t.network.Flood(s.claim(), nil)
	}
}

func (t *Subscribers) sessionOf(d *dest.Durable) *subscriber {
	if len(t.byClientID) == 0 {
		return nil
	}
	return asSubscriber(t.byClientID[sessionID(d.Key)])
}

// sessionOfPart returns the session of a durable subscription that may be a part, or nil.
func (t *Subscribers) sessionOfPart(d *dest.Durable) *subscriber {
	key := d.Key
	if rest, isPart := strings.CutPrefix(key.Name, partPrefix); isPart {
		_, key.Name, _ = strings.Cut(rest, ":") // the prefix is followed by a number, ":" and the name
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
