package policy

import (
	"strings"
	"time"

	"hopwire/internal/domain/message"
)

// DispatchKind selects how a topic dispatches a message to its subscriptions. Queues ignore it.
type DispatchKind uint8

// The dispatch policies, by ActiveMQ's element names.
const (
	DispatchSimple          DispatchKind = iota // simpleDispatchPolicy, the default
	DispatchRoundRobin                          // roundRobinDispatchPolicy
	DispatchStrictOrder                         // strictOrderDispatchPolicy
	DispatchPriority                            // priorityDispatchPolicy
	DispatchPriorityNetwork                     // priorityNetworkDispatchPolicy
	DispatchClientIDFilter                      // clientIdFilterDispatchPolicy
)

// DispatchPolicy is a dispatch policy with its options.
type DispatchPolicy struct {
	Kind DispatchKind
	// For DispatchClientIDFilter: in topics whose name ends in Suffix, the property named by ClientID
	// selects the only client that receives a message. The defaults are .PTP and PTP_CLIENTID.
	ClientID, Suffix string
}

// NewDispatchPolicy returns a policy of a kind with its defaults.
func NewDispatchPolicy(kind DispatchKind) DispatchPolicy {
	p := DispatchPolicy{Kind: kind}
	if kind == DispatchClientIDFilter {
		p.ClientID, p.Suffix = "PTP_CLIENTID", ".PTP"
	}
	return p
}

// RecoveryKind selects the earlier messages that a retroactive subscription receives.
type RecoveryKind uint8

// The subscription recovery policies.
const (
	RecoverNothing    RecoveryKind = iota // noSubscriptionRecoveryPolicy, the default
	RecoverLastImage                      // lastImageSubscriptionRecoveryPolicy
	RecoverFixedCount                     // fixedCountSubscriptionRecoveryPolicy
	RecoverFixedSize                      // fixedSizedSubscriptionRecoveryPolicy
	RecoverTimed                          // timedSubscriptionRecoveryPolicy
	RecoverRetained                       // retainedMessageSubscriptionRecoveryPolicy
)

// Recovery is a subscription recovery policy with its options.
type Recovery struct {
	Kind        RecoveryKind
	MaxMessages int           // RecoverFixedCount: maximumSize; default 100
	MaxBytes    int           // RecoverFixedSize: maximumSize; default 65536
	Duration    time.Duration // RecoverTimed: recoverDuration; default 60 s
	Wrapped     *Recovery     // RecoverRetained: the policy for other messages; default nil
}

// NewRecovery returns a policy of a kind with its defaults.
func NewRecovery(kind RecoveryKind) Recovery {
	r := Recovery{Kind: kind}
	switch kind {
	case RecoverFixedCount:
		r.MaxMessages = 100
	case RecoverFixedSize:
		r.MaxBytes = 64 << 10
	case RecoverTimed:
		r.Duration = time.Minute
	}
	return r
}

// DeadLetterKind selects where dead letters go.
type DeadLetterKind uint8

// The dead letter strategies.
const (
	DeadLetterShared     DeadLetterKind = iota // sharedDeadLetterStrategy, the default
	DeadLetterIndividual                       // individualDeadLetterStrategy
	DeadLetterDiscard                          // discarding
)

// DeadLetter is a dead letter strategy with its options.
type DeadLetter struct {
	Kind DeadLetterKind
	// Queue is the target of DeadLetterShared; default queue ActiveMQ.DLQ.
	Queue message.Destination
	// Names of DeadLetterIndividual are prefix, source name, suffix; defaults
	// ActiveMQ.DLQ.Queue. and ActiveMQ.DLQ.Topic. without suffix.
	QueuePrefix, QueueSuffix string
	TopicPrefix, TopicSuffix string
	UseQueueForQueueMessages bool // default true; false dead-letters queue messages to a topic
	UseQueueForTopicMessages bool // default true
	// PerDurableSubscriber adds ".clientId:subscription" to the name of a topic; default false.
	PerDurableSubscriber bool

	ProcessExpired       bool          // default true
	ProcessNonPersistent bool          // default false
	Expiration           time.Duration // time to live of dead letters; default 0, unlimited
}

// NewDeadLetter returns a strategy of a kind with its defaults.
func NewDeadLetter(kind DeadLetterKind) DeadLetter {
	return DeadLetter{
		Kind:                     kind,
		Queue:                    message.Destination{Kind: message.Queue, Name: "ActiveMQ.DLQ"},
		QueuePrefix:              "ActiveMQ.DLQ.Queue.",
		TopicPrefix:              "ActiveMQ.DLQ.Topic.",
		UseQueueForQueueMessages: true,
		UseQueueForTopicMessages: true,
		ProcessExpired:           true,
	}
}

// Target returns the destination for dead letters from source, or the zero destination to discard
// them. durable is "clientId:subscription" for a durable subscription, and otherwise "".
func (l *DeadLetter) Target(source message.Destination, durable string) message.Destination {
	switch l.Kind {
	case DeadLetterDiscard:
		return message.Destination{}
	case DeadLetterShared:
		return l.Queue
	}
	name, queue := l.QueuePrefix+source.Name+l.QueueSuffix, l.UseQueueForQueueMessages
	if source.IsTopic() {
		name = l.TopicPrefix + source.Name
		if l.PerDurableSubscriber && durable != "" {
			name += "." + durable
		}
		name, queue = name+l.TopicSuffix, l.UseQueueForTopicMessages
	}
	if queue {
		return message.Destination{Kind: message.Queue, Name: name}
	}
	return message.Destination{Kind: message.Topic, Name: name}
}

// Puts reports whether any dead letters from source go to the destination into.
func (l *DeadLetter) Puts(source, into message.Destination) bool {
	if l.Target(source, "") == into {
		return true
	}
	if l.Kind != DeadLetterIndividual || !l.PerDurableSubscriber || !source.IsTopic() {
		return false
	}
	// Check whether into is the Target for some "clientId:subscription".
	key, ok := strings.CutPrefix(into.Name, l.TopicPrefix+source.Name+".")
	key, ends := strings.CutSuffix(key, l.TopicSuffix)
	return ok && ends && l.Target(source, key) == into
}

// Sources returns the destinations whose dead letters an individual strategy would send to into.
func (l *DeadLetter) Sources(into message.Destination) (sources []message.Destination) {
	try := func(kind message.Kind, name string) {
		if source := (message.Destination{Kind: kind, Name: name}); l.Puts(source, into) {
			sources = append(sources, source)
		}
	}
	if name, ok := between(into.Name, l.QueuePrefix, l.QueueSuffix); ok {
		try(message.Queue, name)
	}
	if name, ok := between(into.Name, l.TopicPrefix, l.TopicSuffix); ok {
		try(message.Topic, name)
		// A durable subscription's name may follow at any dot.
		for i, c := range name {
			if c == '.' && l.PerDurableSubscriber {
				try(message.Topic, name[:i])
			}
		}
	}
	return sources
}

func between(text, prefix, suffix string) (middle string, found bool) {
	middle, begins := strings.CutPrefix(text, prefix)
	middle, ends := strings.CutSuffix(middle, suffix)
	return middle, begins && ends && middle != ""
}

// PendingKind selects how the backlog of a non-durable topic subscription is limited.
type PendingKind uint8

// The pending message limits.
const (
	PendingUnlimited    PendingKind = iota // the default
	PendingConstant                        // constantPendingMessageLimitStrategy
	PendingPrefetchRate                    // prefetchRatePendingMessageLimitStrategy
)

// PendingLimit is a pending message limit with its options.
type PendingLimit struct {
	Kind       PendingKind
	Limit      int     // PendingConstant; default -1, none
	Multiplier float64 // PendingPrefetchRate, times the prefetch; default 0.5
}

// NewPendingLimit returns a limit of a kind with its defaults.
func NewPendingLimit(kind PendingKind) PendingLimit {
	l := PendingLimit{Kind: kind}
	switch kind {
	case PendingConstant:
		l.Limit = -1
	case PendingPrefetchRate:
		l.Multiplier = 0.5
	}
	return l
}

// Max returns how many messages may wait beyond the prefetch, or -1 for no limit.
func (l PendingLimit) Max(prefetch int) int {
	switch l.Kind {
	case PendingConstant:
		return max(l.Limit, -1)
	case PendingPrefetchRate:
		return int(float64(prefetch) * l.Multiplier)
	}
	return -1
}

// EvictionKind selects which message is dropped when a pending limit is exceeded.
type EvictionKind uint8

// The eviction strategies.
const (
	EvictOldest         EvictionKind = iota // oldestMessageEvictionStrategy, the default
	EvictLowestPriority                     // oldestMessageWithLowestPriorityEvictionStrategy
	EvictUniqueProperty                     // uniquePropertyMessageEvictionStrategy
)

// Eviction is an eviction strategy with its options.
type Eviction struct {
	Kind EvictionKind
	// Property is for EvictUniqueProperty, which keeps only the newest message for each of its values.
	Property string
	// ExpiredHighWater is the backlog from which expired messages are dropped first
	// (evictExpiredMessagesHighWatermark); default 1000.
	ExpiredHighWater int
}

// NewEviction returns a strategy of a kind with its defaults.
func NewEviction(kind EvictionKind) Eviction {
	return Eviction{Kind: kind, ExpiredHighWater: 1000}
}

// SlowConsumerKind selects how slow consumers are handled.
type SlowConsumerKind uint8

// The slow consumer strategies.
const (
	SlowConsumersStay SlowConsumerKind = iota // the default
	AbortSlow                                 // abortSlowConsumerStrategy
	AbortSlowAck                              // abortSlowAckConsumerStrategy
)

// SlowConsumer is a slow consumer strategy with its options.
type SlowConsumer struct {
	Kind                   SlowConsumerKind
	MaxSlowCount           int           // times found slow before the abort; default -1, no limit
	MaxSlowDuration        time.Duration // time spent slow before the abort; default 30 s
	CheckPeriod            time.Duration // default 30 s
	AbortConnection        bool          // close the whole connection; default false
	IgnoreNetworkConsumers bool          // default true
	MaxTimeSinceLastAck    time.Duration // AbortSlowAck; default 30 s
	IgnoreIdleConsumers    bool          // AbortSlowAck; default true
	OnlyIfSpaceIsShort     bool          // AbortSlowAck; default false
}

// NewSlowConsumer returns a strategy of a kind with its defaults.
func NewSlowConsumer(kind SlowConsumerKind) SlowConsumer {
	return SlowConsumer{
		Kind:                   kind,
		MaxSlowCount:           -1,
		MaxSlowDuration:        30 * time.Second,
		CheckPeriod:            30 * time.Second,
		IgnoreNetworkConsumers: true,
		MaxTimeSinceLastAck:    30 * time.Second,
		IgnoreIdleConsumers:    true,
	}
}

// Over reports whether to abort a consumer that has been slow for the given time, and was found
// slow count times.
func (c *SlowConsumer) Over(slow time.Duration, count int) bool {
	return c.MaxSlowDuration > 0 && slow >= c.MaxSlowDuration ||
		c.MaxSlowCount > 0 && count >= c.MaxSlowCount
}

// CursorKind is ActiveMQ's choice of where pending messages are kept.
type CursorKind uint8

// The cursor kinds.
const (
	CursorDefault CursorKind = iota // the store if there is one; a temp file for topics
	CursorStore                     // storeCursor, storeDurableSubscriberCursor
	CursorVM                        // vmQueueCursor, vmDurableCursor, vmCursor
	CursorFile                      // fileQueueCursor, fileDurableSubscriberCursor, fileCursor
)

// Cursors are the pending policies of a destination.
type Cursors struct {
	Queue      CursorKind // pendingQueuePolicy
	Durable    CursorKind // pendingDurableSubscriberPolicy
	Subscriber CursorKind // pendingSubscriberPolicy
}

// BridgeFilter is the networkBridgeFilterFactory. It controls when the messages of a destination
// may be forwarded or replayed.
type BridgeFilter struct {
	// Default is set by defaultNetworkBridgeFilterFactory.
	Default bool
	// Conditional is set by conditionalNetworkBridgeFilterFactory. Without it the other fields have no
	// effect.
	Conditional bool
	// ReplayWhenNoConsumers lets a message go back to a broker it came from once no local consumer
	// is left; default false.
	ReplayWhenNoConsumers bool
	// ReplayDelay is how long a message stays before it may be replayed; default 0.
	ReplayDelay time.Duration
	// RateLimit is how many messages may cross in RateDuration; default 0, no limit.
	RateLimit int
	// RateDuration defaults to 1 s.
	RateDuration time.Duration
	// SelectorAware counts only local consumers whose selector matches the message; default false.
	SelectorAware bool
}

// ForbidsReplay reports whether the policy names a filter that lets no message go back. Without a
// filter, Hopwire brokers replay among themselves.
func (f BridgeFilter) ForbidsReplay() bool {
	return f.Default || f.Conditional && !f.ReplayWhenNoConsumers
}

// NewBridgeFilter returns the default filter.
func NewBridgeFilter() BridgeFilter { return BridgeFilter{RateDuration: time.Second} }

// GroupsKind selects how a queue remembers the owners of message groups.
type GroupsKind uint8

// The message group maps.
const (
	GroupsCached GroupsKind = iota // the latest groups, the default
	GroupsBucket                   // one owner for all groups of a hash bucket
	GroupsSimple                   // all groups
)

// Groups is a message group map with its options.
type Groups struct {
	Kind      GroupsKind
	CacheSize int // groups (GroupsCached, default 1024) or buckets remembered (GroupsBucket, 64)
	Buckets   int // GroupsBucket: bucketCount; default 1024
}

// NewGroups returns a map of a kind with its defaults.
func NewGroups(kind GroupsKind) Groups {
	switch kind {
	case GroupsCached:
		return Groups{Kind: kind, CacheSize: 1024}
	case GroupsBucket:
		return Groups{Kind: kind, CacheSize: 64, Buckets: 1024}
	}
	return Groups{Kind: kind}
}

// HeaderRule is one headerMessageInterceptorStrategy: it rewrites headers of messages sent to the
// destination (6.x).
type HeaderRule struct {
	ForceDeliveryMode      bool          // default false
	Persistent             bool          // the forced mode; default true
	ForceExpiration        bool          // default false
	ZeroExpirationOverride time.Duration // time to live for messages that have none; default 0, off
	ExpirationCeiling      time.Duration // maximum time to live; default 0, off
	FutureOnly             bool          // never make an expiration earlier; default false
	ProcessNetworkMessages bool          // default false
}
