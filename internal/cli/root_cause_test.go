package cli

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// These tests repeat on real brokers some faults of the generated runs in package server.

func startSpoke(t *testing.T, name string, hub *broker.Broker, attributes string) *broker.Broker {
	return broker.Start(t, broker.Hopwire, broker.Options{Name: name, Persistent: true,
		Flags:      []string{"--one-hop"},
		Connectors: []broker.Connector{{Name: "up", URI: broker.Static(hub), Attributes: attributes}}})
}

func openSession(t *testing.T, url string) *client.Session {
	conn := must.Get(client.Dial(t.Context(), url))(t)
	t.Cleanup(func() { _ = conn.Close(t.Context()) }) // the context has ended, so it closes at once
	return must.Get(conn.Session(t.Context(), client.AutoAck))(t)
}

func TestAQueueThatFillsAHubIsOneFinding(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	hub := broker.Start(t, broker.Hopwire, broker.Options{Name: "hub", Persistent: true,
		Elements: `<systemUsage><systemUsage><storeUsage><storeUsage limit="2 mb"/></storeUsage>
			</systemUsage></systemUsage>`})
	spokes := map[string]*broker.Broker{"sales": startSpoke(t, "east", hub, `duplex="true"`),
		"stock": startSpoke(t, "west", hub, `duplex="true"`)}
	// Forwards to a queue with a consumer may exceed storeUsage by 1 MB, so exceed that too.
	body := make([]byte, 3_300_000)
	_, _ = rand.Read(body) // The store would compress zeros.
	audit := must.Get(openSession(t, hub.URL()).Producer(t.Context(), client.Queue("audit")))(t)
	must.OK(t, audit.Send(t.Context(), client.NewBytes(body)))
	eventually(t, `store of hub is full`, "explain")
	for queue, spoke := range spokes {
		subscribe(t, hub.URL(), client.Queue(queue), "")
		expect(t, exitDone, ``, "producer", queue, "--brokerUrl", spoke.URL(), "--messageCount=20")
	}
	const want = `\AOn brokers east, hub, west: 1 critical\.\s+CRITICAL  store on hub\s+Cause: the` +
		` store of hub is full of queue://audit, which has no consumer; 40 messages of 2 queues wait on` +
		` east, west`
	eventually(t, want, "explain")
	eventually(t, want, "explain", "--broker", "west")
}

func TestATopicThatATTLWithholdsIsANotice(t *testing.T) {
	t.Parallel()
	hub := broker.Start(t, broker.Hopwire, broker.Options{Name: "hub"})
	east := startSpoke(t, "east", hub, `duplex="true"`)
	west := startSpoke(t, "west", hub, `duplex="true"`)
	subscribe(t, west.URL(), client.Topic("prices"), "")
	subscribe(t, hub.URL(), client.Topic("prices"), "")
	eventually(t, `1 network consumer`, "explain", "topic://prices", "--local", "--broker", "east")
	expect(t, exitDone, ``, "send", "topic://prices", "7", "--brokerUrl", east.URL())
	const cause = `do not arrive because the subscribers are on west, but .*\(TTL_CONSUMER\)`
	eventually(t, `: 1 notice\..*`+cause, "explain", "--broker", "hub")
	eventually(t, cause, "explain", "topic://prices")
}

func TestAHostThatReturnsWithoutItsVolumeIsAWarningUntilItHasItAgain(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	hub := broker.Start(t, broker.Hopwire, broker.Options{Name: "hub"})
	east := startSpoke(t, "east", hub, `duplex="true"`)
	eventually(t, `east\s.*linked`, "peers", "--broker", "hub")
	data := filepath.Join(east.Dir(), "data")
	east.Kill9()
	must.OK(t, os.Rename(data, data+".unmounted"))
	east.Restart()
	eventually(t, `: 1 warning\..*east has returned with an empty store`, "explain")
	eventually(t, `east has returned with an empty store`, "history", "--broker", "hub")
	if !hub.LogHas("WARN", "east has returned with an empty store") {
		t.Errorf("the log has no warning:\n%s", hub.Log(20))
	}
	east.Kill9()
	must.OK(t, os.RemoveAll(data))
	must.OK(t, os.Rename(data+".unmounted", data))
	east.Restart()
	eventually(t, `\ANothing needs attention on brokers east, hub`, "explain")
}

func TestRepliesBehindAOneWayBridgeNameTheBridge(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	a := startSpoke(t, "a", b, "")
	service := openSession(t, b.URL())
	requests := must.Get(service.Consumer(t.Context(), client.Queue("quotes")))(t)
	repeatUntil(t, exitDone, `: 1 warning\..*replies cannot reach.*\(ONE_WAY\).*duplex="true"`,
		func() []string {
			play(t, "send", "quotes", "x", "--reply", "--timeout=500ms", "--brokerUrl", a.URL())
			request := must.Get(requests.Receive(t.Context()))(t)
			if replies, err := service.Producer(t.Context(), request.ReplyTo); err == nil {
				_ = replies.Send(t.Context(), client.NewText("7")) // It is refused.
			}
			return []string{"explain"}
		})
}

func TestHealthNamesADeadHostOnce(t *testing.T) {
	t.Parallel()
	hub := broker.Start(t, broker.Hopwire, broker.Options{Name: "hub"})
	startSpoke(t, "east", hub, `duplex="true"`)
	startSpoke(t, "west", hub, `duplex="true"`)
	repeatUntil(t, exitDone, `\A(broker \w+ is healthy\n){3}\z`, always("health"))
	hub.Kill9()
	repeatUntil(t, exitFailed, `\A(broker \w+ is running, but lacks a peer\n){2}broker hub has not`+
		` answered for [^\n]*\n  To fix: start hub[^\n]*\n\z`, always("health"))
}

func TestWordsOfOtherToolsGetAHint(t *testing.T) {
	t.Parallel()
	expect(t, exitUsage, `created on first use`, "create", "queue", "orders")
	expect(t, exitUsage, `use hopwire explain`, "describe", "orders")
	expect(t, exitUsage, `standard error`, "logs")
	expect(t, exitUsage, `runtimeConfigurationPlugin`, "reload")
	expect(t, exitUsage, `hopwire delete`, "rm", "orders")
	expect(t, exitUsage, `use hopwire list queues`, "list", "queue")
	expect(t, exitUsage, `use --json`, "status", "-o", "json")
	expect(t, exitUsage, `hopwire tail`, "status", "--watch")
	expect(t, exitUsage, `use --property`, "send", "orders", "x", "--header", "a=b")
	expect(t, exitUsage, `hopwire producer --messageCount`, "send", "orders", "x", "--count", "3")

	url := broker.Start(t, broker.Hopwire, broker.Options{}).URL()
	file := filepath.Join(t.TempDir(), "order.json")
	must.OK(t, os.WriteFile(file, nil, 0o600))
	expect(t, exitDone, `hopwire send queue://NAME BODY`, "send", "queue", "x", "--brokerUrl", url)
	expect(t, exitDone, `hopwire send orders < `, "send", "orders", "@"+file, "--brokerUrl", url)
}
