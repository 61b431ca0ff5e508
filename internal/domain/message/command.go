package message

// Header is common to all commands. It has the sender's command number and whether a response is
// wanted.
type Header struct {
	CommandID        int32
	ResponseRequired bool
	// NeverResent says that a send's client waits for no confirmation, although its protocol's front
	// wants the response. It is not encoded or stored.
	NeverResent bool
}

// Head returns the header. A struct that embeds Header thereby implements Command.
func (h *Header) Head() *Header { return h }

// Command is anything that a broker exchanges with a client or peer: a *Message, or a pointer to
// another struct of this package that embeds Header.
type Command interface{ Head() *Header }

// ConnectionInfo opens a connection (OpenWire 3).
type ConnectionInfo struct {
	Header
	ID                    ConnectionID
	ClientID              string
	UserName              string
	Password              string
	ClientIP              string
	BrokerPath            []BrokerID
	BrokerMasterConnector bool
	Manageable            bool
	ClientMaster          bool
	FaultTolerant         bool
	FailoverReconnect     bool
}

// SessionInfo opens a session (OpenWire 4).
type SessionInfo struct {
	Header
	ID SessionID
}

// ConsumerInfo opens a consumer (OpenWire 5).
type ConsumerInfo struct {
	Header
	ID                         ConsumerID
	Destination                Destination
	DestinationOptions         string // the text after "?" in the destination's name
	Selector                   string
	ClientID                   string
	SubscriptionName           string // set for a durable subscription
	PrefetchSize               int32
	MaximumPendingMessageLimit int32
	Priority                   int8
	Browser                    bool
	DispatchAsync              bool
	NoLocal                    bool
	Exclusive                  bool
	Retroactive                bool
	OptimizedAcknowledge       bool
	NoRangeAcks                bool
	NetworkSubscription        bool
	BrokerPath                 []BrokerID
	NetworkConsumerPath        []ConsumerID
	Filter                     *NetworkFilter // additionalPredicate

	// RetainedOnly limits Retroactive to retained messages, as MQTT requires. OpenWire has no such
	// field; see network.RetainedOnlyProperty.
	RetainedOnly bool
	// AckedOnDelivery means that the front acknowledges each message when it writes it to the socket,
	// as for STOMP's ack:auto. OpenWire has no such mode.
	AckedOnDelivery bool
	// PrefetchIsChosen means that the operator has set PrefetchSize on the connector. A policy does
	// not replace it, even if it equals a client's default.
	PrefetchIsChosen bool
}

// NetworkFilter is the condition a bridge attaches to its subscription (OpenWire 91).
type NetworkFilter struct {
	Broker      BrokerID
	MessageTTL  int32
	ConsumerTTL int32
}

// ProducerInfo opens a producer (OpenWire 6). A zero Destination is an anonymous producer.
type ProducerInfo struct {
	Header
	ID            ProducerID
	Destination   Destination
	BrokerPath    []BrokerID
	DispatchAsync bool
	WindowSize    int32 // bytes; 0 disables the window
}

// DestinationOp is the operation of a DestinationInfo.
type DestinationOp uint8

// The operations of DestinationInfo.
const (
	AddDestination    DestinationOp = 0
	RemoveDestination DestinationOp = 1
)

// DestinationInfo creates or removes a destination (OpenWire 8).
type DestinationInfo struct {
	Header
	Connection  ConnectionID
	Destination Destination
	Op          DestinationOp
	Timeout     int64 // ms
	BrokerPath  []BrokerID
}

// RemoveInfo closes a connection, session, consumer or producer (OpenWire 12). LastDelivered is the
// broker sequence of the last message that the application saw, or one of the LastDelivered
// constants.
type RemoveInfo struct {
	Header
	Object        any // ConnectionID, SessionID, ConsumerID or ProducerID
	LastDelivered int64
}

// Special values of RemoveInfo.LastDelivered.
const (
	LastDeliveredUnset   int64 = -1 // nothing was delivered
	LastDeliveredUnknown int64 = -2
	// LastDeliveredAny is not OpenWire's. It is for a client that closes a consumer in order and does
	// not say what it has seen. Its messages are marked as redelivered, but no attempt is counted.
	LastDeliveredAny int64 = -3
)

// RemoveSubscriptionInfo deletes a durable subscription (OpenWire 9).
type RemoveSubscriptionInfo struct {
	Header
	Connection       ConnectionID
	ClientID         string
	SubscriptionName string
}

// TransactionType is the operation of a TransactionInfo.
type TransactionType uint8

// The types of TransactionInfo.
const (
	Begin TransactionType = iota
	Prepare
	CommitOnePhase
	CommitTwoPhase
	Rollback
	Recover
	Forget
	End
)

// TransactionInfo drives a transaction (OpenWire 7).
type TransactionInfo struct {
	Header
	Connection ConnectionID
	ID         TransactionID
	Type       TransactionType
}

// AckType is the kind of a MessageAck.
type AckType uint8

// The types of MessageAck, with their OpenWire values.
const (
	DeliveredAck   AckType = 0 // reached the client; frees prefetch but removes nothing
	PoisonAck      AckType = 1 // cannot be consumed; goes to the dead letter queue
	StandardAck    AckType = 2 // consumed, first to last in dispatch order
	RedeliveredAck AckType = 3 // the client will redeliver it itself
	IndividualAck  AckType = 4 // only Last is consumed
	UnmatchedAck   AckType = 5 // never on the wire
	ExpiredAck     AckType = 6 // expired in the client
)

// MessageAck acknowledges deliveries (OpenWire 22). A zero First means "from the start".
type MessageAck struct {
	Header
	Destination Destination
	Transaction TransactionID
	Consumer    ConsumerID
	Type        AckType
	First       MessageID
	Last        MessageID
	HasFirst    bool
	HasLast     bool
	Count       int32
	PoisonCause *Throwable
}

// MessagePull requests one message (OpenWire 20). Timeout is in ms: -1 does not wait, and 0 waits
// indefinitely.
type MessagePull struct {
	Header
	Consumer      ConsumerID
	Destination   Destination
	Timeout       int64
	CorrelationID string
	MessageID     MessageID
}

// MessageDispatch delivers a message to a consumer (OpenWire 21). A nil Message ends a browse or
// answers a pull that found nothing.
type MessageDispatch struct {
	Header
	Consumer          ConsumerID
	Destination       Destination
	Message           *Message
	RedeliveryCounter int32
}

// ProducerAck frees part of a producer's window (OpenWire 19).
type ProducerAck struct {
	Header
	Producer ProducerID
	Size     int32 // bytes
}

// ConsumerControl changes or closes a consumer (OpenWire 17).
type ConsumerControl struct {
	Header
	Consumer    ConsumerID
	Destination Destination
	Close       bool
	Prefetch    int32
	Flush       bool
	Start       bool
	Stop        bool
}

// ConnectionControl instructs a client, for example to reconnect elsewhere (OpenWire 18).
type ConnectionControl struct {
	Header
	Close               bool
	Exit                bool
	FaultTolerant       bool
	Resume              bool
	Suspend             bool
	ConnectedBrokers    string
	ReconnectTo         string
	RebalanceConnection bool
	Token               []byte
}

// ConnectionError reports the failure of a command that wanted no response (OpenWire 16).
type ConnectionError struct {
	Header
	Exception  *Throwable
	Connection ConnectionID
}

// ControlCommand carries free text (OpenWire 14). Hopwire peers use it for their own protocol.
type ControlCommand struct {
	Header
	Command string
	// Optional is not sent. It means that the connection stays open if the command exceeds the peer's
	// limits.
	Optional bool
	// Order is not sent either.
	Order Order
}

// FlushCommand only requests a response (OpenWire 15).
type FlushCommand struct{ Header }

// KeepAliveInfo is the heartbeat of an idle connection (OpenWire 10).
type KeepAliveInfo struct{ Header }

// ShutdownInfo announces the end of a connection (OpenWire 11).
type ShutdownInfo struct{ Header }

// BrokerInfo introduces a broker (OpenWire 2).
type BrokerInfo struct {
	Header
	ID                BrokerID
	Name              string
	URL               string
	NetworkConnection bool
	Duplex            bool
	Slave             bool
	Master            bool
	FaultTolerant     bool // faultTolerantConfiguration
	NetworkProperties string
	UploadURL         string
	ConnectionID      int64
	Peers             []*BrokerInfo
	// Subscribers is the list that a duplex peer sent between its BrokerInfo and its login. It is not
	// part of this frame.
	Subscribers *BrokerSubscriptionInfo
}

// BrokerSubscriptionInfo lists durable subscriptions for a peer (OpenWire 92, version 12).
type BrokerSubscriptionInfo struct {
	Header
	Broker        BrokerID
	Name          string
	Subscriptions []*ConsumerInfo
}

// Response answers a command (OpenWire 30 to 34). Exception is set if the command failed. Data,
// Array and Result are for the few commands that return a value.
type Response struct {
	Header
	Correlation int32
	Exception   *Throwable
	Data        Command
	Array       []TransactionID // RECOVER
	Result      int32           // PREPARE
	Shape       ResponseShape
}

// ResponseShape says which value a Response carries.
type ResponseShape uint8

// The shapes of a Response.
const (
	PlainResponse ResponseShape = iota
	DataResponse
	DataArrayResponse
	IntegerResponse
)

// Unknown is a command that the broker ignores, apart from responding if required. Type is its
// OpenWire type id.
type Unknown struct {
	Header
	Type uint8
}

// Throwable is an exception in its wire form: a Java class name and a message.
type Throwable struct {
	Class   string
	Message string
	Cause   *Throwable
	// Kind lets a protocol front choose its own error code, which Class cannot: six kinds share one
	// class. It is not sent over OpenWire, so it is Internal in an exception that came from a peer.
	Kind ErrorKind
}

func (t *Throwable) Error() string {
	if t.Message == "" {
		return t.Class
	}
	return t.Message
}

// Oversized stands in for a message that exceeds the receiver's frame limit. Message has only the
// fields that precede the body. Cause states the size and the limit.
type Oversized struct {
	*Message
	Cause error
}

// Err returns the error for the sender.
func (o *Oversized) Err() error {
	return Errorf(Limit, "message %s to %s: %w", o.ID, o.Destination, o.Cause)
}

// IsOptional reports whether c is a ControlCommand with Optional.
func IsOptional(c Command) bool {
	control, ok := c.(*ControlCommand)
	return ok && control.Optional
}
