package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// When the consumer or the producer of a message group moves, its earlier messages may be on
// another broker. Three rules keep their order, for any number of groups:
//
//  1. A broker tells the consumers' brokers of the oldest messages that wait on it, and those
//     consumers take no later one meanwhile (group_backlog.go).
//  2. A broker's first consumer starts no group before the other brokers have heard of it, and so
//     have had the chance to say that.
//  3. A message that arrives behind later ones of its group is late, and leaves before them.
//
// The oldest message of a group waits for nothing, so brokers cannot wait for each other. The rules
// do not apply to a queue with selectors or priorities, whose messages may overtake each other on
// one broker too.

// orderPatience is how long idle consumers wait for an earlier message that does not move.
const orderPatience = 20 * time.Second

// groupOrder is the state of a queue that has had a message of a group.
type groupOrder struct {
	p    *Peering
	dest *dest.Destination

	newest [network.BucketCount]network.SendOrder // that has arrived
	late   map[string][]lateEntry                 // by group, oldest first
	waits  map[string]lateWait                    // by group

	introduction introduction
	backlogs
}

type lateEntry struct {
	order network.SendOrder
	id    message.MessageID
	seq   uint64
}

// lateWait is a late entry for which a later message has been refused.
type lateWait struct {
	lateEntry
	since time.Duration // or the group's last progress
}

// introduction is the state of rule 2.
type introduction struct {
	round          int // counts the first consumers
	pending, ended bool
}

// orderOf returns the state of a queue that has a message of a group, or nil if it needs none.
func (p *Peering) orderOf(d *dest.Destination) *groupOrder {
	st := p.state.Get(d)
	networked := len(d.Bridges) > 0 || st.lastBridge != "" || d.LeasesGroups()
	if st.order != nil || !networked || !d.IsPlainQueue() || d.Policy.Dispatch.Prioritized {
		return st.order
	}
	o := &groupOrder{p: p, dest: d, late: map[string][]lateEntry{}, waits: map[string]lateWait{}}
	if d.Queue.Len() > 1 { // the others may be in the store, and of any age
		for i := range o.newest {
			o.newest[i].Time = p.rt.Wall()
		}
	}
	st.order = o
	o.reviewSoon()
	return o
}

// knownOrder is orderOf without creating the state.
func (p *Peering) knownOrder(d *dest.Destination) *groupOrder {
	if st := p.state.Peek(d); st != nil {
		return st.order
	}
	return nil
}

func (o *groupOrder) isSelective() bool {
	st := o.p.state.Get(o.dest)
	st.update(o.p, o.dest)
	return st.selective
}

// noteArrival applies rule 3 to a new message.
func (p *Peering) noteArrival(e dest.Enqueued) {
	m, d := e.Message, e.Dest
	if m.GroupID == "" || d.Queue == nil {
		return
	}
	o := p.orderOf(d)
	if o == nil {
		return
	}
	order := network.SendOrderOf(m)
	newest := &o.newest[network.BucketOf(m.GroupID)]
	forwarded := len(m.BrokerPath) > 0
	// Without leases, each producer's broker may have its own consumer for a group anyway.
	isMoving := d.LeasesGroups() || len(o.heard) > 0 || len(p.state.Get(d).queueHolds) > 0
	if order.Compare(*newest) >= 0 {
		*newest = order
	} else if forwarded && isMoving {
		o.addLate(m)
	}
	if forwarded {
		o.stalled = 0
	}
	if forwarded && !o.keepsHere(m) {
		o.reviewSoon()
	} else if o.timer == nil {
		o.reviewAfter(maxBacklogPause)
	}
}

func (o *groupOrder) addLate(m *message.Message) {
	q := o.dest.Queue
	seq := q.NextSeq(0) - 1
	if e, _ := q.PendingEntry(seq); e == nil || e.Message != m {
		return
	}
	list := o.late[m.GroupID]
	l := lateEntry{order: network.SendOrderOf(m), id: m.ID, seq: seq}
	o.late[m.GroupID] = slices.Insert(list, firstFrom(list, l.order), l)
}

// firstFrom returns the index of the first entry that is not earlier than order.
func firstFrom(list []lateEntry, order network.SendOrder) int {
	i, _ := slices.BinarySearchFunc(list, order, func(l lateEntry, order network.SendOrder) int {
		return l.order.Compare(order)
	})
	return i
}

// noteDeparture forgets a late message that has left the queue.
func (p *Peering) noteDeparture(t dest.Target) {
	m := t.Message
	if m.GroupID == "" {
		return
	}
	o := p.knownOrder(t.Dest)
	if o == nil {
		return
	}
	if len(o.told.Oldest) > 0 {
		o.reviewSoon()
	}
	list := o.late[m.GroupID]
	switch i := firstFrom(list, network.SendOrderOf(m)); {
	case i == len(list) || list[i].id != m.ID:
	case len(list) == 1:
		delete(o.late, m.GroupID)
	case i == 0:
		o.late[m.GroupID] = list[1:]
	default:
		o.late[m.GroupID] = slices.Delete(list, i, i+1)
	}
	if w, waits := o.waits[m.GroupID]; waits && w.id == m.ID {
		delete(o.waits, m.GroupID)
		o.dest.ConsumersChanged()
	} else if waits {
		w.since = p.rt.Mono()
		o.waits[m.GroupID] = w
	}
}

// endWaits retries the messages whose late predecessors have been dispatched.
func (p *Peering) endWaits(d *dest.Destination) {
	o := p.knownOrder(d)
	if o == nil {
		return
	}
	before := len(o.waits)
	for group, w := range o.waits {
		if _, pending := d.Queue.PendingEntry(w.seq); !pending {
			delete(o.waits, group)
		}
	}
	if len(o.waits) < before {
		d.ConsumersChanged()
	}
}

// followsLate reports whether a message must wait for a late one, and then notes the wait.
func (o *groupOrder) followsLate(m *message.Message) bool {
	// Until endWaits, m could overtake the messages that have been refused for that entry.
	w, waits := o.waits[m.GroupID]
	if waits && w.precedes(m) {
		return true
	}
	list := o.late[m.GroupID]
	for _, l := range slices.Backward(list[:firstFrom(list, network.SendOrderOf(m))]) {
		if _, pending := o.dest.Queue.PendingEntry(l.seq); pending && l.precedes(m) {
			o.waits[m.GroupID] = lateWait{l, o.p.rt.Mono()}
			return true
		}
	}
	return false
}

// precedes reports whether the entry was certainly sent before m. A producer's numbers are exact,
// while its clock may step back.
func (l lateEntry) precedes(m *message.Message) bool {
	if l.id.Producer == m.ID.Producer {
		return l.id.Sequence < m.ID.Sequence && l.order.Time <= m.Timestamp
	}
	return l.order.Time < m.Timestamp
}

// giveUpLate lets the groups go on whose late message nobody takes, as when no link can carry it.
func (o *groupOrder) giveUpLate() {
	q := o.dest.Queue
	if q.Len() == 0 {
		clear(o.late) // a purge does not name its messages
	}
	if len(o.waits) == 0 || len(o.p.state.Get(o.dest).leases) > 0 {
		return
	}
	if slices.ContainsFunc(q.Cursors(), func(c *queue.Cursor) bool {
		found, pagedOut := c.HasPending(relayScan)
		return found || pagedOut
	}) {
		return
	}
	for group, w := range o.waits {
		if o.p.rt.Mono()-w.since >= orderPatience && len(o.heard) == 0 {
			delete(o.waits, group)
			delete(o.late, group)
			o.dest.ConsumersChanged()
		}
	}
}

// isOutOfTurn reports whether a message of a group must wait for an earlier one. local says that a
// consumer of this broker would take it, and not a bridge.
func (p *Peering) isOutOfTurn(d *dest.Destination, m *message.Message, local bool) bool {
	o := p.orderOf(d)
	switch {
	case o == nil:
		return false
	case local && !o.introduce():
		return true
	case o.isSelective():
		return false
	}
	return o.followsLate(m) || o.followsBacklog(m, local)
}

// introduce applies rule 2, and reports whether the other brokers know the local consumers.
func (o *groupOrder) introduce() bool {
	x := &o.introduction
	if x.ended || x.pending {
		return x.ended
	}
	x.pending = true
	round := x.round
	waited := false
	brokers := o.p.roaming // of MQTT's devices, which needs no setting
	if o.p.rt.Roaming {
		brokers = o.p.clients
	}
	brokers.WhenKnown(func() {
		if x.round != round {
			return
		}
		x.pending = false
		x.ended = true
		if waited {
			o.dest.ConsumersChanged()
		}
	})
	waited = true
	return x.ended
}

// AwaitsPeers implements consumer.GroupOwners.
func (h Hooks) AwaitsPeers(d *dest.Destination) bool {
	o := h.p.knownOrder(d)
	return o != nil && o.introduction.pending
}

// ConsumerLeaves implements consumer.GroupOwners.
func (h Hooks) ConsumerLeaves(d *dest.Destination, c *consumer.Consumer) {
	p := h.p
	p.keepGroups(d, *c.Groups())
	o := p.knownOrder(d)
	if o == nil {
		return
	}
	o.reviewSoon()
	// Without leases, the holds of group_hold.go serve consumers that live for one message.
	if len(d.Consumers) == 0 && (d.LeasesGroups() || !c.OnTrial()) {
		o.introduction = introduction{round: o.introduction.round + 1}
	}
}
