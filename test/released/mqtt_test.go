package released

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	raw "hopwire/test/kit/mqttraw"
)

func TestAStoreWithMQTTSessionsAndRetainedMessagesResumesThem(t *testing.T) {
	t.Parallel()
	data := unpack(t, "format8-mqtt")
	b := inproc.Start(t, fmt.Sprintf(
		`<broker xmlns="http://activemq.apache.org/schema/core">
		<persistenceAdapter><kahaDB directory=%q/></persistenceAdapter>
		<transportConnectors><transportConnector uri="mqtt://127.0.0.1:0"/></transportConnectors>
		</broker>`, filepath.Join(data, "mqtt")),
		server.Options{Log: inproc.Log(t.Output())})
	c := raw.Open(t, strings.TrimPrefix(b.Connectors()[0].Address, "mqtt://"),
		raw.Login{Version: 5, ID: "meter", Resume: true}, true)
	const identifier = "\x0b\x07"
	c.Expect(raw.Ack(raw.PubRel, 1), c.Message(raw.QoS2|raw.Dup, 2, "in/b", "sent", identifier))
	c.Publish(raw.QoS2|raw.Dup, "in/c", "received before")
	c.Ping()
	c.Subscribe("state", 1)
	c.Expect(c.Message(raw.QoS1|raw.Retain, 3, "state", "retained"))
}
