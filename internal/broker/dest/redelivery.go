package dest

import (
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// Reject is Poison for an entry that a client's consumer has given up on. Only such a message may
// succeed if it is delivered again.
func (d *Destination) Reject(e *queue.Entry, cause string) {
	defer d.r.journal.End(d.r.journal.Begin())
	d.DeadLetter(DeadLetter{Message: e.Message, Cause: cause, Rejected: true,
		Redelivery: e.Redelivery})
	d.RemoveEntry(e)
}

// PutFor adds a topic message to one durable subscription only. It reports false if the
// subscription does not cover the message's topic.
func (s *Staged) PutFor(sub *Durable, m *message.Message) bool {
	h := sub.shareOf(s.r.Find(m.Destination))
	if h != nil {
		(&Deposit{Message: m, staged: s}).Add(h)
	}
	return h != nil
}
