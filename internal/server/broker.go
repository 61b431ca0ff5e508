package server

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/machine"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/bridge"
	"hopwire/internal/bridge/selectorset"
	"hopwire/internal/broker"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
	"hopwire/internal/link"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/eventlog"
	"hopwire/internal/manage/telemetry"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/internal/server/deployed"
	"hopwire/internal/server/diskwatch"
	"hopwire/internal/server/keystores"
	"hopwire/internal/server/readiness"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/record"
)

// Broker is a running broker. Its methods may be called from any goroutine.
//
// It owns the start, the stop, the store, the ports and the logins. Its parts own the rest.
type Broker struct {
	management
	connectorTable
	spokeTable

	config   *config.Broker
	file     string // see Setup.file
	compat   int
	options  Options
	log      *slog.Logger
	started  time.Time
	lockedAt string // see manage.Status

	loop          *loop.Loop
	store         store.Store
	timedStore    *timedStore // store, as the committer writes to it
	committer     *store.Committer
	diskWatch     *diskwatch.Watch // nil unless the broker belongs to a mesh
	tempStore     *tempStore       // nil if there is none
	core          *broker.Broker
	bridgeManager *bridge.Manager

	group      *rungroup.Group // links, listeners and connections
	loops      *rungroup.Group // the loop, which outlives group
	controls   *rungroup.Group // the control socket, which outlives everything
	hub        *session.Hub
	fence      session.Fence // used if the store has a lease
	listeners  []listener    // see allListeners
	late       lateListeners
	relay      *clientRelay
	unopened   []string // why each other transport connector is not open
	keys       *keystores.Set
	readiness  *readiness.Watcher // nil without a group
	deployment *deployed.Reader
	inProcess  *transport.InProcess // connections from within the process
	identities identities
	control    *control.Server
	http       *httpPort
	// networkConsole is the second HTTP port, or nil.
	networkConsole *httpPort
	jmx            *jmxPort
	stopping       chan string   // receives the reason for a stop
	transfer       chan string   // receives the member to which an operator hands over
	failed         chan error    // receives the first failure of the store or the temp store
	deposed        chan struct{} // closed when the master of a group has lost that role
	events         *eventlog.Log
	recent         *eventlog.Recent
	history        *recording
	lapses         *lapses
	machine        *machine.Meter
	spans          *telemetry.Exporter // nil without OpenTelemetry

	withdraw         func()       // stops announcing the ports; nil before they are open
	announceFailures atomic.Int64 // how often announcing began to fail
	reloadFailures   atomic.Int64 // changes of the file that were not applied
	reloader         reloader
	writesBlocked    atomic.Bool // the store's disk takes no write

	asSlave   *slave                    // it keeps the way to the other members
	forSlaves atomic.Pointer[forSlaves] // nil until the master of a group has started

	transferring   atomic.Bool // an operator's transfer has been accepted, or is being checked
	bridgesStarted atomic.Bool // StartBridges has had its effect
	stopWanted     atomic.Bool // requestStop was called
	stopBegun      atomic.Bool // set when the stop begins; nothing is started afterwards
	done           chan struct{}
	err            error // set before done is closed
}

// Start starts the broker with its bridges.
func (s *Setup) Start(ctx context.Context) (*Broker, error) {
	b, err := s.Open(ctx)
	if err == nil {
		b.StartBridges()
	}
	return b, err
}

// Open starts the broker without its bridges, so that several brokers can open their ports before
// any of them dials.
func (s *Setup) Open(ctx context.Context) (*Broker, error) {
	c := s.config.Broker()
	b := &Broker{config: c, file: s.file, compat: s.config.Compat, options: s.options,
		stopping: make(chan string, 1), transfer: make(chan string, 1), failed: make(chan error, 1),
		deposed: make(chan struct{}), done: make(chan struct{})}
	b.management.b = b
	b.connectorTable.b = b
	b.spokeTable.b = b
	b.reloader = reloader{b: b, started: s.config, last: c, lastValid: &s.reloaded}
	b.recent = &s.recent
	b.log = s.options.Log.With("broker", c.Name)
	b.log.Info("starting", "version", Version, "pid", pid, "file", s.File())
	if limit, err := transport.RaiseOpenFiles(); err != nil {
		b.log.Warn("the limit of open files cannot be raised", "limit", limit, "error", err)
	}
	warnings, err := s.Check()
	if err != nil {
		return nil, err
	}
	if line := openFilesWarning(c, transport.OpenFileLimit()); line != "" {
		b.log.Warn(line)
	}
	for _, line := range warnings {
		b.log.Warn(line)
	}
	if b.keys, err = keystores.Open(c, b.log); err != nil {
		return nil, err
	}
	err = b.start(ctx, s)
	if errors.Is(err, ErrLeaseLost) && b.stopWanted.Load() {
		return nil, stopRequestError{} // ErrLeaseLost would make the caller start it again
	}
	if errors.Is(err, ErrLeaseLost) {
		b.log.Warn(becomingSlave, "why", err.Error())
	}
	if err != nil {
		return nil, err
	}
	return b, nil
}

// start opens the HTTP and JMX ports, waits for the store, and then opens the other ports.
func (b *Broker) start(ctx context.Context, s *Setup) (err error) {
	c, fatal := b.config, b.onFatal()
	slave := newSlave(ctx, s, controlSubject{b}.Stop)
	b.asSlave = slave
	slave.onCommands = b.serveSlave
	slave.writesBlocked = &b.writesBlocked
	b.relay = b.newClientRelay(slave)
	slave.clients = b.relay
	slave.keys = b.keys
	b.deployment = deployed.Beside(b.file)
	slave.deployment = b.deployment
	b.lapses = b.watchLapses()
	slave.lapses = b.lapses
	b.machine = b.watchMachine()
	b.readiness = b.watchReadiness(s)
	slave.readiness = b.readiness
	defer func() {
		if err != nil {
			b.relay.close()
			b.readiness.Close()
			b.lapses.end(err)
			b.machine.Close()
		}
	}()
	if err = s.openHTTP(b, slave); err != nil {
		return slave.end(err)
	}
	if b.jmx, err = s.openJMX(ctx, b, slave); err != nil {
		b.closeHTTP()
		return slave.end(err)
	}
	historyCopied := b.copyHistory(slave)
	stopFollowing := b.reloader.followAsSlave(slave)
	st, id, err := s.openStore(slave, c, b.keys, fatal, b.fence.Release)
	stopFollowing()
	if err != nil {
		b.closeManagementPorts()
		awaitLastCopy(historyCopied)
		return err
	}
	b.lapses.openFile()
	b.tempStore = s.openTempStore(c, fatal)
	b.started, b.history = time.Now(), b.newRecording(slave, historyCopied)
	if err := b.assemble(st, id, fatal); err != nil {
		b.closeManagementPorts()
		return errors.Join(err, st.Close())
	}
	if err := b.open(); err != nil {
		b.history.stop(err.Error())
		b.end(b.shutdown(nil))
		return errors.Join(err, b.err)
	}
	for _, l := range b.listeners {
		b.log.Info("listening", "connector", l.config.Name, "address", l.address())
	}
	rungroup.New(context.Background()).Go("watch", func(context.Context) error {
		b.watch(ctx)
		return nil
	})
	return nil
}

func (b *Broker) closeManagementPorts() {
	b.jmx.release()
	b.closeHTTP()
}

func (b *Broker) closeHTTP() {
	for _, h := range b.httpPorts() {
		h.close()
	}
}

// assemble creates the loop, the core and the bridges on an open store. Nothing runs yet.
func (b *Broker) assemble(st store.Store, id message.BrokerID, fatal func(error)) error {
	headers, err := st.Headers()
	if err != nil {
		return err
	}
	b.store = st
	b.timedStore = newTimedStore(st, newStoreDirectory(st, b.DataFolder()))
	b.loop = loop.New()
	// Not Do: running the loop on the committing goroutine saves a switch, but no CPU.
	b.committer = store.NewCommitter(b.timedStore, b.loop.Post)
	b.committer.OnFatal = fatal
	events := eventlog.New(b.log, b.loop)
	b.events = events
	events.OnFailure = func(f failure.Failure) { b.core.Fail(f) }
	if b.history != nil {
		events.OnIncident = b.history.Note
		events.OnLaterCause = b.history.NoteLaterCause
	}
	o := settings.Broker(b.config, disk.Capacity, id, b.configuredURL())
	o.Observe = b.onCoreEvent
	o.PeerAsks = func(from network.Asker, links []message.ConnectionID) int {
		return b.bridgeManager.EndOthers(from, links)
	}
	o.OnSurvey, o.TraceOneIn = b.onPeerCommand, uint32(b.options.TraceOneIn)
	o.Dispatched = func() { b.hub.Flush() }
	o.PeerSeen = func(peer message.BrokerID) { b.bridgeManager.PeerConnected(peer) }
	var storage broker.Storage = b.committer
	if b.tempStore != nil {
		overlay := b.tempStore.overlay(b.committer, b.loop.Post, fatal)
		storage, o.TempStore = overlay, overlay.Temp()
	}
	if o.Stored, err = broker.ReadStored(st, headers, o.MemoryLimitBytes); err != nil {
		return err
	}
	o.Background = b.background
	o.JobEncoding = &scheduler.Encoding{Append: record.AppendJob, Decode: record.DecodeJob}
	b.setUpSpans(&o)
	b.group = rungroup.New(context.Background())
	if err := b.setUpLogins(&o); err != nil {
		return err
	}
	b.loops = rungroup.New(context.Background())
	b.controls = rungroup.New(context.Background())
	b.loop.Look() // opening the store took time
	b.core = broker.New(b.loop, storage, headers, o)
	b.loop.OnIteration(b.core.EndIteration)
	b.setUpSurveys()
	b.setUpDiskWatch()
	b.readSpokes(st)
	b.lockedAt = lockedAt(b.DataFolder())
	b.disks = b.readDisks()
	b.hub = newHub(b.loop, o)
	b.hub.WatchCrowding(b.core.Crowded)
	if lease, ok := st.(store.Leased); ok {
		b.fence.Open = lease.Leased
		b.hub.SetFence(&b.fence)
	}
	b.bridgeManager = bridge.NewManager(bridge.Config{
		Local: b.core, Env: b.loop, Guarded: b.core.HasAuthorizer(), Roaming: b.core.Roaming(),
		Dialer:  link.NewDialer(link.Options{Hub: b.hub, Group: b.group, Connect: b.dialPeer}),
		Observe: b.onBridgeEvent, OnSurvey: b.onPeerCommand,
		Selectors: func(text string) (selectorset.Selector, error) {
			sel, err := selector.Parse(text)
			if err != nil {
				return nil, err
			}
			return demandSelector{sel}, nil
		},
	})
	return b.makeConnectors()
}

// dialPeer opens the connection of a bridge. With roamingClients, a peer that has just started
// waits for it.
func (b *Broker) dialPeer(ctx context.Context, uri string) (*transport.Conn, error) {
	if b.diskWatch.State() == diskwatch.Withdrawn {
		return nil, errWithdrawn
	}
	if b.core.Roaming() { // it never changes, so it may be read outside the loop
		ctx = transport.Eagerly(ctx)
	}
	return b.keys.Dial(ctx, uri)
}

// demandSelector adapts a selector for bridges, which evaluate it on a message as it was sent.
type demandSelector struct{ *selector.Selector }

// Matches implements selectorset.Selector.
func (s demandSelector) Matches(m *message.CachedView) bool { return s.Selector.Matches(m) }

// open starts the loop, the control socket and the ports.
func (b *Broker) open() error {
	b.loops.Go("loop", func(ctx context.Context) error {
		b.loop.Run(ctx)
		return nil
	})
	inProcess, err := b.listen()
	if err != nil {
		return err
	}
	if b.followsFile() {
		b.reloader.catchUp(b.group.Context())
	}
	b.history.start(b.historySource())
	for _, h := range b.httpPorts() {
		if err := h.takeOver(controlSubject{b}); err != nil {
			return err
		}
	}
	if err := b.jmx.takeOver(b); err != nil {
		return err
	}
	b.group.Go("key stores", b.keys.Watch)
	b.group.Go("limits", b.sampleUsage)
	if b.timedStore.directory != nil {
		b.group.Go("store directory", b.watchStoreDirectory)
	}
	if b.spans != nil {
		b.group.Go("spans", b.spans.Run)
	}
	b.publish()
	b.openControl()
	b.serveSlaves()
	for _, l := range b.listeners {
		l.Start()
	}
	b.relay.serve(b.listeners)
	inProcess.Start()
	for _, h := range b.httpPorts() {
		h.markReady()
	}
	b.jmx.markReady()
	return nil
}

// openControl opens the control socket. If that fails, the broker runs without one.
func (b *Broker) openControl() {
	if b.options.NoControl {
		return
	}
	server, socket, err := control.Listen(b.config.Name, b.DataFolder(), controlSubject{b})
	if err != nil {
		b.log.Warn("hopwire status, explain and stop will not find this broker", "error", err)
		return
	}
	b.control = server
	b.controls.Go("control", func(context.Context) error { return server.Serve(socket) })
}

// StartBridges starts the broker's network connectors, except those with autoStart=false.
func (b *Broker) StartBridges() {
	b.loop.Post(func() {
		if b.stopBegun.Load() {
			return
		}
		for _, p := range b.core.InDoubtPeers() {
			b.bridgeManager.WatchInDoubt(p, b.core.InDoubtTimeout(p))
		}
		for _, n := range b.networks {
			b.autoStart(n)
		}
		b.bridgesStarted.Store(true)
		if b.followsFile() {
			b.group.Go("file", b.watchFile)
		}
		if b.identities.jaas != nil {
			b.group.Go("login files", b.watchLoginFiles)
		}
		if b.identities.ldap != nil {
			b.group.Go("rights", b.watchDirectory)
		}
		b.log.Info("ready")
	})
}

// Name returns the broker's name.
func (b *Broker) Name() string { return b.config.Name }

// DataFolder returns the store's directory, or "" if the store has none.
func (b *Broker) DataFolder() string {
	if !b.config.Persistence.OnDisk() {
		return ""
	}
	return b.config.Persistence.Directory
}

// pid is reported in the status and the log.
var pid = os.Getpid()

// background implements broker.Options.Background. After the run group has stopped, it
// starts no more work.
func (b *Broker) background(work, done func()) {
	b.group.Go("login", func(context.Context) error {
		work()
		b.loop.Post(done)
		return nil
	})
}
