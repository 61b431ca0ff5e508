package upgrade

import (
	"net"
	"strconv"
	"testing"

	"github.com/go-stomp/stomp/v3"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// sendWithReceiptAndCrash sends a STOMP message that is stored only for its receipt. A consumer
// then receives the message, and loses its connection.
func sendWithReceiptAndCrash(t *testing.T, b *broker.Broker) {
	socket := must.Get(net.Dial("tcp", "127.0.0.1:"+strconv.Itoa(b.PortOf("stomp"))))(t)
	conn := must.Get(stomp.Connect(socket, stomp.ConnOpt.HeartBeat(0, 0),
		stomp.ConnOpt.RcvReceiptTimeout(wait.Timeout)))(t)
	must.OK(t, conn.Send("/queue/Q", "text/plain", []byte("marked"), stomp.SendOpt.Receipt))
	must.Get(must.Get(conn.Subscribe("/queue/Q", stomp.AckClient))(t).Read())(t)
	must.OK(t, socket.Close())
	b.WaitConsumers("Q", 0, wait.Timeout)
}

// browseFlagged requires that the queue's first message has the redelivered flag.
func browseFlagged(t *testing.T, b *broker.Broker) {
	session, leave := connect(t, b.URL())
	defer leave()
	browser := must.Get(session.Browser(deadline(t), client.Queue("Q")))(t)
	if !must.Get(browser.Next(deadline(t)))(t).Redelivered() {
		t.Error("the message has lost the redelivered flag")
	}
}

func TestTheReleaseOpensMarkedMessagesAndKeepsAConsumersFailure(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Protocols: []string{"stomp"}})
	sendWithReceiptAndCrash(t, b)
	b.Stop()
	installRelease(t, b)
	b.Restart()
	browseFlagged(t, b)

	installThisTree(b)
	b.Restart()
	session, leave := connect(t, b.URL())
	defer leave()
	consumer := must.Get(session.Consumer(deadline(t), client.Queue("Q")))(t)
	m := must.Get(consumer.Receive(deadline(t)))(t)
	if _, isExempt := m.Property("redeliveryDelay"); isExempt || !m.Redelivered() {
		t.Errorf("after its consumer's crash, the message is redelivered: %v, and exempt: %v",
			m.Redelivered(), isExempt)
	}
}

func TestTheReleaseTakesAMarkedMessageFromABridge(t *testing.T) {
	t.Parallel()
	old := newBroker(t, settings{}, "old")
	old.Restart()
	current := broker.Start(t, broker.Hopwire, broker.Options{Name: "current", Persistent: true,
		Protocols:  []string{"stomp"},
		Connectors: []broker.Connector{{Name: "link", URI: broker.Static(old)}}})
	sendWithReceiptAndCrash(t, current)
	session, leave := connect(t, old.URL())
	defer leave()
	consumer := must.Get(session.Consumer(deadline(t), client.Queue("Q")))(t)
	if m := must.Get(consumer.Receive(deadline(t)))(t); !m.Redelivered() {
		t.Error("the message has lost the redelivered flag")
	}
}
