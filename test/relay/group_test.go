package relay

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/internal/manage/operate"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// steady keeps a busy machine from replacing a master, in a test that needs no election.
const steady = `electionTimeout="10000"`

type member struct {
	*broker.Broker
	t    *testing.T
	http string
}

// group is three members, of which the first is the master at the start.
type group struct {
	*membership.Group
	t       *testing.T
	members []*member
}

// startGroup starts a group. attributes are those of <replicatedStore>. adapt, which may be nil,
// changes the options of each member.
func startGroup(t *testing.T, scheme, attributes string, adapt func(i int, o *broker.Options),
) (g *group, master, slave *member) {
	g = &group{t: t}
	g.Group = membership.Start(t, membership.Options{Scheme: scheme,
		Attributes: `relayClients="true" ` + attributes,
		Adapt: func(i int, o *broker.Options) {
			m := &member{t: t, http: fmt.Sprint("127.0.0.1:", broker.FreePort(t))}
			g.members = append(g.members, m)
			o.Protocols = []string{"stomp"}
			o.Flags = []string{"--http", m.http}
			if adapt != nil {
				adapt(i, o)
			}
		}})
	for i, m := range g.members {
		m.Broker = g.Members[i]
	}
	g.promote(g.members[0])
	return g, g.members[0], g.members[1]
}

// master waits until all members could take over and take clients, and returns their master.
func (g *group) master() *member {
	g.t.Helper()
	at := -1
	wait.For(g.t, wait.Timeout, "a whole group", func() (string, bool) {
		at = slices.IndexFunc(g.members, func(m *member) bool { return m.get("/health/ready") == "ok" })
		for _, m := range g.members {
			view, err := membership.View(g.t.Context(), m.Broker)
			probes := m.get("/health/joined") + ", " + m.get("/health/clients")
			if at < 0 || view.Master != g.members[at].Member() || probes != "ok, ok" {
				return fmt.Sprint(view, err, probes), false
			}
		}
		return "", true
	})
	return g.members[at]
}

// promote makes a member the master, and waits until all members take clients.
func (g *group) promote(m *member) {
	g.t.Helper()
	wait.For(g.t, wait.Timeout, "led by "+m.Member(), func() (string, bool) {
		g.Promote(m.Broker)
		return "another member has taken over", g.master() == m
	})
}

// get returns the body of an answer, behind its status unless that is 200, or the error.
func (m *member) get(path string) string {
	client := http.Client{Timeout: wait.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + m.http + path)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // a part is not what the caller expects
	text := strings.TrimSpace(string(body))
	if response.StatusCode != http.StatusOK {
		return fmt.Sprint(response.StatusCode, " ", text)
	}
	return text
}

func (m *member) awaitAnswer(path, part string) {
	m.t.Helper()
	wait.For(m.t, wait.Timeout, path+" with "+part, func() (string, bool) {
		got := m.get(path)
		return got, strings.Contains(got, part)
	})
}

func (m *member) awaitLog(parts ...string) {
	m.t.Helper()
	wait.For(m.t, wait.Timeout, fmt.Sprint("a log with ", parts), func() (string, bool) {
		return m.Log(2 << 10), m.LogHas(parts...)
	})
}

// run runs a command of hopwire on the member.
func (m *member) run(args ...string) string {
	m.t.Helper()
	out, err := broker.Command(m.t, append(args, "--data-dir", m.Dir())...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}

func (m *member) connection(clientID string) operate.Connection {
	m.t.Helper()
	var page struct{ Items []operate.Connection }
	text := m.get("/api/v1/connections")
	must.OK(m.t, json.Unmarshal([]byte(text), &page))
	i := slices.IndexFunc(page.Items,
		func(c operate.Connection) bool { return c.ClientID == clientID })
	if i < 0 {
		m.t.Fatalf("no client %s in %s", clientID, text)
	}
	return page.Items[i]
}

func (m *member) address(protocol string) string {
	return fmt.Sprint("127.0.0.1:", m.PortOf(protocol))
}

// dial connects from the address 127.0.0.host.
func (m *member) dial(protocol string, host byte) net.Conn {
	m.t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, host)}}
	c := must.Get(dialer.Dial("tcp", m.address(protocol)))(m.t)
	m.t.Cleanup(func() { c.Close() })
	must.OK(m.t, c.SetDeadline(time.Now().Add(wait.Timeout)))
	return c
}

func (m *member) expectClosedPort() {
	m.t.Helper()
	c, err := net.Dial("tcp", m.Addr())
	if err == nil {
		c.Close()
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		m.t.Errorf("dialing the member: %v, want a refusal", err)
	}
}

// rawClient speaks STOMP without heartbeats, so only a closed connection tells it of a fault.
type rawClient struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

// logIn sends CONNECT, and does not wait for the answer.
func logIn(t *testing.T, c net.Conn, clientID string) *rawClient {
	r := &rawClient{c, t, bufio.NewReader(c)}
	r.send("CONNECT\naccept-version:1.2\nclient-id:" + clientID + "\n\n")
	return r
}

// send leaves an error for the next read to find.
func (r *rawClient) send(frame string) { _, _ = io.WriteString(r, frame+"\x00") }

func (r *rawClient) expect(part string) *rawClient {
	r.t.Helper()
	if frame, err := r.in.ReadString(0); err != nil || !strings.Contains(frame, part) {
		r.t.Fatalf("frame = %q, %v; want one with %q", frame, err, part)
	}
	return r
}

func (r *rawClient) expectEnd() {
	r.t.Helper()
	frame, err := r.in.ReadString(0)
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		r.t.Fatalf("frame = %q, %v; want the end of the connection", frame, err)
	}
}
