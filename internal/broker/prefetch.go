package broker

import "hopwire/internal/message"

// control executes a ConsumerControl: a new prefetch.
func (c *Connection) control(cmd *message.ConsumerControl) {
	s := c.consumers[cmd.Consumer]
	if s == nil || s.window == nil {
		return
	}
	n := s.b.opt.Policies.Find(s.members[0]).Window(s.members[0], int(cmd.Prefetch),
		s.durable != nil, s.info.Browser)
	s.window.SetPrefetch(n)
	s.topicMax = s.window.Prefetch()
	if s.browse != nil {
		s.browse.walk()
		return
	}
	s.ready()
	s.drainBacklog()
}
