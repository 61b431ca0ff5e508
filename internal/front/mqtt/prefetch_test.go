package mqtt_test

import (
	"slices"
	"strings"
	"testing"

	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
)

func topicPolicy(attributes string) string {
	return `<destinationPolicy><policyMap><policyEntries><policyEntry topic=">" ` + attributes +
		`/></policyEntries></policyMap></destinationPolicy>`
}

func TestThePrefetchOfTheConnectorWinsOverAPolicy(t *testing.T) {
	b := start(t, "?transport.activeMQSubscriptionPrefetch=1000", topicPolicy(""))
	c := b.open(raw.Login{ID: "collector", Resume: true})
	c.Subscribe("sensors/#", 1)
	b.publish(raw.QoS1, "sensors/1", slices.Repeat([]string{"m"}, 101)...)
	for id := 1; id <= 101; id++ {
		c.Expect(c.Message(raw.QoS1, id, "sensors/1", "m"))
	}
}

func TestAPrefetchOfZeroInAPolicyIsOne(t *testing.T) {
	b := start(t, "", topicPolicy(`topicPrefetch="0" durableTopicPrefetch="0"`))
	durable, plain := b.open(raw.Login{ID: "d", Resume: true}), b.open(raw.Login{})
	durable.Subscribe("t", 1)
	plain.Subscribe("t", 0)
	b.publish(raw.QoS1, "t", "a", "b")
	plain.Expect(plain.Message(raw.QoS0, 0, "t", "a"), plain.Message(raw.QoS0, 0, "t", "b"))
	durable.Expect(durable.Message(raw.QoS1, 1, "t", "a"))
	durable.Ping()
	durable.Send(raw.Ack(raw.PubAck, 1))
	durable.Expect(durable.Message(raw.QoS1, 2, "t", "b"))
}

func TestExplainNamesThePrefetchAndCountsOnlyTheTopicsOwnMessages(t *testing.T) {
	b := start(t, "?transport.activeMQSubscriptionPrefetch=1", "")
	b.open(raw.Login{ID: "collector", Resume: true}).Subscribe("sensors/#", 1)
	b.publish(raw.QoS1, "sensors/1", "a", "b", "c")
	b.publish(raw.QoS1, "sensors/2", "d", "e")
	x := must.Get(b.Explain(t.Context(), "topic://sensors.2", ""))(t)
	if x.Destination.Size != 2 || len(x.Rows) != 1 || x.Rows[0].Count != 2 ||
		!strings.Contains(x.Rows[0].Releases, "transport.activeMQSubscriptionPrefetch") {
		t.Errorf("got %+v, want two messages and advice that names the prefetch", x)
	}
}
