package broker

import (
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// offlinePrefetch is what ActiveMQ gives the consumer of a durable subscription.
const offlinePrefetch = 100

// consumerInfo is the consumer of the subscription, or one that stands for it while that is away.
// That of a proxy has its path, so that TTLs hold over restarts.
func (s *subscription) consumerInfo() *message.ConsumerInfo {
	switch {
	case s.active != nil:
		return s.active.info
	case s.link != nil:
		return s.link.sub.Info
	}
	info := &message.ConsumerInfo{
		ID:               network.OfflineConsumer(s.b.opt.ID, int64(s.dest.id)),
		Destination:      s.dest.name,
		ClientID:         s.key.clientID,
		SubscriptionName: s.key.name,
		Selector:         s.text,
		NoLocal:          s.noLocal,
		PrefetchSize:     offlinePrefetch,
	}
	if t := &s.terms; t.Peer != "" {
		info.NetworkSubscription, info.BrokerPath = true, message.AppendPath(t.Path, t.Peer)
	}
	return info
}

// absent tells a Hopwire peer's bridge of durable subscriptions whose consumers are away: what they
// subscribe to is wanted here all the same. ActiveMQ does not tell of them so.
func (b *Broker) absent(tell func(string, message.Command, ...message.Property)) {
	for _, s := range b.durables.list {
		if !s.inUse() {
			b.tellSubscription(tell, s.consumerInfo())
		}
	}
}

// allTold gives the advisories that end what a Hopwire peer's bridge is told at its start, one for
// each name by which it hears of topics' consumers: a subscriber of those topics that was not named
// before is gone.
func (b *Broker) allTold(listens []message.Destination) (ends []*message.Message) {
	for _, d := range listens {
		if policy.Overlap(d, advisoryTopic("Consumer.Topic.>")) {
			ends = append(ends, b.advisory(d, &message.BrokerSubscriptionInfo{Name: b.opt.Name}, nil))
		}
	}
	return ends
}

// Subscribers implements bridge.Durables.
func (b *Broker) Subscribers(to network.Peer) *message.BrokerSubscriptionInfo {
	return b.subscribers(to, b.networks.rightsOf(b, to.As, to.ID))
}

func (b *Broker) subscribers(to network.Peer, r *rights) *message.BrokerSubscriptionInfo {
	list := &message.BrokerSubscriptionInfo{Name: b.opt.Name}
	add := func(c *message.ConsumerInfo) {
		if r.may(Read, advisoryTopic("Consumer."+family(c.Destination))) {
			list.Subscriptions = append(list.Subscriptions, c)
		}
	}
	for _, s := range b.durables.list {
		if s.terms.Peer == "" || s.terms.PeerName != to.Name { // its id is new with each start
			add(s.consumerInfo())
			for _, shadow := range b.shadows(s.consumerInfo()) {
				if shadow.SubscriptionName != "" {
					add(shadow)
				}
			}
		}
	}
	if to.Forces {
		b.existing(func(_ string, data message.Command, _ ...message.Property) {
			if c, ok := data.(*message.ConsumerInfo); ok && c.SubscriptionName == "" &&
				c.Destination.Kind == message.Topic {
				add(c)
			}
		})
	}
	return list
}

// syncDurables answers the list of a bridge with syncDurableSubs by ours, when that is let in: up
// to 5.17 the list comes before the login. A duplex bridge's is for our half of it.
func (c *Connection) syncDurables() {
	switch {
	case c.subscribers == nil || !c.opened:
		return
	case c.mirror != nil:
		c.mirror.Subscribers = c.subscribers
	case c.network:
		c.out.Send(c.b.subscribers(c.peer, c.rights))
	}
	c.subscribers = nil
}
