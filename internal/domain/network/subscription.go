package network

import (
	"time"

	"hopwire/internal/domain/message"
)

// Subscription is a network subscription: a consumer on the local broker whose deliveries cross a
// bridge.
type Subscription struct {
	Info   *message.ConsumerInfo // its NetworkSubscription flag is set
	Peer   message.BrokerID      // where the deliveries go
	Filter Filter                // consulted for every message, before the message takes window space
	Sink   Sink
	// RemoteDemand is advertised to Hopwire peers.
	RemoteDemand
	// Addresser is set for a topic on a routed link.
	Addresser Addresser
	// Weighted gives the subscription one round-robin share of a queue per consumer behind it.
	Weighted bool
	// Decreased means that the connector has decreaseNetworkConsumerPriority.
	Decreased bool
	// Hopwire means that the peer is a Hopwire broker, which can be queried after a crash. For that,
	// the broker keeps a durable high-water mark above every sequence that it delivers here.
	Hopwire bool
	// SeveralQueues marks a wildcard subscription to a Hopwire peer. Each matching queue may have a
	// few messages in flight even while the subscription's window is full.
	SeveralQueues bool
	// As is the local user whose permissions limit the deliveries; nil means no limit.
	As *message.Principal
	// HasLoggedIn means that the peer has opened a duplex bridge, with As as its login.
	HasLoggedIn bool
	// Durable, if not nil, makes this the consumer of the network durable that Info names, and
	// supplies its metadata.
	Durable *DurableMetadata
	// Successor, if not 0, makes this the consumer of the inactive durable subscription that Info
	// names. Its messages move to the durable subscription with this number on another broker.
	Successor int64
	// Static means that the subscription comes from the configuration and not from consumers.
	Static bool
	// Offloads means that the subscription comes from Channel.Offload. It is Static too. It is not
	// advertised, because it would draw other brokers' messages to a broker that is full.
	Offloads bool
	// OneHop marks the advisory subscription of a Hopwire peer whose consumerTTL is 1. That peer acts
	// only on this broker's own consumers.
	OneHop bool
	// ForwardAhead delivers persistent messages before they are on disk.
	ForwardAhead bool
	// Renewed means that the subscription replaces one for the same consumers, which have therefore
	// already had their subscription recovery.
	Renewed bool
	// Unrestricted means that the subscription is a route, and that its connector serves all of the
	// peer's consumers and no others. All such connectors to one peer therefore have the same route.
	Unrestricted bool
	// InDoubtTimeout, if not 0, is stored by the broker for its next start. It is set when no
	// configured connector would supply the value.
	InDoubtTimeout time.Duration
	// Run identifies the peer's current process. It is SeveralRuns if an earlier process of the peer
	// may hold unsettled messages, and 0 if it is unknown.
	Run int64
}

// ConsumersBroker returns the broker to whose consumers the subscription leads.
func (s *Subscription) ConsumersBroker() message.BrokerID {
	if len(s.Info.BrokerPath) == 0 {
		return s.Peer
	}
	return s.Info.BrokerPath[0]
}

// Sink receives the deliveries of a network subscription.
type Sink interface {
	// Deliver takes one delivery, and reports whether it wants more before the next Settle or Ready.
	Deliver(d Delivery) (more bool)
}

// Closer is an optional interface of a Sink. The broker calls Closed when it closes the
// subscription on its own initiative, so that the sink can settle the deliveries that must not
// simply be requeued. The subscription then ends as with Unsubscribe.
type Closer interface {
	Closed(reason string)
}

// Congestible is an optional interface of a Sink that knows whether its peer keeps up.
type Congestible interface {
	// Congestion returns whether the peer accepts a queue's persistent or non-persistent messages.
	Congestion(queue message.Destination, persistent bool) Congestion
}

// Congestion says how a peer treats some messages. The zero value means that it accepts them.
type Congestion uint8

// The kinds of congestion.
const (
	Uncongested Congestion = iota
	// Overdue means that a message has been unconfirmed for seconds. The link or the peer may only be
	// slow.
	Overdue
	// Blocked means that the peer had no space for some messages, and this broker has requeued them.
	Blocked
	// DueForProbe is Blocked, but the next message may cross to test whether the peer has space again.
	DueForProbe
)

// Namer is an optional interface of a Sink that knows its consumers' destinations.
type Namer interface {
	// Named reports whether a remote consumer has subscribed to exactly the subscription's
	// destination, rather than the bridge deriving it from a connector's lists or a wider pattern. The
	// subscription is woken when Named becomes true.
	Named() bool
}

// Describer is an optional interface of a Sink that updates its subscription's RemoteDemand.
type Describer interface {
	// IsDescriptionDue reports whether the Filter already follows a change of the remote consumers
	// that the RemoteDemand does not show yet.
	IsDescriptionDue() bool
}

// Skipper is an optional interface of the Sink of a network durable subscription.
type Skipper interface {
	// Skips reports whether the selectors on the peer are known, and none matches a message. The
	// durable subscribers for which hasLeft is true do not count.
	Skips(m *message.Message, hasLeft func(DurableKey) bool) bool
}

// SubscriberSet is an optional interface of the Sink of a topic's subscription.
type SubscriberSet interface {
	// HasSubscriberFor reports whether a client on the peer itself is known to select a message. The
	// selectors of the subscribers beyond the peer are not known.
	HasSubscriberFor(m *message.Message) bool
}

// ConsumerSet is an optional interface of a Sink that knows its consumers' ids.
type ConsumerSet interface {
	// All reports whether match is true for every remote consumer. If so, the queue is dispatched
	// again when the next remote consumer opens.
	All(match func(message.ConsumerID) bool) bool
}

// Remarker is an optional interface of a Sink. Remark returns a sentence for operators that
// explains why messages are waiting or in flight, or "". If the sentence ends with an instruction,
// fix is that instruction alone. p is the destination's policy.
type Remarker interface {
	Remark(r message.Reason, p Replay, now time.Duration) (remark, fix string)
}

// Delivery is one message being forwarded to a peer. It belongs to the subscription until it is
// settled.
type Delivery struct {
	Ref        message.EntryRef
	Message    *message.Message // shared: Clone before changing
	Redelivery int32
	Topic      bool
	// Publication has the age and the known subscribers of a message from a network durable. It is
	// zero if none was stored with the message.
	Publication Publication
	// ToSpoke means that the peer is a spoke. It matters only if Publication is set.
	ToSpoke bool
}

// Filter decides whether a message may cross now. Gate and Decide only read the message and the
// bridge's state; their one side effect is that they may request a keep-alive.
type Filter interface {
	// Gate is called once per loop iteration, before any message is examined. A refusal excludes the
	// whole subscription from dispatch until the event or time that the Decision names.
	Gate(now time.Duration) message.Decision
	// Decide returns whether one message may cross now.
	Decide(c Candidate) message.Decision
	// Took reports that a message of dest was handed to the sink, for rate limits. p is the
	// destination's policy.
	Took(dest message.Destination, p Replay, now time.Duration)
}

// SelectiveFilter is a Filter that knows its remote consumers' selectors.
type SelectiveFilter interface {
	// Lookup describes the messages that Decide may let cross, for the indexes of a deep queue.
	Lookup() message.Lookup
}

// SuppressingFilter is a Filter whose subscription may keep redundant paths to its consumers shut.
type SuppressingFilter interface {
	// NoteStranded says that the filter has refused a message that no local consumer wants either.
	NoteStranded()
}

// Candidate is one queue entry as a Filter sees it.
type Candidate interface {
	Message() *message.Message
	// Arrived is when the message reached this broker, on the monotonic clock. It is negative for a
	// message from before the broker's start, and never makes a delay longer than its full length.
	Arrived() time.Duration
	Now() time.Duration
	// LocalConsumer reports whether the destination has a consumer that is neither a network
	// subscription nor a browser. With matching set, the consumer's selector must also match.
	LocalConsumer(matching bool) bool
	// Underway reports whether the message is being routed to another broker's consumers. Such a
	// message may return to a broker that it has visited, if its route leads there.
	Underway() bool
	// OriginReaches reports whether a queue's message may cross link c despite its TTL, because no
	// local consumer wants it and its origin could have sent it to the peer's consumers directly.
	// isSuccessor means that the peer has replaced the origin. The crossing then counts as a replay,
	// and the local consumers are not considered.
	OriginReaches(c *Channel) (reaches, isSuccessor bool)
	// GroupPrefers reports whether the message's group keeps it from the subscription rival, because
	// the subscription own can take it to a consumer for which the group's order holds.
	GroupPrefers(own, rival message.ConsumerID) bool
	// Replay returns the replay and rate settings of the destination's policy.
	Replay() Replay
}

// Settlement is how a delivery ends.
type Settlement uint8

// The settlements.
const (
	Acked       Settlement = iota // the peer has the message: remove it
	Returned                      // the message never arrived: requeue it unchanged
	Redelivered                   // it may have arrived: requeue it with the redelivered flag
	InDoubt                       // it may have arrived: hold it until the peer answers a query
	Poisoned                      // the message cannot be forwarded: dead-letter it
	Skipped                       // no subscriber selects it: remove it from its network durable
)

// Peer identifies the broker that forwarded a message.
type Peer struct {
	ID      message.BrokerID
	Name    string
	Hopwire bool // the peer is Hopwire, and can be queried about messages in doubt
	// Prefetch is how many messages the peer may have in flight per destination; 0 means unknown.
	Prefetch int
	// PerConsumer means that Prefetch applies to each local consumer separately.
	PerConsumer bool
	// Forces means that the peer also keeps network durables for non-durable consumers (forceDurable).
	Forces bool
	// OneHop means a Hopwire peer whose consumerTTL is 1, which acts only on this broker's consumers.
	OneHop bool
	// As is the local user whose permissions limit the peer's sends; nil means no limit.
	As *message.Principal
	// HasLoggedIn means that the peer has opened a duplex bridge, with As as its login.
	HasLoggedIn bool
}

// Event is a bridge's notification to the local broker.
type Event struct {
	Peer message.BrokerInfo
	// Link identifies the link by its local connection. Two connectors may lead to one peer, and a new
	// link may start before its predecessor is known to have ended.
	Link            message.ConnectionID
	Started         bool // false means stopped
	Hopwire         bool // the peer is a Hopwire broker
	CreatedByDuplex bool
	Duplex          bool // the peer also forwards over the link
	RemoteIP        string
	Temps           bool             // the link learns of the peer's temporary destinations
	Failed          *message.Message // the message that could not be forwarded; Started is then unused
	Cause           string
}

// Replay holds the options of conditionalNetworkBridgeFilterFactory for one destination; the zero
// value is the default filter.
type Replay struct {
	WhenNoConsumers bool          // replayWhenNoConsumers
	SelectorAware   bool          // selectorAware
	Delay           time.Duration // replayDelay; 0 is none
	RateLimit       int           // rateLimit: deliveries per RateDuration; 0 is no limit
	RateDuration    time.Duration // rateDuration
	// Awaited is not an option of the policy. It says that a remote consumer waits for the message,
	// which therefore skips the delay that otherwise grows with each return to a broker.
	Awaited bool
	// OwnerHasLeft is not an option of the policy. It says that the message is for a temporary
	// destination whose owner has had a connection to this broker that has ended.
	OwnerHasLeft bool
}
