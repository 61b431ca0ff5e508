package network

import (
	"hopwire/internal/domain/message"
)

// SurveyPrefix begins the text of the ControlCommands of a survey. The core passes them on without
// reading further; package manage/survey defines the rest.
const SurveyPrefix = controlPrefix + "2 "

// Channel is a link to a Hopwire peer, as surveys and package broker/network/channels use it. It
// works in both directions, even on a one-way bridge. The fields from Carrier to AfterRoundTrip are
// set only if Forwards is.
type Channel struct {
	Peer     message.BrokerID
	PeerName string
	Dialled  bool        // this broker has opened the connection
	Address  PeerAddress // where the link leads; set only if Forwards is true
	// As is the local user whose permissions limit the link; nil means no limit.
	As *message.Principal
	// Carries reports whether the network connector's included and excluded destinations permit a
	// destination. It is nil if the connector has no such lists, or belongs to the peer.
	Carries func(message.Destination) bool
	// Terms are the network connector's settings.
	Terms LinkTerms
	// Forwards and Receives are the directions in which messages cross.
	Forwards, Receives bool
	Carrier            Carrier
	Lender             Lender
	// Offload starts or stops forwarding a queue for which the peer has no consumer.
	Offload func(queue message.Destination, on bool)
	// AfterDemand calls f in a later event, once this broker has passed on every advisory that the
	// peer has sent so far about the consumers on broker origin.
	AfterDemand func(origin message.BrokerID, f func())
	// HasDemand reports whether the bridge serves all topic subscribers that the peer had when the
	// link opened.
	HasDemand func() bool
	// SeesConsumersOf reports whether the bridge receives advisories of the peer's consumers of a
	// destination. SeesAllConsumers means that no destinationFilter hides any consumer.
	SeesConsumersOf  func(message.Destination) bool
	SeesAllConsumers bool
	// AfterRoundTrip calls f when all that the peer has sent so far has arrived, unless the link ends.
	AfterRoundTrip func(f func())
	Out            Output
	Closed         bool
	// ServesAll means that the bridge has subscribed for all of the peer's demand, that its connector
	// leaves out no destination, and that the peer has responded recently.
	ServesAll bool
	// PeerIsHub means that the peer has said that it has more than HubLinks peers.
	PeerIsHub bool
}

// Carrier forwards the messages of a durable subscription whose subscriber has changed brokers.
type Carrier interface {
	// Refuses returns why the link never carries a message, or "".
	Refuses(m *message.Message) message.Reason
	// Carry sends a message. It calls done in a later event, with the peer's answer or with an error
	// if the link ends first.
	Carry(m *message.Message, done func(error))
}

// Output is the sending side of a Channel.
type Output interface {
	Send(c message.Command)
	// Room is false while much data waits for the peer to read it.
	Room() bool
}

// InputWatcher is an Output that sees the bytes of a command which is still arriving.
type InputWatcher interface {
	// WatchInput returns nil, or a function that reports whether a byte has arrived since its last
	// call.
	WatchInput() (heard func() bool)
}

// SurveyReceiver is called on the loop with each survey command that arrives on a channel.
type SurveyReceiver func(from *Channel, text string)

// RemoteConsumer is a client's consumer on another broker, as a bridge knows it from advisories.
type RemoteConsumer struct {
	Broker      message.BrokerID
	ID          message.ConsumerID
	Destination message.Destination
	Selector    string
}

// Traffic describes a link that is compressed or limited in bandwidth. The counts are bytes since
// the link started; those on the wire are after compression, without TCP and TLS.
type Traffic struct {
	Compressed               bool
	MaxBytesPerSecond        int64 // in each direction; 0 is no limit
	Sent, SentOnWire         int64
	Received, ReceivedOnWire int64
}

// Dials tells a broker which links its network connectors may still open.
type Dials interface {
	// FirstDial returns the name of a connector whose first attempt to connect has not ended, or "".
	FirstDial() string
	// MayDial reports whether any connector, and whether a duplex one, may lead to a peer.
	MayDial(peer message.BrokerID) (byAny, byDuplex bool)
}
