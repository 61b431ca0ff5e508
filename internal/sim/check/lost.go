package check

import (
	"cmp"
	"iter"
	"slices"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// mustArrive reports whether a message is guaranteed to arrive: it is persistent and confirmed, it
// visited no non-persistent broker that has since ended, and ActiveMQ did not forfeit it. A queue
// message that expires may arrive in a dead letter queue instead.
func mustArrive(h *sim.History) bool { return h.Confirmed && h.Persistent && mayBeLost(h) == "" }

// mayBeLost returns why a confirmed persistent message may be lost, or "".
func mayBeLost(h *sim.History) Allowance {
	if h.Forfeit {
		return LostByActiveMQ
	}
	if h.OnLostDisk || h.Restored || isJobLost(h) {
		return DiskLost
	}
	for _, n := range h.Visited {
		switch {
		case n.EndedSince(h.Sent) && !n.Stores():
			return NoPersistence
		case h.Expires && !keepsExpired(n, h.Dest):
			return ExpiredWithoutDLQ
		}
	}
	return ""
}

// isJobLost reports whether a broker has lost the disk on which it has scheduled a message. That is
// the sender's broker or, if that has no scheduler, a later one.
func isJobLost(h *sim.History) bool {
	hasLostJobs := func(n *sim.Node) bool { return n.Schedules() && n.LostDiskSince(h.Sent) }
	switch {
	case h.Delay == 0:
		return false
	case h.At.Schedules():
		return hasLostJobs(h.At)
	}
	return slices.ContainsFunc(h.Visited, hasLostJobs)
}

// keepsExpired reports whether a broker moves a destination's expired messages to a dead letter
// queue for good.
func keepsExpired(n *sim.Node, d message.Destination) bool {
	s := &n.Policy(d).DeadLetter
	dlq := s.Target(d, "")
	return s.ProcessExpired && s.Expiration == 0 && dlq.IsQueue() && dlq != d
}

// handled returns the deliveries of a message and its copies whose acknowledgement the broker has
// processed.
func handled(h *sim.History) iter.Seq[*sim.Delivery] {
	return func(yield func(*sim.Delivery) bool) {
		for _, c := range append([]*sim.History{h}, h.Copies...) {
			for _, d := range c.Deliveries {
				if d.Handled && !yield(d) {
					return
				}
			}
		}
	}
}

// missing reports whether a queue message must arrive and nobody has consumed it.
func missing(h *sim.History) bool { return unconsumed(h) && mustArrive(h) }

// unconsumed reports whether nobody has consumed a confirmed persistent queue message.
func unconsumed(h *sim.History) bool {
	for range handled(h) {
		return false
	}
	return h.Dest.Kind == message.Queue && h.Confirmed && h.Persistent
}

// lossChecker verifies that every message sent to a queue was consumed.
type lossChecker struct{ baseChecker }

func (c lossChecker) end() {
	for _, h := range c.w.Ledger().Order {
		if !unconsumed(h) || c.isDroppedRepeat(h) {
			continue
		}
		if why := mayBeLost(h); why != "" {
			c.allowed[why]++
		} else {
			c.violate(Lost, "%s", h)
		}
	}
}

// sink is a place that keeps messages while nobody consumes: a queue (across the whole network) or
// a durable subscription.
type sink struct{ queue, client, subscription string }

func sinkOf(d *sim.Delivery) sink {
	if d.History.Dest.IsQueue() {
		return sink{queue: d.History.Dest.Name}
	}
	return sink{client: d.Client, subscription: d.Durable}
}

// subscriptionChecker verifies that subscriptions miss nothing (Extras.Kept).
type subscriptionChecker struct {
	baseChecker
	proofs map[place][]*sim.Delivery // deliveries before Watch, by where the message was sent
	from   int                       // index in the ledger of the first message after Watch
	hops   map[visit]int             // the longest path by which a message reached an ActiveMQ broker
	spent  map[*sim.History]bool     // the message has used up the TTL of a connector on its path
}

type visit struct {
	history *sim.History
	at      message.BrokerID
}

func newSubscriptionChecker(x baseChecker, kept []message.Destination) subscriptionChecker {
	sent := x.w.Ledger().Order
	c := subscriptionChecker{x, map[place][]*sim.Delivery{}, len(sent), map[visit]int{},
		map[*sim.History]bool{}}
	for _, h := range sent {
		for d := range handled(h) {
			if d.Durable != "" && hasComeAlong(h, d.Node) {
				continue
			}
			if d.Final && slices.Contains(kept, h.Dest) && (d.Durable != "" || d.History.Dest.IsQueue()) {
				p := c.origin(h)
				c.proofs[p] = append(c.proofs[p], d)
			}
		}
	}
	return c
}

// hasComeAlong reports whether a topic message may have reached a broker only because a non-durable
// subscriber drew it part of the way. No path within the TTLs then keeps the later messages.
func hasComeAlong(h *sim.History, at *sim.Node) bool {
	isNonDurable := func(d *sim.Delivery) bool { return d.Durable == "" }
	return h.At != nil && slices.ContainsFunc(h.Deliveries, isNonDurable) &&
		!slices.ContainsFunc(h.Visited, (*sim.Node).IsActiveMQ) &&
		!directionsOf(at.World(), h.Dest).mustReach(h.At, at)
}

// origin returns the key of the proofs for a message.
func (c subscriptionChecker) origin(h *sim.History) place {
	if c.mesh != nil {
		return place{dest: h.Dest}
	}
	return place{h.At, h.Dest}
}

func (c subscriptionChecker) crossed(x sim.Crossing) {
	if len(c.proofs) == 0 || !x.Message.Destination.IsTopic() {
		return
	}
	hops := len(x.Message.BrokerPath)
	if at := (visit{x.History, x.To.ID()}); x.To.IsActiveMQ() {
		c.hops[at] = max(hops, c.hops[at])
	}
	if anyBridge(x.To, func(o *options.Options) bool {
		return !o.Routed && o.MessageTTL > -1 && int(o.MessageTTL) <= hops
	}) {
		c.spent[x.History] = true
	}
}

// detoured reports whether a message ran out of hops after reaching an ActiveMQ broker on path by a
// longer route. That broker lets no shorter copy pass (docs/about/guarantees.md).
func (c subscriptionChecker) detoured(h *sim.History, path []message.BrokerID) bool {
	for hops, id := range path {
		if c.spent[h] && c.hops[visit{h, id}] > hops {
			return true
		}
	}
	return false
}

func (c subscriptionChecker) end() {
	for _, h := range c.w.Ledger().Order[c.from:] {
		for _, d := range c.proofs[c.origin(h)] {
			s := sinkOf(d)
			if !mustArrive(h) || h.Expires || reached(h, s) {
				continue
			}
			if why := c.mesh.mayMiss(h); why != "" {
				c.allowed[why]++
				continue
			}
			if !c.detoured(h, d.Path) {
				c.violate(Lost, "%s never got %s", cmp.Or(s.queue, s.client), h)
				return
			}
			c.allowed[LostByActiveMQ]++
		}
	}
}

func reached(h *sim.History, s sink) bool {
	for d := range handled(h) {
		if sinkOf(d) == s {
			return true
		}
	}
	return false
}
