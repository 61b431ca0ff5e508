package groups

import (
	"slices"
	"time"

	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// lease reserves groups for a broker that cannot be asked, because it may be back soon. Consumers
// advertise the buckets (hash classes) of their groups for this purpose.
type lease struct {
	broker  message.BrokerID // "" in the lease that follows this broker's own start
	began   orderTime
	buckets network.Buckets
	// coversAll reserves all groups at first, because the broker may just have become owner of any.
	// By default, a link that fails holds up only the groups that are known to be behind it.
	coversAll bool
}

// leaseForStart gives the owners of groups time to link to a broker that has just started.
func (o *order) leaseForStart() {
	rt, length := o.t.Runtime, o.dest.GroupLease()
	if o.isDefault && !o.t.Channels.Directory().AnyAway() {
		return
	}
	l := &lease{coversAll: rt.Roaming || o.isDefault}
	if l.coversAll {
		length = min(length, time.Duration(channels.ForClients))
	} else {
		for i := range l.buckets {
			l.buckets[i] = ^byte(0)
		}
	}
	if left := rt.Started + length - rt.Mono(); o.hasOwners && left > 0 {
		o.addLease(l, left)
	}
}

// leaseGroupsOf reserves a broker's groups when c, the last route to that broker, has ended.
func (o *order) leaseGroupsOf(c *queue.Cursor) {
	s, broker := subscriptionOf(c), brokerOf(c)
	link, balances := s.Sink.(network.Balancer)
	// If a linked neighbour has withdrawn its consumers itself, it needs no lease. It may be about to
	// stop, and would then answer no census that could end the lease.
	hasClosed := balances && link.Linked() && (broker == s.Peer || network.IsBeyond(broker))
	if c.Ungrouped && !hasClosed {
		o.leaseGroups(broker, s.Groups)
	}
}

func (o *order) leaseGroups(broker message.BrokerID, advertised network.Buckets) {
	l := &lease{broker: broker, buckets: advertised, coversAll: !o.isDefault}
	for k, g := range o.groups {
		if g.next == broker || slices.Contains(g.holders(), broker) {
			l.buckets.Add(bucketOf(k))
		}
	}
	if o.isDefault && l.buckets == (network.Buckets{}) {
		return
	}
	o.addLease(l, o.dest.GroupLease())
	o.t.Runtime.After(relinkTime, func() {
		l.coversAll = false
		o.dest.ConsumersChanged()
	})
}

// leaseForMissing reserves all groups for the expected brokers that have not answered a census. A
// broker that had messages at the last census may just have given them to a consumer that it has
// not advertised yet. So may one whose link has closed during a census.
func (o *order) leaseForMissing(c *census, reports []report) {
	left := min(relinkTime, o.dest.GroupLease()) - (o.t.Runtime.Mono() - o.t.linkChangedAt)
	for _, broker := range o.expected {
		if !c.hasAnswered[broker] && left > 0 && !o.isDefault {
			o.addLease(&lease{broker: broker, coversAll: true}, left)
		}
	}
	o.expected = o.expected[:0]
	for _, r := range reports {
		if slices.ContainsFunc(r.Sightings, func(s sighting) bool { return len(s.Oldest) > 0 }) {
			o.expected = append(o.expected, r.Broker)
		}
	}
}

func (o *order) addLease(l *lease, length time.Duration) {
	l.began = o.t.clock.next()
	o.voidBefore = l.began // a new census may show at once that the broker is still there
	o.leases = append(o.leases, l)
	o.t.Runtime.After(length, func() {
		lists.Remove(&o.leases, l)
		o.dest.ConsumersChanged()
	})
}

func (o *order) leaseOf(k key) *lease {
	for _, l := range o.leases {
		if l.buckets.Has(bucketOf(k)) {
			return l
		}
	}
	return nil
}

func (o *order) leaseOfAll() *lease {
	if i := slices.IndexFunc(o.leases, func(l *lease) bool { return l.coversAll }); i >= 0 {
		return o.leases[i]
	}
	return nil
}

// recheckLeasesOf is called when a route to a broker appears. The route may be outdated, so only a
// census ends that broker's lease. If the route stands for all brokers beyond a hub, its lease ends
// at once, because no broker answers under that id.
func (o *order) recheckLeasesOf(broker message.BrokerID) {
	isIts := func(l *lease) bool { return l.broker == broker }
	if network.IsBeyond(broker) {
		o.endLeases(o.t.clock.next(), isIts)
	} else if slices.ContainsFunc(o.leases, isIts) {
		o.voidBefore = o.t.clock.next()
	}
}

// endAnsweredLeases ends the leases of the brokers that have reported their groups in a census.
func (o *order) endAnsweredLeases(c *census) {
	o.endLeases(c.askedAt, func(l *lease) bool {
		if l.broker == "" {
			return l.coversAll && !o.t.Channels.Directory().AnyAway()
		}
		// The broker's consumers keep their groups until the messages can reach them.
		isCutOff := c.hasConsumers[l.broker] && !o.mayGoTo(l.broker, nil)
		return l.began < c.askedAt && c.hasAnswered[l.broker] && !isCutOff
	})
}

// endLeases removes the leases that ends selects. Their brokers missed the censuses that began
// before at, so those results are discarded.
func (o *order) endLeases(at orderTime, ends func(*lease) bool) {
	if slices.ContainsFunc(o.leases, ends) {
		o.leases = slices.DeleteFunc(o.leases, ends)
		o.voidBefore = max(o.voidBefore, at)
		o.dest.ConsumersChanged()
	}
}

// advertisedOwner returns a broker that advertises the bucket (hash class) of a group but has not
// answered c, or "". Such a broker is unresponsive, and sends back the messages of groups
// that it does not own.
func (o *order) advertisedOwner(k key, g *group, c *census) message.BrokerID {
	for _, cursor := range o.dest.Queue.Cursors() {
		if !cursor.Ungrouped {
			continue
		}
		broker := brokerOf(cursor)
		if subscriptionOf(cursor).Groups.Has(bucketOf(k)) && !c.hasAnswered[broker] &&
			!message.Visited(g.path, broker) {
			return broker
		}
	}
	return ""
}
