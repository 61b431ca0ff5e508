package devices

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"

	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// startBroker starts a broker, with a duplex connector to a URL unless that is empty.
func startBroker(t *testing.T, name, peerURL, attributes string) *broker.Broker {
	o := broker.Options{Name: name, Persistent: true, Protocols: []string{"mqtt"},
		Attributes: attributes}
	if peerURL != "" {
		o.Connectors = []broker.Connector{{Name: name, Attributes: `duplex="true"`,
			URI: "static:(" + peerURL + ")?maxReconnectDelay=1000"}}
	}
	return broker.Start(t, broker.Hopwire, o)
}

func startPair(t *testing.T) (a, b *broker.Broker) {
	a = startBroker(t, "a", "", "")
	return a, startBroker(t, "b", a.URL(), "")
}

// traveller is a Paho client with a persistent session.
type traveller struct {
	t    *testing.T
	id   string
	conn *connection

	mu    sync.Mutex
	heard []string
}

// connect opens a connection, and leaves an earlier one to the brokers.
func (d *traveller) connect(b *broker.Broker) {
	d.t.Helper()
	d.conn = connect(mqttAddress(b), mqtt.NewClientOptions().SetClientID(d.id).
		SetCleanSession(false).SetDefaultPublishHandler(func(_ mqtt.Client, m mqtt.Message) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.heard = append(d.heard, string(m.Payload()))
	}))
	if d.conn == nil {
		d.t.Fatalf("%s cannot connect to %s", d.id, b.Name())
	}
	c := d.conn
	d.t.Cleanup(func() { c.Disconnect(0) })
}

func (d *traveller) await(token mqtt.Token) {
	d.t.Helper()
	if !token.WaitTimeout(wait.Timeout) {
		d.t.Fatalf("%s gets no answer", d.id)
	}
	must.OK(d.t, token.Error())
}

func (d *traveller) subscribe(filter string, qos byte) {
	d.t.Helper()
	d.await(d.conn.Subscribe(filter, qos, nil))
}

func (d *traveller) payloads() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.heard)
}

const hello = "hello"

// awaitRoute publishes on a broker until the device hears it. expect ignores these messages.
func (d *traveller) awaitRoute(from *broker.Broker, topic string) {
	d.t.Helper()
	greeting := fmt.Sprint(hello, len(d.payloads()))
	wait.For(d.t, wait.Timeout, "a route from "+from.Name(), func() (string, bool) {
		publish(d.t, from, topic, greeting)
		return fmt.Sprint(d.payloads()), slices.Contains(d.payloads(), greeting)
	})
}

// expect waits for the last of some payloads. The device must have had exactly those, in order.
func (d *traveller) expect(want ...string) {
	d.t.Helper()
	var got []string
	wait.For(d.t, wait.Timeout, d.id+" hearing "+want[len(want)-1], func() (string, bool) {
		got = slices.DeleteFunc(d.payloads(), func(p string) bool { return strings.HasPrefix(p, hello) })
		return fmt.Sprint(len(got), " messages"), slices.Contains(got, want[len(want)-1])
	})
	if !slices.Equal(got, want) {
		d.t.Fatalf("%s has had %d messages, want %d: %.500s", d.id, len(got), len(want),
			strings.Join(got, " "))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.heard = nil
}

// publish lets a sensor connect, publish with QoS 2 and leave.
func publish(t *testing.T, b *broker.Broker, topic string, payloads ...string) {
	t.Helper()
	c := mqttraw.Open(t, mqttAddress(b), mqttraw.Login{}, false)
	for _, p := range payloads {
		c.Publish(mqttraw.QoS2, topic, p)
	}
	c.Leave()
	_ = c.Close() // the broker has closed its end
}

func numbered(prefix string, n int) (payloads []string) {
	for i := range n {
		payloads = append(payloads, fmt.Sprint(prefix, i))
	}
	return payloads
}

func statusOf(ctx context.Context, b *broker.Broker) (*manage.Status, error) {
	found, err := control.InDirectory(ctx, b.Dir())
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, errors.New("no broker runs in " + b.Dir())
	}
	return found[0].Status(ctx)
}

// awaitNone waits until a broker has no durable subscription that matches.
func awaitNone(t *testing.T, b *broker.Broker, within time.Duration, what string,
	match func(manage.Subscription) bool) {
	t.Helper()
	wait.For(t, within, b.Name()+" without "+what, func() (string, bool) {
		s, err := statusOf(t.Context(), b)
		if err != nil {
			return err.Error(), false
		}
		return fmt.Sprintf("%+v", s.Subscriptions), !slices.ContainsFunc(s.Subscriptions, match)
	})
}

func awaitNoBacklog(t *testing.T, brokers ...*broker.Broker) {
	t.Helper()
	for _, b := range brokers {
		awaitNone(t, b, wait.Timeout, "a backlog", func(s manage.Subscription) bool { return s.Size > 0 })
	}
}

const twinsWarning = "seems to belong to different devices"

func TestADeviceWhoseConnectionsFallSilentRemainsOneDevice(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	d := &traveller{t: t, id: "device"}
	d.connect(a)
	d.subscribe("cmd", 2)
	d.awaitRoute(b, "cmd")
	awaitNoBacklog(t, b, a)
	d.conn.Disconnect(1000)

	var old *mqttraw.Client
	for i := range 8 {
		c := mqttraw.Dial(t, mqttAddress([]*broker.Broker{b, a}[i%2]))
		c.Send(c.Connect(mqttraw.Login{ID: d.id, Resume: true}))
		c.ExpectStart(mqttraw.ConnAck, "")
		for old != nil { // it answers nothing, and its broker must close it
			if _, _, err := old.TryNext(); err != nil {
				break
			}
			if a.LogHas(twinsWarning) || b.LogHas(twinsWarning) {
				t.Fatalf("connection %d is taken for another device", i+1)
			}
		}
		old = c
	}
	d.connect(b)
	commands := numbered("command", 100)
	publish(t, b, "cmd", commands...)
	d.expect(commands...)
	awaitNoBacklog(t, b, a, b)
	d.conn.Disconnect(1000)
	d.connect(a)
	publish(t, a, "cmd", "last")
	d.expect("last")
}

func TestTwoDevicesThatBothAnswerAreLeftAlone(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	atA, atB := &traveller{t: t, id: "twin"}, &traveller{t: t, id: "twin"}
	wait.For(t, wait.Timeout, "the warning", func() (string, bool) {
		atA.connect(a)
		atB.connect(b)
		return a.Log(2000), a.LogHas(twinsWarning) && b.LogHas(twinsWarning)
	})
	atA.connect(a)
	atB.connect(b)
	atA.subscribe("a", 1)
	atB.subscribe("b", 1)
	publish(t, a, "a", "for a")
	publish(t, b, "b", "for b")
	atA.expect("for a")
	atB.expect("for b")
}

func TestDevicesWithOneIDAtTwoSitesGetOnlyTheirOwnCommands(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	east, west := &traveller{t: t, id: "plc"}, &traveller{t: t, id: "plc"}
	east.connect(a)
	east.subscribe("east/cmd", 1)
	east.awaitRoute(b, "east/cmd")
	east.conn.Disconnect(1000)
	commands := numbered("command", 20)
	publish(t, b, "east/cmd", commands...)

	t.Log("the second device connects with a clean start, and then with a session")
	mqttraw.Open(t, mqttAddress(b), mqttraw.Login{ID: "plc"}, false).Leave()
	west.connect(b)
	if west.conn.present {
		t.Error("the second device is told that it has a session")
	}
	west.subscribe("west/cmd", 1)
	west.awaitRoute(a, "west/cmd")
	west.conn.Disconnect(1000)
	publish(t, a, "west/cmd", "for the west")

	east.connect(a)
	east.expect(commands...)
	east.conn.Disconnect(1000)
	west.connect(b)
	west.expect("for the west")
}

func TestADeviceThatSubscribesAgainTakesItsBacklogAndThenMovesWhole(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	d := &traveller{t: t, id: "device"}
	d.connect(a)
	d.subscribe("cmd", 1)
	d.awaitRoute(b, "cmd")
	d.conn.Disconnect(1000)
	commands := numbered("command", 20)
	publish(t, a, "cmd", commands[:10]...)
	d.connect(b)
	d.subscribe("cmd", 1)
	publish(t, a, "cmd", commands[10:]...)
	d.expect(commands...)
	awaitNoBacklog(t, a, b)
	d.conn.Disconnect(1000)

	publish(t, b, "cmd", "waiting")
	d.connect(a)
	d.expect("waiting")
}

func TestADeviceThatFailsOverGetsEachMessageOnce(t *testing.T) {
	t.Parallel()
	t.Run("100 sensors", func(t *testing.T) { failOver(t, 100) })
	t.Run("3000 sensors", func(t *testing.T) {
		need.Soak(t)
		failOver(t, 3000)
	})
}

func failOver(t *testing.T, sensors int) {
	a, b := startPair(t)
	d := &traveller{t: t, id: "device"}
	d.connect(b)
	for _, filter := range []string{"data/#", "dropped", "kept"} {
		d.subscribe(filter, 1)
	}
	d.awaitRoute(a, "kept")
	b.Kill9()

	t.Log("it gets what has waited on a, and another client does not")
	waiting := numbered("waiting", 10)
	publish(t, a, "data/1", waiting...)
	other := &traveller{t: t, id: "other"}
	other.connect(a)
	other.subscribe("data/#", 1)
	d.connect(a)
	d.subscribe("data/#", 1)
	d.subscribe("dropped", 1)
	d.subscribe("kept", 1)
	publish(t, a, "data/1", "new")
	d.expect(append(waiting, "new")...)
	other.expect("new")
	other.await(other.conn.Unsubscribe("data/#"))

	values := numbered("value", sensors)
	for _, v := range values {
		publish(t, a, "data/2", v)
	}
	d.expect(values...)
	d.await(d.conn.Unsubscribe("dropped"))
	awaitNone(t, a, wait.Timeout, "unacknowledged messages", func(s manage.Subscription) bool {
		return s.Peer == "" && s.Size > 0
	})

	t.Log("a restarts, and b returns")
	a.Stop()
	a.Restart()
	d.connect(a)
	b.Restart()
	d.awaitRoute(b, "kept")
	awaitNoBacklog(t, a, b, a)
	publish(t, a, "dropped", "unsubscribed")
	publish(t, a, "kept", "last")
	d.expect("last")
}

func TestHandOverMovesAnOfflineSession(t *testing.T) {
	t.Parallel()
	const roaming = `roamingClients="true" followDurableTimeout="2000"`
	a := startBroker(t, "a", "", roaming)
	b := startBroker(t, "b", a.URL(), roaming)
	d := &traveller{t: t, id: "sleeper"}
	d.connect(b)
	d.subscribe("cmd/#", 2)
	d.awaitRoute(a, "cmd/1")
	awaitNoBacklog(t, a, b)
	d.conn.Disconnect(uint(wait.Timeout.Milliseconds()))
	publish(t, b, "cmd/1", "stored")
	b.Stop()
	publish(t, a, "cmd/1", "kept")

	cmd := broker.Command(t, "hand-over", "activemq.xml")
	cmd.Dir = b.Dir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("hopwire hand-over: %v\n%s", err, out)
	}
	publish(t, a, "cmd/1", "later")
	d.connect(a)
	d.expect("stored", "kept", "later")
}

func TestHandOverBetweenOneWayConnectorsLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	start := func(name string, port, peerPort int) *broker.Broker {
		uri := fmt.Sprintf("static:(tcp://127.0.0.1:%d)?maxReconnectDelay=1000", peerPort)
		return broker.Start(t, broker.Hopwire, broker.Options{Name: name, Port: port, Persistent: true,
			Protocols: []string{"mqtt"}, Attributes: `roamingClients="true" followDurableTimeout="2000"`,
			Connectors: []broker.Connector{{Name: name, URI: uri}}})
	}
	portA, portB := broker.FreePort(t), broker.FreePort(t)
	a, b := start("a", portA, portB), start("b", portB, portA)
	d := &traveller{t: t, id: "sleeper"}
	d.connect(b)
	d.subscribe("cmd", 2)
	d.awaitRoute(a, "cmd")
	awaitNoBacklog(t, a, b)
	d.conn.Disconnect(uint(wait.Timeout.Milliseconds()))
	b.Stop()
	publish(t, a, "cmd", "kept")

	cmd := broker.Command(t, "hand-over", "activemq.xml")
	cmd.Dir = b.Dir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("hopwire hand-over: %v\n%s", err, out)
	}
	awaitNone(t, a, wait.Timeout, "a subscription for b", func(s manage.Subscription) bool {
		return s.Peer != ""
	})
	d.connect(a)
	d.expect("kept")
}

func TestASessionThatIsLargerThanOneCommandFollowsItsDevice(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	d := &traveller{t: t, id: "device"}
	d.connect(a)
	long := map[string]byte{}
	for i := range 600 { // each takes 8 kB of the offer
		long[fmt.Sprint(i, strings.Repeat("/"+strings.Repeat("x", 199), 20))] = 0
	}
	d.await(d.conn.SubscribeMultiple(long, nil))
	d.subscribe("cmd", 1)
	d.awaitRoute(b, "cmd")
	d.conn.Disconnect(1000)
	awaitNoBacklog(t, b)
	publish(t, a, "cmd", "waiting")
	d.connect(b)
	d.expect("waiting")
}

func TestADeviceThatMovesGetsTheBacklogOfASpokeThatWasCutOff(t *testing.T) {
	t.Parallel()
	t.Run("short timeout", func(t *testing.T) {
		moveDuringCut(t, `followDurable="true" followDurableTimeout="2000"`, wait.Timeout)
	})
	t.Run("defaults", func(t *testing.T) {
		need.Soak(t)
		moveDuringCut(t, "", 10*time.Minute+wait.Timeout)
	})
}

// moveDuringCut restores the link only when the old broker has ended the session.
func moveDuringCut(t *testing.T, attributes string, sessionEnds time.Duration) {
	hub := startBroker(t, "hub", "", "")
	link := proxy.Start(t, hub.Addr())
	a, b := startBroker(t, "a", hub.URL(), attributes), startBroker(t, "b", hub.URL(), attributes)
	p := startBroker(t, "p", link.URL(), "")
	d := &traveller{t: t, id: "device"}
	d.connect(a)
	d.subscribe("cmd/dev", 1)
	d.awaitRoute(p, "cmd/dev")
	d.awaitRoute(b, "cmd/dev")
	link.Cut()
	commands := numbered("command", 100)
	publish(t, p, "cmd/dev", commands[:50]...)
	d.connect(b)
	awaitNone(t, a, sessionEnds, "the session", func(s manage.Subscription) bool {
		return s.ClientID == d.id
	})
	publish(t, p, "cmd/dev", commands[50:]...)
	link.Heal()
	d.expect(commands...)
}
