package mesh

import (
	"encoding/binary"
	"strings"
	"testing"

	"hopwire/test/kit/mqttraw"
)

// withMQTT adds an MQTT connector, and returns a function that connects a new client to it.
func (n *node) withMQTT() func(id string) *mqttraw.Client {
	address := strings.TrimPrefix(plan(n.t, "mqtt").url, "tcp://")
	n.ports = `<transportConnector name="mqtt" uri="mqtt://` + address + `"/>`
	return func(id string) *mqttraw.Client {
		return mqttraw.Open(n.t, address, mqttraw.Login{Version: 5, ID: id}, false)
	}
}

func TestEachSubscriberOfASpokeGetsTheRetainedMessagesOfAnother(t *testing.T) {
	const retained, expiry, ifNew, never = mqttraw.QoS0 | mqttraw.Retain, "\x02", 0x10, 0x20
	hub, a, b := plan(t, "hub").start(), plan(t, "a"), plan(t, "b")
	atA, atB := a.withMQTT(), b.withMQTT()
	b.link(static(hub), duplex).start().shows("hub")
	a.link(static(hub), duplex).start().shows("hub")
	large := strings.Repeat("0123456789", 100_000) // several windows of the link
	publisher := atA("publisher")
	publisher.Publish(mqttraw.QoS1|mqttraw.Retain, "large", large)
	publisher.Publish(mqttraw.QoS1|mqttraw.Retain, "brief", "x", expiry+mqttraw.Long(3600))

	var subscribers []*mqttraw.Client
	for _, id := range []string{"first", "second"} {
		c := atB(id)
		c.Subscribe("large", ifNew)
		c.Expect(c.Message(retained, 0, "large", large))
		c.Subscribe("large", ifNew)
		c.Subscribe("large/#", never)
		subscribers = append(subscribers, c)
	}
	third := atB("third")
	third.Subscribe("brief", 0)
	rest := third.ExpectStart(retained, mqttraw.Text("brief")+"\x05"+expiry)
	if left := binary.BigEndian.Uint32([]byte(rest)); left > 3600 || left < 3000 {
		t.Errorf("the message expires in %d s, want almost 3600", left)
	}
	for _, c := range append(subscribers, third) {
		c.Ping() // nothing else has come
	}
}
