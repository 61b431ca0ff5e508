package mesh

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/kit/mqttraw"
)

// mqttPort gives a broker an MQTT port, and returns its address.
func (n *node) mqttPort() string {
	address := strings.TrimPrefix(plan(n.t, "").url, "tcp://")
	n.ports += `<transportConnector name="mqtt" uri="mqtt://` + address + `"/>`
	return address
}

func TestASessionFollowsItsDeviceAcrossAHub(t *testing.T) {
	hub, a, b := plan(t, "hub"), plan(t, "a"), plan(t, "b")
	atA, atB := a.mqttPort(), b.mqttPort()
	hub.start()
	a.link(static(hub), `duplex="true"`).start()
	b.link(static(hub), `duplex="true"`).start()
	hub.shows("a", "b")
	a.shows("hub")
	b.shows("hub")

	const sessionExpiry, takenOver = "\x11", "\x8e"
	login := mqttraw.Login{Version: 5, ID: "device", Resume: true,
		Properties: sessionExpiry + mqttraw.Long(3600)}
	old := mqttraw.Open(t, atA, login, false)
	old.Subscribe("commands", 1)
	// The long filters make the session larger than one command between brokers.
	for i := range 10 {
		old.Subscribe(fmt.Sprint(i, strings.Repeat("/ü", 800)), 0)
	}
	publisher := mqttraw.Open(t, atA, mqttraw.Login{ID: "publisher"}, false)
	publisher.Publish(mqttraw.QoS1, "commands", "unacknowledged")
	old.Expect(old.Message(mqttraw.QoS1, 1, "commands", "unacknowledged"))

	// On a busy machine the connect may not wait for the session, so only its arrival is certain.
	moved := mqttraw.Dial(t, atB)
	moved.Send(moved.Connect(login))
	moved.ExpectStart(mqttraw.ConnAck, "")
	old.ExpectStart(mqttraw.Disconnect, takenOver)
	expect := func(payload string) {
		if _, body := moved.Next(); !strings.HasSuffix(body, payload) {
			t.Fatalf("got %q, want the message %q", body, payload)
		}
	}
	expect("unacknowledged")
	publisher.Publish(mqttraw.QoS1, "commands", "later")
	expect("later")
}
