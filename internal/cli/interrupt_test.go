package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// endless keeps a producer running however slow the test is. A signal that arrives after the
// command has exited would kill the test process.
const endless = "--messageCount=1000000"

// tap relays one connection to a broker, and keeps what the client sends.
type tap struct {
	url  string
	sent wait.Output
}

// startTap starts a tap. If it is mute, it passes no answer to the first message or to anything
// after it.
func startTap(t *testing.T, address string, mute bool) *tap {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	x := &tap{url: "tcp://" + listener.Addr().String()}
	go func() {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		defer near.Close()
		far, err := net.Dial("tcp", address)
		if err != nil {
			return // the command reports it
		}
		defer far.Close()
		go x.passAnswers(near, far, mute)
		_, _ = io.Copy(far, io.TeeReader(near, &x.sent)) // until the client closes
	}()
	return x
}

func (x *tap) passAnswers(to io.Writer, from io.Reader, mute bool) {
	answer := make([]byte, 4096)
	for {
		n, err := from.Read(answer)
		if err != nil || (mute && x.hasMessage()) {
			return
		}
		_, _ = to.Write(answer[:n]) // the client may have closed
	}
}

// hasMessage reports whether hopwire producer has sent a message.
func (x *tap) hasMessage() bool { return strings.Contains(x.sent.String(), "test message") }

// A command that Ctrl-C ends says in one line what it had done.
func TestACommandThatIsInterruptedSaysInALineWhatItDid(t *testing.T) {
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
	at := "--brokerUrl=" + b.URL()
	expect(t, exitDone, `sent 300`, "producer", at, "--messageCount", "300", "FULL")
	tapped := startTap(t, b.Addr(), false)
	for _, c := range []struct {
		begun func() bool
		want  string // all of what it prints but messages
		args  []string
	}{
		{
			func() bool { return b.Queue("Q").Size > 5 },
			`^hopwire: interrupted; the broker confirmed \d+ messages to queue://Q\n$`,
			[]string{"producer", at, "--parallelThreads", "2", "--sleep", "5", endless, "Q"},
		},
		{
			func() bool { return b.Queue("T").Size > 5 },
			`^hopwire: interrupted; the broker confirmed \d*[02468] messages to queue://T` +
				`(; 1 more was sent in a transaction that was rolled back, so it will not arrive)?\n$`,
			[]string{"producer", at, "--transactionBatchSize", "2", "--sleep", "5", endless, "T"},
		},
		{ // the rest of the batch never comes
			tapped.hasMessage,
			`^hopwire: interrupted; the broker confirmed 0 messages to queue://U; 1 more was sent in a` +
				` transaction that was rolled back, so it will not arrive\n$`,
			[]string{"producer", "--brokerUrl=" + tapped.url, "--transactionBatchSize", "9",
				"--sleep", "1h", "U"},
		},
		{
			func() bool { return b.Queue("FULL").Dequeued > 5 },
			`^hopwire: interrupted; received \d+ messages from queue://FULL, of which \d+ are ack\w+\n$`,
			[]string{"consumer", at, "--sleep", "5", "--wait", "0", "FULL"},
		},
		{
			func() bool { return b.Queue("NONE").Consumers > 0 },
			`^hopwire: interrupted; received 0 messages from queue://NONE, of which 0 are ack\w+\n$`,
			[]string{"consumer", at, "--wait", "0", "NONE"},
		},
	} {
		var out wait.Output
		done := make(chan int)
		go func() { done <- runMain(t, c.args, strings.NewReader(""), &out, &out) }()
		wait.For(t, wait.Timeout, "begun", func() (string, bool) { return out.String(), c.begun() })
		if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		code := <-done
		said := regexp.MustCompile(`(?m)^consumer-1: test message: \d+\n`).ReplaceAllString(
			out.String(), "")
		if code != exitFailed || !regexp.MustCompile(c.want).MatchString(said) {
			t.Errorf("%q exits with %d and says\n%swant %s", c.args, code, said, c.want)
		}
		queue := c.args[len(c.args)-1]
		if has := b.Queue(queue).Size; c.args[0] == "producer" &&
			!strings.Contains(said, fmt.Sprintf(" %d messages ", has)) {
			t.Errorf("%q says %s, and %s has %d", c.args, said, queue, has)
		}
	}
}

// A send without a response may or may not have arrived.
func TestAnInterruptedProducerReportsUnconfirmedSends(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
	for _, c := range []struct {
		queue, more string // the end of the line
		args        []string
	}{
		{"Q", `2 more were sent but not confirmed, so they may still arrive`, nil},
		{"T", `2 more were committed but not confirmed, so they may still arrive`,
			[]string{"--transactionBatchSize", "2"}},
	} {
		url := startTap(t, b.Addr(), true).url
		args := append([]string{"producer", "--brokerUrl=" + url, "--messageCount=2", c.queue}, c.args...)
		ctx, interrupt := context.WithCancel(t.Context())
		var out wait.Output
		done := make(chan int, 1)
		go func() { done <- mainUntil(ctx, args, strings.NewReader(""), &out, &out) }()
		eventually(t, `queue://`+c.queue+`: 2 messages`, "explain", c.queue)
		interrupt()
		code := <-done
		// A slow test gives the producer the time to warn.
		want := `^(the broker has not responded for .*\n)?` +
			`hopwire: the broker did not confirm the disconnect within 5s\nhopwire: interrupted;` +
			` the broker confirmed 0 messages to queue://` + c.queue + `; ` + c.more + `\n`
		if code != exitFailed || !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("exits with %d and says\n%s\nwant %s", code, out.String(), want)
		}
	}
}

// The loss of a broker is reported once.
func TestACommandThatLosesItsBrokerSaysSoOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		begun func(broker.Stats) bool
		args  []string
	}{
		{func(q broker.Stats) bool { return q.Consumers > 0 }, []string{"consumer", "--wait", "0", "Q"}},
		{func(q broker.Stats) bool { return q.Size > 0 },
			[]string{"producer", "--sleep", "5", endless, "Q"}},
	} {
		b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
		var out wait.Output
		done := make(chan int)
		go func() {
			done <- runMain(t, append(c.args, "--brokerUrl="+b.URL()), strings.NewReader(""), &out, &out)
		}()
		wait.For(t, wait.Timeout, "begun", func() (string, bool) {
			return out.String(), c.begun(b.Queue("Q"))
		})
		b.Kill9()
		if code := <-done; code != exitUnavailable ||
			strings.Count(out.String(), "connection lost") != 1 {
			t.Errorf("%q exits with %d and says\n%s", c.args, code, out.String())
		}
	}
}
