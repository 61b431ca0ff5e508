// Package deadletter implements the deadLetterStrategy of destination policies. It is the last
// dest.DeadLetterHandler of every broker, so a plugin's handler takes precedence.
package deadletter

import (
	"slices"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// Strategy moves dead letters to dead letter queues.
type Strategy struct {
	rt      *core.Runtime
	journal *journal.Journal
	dests   *dest.Registry
	discard *policy.DiscardDLQ
}

// New creates the handler. discard is the discardingDLQBrokerPlugin, or nil.
func New(rt *core.Runtime, j *journal.Journal, dests *dest.Registry,
	discard *policy.DiscardDLQ) *Strategy {
	return &Strategy{rt: rt, journal: j, dests: dests, discard: discard}
}

// queueFor returns the dead letter queue that the policy names, or the zero value.
func queueFor(l dest.DeadLetter) message.Destination {
	durable := ""
	if s := l.From.Durable; s != nil {
		durable = s.Key.ClientID + ":" + s.Key.Name
	}
	return l.From.Policy.DeadLetter.Target(l.From.Source(l.Message), durable)
}

// Wants implements dest.DeadLetterHandler.
func (s *Strategy) Wants(l dest.DeadLetter) bool {
	p, m := &l.From.Policy.DeadLetter, l.Message
	source, dlq := l.From.Source(m), queueFor(l)
	return !dlq.IsZero() && dlq != source && dest.CheckName(dlq) == nil &&
		!s.discard.Discards(source) &&
		!s.wouldLoop(m, source, dlq) && !s.isDeadLetter(l, source, dlq) &&
		(countsAsPersistent(l) || p.ProcessNonPersistent) && (!l.Expired || p.ProcessExpired)
}

// countsAsPersistent reports whether a strategy treats a dead letter as a persistent message. The
// sender of a message with the mark StoredUnasked expects it to vanish when it is out of date, as
// on ActiveMQ. Such messages would otherwise fill the store.
func countsAsPersistent(l dest.DeadLetter) bool {
	isOutOfDate := l.Expired || l.Discarded
	vanishes := isOutOfDate && l.Message.Marks.Has(message.StoredUnasked)
	return l.Message.Persistent && !vanishes
}

// wouldLoop reports whether a dead letter has died again in a destination to which a virtual dead
// letter queue would forward it once more.
func (s *Strategy) wouldLoop(m *message.Message, source, dlq message.Destination) bool {
	if !s.dests.Virtual().Forwards(dlq) {
		return false
	}
	_, dead := m.Property(message.DeadLetterCause)
	return dead && slices.Contains(s.dests.Expand(dlq), source)
}

// isDeadLetter reports whether the message is already in the dead letter queue of its original
// destination, and the same policy would move it on or another would move it back. Expiring dead
// letters would otherwise create ever longer queue names, or circulate.
func (s *Strategy) isDeadLetter(l dest.DeadLetter, source, dlq message.Destination) bool {
	original := l.Message.OriginalDestination
	if original.IsZero() || original.IsComposite() {
		return false
	}
	p := s.dests.Policies().Find(original)
	return p.DeadLetter.Puts(original, source) &&
		(p.Written() == l.From.Policy.Written() || dlq == original)
}

// IsInItsQueue reports whether a message of d is in a dead letter queue: that of d itself, that of
// its original destination, or a destination to which one of them forwards.
func IsInItsQueue(dests *dest.Registry, d *dest.Destination, m *message.Message) bool {
	source, original := d.Source(m), m.OriginalDestination
	if queueFor(dest.DeadLetter{From: d, Message: m}) == source {
		return true
	}
	_, dead := m.Property(message.DeadLetterCause)
	if !dead || original.IsZero() || original.IsComposite() {
		return false
	}
	p := &dests.Policies().Find(original).DeadLetter
	dlq := p.Target(original, "")
	return p.Puts(original, source) ||
		dests.Virtual().Forwards(dlq) && slices.Contains(dests.Expand(dlq), source)
}

// Take implements dest.DeadLetterHandler.
func (s *Strategy) Take(l dest.DeadLetter) {
	from, m := l.From, l.Message
	dead, err := s.deadCopy(l)
	if err != nil {
		from.ReportDrop(message.FrameTooBig, m)
		return
	}
	dlq := s.dests.Get(dead.Destination)
	if t := s.rt.Trace; t.Follows(m) {
		t.Finish(m, trace.Step{Kind: trace.DeadLettered, Dest: from.Source(m), Detail: l.Cause,
			Subscription: from.TracedSubscription()})
	}
	s.rt.Counts.DeadLetters++
	exit := traffic.Exit{How: traffic.DeadLettered, To: dlq.Name}
	if l.Expired {
		exit.How = traffic.Expired
	}
	from.CountDeparture(exit, 1)
	s.rt.Emit(event.Event{Kind: event.DeadLettered, Dest: from.Name,
		Text: m.ID.String() + ": " + l.Cause, Count: 1})
	dead.BrokerSequence = s.rt.NextSequence()
	targets := []dest.Target{{Dest: dlq, Message: dead}}
	if dlq.IsVirtual() {
		targets = nil
		s.dests.Resolve(dead, s.journal.NextID(), func(t dest.Target) { targets = append(targets, t) })
	}
	lost := len(targets) > 0 // Resolve reports a message without targets itself
	for _, t := range targets {
		lost = lost && t.Dest.Name.IsTopic() && t.Dest.Unsubscribed()
		// Dead letters of the same message from different queues differ only in this field.
		t.Message.OriginalDestination = dead.OriginalDestination
		if from.Name.IsQueue() {
			t.Readdress(true)
		}
		t.Dest.Put(t.Message, l.Waiter)
	}
	if lost {
		dlq.ReportDrops(message.NoConsumer, m.ID.String()+": this dead letter topic of "+
			from.Name.String()+" has no subscriber", 1)
	}
	s.dests.Events.DeadLettered.Notify(dest.Target{Dest: from, Message: m})
}

// deadCopy returns the message for the dead letter queue, with the properties that ActiveMQ sets.
func (s *Strategy) deadCopy(l dest.DeadLetter) (*message.Message, error) {
	m, dead := l.Message, l.Message.Clone()
	set := []message.Property{{Name: message.DeadLetterCause, Value: l.Cause}}
	var expiration int64
	if ttl := l.From.Policy.DeadLetter.Expiration; ttl > 0 {
		expiration = s.rt.Wall() + ttl.Milliseconds()
	} else {
		set = append(set, message.Property{Name: "originalExpiration", Value: m.Expiration})
	}
	if !countsAsPersistent(l) {
		set = append(set, message.Property{Name: "originalDeliveryMode", Value: "NON_PERSISTENT"})
	}
	if err := dead.SetProperties(set...); err != nil {
		return nil, err
	}
	dead.Expiration, dead.Persistent = expiration, true
	dead.RedeliveryCounter, dead.Marks = 0, 0
	dead.BrokerInTime = s.rt.Wall() // it arrives in the dead letter queue now
	dead.Transaction = message.TransactionID{}
	dead.OriginalDestination, dead.Destination = l.From.Source(m), queueFor(l)
	dead.SetOrigin(originOf(l))
	network.SetTargets(dead, nil)
	network.ClearFedQueues(dead) // the rules of the dead letter queue make copies of their own
	return dead, nil
}

func originOf(l dest.DeadLetter) *message.Origin {
	o := &message.Origin{Destination: l.From.Source(l.Message)}
	if s := l.From.Durable; s != nil {
		o.ClientID, o.Subscription = s.Key.ClientID, s.Key.Name
	}
	return o
}
