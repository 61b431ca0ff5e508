package peering

import (
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// With a group lease, all brokers send a message group to the same broker, its owner, whose queue
// gives it to one consumer as usual. Each computes the owner from what the subscriptions advertise:
// the broker with the highest claim to the group's hash bucket, and of several the first by
// rendezvous hashing. A consumer holds a bucket from its first message until it closes.
//
// Advisories take time, so two brokers may each think that they own a new bucket. With
// roamingClients, a broker therefore takes a bucket only after a census (group_census.go). A
// message that goes to the wrong broker meanwhile is passed on; group_order.go restores its place.

const (
	// maxGroupVisits is how often a message goes to the same owner. An owner that sends it away twice
	// does not want it, whatever its route says; not every selector can be evaluated remotely.
	maxGroupVisits = 2
	// maxGroupMoves takes its place with roamingClients, where a backlog follows each new consumer.
	maxGroupMoves = 32
	// leasePoll is how often a lease checks whether its broker is back.
	leasePoll = 500 * time.Millisecond
	// relinkTime is enough to replace a link that was only reset.
	relinkTime = 3 * time.Second
)

// claim is a broker's reason to own a bucket. A higher one wins.
type claim uint8

const (
	noClaim claim = iota
	// arrivedClaim is that of a broker to which a peer has sent the message. The peer may know other
	// consumers than this broker, and a census decides better than a message that goes to and fro.
	arrivedClaim
	wantedClaim // it has asked for the bucket in a census
	heldClaim
)

// lease reserves buckets for a broker whose route has ended, because it may be back soon.
type lease struct {
	broker  message.BrokerID
	buckets network.Buckets
	began   time.Duration
	route   dest.Bridge // to that broker at the last check, or nil
	// isGuess means that the broker is not known to hold the buckets; see awaitRelink.
	isGuess bool
}

// bid is a broker that could own a group.
type bid struct {
	broker message.BrokerID
	claim  claim
	// ranked is the broker whose score counts. It differs for a summary, which stands for others.
	ranked message.BrokerID
}

// consider replaces the best bid for a bucket if another is better. Scores are computed only for a
// tie, because this runs for each message.
func (best *bid) consider(x bid, b network.Bucket) {
	isTie := x.claim == best.claim && x.ranked != best.ranked
	if best.broker == "" || x.claim > best.claim ||
		(isTie && b.Score(x.ranked) > b.Score(best.ranked)) {
		*best = x
	}
}

func bidOf(broker message.BrokerID, held *network.Buckets, b network.Bucket) bid {
	x := bid{broker: broker, ranked: broker}
	if held.Has(b) {
		x.claim = heldClaim
	}
	return x
}

func (c *groupClaims) claimTo(b network.Bucket) claim {
	switch {
	case c.Holds.Has(b):
		return heldClaim
	case c.Wants.Has(b):
		return wantedClaim
	}
	return noClaim
}

func groupsOf(c dest.Consumer) *network.Buckets { return c.(*consumer.Consumer).Groups() }

// consumersBroker returns the broker to whose consumers a subscription leads.
func consumersBroker(s *network.Subscription) message.BrokerID {
	if len(s.Info.BrokerPath) == 0 {
		return s.Peer
	}
	return s.Info.BrokerPath[0]
}

// leadsToOwners reports whether the consumers of a subscription can own groups. Over links with a
// TTL, each broker on the way must find the same owner, which needs the census.
func (p *Peering) leadsToOwners(s *network.Subscription) bool {
	return s.Routed || (p.rt.Roaming && s.Hopwire && !s.Static)
}

// groupOwner returns the owner of the message's group, which has no broker if none wants the
// message. The owner is not known while a lease runs. Nor is it shortly after the start if nobody
// holds the bucket, because the holder's advisory may not have arrived yet. With roamingClients,
// only the local consumers wait for either; see isReserved.
func (k *candidate) groupOwner() (owner bid, known bool) {
	p, d, bucket := k.p, k.dest, network.BucketOf(k.m.GroupID)
	k.underway = true
	var best bid
	for _, c := range d.Consumers {
		if c.Decide(k.m, k.redelivery).Outcome == message.Deliver {
			best.consider(k.ownBid(groupsOf(c), bucket), bucket)
		}
	}
	for _, b := range d.Bridges {
		s := b.Subscription()
		if !k.mayTakeRoute(s) {
			continue
		}
		// Only a route proves that there are consumers. Elsewhere a claim must, or the rules of replay.
		x := k.routeBid(s, bucket)
		if s.Routed || x.claim != noClaim || !message.Visited(k.m.BrokerPath, s.Peer) {
			best.consider(x, bucket)
		}
	}
	if p.rt.Roaming {
		return best, true
	}
	reachable := best
	for _, l := range p.state.Get(d).leases {
		if l.buckets.Has(bucket) {
			best.consider(bidOf(l.broker, &l.buckets, bucket), bucket)
		}
	}
	settled := best.claim == heldClaim || k.now >= p.rt.Started+d.GroupLease()
	return best, best == reachable && settled
}

// ownBid returns the bid of a local consumer.
func (k *candidate) ownBid(held *network.Buckets, b network.Bucket) bid {
	p := k.p
	x := bidOf(p.rt.ID, held, b)
	if !p.rt.Roaming || x.claim == heldClaim {
		return x
	}
	to := network.Targets(k.m)
	if o := p.knownOrder(k.dest); o != nil && o.wanted.Has(b) {
		x.claim = wantedClaim
	} else if len(k.m.BrokerPath) > 0 && len(to) == 0 {
		x.claim = arrivedClaim
	}
	return x
}

// routeBid returns the bid of a subscription. What its broker has said in a census is newer than
// its advisories for the messages that were here by then, and may be out of date for later ones.
func (k *candidate) routeBid(s *network.Subscription, b network.Bucket) bid {
	x := bidOf(consumersBroker(s), &s.Groups, b)
	o := k.p.knownOrder(k.dest)
	if o == nil || !k.p.rt.Roaming {
		return x
	}
	if !network.IsBeyond(x.broker) {
		if h := o.heard[x.broker]; h != nil && h.at >= k.arrived {
			x.claim = max(x.claim, h.claimTo(b))
		}
		return x
	}
	for id, h := range o.heard { // a summary stands for the brokers that have no route of their own
		if c := h.claimTo(b); c != noClaim && h.at >= k.arrived && !hasRouteTo(k.dest, id) {
			x.consider(bid{broker: x.broker, claim: c, ranked: id}, b)
		}
	}
	return x
}

func hasRouteTo(d *dest.Destination, broker message.BrokerID) bool {
	return slices.ContainsFunc(d.Bridges, func(b dest.Bridge) bool {
		return consumersBroker(b.Subscription()) == broker
	})
}

// mayTakeRoute reports whether a subscription may take the message of a group to its owner.
func (k *candidate) mayTakeRoute(s *network.Subscription) bool {
	p, path := k.p, k.m.BrokerPath
	if !p.leadsToOwners(s) {
		return false
	}
	most := maxGroupVisits
	if p.rt.Roaming {
		most = maxGroupMoves
		if message.Visited(path, s.Peer) && !k.mayReturn(s) {
			return false
		}
	}
	return message.Visits(path, consumersBroker(s)) < most && !dest.IsFinalRefusal(s.Filter.Decide(k))
}

// mayReturn reports whether the message of a group may go back to a subscription's peer.
func (k *candidate) mayReturn(s *network.Subscription) bool {
	p, d := k.p, k.dest
	if s.Routed {
		return true
	}
	// Without routing this is a replay, which each broker on the way may forbid.
	pool := p.state.Get(d).pools[consumersBroker(s)]
	return !d.Policy.Bridge.ForbidsReplay() && pool != nil && shares(s) && !pool.noWayBack
}

// awaitsRelink reports whether new groups wait for a moment; see awaitRelink.
func (o *groupOrder) awaitsRelink() bool {
	return slices.ContainsFunc(o.p.state.Get(o.dest).leases, func(l *lease) bool { return l.isGuess })
}

// isReserved reports whether a broker that has no route at the moment has claimed a bucket.
func (o *groupOrder) isReserved(b network.Bucket) bool {
	p, d := o.p, o.dest
	hasIt := func(l *lease) bool { return !l.isGuess && l.buckets.Has(b) }
	if slices.ContainsFunc(p.state.Get(d).leases, hasIt) {
		return true
	}
	for id, h := range o.heard {
		best := bid{broker: p.rt.ID, claim: wantedClaim, ranked: p.rt.ID}
		best.consider(bid{broker: id, claim: h.claimTo(b), ranked: id}, b)
		// Where links carry a queue one way only, the route never comes, however often others change.
		// The time is that of the last census, because only the end of one offers the messages again.
		isOverdue := h.routelessSince > 0 && o.endedAt-h.routelessSince >= d.GroupLease()
		mayReturn := p.routesMayReturn(d, o.endedAt) && !isOverdue
		if best.broker == id && len(routesTo(d, id)) == 0 && mayReturn {
			return true
		}
	}
	return false
}

// decideGroup is the dispatch decision for a message of a group. It decides nothing if the group
// has no owner.
func (n *subscription) decideGroup(d *dest.Destination, e *queue.Entry,
	now time.Duration) (v message.Decision, decided bool) {
	// maxGroupMoves takes the place of the growing delay, unless the brokers disagree on the owner.
	isAwaited := n.p.rt.Roaming && (!n.wasTurnedBack(e.Message) || n.isAwaited(d, e, now))
	k := n.p.candidateOf(d, e, now)
	switch owner, known := k.groupOwner(); {
	case known && owner.broker == "":
		return v, false
	case known && owner.broker == consumersBroker(n.sub) && k.mayTakeRoute(n.sub) && !n.isDetour(k):
		if s := n.pool(d); !n.sub.Routed && s != nil && s.way != network.WayBack &&
			message.Visited(k.m.BrokerPath, n.sub.Peer) {
			// This refusal asks for an offer, which says whether there is a way back.
			return message.RefusedUntilConsumersChange(message.RemoteSilent), true
		}
		k.awaited = isAwaited
		v = n.sub.Filter.Decide(k)
		if n.p.rt.Roaming {
			v = n.untilAwaited(d, e, now, v)
		}
		return v, true
	}
	// No change of the owner helps if this bridge can never take the message, as beyond its TTL.
	if v := n.sub.Filter.Decide(k); dest.IsFinalRefusal(v) {
		return v, true
	}
	return message.RefusedUntilConsumersChange(message.GroupElsewhere), true
}

// wasTurnedBack reports whether the peer has returned a message instead of passing it on to the
// subscription's consumers. Its route to them may be ending, and would return the message again.
func (n *subscription) wasTurnedBack(m *message.Message) bool {
	hops := len(m.BrokerPath)
	return hops >= 2 && m.BrokerPath[hops-1] == n.sub.Peer && m.BrokerPath[hops-2] == n.p.rt.ID &&
		consumersBroker(n.sub) != n.sub.Peer
}

// isDetour reports whether a shorter path to the same consumers takes the message. Only links with
// a TTL have several.
func (n *subscription) isDetour(k *candidate) bool {
	s := n.pool(k.dest)
	return s != nil && !n.sub.Routed && s.via.Peer != n.sub.Peer && k.mayTakeRoute(s.via)
}

// leaseGroups starts leases for the groups of a route that ends or loses some of them.
func (n *subscription) leaseGroups() {
	p, broker := n.p, consumersBroker(n.sub)
	if !p.leadsToOwners(n.sub) {
		return
	}
	for _, c := range n.cursors {
		d, buckets := c.dest, n.sub.Groups
		if p.rt.Roaming { // that broker may have messages that no consumer has taken yet
			buckets.Join(p.takeSent(d, broker))
		}
		if d.LeasesGroups() && buckets != (network.Buckets{}) && !n.needsNoLease() {
			p.addLease(d, broker, buckets, d.GroupLease())
		}
	}
}

func (p *Peering) addLease(d *dest.Destination, broker message.BrokerID, buckets network.Buckets,
	length time.Duration) *lease {
	st := p.state.Get(d)
	l := &lease{broker: broker, buckets: buckets, began: p.rt.Mono()}
	st.leases = append(st.leases, l)
	p.watchLease(d, l, length)
	return l
}

// awaitRelink keeps new groups waiting for a moment for a broker whose last word may be lost. It
// may just have taken any of them.
func (p *Peering) awaitRelink(d *dest.Destination, broker message.BrokerID) {
	if !p.rt.Roaming || !d.LeasesGroups() {
		return
	}
	var all network.Buckets
	for b := range allBuckets {
		all.Add(b)
	}
	p.addLease(d, broker, all, min(relinkTime, d.GroupLease())).isGuess = true
}

// allBuckets iterates over all buckets.
func allBuckets(yield func(network.Bucket) bool) {
	for b := range math.MaxUint8 + 1 {
		if !yield(network.Bucket(b)) {
			return
		}
	}
}

// needsNoLease reports whether a neighbour itself has said that its consumer has closed. It may be
// about to stop, and could then not end the lease by a reply to a census.
func (n *subscription) needsNoLease() bool {
	link, balances := n.sub.Sink.(network.Balancer)
	return n.p.rt.Roaming && balances && link.Linked() && consumersBroker(n.sub) == n.sub.Peer
}

// endLeasesOf is called when a broker has replied to a census, and so has said what it still holds.
func (p *Peering) endLeasesOf(d *dest.Destination, broker message.BrokerID, asked time.Duration) {
	st := p.state.Get(d)
	st.leases = slices.DeleteFunc(st.leases, func(l *lease) bool {
		return l.broker == broker && l.began <= asked
	})
}

// watchLease ends a lease when its time is up, or when the same route to its broker exists at two
// checks in a row. One check is not enough, because a new link advertises its consumers one by one.
func (p *Peering) watchLease(d *dest.Destination, l *lease, left time.Duration) {
	p.rt.After(min(left, leasePoll), func() {
		if !slices.Contains(p.state.Get(d).leases, l) { // see endLeasesOf
			return
		}
		before := l.route
		if !slices.Contains(d.Bridges, before) || !p.leadsToOwners(before.Subscription()) {
			l.route = nil
			if i := slices.IndexFunc(d.Bridges, func(b dest.Bridge) bool {
				s := b.Subscription()
				return p.leadsToOwners(s) && consumersBroker(s) == l.broker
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
