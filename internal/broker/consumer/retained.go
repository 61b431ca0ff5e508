package consumer

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
)

// SendRetained executes a message.SendRetained.
func (s *Set) SendRetained(cmd *message.SendRetained) {
	c := s.byID[cmd.Consumer]
	if c == nil || c.browser != nil {
		return
	}
	s.m.dests.EachRetained(cmd.Topic, s.conn.Permissions, func(t dest.Target) {
		name := t.Dest.Name
		if s.conn.Permissions.MayReceive(name) && !s.m.dests.Steals(s.conn, name, dest.ByWildcard) {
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
	if c.durable == nil && c.info.Destination.IsTopic() {
		c.publishKept(t)
	} else if q := c.QueueOfRetained(t.Dest.Name); q != nil {
		q.FeedRetained(t)
	}
}

// QueueOfRetained returns the durable subscription's queue or the virtual topic's queue in which
// the consumer gets a topic's retained message. It returns nil if there is none.
func (c *Consumer) QueueOfRetained(topic message.Destination) *dest.Destination {
	switch {
	case c.durable != nil:
		return c.durable.Dest
	case c.info.Destination.IsTopic() || !c.conn.Permissions.MayReceive(topic):
		return nil
	}
	return c.m.dests.Find(c.info.Destination)
}

// pagedOutRetained has the retained messages that a non-durable subscriber gets from the store. The
// next few are read when the previous ones have left its backlog, so a slow subscriber of many
// topics needs little memory, and its pendingMessageLimitStrategy discards none for their number.
type pagedOutRetained struct {
	dest.RetainedFeed
	// remains reports whether the backlog still has messages of the latest read; nil before the first.
	remains func() bool
}

// publishKept offers a message that a topic keeps for retroactive consumers.
func (c *Consumer) publishKept(t dest.Target) {
	if !t.IsPagedOut() {
		c.Publish(t.Dest, t.Message)
		return
	}
	if c.pagedOut == nil {
		p := &pagedOutRetained{}
		p.OnRead = func() {
			if c.Closed() {
				p.Cancel()
				return
			}
			p.remains = c.backlog.Mark()
			c.pageInRetained()
		}
		c.pagedOut = p
		c.m.rt.Soon(c.pageInRetained)
	}
	c.pagedOut.Add(t, func(m *message.Message) {
		// The consumer may have been closed meanwhile, or have lost the permission for the topic.
		if m != nil && !c.Closed() && lists.Has(c.topics, t.Dest) {
			c.Publish(t.Dest, m)
		}
	})
}

// pageInRetained starts the next read of retained messages, if the consumer is ready for them.
func (c *Consumer) pageInRetained() {
	p := c.pagedOut
	if p == nil || p.IsReading() || (p.remains != nil && p.remains()) {
		return
	}
	if !p.ReadNext() {
		c.pagedOut = nil
	}
}

// Topics returns the topics that the consumer is attached to. The list must not be modified.
func (c *Consumer) Topics() []*dest.Destination { return c.topics }

// Resumes reports whether the consumer has resumed an existing durable subscription.
func (c *Consumer) Resumes() bool { return c.resumes }
