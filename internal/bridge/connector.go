package bridge

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
)

// Connector keeps a bridge to one peer alive: it dials, backs off and dials again until Stop.
type Connector struct {
	manager   *Manager
	dialer    Dialer
	tokens    *tokenDialer // nil unless it logs in by token
	opts      options.Options
	state     State
	addresses []address // one for each URI
	since     time.Duration
	round     int // index of the current URI
	attempt   int // failed rounds since the last success
	delay     time.Duration
	next      time.Duration
	awaited   *dial // the dial of the current URI, during its head start
	headStart time.Duration
	began     time.Duration
	redundant message.Reason   // why the last link was redundant, or ""
	reached   string           // the name of the broker to which the last link led
	retired   func()           // set by Retire; called after the removal
	lastPeer  message.BrokerID // the peer of the last link
	lastRun   int64            // its Hello.HopwireRun
	restart   bool             // Start was called while stopping
	overtook  bool             // the last link has ended the dial of another address
	quick     bool             // the peer is to be dialled often; see QuickRelink
	timer     loop.Timer
	session   *session.Session
	counters  *session.Counters
	history   History
}

// Connector validates the options and adds a connector, which does nothing until Start.
func (m *Manager) Connector(o options.Options) (*Connector, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if len(o.URIs) == 0 {
		return nil, message.Errorf(message.NotFound,
			"networkConnector %q: uri names no broker; write static:(tcp://host:61616)", o.Name)
	}
	o.URIs = slices.Clone(o.URIs)
	c := &Connector{manager: m, dialer: m.dialer, opts: o, counters: session.NewCounters(),
		addresses: make([]address, len(o.URIs))}
	// The peer's publishers wait for this link when it starts, and only for seconds.
	c.quick = o.QuickRelink && m.roaming
	m.connectors = append(m.connectors, c)
	return c, nil
}

// PeerConnected reports that a peer has just connected to this broker. Connectors that are backing
// off from that peer dial at once.
func (m *Manager) PeerConnected(peer message.BrokerID) {
	for _, c := range m.connectors {
		if c.state == Backoff && c.lastPeer == peer && c.redundant == "" {
			c.dial()
		}
	}
}

// MayDial implements network.Dials. A connector that has no link may lead to any broker.
func (m *Manager) MayDial(peer message.BrokerID) (byAny, byDuplex bool) {
	for _, c := range m.connectors {
		leadsElsewhere := c.session != nil && c.session.Peer().ID != "" && c.session.Peer().ID != peer
		if !leadsElsewhere {
			byAny = true
			byDuplex = byDuplex || c.opts.Duplex
		}
	}
	return byAny, byDuplex
}

// FirstDial implements network.Dials.
func (m *Manager) FirstDial() string {
	for _, c := range m.connectors {
		isDialling := c.state == New || c.state == Connecting || c.state == RemoteInfo
		if isDialling && c.attempt == 0 && c.history.Links == 0 {
			return c.opts.Name
		}
	}
	return ""
}

// Start begins to connect. A stopped connector may be started again; one that is stopping starts
// when it has stopped.
func (c *Connector) Start() {
	if c.state == Stopping {
		c.restart = true
		return
	}
	if c.state != New && c.state != Stopped {
		return
	}
	c.startOver()
	c.dial()
}

// Stop forwards no more messages, waits at most 5 s for outstanding responses, closes the link and
// does not reconnect. It then calls done, which may be nil.
func (c *Connector) Stop(done func()) {
	if done == nil {
		done = func() {}
	}
	loop.Stop(&c.timer)
	c.restart = false
	if s := c.session; s != nil {
		c.enter(Stopping)
		s.Stop(done)
		return
	}
	c.cancelDials(nil)
	if c.state != Stopping {
		c.enter(Stopped)
	}
	done()
}

// Restart closes the current link, if there is one. The connector reconnects after the usual delay.
func (c *Connector) Restart(why string) {
	if c.session != nil {
		c.session.Fail(message.Unavailable, "restarted: %s", why)
	}
}

func (c *Connector) enter(s State) { c.enterWith(s, "") }

// enterWith changes the state and reports it; why describes the failure that caused the change.
func (c *Connector) enterWith(s State, why string) {
	if c.state == s {
		return
	}
	c.state, c.since = s, c.manager.env.Mono()
	e := Event{Kind: session.StateChanged, Connector: c.opts.Name, URI: c.opts.URIs[0], State: s,
		Text: why}
	if c.session != nil {
		e.Peer, e.PeerName = c.session.Peer().ID, c.session.Peer().Name
		switch s {
		case Degraded:
			e.Text, e.Reason = c.session.Degraded(), message.DemandUnseen
		case Running:
			e.Text = c.session.BlindSpots() + c.session.RoutingNote()
		}
	}
	if c.exhausted() {
		e.Reason = message.GaveUp
	}
	if !c.Redundant() {
		c.manager.observe(e)
	}
}

func (c *Connector) uri() string { return c.opts.URIs[c.round] }

func (c *Connector) onUp(d *dial, l Link, hello Hello) {
	if !c.wants(d) || c.session != nil {
		l.Close("the connection is no longer needed")
		return
	}
	loop.Stop(&c.timer)
	loop.Stop(&d.timeout)
	c.round = d.index
	c.overtook = c.cancelDials(d)
	c.began = c.manager.env.Mono()
	var s *session.Session
	s = session.New(c.manager.sessions, session.Config{Options: &c.opts, Link: l,
		Hello: hello, URI: c.uri(), Counters: c.counters,
		OnPhase: func() { c.onPhase(s) },
		OnEnd:   func(err error) { c.onEnd(d, s, err) }})
	c.session = s
	c.enter(RemoteInfo)
	if c.tokens != nil {
		c.tokens.scheduleRenewal()
	}
	s.Start()
}

func (c *Connector) receive(d *dial, cmd message.Command) {
	if c.wants(d) && c.session != nil {
		c.session.Receive(cmd)
	}
}

// onPhase derives the connector's state from its session's phase.
func (c *Connector) onPhase(s *session.Session) {
	c.redundant = ""
	switch {
	case c.state == Stopping:
	case s.Phase() == session.Resolving:
		c.enter(Resolving)
	case s.Phase() == session.Running && s.Degraded() != "":
		c.clearErrors()
		c.history.note(s)
		c.enter(Degraded)
	case s.Phase() == session.Running && !s.LoggedIn():
	case s.Phase() == session.Running:
		c.clearErrors()
		c.history.note(s)
		c.enter(Running)
	}
}

// onDown is the dialer's callback for a connection that failed or ended.
func (c *Connector) onDown(d *dial, err error) {
	if !c.wants(d) {
		return
	}
	if err == nil {
		err = message.Errorf(message.Unavailable, "bridge %s: %s: the connection closed",
			c.opts.Name, c.opts.URIs[d.index])
	}
	if c.session != nil {
		c.session.End(err)
		return
	}
	c.redundant = ""
	if c.quick {
		c.delay = 0 // a dial that nobody answers costs little, unlike a link that fails
	}
	c.failed(d, err, false)
}

// onEnd is called once by the session when it has ended.
func (c *Connector) onEnd(d *dial, s *session.Session, err error) {
	if !c.wants(d) {
		return
	}
	c.redundant = s.Redundant()
	c.reached = s.Peer().Name
	if s.WasSetUp() {
		c.manager.dialStandbys(s)
	}
	c.lastPeer = cmp.Or(s.Peer().ID, c.lastPeer)
	c.session = nil
	if c.tokens != nil {
		loop.Stop(&c.tokens.timer)
	}
	if c.state == Stopping {
		c.forget(d)
		c.enter(Stopped)
		if c.restart {
			c.restart = false
			c.Start()
		}
		return
	}
	lived := c.manager.env.Mono()-c.began >= c.opts.MinConnectTime
	if s.LoggedIn() || !c.manager.roaming { // a peer that is stopping ends a link before its login
		c.quick = c.opts.QuickRelink && s.LoggedIn() && s.WelcomesQuickDials()
	}
	if run := s.Hello().HopwireRun; s.LoggedIn() && run != c.lastRun {
		c.lastRun = run
		if c.quick && c.manager.roaming {
			c.delay = 0 // a peer that keeps restarting waits only seconds for its next link
		}
	}
	if c.overtook {
		// An address that answers quickly and then refuses must not keep a slower one out for ever.
		c.headStart = min(2*c.headStart, dialTimeout)
	}
	c.awaited = d
	c.failed(d, err, lived && c.redundant == "")
}

// failed schedules the next dial. The next URI is tried at once; after a full round comes a delay
// that grows with each failure. After a link that lived for MinConnectTime, the connector starts
// over with the first URI and the initial delay.
func (c *Connector) failed(d *dial, err error, lived bool) {
	awaited := d == c.awaited
	c.forget(d)
	c.addresses[d.index].err = err.Error()
	c.addresses[d.index].denied = message.KindOf(err) == message.Denied
	c.addresses[d.index].failures++
	if c.tokens != nil && message.KindOf(err) == message.Denied {
		c.tokens.refused = c.opts.RemotePassword
	}
	c.counters.Add(message.BridgeDown)
	if lived {
		c.startOver()
	} else if c.redundant != "" {
		c.clearFailures()
	}
	if awaited && !lived {
		c.round = (c.round + 1) % len(c.addresses)
	}
	if c.exhausted() && c.retired == nil {
		loop.Stop(&c.timer)
		c.cancelDials(nil)
		c.counters.Add(message.GaveUp)
		c.enterWith(Stopped, c.lastErrors())
		return
	}
	// After a dial that has outlasted its head start, the connector has moved on already.
	if awaited {
		c.scheduleDial()
	}
	if c.awaited == nil {
		c.enterWith(Backoff, err.Error())
	}
	if c.retired != nil {
		c.Remove(c.retired)
	}
}

// startOver makes the next dial the first of a first round.
func (c *Connector) startOver() {
	c.round = 0
	c.attempt = 0
	c.delay = 0
	c.headStart = initialHeadStart
	c.clearFailures()
}

func (c *Connector) clearFailures() {
	for i := range c.addresses {
		c.addresses[i].failures = 0
	}
}

func (c *Connector) clearErrors() {
	for i := range c.addresses {
		c.addresses[i].err = ""
		c.addresses[i].denied = false
	}
}

// exhausted reports whether each address has failed MaxReconnectAttempts times.
func (c *Connector) exhausted() bool {
	limit := c.opts.MaxReconnectAttempts
	return limit > 0 &&
		!slices.ContainsFunc(c.addresses, func(a address) bool { return a.failures < limit })
}

// lastErrors explains why no link is running. It lists the last error of every address, so that a
// refused login is not hidden by another address that is down.
func (c *Connector) lastErrors() string {
	var all []string
	for _, a := range c.addresses {
		if a.err != "" && !slices.Contains(all, a.err) {
			all = append(all, a.err)
		}
	}
	if c.exhausted() {
		all = append(all, "maxReconnectAttempts is reached; run hopwire connector start "+
			c.opts.Name+" to try again")
	}
	return strings.Join(all, "; ")
}

// backOff returns the next delay, randomly shortened by up to a quarter so that the bridges of a
// network do not all reconnect together. A connector whose link was redundant waits the maximum.
func (c *Connector) backOff() time.Duration {
	c.attempt++
	switch {
	case c.redundant != "":
		c.delay = c.opts.MaxReconnectDelay
	case c.delay == 0:
		c.delay = c.opts.InitialReconnectDelay
	case c.opts.UseExponentialBackOff:
		c.delay = c.nextDelay()
	}
	quarter := uint64(c.delay / 4)
	if quarter == 0 {
		return c.delay
	}
	return c.delay - time.Duration(c.manager.env.Rand()%quarter)
}

func (c *Connector) nextDelay() time.Duration {
	if d := float64(c.delay) * c.opts.BackOffMultiplier; d < float64(c.opts.MaxReconnectDelay) {
		return time.Duration(d)
	}
	return c.opts.MaxReconnectDelay
}

// Status returns a snapshot of the connector.
func (c *Connector) Status() Status {
	s := Status{Name: c.opts.Name, URI: c.uri(), Addresses: len(c.opts.URIs), State: c.state,
		Error: c.lastErrors(), Since: c.since, Attempt: c.attempt, Duplex: c.opts.Duplex,
		History: c.history}
	s.LoginRefused = slices.ContainsFunc(c.addresses, func(a address) bool { return a.denied })
	if c.state == Backoff {
		s.NextTry = c.next
	}
	if s.LoginRefused {
		s.LastPeerName = cmp.Or(s.LastPeerName, c.reached)
	}
	if c.redundant == message.SamePeer {
		s.StandbyFor = c.reached
	}
	if c.session != nil {
		s.addSession(c.session)
	}
	s.addCounters(c.counters)
	return s
}

// History returns what the connector remembers of its links.
func (c *Connector) History() History { return c.history }

// Recall gives a connector that has had no link the last peer of an earlier process. It changes
// only what the connector reports.
func (c *Connector) Recall(h History) { c.history = h }

// Explain returns the reason why messages of d cannot cross this connector, or "" if they can.
func (c *Connector) Explain(d message.Destination) message.Reason {
	if c.session != nil {
		return c.session.Explain(d)
	}
	r := options.NewRules(&c.opts)
	if why := r.Refuses(d); why != "" {
		return why
	}
	return cmp.Or(c.redundant, message.BridgeDown)
}

// NearestTooFar is that of the session, or 0 while the connector has none.
func (c *Connector) NearestTooFar(d message.Destination) int {
	if c.session == nil {
		return 0
	}
	return c.session.NearestTooFar(d)
}

// Detail returns an error text that supplements the reason code of Explain. It may be empty.
func (c *Connector) Detail(d message.Destination) advice.Advice {
	if c.session != nil {
		return c.session.Detail(d)
	}
	return advice.Advice{Text: c.lastErrors()}
}

// Remove stops the connector like Stop and removes it from the manager. Any other link to the same
// peer resolves the messages that it leaves in doubt.
func (c *Connector) Remove(done func()) {
	c.retired = nil
	c.Stop(func() {
		c.manager.connectors = slices.DeleteFunc(c.manager.connectors,
			func(x *Connector) bool { return x == c })
		if !c.opts.Discovered { // a discovered peer may only be down for a while
			c.manager.orphans.watch(orphanWait)
		}
		done()
	})
}

// Retire removes a connector whose address is no longer announced, as soon as it has no link. A
// working link is better evidence of the peer than missing announcements.
func (c *Connector) Retire(done func()) {
	c.retired = done
	if c.session == nil {
		c.Remove(done)
	}
}

// Keep cancels Retire.
func (c *Connector) Keep() { c.retired = nil }

// Redundant reports whether the connector has a discovered address that needs no bridge: this
// broker's own, or a second address of a peer. That is normal and is not reported.
func (c *Connector) Redundant() bool { return c.opts.Discovered && c.redundant != "" }

// dialStandbys dials the connectors that were on standby for a session that has ended.
func (m *Manager) dialStandbys(s *session.Session) {
	for _, c := range m.connectors {
		if c.state == Backoff && c.redundant == message.SamePeer && c.lastPeer == s.Peer().ID {
			c.dial()
		}
	}
}
