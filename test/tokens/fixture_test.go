package tokens

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	paho "github.com/eclipse/paho.mqtt.golang"
	"github.com/go-stomp/stomp/v3"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/idp"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func deadline(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func await(t *testing.T, what string, done <-chan struct{}) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(wait.Timeout):
		t.Fatal("waited in vain for " + what)
	}
}

// plugins lets the group apps use the user's own topic and all that begins with "shared".
const plugins = `<jaasAuthenticationPlugin configuration="broker"/>
	<authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry topic="own.{user}" read="apps" write="apps" admin="apps"/>
		<authorizationEntry topic="shared.>,ActiveMQ.Advisory.>" read="apps" write="apps" admin="apps"/>
		<authorizationEntry queue="shared.>" read="apps" write="apps" admin="apps"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin>`

// writeLogins writes a login.config whose realm "broker" has a token module, and then the user
// carl with the password "plain". It returns the path.
func writeLogins(t *testing.T, module string) string {
	dir := t.TempDir()
	for name, text := range map[string]string{"user": "carl=plain", "group": "apps=carl\nadmins=carl",
		"login.config": "broker {\n" + module + ";\n" +
			"org.apache.activemq.jaas.PropertiesLoginModule sufficient;\n};"} {
		must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return filepath.Join(dir, "login.config")
}

// node is a broker in this process that trusts a small provider.
type node struct {
	*server.Broker
	address, console string
	log              *wait.Output
}

func start(t *testing.T, p *idp.Provider, name, connectors string) *node {
	return startWith(t, fmt.Sprintf(`org.apache.activemq.jaas.OAuth2LoginModule sufficient
		oauth2.issuer=%q oauth2.audience=%s consoleClientId=console`, p.URL, idp.Audience),
		name, connectors)
}

// startWith starts a broker with a token module. When the test ends, its log must have no token and
// no secret.
func startWith(t *testing.T, module, name, connectors string) *node {
	n := &node{log: new(wait.Output)}
	logins := writeLogins(t, module+" httpTimeout=60000")
	n.Broker = inproc.Start(t, fmt.Sprintf(`<broker brokerName=%q dataDirectory=%q
		xmlns="http://activemq.apache.org/schema/core" populateJMSXUserID="true">
		<networkConnectors>%s</networkConnectors>
		<plugins>%s<loggingBrokerPlugin logConnectionEvents="true"/></plugins>
		<transportConnectors><transportConnector name="auto" uri="auto://127.0.0.1:0"/>
		</transportConnectors></broker>`, name, t.TempDir(), connectors, plugins),
		server.Options{
			HTTP:    server.HTTPOptions{Address: "0", Realm: "broker", FileServer: t.TempDir()},
			Defines: map[string]string{"java.security.auth.login.config": logins},
			Log:     slog.New(slog.NewTextHandler(n.log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	t.Cleanup(func() {
		inproc.Stop(t, n)
		wantNoSecrets(t, n.log.String())
		if log := n.log.String(); t.Failed() {
			t.Logf("log of %s:\n%s", name, log[max(0, len(log)-5000):])
		}
	})
	_, n.address, _ = strings.Cut(n.Connectors()[0].Address, "://")
	n.console = n.HTTPURLs()[0]
	return n
}

func wantNoSecrets(t *testing.T, text string) {
	for line := range strings.Lines(text) {
		if strings.Contains(line, "eyJ") || strings.Contains(line, "s3cret") {
			t.Errorf("a token or a secret is shown: %.300s", line)
		}
	}
}

func (n *node) awaitLog(t *testing.T, text string) {
	t.Helper()
	wait.For(t, wait.Timeout, "a log line with "+text, func() (string, bool) {
		return "none", strings.Contains(n.log.String(), text)
	})
}

// session is a connection of any protocol.
type session struct {
	publish func(topic string) error
	ended   <-chan struct{}
}

// protocols log in with an unmodified client.
var protocols = map[string]func(t *testing.T, address, user, password string) (session, error){
	"OpenWire": byOpenWire, "STOMP": bySTOMP, "MQTT": byMQTT, "AMQP": byAMQP}

func dial(t *testing.T, address, user, password string) (*client.Conn, *client.Session, error) {
	ctx := deadline(t)
	conn, err := client.Dial(ctx, "tcp://"+address+"?jms.alwaysSyncSend=true",
		client.WithLogin(user, password))
	if err != nil {
		return nil, nil, err
	}
	t.Cleanup(func() { _ = conn.Close(ctx) }) // ctx has ended, so this cuts the connection
	s, err := conn.Session(ctx, client.AutoAck)
	return conn, s, err
}

func byOpenWire(t *testing.T, address, user, password string) (session, error) {
	conn, s, err := dial(t, address, user, password)
	if err != nil {
		return session{}, err
	}
	return session{ended: conn.Done(), publish: func(topic string) error {
		p, err := s.Producer(deadline(t), client.Topic(topic))
		if err != nil {
			return err
		}
		return p.Send(deadline(t), client.NewText("hello"))
	}}, nil
}

// watchedConn closes ended when a read fails.
type watchedConn struct {
	net.Conn
	end context.CancelFunc
}

func (c watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		c.end()
	}
	return n, err
}

func (c watchedConn) Close() error {
	c.end()
	return c.Conn.Close()
}

func bySTOMP(t *testing.T, address, user, password string) (session, error) {
	socket, err := net.Dial("tcp", address)
	must.OK(t, err)
	t.Cleanup(func() { socket.Close() })
	open, end := context.WithCancel(context.Background())
	conn, err := stomp.Connect(watchedConn{socket, end}, stomp.ConnOpt.Login(user, password),
		stomp.ConnOpt.HeartBeat(0, 0))
	return session{ended: open.Done(), publish: func(topic string) error {
		return conn.Send("/topic/"+topic, "", []byte("hello"), stomp.SendOpt.Receipt)
	}}, err
}

func byMQTT(t *testing.T, address, user, password string) (session, error) {
	ended := make(chan struct{})
	conn := paho.NewClient(paho.NewClientOptions().AddBroker("tcp://" + address).
		SetProtocolVersion(4).SetAutoReconnect(false).SetUsername(user).SetPassword(password).
		SetConnectionLostHandler(func(paho.Client, error) { close(ended) }))
	t.Cleanup(func() { conn.Disconnect(0) })
	result := func(token paho.Token) error {
		await(t, "an MQTT response", token.Done())
		return token.Error()
	}
	return session{ended: ended, publish: func(topic string) error {
		return result(conn.Publish(strings.ReplaceAll(topic, ".", "/"), 1, false, "hello"))
	}}, result(conn.Connect())
}

func byAMQP(t *testing.T, address, user, password string) (session, error) {
	ctx := deadline(t)
	conn, err := amqp.Dial(ctx, "amqp://"+address,
		&amqp.ConnOptions{SASLType: amqp.SASLTypePlain(user, password)})
	if err != nil {
		return session{}, err
	}
	t.Cleanup(func() { _ = conn.Close() }) // the broker may have closed it
	s, err := conn.NewSession(ctx, nil)
	return session{ended: conn.Done(), publish: func(topic string) error {
		sender, err := s.NewSender(ctx, "topic://"+topic, nil)
		if err != nil {
			return err
		}
		return sender.Send(ctx, amqp.NewMessage([]byte("hello")), nil)
	}}, err
}

// subscribe opens a consumer as carl, and returns a function that receives the next message.
func subscribe(t *testing.T, address string, d *client.Destination) func() *client.Message {
	_, s, err := dial(t, address, "carl", "plain")
	must.OK(t, err)
	return consume(t, s, d)
}

func consume(t *testing.T, s *client.Session, d *client.Destination) func() *client.Message {
	consumer, err := s.Consumer(deadline(t), d)
	must.OK(t, err)
	return func() *client.Message {
		t.Helper()
		m, err := consumer.Receive(deadline(t))
		must.OK(t, err)
		return m
	}
}

// response is a response with its body.
type response struct {
	*http.Response
	body string
}

// request sends a request. headers are names and values.
func request(t *testing.T, c *http.Client, method, url string, headers ...string) response {
	t.Helper()
	return must.Get(tryRequest(t, c, method, url, headers...))(t)
}

// tryRequest is request for a token that may end meanwhile. The broker then cuts a request that has
// lasted a second.
func tryRequest(t *testing.T, c *http.Client, method, url string, headers ...string,
) (response, error) {
	t.Helper()
	r, err := http.NewRequestWithContext(deadline(t), method, url, nil)
	must.OK(t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	got, err := c.Do(r)
	if err != nil {
		return response{}, err
	}
	defer got.Body.Close()
	body, err := io.ReadAll(got.Body)
	return response{got, string(body)}, err
}

func (r response) want(t *testing.T, status int, text string) {
	t.Helper()
	if r.StatusCode != status || !strings.Contains(r.body, text) {
		t.Errorf("%s: got %d %.300s, want %d with %q", r.Request.URL.Path, r.StatusCode, r.body, status,
			text)
	}
}
