package consumer

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// SendRetained executes a message.SendRetained.
func (s *Set) SendRetained(cmd *message.SendRetained) {
	c := s.byID[cmd.Consumer]
	if c == nil || c.browser != nil {
		return
	}
	s.m.dests.EachRetained(cmd.Topic, s.conn.Rights, func(t dest.Target) {
		switch {
		case !s.conn.Rights.MayReceive(t.Dest.Name):
		case c.info.Destination.IsTopic():
			c.GiveRetained(t)
		default:
			if q := s.m.dests.Find(c.info.Destination); q != nil {
				m := t.Message.Clone()
				m.Destination, m.OriginalDestination = q.Name, t.Dest.Name
				m.BrokerSequence = s.m.rt.NextSequence()
				m.ID = s.m.rt.NewMessageID() // the queue may still have the original
				q.Put(m, nil)
			}
		}
	})
}

// GiveRetained offers a topic's retained message to this one consumer of the topic.
func (c *Consumer) GiveRetained(t dest.Target) {
	if c.durable != nil {
		c.durable.PutRetained(t)
	} else {
		c.Publish(t.Dest, t.Message)
	}
}

// Topics returns the topics that the consumer is attached to. The list must not be modified.
func (c *Consumer) Topics() []*dest.Destination { return c.topics }

// Resumes reports whether the consumer's durable subscription existed before it.
func (c *Consumer) Resumes() bool { return c.resumes }
