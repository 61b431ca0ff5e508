// Package check holds a simulated world to the promises of a network of brokers, in two phases.
// While faults happen, checkers watch that nothing bad does (safety): each is an object of its own
// that reads the world's ledger. Then Settle ends the faults, and everything has to arrive
// (liveness).
//
// What a message is promised follows from the world and from what happened in it, not from how a
// story was drawn. So the same checkers judge drawn, shrunk and written stories, and any file.
package check

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/sim"
)

// Kind is a way in which a promise is broken.
type Kind string

// The kinds.
const (
	Stuck     Kind = "stuck"        // it could be delivered, and is not
	Stranded  Kind = "stranded"     // the configuration let it go where no way leads on
	NoWay     Kind = "no way"       // none leads to a consumer, even without faults
	Lost      Kind = "lost"         // it was confirmed, and is nowhere
	Twice     Kind = "twice"        // it came again after it was consumed
	Unmarked  Kind = "unmarked"     // it came again, and not as redelivered
	Invented  Kind = "invented"     // nobody sent it, or its transaction was rolled back
	Circling  Kind = "circling"     // it came to one broker too often
	Disorder  Kind = "out of order" // it overtook one of its producer
	Misbehave Kind = "misbehaving"  // a broker broke the protocol, its store's rules or an assertion
)

// Violation is a broken promise.
type Violation struct {
	Kind   Kind
	Reason message.Reason // that a broker gives for what waits; "" for none
	At     time.Duration
	Text   string
}

func (v Violation) String() string {
	return fmt.Sprintf("%s at %.3fs: %s", v.Kind, v.At.Seconds(), v.Text)
}

// Terms are the promises that a story adds to those which always hold.
type Terms struct {
	// Ordered says that there is one way, and that nobody gives messages back.
	Ordered bool
	// Kept are topics and composite queues whose subscriptions miss nothing: a durable subscription
	// or a queue that had a message from a broker before the watch gets all that is sent there later.
	Kept []message.Destination
}

// checker watches over one promise.
type checker interface {
	crossed(c sim.Crossing)    // a message came from one broker to another
	delivered(d *sim.Delivery) // an application got it
	consumed(d *sim.Delivery)  // its acknowledgement is durable
	look()                     // some time has passed
	end()                      // the brokers hold nothing any more
}

// watcher is a checker that minds nothing; each of the others is one, and minds something.
type watcher struct{ *Judge }

func (watcher) crossed(sim.Crossing)    {}
func (watcher) delivered(*sim.Delivery) {}
func (watcher) consumed(*sim.Delivery)  {}
func (watcher) look()                   {}
func (watcher) end()                    {}

const (
	mostViolations = 3 // of one run that are told
	lookEvery      = 250 * time.Millisecond
)

// Judge has the checkers of a world, and what they found.
type Judge struct {
	w        *sim.World
	checkers []checker
	found    []Violation
	settling bool
	takers   map[place]*sim.Client
}

// Watch holds a world to the promises from now on.
func Watch(w *sim.World, t Terms) *Judge {
	j := &Judge{w: w, takers: map[place]*sim.Client{}}
	x := watcher{j}
	j.checkers = []checker{awake{x, map[*sim.Node]int{}}, genuine{x}, once{x}, marked{x},
		straight{x}, safe{x}, proper{x}, newSubscribed(x, t.Kept)}
	if t.Ordered {
		j.checkers = append(j.checkers, ordered{x, map[stream]int64{}})
	}
	for _, c := range j.checkers {
		w.Ledger().OnCross(c.crossed)
		w.Ledger().OnDeliver(c.delivered)
		w.Ledger().OnFinal(c.consumed)
	}
	j.lookAround()
	return j
}

// Found gives the first violations.
func (j *Judge) Found() []Violation { return j.found }

func (j *Judge) lookAround() {
	for _, c := range j.checkers {
		c.look()
	}
	if !j.settling { // which looks at each of its steps
		j.w.After(lookEvery, j.lookAround)
	}
}

func (j *Judge) violate(k Kind, format string, args ...any) {
	j.add(Violation{Kind: k, Text: fmt.Sprintf(format, args...)})
}

func (j *Judge) add(v Violation) {
	told := slices.ContainsFunc(j.found, func(o Violation) bool { return o.Kind == v.Kind })
	if v.At = j.w.Now(); !told && len(j.found) < mostViolations {
		j.found = append(j.found, v)
	}
}
