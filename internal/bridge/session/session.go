package session

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/demand"
	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Timeouts and intervals.
const (
	infoTimeout       = 30 * time.Second // for the peer's BrokerInfo
	queryTimeout      = 30 * time.Second // for one answer about messages in doubt
	drainTimeout      = 30 * time.Second // for responses after the last remote consumer left
	stopTimeout       = 5 * time.Second  // for responses at a clean stop
	silentAfter       = 30 * time.Second // without a response, the peer counts as silent
	silenceShownAfter = 3 * time.Second  // without a response, the status shows for how long
	tick              = time.Second      // idle advisory acks, retries
)

// Phase is the stage of a session's life. The package comment describes the phases.
type Phase uint8

// The phases, in order.
const (
	AwaitingInfo Phase = iota // waiting for the peer's BrokerInfo
	Resolving                 // querying the peer about messages in doubt
	Running                   // forwarding
	Ended
)

// pending is a forwarded message that the peer has not responded to yet.
type pending struct {
	sub *demandSub
	ref message.EntryRef
	msg *message.Message // as the local broker holds it
}

// Session is the state machine of one link to a peer: the peer's demand, the messages forwarded for
// it and, on a duplex link, the messages that the peer forwards.
type Session struct {
	// Fixed once the peer is known.
	group     *Group
	opts      *options.Options
	link      *piecedLink
	hello     Hello
	self      message.BrokerInfo
	peer      message.BrokerInfo
	uri       string // the dialled address; "" if accepted
	accepted  bool   // the peer made the connection
	duplex    bool
	began     time.Duration
	principal *message.Principal // whose permissions apply on the local broker
	counters  *Counters
	onEnd     func(err error)
	onPhase   func()
	channel   *network.Channel // nil unless the peer is a Hopwire broker

	describedBy time.Duration // when the last delayed update of a description is due

	// Life cycle.
	phase          Phase
	number         int        // its place among the sessions of the group
	indexed        bool       // it is in the indexes of the group
	deadline       loop.Timer // limits the duration of the phase
	ticker         loop.Timer // nil until the session is set up
	hasOpenedAll   bool       // the subscriptions that waited for the phase Running are open
	stopping       bool
	onStopped      []func()
	peerShutDown   bool           // the peer sent ShutdownInfo
	loginConfirmed bool           // the peer has acted on our login
	closedLocally  *demandSub     // the subscription that the local broker is closing
	redundant      message.Reason // why the session ended as redundant, if it did

	// Silence.
	heard      func() bool // like Hello.Heard; may be nil
	quietTicks int         // without a sign of life
	// hasHiddenDetour means that another neighbour has routes through the peer, and advertises them
	// only when this link fails.
	hasHiddenDetour bool

	// Ids.
	localConn    message.ConnectionID // owns the subscriptions on the local broker
	inboundConn  message.ConnectionID // sends the inbound messages of a duplex link
	remoteConn   message.ConnectionID // our connection on the peer
	peerConn     message.ConnectionID // the peer's connection over our duplex link
	withdrawn    network.Withdrawn
	lastID       int32 // the last command id used
	lastConsumer int64 // the last consumer number used
	usesDuplexID bool  // see LocalClientID

	// Demand.
	table      *demand.Table[*demandSub]
	durables   sessionDurables
	parallel   []*Session // all routed sessions with this peer, if this one is routed
	advisories advisoryConsumer
	denial     denial
	probe      probe
	degraded   string // why demand may be invisible; "" if advisories work

	// Forwarding.
	pending      map[int32]pending                    // by command id
	successors   map[*demandSub]*demandSub            // see renewStale
	requests     map[int32]request                    // by command id
	lastPath     struct{ in, out []message.BrokerID } // of the last forward, for reuse
	lastResponse time.Duration                        // or the first send after an idle period
	lastAnswered int32                                // the command id that the last response was for
	suspended    suspensions
	unsendable   unsendable
	dirty        []*demandSub // subscriptions with settlements to flush
	flushing     bool
	turns        turns
	topicOrder   topicOrder
	ping         ping
	clock        peerClock
	resolution   resolution
	reclaim      reclaim
	congestion   congestion

	skipQueries   map[uint64]*demandSub // unanswered, by id
	lastSkipQuery uint64
}

// Config holds the arguments of New.
type Config struct {
	Options  *options.Options
	Link     Link
	Hello    Hello
	URI      string    // the dialled address; "" for an accepted link
	Counters *Counters // shared with earlier sessions of the same connector

	// OnPhase is called when Phase, Degraded or LoggedIn has changed.
	OnPhase func()
	// OnEnd is called once, when the session has ended. err is nil after a clean stop.
	OnEnd func(err error)
}

// New creates a session in group g. It does nothing until Start or Accept is called.
func New(g *Group, c Config) *Session {
	o := c.Options
	s := &Session{group: g, opts: o, hello: c.Hello, uri: c.URI, counters: c.Counters,
		onPhase: c.OnPhase, onEnd: c.OnEnd, duplex: o.Duplex, principal: o.As,
		self: g.local.Info(), began: g.env.Mono(),
		pending: map[int32]pending{}, suspended: suspensions{}, unsendable: unsendable{},
		skipQueries: map[uint64]*demandSub{}, requests: map[int32]request{}}
	s.link = &piecedLink{Link: c.Link, session: s}
	s.resolution.session = s
	s.reclaim.session = s
	s.congestion.session = s
	c.Link.OnRoom(s.onRoom)
	s.table = demand.NewTable(demand.Config{Options: o, Self: s.self.ID, Roaming: g.roaming,
		Routed:        o.Routes() && c.Hello.HopwireLevel > 0,
		ParseSelector: g.parseSelector, Seniority: g.local.Seniority, OnDestination: s.onDestination,
	}, func() *demandSub { return &demandSub{session: s, paths: &noPaths} })
	s.durables = sessionDurables{group: g, table: s.table, drain: s.onMembersRemoved}
	return s
}

// Accept begins the accepting half of a duplex bridge, whose peer has sent info.
func (s *Session) Accept(info *message.BrokerInfo) {
	s.accepted, s.duplex = true, true
	s.principal = &s.hello.As
	s.loginConfirmed = true // an initiator does not authenticate its acceptor
	s.setPeer(*info)
	s.assignConnectionIDs(3)
	s.setUp()
	if info.Subscribers != nil {
		s.Receive(info.Subscribers)
	}
}

// Start begins an outbound session, which first waits for the peer's BrokerInfo.
func (s *Session) Start() {
	s.phase = AwaitingInfo
	s.setDeadline(infoTimeout, "the peer sent no BrokerInfo")
}

// setDeadline fails the session unless the deadline is cleared or replaced within d.
func (s *Session) setDeadline(d time.Duration, what string) {
	loop.Stop(&s.deadline)
	env := s.group.env
	due := env.Mono() + d
	s.deadline = env.After(d, func() {
		s.deadline = nil
		if env.Mono()-due > tick { // this broker was held up, and the answer may be among its events
			s.setDeadline(d, what)
			return
		}
		s.Fail(message.Unavailable, "%s within %v; it may be overloaded, or not a broker", what, d)
	})
}

// Fail ends the session with an error that names the bridge and its peer.
func (s *Session) Fail(kind message.ErrorKind, format string, args ...any) {
	s.End(message.Errorf(kind, "bridge %s to %s: "+format,
		append([]any{s.opts.Name, s.peerText()}, args...)...))
}

func (s *Session) peerText() string {
	if s.peer.Name != "" {
		return s.peer.Name + " (" + s.hello.Remote + ")"
	}
	return s.hello.Remote
}

// Receive handles a command from the peer.
func (s *Session) Receive(c message.Command) {
	if s.phase == Ended {
		return
	}
	s.endSilence()
	switch c := c.(type) {
	case *message.BrokerInfo:
		if s.phase == AwaitingInfo {
			s.onBrokerInfo(c)
		} else {
			s.onRepeatedBrokerInfo(c)
		}
	case *message.KeepAliveInfo:
		s.ping.onReply() // the link itself answers keep-alives that ask for a response
	case *message.ShutdownInfo:
		s.peerShutDown = true
		s.Fail(message.Unavailable, PeerShutDownText)
	case *message.ConnectionError:
		s.onConnectionError(c)
	case *message.ConnectionControl:
		// The peer is rebalancing its clients. Bridges do not move.
	default:
		if s.phase == AwaitingInfo {
			s.Fail(message.Protocol, "the peer sent %T before BrokerInfo", c)
			return
		}
		s.receive(c)
	}
}

func (s *Session) receive(c message.Command) {
	switch c := c.(type) {
	case *message.Response:
		s.onResponse(c)
	case *message.MessageDispatch:
		if c.Message != nil {
			s.onDispatch(c)
		}
	case *message.ControlCommand:
		s.onControl(c.Command)
	case *message.ConsumerControl:
		s.onConsumerControl(c)
	case *message.Message:
		s.onMessage(c)
	case *message.BrokerSubscriptionInfo:
		s.onSubscriberList(c)
	case *message.Oversized:
		s.onOversized(c)
	case *message.ConnectionInfo:
		s.peerConn = c.ID
		if s.hello.HopwireLevel > 0 {
			s.confirmLogin() // a Hopwire acceptor starts only after our login; ActiveMQ's starts at once
		}
	case *message.ConsumerInfo:
		if s.duplex {
			s.onMemberAdded(s.table.AddDirect(c), c.ID)
		}
	case *message.RemoveInfo:
		if id, ok := c.Object.(message.ConsumerID); ok && s.duplex {
			s.onMembersRemoved(s.table.Remove(id))
		}
	}
}

// onConnectionError handles the peer's error for a command that asked for no response.
//
// Until the peer has acted on our login, the error concerns the login or the whole link. No message
// is lost then, because all are sent synchronously and a peer that refused the login has stored
// none. Later the error concerns one command, and the session continues, since a new link would
// meet the same error at once. If the peer only denies its advisories, the static list is still
// forwarded.
func (s *Session) onConnectionError(c *message.ConnectionError) {
	x := c.Exception
	if x == nil {
		x = &message.Throwable{Message: "no reason given"}
	}
	text := x.Error()
	switch {
	case s.phase == AwaitingInfo:
		s.Fail(kindOf(x), "the peer refused the connection: %s%s", text, s.loginHint(x))
	case strings.Contains(x.Class, "InvalidClientID") && s.loginConfirmed:
		s.Fail(kindOf(x), "the peer closed the link: %s", text)
	case strings.Contains(text, message.AdvisoryPrefix):
		s.onAdvisoriesDenied(text)
	case !s.loginConfirmed:
		s.settlePending(func(pending) network.Settlement { return network.Returned })
		if kindOf(x) == message.Denied {
			s.counters.Add(message.LoginRefused)
		}
		s.Fail(kindOf(x), "the peer refused this bridge's login: %s%s", text, s.loginHint(x))
	default:
		reason := unsendableReason(x)
		switch {
		case isMissingDestination(x):
			reason = message.NoConsumer
		case reason == "":
			reason = reasonOf(x)
		}
		s.report(Event{Kind: ForwardRefused, Reason: reason,
			Text: "the peer refused an asynchronous command; if that was a message" +
				" (alwaysSyncSend=false), it is lost: " + text})
	}
}

// kindOf classifies a peer's refusal of the whole link.
func kindOf(x *message.Throwable) message.ErrorKind {
	if strings.Contains(x.Class, "Security") {
		return message.Denied
	}
	return message.Unavailable
}

// onBrokerInfo continues the handshake of an outbound session, now that the peer is known.
func (s *Session) onBrokerInfo(info *message.BrokerInfo) {
	loop.Stop(&s.deadline)
	if info.ID == "" {
		s.Fail(message.Protocol, "the peer's BrokerInfo has no id")
		return
	}
	s.setPeer(*info)
	if err := network.CheckLevel(s.hello.HopwireLevel); err != nil {
		s.Fail(message.Protocol, "%w", err)
		return
	}
	if s.endIfRedundant() {
		return
	}
	if info.Name == s.self.Name {
		s.report(Event{Kind: SameName, Reason: message.SameName, Text: "the broker at " +
			s.hello.Remote + " (" + string(info.ID) + ") is named " + info.Name + ", like this one (" +
			string(s.self.ID) + "); give each broker of a network its own brokerName"})
	}
	remote := 2
	if s.duplex {
		remote = 3
	}
	s.assignConnectionIDs(remote)
	properties := s.opts.Properties(s.self)
	if s.duplex && s.hello.HopwireLevel == 0 {
		properties += s.opts.LoginProperties()
	}
	s.send(&message.BrokerInfo{ID: s.self.ID, Name: s.self.Name, URL: s.self.URL,
		NetworkConnection: true, Duplex: s.duplex, NetworkProperties: properties})
	s.setUp()
}

func (s *Session) setPeer(info message.BrokerInfo) {
	s.peer = info
	s.peer.NetworkProperties = options.WithoutPasswords(info.NetworkProperties) // for advisories
	s.table.Peer = info.ID
}

// assignConnectionIDs names the session's three connections: the local one that owns the
// subscriptions, the local one for inbound messages of a duplex link, and the one on the peer.
func (s *Session) assignConnectionIDs(remote int) {
	seed := s.group.newConnectionPrefix(s.peer.Name)
	s.localConn = message.ConnectionID(seed + ":1")
	s.inboundConn = message.ConnectionID(seed + ":2")
	s.remoteConn = message.ConnectionID(fmt.Sprintf("%s:%d", seed, remote))
}

// setUp opens a connection, session, producer and advisory consumer on the peer without waiting for
// responses, and then begins to resolve the messages in doubt.
func (s *Session) setUp() {
	s.finishClosing()
	s.chooseClientID()
	s.clock.sampleUnbounded(s, s.hello.Clock)
	s.sendLogin()
	s.send(&message.SessionInfo{ID: message.SessionID{Connection: s.remoteConn, Value: 1}})
	s.send(&message.ProducerInfo{ID: s.producer()})
	s.lastConsumer = 1
	// A hub must know whether this broker is a spoke before it replays its consumers.
	afterChannel := s.hello.HopwireLevel > 0
	if !s.opts.StaticBridge && !afterChannel {
		s.openAdvisories(false)
	}
	s.table.AddStatic()
	s.group.join(s)
	s.restoreDurables()
	s.sendSubscribers()
	s.group.local.Advise(network.Event{Peer: s.peer, Link: s.localConn, Started: true,
		CreatedByDuplex: s.accepted,
		Duplex:          s.accepted || s.opts.Duplex,
		RemoteIP:        s.hello.Remote,
		Temps:           s.bridgesTemps(),
		Hopwire:         s.hello.HopwireLevel > 0})
	s.openChannel()
	if !s.opts.StaticBridge && afterChannel {
		s.openAdvisories(false)
	}
	s.scheduleTick()
	s.enter(Resolving)
	s.resolution.advance()
}

func (s *Session) sendLogin() {
	user, password := s.opts.RemoteLogin()
	s.send(&message.ConnectionInfo{ID: s.remoteConn, ClientID: s.remoteClientID(),
		UserName: user, Password: password, ClientMaster: true})
}

// RenewLogin presents a new token to a Hopwire peer, by repeating the login. ActiveMQ checks a
// password only once.
func (s *Session) RenewLogin() {
	if s.hello.HopwireLevel > 0 && (s.phase == Resolving || s.phase == Running) {
		s.sendLogin()
	}
}

// bridgesTemps reports whether the peer advertises its temporary destinations to this session.
func (s *Session) bridgesTemps() bool {
	return s.opts.BridgeTempDestinations && !s.opts.StaticBridge
}

func (s *Session) enter(p Phase) {
	s.phase = p
	s.onPhase()
}

// run opens the subscriptions, once no message is in doubt any more.
func (s *Session) run() {
	loop.Stop(&s.deadline)
	s.enter(Running)
	s.group.outages.LinkRunning(s)
	s.warnOfMirror()
	s.warnOfLostAdvisories()
	s.openWaiting()
	s.adoptDuplexDurables()
	if s.degraded == "" {
		s.startProbe()
	}
}

// warnOfMirror warns if this broker has a connector to the peer while the peer has a duplex
// connector to this broker. Nothing is lost or duplicated, but it is rarely intended: messages are
// divided between two bridges with different settings.
func (s *Session) warnOfMirror() {
	for _, x := range s.group.byPeer[s.peer.ID] {
		if x.accepted == s.accepted {
			continue
		}
		ours, theirs := s.opts.Name, x.opts.Name
		if s.accepted {
			ours, theirs = theirs, ours
		}
		s.report(Event{Kind: DuplexMirror, Reason: message.DuplexMirror,
			Text: "network connector " + ours + " connects to " + s.peer.Name +
				", whose duplex connector " + theirs + " already forwards in that direction;" +
				" remove one of the two, or turn duplex off on the peer"})
		return
	}
}

func (s *Session) producer() message.ProducerID {
	return message.ProducerID{Connection: s.remoteConn, Session: 1, Value: 1}
}

// send assigns the next command id, sends the command and returns the id.
func (s *Session) send(c message.Command) int32 {
	id := s.assignID(c)
	s.link.Send(c)
	return id
}

func (s *Session) assignID(c message.Command) int32 {
	s.lastID++
	c.Head().CommandID = s.lastID
	return s.lastID
}

// scheduleTick sets the timer for onTick. The sessions of a hub tick together, or it would wake up
// for each of them.
func (s *Session) scheduleTick() {
	g, wait := s.group, tick
	if g.hasManyLinks() {
		wait += tick/2 - (g.env.Mono()+tick/2)%tick
	}
	s.ticker = g.env.After(wait, s.onTick)
}

func (s *Session) onTick() {
	s.scheduleTick()
	s.watchSilence()
	if s.phase == Ended {
		return
	}
	s.advisories.ackIfIdle(s)
	s.ping.send(s)
	s.congestion.onTick()
	s.endBurst()
	s.forgetCaughtUp()
	s.durables.removeEmpty()
	now := s.group.env.Mono()
	s.denial.retry(s, now)
	s.clock.request(s, now)
	if s.degraded != "" && !s.denial.active && s.phase == Running &&
		s.probe.timer == nil && now >= s.probe.again {
		s.startProbe()
	}
	for _, d := range s.table.All() {
		if d.State == demand.Refused && now >= d.refusal.again {
			s.openWaiting()
			return
		}
	}
}

func (s *Session) emit(e Event) { s.group.observe(s, e) }

// report counts an event's reason and emits the event.
func (s *Session) report(e Event) {
	s.counters.Add(e.Reason)
	s.emit(e)
}

// Stop forwards no more messages and ends the session after the last outstanding response, or after
// stopTimeout. It then calls done.
func (s *Session) Stop(done func()) {
	if s.phase == Ended {
		done()
		return
	}
	s.flushTopics()
	s.stopping, s.onStopped = true, append(s.onStopped, done)
	if len(s.pending) == 0 {
		s.shutDown()
		return
	}
	loop.Stop(&s.deadline)
	s.deadline = s.group.env.After(stopTimeout, s.shutDown)
}

func (s *Session) shutDown() {
	if s.phase == Ended {
		return
	}
	if s.phase != AwaitingInfo {
		s.send(&message.ShutdownInfo{})
	}
	s.End(nil)
}

// End ends the session; every ending goes through here. err is nil for a clean stop. Unconfirmed
// queue messages become in doubt if the peer can be queried, and are otherwise returned as
// redelivered. Topic messages are never in doubt, because they belong to one subscription and no
// other consumer can receive them.
func (s *Session) End(err error) {
	if s.phase == Ended {
		return
	}
	s.phase = Ended
	loop.Stop(&s.deadline)
	loop.Stop(&s.probe.timer)
	s.closeChannel()
	if s.ticker != nil {
		s.ticker.Stop()
		s.group.leave(s)
	}
	inDoubt := s.abandon()
	s.flush()
	s.closeSubscriptions()
	s.abandonRequests()
	if inDoubt || s.resolution.begun {
		s.group.outages.LinkEnded(s, inDoubt)
	}
	if s.ticker != nil {
		s.group.local.Advise(network.Event{Peer: s.peer, Link: s.localConn, CreatedByDuplex: s.accepted,
			RemoteIP: s.hello.Remote, Temps: s.bridgesTemps(),
			Hopwire: s.hello.HopwireLevel > 0})
	}
	reason := "stopped"
	if err != nil {
		reason = err.Error()
	}
	s.link.Close(reason)
	if s.closedLocally != nil {
		s.group.reconsider(s.closedLocally.Dest)
	}
	s.onEnd(err)
	for _, done := range s.onStopped {
		done()
	}
}

// endIfRedundant ends a session, before it logs in, if it leads to this broker itself or to a peer
// that a connector of the same name is already linked to. Two such links would share a client id
// and keep closing each other.
func (s *Session) endIfRedundant() bool {
	existing := slices.IndexFunc(s.group.sessions, func(x *Session) bool {
		return !x.accepted && x.peer.ID == s.peer.ID && x.opts.Name == s.opts.Name
	})
	switch {
	case s.peer.ID == s.self.ID:
		s.redundant = message.SelfConnect
		s.counters.Add(s.redundant)
		s.End(message.Errorf(message.IllegalState, "bridge %s: %s is this broker itself (%s); remove it"+
			" from the uri", s.opts.Name, s.hello.Remote, s.redundant))
	case existing >= 0:
		s.redundant = message.SamePeer
		s.counters.Add(s.redundant)
		s.Fail(message.IllegalState, "this address leads to broker %s, to which a network connector with"+
			" this name is already connected at %s (%s), so this one is on standby", s.peer.Name,
			s.group.sessions[existing].hello.Remote, s.redundant)
	}
	return s.redundant != ""
}

// loginHint suggests how to fix a refused login. It returns "" if the refusal is not about the
// user.
func (s *Session) loginHint(x *message.Throwable) string {
	o := s.opts
	switch user, _ := o.RemoteLogin(); {
	case kindOf(x) != message.Denied:
		return ""
	case o.ByToken:
		return "; the peer's log says why it refuses the token of network connector " + o.Name
	case user == "":
		return "; set userName and password of network connector " + o.Name + " to a user of the" +
			" peer"
	case o.RemoteUserName != "":
		return "; check remoteUserName and remotePassword of network connector " + o.Name
	}
	return "; check userName and password of network connector " + o.Name
}

// User returns the session's user: the one that the peer logged in as if the link was accepted,
// otherwise the one that the session logs in as on the peer.
func (s *Session) User() string {
	if s.accepted {
		return s.hello.As.User
	}
	user, _ := s.opts.RemoteLogin()
	return user
}

// reportInvalid counts and reports data that no correct broker sends. The session ignores the data
// and continues.
func (s *Session) reportInvalid(format string, args ...any) {
	s.report(Event{Kind: InvalidData, Reason: message.Implausible, Text: fmt.Sprintf(format, args...)})
}

// onRepeatedBrokerInfo handles a BrokerInfo after the first. ActiveMQ announces other brokers this
// way.
func (s *Session) onRepeatedBrokerInfo(info *message.BrokerInfo) {
	if s.hello.HopwireLevel == 0 || info.ID == s.peer.ID && info.Name == s.peer.Name {
		s.ignore(message.NotTarget)
		return
	}
	s.reportInvalid("the peer sent a second BrokerInfo, as %.100q (%.100q); it is still treated as %s",
		info.Name, info.ID, s.peer.ID)
}
