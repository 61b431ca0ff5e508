package sim

import (
	"fmt"

	"hopwire/internal/config"
	"hopwire/internal/message"
)

// Make makes a destination as applications do: it opens a producer for it, and closes that.
func (c *Client) Make(d message.Destination) {
	c.numbers++
	id := message.ProducerID{Connection: c.id, Session: 1, Value: 1 + c.numbers}
	c.send(&message.ProducerInfo{ID: id, Destination: d})
	c.send(&message.RemoveInfo{Object: id})
}

// Temp makes a temporary queue of the client's connection.
func (c *Client) Temp() message.Destination { return c.TempOf(message.TempQueue) }

// TempOf makes a temporary destination of a kind.
func (c *Client) TempOf(k message.Kind) message.Destination {
	c.numbers++
	d := message.Destination{Kind: k, Name: fmt.Sprintf("%s:%d", c.id, c.numbers)}
	c.send(&message.DestinationInfo{Connection: c.id, Destination: d, Op: message.AddDestination})
	return d
}

// Delete removes a destination.
func (c *Client) Delete(d message.Destination) {
	c.send(&message.DestinationInfo{Connection: c.id, Destination: d, Op: message.RemoveDestination})
}

// Refile gives the broker the settings of another file from its next start on. Its connectors stay.
func (n *Node) Refile(file *config.Config) {
	n.cfg.File = file
	n.options = n.cfg.options(n.ID())
}
