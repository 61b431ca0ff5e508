package check

import (
	"cmp"
	"iter"
	"slices"

	"hopwire/internal/message"
	"hopwire/internal/sim"
)

// owed reports whether a message has to arrive: it is persistent, was confirmed, and was at no
// broker that ended without a store. Of a queue's that expires, the dead letter will do.
func owed(f *sim.Fate) bool {
	return f.Confirmed && f.Persistent && !slices.ContainsFunc(f.Visited, func(n *sim.Node) bool {
		return n.EndedSince(f.Sent) && !n.Stores() || f.Expires && !buries(n, f.Dest)
	})
}

// buries reports whether a broker keeps for good, in a queue, what expires in a destination.
func buries(n *sim.Node, d message.Destination) bool {
	s := &n.Policy(d).DeadLetter
	grave := s.Target(d, "")
	return s.ProcessExpired && s.Expiration == 0 && grave.IsQueue() && grave != d
}

// handled gives the deliveries of a message and of its copies whose acknowledgement was executed.
func handled(f *sim.Fate) iter.Seq[*sim.Delivery] {
	return func(yield func(*sim.Delivery) bool) {
		for _, c := range append([]*sim.Fate{f}, f.Copies...) {
			for _, d := range c.Deliveries {
				if d.Handled && !yield(d) {
					return
				}
			}
		}
	}
}

// missing reports whether a message to a queue is owed, and nobody has consumed it.
func missing(f *sim.Fate) bool {
	for range handled(f) {
		return false
	}
	return f.Dest.Kind == message.Queue && owed(f)
}

// safe sees that somebody consumed each message that was sent to a queue.
type safe struct{ watcher }

func (c safe) end() {
	sent := c.w.Ledger().Order
	if i := slices.IndexFunc(sent, missing); i >= 0 {
		c.violate(Lost, "%s", sent[i])
	}
}

// sink is what keeps messages while nobody consumes: a queue of the whole network, or a durable
// subscription.
type sink struct{ queue, client, subscription string }

func sinkOf(d *sim.Delivery) sink {
	if d.Fate.Dest.IsQueue() {
		return sink{queue: d.Fate.Dest.Name}
	}
	return sink{client: d.Client, subscription: d.Durable}
}

// subscribed sees that subscriptions miss nothing (Terms.Kept).
type subscribed struct {
	watcher
	sinks map[place][]sink // by where it is sent
	from  int              // in the ledger's order
}

func newSubscribed(x watcher, kept []message.Destination) subscribed {
	sent := x.w.Ledger().Order
	c := subscribed{x, map[place][]sink{}, len(sent)}
	for _, f := range sent {
		for d := range handled(f) {
			if d.Final && slices.Contains(kept, f.Dest) && (d.Durable != "" || d.Fate.Dest.IsQueue()) {
				p := place{f.At, f.Dest}
				c.sinks[p] = append(c.sinks[p], sinkOf(d))
			}
		}
	}
	return c
}

func (c subscribed) end() {
	for _, f := range c.w.Ledger().Order[c.from:] {
		for _, s := range c.sinks[place{f.At, f.Dest}] {
			if owed(f) && !f.Expires && !reached(f, s) {
				c.violate(Lost, "%s never got %s", cmp.Or(s.queue, s.client), f)
				return
			}
		}
	}
}

func reached(f *sim.Fate, s sink) bool {
	for d := range handled(f) {
		if sinkOf(d) == s {
			return true
		}
	}
	return false
}
