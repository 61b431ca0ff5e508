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
// Package sessions decides when it does.

// History knows what a subscriber has consumed on any broker.
type History interface {
	// Consumed is called in the write group that deletes a message which the client has acknowledged,
	// or which has become a dead letter.
	Consumed(e *queue.Entry)
	// Repeats reports whether the client has had a message that is about to be delivered.
	Repeats(e *queue.Entry) bool
	// Postponed says that the redeliveryPlugin will return a message after a delay.
	Postponed(delay time.Duration)
}

// Withheld identifies a subscription's message that an XA branch of the previous run has
// acknowledged.
type Withheld struct {
	Sub   *Durable
	Seq   store.Seq
	ID    message.MessageID
	Topic message.Destination
}

// Lasts reports whether the subscription still withholds the message.
func (w Withheld) Lasts() bool {
	return !w.Sub.Dest.Gone && w.Sub.Dest.Queue.IsWithheld(uint64(w.Seq))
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
	s.Dest.r.durables.postponed++
	return m.SetProperties(message.Property{Name: clientIDProperty, Value: s.Key.ClientID},
		message.Property{Name: subscriptionProperty, Value: s.Key.Name})
}

// FollowsSubscription reports whether a postponed message is for a subscription that can move.
func FollowsSubscription(m *message.Message) bool {
	_, has := m.Property(subscriptionProperty)
	return has
}

// NotePostponedReturned records that all postponed messages have returned before their time.
func (r *Registry) NotePostponedReturned() { r.durables.hasAllReturned = true }

// HavePostponedReturned reports whether NotePostponedReturned was called, and no message has been
// postponed since the start.
func (r *Registry) HavePostponedReturned() bool {
	return r.durables.hasAllReturned && r.durables.postponed == 0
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
