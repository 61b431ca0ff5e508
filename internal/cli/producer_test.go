package cli

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/openwire"
	"hopwire/test/interop/broker"
	"hopwire/test/wait"
)

// A producer whose sends are not answered says so, once until there is an answer.
func TestAProducerWarnsOfABrokerThatDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var q requestCounter
		var out wait.Output
		seen := 0
		news := func() string {
			synctest.Wait()
			all := out.String()
			text := all[seen:]
			seen = len(all)
			return text
		}
		done := make(chan error)
		go func() {
			done <- q.watch(ctx, &lines{out: &out},
				&openwire.Destination{Type: openwire.TypeQueue, PhysicalName: "A"})
		}()
		told := func() int {
			time.Sleep(3*silenceWarning + time.Millisecond)
			return strings.Count(news(), "\n")
		}
		if n := told(); n != 0 {
			t.Errorf("%d lines when nothing was asked", n)
		}
		q.sent.Add(3)
		time.Sleep(silenceWarning - time.Millisecond)
		if early := news(); early != "" {
			t.Errorf("told before its time: %s", early)
		}
		time.Sleep(checkInterval + 2*time.Millisecond)
		want := "the broker has not responded for 10s: 3 sends to queue://A not confirmed; to" +
			" check for flow control, see its log or hopwire explain queue://A\n"
		if got := news(); got != want {
			t.Errorf("%q", got)
		}
		if n := told(); n != 0 {
			t.Errorf("%d more lines", n)
		}
		q.answered.Add(1)
		if n := told(); n != 1 {
			t.Errorf("%d lines after one answer", n)
		}
		q.answered.Add(2)
		if n := told(); n != 0 {
			t.Errorf("%d lines when all is answered", n)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

const rights = `<simpleAuthenticationPlugin anonymousAccessAllowed="true"><users>` +
	`<authenticationUser username="boss" password="b" groups="admins"/>` +
	`</users></simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap>` +
	`<authorizationEntries>` +
	`<authorizationEntry queue=">" read="admins" write="admins" admin="admins"/>` +
	`<authorizationEntry topic=">" read="anonymous,admins" write="anonymous,admins"` +
	` admin="anonymous,admins"/>` +
	`<authorizationEntry topic="ActiveMQ.Advisory.>" read="anonymous,admins"` +
	` write="anonymous,admins" admin="anonymous,admins"/>` +
	`</authorizationEntries></authorizationMap></map></authorizationPlugin>`

// A consumer that was refused has made no queue.
func TestARefusedConsumerReportsOnlyTheRefusal(t *testing.T) {
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Plugins: rights})
	out, code := play(t, "consumer", "LOCAL.X", "--brokerUrl", b.URL(), "--wait", "100ms")
	if code != exitFailed || !strings.Contains(out, "is not authorized") ||
		strings.Contains(out, "did not exist") {
		t.Errorf("exit %d\n%s", code, out)
	}
	expect(t, exitDone, `queue://LOCAL.X did not exist until`, "consumer", "LOCAL.X",
		"--user", "boss", "--password", "b", "--brokerUrl", b.URL(), "--wait", "100ms")
}

// The refusal of a send is reported, and not the error of the commit that follows.
func TestARefusedTransactionReportsWhy(t *testing.T) {
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b",
		Attributes: `maxUncommittedCount="50"`})
	out, code := play(t, "producer", "Q", "--brokerUrl", b.URL(), "--messageCount", "120",
		"--transactionBatchSize", "60")
	if lines := strings.Split(strings.TrimSpace(out), "\n"); code != exitFailed || len(lines) != 2 ||
		!strings.Contains(lines[0], "sent 0 messages") ||
		!strings.Contains(lines[1], "maximum allowed number") {
		t.Errorf("exit %d\n%s", code, out)
	}
	expect(t, exitDone, `sent 120 messages`, "producer", "Q", "--brokerUrl", b.URL(),
		"--messageCount", "120", "--transactionBatchSize", "50")
	expect(t, exitDone, `received 120 messages`, "consumer", "Q", "--brokerUrl", b.URL(),
		"--messageCount", "120")
}

func TestAPayloadIsFoundAsItIsWritten(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for name, text := range map[string]string{"a.txt": "plain", "a b.txt": "blank", "1%.txt": "odd"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	full := filepath.Join(dir, "a.txt")
	for where, want := range map[string]string{
		"a.txt": "plain", full: "plain", "file:a.txt": "plain", "file://a.txt": "plain",
		"file:" + full: "plain", "file://" + full: "plain", "file://localhost" + full: "plain",
		"FILE:a.txt": "plain", "file:a%20b.txt": "blank", "a b.txt": "blank", "1%.txt": "odd",
		"./a.txt": "plain", "file:./a.txt?x=y": "plain",
	} {
		if got, err := payload(t.Context(), where); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", where, got, err, want)
		}
	}
}

// The largest --messageSize fits into a default frame, with its headers.
func TestTheLargestMessageIsTaken(t *testing.T) {
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	queue := strings.Repeat("Q", 1000)
	for _, size := range []string{"--messageSize", "--textMessageSize"} {
		expect(t, exitDone, `sent 1 message `, "producer", queue, "--brokerUrl", b.URL(), size,
			strconv.Itoa(payloadLimit), "--messageCount", "1", "--persistent=false", "--msgGroupID", queue)
	}
}
