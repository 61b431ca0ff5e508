package broker

import (
	"slices"
	"strings"

	"hopwire/internal/broker/virtual"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// ChangeVirtual replaces the virtual topics, composite destinations and mirrors; the rest of rules
// is not read. Copies that were made stay where they are. Listeners hear of the shadows that come
// and go with that, and of no others.
func (b *Broker) ChangeVirtual(rules policy.Virtual) {
	before, ruled := b.allShadows(), b.ruledSubscribers()
	b.virtual = virtual.New(rules)
	for d := range b.named() {
		d.fanOut = nil
		b.joinVirtual(d)
	}
	after := b.allShadows()
	for _, s := range onlyIn(after, before) { // first, so that demand which both make has no gap
		b.adviseTo(s.away, s.name, s.info, s.props)
	}
	for _, s := range onlyIn(before, after) {
		b.advise(s.name, comesOrGoes(s.info, true), s.props...)
		if s.info.SubscriptionName != "" {
			b.advise(s.name, &message.RemoveSubscriptionInfo{ClientID: s.info.ClientID,
				SubscriptionName: s.info.SubscriptionName}, s.props...)
		}
	}
	for _, s := range ruled {
		if s.was != b.ruled(s.info.Destination) {
			b.adviseBehind(s.info, network.RemoteDemand{})
		}
	}
	b.relieve()
}

// toldRuled is what peers know of a topic's subscriber: see network.Behind.Ruled.
type toldRuled struct {
	info *message.ConsumerInfo
	was  bool
}

// ruledSubscribers gives that for this broker's own, connected or not.
func (b *Broker) ruledSubscribers() (all []toldRuled) {
	note := func(name string, data message.Command, _ ...message.Property) {
		info, ok := data.(*message.ConsumerInfo)
		if ok && !info.NetworkSubscription && strings.HasPrefix(name, "Consumer.Topic.") {
			all = append(all, toldRuled{info, b.ruled(info.Destination)})
		}
	}
	b.existing(note)
	b.absent(note)
	return all
}

// toldShadow is the advisory of a shadow.
type toldShadow struct {
	name  string
	info  *message.ConsumerInfo
	props []message.Property
	away  bool // of a durable subscriber who is not connected: Hopwire peers alone hear of those
}

// allShadows gives what a new listener would be told of them.
func (b *Broker) allShadows() (all []toldShadow) {
	if !b.heard() {
		return nil
	}
	note := func(away bool) teller {
		return func(name string, data message.Command, props ...message.Property) {
			info, ok := data.(*message.ConsumerInfo)
			if ok && strings.HasPrefix(message.AdvisoryPrefix+name, network.VirtualAdvisory) {
				all = append(all, toldShadow{name, info, props, away})
			}
		}
	}
	b.existing(note(false))
	b.absent(note(true))
	return all
}

func onlyIn(all, others []toldShadow) []toldShadow {
	known := map[message.ConsumerID]bool{}
	for _, s := range others {
		known[s.info.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(s toldShadow) bool { return known[s.info.ID] })
}
