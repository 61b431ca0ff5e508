package released

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
)

// killedPair has the stores of two linked brokers, a and b; testdata/README.md lists their content.
const killedPair = "format11-0.4.0"

func TestAReleasedStoreKeepsItsBlobsItsPauseAndItsDeliveryMarks(t *testing.T) {
	t.Parallel()
	b := start(t, unpack(t, killedPair), "a", "", "reader")
	b.expectQueue("large", body(5000), body(200_000), body(5000), body(200_000))

	got := b.expectQueue("gaps", "passed over", "delivered")
	if got[0].Redelivered() || !got[1].Redelivered() {
		t.Errorf("redelivered = %v, %v; want false, true", got[0].Redelivered(), got[1].Redelivered())
	}

	destinations := must.Get(b.Status(b.ctx))(t).Destinations
	if !slices.ContainsFunc(destinations, func(d manage.Destination) bool {
		return d.Name == "queue://paused" && d.Paused && d.Size == 1
	}) {
		t.Errorf("destinations = %+v, want a paused queue with one message", destinations)
	}
}

func TestAReleasedPairSettlesItsLoansAndPublishesItsWill(t *testing.T) {
	t.Parallel()
	data := unpack(t, killedPair)
	urlOfA, mqttOfA := startWithMQTT(t, data, "a", "")
	_, mqttOfB := startWithMQTT(t, data, "b", `<networkConnectors>
		<networkConnector name="next" duplex="true" uri="static:(`+urlOfA+`)"/></networkConnectors>`)

	// The message "consumed" is older, so it would come first if b had forgotten it.
	worker := raw.Open(t, mqttOfB, raw.Login{ID: "worker", Resume: true}, true)
	if _, got := worker.Next(); !strings.HasSuffix(got, "lent") {
		t.Errorf("the member's first packet = %q, want the message \"lent\"", got)
	}

	watcher := raw.Open(t, mqttOfA, raw.Login{ID: "watcher"}, false)
	watcher.Subscribe("state", 0)
	if _, got := watcher.Next(); got != raw.Text("state")+"offline" {
		t.Errorf("the subscriber's first packet = %q, want the will \"offline\"", got)
	}
}

// startWithMQTT starts a broker on its store below data, with further elements of <broker>.
func startWithMQTT(t *testing.T, data, name, elements string) (url, mqttAddress string) {
	t.Helper()
	b := inproc.Start(t, fmt.Sprintf(
		`<broker xmlns="http://activemq.apache.org/schema/core" brokerName=%q>%s
		<persistenceAdapter><kahaDB directory=%q/></persistenceAdapter>
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/>
		<transportConnector uri="mqtt://127.0.0.1:0"/></transportConnectors>
		</broker>`, name, elements, filepath.Join(data, name)),
		server.Options{Log: inproc.Log(t.Output())})
	return b.URL(), strings.TrimPrefix(b.Connectors()[1].Address, "mqtt://")
}
