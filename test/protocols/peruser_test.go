package protocols

import (
	"fmt"
	"strings"
	"testing"

	openwire "hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	raw "hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
)

const perUserXML = `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false"
	dataDirectory="%s">
	<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="ann" password="p" groups="devices"/>
		<authenticationUser username="bob" password="p" groups="devices"/>
	</users></simpleAuthenticationPlugin>
	<authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry topic="dev.{user}.>" read="devices" write="devices" admin="devices"/>
		<authorizationEntry queue="dev.{user}.>" read="devices" write="devices" admin="devices"/>
		<authorizationEntry topic="ActiveMQ.Advisory.>" read="devices"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>
	<transportConnectors><transportConnector name="auto" uri="auto://127.0.0.1:0"/>
	</transportConnectors></broker>`

// startBroker runs a broker until the test ends, and returns the address of its first connector.
func startBroker(t *testing.T, xml string) (*server.Broker, string) {
	b := inproc.Start(t, xml, server.Options{})
	_, address, _ := strings.Cut(b.Connectors()[0].Address, "://")
	return b, address
}

func TestADeviceReachesNoTopicOfAnotherThroughAWildcard(t *testing.T) {
	t.Parallel()
	_, address := startBroker(t, fmt.Sprintf(perUserXML, t.TempDir()))
	ann := raw.Open(t, address, raw.Login{ID: "a", User: "ann", Password: "p"}, false)
	bob := raw.Open(t, address, raw.Login{ID: "b", User: "bob", Password: "p"}, false)
	ann.Publish(raw.QoS1|raw.Retain, "dev/ann/state", "retained")
	for _, filter := range []string{"dev/ann/state", "dev/#", "#"} {
		if code := bob.TrySubscribe(filter, 0); code < 0x80 {
			t.Errorf("bob may subscribe to %s", filter)
		}
	}
	bob.Subscribe("dev/+/state", 0)
	ann.Publish(raw.QoS1, "dev/ann/state", "live")
	ann.Publish(raw.QoS1, "dev/bob/state", "forged")
	bob.Send(bob.Message(raw.QoS0, 0, "dev/bob/state", "own"))
	bob.Expect(bob.Message(raw.QoS0, 0, "dev/bob/state", "own"))
}

func TestADeviceReachesNoQueueOfAnotherThroughAWildcard(t *testing.T) {
	t.Parallel()
	b, address := startBroker(t, fmt.Sprintf(perUserXML, t.TempDir()))
	ctx := deadline(t)
	login := func(user string) (*openwire.Conn, *openwire.Session, func(to string) error) {
		conn, err := openwire.Dial(ctx, "tcp://"+address+"?jms.alwaysSyncSend=true",
			openwire.WithLogin(user, "p"))
		must.OK(t, err)
		t.Cleanup(func() { _ = conn.Close(ctx) }) // ctx has ended, so this cuts the connection
		session, err := conn.Session(ctx, openwire.AutoAck)
		must.OK(t, err)
		producer, err := session.Producer(ctx, nil)
		must.OK(t, err)
		return conn, session, func(to string) error {
			return producer.Send(ctx, openwire.NewText(user), openwire.To(openwire.Queue(to)))
		}
	}
	_, _, sendAsAnn := login("ann")
	bob, session, sendAsBob := login("bob")
	must.OK(t, sendAsAnn("dev.ann.in"))
	must.OK(t, sendAsBob("dev.bob.in"))
	wantRefusal(t, sendAsBob("dev.ann.in"), "not authorized")
	wantRefusal(t, sendAsBob("dev.bob.in,dev.ann.in"), "not authorized")
	// These may succeed for bob's own queue.
	_, _ = sendAsBob("dev.*.in"), bob.RemoveDestination(ctx, openwire.Queue("dev.*.in"))
	must.OK(t, sendAsBob("dev.bob.in"))
	consumer, err := session.Consumer(ctx, openwire.Queue("dev.*.in"))
	must.OK(t, err)
	_, err = consumer.Receive(ctx)
	must.OK(t, err)
	status, err := b.Status(ctx)
	must.OK(t, err)
	for _, q := range status.Destinations {
		if q.Name == "queue://dev.ann.in" && q.Size == 1 && q.Consumers == 0 {
			return
		}
	}
	t.Errorf("want ann's queue with her message and no consumer, got %+v", status.Destinations)
}
