package monitoring

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// The names of MBeans of the broker "a".
const (
	brokerBean = "org.apache.activemq:type=Broker,brokerName=a"
	queueBean  = brokerBean + ",destinationType=Queue,destinationName="
	topicBean  = brokerBean + ",destinationType=Topic,destinationName="
)

// site is a broker's OpenWire and HTTP address, with the login of its requests.
type site struct {
	t              testing.TB
	openWire, http string
	jmx            string // the URL, or ""
	user, password string
	log            *wait.Output
	httpClient     http.Client
}

// configuration returns an activemq.xml with {port} and {data} left to be filled in.
func configuration(name, attributes, elements string) string {
	return `<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://www.springframework.org/schema/beans
  http://www.springframework.org/schema/beans/spring-beans-2.0.xsd
  http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="` + name +
		`" dataDirectory="{data}" ` + attributes + `>` + elements + `
<transportConnectors><transportConnector name="openwire" uri="tcp://127.0.0.1:{port}"/>
</transportConnectors></broker></beans>`
}

const inMemory = `persistent="false" schedulerSupport="true"`

// start runs the broker "a" in memory, with more elements.
func start(t testing.TB, elements string) *site {
	t.Helper()
	return startWith(t, configuration("a", inMemory, elements), server.HTTPOptions{Messages: true})
}

func load(t testing.TB, text, data string, o server.Options, log io.Writer) *server.Setup {
	t.Helper()
	o.HTTP.Address = "127.0.0.1:0"
	return inproc.Parse(t, strings.NewReplacer("{port}", "0", "{data}", data).Replace(text),
		server.Options{Compat: 6, HTTP: o.HTTP, JMX: o.JMX, Log: inproc.Log(log)})
}

func startWith(t testing.TB, text string, o server.HTTPOptions) *site {
	t.Helper()
	return startServing(t, text, server.Options{HTTP: o})
}

// startServing uses the HTTP and the JMX of the options.
func startServing(t testing.TB, text string, o server.Options) *site {
	t.Helper()
	log := &wait.Output{}
	b := inproc.Run(t, load(t, text, t.TempDir(), o, log))
	// Closing the idle connections of a shared transport can fail a request of another test.
	own := http.Client{Transport: &http.Transport{}}
	t.Cleanup(own.CloseIdleConnections)
	return &site{t: t, openWire: b.URL(), http: strings.TrimSuffix(b.HTTPURLs()[0], "/"), log: log,
		httpClient: own, jmx: b.JMXURL()}
}

func bridgeTo(peer *site, attributes string) string {
	return `<networkConnectors><networkConnector name="out" uri="static:(` + peer.openWire + `)" ` +
		attributes + `/></networkConnectors>`
}

// as returns the site with another login.
func (s *site) as(user, password string) *site {
	other := *s
	other.user, other.password = user, password
	return &other
}

// in returns the site with its failures reported to a subtest.
func (s *site) in(t testing.TB) *site {
	other := *s
	other.t = t
	return &other
}

type answer struct {
	status int
	header http.Header
	body   string
}

// do sends a request. headers are names and values in turn.
func (s *site) do(method, path, body string, headers ...string) answer {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.http+path, strings.NewReader(body))
	must.OK(s.t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if s.user != "" {
		r.SetBasicAuth(s.user, s.password)
	}
	response, err := s.httpClient.Do(r)
	must.OK(s.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must.OK(s.t, err)
	return answer{response.StatusCode, response.Header, string(text)}
}

func (s *site) get(path string, headers ...string) answer {
	s.t.Helper()
	return s.do(http.MethodGet, path, "", headers...)
}

type object = map[string]any

// reply is a response of Jolokia.
type reply struct {
	Status    int
	Value     any
	Error     string
	ErrorType string `json:"error_type"`
	Request   object
}

func jsonOf(value any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return err.Error()
	}
	return strings.TrimSpace(text.String())
}

// decode reads one response. For a malformed request, the real agent answers in plain text.
func (a answer) decode() (r reply) {
	if json.Unmarshal([]byte(a.body), &r) != nil {
		return reply{Status: a.status, Error: a.body}
	}
	return r
}

func (s *site) jolokia(request object) reply {
	s.t.Helper()
	return s.do(http.MethodPost, "/api/jolokia/?canonicalNaming=true", jsonOf(request)).decode()
}

func (s *site) value(request object) any {
	s.t.Helper()
	r := s.jolokia(request)
	if r.Status != http.StatusOK {
		s.t.Fatalf("%s: status %d: %s", jsonOf(request), r.Status, r.Error)
	}
	return r.Value
}

func read(mbean string, attribute any) object {
	return object{"type": "read", "mbean": mbean, "attribute": attribute}
}

func write(mbean, attribute string, value any) object {
	return object{"type": "write", "mbean": mbean, "attribute": attribute, "value": value}
}

func search(pattern string) object { return object{"type": "search", "mbean": pattern} }

// invoke expands S in a signature to java.lang.String.
func invoke(mbean, operation string, arguments ...any) object {
	operation = strings.NewReplacer("(S", "(java.lang.String", ",S", ",java.lang.String").
		Replace(operation)
	return object{"type": "exec", "mbean": mbean, "operation": operation,
		"arguments": append([]any{}, arguments...)}
}

// await repeats a request until its value has the given JSON.
func (s *site) await(request object, want string) {
	s.t.Helper()
	wait.For(s.t, wait.Timeout, jsonOf(request)+" = "+want, func() (string, bool) {
		r := s.jolokia(request)
		return fmt.Sprint(r.Status, " ", jsonOf(r.Value), r.Error), r.Status == http.StatusOK &&
			jsonOf(r.Value) == want
	})
}

// expect requires that a request's value has the given JSON at once.
func (s *site) expect(request object, want string) {
	s.t.Helper()
	if got := jsonOf(s.value(request)); got != want {
		s.t.Errorf("%s = %s, want %s", jsonOf(request), got, want)
	}
}

// party is a client with one session.
type party struct {
	t       testing.TB
	conn    *client.Conn
	session *client.Session
}

func (s *site) connect(clientID string) *party {
	s.t.Helper()
	conn, err := client.Dial(s.t.Context(), s.openWire+"?jms.alwaysSyncSend=true",
		client.WithClientID(clientID), client.WithLogin(s.user, s.password))
	must.OK(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close(s.t.Context()) })
	session, err := conn.Session(s.t.Context(), client.IndividualAck)
	must.OK(s.t, err)
	return &party{s.t, conn, session}
}

func (p *party) producer(to *client.Destination) *client.Producer {
	p.t.Helper()
	producer, err := p.session.Producer(p.t.Context(), to)
	must.OK(p.t, err)
	return producer
}

// send sends count messages, whose property n is their number, and closes their producer.
func (p *party) send(to *client.Destination, count int, options ...client.SendOption) []string {
	p.t.Helper()
	var ids []string
	producer := p.producer(to)
	for n := range count {
		m := client.NewText(fmt.Sprint("m", n))
		must.OK(p.t, m.SetProperty("n", n))
		must.OK(p.t, producer.Send(p.t.Context(), m, options...))
		ids = append(ids, m.ID)
	}
	must.OK(p.t, producer.Close(p.t.Context()))
	return ids
}

func (p *party) consumer(from *client.Destination, options ...client.ConsumerOption,
) *client.Consumer {
	p.t.Helper()
	consumer, err := p.session.Consumer(p.t.Context(), from, options...)
	must.OK(p.t, err)
	return consumer
}

func (p *party) receive(c *client.Consumer) *client.Message {
	p.t.Helper()
	m, err := c.Receive(p.t.Context())
	must.OK(p.t, err)
	return m
}

func (p *party) close() { p.t.Helper(); must.OK(p.t, p.conn.Close(p.t.Context())) }
