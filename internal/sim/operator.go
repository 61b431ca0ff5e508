package sim

import (
	"time"

	"hopwire/internal/message"
)

// Operate runs f on the loop of the running broker, as a command of its operator is.
func (n *Node) Operate(f func()) { n.life.env.post(f) }

// Unlink has the broker start without connectors from now on, but for those that Connect adds.
func (n *Node) Unlink() { n.connectors = nil }

// Pause stops the broker's connectors to a peer, and starts them after d.
func (n *Node) Pause(peer string, d time.Duration) {
	n.w.trace("%s: connectors to %s are stopped for %v", n.cfg.Name, peer, d)
	for _, c := range n.Connectors() {
		if n.w.hostOf(c.Status().URI) != peer {
			continue
		}
		n.Operate(func() { c.Stop(nil) })
		n.life.env.After(d, func() {
			if !n.stopping {
				c.Start()
			}
		})
	}
}

// Unsubscribe ends a durable subscription of the client, over a connection of its own.
func (c *Client) Unsubscribe(n *Node, name string, answer func(error)) {
	if c.node != nil {
		c.Close()
	}
	c.w.After(10*c.w.opt.Latency, func() { // its client id is free by then
		if !c.Connect(n) {
			return
		}
		c.ask(&message.RemoveSubscriptionInfo{ClientID: c.clientID(), SubscriptionName: name},
			func(err error) {
				answer(err)
				c.Close()
			})
	})
}
