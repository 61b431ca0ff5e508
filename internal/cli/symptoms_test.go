package cli

import (
	"context"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

// troubled is a network with the mistakes of docs/operating/troubleshooting.md:
//
//	a <-> b -> c    with networkTTL="1"
//	a -> quiet      which has no advisories
//	x -> y -> z     where y excludes a queue, and x -> gone is down
type troubled struct {
	t                       *testing.T
	a, b, c, quiet, x, y, z *broker.Broker
}

func startTroubled(t *testing.T) *troubled {
	t.Setenv("TMPDIR", need.ShortDir(t))
	start := func(o broker.Options, to ...broker.Connector) *broker.Broker {
		o.Connectors, o.Flags = to, []string{"--trace=1"}
		return broker.Start(t, broker.Hopwire, o)
	}
	to := func(peer *broker.Broker, attributes, elements string) broker.Connector {
		return broker.Connector{Name: "to-" + peer.Name(), URI: broker.Static(peer),
			Attributes: attributes, Elements: elements}
	}
	n := &troubled{t: t, c: start(broker.Options{Name: "c"}), z: start(broker.Options{Name: "z"}),
		quiet: start(broker.Options{Name: "quiet", Attributes: `advisorySupport="false"`})}
	n.b = start(broker.Options{Name: "b", Policy: `<policyEntry queue="moved">` +
		`<networkBridgeFilterFactory><defaultNetworkBridgeFilterFactory/>` +
		`</networkBridgeFilterFactory></policyEntry>`},
		to(n.c, `networkTTL="1"`, ""))
	n.a = start(broker.Options{Name: "a", Policy: `<policyEntry queue="small" memoryLimit="1kb">` +
		`<pendingQueuePolicy><vmQueueCursor/></pendingQueuePolicy></policyEntry>`},
		to(n.b, `networkTTL="1" duplex="true"`, ""), to(n.quiet, "", ""))
	n.y = start(broker.Options{Name: "y"}, to(n.z, "",
		`<excludedDestinations><queue physicalName="far"/></excludedDestinations>`))
	gone := broker.New(t, broker.Hopwire, broker.Options{Name: "gone"}) // it is never launched
	n.x = start(broker.Options{Name: "x"}, to(n.y, "", ""), to(gone, `staticBridge="true"`,
		`<staticallyIncludedDestinations><queue physicalName="export"/>
			</staticallyIncludedDestinations>`))
	return n
}

func (n *troubled) send(at *broker.Broker, destination string, flags ...string) {
	n.t.Helper()
	expect(n.t, exitDone, "sent", append([]string{"producer", "--brokerUrl=" + at.URL(),
		"--messageCount=3", destination}, flags...)...)
}

func (n *troubled) consume(at *broker.Broker, queue, selector string, o ...client.ConsumerOption,
) *client.Conn {
	return subscribe(n.t, at.URL(), client.Queue(queue), selector, o...)
}

func (n *troubled) close(c *client.Conn) {
	if err := c.Close(context.WithoutCancel(n.t.Context())); err != nil {
		n.t.Fatal(err)
	}
}

// overfill leaves sends blocked by flow control.
func (n *troubled) overfill(at *broker.Broker, queue string) {
	s, err := n.consume(at, "unused", "").Session(n.t.Context(), client.AutoAck)
	if err != nil {
		n.t.Fatal(err)
	}
	p, err := s.Producer(n.t.Context(), client.Queue(queue))
	for i := 0; i < 5 && err == nil; i++ {
		err = p.SendAsync(n.t.Context(), client.NewText("x"), func(error) {})
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

var symptoms = []struct {
	name    string
	arrange func(*troubled)
	command string
	want    string
}{
	{"the consumer has moved and its messages stay behind", func(n *troubled) {
		first := n.consume(n.b, "moved", "")
		n.send(n.a, "moved")
		eventually(n.t, "queue://moved: 3 messages", "explain", "moved", "-b", "b", "--local")
		n.close(first)
		n.consume(n.a, "moved", "")
	}, "explain moved -b a", `^Cause: 3 messages on b wait because the consumers are on a, but the` +
		` messages came from there .*\(REPLAY_OFF\).\nTo fix: add <cond\S+ replayWhenNoConsumers="true"`},
	{"a consumer is connected and gets nothing", func(n *troubled) {
		n.send(n.a, "idle")
		expect(n.t, exitDone, "paused", "pause", "idle", "-b", "a")
		n.consume(n.a, "idle", "")
	}, "explain idle -b c", `^Cause: 3 messages on a .*\(PAUSED\).\nTo fix: run hopwire resume`},
	{"a remote consumer has a selector", func(n *troubled) {
		n.consume(n.b, "colors", "color = 'red'")
		n.send(n.a, "colors")
	}, "explain colors -b a", `^Cause: .*selects "color = 'red'" \(SELECTOR_NO_MATCH\).\nTo fix: ` +
		`connect a consumer whose.*\n  consumer \S+ of client app-\w+ at tcp:\S+, selector "color = `},
	{"a bridge is established and forwards nothing", func(n *troubled) {
		n.consume(n.quiet, "unseen", "")
		n.send(n.a, "unseen")
	}, "explain unseen -b a", `^Cause: 3 messages on a wait because the consumers are on quiet, but` +
		` the bridge from a to quiet .*\(DEMAND_UNSEEN\).\nTo fix: enable advisorySupport on the peer`},
	{"it works with two brokers and not with three", func(n *troubled) {
		n.consume(n.c, "line", "")
		n.send(n.a, "line")
	}, "explain line -b c", `^Cause: 3 messages on a wait because the consumers are on c, but .*` +
		`\(TTL_CONSUMER\).\nTo fix: set networkTTL="2"`},
	{"a bridge further away excludes the queue", func(n *troubled) {
		n.consume(n.z, "far", "")
		n.send(n.x, "far")
	}, "explain far -b x", `^Cause: 3 messages on x wait because the consumers are on z, but the` +
		` bridge from y to z .*activemq.xml:\d+ has queue://far \(EXCLUDED\).\nTo fix: remove the`},
	{"nobody consumes", func(n *troubled) { n.send(n.y, "lonely") }, "explain lonely -b y",
		`^Cause: 3 messages on y wait because there is no consumer on any of the 3 brokers that` +
			` answered \(NO_CONSUMER\).\nTo fix: connect a consumer`},
	{"the second consumer gets nothing", func(n *troubled) {
		n.send(n.z, "hoarded")
		n.consume(n.z, "hoarded", "")
		eventually(n.t, "3 in flight", "explain", "hoarded", "-b", "z", "--local")
		n.consume(n.z, "hoarded", "")
	}, "explain hoarded -b z", `^Cause: .*, while consumer \S+ is idle \(IN_FLIGHT\).\nTo fix: .*` +
		`lower its prefetch`},
	{"messages are dispatched and never acknowledged", func(n *troubled) {
		n.consume(n.b, "held", "")
		n.send(n.a, "held")
	}, "explain held -b a", `^Cause: 3 messages on b wait because .* not acknowledged \(consumer \S+` +
		` of client app-\w+ at tcp:\S+\) \(IN_FLIGHT\).\nTo fix: make the.*the oldest arrived \S+ ago`},
	{"send hangs, and the limit is unclear", func(n *troubled) { n.overfill(n.a, "small") },
		"explain small -b a", `^Cause: .* producers are blocked .*\(MEMORY_FULL\).\nTo fix: .*raise` +
			` the memoryLimit .*Limits: the policyEntry at \S+activemq.xml:\d+\S* applies; its memoryLimit`},
	{"a subscriber is slow", func(n *troubled) {
		subscribe(n.t, n.z.URL(), client.Topic("ticks"), "", client.WithPrefetchSize(1))
		n.send(n.z, "topic://ticks")
	}, "explain topic://ticks -b z", `^Cause: 2 messages on z .* of client app-.*` +
		`\(WINDOW_FULL\).\nTo fix`},
	{"an offline durable subscriber fills the store", func(n *troubled) {
		n.close(subscribe(n.t, n.z.URL(), client.Topic("news"), "", client.WithDurable("mail")))
		n.send(n.z, "topic://news")
	}, "explain topic://news -b z", `^Cause: 3 messages on z .*durable subscription mail of .*\nTo` +
		` fix: reconnect the durable subscriber .*hopwire remove-durable \S+ mail deletes`},
	{"a bridge is down", func(n *troubled) { n.send(n.x, "export") }, "map -b x",
		`x -> tcp://\S+ +to-gone +\w+ +forwarded 0 \(3 waiting, lag \S+\), .*refused\n.*` +
			`is blocked: BRIDGE_DOWN\n.*To fix: check the peer`},
	{"the accepting end of a duplex bridge shows nothing", func(n *troubled) {
		n.consume(n.a, "back", "")
		n.send(n.b, "back")
	}, "map -b b", `a <-> b +to-b +RUNNING +forwarded [1-9].*, received 3`},
	{"where did the message go", func(n *troubled) {
		n.consume(n.z, "traced", "")
		n.send(n.x, "traced", "--messageCount=1", "-p", "JMSCorrelationID=order-7")
	}, "trace -c order-7 -b x", `^message ID:\S+\n[^\n]* x +received +queue://traced +from client .*` +
		` x +forwarded +\S+ +to broker y\n.* y +forwarded .* z +delivered +\S+ +to consumer`},
}

func TestOneCommandShowsTheCauseAndTheFixOfEachSymptom(t *testing.T) {
	n := startTroubled(t)
	for _, s := range symptoms {
		s.arrange(n)
	}
	for _, s := range symptoms {
		t.Run(s.name, func(t *testing.T) { eventually(t, s.want, strings.Fields(s.command)...) })
	}
	expect(t, exitDone, `"remote": true,\s+"cause": \{\s+"broker": "b"`, "explain", "held", "-b", "a",
		"--json")
	expect(t, exitDone, `"step": "delivered"`, "trace", "-c", "order-7", "--json")
	expect(t, exitDone, `^broker y records one message in 10 until`, "trace", "--sample=10", "-b", "y")
	expect(t, exitDone, `^broker z records no more`, "trace", "--off", "-b", "z")
	expect(t, exitFailed, `^Tracing is off on z. Run hopwire trace --on there.*\nOnly some messages`+
		` are recorded on y \(one in 10\).\n.*no broker has a record of ID:1`, "trace", "ID:1", "-b", "x")
	expect(t, exitUsage, "give one of", "trace", "--on", "--off")
}
