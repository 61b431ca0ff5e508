package cli

import (
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"sync"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/sandbox"
)

// The starter brokers have fixed ports, so this test has a network of its own.
func TestTheStarterBrokersShowTheWholeProductOnLoopback(t *testing.T) {
	if _, entered := sandbox.Entered(t); !entered {
		t.Parallel()
		sandbox.Repeat(t, "")
		return
	}
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	t.Setenv("HOPWIRE_RUNTIME_DIR", need.ShortDir(t))
	dir := t.TempDir()
	expect(t, exitDone, `created`, "init", dir)
	for name, args := range map[string][]string{
		"without a file": {"start"},
		"of init":        {"start", filepath.Join(dir, "conf", "activemq.xml")},
	} {
		t.Run(name, func(t *testing.T) {
			startUntilCleanup(t, args...).until(t, `^  listens   openwire  tcp://127.0.0.1:61616\n`+
				`  listens   stomp  stomp://127.0.0.1:61613\n  listens   mqtt  mqtt://127.0.0.1:1883\n`+
				`  listens   amqp  amqp://127.0.0.1:5672\n  console   http://127.0.0.1:8161/\n`+
				`.*^  scheduler on`)
			expect(t, exitDone, `is healthy`, "health")
			expect(t, exitDone, `sent 1`, "producer", "later", "--messageCount=1",
				"-p", "AMQ_SCHEDULED_DELAY:long=86400000")
			expect(t, exitDone, `queue://later`, "list", "jobs")
			wantWebPagesRefused(t)
		})
	}
	t.Run("with a port taken", func(t *testing.T) {
		for _, address := range []string{"127.0.0.1:1883", "127.0.0.1:8161"} {
			taken := must.Get(net.Listen("tcp", address))(t)
			t.Cleanup(func() { taken.Close() })
		}
		out := startUntilCleanup(t, "start")
		out.until(t, `:61613\n  listens   amqp [^\n]*\n  console   http://127.0.0.1:\d+/`)
		out.until(t, `runs without mqtt, because its port is taken[^\n]*127.0.0.1:1883`)
		if n := len(regexp.MustCompile(`(?m)^.*mqtt`).FindAllString(out.String(), -1)); n != 1 {
			t.Errorf("%d lines are about MQTT:\n%s", n, out.String())
		}
		expect(t, exitDone, `is healthy`, "health")
	})
}

// startUntilCleanup runs hopwire start until the end of the test, and waits until it is ready.
func startUntilCleanup(t *testing.T, args ...string) *shared {
	out := &shared{}
	var running sync.WaitGroup
	running.Go(func() {
		if code := mainUntil(t.Context(), args, nil, out, out); code != exitDone {
			t.Errorf("%q exits with %d and prints\n%s", args, code, out.String())
		}
	})
	t.Cleanup(running.Wait)
	out.until(t, `^ready$`)
	return out
}

// wantWebPagesRefused sends what a page of another site can make a browser send to loopback.
func wantWebPagesRefused(t *testing.T) {
	const frames = "\x00CONNECT\n\n\x00SEND\ndestination:/queue/web\n\nx\x00"
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet,
		"http://127.0.0.1:8161/api/v1/network", nil))(t)
	request.Header.Set("Origin", "https://example.com")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	must.OK(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusForbidden {
		t.Errorf("the console answers another site with %s", response.Status)
	}
	for _, port := range []string{"61613", "1883", "5672"} {
		conn := must.Get(net.Dial("tcp", "127.0.0.1:"+port))(t)
		must.Get(io.WriteString(conn, "POST / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"+frames))(t)
		_, _ = io.Copy(io.Discard, conn) // until the broker closes or resets the connection
		conn.Close()
	}
	expect(t, exitFailed, `no running broker has queue web`, "explain", "web")
}
