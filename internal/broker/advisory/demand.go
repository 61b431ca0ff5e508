package advisory

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// advertised is a consumer or a bridge's subscription.
type advertised struct {
	consumer *consumer.Consumer    // nil for a subscription
	sub      *network.Subscription // nil for a consumer
	number   uint64                // in opening order
	withheld bool                  // peers with a consumerTTL of 1 hear nothing of it
}

// demand indexes the consumers and subscriptions by their advisory topics, so that a new bridge
// costs time only for those that it hears of.
type demand struct {
	consumers, subs index[*advertised]
	byConsumer      map[*consumer.Consumer]*advertised
	bySub           map[message.ConsumerID]*advertised
	opened          uint64
}

func newDemand() demand {
	return demand{byConsumer: map[*consumer.Consumer]*advertised{},
		bySub: map[message.ConsumerID]*advertised{}}
}

// topicsOf returns the advisory topics whose subscribers may hear of a consumer of d.
func topicsOf(d message.Destination) []string {
	if d.IsAdvisory() {
		return nil
	}
	topic := dest.ConsumerAdvisory(d)
	if isReplyDemand(topic) {
		return []string{topic.Name, network.TempQueueAdvisory}
	}
	return []string{topic.Name}
}

func (x *demand) add(to *index[*advertised], d message.Destination, a *advertised) *advertised {
	x.opened++
	a.number = x.opened
	for _, topic := range topicsOf(d) {
		to.add(topic, a)
	}
	return a
}

func (x *demand) addConsumer(c *consumer.Consumer) {
	if d := c.Info().Destination; !d.IsAdvisory() {
		x.byConsumer[c] = x.add(&x.consumers, d, &advertised{consumer: c})
	}
}

func (x *demand) removeConsumer(c *consumer.Consumer) {
	for _, topic := range topicsOf(c.Info().Destination) {
		x.consumers.remove(topic, x.byConsumer[c])
	}
	delete(x.byConsumer, c)
}

// overlapping returns, in opening order, the entries whose advisories may be on one of the topics.
func overlapping(x *index[*advertised], topics []message.Destination) []*advertised {
	var found []*advertised
	for _, topic := range topics {
		found = x.collect(found, topic.Name)
	}
	return inOrder(found, func(a *advertised) uint64 { return a.number })
}

// consumersOf is overlapping for the consumers, which it groups by connection.
func (x *demand) consumersOf(topics []message.Destination) []*advertised {
	found := overlapping(&x.consumers, topics)
	slices.SortStableFunc(found, func(a, b *advertised) int {
		return cmp.Compare(a.consumer.Conn().Number, b.consumer.Conn().Number)
	})
	return found
}

// isHub reports whether new subscriptions are withheld from peers whose consumerTTL is 1. Such a
// peer uses the subscriptions of this broker's other bridges only in explanations (TTL_CONSUMER).
// On a hub, advertising them would send each spoke's consumers to every other spoke.
func (p *Publisher) isHub() bool { return len(p.peers.Links()) > network.HubLinks }

// SubscriptionOpened advertises a bridge's subscription.
func (p *Publisher) SubscriptionOpened(s *network.Subscription) {
	x := &p.demand
	a := x.add(&x.subs, s.Info.Destination, &advertised{sub: s, withheld: p.isHub()})
	x.bySub[s.Info.ID] = a
	p.dests.NoteAdvertised(s.Info.Destination)
	p.publishConsumer(audience{notOneHop: a.withheld}, s.Info, false, s.Properties())
}

// SubscriptionClosed advertises the end of a bridge's subscription.
func (p *Publisher) SubscriptionClosed(s *network.Subscription) {
	x := &p.demand
	a := x.bySub[s.Info.ID]
	delete(x.bySub, s.Info.ID)
	for _, topic := range topicsOf(s.Info.Destination) {
		x.subs.remove(topic, a)
	}
	p.publishConsumer(audience{notOneHop: a.withheld}, s.Info, true, nil)
}

// DemandChanged advertises a consumer or subscription again, to Hopwire peers only.
func (p *Publisher) DemandChanged(info *message.ConsumerInfo, demand network.RemoteDemand) {
	if info.Destination.IsAdvisory() || !p.active() {
		return
	}
	a := p.demand.bySub[info.ID]
	p.publishTo(audience{hopwireOnly: true, notOneHop: a != nil && a.withheld},
		consumerTopic(info.Destination), info,
		append(p.consumerProperties(info), demand.Properties()...))
}
