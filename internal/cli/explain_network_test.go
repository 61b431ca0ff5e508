package cli

import (
	"crypto/rand"
	"regexp"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/wait"
)

// eventually repeats a command until its output matches, because demand takes time to arrive.
func eventually(t *testing.T, pattern string, args ...string) {
	t.Helper()
	wait.Sparingly(t, wait.Timeout, pattern, func() (string, bool) {
		out, _ := play(t, args...)
		return out, regexp.MustCompile("(?s)" + pattern).MatchString(out)
	})
}

// subscribe opens a consumer that receives nothing beyond its prefetch, and returns its connection.
func subscribe(t *testing.T, url string, d *client.Destination, selector string,
	o ...client.ConsumerOption) *client.Conn {
	t.Helper()
	conn, err := client.Dial(t.Context(), url, client.WithClientID("app-"+rand.Text()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(t.Context()) }) // the context has ended, so it closes at once
	s, err := conn.Session(t.Context(), client.AutoAck)
	if err == nil {
		_, err = s.Consumer(t.Context(), d, append(o, client.WithSelector(selector))...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestExplainFindsMistakesInTheNetwork(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	c := broker.Start(t, broker.Hopwire, broker.Options{Name: "c"})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Connectors: []broker.Connector{
		{Name: "ab", URI: broker.Static(b), Elements: `<dynamicallyIncludedDestinations>
			<queue physicalName="in.>"/></dynamicallyIncludedDestinations>
			<excludedDestinations><queue physicalName="in.secret"/></excludedDestinations>`},
		{Name: "ac", URI: broker.Static(c), Attributes: `staticBridge="true"`,
			Elements: `<staticallyIncludedDestinations><queue physicalName="fixed"/>
			</staticallyIncludedDestinations>`}}})
	subscribe(t, b.URL(), client.Queue("in.red"), "color = 'red'")
	subscribe(t, b.URL(), client.Queue("in.Orders"), "")
	subscribe(t, a.URL(), client.Topic("in.orders"), "")
	for _, queue := range []string{"other", "in.secret", "in.red", "in.orders"} {
		sendTo(t, a.URL(), queue)
	}
	sendTo(t, b.URL(), "back")
	const connector = `<networkConnector> at \S+activemq.xml:\d+`
	for queue, want := range map[string]string{
		"other": `NOT_INCLUDED; the ` + connector + ` includes only queue://in.>; add queue://other.*` +
			`NOT_INCLUDED; the ` + connector + ` has staticBridge="true".*: queue://fixed; add`,
		"in.secret": `EXCLUDED; excludedDestinations of the ` + connector + ` has queue://in.secret`,
		"in.red":    `SELECTOR_NO_MATCH.*consumer ID:\S+ on the peer selects "color = 'red'"`,
		"in.orders": `Note: queue://in.Orders has a consumer on another broker, but names are case-`,
		"back":      `bridge from a is not forwarding: ONE_WAY\n.*duplex="true"`,
	} {
		eventually(t, want, "explain", queue, "--all")
	}
	// No broker has a consumer, so nothing says that the queue should leave a.
	wait.Sparingly(t, wait.Timeout, "no advice on the lists", func() (string, bool) {
		out, _ := play(t, "explain", "other")
		return out, strings.Contains(out, "(NO_CONSUMER)") && !strings.Contains(out, "NOT_INCLUDED")
	})
	subscribe(t, b.URL(), client.Queue("other"), "")
	eventually(t, `\ACause: 1 message on a waits because the consumers are on b, .*NOT_INCLUDED`,
		"explain", "other", "-b", "b")
	if out, _ := play(t, "explain", "other", "-b", "b"); strings.Contains(out, "duplex") {
		t.Errorf("it advises a bridge in the other direction:\n%s", out)
	}
	expect(t, exitDone, `topic://in.orders has 1 consumer, but a queue and a topic are different`,
		"explain", "in.orders")
	expect(t, exitDone, `^\[\n  \{\n    "broker": "b",.*"reason": "ONE_WAY".*\]\n$`, "explain", "back",
		"--json")

	eventually(t, `a -> b +ab +RUNNING +forwarded 0\n  a -> c +ac +RUNNING`, "map")
	eventually(t, `^brokers\n  a +Hopwire, .*\n  b +Hopwire, 1 message, most in`+
		` queue://back \(1, NO_CONSUMER\); 1 warning\n  c +Hopwire, .*\nbridges\n  a -> b +ab +RUNNING`,
		"map", "-b", "b")
	expect(t, exitDone, `^digraph network \{\n.*  "a" -> "b" \[label="ab"\];\n`, "map", "--dot")
	expect(t, exitDone, `"from": "a",\s+"to": "c"`, "map", "--json")
}

func TestActiveMQIsShownAsItsNeighbourSeesItAndIsNeverAsked(t *testing.T) {
	t.Parallel()
	amq := broker.Start(t, broker.ActiveMQ, broker.Options{Name: "amq"})
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Connectors: []broker.Connector{
		{Name: "to-amq", URI: broker.Static(amq), Attributes: `duplex="true"`}}})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Connectors: []broker.Connector{
		{Name: "ab", URI: broker.Static(b)}}})
	subscribe(t, amq.URL(), client.Queue("colors"), "color = 'red'")
	sendTo(t, a.URL(), "colors")
	eventually(t, `broker amq  queue://colors: 1 consumer, according to its advisories\n  consumer`+
		` ID:\S+, selector "color = 'red'"`, "explain", "colors", "-b", "a")
	eventually(t, `amq +ActiveMQ, not asked\n.*b <-> amq +to-amq +RUNNING[^\n]*\n$`, "map", "-b", "a")
	expect(t, exitFailed, `^Tracing is off on a, b\.`, "trace", "ID:1", "-b", "a")

	expect(t, exitDone, "sent", "producer", "--brokerUrl="+amq.URL(), "--messageCount=1", "after")
	expect(t, exitDone, "test message", "consumer", "--brokerUrl="+b.URL(), "--messageCount=1",
		"--wait="+wait.Timeout.String(), "after")
	expect(t, exitDone, `"reconnects": 0`, "status", "-b", "b", "--json")
}

func TestExplainNamesTheSettingsInWhichBrokersDiffer(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Policy: `<policyEntry queue=">"/>`})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a",
		Policy:     `<policyEntry queue=">" queuePrefetch="1"/>`,
		Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}}})
	sendTo(t, a.URL(), "orders")
	eventually(t, `differently:\n  queuePrefetch: 1 on a; the default on b\n\z`, "explain", "orders")
	expect(t, exitDone, `"differences": \[\s+\{\s+"setting": "queuePrefetch"`, "explain", "orders",
		"--json")
}
