package sim

import "hopwire/internal/message"

// Operate runs f on the loop of the running broker, as a command of its operator is.
func (n *Node) Operate(f func()) { n.life.env.post(f) }

// Unlink has the broker start without connectors from now on, but for those that Connect adds.
func (n *Node) Unlink() { n.connectors = nil }

// Unsubscribe ends a durable subscription of the client, over a connection of its own.
func (c *Client) Unsubscribe(n *Node, name string) {
	if c.node != nil {
		c.Close()
	}
	c.w.After(10*c.w.opt.Latency, func() { // its client id is free by then
		if !c.Connect(n) {
			return
		}
		c.ask(&message.RemoveSubscriptionInfo{ClientID: c.clientID(), SubscriptionName: name},
			func(err error) {
				if err != nil {
					c.w.note("%s: unsubscribing %s: %v", c.name, name, err)
				}
				c.Close()
			})
	})
}
