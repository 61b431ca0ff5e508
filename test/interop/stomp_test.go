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
