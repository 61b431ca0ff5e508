package allbrokers_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// node is a broker of a test's network.
type node struct {
	*server.Broker
	t     testing.TB
	url   string // of its HTTP port, without a slash
	login string // USER:PASSWORD for its requests, or ""
	log   *wait.Output
}

// start runs a broker with a duplex bridge to each of some others.
func start(t testing.TB, name string, o server.Options, peers ...*node) *node {
	t.Helper()
	connectors := ""
	for _, p := range peers {
		connectors += fmt.Sprintf(`<networkConnector name="to-%s" uri="static:(%s)" duplex="true"/>`,
			p.Name(), p.Connectors()[0].Address)
	}
	n := &node{t: t, log: &wait.Output{}}
	o.Log = inproc.Log(n.log)
	o.HTTP.Address = "127.0.0.1:0"
	n.Broker = inproc.Start(t, `<broker brokerName="`+name+`" persistent="false"
		schedulerSupport="true">
		<networkConnectors>`+connectors+`</networkConnectors>
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>
		</broker>`, o)
	n.url = strings.TrimSuffix(n.HTTPURLs()[0], "/")
	return n
}

// chain returns the brokers a, b and c. Only b is linked with both others.
func chain(t testing.TB) (a, b, c *node) {
	b = start(t, "b", server.Options{})
	a = start(t, "a", server.Options{}, b)
	c = start(t, "c", server.Options{}, b)
	for _, n := range []*node{a, c} {
		n.await("/all/brokers", `"complete":true.*"a".*"b".*"c"`)
	}
	return a, b, c
}

// call sends a GET, or a POST if there is a body.
func (n *node) call(path, body string, header ...string) (status int, answer string) {
	n.t.Helper()
	method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == ""]
	r := must.Get(http.NewRequestWithContext(n.t.Context(), method, n.url+allbrokers.Prefix+path,
		strings.NewReader(body)))(n.t)
	if user, password, has := strings.Cut(n.login, ":"); has {
		r.SetBasicAuth(user, password)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	response, err := http.DefaultTransport.RoundTrip(r)
	must.OK(n.t, err)
	defer response.Body.Close()
	return response.StatusCode, string(must.Get(io.ReadAll(response.Body))(n.t))
}

func (n *node) expect(path, body string, status int, pattern string) string {
	n.t.Helper()
	got, answer := n.call(path, body)
	if got != status || !regexp.MustCompile("(?s)"+pattern).MatchString(answer) {
		n.t.Errorf("%s %s: %d %.3000s\nwant %d and %s", path, body, got, answer, status, pattern)
	}
	return answer
}

func (n *node) await(path, pattern string) {
	n.t.Helper()
	wait.For(n.t, wait.Timeout, path+" to match "+pattern, func() (string, bool) {
		_, answer := n.call(path, "")
		return answer, regexp.MustCompile("(?s)" + pattern).MatchString(answer)
	})
}

func get[T any](n *node, path string) (value T) {
	n.t.Helper()
	must.OK(n.t, json.Unmarshal([]byte(n.expect(path, "", http.StatusOK, "")), &value))
	return value
}

// send sends messages with the bodies a-0, a-1 and so on, on broker a.
func (n *node) send(queue string, count int) {
	n.t.Helper()
	for i := range count {
		n.expect("/messages/send", fmt.Sprintf(`{"destination":%q,"text":"%s-%d","priority":%d}`, queue,
			n.Name(), i, i%2), http.StatusOK, "")
	}
}

func (n *node) connect(clientID string) *client.Session {
	conn := must.Get(client.Dial(n.t.Context(), n.Connectors()[0].Address,
		client.WithClientID(clientID)))(n.t)
	n.t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the broker may have closed it
	return must.Get(conn.Session(n.t.Context(), client.ClientAck))(n.t)
}

func writeFile(t testing.TB, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	must.OK(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}
