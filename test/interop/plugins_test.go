package interop

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const messagePlugins = `<forcePersistencyModeBrokerPlugin persistenceFlag="true"/>
	<discardingDLQBrokerPlugin dropAll="false" dropOnly="drop\..* other"/>
	<loggingBrokerPlugin logAll="true"/>
	<traceBrokerPathPlugin/>
	<destinationPathSeparatorPlugin pathSeparator="/"/>`

// headerPolicy needs ActiveMQ 6.
const headerPolicy = `<policyEntry queue="Consumer.short.>"><messageInterceptorStrategy>
	<headerMessageInterceptorStrategy forceExpiration="true" zeroExpirationOverride="600000"
		expirationCeiling="900000" forceDeliveryMode="true" persistent="false"/>
	</messageInterceptorStrategy></policyEntry>`

func TestPluginsBehaveAsInActiveMQ(t *testing.T) {
	eachKind(t, oneBroker(func(t *testing.T, k broker.Kind) {
		o := broker.Options{Name: "one", Persistent: true, Plugins: messagePlugins,
			Policy: `<policyEntry queue="few.>" maxDestinations="2"/>` +
				`<policyEntry queue=">" expireMessagesPeriod="100"/>`}
		version := jms.V5
		if k != broker.ActiveMQ {
			o.Policy, version = o.Policy+headerPolicy, jms.V6
		}
		b := broker.Start(t, k, o)
		conn := jms.Start(t, version).Connect(b.URL())
		checkRewrittenMessage(t, conn)
		checkDiscardedDeadLetters(t, conn)
		checkMaxDestinations(t, conn)
		if k != broker.ActiveMQ {
			checkHeaderStrategy(t, conn)
		}
		if !k.Real() {
			checkEventLog(t, b.Log(1<<20))
		}
	}))
}

func checkRewrittenMessage(t *testing.T, conn *jms.Conn) {
	c := conn.Consumer("queue://orders/*")
	conn.Put(jms.SendOptions{Dest: "queue://orders/eu", Body: "secret body", NonPersistent: true,
		Props: map[string]string{"BrokerPath": "string:before"}})
	m := c.Wait(1, wait.Timeout)[0]
	if m.Dest != "queue://orders.eu" || !m.Persistent || m.Prop("BrokerPath") != "before,one" {
		t.Errorf("got %+v", m)
	}
}

// The message of keep.a expires last, so its dead letter shows that the others have gone.
func checkDiscardedDeadLetters(t *testing.T, conn *jms.Conn) {
	dlq := conn.Consumer("queue://ActiveMQ.DLQ")
	for _, name := range []string{"drop.a", "other", "otherwise"} {
		conn.Put(jms.SendOptions{Dest: "queue://" + name, Body: name, TTL: 200 * time.Millisecond})
	}
	conn.Put(jms.SendOptions{Dest: "queue://keep.a", Body: "keep.a", TTL: time.Second})
	got := jms.Bodies(dlq.Wait(2, wait.Timeout))
	slices.Sort(got)
	if !slices.Equal(got, []string{"keep.a", "otherwise"}) {
		t.Errorf("the dead letter queue got %q", got)
	}
}

func checkMaxDestinations(t *testing.T, conn *jms.Conn) {
	conn.Send("queue://few.1", 1, "m")
	conn.Send("queue://few.2", 1, "m")
	s := conn.Session(jms.Auto)
	_, producer := s.TrySend(jms.SendOptions{Dest: "queue://few.3"})
	_, send := s.TrySend(jms.SendOptions{Dest: "queue://few.3", Anonymous: true})
	_, consumer := s.TryConsumer(jms.ConsumerOptions{Dest: "queue://few.3"})
	for _, err := range []error{producer, send, consumer} {
		if err == nil || !strings.Contains(err.Error(), "IllegalStateException") {
			t.Errorf("a third destination: %v", err)
		}
	}
	must.OK(t, conn.Destroy("queue://few.1"))
	conn.Send("queue://few.3", 1, "m")
}

func checkHeaderStrategy(t *testing.T, conn *jms.Conn) {
	const queue = "queue://Consumer.short.VirtualTopic.T"
	short, plain := conn.Consumer(queue), conn.Consumer("queue://Consumer.plain.VirtualTopic.T")
	conn.Put(jms.SendOptions{Dest: queue, Body: "600000"})
	conn.Put(jms.SendOptions{Dest: queue, Body: "900000", TTL: time.Hour})
	conn.Put(jms.SendOptions{Dest: "topic://VirtualTopic.T", Body: "600000"})
	for _, m := range short.Wait(3, wait.Timeout) {
		if m.Persistent || strconv.FormatInt(m.Expires-m.Timestamp, 10) != m.Body {
			t.Errorf("got %+v, want it non-persistent, with its body as the time to live", m)
		}
	}
	if m := plain.Wait(1, wait.Timeout)[0]; !m.Persistent || m.Expires != 0 {
		t.Errorf("the queue without the policy got %+v", m)
	}
}

func checkEventLog(t *testing.T, log string) {
	for _, want := range []string{"connection ID:", "session ID:", "producer ID:", "consumer ID:",
		`destination=queue://orders.eu what="message ID:`, "dispatched to", "acknowledged", "expired",
		"moved to the dead letter queue", "destination removed", "reason=MAX_DESTINATIONS"} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q", want)
		}
	}
	if strings.Contains(log, "secret body") {
		t.Error("the log has a message's body")
	}
}

func TestTheBrokerPathPropertyListsTheRoute(t *testing.T) {
	t.Parallel()
	mostPairs(t, func(t *testing.T, p pair) {
		const plugin = `<traceBrokerPathPlugin stampProperty="route"/>`
		b := broker.Start(t, p.b, broker.Options{Name: "b", Plugins: plugin})
		a := broker.Start(t, p.a, broker.Options{Name: "a", Plugins: plugin,
			Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}}})
		d := jms.Start(t, jms.V5)
		c := d.Connect(b.URL()).Consumer("queue://Q")
		d.Connect(a.URL()).Send("queue://Q", 1, "m")
		if route := c.Wait(1, wait.Timeout)[0].Prop("route"); route != "a,b" {
			t.Errorf("the route is %q", route)
		}
	})
}
