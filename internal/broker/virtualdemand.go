package broker

import (
	"iter"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// With useVirtualDestSubs a consumer of a virtual destination's target is told of a second time, as
// one of that virtual destination, so that peers forward what is sent to it there. Nothing is kept
// of these shadows: they follow from the consumer and the rules.

// teller makes an advisory, for all listeners or for a new one.
type teller = func(name string, data message.Command, props ...message.Property)

// shadows gives the shadows of a consumer, with the names of their advisories. Each has an id of
// its own, and a durable one a name, as a bridge may hear of the consumer and of several of them.
func (b *Broker) shadows(info *message.ConsumerInfo) iter.Seq2[string, *message.ConsumerInfo] {
	return func(yield func(string, *message.ConsumerInfo) bool) {
		if !b.opt.Virtual.Demand || info.Browser {
			return
		}
		for _, source := range b.virtual.Sources(info.Destination) {
			in, suffix := *info, "<"+source.String()
			in.Destination, in.Retroactive = source, false
			in.ID.Connection += message.ConnectionID(suffix)
			if in.SubscriptionName != "" && source.IsTopic() {
				in.SubscriptionName += suffix
			} else {
				in.SubscriptionName = ""
			}
			if source.IsTopic() {
				in.Selector = "" // a queue keeps also what this consumer does not take
			}
			if !yield("VirtualDestination.Consumer."+family(source), &in) {
				return
			}
		}
	}
}

// ruled reports whether this broker's own rules feed its consumers of a name with peers' messages.
func (b *Broker) ruled(name message.Destination) bool {
	return b.virtual.MayMirrorTo(name) ||
		(name.IsTopic() || b.opt.Virtual.Demand) && len(b.virtual.Sources(name)) > 0
}

// tellShadows tells that those of a consumer are there, or gone. The shadow of a route begins new
// routes, to this broker; these have no such shadows, else rules could keep each other's alive.
func (b *Broker) tellShadows(tell teller, info *message.ConsumerInfo, gone bool) {
	for name, in := range b.shadows(info) {
		props := b.consumerCountProperty(in.Destination)
		if n := b.networks.subs[info.ID]; n != nil && n.sub.Routed && !n.sub.OwnVirtual {
			props = append(props, network.RemoteDemand{Routed: true, OwnVirtual: true}.Properties()...)
		}
		tell(name, comesOrGoes(in, gone), props...)
	}
}

// tellVirtualQueue tells of a queue as if it had a consumer (useVirtualDestSubsOnCreation).
func (b *Broker) tellVirtualQueue(tell teller, d *destination, gone bool) {
	if b.opt.Virtual.DemandOnCreation && d.name.Kind == message.Queue {
		b.tellShadows(tell, &message.ConsumerInfo{Destination: d.name,
			ID: message.ConsumerID{Connection: b.ownConnection(), Value: int64(d.id)}}, gone)
	}
}

// adviseShadowsUnsubscribed tells that those of a durable subscription are no more.
func (b *Broker) adviseShadowsUnsubscribed(s *subscription) {
	for name, in := range b.shadows(s.consumerInfo()) {
		data := comesOrGoes(in, true)
		if in.SubscriptionName != "" {
			data = &message.RemoveSubscriptionInfo{ClientID: in.ClientID,
				SubscriptionName: in.SubscriptionName}
		}
		b.advise(name, data, b.consumerCountProperty(in.Destination)...)
	}
}
