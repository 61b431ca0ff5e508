package broker

import (
	"slices"

	"hopwire/internal/broker/virtual"
	"hopwire/internal/message"
	"hopwire/internal/store"
)

// target is one copy's destination after names were resolved.
type target struct {
	dest *destination
	m    *message.Message
}

// resolve calls f for each destination that a message goes to. Virtual topics feed the queues that
// were made before a number was given.
func (b *Broker) resolve(m *message.Message, before store.DestID, f func(target)) {
	if m.Destination.IsAdvisory() {
		b.counts.Reasons[message.AdvisoryTopic]++
		b.tell(Event{Kind: MessageDropped, Reason: message.AdvisoryTopic, Dest: m.Destination,
			Text: m.ID.String() + ": only the broker can publish to advisory topics", Count: 1})
		return
	}
	d := b.find(m.Destination)
	if d == nil && !m.Destination.IsComposite() && b.mayReach(m.Destination) == nil {
		d = b.destination(m.Destination)
	}
	if d != nil && d.fanOut == nil {
		f(target{d, m})
		return
	}
	fed := b.feedingOf(m)
	copies := b.copiesOf(m, before, &fed)
	targets := make([]target, len(copies)) // all are there before the first gets something
	for i, c := range copies {
		own := m.Clone()
		if i > 0 { // a consumer says by it how far it came, and may get several copies
			b.sequence++
			own.BrokerSequence = b.sequence
		}
		own.Destination, own.OriginalDestination = c.To, c.Original
		targets[i] = target{b.destination(c.To), own}
		fed.mark(targets[i], copies)
	}
	spent := len(m.BrokerPath) > 0 && m.Destination.IsQueue() &&
		!slices.ContainsFunc(copies, func(c virtual.Target) bool { return c.To == m.Destination })
	for _, t := range targets {
		if spent {
			t.setOut(anyWay)
		} else if t.dest.name != m.Destination {
			t.setOut(unruled)
		}
		f(t)
	}
}

// copiesOf tells where a message stays. The members of a composite name get copies that have it as
// their original destination; those that are virtual pass theirs on.
func (b *Broker) copiesOf(m *message.Message, before store.DestID,
	fed *feeding) (copies []virtual.Target) {
	original := m.OriginalDestination
	if original.IsZero() && m.Destination.IsComposite() {
		original = m.Destination
	}
	var forwards *destination
	for _, name := range m.Destination.Split() {
		if b.mayReach(name) != nil {
			b.unreachable(name, m)
			continue
		}
		if d := b.destination(name); d.fanOut != nil {
			d.stir() // it is in use, though nothing may stay
			forwards = d
		}
		copies = append(copies, virtual.Target{To: name, Original: original})
	}
	if forwards == nil {
		return copies
	}
	copies = b.virtual.Resolve(m, copies, func(c virtual.Target) bool {
		return b.find(c.To).id < before && fed.admits(c)
	})
	if len(copies) == 0 {
		b.dropMany(forwards, message.SelectorNoMatch, m.ID.String()+": it matches no forwardTo"+
			" destination; set sendWhenNotMatched to keep such messages", 1)
	}
	return copies
}

// unreachable drops a message to a temporary destination that was there when the send was taken.
func (b *Broker) unreachable(name message.Destination, m *message.Message) {
	b.counts.Reasons[message.NoConsumer]++
	b.tell(Event{Kind: MessageDropped, Reason: message.NoConsumer, Dest: name,
		Text:  m.ID.String() + ": the temporary destination was deleted when its connection closed",
		Count: 1})
}
