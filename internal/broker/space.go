package broker

import (
	"slices"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
)

// Limits of sends that wait for space, in bytes of their messages.
const (
	// congestedBytes of one connection stop its reader.
	congestedBytes = 16 << 20
	// parkedPerConnection is where a connection's sends are refused: one whose reader goes on, since
	// it must be able to acknowledge what it has.
	parkedPerConnection = 64 << 20
	// parkedOverall is where all sends are refused that would wait.
	parkedOverall = 512 << 20
	// undurableMax is how many bytes may be on their way to the store before sends wait. It bounds
	// what one batch takes, but for a transaction, as a batch collects while another is written.
	undurableMax = 64 << 20
)

// isBehind reports whether so much is on its way to the store that sends wait.
func (j *journal) isBehind() bool { return j.undurable > undurableMax>>j.b.opt.Shrink }

// storeLook is how often the store is asked for room while sends wait for it: the disk tells nobody
// when it has some again.
const storeLook = time.Second

// isStored reports whether a message to the destination goes to the store.
func (b *Broker) isStored(d *destination, m *message.Message) bool {
	return m.Persistent && b.opt.Persistent && (d.stores() || len(d.shares) > 0 || b.fansToStore(d))
}

// receiptTells reports whether the receipt of an arrival is durable when what came with it is: one
// in memory, as a topic may have, tells nothing of what durable subscriptions and other members of
// a composite have in the store.
func (b *Broker) receiptTells(d *destination, a *arrival) bool {
	if d.stores() {
		return true
	}
	return !slices.ContainsFunc(a.wire.Split(), func(to message.Destination) bool {
		d := b.find(to)
		return d != nil && b.isStored(d, a.m)
	})
}

// awaitSpace parks an arrival while there is no room for it.
func (b *Broker) awaitSpace(a *arrival) outcome {
	if a.internal || a.m.Destination.IsAdvisory() {
		return proceed
	}
	d := b.wireDestination(a.wire)
	if d.fanOut != nil || d.name != a.wire {
		if err := a.testWidth(); err != nil {
			return b.turnDown(d, a, message.StoreFull, err)
		}
	}
	k := b.class(d, a)
	at, reason := b.tightest(d, k)
	b.tellFull(at, a)
	if k&ahead != 0 {
		return b.awaitDisk(d, a, k)
	}
	if reason == "" {
		// Behind those of its producer, and those that wait for the same room.
		if behind := d.behind(a); behind != nil {
			k = behind.wait.class
		} else if d.parkedOf[k] == 0 {
			b.takeIn(d, a, k)
			return proceed
		}
		reason = d.lack[k]
	}
	if b.needsNoRoom(d, a) || d.behind(a) == nil && b.passes(d, a) {
		return proceed
	}
	soon := reason == message.MemoryFull && b.spool.makesRoom(at)
	if a.peer == nil && b.failsForSpace(at) && !soon {
		return b.turnDown(d, a, reason, noSpace(at, a, reason, "reached"))
	}
	if a.tx != nil && a.tx.bytes > 0 {
		return a.overdraw(reason)
	}
	if b.mayNotWait(d, a, reason) {
		return b.turnDown(d, a, reason, message.Errorf(message.Limit, "%s is full (%s), and too many"+
			" sends are already blocked by flow control", d.name, reason))
	}
	b.park(d, a, k, reason)
	if a.peer != nil && d.queue == nil {
		d.forwards = append(d.forwards, a)
	}
	return parkedHere
}

// awaitDisk is awaitSpace for what is written ahead. The first of a transaction that goes on takes
// those behind it along.
func (b *Broker) awaitDisk(d *destination, a *arrival, k class) outcome {
	if b.lacksAhead(d) == "" && !a.tx.waitsForSpace() {
		return a.overdraw(message.StoreFull)
	}
	if b.mayNotWait(d, a, message.MemoryFull) {
		return b.turnDown(d, a, message.MemoryFull, noSpace(d, a, message.MemoryFull, "reached"))
	}
	a.tx.beginOverflow() // or a smaller one would pass it
	b.park(d, a, k, message.MemoryFull)
	return parkedHere
}

func (tx *transaction) waitsForSpace() bool {
	return slices.ContainsFunc(tx.parked, func(p *arrival) bool {
		return p.wait != nil && p.wait.dest != nil
	})
}

// overdraw lets a send in without room, since its transaction must not wait for what others may
// wait for it to give back; up to a limit, which is commitLacks for what is written ahead.
func (a *arrival) overdraw(reason message.Reason) outcome {
	d := a.b.wireDestination(a.wire)
	if a.goesAhead(d) {
		if reason = a.commitLacks(d); reason == "" {
			return proceed
		}
	} else if a.tx.bytes+a.m.Size() <= transactionBytes {
		return proceed
	}
	return a.b.turnDown(d, a, reason, message.Errorf(message.Limit,
		"the blocked sends of transaction %s exceed %d bytes while the destination is full (%s):"+
			" commit smaller transactions", a.tx.id, transactionBytes, reason))
}

// commitLacks tells what room the commit would lack with one more send written ahead: once it is
// sealed it cannot be refused.
func (a *arrival) commitLacks(d *destination) message.Reason {
	b, unstored := a.b, a.m.Size()
	var next claim
	if o := a.tx.overflow; o != nil {
		next = o.claim
		unstored += o.unstoredBytes
	}
	if b.storeLacks(d) || a.overclaims(next) {
		return message.StoreFull
	}
	if b.isStored(d, a.m) || unstored <= transactionBytes {
		return ""
	}
	all, own := b.memory.Limit(), d.usage.Limit()
	if all > 0 && b.memory.Used()+b.unstoredBytes >= all ||
		own > 0 && d.policy.Memory.ProducerFlowControl && d.usage.Used()+unstored > own {
		return message.MemoryFull
	}
	return ""
}

// turnDown refuses a send that there is no room for, or that may not wait for some: counted at its
// destination, too, if that is there, and told.
func (b *Broker) turnDown(d *destination, a *arrival, r message.Reason, err error) outcome {
	if d == nil {
		b.counts.Reasons[r]++
	} else {
		b.countDropped(d, r, 1)
	}
	b.tell(Event{Kind: SendRefused, Reason: r, Dest: firstOf(a.wire), Count: 1,
		Text: a.sender() + ": message " + a.m.ID.String() + ": " + err.Error()})
	a.refuse(err)
	return finished
}

// class is a kind of sends to a destination, which lack the same room.
type class uint8

const (
	stored     class = 1 // goes to the store
	transacted class = 2 // in a transaction that is open
	ahead      class = 4 // instead of transacted: in its overflow
	classes          = 6
)

func (b *Broker) class(d *destination, a *arrival) class {
	k := class(0)
	if b.isStored(d, a.m) {
		k = stored
	}
	switch {
	case a.tx == nil:
	case a.goesAhead(d):
		k |= ahead
	default:
		k |= transacted
	}
	return k
}

// lacks tells what room the sends of a class lack.
func (b *Broker) lacks(d *destination, k class) message.Reason {
	_, reason := b.tightest(d, k)
	return reason
}

// lacksAt is lacks for what stays at the destination.
func (b *Broker) lacksAt(d *destination, k class) message.Reason {
	if k&ahead != 0 {
		return b.lacksAhead(d)
	}
	if k&stored != 0 {
		if b.storeLacks(d) || len(b.turns) > 0 {
			return message.StoreFull
		}
		// Stored copies leave memory when they are durable; only what is on its way counts.
		if b.journal.isBehind() {
			return message.MemoryFull
		}
	}
	// Until its transaction commits a send is in memory, whatever becomes of it.
	if k == stored|transacted {
		if limit := b.memory.Limit(); limit > 0 && b.openBytes >= limit {
			return message.MemoryFull
		}
		return ""
	}
	// A topic's stored messages wait for those who listen and are slow, whose copies are in memory.
	if k == stored && (d.queue != nil || d.usage.Used() == 0) || !b.memoryLacks(d) {
		return ""
	}
	if k&transacted == 0 && d.queue != nil && d.queue.HasReady() &&
		d.queue.ResidentBytes() < queue.PageBytes {
		return "" // one page for every queue that somebody waits at
	}
	if b.spool.helps(d) && b.spool.full() {
		return message.TempFull
	}
	return message.MemoryFull
}

// lacksAhead is lacks for what is written ahead, which waits for a slow disk and for nothing else:
// what fills the store may be its own transaction.
func (b *Broker) lacksAhead(d *destination) message.Reason {
	if b.journal.isBehind() && !b.storeLacks(d) {
		return message.MemoryFull
	}
	return ""
}

// memoryLacks reports whether the destination's limit is reached, or the broker's: that one alone
// without flow control, when the spool does not follow, is full, or takes nothing of it.
func (b *Broker) memoryLacks(d *destination) bool {
	if !d.policy.Memory.ProducerFlowControl {
		return b.memory.Full()
	}
	return d.usage.Full()
}

func (b *Broker) storeLacks(d *destination) bool { return b.diskLacks(0) || b.overStoreLimit(d) }

// diskLacks reports whether the store's disk is full, or would be with so many bytes more.
func (b *Broker) diskLacks(more int64) bool {
	space := b.journal.storage.Space()
	// What is on its way is as good as written, to a log and to its place: a batch of puts that the
	// store refuses for lack of room is held.
	tight := space.FreeBytes >= 0 && space.FreeBytes-2*(b.journal.undurable+more) < space.ReserveBytes
	return space.Full || tight
}

// overStoreLimit reports whether the store takes what the destination may have of storeUsage, with
// what is on its way there.
func (b *Broker) overStoreLimit(d *destination) bool {
	used := b.journal.storage.Space().UsedBytes + b.journal.undurable
	return b.opt.StoreLimitBytes > 0 && float64(used) >=
		float64(b.opt.StoreLimitBytes)/100*float64(d.policy.Memory.StoreHighWaterPercent)
}

// mayNotWait reports whether too much waits already. A peer's sends are bounded by its window; what
// waits for the disk alone would be in memory without waiting, too.
func (b *Broker) mayNotWait(d *destination, a *arrival, reason message.Reason) bool {
	size := a.m.Size()
	if a.waitsForDisk(d, reason) {
		return false
	}
	return b.parkedBeyond(parkedOverall-size) ||
		a.conn != nil && a.peer == nil && a.conn.parkedBytes > 0 &&
			a.conn.parkedBytes+size > parkedPerConnection
}

// waitsForDisk reports whether a peer's send waits for what is on its way to the disk, and nothing
// else.
func (a *arrival) waitsForDisk(d *destination, reason message.Reason) bool {
	return a.peer != nil && reason == message.MemoryFull && a.b.isStored(d, a.m)
}

// Holder is an Outbox whose peer can be made to wait: while it is held, nothing more is read.
type Holder interface {
	Hold(on bool)
}

// congested reports whether so much of the connection's waits for space that nothing more should be
// read from it. One that may make room is read, as what its sends wait for may be that; unless they
// wait for a disk that takes what is on its way, or for a read, which need no help. A peer's is
// always read.
func (c *Connection) congested() bool {
	if c.closed || c.network {
		return false
	}
	if c.parkedBytes < congestedBytes>>c.b.opt.Shrink {
		return c.outruns()
	}
	if j := &c.b.journal; j.isBehind() && j.held.empty() || c.awaitsRead() {
		return true
	}
	return !c.mayMakeRoom()
}

// mayMakeRoom reports whether a command of the connection that is still to come may give room back:
// an acknowledgement, the end of a transaction, or a pull of what would be acknowledged then.
func (c *Connection) mayMakeRoom() bool {
	for _, tx := range c.transactions {
		if tx.keeps() {
			return true
		}
	}
	for tx := range c.branches {
		if tx.keeps() || tx.branch.isPrepared() {
			return true
		}
	}
	return slices.ContainsFunc(c.order, func(s *consumer) bool {
		return s.inFlight > 0 || s.window != nil && s.window.Len() > 0 || s.pulls()
	})
}

// keeps reports whether the end of the transaction may give room back.
func (tx *transaction) keeps() bool { return tx.bytes > 0 || len(tx.acks) > 0 }

// pulls reports whether the consumer is given messages only when it asks, and there are some.
func (s *consumer) pulls() bool {
	return s.browse == nil && s.window != nil && s.window.Prefetch() == 0 &&
		slices.ContainsFunc(s.slots, func(cs consumerSlot) bool { return cs.dest.queue.Len() > 0 })
}

// pace stops and starts reading the connection.
func (c *Connection) pace() {
	h, ok := c.out.(Holder)
	hold := c.congested()
	if !ok || hold == c.held {
		return
	}
	c.held = hold
	h.Hold(hold)
	if hold {
		c.b.held = append(c.b.held, c)
	} else {
		drop(&c.b.held, c)
	}
}

func (b *Broker) failsForSpace(d *destination) bool {
	if p := d.policy.Memory.SendFailIfNoSpace; p != nil {
		return *p
	}
	return b.opt.SendFailIfNoSpace
}

// noSpace is ActiveMQ's text; how is "reached", or "Wait Timeout" after a wait.
func noSpace(d *destination, a *arrival, reason message.Reason, how string) error {
	what := "Memory"
	switch reason {
	case message.StoreFull:
		what = "Store"
	case message.TempFull:
		what = "Temp Store"
	}
	return message.Errorf(message.Limit, "Usage Manager %s Limit %s. Stopping producer (%s) to"+
		" prevent flooding %s. See http://activemq.apache.org/producer-flow-control.html for"+
		" more info", what, how, a.m.Producer, d.name)
}

// sender names who sends, for the log.
func (a *arrival) sender() string {
	switch {
	case a.peer != nil:
		return "bridge of " + a.b.peerText(a.peer.ID)
	case a.conn != nil:
		return a.conn.sender()
	}
	return "this broker"
}

func (c *Connection) sender() string {
	if c.network {
		return "bridge of " + c.b.peerText(c.peer.ID)
	}
	return "client " + c.clientID + " at " + c.remote.Address
}

// relieve marks that room was made: parked sends are tried at the end of the turn.
func (b *Broker) relieve() {
	if len(b.parked) > 0 {
		b.env.Soon(func() {})
	}
}
