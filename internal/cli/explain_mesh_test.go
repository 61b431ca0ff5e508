package cli

import (
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

func TestExplainThroughOneHostNamesTheUserThatAnotherHostRefuses(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	m := newGeneratedMesh(t, 2)
	m.start()
	repeatUntil(t, exitDone, `\A(broker [^\n]*\n){2}all brokers`,
		always(m.asOperator("list", "queues", "--all-brokers")...))
	expect(t, exitFailed, `invalid`, "send", "orders", "text", "--broker",
		"ssl://"+m.hosts[1]+":61617", "--user", "billing", "--password-file",
		m.dir+"/applications/password", "--ca", m.dir+"/applications/ca.pem")
	repeatUntil(t, exitDone, m.withHosts(`login on HOST1\n[^\n]* of user billing at `),
		always(m.asOperator("explain")...))
}

func TestExplainListsTheConsumersOfTheAskedBrokerToo(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Connectors: []broker.Connector{
		{Name: "ab", URI: broker.Static(b)}}})
	subscribe(t, a.URL(), client.Queue("colors"), "color = 'red'")
	subscribe(t, b.URL(), client.Queue("colors"), "color = 'blue'")
	eventually(t, `broker a .*  consumer [^\n]*'red'"\nbroker b .*  consumer [^\n]*'blue'"`,
		"explain", "colors", "-b", "a")
}
