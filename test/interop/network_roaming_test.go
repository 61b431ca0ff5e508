package interop

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// postponing returns a rejected message after a delay.
const postponing = `<redeliveryPlugin><redeliveryPolicyMap><redeliveryPolicyMap><defaultEntry>
	<redeliveryPolicy maximumRedeliveries="2" initialRedeliveryDelay="2000"/>
	</defaultEntry></redeliveryPolicyMap></redeliveryPolicyMap></redeliveryPlugin>`

// roamingPair starts two brokers with roamingClients, whose link takes 5 ms each way.
func roamingPair(t *testing.T) (a, b *broker.Broker, link *proxy.Proxy) {
	t.Parallel()
	o := broker.Options{Name: "b", Persistent: true,
		Attributes: `roamingClients="true" ` + schedulerSupport, Plugins: postponing}
	b = broker.Start(t, broker.Hopwire, o)
	link = proxy.Start(t, b.Addr())
	link.Delay(5 * time.Millisecond)
	o.Name = "a"
	o.Connectors = []broker.Connector{{Name: "ab", URI: "static:(" + link.URL() + ")",
		Attributes: `duplex="true"`}}
	a = broker.Start(t, broker.Hopwire, o)
	d := jms.Start(t, jms.V5)
	d.Connect(a.URL()).Consumer("queue://linked.a")
	d.Connect(b.URL()).Consumer("queue://linked.b")
	b.WaitConsumers("linked.a", 1, wait.Timeout)
	a.WaitConsumers("linked.b", 1, wait.Timeout)
	return a, b, link
}

func connectLedger(d *jms.Driver, at *broker.Broker) (*jms.Conn, error) {
	return d.Dial(jms.ConnectOptions{URL: at.URL(), ClientID: "ledger"})
}

// awaitLedger connects as soon as the client id is free.
func awaitLedger(t *testing.T, d *jms.Driver, at *broker.Broker) (conn *jms.Conn) {
	t.Helper()
	wait.For(t, wait.Timeout, "the client id", func() (string, bool) {
		var err error
		conn, err = connectLedger(d, at)
		return fmt.Sprint(err), err == nil
	})
	return conn
}

func TestAStandbyOnAnotherBrokerDoesNotKeepTheActiveInstancesClientID(t *testing.T) {
	a, b, _ := roamingPair(t)
	d := jms.Start(t, jms.V5)
	active := must.Get(connectLedger(d, a))(t)
	standby, err := connectLedger(d, b)
	if err == nil { // the machine is so busy that the answer of a was late
		t.Log(standby.WaitFault(wait.Timeout))
	} else if !strings.Contains(err.Error(), "already connected from") {
		t.Fatalf("the standby got %v, want that the client id is connected", err)
	}
	if faults := active.Faults(); len(faults) > 0 {
		t.Fatalf("the active instance got %v, want nothing", faults)
	}
	must.OK(t, active.Close())
	awaitLedger(t, d, b)
}

func TestOfTwoConnectionsThatAPartitionHasAdmittedTheOlderStays(t *testing.T) {
	a, b, link := roamingPair(t)
	d := jms.Start(t, jms.V5)
	older := must.Get(connectLedger(d, a))(t)
	got := durableOf(older.Session(jms.Auto), "T")
	link.Cut()
	younger := must.Get(connectLedger(d, b))(t)
	durableOf(younger.Session(jms.Auto), "T")
	link.Heal()
	// The client reports the broker's error or the socket's end, whichever thread is first.
	t.Log(younger.WaitFault(wait.Timeout))
	wait.For(t, wait.Timeout, "the reason in the log", func() (string, bool) {
		return b.Log(2 << 10), b.LogHas("ledger already connected", "on broker a")
	})
	d.Connect(b.URL()).Send("topic://T", 1, "m{}")
	got.Wait(1, wait.Timeout)
}

func TestADurableSubscriberGetsEachMessageOnceOnAnyBroker(t *testing.T) {
	a, b, _ := roamingPair(t)
	d := jms.Start(t, jms.V5)
	publisher := d.Connect(a.URL())
	conn := awaitLedger(t, d, a)
	durableOf(conn.Session(jms.Auto), "T")
	must.OK(t, conn.Close())

	var sent, received []string
	for _, at := range []*broker.Broker{b, a, b, b, a} {
		sent = append(sent, publisher.Send("topic://T", 5, "m{}")...)
		conn = awaitLedger(t, d, at)
		for _, m := range durableOf(conn.Session(jms.Auto), "T").Wait(5, wait.Timeout) {
			received = append(received, m.ID)
		}
		must.OK(t, conn.Close())
	}
	slices.Sort(sent)
	slices.Sort(received)
	if !slices.Equal(received, sent) {
		t.Errorf("received %q, want %q", received, sent)
	}
}

func TestADurableSubscriptionIsDeletedOnAnyBroker(t *testing.T) {
	a, b, _ := roamingPair(t)
	d := jms.Start(t, jms.V5)
	conn := awaitLedger(t, d, a)
	must.OK(t, durableOf(conn.Session(jms.Auto), "T").Close())
	must.OK(t, conn.Close())

	conn = awaitLedger(t, d, b)
	wait.For(t, wait.Timeout, "the unsubscribe", func() (string, bool) {
		err := conn.Session(jms.Auto).Unsubscribe("T") // on a busy machine, a may answer too late
		return fmt.Sprint(err), err == nil
	})
	must.OK(t, conn.Close())
	waitSubscribed(t, a, "T", 0)
}

func TestAPostponedMessageFollowsItsDurableSubscriber(t *testing.T) {
	a, b, _ := roamingPair(t)
	d := jms.Start(t, jms.V5)
	conn := must.Get(d.Dial(jms.ConnectOptions{ClientID: "ledger",
		URL: a.URL() + "?jms.redeliveryPolicy.maximumRedeliveries=0"}))(t)
	s := conn.Session(jms.Transacted)
	rejecting := durableOf(s, "T")
	rejected := d.Connect(a.URL()).Send("topic://T", 1, "rejected")[0]
	rejecting.Wait(1, wait.Timeout)
	must.OK(t, s.Rollback())
	must.OK(t, conn.Close())

	conn = awaitLedger(t, d, b)
	got := durableOf(conn.Session(jms.Auto), "T").Wait(1, wait.Timeout)[0]
	if got.ID != rejected || got.Prop("hopwireClientId") != "" {
		t.Errorf("received %+v, want message %s without the broker's own properties", got, rejected)
	}
}

func TestAProducerCannotSendAPostponedMessageToAnotherSubscription(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Attributes: schedulerSupport, Plugins: postponing})
	d := jms.Start(t, jms.V5)
	victim := must.Get(d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "victim"}))(t)
	private := durableOf(victim.Session(jms.Auto), "PRIVATE")
	s := must.Get(d.Dial(jms.ConnectOptions{ClientID: "ledger",
		URL: b.URL() + "?jms.redeliveryPolicy.maximumRedeliveries=0"}))(t).Session(jms.Transacted)
	rejecting := durableOf(s, "T")
	d.Connect(b.URL()).Put(jms.SendOptions{Dest: "topic://T", Props: map[string]string{
		"hopwireClientId": "string:victim", "hopwireSubscription": "string:PRIVATE"}})
	rejecting.Wait(1, wait.Timeout)
	must.OK(t, s.Rollback())
	jms.WaitTotal(t, 2, wait.Timeout, rejecting, private)
	if got := private.Received(); len(got) > 0 {
		t.Errorf("the other subscription received %+v, want nothing", got)
	}
}

func TestABrokerThatStartsLosesNoPublication(t *testing.T) {
	a, b, _ := roamingPair(t)
	d := jms.Start(t, jms.V5)
	b.Stop()
	a.Stop()
	a.Restart() // in this run, it has never reached b
	subscriber := must.Get(connectLedger(d, a))(t)
	durable := subscriber.Session(jms.Auto).Consumer(
		jms.ConsumerOptions{Dest: "topic://prices", Durable: "prices"})
	queue := subscriber.Consumer("queue://Consumer.A.VirtualTopic.E")

	b.Restart()
	transacted := d.Connect(b.URL()).Session(jms.Transacted)
	transacted.Send(jms.SendOptions{Dest: "topic://VirtualTopic.E", N: 10, Body: "m{}"})
	must.OK(t, transacted.Commit())
	queue.Wait(10, wait.Timeout)

	b.Stop()
	later := subscriber.Consumer("topic://news")
	b.Restart()
	publisher := d.Connect(b.URL())
	publisher.Send("topic://news", 10, "m{}")
	publisher.Send("topic://prices", 10, "m{}")
	later.Wait(10, wait.Timeout)
	durable.Wait(10, wait.Timeout)
}

func TestTheRemovalOfAJobReachesItsBrokerWhenThatReturns(t *testing.T) {
	a, b, _ := roamingPair(t)
	d := jms.Start(t, jms.V5)
	third := broker.Start(t, broker.Hopwire, broker.Options{Name: "c", Persistent: true,
		Attributes: `roamingClients="true" ` + schedulerSupport, Connectors: []broker.Connector{
			{Name: "cb", URI: broker.Static(b), Attributes: `duplex="true"`}}})
	d.Connect(third.URL()).Consumer("queue://linked.c")
	a.WaitConsumers("linked.c", 1, wait.Timeout)
	schedule := func(at *broker.Broker, queue string) (jobID string) {
		// A repeating job's messages carry its id.
		c := d.Connect(at.URL())
		c.Put(jms.SendOptions{Dest: queue, Props: map[string]string{
			"AMQ_SCHEDULED_DELAY": "long:1", "AMQ_SCHEDULED_PERIOD": "long:3600000",
			"AMQ_SCHEDULED_REPEAT": "int:5"}})
		return c.Consumer(queue).Wait(1, wait.Timeout)[0].Prop("scheduledJobId")
	}
	remove := func(at *broker.Broker, jobID string) error {
		_, err := d.Connect(at.URL()).Session(jms.Auto).TrySend(jms.SendOptions{
			Dest: "topic://ActiveMQ.Scheduler.Management", Props: map[string]string{
				"AMQ_SCHEDULER_ACTION": "string:REMOVE", "scheduledJobId": "string:" + jobID}})
		return err
	}
	onA := schedule(a, "queue://jobs.a")
	near := schedule(third, "queue://jobs.removed.near")
	far := schedule(third, "queue://jobs.removed.far")
	schedule(third, "queue://jobs.kept")
	third.Stop()
	a.WaitConsumers("linked.c", 0, wait.Timeout)

	must.OK(t, remove(b, near))
	must.OK(t, remove(a, far))
	must.OK(t, remove(b, onA))

	third.Restart()
	wait.Sparingly(t, wait.Timeout, "only the kept job on c", func() (string, bool) {
		out, err := broker.Command(t, "list", "jobs", "--data-dir", third.Dir()).CombinedOutput()
		jobs := string(out)
		hasKept := err == nil && strings.Contains(jobs, "jobs.kept")
		return fmt.Sprint(jobs, err), hasKept && !strings.Contains(jobs, "jobs.removed")
	})
}
