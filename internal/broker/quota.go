package broker

import "hopwire/internal/message"

// mayOpen refuses one more producer or consumer of a connection that has its quota of them.
func (c *Connection) mayOpen(in message.SessionID, of message.Destination, consumer bool) error {
	q := c.remote.Quota
	if err := c.mustHave(in); err != nil || q == nil || of.IsAdvisory() {
		return err
	}
	what, open, most := "Producers", len(c.producers), q.Producers
	if consumer {
		what, open, most = "Consumers", len(c.consumers), q.Consumers
	}
	if open < most {
		return nil
	}
	c.b.counts.Reasons[message.ConnectionQuota]++
	return message.Errorf(message.IllegalState,
		"connection %s has reached maximum%sAllowedPerConnection (%d) of transport connector %s:"+
			" close one first",
		c.id, what, most, c.remote.Connector)
}
