package check

import (
	"math"
	"slices"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/message"
	"hopwire/internal/sim"
)

// awake asks brokers at rest whether each waiting message has a reason and a wake-up.
type awake struct {
	watcher
	asked map[*sim.Node]int // after which turn, last
}

func (c awake) look() {
	for _, n := range c.w.Nodes() {
		if !n.Idle() || c.asked[n] == n.Turns() && !c.settling {
			continue
		}
		c.asked[n] = n.Turns()
		if err := n.Core().Check(); err != nil {
			c.violate(Stuck, "%v", err)
		}
	}
}

// proper tells what the world noted: refused acknowledgements, batches that make no sense.
type proper struct{ watcher }

func (c proper) look() {
	if notes := c.w.Notes(); len(notes) > 0 {
		c.violate(Misbehave, "%s", notes[0])
	}
}

// genuine sees that what is delivered was sent.
type genuine struct{ watcher }

func (c genuine) delivered(d *sim.Delivery) {
	switch f := d.Fate; {
	case f.Origin.At == nil && !f.Dest.IsAdvisory():
		c.violate(Invented, "nobody sent %s", f)
	case f.Origin.Undone:
		c.violate(Invented, "delivered although it was rolled back: %s", f)
	}
}

// once sees that nothing comes again when it was consumed.
type once struct{ watcher }

func (c once) delivered(d *sim.Delivery) {
	if !d.Stale {
		c.consumed(d)
	}
}

func (c once) consumed(d *sim.Delivery) {
	if slices.ContainsFunc(d.Fate.Deliveries, func(o *sim.Delivery) bool {
		return o.Final && rivals(o, d) && (single(d) || oneDoor(o, d))
	}) {
		c.violate(Twice, "%s", d.Fate)
	}
}

// rivals reports whether two deliveries of a message are from one queue or subscription.
func rivals(a, b *sim.Delivery) bool {
	return a != b && (a.Fate.Dest.IsQueue() || a.Consumer == b.Consumer ||
		a.Durable != "" && sinkOf(a) == sinkOf(b))
}

// single reports whether a message is promised to come once: it was at Hopwire brokers alone, none
// gave up asking about it, and none ended that knew of it in memory only.
func single(d *sim.Delivery) bool {
	f := d.Fate.Origin
	if f.Expires && d.Fate != f {
		return false // a dead letter queue gets it from each place where a copy expires
	}
	return !f.Released && !slices.ContainsFunc(f.Visited, func(n *sim.Node) bool {
		return n.Foreign() || forgot(n, d) || n.EndedSince(f.Sent) && anyBridge(n, forwardsAhead)
	})
}

// forgot reports whether a broker has ended that knew of a message in memory only.
func forgot(n *sim.Node, d *sim.Delivery) bool {
	f := d.Fate.Origin
	stored := f.Persistent && (d.Fate.Dest.Kind == message.Queue || d.Durable != "")
	return n.EndedSince(f.Sent) && (!stored || !n.Stores())
}

// oneDoor reports whether two deliveries of a queue's message came to one Hopwire broker by one
// path. Its receipts know the second, whoever sent it again and why, unless they went with the
// queue. Of two forks that one consumer has, an acknowledgement by id may end either.
func oneDoor(a, b *sim.Delivery) bool {
	f, n := a.Fate, a.Node
	if slices.ContainsFunc(f.Deliveries, func(o *sim.Delivery) bool {
		return o.Consumer == a.Consumer && !slices.Equal(o.Path, a.Path)
	}) {
		return false
	}
	return f == f.Origin && f.Dest.Kind == message.Queue && n == b.Node && !n.Foreign() &&
		slices.Equal(a.Path, b.Path) && !forgot(n, a) && !n.Policy(f.Dest).GC.Inactive
}

// anyBridge reports whether something is true of a bridge that forwards from a broker: one of its
// own, or its half of a duplex one.
func anyBridge(n *sim.Node, is func(*bridge.Options) bool) bool {
	return slices.ContainsFunc(n.World().Links(), func(l sim.Link) bool {
		return is(l.Options) && (l.From == n || l.To == n && l.Options.Duplex)
	})
}

func forwardsAhead(o *bridge.Options) bool { return o.ForwardAhead }

func routes(o *bridge.Options) bool { return o.Routed }

// marked sees that an application is told of a message that one may have seen before. A producer
// that sends again makes a new message, as far as a restarted broker knows; and what an application
// still had of a connection that was gone was given to it before.
type marked struct{ watcher }

func (c marked) delivered(d *sim.Delivery) {
	f := d.Fate
	if d.Redelivery > 0 || d.Stale || !f.Origin.Persistent || f.Origin.Resent {
		return
	}
	if slices.ContainsFunc(f.Deliveries, func(o *sim.Delivery) bool { return rivals(o, d) }) &&
		single(d) {
		c.violate(Unmarked, "%s", f)
	}
}

// straight sees that a message comes back to a broker by replay or a new route alone, and ever more
// slowly.
type straight struct{ watcher }

// replayStep is what the delay between returns doubles from, up to a minute.
const replayStep = 20 * time.Millisecond

func (c straight) crossed(x sim.Crossing) {
	returns := message.Visits(x.Message.BrokerPath, x.To.ID())
	if returns == 0 {
		return
	}
	age := c.w.Now() - x.Fate.Sent
	most := 2 + int(math.Log2(1+float64(age/replayStep))) + int(age/time.Minute)
	replays := x.From.Policy(x.Message.Destination).Bridge.ReplayWhenNoConsumers
	if !replays && !anyBridge(x.From, routes) || returns > most {
		c.violate(Circling, "back at %s by %v: %s", x.To.Name(), x.Message.BrokerPath, x.Fate)
	}
}

// ordered sees that the messages of a producer come to a consumer as they were sent.
type ordered struct {
	watcher
	last map[stream]int64
}

type stream struct {
	consumer message.ConsumerID
	producer message.ProducerID
	dest     message.Destination
}

func (c ordered) delivered(d *sim.Delivery) {
	if c.settling || d.Redelivery > 0 {
		return
	}
	f := d.Fate
	k := stream{d.Consumer, f.ID.Producer, f.Dest}
	if f.ID.Sequence < c.last[k] {
		c.violate(Disorder, "after number %d came %s", c.last[k], f)
	}
	c.last[k] = max(c.last[k], f.ID.Sequence)
}
