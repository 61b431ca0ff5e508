package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/selectorset"
	bridgesession "hopwire/internal/bridge/session"
	"hopwire/internal/broker"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
	"hopwire/internal/sim/group"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

// NodeConfig describes a simulated broker.
type NodeConfig struct {
	Name        string // one word; the broker's id is ID:name
	ActiveMQ    bool   // behaves toward its peers like an ActiveMQ broker
	Level       int    // the protocol level that it announces; 0 is that of this release
	Policies    *policy.Map
	MemoryLimit int64
	HubLinks    int           // see broker.Options
	TempStore   bool          // it has a temp store for non-persistent messages
	Permissions Permissions   // nil allows everything
	Fault       *PlantedFault // may be nil
	// File is an optional configuration. It replaces Policies and MemoryLimit.
	File *config.Config
	// Hosts are further addresses of the broker, as name or name:port.
	Hosts []string
	// DetourRecords is that of broker.Options. It needs a File.
	DetourRecords int
	// Forgets and AckLag are traits of ActiveMQ; see activemq.go.
	Forgets bool
	AckLag  time.Duration
	// Members, if not 0, is the number of voters of its replicated store; see replicated.go.
	Members, Learners int
}

// Node is one broker of the world, whether it is running or not.
type Node struct {
	w          *World
	cfg        NodeConfig
	disk       *Disk
	group      *group.Group  // nil unless its store is replicated
	tempStore  *Disk         // of the current process; may be nil
	spilled    int64         // messages that earlier processes spilled to the temp store
	jumps      time.Duration // see ClockJumps
	wasLimited bool          // see HasLackedSpace
	skew       time.Duration // how far its clock is ahead
	connectors []options.Options
	process    *process // nil while it is down
	starts     int
	idSuffix   string        // see ReplaceDisk
	disksLost  int           // see ReplaceDisk
	saved      *savedStore   // see Backup; may be nil
	iterations int           // summed over all processes
	started    time.Duration // when the last process started
	ended      time.Duration // when the last process ended
	doubted    time.Duration // see HadDoubtSince
	disturbed  time.Duration // when a fault of its disk last began or ended
	limited    bool          // its disk has a capacity
	stopping   bool
	keptDown   bool // see KeepDown
	isGone     bool // see Discard

	lastVisit    time.Duration // when the latest Visit began
	wentWithNews bool

	endings []time.Duration        // of all its processes
	births  []time.Duration        // see BornBefore
	locked  bool                   // it refuses the login of bridges
	options broker.Options         // the options that are the same at every start
	acks    map[historyKey]lateAck // used with AckLag

	busyCrashes []busyCrash
}

// process is one run of a broker, from its start to its stop or crash.
type process struct {
	node       *Node
	number     int
	env        *env
	storage    *storage
	core       *broker.Broker
	bridges    *bridge.Manager
	connectors []*bridge.Connector
	ends       []*end
	observer   *Observer // may be nil

	stopped        bool          // it has stopped cleanly
	withdrawnUntil time.Duration // see Node.Withdraw
	consumerLeft   time.Duration // when a client last may have closed a consumer

	followsCrash bool // the broker flags the resends of clients that reconnect
}

// Broker adds a broker to the world and starts it.
func (w *World) Broker(cfg NodeConfig) *Node {
	n := &Node{w: w, cfg: cfg, acks: map[historyKey]lateAck{}, births: []time.Duration{w.now},
		disk: &Disk{rnd: w.randFor(cfg.Name + " disk"), store: mem.NewUnsynced()}}
	w.nodes = append(w.nodes, n)
	n.options, n.connectors = cfg.options(n.ID()), cfg.connectors()
	if cfg.Members > 0 {
		n.group = n.newGroup()
	}
	n.Start()
	return n
}

// Name returns the broker's name.
func (n *Node) Name() string { return n.cfg.Name }

// ID returns the broker's id.
func (n *Node) ID() message.BrokerID { return message.BrokerID("ID:" + n.cfg.Name + n.idSuffix) }

// ReplaceDisk gives a broker that is down an empty store, and with it a new id.
func (n *Node) ReplaceDisk() {
	if n.isGone {
		return
	}
	n.loseDisk()
	n.births = append(n.births, n.w.now)
	n.disk.store = mem.NewUnsynced()
	n.disksLost++
	n.idSuffix = strings.Repeat("+", n.disksLost)
	n.options = n.cfg.options(n.ID())
}

// Records returns the records in the broker's store.
func (n *Node) Records() ([]store.Record, error) { return store.AllRecords(n.disk.store) }

// Up reports whether the broker is running.
func (n *Node) Up() bool { return n.process != nil }

// Core returns the running broker, or nil while it is down. Call it only between events.
func (n *Node) Core() *broker.Broker {
	if n.process == nil {
		return nil
	}
	return n.process.core
}

// Bridges returns the running broker's bridge manager, or nil while it is down.
func (n *Node) Bridges() *bridge.Manager {
	if n.process == nil {
		return nil
	}
	return n.process.bridges
}

// Connectors returns the running broker's connectors.
func (n *Node) Connectors() []*bridge.Connector {
	if n.process == nil {
		return nil
	}
	return n.process.connectors
}

// Skew sets how far the broker's wall clock is ahead.
func (n *Node) Skew(d time.Duration) {
	n.w.trace("%s: clock jumps from %v to %v ahead", n.cfg.Name, n.skew, d)
	if n.w.now > 0 { // otherwise the clock has been wrong from the start
		n.jumps += (d - n.skew).Abs()
	}
	n.skew = d
	n.w.clockLead = max(n.w.clockLead, d)
	for _, m := range n.machines() {
		m.Skew(d)
	}
}

// Slow adds d to each operation of the broker's disks.
func (n *Node) Slow(d time.Duration) {
	n.w.trace("%s: disk slower by %v", n.cfg.Name, d)
	n.disturbed = n.w.now + n.disk.slow // the write that is under way stays slow
	for _, x := range n.disks() {
		x.slow = d
	}
	for _, m := range n.machines() {
		m.Slow = d
	}
}

// disks returns the disks of the store and the temp store.
func (n *Node) disks() []*Disk {
	if n.tempStore == nil {
		return []*Disk{n.disk}
	}
	return []*Disk{n.disk, n.tempStore}
}

// FailReads makes the given percentage of the broker's disk reads fail.
func (n *Node) FailReads(percent int) {
	n.w.trace("%s: %d%% of the reads fail", n.cfg.Name, percent)
	for _, x := range n.disks() {
		x.failPercent = percent
	}
}

// Capacity limits the size of the store's disk; 0 means no limit.
func (n *Node) Capacity(capacityBytes, reserveBytes int64) {
	n.w.trace("%s: disk limited to %d bytes", n.cfg.Name, capacityBytes)
	n.limited = capacityBytes > 0
	n.wasLimited = n.wasLimited || n.limited
	n.disk.store.SetCapacity(capacityBytes, reserveBytes)
	for _, m := range n.machines() {
		m.SetCapacity(capacityBytes, reserveBytes)
	}
}

// TempStoreCapacity limits the size of the temp store's disk; 0 means no limit.
func (n *Node) TempStoreCapacity(capacityBytes, reserveBytes int64) {
	if n.tempStore != nil {
		n.w.trace("%s: temp store limited to %d bytes", n.cfg.Name, capacityBytes)
		n.tempStore.store.SetCapacity(capacityBytes, reserveBytes)
	}
}

// bridgeUser is the user whose logins Lock refuses.
const bridgeUser = "bridge"

// Lock makes the broker refuse, or accept again, the logins of bridges.
func (n *Node) Lock(on bool) {
	n.w.trace("%s: bridges are refused: %v", n.cfg.Name, on)
	n.locked = on
}

// Authenticate implements broker.Authenticator.
func (n *Node) Authenticate(l access.Login) (message.Principal, error) {
	user := l.UserName
	if n.locked && user == bridgeUser {
		return message.Principal{}, message.Errorf(message.Denied, "bridges are not let in")
	}
	if life := tokenLife(l.Password); life > 0 {
		return message.Principal{User: user, Expires: time.UnixMilli(n.process.env.Wall()).Add(life)}, nil
	}
	if users := n.options.Authenticator; users != nil && user != trustedUser {
		return users.Authenticate(l)
	}
	return message.Principal{User: user}, nil
}

// Start starts the broker from the contents of its disk. With a replicated store it starts the
// members that are down, and the broker is up when one of them has become master.
func (n *Node) Start() {
	switch {
	case n.keptDown || n.isGone:
	case n.group != nil:
		n.group.Start()
	case n.process == nil:
		n.startCore(nil)
	}
}

// startCore starts a process. master is nil unless the store is replicated.
func (n *Node) startCore(master *group.Master) {
	n.starts++
	n.started = n.w.now
	n.stopping = false
	p := &process{node: n, number: n.starts, env: newEnv(n)}
	n.process, p.env.master = p, master
	p.storage = &storage{env: p.env, disk: n.disk}
	headers, err := n.disk.store.Headers()
	if err != nil {
		panic(err)
	}
	n.w.trace("%s: starts, %d stored destinations", n.cfg.Name, len(headers))
	disk, local, clock := n.cfg.Fault.wrap(p)
	if fault := n.cfg.Fault; fault != nil && fault.Headers != nil {
		headers = fault.Headers(headers)
	}
	options := n.options
	options.Stored, err = broker.ReadStored(n.disk.store, headers, options.MemoryLimitBytes)
	if err != nil {
		panic(err)
	}
	p.followsCrash = options.Stored.HasCrashed
	options.Observe = p.observe
	options.OnSurvey = p.onSurvey
	options.Authenticator = n
	options.PeerAsks = func(from network.Asker, links []message.ConnectionID) int {
		return p.bridges.EndOthers(from, links)
	}
	options.PeerSeen = func(peer message.BrokerID) { p.bridges.PeerConnected(peer) }
	n.cfg.Permissions.apply(&options)
	disk = n.addTempStore(disk, p, &options)
	p.core = broker.New(clock, disk, headers, options)
	p.env.end = func() {
		p.core.EndIteration()
		if !p.core.Lingers() {
			p.storage.idle()
		}
	}
	p.bridges = bridge.NewManager(bridge.Config{Local: local(p.core), Env: clock, Dialer: p,
		Observe: p.observeBridge, Selectors: parseSelector, Guarded: p.core.HasAuthorizer(),
		Roaming: p.core.Roaming(), OnSurvey: p.onSurvey})
	for _, o := range n.connectors {
		p.connector(o)
	}
	if n.w.attach != nil {
		p.observer = n.w.attach(n)
	}
	for _, peer := range p.core.InDoubtPeers() {
		n.doubted = n.w.now
		p.bridges.WatchInDoubt(peer, p.core.InDoubtTimeout(peer))
	}
}

// addTempStore overlays a process's storage with an empty temp store, if the broker has one.
func (n *Node) addTempStore(under broker.Storage, p *process, o *broker.Options) broker.Storage {
	if !n.cfg.TempStore {
		return under
	}
	n.tempStore = &Disk{rnd: n.disk.rnd, store: mem.New(), slow: n.disk.slow,
		failPercent: n.disk.failPercent}
	overlay := store.NewOverlay(under, &storage{env: p.env, disk: n.tempStore})
	o.TempStore = overlay.Temp()
	return overlay
}

// Spilled returns how many messages the broker has ever spilled to its temp store.
func (n *Node) Spilled() int64 {
	if n.process == nil {
		return n.spilled
	}
	return n.spilled + n.process.core.Status().Spool.Total
}

// Connect adds a connector to the broker, now and at every later start.
func (n *Node) Connect(o options.Options) {
	n.connectors = append(n.connectors, o)
	if n.process != nil {
		n.process.connector(o)
	}
}

func (p *process) connector(o options.Options) {
	o.As = p.node.user(&o)
	c, err := p.bridges.Connector(o)
	if err != nil {
		panic(fmt.Sprintf("sim: connector %s of %s: %v", o.Name, p.node.cfg.Name, err))
	}
	p.supplyTokens(c, o.RemotePassword)
	p.connectors = append(p.connectors, c)
	p.env.post(c.Start)
}

// Crash kills the broker. Normally its last commands still arrive and its peers notice at once.
// With lost, those commands are lost and the peers notice within detect. Of a replicated store,
// only the master crashes.
func (n *Node) Crash(lost bool, detect time.Duration) {
	p := n.process
	if p == nil {
		return
	}
	n.w.trace("%s: crashes", n.cfg.Name)
	p.exit(lost, detect)
	if master := p.env.master; master != nil {
		master.Machine().Crash()
		return
	}
	n.disk.crash()
}

// exit ends the process and its connections; see Crash.
func (p *process) exit(lost bool, detect time.Duration) {
	n := p.node
	p.cutOffStints()
	p.noteCrash()
	p.env.dead = true
	n.spilled, n.process, n.ended = n.Spilled(), nil, n.w.now
	n.endings = append(n.endings, n.ended)
	p.env.releaseOutput()
	for _, e := range slices.Clone(p.ends) {
		if lost {
			e.socket.sever(detect)
		}
		e.close()
	}
}

// Stop shuts the broker down cleanly, and calls done when it is down.
func (n *Node) Stop(done func()) {
	p := n.process
	if p == nil {
		done()
		return
	}
	n.w.trace("%s: stops", n.cfg.Name)
	n.stopping = true
	p.env.post(func() {
		if n.group != nil {
			p.stopBridges(done)
			return
		}
		p.cutOffStints()
		p.core.Evacuate(func() { p.core.LeaveIDs(func() { p.stopBridges(done) }) })
	})
}

// stopBridges stops the bridges, and then the core.
func (p *process) stopBridges(done func()) {
	halves := p.bridges.Accepted()
	left := len(p.connectors) + len(halves) + 1
	ended := func() {
		left--
		if left == 0 && !p.env.dead {
			p.cutOffStints()
			p.core.Stop(func() {}, func() { p.down(done) })
		}
	}
	for _, c := range p.connectors {
		c.Stop(ended)
	}
	for _, a := range halves {
		a.Stop(ended)
	}
	ended()
}

// down completes a clean stop.
func (p *process) down(done func()) {
	n := p.node
	if p.env.dead {
		return
	}
	p.stopped = true
	p.exit(false, 0)
	if master := p.env.master; master != nil {
		master.Machine().Stop()
	}
	n.w.trace("%s: is down", n.cfg.Name)
	done()
}

func (p *process) observe(e event.Event) {
	w := p.node.w
	w.ledger.observe(e)
	if p.observer != nil {
		p.observer.Core(e)
	}
	if e.Kind == event.ConnectionOpened {
		w.ledger.noteLogin(p.node, e)
	}
	if e.Kind == event.DoubtResolved {
		p.node.doubted = w.now
	}
	if w.opt.Trace != nil {
		w.trace("%s: event %d %s %s %s", p.node.cfg.Name, e.Kind, e.Reason, e.Dest, e.Text)
	}
}

// HadDoubtSince reports whether the broker has had messages in doubt since a time.
func (n *Node) HadDoubtSince(t time.Duration) bool { return n.doubted > 0 && n.doubted >= t }

func (p *process) observeBridge(e bridge.Event) {
	if p.observer != nil {
		p.observer.Bridge(e)
	}
	if e.Kind == bridgesession.InDoubtResolved || e.Kind == bridgesession.InDoubtReleased {
		p.node.doubted = p.node.w.now
	}
	if e.Kind == bridgesession.StateChanged && e.State == bridge.Running && e.URI != "" {
		p.node.countStaticDemand(e.Connector)
	}
	if w := p.node.w; w.opt.Trace != nil {
		w.trace("%s: bridge %s event %d %s %s %s %s n=%d", p.node.cfg.Name, e.Connector, e.Kind,
			e.State, e.Destination, e.Reason, e.Text, e.Count)
	}
}

// countStaticDemand counts the static subscriptions of a connector's new link as new consumers.
// They are advertised like any other, so no broker can tell that nobody waits behind them.
func (n *Node) countStaticDemand(connector string) {
	i := slices.IndexFunc(n.connectors, func(o options.Options) bool { return o.Name == connector })
	if i < 0 {
		return
	}
	o := &n.connectors[i]
	for _, d := range o.StaticallyIncluded {
		n.w.ledger.request(d)
		if o.Duplex { // the peer subscribes too
			n.w.ledger.request(d)
		}
	}
}

// simSelector adapts a parsed selector to selectorset.Selector.
type simSelector struct{ *selector.Selector }

func (s simSelector) Matches(m *message.CachedView) bool { return s.Selector.Matches(m) }

func parseSelector(text string) (selectorset.Selector, error) {
	s, err := selector.Parse(text)
	if err != nil {
		return nil, err
	}
	return simSelector{s}, nil
}

// Operate runs f on the running broker's loop, like an operator's command.
func (n *Node) Operate(f func()) { n.process.env.post(f) }

// Unlink removes the broker's connectors from its next start on. Connect can add new ones.
func (n *Node) Unlink() { n.connectors = nil }

// Pause stops the broker's connectors to a peer, and starts them again after d.
func (n *Node) Pause(peer string, d time.Duration) {
	n.w.trace("%s: connectors to %s are stopped for %v", n.cfg.Name, peer, d)
	for _, c := range n.Connectors() {
		if n.w.hostOf(c.Status().URI) != peer {
			continue
		}
		n.Operate(func() { c.Stop(nil) })
		n.process.env.After(d, func() {
			if !n.stopping {
				c.Start()
			}
		})
	}
}

// World returns the broker's world.
func (n *Node) World() *World { return n.w }

// Idle reports whether the broker runs and has nothing to do.
func (n *Node) Idle() bool { return n.process != nil && !n.process.env.pending }

// Iterations counts the iterations of the broker's loop. The broker's state changes only in them.
func (n *Node) Iterations() int { return n.iterations }

// Stopping reports whether the broker is shutting down cleanly.
func (n *Node) Stopping() bool { return n.process != nil && n.stopping }

// EndedSince reports whether the broker has crashed or stopped at or after t.
func (n *Node) EndedSince(t time.Duration) bool {
	return n.starts > 1 && n.ended >= t || n.process == nil || n.stopping
}

// EndedBetween reports whether the broker has crashed or stopped within a period.
func (n *Node) EndedBetween(from, to time.Duration) bool {
	return slices.ContainsFunc(n.endings, func(t time.Duration) bool { return from <= t && t <= to })
}

// StartedSince reports whether the broker has started at or after t.
func (n *Node) StartedSince(t time.Duration) bool { return n.started >= t }

// IsActiveMQ reports whether the broker imitates ActiveMQ.
func (n *Node) IsActiveMQ() bool { return n.cfg.ActiveMQ }

// level returns the protocol level that the broker announces in its handshakes.
func (n *Node) level() int {
	if n.cfg.ActiveMQ {
		return 0
	}
	return cmp.Or(n.cfg.Level, network.OldestLevel)
}

// IsPlain reports whether the broker is a Hopwire with a store, in which no setting keeps a
// message from a durable subscription or gives it an older one.
func (n *Node) IsPlain() bool {
	o := &n.options
	return !n.cfg.ActiveMQ && o.Persistent && o.Authorizer == nil && o.FollowDurable == 0
}

// ClockAhead returns the argument of the last Skew.
func (n *Node) ClockAhead() time.Duration { return n.skew }

// ClockHasJumped reports whether the broker's clock has been set since the world began.
func (n *Node) ClockHasJumped() bool { return n.jumps > 0 }

// Stores reports whether the broker is persistent.
func (n *Node) Stores() bool { return n.options.Persistent }

// expires reports whether the broker gives a time to live to messages without one.
func (n *Node) expires() bool {
	t := n.options.TimeStamping
	return t != nil && t.ZeroExpirationOverride > 0
}

// Policy returns the broker's policy for a destination.
func (n *Node) Policy(d message.Destination) *policy.Entry {
	return cmp.Or(n.options.Policies, &policy.Map{}).Find(d)
}

// LimitFreeSpace leaves freeBytes on the disks of the store and the temp store, including a reserve
// of 8,000 bytes.
func (n *Node) LimitFreeSpace(freeBytes int64) {
	n.w.trace("%s: %d bytes are left on its disks", n.cfg.Name, freeBytes)
	n.limited = true
	n.wasLimited = true
	for _, x := range n.disks() {
		x.store.SetCapacity(x.store.Space().UsedBytes+freeBytes, 8000)
	}
	for _, m := range n.machines() {
		m.SetCapacity(m.Space().UsedBytes+freeBytes, 8000)
	}
}
