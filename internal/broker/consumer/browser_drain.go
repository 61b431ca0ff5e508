package consumer

import (
	"strings"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// isDrain reports whether a connection is from hopwire drain, which must browse whole queues.

func isDrain(c *conn.Conn) bool { return strings.HasPrefix(string(c.ID), network.DrainPrefix) }

// drainsSubscription reports whether hopwire drain asks to browse an existing durable subscription.
func (s *Set) drainsSubscription(info *message.ConsumerInfo) bool {
	sub := s.m.dests.FindDurable(info.ClientID, info.SubscriptionName)
	return isDrain(s.conn) && sub != nil && sub.Matches(info)
}

// adaptToDrain lifts maxBrowsePageSize for hopwire drain and for searches. It reports whether the
// browser reads a durable subscription, and then sets it up for that.
func (b *browser) adaptToDrain() (ofSubscription bool) {
	c := b.c
	if isDrain(c.conn) || strings.HasPrefix(c.conn.ClientID, network.SearchPrefix) {
		b.limit = 0
	}
	if c.info.SubscriptionName == "" {
		return false
	}
	sub := c.m.dests.FindDurable(c.info.ClientID, c.info.SubscriptionName)
	b.queues = []*dest.Destination{sub.Dest}
	plain := *c.info // without the name, so that advisories announce no durable subscriber
	plain.SubscriptionName, plain.Selector = "", ""
	c.info, c.selector = &plain, nil
	return true
}
