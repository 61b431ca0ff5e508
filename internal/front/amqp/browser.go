package amqp

import "hopwire/internal/front/converter"

var _ converter.Windowed = (*connection)(nil)

// KeepsBrowsed implements converter.Windowed.
func (c *connection) KeepsBrowsed() bool {
	for _, s := range c.sessions {
		for _, w := range s.waiting {
			if w.rest != nil && w.to != nil && w.to.info.Browser {
				return true
			}
		}
	}
	return false
}
