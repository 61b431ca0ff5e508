package consumer

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// Network is the other brokers. Package roaming implements it.
type Network interface {
	// WhenKnown calls done when they know this broker's consumers, or as incomplete when one has not
	// answered in time.
	WhenKnown(done func(incomplete bool))
	// Fetch asks them for a message of some queues. It calls done when each has forwarded one, has
	// none, or has not answered in time. If only is not nil, only these neighbours and the brokers
	// behind them are asked. It may call done before it returns.
	Fetch(queues message.Destination, only []message.BrokerID, done func())
}

// SetNetwork connects the other brokers.
func (m *Manager) SetNetwork(n Network) { m.network = n }

// awaitsNetwork reports whether the consumer is confirmed only when the other brokers know it. With
// roamingClients, what its client does next may happen on any of them, and a message that is
// published there would be lost to a subscription that they do not know. Distant brokers know a
// temporary queue only by its consumer. The message of any other queue waits.
func (c *Consumer) awaitsNetwork() bool {
	if !c.m.rt.Roaming || !c.info.ResponseRequired || c.info.Browser || c.conn.IsBridge {
		return false
	}
	return slices.ContainsFunc(c.members, func(d message.Destination) bool {
		if d.Kind == message.Queue {
			return len(c.m.dests.Virtual().Sources(d)) > 0
		}
		return !d.IsAdvisory()
	})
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
	// A framework may open a consumer for each message.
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
