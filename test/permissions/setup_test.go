package permissions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// httpUsers have their names as passwords.
const httpUsers = `root: root, admin
ray: ray, red, hopwire-operator
vic: vic, red
bea: bea, blue, hopwire-operator
rita: rita, readers, hopwire-operator
mon: mon, blue, hopwire-monitor
`

const logins = `<simpleAuthenticationPlugin><users>
	<authenticationUser username="app" password="app" groups="apps"/>
	<authenticationUser username="ray" password="ray" groups="red"/>
	<authenticationUser username="root" password="root" groups="admins,apps"/>
</users></simpleAuthenticationPlugin>`

// teams gives both teams all permissions on the queue of their dead letters, as ActiveMQ needs.
const teams = `<authorizationEntry queue=">" read="apps" write="apps" admin="apps"/>
	<authorizationEntry topic=">" read="apps" write="apps" admin="apps"/>
	<authorizationEntry topic="ActiveMQ.Advisory.>" read="*" write="*" admin="*"/>
	<authorizationEntry queue="ActiveMQ.DLQ" read="red,blue" admin="red,blue"/>
	<authorizationEntry queue="red.>" read="red,readers" write="red" admin="red"/>
	<authorizationEntry topic="red.>" read="red" write="red" admin="red"/>
	<authorizationEntry queue="blue.>" read="blue" write="blue" admin="blue"/>
	<authorizationEntry topic="blue.>" read="blue" write="blue" admin="blue"/>
	<authorizationEntry queue="inbox.>" write="red"/>
	<authorizationEntry queue="made.>" admin="red"/>
	<authorizationEntry topic="VirtualTopic.red" write="red" admin="red"/>`

func authorization(entries string) string {
	return `<authorizationPlugin><map><authorizationMap><authorizationEntries>` + entries +
		`</authorizationEntries></authorizationMap></map></authorizationPlugin>`
}

func configuration(name, plugins, more string) string {
	return `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="` + name + `"
		persistent="false" schedulerSupport="true">` + more + `<plugins>` + plugins + `</plugins>
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>
		</broker>`
}

// keeping gives a configuration a store, and makes its queues keep their consumed messages.
func keeping(t *testing.T, xml string) string {
	xml = strings.Replace(xml, `persistent="false"`, `dataDirectory="`+t.TempDir()+`"`, 1)
	return strings.Replace(xml, "<plugins>", `<destinationPolicy><policyMap><policyEntries>
		<policyEntry queue=">" keepConsumed="3600000"/></policyEntries></policyMap></destinationPolicy>
		<plugins>`, 1)
}

// node is a broker with an HTTP port.
type node struct {
	t            *testing.T
	url, address string // the URL has no slash at its end
	peers        string // the path of its file of peers
}

func options(t *testing.T, users string) server.Options {
	o := server.Options{TraceOneIn: 1, Log: inproc.Log(io.Discard), HTTP: server.HTTPOptions{
		Address: "127.0.0.1:0", Messages: true, Peers: filepath.Join(t.TempDir(), "peers")}}
	if users != "" {
		o.HTTP.Users = certs.File(t, "users", []byte(users))
	}
	return o
}

func nodeOf(t *testing.T, b *server.Broker, o server.Options) *node {
	return &node{t: t, url: strings.TrimSuffix(b.HTTPURLs()[0], "/"),
		address: b.Connectors()[0].Address, peers: o.HTTP.Peers}
}

func start(t *testing.T, xml, users string) *node {
	o := options(t, users)
	return nodeOf(t, inproc.Start(t, xml, o), o)
}

func startSecured(t *testing.T) *node {
	return start(t, configuration("a", logins+authorization(teams), ""), httpUsers)
}

// startBeside starts the broker a with a bridge to a peer, to which it may pass logins.
func startBeside(t *testing.T, peer *node, plugins string) *node {
	bridge := `<networkConnectors><networkConnector duplex="true" userName="app" password="app"
		uri="static:(` + peer.address + `)"/></networkConnectors>`
	n := start(t, keeping(t, configuration("a", plugins, bridge)), httpUsers)
	must.OK(t, os.WriteFile(n.peers, []byte(peer.url), 0o600))
	n.await("root", "/api/v1/all/brokers", `"complete":true.*"a".*"b"`)
	return n
}

// streamTime is how long a response is read that does not end.
const streamTime = 600 * time.Millisecond

// call sends a GET, or a POST if there is a body. user is "" for no login, or NAME[:PASSWORD].
func (n *node) call(user, path, body string) (status int, answer string) {
	n.t.Helper()
	ctx, cancel := context.WithCancel(n.t.Context())
	defer cancel()
	method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == ""]
	r := must.Get(http.NewRequestWithContext(ctx, method, n.url+path, strings.NewReader(body)))(n.t)
	if name, password, has := strings.Cut(user, ":"); has {
		r.SetBasicAuth(name, password)
	} else if user != "" {
		r.SetBasicAuth(user, user)
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultTransport.RoundTrip(r)
	must.OK(n.t, err)
	defer response.Body.Close()
	if response.Header.Get("Content-Type") == "text/event-stream" {
		defer time.AfterFunc(streamTime, cancel).Stop()
	}
	text, _ := io.ReadAll(response.Body) // a stream ends with an error
	return response.StatusCode, string(text)
}

func (n *node) expect(user, path, body string, status int, pattern string) string {
	n.t.Helper()
	got, answer := n.call(user, path, body)
	if got != status || !regexp.MustCompile("(?s)"+pattern).MatchString(answer) {
		n.t.Errorf("%s: %s %s: %d %.2000s\nwant %d and %s", user, path, body, got, answer, status,
			pattern)
	}
	return answer
}

func (n *node) await(user, path, pattern string) (answer string) {
	n.t.Helper()
	wait.For(n.t, wait.Timeout, path+" to match "+pattern, func() (string, bool) {
		_, answer = n.call(user, path, "")
		return answer, regexp.MustCompile("(?s)" + pattern).MatchString(answer)
	})
	return answer
}

// texts returns the bodies that a user sees in a queue, between spaces.
func (n *node) texts(user, queue string) string {
	n.t.Helper()
	var all []string
	answer := n.expect(user, "/api/v1/messages?queue="+queue, "", http.StatusOK, "")
	for _, match := range regexp.MustCompile(`"text":"([^"]*)"`).FindAllStringSubmatch(answer, -1) {
		all = append(all, match[1])
	}
	return strings.Join(all, " ")
}

func (n *node) wantTexts(user, queue, want string) {
	n.t.Helper()
	if got := n.texts(user, queue); got != want {
		n.t.Errorf("%s sees %q in %s, want %q", user, got, queue, want)
	}
}

// application is a client that may do everything.
type application struct {
	*node
	conn     *client.Conn
	session  *client.Session
	producer *client.Producer
}

func (n *node) connect(clientID string) *application {
	ctx := n.t.Context()
	a := &application{node: n}
	a.conn = must.Get(client.Dial(ctx, n.address, client.WithLogin("app", "app"),
		client.WithClientID(clientID), client.WithRedelivery(client.Redelivery{})))(n.t)
	n.t.Cleanup(func() { _ = a.conn.Close(ctx) }) // the context has ended, so it closes at once
	a.session = must.Get(a.conn.Session(ctx, client.ClientAck))(n.t)
	a.producer = must.Get(a.session.Producer(ctx, nil))(n.t)
	return a
}

// message returns one that has a text in its body, its headers and its properties.
func message(text string, properties ...any) *client.Message {
	m := client.NewText(text)
	m.CorrelationID, m.Type, m.GroupID = text, text, text
	properties = append(properties, "note", text)
	for i := 0; i < len(properties); i += 2 {
		_ = m.SetProperty(fmt.Sprint(properties[i]), properties[i+1]) // they are valid
	}
	return m
}

func (a *application) send(to string, m *client.Message) *client.Message {
	a.t.Helper()
	d := must.Get(client.ParseDestination(to))(a.t)
	must.OK(a.t, a.producer.Send(a.t.Context(), m, client.To(d)))
	return m
}

// fail makes a dead letter with a text, which is also in its consumer's exception.
func (a *application) fail(destination, text string, o ...client.ConsumerOption) *client.Message {
	a.t.Helper()
	ctx := a.t.Context()
	session := must.Get(a.conn.Session(ctx, client.AutoAck))(a.t)
	must.Get(session.Consume(ctx, must.Get(client.ParseDestination(destination))(a.t),
		func(context.Context, *client.Message) error { return errors.New("cannot parse " + text) },
		o...))(a.t)
	m := a.send(destination, message(text))
	a.await("root", "/api/v1/messages?queue=ActiveMQ.DLQ&id="+m.ID, text)
	must.OK(a.t, session.Close(ctx))
	return m
}

// consume sends a message with a text, and acknowledges it.
func (a *application) consume(queue, text string) {
	a.t.Helper()
	ctx := a.t.Context()
	session := must.Get(a.conn.Session(ctx, client.AutoAck))(a.t)
	consumer := must.Get(session.Consumer(ctx, client.Queue(queue)))(a.t)
	a.send(queue, message(text))
	must.Get(consumer.Receive(ctx))(a.t)
	must.OK(a.t, session.Close(ctx))
	a.await("root", "/api/v1/messages?consumed=true&queue="+queue, text)
}
