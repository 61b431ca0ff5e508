package groups

import (
	"time"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Advisories is the publisher of the advisories, which carry demand.
type Advisories interface {
	// WhenAdvertised calls f in a later event, when no advisory waits to be sent to a peer.
	WhenAdvertised(peer message.BrokerID, f func())
	// IsSpoke reports whether a peer has no other peer.
	IsSpoke(peer message.BrokerID) bool
	// SpokeLacks reports whether a peer has no other peer, and is known not to have a queue.
	SpokeLacks(peer message.BrokerID, queue string) bool
}

// Deps are the parts of the core that a Table uses.
type Deps struct {
	Runtime    *core.Runtime
	Journal    *journal.Journal
	Dests      *dest.Registry
	Channels   *channels.Table
	Advisories Advisories
	// SeemsReachable reports whether a peer can soon be asked about a queue's messages in doubt.
	SeemsReachable func(d *dest.Destination, peer message.BrokerID) bool
}

// Table has the message groups of one broker. It implements dest.MessageGroups.
type Table struct {
	Deps
	clock clock
	// assignsTimes means that all messages of queues get order times. Otherwise no message gets one.
	assignsTimes bool
	// dormant has the queues with groups that are not ordered yet, as no other broker is involved.
	dormant map[*dest.Destination]bool
	stopped map[string][]*stoppedBroker // by queue
	spans   dest.Attachment[spanKeeper]

	flood
	linkOpenedAt  orderTime
	linkChangedAt time.Duration
}

// New creates the table. storedClock is the stored logical clock (channels.MetaTicks), or nil.
func New(d Deps, storedClock []byte) *Table {
	d.Channels.Clock.RestoreTicks(storedClock)
	t := &Table{Deps: d, clock: newClock(d.Channels.Clock, d.Runtime.ID),
		assignsTimes: d.Runtime.Roaming || storedClock != nil, dormant: map[*dest.Destination]bool{},
		stopped: map[string][]*stoppedBroker{}, flood: newFlood(), linkChangedAt: d.Runtime.Started,
		spans: dest.NewAttachment[spanKeeper](d.Dests)}
	d.Channels.Handle(commandKind, t.onCommand)
	d.Channels.Opened.Add(t.linkOpened)
	d.Channels.Closed.Add(t.linkClosed)
	d.Dests.Events.Removed.Add(func(d *dest.Destination) { delete(t.dormant, d) })
	d.Channels.Directory().Retired.Add(func(network.KnownPeer) { t.reviewDefaultOwners() })
	return t
}

// Start is called when the directory of peers has been restored, before any client connects.
func (t *Table) Start() { t.reviewDefaultOwners() }

func orderOf(d *dest.Destination) *order {
	o, _ := d.Queue.Order().(*order)
	return o
}

func (t *Table) find(name string) *order {
	if d := t.Dests.Find(queueNamed(name)); d != nil {
		return orderOf(d)
	}
	return nil
}

func (t *Table) open(d *dest.Destination) *order {
	if o := orderOf(d); o != nil {
		return o
	}
	delete(t.dormant, d)
	t.assignsTimes = true
	return newOrder(t, d)
}

// orderFor returns the ordering state of the queue to which m is added or paged in, or nil. It
// creates that state if the message needs it.
func (t *Table) orderFor(d *dest.Destination, m *message.Message) *order {
	o := orderOf(d)
	switch {
	case o != nil:
	case t.Runtime.Roaming && d.Policy.Dispatch.AllConsumersExclusive && d.LeasesGroups():
		o = t.open(d)
	case m.GroupID == "":
	case d.LeasesGroups() || len(d.Bridges) > 0 || len(m.BrokerPath) > 0:
		o = t.open(d)
	default:
		t.dormant[d] = true
	}
	return o
}

// SetOrderTime implements dest.MessageGroups.
func (t *Table) SetOrderTime(d *dest.Destination, m *message.Message, isForward bool) {
	if path := m.BrokerPath; isForward && len(path) > 0 {
		t.sendMarkers(d.Name.Name, path[len(path)-1])
	}
	if isForward && t.clock.observe(m.Arrival, false) {
		t.assignsTimes = true
	} else {
		m.Arrival = 0
	}
	t.orderFor(d, m)
	if !t.assignsTimes {
		return
	}
	if m.Arrival == 0 {
		m.Arrival = t.clock.next()
	}
	if m.Persistent && t.Runtime.Persistent {
		t.clock.ReserveTicks()
	}
}

// Added implements dest.MessageGroups.
func (*Table) Added(d *dest.Destination, e *queue.Entry) { orderOf(d).added(e) }

// Loaded implements dest.MessageGroups.
func (t *Table) Loaded(d *dest.Destination, page []*queue.Entry) {
	for _, e := range page {
		if o := t.orderFor(d, e.Message); o != nil {
			o.loaded(e)
		}
	}
}

// Now implements dest.MessageGroups.
func (t *Table) Now() int64 { return t.clock.TickTime() / 1000 }

// Attached implements dest.MessageGroups.
func (t *Table) Attached(d *dest.Destination, c *queue.Cursor) {
	isOneGroup := c.Exclusive.On && t.Runtime.Roaming && d.LeasesGroups()
	if orderOf(d) != nil || isOneGroup || (c.Network && t.dormant[d]) {
		t.open(d).attached(c)
	}
}

// Detached implements dest.MessageGroups.
func (t *Table) Detached(d *dest.Destination, c *queue.Cursor) {
	r, isRoute := c.Sub.(Route)
	hadGroups := isRoute && r.Subscription().Groups != network.Buckets{}
	if orderOf(d) != nil || (hadGroups && d.LeasesGroups()) {
		t.open(d).detached(c)
	}
}

// RouteWithdrawn is called when a bridge's cursor stays, but no longer leads to owners. buckets are
// the hash classes of the groups that the bridge's consumers had advertised.
func (t *Table) RouteWithdrawn(d *dest.Destination, c *queue.Cursor, buckets network.Buckets) {
	if orderOf(d) != nil || (buckets != network.Buckets{} && d.IsPlainQueue()) {
		o := t.open(d)
		o.noteChange()
		o.leaseGroups(brokerOf(c), buckets)
	}
}

// RouteChanged is called when the consumers behind a bridge's cursor have changed.
func RouteChanged(d *dest.Destination, c *queue.Cursor) {
	if o := orderOf(d); o != nil {
		o.routeChanged(c)
	}
}

// WithOrderTime returns the message that a bridge forwards for an entry, with the entry's order
// time.
func WithOrderTime(d *dest.Destination, e *queue.Entry, m *message.Message) *message.Message {
	if o := orderOf(d); o != nil && m.Arrival < network.MinOrderTime {
		m = m.Clone()
		m.Arrival = o.PlaceOf(e).OrderTime
	}
	return m
}
