package admin

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

const (
	// maxUnsyncedBytes is how much a scan puts into its targets before it waits for the store.
	maxUnsyncedBytes = 4 << 20
	// A scan checks a full target every spacePoll, and gives up after spaceTimeout.
	spacePoll    = 20 * time.Millisecond
	spaceTimeout = 10 * time.Second
	// operatorSession distinguishes the producer of moved messages from the broker's other producers.
	operatorSession = -20
)

// transfer is the state of a scan that moves, copies or retries messages.
type transfer struct {
	unsyncedBytes int64
	last          dest.Target   // the latest message that was put into a target
	waited        time.Duration // for space at last.Dest
	// forwarded selects the messages that a neighbour's virtual destinations put into a queue.
	forwarded []*selector.Selector
	newTopics []*dest.Destination // those that a dry run has created
}

// get returns a target, which it creates if necessary. Only a topic that exists knows the
// subscribers of wildcards, so even a dry run creates one.
func (s *Scan) get(name message.Destination) *dest.Destination {
	isNew := !s.a.dests.Exists(name)
	d := s.a.dests.Get(name)
	if isNew && s.DryRun {
		s.newTopics = append(s.newTopics, d)
	}
	return d
}

func (s *Scan) removeNewTopics() {
	for _, topic := range s.newTopics {
		if !topic.Gone && topic.Counts.Enqueued == 0 {
			_ = topic.Remove(false) // the error means that it is in use
		}
	}
}

// askNeighbours sets forwarded for a move to a topic, and then calls done.
func (s *Scan) askNeighbours(done func()) {
	if s.Action != Move || !s.To.IsTopic() || s.get(s.To).IsVirtual() {
		done()
		return
	}
	s.a.neighbours.AskAboutForwards(s.get(s.To), func(selectors []*selector.Selector) {
		s.forwarded = selectors
		done()
	})
}

// isWanted reports whether a queue or a subscriber would get a message that is sent to d.
func (s *Scan) isWanted(d *dest.Destination, m *message.Message) bool {
	matches := func(x *selector.Selector) bool { return x.Matches(message.View{Message: m}) }
	// Only a message that a network durable subscription takes reaches the neighbour.
	return d.Selects(m, s.Force) || (slices.ContainsFunc(s.forwarded, matches) && d.DurableWants(m))
}

// targetOf returns the destination that a message goes to, or false if the message stays. In a dry
// run, a queue that does not exist is nil.
func (s *Scan) targetOf(m *message.Message) (_ *dest.Destination, ok bool) {
	if s.releases() {
		return s.d, true
	}
	to := s.To
	if s.Action == Retry {
		to = RetryTarget(m)
		if to.IsTopic() && s.hasSubscriptionFor(m) {
			return s.get(to), true
		}
		// Publishing to a topic again would also reach the subscribers that have had the message.
		if to.Kind != message.Queue || to.IsComposite() || to == s.Queue || dest.CheckName(to) != nil {
			s.out.NotRetried++
			return nil, false
		}
	}
	if s.DryRun && to.IsQueue() && !s.a.dests.Exists(to) {
		return nil, true
	}
	d := s.get(to)
	if !s.hasReceiver(d) {
		s.failure = message.Errorf(message.IllegalState, "%s has no subscriber and would drop them", to)
		return nil, false
	}
	isFiltered := d.IsVirtual() || d.Queue == nil
	if s.Action != Copy && isFiltered && !s.isWanted(d, s.readdressed(m, to)) {
		s.out.Rejected++
		return nil, false
	}
	return d, true
}

// RetryTarget returns the destination that Retry returns a message to. It may be zero.
func RetryTarget(m *message.Message) message.Destination {
	if o := m.Origin(); o != nil {
		return o.Destination
	}
	return m.OriginalDestination
}

// hasSubscriptionFor reports whether the durable subscription in which a dead letter has failed
// would take the message now.
func (s *Scan) hasSubscriptionFor(m *message.Message) bool {
	if key, hasMoved := s.movedSubscriberOf(m); hasMoved && s.DryRun {
		return s.a.Moved.Wants(key, s.readdressed(m, m.Origin().Destination))
	}
	return s.subscriptionOf(m) != nil
}

// subscriptionOf returns the link between a dead letter's topic and the client's durable
// subscription in which it has failed. It returns nil if that subscription would not take it now.
func (s *Scan) subscriptionOf(m *message.Message) *dest.Binding {
	o := m.Origin()
	if o == nil {
		return nil
	}
	sub := s.a.dests.FindDurable(o.ClientID, o.Subscription)
	if key, hasMoved := s.movedSubscriberOf(m); hasMoved {
		sub = s.a.Moved.ForwarderFor(key)
	}
	if sub == nil || sub.Metadata.Peer != "" || sub.Frozen {
		return nil
	}
	if !s.a.rt.Persistent && sub.IsOffline() && sub.Dest.Usage.Full() {
		return nil // the subscription would drop it
	}
	h := sub.BindingOf(s.get(o.Destination))
	if h == nil || sub.Refuses(s.readdressed(m, o.Destination)) != "" {
		return nil
	}
	return h
}

// hasReceiver reports whether a message that is sent to d can reach a queue or a subscriber.
func (s *Scan) hasReceiver(d *dest.Destination) bool {
	if !d.IsVirtual() {
		return d.Queue != nil || !d.Unsubscribed()
	}
	return slices.ContainsFunc(s.a.dests.Expand(d.Name), func(name message.Destination) bool {
		topic := s.a.dests.Find(name)
		return name.IsQueue() || topic != nil && !topic.Unsubscribed()
	})
}

// put adds a copy of an entry's message to a destination.
func (s *Scan) put(e *queue.Entry, to *dest.Destination) {
	m := s.readdressed(e.Message, to.Name)
	if s.mayRepeat(e) {
		m.RedeliveryCounter = 1
		s.out.Repeated++
	}
	// A sender that still waits for the entry must now wait for the message in its new place.
	var sender journal.Waiter
	if s.Action != Copy {
		sender, _ = e.Arrival.(journal.Waiter)
	}
	switch {
	case to.Name == s.Queue: // The queue's mirror or composite has made its copies already.
		m.OriginalDestination = e.Message.OriginalDestination
		m.SetOrigin(e.Message.Origin())
		if s.releases() {
			m.RedeliveryCounter = e.RedeliveryCount()
			m.Marks = to.WithFailureMark(e).Marks
		}
		s.a.dests.MarkCopied(m)
		to.Put(m, sender)
	case s.Action == Retry && to.Name.IsTopic():
		(&dest.Deposit{Message: m, Waiter: sender}).Add(s.subscriptionOf(e.Message))
	default:
		s.a.dests.Resolve(m, s.a.journal.NextID(), func(t dest.Target) { t.Dest.Put(t.Message, sender) })
	}
	s.unsyncedBytes += m.Size()
	s.last = dest.Target{Dest: to, Message: m}
}

// readdressed returns a message as if this broker had just been sent it. It has a new producer and
// sequence, because a peer or a client that has seen the old ones would drop it as a duplicate. The
// old id becomes the text of the new one, so that applications see the same JMSMessageID.
func (s *Scan) readdressed(old *message.Message, to message.Destination) *message.Message {
	rt, m := s.a.rt, old.Clone()
	m.Destination, m.BrokerPath = to, nil
	m.ResetRedeliveries()
	m.SetExtra(message.Extra{Blob: old.Extras().Blob, Origin: old.Origin().AfterMove()})
	switch {
	case s.Action == Retry:
		m.OriginalDestination, m.Expiration = message.Destination{}, 0
		m.SetOrigin(nil)
	case m.OriginalDestination.IsZero():
		m.OriginalDestination = s.Queue
	}
	if s.Consumed {
		m.Producer = old.ID.Producer
		m.Expiration = 0
	}
	s.a.ingress.Stamp(m, false)
	// Unlike the sequence of Runtime.NewMessageID, a broker sequence is not reused after a restart.
	m.ID = message.MessageID{Sequence: m.BrokerSequence, Text: old.ID.String(),
		Producer: message.ProducerID{Connection: rt.ConnectionID(), Session: operatorSession}}
	return m
}

// mustWait reports whether the scan has to pause for the store or for space at its target. It then
// arranges for the scan to continue.
func (s *Scan) mustWait() bool {
	if s.unsyncedBytes >= maxUnsyncedBytes {
		s.unsyncedBytes = 0
		s.a.journal.WhenAllDurable(func() { s.a.rt.Soon(s.run) })
		return true
	}
	d := s.last.Dest
	if d == nil || d.Gone {
		return false
	}
	at, reason := s.a.ingress.Shortage(d, s.last.Message.Persistent)
	if reason == message.DestinationFull && s.Action != Copy && at.FullQuota() == s.d.FullQuota() {
		reason = "" // the source shares that limit, so the move takes nothing from it
	}
	// Moving within memory takes none from the broker, whose limit the source may have reached.
	inMemory := s.Action != Copy && !d.Stores(s.last.Message) && s.endRead == nil
	ownLimit := d.Usage.Limit() > 0 && d.Usage.Used() >= d.Usage.Limit()
	if reason == "" || reason == message.MemoryFull && inMemory && !ownLimit {
		s.waited = 0
		return false
	}
	if s.waited += spacePoll; s.waited > spaceTimeout {
		s.failure = message.Errorf(message.Limit, "%s is full (%s); %s", d.Name, reason,
			reason.Releases())
	}
	s.a.rt.After(spacePoll, s.run)
	return true
}

// whenDeleted calls f when the records that the scan has removed so far are gone. The deletion of a
// moved message is held back with the new message while the disk is full.
func (s *Scan) whenDeleted(spilled bool, f func()) {
	if s.Action == Delete || spilled {
		s.a.dests.WhenDeleted(spilled, f)
	} else {
		s.a.journal.WhenAllDurable(f)
	}
}
