package dest

import (
	"fmt"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
)

// Put adds a message to a queue or publishes it to a topic. If the message is stored, w waits for
// that; w may be nil.
func (d *Destination) Put(m *message.Message, w journal.Waiter) {
	if d.ExpireOnArrival(m, w) || d.r.handle(Target{d, m}) {
		return
	}
	d.setOrderTime(m, w)
	if d.Queue == nil {
		d.storeForDurables(m, Deposit{Waiter: w})
		d.publish(m)
		return
	}
	d.added(d.Queue.Add(m, d.r.rt.Mono()), w)
	d.r.Events.Enqueued.Notify(Enqueued{Target: Target{d, m}})
}

// handle offers a message to the handlers and reports whether one has taken it.
func (r *Registry) handle(t Target) bool {
	h := r.handlerFor(t)
	if h != nil {
		h.Take(t)
	}
	return h != nil
}

func (r *Registry) handlerFor(t Target) MessageHandler {
	for _, h := range r.handlers {
		if h.Wants(t) {
			return h
		}
	}
	return nil
}

func (d *Destination) reserve(seq uint64) { d.r.journal.Reserve(&d.State, seq, d.Counts.Enqueued) }

// added accounts for a new entry of a queue and stores it.
func (d *Destination) added(e *queue.Entry, w journal.Waiter) {
	r := d.r
	d.reserve(e.Seq)
	d.charge(e)
	d.ForgoRetained(e.Message.OriginalDestination)
	r.rt.Counts.Enqueued++
	if d.IsOrdered() {
		r.hooks.MessageGroups.Added(d, e)
	} else if r.rt.Roaming && d.ordersGroups() && d.Queue.Len() > int64(d.GroupBlockSize()) {
		r.hooks.MessageGroups.Deepened(d, e)
	}
	if !e.Message.Persistent || !r.rt.Persistent || !d.IsPlainQueue() {
		r.Temp.checkLimit(d)
		return
	}
	r.journal.Put(&d.State, e)
	d.chargeQuotas(e.Message)
	if w != nil {
		w.Await(e)
	}
	if r.cfg.StoresQueuesFirst {
		e.AwaitWrite()
	}
}

func (d *Destination) charge(e *queue.Entry) {
	d.traceArrival(e.Message)
	size := e.Message.Size()
	d.Usage.Add(size)
	d.countEnqueued(size)
}

// publish offers a message to the non-durable subscribers and the bridges of a topic.
func (d *Destination) publish(m *message.Message) {
	r := d.r
	d.traceArrival(m)
	d.countEnqueued(m.Size())
	r.rt.Counts.Enqueued++
	m = d.keepForRecovery(m)
	if d.Unsubscribed() && !d.passesOn(m) {
		d.CountDeparture(traffic.DroppedFor(message.NoConsumer), 1)
		d.Trace(trace.Dropped, message.NoConsumer, m)
	}
	taken := d.offerToConsumers(m) || len(d.Bridges) > 0
	d.publishToPeers(m)
	r.Events.Enqueued.Notify(Enqueued{Target{d, m}, taken})
}

func (d *Destination) publishToPeers(m *message.Message) {
	if len(d.Bindings) > 0 && len(d.Bridges) > 0 {
		d.r.hooks.Router.PublishToPeers(d, m)
		return
	}
	for _, b := range d.Bridges {
		b.Publish(d, m)
	}
}

// Consume removes an entry that a consumer or a peer has taken. The sender need not wait for the
// entry's record any longer.
func (d *Destination) Consume(e *queue.Entry) {
	w, _ := e.Arrival.(journal.Waiter)
	d.RemoveEntry(e)
	if w != nil {
		w.Safe(e)
	}
}

// RemoveEntry removes an entry from the queue, from memory and from the store.
func (d *Destination) RemoveEntry(e *queue.Entry) {
	if e.Removed() {
		panic(fmt.Sprintf("dest: entry %d of %s is removed twice", e.Seq, d.Name))
	}
	d.Queue.Remove(e)
	d.Usage.Add(-e.Message.Size())
	d.CountDequeued(1)
	source := d
	if d.Durable != nil {
		if source = d.r.Find(e.Message.Destination); source != nil {
			source.Counts.Dequeued++
			source.Traffic.Out.Add(d.r.rt.Mono(), 1)
		}
	}
	d.deleteRecord(e)
	if source != nil {
		d.r.Events.Consumed.Notify(Target{source, e.Message})
	}
}

// DeleteAcked deletes the record of an entry that a committing transaction has acknowledged. The
// entry itself is removed when the commit is durable.
func (d *Destination) DeleteAcked(e *queue.Entry) {
	d.noteAcknowledged(e)
	d.deleteRecord(e)
	e.Stored = false
}

// deleteRecord deletes an entry's record from the store or the temp store, if it has one.
func (d *Destination) deleteRecord(e *queue.Entry) {
	r := d.r
	r.journal.ForgetFailures(&d.State, e.Seq, e.Stored)
	if !e.Stored {
		if e.Spilled || e.PendingWrite != nil {
			r.Temp.remove(d, e)
		}
		return
	}
	r.journal.Remove(&d.State, e)
	if d.Durable != nil {
		if topic := r.Find(e.Message.Destination); topic != nil && topic.Queue == nil {
			r.journal.CheckLog(&topic.State)
		}
	}
}

// Redeliver counts a delivery that has ended without an acknowledgement. One that the broker's own
// stop has ended says nothing about the message or its consumer, so it only marks the entry.
func (d *Destination) Redeliver(e *queue.Entry) {
	if d.r.rt.Stopping() {
		d.MarkRedelivered(e)
		return
	}
	if e.Redelivery == 0 {
		d.r.journal.NoteConsumerFailed(&d.State, e.Seq, e.Stored && !d.Policy.ForgetsDeliveries)
	}
	d.setRedelivery(e, e.Redelivery+1)
	d.r.NoteReturn(d.Name, e.Message, e.Redelivery)
}

// NoteReturn logs a message that consumers have given back 10 times, 100 times and so on. Only
// ActiveMQ's own client has a limit by default, so with any other such a message blocks its
// consumer without a sign.
func (r *Registry) NoteReturn(from message.Destination, m *message.Message, count int32) {
	leading := count
	for leading > 10 && leading%10 == 0 {
		leading /= 10
	}
	if leading != 10 {
		return
	}
	r.rt.Emit(event.Event{Kind: event.ConsumerWarning, Dest: from, Count: 1,
		Text: fmt.Sprintf("message %.200s has come back from its consumers %d times; see their logs"+
			" for the cause, and give them a redelivery limit", m.ID, count)})
}

// MarkRedelivered marks an entry that an application may have seen. Marks do not add up, because
// clients send a message with a high count to the dead letter queue unseen. A consumer exempts a
// message that is only marked from that check.
func (d *Destination) MarkRedelivered(e *queue.Entry) {
	if e.Redelivery == 0 {
		d.setRedelivery(e, 1)
	}
}

func (d *Destination) setRedelivery(e *queue.Entry, count int32) {
	e.Redelivery = count
	// Only a redelivered entry is tested against maxDeliveryAttempts, also after a restart.
	if !d.Policy.ForgetsDeliveries || d.Failures(e) > 0 {
		d.r.journal.Redelivered(&d.State, e)
	}
}

// Staged holds the messages of a commit until the commit is durable. They are stored at once, but
// nobody receives them before Release.
type Staged struct {
	// OverLimit says that the messages are enqueued although there is no space.
	OverLimit bool

	r        *Registry
	owner    Transaction
	entries  []Ref
	later    []Target // for topics and message handlers
	forPeers []Target // see PutSecondCopy

	retained []message.Destination // the topics for which the commit stores a retained message
	number   int64                 // orders such commits; 0 if retained is empty
}

// Ref is a queue entry and its queue.
type Ref struct {
	Dest  *Destination
	Entry *queue.Entry
}

// ByQueue collects entries, so that each queue can take its own in one call.
type ByQueue struct {
	entries map[*Destination][]*queue.Entry
	order   []*Destination
}

// Add adds an entry of a queue.
func (b *ByQueue) Add(d *Destination, e *queue.Entry) {
	if b.entries == nil {
		b.entries = map[*Destination][]*queue.Entry{}
	}
	if b.entries[d] == nil {
		b.order = append(b.order, d)
	}
	b.entries[d] = append(b.entries[d], e)
}

// All yields the queues in the order of their first entries.
func (b *ByQueue) All(yield func(*Destination, []*queue.Entry) bool) {
	for _, d := range b.order {
		if !yield(d, b.entries[d]) {
			return
		}
	}
}

// Return gives the entries back to their queues; see queue.Queue.Return.
func (b *ByQueue) Return() {
	for d, entries := range b.All {
		d.Queue.Return(entries)
	}
}

// Stage begins the commit of a transaction.
func (r *Registry) Stage(owner Transaction) *Staged { return &Staged{r: r, owner: owner} }

// PutFor adds a topic message to one durable subscription only. It reports false if the
// subscription does not cover the message's topic.
func (s *Staged) PutFor(sub *Durable, m *message.Message) bool {
	h := sub.BindingOf(s.r.Find(m.Destination))
	if h != nil {
		(&Deposit{Message: m, staged: s}).Add(h)
	}
	return h != nil
}

// Put is the transactional form of Destination.Put.
func (s *Staged) Put(t Target) {
	d, m := t.Dest, t.Message
	if d.ExpireOnArrival(m, nil) {
		return
	}
	d.setOrderTime(m, nil)
	if d.Queue == nil || s.r.handlerFor(t) != nil {
		s.later = append(s.later, t)
		d.Pin()
		d.storeForDurables(m, Deposit{staged: s})
		s.storeRetained(t)
		return
	}
	e := d.Queue.AddHeld(m, s.r.rt.Mono(), s.owner)
	d.added(e, nil)
	d.expectDelivery(e)
	s.countOverLimit(d)
	s.entries = append(s.entries, Ref{d, e})
}

// expectDelivery prepares the delivery of a stored entry that is staged.
func (d *Destination) expectDelivery(e *queue.Entry) {
	if !d.Policy.ForgetsDeliveries {
		d.r.journal.ExpectDelivery(&d.State, e)
	}
}

func (s *Staged) countOverLimit(d *Destination) {
	if s.OverLimit {
		d.Counts.OverLimit++
	}
}

// Release makes the messages available to consumers.
func (s *Staged) Release() {
	var ready ByQueue
	for _, x := range s.entries {
		switch {
		case x.Dest.Gone:
		case x.Entry.Message.Expired(s.r.rt.Wall()) && !x.Dest.Queue.KeepsExpired:
			x.Dest.Expire(x.Entry)
		default:
			ready.Add(x.Dest, x.Entry)
		}
	}
	for d, entries := range ready.All {
		d.Queue.PlaceAll(entries)
		if d.Durable == nil {
			for _, e := range entries {
				s.r.Events.Enqueued.Notify(Enqueued{Target: Target{d, e.Message}})
			}
		}
	}
	for _, t := range s.forPeers { // a peer has brought these, so they are older than the others
		t.Dest.publishToPeers(t.Message)
	}
	for _, t := range s.later {
		t.Dest.Unpin()
		s.countOverLimit(t.Dest)
		s.r.publishCommitted(t.Dest, t.Message)
	}
	for _, topic := range s.retained {
		s.r.hooks.Retainer.DeleteStaged(s.number, topic)
	}
}

// publishCommitted gives a committed message to its topic or handler. A destination that was
// removed while the commit was being written is created again, as a send would do.
func (r *Registry) publishCommitted(d *Destination, m *message.Message) {
	if d.Gone {
		if r.CheckReachable(d.Name) != nil {
			r.dropUnreachable(d.Name, m)
			return
		}
		d = r.Get(d.Name)
	}
	switch expired := m.Expired(r.rt.Wall()); {
	case expired && d.DurableWants(m): // the durable subscriptions have dead-lettered it
	case expired:
		d.countExpired(m)
		d.DeadLetter(DeadLetter{Message: m, Cause: ExpiredCause(m), Expired: true})
	case !r.handle(Target{d, m}):
		d.publish(m)
	}
}
