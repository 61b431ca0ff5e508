package network

import (
	"time"

	"hopwire/internal/domain/message"
)

// Subscription is a network subscription: a consumer on the local broker whose deliveries cross a
// bridge.
type Subscription struct {
	Info   *message.ConsumerInfo // NetworkSubscription is set
	Peer   message.BrokerID      // where the deliveries go
	Filter Filter                // consulted for every message, before the window is charged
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
	// SeveralQueues marks a wildcard's subscription to a Hopwire peer. Each of its queues may use a
	// part of the window even while that is full.
	SeveralQueues bool
	// As is the local user whose permissions limit the deliveries; nil means no limit.
	As *message.Principal
	// Durable, if not nil, makes this the consumer of the network durable that Info names, and
	// supplies its metadata.
	Durable *DurableMetadata
	// Successor, if not 0, makes this the consumer of the unused durable subscription that Info names.
	// Its messages go only to the subscription with this number on another broker.
	Successor int64
	// Static means that the subscription comes from the configuration and not from consumers.
	Static bool
	// OneHop marks the advisory subscription of a Hopwire peer whose consumerTTL is 1. That peer acts
	// only on this broker's own consumers.
	OneHop bool
	// ForwardAhead delivers persistent messages before they are on disk.
	ForwardAhead bool
	// Renewed means that the subscription replaces one for the same consumers, which have therefore
	// already had their subscription recovery.
	Renewed bool
	// Unrestricted means that the subscription is a route, and that its connector neither adds to the
	// peer's demand nor leaves any out. Any other such connector to the peer has the same route.
	Unrestricted bool
	// InDoubtTimeout, if not 0, is stored by the broker for its next start. It is set when no
	// configured connector would supply the value.
	InDoubtTimeout time.Duration
	// Run is the peer's run id, or a value that no broker uses if another run of the peer may hold
	// unsettled messages. 0 means unknown.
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
// simply return. The subscription then ends as with Unsubscribe.
type Closer interface {
	Closed(reason string)
}

// Congestible is an optional interface of a Sink that knows whether its peer keeps up.
type Congestible interface {
	// Congestion returns how the peer treats the persistent or the other messages of a queue.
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
	// Blocked means that the peer had no space for messages, which have been taken back.
	Blocked
	// DueForProbe is Blocked, but the next message may cross to test whether the peer has space again.
	DueForProbe
)

// Namer is an optional interface of a Sink that knows its consumers' destinations.
type Namer interface {
	// Named reports whether a consumer subscribed to exactly the subscription's destination. Otherwise
	// the destination comes from a connector's lists or from narrowing a pattern. The subscription is
	// woken when Named becomes true.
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

// ConsumerSet is an optional interface of a Sink that knows its consumers' ids.
type ConsumerSet interface {
	// All reports whether every remote consumer matches. If so, the next new consumer causes a rescan.
	All(match func(message.ConsumerID) bool) bool
}

// Remarker is an optional interface of a Sink. Remark returns a sentence for operators about the
// reason why messages are waiting or in flight, or "". If the sentence ends with an instruction,
// fix repeats that. p is the destination's policy.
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
	// Publication is that of a message in a network durable, in the form for a link. It is zero if the
	// message has none.
	Publication Publication
	// ToSpoke is set with Publication if the peer has said that it has no other peer.
	ToSpoke bool
}

// Filter decides whether a message may cross now. Gate and Decide only read the message and the
// bridge's state; their one side effect is that they may request a keep-alive.
type Filter interface {
	// Gate is called once per loop iteration, before any message is examined. A refusal excludes the
	// whole subscription from dispatch until its retry trigger fires.
	Gate(now time.Duration) message.Decision
	// Decide decides for one message.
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

// SuppressingFilter is a Filter whose subscription may suppress other paths to its consumers.
type SuppressingFilter interface {
	// NoteStranded says that a message which no local consumer wants may not take this path.
	NoteStranded()
}

// Candidate is one queue entry as a Filter sees it.
type Candidate interface {
	Message() *message.Message
	// Arrived is when the message reached this broker, on the monotonic clock. For messages older than
	// the process it is negative, clamped so that delays restart at most at their full length.
	Arrived() time.Duration
	Now() time.Duration
	// LocalConsumer reports whether the destination has a consumer that is neither a network
	// subscription nor a browser. With matching set, the consumer's selector must also match.
	LocalConsumer(matching bool) bool
	// Underway reports whether the message is being routed to another broker's consumers, so that it
	// may return to a visited broker if its route does.
	Underway() bool
	// OriginReaches reports whether a queue's message may cross a link whatever hops it has made: no
	// local consumer wants it, and its origin could have sent it to the peer's consumers. With
	// isSuccessor, the peer has replaced the origin, so the crossing is a replay, and the local
	// consumers are not considered.
	OriginReaches(c *Channel) (reaches, isSuccessor bool)
	// Replay returns the replay and rate settings of the destination's policy.
	Replay() Replay
}

// Settlement is how a delivery ends.
type Settlement uint8

// The settlements.
const (
	Acked       Settlement = iota // the peer has it: remove it
	Returned                      // it never arrived: put it back, redelivery count unchanged
	Redelivered                   // it may have arrived: put it back, marked as redelivered
	InDoubt                       // it may have arrived: hold it until the peer answers a query
	Poisoned                      // it cannot be forwarded: dead-letter it
	Skipped                       // no subscriber selects it: remove it from its network durable
)

// Peer identifies the broker that forwarded a message.
type Peer struct {
	ID      message.BrokerID
	Name    string
	Hopwire bool // it acknowledges by queue entry and can be queried
	// Prefetch is how many messages the peer may have in flight per destination; 0 means unknown.
	Prefetch int
	// PerConsumer means that Prefetch applies to each local consumer separately.
	PerConsumer bool
	// Forces means that the peer also keeps network durables for non-durable consumers (forceDurable).
	Forces bool
	// OneHop means a Hopwire peer whose consumerTTL is 1; see Subscription.OneHop.
	OneHop bool
	// As is the local user whose permissions limit the peer's sends; nil means no limit.
	As *message.Principal
}

// Event is a bridge's notification to the local broker.
type Event struct {
	Peer message.BrokerInfo
	// Link identifies the link by its local connection. Two connectors may lead to one peer, and a new
	// link may start before its predecessor is known to have ended.
	Link            message.ConnectionID
	Started         bool // false means stopped
	CreatedByDuplex bool
	Duplex          bool // the peer also forwards over the link
	RemoteIP        string
	Temps           bool             // the link learns of the peer's temporary destinations
	Failed          *message.Message // set for a ForwardFailure, which uses Peer but not Started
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
	// Awaited is not an option of the policy. It says that a consumer waits for this Candidate, so its
	// return is not slowed down like that of a message which nobody takes.
	Awaited bool
	// OwnerHasLeft is not an option either. It says that the Candidate is a reply whose requester has
	// been connected to this broker.
	OwnerHasLeft bool
}
