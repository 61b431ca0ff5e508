package mesh

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"hopwire"
	"hopwire/client"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const quickly = "?initialReconnectDelay=20&amp;useExponentialBackOff=false"

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// node is a broker that keeps its port over restarts.
type node struct {
	*hopwire.Broker
	t          *testing.T
	name, url  string
	file       string
	listener   string // attributes of its transportConnector
	options    string // more options of its URI
	policy     string // child elements of its transportConnector
	ports      string // more transportConnector elements
	networks   string // networkConnector elements
	elements   string // other child elements of the broker
	data       string // its data directory; "" means non-persistent
	log        wait.Output
	attributes string // of the broker
}

// lastPort stays below the port ranges of other tests and of the system, which might otherwise take
// a planned port.
var lastPort = 10_000 + os.Getpid()%20*300

func plan(t *testing.T, name string) *node {
	for lastPort++; lastPort < 20_000; lastPort++ {
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", lastPort)); err == nil {
			l.Close()
			return &node{t: t, name: name, url: "tcp://" + l.Addr().String(),
				file: filepath.Join(t.TempDir(), "activemq.xml")}
		}
	}
	t.Fatal("no free port")
	return nil
}

func bound(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func list(nodes ...*node) string {
	var urls []string
	for _, n := range nodes {
		urls = append(urls, n.url)
	}
	return "(" + strings.Join(urls, ",") + ")"
}

func static(nodes ...*node) string { return "static:" + list(nodes...) + quickly }

func element(uri string, attributes ...string) string {
	return `<networkConnector uri="` + uri + `" ` + strings.Join(attributes, " ") + `/>`
}

func (n *node) link(uri string, attributes ...string) *node {
	n.networks += element(uri, attributes...)
	return n
}

// write replaces the broker's configuration file atomically.
func (n *node) write() {
	n.t.Helper()
	store := `persistent="false"`
	if n.data != "" {
		store = `dataDirectory="` + n.data + `"`
	}
	store += " " + n.attributes
	text := fmt.Appendf(nil, `<broker xmlns="http://activemq.apache.org/schema/core"
		brokerName="%s" %s><networkConnectors>%s</networkConnectors>%s<transportConnectors>
		<transportConnector uri="%s?maximumConnections=999%s" %s>%s</transportConnector>%s
		</transportConnectors></broker>`, n.name, store, n.networks, n.elements, n.url, n.options,
		n.listener, n.policy, n.ports)
	must.OK(n.t, os.WriteFile(n.file+".new", text, 0o600))
	must.OK(n.t, os.Rename(n.file+".new", n.file))
}

func (n *node) start() *node {
	n.t.Helper()
	n.write()
	s, err := hopwire.Load(n.file, hopwire.Options{NoControl: true, Log: inproc.Log(&n.log)})
	must.OK(n.t, err)
	n.Broker = inproc.Run(n.t, s)
	return n
}

func (n *node) stop() { inproc.Stop(n.t, n) }

func until(t *testing.T, want string, look func() string) {
	t.Helper()
	wait.For(t, wait.Timeout, want, func() (string, bool) { got := look(); return got, got == want })
}

// shows waits until the broker has exactly these bridges. A running bridge is given by its peer's
// name, a stopped, away or discovering one by its state, and any other as "down".
func (n *node) shows(want ...string) {
	n.t.Helper()
	until(n.t, fmt.Sprint(slices.Sorted(slices.Values(want))), func() string {
		var got []string
		for _, b := range n.Bridges() {
			switch b.State {
			case "RUNNING":
				got = append(got, b.Peer)
			case "STOPPED", "AWAY", hopwire.Discovering:
				got = append(got, b.State)
			default:
				got = append(got, "down")
			}
		}
		slices.Sort(got)
		return fmt.Sprint(got)
	})
}

func (n *node) logs(words string) {
	n.t.Helper()
	wait.For(n.t, wait.Timeout, words, func() (string, bool) {
		return n.log.String(), strings.Contains(n.log.String(), words)
	})
}

func (n *node) status() *hopwire.Status {
	s, err := n.Status(n.t.Context())
	must.OK(n.t, err)
	return s
}

func (n *node) destination(name string) hopwire.Destination {
	for _, d := range n.status().Destinations {
		if d.Name == name {
			return d
		}
	}
	return hopwire.Destination{}
}

func (n *node) demanded(name string, bridges int) {
	n.t.Helper()
	until(n.t, fmt.Sprint(bridges), func() string { return fmt.Sprint(n.destination(name).Networks) })
}

// app is an application with one session.
type app struct {
	*client.Conn
	t       *testing.T
	session *client.Session
}

func dial(t *testing.T, uri string, options ...client.Option) *app {
	t.Helper()
	c, err := client.Dial(bound(t), uri, options...)
	must.OK(t, err)
	// the context has ended, so this cuts the connection
	t.Cleanup(func() { _ = c.Close(t.Context()) })
	s, err := c.Session(bound(t), client.AutoAck)
	must.OK(t, err)
	return &app{c, t, s}
}

func (a *app) send(to string, n int) {
	a.t.Helper()
	d, err := client.ParseDestination(to)
	must.OK(a.t, err)
	p, err := a.session.Producer(bound(a.t), d)
	must.OK(a.t, err)
	for i := range n {
		must.OK(a.t, p.Send(bound(a.t), client.NewText(fmt.Sprint(i))))
	}
}

// consume opens a consumer. take waits for n messages and returns the last.
func (a *app) consume(from string, o ...client.ConsumerOption) (take func(n int) *client.Message) {
	a.t.Helper()
	d, err := client.ParseDestination(from)
	must.OK(a.t, err)
	k, err := a.session.Consumer(bound(a.t), d, o...)
	must.OK(a.t, err)
	return func(n int) (m *client.Message) {
		a.t.Helper()
		for range n {
			m, err = k.Receive(bound(a.t))
			must.OK(a.t, err)
		}
		return m
	}
}

// crosses sends a message at one address and waits for it at another.
func crosses(t *testing.T, from, to string) *client.Message {
	t.Helper()
	queue := fmt.Sprint("queue://q", time.Now().UnixNano())
	x, y := dial(t, from), dial(t, to)
	x.send(queue, 1)
	m := y.consume(queue)(1)
	must.OK(t, x.Close(bound(t)))
	must.OK(t, y.Close(bound(t)))
	return m
}
