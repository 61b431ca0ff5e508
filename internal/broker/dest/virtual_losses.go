package dest

import (
	"slices"

	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// A virtual destination confirms a persistent message even if nobody gets a copy, as in ActiveMQ.
// Such a message leaves nothing behind that could be explained later, so it is counted here.

// mqttProperty is in each message of an MQTT client.
const mqttProperty = "ActiveMQ.MQTT.QoS"

// isTaken reports whether a queue, a subscriber or a bridge is offered the copy for a target.
func (r *Registry) isTaken(c virtual.Target, m *message.Message) bool {
	return !c.To.IsTopic() || !r.Get(c.To).Unsubscribed() || recovery.Marked(m)
}

// countIfUntaken counts a client's persistent message if none of its copies goes anywhere. A peer's
// message does not count, because an earlier broker may have made a copy.
func (d *Destination) countIfUntaken(m *message.Message, copies []virtual.Target) {
	isTaken := func(c virtual.Target) bool { return d.r.isTaken(c, m) }
	if !m.Persistent || len(m.BrokerPath) > 0 || slices.ContainsFunc(copies, isTaken) {
		return
	}
	d.CountReason(message.NoTarget, 1)
	rule := d.r.virtual.table.TopicRuleOf(d.Name)
	switch {
	case rule == nil:
		d.r.rt.Fail(failure.Failure{Reason: message.NoTarget, Dest: d.Name, IsOfSubject: true,
			Summary: "messages were dropped because no forwardTo destination has a subscriber",
			Fix:     "start a subscriber, or forward to a queue, which keeps the messages"})
	case !mayBeOrdinary(rule, m):
		queue := virtual.QueueFor(rule, "SERVICE", d.Name.Name)
		d.r.rt.Fail(failure.Failure{Reason: message.NoTarget, Dest: d.Name, IsOfSubject: true,
			Summary: "messages were dropped because the virtual topic has no queue and no subscriber",
			Fix: "let each service consume from its queue, " + queue.Name + "; declare that queue in" +
				" <destinations>, so that it collects messages before the service starts"})
	}
}

// mayBeOrdinary reports whether a message's sender may take its virtual topic for an ordinary one.
// A rule can make all topics virtual, and mqtt-virtual-topic-subscriptions does so for MQTT.
func mayBeOrdinary(rule *policy.VirtualTopic, m *message.Message) bool {
	_, isOfMQTT := m.Property(mqttProperty)
	return isOfMQTT || rule.Name == ">"
}

// countIfUnattended counts a persistent message that selectorAware keeps from a queue, unless the
// selector of a consumer, or of the cache, has refused the message.
func (d *Destination) countIfUnattended(m *message.Message) {
	hasSelector := d.HasConsumersAnywhere() || len(d.r.virtual.selectors[d.Name.Name]) > 0
	if m.Persistent && !hasSelector {
		d.CountReason(message.QueueSkipped, 1)
		d.r.rt.Fail(failure.Failure{Reason: message.QueueSkipped, Dest: d.Name, IsOfSubject: true})
	}
}
