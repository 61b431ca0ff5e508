package sessions

import (
	"cmp"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// MaxSessions is the session limit of a broker. All sessions count towards it, but only new
// sessions that would outlive their connections are refused.
const MaxSessions = 1_000_000

// Deps are the parts of the core that a Table uses.
type Deps struct {
	Runtime   *core.Runtime
	Journal   *journal.Journal
	Dests     *dest.Registry
	Conns     *conn.Table
	Access    *access.Control
	Network   *roaming.Network
	Handovers Handovers
	// Advertise tells the bridges of a subscription that has been created without a consumer.
	Advertise func(*message.ConsumerInfo)
}

// Config configures a Table.
type Config struct {
	// OfflineTimeout, if positive, is the longest that a session outlives its connection.
	OfflineTimeout time.Duration
	// FollowTimeout is the least time for which a session that has moved away is forwarded to its
	// successor. Default 10 minutes.
	FollowTimeout time.Duration
	// LastRun means that the broker is about to be removed, so it yields its subscriptions. A session
	// that has left then does not wait for absent brokers, because its neighbours would keep its
	// messages for ever.
	LastRun bool
	// RejectsDurables is rejectDurableConsumers. Such a broker adopts no subscription.
	RejectsDurables bool
}

// Table holds the MQTT sessions of one broker.
type Table struct {
	// GroupChanged is notified of the name of a shared subscription that a session has joined or left.
	// Package sharing removes the subscription when no broker has a member.
	GroupChanged core.Listeners[string]
	// MemberAdopted is notified of each shared subscription of an adopted session.
	MemberAdopted core.Listeners[*Subscription]

	rt        *core.Runtime
	journal   *journal.Journal
	dests     *dest.Registry
	network   *roaming.Network
	handovers Handovers
	cfg       Config
	records   records
	access    *access.Control
	advertise func(*message.ConsumerInfo)

	claims     map[string]*claim // by client id
	twins      map[string]int64  // by client id: lineage.ApartUntil, also without a session
	byClientID map[string]*Session
	directory  directory
	fragments  fragments
	groups     map[string]*group // by the name of the shared subscription
	wills      wills
	// evacuated has the sessions that a stopping broker waits for. It is nil before BeginEvacuation.
	evacuated map[*Session]bool
}

// New creates an empty table.
func New(d Deps, cfg Config) *Table {
	cfg.LastRun = cfg.LastRun && d.Runtime.Roaming
	t := newTable(d, cfg, mqttRecords)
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

func newTable(d Deps, cfg Config, r records) *Table {
	cfg.FollowTimeout = cmp.Or(cfg.FollowTimeout, defaultFollowTimeout)
	t := &Table{rt: d.Runtime, journal: d.Journal, dests: d.Dests, network: d.Network,
		handovers: d.Handovers, cfg: cfg, records: r, claims: map[string]*claim{},
		twins: map[string]int64{}, byClientID: map[string]*Session{}, groups: map[string]*group{}}
	t.fragments = fragments{}
	t.directory = newDirectory(t)
	t.access = d.Access
	t.advertise = d.Advertise
	d.Network.Directory().Retired.Add(func(p network.KnownPeer) { t.adoptFrom(p.ID) })
	if cfg.LastRun && t.outlivesBrokers() {
		t.yieldAfter(firstYield, 0)
	}
	return t
}

// outlivesBrokers reports whether a session is independent of its last broker (roamingClients).
func (t *Table) outlivesBrokers() bool { return t.rt.Roaming }

// isMQTT is false for the table of Subscribers.
func (t *Table) isMQTT() bool { return t.records == mqttRecords }

// liveSource returns the source that gets what is published on this broker.
func (t *Table) liveSource() source { return source{Broker: t.rt.ID, Stamp: livePart} }

// HasSessions reports whether the broker has any session.
func (t *Table) HasSessions() bool { return len(t.byClientID) > 0 }

// Request holds the session parameters of a CONNECT.
type Request struct {
	CleanStart bool
	Expiry     uint32 // seconds, or Never
	Will       *Will  // may be nil
	Front
}

// Front is how a Session calls its connection.
type Front struct {
	// Detached is called when the connection has closed. The Session must not be used afterwards.
	Detached func()
	// Added is called with each subscription that arrives from another broker after Open.
	Added func(*Subscription)
	// Removed closes the consumer of a filter that the client has unsubscribed on another broker.
	Removed func(filter string)
	// Probe sends a PUBREL. The answer belongs to Session.Completed.
	Probe func(id uint16)
}

// Open attaches a connection to the session of its client id. present reports whether an existing
// session was resumed. send publishes the will with the connection's rights. The error is of kind
// Denied if the session keeps messages that the connection's user may not read.
func (t *Table) Open(c *conn.Conn, r Request, send WillSender) (
	s *Session, present bool, err error) {
	claim := t.claims[c.ClientID]
	if claim == nil {
		claim = t.newClaim(c, r)
	}
	if claim.lost {
		return nil, false, message.Errorf(message.Unavailable,
			"client %s has connected to another broker meanwhile", c.ClientID)
	}
	if s = t.byClientID[c.ClientID]; s != nil && s.header.Expiry > 0 {
		if err := s.checkUser(c.Rights, r.CleanStart); err != nil {
			return nil, false, err
		}
		s.applyRights(c.Rights)
	}
	if s != nil && (s.header.Stamp < claim.Born || s.header.Expiry == 0) {
		t.end(s)
		s = nil
	}
	if present = s != nil; present {
		loop.Stop(&s.expiry)
		s.settleWill(c)
	} else {
		if r.Expiry > 0 && len(t.byClientID) >= MaxSessions {
			return nil, false, message.Errorf(message.Limit, "broker %s has %d MQTT sessions: set"+
				" offlineDurableSubscriberTimeout, or connect with a clean session", t.rt.Name, MaxSessions)
		}
		s = t.create(c.ClientID)
	}
	s.conn = c
	s.front = r.Front
	s.rights = c.Rights
	s.header.OfflineSince, s.header.User = 0, c.Rights.User()
	delete(t.claims, c.ClientID)
	present = s.connectDevice(claim, present)
	s.SetExpiry(r.Expiry)
	s.setWill(r.Will, send)
	s.save()
	s.reviewConnect(claim)
	return s, present, nil
}

func (t *Table) create(clientID string) *Session {
	s := &Session{t: t, header: header{ClientID: clientID}}
	if t.records == jmsRecords {
		s.jms = &subscriber{key: parseSessionID(clientID)}
	}
	t.byClientID[clientID] = s
	return s
}

func (t *Table) connectionClosed(c *conn.Conn) {
	if claim := t.claims[c.ClientID]; claim != nil && claim.conn == c {
		delete(t.claims, c.ClientID)
		t.network.Release(c.ClientID)
	}
	s := t.byClientID[c.ClientID]
	if s == nil || s.conn != c {
		return
	}
	s.front.Detached()
	s.conn = nil
	s.front = Front{}
	s.unfinished = nil
	if s.header.Provisional { // the expiry is not this user's doing, so it deletes everything
		s.rights = nil
	}
	s.startWillDelay()
	s.header.OfflineSince = t.rt.Wall()
	s.save()
	t.scheduleExpiry(s)
}

func (t *Table) scheduleExpiry(s *Session) {
	loop.Stop(&s.expiry)
	limit := time.Duration(s.header.Expiry) * time.Second
	if t.cfg.OfflineTimeout > 0 {
		limit = min(limit, t.cfg.OfflineTimeout)
	} else if s.header.Expiry == Never {
		return
	}
	offline := time.Duration(max(0, t.rt.Wall()-s.header.OfflineSince)) * time.Millisecond
	s.expiry = t.rt.After(max(0, limit-offline), func() {
		if !t.rt.Stopping() {
			s.announceEnd()
			t.end(s)
		}
	})
}

// end deletes a session that has no connection, and publishes its will.
func (t *Table) end(s *Session) {
	loop.Stop(&s.expiry)
	loop.Stop(&s.asking)
	s.endMove()
	delete(t.byClientID, s.header.ClientID)
	for _, sub := range s.Subscriptions() {
		s.remove(sub)
	}
	s.erase()
	if s.jms != nil {
		t.directory.noteErased(s.header.Stamp)
	}
	s.publishWill()
	t.network.Release(s.header.ClientID)
}

// deleteMessages deletes the durable subscription or queue of a subscription that has ended, unless
// another client uses it or the session's user may not delete it.
func (s *Session) deleteMessages(sub *Subscription) {
	t := s.t
	if sub.Shared {
		t.leaveGroup(sub)
		return
	}
	d := s.durable(sub.Durable)
	if d != nil && d.CheckDelete(s.rights) == nil {
		if d.HandingOver() {
			d.Bridge.Close("the subscriber has unsubscribed")
		}
		if !d.InUse() {
			d.Remove(message.Unsubscribed, s.whyRemoved())
		}
	}
	q := t.dests.Find(sub.queue())
	if q != nil && !sub.KeepQueue {
		// The error means that the queue has other consumers.
		_ = q.RemoveFor(false, message.Unsubscribed, "its MQTT subscription has ended")
	}
}

// messagesDeleted ends a subscription whose durable subscription or queue was deleted, for example
// by an operator, while its client is offline. A session that keeps no other messages ends with it,
// so that the client learns of the loss.
func (t *Table) messagesDeleted(clientID string, gone *Subscription) {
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

// forget removes a subscription whose messages have been deleted. Its parts are deleted later,
// because the caller may be iterating over the destinations.
func (s *Session) forget(sub *Subscription) {
	delete(s.subscriptions, sub.Filter)
	s.forgetHistory(sub.Filter)
	s.announce(sub)
	s.delete(subscriptionKey + sub.Filter)
	s.t.rt.Soon(func() { s.deleteParts(sub) })
}

// whyRemoved completes the log's sentence about a durable subscription that the session deletes.
func (s *Session) whyRemoved() string {
	if s.jms != nil {
		return "was unsubscribed or changed by its client, or has moved to another broker"
	}
	return "was unsubscribed by its MQTT client, or its session ended"
}
