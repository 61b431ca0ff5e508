package consumer

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// Network is the other brokers. Package roaming implements it.
type Network interface {
	// Joined reports whether the broker has had a neighbour since it started.
	Joined() bool
	// WhenKnown calls done when the other brokers know this broker's consumers. incomplete means that
	// a broker has not answered in time.
	WhenKnown(done func(incomplete bool))
	// HasOnlyNeighbours reports whether all other brokers hear this broker's advisories themselves.
	HasOnlyNeighbours() bool
	// Fetch asks the other brokers to forward a message of the given queues. It calls done, perhaps
	// before it returns, when each has forwarded a message, has none, or has timed out. A non-nil only
	// limits the fetch to those neighbours and the brokers behind them.
	Fetch(queues message.Destination, only []message.BrokerID, done func())
}

// SetNetwork connects the other brokers.
func (m *Manager) SetNetwork(n Network) { m.network = n }

// awaitsNetwork reports whether the client's subscribe is answered only when the other brokers know
// the consumer. The client may next publish on any broker, and a broker drops a topic message for a
// subscription that it does not know. The same holds for virtual destinations and temporary queues.
// An ordinary queue needs no wait, as it keeps its messages.
func (c *Consumer) awaitsNetwork() bool {
	if !c.info.ResponseRequired || c.info.Browser || c.conn.IsBridge {
		return false
	}
	if !c.m.rt.Roaming { // only a subscription that outlasts its consumer is promised every message
		name := c.info.Destination
		isLasting := c.info.SubscriptionName != "" ||
			(name.Kind == message.Queue && c.m.dests.IsFedWithoutConsumer(name, c.info.Selector))
		return isLasting && c.m.network.Joined()
	}
	if c.ownsKnownQueue() {
		return false
	}
	return slices.ContainsFunc(c.members, func(d message.Destination) bool {
		if d.Kind == message.Queue {
			return len(c.m.dests.Virtual().Sources(d)) > 0
		}
		return !d.IsAdvisory()
	})
}

// ownsKnownQueue reports whether the consumer reads its connection's temporary queue, and every
// other broker already has a stand-in, which keeps the replies until it hears of the consumer.
// Beyond the neighbours, only the route to the consumer creates the stand-in.
func (c *Consumer) ownsKnownQueue() bool {
	if c.info.Destination.Kind != message.TempQueue {
		return false
	}
	d := c.m.dests.Find(c.info.Destination)
	return d != nil && d.IsKnown && d.Temp.Owner == c.conn && !d.Temp.OwnerHasLeft &&
		d.Temp.Peer == "" && len(d.Bridges) == 0 && c.m.network.HasOnlyNeighbours()
}

// confirmWhenKnown answers the consumer's client when the other brokers know the consumer, and its
// durable subscription, if any, is stored.
func (c *Consumer) confirmWhenKnown() {
	due := 1
	arrive := func() {
		due--
		if due == 0 {
			c.conn.Answer(c.info, nil)
		}
	}
	if c.durable != nil {
		due++
		c.m.journal.WhenDurable(arrive)
	}
	// A framework may open a consumer for each message, so do not wait again for a known subscription.
	lasting := c.lastingDemand()
	if lasting != nil && lasting.IsKnown {
		arrive()
		return
	}
	c.m.network.WhenKnown(func(incomplete bool) {
		if lasting != nil {
			lasting.IsKnown = !incomplete
		}
		arrive()
	})
}

// lastingDemand returns the durable subscription or the queue for which the other brokers keep the
// consumer's messages even after it has closed, or nil.
func (c *Consumer) lastingDemand() *dest.Destination {
	dests, name := c.m.dests, c.info.Destination
	switch {
	case c.durable != nil && !c.durable.IsShared():
		return c.durable.Dest
	case name.Kind == message.Queue && dests.IsFedWithoutConsumer(name, c.info.Selector):
		return dests.Find(name) // nil for a wildcard or a composite
	}
	return nil
}
