package check

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/plural"
	"hopwire/internal/sim"
)

// Ending says how a story ends.
type Ending struct {
	// At is a broker where, at first, the only consumers of queues are; nil is none. What has a way
	// there must come.
	At *sim.Node
	// All has every message come to At that was sent where a way leads there, wherever it went since.
	All bool
	// Connected says that a way leads to At from every broker.
	Connected bool
}

const (
	// recovery is how long bridges take to come back, by the usual settings.
	recovery = 45 * time.Second
	// patience is how long brokers may hold messages without delivering one, beside the delays that
	// they are configured with.
	patience = 10 * time.Minute
)

// place is a destination of one broker.
type place struct {
	node *sim.Node
	dest message.Destination
}

// heap is what a queue holds.
type heap struct {
	place
	size  int64
	waits []message.Reason
}

// Settle is the second phase, in a world that was mended: everything has to arrive, first at one
// broker and then wherever it lies, and nothing may be missing then.
func (j *Judge) Settle(e Ending) {
	j.settling = true
	if e.At != nil {
		g := gathering{Judge: j, Ending: e, since: j.w.Now(), ways: map[message.Destination]Ways{}}
		j.await(g.complaint)
	}
	for done := false; !done; done = j.undrained() == nil { // a slow disk lets sends in late
		if j.await(j.undrained); len(j.found) > 0 {
			return
		}
		j.w.Run(time.Second)
	}
	for _, c := range j.checkers {
		c.look()
		c.end()
	}
}

// await lets time pass until there is no complaint; one that outlasts all patience is a violation.
func (j *Judge) await(complaint func() *Violation) {
	progress, since := -1, j.w.Now()
	for len(j.found) == 0 {
		v := complaint()
		if v == nil {
			return
		}
		if n := j.w.Ledger().Reached(); n != progress {
			progress, since = n, j.w.Now()
		}
		idle := j.w.Now() - since
		if idle > patience && idle > patience+j.delays() {
			j.add(*v)
			return
		}
		j.w.Run(time.Second + idle/2)
		j.lookAround()
	}
}

// delays is how long the configuration may keep what is left from moving.
func (j *Judge) delays() (sum time.Duration) {
	for _, l := range j.w.Links() {
		sum = max(sum, l.Options.MaxReconnectDelay)
	}
	heaps, _ := j.left()
	for _, h := range heaps {
		p := h.node.Policy(h.dest)
		sum += (p.Bridge.ReplayDelay + p.Bridge.RateDuration + p.Dispatch.TimeBeforeStart) *
			time.Duration(len(j.w.Nodes()))
	}
	return sum
}

// left gives the queues that are not empty, and tells what else is unfinished; "" for nothing.
func (j *Judge) left() (heaps []heap, other string) {
	if j.w.Deciding() {
		other = "a branch that is to be committed is not"
	}
	for _, n := range j.w.Nodes() {
		if !n.Up() {
			n.Start() // it was still stopping when the world was mended
		}
		status := n.Core().Status()
		if n.Stopping() {
			other = n.Name() + " does not finish stopping"
		}
		if len(status.Transactions) > 0 {
			other = "a branch stays prepared on " + n.Name()
		}
		for _, s := range status.Subscriptions {
			if s.Size > 0 {
				other = fmt.Sprintf("subscription %s on %s keeps %s", s.Name, n.Name(),
					plural.Of(s.Size, "message"))
			}
		}
		for _, d := range status.Destinations {
			if d.Name.Kind == message.Queue && d.Size > 0 {
				heaps = append(heaps, heap{place{n, d.Name}, d.Size, d.Waits})
			}
			if d.Parked > 0 {
				other = fmt.Sprintf("sends to %s stay blocked on %s: %v", d.Name, n.Name(), d.Waits)
			}
			if d.Name.IsTemp() {
				other = fmt.Sprintf("%s outlives its owner on %s", d.Name, n.Name())
			}
		}
	}
	return heaps, other
}

// take sees to it that a queue has a consumer, or as many as it waits for before it begins.
func (j *Judge) take(p place) {
	c := j.takers[p]
	if c == nil {
		c = j.w.Client("last-" + p.node.Name() + "-" + p.dest.Name)
		j.takers[p] = c
	}
	if c.Node() == nil && c.Connect(p.node) {
		consume(c, p.dest)
	}
}

func consume(c *sim.Client, d message.Destination) {
	for range max(1, c.Node().Policy(d).Dispatch.ConsumersBeforeStart) {
		c.Consume(sim.Wants{From: d, Prefetch: 100})
	}
}

// undrained puts a consumer wherever messages lie, and complains of them.
func (j *Judge) undrained() *Violation {
	heaps, other := j.left()
	for _, h := range heaps {
		j.take(h.place)
	}
	switch {
	case len(heaps) > 0:
		return heaps[0].violation(Stuck, heaps[0].node)
	case other != "":
		return &Violation{Kind: Stuck, Text: other}
	}
	return nil
}

func (h heap) violation(k Kind, consumer *sim.Node) *Violation {
	v := &Violation{Kind: k, Text: fmt.Sprintf("%s keeps %s of %s from the consumer on %s",
		h.node.Name(), plural.Of(h.size, "message"), h.dest, consumer.Name())}
	if len(h.waits) > 0 {
		v.Reason = h.waits[0]
		v.Text += ": " + string(v.Reason)
	}
	return v
}

// gathering is the time in which the only consumers are at one broker.
type gathering struct {
	*Judge
	Ending
	since time.Duration
	ways  map[message.Destination]Ways
}

func (g gathering) complaint() *Violation {
	heaps, _ := g.left()
	for _, h := range heaps {
		g.take(place{g.At, h.dest})
	}
	for _, h := range heaps {
		if k := g.fault(h); k != "" {
			return h.violation(k, g.At)
		}
	}
	return nil
}

// fault tells what is wrong with messages that stay where they are; "" for nothing.
func (g gathering) fault(h heap) Kind {
	barred := slices.ContainsFunc(h.waits, func(r message.Reason) bool {
		return r == message.ReplayOff || r == message.TTLMessage || r == message.AlreadyVisited
	})
	switch {
	case barred && !g.All:
		return ""
	case g.w.Now()-g.since < recovery:
		return Stuck // too early to be worth a survey
	}
	if g.ways[h.dest] == nil {
		g.ways[h.dest] = Survey(g.w, h.dest, g.At.Name())
	}
	ways := g.ways[h.dest]
	switch {
	case ways[h.node.Name()] && !barred:
		return Stuck
	case !ways[h.node.Name()] && g.Connected:
		return NoWay
	case g.All && slices.ContainsFunc(g.w.Ledger().Order, func(f *sim.Fate) bool {
		return f.Dest == h.dest && ways[f.At.Name()] && missing(f) && !f.Expires &&
			slices.Contains(f.Visited, h.node)
	}):
		return Stranded
	}
	return ""
}

// Ways says of each broker, by its name, whether what is sent there comes to a certain consumer.
type Ways map[string]bool

// surveyed is how many messages try a way: where ways fork, they take turns.
const surveyed = 6

// Survey finds the ways to the only consumer of a queue by trying them, in a copy of the network to
// which nothing has happened.
func Survey(of *sim.World, queue message.Destination, consumerAt string) Ways {
	w := of.Twin()
	c := w.Client("consumer")
	c.Connect(w.Node(consumerAt))
	consume(c, queue)
	w.Run(10 * time.Second)
	ways := Ways{}
	for _, n := range w.Nodes() {
		ways[n.Name()] = true
		p := w.Client("producer-" + n.Name())
		p.Connect(n)
		for range surveyed {
			p.Send(sim.Mail{To: queue}, func(error) {})
		}
		w.Run(time.Second)
	}
	w.Run(time.Minute)
	for _, f := range w.Ledger().Order {
		if len(f.Deliveries) == 0 {
			ways[f.At.Name()] = false
		}
	}
	return ways
}
