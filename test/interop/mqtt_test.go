package interop

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"reflect"
	"strconv"
	"testing"

	"github.com/eclipse/paho.golang/paho"
	mqtt "github.com/eclipse/paho.mqtt.golang"

	"hopwire/test/interop/broker"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func mqttAddress(b *broker.Broker) string { return fmt.Sprint("127.0.0.1:", b.PortOf("mqtt")) }

func mqttTool(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, arguments...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
	return string(out)
}

func TestMQTTClientsWorkAsWithActiveMQAndAcrossIt(t *testing.T) {
	t.Parallel()
	python := need.Python(t, "paho.mqtt")
	pub, sub := need.Mosquitto(t, "mosquitto_pub"), need.Mosquitto(t, "mosquitto_sub")
	protocols := []string{"mqtt"}
	theirs := broker.Start(t, broker.ActiveMQ6, broker.Options{Name: "theirs", Protocols: protocols})
	ours := func(name string) *broker.Broker {
		return broker.Start(t, broker.Hopwire, broker.Options{Name: name, Protocols: protocols,
			Persistent: true, Connectors: []broker.Connector{{Name: name, URI: broker.Static(theirs),
				Attributes: `duplex="true" networkTTL="3"`}}})
	}
	left, right := ours("left"), ours("right")

	for _, b := range []*broker.Broker{left, theirs} {
		t.Run("mosquitto at "+b.Name(), func(t *testing.T) {
			for _, version := range []string{"31", "311"} {
				topic := b.Name() + "/" + version
				common := []string{"-h", "127.0.0.1", "-p", strconv.Itoa(b.PortOf("mqtt")), "-V", version,
					"-q", "2", "-t", topic}
				mqttTool(t, pub, append(common, "-r", "-m", "kept")...)
				if got := mqttTool(t, sub, append(common, "-C", "1", "-F", "%t %p %q %r")...); got !=
					topic+" kept 2 1\n" {
					t.Errorf("MQTT %s: got %q", version, got)
				}
			}
		})
		t.Run("a persistent session of Paho at "+b.Name(), func(t *testing.T) { pahoResumes(t, b) })
	}
	t.Run("the example", func(t *testing.T) {
		port := func(b *broker.Broker) string { return strconv.Itoa(b.PortOf("mqtt")) }
		// The first subscriber finds the retained message on the other side of a bridge.
		for _, way := range [][]string{{port(left), port(theirs)}, {port(left)}, {port(theirs)}} {
			got := mqttTool(t, python, append([]string{"../../examples/mqtt/sensor.py"}, way...)...)
			if got != "sensors/kitchen/temperature 21.5\n" {
				t.Errorf("the example printed %q", got)
			}
		}
	})
	t.Run("the properties of MQTT 5 cross ActiveMQ", func(t *testing.T) {
		propertiesArrive(t, left, right)
	})
}

func pahoResumes(t *testing.T, b *broker.Broker) {
	got := make(chan string, 10)
	await := func(token mqtt.Token) {
		t.Helper()
		if !token.WaitTimeout(wait.Timeout) || token.Error() != nil {
			t.Fatal("no answer:", token.Error())
		}
	}
	connect := func(id string) mqtt.Client {
		c := mqtt.NewClient(mqtt.NewClientOptions().AddBroker(mqttAddress(b)).SetClientID(id).
			SetCleanSession(false).SetAutoReconnect(false).SetConnectTimeout(wait.Timeout).
			SetDefaultPublishHandler(func(_ mqtt.Client, m mqtt.Message) {
				got <- fmt.Sprintf("%s %s %d", m.Topic(), m.Payload(), m.Qos())
			}))
		await(c.Connect())
		t.Cleanup(func() { c.Disconnect(0) })
		return c
	}
	topic := "paho/" + b.Name()
	reader := connect("reader-" + b.Name())
	await(reader.Subscribe(topic+"/#", 2, nil))
	reader.Disconnect(uint(wait.Timeout.Milliseconds()))
	await(connect("writer-"+b.Name()).Publish(topic+"/a.b", 2, false, "offline"))
	connect("reader-" + b.Name())
	if m := receiveWithin(t, got); m != topic+"/a.b offline 2" {
		t.Errorf("got %q", m)
	}
}

func receiveWithin[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	select {
	case value = <-from:
	case <-ctx.Done():
		t.Fatal("no message arrives")
	}
	return value
}

func propertiesArrive(t *testing.T, from, to *broker.Broker) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	got := make(chan *paho.Publish, 1000)
	connect := func(b *broker.Broker) *paho.Client {
		conn, err := net.Dial("tcp", mqttAddress(b))
		if err != nil {
			t.Fatal(err)
		}
		c := paho.NewClient(paho.ClientConfig{Conn: conn, PacketTimeout: wait.Timeout,
			OnPublishReceived: []func(paho.PublishReceived) (bool, error){
				func(r paho.PublishReceived) (bool, error) { got <- r.Packet; return true, nil }}})
		if _, err := c.Connect(ctx, &paho.Connect{CleanStart: true}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Disconnect(&paho.Disconnect{}) })
		return c
	}
	if _, err := connect(to).Subscribe(ctx, &paho.Subscribe{
		Subscriptions: []paho.SubscribeOptions{{Topic: "five/a,b?", QoS: 2}}}); err != nil {
		t.Fatal(err)
	}
	wait.For(t, wait.Timeout, "the demand to arrive", func() (string, bool) {
		stats := from.Topic("five.a&#44;b&#63;")
		return fmt.Sprint(stats), stats.Consumers > 0
	})
	want := &paho.PublishProperties{CorrelationData: []byte{0xff, 0}, ContentType: "text/plain",
		ResponseTopic: "re/ply", PayloadFormat: new(byte(1)), MessageExpiry: new(uint32(3600)),
		User: paho.UserProperties{{Key: "z", Value: "1"}, {Key: "a", Value: "😀"},
			{Key: "z", Value: "3"}}}
	if _, err := connect(from).Publish(ctx, &paho.Publish{Topic: "five/a,b?", QoS: 2,
		Payload: []byte("😀"), Properties: want}); err != nil {
		t.Fatal(err)
	}
	m := receiveWithin(t, got)
	if left := m.Properties.MessageExpiry; left != nil && *left > 3000 && *left < 3600 {
		want.MessageExpiry = left
	}
	if m.Topic != "five/a,b?" || m.QoS != 2 || string(m.Payload) != "😀" ||
		!reflect.DeepEqual(m.Properties, want) {
		t.Errorf("got %v", m)
	}
}

// qos2Writer publishes numbers with QoS 2, and keeps what a client must keep between connections.
// It uses few packet ids, so that each is soon used again.
type qos2Writer struct {
	next, total int
	sent        []int // numbers without a PUBREC, in order
	released    map[int]bool
}

const qos2Window = 20

func (w *qos2Writer) run(c *raw.Client) {
	message := func(flags byte, n int) string {
		return c.Message(raw.QoS2|raw.Retain|flags, n%qos2Window+1, "t", strconv.Itoa(n))
	}
	var out string
	for id := range w.released {
		out += raw.Ack(raw.PubRel, id)
	}
	for _, n := range w.sent {
		out += message(raw.Dup, n)
	}
	for {
		for w.next < w.total && len(w.sent) < qos2Window && !w.released[w.next%qos2Window+1] {
			out, w.sent, w.next = out+message(0, w.next), append(w.sent, w.next), w.next+1
		}
		_, _ = c.Write([]byte(out)) // the read fails too
		first, body, err := c.TryNext()
		out = ""
		if err != nil {
			return
		}
		if id := int(body[1]); first == raw.PubRec {
			w.sent, w.released[id], out = w.sent[1:], true, raw.Ack(raw.PubRel, id)
		} else {
			delete(w.released, id)
		}
	}
}

func TestQoS2AndRetainedMessagesSurviveKill9WithoutLossOrDuplicate(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	const kills, between = 5, 150
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
		Protocols: []string{"mqtt"}})
	w := &qos2Writer{total: (kills + 2) * between, released: map[int]bool{}}
	got, unreleased := 0, map[string]bool{}
	for round := 0; got < w.total; round++ {
		reader := raw.Open(t, mqttAddress(b), raw.Login{ID: "reader", Resume: true}, round > 0)
		if round == 0 {
			reader.Subscribe("t", 2)
		}
		writer := raw.Open(t, mqttAddress(b), raw.Login{ID: "writer", Resume: true}, round > 0)
		ended := make(chan struct{})
		go func() { w.run(writer); close(ended) }()
		goal := w.total
		if round < kills {
			goal = min(goal, got+between)
		}
		for got < goal {
			first, body := reader.Next()
			if first == raw.PubRel {
				delete(unreleased, body)
				reader.Send(raw.Packet(raw.PubComp, body))
				continue
			}
			id, n := body[3:5], body[5:]
			if !unreleased[id] {
				if n != strconv.Itoa(got) {
					t.Fatalf("after %d kills, message %d is %s", round, got, n)
				}
				got, unreleased[id] = got+1, true
			}
			reader.Send(raw.Packet(raw.PubRec, id))
		}
		b.Kill9()
		<-ended
		b.Restart()
	}
	late := raw.Open(t, mqttAddress(b), raw.Login{}, false)
	late.Subscribe("t", 0)
	late.Expect(late.Message(raw.QoS0|raw.Retain, 0, "t", strconv.Itoa(w.total-1)))
}
