package mesh

import (
	"fmt"
	"strings"
	"testing"

	raw "hopwire/test/kit/mqttraw"
)

// groupPermissions lets the bridge read only jobs.open, and do anything else.
const groupPermissions = `<plugins><simpleAuthenticationPlugin><users>
	<authenticationUser username="app" password="p" groups="apps"/>
	<authenticationUser username="net" password="p" groups="nets"/></users>
	</simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap><authorizationEntries>
	<authorizationEntry topic=">" read="apps" write="apps,nets" admin="apps,nets"/>
	<authorizationEntry topic="ActiveMQ.Advisory.>" read="nets"/>
	<authorizationEntry topic="jobs.open" read="nets"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

func TestMembersOnTwoBrokersAreOneGroupWithinTheBridgesPermissions(t *testing.T) {
	var addresses []string
	a, b := plan(t, "a"), plan(t, "b")
	for _, n := range []*node{a, b} {
		address := strings.TrimPrefix(plan(t, "").url, "tcp://")
		addresses = append(addresses, address)
		n.ports = `<transportConnector name="mqtt" uri="mqtt://` + address + `"/>`
		n.elements, n.data = groupPermissions, t.TempDir()
	}
	a.link(static(b.start()), duplex, `userName="net" password="p"`).start()
	open := func(broker int, id string) *raw.Client {
		return raw.Open(t, addresses[broker], raw.Login{Version: 5, ID: id, User: "app", Password: "p",
			Properties: "\x21" + raw.Short(1)}, false) // Receive Maximum
	}
	take := func(c *raw.Client, topic, payload string) (acknowledge func()) {
		t.Helper()
		rest := c.ExpectStart(raw.QoS1, raw.Text(topic))
		if !strings.HasSuffix(rest, payload) {
			t.Fatalf("got %q, want %s", rest, payload)
		}
		return func() { c.Send(raw.Packet(raw.PubAck, rest[:2])) }
	}
	inFlight := func(n int) {
		t.Helper()
		until(t, fmt.Sprint(n), func() string { return fmt.Sprint(a.status().Subscriptions[0].InFlight) })
	}
	near, far, publisher := open(0, "near"), open(1, "far"), open(0, "publisher")
	near.Subscribe("$share/g/jobs/+", 1)
	publisher.Publish(raw.QoS1, "jobs/open", "first")
	finishFirst := take(near, "jobs/open", "first")

	far.Subscribe("$share/g/jobs/+", 1)
	publisher.Publish(raw.QoS1, "jobs/secret", "second")
	publisher.Publish(raw.QoS1, "jobs/open", "third")
	take(far, "jobs/open", "third")()
	publisher.Publish(raw.QoS1, "jobs/open", "fourth")
	take(far, "jobs/open", "fourth")
	inFlight(2)

	b.stop()
	finishFirst()
	take(near, "jobs/secret", "second")()
	b.start() // until then, the fourth is in doubt
	take(near, "jobs/open", "fourth")()
	inFlight(0)
	near.Ping()
}
