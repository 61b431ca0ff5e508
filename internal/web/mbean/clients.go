package mbean

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// subscription is the state of a consumer's MBean, or of a durable subscription's.
type subscription struct {
	v *View
	operate.Consumer
	durable    *operate.DurableCounts // nil unless it is durable
	active     bool                   // it has a consumer
	connection *operate.Connection    // nil unless it has a client's consumer
}

const durablePrefix = "Durable("

func durableID(clientID, name string) string { return durablePrefix + clientID + ":" + name + ")" }

func (v *View) subscriptionName(destination, clientID, consumerID string) ObjectName {
	return v.destinationName(parseDestination(destination)).with("endpoint", "Consumer",
		"clientId", clientID, "consumerId", consumerID)
}

func (s *subscription) bean() Bean {
	id, c := s.ID, subscriptionClass
	switch {
	case s.durable != nil && s.active:
		id, c = durableID(s.ClientID, s.Subscription), durableClass
	case s.durable != nil:
		id, c = durableID(s.ClientID, s.Subscription), inactiveDurableClass()
	case parseDestination(s.Destination).IsTopic():
		c = topicSubscriptionClass
	}
	return Bean{s.v.subscriptionName(s.Destination, s.ClientID, id), c, s}
}

func (v *View) subscriptionNames(keep func(*subscription) bool) (names []ObjectName) {
	for _, b := range v.endpoints(operate.EndpointQuery{}).subscriptions {
		if keep(b.state.(*subscription)) {
			names = append(names, b.Name)
		}
	}
	return names
}

func subscriptionBeans(v *View, pattern ObjectName) []Bean {
	return v.endpoints(endpointQuery(pattern, "consumerId")).subscriptions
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
		attr("Network", func(s *subscription) bool { return s.durable != nil && s.durable.ForPeer }),
		attr("Exclusive", func(s *subscription) bool { return s.Exclusive }),
		attr("NoLocal", func(s *subscription) bool { return s.NoLocal }),
		attr("Retroactive", func(s *subscription) bool { return s.Retroactive }),
		attr("Priority", func(s *subscription) int8 { return s.Priority }),
		attr("SlowConsumer", isSlow),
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
			if s.connection == nil {
				return nil
			}
			return new(s.v.connectionName(s.connection, "clientId", s.connection.ClientID))
		}),
	})

// isSlow is also true, as in ActiveMQ, for a queue's consumer whose prefetch is full while further
// messages wait.
func isSlow(s *subscription) bool {
	if s.Slow || s.Prefetch == 0 || s.Unacknowledged < int64(s.Prefetch) {
		return s.Slow
	}
	d, err := s.v.ops.Destination(s.v.ctx, s.Destination) // it fails for a wildcard
	return err == nil && d.Size > d.Unacknowledged
}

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

var inactiveDurableClass = sync.OnceValue(func() *Class {
	c := *durableClass
	c.Name = jmxPackage + "InactiveDurableSubscriptionView"
	c.Interfaces = []string{jmxPackage + "SubscriptionViewMBean", durableClass.Name + "MBean"}
	return &c
})

func producerBeans(v *View, pattern ObjectName) []Bean {
	return v.endpoints(endpointQuery(pattern, "producerId")).producersThat(hasDestination)
}

func dynamicProducerBeans(v *View, pattern ObjectName) []Bean {
	return v.endpoints(endpointQuery(pattern, "producerId")).producersThat(isDynamic)
}

func hasDestination(p *operate.Producer) bool { return p.Destination != "" }

func isDynamic(p *operate.Producer) bool { return p.Destination == "" }

func (v *View) producerNames(keep func(*operate.Producer) bool) []ObjectName {
	return namesOf(v.endpoints(operate.EndpointQuery{}).producersThat(keep))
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
