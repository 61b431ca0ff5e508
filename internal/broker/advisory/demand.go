package advisory

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// advertised is a consumer or a bridge's subscription.
type advertised struct {
	consumer *consumer.Consumer    // nil for a subscription
	sub      *network.Subscription // nil for a consumer
	number   uint64                // in opening order
	member   *member               // it may have left its summary; nil if it has never been in one
	withheld bool                  // peers with a consumerTTL of 1 get no advisory of it
	nextHop  message.BrokerID      // set for a route that may be hidden; see mesh.go

	untold []message.BrokerID // the peers that have had no advisory of it; see repeats.go
	// isForPlaceholder means that ActiveMQ has had no advisory of it; see placeholder.go.
	isForPlaceholder bool
}

func compareAdvertised(a, b *advertised) int { return cmp.Compare(a.number, b.number) }

// Number implements lists.Numbered.
func (a *advertised) Number() uint64 { return a.number }

// demand indexes the consumers and subscriptions by their advisory topics, so that a new bridge
// costs time only for those whose advisories it receives.
type demand struct {
	consumers, subs nameindex.Index[*advertised]
	byConsumer      map[*consumer.Consumer]*advertised
	bySub           map[message.ConsumerID]*advertised
	opened          uint64
}

func newDemand() demand {
	return demand{byConsumer: map[*consumer.Consumer]*advertised{},
		bySub: map[message.ConsumerID]*advertised{}}
}

var tempQueueTopic = message.Destination{Kind: message.Topic, Name: network.TempQueueAdvisory}

// topicsOf returns the advisory topics whose subscribers may get the advisory of a consumer of d.
func topicsOf(d message.Destination) []message.Destination {
	if d.IsAdvisory() {
		return nil
	}
	topic := dest.ConsumerAdvisory(d)
	switch {
	case isReplyDemand(topic):
		return []message.Destination{topic, tempQueueTopic}
	case d.IsQueue() && !isFiltered(d):
		return []message.Destination{topic, unfilteredTopic}
	}
	return []message.Destination{topic}
}

func (x *demand) add(to *nameindex.Index[*advertised], d message.Destination,
	a *advertised) *advertised {
	x.opened++
	a.number = x.opened
	for _, topic := range topicsOf(d) {
		nameindex.Add(to, topic, a)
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
		nameindex.Remove(&x.consumers, topic, x.byConsumer[c])
	}
	delete(x.byConsumer, c)
}

// consumersOf returns the consumers whose advisories may be on one of the topics, by connection.
func (x *demand) consumersOf(topics []message.Destination) []*advertised {
	found := nameindex.Overlapping(&x.consumers, topics...)
	slices.SortStableFunc(found, func(a, b *advertised) int {
		return cmp.Compare(a.consumer.Conn().Number, b.consumer.Conn().Number)
	})
	return found
}

// withholdsSubscriptions reports whether new subscriptions are withheld from peers whose
// consumerTTL is 1. Such a peer uses the subscriptions of this broker's other bridges only in
// explanations (TTL_CONSUMER).
func (p *Publisher) withholdsSubscriptions() bool { return p.channels.HasManyLinks() }

// SubscriptionOpened advertises a bridge's subscription.
func (p *Publisher) SubscriptionOpened(s *network.Subscription) {
	x := &p.demand
	a := x.add(&x.subs, s.Info.Destination, &advertised{sub: s, withheld: p.withholdsSubscriptions()})
	a.isForPlaceholder = s.Selectors == onlyPlaceholder
	x.bySub[s.Info.ID] = a
	p.dests.NoteAdvertised(s.Info.Destination)
	p.routeChanged(s.Info, s.RemoteDemand)
	if p.mayHide(s) {
		p.mesh.addRoute(a)
	}
	p.spare(a)
	to := p.audienceOf(a)
	p.publishConsumer(to, s.Info, false, s.Properties())
	p.endPlaceholderOf(s.Info)
	p.durableChanged(s.Info, to.hidden)
}

// audienceOf returns who gets the advisories of a subscription. a is nil for a consumer.
func (p *Publisher) audienceOf(a *advertised) audience {
	if a == nil {
		return audience{}
	}
	return audience{notOneHop: a.withheld, hidden: p.mesh.hidden[a.nextHop],
		omits: func(peer message.BrokerID) bool { return p.omitsSubscription(a, peer) }}
}

// SubscriptionClosed advertises the end of a bridge's subscription.
func (p *Publisher) SubscriptionClosed(s *network.Subscription) {
	x := &p.demand
	a := x.bySub[s.Info.ID]
	delete(x.bySub, s.Info.ID)
	for _, topic := range topicsOf(s.Info.Destination) {
		nameindex.Remove(&x.subs, topic, a)
	}
	p.mesh.removeRoute(a)
	delete(p.repeats.untold, a)
	p.publishConsumer(p.audienceOf(a), s.Info, true, nil)
	if s.Info.SubscriptionName == "" {
		p.routeEnded(keyOf(s.Info))
	}
}

// DemandChanged advertises a consumer or subscription again, to Hopwire peers only.
func (p *Publisher) DemandChanged(info *message.ConsumerInfo, demand network.RemoteDemand) {
	p.routeChanged(info, demand)
	if info.Destination.IsAdvisory() || !p.active() {
		return
	}
	a := p.demand.bySub[info.ID]
	if a == nil {
		p.noteUntoldDurable(info, nil)
	}
	p.reviewPlaceholder(a, demand)
	to := p.audienceOf(a)
	to.hopwireOnly = true
	to.visible = p.visibilityOf(info)
	p.publishTo(to, consumerTopic(info.Destination), info,
		append(p.consumerProperties(info), demand.Properties()...))
	p.durableChanged(info, to.hidden)
}
