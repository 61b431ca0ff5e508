package broker

import (
	"bytes"

	"hopwire/internal/message"
)

// countScheduled counts a client's message that asks for what this broker does not do, and tells of
// the first such of a destination.
func (b *Broker) countScheduled(d *destination, a *arrival) {
	if a.peer != nil || !scheduled(a.m) {
		return
	}
	b.countDropped(d, message.NotScheduled, 1)
	if d.reasons[message.NotScheduled] == 1 {
		b.tell(Event{Kind: NotAsMeant, Reason: message.NotScheduled, Dest: d.name, Count: 1,
			Text: a.m.ID.String() + ": scheduled delivery is not supported: the message is" +
				" delivered at once"})
	}
}

var scheduledProperties = [...]string{"AMQ_SCHEDULED_DELAY", "AMQ_SCHEDULED_PERIOD",
	"AMQ_SCHEDULED_CRON"}

// scheduled reports whether a message asks to be delivered later, or again. Most have no such
// bytes, so that their properties need not be read.
func scheduled(m *message.Message) bool {
	if len(m.Properties) == 0 || !bytes.Contains(m.Properties, []byte("AMQ_SCHEDULED_")) {
		return false
	}
	for _, name := range scheduledProperties {
		if _, ok := m.Property(name); ok {
			return true
		}
	}
	return false
}
