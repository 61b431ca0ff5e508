// Package generate writes random network scripts from seeds, plays them, and shrinks those that
// break a guarantee.
//
// A generated script is ordinary input for package script, so the run of any seed can be printed,
// edited and played again. A seed first determines a [Plan], which enables a random subset of
// features and faults. Leaving the others out entirely (swarm testing) keeps one fault from hiding
// the effects of another.
package generate

import (
	"math/rand/v2"
	"time"

	"hopwire/internal/sim/shipped"
)

// Feature is a bit set of the features and faults that a script may contain.
type Feature uint64

// The features of networks and of applications, and the faults.
const (
	Duplex              Feature = 1 << iota
	ParallelLinks               // two connectors between each pair
	Mixed                       // each connector and broker has its own options
	Routed                      // connectors have no TTL
	Replay                      // replayWhenNoConsumers
	Static                      // connectors list the queues
	Suppress                    // suppressDuplicateQueueSubscriptions
	ForwardAhead                // forwardAhead
	ShortInDoubtTimeout         // a short inDoubtTimeout
	Throttled                   // rateLimit
	LowMemory                   // little memory
	TempStore
	Sweeps   // unused destinations are removed
	ActiveMQ // one broker imitates ActiveMQ

	Topics
	Durables
	Unsubscribes // further durable subscriptions are created and removed
	Requests     // with replies to temporary destinations
	VirtualTopics
	Composites
	VirtualDemand // one broker has a composite topic whose queue creates demand on the others
	Wildcards     // some consumers subscribe to several destinations
	Expiry
	Selectors
	Volatile // some messages are not persistent
	Groups
	Transactions
	XA     // transactions are XA
	Resend // producers fail over
	Hop    // consumers move
	Flap   // some consumers move within milliseconds
	Kills  // consumers crash

	Cuts
	Mutes // cuts of one direction
	Lingers
	Clogs
	Pauses // connectors are stopped and started
	Crashes
	PileUps // a disk hangs, links break and reconnect, and then the broker crashes
	Stops
	FullDisks
	Jams // a disk is full, and links break while their sends are blocked
	SlowDisks
	BadReads
	Jumps // clocks jump
	Locks // brokers refuse bridges

	features
)

// percent returns the percentage of plans that have the feature.
func (f Feature) percent() int {
	switch f {
	case Replay, Hop, TempStore, XA, Cuts, Crashes, Duplex, Unsubscribes:
		return 50
	case Mixed, Selectors, Transactions, Resend, Kills, Clogs, SlowDisks, Lingers, Mutes, LowMemory,
		Routed:
		return 30
	case ParallelLinks, Static, ForwardAhead, Throttled, ActiveMQ, Composites, VirtualDemand, Expiry,
		Requests:
		return 10
	}
	return 20
}

// reordering holds the features that may change the order in which a consumer receives a producer's
// messages.
const reordering = ParallelLinks | Replay | Static | ShortInDoubtTimeout | ActiveMQ | Volatile |
	Transactions | Resend | Hop | Crashes | PileUps | Stops | VirtualTopics | Composites |
	VirtualDemand

// Plan holds the parameters from which a script is generated.
type Plan struct {
	Seed     uint64
	Features Feature
	Shape    string // line, star, tree, ring, mesh, grid or random
	Brokers  int
	// Given, if not nil, is used instead of a generated network.
	Given *Topology

	// Priorities gives the messages priorities, and most brokers prioritizedMessages.
	Priorities bool
	// Scheduled gives many messages a delay, and most brokers schedulerSupport.
	Scheduled bool
	// OneMessage lets consumers that move (Hop) live for one message.
	OneMessage bool
	// Tails adds watchers.
	Tails bool
	// SlowLinks limits or delays the links, and adds large messages.
	SlowLinks bool
	// WrongClocks gives the brokers different clocks from their start.
	WrongClocks bool
	// Hubs makes every broker with two peers filter and summarize the routes for its spokes. Draw
	// never sets it; see withHubs.
	Hubs bool
	// Outages adds outages of up to days, during which durable subscribers come, change and leave.
	// Draw never sets it; see withOutages.
	Outages bool
	// Loops means loops with branches, and TTLs that just suffice. Draw never sets it; see withLoops.
	Loops bool
	// Handwritten means connectors that differ. Draw never sets it; see withHandwritten.
	Handwritten bool
	// Replicated gives some brokers a replicated store, and adds faults of its members. Draw never
	// sets it, because such a run costs several others.
	Replicated bool
	// Relays adds applications whose transactions receive and send. Draw never sets it; see
	// withRelays.
	Relays bool
	// Keeps gives the brokers keepConsumed. Draw never sets it.
	Keeps bool
	// Lasting adds faults that do not heal. Draw never sets it; see withLastingFaults.
	Lasting bool
	// Mesh, if not nil, lets clients roam and adds maintenance. Draw never sets it; see withMesh.
	Mesh *Mesh
	// Large means a mesh of six or twelve brokers. Draw never sets it; see withLargeMesh.
	Large bool
	// File, if not nil, has the policy of all brokers.
	File *shipped.Settings
	// Relapses makes brokers crash again as they start. Without it, they do so only by chance.
	Relapses bool

	Queues, Producers, Consumers int
	Messages                     int           // per producer
	Length                       time.Duration // of the phase with faults
	Noticed                      time.Duration // the longest time until a broken connection is noticed
}

// Draw returns the plan of a seed.
func Draw(seed uint64) Plan {
	r := dice{rand.New(rand.NewPCG(seed, 77))}
	p := Plan{Seed: seed, Shape: pick(r, "line", "star", "tree", "ring", "mesh", "grid", "random"),
		Brokers: pick(r, 2, 2, 2, 2, 2, 3, 3, 3, 4),
		Queues:  pick(r, 1, 1, 2), Producers: pick(r, 1, 2, 2), Consumers: pick(r, 1, 2, 2, 3),
		Messages: pick(r, 5, 12, 30),
		Length:   pick[time.Duration](r, 2, 4, 6) * time.Second,
		Noticed:  r.millis(0, 5, 500, 10_000)}
	// Short scripts find most bugs, and several of them run in the time of a long one.
	if r.some(7) {
		p.Brokers = 5 + r.IntN(5)
	}
	if r.some(7) {
		p.Queues, p.Producers, p.Consumers = 1+r.IntN(3), 1+r.IntN(3), 1+r.IntN(5)
		p.Messages, p.Length = pick(r, 20, 60, 150), pick[time.Duration](r, 15, 30)*time.Second
	}
	for f := Feature(1); f < features; f <<= 1 {
		if r.some(f.percent()) {
			p.Features |= f
		}
	}
	if r.some(8) { // simplify the plan so that message order is guaranteed
		p.Features &^= reordering
		p.Shape, p.Consumers = "tree", 1
	}
	p.Priorities = r.some(25)
	p.Scheduled = r.some(20)
	p.OneMessage = r.some(30)
	p.Tails = r.some(15)
	p.SlowLinks = r.some(15)
	p.WrongClocks = r.some(15) && !p.has(Expiry)
	return p
}

// withHubs changes a plan to a routed network in which hubs have something to summarize.
func (p *Plan) withHubs() {
	p.Hubs, p.Features = true, (p.Features|Routed)&^VirtualDemand
	p.Brokers, p.Consumers = max(p.Brokers, 4), max(p.Consumers, 3)
	if p.Shape != "tree" && p.Shape != "random" {
		p.Shape = "star"
	}
}

// has reports whether the plan has any of the features in f.
func (p *Plan) has(f Feature) bool { return p.Features&f != 0 }

// reconcile removes the combinations of features for which nothing is guaranteed
// (docs/about/guarantees.md).
func (p *Plan) reconcile() {
	for _, x := range []struct{ with, not Feature }{
		{Selectors, Groups}, // a group's owner may not select the group's next message
		// An unsubscribe during a cut is lost (docs/networks/durable-subscribers.md).
		{ActiveMQ, Unsubscribes},
		// A recreated destination has forgotten its producers, and received no copies while it was gone.
		{Resend | VirtualTopics | VirtualDemand, Sweeps},
	} {
		if p.has(x.with) {
			p.Features &^= x.not
		}
	}
	if p.Given != nil {
		// The files may set a time to live, which needs right clocks.
		p.WrongClocks = false
		p.Features &^= Locks | Wildcards | VirtualTopics | Composites | VirtualDemand | Requests
		if len(p.Given.Topics) == 0 || p.Mesh != nil { // a mesh's run has subscribers of its own
			p.Features &^= Topics | Durables
		}
		if p.Given.WithoutDurables != "" {
			p.Features &^= Durables
		}
	}
}

// dice is a random source with convenience methods.
type dice struct{ *rand.Rand }

func pick[T any](r dice, list ...T) T { return list[r.IntN(len(list))] }

// some returns true with the given probability.
func (r dice) some(percent int) bool { return r.IntN(100) < percent }

func (r dice) millis(list ...time.Duration) time.Duration {
	return pick(r, list...) * time.Millisecond
}

// within returns a random whole number of milliseconds, up to d.
func (r dice) within(d time.Duration) time.Duration {
	return time.Duration(r.Int64N(d.Milliseconds()+1)) * time.Millisecond
}
