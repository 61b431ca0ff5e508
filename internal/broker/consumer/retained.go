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
	s.m.dests.EachRetained(cmd.Topic, s.conn.Permissions, func(t dest.Target) {
		if s.conn.Permissions.MayReceive(t.Dest.Name) {
			c.GiveRetained(t)
		}
	})
	s.m.Events.RetainedSent.Notify(RetainedSent{Consumer: c, Filter: cmd.Topic})
}

// RetainedSent is a consumer that has been sent the retained messages of a filter.
type RetainedSent struct {
	Consumer *Consumer
	Filter   message.Destination
}

// GiveRetained offers a topic's retained message to this one consumer of the topic, or puts it into
// the queue through which the consumer reads a virtual topic.
func (c *Consumer) GiveRetained(t dest.Target) {
	switch {
	case !c.info.Destination.IsTopic():
		c.queueRetained(t)
	case c.durable != nil:
		c.durable.PutRetained(t)
	default:
		c.Publish(t.Dest, t.Message)
	}
}

func (c *Consumer) queueRetained(t dest.Target) {
	owner := c.set.m
	q := owner.dests.Find(c.info.Destination)
	if q == nil || !c.conn.Permissions.MayReceive(t.Dest.Name) {
		return
	}
	m := t.Message.Clone()
	m.Destination = q.Name
	m.OriginalDestination = t.Dest.Name
	m.BrokerSequence = owner.rt.NextSequence()
	m.ID = owner.rt.NewMessageID() // a new id, because the queue may still have the original
	q.Put(m, nil)
}

// Topics returns the topics that the consumer is attached to. The list must not be modified.
func (c *Consumer) Topics() []*dest.Destination { return c.topics }

// Resumes reports whether the consumer has resumed an existing durable subscription.
func (c *Consumer) Resumes() bool { return c.resumes }
