package advisory

import (
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// This file has the advisories about single messages and about slow or fast clients. Most need a
// switch in the destination's policy. Topics and properties are ActiveMQ's, including the spelling
// "orignal".

func (p *Publisher) listenToMessages() {
	events := &p.dests.Events
	events.Enqueued.Add(p.enqueued)
	events.Dispatched.Add(func(e dest.Dispatched) {
		if e.Dest.Policy.Advisory.Dispatched {
			p.publishAbout("MessageDispatched."+typedSuffix(e.Dest.Name), e.Target,
				append(originalProperties(e.Target), consumerIDProperty(e.Consumer)))
		}
	})
	events.Consumed.Add(func(t dest.Target) {
		if t.Dest.Policy.Advisory.Consumed {
			p.publishAbout("MessageConsumed."+typedSuffix(t.Dest.Name), t, originalProperties(t))
		}
	})
	events.Expired.Add(func(t dest.Target) {
		if p.active() {
			p.publishAbout("Expired."+dest.AdvisorySuffix(t.Dest.Name), t, originalProperties(t)[:1])
		}
	})
	events.DeadLettered.Add(func(t dest.Target) {
		p.publishAbout("MessageDLQd."+dest.AdvisorySuffix(t.Dest.Name), t, nil)
	})
	p.consumers.Events.Discarded.Add(func(e consumer.Discarded) {
		if e.Dest.Policy.Advisory.Discarding {
			p.publishAbout("MessageDiscarded."+typedSuffix(e.Dest.Name), e.Target,
				append([]message.Property{{Name: "discardedCount", Value: int32(e.Count)},
					consumerIDProperty(e.Consumer.Info().ID)}, originalProperties(e.Target)...))
		}
	})
	p.consumers.Events.Slow.Add(func(e consumer.Slow) {
		if info := e.Consumer.Info(); e.Dest.Policy.Advisory.SlowConsumers {
			p.Publish("SlowConsumer."+typedSuffix(e.Dest.Name), info, consumerIDProperty(info.ID))
		}
	})
	p.ingress.Events.MemoryFull.Add(p.memoryFull)
}

// typedSuffix is like dest.AdvisorySuffix, but distinguishes temporary destinations.
func typedSuffix(d message.Destination) string {
	return d.Kind.String() + "." + dest.EscapeComposite(d.Name)
}

func originalProperties(t dest.Target) []message.Property {
	return []message.Property{
		{Name: originalIDProperty, Value: t.Message.ID.String()},
		{Name: "orignalDestination", Value: t.Dest.Name.String()},
	}
}

func consumerIDProperty(id message.ConsumerID) message.Property {
	return message.Property{Name: "consumerId", Value: id.String()}
}

// publishAbout publishes an advisory that carries a copy of a message. The copy has no body unless
// the policy sets includeBodyForAdvisory.
func (p *Publisher) publishAbout(name string, t dest.Target, props []message.Property) {
	m := t.Message
	if m.Destination.IsAdvisory() || m.OriginalDestination.IsAdvisory() || !p.active() {
		return
	}
	topic := dest.AdvisoryTopic(name)
	if len(p.Consumers(topic)) == 0 && len(p.subs.bridgesOf(topic, audience{})) == 0 &&
		!p.dests.Virtual().ForwardsAdvisory(topic) {
		return
	}
	m = m.Clone()
	if !t.Dest.Policy.Advisory.IncludeBody {
		m.Content = nil
	}
	p.Publish(name, m, props...)
}

// enqueued implements advisoryForDelivery and sendAdvisoryIfNoConsumers. Their order differs
// between queues and topics, as in ActiveMQ.
func (p *Publisher) enqueued(e dest.Enqueued) {
	d := e.Dest
	wanted := &d.Policy.Advisory
	if wanted.NoConsumers && d.Queue == nil && !e.Taken {
		p.noConsumer(e.Target)
	}
	if wanted.Delivery {
		p.publishAbout("MessageDelivered."+typedSuffix(d.Name), e.Target, originalProperties(e.Target))
	}
	if wanted.NoConsumers && d.Queue != nil && len(d.Consumers)+len(d.Bridges)+d.BrowserCount == 0 {
		p.noConsumer(e.Target)
	}
}

// noConsumer publishes a non-persistent message itself, not an advisory about it.
func (p *Publisher) noConsumer(t dest.Target) {
	if t.Message.Persistent || !p.active() || t.Dest.DurableWants(t.Message) {
		return
	}
	m := t.Message.Clone()
	m.Destination = dest.AdvisoryTopic("NoConsumer." + dest.AdvisorySuffix(t.Dest.Name))
	p.PublishMessage(m)
}

// memoryFull implements advisoryWhenFull and advisoryForFastProducers.
func (p *Publisher) memoryFull(e ingress.MemoryFull) {
	d := e.Dest
	if d.Policy.Advisory.WhenFull {
		p.Publish("FULL."+typedSuffix(d.Name), nil,
			message.Property{Name: "usageName", Value: "default:memory:" + d.Name.String() + ":memory"},
			message.Property{Name: "usageCount", Value: d.Usage.Used()})
	}
	if d.Policy.Advisory.FastProducers && e.Producer != nil {
		p.Publish("FastProducer."+typedSuffix(d.Name), e.Producer.Info,
			message.Property{Name: "producerId", Value: e.Producer.Info.ID.String()})
	}
}
