// Package ledger compares the messages that a broker has confirmed with those that have arrived.
// It states facts, and leaves it to the caller which of them the guarantees allow. hopwire verify,
// the demo and the tests with real brokers share it.
//
// A sender takes a number from Send, puts it into the message, and calls Confirm when the broker
// has answered. A consumer calls Arrive before it acknowledges the message. All methods are safe
// for concurrent use.
package ledger

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"
)

// Kind is what is wrong with a message.
type Kind string

// The kinds of anomaly.
const (
	Lost            Kind = "lost"            // confirmed, and never arrived
	Stuck           Kind = "stuck"           // found on a broker after its consumer had given up
	DoubledMarked   Kind = "doubledMarked"   // arrived again, marked as redelivered
	DoubledUnmarked Kind = "doubledUnmarked" // arrived more than once without that mark
	OutOfOrder      Kind = "outOfOrder"      // arrived after a later message of its sequence
	Unexpected      Kind = "unexpected"      // arrived, but was never sent
	Torn            Kind = "torn"            // its transaction had only some of its effects
	MissingReply    Kind = "missingReply"    // a request whose reply never arrived
)

// Sequence names the messages that must arrive in the order of their numbers, such as those of one
// producer or one message group. Each positive value is a sequence of its own.
type Sequence int32

// The sequences for a ledger that checks no order, or one order for all messages.
const (
	Unordered Sequence = iota
	Ordered
)

// Confirmation describes a broker's answer to a send. All fields are optional.
type Confirmation struct {
	ID     string // the JMSMessageID
	Broker string
	Resent bool // the connection broke during the send, so the client may have repeated it
}

// Delivery describes one arrival of a message. All fields are optional.
type Delivery struct {
	ID          string
	Broker      string
	Redelivered bool
}

// Anomaly is one departure from "each message once, and in order".
type Anomaly struct {
	Kind   Kind
	Number int
	Time   time.Time // of the arrival, or of the send if the message is missing
	Sent   time.Time
	ID     string

	SentTo, ReceivedFrom string // the names of brokers, where known

	Missing     bool // a message that may still arrive would end the anomaly
	Resent      bool // see Confirmation
	Redelivered bool
	AfterCommit bool // a committed transaction had consumed the message before this arrival
}

// String returns the kind and the number.
func (a Anomaly) String() string { return fmt.Sprintf("%s %d", a.Kind, a.Number) }

// Counts are the totals of a ledger so far.
type Counts struct {
	Sent, Confirmed int
	Arrived         int           // different messages
	Deliveries      int           // all arrivals
	Missing         int           // confirmed messages that have not arrived yet
	Anomalies       int           // without the missing messages
	LongestWait     time.Duration // from the start of a send to the first arrival
}

// entry is one message.
type entry struct {
	sent     time.Time
	id       string // kept only while the message is missing
	broker   string
	sequence Sequence

	confirmed, resent bool
	arrived           bool
	arrivedUnmarked   bool
	committed         bool
}

// Ledger records the messages for one queue or subscription. The zero value is ready to use.
type Ledger struct {
	mu      sync.Mutex
	entries []entry          // by number
	highest map[Sequence]int // the highest number that has arrived
	seen    []Anomaly        // those that an arrival has shown
	counts  Counts
}

// Send returns the number of a message that is about to be sent. Numbers begin with 0.
func (l *Ledger) Send(sequence Sequence) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = append(l.entries, entry{sent: time.Now(), sequence: sequence})
	l.counts.Sent++
	return len(l.entries) - 1
}

// Confirm records that a broker has accepted a message, which must therefore arrive. A message
// without a confirmation may arrive or not.
func (l *Ledger) Confirm(number int, c Confirmation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := &l.entries[number]
	e.confirmed = true
	e.broker = c.Broker
	e.resent = c.Resent
	l.counts.Confirmed++
	if !e.arrived {
		e.id = c.ID
		l.counts.Missing++
	}
}

// Arrive records a delivery. The number may be one that was never sent.
func (l *Ledger) Arrive(number int, d Delivery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts.Deliveries++
	e := l.find(number)
	if e == nil {
		l.note(Unexpected, number, d)
		return
	}
	switch {
	case !e.arrived:
		l.arriveFirst(e)
		l.counts.LongestWait = max(l.counts.LongestWait, time.Since(e.sent))
		l.checkOrder(number, d)
	case e.arrivedUnmarked && !d.Redelivered:
		l.note(DoubledUnmarked, number, d)
	default:
		// The marked delivery may also be the first to arrive: it can overtake the original, which
		// is on a connection that the broker has given up.
		l.note(DoubledMarked, number, d)
	}
	if !d.Redelivered {
		e.arrivedUnmarked = true
	}
}

// ArriveText is Arrive for a message whose body is its number. Any other body is unexpected.
func (l *Ledger) ArriveText(body string) {
	number, err := strconv.Atoi(body)
	if err != nil {
		number = -1
	}
	l.Arrive(number, Delivery{})
}

// Recover records a message that was fetched from a broker after the consumers had ended. It is
// stuck unless it had arrived before.
func (l *Ledger) Recover(number int, d Delivery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.find(number); e != nil && e.confirmed && !e.arrived {
		l.arriveFirst(e)
		l.note(Stuck, number, d)
	}
}

// Commit records that a transaction has consumed a message, which must not come again.
func (l *Ledger) Commit(number int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.find(number); e != nil {
		e.committed = true
	}
}

// HasArrived reports whether a message has arrived.
func (l *Ledger) HasArrived(number int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.find(number)
	return e != nil && e.arrived
}

func (l *Ledger) isMissing(number int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.find(number)
	return e != nil && e.confirmed && !e.arrived
}

func (l *Ledger) find(number int) *entry {
	if number < 0 || number >= len(l.entries) {
		return nil
	}
	return &l.entries[number]
}

func (l *Ledger) arriveFirst(e *entry) {
	e.arrived = true
	e.id = ""
	l.counts.Arrived++
	if e.confirmed {
		l.counts.Missing--
	}
}

func (l *Ledger) checkOrder(number int, d Delivery) {
	sequence := l.entries[number].sequence
	switch {
	case sequence == Unordered:
	case number < l.highest[sequence]:
		l.note(OutOfOrder, number, d)
	case l.highest == nil:
		l.highest = map[Sequence]int{sequence: number}
	default:
		l.highest[sequence] = number
	}
}

func (l *Ledger) note(kind Kind, number int, d Delivery) {
	e := l.find(number)
	l.seen = append(l.seen, Anomaly{Kind: kind, Number: number, Time: time.Now(), ID: d.ID,
		ReceivedFrom: d.Broker, Redelivered: d.Redelivered, AfterCommit: e != nil && e.committed})
	l.counts.Anomalies++
}

// Counts returns the totals. Unlike Anomalies, it takes constant time.
func (l *Ledger) Counts() Counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts
}

// Anomalies returns the anomalies of the given kinds, or of all kinds if none is given. Every
// missing message counts as lost, so wait for those first.
func (l *Ledger) Anomalies(kinds ...Kind) []Anomaly {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []Anomaly
	for _, a := range l.seen {
		// The facts of the send are added only now, because a message can overtake its confirmation.
		if e := l.find(a.Number); e != nil {
			if a.Kind == OutOfOrder && !e.confirmed {
				continue // its sender went on without it
			}
			a.Sent = e.sent
			a.SentTo = e.broker
			a.Resent = e.resent || !e.confirmed
			if a.Kind == Stuck {
				a.Time = e.sent
			}
		}
		all = append(all, a)
	}
	for number, e := range l.entries {
		if e.confirmed && !e.arrived {
			all = append(all, Anomaly{Kind: Lost, Number: number, Time: e.sent, Sent: e.sent, ID: e.id,
				SentTo: e.broker, Resent: e.resent, Missing: true})
		}
	}
	return slices.DeleteFunc(all, func(a Anomaly) bool {
		return len(kinds) > 0 && !slices.Contains(kinds, a.Kind)
	})
}
