package verify

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify"
	"hopwire/openwire"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

const (
	withScheduler = `schedulerSupport="true"`
	withWindow    = `<policyEntry queue="verify.*.outbox" duplicateWindow="600000"/>`
	linkDelay     = 5 * time.Millisecond
	// giveUpTime is the DrainWait of a run that is expected to miss messages.
	giveUpTime = 15 * time.Second
)

// node is a broker with the proxies that lead to it.
type node struct {
	*broker.Broker
	front   *proxy.Proxy // for the applications
	inbound *proxy.Proxy // for its peers; nil without any
}

// site is some brokers, and the applications that run on them.
type site struct {
	t       *testing.T
	nodes   []*node
	isGroup bool
	options verify.Options
	run     *verify.Run
	finish  func() *verify.Report

	mu     sync.Mutex
	pinned map[string][]*node // by role
}

func newSite(t *testing.T) *site {
	s := &site{t: t, pinned: map[string][]*node{}}
	s.options = verify.Options{Dial: s.dial, Prefix: "verify", Rate: 30, Redeploy: 4 * time.Second,
		ProbeWait: wait.Timeout, DrainWait: wait.Timeout,
		OnEvent: func(e verify.Event) { t.Log(e.Time.Format(verify.TimeFormat), e.Text) }}
	return s
}

// forVerify adds what the applications need to a broker's options.
func forVerify(o broker.Options) broker.Options {
	o.Persistent = true
	o.Attributes += " " + withScheduler
	o.Policy = withWindow
	return o
}

func (s *site) add(o broker.Options, inbound *proxy.Proxy) {
	s.addBroker(broker.New(s.t, broker.Hopwire, forVerify(o)), inbound)
}

func (s *site) addBroker(b *broker.Broker, inbound *proxy.Proxy) {
	n := &node{Broker: b, front: proxy.Start(s.t, b.Addr()), inbound: inbound}
	s.nodes = append(s.nodes, n)
	s.options.URLs = append(s.options.URLs, n.front.URL())
}

func oneBroker(t *testing.T) *site {
	s := newSite(t)
	s.add(broker.Options{Name: "a"}, nil)
	return s
}

// triangle has the duplex connectors a to b, b to c and c to a. The attributes are those of all
// brokers, or of each.
func triangle(t *testing.T, attributes ...string) *site {
	s := newSite(t)
	s.options.DrainWait = giveUpTime
	ports, links := reserve(t, 3)
	for i, name := range []string{"a", "b", "c"} {
		links[i].Delay(linkDelay)
		uri := "static:(" + links[(i+1)%3].URL() + ")?initialReconnectDelay=100&maxReconnectDelay=200"
		s.add(broker.Options{Name: name, Port: ports[i], Attributes: attributes[i%len(attributes)],
			Connectors: []broker.Connector{{Name: "next", URI: uri, Attributes: `duplex="true"`}}}, links[i])
	}
	return s
}

func group(t *testing.T) *site {
	s := newSite(t)
	s.isGroup = true
	o := broker.Options{Name: "group", Transport: "wireFormat.offeredInactivityDuration=2000"}
	g := membership.New(t, membership.Options{Proxies: true, Broker: forVerify(o)})
	for i, b := range g.Members {
		s.addBroker(b, g.Inbound[i])
	}
	return s
}

// reserve returns free ports, and a proxy to each.
func reserve(t *testing.T, n int) (ports []int, proxies []*proxy.Proxy) {
	for range n {
		port := broker.FreePort(t)
		ports = append(ports, port)
		proxies = append(proxies, proxy.Start(t, fmt.Sprint("127.0.0.1:", port)))
	}
	return ports, proxies
}

// pin makes the next instances of a role try these brokers, in this order.
func (s *site) pin(role string, nodes ...*node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pinned[role] = nodes
}

func (s *site) dial(ctx context.Context, url, clientID string, o ...client.Option,
) (*client.Conn, error) {
	role, _, _ := strings.Cut(clientID[strings.LastIndex(clientID, ".")+1:], "-")
	var addresses []string
	s.mu.Lock()
	for _, n := range s.pinned[role] {
		addresses = append(addresses, n.front.URL())
	}
	s.mu.Unlock()
	if all := strings.Join(s.options.URLs, ","); addresses != nil {
		url = strings.Replace(url, all, strings.Join(addresses, ","), 1) + "&randomize=false"
	}
	return client.Dial(ctx, url, append(o, client.WithClientID(clientID))...)
}

// recover starts the brokers that do not run, and waits until they are ready for the next fault.
func (s *site) recover() {
	s.t.Helper()
	for _, n := range s.nodes {
		if n.PID() == 0 {
			n.Launch()
		}
	}
	for _, n := range s.nodes {
		wait.For(s.t, wait.Timeout, "ready: "+n.Addr(), func() (string, bool) {
			if !n.Running() {
				s.t.Fatalf("%s has exited unasked", n.Addr())
			}
			if s.isGroup {
				return membership.SeesWhole(s.t.Context(), n.Broker, len(s.nodes))
			}
			return "it refuses clients", s.serves(n)
		})
	}
}

func (s *site) serves(n *node) bool {
	conn, err := client.Dial(s.t.Context(), n.URL())
	return err == nil && conn.Close(s.t.Context()) == nil
}

// master waits for the member of a group that serves clients.
func (s *site) master() *node {
	s.t.Helper()
	var i int
	wait.For(s.t, wait.Timeout, "a master", func() (string, bool) {
		i = slices.IndexFunc(s.nodes, s.serves)
		return "all refuse clients", i >= 0
	})
	return s.nodes[i]
}

// start starts the brokers and some applications, or all of them.
func (s *site) start(only ...string) {
	s.t.Helper()
	s.recover()
	if s.isGroup {
		s.master()
	}
	s.options.Only = only
	run := must.Get(verify.Start(s.t.Context(), s.options))(s.t)
	s.run = run
	s.finish = sync.OnceValue(func() *verify.Report {
		report := run.Finish(s.t.Context())
		report.Print(s.t.Output(), false)
		return report
	})
	s.t.Cleanup(func() { s.finish() })
	if only == nil {
		only = verify.DefaultApplications()
	}
	if running := run.Progress(); len(running) != len(only) {
		s.t.Fatalf("running applications = %v, want %v", running, only)
	}
	s.advance()
}

// await waits until a counter of each application has risen by n.
func (s *site) await(what string, n int, counter func(verify.Progress) int) {
	s.t.Helper()
	for i, before := range s.run.Progress() {
		wait.For(s.t, wait.Timeout, fmt.Sprint(n, " more ", what), func() (string, bool) {
			now := s.run.Progress()[i]
			return fmt.Sprintf("%+v", now), counter(now) >= counter(before)+n
		})
	}
}

// advance waits until each application has had new messages confirmed, and then received some.
func (s *site) advance() {
	s.t.Helper()
	s.awaitConfirmed(10)
	s.await("arrivals", 10, func(p verify.Progress) int { return p.Arrived })
}

func (s *site) awaitConfirmed(n int) {
	s.t.Helper()
	s.await("confirmations", n, func(p verify.Progress) int { return p.Confirmed })
}

// expectFinding fails unless a report has anomalies of this kind and cause, with time and id.
func expectFinding(t *testing.T, report *verify.Report, kind, cause string) []verify.Anomaly {
	t.Helper()
	i := slices.IndexFunc(report.Findings, func(f verify.Finding) bool {
		return string(f.Kind) == kind && f.Code == cause
	})
	if i < 0 {
		t.Fatalf("the report has no finding of kind %s with the cause %s", kind, cause)
	}
	for _, a := range report.Findings[i].Anomalies {
		if a.Time.Before(report.Began) || !strings.HasPrefix(a.MessageID, "ID:") {
			t.Errorf("anomaly = %+v, want a time of the run and a message id", a)
		}
	}
	return report.Findings[i].Anomalies
}

func expectVerdict(t *testing.T, report *verify.Report, want verify.Verdict) {
	t.Helper()
	if report.Verdict != want {
		t.Errorf("verdict = %s, want %s", report.Verdict, want)
	}
}

// expectNothingLeft fails if a broker still has a destination of a run.
func expectNothingLeft(t *testing.T, report *verify.Report, url string, o ...client.Option) {
	t.Helper()
	if len(report.LeftBehind) > 0 {
		t.Errorf("left behind: %q", report.LeftBehind)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	conn := must.Get(client.Dial(ctx, url, o...))(t)
	defer conn.Close(ctx)
	session := must.Get(conn.Session(ctx, client.AutoAck))(t)
	const last = "the.last"
	for advisory, marker := range map[client.Advisory]*client.Destination{
		client.AdvisoryQueue: client.Queue(last), client.AdvisoryTopic: client.Topic(last),
	} {
		// A new consumer of the advisory first hears of each destination that exists.
		consumer := must.Get(session.Consumer(ctx, advisory.Topic()))(t)
		must.OK(t, conn.AddDestination(ctx, marker))
		for name := ""; name != last; {
			info := must.Get(consumer.Receive(ctx))(t).Structure().(*openwire.DestinationInfo)
			name = info.Destination.PhysicalName
			if strings.Contains(name, report.Prefix) || name == "ActiveMQ.DLQ" {
				t.Errorf("%s still has %s", url, name)
			}
		}
		must.OK(t, conn.RemoveDestination(ctx, marker))
	}
}
