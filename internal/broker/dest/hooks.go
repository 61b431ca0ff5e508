package dest

import (
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// Hooks are the calls from destinations to the packages above them.
type Hooks struct {
	Flow          FlowControl
	Router        Router
	Transactions  Transactions
	Groups        Groups
	MessageGroups MessageGroups
	Moves         Moves
	Sharing       Sharing
	Retainer      Retainer
}

// Retainer is implemented by package retained.
type Retainer interface {
	// RetainedTime returns the Arrival for a message that is to be retained, or 0.
	RetainedTime(topic message.Destination, ageMicros int64) int64
	// StoreStaged stores a retained message with its commit, and replaces an earlier one of that
	// commit and topic. Later commits have higher numbers. DeleteStaged is called when the commit has
	// taken effect.
	StoreStaged(commit int64, t Target)
	DeleteStaged(commit int64, topic message.Destination)
	// EvictCopy removes a topic's retained message if it is a copy of another broker's.
	// EvictOldestCopy removes any such copy, and reports whether there was one.
	EvictCopy(topic message.Destination)
	EvictOldestCopy() bool
	// PageOut returns the recovery.PagedOut of a topic's retained message, or nil if the store does
	// not have that message. PageIn later calls done with the whole message, or with nil if it is no
	// longer the topic's retained message.
	PageOut(topic message.Destination) *message.Message
	PageIn(t Target, done func(*message.Message))
	// Version identifies a topic's retained message, which may be evicted, in a form that can be
	// stored.
	Version(topic message.Destination) []byte
	// Predates is called when a peer's message, which is about to be published, is older than a
	// consumer's durable subscription and skips it.
	Predates(c Consumer, t Target)
}

// Sharing is implemented by package sharing.
type Sharing interface {
	// Feed returns the shared subscriptions to which the caller must add a topic's message, and lists
	// them in the message, which must not be shared.
	Feed(topic *Destination, m *message.Message) []*Binding
	// WantedElsewhere reports whether members on other brokers receive a topic.
	WantedElsewhere(s *Durable, topic message.Destination) bool
	// CheckMember returns why a consumer may not join the shared subscription that it names, or nil.
	CheckMember(info *message.ConsumerInfo, r *access.Permissions) error
	// Loaded is called with each page that a durable subscription has read, before its dispatch.
	Loaded(s *Durable, page []*queue.Entry)
}

// Groups is implemented by package sessions.
type Groups interface {
	// GroupReads reports whether any session that has a shared subscription may read a topic, and
	// whether there is such a session at all.
	GroupReads(name string, topic message.Destination) (reads, exists bool)
}

// Moves is implemented by package sessions.
type Moves interface {
	// HadLeft reports whether a durable subscriber had moved away from a peer before a time, in ms
	// since the epoch. The subscription that it has left there collects only spare copies.
	HadLeft(subscriber network.DurableKey, peer message.BrokerID, wall int64) bool
}

// FlowControl is implemented by package ingress.
type FlowControl interface {
	// SpaceFreed asks for blocked sends to be retried at the end of the loop iteration.
	SpaceFreed()
	// AnyBlocked reports whether any destination has blocked sends, and HasBlocked whether d has.
	AnyBlocked() bool
	HasBlocked(d *Destination) bool
	// RefuseBlocked fails the blocked sends of a destination that is being removed.
	RefuseBlocked(d *Destination)
	// EachBlocking calls f with each destination whose lack of memory blocks sends.
	EachBlocking(f func(*Destination))
	// HasSpace reports whether a queue has space for a persistent message, or for another one.
	HasSpace(q *Destination, persistent bool) bool
	// DropReason returns why a virtual topic with dropOnResourceLimit skips its queue q, or "".
	DropReason(q *Destination, stored bool) message.Reason
	// TempReady releases the replies that wait for a temporary destination.
	TempReady(name message.Destination)
	// StoreLimitBytes returns storeUsage, or 0 for no limit.
	StoreLimitBytes() int64
}

// Router is implemented by package topicroutes.
type Router interface {
	// StoreForPeers gives a topic message to the topic's network durable subscriptions. It returns
	// the deposit that the other subscriptions must use.
	StoreForPeers(topic *Destination, k Deposit) Deposit
	// PublishToPeers offers a topic message to the bridges whose peers do not get it from a network
	// durable subscription.
	PublishToPeers(topic *Destination, m *message.Message)
	// RoutesChanged is called when the routes for a topic, which may be a wildcard, have changed.
	RoutesChanged(topic message.Destination)
}

// Transactions is implemented by package txn.
type Transactions interface {
	// Holding returns how many messages of a queue prepared XA branches have acknowledged, and the
	// id of the oldest such branch.
	Holding(d *Destination) (first message.TransactionID, n int64)
}

// Transaction is the Owner of queue entries that a transaction has sent or acknowledged.
type Transaction interface {
	// Committing reports whether the commit is being written.
	Committing() bool
}

// Subscriber is what local consumers and bridges' subscriptions have in common.
type Subscriber interface {
	// Label names the subscriber in logs and explanations.
	Label() string
	// Backlog returns the topic messages that wait for the subscriber.
	Backlog() *Backlog
	// TopicInFlight returns the number of a topic's messages that it has not acknowledged.
	TopicInFlight(topic *Destination) int
	// Detach is called when a destination of the subscriber is being removed.
	Detach(d *Destination)
}

// Consumer is a client's consumer. Package consumer implements it.
type Consumer interface {
	Subscriber
	// Number is unique, and higher for a later consumer.
	Number() uint64
	Info() *message.ConsumerInfo
	Conn() *conn.Conn
	// Decide applies the consumer's selector and other filters to a message.
	Decide(m *message.Message, redelivery int32) message.Decision
	// Publish offers a topic message and reports whether the consumer takes it. The consumer of a
	// durable subscription takes none, because it reads from the subscription's queue.
	Publish(topic *Destination, m *message.Message) bool
	// TopicSelector returns the selector, which never changes, and whether the consumer is a durable
	// subscription's.
	TopicSelector() (s *selector.Selector, durable bool)
	// Missed reports whether the consumer subscribed too late for a topic message that arrived at
	// that broker sequence, and has not recovered it since.
	Missed(id message.MessageID, sequence int64) bool
	// Capacity returns what the consumer can work off from one of its queues.
	Capacity(queue *Destination) Capacity
	// PassOver is called when a message of its queue goes to the consumers of another broker, because
	// they have asked for work.
	PassOver(m *message.Message, redelivery int32)
}

// Capacity is what a consumer can work off.
type Capacity struct {
	Free      int   // unused prefetch or link credit
	Room      int   // that, and a spare message so that it need not wait for a bridge
	SlowStart bool  // it may live for one message, and Free and Room allow for that
	Excess    int   // the messages that it has had beyond what its slow start allows
	ForJob    int   // the part of Room that its slow start allows only in case that it is a job
	PerHour   int64 // messages that it finishes in an hour of work; 0 if that is not known yet
	Dry       bool  // it takes none of the pending messages
	Asked     bool  // its last pull has found nothing, so it wants a message even if it is not Free
	Starved   bool  // it is Dry, and would take a message
}

// Bridge is a bridge's subscription. Package peering implements it.
type Bridge interface {
	Subscriber
	Subscription() *network.Subscription
	// Decide applies the bridge's filter to a message that reached d at the time arrived.
	Decide(d *Destination, m *message.Message, redelivery int32,
		arrived, now time.Duration) message.Decision
	// Publish offers a new topic message, and Republish one that is older than the subscription.
	Publish(topic *Destination, m *message.Message)
	Republish(topic *Destination, m *message.Message)
	// Missed is like Consumer.Missed.
	Missed(sequence int64) bool
	// RaiseMark answers queue.Host.RaiseMark for one of the subscription's queues.
	RaiseMark(d *Destination, s *queue.Cursor, seq uint64)
	// Close ends the subscription and informs the bridge.
	Close(why string)
}

// Events are the listeners for what happens to destinations and their messages.
type Events struct {
	// Created is not notified of the destinations that a start restores from the store.
	Created, Removed core.Listeners[*Destination]
	// Declared is notified of each destination that a reloaded configuration declares.
	Declared core.Listeners[message.Destination]
	// CreatedByOwner follows Created if a client has created a temporary destination of its own.
	CreatedByOwner core.Listeners[*Destination]
	// OwnerChanged is notified when the path to the owner of a temporary destination changes.
	OwnerChanged core.Listeners[*Destination]
	// CreatorLearned is notified when the creator of an existing temporary destination becomes known.
	CreatorLearned core.Listeners[*Destination]
	// OwnerLeaving is notified before a temporary destination ends with its connection. It stays if a
	// listener sets a path to its owner.
	OwnerLeaving core.Listeners[*Destination]
	// SelectorsCached is notified when a consumer has changed the cached selectors of a queue.
	SelectorsCached core.Listeners[message.Destination]
	// DispatchEnded is notified after a queue's dispatch pass.
	DispatchEnded core.Listeners[*Destination]
	// Unsubscribed is notified after a durable subscription has been removed.
	Unsubscribed core.Listeners[*Durable]
	// Withheld is notified after a start, when the message of a withheld entry has been read.
	// WithheldConsumed is notified in the write group that commits its acknowledgement.
	Withheld, WithheldConsumed core.Listeners[Withheld]
	// RetainedChanged is notified of the message that has replaced or cleared a topic's retained one.
	// There is no message if that has expired or was dropped for lack of memory.
	RetainedChanged core.Listeners[Target]
	// PoliciesChanged is notified after a reload has replaced the policies.
	PoliciesChanged core.Listeners[*policy.Map]

	Enqueued   core.Listeners[Enqueued]
	Dispatched core.Listeners[Dispatched]
	// Consumed is notified when a message leaves a queue or a durable subscription for any reason.
	Consumed, Expired, DeadLettered core.Listeners[Target]
}

// Target is a message and a destination that it is in or goes to.
type Target struct {
	Dest    *Destination
	Message *message.Message
}

// Enqueued says that a message has reached a queue or has been published to a topic.
type Enqueued struct {
	Target
	Taken bool // a non-durable subscriber or a bridge of the topic has taken it
}

// Dispatched says that a message has gone to a consumer or a bridge.
type Dispatched struct {
	Target
	Consumer message.ConsumerID
}

// MessageHandler takes messages away from their destination, as the statistics plugin does with
// requests. It sees a message after authorization and duplicate detection, and for a transaction at
// the commit. The sender's confirmation does not wait for anything that the handler stores.
type MessageHandler interface {
	// Wants reports whether the handler takes the message. It must have no side effects.
	Wants(t Target) bool
	Take(t Target)
}

// DeadLetter is a message that expired, was rejected by its consumer, or was discarded.
type DeadLetter struct {
	From    *Destination
	Message *message.Message // must not be modified
	Cause   string
	Expired bool
	// Discarded means that the backlog of a slow topic subscriber has exceeded its limit.
	Discarded bool
	// Rejected means that a client's consumer has given up on it, after Redelivery redeliveries.
	Rejected   bool
	Redelivery int32
	// Waiter is set if the message died on arrival. Pass it on to Destination.Put, so that the send
	// is confirmed when the dead letter is safe.
	Waiter journal.Waiter
}

// DeadLetterHandler decides what becomes of dead letters. The first handler that wants one takes
// it. If none does, the message is dropped and counted.
type DeadLetterHandler interface {
	// Wants must have no side effects.
	Wants(l DeadLetter) bool
	// Take runs in the write group that removes the original message, so whatever it stores is
	// atomic with that removal.
	Take(l DeadLetter)
}

// Attachment gives another package private state for each destination. The state is created on
// first use and disappears with the destination.
type Attachment[T any] struct{ index int }

// NewAttachment allocates an Attachment for the destinations of a registry.
func NewAttachment[T any](r *Registry) Attachment[T] {
	r.attachments++
	return Attachment[T]{r.attachments - 1}
}

// Peek returns the state, or nil if Get has not been called for the destination.
func (a Attachment[T]) Peek(d *Destination) *T {
	if a.index >= len(d.attached) {
		return nil
	}
	state, _ := d.attached[a.index].(*T)
	return state
}

// Get returns the state, which starts as the zero value.
func (a Attachment[T]) Get(d *Destination) *T {
	state := a.Peek(d)
	if state == nil {
		for a.index >= len(d.attached) {
			d.attached = append(d.attached, nil)
		}
		state = new(T)
		d.attached[a.index] = state
	}
	return state
}

// SpaceFreed passes on to FlowControl that memory or store space has been released.
func (r *Registry) SpaceFreed() { r.hooks.Flow.SpaceFreed() }
