package released

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/server"
	raw "hopwire/test/mqttraw"
)

func TestAStoreWithMQTTSessionsAndRetainedMessagesResumesThem(t *testing.T) {
	t.Parallel()
	data := unpack(t, "format8-mqtt")
	setup, err := server.Parse(filepath.Join(data, "mqtt.xml"), fmt.Sprintf(
		`<broker xmlns="http://activemq.apache.org/schema/core">
		<persistenceAdapter><kahaDB directory=%q/></persistenceAdapter>
		<transportConnectors><transportConnector uri="mqtt://127.0.0.1:0"/></transportConnectors>
		</broker>`, filepath.Join(data, "mqtt")),
		server.Options{NoControl: true, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	check(t, err)
	b, err := setup.Start(t.Context())
	check(t, err)
	t.Cleanup(func() {
		b.Stop()
		check(t, b.Wait())
	})
	c := raw.Open(t, strings.TrimPrefix(b.Connectors()[0].Address, "mqtt://"),
		raw.Login{Version: 5, ID: "meter", Resume: true}, true)
	const identifier = "\x0b\x07"
	c.Expect(raw.Ack(raw.PubRel, 1), c.Message(raw.QoS2|raw.Dup, 2, "in/b", "sent", identifier))
	c.Publish(raw.QoS2|raw.Dup, "in/c", "received before")
	c.Ping()
	c.Subscribe("state", 1)
	c.Expect(c.Message(raw.QoS1|raw.Retain, 3, "state", "retained"))
}
