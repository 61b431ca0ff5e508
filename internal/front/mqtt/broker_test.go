package mqtt_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// testBroker is a broker with an OpenWire and an MQTT connector, which runs until the test ends.
type testBroker struct {
	*server.Broker
	t    *testing.T
	xml  string
	stop func()
}

func start(t *testing.T, options, elements string) *testBroker {
	t.Helper()
	t.Parallel()
	return startAnother(t, "a", options, elements)
}

func startAnother(t *testing.T, name, options, elements string) *testBroker {
	t.Helper()
	b := &testBroker{t: t, stop: func() {}, xml: `<broker brokerName="` + name + `"
		xmlns="http://activemq.apache.org/schema/core" dataDirectory="` + t.TempDir() + `">` +
		elements + `<transportConnectors>
		<transportConnector name="openwire" uri="tcp://127.0.0.1:0"/>
		<transportConnector name="mqtt" uri="mqtt://127.0.0.1:0` + options + `"/>
		</transportConnectors></broker>`}
	b.restart()
	return b
}

func (b *testBroker) restart() {
	b.t.Helper()
	b.stop()
	running := inproc.Start(b.t, b.xml, server.Options{})
	b.Broker = running
	b.stop = func() { inproc.Stop(b.t, running) }
}

func (b *testBroker) address() string {
	return strings.TrimPrefix(b.Connectors()[1].Address, "mqtt://")
}

// open connects a client that must get a new session, and resume one that must find its old one.
func (b *testBroker) open(l raw.Login) *raw.Client {
	b.t.Helper()
	return raw.Open(b.t, b.address(), l, false)
}

func (b *testBroker) resume(l raw.Login) *raw.Client {
	b.t.Helper()
	return raw.Open(b.t, b.address(), l, true)
}

// publish sends messages from a connection of its own.
func (b *testBroker) publish(first byte, topic string, payloads ...string) {
	b.t.Helper()
	c := b.open(raw.Login{})
	for _, payload := range payloads {
		c.Publish(first, topic, payload)
	}
	c.Leave()
}

// jms is a session of the OpenWire client.
type jms struct {
	*client.Session
	t   *testing.T
	ctx context.Context
}

func (b *testBroker) jms(o ...client.Option) *jms {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	b.t.Cleanup(cancel)
	conn, err := client.Dial(ctx, b.Connectors()[0].Address, o...)
	must.OK(b.t, err)
	b.t.Cleanup(func() { _ = conn.Close(ctx) })
	session, err := conn.Session(ctx, client.AutoAck)
	must.OK(b.t, err)
	return &jms{session, b.t, ctx}
}

// consume returns a function that receives the next message.
func (j *jms) consume(from *client.Destination, o ...client.ConsumerOption) func() *client.Message {
	j.t.Helper()
	k, err := j.Consumer(j.ctx, from, o...)
	must.OK(j.t, err)
	return func() *client.Message {
		j.t.Helper()
		m, err := k.Receive(j.ctx)
		must.OK(j.t, err)
		return m
	}
}

func (j *jms) send(to *client.Destination, m *client.Message) {
	j.t.Helper()
	p, err := j.Producer(j.ctx, to)
	must.OK(j.t, err)
	must.OK(j.t, p.Send(j.ctx, m))
}

// awaitDemand waits until b knows of a neighbour's subscriber of a topic. Neither the SUBACK nor a
// retained message shows that, because the neighbour has its own copy of the retained messages.
func (b *testBroker) awaitDemand(topic string) {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, "demand for "+topic, func() (string, bool) {
		d, err := b.Destination(b.t.Context(), "topic://"+topic)
		return fmt.Sprint(d, err), err == nil && d.Networks > 0
	})
}

// neighbour starts a broker that has a duplex bridge to b.
func (b *testBroker) neighbour() *testBroker {
	b.t.Helper()
	return startAnother(b.t, "b", "", `<networkConnectors><networkConnector duplex="true"
		uri="static:(`+b.Connectors()[0].Address+`)"/></networkConnectors>`)
}
