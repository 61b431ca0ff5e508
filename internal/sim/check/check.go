// Package check verifies the delivery guarantees of a simulated network, in two phases. While
// faults happen, independent checkers read the world's ledger and watch for violations (safety).
// Then, after the faults have ended, Settle requires every message to arrive (liveness).
//
// The guarantees of a message follow from the world's configuration and history, not from how the
// script was made. The same checkers therefore apply to generated, shrunk and hand-written scripts,
// and to any configuration file.
package check

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// Kind is the kind of a Violation.
type Kind string

// The kinds of violation.
const (
	Stuck       Kind = "stuck"        // a message could be delivered but is not
	Stalled     Kind = "stalled"      // a fault that lasts holds up the healthy brokers
	Stranded    Kind = "stranded"     // the configuration let a message go to a dead end
	NoRoute     Kind = "no route"     // no route leads to a consumer, even without faults
	Lost        Kind = "lost"         // a confirmed message is nowhere
	Twice       Kind = "twice"        // a message arrived again after it was consumed
	Unmarked    Kind = "unmarked"     // a message arrived again without the redelivered flag
	Overcounted Kind = "overcounted"  // a message has a higher redelivery count than it had failures
	Rejectable  Kind = "rejectable"   // the redelivered flag alone could have made a dead letter
	Invented    Kind = "invented"     // a message was never sent, or was rolled back
	Torn        Kind = "torn"         // a transaction had only some of its effects
	Circling    Kind = "circling"     // a message returned to a broker too often
	Disorder    Kind = "out of order" // a message overtook an earlier one of its producer
	Early       Kind = "early"        // a scheduled message arrived before its time
	Older       Kind = "too old"      // a subscription got a message from before it began
	Misbehave   Kind = "misbehaving"  // a broker broke the protocol, a store rule or an assertion
)

// Violation is a broken guarantee.
type Violation struct {
	Kind   Kind
	Reason message.Reason // the broker's reason why a message waits, or ""
	At     time.Duration
	Text   string
}

func (v Violation) String() string {
	return fmt.Sprintf("%s at %.3fs: %s", v.Kind, v.At.Seconds(), v.Text)
}

// Extras are the guarantees that a script requires in addition to those that always hold.
type Extras struct {
	// Ordered requires each producer's order, and that of priorities. It assumes a single route and
	// no returned messages.
	Ordered bool
	// Kept lists topics and composite queues whose subscriptions must miss nothing. A durable
	// subscription or queue that received a message from a broker before Watch must receive all that
	// are sent there later.
	Kept []message.Destination
	// Roaming says that the clients may use any broker. Kept then holds for the messages of all
	// brokers, and a client id may have only one connection.
	Roaming bool
	// Steady says that nothing fails but the links that the script cuts. It requires what brokers with
	// roamingClients promise about new subscriptions, message groups and duplicate ids.
	Steady bool
	// Detour, with Steady, says that one link of a full mesh may fail, which excuses no subscription.
	Detour bool
	// Thrifty, if not 0, is the number of links that a message may need to cross. It starts the checks
	// of waste, which assume that nothing fails.
	Thrifty int
}

// checker verifies one guarantee.
type checker interface {
	crossed(c sim.Crossing)    // a message crossed a bridge
	delivered(d *sim.Delivery) // an application received a message
	consumed(d *sim.Delivery)  // an acknowledgement became durable
	poll()                     // called periodically
	end()                      // the brokers hold no more messages
}

// baseChecker ignores all events. Each checker embeds it and overrides some methods.
type baseChecker struct{ *Monitor }

func (baseChecker) crossed(sim.Crossing)    {}
func (baseChecker) delivered(*sim.Delivery) {}
func (baseChecker) consumed(*sim.Delivery)  {}
func (baseChecker) poll()                   {}
func (baseChecker) end()                    {}

const (
	maxViolations = 3 // reported per run
	pollInterval  = 250 * time.Millisecond
)

// Monitor holds the checkers of a world and their findings.
type Monitor struct {
	w         *sim.World
	checkers  []checker
	found     []Violation
	allowed   Allowances
	settling  bool
	mesh      *mesh // nil without Extras.Roaming
	consumers map[place]*sim.Client
	// forwardedTo has the broker to which each destination has last forwarded a message.
	forwardedTo map[place]*sim.Node
	astray      map[*sim.History]bool // see watchStaticLists
	arrived     map[arrival]bool
	// marks is the mesh for judging redelivered flags. A broker with roamingClients sets those even if
	// no subscriber moves. It is nil if there is no such broker.
	marks *mesh
}

// Watch starts checking a world's guarantees.
func Watch(w *sim.World, extras Extras) *Monitor {
	m := &Monitor{w: w, consumers: map[place]*sim.Client{},
		forwardedTo: map[place]*sim.Node{}, allowed: Allowances{}, astray: watchStaticLists(w),
		arrived: map[arrival]bool{}}
	x := baseChecker{m}
	if extras.Roaming || slices.ContainsFunc(w.Nodes(), (*sim.Node).Roams) {
		m.marks = newMesh(x)
	}
	if extras.Roaming {
		m.mesh = m.marks
	}
	m.checkers = []checker{stuckChecker{x, map[*sim.Node]int{}}, originChecker{x},
		duplicateChecker{x}, redeliveryChecker{x}, countChecker{x}, harmChecker{x},
		delayChecker{x},
		loopChecker{x}, lossChecker{x}, notesChecker{x}, newSubscriptionChecker(x, extras.Kept),
		newDurableChecker(x), tailChecker{x}, transactionChecker{x}, keptChecker{x},
		distanceChecker{x, map[journey]bool{}}}
	if m.mesh != nil {
		m.checkers = append(m.checkers, m.mesh)
	}
	if extras.Steady {
		m.checkers = append(m.checkers, steadyChecker{x, w.Now(), extras.Detour})
	}
	if extras.Ordered {
		m.checkers = append(m.checkers, orderChecker{x, map[stream]int64{}},
			priorityChecker{x, map[feed]*lastDispatches{}})
	}
	if extras.Thrifty > 0 {
		m.checkers = append(m.checkers, newWasteChecker(x, extras.Thrifty))
	}
	w.Ledger().OnCross(func(x sim.Crossing) {
		m.forwardedTo[place{x.From, x.Message.Destination}] = x.To
		m.arrived[arrival{x.Message.ID, place{x.To, x.Message.Destination}}] = true
	})
	for _, c := range m.checkers {
		w.Ledger().OnCross(c.crossed)
		w.Ledger().OnDeliver(c.delivered)
		w.Ledger().OnFinal(c.consumed)
	}
	m.pollAll()
	return m
}

// Found returns the first violations.
func (m *Monitor) Found() []Violation { return m.found }

func (m *Monitor) pollAll() {
	if m.mesh == nil && m.marks != nil {
		m.marks.observe()
	}
	for _, c := range m.checkers {
		c.poll()
	}
	if !m.settling { // Settle polls at each of its own steps
		m.w.After(pollInterval, m.pollAll)
	}
}

func (m *Monitor) violate(k Kind, format string, args ...any) {
	m.add(Violation{Kind: k, Text: fmt.Sprintf(format, args...)})
}

func (m *Monitor) add(v Violation) {
	reported := slices.ContainsFunc(m.found, func(o Violation) bool { return o.Kind == v.Kind })
	v.At = m.w.Now()
	if !reported && len(m.found) < maxViolations {
		m.found = append(m.found, v)
	}
}
