package protocols

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"

	paho3 "github.com/eclipse/paho.mqtt.golang"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// paho is a Paho client of a broker's process. It does not reconnect by itself.
type paho struct {
	t      *testing.T
	client paho3.Client

	mu    sync.Mutex
	heard map[string][]string // the payloads by topic
}

func openPaho(t *testing.T, b *broker.Broker, o *paho3.ClientOptions) *paho {
	t.Helper()
	return openPahoAt(t, b.PortOf("mqtt"), o)
}

func openPahoAt(t *testing.T, port int, o *paho3.ClientOptions) *paho {
	t.Helper()
	p := &paho{t: t, heard: map[string][]string{}}
	o.AddBroker(fmt.Sprint("tcp://127.0.0.1:", port)).SetProtocolVersion(4).
		SetAutoReconnect(false).SetConnectTimeout(wait.Timeout).
		SetDefaultPublishHandler(func(_ paho3.Client, m paho3.Message) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.heard[m.Topic()] = append(p.heard[m.Topic()], string(m.Payload()))
		})
	p.client = paho3.NewClient(o)
	p.await(p.client.Connect())
	t.Cleanup(func() { p.client.Disconnect(0) })
	return p
}

func named(id string) *paho3.ClientOptions { return paho3.NewClientOptions().SetClientID(id) }

func (p *paho) await(token paho3.Token) {
	p.t.Helper()
	if !token.WaitTimeout(wait.Timeout) {
		p.t.Fatal("the broker does not answer")
	}
	must.OK(p.t, token.Error())
}

func (p *paho) retain(topic, payload string) { p.await(p.client.Publish(topic, 1, true, payload)) }

func (p *paho) subscribe(filter string) *paho {
	p.await(p.client.Subscribe(filter, 1, nil))
	return p
}

// awaitHeard waits until the payloads by topic satisfy a condition, and returns them.
func (p *paho) awaitHeard(what string,
	ok func(map[string][]string) bool) (heard map[string][]string) {
	p.t.Helper()
	wait.For(p.t, wait.Timeout, what, func() (string, bool) {
		p.mu.Lock()
		heard = maps.Clone(p.heard)
		p.mu.Unlock()
		if len(heard) > 10 { // printing them all would starve the client
			return fmt.Sprint(len(heard), " topics"), ok(heard)
		}
		return fmt.Sprint(heard), ok(heard)
	})
	return heard
}

// awaitTopics waits for one message on each of exactly n topics.
func (p *paho) awaitTopics(n int) {
	p.t.Helper()
	heard := p.awaitHeard(fmt.Sprint(n, " topics"),
		func(heard map[string][]string) bool { return len(heard) >= n })
	for topic, payloads := range heard {
		if len(payloads) != 1 || len(heard) != n {
			p.t.Fatalf("%d messages of %s, and %d topics; want 1 and %d", len(payloads), topic,
				len(heard), n)
		}
	}
}

func mqttBroker(name string) broker.Options {
	return broker.Options{Name: name, Persistent: true, Protocols: []string{"mqtt"}}
}

func spokeOf(hub *broker.Broker, name, attributes string) broker.Options {
	o := mqttBroker(name)
	o.Connectors = []broker.Connector{{Name: name, URI: broker.Static(hub),
		Attributes: `duplex="true" ` + attributes}}
	return o
}

// announce connects a device that retains "online", and whose will is "offline".
func announce(t *testing.T, b *broker.Broker, o *paho3.ClientOptions) {
	t.Helper()
	topic := "status/" + o.ClientID
	openPaho(t, b, o.SetWill(topic, "offline", 1, true)).retain(topic, "online")
}

// wantOnlyDeadOffline waits for the wills of the devices "clean" and "kept", and checks that the
// device "back" has none.
func wantOnlyDeadOffline(watcher *paho) {
	watcher.t.Helper()
	wills := func(heard map[string][]string, id string) int {
		return strings.Count(strings.Join(heard["status/"+id], " "), "offline")
	}
	// The wills are published in the order of their connects, and "back" was first.
	heard := watcher.awaitHeard("two wills", func(heard map[string][]string) bool {
		return wills(heard, "clean") > 0 && wills(heard, "kept") > 0
	})
	if wills(heard, "clean") != 1 || wills(heard, "kept") != 1 || wills(heard, "back") != 0 {
		watcher.t.Errorf("the watcher heard %v", heard)
	}
}

func announceAll(t *testing.T, b *broker.Broker) {
	t.Helper()
	announce(t, b, named("back"))
	announce(t, b, named("clean"))
	announce(t, b, named("kept").SetCleanSession(false))
}

func TestOnlyTheWillsOfDevicesThatStayAwayArePublishedAfterARestart(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	for name, end := range map[string]func(*broker.Broker){
		"SIGTERM": (*broker.Broker).Stop,
		"kill -9": (*broker.Broker).Kill9,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := broker.Start(t, broker.Hopwire, mqttBroker("a"))
			announceAll(t, b)
			end(b)
			b.Restart()
			announce(t, b, named("back"))
			wantOnlyDeadOffline(openPaho(t, b, named("watcher")).subscribe("status/#"))
		})
	}
}

func TestTheNextMasterPublishesTheWills(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	members := membership.Start(t, membership.Options{Broker: mqttBroker("group")}).Members
	master := func() (found *broker.Broker) {
		wait.For(t, wait.Timeout, "a master", func() (string, bool) {
			for _, b := range members {
				probe := paho3.NewClient(named("probe").SetAutoReconnect(false).
					AddBroker(fmt.Sprint("tcp://127.0.0.1:", b.PortOf("mqtt"))))
				if token := probe.Connect(); token.Wait() && token.Error() == nil {
					probe.Disconnect(0)
					found = b
				}
			}
			return "none", found != nil
		})
		return found
	}
	first := master()
	announce(t, first, named("clean"))
	announce(t, first, named("kept").SetCleanSession(false))
	first.Kill9()
	wantOnlyDeadOffline(openPaho(t, master(), named("watcher")).subscribe("status/#"))
}

func TestAPairServesRetainedMessagesAndNoStaleWillAcrossAnOutage(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	b := broker.Start(t, broker.Hopwire, mqttBroker("b"))
	a := broker.Start(t, broker.Hopwire, spokeOf(b, "a", ""))
	announceAll(t, a)
	// A subscriber on b would make it fetch the messages, so look at its topics instead.
	wait.For(t, wait.Timeout, "the copies on b", func() (string, bool) {
		out, _ := broker.Command(t, "explain", "--local", "-b", "b", "topic://status.kept").Output()
		return string(out), strings.Contains(string(out), "topic://status.kept")
	})
	a.Kill9()
	openPaho(t, b, named("reader")).subscribe("status/#").awaitTopics(3)

	announce(t, b, named("back"))
	a.Restart()
	wantOnlyDeadOffline(openPaho(t, a, named("watcher")).subscribe("status/#"))
	b.Stop()
	openPaho(t, a, named("reader")).subscribe("status/#").awaitTopics(3)
}

const smallSpokeXML = `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="small"
	dataDirectory="{data}">
	<networkConnectors><networkConnector uri="%s" duplex="true" userName="all" password="p">
		<excludedDestinations><topic physicalName="site.>"/></excludedDestinations>
	</networkConnector></networkConnectors>
	<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="all" password="p" groups="all"/>
		<authenticationUser username="m1" password="p" groups="meters"/>
	</users></simpleAuthenticationPlugin>
	<authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry topic=">" read="all" write="all" admin="all"/>
		<authorizationEntry queue=">" read="all" write="all" admin="all"/>
		<authorizationEntry topic="meters.{user}.>" read="meters" write="meters" admin="meters"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>
	<systemUsage><systemUsage><memoryUsage><memoryUsage limit="16 mb"/></memoryUsage>
	</systemUsage></systemUsage>
	<transportConnectors><transportConnector uri="tcp://127.0.0.1:{port}"/>
	<transportConnector uri="mqtt://127.0.0.1:%d"/></transportConnectors></broker>`

func TestASmallSpokeKeepsItsOwnRetainedMessagesAndServesAllOfItsHub(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	const own, meters = 20, 12_000
	hub := broker.Start(t, broker.Hopwire, mqttBroker("hub"))
	broker.Start(t, broker.Hopwire, spokeOf(hub, "other", ""))
	port := broker.FreePort(t)
	small := broker.Start(t, broker.Hopwire, broker.Options{Name: "small",
		Config: fmt.Sprintf(smallSpokeXML, broker.Static(hub), port)})
	login := func(user, id string) *paho {
		return openPahoAt(t, port, named(id).SetUsername(user).SetPassword("p"))
	}
	site := login("all", "site")
	for i := range own {
		site.retain(fmt.Sprint("site/", i), strings.Repeat("s", 500))
	}
	source := openPaho(t, hub, named("source"))
	for i := range meters - 1 {
		source.client.Publish(fmt.Sprint("meters/m", i+1, "/c"), 0, true, strings.Repeat("m", 200))
	}
	source.retain("meters/last/c", "m")

	login("m1", "m1").subscribe("meters/+/c").awaitTopics(1)
	login("all", "first").subscribe("meters/#").awaitTopics(meters)
	login("all", "second").subscribe("meters/#").awaitTopics(meters)
	login("all", "own").subscribe("site/#").awaitTopics(own)
	small.Stop()
	small.Restart()
	login("all", "own").subscribe("site/#").awaitTopics(own)
}

func TestExplainNamesTheFixWhenOneHopKeepsSpokesApart(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	hub := broker.Start(t, broker.Hopwire, mqttBroker("hub"))
	start := func(name, attributes string) *broker.Broker {
		o := spokeOf(hub, name, attributes)
		o.Flags = []string{"--one-hop"}
		b := broker.Start(t, broker.Hopwire, o)
		openPaho(t, b, named(name)).retain("state/"+name, "x")
		return b
	}
	start("limited", "")
	start("north", `routing="true"`)
	south := start("south", `routing="true"`)
	openPaho(t, south, named("reader")).subscribe("state/north").awaitTopics(1)

	explain := func(name string) string {
		out, _ := broker.Command(t, "explain", "--local", "-b", name, "state/"+name).CombinedOutput()
		return string(out)
	}
	wait.For(t, wait.Timeout, "the hint", func() (string, bool) {
		out := explain("limited")
		return out, strings.Contains(out, "bridges with hub end after one hop") &&
			strings.Contains(out, `routing="true"`)
	})
	if out := explain("south"); strings.Contains(out, "one hop") {
		t.Errorf("a spoke that routes explains:\n%s", out)
	}
}
