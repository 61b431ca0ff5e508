package inspect

import (
	"cmp"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// This file finds a service that wants the messages of a virtual topic, and has named something
// else than its queue. The topic's other services may work, so no message need be left over.

// missedVirtualTopic returns the virtual topic that the subscribers of d have probably meant, or
// nil. The topic's name is that of d, or ends it.
func (j *judge) missedVirtualTopic(d *dest.Destination) *dest.Destination {
	for rest, hasMore := d.Name.Name, true; hasMore; _, rest, hasMore = strings.Cut(rest, ".") {
		topic := j.Dests.Find(message.Destination{Kind: message.Topic, Name: rest})
		if topic == nil || topic == d || !topic.IsVirtual() || topic.Counts.Enqueued == 0 {
			continue
		}
		if topic.Traffic.In.Silence(j.now) < recentPublish && j.misnaming(d.Name, topic) != "" {
			return topic
		}
	}
	return nil
}

// misnaming says why a name is not that of a virtual topic's queue. It returns "" if the name is
// right, or does not look like an attempt at such a name.
func (in *Inspector) misnaming(name message.Destination, topic *dest.Destination) string {
	table := in.Dests.Virtual()
	rule := table.TopicRuleOf(topic.Name)
	if rule == nil || table.Feeder(name) != nil {
		return ""
	}
	service, isAttempt := serviceIn(name.Name, topic.Name.Name, rule)
	right := virtual.QueueFor(rule, cmp.Or(service, "SERVICE"), topic.Name.Name)
	// A service that reads its queue may have further ones, for example for retries.
	if q := in.Dests.Find(right); !isAttempt || (q != nil && q.HasSubscribers()) {
		return ""
	}
	if name.IsTopic() {
		return "the service subscribes to a topic, but the virtual topic fills the queue " + right.Name
	}
	return "the virtual topic fills only queues with names such as " + right.Name
}

// serviceIn returns the service in a name that begins like the queues of a virtual topic, or like
// ActiveMQ's default for them. The service is "" if the name has none.
func serviceIn(name, topic string, rule *policy.VirtualTopic) (service string, isAttempt bool) {
	if name == topic { // with a rule for all topics, a queue may share a topic's name on purpose
		_, isAttempt = cutPrefixFold(name, virtualTopicPrefix)
		return "", isAttempt
	}
	stem, hasTopic := strings.CutSuffix(name, "."+topic)
	first, rest, _ := strings.Cut(stem+".", ".")
	ownFirst, _, _ := strings.Cut(rule.Prefix, ".")
	isAttempt = strings.EqualFold(first, ownFirst) || strings.EqualFold(first+".", consumerQueuePrefix)
	service, _, _ = strings.Cut(rest, ".")
	return service, hasTopic && isAttempt
}
