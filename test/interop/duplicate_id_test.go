package interop

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"testing"

	"github.com/Azure/go-amqp"
	"github.com/eclipse/paho.golang/paho"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

const (
	duplicateID  = "_AMQ_DUPL_ID"
	windowPolicy = `<policyEntry queue="&gt;" duplicateWindow="600000"/>` +
		`<policyEntry topic="orders" duplicateWindow="600000"/>`
)

// stompSendWithID sends confirmed messages to the topic orders. Its arguments are their ids, and
// then the port.
const stompSendWithID = `
import queue, sys, stomp
frames = queue.Queue()
class Listener(stomp.ConnectionListener):
    on_receipt = on_error = lambda self, frame: frames.put(frame)
c = stomp.Connection12([("127.0.0.1", int(sys.argv[-1]))])
c.set_listener("", Listener())
c.connect(wait=True)
for id in sys.argv[1:-1]:
    headers = {"_AMQ_DUPL_ID": id, "via": "stomp", "persistent": "true", "receipt": id}
    c.send("/topic/orders", "x", headers=headers)
    frame = frames.get(timeout=120)
    assert frame.cmd == "RECEIPT", frame
`

func putWithID(conn *jms.Conn, dest, id, via string) {
	conn.Put(jms.SendOptions{Dest: dest, Body: "x",
		Props: map[string]string{duplicateID: "string:" + id, "via": "string:" + via}})
}

// expectIDs waits for as many messages as it wants, each of which is given as "ID via VIA".
func expectIDs(t *testing.T, c *jms.Consumer, want ...string) {
	t.Helper()
	var got []string
	for _, m := range c.Wait(len(want), wait.Timeout) {
		got = append(got, m.Prop(duplicateID)+" via "+m.Prop("via"))
	}
	if !slices.Equal(got, want) {
		t.Errorf("messages = %q, want %q", got, want)
	}
}

func publishWithIDs(t *testing.T, b *broker.Broker, ids []string) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	c := paho.NewClient(paho.ClientConfig{Conn: must.Get(net.Dial("tcp", mqttAddress(b)))(t),
		PacketTimeout: wait.Timeout})
	must.Get(c.Connect(ctx, &paho.Connect{CleanStart: true}))(t)
	for _, id := range ids {
		user := paho.UserProperties{{Key: duplicateID, Value: id}, {Key: "via", Value: "mqtt"}}
		must.Get(c.Publish(ctx, &paho.Publish{Topic: "orders", QoS: 1, Payload: []byte("x"),
			Properties: &paho.PublishProperties{User: user}}))(t)
	}
	must.OK(t, c.Disconnect(&paho.Disconnect{}))
}

func postWithID(t *testing.T, address, id string) {
	response, err := http.PostForm("http://"+address+"/api/message/orders?type=topic",
		url.Values{"body": {"x"}, duplicateID: {id}, "via": {"http"}})
	must.OK(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("the post of %s: status = %s, want 200", id, response.Status)
	}
}

func TestARepeatedIDIsConfirmedAndDroppedInEveryProtocol(t *testing.T) {
	t.Parallel()
	need.Python(t, "stomp")
	httpAddress := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true, Policy: windowPolicy,
		Protocols: []string{"stomp", "mqtt", amqpNative, amqpJMS},
		Flags:     []string{"--http", httpAddress, "--http-messages"}})
	java := jms.Start(t, jms.V5).Connect(b.URL())
	subscriber := java.Consumer("topic://orders")
	overAMQP := func(listener string) func(via string, ids []string) {
		return func(via string, ids []string) {
			c := dialAMQP(t, b, listener)
			for _, id := range ids {
				c.send("topic://orders", &amqp.Message{Header: &amqp.MessageHeader{Durable: true},
					ApplicationProperties: map[string]any{duplicateID: id, "via": via}, Value: "x"})
			}
		}
	}
	senders := []struct {
		name string
		send func(via string, ids []string) // returns when all are confirmed
	}{
		{"jms", func(via string, ids []string) {
			for _, id := range ids {
				putWithID(java, "topic://orders", id, via)
			}
		}},
		{"stomp", func(_ string, ids []string) {
			stompPy(t, append([]string{"-c", stompSendWithID}, ids...), b)
		}},
		{"amqp-native", overAMQP(amqpNative)},
		{"amqp-jms", overAMQP(amqpJMS)},
		{"mqtt", func(_ string, ids []string) { publishWithIDs(t, b, ids) }},
		{"http", func(_ string, ids []string) {
			for _, id := range ids {
				postWithID(t, httpAddress, id)
			}
		}},
	}
	// Each sender's name is also the id that it is the first to send. Then each sends all ids.
	var ids, want []string
	for _, s := range senders {
		s.send(s.name, []string{s.name})
		ids = append(ids, s.name)
		want = append(want, s.name+" via "+s.name)
	}
	for _, s := range senders {
		s.send(s.name, ids)
	}
	putWithID(java, "topic://orders", "last", "jms")
	expectIDs(t, subscriber, append(want, "last via jms")...)
	if n := b.Queue("ActiveMQ.DLQ").Size; n > 0 {
		t.Errorf("%d repeats are dead letters, although all have the same body", n)
	}
}

// sendBack has a Python client for each protocol that sends a message with an id, and repeats the
// send. It sends what it receives back to the same destination, twice, and repeats that too. Last
// it prints all that it has received. Its arguments are the protocol and the port.
const sendBack = `
import os, queue, sys
protocol, port = sys.argv[1], int(sys.argv[2])
inbox = queue.Queue()
receive = lambda: inbox.get(timeout=120)
if protocol == "stomp":
    import stomp
    class Listener(stomp.ConnectionListener):
        on_message = lambda self, frame: inbox.put((frame.body, frame.headers))
    c = stomp.Connection12([("127.0.0.1", port)])
    c.set_listener("", Listener())
    c.connect(wait=True)
    c.subscribe("/queue/stomp", 1)
    send = lambda body, headers: c.send("/queue/stomp", body, headers=dict(headers))
elif protocol == "mqtt":
    import paho.mqtt.client as mqtt
    c = mqtt.Client(protocol=mqtt.MQTTv5)
    c.on_message = lambda c, _, m: inbox.put((m.payload.decode(), dict(m.properties.UserProperty)))
    c.connect("127.0.0.1", port)
    c.subscribe("orders", 1)
    c.loop_start()
    def send(body, headers):
        properties = mqtt.Properties(mqtt.PUBLISH >> 4)
        properties.UserProperty = list(headers.items())
        c.publish("orders", body, 1, properties=properties)
else:
    import proton.utils, uuid
    c = proton.utils.BlockingConnection(f"amqp://127.0.0.1:{port}", timeout=120)
    sender, receiver = c.create_sender(f"q{port}"), c.create_receiver(f"q{port}")
    def send(body, headers):
        sender.send(proton.Message(body, id=uuid.uuid4(), durable=True, properties=headers))
    def receive():
        m = receiver.receive()
        receiver.accept()
        return m.body, m.properties
message, got = ("job", {"_AMQ_DUPL_ID": "x", "other": "kept"}), []
for _ in range(3):
    send(*message)
    send(*message)
    send("end", {"other": "none"})
    while (received := receive())[0] != "end":
        message = received
        got.append(message[0] + " " + message[1]["other"])
    got.append("end")
print(*got, sep=", ", end="", flush=True)
os._exit(0)  # Proton prints errors from its destructors
`

func TestAConsumerMaySendAMessageBackInEveryProtocol(t *testing.T) {
	t.Parallel()
	python := need.Python(t, "stomp")
	need.Python(t, "paho.mqtt")
	need.Python(t, "proton")
	protocols := []string{"stomp", "mqtt", amqpNative, amqpJMS}
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true, Policy: windowPolicy,
		Protocols: protocols})
	for _, protocol := range protocols {
		port := fmt.Sprint(b.PortOf(protocol))
		cmd := exec.CommandContext(t.Context(), python, "-c", sendBack, protocol, port)
		out, err := cmd.CombinedOutput()
		if want := "job kept, end, job kept, end, job kept, end"; err != nil || string(out) != want {
			t.Errorf("%s: got %q, %v, want %q", protocol, out, err, want)
		}
	}
	if n := b.Queue("ActiveMQ.DLQ").Size; n > 0 {
		t.Errorf("there are %d dead letters, want none", n)
	}
}

func TestAMessageWithAnIDCrossesABridgeToActiveMQOnce(t *testing.T) {
	t.Parallel()
	theirs := broker.Start(t, broker.ActiveMQ, broker.Options{Name: "theirs", Policy: replaying(0)})
	ours := broker.Start(t, broker.Hopwire, broker.Options{Name: "ours", Persistent: true,
		Policy: windowPolicy, Connectors: []broker.Connector{
			{Name: "link", URI: broker.Static(theirs), Attributes: `duplex="true"`}}})
	d := jms.Start(t, jms.V5)
	atOurs, atTheirs := d.Connect(ours.URL()), d.Connect(theirs.URL())

	out := atTheirs.Consumer("queue://out")
	for _, id := range []string{"1", "2", "1", "last"} {
		putWithID(atOurs, "queue://out", id, "ours")
	}
	expectIDs(t, out, "1 via ours", "2 via ours", "last via ours")

	in := atOurs.Consumer("queue://in")
	for _, id := range []string{"1", "2", "last"} {
		putWithID(atTheirs, "queue://in", id, "theirs")
	}
	expectIDs(t, in, "1 via theirs", "2 via theirs", "last via theirs")

	// A message that ActiveMQ sends back is no repeat of itself.
	idle := atTheirs.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "queue://back", Pull: true})
	putWithID(atOurs, "queue://back", "1", "ours")
	ours.WaitDrained("back", 1, wait.Timeout)
	must.OK(t, idle.Close())
	expectIDs(t, atOurs.Consumer("queue://back"), "1 via ours")
}

func TestABrokerLeavesItsIDsWhenItStopsOrHandsOver(t *testing.T) {
	t.Parallel()
	all, _ := broker.StartTriangle(t, broker.Options{Persistent: true, Policy: windowPolicy})
	a, b, c := all[0], all[1], all[2]
	d := jms.Start(t, jms.V5)
	worker := d.Connect(a.URL() + "?jms.redeliveryPolicy.maximumRedeliveries=0").
		Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "queue://Q"})
	sender := d.Connect("failover:(" + c.URL() + "," + a.URL() + ")?randomize=false")
	putWithID(sender, "queue://Q", "x", "c")
	expectIDs(t, worker, "x via c")

	c.Stop()
	putWithID(sender, "queue://Q", "y", "a")
	putWithID(sender, "queue://Q", "x", "a")
	putWithID(sender, "queue://Q", "z", "a")
	expectIDs(t, worker, "x via c", "y via a", "z via a")

	handOver := broker.Command(t, "hand-over", "--peer-connector=openwire", "activemq.xml")
	handOver.Dir = c.Dir()
	if out, err := handOver.CombinedOutput(); err != nil {
		t.Fatalf("hand-over: %v\n%s", err, out)
	}
	sender = d.Connect(b.URL())
	putWithID(sender, "queue://Q", "x", "b")
	putWithID(sender, "queue://Q", "w", "b")
	expectIDs(t, worker, "x via c", "y via a", "z via a", "w via b")
}

// Without --peer-connector, only the leaving broker dials, and its links exclude all queues.
func TestRepeatsAreDroppedAfterAHandOverOfTheirOriginals(t *testing.T) {
	t.Parallel()
	o := broker.Options{Name: "a", Persistent: true, Policy: windowPolicy,
		Attributes: `roamingClients="true"`}
	a := broker.Start(t, broker.Hopwire, o)
	o.Name = "c"
	o.Connectors = []broker.Connector{{Name: "ca", URI: broker.Static(a), Attributes: `duplex="true"`}}
	c := broker.Start(t, broker.Hopwire, o)
	d := jms.Start(t, jms.V5)
	putWithID(d.Connect(c.URL()), "queue://Q", "x", "c")
	c.Stop()
	handOver := broker.Command(t, "hand-over", "activemq.xml")
	handOver.Dir = c.Dir()
	if out, err := handOver.CombinedOutput(); err != nil {
		t.Fatalf("hand-over: %v\n%s", err, out)
	}
	client := d.Connect(a.URL())
	putWithID(client, "queue://Q", "x", "a")
	putWithID(client, "queue://Q", "y", "a")
	expectIDs(t, client.Consumer("queue://Q"), "x via c", "y via a")
}

// While a crashed broker is down, its neighbours set the redelivered flag on every new message with
// an id. A Java client with maximumRedeliveries=0 still shows such a message.
func TestAClientWithoutRetriesReceivesNewIDsWhileACrashedBrokerIsDown(t *testing.T) {
	t.Parallel()
	all, _ := broker.StartTriangle(t, broker.Options{Persistent: true, Policy: windowPolicy})
	a, b, c := all[0], all[1], all[2]
	c.Kill9()
	d := jms.Start(t, jms.V5)
	putWithID(d.Connect(b.URL()), "queue://Q", "x", "b")
	if m := takeWithoutRetries(t, d, a, 1)[0]; !m.Redelivered {
		t.Error("a message that may be a repeat lacks the redelivered flag")
	}
}
