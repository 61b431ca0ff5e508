package interop

import (
	"os/exec"
	"strconv"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// stompPy runs a Python program with the STOMP ports of the brokers as its arguments.
func stompPy(t *testing.T, program []string, at ...*broker.Broker) string {
	t.Helper()
	for _, b := range at {
		program = append(program, strconv.Itoa(b.PortOf("stomp")))
	}
	out, err := exec.CommandContext(t.Context(), need.Python(t, "stomp"), program...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// relay consumes a message, prints it, and passes it on with a confirmed send.
const relay = `
import queue, sys, stomp
frames = queue.Queue()
class Listener(stomp.ConnectionListener):
    on_message = on_receipt = on_error = lambda self, frame: frames.put(frame)
c = stomp.Connection12([("127.0.0.1", int(sys.argv[1]))], auto_content_length=False)
c.set_listener("", Listener())
c.connect(wait=True)
c.subscribe("/queue/in", id="1", ack="client")
m = frames.get(timeout=60)
print(m.body, *(m.headers[name] for name in ["n", "type", "correlation-id", "persistent"]))
c.ack(m.headers["ack"])
headers = {"k": "a:b\nc", "type": "t", "persistent": "true", "receipt": "r"}
c.send("/queue/out", m.body, headers=headers)
print(frames.get(timeout=60).cmd)
`

func TestStompClientsReachJMSAndEachOtherAcrossABridgeToActiveMQ(t *testing.T) {
	t.Parallel()
	need.Python(t, "stomp")
	stomp := []string{"stomp"}
	theirs := broker.Start(t, broker.ActiveMQ, broker.Options{Name: "theirs", Protocols: stomp})
	ours := broker.Start(t, broker.Hopwire, broker.Options{Name: "ours", Protocols: stomp,
		Persistent: true, Connectors: []broker.Connector{
			{Name: "link", URI: broker.Static(theirs), Attributes: `duplex="true"`}}})

	java := jms.Start(t, jms.V5).Connect(theirs.URL())
	java.Put(jms.SendOptions{Dest: "queue://in", Body: "Zażółć", Type: "order", CorrelationID: "c",
		Props: map[string]string{"n": "int:5"}})
	if got := stompPy(t, []string{"-c", relay}, ours); got != "Zażółć 5 order c true\nRECEIPT\n" {
		t.Errorf("stomp.py printed %q", got)
	}
	ours.Kill9()
	theirs.AwaitBridgeEnd("link", ours)
	ours.Restart()
	m := java.Consumer("queue://out").Wait(1, wait.Timeout)[0]
	if m.Kind != "text" || m.Body != "Zażółć" || m.Type != "t" || m.Props["k"] != "string:a:b\nc" {
		t.Errorf("JMS got %+v", m)
	}

	example := []string{"../../examples/stomp/request.py"}
	for _, way := range [][]*broker.Broker{{ours}, {ours, theirs}, {theirs, ours}} {
		if got := stompPy(t, example, way...); got != "hello, world\n" {
			t.Errorf("from %s: the example printed %q", way[0].Name(), got)
		}
		awaitNothingLeft(ours, theirs)
	}
}

// awaitNothingLeft waits until an example's queue has neither consumers nor messages.
func awaitNothingLeft(brokers ...*broker.Broker) {
	for _, b := range brokers {
		b.WaitConsumers("greetings", 0, wait.Timeout)
		b.WaitQueue("greetings", wait.Timeout, "empty", func(s broker.Stats) bool { return s.Size == 0 })
	}
}

// takeTurns has a worker on each of two brokers, first with stomp.py and then with Proton. Neither
// acknowledges. It sends one job at a time to the first broker, until both workers have had some.
// The SUBSCRIBE looks like that of stomp-php.
const takeTurns = `
import queue, sys, threading, time, uuid, stomp
from proton.handlers import MessagingHandler
from proton.reactor import AtMostOnce, Container
amqp_ports, stomp_ports = sys.argv[1:3], sys.argv[3:5]
workers = queue.Queue()
def connect(port):
    c = stomp.Connection12([("127.0.0.1", int(port))])
    c.connect(wait=True)
    return c
def stomp_worker(port):
    class Listener(stomp.ConnectionListener):
        def on_message(self, frame): workers.put(port)
    c = connect(port)
    c.set_listener("", Listener())
    headers = {"activemq.prefetchSize": 1, "receipt": uuid.uuid4().hex}
    c.subscribe("/queue/stomp", "1", headers=headers)
def amqp_worker(port):
    class Handler(MessagingHandler):
        def on_start(self, e):
            e.container.create_receiver(f"127.0.0.1:{port}/amqp", options=AtMostOnce())
        def on_message(self, e): workers.put(port)
    threading.Thread(target=Container(Handler()).run, daemon=True).start()
sender = connect(stomp_ports[0])
for name, start, ports in ("stomp", stomp_worker, stomp_ports), ("amqp", amqp_worker, amqp_ports):
    def run_job():
        sender.send("/queue/" + name, "job")
        return workers.get(timeout=60)
    start(ports[0])
    run_job()
    start(ports[1])
    deadline = time.monotonic() + 60
    while (worker := run_job()) != ports[1] and time.monotonic() < deadline: pass
    print(name, worker == ports[1])
`

func TestWorkersThatDoNotAcknowledgeTakeTurnsAcrossBrokers(t *testing.T) {
	t.Parallel()
	need.Python(t, "proton")
	o := broker.Options{Name: "b", Protocols: []string{"stomp", "amqp"},
		Policy: `<policyEntry queue=">" preferLocalConsumers="true"/>`}
	b := broker.Start(t, broker.Hopwire, o)
	o.Name = "a"
	o.Connectors = []broker.Connector{{Name: "link", URI: broker.Static(b)}}
	a := broker.Start(t, broker.Hopwire, o)
	program := []string{"-c", takeTurns, strconv.Itoa(a.PortOf("amqp")),
		strconv.Itoa(b.PortOf("amqp"))}
	if got := stompPy(t, program, a, b); got != "stomp True\namqp True\n" {
		t.Errorf("whether the remote worker has received a job:\n%s", got)
	}
}
