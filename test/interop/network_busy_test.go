package interop

import (
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// busyPair starts two brokers with roamingClients and a duplicateWindow. After a call of saturate,
// messages cross from b to a that take the link almost 5 s each.
func busyPair(t *testing.T) (a, b *broker.Broker, d *jms.Driver, saturate func()) {
	t.Parallel()
	o := broker.Options{Name: "b", Persistent: true, Attributes: `roamingClients="true"`,
		Policy: windowPolicy}
	b = broker.Start(t, broker.Hopwire, o)
	o.Name = "a"
	o.Connectors = []broker.Connector{{Name: "ab", Attributes: `duplex="true"`,
		URI: "static:(" + b.URL() + "?wireFormat.maxBytesPerSecond=64000)"}}
	a = broker.Start(t, broker.Hopwire, o)
	d = jms.Start(t, jms.V5)
	d.Connect(a.URL()).Consumer("queue://bulk")
	b.WaitConsumers("bulk", 1, wait.Timeout)
	sender := d.Connect(b.URL())
	return a, b, d, func() { sender.Send("queue://bulk", 30, strings.Repeat("x", 300_000)) }
}

func TestANewDurableSubscriberBehindABusyLinkGetsTheNextPublication(t *testing.T) {
	a, b, d, saturate := busyPair(t)
	publisher := d.Connect(a.URL())
	session := must.Get(connectLedger(d, b))(t).Session(jms.Auto)
	saturate()
	subscriber := session.Consumer(jms.ConsumerOptions{Dest: "topic://prices", Durable: "all"})
	publisher.Send("topic://prices", 1, "confirmed")
	if got := subscriber.Wait(1, wait.Timeout)[0].Body; got != "confirmed" {
		t.Errorf("body = %q, want the publication", got)
	}
}

func TestALargeMessageGetsAsManyBytesOfASlowLinkAsABacklog(t *testing.T) {
	const largeBytes, smallBytes = 300_000, 12_000
	a, b, d, _ := busyPair(t)
	onA, onB := d.Connect(a.URL()), d.Connect(b.URL())
	backlog, large := onA.Consumer("queue://orders"), onA.Consumer("queue://large")
	b.WaitConsumers("orders", 1, wait.Timeout)
	b.WaitConsumers("large", 1, wait.Timeout)
	onB.Send("queue://orders", 200, strings.Repeat("x", smallBytes))
	onB.Send("queue://large", 1, strings.Repeat("x", largeBytes))
	before := backlog.Count()
	large.Wait(1, wait.Timeout)
	passed := (backlog.Count() - before) * smallBytes
	if passed < largeBytes/2 || passed > 2*largeBytes {
		t.Errorf("%d bytes of the backlog have crossed beside %d", passed, largeBytes)
	}
	t.Log(passed, "bytes of the backlog")
}

func TestABusyLinkLetsNoRepeatPassAndMarksNoNewMessage(t *testing.T) {
	a, b, d, saturate := busyPair(t)
	onA, onB := d.Connect(a.URL()), d.Connect(b.URL())
	// The first message stays away from b, which could otherwise recognise the repeat without asking.
	consumer := onB.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "queue://payments",
		Selector: "via = 'b'"})
	putWithID(onA, "queue://payments", "1", "a")
	saturate()
	putWithID(onB, "queue://payments", "1", "b")
	putWithID(onB, "queue://payments", "2", "b")
	expectIDs(t, consumer, "2 via b")
	for _, m := range consumer.Received() {
		if m.Redelivered {
			t.Errorf("message %s has the redelivered flag", m.Prop(duplicateID))
		}
	}
}

func TestRepliesLeaveTheHalfOpenConnectionOfARequesterThatHasFailedOver(t *testing.T) {
	t.Parallel()
	c := broker.Start(t, broker.Hopwire, broker.Options{Name: "c"})
	// Without an inactivity monitor, b would never notice the dead connection by itself.
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b",
		Transport: "useInactivityMonitor=false",
		Connectors: []broker.Connector{
			{Name: "bc", URI: broker.Static(c), Attributes: `duplex="true"`}}})
	toB := proxy.Start(t, b.Addr())
	d := jms.Start(t, jms.V5)
	responder := d.Connect(b.URL()).Session(jms.Auto)
	responder.Consumer(jms.ConsumerOptions{Dest: "queue://ask", Reply: true})
	requester := d.Connect("failover:(" + toB.URL() + "," + c.URL() + ")?randomize=false")
	temp := must.Get(requester.Session(jms.Auto).Temporary(false))(t)
	replies := requester.Consumer(temp)
	toB.AbandonClients()
	wait.For(t, wait.Timeout, "on c", func() (string, bool) {
		name := requester.BrokerName()
		return name, name == "c"
	})
	requester.Put(jms.SendOptions{Dest: "queue://ask", N: 10, Body: "{}", ReplyTo: temp})
	replies.Wait(10, wait.Timeout)
}
