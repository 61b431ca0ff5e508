// Package swarm draws stories from seeds, plays them, and shrinks those that break a promise.
//
// A story is a network script (package script) and nothing else: what a seed does can be printed,
// read, changed and played again. A seed first draws a Plan, which says what there is at all. What
// is not drawn never happens in that story, so that the rest can go far.
package swarm

import (
	"math/rand/v2"
	"time"
)

// Feature is something that a story may have; several are a set.
type Feature uint64

// The features of networks, of applications, and the faults.
const (
	Duplex    Feature = 1 << iota
	Twins             // two connectors between each pair
	Mixed             // each connector and broker draws its own options
	Routed            // connectors have no TTL
	Replay            // replayWhenNoConsumers
	Static            // connectors list the queues
	Suppress          // suppressDuplicateQueueSubscriptions
	Ahead             // forwardAhead
	Impatient         // a short inDoubtTimeout
	Throttled         // rateLimit
	Tight             // little memory
	Spool
	Sweeps   // unused destinations are removed
	ActiveMQ // a broker behaves like one

	Topics
	Durables
	Unsubscribes // durable subscriptions are made and ended beside those
	Requests     // with replies to temporary destinations
	VirtualTopics
	Composites
	VirtualDemand // one broker has a composite topic, whose queue is demand at the others
	Wildcards     // some consumers take from several destinations
	Expiry
	Selectors
	Volatile // some messages are not persistent
	Groups
	Transactions
	Branches // transactions have two phases
	Resend   // producers fail over
	Hop      // consumers move
	Flap     // some do so within milliseconds
	Kills    // of consumers

	Cuts
	Mutes // cuts of one direction
	Lingers
	Clogs
	Pauses // connectors are stopped and started
	Crashes
	PileUps // a disk hangs, links break and come back, and then its broker crashes
	Stops
	FullDisks
	Jams // a disk is full, and links break while their sends wait for it
	SlowDisks
	BadReads
	Jumps // of clocks
	Locks // brokers refuse bridges

	features
)

// percent is how many of a hundred plans have a feature.
func (f Feature) percent() int {
	switch f {
	case Replay, Hop, Spool, Branches, Cuts, Crashes, Duplex, Unsubscribes:
		return 50
	case Mixed, Selectors, Transactions, Resend, Kills, Clogs, SlowDisks, Lingers, Mutes, Tight,
		Routed:
		return 30
	case Twins, Static, Ahead, Throttled, ActiveMQ, Composites, VirtualDemand, Expiry, Requests:
		return 10
	}
	return 20
}

// disorderly is what may change the order in which a consumer gets the messages of a producer.
const disorderly = Twins | Replay | Static | Impatient | ActiveMQ | Volatile | Transactions |
	Resend | Hop | Crashes | PileUps | Stops | VirtualTopics | Composites | VirtualDemand

// Plan is what a story is made of.
type Plan struct {
	Seed     uint64
	Features Feature
	Shape    string // line, star, tree, ring, mesh, grid or random
	Brokers  int
	// Given is a network that stands for a drawn one; nil is none.
	Given *Topology

	Queues, Producers, Consumers int
	Messages                     int           // of each producer
	Length                       time.Duration // of the time with faults
	Noticed                      time.Duration // a broken connection is, at the latest
}

// Draw makes the plan of a seed.
func Draw(seed uint64) Plan {
	r := dice{rand.New(rand.NewPCG(seed, 77))}
	p := Plan{Seed: seed, Shape: pick(r, "line", "star", "tree", "ring", "mesh", "grid", "random"),
		Brokers: pick(r, 2, 2, 2, 2, 2, 3, 3, 3, 4),
		Queues:  pick(r, 1, 1, 2), Producers: pick(r, 1, 2, 2), Consumers: pick(r, 1, 2, 2, 3),
		Messages: pick(r, 5, 12, 30),
		Length:   pick[time.Duration](r, 2, 4, 6) * time.Second,
		Noticed:  r.millis(0, 5, 500, 10_000)}
	// Most faults show in small stories, of which several are played in the time of a large one.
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
	if r.some(8) {
		p.Calm()
	}
	return p
}

// Calm makes network and applications so plain that order has to be kept.
func (p *Plan) Calm() {
	p.Features &^= disorderly
	p.Shape, p.Consumers = "tree", 1
}

// has reports whether the plan has any of some features.
func (p *Plan) has(f Feature) bool { return p.Features&f != 0 }

// reconcile takes out what no promise is made for beside another feature (docs/guarantees.md).
func (p *Plan) reconcile() {
	for _, x := range []struct{ with, not Feature }{
		{Selectors, Groups},      // the owner of a group may not want its next message
		{ActiveMQ, Unsubscribes}, // an end that falls into a cut is lost (docs/durable-subscribers.md)
		// A destination that is made anew knows no producer, and had no copies meanwhile.
		{Resend | VirtualTopics | VirtualDemand, Sweeps},
	} {
		if p.has(x.with) {
			p.Features &^= x.not
		}
	}
	if p.Given != nil {
		p.Features &^= Locks | Wildcards | Topics | Durables | VirtualTopics | Composites |
			VirtualDemand | Requests
	}
}

// dice is a source of chance.
type dice struct{ *rand.Rand }

func pick[T any](r dice, list ...T) T { return list[r.IntN(len(list))] }

func (r dice) some(percent int) bool { return r.IntN(100) < percent }

func (r dice) millis(list ...time.Duration) time.Duration {
	return pick(r, list...) * time.Millisecond
}

// within gives whole milliseconds, up to d.
func (r dice) within(d time.Duration) time.Duration {
	return time.Duration(r.Int64N(d.Milliseconds()+1)) * time.Millisecond
}
