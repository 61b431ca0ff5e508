package sessions

import (
	"hopwire/internal/base/loop"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Devices holds the MQTT sessions of one broker.
type Devices struct {
	*table
	// MemberAdopted is notified of each shared subscription of an adopted session.
	MemberAdopted core.Listeners[*Subscription]

	wills  wills
	unkept unkeptSessions
}

// NewDevices creates an empty table.
func NewDevices(d Deps, cfg Config) *Devices {
	cfg.LastRun = cfg.LastRun && d.Runtime.Roaming
	t := &Devices{table: newTable(d, cfg, mqttRecords)}
	t.newClient = t.newDevice
	t.whyRemoved = "was unsubscribed by its MQTT client, or its session ended"
	if t.outlivesBrokers() {
		d.Network.Declined.Add(t.directory.forget)
	}
	d.Network.SetSessions(t)
	d.Conns.Closed.Add(t.connectionClosed)
	d.Dests.Events.Unsubscribed.Add(func(s *dest.Durable) {
		if sub, ok := parseDurable(s.Key.Name, s.Dest.Name); ok {
			t.messagesDeleted(s.Key.ClientID, &sub)
		}
	})
	d.Dests.Events.Removed.Add(func(q *dest.Destination) {
		if clientID, sub, ok := parseQueue(q.Name.Name); ok && q.IsPlainQueue() {
			t.messagesDeleted(clientID, &sub)
		}
	})
	return t
}

func (t *Devices) newDevice(s *session) client {
	s.owner = s.header.ClientID
	return &Device{session: s, PacketIDs: PacketIDs{s: s}, devices: t}
}

func asDevice(s *session) *Device {
	if s == nil {
		return nil
	}
	return s.client.(*Device)
}

// HasSessions reports whether the broker has any session.
func (t *Devices) HasSessions() bool { return len(t.byClientID) > 0 }

// Request holds the session parameters of a CONNECT.
type Request struct {
	CleanStart bool
	Expiry     uint32 // seconds, or Never
	Will       *Will  // may be nil
	// LacksExpiry means that an MQTT 5 client asks for no clean start, and sends no expiry interval.
	LacksExpiry bool
	Front
}

// Front is how a Device calls its connection.
type Front struct {
	// Detached is called when the connection has closed. The Device must not be used afterwards.
	Detached func()
	// Added is called with each subscription that arrives from another broker after Open.
	Added func(*Subscription)
	// Removed closes the consumer of a filter that the client has unsubscribed on another broker.
	Removed func(filter string)
	// Probe sends a PUBREL to test the connection. The front passes the PUBCOMP to Device.Completed.
	Probe func(id uint16)
}

// Open attaches a connection to the session of its client id. present reports whether an existing
// session was resumed. send publishes the will with the connection's permissions. The error is of
// kind Denied if the session keeps messages that the connection's user may not read.
func (t *Devices) Open(c *conn.Conn, r Request, send WillSender) (
	s *Device, present bool, err error) {
	claim := t.claims[c.ClientID]
	if claim == nil {
		claim = t.newClaim(c, r)
	}
	if claim.lost {
		return nil, false, message.Errorf(message.Unavailable,
			"client %s has connected to another broker meanwhile", c.ClientID)
	}
	if s = asDevice(t.byClientID[c.ClientID]); s != nil && s.header.Expiry > 0 {
		if err := s.checkUser(c.Permissions, r.CleanStart); err != nil {
			return nil, false, err
		}
		s.applyPermissions(c.Permissions)
	}
	if s != nil && (s.header.ConnectTime < claim.Born || s.header.Expiry == 0) {
		t.end(s.session)
		s = nil
	}
	if present = s != nil; present {
		s.settleWill(c)
	} else {
		if r.Expiry > 0 && len(t.byClientID) >= MaxSessions {
			return nil, false, message.Errorf(message.Limit, "broker %s has %d MQTT sessions: set"+
				" offlineDurableSubscriberTimeout, or connect with a clean session", t.rt.Name, MaxSessions)
		}
		s = asDevice(t.create(c.ClientID))
	}
	if claim.doubted > claim.Born {
		s.mark(claim.doubted)
	}
	loop.Stop(&s.expiry)
	if r.LacksExpiry && !present && t.unkept.take(c.ClientID) {
		t.reportUnkept(c)
	}
	s.lacksExpiry = r.LacksExpiry
	s.conn = c
	s.front = r.Front
	s.perms = c.Permissions
	s.header.OfflineSince = 0
	s.header.User = c.Permissions.User()
	delete(t.claims, c.ClientID)
	if s.header.isMarked() && t.rt.SeparateSites && !t.network.Joined() {
		s.unmark() // with own-broker, no echo would ever end the mark
	}
	if s.header.isMarked() {
		claim.states = nil // their sessions are about to be marked too
		s.flagBacklog()
		s.tellNamesakes(0)
	}
	hadNoLogin := present && s.header.ConnectTime == 0 && claim.Login != ""
	present = s.connect(claim, present)
	// The wait for the other brokers is no sign of life. If it counted, this connection's retained
	// will would replace what the device has published over a later connection during that wait.
	s.heard = c.Asked
	s.SetExpiry(r.Expiry)
	s.setWill(r.Will, send)
	s.save()
	s.reviewConnect(claim)
	if hadNoLogin && s.roams() { // for followLogin
		t.network.Flood(s.claim(), nil)
	}
	return s, present, nil
}

func (t *Devices) connectionClosed(c *conn.Conn) {
	if claim := t.claims[c.ClientID]; claim != nil && claim.conn == c {
		delete(t.claims, c.ClientID)
		t.network.Release(c.ClientID)
	}
	s := t.byClientID[c.ClientID]
	if s == nil || s.conn != c {
		return
	}
	if asDevice(s).lacksExpiry && len(s.subscriptions) > 0 {
		t.unkept.add(c.ClientID)
	}
	asDevice(s).endQuestion(c.Lost)
	s.front.Detached()
	s.conn = nil
	s.front = Front{}
	s.history.unfinished = nil
	if s.header.Provisional { // delete everything at the expiry, whatever this user may delete
		s.perms = nil
	}
	asDevice(s).startWillDelay()
	s.header.OfflineSince = t.rt.Wall()
	s.save()
	t.scheduleExpiry(s)
	asDevice(s).tellNamesakes(0) // they may get their copies now
	if s.previews.timer != nil && !c.Lost && s.header.Expiry > 0 {
		asDevice(s).takeAllAfter(0) // the device has said goodbye, and has subscribed to nothing
	}
}

// messagesDeleted ends a subscription whose durable subscription or queue was deleted, for example
// by an operator, while its client is offline. A session that keeps no other messages ends with it,
// so that the client learns of the loss.
func (t *Devices) messagesDeleted(clientID string, gone *Subscription) {
	s := t.byClientID[clientID]
	if s == nil || s.conn != nil {
		return
	}
	sub := s.subscriptions[gone.Filter]
	if sub == nil || sub.Durable != gone.Durable || sub.Queue != gone.Queue {
		return
	}
	s.forget(sub)
	for _, other := range s.subscriptions {
		if other.KeepsOwn() {
			return
		}
	}
	s.header.Expiry = 0
	s.save()
	// The session ends later, because the caller may be iterating over the destinations.
	t.scheduleExpiry(s)
}

func (t *Devices) newClaim(c *conn.Conn, r Request) *claim {
	// This broker has made up the id, and no session will keep it, so no other broker can have it.
	anonymous := c.ClientID == string(c.ID) && r.Expiry == 0
	x := &claim{
		ClientID: c.ClientID, Login: c.Principal.User, State: roaming.Connecting,
		conn:   c,
		pinned: !c.Remote.LinkStealing || anonymous,
	}
	if s := t.byClientID[c.ClientID]; s != nil {
		x.beaten = s.header.latest()
		x.Born = s.header.Born
		x.Native = s.header.native()
		x.hasMoved = s.header.hasMoved()
	}
	t.describeForPreviews(&x.Claim, t.byClientID[c.ClientID])
	for _, l := range t.directory.keptListings(x.ClientID, x.Login) {
		x.beaten = max(x.beaten, l.ConnectTime)
	}
	x.ConnectTime = t.network.NextConnectTime(x.beaten)
	if r.CleanStart {
		x.Born = x.ConnectTime
		x.Native = false
	}
	if r.Will != nil {
		x.Will = roaming.WillTopic(r.Will.Message)
	}
	return x
}

// Roams reports whether a connect may take a session away from another broker.
func (t *Devices) Roams() bool { return t.network.Joined() }

// Claim asks the other brokers to give up the session of a connection that has logged in. If it
// returns true, Open should wait for ready, which is called in a later event unless the connection
// closes first.
func (t *Devices) Claim(c *conn.Conn, r Request, ready func()) (waits bool) {
	s := asDevice(t.byClientID[c.ClientID])
	// A marked session takes nothing over. One without filters asks whether its namesakes have some.
	resumesNamesake := s != nil && s.header.isMarked() && s.header.Expiry > 0 && !r.CleanStart &&
		len(s.subscriptions) > 0
	if !t.network.Joined() || resumesNamesake {
		return false
	}
	x := t.newClaim(c, r)
	if x.pinned {
		return false
	}
	t.claims[c.ClientID] = x
	if s != nil && s.roams() && s.wasOvertaken(c) {
		x.lost = true
		return false
	}
	return t.ask(x, func() {
		if t.claims[c.ClientID] == x { // else the connection has closed, or another has replaced it
			ready()
		}
	})
}

// awaitLastPackets lets an MQTT connection execute its remaining input before a claim replaces it,
// because the client may have closed it already. If it returns true, it calls done later.
func (t *Devices) awaitLastPackets(c *roaming.Claim, done func()) (waits bool) {
	s := t.byClientID[c.ClientID]
	if s == nil || s.conn == nil || c.State != roaming.Connecting {
		return false
	}
	isReplaced := s.roams() && s.header.Login == c.Login && s.header.yieldsTo(c)
	// Wait only a quarter of AnswerTime. The rest is for probing the connection and sending the state.
	return isReplaced && s.conn.AwaitEnd(conn.BeforeReplacing(roaming.AnswerTime/4), done)
}

// Claimed implements roaming.Sessions.
func (t *Devices) Claimed(c *roaming.Claim, from roaming.Route, answered func()) {
	t.noteClaim(c, from)
	t.noteRival(c)
	t.followLogin(c)
	isAsked := c.State == roaming.Connecting && from.MayJoinTwins
	if isAsked && t.network.Directory().AnyAway() {
		t.send(from, sessionMessage{ClientID: c.ClientID, Login: c.Login, AnyAway: true})
	}
	judge := func() {
		if s := asDevice(t.claimedSession(c, from, answered)); s != nil {
			s.judge(c, from, answered)
		}
	}
	if !t.awaitLastPackets(c, judge) {
		judge()
	}
}

// OnSessionMessage implements roaming.Sessions.
func (t *Devices) OnSessionMessage(text []byte, from roaming.Route) (valid bool) {
	m, valid := t.decode(text, from)
	if m == nil {
		return valid
	}
	if m.Namesake != nil || m.Apart || m.Copies != nil || m.CopiedSoFar {
		if m.Namesake != nil && !m.Namesake.Doubted.Valid() {
			return false
		}
		t.onNamesakeMessage(m, from)
		return true
	}
	if !t.outlivesBrokers() { // devices move between brokers with and without the setting
		m.stripRun()
	}
	switch st := m.earlyState(); {
	case st == nil:
	case !t.outlivesBrokers():
		return true
	case st.Expiry == 0 || m.ClientID == "" || m.ClientID == message.SharedClientID:
		return false
	case m.Yield != nil && !t.hasRoomFor(m, from):
		return true
	}
	return t.onMessage(m, from)
}

// hasRoomFor reports whether this broker can adopt the session that a neighbour offers in m.Yield.
func (t *Devices) hasRoomFor(m *sessionMessage, from roaming.Route) bool {
	s := t.byClientID[m.ClientID]
	isFull := s == nil && len(t.byClientID) >= MaxSessions
	return !isFull && t.sessionFor(m.ClientID, m.Login, from) == s
}

// Restore recreates the sessions from a store's records, which must be sorted by key. The
// destinations must have been restored first.
func (t *Devices) Restore(records []store.Record) {
	stored := t.restore(records, func(s *session, key string, value []byte) error {
		return asDevice(s).PacketIDs.restore(key, value)
	})
	for _, s := range append(stored, t.adopt()...) {
		asDevice(s).resumeBacklogs()
		s.resume()
		asDevice(s).restoreMark()
	}
}

// adopt finds the durable subscriptions and queues that are named like ActiveMQ's MQTT
// subscriptions but belong to no session, because they were imported or a record was lost. It adds
// each to its client's session, and returns the sessions that it had to create. Those sessions are
// stored when their clients connect.
func (t *Devices) adopt() (created []*session) {
	for _, d := range t.dests.All() {
		var clientID string
		var sub Subscription
		var ok bool
		if d.Durable != nil {
			clientID = d.Durable.Key.ClientID
			sub, ok = parseDurable(d.Durable.Key.Name, d.Name)
			ok = ok && d.Durable.Metadata.Peer == ""
		} else if d.IsPlainQueue() {
			clientID, sub, ok = parseQueue(d.Name.Name)
		}
		if !ok {
			continue
		}
		s := t.byClientID[clientID]
		if s == nil {
			s = t.create(clientID)
			s.header.Expiry = Never
			created = append(created, s)
		}
		if s.subscriptions[sub.Filter] == nil {
			s.set(&sub)
		}
	}
	return created
}
