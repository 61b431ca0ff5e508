package consumer

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// credit is the state of a consumer that uses AMQP link credit. Such a consumer has prefetch 0, and
// each unit of credit counts as one unanswered pull.
type credit struct {
	limit   int64 // the deliveries so far plus the unused credit
	granted int   // the credit after the last grant; it counts as the prefetch
	choked  bool  // the connection's output was full, and Set.Resume has not run since
	// maxMessageSize is the link's limit in bytes, or 0. See oversized.
	maxMessageSize uint64
	// released has the topic messages that the client has given back. They precede the backlog.
	released []dest.BacklogItem
}

// Credit executes a ConsumerCredit.
func (s *Set) Credit(cmd *message.ConsumerCredit) {
	c := s.byID[cmd.Consumer]
	if c == nil || c.window.Prefetch() > 0 {
		return
	}
	if c.credit == nil {
		c.credit = &credit{}
	}
	c.credit.maxMessageSize = cmd.MaxMessageSize
	if c.pull != nil {
		c.pull.finish()
	}
	n := int(max(0, int64(c.unusedCredit())+cmd.Limit-c.credit.limit))
	c.setCredit(n)
	if n > 0 {
		first := c.credit.granted == 0
		c.credit.granted = n
		if first && c.Demand().Prefetch > 1 {
			s.m.Events.DemandChanged.Notify(c)
		}
		if c.durable != nil && c.durable.IsShared() {
			s.m.Events.MemberCredited.Notify(c)
		}
	}
	if b := c.browser; b != nil {
		if !b.done {
			b.run()
		} else if cmd.Drain {
			b.sendEnd()
		}
		return
	}
	before := c.dispatched
	c.resume()
	if cmd.Drain {
		c.pull = &pull{c: c, mayFetch: n > 0 && c.dispatched == before}
		c.pull.answerEmpty()
	}
}

func (c *Consumer) unusedCredit() int {
	if c.browser != nil {
		return c.browser.pulls
	}
	return c.window.Capacity()
}

func (c *Consumer) setCredit(n int) {
	c.credit.limit += int64(n - c.unusedCredit())
	if c.browser != nil {
		c.browser.pulls = n
	} else {
		c.window.SetPulls(n)
	}
}

// CapacityReason returns the reason why messages wait while the consumer has no capacity.
func (c *Consumer) CapacityReason() message.Reason {
	if c.credit != nil {
		return message.NoCredit
	}
	return message.WindowFull
}

// Release executes a MessageRelease. It ignores a message that the consumer does not hold, or has
// acknowledged in a transaction.
func (s *Set) Release(cmd *message.MessageRelease) {
	c := s.byID[cmd.Consumer]
	if c == nil || c.credit == nil || c.browser != nil {
		return
	}
	c.slow.lastAck = s.m.rt.Tick
	if cmd.Destination.IsTopic() && c.durable == nil && !c.mixed {
		if cmd.Published != nil && c.topicInFlight > 0 {
			c.topicInFlight--
			c.countTopicReturn(outcomeOf(cmd), cmd.Destination)
			c.republish(cmd.Destination, cmd.Published, cmd.Failed)
		}
		c.drainBacklog()
		return
	}
	r, err := c.window.Find(&message.MessageAck{Type: message.IndividualAck,
		Destination: cmd.Destination, Last: cmd.ID})
	if err != nil {
		return
	}
	var back dest.ByQueue
	c.window.Take(r, func(x *delivery) {
		c.countRetry(outcomeOf(cmd), x)
		if x.Ref == nil {
			c.republish(x.Destination, x.Message, cmd.Failed)
		} else if d := c.queueHolding(x); d != nil {
			if cmd.Failed {
				d.Redeliver(x.Ref)
			}
			back.Add(d, x.Ref)
		}
	})
	back.Return()
	c.resume()
}

// republish queues a released topic message for redelivery to this consumer, ahead of its backlog.
func (c *Consumer) republish(topic message.Destination, m *message.Message, failed bool) {
	if failed {
		m = m.Clone()
		m.RedeliveryCounter++
		c.m.dests.NoteReturn(topic, m, m.RedeliveryCounter)
	}
	c.credit.released = append(c.credit.released, dest.BacklogItem{Name: topic, Message: m})
}

func (c *Consumer) deliverReleased() {
	for k := c.credit; len(k.released) > 0 && c.hasTopicCapacity(); {
		it := k.released[0]
		k.released[0], k.released = dest.BacklogItem{}, k.released[1:]
		if !it.Message.Expired(c.m.rt.Wall()) {
			c.deliverItem(it)
		}
	}
}
