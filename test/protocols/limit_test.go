package protocols

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// startLimited starts a broker on which one message fills each queue whose name begins with full or
// fails. MQTT reaches the queues through topics of the same names.
func startLimited(t *testing.T) logged {
	var forwards string
	for _, name := range []string{"full.mqtt", "fails.mqtt", "free.mqtt"} {
		forwards += fmt.Sprintf(`<compositeTopic name="%s"><forwardTo><queue physicalName="%[1]s"/>
			</forwardTo></compositeTopic>`, name)
	}
	log := &wait.Output{}
	b := inproc.Start(t, fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core"
		dataDirectory="%s"><destinationPolicy><policyMap><policyEntries>
		<policyEntry queue="full.>" storeLimit="1"/>
		<policyEntry queue="fails.>" storeLimit="1" sendFailIfNoSpace="true"/>
		</policyEntries></policyMap></destinationPolicy><destinationInterceptors>
		<virtualDestinationInterceptor><virtualDestinations>%s</virtualDestinations>
		</virtualDestinationInterceptor></destinationInterceptors>
		<transportConnectors><transportConnector name="auto" uri="auto://127.0.0.1:0"/>
		</transportConnectors></broker>`, t.TempDir(), forwards), server.Options{Log: inproc.Log(log)})
	_, address, _ := strings.Cut(b.Connectors()[0].Address, "://")
	return logged{b, t, address, log}
}

// awaitQueue waits until a queue has one message, and is blocked or not.
func (b logged) awaitQueue(name string, blocked bool) {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, fmt.Sprint(name, " has one message; blocked: ", blocked),
		func() (string, bool) {
			x, err := b.Explain(b.t.Context(), name, "")
			if err != nil {
				return err.Error(), false
			}
			rows := fmt.Sprint(x.Rows)
			return rows, x.Destination.Size == 1 && strings.Contains(rows, "DESTINATION_FULL") == blocked
		})
}

const limitError = "Destination Store Limit reached"

func TestASTOMPSenderWaitsOrFailsOnlyAtItsFullQueue(t *testing.T) {
	b := startLimited(t)
	socket := b.dial()
	frames := bufio.NewReader(socket)
	send := func(queue, receipt string) {
		must.Get(fmt.Fprintf(socket, "SEND\ndestination:/queue/%s\npersistent:true\nreceipt:%s\n\nx\x00",
			queue, receipt))(t)
	}
	expect := func(want string) {
		t.Helper()
		if got := must.Get(frames.ReadString(0))(t); !strings.Contains(got, want) {
			t.Fatalf("frame = %q, want one with %q", got, want)
		}
	}
	must.Get(io.WriteString(socket, "CONNECT\naccept-version:1.2\nhost:b\n\n\x00"))(t)
	expect("CONNECTED")
	send("full.stomp", "first")
	expect("receipt-id:first")
	send("full.stomp", "blocked")
	send("free.stomp", "other")
	expect("receipt-id:other")
	b.awaitQueue("full.stomp", true)
	must.Get(b.Purge(t.Context(), "full.stomp", ""))(t)
	expect("receipt-id:blocked")

	send("fails.stomp", "first")
	expect("receipt-id:first")
	send("fails.stomp", "refused")
	expect(limitError)
}

func TestAnAMQPSenderWaitsOrFailsOnlyAtItsFullQueue(t *testing.T) {
	b := startLimited(t)
	conn := must.Get(amqp.NewConn(deadline(t), b.dial(),
		&amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()}))(t)
	defer conn.Close()
	session := must.Get(conn.NewSession(deadline(t), nil))(t)
	link := func(queue string) *amqp.Sender {
		return must.Get(session.NewSender(deadline(t), queue, nil))(t)
	}
	m := &amqp.Message{Header: &amqp.MessageHeader{Durable: true}, Value: "x"}
	full := link("full.amqp")
	must.OK(t, full.Send(deadline(t), m, nil))
	blocked := must.Get(full.SendWithReceipt(deadline(t), m, nil))(t)
	must.OK(t, link("free.amqp").Send(deadline(t), m, nil))
	b.awaitQueue("full.amqp", true)
	must.Get(b.Purge(t.Context(), "full.amqp", ""))(t)
	state := must.Get(blocked.Wait(deadline(t)))(t)
	if _, accepted := state.(*amqp.StateAccepted); !accepted {
		t.Errorf("outcome of the blocked send = %v, want accepted", state)
	}

	fails := link("fails.amqp")
	must.OK(t, fails.Send(deadline(t), m, nil))
	if err := fails.Send(deadline(t), m, nil); !strings.Contains(fmt.Sprint(err), limitError) {
		t.Errorf("send to a full queue = %v, want %q", err, limitError)
	}
}

func TestAnMQTTSenderWaitsOrFailsOnlyAtItsFullQueue(t *testing.T) {
	b := startLimited(t)
	c := raw.Open(t, b.address, raw.Login{Version: 5, ID: "sender"}, false)
	c.Publish(raw.QoS1, "full/mqtt", "x")
	c.Send(c.Message(raw.QoS1, 2, "full/mqtt", "x"), c.Message(raw.QoS1, 3, "free/mqtt", "x"))
	b.awaitQueue("free.mqtt", false)
	must.Get(b.Purge(t.Context(), "full.mqtt", ""))(t)
	c.Expect(raw.Ack(raw.PubAck, 2), raw.Ack(raw.PubAck, 3)) // MQTT demands this order
	b.awaitQueue("full.mqtt", false)

	c.Publish(raw.QoS1, "fails/mqtt", "x")
	c.Send(c.Message(raw.QoS1, 4, "fails/mqtt", "x"))
	const quotaExceeded = "\x97"
	c.ExpectStart(raw.PubAck, raw.Short(4)+quotaExceeded)
}
