package cli

import (
	"bufio"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// stompClient sends exact STOMP frames.
type stompClient struct {
	t *testing.T
	net.Conn
	in *bufio.Reader
}

func startWithSTOMP(t *testing.T) (*broker.Broker, func() *stompClient) {
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Protocols: []string{"stomp"}})
	return b, func() *stompClient {
		conn := must.Get(net.Dial("tcp", fmt.Sprint("127.0.0.1:", b.PortOf("stomp"))))(t)
		t.Cleanup(func() { _ = conn.Close() }) // the test may have closed it
		c := &stompClient{t, conn, bufio.NewReader(conn)}
		c.write("CONNECT\naccept-version:1.2\nhost:b\n\n")
		c.await("CONNECTED")
		return c
	}
}

func (c *stompClient) write(frame string) {
	c.t.Helper()
	must.Get(c.Write([]byte(frame + "\x00")))(c.t)
}

// await returns the next frame that begins with a command.
func (c *stompClient) await(command string) string {
	c.t.Helper()
	must.OK(c.t, c.SetReadDeadline(time.Now().Add(wait.Timeout)))
	for {
		frame := strings.TrimLeft(must.Get(c.in.ReadString(0))(c.t), "\n")
		if strings.HasPrefix(frame, command) {
			return frame
		}
	}
}

func (c *stompClient) subscribe(queue, headers string) {
	c.t.Helper()
	c.write("SUBSCRIBE\nid:1\nack:client-individual\ndestination:/queue/" + queue + "\n" + headers +
		"\n")
}

func TestEveryViewFlagsAHungConsumerAndAnOpenTransactionInTheTermsOfSTOMP(t *testing.T) {
	t.Parallel()
	b, connect := startWithSTOMP(t)
	eventually(t, `\ANothing needs attention on broker b\.\n\z`, "explain")
	expect(t, exitDone, `sent 5`, "producer", "--brokerUrl="+b.URL(), "hung", "--messageCount=5")
	hung, idle, producer, waiting := connect(), connect(), connect(), connect()
	hung.subscribe("hung", "")
	for range 5 {
		hung.await("MESSAGE")
	}
	idle.subscribe("hung", "")
	waiting.subscribe("open", "")
	producer.write("BEGIN\ntransaction:t\n\n")
	for range 3 {
		producer.write("SEND\ndestination:/queue/open\ntransaction:t\n\nx")
	}

	eventually(t, `\AOn broker b: 2 warnings\.\n\nWARNING  queue://hung on b\n`+
		`  Cause: 5 messages wait because they are delivered but not acknowledged .*\(IN_FLIGHT\)\.\n`+
		`  To fix: make the consumer acknowledge its messages with ACK frames.*`+
		`\(activemq\.prefetchSize:1 in SUBSCRIBE\)\.\n\nWARNING  queue://open on b\n`+
		`  Cause: 3 messages do not arrive because .*\(UNCOMMITTED\)\.\n`+
		`  To fix: make the producer commit, with a COMMIT frame`, "explain")
	expect(t, exitDone, `needs attention: 2 warnings.*warning +queue://hung: 5 messages wait`,
		"status")
	expect(t, exitDone, `"name": "queue://hung",[^{}]*"attention": "warning"`, "status", "--json")
	expect(t, exitDone, `"warnings": 2,.*"subject": "queue://hung"`, "explain", "--json", "--local")
	eventually(t, `b +Hopwire, 5 messages, .*; 2 warnings`, "map")

	producer.write("COMMIT\ntransaction:t\n\n")
	waiting.await("MESSAGE")
	must.OK(t, idle.Close())
	must.OK(t, hung.Close())
	eventually(t, `queue://hung: 5 messages, 0 in flight`, "explain", "hung")
	for range 2 { // with the advised header, the first consumer leaves messages for the second
		c := connect()
		c.subscribe("hung", "activemq.prefetchSize:1\n")
		c.await("MESSAGE")
	}
}

func TestTheCommandsInTheFixSetAsideAMessageThatCrashesItsConsumer(t *testing.T) {
	t.Parallel()
	b, connect := startWithSTOMP(t)
	for _, body := range []string{"poison", "sound"} {
		expect(t, exitDone, `sent 1`, "producer", "--brokerUrl="+b.URL(), "jobs", "--messageCount=1",
			"--message", body)
	}
	firstMessage := func() string {
		c := connect()
		defer c.Close()
		c.subscribe("jobs", "activemq.prefetchSize:1\n")
		return c.await("MESSAGE")
	}
	for range 5 {
		firstMessage()
		eventually(t, `2 messages, 0 in flight, 0 consumers`, "explain", "jobs")
	}
	expect(t, exitDone, `^Cause: 1 message on b waits because it keeps being redelivered, .*`+
		`delivered 5 times and never acknowledged \(REDELIVERY_LOOP\)`, "explain", "jobs")

	out, _ := play(t, "explain", "--local")
	commands := regexp.MustCompile(`hopwire (pause .*), hopwire (move .*) and hopwire (resume \S+);`).
		FindStringSubmatch(out)
	if commands == nil {
		t.Fatalf("the fix has no commands:\n%s", out)
	}
	for _, line := range commands[1:] {
		expect(t, exitDone, ``, strings.Fields(line)...)
	}
	if got := firstMessage(); !strings.HasSuffix(got, "sound\x00") {
		t.Errorf("the consumer gets %q", got)
	}
}

func TestTheListOfAnyBrokerHasTheCausesInTheWholeNetwork(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Connectors: []broker.Connector{
		{Name: "ab", URI: broker.Static(b), Elements: `<excludedDestinations>
			<queue physicalName="orders"/></excludedDestinations>`}}})
	subscribe(t, b.URL(), client.Queue("orders"), "")
	sendTo(t, a.URL(), "orders")
	sendTo(t, b.URL(), "ActiveMQ.DLQ")
	eventually(t, `\AOn brokers a, b: 1 warning, 1 notice\.\n\nWARNING  queue://orders on a\n`+
		`  Cause: 1 message waits because the consumers are on b, but .*\(EXCLUDED\)\.\n.*`+
		`NOTICE  queue://ActiveMQ.DLQ on b\n  Cause: .*dead letters`, "explain", "-b", "a")
	// The connector's list keeps the name from b, but not that something is wrong.
	eventually(t, `\AOn brokers a, b: 1 warning, 1 notice\.\n\nWARNING  a destination on a\n`,
		"explain", "-b", "b")
	eventually(t, `\AOn brokers a, b: 1 warning, 1 notice\.\n\nWARNING  queue://orders on a\n`,
		"explain")
}

func TestABridgeThatIsDownIsNotBlamedForAQueueThatItNeverCarries(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Plugins: `
		<simpleAuthenticationPlugin><users><authenticationUser username="shop" password="right"
		groups="all"/></users></simpleAuthenticationPlugin>`})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Connectors: []broker.Connector{
		{Name: "ab", URI: broker.Static(b), Attributes: `userName="shop" password="wrong"`,
			Elements: `<dynamicallyIncludedDestinations><queue physicalName="wh.>"/>
			</dynamicallyIncludedDestinations>`}}})
	sendTo(t, a.URL(), "invoices")
	sendTo(t, a.URL(), "wh.picks")
	eventually(t, `\ACause: 1 message on a waits because the bridge from a to b is down .*`+
		`\(BRIDGE_DOWN\)\.\nTo fix: correct the login of the network connector`,
		"explain", "wh.picks", "-b", "a")
	eventually(t, `\ACause: 1 message on a waits because there is no consumer \(NO_CONSUMER\)\.\n`,
		"explain", "invoices", "-b", "a")
	eventually(t, `WARNING  bridge \S+ on a\n[^\n]*\n  To fix: correct the login`,
		"explain", "-b", "a")
	for _, args := range [][]string{{"explain"}, {"status"}} {
		out, _ := play(t, append(args, "-b", "a")...)
		if strings.Contains(out, "include") {
			t.Errorf("%s blames the connector's list:\n%s", args, out)
		}
	}
}

func TestAFindingCountsTheMessagesOfAllHungConsumers(t *testing.T) {
	t.Parallel()
	b, connect := startWithSTOMP(t)
	expect(t, exitDone, `sent 8`, "producer", "--brokerUrl="+b.URL(), "held", "--messageCount=8")
	for range 4 {
		c := connect()
		c.subscribe("held", "activemq.prefetchSize:2\n")
		c.await("MESSAGE")
		c.await("MESSAGE")
	}
	const cause = `because .* not acknowledged; 4 consumers hold them, and the one with the most has 2`
	eventually(t, `Cause: 8 messages wait `+cause, "explain")
	eventually(t, `Cause: 8 messages on b wait `+cause, "explain", "held")
}

func TestExplainDoesNotRepeatItsLastAnswer(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	for _, queue := range []string{"one", "two", "three"} {
		sendTo(t, b.URL(), queue)
		expect(t, exitDone, `queue://`+queue, "explain")
		expect(t, exitDone, ``, "purge", queue, "--force")
		expect(t, exitDone, `\ANothing needs attention`, "explain")
	}
}

func TestAFindingNamesTheHostOfAConsumerInPlaceOfGeneratedIDs(t *testing.T) {
	t.Parallel()
	b, connect := startWithSTOMP(t)
	expect(t, exitDone, `sent 1`, "producer", "--brokerUrl="+b.URL(), "hung", "--messageCount=1")
	hung := connect()
	hung.subscribe("hung", "")
	hung.await("MESSAGE")
	eventually(t, `Cause: 1 message on b waits because [^(]*\(a consumer at tcp://127`,
		"explain", "hung")
}

func TestAnMQTTFilterThatLacksALeadingSlashIsPointedOut(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ filter, topic, want string }{
		{"sensors/#", "topic://.sensors.t1", "/sensors/#"},
		{"/sensors/+", "topic://sensors.t1", "sensors/+"},
		{"sensors/#", "topic://.other.t1", ""},
		{"sensors", "topic://.sensors", ""},
	} {
		other, found := otherLeadingSlash(c.filter, []string{c.topic})
		if found != (c.want != "") || (found && other != c.want) {
			t.Errorf("%s beside %s: %q, %t, want %q", c.filter, c.topic, other, found, c.want)
		}
	}
}
