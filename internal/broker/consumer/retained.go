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
	s.m.dests.EachRetained(cmd.Topic, func(t dest.Target) {
		switch {
		case !s.conn.Rights.MayReceive(t.Dest.Name):
		case c.durable != nil:
			c.durable.PutRetained(t)
		case c.info.Destination.IsTopic():
			c.Publish(t.Dest, t.Message)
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
