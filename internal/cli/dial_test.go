package cli

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/wait"
)

// shared is a command's output that a test can read while the command runs.
type shared struct{ wait.Output }

// until waits for output that matches a pattern.
func (s *shared) until(t *testing.T, pattern string) {
	t.Helper()
	wait.For(t, wait.Timeout, pattern, func() (string, bool) {
		return s.String(), regexp.MustCompile(`(?ms)` + pattern).MatchString(s.String())
	})
}

// A command reports that it is waiting for a broker and why, and again when it has connected.
func TestWaitingForABrokerIsReported(t *testing.T) {
	t.Parallel()
	at := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	start := func() *server.Broker {
		text := `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">
			<transportConnectors><transportConnector name="a" uri="tcp://` + at + `"/>
			</transportConnectors></broker>`
		return inproc.Start(t, text, server.Options{})
	}
	url := "failover:(tcp://" + at + ")?maxReconnectDelay=50"
	const waiting = `^hopwire: waiting for the broker; last error: `
	refused := waiting + regexp.QuoteMeta(at) + `: broker unavailable: connection refused$`
	connected := `^hopwire: connected to ` + regexp.QuoteMeta(at) + `$`
	errs := []*shared{{}, {}, {}}
	var out shared
	running := make([]sync.WaitGroup, len(errs))
	for i, args := range [][]string{
		{"producer", "--brokerUrl", url, "--messageCount", "1", "OTHER"},
		{"browse", "--brokerUrl", url, "Q"},
		{"consumer", "--brokerUrl", url, "--messageCount", "1", "--wait", "0s", "Q"},
	} {
		running[i].Go(func() {
			if code := runMain(t, args, strings.NewReader(""), &out, errs[i]); code != exitDone {
				t.Errorf("%s exits with %d: %s", args[0], code, errs[i])
			}
		})
	}
	for _, e := range errs {
		e.until(t, refused)
	}
	b := start()
	for _, e := range errs {
		e.until(t, refused+`\n`+connected)
	}
	// Only the consumer stays for the restart. A lost connection would interrupt the browser.
	running[0].Wait()
	running[1].Wait()
	inproc.Stop(t, b)
	errs[2].until(t, connected+`\n`+waiting)
	b = start()
	errs[2].until(t, connected+`\n`+waiting+`[^\n]*\n`+connected)
	expect(t, exitDone, `^producer-1: sent 1 message to queue://Q in[^\n]*\n$`, "producer",
		"--brokerUrl", url, "--messageCount", "1", "Q")
	running[2].Wait()
	inproc.Stop(t, b)
}

func TestSendEndsWhenItsLoginIsRefusedAtAReconnect(t *testing.T) {
	t.Parallel()
	at := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	startWith := func(user string) *server.Broker {
		return inproc.Start(t, `<broker xmlns="http://activemq.apache.org/schema/core"
			persistent="false"><plugins><simpleAuthenticationPlugin><users>
			<authenticationUser username="`+user+`" password="secret" groups="users"/>
			</users></simpleAuthenticationPlugin></plugins>
			<transportConnectors><transportConnector name="a" uri="tcp://`+at+`"/>
			</transportConnectors></broker>`, server.Options{})
	}
	b := startWith("old")
	login := []string{"--brokerUrl", "failover:(tcp://" + at + ")?maxReconnectDelay=50",
		"--user", "old", "--password", "secret"}
	var out, errs shared
	ended := make(chan int)
	go func() { // it waits for a reply that never comes
		args := append([]string{"send", "Q", "x", "--reply", "--timeout", "0s"}, login...)
		ended <- runMain(t, args, strings.NewReader(""), &out, &errs)
	}()
	expect(t, exitDone, `x`, append([]string{"consumer", "Q", "--messageCount", "1", "--wait", "0s"},
		login...)...)
	inproc.Stop(t, b)
	startWith("new")
	if code := <-ended; code == exitDone || !strings.Contains(errs.String(), "check --user") {
		t.Errorf("send exits with %d: %s", code, &errs)
	}
}
