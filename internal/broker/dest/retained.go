package dest

import (
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// A topic's retained message is in its recovery buffer. Package retained stores and shares it.

// Retained returns the topic's retained message, or nil. It may have expired, or be paged out.
func (d *Destination) Retained() *message.Message {
	if d.recovery == nil {
		return nil
	}
	return d.recovery.Retained()
}

// SetRetained replaces the retained message without publishing it. nil removes it.
func (d *Destination) SetRetained(m *message.Message) {
	if d.recovery == nil {
		d.recovery = recovery.New(d.Policy.Recovery)
	}
	before := d.recovery.Bytes()
	d.recovery.Retain(m)
	d.retaining = m != nil
	d.chargeRecovery(before)
	d.limitRecovery()
}

// ClearRetained is SetRetained(nil) for a caller that is itself making room.
func (d *Destination) ClearRetained() {
	if d.Retained() != nil {
		before := d.recovery.Bytes()
		d.recovery.Retain(nil)
		d.retaining = false
		d.chargeRecovery(before)
	}
}

// dateRetained gives a message with the retain flag its Arrival, and returns WithoutRetainFlag. A
// negative Arrival backdates it.
func (d *Destination) dateRetained(m *message.Message) *message.Message {
	if !recovery.Marked(m) {
		return m
	}
	m.Arrival = d.r.hooks.Retainer.RetainedTime(d.Name, max(0, -m.Arrival))
	return WithoutRetainFlag(m)
}

// retains reports whether a message becomes the stored retained message of d.
func (d *Destination) retains(m *message.Message) bool {
	return d.Name.Kind == message.Topic && len(m.Content) > 0 && recovery.Marked(m)
}

// storeRetained adds a persistent message to the commit's write if it replaces or clears its
// topic's retained message.
func (s *Staged) storeRetained(t Target) {
	isStored := t.Message.Persistent && s.r.rt.Persistent && t.Dest.Name.Kind == message.Topic
	if !isStored || !recovery.Marked(t.Message) || s.r.handlerFor(t) != nil {
		return
	}
	if s.number == 0 {
		s.number = s.r.rt.NextSequence()
	}
	s.retained = append(s.retained, t.Dest.Name)
	s.r.hooks.Retainer.StoreStaged(s.number, t)
}

// RetainedOnlyFor reports whether a new subscriber gets nothing from the topic's past except the
// retained message. With alwaysRetroactive, the operator has asked for more on its behalf.
func (d *Destination) RetainedOnlyFor(info *message.ConsumerInfo) bool {
	return info.RetainedOnly && !d.Policy.AlwaysRetroactive
}

// EachRetained calls f with each topic that a name or wildcard matches and that has a retained
// message, and with that message. It may leave out topics that the user may not read.
func (r *Registry) EachRetained(pattern message.Destination, user *access.Permissions,
	f func(Target)) {
	var topics []*Destination
	if pattern.IsPattern() {
		topics = r.Candidates(user.Scope(pattern)...)
	} else if d := r.Find(pattern); d != nil {
		topics = append(topics, d)
	}
	for _, d := range topics {
		if d.recovery != nil && policy.Matches(pattern, d.Name) && d.PrepareRecovery() &&
			d.recovery.Retained() != nil {
			f(Target{d, d.recovery.Retained()})
		}
	}
}

// WhenPagedIn calls f with the whole of a message that a topic keeps for retroactive consumers: at
// once, or after a read if it is paged out. If the message is replaced, cleared or expires before
// the read ends, f is not called.
func (t Target) WhenPagedIn(f func(*message.Message)) {
	if !t.IsPagedOut() {
		f(t.Message)
		return
	}
	t.PageIn(func(m *message.Message) {
		if m != nil {
			f(m)
		}
	})
}

// IsPagedOut reports whether the message is its topic's retained one, and only in the store.
func (t Target) IsPagedOut() bool {
	return t.Message == t.Dest.Retained() && recovery.IsPagedOut(t.Message)
}

// PageIn reads a retained message that is paged out; see Retainer.
func (t Target) PageIn(done func(*message.Message)) { t.Dest.r.hooks.Retainer.PageIn(t, done) }
