package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/front/amqp/codec"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// tailing is a hopwire tail that runs beside the test.
type tailing struct {
	out, notes shared
	interrupt  context.CancelFunc
	exited     chan int
}

// startTail returns when the broker has accepted the watcher. Output first passes through gate.
func startTail(t *testing.T, gate io.Writer, args ...string) *tailing {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	x := &tailing{interrupt: cancel, exited: make(chan int, 1)}
	go func() {
		x.exited <- mainUntil(ctx, append([]string{"tail"}, args...), strings.NewReader(""),
			io.MultiWriter(gate, &x.out), &x.notes)
	}()
	x.notes.until(t, `^watching `)
	return x
}

func (x *tailing) wantEnd(t *testing.T, code int, lastNote string) {
	t.Helper()
	if got := <-x.exited; got != code || !strings.Contains(x.notes.String(), lastNote+"\n") {
		t.Errorf("tail exits with %d and says\n%swant %d and %s", got, &x.notes, code, lastNote)
	}
}

// piped runs a command that must succeed, and returns its standard output.
func piped(t *testing.T, input string, args ...string) string {
	t.Helper()
	var out, notes wait.Output
	if code := runMain(t, args, strings.NewReader(input), &out, &notes); code != exitDone {
		t.Fatalf("%q exits with %d: %s", args, code, &notes)
	}
	return out.String()
}

func sessionAt(t *testing.T, url string) (*client.Session, *client.Producer) {
	t.Helper()
	conn := must.Get(client.Dial(t.Context(), url+"?jms.alwaysSyncSend=true"))(t)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	session := must.Get(conn.Session(t.Context(), client.AutoAck))(t)
	return session, must.Get(session.Producer(t.Context(), nil))(t)
}

func TestSendAndTail(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Protocols: []string{"mqtt"}})
	for name, test := range map[string]func(*testing.T, *broker.Broker, string){
		"a queue keeps what tail shows":    tailAQueue,
		"binary input stays whole":         sendBinary,
		"bodies of all protocols are text": tailProtocols,
		"a stalled tail skips and counts":  stallTail,
		"a reply is printed or is missed":  sendAndReply,
		"consumer shows what it consumes":  consumeVisibly,
		"mistakes are refused":             refuseMistakes,
	} {
		t.Run(name, func(t *testing.T) { test(t, b, "--brokerUrl="+b.URL()) })
	}
}

func tailAQueue(t *testing.T, _ *broker.Broker, at string) {
	expect(t, exitDone, `^sent ID:\S+ to queue://orders$`, "send", at, "orders", "old")
	tail := startTail(t, io.Discard, at, "orders", "--selector", "amount > 100", "-n", "1")
	piped(t, "", "send", at, "orders", "a string", "-p", "amount=150")
	piped(t, "", "send", at, "orders", "one\x1b[2J\n00:00:00.000 forged", "-p", "amount:int=150",
		"-p", "JMSType=\u202e", "-p", "a\ab=\r", "--priority=7")
	tail.wantEnd(t, exitDone, "showed 1 message, skipped 0")
	_, got, _ := strings.Cut(tail.out.String(), "\n")
	want := `  JMSDeliveryMode=persistent
  JMSPriority=7
  JMSType=\u202e
  amount:int=150
  a\x07b=\r
  body: one\x1b[2J
        00:00:00.000 forged

`
	if got != want {
		t.Errorf("got\n%swant\n%s", &tail.out, want)
	}
	tail.out.until(t, `\A[0-9:.]{12} queue://orders ID:`)
	expect(t, exitDone, `^queue://orders: 3 messages`, "browse", at, "--count", "orders")
}

func sendBinary(t *testing.T, b *broker.Broker, at string) {
	session, _ := sessionAt(t, b.URL())
	consumer := must.Get(session.Consumer(t.Context(), client.Queue("binary")))(t)
	for body, kind := range map[string]string{"\xff\x00\r\n\n": "Bytes", "a\x00": "Bytes",
		"😀\r\n\n": "Text", "": "Text"} {
		piped(t, body, "send", at, "binary", "--persistent=false")
		m := must.Get(consumer.Receive(t.Context()))(t)
		got := fmt.Sprintf("%s", must.Get(m.Body())(t))
		if got != body || m.Kind() != "ActiveMQ"+kind+"Message" || m.Persistent {
			t.Errorf("%q arrives as %q in %s", body, got, m)
		}
	}
}

func tailProtocols(t *testing.T, b *broker.Broker, at string) {
	plain := startTail(t, io.Discard, at, "topic://sensors.>")
	asJSON := startTail(t, io.Discard, at, "topic://sensors.>", "--json", "--count=4")
	address := fmt.Sprint("127.0.0.1:", b.PortOf("mqtt"))
	device := mqttraw.Open(t, address, mqttraw.Login{ID: "d"}, false)
	device.Publish(0x32, "sensors/mqtt", `{"t":21}`)
	_, producer := sessionAt(t, b.URL())
	amqp := client.NewBytes([]byte("\x00\x53\x77\xa1\x02hi")) // an amqp-value section with a string
	must.OK(t, amqp.SetProperty(codec.NativeProperty, true))
	must.OK(t, producer.Send(t.Context(), amqp, client.To(client.Topic("sensors.amqp"))))
	piped(t, "\xff\x01", "send", at, "topic://sensors.raw")

	plain.out.until(t, `topic://sensors\.mqtt .*body: \{"t":21\}$.*topic://sensors\.amqp .*body: hi$`+
		`.*topic://sensors\.raw .*body: \[2 bytes\] ff01$`)
	plain.interrupt()
	plain.wantEnd(t, exitDone, "showed 3 messages, skipped 0")

	asJSON.out.until(t, `"bytes":"/wE="\}\n`)
	asJSON.interrupt()
	asJSON.wantEnd(t, exitFailed, "interrupted; showed 3 messages, skipped 0")
	var texts []string
	for line := range strings.Lines(asJSON.out.String()) {
		var m struct{ Text string }
		must.OK(t, json.Unmarshal([]byte(line), &m))
		texts = append(texts, m.Text)
	}
	if got := strings.Join(texts, "|"); got != `{"t":21}|hi|` {
		t.Errorf("the texts are %s", got)
	}
	contains(t, piped(t, asJSON.out.String(), "producer", at, "again", "--from", "-"), 2, "sent 3")
}

// closedGate blocks writes until its channel is closed.
type closedGate chan struct{}

func (g closedGate) Write(p []byte) (int, error) {
	<-g
	return len(p), nil
}

func stallTail(t *testing.T, b *broker.Broker, at string) {
	const sent = 12 // MiB
	gate := make(closedGate)
	tail := startTail(t, gate, at, "topic://large")
	_, producer := sessionAt(t, b.URL())
	for range sent {
		must.OK(t, producer.Send(t.Context(), client.NewBytes(bytes.Repeat([]byte{0xff}, 1<<20)),
			client.To(client.Topic("large"))))
	}
	close(gate)
	tail.notes.until(t, `^skipped \d+ messages that came faster`)
	piped(t, "", "send", at, "topic://large", "the last")
	tail.out.until(t, `body: the last$`)
	tail.interrupt()
	// The first message may have been acknowledged before the output blocked.
	shown := strings.Count(tail.out.String(), "topic://large")
	tail.wantEnd(t, exitDone, fmt.Sprintf("showed %d messages, skipped %d", shown, sent+1-shown))
}

func sendAndReply(t *testing.T, b *broker.Broker, at string) {
	session, producer := sessionAt(t, b.URL())
	must.Get(session.Consume(t.Context(), client.Queue("echo"),
		func(ctx context.Context, request *client.Message) error {
			body, err := request.Body()
			if err != nil {
				return err
			}
			// Without a correlation id, as many services answer.
			return producer.Send(ctx, client.NewBytes(fmt.Appendf(nil, "re: %s", body)),
				client.To(request.ReplyTo))
		}))(t)
	patient := "--timeout=" + wait.Timeout.String()
	if got := piped(t, "\xff\x1b", "send", at, "--reply", patient, "echo"); got != "re: \xff\x1b" {
		t.Errorf("the answer is %q", got)
	}
	expect(t, exitDone, `^\{"headers".*"text":"re: ping"`, "send", at, "--reply", "--json", patient,
		"echo", "ping")
	expect(t, exitFailed, `within 20ms \(--timeout\); .* hopwire explain queue://nobody\n\z`, "send",
		at, "--reply", "--timeout=20ms", "nobody", "ping")
}

func consumeVisibly(t *testing.T, _ *broker.Broker, at string) {
	consume := []string{"consumer", at, patiently, "--messageCount=1"}
	for _, c := range []struct {
		body, flag, want string
	}{
		{"é", "--ackMode=AUTO_ACKNOWLEDGE", `^from queue://in\.a:\nconsumer-1: é\n`},
		{"é", "--bytesAsText=false", `^consumer-1: \[ActiveMQBytesMessage of 2 bytes\]$`},
		{"a\x00", "--bytesAsText", `^consumer-1: a\x00$`},
		{"a\x00", "--sleep=0", `--json prints them\nconsumer-1: \[ActiveMQBytesMessage of 2 bytes\]$`},
	} {
		piped(t, c.body, "send", at, "in.a", "--bytes")
		expect(t, exitDone, c.want, append(consume, c.flag, "in.>")...)
	}
	piped(t, "é", "send", at, "in.b", "--bytes")
	got := piped(t, "", append(consume, "--json", "in.>")...)
	if !regexp.MustCompile(`^\{.*"queue://in.b".*"text":"é".*\}\n$`).MatchString(got) {
		t.Errorf("standard output is %s", got)
	}
}

func refuseMistakes(t *testing.T, _ *broker.Broker, at string) {
	expect(t, exitUsage, `is a wildcard`, "send", at, "topic://a.>", "x")
	expect(t, exitUsage, `must be 0 to 9`, "send", at, "q", "x", "--priority=10")
	expect(t, exitUsage, `--json prints the answer of --reply`, "send", at, "q", "x", "--json")
	expect(t, exitUsage, `sets JMSReplyTo itself`, "send", at, "q", "x", "--reply", "-pJMSReplyTo=r")
	expect(t, exitFailed, `^hopwire: [^\n]*selector[^\n]*\n\z`, "tail", at, "q", "--selector=a >")
	expect(t, exitFailed, `^hopwire: [^\n]*use hopwire consumer --json\n\z`, "tail", at,
		"topic://ActiveMQ.Advisory.>")
}

func TestTailGoesOnAfterAFailoverAndSaysWhatItMissed(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "a"})
	tail := startTail(t, io.Discard, "--brokerUrl=failover:("+b.URL()+")?maxReconnectDelay=50", "q",
		"--count=1")
	b.Kill9()
	b.Restart()
	tail.notes.until(t, `^the connection was lost; messages are missed.*^watching queue://q `)
	piped(t, "", "send", "--brokerUrl="+b.URL(), "q", "x")
	tail.wantEnd(t, exitDone, "showed 1 message, skipped 0")
}

func TestAWatcherIsListedAndLogged(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "a"})
	tail := startTail(t, io.Discard, "--brokerUrl="+b.URL(), "payroll.*", "--selector", "n > 1")
	expect(t, exitDone, `queue://payroll\.\* .* watcher, selector n > 1$`, "list", "consumers")
	expect(t, exitDone, `1 watcher$`, "list", "connections", "-d", "payroll.*")
	wait.For(t, wait.Timeout, "the log's line", func() (string, bool) {
		return b.Log(20), b.LogHas("watcher started", "queue://payroll.*", "remote=")
	})
	tail.interrupt()
	wait.Sparingly(t, wait.Timeout, "the watcher's end", func() (string, bool) {
		out, _ := play(t, "list", "consumers")
		return out, !strings.Contains(out, "watcher")
	})
}
