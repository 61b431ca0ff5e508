package advisory

import (
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file has the advisories about connections, destinations, producers, consumers and bridges.

func (p *Publisher) listenToLifecycle() {
	p.conns.Opened.Add(func(c *conn.Conn) { p.Publish("Connection", c.Info) })
	p.conns.Closed.Add(func(c *conn.Conn) { p.Publish("Connection", removeInfo(c.ID)) })

	p.dests.Events.Created.Add(func(d *dest.Destination) {
		to := p.tempCreated(d)
		to.omits = p.omitsCreation(d)
		p.destinationChanged(to, d, message.AddDestination)
	})
	p.dests.Events.OwnerChanged.Add(func(d *dest.Destination) {
		delete(p.mesh.temps, d)
		delete(p.repeats.standIns, d)
		p.destinationChanged(audience{}, d, message.AddDestination)
	})
	p.dests.Events.Removed.Add(func(d *dest.Destination) {
		p.endDeferral(d)
		p.endPlaceholder(d)
		to := p.mesh.tempRemoved(d)
		to.omits = p.omitsRemoval(d)
		to.mayWait = d.Name.IsTemp()
		p.destinationChanged(to, d, message.RemoveDestination)
	})
	p.dests.Events.OwnerLeaving.Add(p.endPlaceholder)
	p.dests.Events.Unsubscribed.Add(p.unsubscribed)

	p.ingress.Events.ProducerOpened.Add(func(x *ingress.Producer) {
		if p.active() {
			p.emitProducer(p.Publish, x, x.Info)
		}
	})
	p.ingress.Events.ProducerClosed.Add(func(x *ingress.Producer) {
		if p.active() {
			p.emitProducer(p.Publish, x, removeInfo(x.Info.ID))
		}
	})

	p.consumers.Events.AdvisorySubscribed.Add(p.subs.add)
	p.consumers.Events.Opened.Add(func(c *consumer.Consumer) {
		p.demand.addConsumer(c)
		p.dests.NoteAdvertised(c.Info().Destination)
		p.publishConsumer(p.deferOpened(c), c.Info(), false, c.Demand().Properties())
		p.endPlaceholderOf(c.Info())
		p.replayToConsumer(c)
	})
	p.consumers.Events.Closed.Add(func(c *consumer.Consumer) {
		p.subs.remove(c)
		p.ends.forget(c.Conn().Peer.ID, c, nil)
		p.demand.removeConsumer(c)
		p.publishConsumer(p.deferClosed(c), c.Info(), true,
			network.RemoteDemand{Since: c.Demand().Since}.Properties())
	})
	p.consumers.Events.DemandChanged.Add(func(c *consumer.Consumer) {
		d, _ := p.deferralOf(c.Info().Destination)
		p.endDeferral(d) // An untold peer would take the change for a new consumer.
		p.DemandChanged(c.Info(), c.Demand())
	})
}

func removeInfo[ID message.ConnectionID | message.ConsumerID | message.ProducerID](
	id ID) *message.RemoveInfo {
	return &message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnset}
}

func (p *Publisher) destinationChanged(to audience, d *dest.Destination, op message.DestinationOp) {
	p.dests.NoteAdvertised(d.Name)
	if p.active() {
		p.emitDestination(p.emitterFor(to), d, op)
	}
}

// Mirror calls change, which creates or removes the destination of a peer's advisory. This broker's
// advisory of the change then has the same path, so that it does not return to its origin.
func (p *Publisher) Mirror(info *message.DestinationInfo, change func()) {
	p.mirrored = *info
	change()
	p.mirrored = message.DestinationInfo{}
}

func (p *Publisher) emitDestination(emit emitter, d *dest.Destination, op message.DestinationOp) {
	info := &message.DestinationInfo{Destination: d.Name, Op: op}
	if d.Name.IsTemp() {
		info.Connection = d.Name.TempOwner()
	}
	switch {
	case d.Temp.Owner != nil:
		info.Connection = d.Temp.Owner.ID
	case d.Name == p.mirrored.Destination:
		info.BrokerPath = p.mirrored.BrokerPath
	default:
		info.BrokerPath = d.Temp.Path
	}
	var props []message.Property
	if d.RemovedFor == message.Inactive && !d.Name.IsTemp() {
		props = append(props, message.Property{Name: network.InactiveProperty, Value: true})
	}
	emit(d.Name.Kind.String(), info, props...)
	if p.cfg.DemandOnCreation && d.IsPlainQueue() { // the queue counts as having a consumer
		p.emitVirtualConsumers(emit, &message.ConsumerInfo{Destination: d.Name,
			ID: message.ConsumerID{Connection: p.rt.ConnectionID(), Value: int64(d.ID)}},
			op == message.RemoveDestination)
	}
}

func (p *Publisher) emitProducer(emit emitter, x *ingress.Producer, data message.Command) {
	switch {
	case x.Dest != nil:
		emit("Producer."+dest.AdvisorySuffix(x.Info.Destination), data,
			message.Property{Name: "producerCount", Value: int32(x.Dest.ProducerCount)})
	case x.Info.Destination.IsZero() && p.cfg.AnonymousProducers:
		emit("Producer.Anonymous", data, message.Property{Name: "producerCount", Value: int32(0)})
	}
}

// ConsumerOpened advertises the consumer of an offline durable subscription.
func (p *Publisher) ConsumerOpened(info *message.ConsumerInfo) {
	p.dests.NoteAdvertised(info.Destination)
	p.publishConsumer(audience{}, info, false, nil)
}

// publishConsumer advertises the start or end of a consumer or a bridge's subscription.
func (p *Publisher) publishConsumer(to audience, info *message.ConsumerInfo, closed bool,
	props []message.Property) {
	if p.active() {
		to.visible = p.visibilityOf(info)
		p.emitConsumer(p.emitterFor(to), info, closed, props)
	}
}

func (p *Publisher) emitConsumer(emit emitter, info *message.ConsumerInfo, closed bool,
	props []message.Property) {
	if !info.Destination.IsAdvisory() {
		p.emitVirtualConsumers(emit, info, closed)
		emit(consumerTopic(info.Destination), consumerData(info, closed),
			append(p.consumerProperties(info), props...)...)
	}
}

func consumerTopic(d message.Destination) string { return "Consumer." + dest.AdvisorySuffix(d) }

func consumerData(info *message.ConsumerInfo, closed bool) message.Command {
	if closed {
		return removeInfo(info.ID)
	}
	return info
}

// consumerProperties returns the properties that every consumer advisory has.
func (p *Publisher) consumerProperties(info *message.ConsumerInfo) []message.Property {
	props := p.consumerCount(info.Destination)
	if info.RetainedOnly {
		props = append(props, message.Property{Name: network.RetainedOnlyProperty, Value: true})
	}
	if !info.NetworkSubscription {
		demand := network.RemoteDemand{OwnVirtual: p.fedByRules(info.Destination)}
		return append(props, demand.Properties()...)
	}
	if s := p.dests.FindDurable(info.ClientID, info.SubscriptionName); s != nil {
		return append(props, s.Metadata.Properties()...)
	}
	return props
}

func (p *Publisher) consumerCount(name message.Destination) []message.Property {
	n := 0
	if d := p.dests.Find(name); d != nil {
		n = d.SubscriptionCount()
	}
	return []message.Property{{Name: "consumerCount", Value: int32(n)}}
}

func (p *Publisher) unsubscribed(s *dest.Durable) {
	if s.Remote { // it has never been advertised
		return
	}
	for name, info := range p.virtualConsumers(s.ConsumerInfo()) {
		data := consumerData(info, true)
		if info.SubscriptionName != "" {
			data = unsubscribeInfo(info)
		}
		p.Publish(name, data, p.consumerCount(info.Destination)...)
	}
	k := memberKey{durable: s.Key}
	to := audience{visible: visibility{none: p.hub.coversKey(k)}, hidden: p.mesh.durableRemoved(s),
		omits: p.repeats.omitsDurableRemoval(s)}
	if p.active() {
		name, props := consumerTopic(s.Dest.Name), p.consumerCount(s.Dest.Name)
		data := &message.RemoveSubscriptionInfo{ClientID: s.Key.ClientID, SubscriptionName: s.Key.Name}
		p.emitterFor(to)(name, data, props...)
	}
	p.routeEnded(k)
}

func unsubscribeInfo(info *message.ConsumerInfo) *message.RemoveSubscriptionInfo {
	return &message.RemoveSubscriptionInfo{ClientID: info.ClientID,
		SubscriptionName: info.SubscriptionName}
}

// LinkChanged advertises that a bridge has started or stopped, or has failed to forward a message.
func (p *Publisher) LinkChanged(e network.Event) {
	if e.Failed != nil {
		p.Publish("NetworkBridge.ForwardFailure", e.Failed, message.Property{Name: "cause",
			Value: e.Cause})
		return
	}
	p.linkChanged(e)
	emitLink(p.Publish, e)
}

func emitLink(emit emitter, e network.Event) {
	emit("NetworkBridge", &e.Peer,
		message.Property{Name: "started", Value: e.Started},
		message.Property{Name: "createdByDuplex", Value: e.CreatedByDuplex},
		message.Property{Name: "remoteIp", Value: e.RemoteIP})
}
