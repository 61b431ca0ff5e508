package consumer

import (
	"slices"

	"hopwire/internal/domain/message"
)

// Network is the other brokers. Package roaming implements it.
type Network interface {
	// WhenKnown calls done when they know this broker's consumers, or with a doubt when one has not
	// answered in time.
	WhenKnown(done func(doubt bool))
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
	s := c.durable
	if s != nil {
		due++
		c.m.journal.WhenDurable(arrive)
	}
	// The other brokers keep a subscription's messages also while it has no consumer. A framework may
	// open one for each message.
	if s != nil && s.IsKnown {
		arrive()
		return
	}
	c.m.network.WhenKnown(func(doubt bool) {
		if s != nil && !s.IsShared() {
			s.IsKnown = !doubt
		}
		arrive()
	})
}
