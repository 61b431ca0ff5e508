package dest

import (
	"strings"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// A topic's retained message is in its recovery buffer, and in a record of the store whose key is
// retainedPrefix and the topic's name.
const retainedPrefix = "retained/"

// RestoreRetained gives the topics the retained messages that are among a store's records.
func (r *Registry) RestoreRetained(records []store.Record) {
	for _, rec := range records {
		name, ok := strings.CutPrefix(rec.Key, retainedPrefix)
		if !ok {
			continue
		}
		topic := message.Destination{Kind: message.Topic, Name: name}
		if rec.Damage != nil {
			r.rt.Report(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable, Dest: topic,
				Count: 1, Text: "the topic's retained message is lost: " + rec.Damage.Error()})
		}
		if rec.Message == nil || rec.Message.Expired(r.rt.Wall()) {
			r.journal.DeleteRecord(rec.Key)
			continue
		}
		d := r.Get(topic)
		if d.recovery == nil {
			d.recovery = recovery.New(d.Policy.Recovery)
		}
		d.recovery.Retain(rec.Message)
		d.storedRetained = rec.Message
		d.chargeRecovery(0)
		d.limitRecovery()
	}
}

// storeRetained brings the topic's record up to date with its retained message.
func (d *Destination) storeRetained() {
	r := d.r
	var m *message.Message
	if d.recovery != nil && !d.Gone {
		m = d.recovery.Retained()
	}
	if m == d.storedRetained || !r.rt.Persistent || d.Name.Kind != message.Topic {
		return
	}
	// Flow control keeps persistent messages from a full disk, but not the others.
	if m != nil && (m.Persistent || !r.journal.DiskFullWith(0)) {
		r.journal.PutRecord(retainedPrefix+d.Name.Name, nil, m)
		d.storedRetained = m
	} else if d.storedRetained != nil {
		r.journal.DeleteRecord(retainedPrefix + d.Name.Name)
		d.storedRetained = nil
	}
}

// retains reports whether a message becomes the stored retained message of d.
func (d *Destination) retains(m *message.Message) bool {
	return d.Name.Kind == message.Topic && len(m.Content) > 0 && recovery.Marked(m)
}

// RetainedOnlyFor reports whether a new subscriber gets nothing from the topic's past except the
// retained message. With alwaysRetroactive, the operator has asked for more on its behalf.
func (d *Destination) RetainedOnlyFor(info *message.ConsumerInfo) bool {
	return info.RetainedOnly && !d.Policy.AlwaysRetroactive
}

// EachRetained calls f with each topic that a name or wildcard matches and that has a retained
// message, and with that message.
func (r *Registry) EachRetained(pattern message.Destination, f func(Target)) {
	topics := r.Candidates(pattern)
	if d := r.Find(pattern); d != nil && !pattern.IsPattern() {
		topics = append(topics, d)
	}
	for _, d := range topics {
		if d.recovery != nil && policy.Matches(pattern, d.Name) && d.PrepareRecovery() &&
			d.recovery.Retained() != nil {
			f(Target{d, d.recovery.Retained()})
		}
	}
}

// PutRetained adds a topic's retained message to this one subscription.
func (s *Durable) PutRetained(t Target) {
	if h := s.bindingOf(t.Dest); h != nil && s.Refuses(t.Message) == "" {
		h.Put(t.Message, nil)
	}
}
