package cli

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"hopwire/test/kit/need"
)

// stepFault is what a stepProxy does when a broker has begun to answer a step.
type stepFault int

const (
	passAnswer stepFault = iota
	cutAtOnce            // while the step runs
	cutAtTheEnd
	killAtTheEnd // kills the step's broker
)

// stepProxy stands before the HTTP port of a broker, and breaks the steps that pass it.
type stepProxy struct {
	url string

	mu sync.Mutex
	// faults has those of the next steps.
	faults []stepFault
	// broker is the name in the position of the latest step, or "" without one.
	broker string
	kill   func(broker string)
}

var stepBroker = regexp.MustCompile(`"position(?:":"[^"]+"|s":\["[^:]+:(\w+)")`)

func startStepProxy(t *testing.T, address string, kill func(broker string)) *stepProxy {
	p := &stepProxy{kill: kill}
	next := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: address})
	}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the broker refuses a part of a request
		r.Body = io.NopCloser(bytes.NewReader(body))
		switch fault := p.faultFor(body); fault {
		case passAnswer:
			next.ServeHTTP(w, r)
			return
		case cutAtOnce:
			next.ServeHTTP(cutWriter{httptest.NewRecorder()}, r)
		case cutAtTheEnd, killAtTheEnd:
			next.ServeHTTP(httptest.NewRecorder(), r)
			if fault == killAtTheEnd {
				p.killLatest()
			}
		}
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

// cutWriter fails at the first progress of a step.
type cutWriter struct{ http.ResponseWriter }

func (cutWriter) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func (p *stepProxy) faultFor(body []byte) stepFault {
	p.mu.Lock()
	defer p.mu.Unlock()
	match := stepBroker.FindSubmatch(body)
	if match == nil || len(p.faults) == 0 {
		return passAnswer
	}
	fault := p.faults[0]
	p.faults = p.faults[1:]
	p.broker = string(match[1])
	return fault
}

func (p *stepProxy) plan(faults ...stepFault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults = faults
}

func (p *stepProxy) killLatest() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kill(p.broker)
}

// latestBroker also waits for a kill, so that the caller may restart the broker.
func (p *stepProxy) latestBroker() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.broker
}

var continueToken = regexp.MustCompile(`repeat the command with --continue (\S+)\n`)

// interrupted runs a command that must break off, and returns its token.
func interrupted(t *testing.T, line string) string {
	t.Helper()
	out, code := play(t, strings.Fields(line)...)
	match := continueToken.FindStringSubmatch(out)
	if code == exitDone || match == nil || strings.Contains(out, "othing was changed") {
		t.Fatalf("%s exits with %d and prints\n%s", line, code, out)
	}
	return match[1]
}

// wantCopies checks that a broker's queue has count different messages, and that each repeat has
// the redelivered flag. It returns the number of repeats.
func wantCopies(t *testing.T, broker, queue string, count int) (repeats int) {
	t.Helper()
	out, _ := play(t, "browse", queue, "-b", broker, "--json")
	id := regexp.MustCompile(`"JMSMessageID":"([^"]+)"`)
	seen := map[string]bool{}
	for line := range strings.Lines(out) {
		match := id.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		if seen[match[1]] {
			repeats++
			if !strings.Contains(line, `"JMSRedelivered":"true"`) {
				t.Errorf("a repeat lacks the flag: %s", line)
			}
		}
		seen[match[1]] = true
	}
	if len(seen) != count {
		t.Errorf("broker %s has %d different messages in %s, want %d", broker, len(seen), queue, count)
	}
	return repeats
}

func TestAReplayIsFinishedAfterACutAndAKillAtEachStep(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	const perBroker, steps = 4, 4 // two messages in each step
	a := newKeeper(t, "a", keepOrders)
	a.Restart()
	brokers := map[string]keeper{"a": a, "b": newKeeper(t, "b", keepOrders, a)}
	for _, name := range []string{"a", "b"} {
		if name == "b" {
			brokers[name].Restart()
		}
		expectSteps(t, []commandStep{
			{exitDone, fmt.Sprint("producer orders -b ", name, " --messageCount ", perBroker), ``},
			{exitDone, fmt.Sprint("consumer orders -b ", name, " --limit ", perBroker, " ", patiently), ``},
		})
	}
	awaitBoth := func() {
		repeatUntil(t, exitDone, fmt.Sprintf(`: %d consumed messages\n\z`, 2*perBroker),
			always("browse", "orders", "--consumed", "--all-brokers", "--count", "-b", "a"))
	}
	awaitBoth()
	proxy := startStepProxy(t, a.http, func(name string) { brokers[name].Kill9() })
	line := "copy orders again --consumed --since 1h --rate 2 --all-brokers --url " + proxy.url

	proxy.plan(cutAtOnce)
	token := interrupted(t, line)
	for step := range steps {
		proxy.plan(killAtTheEnd)
		token = interrupted(t, line+" --continue "+token)
		dead := proxy.latestBroker()
		if dead == "b" && step == steps-1 { // the broker that is asked reports the other's absence
			token = interrupted(t, line+" --continue "+token)
		}
		brokers[dead].Restart()
		awaitBoth()
		if step < steps-1 {
			proxy.plan(passAnswer, cutAtOnce)
			token = interrupted(t, line+" --continue "+token)
		}
	}
	expectSteps(t, []commandStep{
		{exitUsage, line + " --grep x --continue " + token, `belongs to another command`},
		{exitUsage, line + " --continue x", `"x" is not a token`},
		{exitDone, line + " --continue " + token,
			`^all brokers: queue://orders: 2 consumed messages copied .* 2 may be repeats`},
	})
	for name := range brokers {
		if wantCopies(t, name, "again", perBroker) == 0 {
			t.Errorf("no step was repeated on broker %s", name)
		}
	}
}

func TestAContinuedCommandSparesNewMessagesAndReportsMissingOnes(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	a := newKeeper(t, "a", keepOrders)
	a.Restart()
	proxy := startStepProxy(t, a.http, func(string) { a.Kill9() })
	expect(t, exitDone, ``, "producer", "orders", "-b", "a", "--messageCount", "6")
	move := "move orders other --rate 2 --url " + proxy.url
	proxy.plan(passAnswer, killAtTheEnd)
	token := interrupted(t, move)
	proxy.latestBroker()
	a.Restart()
	repeatUntil(t, exitDone, ``, always("list", "queues", "--url", proxy.url))
	expectSteps(t, []commandStep{
		{exitDone, "send orders new -b a", ``},
		{exitFailed, move + " --continue " + token, `2 messages moved to queue://other; not moved: 2` +
			` that have left the queue .*^hopwire: incomplete`},
		{exitDone, "browse orders -b a", `JMSText = new\n.*: 1 message\n`},
	})
	if repeats := wantCopies(t, "a", "other", 6); repeats > 0 {
		t.Errorf("%d messages were moved twice", repeats)
	}

	copyAll := "copy other copies --url " + proxy.url
	proxy.plan(cutAtTheEnd)
	token = interrupted(t, copyAll)
	expect(t, exitDone, `6 messages copied .* 6 may be repeats`,
		strings.Fields(copyAll+" --continue "+token)...)
	wantCopies(t, "a", "copies", 6)
}
