package policy

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// Entry is one policyEntry. NewEntry returns the defaults given in the field comments. An entry
// that a broker uses is never modified. Effect says when the values of its replacement apply.
type Entry struct {
	// Destination is the pattern that the entry applies to, or zero for a default entry. A composite
	// applies the entry to each member.
	Destination message.Destination
	// Source is the entry's position (file:line:col), for diagnostics.
	Source string
	// Configured is false only for the built-in entry, which leaves the prefetch of consumers
	// unchanged and does not limit browsers.
	Configured bool

	Memory   Memory
	Dispatch Dispatch
	Expiry   Expiry
	Prefetch Prefetch
	GC       GC
	Advisory Advisory

	// EnableAudit suppresses duplicates in cursors; default true.
	EnableAudit bool
	// MaxProducersToAudit is how many producers an audit remembers; default 1024.
	MaxProducersToAudit int
	// MaxQueueAuditDepth is how many messages of each producer a queue's audit remembers; default
	// 10000, 2048 without entry.
	MaxQueueAuditDepth int
	// MaxAuditDepth is the same for topic subscriptions; default 10000, 2048 without entry.
	MaxAuditDepth int
	// SendDuplicateFromStoreToDLQ dead-letters duplicates in a queue instead of only counting them;
	// default false.
	SendDuplicateFromStoreToDLQ bool
	// MaxDestinations caps the destinations that match this entry, advisory topics exempt; default
	// -1, no cap.
	MaxDestinations int
	// MaxBrowsePageSize is how many messages a browser sees, 0 all of them; default 400, 0 without
	// entry.
	MaxBrowsePageSize int
	// MaxPageSize and BlockedProducerWarningInterval have no effect, and are only shown in the MBeans.
	// They are 0 unless the file sets them.
	MaxPageSize                    int
	BlockedProducerWarningInterval time.Duration
	// AlwaysRetroactive treats every non-durable topic consumer as retroactive; default false.
	AlwaysRetroactive bool
	// AllowTempDestinationStealing lets other connections consume a temporary destination;
	// default false (ActiveMQ 5.19.9, 6.2.7).
	AllowTempDestinationStealing bool
	// MaxDeliveryAttempts is the number of deliveries that may end with a lost connection or an
	// aborted consumer before the message becomes a dead letter; default 0, no limit.
	MaxDeliveryAttempts int
	// BacklogWarningAge is how long a message may wait before that is a warning. With the default, 0,
	// the broker judges by what the consumers have done so far.
	BacklogWarningAge time.Duration
	// DuplicateWindow is how long the destination remembers the ids that applications give their
	// messages, and drops a repeat; default 0, not at all.
	DuplicateWindow time.Duration
	// DuplicateIDProperty names the property with that id; default DefaultIDProperty.
	DuplicateIDProperty string
	// ReusedIDs is set by sendReusedIdToDLQ; default KeepSomeReusedIDs.
	ReusedIDs ReusedIDs
	// ChecksCopiedIDs is set by deliverCopiedIds="false". An id that a consumer has copied from a
	// received message then counts like a producer's id.
	ChecksCopiedIDs bool
	// KeepConsumed is how long a queue keeps the persistent messages that its clients have consumed;
	// default 0, not at all. KeepConsumedLimitBytes limits their size; default 0, no limit of its own.
	KeepConsumed           time.Duration
	KeepConsumedLimitBytes int64
	// ForgetsDeliveries is set by an explicit persistJMSRedelivered="false". As in ActiveMQ, no
	// message is then marked as redelivered after a restart.
	ForgetsDeliveries bool
	// NetworkGroupLease is how long the owner of a message group keeps it while it cannot be reached.
	// 0 selects the default. With NoGroupLease, each broker chooses a group's consumer independently.
	NetworkGroupLease time.Duration
	// IgnoresGroupOrder is set by networkGroupOrder="false". No send then waits for other brokers, and
	// the messages of a group that are sent to different brokers may change places.
	IgnoresGroupOrder bool
	// NetworkGroupStopWait is how long a message group waits for its earlier messages on a broker that
	// has stopped cleanly. With 0, it waits no longer than after a crash.
	NetworkGroupStopWait time.Duration
	// NetworkPullWait is 0 for DefaultPullWait, and NoPullWait for none; see PullWait.
	NetworkPullWait time.Duration
	// PreferLocalConsumers keeps a queue's messages on their broker while its consumers keep up, and
	// sends the surplus to the least busy consumers of the network.
	PreferLocalConsumers bool

	DispatchPolicy DispatchPolicy
	Recovery       Recovery
	DeadLetter     DeadLetter
	PendingLimit   PendingLimit
	Eviction       Eviction
	SlowConsumer   SlowConsumer
	Cursors        Cursors
	Bridge         BridgeFilter
	Groups         Groups
	Headers        []HeaderRule // messageInterceptorStrategy, in order (6.x)

	written *Entry // see Written
}

// DefaultIDProperty is the property in which ActiveMQ Artemis expects an application's id.
const DefaultIDProperty = "_AMQ_DUPL_ID"

// Memory has a destination's limits and flow control settings.
type Memory struct {
	// ProducerFlowControl blocks or rejects sends when the destination's memory is full; default true.
	// Without it only the broker's limits apply.
	ProducerFlowControl bool
	// LimitBytes is memoryLimit; default 0, the broker's limit alone.
	LimitBytes int64
	// SendFailIfNoSpace overrides systemUsage when it is set; default nil.
	SendFailIfNoSpace *bool
	// SendFailIfNoSpaceAfter overrides systemUsage's timeout; default -1 ms, unset.
	SendFailIfNoSpaceAfter time.Duration
	// CursorHighWaterPercent is the memory use at which cursors stop caching; default 70.
	CursorHighWaterPercent int
	// StoreHighWaterPercent is the store use at which persistent sends block; default 100.
	StoreHighWaterPercent int
	// StoreLimitBytes is storeLimit, the size of each destination's stored messages at which its
	// persistent sends block; default 0, no limit of its own.
	StoreLimitBytes int64
}

// Dispatch has the settings for how a queue delivers messages.
type Dispatch struct {
	// StrictOrder never rotates consumers and puts redelivered messages to the very front;
	// default false.
	StrictOrder bool
	// UseConsumerPriority prefers consumers of higher priority; default true.
	UseConsumerPriority bool
	// TimeBeforeStart and ConsumersBeforeStart delay the first dispatch; default 0.
	TimeBeforeStart      time.Duration
	ConsumersBeforeStart int
	// AllConsumersExclusive makes every consumer exclusive; default false.
	AllConsumersExclusive bool
	// Prioritized orders messages by priority; default false.
	Prioritized bool
}

// Expiry has the settings of the periodic scan for expired messages.
type Expiry struct {
	Period time.Duration // expireMessagesPeriod; default 30 s, 0 off
}

// Default prefetch windows of ActiveMQ's policy entries and clients, in messages.
const (
	DefaultQueuePrefetch        = 1000
	DefaultQueueBrowserPrefetch = 500
	DefaultTopicPrefetch        = 32767
	DefaultDurableTopicPrefetch = 100
	// OptimizedDurablePrefetch is a second value that counts as a client's default for durable
	// subscriptions.
	OptimizedDurablePrefetch = 1000
)

// Prefetch overrides the prefetch of consumers that request exactly the client's default.
type Prefetch struct {
	Queue        int // queuePrefetch; default 1000
	QueueBrowser int // queueBrowserPrefetch; default 500
	Topic        int // topicPrefetch; default 32767
	DurableTopic int // durableTopicPrefetch; default 100
	// Extension does not count messages that were delivered but not acked; default true.
	Extension bool
}

// GC has the settings for removing destinations without producers, consumers and messages.
type GC struct {
	Inactive              bool          // gcInactiveDestinations; default false
	After                 time.Duration // inactiveTimeoutBeforeGC; default 60 s
	WithNetworkConsumers  bool          // ignore network consumers; default false
	WithWildcardConsumers bool          // ignore consumers of wildcards; default false
}

// Advisory enables optional advisories. All default to false.
type Advisory struct {
	Consumed      bool // advisoryForConsumed
	Delivery      bool // advisoryForDelivery
	Dispatched    bool // advisoryForDispatched (6.x)
	Discarding    bool // advisoryForDiscardingMessages
	SlowConsumers bool // advisoryForSlowConsumers
	FastProducers bool // advisoryForFastProducers
	WhenFull      bool // advisoryWhenFull
	NoConsumers   bool // sendAdvisoryIfNoConsumers
	IncludeBody   bool // includeBodyForAdvisory
}

// NewEntry returns an entry with every default of a policyEntry without attributes.
func NewEntry() *Entry {
	return &Entry{
		Configured: true,
		Memory: Memory{
			ProducerFlowControl:    true,
			SendFailIfNoSpaceAfter: -time.Millisecond,
			CursorHighWaterPercent: 70,
			StoreHighWaterPercent:  100,
		},
		Dispatch: Dispatch{UseConsumerPriority: true},
		Expiry:   Expiry{Period: 30 * time.Second},
		Prefetch: Prefetch{
			Queue:        DefaultQueuePrefetch,
			QueueBrowser: DefaultQueueBrowserPrefetch,
			Topic:        DefaultTopicPrefetch,
			DurableTopic: DefaultDurableTopicPrefetch,
			Extension:    true,
		},
		GC:                  GC{After: time.Minute},
		EnableAudit:         true,
		DuplicateIDProperty: DefaultIDProperty,
		MaxProducersToAudit: 1024,
		MaxQueueAuditDepth:  10000,
		MaxAuditDepth:       10000,
		MaxDestinations:     -1,
		MaxBrowsePageSize:   400,
		DispatchPolicy:      NewDispatchPolicy(DispatchSimple),
		Recovery:            Recovery{Kind: RecoverNothing},
		DeadLetter:          NewDeadLetter(DeadLetterShared),
		PendingLimit:        PendingLimit{Kind: PendingUnlimited},
		Eviction:            NewEviction(EvictOldest),
		Bridge:              NewBridgeFilter(),
		Groups:              NewGroups(GroupsCached),
	}
}

// Window returns the effective prefetch of a consumer: the policy's value if asked is the client's
// default, and otherwise asked.
func (e *Entry) Window(d message.Destination, asked int, durable, browser bool) int {
	if !e.Configured {
		return asked
	}
	switch {
	case d.IsQueue() && browser:
		return replace(asked, e.Prefetch.QueueBrowser, DefaultQueueBrowserPrefetch)
	case d.IsQueue():
		return replace(asked, e.Prefetch.Queue, DefaultQueuePrefetch)
	case durable:
		return replace(asked, e.Prefetch.DurableTopic, DefaultDurableTopicPrefetch,
			OptimizedDurablePrefetch)
	}
	return replace(asked, e.Prefetch.Topic, DefaultTopicPrefetch)
}

func replace(asked, policy int, defaults ...int) int {
	if slices.Contains(defaults, asked) {
		return policy
	}
	return asked
}

// Values of networkPullWait. The default is below the drainTimeout of Qpid JMS, which is a minute.
const (
	DefaultPullWait               = 30 * time.Second
	NoPullWait      time.Duration = -1 // an explicit networkPullWait="0"
)

// PullWait returns how long, with roamingClients, the answer that a queue is empty may wait for the
// other brokers. With 0, they are not asked.
func (e *Entry) PullWait() time.Duration {
	if e.NetworkPullWait == 0 {
		return DefaultPullWait
	}
	return max(0, e.NetworkPullWait)
}

// NoGroupLease is the NetworkGroupLease of an explicit networkGroupLease="0".
const NoGroupLease time.Duration = -1

// ReusedIDs says what becomes of a message that has a known id and a different body.
type ReusedIDs uint8

const (
	// KeepSomeReusedIDs makes it a dead letter while there is space to spare, and otherwise drops it.
	KeepSomeReusedIDs ReusedIDs = iota
	// KeepAllReusedIDs makes it a dead letter, and blocks its sender until there is space.
	KeepAllReusedIDs
	// DropReusedIDs drops it like a repeat.
	DropReusedIDs
)
