package hopwire

import "hopwire/internal/manage"

// The types of Broker.Status and Broker.Explain. hopwire status --json prints the same values, and
// docs/reference/status-json.md describes every field. Times are in milliseconds, and sizes count
// messages unless their name ends in Bytes. To list the fields of a type, run for example
//
//	go doc hopwire/internal/manage.Status
type (
	// Status is a snapshot of a broker; see Broker.Status.
	Status = manage.Status
	// List is a slice that is [] rather than null in JSON when it is empty.
	List[T any] = manage.List[T]
	// Totals are a broker's counters since its start.
	Totals = manage.Totals
	// ReasonCount is how often something was refused, dropped or suppressed for one reason.
	ReasonCount = manage.ReasonCount
	// Connector is a transport connector whose port is open.
	Connector = manage.Connector
	// Limit is something that can run out, with its use.
	Limit = manage.Limit
	// Certificate is a certificate or revocation list that the broker uses for TLS.
	Certificate = manage.Certificate
	// Deployment is a set of files that hopwire deploy has installed.
	Deployment = manage.Deployment
	// Destination is a queue or topic, with its counters and users.
	Destination = manage.Destination
	// Subscription is a durable subscription.
	Subscription = manage.Subscription
	// Transaction is a prepared XA branch.
	Transaction = manage.Transaction

	// Group is one member's view of the brokers that keep a replicated store.
	Group = manage.Group
	// Member is a broker of a Group.
	Member = manage.Member
	// MemberLink is a link between two members of a Group that has a fault.
	MemberLink = manage.MemberLink
	// DiskFault describes a store whose writes or reads make no progress.
	DiskFault = manage.DiskFault

	// Bridge is a network bridge; see Broker.Bridges and Setup.Bridges.
	Bridge = manage.Bridge
	// Demand is a bridge's subscription to one destination.
	Demand = manage.Demand
	// Parked is a destination that a bridge has paused because the peer refuses its messages.
	Parked = manage.Parked
	// Incoming is a one-way bridge from a peer to this broker.
	Incoming = manage.Incoming

	// Explanation says why the messages of a queue wait; see Broker.Explain. Its String method
	// gives a few lines of text.
	Explanation = manage.Explanation
	// ExplanationRow is one reason, with the number of messages to which it applies.
	ExplanationRow = manage.ExplanationRow
	// Rates describes a backlog behind consumers that work, but too slowly.
	Rates = manage.Rates
	// ConsumerRate is a consumer of Rates.
	ConsumerRate = manage.ConsumerRate
	// Departure counts the messages that have left a destination in one way.
	Departure = manage.Departure
	// Oldest is the oldest message of an ExplanationRow.
	Oldest = manage.Oldest
	// ExplanationOfWay says why a bridge forwards nothing from the queue.
	ExplanationOfWay = manage.ExplanationOfWay
	// CommandLines are the commands that a fix names.
	CommandLines = manage.CommandLines
	// Advice is a probable fault and what to do about it.
	Advice = manage.Advice
	// Refusal is an access to a destination that was denied to a user.
	Refusal = manage.Refusal

	// Purged is the result of Broker.Purge.
	Purged = manage.Purged
	// Adopted is the result of Broker.AdoptDurable.
	Adopted = manage.Adopted
	// Removed is the result of Broker.Remove and Broker.RemoveDurable.
	Removed = manage.Removed
	// KnownPeer is a row of Broker.KnownPeers.
	KnownPeer = manage.KnownPeer
	// RetiredPeer is the result of Broker.RetirePeer.
	RetiredPeer = manage.RetiredPeer
)

// NotHonoured is the State of a Bridge whose kind of network connector is not supported.
const NotHonoured = manage.NotHonoured

// Discovering is the State of the Bridge that represents a connector with a discovery agent.
const Discovering = manage.Discovering
