package check

import (
	"cmp"
	"iter"
	"slices"

	"hopwire/internal/bridge"
	"hopwire/internal/message"
	"hopwire/internal/sim"
)

// owed reports whether a message has to arrive: it is persistent, was confirmed, and was at no
// broker that ended without a store. Of a queue's that expires, the dead letter will do.
// Nobody owes what is forfeit at ActiveMQ.
func owed(f *sim.Fate) bool {
	if f.Forfeit {
		return false
	}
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
	proofs map[place][]*sim.Delivery // of earlier messages, by where they were sent
	from   int                       // in the ledger's order
	hops   map[stay]int              // the most by which a message came to an ActiveMQ broker
	spent  map[*sim.Fate]bool        // it has made all the hops that a connector on its way allows
}

type stay struct {
	fate *sim.Fate
	at   message.BrokerID
}

func newSubscribed(x watcher, kept []message.Destination) subscribed {
	sent := x.w.Ledger().Order
	c := subscribed{x, map[place][]*sim.Delivery{}, len(sent), map[stay]int{}, map[*sim.Fate]bool{}}
	for _, f := range sent {
		for d := range handled(f) {
			if d.Final && slices.Contains(kept, f.Dest) && (d.Durable != "" || d.Fate.Dest.IsQueue()) {
				p := place{f.At, f.Dest}
				c.proofs[p] = append(c.proofs[p], d)
			}
		}
	}
	return c
}

func (c subscribed) crossed(x sim.Crossing) {
	if len(c.proofs) == 0 || !x.Message.Destination.IsTopic() {
		return
	}
	hops := len(x.Message.BrokerPath)
	if at := (stay{x.Fate, x.To.ID()}); x.To.Foreign() {
		c.hops[at] = max(hops, c.hops[at])
	}
	if anyBridge(x.To, func(o *bridge.Options) bool {
		return !o.Routed && o.MessageTTL > -1 && int(o.MessageTTL) <= hops
	}) {
		c.spent[x.Fate] = true
	}
}

// detoured reports whether a message ran out of hops, and came to an ActiveMQ broker on the path of
// an earlier one by more hops than that: no shorter copy can pass there (docs/guarantees.md).
func (c subscribed) detoured(f *sim.Fate, path []message.BrokerID) bool {
	for hops, id := range path {
		if c.spent[f] && c.hops[stay{f, id}] > hops {
			return true
		}
	}
	return false
}

func (c subscribed) end() {
	for _, f := range c.w.Ledger().Order[c.from:] {
		for _, d := range c.proofs[place{f.At, f.Dest}] {
			if s := sinkOf(d); owed(f) && !f.Expires && !reached(f, s) && !c.detoured(f, d.Path) {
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
