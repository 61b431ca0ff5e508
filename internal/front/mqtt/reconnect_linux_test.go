package mqtt_test

import (
	"strconv"
	"testing"

	raw "hopwire/test/kit/mqttraw"
)

func TestTheLastPacketsOfAConnectionPrecedeTheNextConnection(t *testing.T) {
	const (
		rounds        = 100
		sessionExpiry = "\x11"
	)
	b := start(t, "", "")
	watcher := b.open(raw.Login{})
	watcher.Subscribe("meter/#", 0)
	for i := range rounds {
		// open checks that the previous DISCONNECT has ended the session.
		c := b.open(raw.Login{Version: 5, ID: "meter", Resume: true, WillTopic: "meter/will",
			Properties: sessionExpiry + raw.Long(60)})
		c.Send(c.Message(raw.QoS0, 0, "meter/1", strconv.Itoa(i)),
			raw.Packet(raw.Disconnect, "\x00", raw.Sized(sessionExpiry, raw.Long(0))))
		c.Close()
	}
	for i := range rounds {
		watcher.Expect(watcher.Message(raw.QoS0, 0, "meter/1", strconv.Itoa(i)))
	}
	watcher.Ping()
}
