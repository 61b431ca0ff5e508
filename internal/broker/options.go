package broker

import (
	"cmp"
	"strconv"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/network/retained"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/txn"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Options configure a broker. The names in comments are those of activemq.xml. Unless a comment
// says otherwise, the zero value switches a feature or a limit off.
type Options struct {
	Name          string            // brokerName; default "localhost"
	ID            message.BrokerID  // should be the same in every run; default random
	URL           string            // advertised to clients and peers
	DataDirectory string            // reported by the statistics plugin
	Connectors    map[string]string // the same: the address of a transport connector for each scheme

	Persistent          bool
	Advisories          bool // advisorySupport
	AnonymousAdvisories bool // anonymousProducerAdvisorySupport
	Policies            *policy.Map
	Predeclared         []message.Destination // destinations
	Virtual             policy.Virtual        // destinationInterceptors
	Reloads             bool                  // Broker.ChangePolicies may be called

	MemoryLimitBytes int64 // memoryUsage
	StoreLimitBytes  int64 // storeUsage
	TempLimitBytes   int64 // tempUsage
	// StoreFilters have the limits of an mKahaDB.
	StoreFilters []policy.StoreFilter
	// ResidentBytes is the memory use at which durable messages are evicted, unless
	// MemoryLimitBytes requires eviction earlier.
	ResidentBytes int64
	// TempStore is the temp store. The broker's Storage must then read both (store.Overlay).
	TempStore              TempStorage
	SendFailIfNoSpace      bool
	SendFailIfNoSpaceAfter time.Duration // sendFailIfNoSpaceAfterTimeout
	// AckLinger is how long changes that nobody waits for may be delayed to share a sync. Messages
	// whose acknowledgements a crash loses are redelivered.
	AckLinger time.Duration
	// StoresQueuesFirst and StoresTopicsFirst are those of dest.Config.
	StoresQueuesFirst, StoresTopicsFirst bool
	// StopGracePeriod is how long clients may continue their open work in a clean stop. With 0, they
	// have 2 s, and only while they are not silent for 0.5 s.
	StopGracePeriod time.Duration
	// Shrink is for tests; see core.Runtime.
	Shrink uint
	// HubLinks replaces network.HubLinks for the routes of spokes, so that tests need few brokers.
	HubLinks int
	// DetourRecords replaces the number of duplicate-detection records that the topics with durable
	// subscriptions share, so that tests need few messages.
	DetourRecords int
	// MinIndexed replaces the depth from which a queue has indexes, so that tests need few messages.
	MinIndexed int64

	CreateTempsOnSend bool // allowTempAutoCreationOnSend
	// GuardTemps lets only the owner of a temporary destination consume from it, unless its policy has
	// allowTempDestinationStealing. ActiveMQ 6 does this.
	GuardTemps             bool
	MonitorSplits          bool // monitorConnectionSplits
	RejectDurableConsumers bool
	// OfflineDurableTimeout and OfflineDurableCheck are offlineDurableSubscriberTimeout and
	// offlineDurableSubscriberTaskSchedule.
	OfflineDurableTimeout, OfflineDurableCheck time.Duration
	// MissingRereads is dest.Config.MissingRereads.
	MissingRereads int
	FollowDurable  time.Duration  // followDurableTimeout; 0 if subscriptions do not follow
	RoamingClients bool           // see core.Runtime.Roaming
	SeparateSites  bool           // see core.Runtime.SeparateSites
	Answer         network.Answer // for findings; RoamingClients and SeparateSites have its effects
	LastRun        bool           // see sessions.Config.LastRun

	// PeerGroups are the groups whose users may log in as a bridge. nil allows all users.
	PeerGroups []string
	// ConnectorUsers are the userNames of the broker's own network connectors. With RoamingClients,
	// a peer that logs in as one of them is trusted also without PeerGroups.
	ConnectorUsers []string
	// DiscoversPeers means that a network connector has a discovery agent.
	DiscoversPeers bool
	// TakeoverByAnyUser lets a login replace another user's connection with the same id.
	TakeoverByAnyUser bool
	// UserLimits are maxConnectionsPerUser and userLimits.
	UserLimits policy.UserLimits

	// BytesBody returns the application's body in a bytes message, for duplicateWindow. The content
	// may be a whole AMQP message, whose headers differ in a repeat. nil takes the whole content.
	BytesBody func(*message.Message) []byte

	MaxDuplicateIDs     int  // maxDuplicateIds; 0 for ingress.DefaultMaxIDs
	MaxUncommitted      int  // maxUncommittedCount
	CommitWithoutFailed bool // rollbackOnlyOnAsyncException=false
	Recovered           txn.RecoveredStrategy
	TransactionLimits   txn.Limits
	ScopeXAByUser       bool // scopeXaTransactionsByUser; it needs an Authenticator

	Authenticator  Authenticator
	Authorizer     Authorizer
	PopulateUserID bool // populateJMSXUserID
	// CertificateLogin says that the Authenticator identifies a TLS client by its certificate.
	CertificateLogin bool
	// IsOutdated is message.Principal.Outdated for a login of an earlier run. It may be nil.
	IsOutdated func(message.Principal) bool
	// Background runs work outside the loop and then done on the loop. With it, a slow Authenticator
	// delays only its own connection. Without it, the Authenticator runs on the loop.
	Background func(work, done func())

	Scheduler         *policy.Scheduler    // schedulerSupport and redeliveryPlugin
	JobEncoding       *scheduler.Encoding  // for the jobs that a hand-over moves
	Statistics        bool                 // statisticsBrokerPlugin
	TimeStamping      *policy.TimeStamping // timeStampingBrokerPlugin
	PurgePeriod       time.Duration        // schedulePeriodForDestinationPurge
	MaxPurgedPerSweep int                  // maxPurgedDestinationsPerSweep
	MessagePlugins    policy.Plugins
	// Plugins are started in this order, after the built-in ones.
	Plugins []plugin.Plugin

	// Stored is the result of ReadStored.
	Stored Stored

	Observe func(event.Event)
	// Dispatched is called in each loop iteration between the dispatch and the write to the store,
	// so that deliveries can go out without waiting for that.
	Dispatched func()
	// PeerSeen, PeerAsks and OnSurvey are those of peering.Config.
	PeerSeen func(message.BrokerID)
	PeerAsks func(from network.Asker, links []message.ConnectionID) (left int)
	OnSurvey network.SurveyReceiver

	// TraceOneIn is the first argument of Broker.SetTracing from the start on.
	TraceOneIn uint32
	// Spans, if not nil, gets the spans of messages with a sampled trace context. It must not block.
	Spans func(*trace.Span)
}

// The interfaces and values through which a broker meets its surroundings.
type (
	// Storage is the store; see journal.Storage.
	Storage = journal.Storage
	// TempStorage is the temp store; see dest.TempStorage.
	TempStorage = dest.TempStorage
	// Authenticator checks credentials; see access.Authenticator.
	Authenticator = access.Authenticator
	// Authorizer grants permissions; see access.Authorizer.
	Authorizer = access.Authorizer
	// Outbox takes a connection's output; see conn.Outbox.
	Outbox = conn.Outbox
	// Remote describes where a connection comes from; see conn.Remote.
	Remote = conn.Remote
)

func (o Options) withDefaults(env loop.Env) Options {
	o.Name = cmp.Or(o.Name, "localhost")
	if o.ID == "" {
		o.ID = message.BrokerID("ID:" + o.Name + "-" + strconv.FormatUint(env.Rand(), 36) + "-0:1")
	}
	if o.Policies == nil {
		o.Policies = &policy.Map{}
	}
	if o.Observe == nil {
		o.Observe = func(event.Event) {}
	}
	return o
}

// predeclared returns the names of the destinations that exist from the start.
func (o *Options) predeclared() (names []message.Destination) {
	for _, d := range o.Predeclared {
		names = append(names, o.MessagePlugins.PathSeparator.Convert(d))
	}
	return names
}

// Stored is the metadata that the previous run has left in the store.
type Stored struct {
	NextID          store.DestID
	NextSequence    int64
	PeersSeen       map[message.BrokerID]int64
	CachedSelectors virtual.Cache
	NetworkDurables map[store.DestID]network.DurableMetadata
	Peering         peering.Stored
	Jobs            []store.JobTotal
	Records         []store.Record
	HasCrashed      bool
	ForgottenUntil  int64
}

// ReadStored reads the metadata of a store with the given headers, for a broker with the given
// Options.MemoryLimitBytes.
func ReadStored(st store.Store, headers []store.Header, memoryLimitBytes int64,
) (s Stored, err error) {
	if s.NextID, err = journal.ReadNextID(st); err != nil {
		return s, err
	}
	if s.NextSequence, err = journal.ReadNextSequence(st); err != nil {
		return s, err
	}
	if s.PeersSeen, err = peers.ReadLastSeen(st); err != nil {
		return s, err
	}
	if s.CachedSelectors, err = dest.ReadCachedSelectors(st); err != nil {
		return s, err
	}
	if s.NetworkDurables, err = dest.ReadNetworkDurables(st, headers); err != nil {
		return s, err
	}
	if s.HasCrashed, err = ingress.ReadCrashed(st); err != nil {
		return s, err
	}
	if s.ForgottenUntil, err = ingress.ReadForgottenUntil(st); err != nil {
		return s, err
	}
	if s.Jobs, err = st.JobTotals(); err != nil {
		return s, err
	}
	if s.Records, err = retained.ReadRecords(st, memoryLimitBytes); err != nil {
		return s, err
	}
	s.Peering, err = peering.ReadStored(st)
	return s, err
}

// MetaNames returns the names of the metadata records that every broker may write.
func MetaNames() []string {
	return append(peering.MetaNames(), journal.MetaNextID, journal.MetaNextSequence, peers.MetaName,
		dest.MetaSelectors, ingress.MetaResendsExpected, ingress.MetaForgottenUntil)
}

// Answer is a broker's answer for --clients.
type Answer = network.Answer

// NoAnswer is the Answer of a broker that has been given none.
const NoAnswer = network.NoAnswer
