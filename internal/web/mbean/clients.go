package mbean

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// subscription is the state of a consumer's MBean, or of a durable subscription's.
type subscription struct {
	v *View
	operate.Consumer
	name    ObjectName
	durable *manage.Subscription // nil unless it is durable
	active  bool                 // it has a consumer
}

// subscriptions are all subscriptions of a broker, indexed by destination.
type subscriptions struct {
	all      []*subscription
	single   map[message.Destination][]ObjectName
	patterns []*subscription // those of a pattern or a list
}

func durableID(clientID, name string) string { return "Durable(" + clientID + ":" + name + ")" }

func (v *View) subscriptionName(destination, clientID, consumerID string) ObjectName {
	return v.destinationName(parseDestination(destination)).with("endpoint", "Consumer",
		"clientId", clientID, "consumerId", consumerID)
}

func (v *View) subscriptions() *subscriptions {
	return ask(v, &v.subscriptionsOnce, func(ctx context.Context) (*subscriptions, error) {
		durables, err := v.ops.Durables(ctx)
		if err != nil {
			return nil, err
		}
		out := &subscriptions{single: map[message.Destination][]ObjectName{}}
		online := map[[2]string]operate.Consumer{}
		for _, c := range v.clients().Consumers {
			if c.Subscription != "" {
				online[[2]string{c.ClientID, c.Subscription}] = c
			} else {
				out.add(&subscription{v: v, Consumer: c, active: true}, c.ID)
			}
		}
		for i := range durables {
			d := &durables[i]
			c := online[[2]string{d.ClientID, d.Name}]
			c.ClientID, c.Subscription, c.Destination, c.Selector = d.ClientID, d.Name, d.Destination,
				d.Selector
			c.NoLocal, c.Unacknowledged = d.NoLocal, int64(d.InFlight)
			c.Pending, c.Acknowledged = d.Size-c.Unacknowledged, d.Dequeued
			c.Dispatched = d.Dispatched // the consumer's own count ends with its connection
			out.add(&subscription{v: v, Consumer: c, durable: d, active: d.Consumer != ""},
				durableID(d.ClientID, d.Name))
		}
		if v.err != nil {
			return nil, v.err
		}
		return out, nil
	})
}

func (l *subscriptions) add(s *subscription, consumerID string) {
	s.name = s.v.subscriptionName(s.Destination, s.ClientID, consumerID)
	l.all = append(l.all, s)
	if d := parseDestination(s.Destination); d.IsPattern() || d.IsComposite() {
		l.patterns = append(l.patterns, s)
	} else {
		l.single[d] = append(l.single[d], s.name)
	}
}

// of returns the names of the subscriptions that consume from a destination.
func (l *subscriptions) of(d message.Destination) []ObjectName {
	names := slices.Clip(l.single[d])
	for _, s := range l.patterns {
		if s.v.Spend(1) && covers(parseDestination(s.Destination), d) {
			names = append(names, s.name)
		}
	}
	return names
}

func (v *View) subscriptionNames(keep func(*subscription) bool) (names []ObjectName) {
	for _, s := range v.subscriptions().all {
		if keep(s) {
			names = append(names, s.name)
		}
	}
	return names
}

func subscriptionBeans(v *View, _ ObjectName) (beans []Bean) {
	for _, s := range v.subscriptions().all {
		c := subscriptionClass
		switch {
		case s.durable != nil:
			c = durableClass
		case parseDestination(s.Destination).IsTopic():
			c = topicSubscriptionClass
		}
		beans = append(beans, Bean{s.name, c, s})
	}
	return beans
}

// splitID splits the id of a consumer or producer, which is CONNECTION:SESSION:VALUE.
func splitID(id string) (connection string, session, value int64) {
	last := func() int64 {
		i := strings.LastIndexByte(id, ':')
		n, _ := strconv.ParseInt(id[i+1:], 10, 64) // 0 for the empty id of an offline subscription
		id = id[:max(0, i)]
		return n
	}
	value, session = last(), last()
	return id, session, value
}

// notSet is ActiveMQ's text for the connection of an offline subscription, and for the destination
// of a producer that has none.
const notSet = "NOTSET"

// endpointAttributes are the attributes that consumers and producers have in common.
func endpointAttributes[T any](of func(T) (id, destination string, c operate.Client)) []Attribute {
	to := func(state T) message.Destination {
		if _, text, _ := of(state); text != "" {
			return parseDestination(text)
		}
		return message.Destination{}
	}
	return []Attribute{
		attr("ClientId", func(state T) string { _, _, c := of(state); return c.ClientID }),
		attr("UserName", func(state T) Nullable { _, _, c := of(state); return Nullable(c.User) }),
		attr("ConnectionId", func(state T) string {
			id, _, _ := of(state)
			connection, _, _ := splitID(id)
			return cmp.Or(connection, notSet)
		}),
		attr("SessionId", func(state T) int64 {
			id, _, _ := of(state)
			_, session, _ := splitID(id)
			return session
		}),
		attr("DestinationName", func(state T) string { return cmp.Or(to(state).Name, notSet) }),
		attr("DestinationQueue", func(state T) bool { return to(state).IsQueue() }),
		attr("DestinationTopic", func(state T) bool { return to(state).IsTopic() }),
		attr("DestinationTemporary", func(state T) bool { return to(state).IsTemp() }),
	}
}

var subscriptionAttributes = slices.Concat(
	endpointAttributes(func(s *subscription) (string, string, operate.Client) {
		return s.ID, s.Destination, s.Client
	}), []Attribute{
		attr("SubscriptionId", func(s *subscription) int64 {
			if _, _, n := splitID(s.ID); s.active {
				return n
			}
			return -1
		}),
		attr("SubscriptionName", func(s *subscription) Nullable { return Nullable(s.Subscription) }),
		attr("Selector", func(s *subscription) Nullable { return Nullable(s.Selector) }),
		attr("Active", func(s *subscription) bool { return s.active }),
		attr("Durable", func(s *subscription) bool { return s.durable != nil }),
		attr("Network", func(s *subscription) bool { return s.durable != nil && s.durable.Peer != "" }),
		attr("Exclusive", func(s *subscription) bool { return s.Exclusive }),
		attr("NoLocal", func(s *subscription) bool { return s.NoLocal }),
		attr("Retroactive", func(s *subscription) bool { return s.Retroactive }),
		attr("Priority", func(s *subscription) int8 { return s.Priority }),
		attr("SlowConsumer", func(s *subscription) bool { return s.Slow }),
		attr("PrefetchSize", func(s *subscription) int { return s.Prefetch }),
		attr("PendingQueueSize", func(s *subscription) int { return int(s.Pending) }),
		attr("DispatchedQueueSize", func(s *subscription) int { return int(s.Unacknowledged) }),
		attr("MessageCountAwaitingAcknowledge",
			func(s *subscription) int { return int(s.Unacknowledged) }),
		attr("EnqueueCounter", func(s *subscription) int64 {
			if s.durable != nil {
				return s.durable.Enqueued
			}
			return s.Dispatched + s.Pending
		}),
		attr("DispatchedCounter", func(s *subscription) int64 { return s.Dispatched }),
		attr("DequeueCounter", func(s *subscription) int64 { return s.Acknowledged }),
		attr("ConsumedCount", func(s *subscription) int64 { return s.Acknowledged }),
		attr("Connection", func(s *subscription) *ObjectName {
			connection, _, _ := splitID(s.ID)
			return s.v.endpointsOf(connection).connection
		}),
	})

var omittedOfSubscription = []string{"DispatchAsync", "MaximumPendingMessageLimit"}

var subscriptionInterfaces = []string{jmxPackage + "SubscriptionViewMBean"}

var subscriptionClass = &Class{Name: jmxPackage + "SubscriptionView",
	Description: "A consumer of a queue", Attributes: subscriptionAttributes,
	Omitted: omittedOfSubscription}

var topicSubscriptionClass = &Class{Name: jmxPackage + "TopicSubscriptionView",
	Description: "A consumer of a topic", Attributes: subscriptionAttributes,
	Interfaces: subscriptionInterfaces,
	Omitted: slices.Concat(omittedOfSubscription, []string{"DiscardedCount",
		"MaximumPendingQueueSize"})}

var durableClass = &Class{Name: jmxPackage + "DurableSubscriptionView",
	Description: "A durable subscription", Attributes: subscriptionAttributes,
	Interfaces: subscriptionInterfaces,
	Operations: action(func(s *subscription, _ arguments) error {
		_, err := s.v.ops.RemoveDurable(s.v.ctx, s.ClientID, s.Subscription)
		return err
	}, "destroy()"),
	Omitted: slices.Concat(omittedOfSubscription, []string{"CursorFull", "CursorMemoryUsage",
		"CursorPercentUsage"})}

func producerBeans(v *View, _ ObjectName) []Bean {
	return v.producers(func(p *operate.Producer) bool { return p.Destination != "" })
}

func dynamicProducerBeans(v *View, _ ObjectName) []Bean {
	return v.producers(func(p *operate.Producer) bool { return p.Destination == "" })
}

func (v *View) producers(keep func(*operate.Producer) bool) (beans []Bean) {
	list := v.clients().Producers
	for i := range list {
		if p := &list[i]; keep(p) {
			beans = append(beans, Bean{v.producerName(p), producerClass, p})
		}
	}
	return beans
}

func (v *View) producerName(p *operate.Producer) ObjectName {
	name := v.name("endpoint", "dynamicProducer")
	if p.Destination != "" {
		name = v.destinationName(parseDestination(p.Destination)).with("endpoint", "Producer")
	}
	return name.with("clientId", p.ClientID, "producerId", p.ID)
}

var producerClass = &Class{Name: jmxPackage + "ProducerView", Description: "A producer",
	Attributes: slices.Concat(
		endpointAttributes(func(p *operate.Producer) (string, string, operate.Client) {
			return p.ID, p.Destination, p.Client
		}), []Attribute{
			attr("ProducerId", func(p *operate.Producer) string { return p.ID }),
			attr("ProducerWindowSize", func(p *operate.Producer) int { return int(p.WindowBytes) }),
			attr("SentCount", func(p *operate.Producer) int64 { return p.Sent }),
		}),
	Omitted: strings.Fields("DispatchAsync PercentageBlocked ProducerBlocked TotalTimeBlocked"),
}
