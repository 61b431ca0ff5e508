package broker

import (
	"slices"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// With networkGroupLease all brokers send a message group to the same one, its home, whose queue
// gives it to one consumer as ever. Nobody is asked: each broker finds the home by the same rule
// from what routes tell. A consumer that gets a group holds its bucket until it ends.

// groupVisits is how often a message goes to the same home. One that sends it away twice does not
// take it, whatever its route says: not all selectors can be judged from afar.
const groupVisits = 2

// leaseLook is how often it is looked whether the broker of a lease is back.
const leaseLook = 500 * time.Millisecond

// lease is the buckets of a broker to which the route has ended: it may be back soon.
type lease struct {
	of      message.BrokerID
	buckets network.Buckets
	route   *netSub // to that broker, at the last look
}

// bid is a broker that could be a group's home.
type bid struct {
	broker message.BrokerID
	holds  bool
	score  uint32
}

// raise makes a broker the best bid, if it is: one that holds the bucket before others, then by
// score.
func (best *bid) raise(broker message.BrokerID, held *network.Buckets, b network.Bucket) {
	x := bid{broker, held.Has(b), b.Score(broker)}
	if best.broker == "" || x.holds && !best.holds || x.holds == best.holds && x.score > best.score {
		*best = x
	}
}

func (d *destination) leasesGroups() bool {
	return d.policy.Groups.NetworkLease > 0 && d.sub == nil
}

// groupHome gives the home of the copy's group, "" if nobody takes it. It is not known while a
// lease runs, nor of a group that nobody holds while the broker has just started: its holder may
// not have been heard.
func (k *candidate) groupHome() (home message.BrokerID, known bool) {
	d, bucket, best := k.dest, network.BucketOf(k.m.GroupID), bid{}
	k.underway = true
	for _, s := range d.consumers {
		if s.verdict(k.m, k.redelivery).Outcome == message.Deliver {
			best.raise(k.b.opt.ID, &s.buckets, bucket)
		}
	}
	for _, n := range d.nets {
		if n.sub.Routed && message.Visits(k.m.BrokerPath, n.origin()) < groupVisits &&
			!final(n.sub.Filter.Decide(k)) {
			best.raise(n.origin(), &n.sub.Groups, bucket)
		}
	}
	reached := best
	for _, l := range d.leases {
		if l.buckets.Has(bucket) {
			best.raise(l.of, &l.buckets, bucket)
		}
	}
	heard := best.holds || k.now >= k.b.networks.began+d.policy.Groups.NetworkLease
	return best.broker, best == reached && heard
}

// groupVerdict is that of a network subscription on a copy of a group, if its home decides.
func (n *netSub) groupVerdict(d *destination, c *queue.Entry,
	now time.Duration) (v message.Decision, decided bool) {
	k := n.b.candidateOf(d, c, now)
	switch home, known := k.groupHome(); {
	case known && home == "":
		return v, false
	case known && home == n.origin():
		return n.sub.Filter.Decide(k), true
	}
	return untilConsumersChange(message.GroupElsewhere), true
}

// groupVerdict is that of a consumer on a copy of a group. An exclusive one leaves nothing to
// bridges.
func (s *consumer) groupVerdict(c *queue.Entry, now time.Duration) message.Decision {
	d, v := s.destOf(c), s.verdict(c.Message, c.RedeliveryCount())
	if v.Outcome != message.Deliver || !d.leasesGroups() || d.exclusive(s.info) {
		return v
	}
	if home, known := s.b.candidateOf(d, c, now).groupHome(); !known || home != s.b.opt.ID {
		return untilConsumersChange(message.GroupElsewhere)
	}
	return v
}

// holdGroup notes that the consumer got a message of a group, and has the network told.
func (s *consumer) holdGroup(group string) {
	bucket := network.BucketOf(group)
	if s.buckets.Has(bucket) {
		return
	}
	s.buckets.Add(bucket)
	held := s.buckets
	s.b.env.Soon(func() {
		if s.ended || s.buckets != held { // the last of a turn tells of all
			return
		}
		s.b.adviseBehind(s.info, s.behind())
		for _, cs := range s.slots {
			cs.dest.queue.ConsumersChanged()
		}
	})
}

// leaseGroups keeps for its broker the groups behind a route that ends, or loses some: that may be
// the beginning of its end.
func (n *netSub) leaseGroups() {
	if !n.sub.Routed || n.sub.Groups == (network.Buckets{}) {
		return
	}
	for _, cs := range n.slots {
		d, l := cs.dest, &lease{of: n.origin(), buckets: n.sub.Groups}
		if !d.leasesGroups() {
			continue
		}
		d.leases = append(d.leases, l)
		n.b.watchLease(d, l, d.policy.Groups.NetworkLease)
	}
}

// watchLease ends a lease after the time left, or when a route to its broker was there at two looks
// in a row: a new link tells of one consumer after the other.
func (b *Broker) watchLease(d *destination, l *lease, left time.Duration) {
	b.env.After(min(left, leaseLook), func() {
		was := l.route
		if !slices.Contains(d.nets, was) || !was.sub.Routed {
			l.route = nil
			if i := slices.IndexFunc(d.nets, func(n *netSub) bool { return n.origin() == l.of }); i >= 0 {
				l.route = d.nets[i]
			}
		}
		if left > leaseLook && (was == nil || was != l.route) {
			b.watchLease(d, l, left-leaseLook)
			return
		}
		drop(&d.leases, l)
		d.regroup()
	})
}

// awaitGroups has a queue look again when the wait after the broker's start is over.
func (b *Broker) awaitGroups(d *destination) {
	if !d.leasesGroups() {
		return
	}
	if left := b.networks.began + d.policy.Groups.NetworkLease - b.env.Mono(); left > 0 {
		b.env.After(left, d.regroup)
	}
}

func (d *destination) regroup() {
	if !d.gone {
		d.queue.ConsumersChanged()
	}
}
