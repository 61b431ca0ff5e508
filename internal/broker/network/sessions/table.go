package sessions

import (
	"cmp"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// MaxSessions is the session limit of a broker. All sessions count towards it, but only new
// sessions that would outlive their connections are refused.
const MaxSessions = 1_000_000

// Deps are the parts of the core that the tables of sessions use.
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

// Config configures Devices and Subscribers.
type Config struct {
	// OfflineTimeout, if positive, is the longest that a session outlives its connection.
	OfflineTimeout time.Duration
	// FollowTimeout is the least time for which a session that has moved away is forwarded to its
	// successor. Default 10 minutes.
	FollowTimeout time.Duration
	// LastRun means that the broker is about to be removed, so it asks neighbours to adopt its
	// sessions. A session that has left then does not wait for absent brokers, because the neighbours
	// would keep its messages for ever.
	LastRun bool
	// RejectsDurables is rejectDurableConsumers. Such a broker adopts no subscription.
	RejectsDurables bool
}

// table holds the sessions of one kind of client. [Devices] and [Subscribers] each embed one.
type table struct {
	// GroupChanged is notified of the name of a shared subscription that a session has joined or left.
	// Package sharing removes the subscription when no broker has a member.
	GroupChanged core.Listeners[string]

	rt        *core.Runtime
	journal   *journal.Journal
	dests     *dest.Registry
	network   *roaming.Network
	handovers Handovers
	access    *access.Control
	advertise func(*message.ConsumerInfo)
	cfg       Config

	records   records
	newClient func(*session) client
	// whyRemoved completes the log's sentence about a durable subscription that a session deletes.
	whyRemoved string

	claims     map[string]*claim // by client id
	byClientID map[string]*session
	directory  directory
	fragments  map[message.BrokerID][]byte // incomplete session messages, by sender
	groups     map[string]*group           // by the name of the shared subscription
	// relinked is when a link last opened or closed, or else 0; monotonic.
	relinked time.Duration
	// evacuated has the sessions that a stopping broker waits for. It is nil before BeginEvacuation.
	evacuated map[*session]bool
}

func newTable(d Deps, cfg Config, r records) *table {
	cfg.FollowTimeout = cmp.Or(cfg.FollowTimeout, defaultFollowTimeout)
	t := &table{rt: d.Runtime, journal: d.Journal, dests: d.Dests, network: d.Network,
		handovers: d.Handovers, access: d.Access, advertise: d.Advertise, cfg: cfg, records: r,
		claims: map[string]*claim{}, fragments: map[message.BrokerID][]byte{},
		byClientID: map[string]*session{}, groups: map[string]*group{}}
	t.directory = newDirectory(t)
	d.Network.Directory().Retired.Add(func(p network.KnownPeer) { t.adoptFrom(p.ID) })
	if cfg.LastRun && t.outlivesBrokers() {
		t.yieldAfter(firstYield, 0)
	}
	return t
}

// outlivesBrokers reports whether a session is independent of its last broker (roamingClients).
func (t *table) outlivesBrokers() bool { return t.rt.Roaming }

// listsInFull reports whether a listing has all that a neighbour needs to continue a subscription.
func (t *table) listsInFull() bool { return t.outlivesBrokers() || t.isMQTT() }

// isMQTT is false for the table of Subscribers. Use it only for rules that apply where there may be
// no session, above all in the directory. Any other difference belongs in the interface client.
func (t *table) isMQTT() bool { return t.records == mqttRecords }

// liveSource returns the source that gets what is published on this broker.
func (t *table) liveSource() source { return source{Broker: t.rt.ID, ConnectTime: livePart} }

func (t *table) create(clientID string) *session {
	s := &session{t: t, header: header{ClientID: clientID}}
	s.history.s = s
	s.client = t.newClient(s)
	t.byClientID[clientID] = s
	return s
}

func (t *table) scheduleExpiry(s *session) {
	loop.Stop(&s.expiry)
	limit := time.Duration(s.header.Expiry) * time.Second
	isTimeout := t.cfg.OfflineTimeout > 0 && t.cfg.OfflineTimeout < limit
	if isTimeout {
		limit = t.cfg.OfflineTimeout
	} else if s.header.Expiry == Never {
		return
	}
	offline := time.Duration(max(0, t.rt.Wall()-s.header.OfflineSince)) * time.Millisecond
	s.expiry = t.rt.After(max(0, limit-offline), func() {
		if t.rt.Stopping() {
			return
		}
		if isTimeout && !s.header.left() && !s.isEmpty() {
			t.rt.Fail(failure.Failure{Reason: message.OfflineTimeout, Source: s.header.ClientID,
				IsLoss: true, Text: "the session of " + s.client.label() + " still had messages"})
		}
		s.announceEnd()
		t.end(s)
	})
}

// end deletes a session that has no connection.
func (t *table) end(s *session) {
	loop.Stop(&s.expiry)
	loop.Stop(&s.history.asking)
	s.endMove()
	delete(t.byClientID, s.header.ClientID)
	for _, sub := range s.Subscriptions() {
		s.remove(sub)
	}
	s.client.ended()
	s.erase()
	t.network.Release(s.header.ClientID)
}

// endIfUnused ends a session of Subscribers that has nothing left to remember. An MQTT
// session lasts until it expires, even without a subscription.
func (s *session) endIfUnused() {
	t, h := s.t, &s.header
	if t.isMQTT() || t.byClientID[h.ClientID] != s || len(s.subscriptions) > 0 {
		return
	}
	// A session that has left knows what the client has unsubscribed, until its successor has it.
	successorIsGone := h.left() && s.departure.search == lastSearch
	if successorIsGone || (!h.left() && !h.Unsettled) {
		t.end(s)
	}
}

// takesNoPart reports whether the broker is stopping, and its sessions no longer move.
func (t *table) takesNoPart() bool {
	return t.rt.Stopping() && (t.evacuated == nil || !t.rt.Evacuating())
}
