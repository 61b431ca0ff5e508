package topicroutes

import (
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// diversionBytes is how much a diversion moves per sync.
const diversionBytes = 1 << 20

// Pacer limits how fast a diversion moves the messages of a durable subscription. A
// queue.Subscriber embeds it for Label and Gate, and calls Moved for each message.
type Pacer struct {
	journal  *journal.Journal
	from     *dest.Durable
	cursor   *queue.Cursor
	unsynced int64 // bytes moved since the last sync
}

// Begin starts the diversion of a subscription to the subscriber that embeds v.
func (v *Pacer) Begin(j *journal.Journal, from *dest.Durable, to queue.Subscriber) {
	v.journal = j
	v.from = from
	v.cursor = from.BeginDiversion(to)
}

// Label names the diversion in explanations.
func (v *Pacer) Label() string { return "durable subscription " + v.from.String() }

// Gate implements queue.Subscriber.
func (v *Pacer) Gate(time.Duration) message.Decision {
	if v.unsynced < diversionBytes {
		return message.Decision{}
	}
	return message.RefusedUntilReady(message.Rerouting)
}

// Moved counts a message, and reports whether more may be moved before the next sync.
func (v *Pacer) Moved(m *message.Message) (more bool) {
	if v.unsynced += m.Size(); v.unsynced < diversionBytes {
		return true
	}
	v.journal.WhenDurable(func() {
		v.unsynced = 0
		if v.from.Diversion == v.cursor {
			v.cursor.Ready()
		}
	})
	return false
}
