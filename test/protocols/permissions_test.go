package protocols

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	openwire "hopwire/client"
	"hopwire/test/kit/inproc"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// guardedXML lets Ann and Bob both subscribe to news.*, but only Ann read news.ann.
const guardedXML = `<broker xmlns="http://activemq.apache.org/schema/core" dataDirectory="%s">
	<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="ann" password="p" groups="ann,all"/>
		<authenticationUser username="bob" password="p" groups="all"/>
	</users></simpleAuthenticationPlugin>
	<authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry topic="news.ann" read="ann" write="ann" admin="ann"/>
		<authorizationEntry topic="news.all,ActiveMQ.Advisory.>" read="all" write="all" admin="all"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>
	<transportConnectors>
		<transportConnector name="auto" uri="auto://127.0.0.1:0?allowLinkStealing=true"/>
	</transportConnectors></broker>`

// annsSubscription is the durable subscription of Ann's MQTT session, whose client id is "c".
const annsSubscription = "AT_LEAST_ONCE:news/+"

func TestNoProtocolLetsAClientIDReachAnotherUsersSubscription(t *testing.T) {
	t.Parallel()
	xml := fmt.Sprintf(guardedXML, t.TempDir())
	with := func(use func(address string)) {
		b, address := startBroker(t, xml)
		defer inproc.Stop(t, b)
		use(address)
	}
	ann := raw.Login{ID: "c", Resume: true, User: "ann", Password: "p"}
	with(func(address string) {
		c := raw.Open(t, address, ann, false)
		c.Subscribe("news/+", 1)
		thief := raw.Dial(t, address)
		thief.Send(thief.Connect(raw.Login{ID: "c", User: "bob", Password: "p"}))
		thief.ExpectStart(raw.ConnAck, "\x00\x02")
		c.Ping()
		c.Leave()
	})
	with(func(address string) {
		const publish = 0x32 // at QoS 1
		sender := raw.Open(t, address, raw.Login{User: "ann", Password: "p"}, false)
		sender.Publish(publish, "news/ann", "before")
		for _, try := range []func(*testing.T, string){bobByOpenWire, bobBySTOMP, bobByAMQP, bobByMQTT} {
			try(t, address)
		}
		sender.Publish(publish, "news/ann", "after")
		c := raw.Open(t, address, ann, true)
		c.Expect(c.Message(publish, 1, "news/ann", "before"), c.Message(publish, 2, "news/ann", "after"))
		c.Leave()
	})
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func bobByOpenWire(t *testing.T, address string) {
	ctx := deadline(t)
	conn, err := openwire.Dial(ctx, "tcp://"+address, openwire.WithLogin("bob", "p"),
		openwire.WithClientID("c"))
	must.OK(t, err)
	session, err := conn.Session(ctx, openwire.AutoAck)
	must.OK(t, err)
	_, err = session.Consumer(ctx, openwire.Topic("news.*"), openwire.WithDurable(annsSubscription))
	wantRefusal(t, err, "not authorized to resume")
	wantRefusal(t, conn.Unsubscribe(ctx, annsSubscription), "not authorized to delete")
	must.OK(t, conn.Close(ctx))
}

func bobBySTOMP(t *testing.T, address string) {
	socket, err := net.Dial("tcp", address)
	must.OK(t, err)
	defer socket.Close()
	// A bare socket shows when the broker has closed the connection, which frees the client id.
	_, err = fmt.Fprint(socket, "CONNECT\nlogin:bob\npasscode:p\nclient-id:c\n\n\x00",
		"UNSUBSCRIBE\nactivemq.subscriptionName:"+annsSubscription+"\nreceipt:1\n\n\x00",
		"DISCONNECT\n\n\x00")
	must.OK(t, err)
	must.OK(t, socket.SetDeadline(time.Now().Add(wait.Timeout)))
	if answer, _ := io.ReadAll(socket); !strings.Contains(string(answer), "not authorized to delete") {
		t.Errorf("STOMP is answered with %q", answer)
	}
}

func bobByAMQP(t *testing.T, address string) {
	ctx := deadline(t)
	conn, err := amqp.Dial(ctx, "amqp://"+address,
		&amqp.ConnOptions{ContainerID: "c", SASLType: amqp.SASLTypePlain("bob", "p")})
	must.OK(t, err)
	session, err := conn.NewSession(ctx, nil)
	must.OK(t, err)
	_, err = session.NewReceiver(ctx, "topic://news.all", &amqp.ReceiverOptions{Name: annsSubscription,
		SourceDurability: amqp.DurabilityUnsettledState, SourceExpiryPolicy: amqp.ExpiryPolicyNever})
	wantRefusal(t, err, "not authorized to delete")
	must.OK(t, conn.Close())
}

func bobByMQTT(t *testing.T, address string) {
	for _, resume := range []bool{false, true} {
		c := raw.Dial(t, address)
		c.Send(c.Connect(raw.Login{ID: "c", Resume: resume, User: "bob", Password: "p"}))
		c.ExpectStart(raw.ConnAck, "\x00\x05")
		c.ExpectClose()
	}
}
