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

// With networkGroupLease or roamingClients, all brokers send a message group to the same broker,
// its owner, whose queue gives it to one consumer as usual. The brokers do not negotiate. Each
// computes the owner from what routes advertise: the broker with the highest claim to the group's
// hash bucket, and of several the first by rendezvous hashing. A consumer holds a bucket from its
// first message until it closes.

const (
	// maxGroupVisits is how often a message goes to the same owner, if that has a selector. An owner
	// that sends it away twice does not want it, whatever its route says; not every selector can be
	// evaluated remotely. maxGroupMoves is the same for other owners, whose consumers may come and go.
	maxGroupVisits = 2
	maxGroupMoves  = 8
	// leasePoll is how often a lease checks whether its broker is back.
	leasePoll = 500 * time.Millisecond
)

// claim is a broker's reason to own a bucket. A higher one wins, and 0 is none.
type claim uint8

const (
	// summaryClaim leaves the choice to a hub, which knows all consumers.
	summaryClaim claim = iota + 1
	// sentClaim keeps a group together until its owner's advisory has come: messages have just been
	// sent to that broker, by this one or to this one. If they cross, both choose by the score.
	sentClaim
	leasedClaim
	heldClaim
)

// lease reserves buckets for a broker whose consumers have gone, because they may be back soon, or
// that is about to hold them.
type lease struct {
	broker  message.BrokerID
	buckets network.Buckets
	claim   claim
	began   time.Duration
	route   dest.Bridge // to that broker at the last check, or nil
	linked  bool        // it was a linked neighbour at the last check
}

// bid is a broker that could own a group.
type bid struct {
	broker message.BrokerID
	claim  claim
	score  uint32
}

// consider replaces the best bid if a broker's is better.
func (best *bid) consider(broker message.BrokerID, c claim, b network.Bucket) {
	x := bid{broker, c, b.Score(broker)}
	if best.broker == "" || x.claim > best.claim || (x.claim == best.claim && x.score > best.score) {
		*best = x
	}
}

// claimOf returns the claim of a broker whose consumers hold some buckets.
func (st *destState) claimOf(broker message.BrokerID, held *network.Buckets,
	b network.Bucket) (c claim) {
	if held.Has(b) {
		return heldClaim
	}
	if network.IsBeyond(broker) {
		return summaryClaim
	}
	for _, l := range st.leases {
		if l.broker == broker && l.buckets.Has(b) {
			c = max(c, l.claim)
		}
	}
	return c
}

// groupOwner returns the owner of the message's group, or "" if no broker wants the message. The
// owner is not known while a lease runs for a broker without a consumer. Nor is it shortly after
// the start if nobody holds the bucket, because the holder's advisory may not have arrived yet.
func (k *candidate) groupOwner() (owner message.BrokerID, known bool) {
	p, d, st := k.p, k.dest, k.p.state.Get(k.dest)
	bucket := network.BucketOf(k.m.GroupID)
	k.underway = true
	var best bid
	for _, c := range d.Consumers {
		if c.Decide(k.m, k.redelivery).Outcome != message.Deliver {
			continue
		}
		own := st.claimOf(p.rt.ID, c.(*consumer.Consumer).Groups(), bucket)
		if len(k.m.BrokerPath) > 0 && len(network.Targets(k.m)) == 0 {
			own = max(own, sentClaim)
		}
		best.consider(p.rt.ID, own, bucket)
	}
	for _, b := range d.Bridges {
		if s := b.Subscription(); k.mayTakeRoute(s) {
			origin := dest.RouteOrigin(s)
			best.consider(origin, st.claimOf(origin, &s.Groups, bucket), bucket)
		}
	}
	reachable := best
	for _, l := range st.leases {
		if l.buckets.Has(bucket) {
			best.consider(l.broker, l.claim, bucket)
		}
	}
	heard := p.peersHeard && d.HasDefaultLease()
	settled := best.claim == heldClaim || heard || k.now >= p.rt.Started+d.GroupLease()
	return best.broker, best == reachable && settled
}

// mayTakeRoute reports whether a subscription is a route that may take the message of a group.
func (k *candidate) mayTakeRoute(s *network.Subscription) bool {
	most := maxGroupMoves
	if s.Selectors != noSelector {
		most = maxGroupVisits
	}
	return s.Routed && message.Visits(k.m.BrokerPath, dest.RouteOrigin(s)) < most &&
		!dest.IsFinalRefusal(s.Filter.Decide(k))
}

// awaitPeers ends the wait after a start early, when all known peers are linked at two checks in a
// row. One check is not enough, because a new link advertises its consumers one by one.
func (p *Peering) awaitPeers(wereLinked bool) {
	p.rt.After(leasePoll/2, func() {
		linked := p.channels.AllLinked()
		if !linked || !wereLinked {
			if p.rt.Mono() < p.rt.Started+dest.DefaultGroupLease {
				p.awaitPeers(linked)
				return
			}
		}
		p.peersHeard = true
		for d := range p.dests.Named() {
			if d.Queue != nil && d.Queue.Len() > 0 {
				d.ConsumersChanged()
			}
		}
	})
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
		k.awaited = true // maxGroupMoves takes the place of the growing delay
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
			l := n.p.addLease(d, n.origin(), leasedClaim)
			l.buckets = n.sub.Groups
			n.p.watchLease(d, l, d.GroupLease())
		}
	}
}

func (p *Peering) addLease(d *dest.Destination, broker message.BrokerID, c claim) *lease {
	st := p.state.Get(d)
	l := &lease{broker: broker, claim: c, began: p.rt.Mono()}
	st.leases = append(st.leases, l)
	return l
}

// addShortLease adds a lease that lasts as long as one of watchLease whose broker is there.
func (p *Peering) addShortLease(d *dest.Destination, broker message.BrokerID, c claim) *lease {
	l := p.addLease(d, broker, c)
	p.rt.After(min(d.GroupLease(), 2*leasePoll), func() { p.endLease(d, l) })
	return l
}

func (p *Peering) endLease(d *dest.Destination, l *lease) {
	lists.Remove(&p.state.Get(d).leases, l)
	d.ConsumersChanged()
}

// keepGroups leases the groups of a closing consumer to this broker, as the other brokers do.
func (p *Peering) keepGroups(d *dest.Destination, held network.Buckets) {
	if held != (network.Buckets{}) && d.LeasesGroups() {
		p.addShortLease(d, p.rt.ID, leasedClaim).buckets = held
	}
}

// noteSent is called when a subscription forwards a message of a bucket.
func (n *subscription) noteSent(d *dest.Destination, b network.Bucket) {
	to := n.origin()
	if to == "" || network.IsBeyond(to) || n.sub.Groups.Has(b) {
		return
	}
	leases := n.p.state.Get(d).leases
	i := slices.IndexFunc(leases, func(l *lease) bool {
		return l.broker == to && l.claim == sentClaim && n.p.rt.Mono()-l.began < leasePoll
	})
	var l *lease
	if i >= 0 {
		l = leases[i]
	} else {
		l = n.p.addShortLease(d, to, sentClaim)
	}
	if !l.buckets.Has(b) {
		l.buckets.Add(b)
		d.ConsumersChanged() // at once, or later messages would overtake those that it has refused
	}
}

// watchLease ends a lease when its time is up, or when the same route to its broker exists at two
// checks in a row. One check is not enough, because a new link advertises its consumers one by one.
// For the default lease, a link to that broker does as well: its consumers have then closed.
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
		wasLinked := l.linked
		l.linked = d.HasDefaultLease() && p.channels.Has(l.broker)
		isBack := (before != nil && before == l.route) || (wasLinked && l.linked)
		if left > leasePoll && !isBack {
			p.watchLease(d, l, left-leasePoll)
			return
		}
		p.endLease(d, l)
	})
}
