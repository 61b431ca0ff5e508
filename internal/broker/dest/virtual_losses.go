package dest

import (
	"slices"

	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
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
	// With mqtt-virtual-topic-subscriptions, each ordinary MQTT topic is a virtual topic.
	if _, isOfMQTT := m.Property(mqttProperty); isOfMQTT {
		return
	}
	f := failure.Failure{Reason: message.NoTarget, Dest: d.Name, IsOfSubject: true,
		Summary: "messages were dropped because no target of the composite destination has a subscriber",
		Fix:     "start a subscriber, or forward to a queue, which keeps the messages"}
	if rules, _ := d.r.virtual.table.RulesOf(d.Name); len(rules.Topics) > 0 {
		f.Summary = "messages were dropped because the virtual topic has no queue and no subscriber"
		f.Fix = "let each service consume from its queue, " +
			virtual.QueueFor(&rules.Topics[0], "SERVICE", d.Name.Name).Name + "; declare that queue in" +
			" <destinations>, so that it collects messages before the service starts"
	}
	d.r.rt.Fail(f)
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
