package broker

import "hopwire/internal/message"

// oversized refuses a message above the frame limit. A transaction that it was sent in without
// asking an answer can only roll back.
func (c *Connection) oversized(m *message.Oversized) {
	why := m.Err()
	if c.b.spoils(&m.Header) {
		c.transaction(m.Transaction).spoil(c, why)
	}
	c.countTooBig(m)
	c.refuse(&m.Header, why)
}

// countTooBig counts a message above the frame limit.
func (c *Connection) countTooBig(m *message.Oversized) {
	c.b.counts.Reasons[message.FrameTooBig]++
	c.b.tell(Event{Kind: SendRefused, Reason: message.FrameTooBig, Dest: m.Destination,
		Text: c.sender() + ", connector " + c.remote.Connector + ": message " + m.ID.String() +
			": " + m.Err().Error(), Count: 1})
}
