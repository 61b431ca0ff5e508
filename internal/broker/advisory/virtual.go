package advisory

import (
	"iter"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// With useVirtualDestSubs, a consumer of a virtual destination's target is advertised a second
// time, as a virtual consumer of the virtual destination itself. Peers then forward what is sent to
// that name. Virtual consumers are not stored: they follow from the real consumers and the rules.

// virtualConsumers iterates over the virtual consumers of a consumer, with their advisory names.
// Each has its own id and subscription name, because one bridge may get advisories of several.
func (p *Publisher) virtualConsumers(
	of *message.ConsumerInfo) iter.Seq2[string, *message.ConsumerInfo] {
	return func(yield func(string, *message.ConsumerInfo) bool) {
		if !p.cfg.VirtualDemand || of.Browser {
			return
		}
		for _, source := range p.dests.Virtual().Sources(of.Destination) {
			info, suffix := *of, "<"+source.String()
			info.Destination, info.Retroactive = source, false
			info.ID.Connection += message.ConnectionID(suffix)
			if info.SubscriptionName != "" && source.IsTopic() {
				info.SubscriptionName += suffix
			} else {
				info.SubscriptionName = ""
			}
			if source.IsTopic() {
				info.Selector = "" // the queue also keeps messages that this consumer does not select
			}
			if !yield("VirtualDestination."+consumerTopic(source), &info) {
				return
			}
		}
	}
}

// emitVirtualConsumers advertises a consumer's virtual consumers. For a routed consumer, they start
// new routes to this broker. Those are marked as OwnVirtual and start no further ones, or the rules
// of two brokers could keep each other's demand alive.
func (p *Publisher) emitVirtualConsumers(emit emitter, of *message.ConsumerInfo, closed bool) {
	for name, info := range p.virtualConsumers(of) {
		props := p.consumerCount(info.Destination)
		if a := p.demand.bySub[of.ID]; a != nil && a.sub.Routed && !a.sub.OwnVirtual {
			props = append(props, network.RemoteDemand{Routed: true, OwnVirtual: true}.Properties()...)
		}
		emit(name, consumerData(info, closed), props...)
	}
}

// fedByRules reports whether this broker's own virtual destinations give its consumers of a name
// copies of peers' messages.
func (p *Publisher) fedByRules(name message.Destination) bool {
	v := p.dests.Virtual()
	return v.MayMirrorTo(name) || (name.IsTopic() || p.cfg.VirtualDemand) && len(v.Sources(name)) > 0
}

// ChangeVirtual replaces the virtual destination rules and advertises the differences.
func (p *Publisher) ChangeVirtual(rules policy.Virtual) {
	before, subscribers := p.allVirtualConsumers(), p.topicSubscribers()
	p.dests.SetVirtual(rules)
	p.reportQueues(p.dests.Virtual().QueuePatterns())
	after := p.allVirtualConsumers()
	for _, v := range onlyIn(after, before) { // additions first, so that continuing demand has no gap
		p.publishTo(audience{hopwireOnly: v.offline}, v.name, v.info, v.props)
	}
	for _, v := range onlyIn(before, after) {
		p.Publish(v.name, removeInfo(v.info.ID), v.props...)
		if v.info.SubscriptionName != "" {
			p.Publish(v.name, unsubscribeInfo(v.info), v.props...)
		}
	}
	for _, s := range subscribers {
		if s.fedByRules != p.fedByRules(s.info.Destination) {
			p.DemandChanged(s.info, network.RemoteDemand{})
		}
	}
}

type topicSubscriber struct {
	info       *message.ConsumerInfo
	fedByRules bool
}

// topicSubscribers returns the clients' subscriptions to topics, connected or not.
func (p *Publisher) topicSubscribers() (all []topicSubscriber) {
	collect := func(name string, data message.Command, _ ...message.Property) {
		info, ok := data.(*message.ConsumerInfo)
		if ok && !info.NetworkSubscription && strings.HasPrefix(name, "Consumer.Topic.") {
			all = append(all, topicSubscriber{info, p.fedByRules(info.Destination)})
		}
	}
	p.emitExisting(collect)
	p.emitOffline(collect, nil)
	return all
}

// virtualConsumer is the advisory of one virtual consumer.
type virtualConsumer struct {
	name    string
	info    *message.ConsumerInfo
	props   []message.Property
	offline bool // it stands for an offline durable subscription
}

func (p *Publisher) allVirtualConsumers() (all []virtualConsumer) {
	if !p.active() {
		return nil
	}
	collect := func(offline bool) emitter {
		return func(name string, data message.Command, props ...message.Property) {
			info, ok := data.(*message.ConsumerInfo)
			if ok && strings.HasPrefix(message.AdvisoryPrefix+name, network.VirtualAdvisory) {
				all = append(all, virtualConsumer{name, info, props, offline})
			}
		}
	}
	p.emitExisting(collect(false))
	p.emitOffline(collect(true), nil)
	return all
}

func onlyIn(all, others []virtualConsumer) []virtualConsumer {
	known := map[message.ConsumerID]bool{}
	for _, v := range others {
		known[v.info.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(all),
		func(v virtualConsumer) bool { return known[v.info.ID] })
}
