package advisory

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// replayToConsumer sends a new subscriber of advisory topics what exists already.
func (p *Publisher) replayToConsumer(c *consumer.Consumer) {
	if !p.cfg.Enabled || c.Info().Browser ||
		!slices.ContainsFunc(c.Members(), message.Destination.IsAdvisory) {
		return
	}
	emit := func(name string, data message.Command, props ...message.Property) {
		if topic := dest.AdvisoryTopic(name); consumerHears(c, topic) {
			m := p.newMessage(topic, data, props)
			m.SetExtra(message.Extra{TargetConsumer: c.Info().ID})
			p.toConsumer(c, m)
		}
	}
	p.emitExisting(emit)
	if c.Conn().IsHopwire() {
		p.emitOffline(emit)
		for _, m := range p.endOfReplay(c.Members()) {
			p.toConsumer(c, m)
		}
	}
}

// ReplayToBridge sends a bridge's new subscription to the given topics what exists already. For a
// Hopwire peer it returns the end-of-replay markers, which the caller must send last.
func (p *Publisher) ReplayToBridge(b Bridge, topics []message.Destination) []*message.Message {
	if !p.cfg.Enabled {
		return nil
	}
	emit := func(name string, data message.Command, props ...message.Property) {
		if topic := dest.AdvisoryTopic(name); b.Hears(topic) {
			p.toBridge(b, p.newMessage(topic, data, props))
		}
	}
	p.emitExisting(emit)
	if !b.Subscription().Hopwire {
		return nil
	}
	p.emitOffline(emit)
	return p.endOfReplay(topics)
}

// emitExisting advertises that the broker is a master, and then every connection, destination,
// producer, consumer and bridge.
func (p *Publisher) emitExisting(emit emitter) {
	emit("MasterBroker", nil)
	for _, c := range p.conns.All() {
		emit("Connection", c.Info)
	}
	for d := range p.dests.Named() {
		p.emitDestination(emit, d, message.AddDestination)
	}
	for _, c := range p.conns.All() {
		for _, x := range p.ingress.Producers(c) {
			p.emitProducer(emit, x, x.Info)
		}
		for _, x := range p.consumers.Of(c) {
			p.emitConsumer(emit, x.Info(), false, consumerExtras(x, x.Demand()))
		}
	}
	for _, s := range p.bridges.Subscriptions() {
		p.emitConsumer(emit, s.Info, false, s.Properties())
	}
	for _, l := range p.peers.Links() {
		emitLink(emit, l.Event)
	}
}

// emitOffline advertises the offline durable subscriptions, which are demand too. ActiveMQ does not
// do this, so only Hopwire peers get them.
func (p *Publisher) emitOffline(emit emitter) {
	for _, s := range p.dests.Durables() {
		if !s.InUse() {
			p.emitConsumer(emit, s.ConsumerInfo(), false, nil)
		}
	}
}

// endOfReplay returns a marker for each subscribed topic that covers topic consumers. From it a
// Hopwire peer concludes that durable subscriptions which were not replayed no longer exist.
func (p *Publisher) endOfReplay(topics []message.Destination) (markers []*message.Message) {
	for _, d := range topics {
		if policy.Overlap(d, dest.AdvisoryTopic("Consumer.Topic.>")) {
			markers = append(markers, p.newMessage(d, &message.BrokerSubscriptionInfo{Name: p.rt.Name}, nil))
		}
	}
	return markers
}

// DurableSubscribers returns the list for a peer's bridge with syncDurableSubs. It has only the
// subscriptions whose advisories the bridge may read.
func (p *Publisher) DurableSubscribers(to network.Peer,
	rights *access.Rights) *message.BrokerSubscriptionInfo {
	list := &message.BrokerSubscriptionInfo{Name: p.rt.Name}
	add := func(c *message.ConsumerInfo) {
		if rights.Has(access.Read, dest.ConsumerAdvisory(c.Destination)) {
			list.Subscriptions = append(list.Subscriptions, c)
		}
	}
	for _, s := range p.dests.Durables() {
		// Compare names, because an ActiveMQ peer has a new id after each restart.
		if s.Metadata.Peer != "" && s.Metadata.PeerName == to.Name {
			continue
		}
		add(s.ConsumerInfo())
		for _, info := range p.virtualConsumers(s.ConsumerInfo()) {
			if info.SubscriptionName != "" {
				add(info)
			}
		}
	}
	if to.Forces { // with forceDurable, non-durable topic consumers count too
		p.emitExisting(func(_ string, data message.Command, _ ...message.Property) {
			if c, ok := data.(*message.ConsumerInfo); ok && c.SubscriptionName == "" &&
				c.Destination.Kind == message.Topic {
				add(c)
			}
		})
	}
	return list
}
