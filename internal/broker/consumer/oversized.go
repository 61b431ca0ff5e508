package consumer

import (
	"fmt"
	"maps"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// minOversizedSweep is the number of records from which oversized forgets the unused ones.
const minOversizedSweep = 1024

// oversized has the messages that an AMQP receiver has refused as too large.
//
// It is not told when such a message leaves its queue. But each refusal ends a link, and the
// receiver's next link looks up every such message that is still there. So a record that nobody has
// looked up between two sweeps is dropped. If that is wrong, the message ends one more link.
type oversized struct {
	records map[oversizedKey]*oversizedRecord
	sweepAt int // the number of records that causes the next sweep
}

// oversizedKey identifies one copy of a message.
type oversizedKey struct {
	id      message.MessageID
	from    message.Destination
	durable *dest.Durable // nil for a queue
}

type oversizedRecord struct {
	size   uint64
	isUsed bool // since the last sweep
}

func (o *oversized) add(key oversizedKey, size uint64) {
	if o.records == nil {
		o.records = map[oversizedKey]*oversizedRecord{}
	}
	if len(o.records) >= max(o.sweepAt, minOversizedSweep) {
		maps.DeleteFunc(o.records, func(_ oversizedKey, r *oversizedRecord) bool {
			wasUsed := r.isUsed
			r.isUsed = false
			return !wasUsed
		})
		o.sweepAt = len(o.records) + max(len(o.records)/2, minOversizedSweep)
	}
	o.records[key] = &oversizedRecord{size: size, isUsed: true}
}

// Withhold executes a MessageTooLarge.
func (s *Set) Withhold(cmd *message.MessageTooLarge) {
	c := s.byID[cmd.Consumer]
	if c == nil || c.credit == nil {
		return
	}
	fate := "it is lost to this subscriber"
	if c.durable != nil || cmd.Destination.IsQueue() {
		s.m.oversized.add(oversizedKey{cmd.ID, cmd.Destination, c.durable}, cmd.Size)
		fate = "it waits for a receiver with a higher limit"
	}
	text := fmt.Sprintf("message %.100s has %d bytes, and the receiver's max-message-size is %d; %s",
		cmd.ID, cmd.Size, c.credit.maxMessageSize, fate)
	s.m.rt.Report(event.Event{Kind: event.ConsumerWarning, Reason: message.ReceiverLimit,
		Dest: cmd.Destination, Text: c.Label() + ": " + text})
	s.conn.Fail(failure.Failure{Reason: message.ReceiverLimit, Dest: cmd.Destination, Text: text})
}

// cannotTake reports whether a receiver has refused a message whose size also exceeds the limit of
// this consumer, which must use link credit.
func (c *Consumer) cannotTake(m *message.Message) bool {
	limit := c.credit.maxMessageSize
	if limit == 0 || len(c.m.oversized.records) == 0 {
		return false
	}
	r := c.m.oversized.records[oversizedKey{m.ID, m.Destination, c.durable}]
	if r == nil {
		return false
	}
	r.isUsed = true
	return r.size > limit
}
