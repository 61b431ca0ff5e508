package operate

import (
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// Overview is the state of a broker without its long lists. It is cheap enough to be asked for
// every second.
type Overview struct {
	// Status has no Destinations and no Subscriptions, and its bridges have no Demands.
	Status manage.Status `json:"status"`
	Counts Counts        `json:"counts"`
	Health Health        `json:"health"`
	NowMs  int64         `json:"nowMs"` // the broker's clock, since 1970
	// Machines has one entry, or one for each member of a replicated group. It is empty while the
	// broker waits to start.
	Machines manage.List[Machine] `json:"machines"`
	// LoopBusyMs is for how long the event loop has run. Only the metrics show it.
	LoopBusyMs int64 `json:"-"`
}

// Counts are sums over a broker's destinations. Advisory topics are left out.
type Counts struct {
	Queues     int   `json:"queues"`
	Topics     int   `json:"topics"`
	TempQueues int   `json:"tempQueues"`
	TempTopics int   `json:"tempTopics"`
	Durables   int   `json:"durables"`
	Consumers  int   `json:"consumers"`
	Producers  int   `json:"producers"`
	Messages   int64 `json:"messages"` // in queues
	Scheduled  int64 `json:"scheduled"`
	// Unconsumed counts the queues that have messages, but neither a consumer nor a bridge that
	// subscribes.
	Unconsumed     int     `json:"unconsumed"`
	Advisories     int     `json:"advisories"` // advisory topics
	Logins         int64   `json:"logins"`     // connections since the start
	ScheduledBytes int64   `json:"scheduledBytes"`
	MessageBytes   Summary `json:"messageBytes"` // the sizes of the enqueued messages
}

// Summary describes a series of values. All fields are 0 for an empty one.
type Summary struct {
	Count int64 `json:"count"`
	Sum   int64 `json:"sum"`
	Min   int64 `json:"min"`
	Max   int64 `json:"max"`
}

// Average returns the mean, or 0 for an empty series.
func (s Summary) Average() float64 { return core.Summary(s).Average() }

// Percent returns a usage as whole percent of its limit, or 0 if there is no limit.
func Percent(used, limit int64) int {
	if limit <= 0 {
		return 0
	}
	return int(used * 100 / limit)
}

// Kind is the kind of a destination.
type Kind string

// The kinds.
const (
	Queue     Kind = "queue"
	Topic     Kind = "topic"
	TempQueue Kind = "temp-queue"
	TempTopic Kind = "temp-topic"
)

// Destination is a queue or topic, with more detail than a status has.
type Destination struct {
	manage.Destination
	Kind             Kind   `json:"kind"`
	PhysicalName     string `json:"physicalName"` // Name without queue:// or topic://
	Dispatched       int64  `json:"dispatched"`
	Expired          int64  `json:"expired"`
	EnqueuedBytes    int64  `json:"enqueuedBytes"`
	MemoryBytes      int64  `json:"memoryBytes"`
	MemoryLimitBytes int64  `json:"memoryLimitBytes"` // its own or else the broker's; 0 is none
	Durables         int    `json:"durables"`         // a topic's durable subscriptions
	// Cutoff lets an action on a queue spare the messages that arrive after this answer.
	Cutoff string `json:"cutoff,omitempty"`
	// Backlog is Size for a queue. A topic's message counts once for each subscriber that has it in
	// its backlog.
	Backlog int64 `json:"backlog"`
	// OldestMs is how long the oldest message of the backlog has been here. OldestAtLeast says that
	// the store may have an older one, which the broker then reads for the next request.
	OldestMs      int64 `json:"oldestMs"`
	OldestAtLeast bool  `json:"oldestAtLeast,omitempty"`
	// StoredBytes is the size of its messages in the store. That of a topic is an estimate, in which
	// a message counts once however many durable subscriptions keep it.
	StoredBytes  int64   `json:"storedBytes"`
	InPerSecond  float64 `json:"inPerSecond"`  // enqueued in the last seconds
	OutPerSecond float64 `json:"outPerSecond"` // dequeued in the last seconds
	// Subscriptions is ActiveMQ's ConsumerCount, which includes bridges, browsers and offline durable
	// subscriptions.
	Subscriptions int `json:"subscriptions"`
	// Unacknowledged is InFlight for a queue. A topic's message counts once for each subscriber.
	Unacknowledged int64   `json:"unacknowledged"`
	Resident       int64   `json:"resident"`     // the part of Size that is in memory
	MessageBytes   Summary `json:"messageBytes"` // the sizes of the enqueued messages
	EnqueueMs      Summary `json:"enqueueMs"`    // the times from arrival to dispatch
	// BlockedSends counts the sends that flow control has ever blocked, and BlockedMs is how long
	// those that are no longer blocked have waited.
	BlockedSends int64  `json:"blockedSends"`
	BlockedMs    int64  `json:"blockedMs"`
	Policy       Policy `json:"policy"`
	// GetsDeadLetters says that a dead letter strategy sends to it.
	GetsDeadLetters bool `json:"getsDeadLetters,omitempty"`
	// May says what the operator who has asked may do with it.
	May *Uses `json:"may,omitempty"`
	// Kept is missing for a topic.
	Kept *Kept `json:"kept,omitempty"`
}

// Uses are the things that an operator may do with a destination.
type Uses struct {
	Read bool `json:"read"` // browse, search, export, watch and trace its messages
	Send bool `json:"send"` // also as the target of a move, a copy or a retry
	// Manage is to purge, pause and delete it, and to move, copy and retry its messages.
	Manage bool `json:"manage"`
	// OnlyOwnDeadLetters means that Manage applies to the dead letters of the operator's destinations,
	// and not to their queue: the operator cannot pause or delete that.
	OnlyOwnDeadLetters bool `json:"onlyOwnDeadLetters,omitempty"`
}

// AverageBlockedMs returns the mean wait of the sends that are no longer blocked.
func (d *Destination) AverageBlockedMs() float64 {
	return float64(d.BlockedMs) / float64(max(1, d.BlockedSends-int64(d.Parked)))
}

// Policy has some attributes of a destination's <policyEntry>.
type Policy struct {
	ProducerFlowControl bool `json:"producerFlowControl"`
	Prioritized         bool `json:"prioritized"`
	AlwaysRetroactive   bool `json:"alwaysRetroactive"`
	MaxBrowsePageSize   int  `json:"maxBrowsePageSize"` // 0 is no limit
	// DeadLetterQueues are those that get the dead letters of a queue.
	DeadLetterQueues []string `json:"deadLetterQueues,omitempty"`

	// These are for the MBeans only.
	MaxProducersToAudit, MaxAuditDepth int   `json:"-"`
	MaxPageSize                        int   `json:"-"` // 0 unless the file sets it
	BlockedWarningMs                   int64 `json:"-"` // likewise
	HasMemoryLimit                     bool  `json:"-"`
}

// SortKey is a column by which a list can be sorted.
type SortKey string

// The sort keys. Equal values are ordered by name.
const (
	ByName      SortKey = "name"
	BySize      SortKey = "size"
	ByInFlight  SortKey = "inFlight"
	ByConsumers SortKey = "consumers"
	ByProducers SortKey = "producers"
	ByEnqueued  SortKey = "enqueued"
	ByDequeued  SortKey = "dequeued"
	ByForwarded SortKey = "forwarded"
	ByMemory    SortKey = "memoryBytes"
	ByBacklog   SortKey = "backlog"
	ByOldest    SortKey = "oldestMs"
	ByStored    SortKey = "storedBytes"
	ByRateIn    SortKey = "inPerSecond"
	ByRateOut   SortKey = "outPerSecond"

	// These are for connections only, except that BySince is also for durable subscriptions.
	BySince          SortKey = "sinceMs"
	ByProtocol       SortKey = "protocol"
	BySent           SortKey = "sent"
	ByDelivered      SortKey = "delivered"
	ByUnacknowledged SortKey = "unacknowledged"
)

// Filter selects destinations by their state.
type Filter string

// The filters.
const (
	Empty      Filter = "empty"
	NonEmpty   Filter = "nonEmpty"
	NoConsumer Filter = "noConsumer" // neither a consumer nor a bridge that subscribes
	Unconsumed Filter = "unconsumed" // NonEmpty and NoConsumer
)

// DestinationQuery selects one page of a broker's destinations. Its zero value selects all except
// the advisory topics, by name.
type DestinationQuery struct {
	Kinds      []Kind
	Search     string // a part of the name, in any case
	Filter     Filter
	Advisories bool // include the advisory topics
	Sort       SortKey
	Descending bool
	Offset     int
	Limit      int // 0 is all
	// Own keeps only the destinations that the operator's permissions let it read or write. Package
	// guard implements that by setting IsOwn.
	Own   bool
	IsOwn func(message.Destination) bool
}

// DestinationPage is the result of a DestinationQuery.
type DestinationPage struct {
	Total int                      `json:"total"` // on all pages
	Items manage.List[Destination] `json:"items"`
}

// FromDetail converts the core's snapshot of a destination.
func FromDetail(d *inspect.DestinationDetail) Destination {
	auditDepth := d.Policy.MaxAuditDepth
	if d.Name.IsQueue() {
		auditDepth = d.Policy.MaxQueueAuditDepth
	}
	var deadLetterQueues []string
	for _, name := range d.DeadLetterQueues {
		deadLetterQueues = append(deadLetterQueues, name.String())
	}
	return Destination{Destination: manage.FromDestination(&d.DestinationStatus), Kept: keptOf(d),
		Kind: kindNames[d.Name.Kind], PhysicalName: d.Name.Name, Dispatched: d.Counts.Dispatched,
		Expired: d.Counts.Expired, EnqueuedBytes: d.Counts.Sizes.Sum, MemoryBytes: d.MemoryBytes,
		MemoryLimitBytes: d.MemoryLimitBytes, Durables: d.Durables, Cutoff: d.Cutoff.String(),
		Backlog: d.Messages, OldestMs: d.Oldest.Milliseconds(), OldestAtLeast: d.OldestAtLeast,
		StoredBytes: d.StoredBytes, InPerSecond: d.InPerSecond, OutPerSecond: d.OutPerSecond,
		Subscriptions:  d.Subscriptions,
		Unacknowledged: d.Unacknowledged, Resident: d.Resident, MessageBytes: Summary(d.Counts.Sizes),
		EnqueueMs: Summary(d.Counts.EnqueueMs), BlockedSends: d.Counts.BlockedSends,
		BlockedMs: d.Counts.BlockedMs, GetsDeadLetters: d.GetsDeadLetters,
		Policy: Policy{DeadLetterQueues: deadLetterQueues,
			ProducerFlowControl: d.Policy.Memory.ProducerFlowControl,
			Prioritized:         d.Policy.Dispatch.Prioritized,
			AlwaysRetroactive:   d.Policy.AlwaysRetroactive,
			MaxBrowsePageSize:   d.Policy.MaxBrowsePageSize, MaxPageSize: d.Policy.MaxPageSize,
			MaxProducersToAudit: d.Policy.MaxProducersToAudit, MaxAuditDepth: auditDepth,
			BlockedWarningMs: d.Policy.BlockedProducerWarningInterval.Milliseconds(),
			HasMemoryLimit:   d.Policy.Memory.LimitBytes > 0}}
}

var kindNames = [...]Kind{message.Queue: Queue, message.Topic: Topic, message.TempQueue: TempQueue,
	message.TempTopic: TempTopic}

// FromSums converts the core's totals.
func FromSums(s inspect.Sums) Counts {
	return Counts{Queues: s.Queues, Topics: s.Topics, TempQueues: s.TempQueues,
		TempTopics: s.TempTopics, Durables: s.Durables, Consumers: s.Consumers,
		Producers: s.Producers, Messages: s.Messages, Scheduled: s.Scheduled,
		Unconsumed: s.Unconsumed, Advisories: s.Advisories, Logins: s.Logins,
		ScheduledBytes: s.ScheduledBytes, MessageBytes: Summary(s.Sizes)}
}
