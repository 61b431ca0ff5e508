package network

import (
	"fmt"
	"strings"

	"hopwire/internal/domain/message"
)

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
	// The suffixes of a query that asks for an IdleReport, and of the report that answers it.
	idleQuery  = " offer"
	idleFormat = " offer %d %d %d %q"
	// Optional suffixes of reports. A broker ignores a suffix that it does not know.
	loadFormat   = " load %d"
	hiddenEnding = " hidden"
	slowEnding   = " trial"
)

// CapacityQuery asks how many more messages the consumers of a queue on one broker can take. It
// travels to that broker behind the messages, so the report accounts for all messages sent before
// it.
//
//	hopwire/3 capacity? 7 0 "broker-c" "orders.in"
type CapacityQuery struct {
	ID       uint64
	Hops     int // how many brokers have relayed the query
	Broker   message.BrokerID
	Queue    string
	AsksIdle bool // the query asks for an IdleReport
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
	Idle    IdleReport
	// Load is how many messages the consumers hold or have waiting for them. It is valid only if
	// HasLoad is set. HasLoad is false in a report with an IdleReport, and in a hub's report for all
	// its spokes.
	Load    int
	HasLoad bool
	// HidesLoad means that Load says nothing about the work of some consumer, because its messages
	// are acknowledged on delivery. It is valid with HasLoad.
	HidesLoad bool
	// SlowStart means that each consumer is new and may close after one message. The sender must then
	// keep to Room even if no other consumer competes for the queue.
	SlowStart bool
}

// IdleReport is the part of a CapacityReport that lets a broker forward messages that it has itself
// received from peers. It describes only the consumers for which no message is pending.
//
//	hopwire/3 capacity 7 2 9000 offer 3 1 2 ""
type IdleReport struct {
	Rule      ReturnRule
	Count     int       // how many of these consumers can take a message now
	Room      int       // Count, plus one spare message for each consumer
	Selectors Selectors // the consumers' selectors; empty if any message may be sent
}

// ReturnRule says which already forwarded messages may travel to the broker that sent an
// IdleReport. Each broker that relays the report can make the rule stricter.
type ReturnRule uint8

// The return rules.
const (
	ReturnUnknown   ReturnRule = iota // the consumers could not be asked
	ReturnClosed                      // no message may travel
	ReturnForbidden                   // only messages that have visited no broker on the path
	ReturnAllowed                     // every message may travel
)

// Encode returns the text of the ControlCommand.
func (q CapacityQuery) Encode() string {
	text := fmt.Sprintf(queryFormat, q.ID, q.Hops, q.Broker, q.Queue)
	if q.AsksIdle {
		text += idleQuery
	}
	return text
}

// Fits reports whether the query is short enough for a ControlCommand.
func (q CapacityQuery) Fits() bool { return len(q.Encode()) <= maxControlBytes }

// Encode returns the text of the ControlCommand.
func (r CapacityReport) Encode() string {
	text := fmt.Sprintf(reportFormat, r.ID, r.Room, r.PerHour)
	if o := r.Idle; o.Rule != ReturnUnknown {
		text += fmt.Sprintf(idleFormat, o.Rule, o.Count, o.Room, o.Selectors)
	} else if r.HasLoad {
		text += fmt.Sprintf(loadFormat, r.Load)
		if r.HidesLoad {
			text += hiddenEnding
		}
	}
	if r.SlowStart {
		text += slowEnding
	}
	return text
}

// ParseCapacityQuery decodes a query, and reports whether text is a valid one.
func ParseCapacityQuery(text string) (q CapacityQuery, ok bool) {
	n, _ := fmt.Sscanf(text, queryFormat, &q.ID, &q.Hops, &q.Broker, &q.Queue)
	q.AsksIdle = strings.HasSuffix(text, idleQuery)
	return q, n == 4 && q.Hops >= 0
}

// ParseCapacityReport decodes a report, and reports whether text is a valid one.
func ParseCapacityReport(text string) (r CapacityReport, ok bool) {
	text, r.SlowStart = strings.CutSuffix(text, slowEnding)
	text, r.HidesLoad = strings.CutSuffix(text, hiddenEnding)
	o := &r.Idle
	n, err := fmt.Sscanf(text, reportFormat+idleFormat, &r.ID, &r.Room, &r.PerHour, &o.Rule, &o.Count,
		&o.Room, &o.Selectors)
	if n == 3 { // the report has no IdleReport
		found, _ := fmt.Sscanf(text, reportFormat+loadFormat, &r.ID, &r.Room, &r.PerHour, &r.Load)
		r.HasLoad = found == 4
		r.Load = max(0, clampRoom(r.Load))
	}
	r.Room, r.PerHour = clampRoom(r.Room), min(r.PerHour, MaxPerHour)
	o.Count, o.Room = clampRoom(o.Count), clampRoom(o.Room)
	return r, (err == nil || n == 3) && r.PerHour >= 0 && o.Rule <= ReturnAllowed
}

func clampRoom(n int) int { return min(max(n, -MaxRoom), MaxRoom) }

// Balancer is an optional interface of a Sink, for subscriptions with RemoteDemand.Prefetch.
type Balancer interface {
	// SendCapacityQuery sends a query to the peer, behind the messages delivered so far. The report
	// comes back through bridge.Local.OnCapacity, unless the link ends first.
	SendCapacityQuery(q CapacityQuery)
	// OpenWindow gives the subscription its full window at once. With the small initial window, the
	// subscription would lose its round-robin turns to other consumers.
	OpenWindow()
	// Linked reports whether the link still carries queries, even if the subscription has closed.
	Linked() bool
}
