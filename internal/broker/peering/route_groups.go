package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// With networkGroupLease, all brokers send a message group to the same broker, its owner, whose
// queue gives it to one consumer as usual. The brokers do not negotiate. Each computes the owner
// from what routes advertise: a broker whose consumer holds the group's hash bucket, or else the
// first by rendezvous hashing. A consumer holds a bucket from its first message until it closes.

const (
	// maxGroupVisits is how often a message goes to the same owner. An owner that sends it away twice
	// does not want it, whatever its route says; not every selector can be evaluated remotely.
	maxGroupVisits = 2
	// leasePoll is how often a lease checks whether its broker is back.
	leasePoll = 500 * time.Millisecond
)

// lease reserves buckets for a broker whose route has ended, because it may be back soon.
type lease struct {
	broker  message.BrokerID
	buckets network.Buckets
	route   dest.Bridge // to that broker at the last check, or nil
}

// bid is a broker that could own a group.
type bid struct {
	broker message.BrokerID
	holds  bool
	score  uint32
}

// consider replaces the best bid if a broker's is better.
func (best *bid) consider(broker message.BrokerID, held *network.Buckets, b network.Bucket) {
	x := bid{broker, held.Has(b), b.Score(broker)}
	if best.broker == "" || x.holds && !best.holds || x.holds == best.holds && x.score > best.score {
		*best = x
	}
}

// groupOwner returns the owner of the message's group, or "" if no broker wants the message. The
// owner is not known while a lease runs. Nor is it shortly after the start if nobody holds the
// bucket, because the holder's advisory may not have arrived yet.
func (k *candidate) groupOwner() (owner message.BrokerID, known bool) {
	p, d, bucket, best := k.p, k.dest, network.BucketOf(k.m.GroupID), bid{}
	k.underway = true
	for _, c := range d.Consumers {
		if c.Decide(k.m, k.redelivery).Outcome == message.Deliver {
			best.consider(p.rt.ID, c.(*consumer.Consumer).Groups(), bucket)
		}
	}
	for _, b := range d.Bridges {
		s := b.Subscription()
		if origin := dest.RouteOrigin(s); s.Routed &&
			message.Visits(k.m.BrokerPath, origin) < maxGroupVisits &&
			!dest.IsFinalRefusal(s.Filter.Decide(k)) {
			best.consider(origin, &s.Groups, bucket)
		}
	}
	reachable := best
	for _, l := range p.state.Get(d).leases {
		if l.buckets.Has(bucket) {
			best.consider(l.broker, &l.buckets, bucket)
		}
	}
	settled := best.holds || k.now >= p.rt.Started+d.Policy.NetworkGroupLease
	return best.broker, best == reachable && settled
}

// OwnsGroup implements consumer.GroupOwners.
func (h Hooks) OwnsGroup(d *dest.Destination, e *queue.Entry, now time.Duration) bool {
	owner, known := h.p.candidateOf(d, e, now).groupOwner()
	return known && owner == h.p.rt.ID
}

// decideGroup is the dispatch decision for a message of a group. It decides nothing if the group
// has no owner.
func (n *subscription) decideGroup(d *dest.Destination, e *queue.Entry,
	now time.Duration) (v message.Decision, decided bool) {
	k := n.p.candidateOf(d, e, now)
	switch owner, known := k.groupOwner(); {
	case known && owner == "":
		return v, false
	case known && owner == n.origin():
		return n.sub.Filter.Decide(k), true
	}
	return message.RefusedUntilConsumersChange(message.GroupElsewhere), true
}

// leaseGroups starts leases for the groups of a route that ends or loses some of them.
func (n *subscription) leaseGroups() {
	if !n.sub.Routed || n.sub.Groups == (network.Buckets{}) {
		return
	}
	for _, c := range n.cursors {
		if d := c.dest; d.LeasesGroups() {
			st, l := n.p.state.Get(d), &lease{broker: n.origin(), buckets: n.sub.Groups}
			st.leases = append(st.leases, l)
			n.p.watchLease(d, l, d.Policy.NetworkGroupLease)
		}
	}
}

// watchLease ends a lease when its time is up, or when the same route to its broker exists at two
// checks in a row. One check is not enough, because a new link advertises its consumers one by one.
func (p *Peering) watchLease(d *dest.Destination, l *lease, left time.Duration) {
	p.rt.After(min(left, leasePoll), func() {
		before := l.route
		if !slices.Contains(d.Bridges, before) || !before.Subscription().Routed {
			l.route = nil
			if i := slices.IndexFunc(d.Bridges, func(b dest.Bridge) bool {
				return dest.RouteOrigin(b.Subscription()) == l.broker
			}); i >= 0 {
				l.route = d.Bridges[i]
			}
		}
		if left > leasePoll && (before == nil || before != l.route) {
			p.watchLease(d, l, left-leasePoll)
			return
		}
		lists.Remove(&p.state.Get(d).leases, l)
		d.ConsumersChanged()
	})
}
