package mbean

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

const jmxPackage = "org.apache.activemq.broker.jmx."

// servedVersion is the version of ActiveMQ whose names the MBeans have. Tools such as JMSToolBox
// read its first two numbers to choose the names that they ask for.
const servedVersion = "6.3.3"

func brokerBeans(v *View, _ ObjectName) []Bean {
	c, stoppable := brokerClass, stoppableBrokerClass
	if v.ops == nil {
		c, stoppable = slaveClass, stoppableSlaveClass
	}
	if v.server.stoppable {
		c = stoppable()
	}
	return []Bean{{v.name(), c, v}}
}

var (
	stoppableBrokerClass = sync.OnceValue(func() *Class { return withStop(*brokerClass) })
	stoppableSlaveClass  = sync.OnceValue(func() *Class { return withStop(*slaveClass) })
)

// withStop adds the operations that begin a clean stop. The command activemq stop calls
// terminateJVM, and reports success whatever the answer is.
func withStop(c Class) *Class {
	c.Operations = slices.Concat(c.Operations, action(func(v *View, _ arguments) error {
		if err := manage.MayChange(v.ctx); err != nil {
			return err
		}
		v.server.log.Warn("operator action", "what", "stop", "by", manage.Operator(v.ctx))
		v.server.subject.Stop()
		return nil
	}, "stop()", "terminateJVM(exitCode int)"))
	return &c
}

// identityAttributes are all that a broker has while it waits to start.
var identityAttributes = []Attribute{
	attr("BrokerName", func(v *View) string { return v.identity().broker }),
	attr("BrokerVersion", func(v *View) string {
		return servedVersion + "-hopwire-" + v.identity().version
	}),
	attr("Slave", func(v *View) bool { return v.ops == nil }),
}

var slaveClass = &Class{Name: jmxPackage + "BrokerView", Attributes: identityAttributes,
	Description: "A broker that waits to start", slave: true}

var brokerClass = &Class{Name: jmxPackage + "BrokerView", Description: "The broker",
	Attributes: slices.Concat(identityAttributes, brokerAttributes, usageAttributes,
		listAttributes("Queue", operate.Queue), listAttributes("Topic", operate.Topic),
		listAttributes("TemporaryQueue", operate.TempQueue),
		listAttributes("TemporaryTopic", operate.TempTopic)),
	Operations: brokerOperations,
	Omitted: strings.Fields(`DedicatedTaskRunner MaxUncommittedCount TotalMaxUncommittedExceededCount
		VirtualThreadTaskRunner`),
}

var brokerAttributes = []Attribute{
	attr("BrokerId", func(v *View) string { return v.status().ID }),
	attr("VMURL", func(v *View) string { return "vm://" + v.identity().broker }),
	attr("Uptime", func(v *View) string { return uptimeText(v.status().UptimeMs) }),
	attr("UptimeMillis", func(v *View) int64 { return v.status().UptimeMs }),
	attr("Persistent", func(v *View) bool { return v.status().Persistent }),
	attr("StatisticsEnabled", func(*View) bool { return true }),
	attr("DataDirectory", func(v *View) Nullable { return Nullable(v.status().DataFolder) }),
	attr("CurrentConnectionsCount", func(v *View) int { return v.status().Connections }),
	attr("TotalConnectionsCount", func(v *View) int64 { return v.counts().Logins }),
	attr("TotalEnqueueCount", func(v *View) int64 { return v.status().Totals.Enqueued }),
	attr("TotalDequeueCount", func(v *View) int64 { return v.status().Totals.Dequeued }),
	attr("TotalConsumerCount", func(v *View) int64 { return int64(v.counts().Consumers) }),
	attr("TotalProducerCount", func(v *View) int64 { return int64(v.counts().Producers) }),
	attr("TotalMessageCount", func(v *View) int64 { return v.counts().Messages }),
	attr("TotalQueuesCount", func(v *View) int { return v.counts().Queues }),
	attr("TotalManagedQueuesCount", func(v *View) int { return v.counts().Queues }),
	attr("TotalTopicsCount", countTopics),
	attr("TotalManagedTopicsCount", countTopics),
	attr("TotalTemporaryQueuesCount", func(v *View) int { return v.counts().TempQueues }),
	attr("TotalTemporaryTopicsCount", func(v *View) int { return v.counts().TempTopics }),
	attr("AverageMessageSize",
		func(v *View) int64 { return int64(v.counts().MessageBytes.Average()) }),
	attr("MinMessageSize", func(v *View) int64 { return v.counts().MessageBytes.Min }),
	attr("MaxMessageSize", func(v *View) int64 { return v.counts().MessageBytes.Max }),
	attr("TransportConnectors", func(v *View) object {
		out := object{}
		for _, c := range v.status().Connectors {
			out[c.Name] = c.Address
		}
		return out
	}),
	attr("JMSJobScheduler", func(v *View) *ObjectName {
		if beans := schedulerBeans(v, ObjectName{}); len(beans) > 0 {
			return &beans[0].Name
		}
		return nil
	}),
	attr("DurableTopicSubscribers", func(v *View) []ObjectName {
		return v.subscriptionNames(func(s *subscription) bool { return s.durable != nil && s.active })
	}),
	attr("InactiveDurableTopicSubscribers", func(v *View) []ObjectName {
		return v.subscriptionNames(func(s *subscription) bool { return !s.active })
	}),
	attr("DynamicDestinationProducers", func(v *View) []ObjectName {
		return v.producerNames(isDynamic)
	}),
}

func countTopics(v *View) int { return v.counts().Topics + v.counts().Advisories }

var usageAttributes = []Attribute{
	writable("MemoryLimit", func(v *View) int64 { return v.status().MemoryLimitBytes },
		setLimit(operate.MemoryUsage)),
	writable("StoreLimit", func(v *View) int64 { return v.status().StoreLimitBytes },
		setLimit(operate.StoreUsage)),
	writable("TempLimit", func(v *View) int64 { return v.status().TempLimitBytes },
		setLimit(operate.TempUsage)),
	attr("JobSchedulerStoreLimit", func(v *View) int64 { return v.settings().SchedulerLimitBytes }),
	attr("MemoryPercentUsage", func(v *View) int {
		return operate.Percent(v.status().MemoryBytes, v.status().MemoryLimitBytes)
	}),
	attr("StorePercentUsage", storePercent),
	attr("TempPercentUsage", tempPercent),
	attr("JobSchedulerStorePercentUsage", schedulerPercent),
}

func storePercent(v *View) int {
	return operate.Percent(v.status().StoreBytes, v.status().StoreLimitBytes)
}

func tempPercent(v *View) int {
	return operate.Percent(v.tempUsage().UsedBytes, v.tempUsage().LimitBytes)
}

func schedulerPercent(v *View) int {
	return operate.Percent(v.counts().ScheduledBytes, v.settings().SchedulerLimitBytes)
}

func setLimit(limit operate.Limit) func(*View, int64) error {
	return func(v *View, bytes int64) error { return v.ops.SetLimit(v.ctx, limit, "", bytes) }
}

// listAttributes returns the lists for one kind of destination, such as Queues, QueueSubscribers
// and QueueProducers.
func listAttributes(prefix string, kind operate.Kind) []Attribute {
	scheme := string(kind) + "://"
	return []Attribute{
		attr(prefix+"s", func(v *View) (names []ObjectName) {
			list := v.destinations(kind)
			for i := range list {
				names = append(names, v.destinationName(parseDestination(list[i].Name)))
			}
			return names
		}),
		attr(prefix+"Subscribers", func(v *View) []ObjectName {
			return v.subscriptionNames(func(s *subscription) bool {
				return s.durable == nil && strings.HasPrefix(s.Destination, scheme)
			})
		}),
		attr(prefix+"Producers", func(v *View) []ObjectName {
			return v.producerNames(func(p *operate.Producer) bool {
				return strings.HasPrefix(p.Destination, scheme)
			})
		}),
	}
}

func namesOf(beans []Bean) (names []ObjectName) {
	for _, b := range beans {
		names = append(names, b.Name)
	}
	return names
}

// uptimeText formats a duration as ActiveMQ does, with its two largest units.
func uptimeText(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	two := func(large, small time.Duration, largeName, smallName string) string {
		if rest := d % large / small; rest > 0 {
			return plural.Of(d/large, largeName) + " " + plural.Of(rest, smallName)
		}
		return plural.Of(d/large, largeName)
	}
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%.3f seconds", d.Seconds())
	case d < time.Hour:
		return plural.Of(d/time.Minute, "minute")
	case d < 24*time.Hour:
		return two(time.Hour, time.Minute, "hour", "minute")
	}
	return two(24*time.Hour, time.Hour, "day", "hour")
}

var brokerOperations = slices.Concat(
	destinationOperations("Queue", operate.Queue),
	destinationOperations("Topic", operate.Topic),
	op(func(v *View, a arguments) ([]*Composite, error) {
		d, err := v.ops.Destination(v.ctx, "queue://"+a.text("name"))
		if err != nil {
			return nil, err
		}
		return browse(destination{v, d}, nil)
	}, "browseQueue(name)"),
	op(createDurable, "createDurableSubscriber(clientId, subscriberName, topicName, selector)"),
	action(func(v *View, a arguments) error {
		_, err := v.ops.RemoveDurable(v.ctx, a.text("clientId"), a.text("subscriberName"))
		return err
	}, "destroyDurableSubscriber(clientId, subscriberName)"),
	op(func(v *View, a arguments) (Nullable, error) {
		for _, c := range v.status().Connectors {
			if strings.HasPrefix(c.Address, strings.ToLower(a.text("type"))+"://") {
				return Nullable(c.Address), nil
			}
		}
		return "", nil
	}, "getTransportConnectorByType(type)"),
	op(func(v *View, a arguments) (bool, error) {
		_, err := v.ops.ChangeConnector(v.ctx, manage.RemoveConnector, a.text("connectorName"))
		return err == nil, ignoreNotFound(err)
	}, "removeNetworkConnector(connectorName)"),
	action(func(v *View, _ arguments) error { return v.ops.ResetStatistics(v.ctx, "") },
		"resetStatistics()"),
	op(func(*View, arguments) (string, error) {
		return "", Forbidden("a connector cannot be added over HTTP or JMX: the broker never uses an" +
			" address that a request names; add it to activemq.xml")
	}, "addConnector(discoveryAddress)", "addNetworkConnector(discoveryAddress)"),
)

// destinationOperations returns addQueue, removeQueue and queryQueues, or those for topics.
func destinationOperations(word string, kind operate.Kind) []Operation {
	scheme := string(kind) + "://"
	return slices.Concat(
		action(func(v *View, a arguments) error { return v.ops.Create(v.ctx, scheme+a.text("name")) },
			"add"+word+"(name)"),
		action(func(v *View, a arguments) error {
			_, err := v.ops.Remove(v.ctx, scheme+a.text("name"), "")
			return ignoreNotFound(err)
		}, "remove"+word+"(name)"),
		op(func(v *View, a arguments) (string, error) { return queryDestinations(v, kind, a) },
			"query"+word+"s(filter, page int, pageSize int)"),
	)
}

// ignoreNotFound is for the operations that ActiveMQ lets succeed if there is nothing to remove.
func ignoreNotFound(err error) error {
	if message.KindOf(err) == message.NotFound {
		return nil
	}
	return err
}

func createDurable(v *View, a arguments) (ObjectName, error) {
	clientID, name, topic := a.text("clientId"), a.text("subscriberName"), a.text("topicName")
	if clientID == "" || name == "" || topic == "" {
		return ObjectName{}, BadRequest("the client id, the subscription and the topic need a name")
	}
	err := v.ops.CreateDurable(v.ctx, clientID, name, topic, a.text("selector"))
	return v.subscriptionName("topic://"+topic, clientID, durableID(clientID, name)), err
}
