package dest

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// MessageGroups is implemented by package network/groups. It hears only of plain queues.
type MessageGroups interface {
	// SetOrderTime is called before a message is added. isForward means that it comes from the same
	// queue on another broker.
	SetOrderTime(d *Destination, m *message.Message, isForward bool)
	// Added is called afterwards, if the queue has a queue.Order.
	Added(d *Destination, e *queue.Entry)
	// Deepened is called in place of Added for a queue without one, if the broker has roamingClients
	// and the queue has more than GroupBlockSize messages.
	Deepened(d *Destination, e *queue.Entry)
	// Loaded is called for the entries that have been paged in.
	Loaded(d *Destination, page []*queue.Entry)
	// Recall is Registry.RecallSendGrants for one queue.
	Recall(d *Destination, m *message.Message, w Awaiter)
	// Announce is Target.Announce for a queue with a queue.Order.
	Announce(to Target, await func() (confirm func()))
	// Admits is Destination.AdmitsAwaited.
	Admits(d *Destination, f BlockedForward) bool
	// PrepareStop is Registry.PrepareStop.
	PrepareStop() (isReady bool)
	// AnnounceStop is Registry.AnnounceStop.
	AnnounceStop(done func())
	// Now returns the clock that the brokers share, in milliseconds since 1970.
	Now() int64
	Attached(d *Destination, c *queue.Cursor)
	Detached(d *Destination, c *queue.Cursor)
}

// Forward is a journal.Waiter that may be a peer's send.
type Forward interface {
	// IsForwardTo reports whether a peer has sent the message to that destination.
	IsForwardTo(name message.Destination) bool
}

// Awaiter is a send or a commit that can wait.
type Awaiter interface {
	// Await makes it wait until proceed is called, in a later event.
	Await() (proceed func())
}

// RecallSendGrants is called before a client's message is added to its destinations. It makes w
// wait for each queue in which another broker may be confirming messages of the same group.
func (r *Registry) RecallSendGrants(m *message.Message, w Awaiter) {
	switch d := r.Find(m.Destination); {
	case d == nil:
		for _, name := range r.Expand(m.Destination) {
			r.recallAt(name, m, w)
		}
	case d.IsVirtual():
		for _, target := range d.VirtualTargets() {
			r.recallAt(target.To, m, w)
		}
	case d.ordersGroups():
		r.hooks.MessageGroups.Recall(d, m, w)
	}
}

func (r *Registry) recallAt(name message.Destination, m *message.Message, w Awaiter) {
	if name.Kind != message.Queue || name.IsPattern() {
		return
	}
	d := r.Find(name)
	if d == nil && (m.GroupID != "" || r.Policies().Find(name).Dispatch.AllConsumersExclusive) &&
		r.reaches(m, name) {
		d = r.Get(name) // the message is about to create it
	}
	if d != nil && d.ordersGroups() {
		r.hooks.MessageGroups.Recall(d, m, w)
	}
}

// reaches reports whether the selectors of composite destinations let a message go to a queue.
func (r *Registry) reaches(m *message.Message, name message.Destination) bool {
	var members []virtual.Target
	for _, member := range m.Destination.Split() {
		members = append(members, virtual.Target{To: member})
	}
	all := func(virtual.Target) bool { return true }
	for _, c := range r.virtual.table.Resolve(m, members, all) {
		if c.To == name {
			return true
		}
	}
	return false
}

// BlockedForward is a peer's message for which a queue has no space.
type BlockedForward struct {
	Message *message.Message
	Peer    message.BrokerID
	// IsFirst means that it would overtake no other forward.
	IsFirst bool
	// MaxExcess is how many bytes of each peer may exceed the limit. With 0, no message may.
	MaxExcess int64
}

// AdmitsAwaited reports whether a forward is to enter the full queue now, because a subscriber
// takes none of the queue's messages before an earlier one has arrived.
func (d *Destination) AdmitsAwaited(f BlockedForward) bool {
	return d.ordersGroups() && d.r.hooks.MessageGroups.Admits(d, f)
}

// PrepareStop begins to read which message groups are stored in the queues with a
// networkGroupStopWait. It is called repeatedly, and reports whether the reading has ended. An
// earlier AnnounceStop makes all groups of an unread queue wait.
func (r *Registry) PrepareStop() (isReady bool) { return r.hooks.MessageGroups.PrepareStop() }

// AnnounceStop tells the other brokers which message groups stay in this broker's store, for the
// queues with a networkGroupStopWait. It calls done when they have answered, or at once.
func (r *Registry) AnnounceStop(done func()) { r.hooks.MessageGroups.AnnounceStop(done) }

// setOrderTime gives a new message its order time; see package network/groups. w may be nil.
func (d *Destination) setOrderTime(m *message.Message, w journal.Waiter) {
	hasOrderTime := m.Arrival >= network.MinOrderTime
	if !d.ordersGroups() {
		if hasOrderTime { // a topic has another use for the field
			m.Arrival = 0
		}
		return
	}
	isForward := false
	if hasOrderTime {
		send, isSend := w.(Forward)
		isForward = isSend && send.IsForwardTo(d.Name)
	}
	d.r.hooks.MessageGroups.SetOrderTime(d, m, isForward)
}

func (d *Destination) ordersGroups() bool { return d.IsPlainQueue() && d.Durable == nil }

// GroupBlockSize returns the number of messages that the order of a deep queue reads at once. Tests
// that lower Config.MinIndexed get small blocks too.
func (d *Destination) GroupBlockSize() int {
	return cmp.Or(2*int(d.r.cfg.MinIndexed), queue.Lookahead)
}

// IsOrdered reports whether the destination is a queue that shares an order with other brokers.
func (d *Destination) IsOrdered() bool { return d.Queue != nil && d.Queue.Order() != nil }

// Announce is for a message whose sender waits, if the destination IsOrdered. It calls await if the
// other brokers must hear of the message first, and the result of await when they have.
func (t Target) Announce(await func() (confirm func())) {
	t.Dest.r.hooks.MessageGroups.Announce(t, await)
}

// AfterAnnouncing announces the messages of a commit. It returns a function to call in place of
// done, which calls done when the announcements have ended too.
func (s *Staged) AfterAnnouncing(done func()) func() {
	first := slices.IndexFunc(s.entries, func(x Ref) bool { return x.Dest.IsOrdered() })
	if first < 0 {
		return done
	}
	left := 1
	confirm := func() {
		left--
		if left == 0 {
			done()
		}
	}
	await := func() func() {
		left++
		return confirm
	}
	for _, x := range s.entries[first:] {
		if x.Dest.IsOrdered() {
			Target{x.Dest, x.Entry.Message}.Announce(await)
		}
	}
	return confirm
}

// CursorAttached must follow Queue.Attach, once the cursor has its settings.
func (d *Destination) CursorAttached(c *queue.Cursor) {
	if d.ordersGroups() {
		d.r.hooks.MessageGroups.Attached(d, c)
	}
}

// DetachCursor removes a subscriber's cursor from the queue.
func (d *Destination) DetachCursor(c *queue.Cursor) {
	d.Queue.Detach(c)
	if d.ordersGroups() {
		d.r.hooks.MessageGroups.Detached(d, c)
	}
}
