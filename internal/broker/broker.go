package broker

import (
	"fmt"
	"iter"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/advisory"
	"hopwire/internal/broker/cluster"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/deadletter"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/clientids"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/network/retained"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/broker/network/sharing"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
	"hopwire/internal/store"
)

// Broker is the core of one broker. All its methods must be called on its loop.
type Broker struct {
	// Peering provides the methods of bridge.Local, and Admin those for an operator.
	*peering.Peering
	*admin.Admin

	rt       *core.Runtime
	journal  *journal.Journal
	access   *access.Control
	conns    *conn.Table
	peers    *peers.Directory
	channels *channels.Table
	network  *roaming.Network
	// demand knows when the brokers have each other's subscriptions. With roamingClients, it
	// is network.
	demand       *roaming.Network
	sharing      *sharing.Table
	dests        *dest.Registry
	consumers    *consumer.Manager
	ingress      *ingress.Ingress
	transactions *txn.Manager
	advisories   *advisory.Publisher
	retained     *retained.Table
	cluster      *cluster.Updates
	inspector    *inspect.Inspector
	mqtt         *sessions.Devices
	subscribers  *sessions.Subscribers
	clientIDs    *clientids.Table

	connections  map[*conn.Conn]*Connection // those in conns
	order        loginOrder
	logins       logins
	interceptors []plugin.CommandInterceptor
	separator    policy.PathSeparator
	dispatched   func()          // Options.Dispatched
	stop         *stop           // nil until Stop
	gracePeriod  time.Duration   // Options.StopGracePeriod
	traced       *trace.Recorder // it keeps its steps while rt.Trace is nil
	sendsSpans   bool
}

// New creates a broker from the headers that its store has at startup.
func New(env loop.Env, storage Storage, headers []store.Header, o Options) *Broker {
	o = o.withDefaults(env)
	b := &Broker{
		rt: &core.Runtime{Env: env, ID: o.ID, Name: o.Name, URL: o.URL, Persistent: o.Persistent,
			Roaming: o.RoamingClients, SeparateSites: o.SeparateSites, Shrink: o.Shrink,
			Observe: o.Observe, Started: env.Mono(), StartedMs: env.Wall(),
			Counts: core.Counts{Reasons: map[message.Reason]int64{}}},
		connections: map[*conn.Conn]*Connection{},
		order:       loginOrder{latest: map[loginKey]*Connection{}},
		logins: logins{authenticator: o.Authenticator, background: o.Background,
			byCertificate: o.CertificateLogin, peerGroups: o.PeerGroups,
			anyTakeover: o.TakeoverByAnyUser, isOutdated: o.IsOutdated},
		dispatched: o.Dispatched, separator: o.MessagePlugins.PathSeparator,
		gracePeriod: o.StopGracePeriod,
	}
	b.rt.SkipSequences(o.Stored.NextSequence)
	b.createParts(storage, &o)
	b.connectParts()
	b.startTracing(&o)

	b.transactions.Restore(b.dests.Restore(headers, b.peers.Expired))
	b.dests.RestoreNames(o.Stored.Records)
	b.dests.RestoreOwners(o.Stored.Records, b.access)
	b.journal.RestoreRecords(o.Stored.Records, b.stateOf)
	b.dests.Start(o.predeclared())
	b.ingress.StartIDs()
	b.transactions.RestoreWork(o.Stored.Records)
	b.transactions.RestoreConsumers(o.Stored.Records)
	b.channels.Restore(o.Stored.Records)
	b.peers.Restore(o.Stored.Records)
	b.network.RestoreRequests(b.journal, o.Stored.Records)
	b.demand.Start(o.DiscoversPeers)
	b.StartParts(o.Stored.Records)
	b.retained.Restore(o.Stored.Records)
	b.mqtt.Restore(o.Stored.Records)
	b.subscribers.Restore(o.Stored.Records)
	b.mqtt.RestoreWills(o.Stored.Records,
		sessions.WillDeps{Channels: b.channels, Sender: b.willSender})
	b.sharing.Restore(o.Stored.Records)
	b.retained.RestoreOwed(o.Stored.Records)
	b.StartDetours()
	host := &plugin.Host{Runtime: b.rt, Journal: b.journal, Conns: b.conns, Peers: b.peers,
		Dests: b.dests, Consumers: b.consumers, Ingress: b.ingress, Peering: b.Peering,
		Access: b.access, Network: b.network, PeerGroups: o.PeerGroups, Reloads: o.Reloads}
	for _, p := range o.plugins() {
		p.Start(host)
		if counter, ok := p.(inspect.DestinationCounter); ok {
			b.inspector.DestinationCounter = counter
		}
	}
	b.dests.AddDeadLetterHandler(deadletter.New(b.rt, b.journal, b.dests,
		o.MessagePlugins.DiscardDLQ))
	b.interceptors = host.CommandInterceptors()
	return b
}

// stateOf returns the stored state of the destination with that id, or nil.
func (b *Broker) stateOf(id store.DestID) *journal.State {
	if d := b.dests.ByID(id); d != nil {
		return &d.State
	}
	return nil
}

// createParts creates the packages' objects from the bottom up.
func (b *Broker) createParts(storage Storage, o *Options) {
	rt := b.rt
	b.journal = journal.New(rt, storage, journalHost{b},
		journal.Config{Linger: o.AckLinger, NextID: o.Stored.NextID})
	b.journal.RestoreJobs(o.Stored.Jobs)
	b.conns = conn.NewTable()
	b.conns.SetUserLimits(o.UserLimits)
	b.peers = peers.New(rt, b.journal, o.Stored.PeersSeen)
	b.channels = channels.New(rt, b.journal, b.peers,
		channels.Config{PeerGroups: o.PeerGroups != nil, ConnectorUsers: o.ConnectorUsers,
			HubLinks: o.HubLinks})
	b.dests = dest.New(rt, b.journal, dest.Config{Policies: o.Policies.Indexed(), Virtual: o.Virtual,
		MemoryLimitBytes: o.MemoryLimitBytes, ResidentBytes: o.ResidentBytes, TempStore: o.TempStore,
		TempLimitBytes: o.TempLimitBytes, GuardTemps: o.GuardTemps, HasLogins: o.Authenticator != nil,
		OfflineTimeout: o.OfflineDurableTimeout, OfflineCheck: o.OfflineDurableCheck,
		StoresQueuesFirst: o.StoresQueuesFirst, StoresTopicsFirst: o.StoresTopicsFirst,
		MissingRereads: o.MissingRereads, StoreFilters: o.StoreFilters, MinIndexed: o.MinIndexed,
		CachedSelectors: o.Stored.CachedSelectors, NetworkDurables: o.Stored.NetworkDurables})
	b.access = access.New(rt, b.dests, o.Authorizer, o.Authenticator != nil)
	b.consumers = consumer.New(rt, b.journal, b.dests, o.RejectDurableConsumers)
	b.ingress = ingress.New(ingress.Deps{Runtime: rt, Journal: b.journal, Dests: b.dests,
		Conns: b.conns, Peers: b.peers, Access: b.access},
		ingress.Config{StoreLimitBytes: o.StoreLimitBytes, FailIfNoSpace: o.SendFailIfNoSpace,
			FailAfter: o.SendFailIfNoSpaceAfter, PopulateUserID: o.PopulateUserID,
			HasCrashed: o.Stored.HasCrashed, ForgottenUntil: o.Stored.ForgottenUntil,
			CreateTemps: o.CreateTempsOnSend, Advisories: o.Advisories, MaxIDs: o.MaxDuplicateIDs,
			BytesBody: o.BytesBody, DetourRecords: o.DetourRecords})
	b.consumers.SetDeliveryIDs(b.ingress)
	b.consumers.SetIntake(b.ingress)
	b.ingress.Events.ForwardBlocked.Add(b.consumers.ForwardBlocked)
	b.transactions = txn.New(rt, b.journal, b.dests, b.ingress, txn.Config{Recovered: o.Recovered,
		MaxUncommitted: o.MaxUncommitted, CommitWithoutFailed: o.CommitWithoutFailed,
		Limits: o.TransactionLimits, ScopeByUser: o.ScopeXAByUser && o.Authenticator != nil})
	b.advisories = advisory.New(advisory.Deps{Runtime: rt, Dests: b.dests, Conns: b.conns,
		Peers: b.peers, Consumers: b.consumers, Ingress: b.ingress, Channels: b.channels},
		advisory.Config{Guarded: b.access.Enabled(),
			Enabled: o.Advisories, AnonymousProducers: o.AnonymousAdvisories,
			VirtualDemand: o.Virtual.Demand, DemandOnCreation: o.Virtual.DemandOnCreation})
	devices := roaming.New(rt, b.channels, roaming.Devices)
	clients := b.newClientNetwork(o)
	b.network = clients
	devices.SetAdvisories(b.advisories)
	b.demand = roaming.New(rt, b.channels, roaming.Demand)
	b.demand.SetAdvisories(b.advisories)
	if rt.Roaming {
		b.demand = clients
	}
	b.Peering = peering.New(peering.Deps{Runtime: rt, Journal: b.journal, Dests: b.dests,
		Conns: b.conns, Peers: b.peers, Consumers: b.consumers, Ingress: b.ingress,
		Advisories: b.advisories, Channels: b.channels, Devices: devices, Clients: clients,
		Demand: b.demand},
		peering.Config{MonitorSplits: o.MonitorSplits,
			PeerSeen: o.PeerSeen, PeerAsks: o.PeerAsks, OnSurvey: o.OnSurvey, Stored: o.Stored.Peering})
	b.createSessions(devices, clients, o)
	b.retained = retained.New(retained.Deps{Runtime: rt, Journal: b.journal, Dests: b.dests,
		Peers: b.peers, Channels: b.channels, Consumers: b.consumers, Ingress: b.ingress})
	b.sharing = sharing.New(sharing.Deps{Runtime: rt, Journal: b.journal, Dests: b.dests,
		Consumers: b.consumers, Ingress: b.ingress, Sessions: b.mqtt, Channels: b.channels},
		o.Advisories)
	b.cluster = cluster.NewUpdates(rt, b.conns)
	b.Admin = admin.New(rt, b.journal, b.conns, b.dests, b.ingress, b.Inquiries())
	b.inspector = &inspect.Inspector{Runtime: rt, Journal: b.journal, Access: b.access, Conns: b.conns,
		Peers: b.peers, Dests: b.dests, Ingress: b.ingress, Transactions: b.transactions,
		Consumers: b.consumers, Peering: b.Peering, OneHopPeers: b.retained.OneHopPeers,
		HasMQTTSessions: b.mqtt.HasSessions, TransactionsOf: b.transactionsOf,
		Answers: inspect.NewAnswers(b.channels, o.Answer)}
}

// DurableUse returns a durable subscription with its use. The error is of kind NotFound.
func (b *Broker) DurableUse(clientID, name string) (*dest.Durable, dest.Use, error) {
	d := b.dests.FindDurable(clientID, name)
	if d == nil {
		return nil, dest.Use{}, message.Errorf(message.NotFound, "broker %s has no durable"+
			" subscription %s of client %s", b.rt.Name, name, clientID)
	}
	return d, d.Use(b.subscribers.DescribeUse, b.mqtt.DescribeUse), nil
}

// IsMoving reports whether a durable subscription's move between brokers may be unfinished.
func (b *Broker) IsMoving(d *dest.Durable) bool {
	return b.subscribers.IsMoving(d) || b.mqtt.IsMoving(d)
}

func (b *Broker) transactionsOf(c *conn.Conn) txn.Use {
	if x := b.connections[c]; x != nil {
		return x.transactions.Use()
	}
	return txn.Use{}
}

// newClientNetwork creates the network in which JMS, STOMP and AMQP clients are followed.
func (b *Broker) newClientNetwork(o *Options) *roaming.Network {
	scope := roaming.Failover
	if o.RoamingClients {
		scope = roaming.Clients
	} else if o.FollowDurable > 0 {
		scope = roaming.Durables
	}
	for _, other := range []roaming.Scope{roaming.Clients, roaming.Durables, roaming.Failover} {
		if other != scope {
			roaming.Decline(b.channels, other)
		}
	}
	return roaming.New(b.rt, b.channels, scope)
}

// createSessions creates the tables of both networks.
func (b *Broker) createSessions(devices, clients *roaming.Network, o *Options) {
	deps := sessions.Deps{Runtime: b.rt, Journal: b.journal, Dests: b.dests, Conns: b.conns,
		Access: b.access, Network: devices, Handovers: b.Peering,
		Advertise: func(offline *message.ConsumerInfo) { b.advisories.ConsumerOpened(offline) }}
	cfg := sessions.Config{OfflineTimeout: o.OfflineDurableTimeout, FollowTimeout: o.FollowDurable,
		LastRun: o.LastRun, RejectsDurables: o.RejectDurableConsumers}
	b.mqtt = sessions.NewDevices(deps, cfg)
	deps.Network = clients
	b.subscribers = sessions.NewSubscribers(deps, cfg, b.mqtt)
	b.clientIDs = clientids.New(b.rt, b.conns, clients, b.subscribers)
	b.consumers.Events.Opened.Add(func(c *consumer.Consumer) {
		if d := c.Durable(); d != nil {
			b.subscribers.Opened(d, c.Conn())
		}
	})
	b.consumers.Events.Closed.Add(func(c *consumer.Consumer) {
		if d := c.Durable(); d != nil {
			b.subscribers.Closed(d)
		}
	})
}

// connectParts fills in the interfaces through which packages call those above them.
func (b *Broker) connectParts() {
	hooks := b.Hooks()
	b.dests.SetHooks(dest.Hooks{Flow: b.ingress, Router: hooks.TopicRouter(),
		Transactions: b.transactions, Groups: b.mqtt, Retainer: b.retained, Sharing: b.sharing,
		MessageGroups: hooks.MessageGroups(), Moves: b.mqtt})
	b.Borrow = b.sharing.Borrow
	b.Moved = b.subscribers
	b.consumers.SetNetwork(b.demand)
	b.network.SetAdvisories(b.advisories)
	b.network.HandleFetches(b.Peering)
	b.ingress.SetHooks(hooks, b.transactions)
	b.advisories.Listen()
	b.LinkChanged.Add(b.cluster.LinkChanged)
	b.LinkChanged.Add(b.retained.LinkChanged)
}

// journalHost implements journal.Host.
type journalHost struct{ b *Broker }

func (h journalHost) BatchCommitted() {
	h.b.transactions.RunQueuedCommits()
	h.b.dests.EvictForBlockedSends()
	h.b.ingress.SpaceFreed()
}

func (h journalHost) BatchRefused() { h.b.transactions.FailPrepares() }

func (h journalHost) SendsBlocked() bool { return h.b.ingress.AnyBlocked() }

// EndIteration must be called at the end of every loop iteration. It resumes blocked sends,
// dispatches the queues that have changed, and hands the iteration's changes to the store and the
// temp store.
func (b *Broker) EndIteration() {
	b.rt.Tick = b.rt.Mono()
	b.ingress.Unblock()
	if b.dests.Dispatch() {
		b.ingress.Unblock()
		if b.dests.DispatchPending() {
			b.rt.RequestIteration()
		}
	}
	if b.dispatched != nil {
		b.dispatched()
	}
	b.advanceStop()
	b.journal.Flush()
	b.dests.Evict()
	b.consumers.ShedExpendable()
	b.dests.Temp.Flush()
}

// Info returns the broker's id, name and URL.
func (b *Broker) Info() message.BrokerInfo {
	return message.BrokerInfo{ID: b.rt.ID, Name: b.rt.Name, URL: b.rt.URL}
}

// Greeting returns the first command that an OpenWire connection gets.
func (b *Broker) Greeting() *message.BrokerInfo { return new(b.Info()) }

// Advertise sets the advertised URL, which is known only when the ports are open, and the transport
// connectors that send cluster updates, by name.
func (b *Broker) Advertise(url string, updating map[string]policy.Cluster) {
	b.rt.URL = url
	b.cluster.SetConnectors(updating)
}

// LeaveCluster ends cluster updates. When a stopping broker closes its bridges, it would
// otherwise advertise to its remaining clients that it is the only broker.
func (b *Broker) LeaveCluster() { b.cluster.SetConnectors(nil) }

// ChangeVirtual replaces the virtual topics, composite destinations and mirrored queues. It ignores
// the other fields of rules. Messages that have been copied stay where they are.
func (b *Broker) ChangeVirtual(rules policy.Virtual) {
	b.advisories.ChangeVirtual(rules)
	b.ingress.SpaceFreed()
}

// Status returns a snapshot of the broker.
func (b *Broker) Status() inspect.Status { return b.inspector.Status() }

// StatusInSlices is Status without a long event; see inspect.Inspector.StatusInSlices.
func (b *Broker) StatusInSlices(done func(inspect.Status)) { b.inspector.StatusInSlices(done) }

// StatusAbout is Status for one destination and one durable subscription, which need not exist.
func (b *Broker) StatusAbout(name message.Destination, clientID, durable string) inspect.Status {
	return b.inspector.StatusAbout(name, clientID, durable)
}

// Summary returns the status without its long lists, and the sums over them.
func (b *Broker) Summary() (inspect.Status, inspect.Sums) { return b.inspector.Summary() }

// Usage measures the limits; see inspect.Inspector.Usage.
func (b *Broker) Usage() inspect.Usage { return b.inspector.Usage() }

// TopicUses lists the topics that clients use; see inspect.Inspector.TopicUses.
func (b *Broker) TopicUses() []inspect.TopicUse { return b.inspector.TopicUses() }

// VirtualTopics names some rules for topics; see inspect.Inspector.VirtualTopics.
func (b *Broker) VirtualTopics() []string { return b.inspector.VirtualTopics() }

// RulesOf returns the settings that are in force for a destination, which need not exist.
func (b *Broker) RulesOf(name message.Destination) inspect.Rules {
	return b.inspector.RulesOf(name)
}

// UseOfTopic describes one topic, which need not exist.
func (b *Broker) UseOfTopic(name message.Destination) inspect.TopicUse {
	return b.inspector.UseOfTopic(name)
}

// Gauges iterates over the figures of at most n destinations.
func (b *Broker) Gauges() (all iter.Seq[inspect.Gauges], n int) {
	return b.inspector.Gauges(), len(b.dests.All())
}

// Discards returns the non-persistent messages that a stop would discard now.
func (b *Broker) Discards() []inspect.Discard { return b.inspector.Discards() }

// ReadOldestOfDurables makes the ages in later snapshots of the durable subscriptions exact.
func (b *Broker) ReadOldestOfDurables() {
	for _, s := range b.dests.Durables() {
		s.Dest.ReadOldest()
	}
}

// Details returns the snapshots of those of the named destinations that exist.
func (b *Broker) Details(names []message.Destination) []inspect.DestinationDetail {
	return b.inspector.Details(names)
}

// Walk begins to read the destinations, and the backlogs of some bridges, in slices.
func (b *Broker) Walk(exits []peering.Exit) *inspect.Walk { return b.inspector.Walk(exits) }

// Subscriptions lists the durable subscriptions.
func (b *Broker) Subscriptions() []inspect.SubscriptionStatus { return b.inspector.Subscriptions() }

// BrokerName returns the name of this broker or of a peer, or "" if it is unknown.
func (b *Broker) BrokerName(id message.BrokerID) string {
	if id == b.rt.ID {
		return b.rt.Name
	}
	return b.peers.Name(id)
}

// Clients lists the connections with their consumers and producers.
func (b *Broker) Clients() []inspect.Client { return b.inspector.Clients() }

// Explain says why the messages of a destination wait; see inspect.Inspector.Explain.
func (b *Broker) Explain(name message.Destination, id *message.MessageID,
	done func(*inspect.Explanation)) {
	b.inspector.Explain(name, id, done)
}

// ExplainFromMemory is Explain for a broker whose store does not answer.
func (b *Broker) ExplainFromMemory(name message.Destination, done func(*inspect.Explanation)) {
	b.inspector.ExplainFromMemory(name, done)
}

// Fail counts a failure outside the core, for the findings.
func (b *Broker) Fail(f failure.Failure) { b.rt.Fail(f) }

// ForgetFailure ends the findings about the failures that are like f, whose cause has been removed.
func (b *Broker) ForgetFailure(f failure.Failure) { b.rt.Failures.Forget(f) }

// Attention says which destinations need attention; see inspect.Inspector.Attention.
func (b *Broker) Attention(limit int, done func(*inspect.Attention)) {
	b.inspector.Attention(limit, done)
}

// ForceXA commits or rolls back a prepared XA branch for an operator; see txn.Manager.Force.
func (b *Broker) ForceXA(xid string, commit bool, by string, done func(error)) {
	b.transactions.Force(xid, commit, by, done)
}

// HasAuthorizer reports whether the broker has an authorizer.
func (b *Broker) HasAuthorizer() bool { return b.access.Enabled() }

// Roaming reports whether the broker has roamingClients.
func (b *Broker) Roaming() bool { return b.rt.Roaming }

// Reader returns a test of what a user may read; see access.Control.Reader.
func (b *Broker) Reader(as *message.Principal) func(message.Destination) bool {
	return b.access.Reader(as)
}

// Crowded reports whether so many sends wait that connections should be read one message at a time,
// and a large one only if Connection.AdmitsLargeFrame.
func (b *Broker) Crowded() bool { return b.ingress.Crowded() }

// ReadBudget returns the memory budget of browsers and other readers that do not consume.
func (b *Broker) ReadBudget() *consumer.ReadBudget { return b.consumers.ReadBudget() }

// SetExpendable says whether a client's connection is closed when the memory of its topic backlogs
// is needed. It reports whether the connection is still there.
func (b *Broker) SetExpendable(clientID string, on bool) bool {
	c := b.conns.ByClientID(clientID)
	return c != nil && b.consumers.SetExpendable(c, on)
}

// Watch shows an operator the messages that reach some destinations; see consumer.Manager.Watch.
func (b *Broker) Watch(info consumer.WatchInfo, sel *selector.Selector, v consumer.Viewer,
) (*consumer.Watcher, error) {
	return b.consumers.Watch(info, sel, v)
}

// Watchers returns the watchers of clients and operators.
func (b *Broker) Watchers() []inspect.Watcher { return b.inspector.Watchers() }

// ConsumersOf returns at most limit of the clients' consumers of a destination.
func (b *Broker) ConsumersOf(name message.Destination, limit int) []inspect.Client {
	return b.inspector.ConsumersOf(name, limit)
}

// PutMeta stores a metadata record of the broker's owner with the next batch, if the broker has a
// store. value must not be modified afterwards.
func (b *Broker) PutMeta(name string, value []byte) {
	if b.rt.Persistent {
		b.journal.PutMeta(name, value)
	}
}

// Lingers reports, after EndIteration, whether changes have been kept back for a later batch.
func (b *Broker) Lingers() bool { return b.journal.Lingers() }

// Check returns an error if a queue has a stuck message. The simulation calls it while the loop is
// idle.
func (b *Broker) Check() error {
	if err := b.dests.Check(); err != nil {
		return fmt.Errorf("%s: %w", b.rt.Name, err)
	}
	return nil
}
