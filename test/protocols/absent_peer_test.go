package protocols

import (
	"strings"
	"testing"

	"github.com/go-stomp/stomp/v3"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// startRoamingPair starts a, and b with a bridge to it. It returns when they are linked.
func startRoamingPair(t *testing.T) (a, b site) {
	o := broker.Options{Name: "a", Persistent: true,
		Attributes: `roamingClients="true" schedulerSupport="true"`,
		Protocols:  []string{"auto?transport.transformer=jms"}}
	a = site{broker.Start(t, broker.Hopwire, o), "auto"}
	o.Name = "b"
	o.Connectors = []broker.Connector{
		{Name: "mesh", URI: broker.Static(a.Broker), Attributes: `duplex="true"`}}
	b = site{broker.Start(t, broker.Hopwire, o), "auto"}
	c := connectSTOMP(t, b, "first")
	c.send("linked", content{replyTo: "none"}) // b confirms it when it has a's subscriptions
	c.close()
	return a, b
}

// The publisher's broker has just started, and the peer that dials it has a new subscription.
func TestAPublisherOfEachProtocolWaitsForThePeersSubscriptions(t *testing.T) {
	a, b := startRoamingPair(t)
	for _, p := range all[1:] { // test/interop has the Java client
		t.Run(p.name, func(t *testing.T) {
			a.Stop()
			sent, topic := contents(p)[0], "news."+p.name
			subscriber := connectSTOMP(t, b, "subscriber-"+p.name)
			defer subscriber.close()
			next := subscriber.subscribe(topic)
			subscriber.send("subscribed", sent) // its receipt follows the SUBSCRIBE
			a.Restart()
			id := "" // with a client id, the login would already wait for the peer
			if strings.HasPrefix(p.name, "mqtt") {
				id = p.name
			}
			publisher := p.connect(t, a, id)
			defer publisher.close()
			publisher.send(topic, sent)
			if got := next(); got.body != sent.body {
				t.Errorf("message = %v, want %v", got, sent)
			}
		})
	}
}

// An AMQP client always has a client id, so above it waits at its login. At a broker's first start,
// its send waits.
func TestAnAMQPPublisherGoesOnAfterABrokersFirstWait(t *testing.T) {
	t.Parallel()
	a := site{broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
		Attributes: `roamingClients="true"`, Protocols: []string{"amqp"}}), ""}
	c := connectAMQP(t, a, "publisher")
	defer c.close()
	next := c.subscribe("news")
	sent := contents(protocol{name: "amqp"})[0]
	c.send("news", sent)
	if got := next(); got.body != sent.body {
		t.Errorf("message = %v, want %v", got, sent)
	}
}

func TestARemovalOfJobsIsAcceptedWhileAPeerIsAway(t *testing.T) {
	a, b := startRoamingPair(t)
	a.Stop()
	b.Stop()
	b.Restart() // so it has certainly noticed
	conn := must.Get(stomp.Connect(b.dial(t, "stomp"), stomp.ConnOpt.HeartBeat(0, 0)))(t)
	for _, action := range []string{"REMOVE", "REMOVEALL"} {
		must.OK(t, conn.Send("/queue/ActiveMQ.Scheduler.Management", "", nil, stomp.SendOpt.Receipt,
			stomp.SendOpt.Header("AMQ_SCHEDULER_ACTION", action),
			stomp.SendOpt.Header("scheduledJobId", "ID:elsewhere:1:1:1:7")))
	}
}
