package network

import (
	"fmt"
	"strings"

	"hopwire/internal/domain/message"
)

// BalanceLevel is the protocol level from which brokers answer a CapacityQuery and a SkipQuery.
const BalanceLevel = 3

// Limits of the numbers in a CapacityReport and of RemoteDemand.Prefetch. Larger values are
// clamped.
const (
	MaxRoom    = 1_000_000
	MaxPerHour = 3600 * 10_000_000
)

const (
	level3Prefix = controlPrefix + "3 "
	queryFormat  = level3Prefix + "capacity? %d %d %q %q"
	reportFormat = level3Prefix + "capacity %d %d %d"
)

// CapacityQuery asks how many more messages the consumers of a queue on one broker can take. It
// travels to that broker behind the messages, so the report accounts for all messages sent before
// it.
//
//	hopwire/3 capacity? 7 0 "broker-c" "orders.in"
type CapacityQuery struct {
	ID     uint64
	Hops   int // how often it has been passed on
	Broker message.BrokerID
	Queue  string
}

// CapacityReport answers the CapacityQuery with the same ID.
//
//	hopwire/3 capacity 7 -3 360000
type CapacityReport struct {
	ID uint64
	// Room is how many messages the consumers could take now, minus the messages that already wait for
	// them on their broker or on the way to it. It can be negative.
	Room int
	// PerHour is how many messages the consumers finish per hour while busy; 0 if that is unknown.
	PerHour int64
}

// Encode returns the text of the ControlCommand.
func (q CapacityQuery) Encode() string {
	return fmt.Sprintf(queryFormat, q.ID, q.Hops, q.Broker, q.Queue)
}

// Fits reports whether the query is short enough for a ControlCommand.
func (q CapacityQuery) Fits() bool { return len(q.Encode()) <= maxControlBytes }

// Encode returns the text of the ControlCommand.
func (r CapacityReport) Encode() string {
	return fmt.Sprintf(reportFormat, r.ID, r.Room, r.PerHour)
}

// IsLevel3 reports whether the text of a ControlCommand is meant as a CapacityQuery, a SkipQuery or
// an answer to one.
func IsLevel3(text string) bool { return strings.HasPrefix(text, level3Prefix) }

// ParseCapacityQuery decodes a query, and reports whether text is a valid one.
func ParseCapacityQuery(text string) (q CapacityQuery, ok bool) {
	_, err := fmt.Sscanf(text, queryFormat, &q.ID, &q.Hops, &q.Broker, &q.Queue)
	return q, err == nil && q.Hops >= 0
}

// ParseCapacityReport decodes a report, and reports whether text is a valid one.
func ParseCapacityReport(text string) (r CapacityReport, ok bool) {
	_, err := fmt.Sscanf(text, reportFormat, &r.ID, &r.Room, &r.PerHour)
	r.Room, r.PerHour = min(max(r.Room, -MaxRoom), MaxRoom), min(r.PerHour, MaxPerHour)
	return r, err == nil && r.PerHour >= 0
}

// Balancer is an optional interface of a Sink, for subscriptions with RemoteDemand.Prefetch.
type Balancer interface {
	// SendCapacityQuery sends a query to the peer, behind the messages delivered so far. The report
	// comes back through bridge.Local.Control, unless the link ends first.
	SendCapacityQuery(q CapacityQuery)
	// OpenWindow ends the slow start of the subscription's window. During slow start, the subscription
	// would lose its round-robin turns to other consumers.
	OpenWindow()
}
