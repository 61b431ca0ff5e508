package interop

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// plainNetwork is brokers with ordinary ActiveMQ files, and the applications that use them.
type plainNetwork struct {
	t            *testing.T
	brokers      []*broker.Broker
	links        map[string]*proxy.Proxy // by the names of the dialling and the dialled broker
	applications []*application
	sender       *jms.Conn
	sent         map[string][]string // the bodies, by destination
}

// startPlainNetwork starts the brokers a, b and c. links has two letters for each connector.
func startPlainNetwork(t *testing.T, attributes string, flags []string,
	links ...string) *plainNetwork {
	n := &plainNetwork{t: t, links: map[string]*proxy.Proxy{}, sent: map[string][]string{}}
	ports := map[string]int{"a": broker.FreePort(t), "b": broker.FreePort(t), "c": broker.FreePort(t)}
	for _, name := range []string{"a", "b", "c"} {
		o := broker.Options{Name: name, Port: ports[name], Persistent: true, Flags: flags,
			Protocols: []string{"stomp", "mqtt"}}
		for _, link := range links {
			if to, isOwn := strings.CutPrefix(link, name); isOwn {
				n.links[link] = proxy.Start(t, fmt.Sprint("127.0.0.1:", ports[to]))
				o.Connectors = append(o.Connectors, broker.Connector{Name: link, Attributes: attributes,
					URI: "static:(" + n.links[link].URL() + ")?initialReconnectDelay=50&maxReconnectDelay=200"})
			}
		}
		n.brokers = append(n.brokers, broker.Start(t, broker.Hopwire, o))
	}
	for link := range n.links {
		from, to := n.brokers[link[0]-'a'], n.brokers[link[1]-'a']
		wait.For(t, wait.Timeout, "the link "+link, func() (string, bool) {
			return from.Log(2 << 10), from.LogHas("peer="+to.Name(), "state=RUNNING")
		})
	}
	return n
}

// send sends three messages to the destination of each application.
func (n *plainNetwork) send() {
	var done []string
	for _, r := range n.applications {
		to := r.destination
		if slices.Contains(done, to) {
			continue
		}
		done = append(done, to)
		for range 3 {
			body := fmt.Sprint(to, " ", len(n.sent[to]))
			n.sender.Send(to, 1, body)
			n.sent[to] = append(n.sent[to], body)
		}
	}
}

// expectAll waits until each application has all its messages, and checks the other ones.
func (n *plainNetwork) expectAll(after string) {
	n.t.Helper()
	for _, r := range n.applications {
		wait.For(n.t, wait.Timeout, "all messages of "+r.name+" after "+after, func() (string, bool) {
			missing, _, _ := r.audit(n.sent[r.destination])
			return fmt.Sprintf("missing %q", missing), len(missing) == 0
		})
		if _, foreign, unflagged := r.audit(n.sent[r.destination]); len(foreign)+len(unflagged) > 0 {
			n.t.Fatalf("after %s, %s has received %q, which are not its own, and the unflagged repeats %q",
				after, r.name, foreign, unflagged)
		}
	}
}

func (n *plainNetwork) disconnectAll() {
	for _, r := range n.applications {
		r.disconnect()
	}
}

// outage is an ordinary event of a network.
type outage struct {
	name       string
	down       *broker.Broker // nil for a link
	begin, end func()
}

// outages returns a rolling restart, a kill of broker b, and a cut between a and b.
func (n *plainNetwork) outages() (all []outage) {
	for _, b := range n.brokers {
		all = append(all, outage{"a restart of " + b.Name(), b, b.Stop, b.Restart})
	}
	onLinks := func(f func(*proxy.Proxy)) func() {
		return func() {
			for _, name := range []string{"ab", "ba"} {
				if link := n.links[name]; link != nil {
					f(link)
				}
			}
		}
	}
	b := n.brokers[1]
	return append(all, outage{"a kill", b, b.Kill9, b.Restart},
		outage{"a cut", nil, onLinks((*proxy.Proxy).Cut), onLinks((*proxy.Proxy).Heal)})
}

func TestClientsUseAnyBrokerOfAPlainMeshThroughItsOrdinaryEvents(t *testing.T) {
	t.Parallel()
	n := startPlainNetwork(t, "", []string{"--one-hop"}, "ab", "ac", "ba", "bc", "ca", "cb")
	d, anyBroker := jms.Start(t, jms.V5), anyOf(n.brokers...)
	n.sender = d.Connect(anyBroker)
	worker := &application{t: t, name: "the worker", destination: "queue://work"}
	worker.consumeJMS(d, anyBroker, "", worker.destination)
	service := &application{t: t, name: "the service", destination: "topic://VirtualTopic.orders"}
	service.consumeJMS(d, anyBroker, "", "queue://Consumer.billing.VirtualTopic.orders")
	steady := &application{t: t, name: "the failover subscriber", destination: "topic://news"}
	steady.consumeJMS(d, anyBroker, "steady", steady.destination)
	n.applications = []*application{worker, service, steady, restartingJMS(t, d, "JMS", "jms", "news"),
		restartingSTOMP(t, "STOMP", "stomp", "news"), restartingMQTT(t, "MQTT", "mqtt", "commands")}
	for _, r := range n.applications {
		r.connect(n.brokers[0])
	}
	n.send()
	n.expectAll("the start")

	for i, o := range n.outages() {
		n.disconnectAll()
		n.send()
		o.begin()
		n.send()
		running := slices.DeleteFunc(slices.Clone(n.brokers),
			func(b *broker.Broker) bool { return b == o.down })
		for j, r := range n.applications {
			r.connect(running[(i+j)%len(running)])
		}
		n.send()
		o.end()
		n.send()
		n.expectAll(o.name)
	}
	n.disconnectAll()
}

func TestTheShopsOfAPlainHubAreTwinsThroughItsOrdinaryEvents(t *testing.T) {
	for name, flags := range map[string][]string{"one hop": {"--one-hop"}, "routed": nil,
		"own-broker": {"--clients=own-broker"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			playTwinShops(t, startPlainNetwork(t, `duplex="true"`, flags, "ba", "ca"))
		})
	}
}

// playTwinShops runs the same applications with the same client ids in the shops b and c.
func playTwinShops(t *testing.T, n *plainNetwork) {
	d := jms.Start(t, jms.V5)
	n.sender = d.Connect(anyOf(n.brokers[0]))
	shopOf := map[*application]*broker.Broker{}
	for _, shop := range n.brokers[1:] {
		of := " of " + shop.Name()
		till := &application{t: t, name: "the till" + of, destination: "topic://prices"}
		till.consumeJMS(d, anyOf(shop), "till", till.destination)
		for _, r := range []*application{till,
			restartingJMS(t, d, "the scales"+of, "scales", "prices"),
			restartingJMS(t, d, "the printer"+of, "printer", "labels"+shop.Name()),
			restartingSTOMP(t, "the display"+of, "display", "prices"),
			restartingMQTT(t, "the controller"+of, "plc", "commands"+shop.Name())} {
			n.applications = append(n.applications, r)
			shopOf[r] = shop
			r.connect(shop)
			r.disconnect() // so most twins are never connected together before they have a backlog
		}
	}
	for _, o := range n.outages() {
		n.send()
		o.begin()
		if o.down != n.brokers[0] {
			n.send()
		}
		o.end()
		n.send()
		for _, r := range n.applications {
			r.connect(shopOf[r])
		}
		n.expectAll(o.name)
		n.disconnectAll()
	}
}

// A second site and the new instance of a rolling deployment look the same, so the answer decides.
func TestTheAnswerDecidesWhetherAnOverlappingJavaClientGetsTheBacklog(t *testing.T) {
	for name, tt := range map[string]struct {
		flags  []string
		copies int
	}{"no answer": {nil, 3}, "own-broker": {[]string{"--clients=own-broker"}, 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := overlapWithBacklog(t, startPlainNetwork(t, `duplex="true"`, tt.flags, "ba"), tt.copies)
			isUnflagged := func(m jms.Msg) bool { return !m.Redelivered }
			if len(got) != 1+tt.copies || got[0].Redelivered || slices.ContainsFunc(got[1:], isUnflagged) {
				t.Errorf("the second client has received %+v, want the new message without the flag, and"+
					" %d flagged copies", got, tt.copies)
			}
		})
	}
}

// overlapWithBacklog subscribes on b while a client with the same id has three unacknowledged
// messages on a. It sends one more, closes the first client, and returns what the second receives.
func overlapWithBacklog(t *testing.T, n *plainNetwork, copies int) []jms.Msg {
	a, b := n.brokers[0], n.brokers[1]
	d := jms.Start(t, jms.V5)
	sender := d.Connect(a.URL())
	first := must.Get(d.Dial(jms.ConnectOptions{URL: a.URL(), ClientID: "till"}))(t)
	unacknowledged := durableOf(first.Session(jms.Client), "prices")
	sender.Send("topic://prices", 3, "old")
	unacknowledged.Wait(3, wait.Timeout)

	second := durableOf(must.Get(d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "till"}))(t).
		Session(jms.Auto), "prices")
	sender.Send("topic://prices", 1, "new")
	unacknowledged.Wait(4, wait.Timeout)
	second.Wait(1, wait.Timeout)
	must.OK(t, first.Close())
	second.Wait(1+copies, wait.Timeout)
	second.Silent(time.Second)
	return second.Received()
}
