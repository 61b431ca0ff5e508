package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage/operate"
	"hopwire/test/interop/broker"
)

func TestMessagesAreMovedCopiedAndRetried(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true})
	at := "--brokerUrl=" + a.URL()
	expect(t, exitDone, `sent 30`, "producer", at, "--messageCount", "30", "Q")
	expect(t, exitDone, `sent 5`, "producer", at, "--messageCount", "5", "--messagePriority=9", "Q")
	expect(t, exitDone, `^broker a: queue://Q: 5 messages moved to queue://URGENT\n$`,
		"move", "Q", "URGENT", "--selector", "JMSPriority = 9")
	expect(t, exitDone, `: 10 messages copied to queue://SAMPLE\n$`, "copy", "Q", "SAMPLE",
		"--limit=10")
	expect(t, exitDone, `: 5 messages retried\n$`, "retry", "URGENT")
	expect(t, exitDone, `: 0 messages retried; not retried: 35 that did not come from another queue`+
		`.*may not write to`, "retry", "Q")
	expect(t, exitUsage, `nothing was changed`, "purge", "Q", "-s", "JMSPriority = 9")
	expect(t, exitDone, `: 35 messages would be deleted\n`, "purge", "Q", "--dry-run")
	expect(t, exitDone, `: 35 messages would be moved to queue://R\n`, "move", "Q", "R", "-n",
		"--since=10 minutes ago")
	expect(t, exitDone, `: 0 messages deleted\n`, "purge", "Q", "--until=1h", "-f")
	expect(t, exitDone, `queue://Q: 0 messages`, "browse", at, "Q", "--count", "--until=yesterday")
	expect(t, exitDone, `queue://Q: 35 messages`, "browse", at, "Q", "--count", "--since=yesterday")
	expect(t, exitDone, `: 3 messages copied`, "copy", "Q", "SAMPLE2", "--limit=3", "--rate=6000/min")
	expect(t, exitUsage, `--rate: "0" is not a rate`, "retry", "Q", "--rate=0")
	expect(t, exitUsage, `--since: "" is not a time`, "purge", "Q", "--since=", "-f")
	expect(t, exitDone, `: 5 messages deleted\n$`, "purge", "Q", "-s", "JMSPriority = 9", "-f")
	expect(t, exitFailed, `no waiting message of queue://Q has that id`, "purge", "Q", "--id=", "-f")
	expect(t, exitUsage, `--selector is empty`, "purge", "Q", "--selector= ", "-f")
	expect(t, exitUsage, `--selector: `, "move", "Q", "R", "-s", "a ==")
	expect(t, exitUsage, `--limit must be`, "move", "Q", "R", "--limit=0")
	expect(t, exitFailed, `topic://T has no subscriber`, "move", "Q", "topic://T")
	expect(t, exitDone, `received 0`, "consumer", at, "topic://T", "--durable", "--clientId=me",
		"--selector", "JMSPriority = 9", "--wait=10ms")
	expect(t, exitDone, `sent 2`, "producer", at, "--messageCount", "2", "--messagePriority=9", "Q")
	expect(t, exitDone, `2 messages moved to topic://T; not moved: 30 that no selector`,
		"move", "Q", "topic://T")
	expect(t, exitDone, `^broker a: queue://Q is paused`, "pause", "Q")
	expect(t, exitDone, `received 0`, "consumer", at, "Q", "--wait=50ms")
	expect(t, exitDone, `queue://Q .*PAUSED`, "status")
	expect(t, exitDone, `^broker a: queue://Q is resumed`, "resume", "Q")
	a.Kill9()
	a.Restart()
	expect(t, exitDone, `^queue://Q: 30 messages\nqueue://SAMPLE: 10 messages\n$`, "browse", "--count",
		"--amqurl="+a.URL(), "Q", "SAMPLE")
}

func TestClientsAreListedAndDisconnected(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a"})
	ctx := t.Context()
	conn, err := client.Dial(ctx, a.URL(), client.WithClientID("shop\x1b[2J"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.ClientAck)
	if err != nil {
		t.Fatal(err)
	}
	c, err := s.Consumer(ctx, client.Queue("orders.*"), client.WithSelector("JMSPriority > 1"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err = s.Producer(ctx, client.Topic("news")); err != nil {
		t.Fatal(err)
	}
	sendTo(t, a.URL(), "orders.eu")
	if _, err := c.Receive(ctx); err != nil {
		t.Fatal(err)
	}
	expect(t, exitDone, `queue://orders.\* +shop\\x1b\[2J +- +tcp://\S+ +\d+ +1 +0 +selector JMSPri`,
		"list", "consumers", "-d", "orders.eu")
	expect(t, exitDone, `^broker a  consumers: 0\n$`, "list", "consumers", "-d", "topic://orders.eu")
	expect(t, exitDone, `topic://news +shop`, "list", "producers")
	expect(t, exitDone, `^broker a  queues: 1\n +name +messages +in/s +out/s +oldest +stored .*\n`+
		` +queue://orders.eu +1 `, "list", "queues", "--sort", "messages", "--limit", "1")
	expect(t, exitDone, `topics: 1\n.*\n +topic://news +0 `, "list", "topics", "-d", "news")
	expect(t, exitDone, `connections: 1\n.*\n +shop\S+ +- +OpenWire `, "list", "connections", "--sort",
		"unacknowledged", "--limit", "1")
	expect(t, exitUsage, `--sort for durables takes one of name, `, "list", "durables", "--sort", "x")
	expect(t, exitUsage, `list takes queues, .* hopwire status`, "list")
	text, _ := play(t, "list", "connections", "--json", "-d", "topic://news")
	var lists []command.Listing[operate.Connection]
	if err := json.Unmarshal([]byte(text), &lists); err != nil || len(lists[0].Items) != 1 ||
		lists[0].Items[0].Unacknowledged != 1 {
		t.Fatalf("%v: %s", err, text)
	}
	expect(t, exitFailed, `has a connection nobody`, "disconnect", "nobody")
	expect(t, exitDone, `closed the connection of ID:`, "disconnect", lists[0].Items[0].ID)
	expect(t, exitDone, `: 1 message moved`, "move", "orders.eu", "back")
}

func TestHealthFailsWhileABridgeIsDown(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	b.Kill9()
	broker.Start(t, broker.Hopwire, broker.Options{Name: "a",
		Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}}})
	expect(t, exitFailed, `^broker a is not healthy\n  bridge: ab to `, "health")
	expect(t, exitFailed, `"healthy": false`, "health", "--json")
	expect(t, exitUnavailable, `no broker named b`, "health", "-b", "b")
	expect(t, exitDone, ``, "connector", "stop", "ab")
	expect(t, exitDone, `^broker a is healthy\n$`, "health")
}

func TestHealthFailsWhileNobodyCanLogIn(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a",
		Plugins: `<jaasAuthenticationPlugin configuration="r"/>`})
	expect(t, exitFailed, `login: \S+login.config: cannot read the file`, "health")
	expect(t, exitDone, `login.config: cannot read the file`, "status")
	if err := os.WriteFile(filepath.Join(a.Dir(), "login.config"),
		[]byte("r { org.apache.activemq.jaas.GuestLoginModule required; };"), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, exitDone, `is healthy`, "health")
}

func TestHelpExplainsAReasonCode(t *testing.T) {
	t.Parallel()
	expect(t, exitDone, `^NO_CONSUMER: .*\n(.*\n)?To fix: connect`, "help", "no_consumer")
	expect(t, exitDone, `^EXPIRED: `, "help", "EXPIRED")
	expect(t, exitUsage, `unknown command NO_SUCH`, "help", "NO_SUCH")
}

func TestLinesAndPropertiesAreSentAndBrowsedAsJSON(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a"})
	at := "--brokerUrl=" + a.URL()
	var out strings.Builder
	if code := runMain(t, []string{"producer", at, "Q", "--stdin", "-p", "n:int=7", "-p", "s=a=b,c",
		"-p",
		"JMSCorrelationID=c1"}, strings.NewReader("one\r\n\nthree"), &out, &out); code != exitDone {
		t.Fatal(out.String())
	}
	expect(t, exitDone, `^\{"headers":\{"JMSCorrelationID":"c1",.*`+
		`"properties":\{"n":"7","s":"a=b,c"\},`+
		`"text":"one"\}\n.*"text":""\}\nqueue://Q: at least 2 messages; there are more than --limit\n$`,
		"browse", at, "Q", "--json", "--limit=2", "--msgsel", "n > 6")
	expect(t, exitDone, `^queue://Q: 3 messages\n$`, "browse", at, "Q", "--count", "--limit=3")
	expect(t, exitUsage, `--property n:int=x: the value is not of that type`, "producer", "-p",
		"n:int=x")
	expect(t, exitUsage, `--property n: write NAME=VALUE`, "producer", "-p", "n")
}

func TestScheduledMessagesAreListed(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
		Attributes: `schedulerSupport="true"`})
	for queue, count := range map[string]string{"A": "300", "B": "1"} {
		expect(t, exitDone, `sent `+count, "producer", "--brokerUrl="+a.URL(), "--messageCount", count,
			"-p", "AMQ_SCHEDULED_CRON=0 0 29 2 *", queue)
	}
	expect(t, exitDone, `^broker a  jobs: 301\n`, "list", "jobs")
	expect(t, exitDone, `jobs: 1\n.*\n  queue://B +\d{4}-02-29T00:00:00\S+ +ID:\S+ +cron 0 0 29 2`+
		` \*\n$`,
		"list", "jobs", "-d", "B")
}
