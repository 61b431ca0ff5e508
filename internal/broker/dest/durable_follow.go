package dest

import (
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// This file has what a durable subscription needs to follow its subscriber to another broker.
// Package mqttsession decides when it does.

// History knows what a subscriber has consumed on any broker.
type History interface {
	// Consumed is called in the write group that deletes a message which the client has acknowledged.
	Consumed(e *queue.Entry)
	// Repeats reports whether the client has had a message that is about to be delivered.
	Repeats(e *queue.Entry) bool
	// Postponed says that the redeliveryPlugin will return a message after a delay.
	Postponed(delay time.Duration)
}

// Acknowledge removes an entry that a client has acknowledged outside a transaction.
func (d *Destination) Acknowledge(e *queue.Entry) {
	d.noteAcknowledged(e)
	d.Consume(e)
}

func (d *Destination) noteAcknowledged(e *queue.Entry) {
	if s := d.Durable; s != nil && s.History != nil {
		s.History.Consumed(e)
	}
}

// doubt says which of a subscription's messages its subscriber may have had on another broker.
type doubt struct {
	pendingUpTo uint64  // the position of the last such entry
	since       instant // if not zero, messages from before it are marked when they arrive
	// sentBefore marks a peer's messages that have an earlier timestamp. EndDoubt does not end that.
	sentBefore int64
}

// DoubtPending marks the messages that the subscription has now as redelivered.
func (s *Durable) DoubtPending() { s.doubt.pendingUpTo = uint64(s.Dest.r.rt.Sequence()) }

// Doubt is DoubtPending, and also for the older messages that arrive until EndDoubt.
func (s *Durable) Doubt() {
	rt := s.Dest.r.rt
	s.DoubtPending()
	s.doubt.since = instant{mono: rt.Mono(), wall: rt.Wall()}
}

// DoubtArrivalsBefore marks the messages that peers forward from now on, if they were sent before a
// time in ms since the epoch. Messages that are handed over have their own marks.
func (s *Durable) DoubtArrivalsBefore(wall int64) { s.doubt.sentBefore = wall }

// EndDoubt stops the marking of messages that arrive.
func (s *Durable) EndDoubt() { s.doubt.since = instant{} }

// MarkIfDoubted must be called before an entry is delivered or handed over. Marking it only then
// spares reading a backlog from the store.
func (s *Durable) MarkIfDoubted(e *queue.Entry) {
	if message.Position(e.Seq) <= s.doubt.pendingUpTo {
		s.Dest.MarkRedelivered(e)
	}
}

// doubtsDeposit reports whether a peer's message may have been published before the doubt began.
func (s *Durable) doubtsDeposit(k *Deposit) bool {
	m, since := k.Message, s.doubt.since
	if len(m.BrokerPath) == 0 {
		return false
	}
	// A broker that restarts takes its messages for younger than they are, so the producer's clock
	// counts too. If that is behind, some messages are marked needlessly.
	isOldByProducer := m.Timestamp != 0 && m.Timestamp < max(since.wall, s.doubt.sentBefore)
	isOldByAge := k.published != instant{} && since != instant{} && k.published.mono < since.mono
	return isOldByProducer || isOldByAge
}

// Marked returns a copy from another subscription as this one must store it.
func (s *Durable) Marked(m *message.Message) *message.Message {
	if s.doubt.since == (instant{}) || m.RedeliveryCounter > 0 {
		return m
	}
	m = m.Clone()
	m.RedeliveryCounter = 1
	return m
}

// namePrefix and a subscription's id are the key of the record that holds its name, if that is not
// the name in its header. A store cannot change a header's name.
const namePrefix = "name/"

func (s *Durable) nameKey() string { return namePrefix + strconv.FormatUint(uint64(s.Dest.ID), 10) }

// SwapNames exchanges the names of two subscriptions of one client id, topic and selector. Neither
// may be in use. Bridges notice nothing, because the same names exist afterwards.
func (s *Durable) SwapNames(other *Durable) {
	r := s.Dest.r
	defer r.journal.End(r.journal.Begin())
	s.Key, other.Key = other.Key, s.Key
	for _, x := range []*Durable{s, other} {
		r.durables.byKey[x.Key] = x
		if r.rt.Persistent {
			r.journal.PutRecord(x.nameKey(), []byte(x.Key.Name), nil)
		}
		x.renamed = true
	}
}

// RestoreNames gives the durable subscriptions the names that are among a store's records.
func (r *Registry) RestoreNames(records []store.Record) {
	var renamed []*Durable
	for _, rec := range records {
		number, ok := strings.CutPrefix(rec.Key, namePrefix)
		if !ok {
			continue
		}
		id, _ := strconv.ParseUint(number, 10, 64) // 0 is no destination's id
		d := r.ByID(store.DestID(id))
		if d == nil || d.Durable == nil || rec.Damage != nil {
			r.journal.DeleteRecord(rec.Key)
			continue
		}
		s := d.Durable
		delete(r.durables.byKey, s.Key)
		s.Key.Name = string(rec.Value)
		s.renamed = true
		renamed = append(renamed, s)
	}
	for _, s := range renamed { // its new name may have been another's until now
		r.durables.byKey[s.Key] = s
	}
}

func (s *Durable) forgetName() {
	if r := s.Dest.r; s.renamed && r.rt.Persistent {
		r.journal.DeleteRecord(s.nameKey())
	}
}

// The properties by which a postponed message finds a subscription that has been replaced by a
// successor on the same broker.
const (
	clientIDProperty     = "hopwireClientId"
	subscriptionProperty = "hopwireSubscription"
)

// Postpone prepares a message that will return to the subscription after a delay. The message must
// not be shared.
func (s *Durable) Postpone(m *message.Message, delay time.Duration) error {
	if s.History == nil {
		// A producer must not choose the subscription. Nobody finds a property among malformed ones.
		_ = m.RemoveProperty(clientIDProperty)
		_ = m.RemoveProperty(subscriptionProperty)
		return nil
	}
	s.History.Postponed(delay)
	return m.SetProperties(message.Property{Name: clientIDProperty, Value: s.Key.ClientID},
		message.Property{Name: subscriptionProperty, Value: s.Key.Name})
}

// PostponedFor returns the subscription to which a message returns, or nil. id is the subscription
// that it came from. The message must not be shared.
func (r *Registry) PostponedFor(id store.DestID, m *message.Message) *Durable {
	text := func(property string) string {
		value, _ := m.Property(property)
		s, _ := value.(string)
		_ = m.RemoveProperty(property) // if the properties are malformed, nobody finds it
		return s
	}
	clientID, name := text(clientIDProperty), text(subscriptionProperty)
	if d := r.ByID(id); d != nil && (name == "" || d.Durable.Key.Name == name) {
		return d.Durable
	}
	return r.FindDurable(clientID, name)
}
