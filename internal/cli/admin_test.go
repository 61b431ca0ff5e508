package cli

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/wait"
)

func TestAQueueIsPurgedAndDeletedByHand(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true})
	broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	at := "--brokerUrl=" + a.URL()
	expect(t, exitDone, `sent 2000`, "producer", at, "--messageCount", "2000", "ORDERS")
	expect(t, exitFailed, `has queue ORD\* \(a wildcard must be a whole element`,
		"explain", "ORD*")
	expect(t, exitFailed, `no running broker has queue://ORDER \(asked: a, b\); did you mean`+
		` queue://ORDERS\?`, "purge", "ORDER")
	expect(t, exitDone, `sent 1`, "producer", at, "--messageCount", "1", "topic://NEWS")
	expect(t, exitFailed, `is a topic, which stores messages only .* hopwire remove-durable`, "purge",
		"topic://NEWS", "-f")
	expect(t, exitFailed, `has queue://ORDERS.> .* takes wildcards literally`, "purge",
		"ORDERS.>")
	sendTo(t, a.URL(), "WW.>")
	expect(t, exitDone, `^broker a: queue://WW.>: 1 message deleted\n$`, "purge", "WW.>", "-f")
	expect(t, exitDone, `^broker a: queue://WW.> was deleted with 0 messages\n$`, "delete", "WW.>",
		"-f")
	expect(t, exitDone, `^broker a: queue://ORDERS: 2000 messages deleted\n$`, "purge", "ORDERS", "-f")
	expect(t, exitDone, `PURGED 2001`, "status", "-b", "a")
	a.Kill9()
	a.Restart()
	expect(t, exitDone, `^broker a: queue://ORDERS: 0 messages deleted\n$`, "purge",
		"queue://ORDERS", "-f")
	expect(t, exitDone, `^broker a: queue://ORDERS was deleted with 0 messages\n$`, "delete",
		"ORDERS", "--force")
	expect(t, exitFailed, `no running broker has queue://ORDERS`, "delete", "ORDERS")
}

// sendTo sends a message, as clients may, to a name that hopwire producer refuses.
func sendTo(t *testing.T, url, queue string) {
	t.Helper()
	ctx := t.Context()
	conn, err := client.Dial(ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.Producer(ctx, client.Queue(queue))
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Send(ctx, client.NewText("t")); err != nil {
		t.Fatal(err)
	}
}

func TestWithoutATerminalNothingIsDroppedUnlessForced(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	at := "--brokerUrl=" + b.URL()
	expect(t, exitDone, `sent 3`, "producer", at, "--messageCount", "3", "Q")
	expect(t, exitDone, `received 0`, "consumer", at, "topic://T", "--durable", "--clientId", "me",
		"--wait", "10ms")
	for what, args := range map[string][]string{
		"purge queue://Q":  {"purge", "Q"},
		"delete queue://Q": {"delete", "Q"},
		"delete durable subscription consumer-1 of me": {"remove-durable", "me", "consumer-1"},
	} {
		expect(t, exitUsage, `^hopwire: `+what+` on broker b \(.*\): nothing was changed, because there`+
			` is no terminal to confirm on; --force goes on without asking\n$`, args...)
	}
	expect(t, exitDone, `^broker b: queue://Q: 3 messages deleted\n$`, "purge", "Q", "--force")
}

func TestANameHasNoOptions(t *testing.T) {
	t.Parallel()
	for _, verb := range []string{"purge", "delete", "explain"} {
		for name, want := range map[string]string{
			"q?consumer.x=1":   `q\?consumer\.x=1: consumer options are not part of a name; write q\n`,
			"queue://a.>?b":    `; write queue://a.>\n`,
			"topic://t?":       `; write topic://t\n`,
			" ":                `the destination name is empty\n`,
			"queue://A,B?b=1 ": `; write queue://A,B\n`,
		} {
			expect(t, exitUsage, "^hopwire: .*"+want, verb, name)
		}
	}
}

func TestADestinationOnSeveralBrokersNeedsABrokerName(t *testing.T) {
	t.Parallel()
	for name, n := range map[string]string{"a": "3", "b": "1"} {
		x := broker.Start(t, broker.Hopwire, broker.Options{Name: name})
		at := "--brokerUrl=" + x.URL()
		expect(t, exitDone, `sent `+n, "producer", at, "--messageCount", n, "Q")
		expect(t, exitDone, `received 0`, "consumer", at, "topic://T", "--durable", "--clientId", "me",
			"--wait", "10ms")
		expect(t, exitDone, `sent `+n, "producer", at, "topic://T", "--messageCount", n)
	}
	for _, verb := range []string{"purge", "delete"} {
		expect(t, exitUsage, `^hopwire: queue://Q exists on brokers a \(3 messages, 0 in flight, 0`+
			` consumers\), b \(1 message, 0 in flight, 0 consumers\); select one with --broker NAME, or`,
			verb, "Q")
	}
	expect(t, exitUsage,
		`^hopwire: durable subscription consumer-1 of me exists on brokers a \(topic:`+
			`//T, 3 messages\), b \(topic://T, 1 message\); select`, "remove-durable", "me", "consumer-1")
	expect(t, exitDone, `^broker a: queue://Q: 3 messages deleted\n$`, "purge", "-f", "-b", "a",
		"Q")
	expect(t, exitDone, `^broker a: queue://Q was deleted.*\nbroker b: queue://Q was deleted`+
		` with 1 mess`, "delete", "-f", "-b", "a", "-b", "b", "Q")
}

func TestADurableSubscriptionIsRemovedByHand(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	at := "--brokerUrl=" + b.URL()
	expect(t, exitDone, `received 0`, "consumer", at, "topic://T", "--durable", "--clientId", "me",
		"--wait", "10ms")
	expect(t, exitDone, `sent 3 messages`, "producer", at, "topic://T", "--messageCount", "3")
	expect(t, exitFailed, `^hopwire: broker b: cannot delete topic://T: it has 1 durable sub`,
		"delete", "topic://T", "-f")
	expect(t, exitFailed, `has durable subscription consumer-2 of me \(asked: b\); did you mean`+
		` durable subscription consumer-1 of me\?`, "remove-durable", "me", "consumer-2")
	expect(t, exitDone, `^broker b: durable subscription consumer-1 of me was deleted with 3`+
		` messages\n$`, "remove-durable", "me", "consumer-1", "--force")
	expect(t, exitDone, `^broker b: topic://T was deleted`, "delete", "topic://T", "-f")
}

func TestATerminalUserIsAskedToConfirm(t *testing.T) {
	t.Parallel()
	for answer, yes := range map[string]bool{"y\n": true, "YES\n": true, "n\n": false, "\n": false,
		"": false} {
		var out strings.Builder
		err := command.Ask(t.Context(), &command.Streams{In: strings.NewReader(answer), Err: &out},
			"purge it")
		if (err == nil) != yes || !strings.HasPrefix(out.String(), "purge it? This cannot be undone. ") {
			t.Errorf("%q: %v, asked %q", answer, err, out.String())
		}
		if !yes && (exitCode(err) != exitFailed || err.Error() != "nothing was changed") {
			t.Errorf("%q: exit code %d with %v", answer, exitCode(err), err)
		}
	}
	typed, never := io.Pipe()
	defer never.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	err := command.Ask(ctx, &command.Streams{In: typed, Err: io.Discard}, "purge it")
	if command.SoFar(err) != "; nothing was changed" {
		t.Errorf("interrupted at the question: %v", err)
	}
	brokers := []*target.Broker{{}, {}}
	if got, err := target.AskAll(ctx, brokers, func(context.Context, *target.Broker) (int, error) {
		return 1, nil
	}); err == nil || len(got) > 0 {
		t.Errorf("interrupted before anybody is asked: %v, %v", got, err)
	}
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	if command.IsInteractive(null) || command.IsInteractive(strings.NewReader("")) {
		t.Error("nobody sits before what is no terminal")
	}
}

func TestAnOrphanIsListedAndAdoptedByHand(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
		Connectors: []broker.Connector{{Name: "old", URI: broker.Static(b)}}})
	shows := func(text string) {
		t.Helper()
		wait.For(t, wait.Timeout, text, func() (string, bool) {
			var out strings.Builder
			runMain(t, []string{"status"}, nil, &out, &out)
			return out.String(), strings.Contains(out.String(), text)
		})
	}
	expect(t, exitDone, `received 0`, "consumer", "--brokerUrl="+b.URL(), "topic://T", "--durable",
		"--clientId", "me", "--wait", "10ms")
	shows("0 messages; forwarded to b")
	b.Stop()
	expect(t, exitDone, `sent 5`, "producer", "--brokerUrl="+a.URL(), "--messageCount=5", "topic://T")
	adopt := []string{"adopt-durable", "old_b_inbound_a", "NC-DS_a_T"}
	expect(t, exitFailed, `is not an orphaned`, adopt...)
	a.Kill9()
	file := filepath.Join(a.Dir(), "activemq.xml")
	xml, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, bytes.Replace(xml, []byte(`"old"`), []byte(`"new"`), 1), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	b.Restart()
	a.Restart()
	shows("5 messages; ORPHANED: network connector old no longer exists")
	shows("0 messages; forwarded to b")
	expect(t, exitDone, `^broker a: connector new is forwarding 5 messages to b;`, adopt...)
	shows("of me on topic://T: 5 messages")
}
