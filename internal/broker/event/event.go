// Package event defines the events that the core reports to its owner, which logs them.
package event

import (
	"hopwire/internal/domain/message"
)

// Kind classifies an Event.
type Kind uint8

// The kinds of events.
const (
	ConnectionOpened Kind = iota
	ConnectionClosed
	ConnectionRefused
	ConnectionEnded   // by the broker, in the normal course of things; Text says why
	ConnectionDropped // the same, because of a fault
	DestinationAdded
	DestinationRemoved
	DestinationInactive // removed by gcInactiveDestinations
	MessageDropped      // Reason says why, Text names the message
	DeadLettered
	SendBlocked // the first blocked send of a destination, or the first queued commit
	SendRefused
	StoreProblem // the store or the temp store is full, damaged or has failed
	DuplicateDetected
	ForwardReclaimed // a peer took back a forward that was blocked by flow control
	DoubtReleased    // in-doubt messages were released without an answer from the peer
	DoubtResolved    // a peer has answered for in-doubt messages through another broker
	ConsumerAborted  // by a slowConsumerStrategy
	ConsumerWarning  // a consumer asked for something that cannot work
	SendWarning      // a message is not treated as its sender intended
	SubscriptionRemoved
	PeerWarning // a peer broke the protocol, or two brokers have the same name
	AccessDenied
	BridgeConnected // a peer's bridge to this broker
	BridgeDisconnected
	XARecovered        // a prepared XA branch was found at startup
	XAForced           // an XA branch was completed without its transaction manager
	AdminAction        // an operator's purge, deletion or adoption is durable
	DemandWithheld     // a consumer is not advertised to an ActiveMQ peer
	DestinationRefused // a client may not create it because of maxDestinations
	Logged             // by the loggingBrokerPlugin
	WatchStarted       // by a Client, or By an operator
	PeerRetired        // nothing waits for it any more
	LoginHeld          // it cannot be checked now, and is tried again
	PeerEmptied        // it has returned with another store
)

// Event is one occurrence that deserves a log line.
type Event struct {
	Kind    Kind
	Reason  message.Reason
	Dest    message.Destination
	Peer    string            // the peer's name
	Message message.MessageID // set for DoubtReleased
	Text    string            // one line: the subject, the occurrence and any remedy
	By      string            // the operator who asked for it, if known
	// Of names the client, user or peer concerned. The log folds repeated events only if this
	// field is equal.
	Of    string
	Count int64
	// Surveyed is the id of Peer if its one-way bridge carries the questions of hopwire explain.
	Surveyed message.BrokerID
	Client   *Client // whose connection is concerned
}

// Client identifies a connection in the log.
type Client struct {
	Protocol, ID, User, Address string
}
