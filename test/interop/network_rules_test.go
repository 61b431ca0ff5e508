package interop

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// auditing copies the queue orders to the queue audit, and mirrors both.
const auditing = `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
	<compositeQueue name="orders" forwardOnly="false"><forwardTo><queue physicalName="audit"/>
	</forwardTo></compositeQueue></virtualDestinations></virtualDestinationInterceptor>
	<mirroredQueue prefix="Mirror."/></destinationInterceptors>`

// expectBodies waits for the last of some messages, and requires that the consumer got just those.
func expectBodies(t *testing.T, name string, c *jms.Consumer, want ...string) {
	t.Helper()
	wait.For(t, wait.Timeout, "the last message of "+name, func() (string, bool) {
		got := jms.Bodies(c.Received())
		return fmt.Sprint(got), slices.Contains(got, want[len(want)-1])
	})
	if got := jms.Bodies(c.Received()); !slices.Equal(got, want) {
		t.Errorf("%s got %q, want %q", name, got, want)
	}
}

func TestARuleOnAllBrokersCopiesAMessageOnce(t *testing.T) {
	t.Parallel()
	brokers, _ := broker.StartTriangle(t, broker.Options{Persistent: true, Elements: auditing})
	d := jms.Start(t, jms.V5)
	a, b := d.Connect(brokers[0].URL()), d.Connect(brokers[1].URL())
	audit, mirror := b.Consumer("queue://audit"), b.Consumer("topic://Mirror.orders")
	failing := b.Session(jms.Transacted)
	orders := failing.Consumer(jms.ConsumerOptions{Dest: "queue://orders"})
	a.Send("queue://orders", 3, "m{}")
	orders.Wait(3, wait.Timeout)
	must.OK(t, failing.Close())
	a.Consumer("queue://orders").Wait(3, wait.Timeout) // by replay

	// A second copy from either broker would come before this one.
	a.Send("queue://orders", 1, "last")
	expectBodies(t, "the audit queue", audit, "m0", "m1", "m2", "last")
	expectBodies(t, "the mirror", mirror, "m0", "m1", "m2", "last")
}

func TestAConsumerWithAnotherSelectorStrandsNothingUnderAReplayPolicy(t *testing.T) {
	t.Parallel()
	brokers, _ := broker.StartTriangle(t, broker.Options{Persistent: true, Policy: replaying(0)})
	d := jms.Start(t, jms.V5)
	a, b := d.Connect(brokers[0].URL()), d.Connect(brokers[1].URL())
	red := jms.ConsumerOptions{Dest: "queue://orders", Selector: "colour='red'"}
	a.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: red.Dest, Selector: "colour='blue'"})
	failing := a.Session(jms.Transacted)
	first := failing.Consumer(red)
	sent := b.Put(jms.SendOptions{Dest: red.Dest, N: 20,
		Props: map[string]string{"colour": "string:red"}})
	first.Wait(len(sent), wait.Timeout)
	must.OK(t, failing.Close())
	got := idsOf(b.Session(jms.Auto).Consumer(red).Wait(len(sent), wait.Timeout))
	if !slices.Equal(got, sent) {
		t.Errorf("the consumer on b got %q, want %q", got, sent)
	}
}

func TestRepliesFollowARequesterThatFailsOverWithoutRoamingClients(t *testing.T) {
	t.Parallel()
	a, b := linked(t, pair{broker.Hopwire, broker.Hopwire}, duplexA, broker.Options{}, "")
	d := jms.Start(t, jms.V5)
	toA := proxy.Start(t, a.Addr())
	requester := d.Connect(fmt.Sprintf("failover:(%s,%s)?randomize=false", toA.URL(), b.URL()))
	s := requester.Session(jms.Auto)
	temp := must.Get(s.Temporary(false))(t)
	replies := s.Consumer(jms.ConsumerOptions{Dest: temp})
	responder := d.Connect(b.URL() + "?jms.watchTopicAdvisories=false")
	d.Connect(a.URL()).Consumer("queue://after")
	b.WaitConsumers("after", 1, wait.Timeout) // so b has heard of the temporary queue too

	toA.Swallow(proxy.Both)
	responder.Send(temp, 3, "reply{}")
	d.Connect(b.URL()).Send("queue://after", 1, "")
	a.WaitDrained("after", 1, wait.Timeout) // the replies have crossed before it
	toA.Cut()
	expectBodies(t, "the requester", replies, "reply0", "reply1", "reply2")
}

func TestADrainMovesCopiesAndMakesNone(t *testing.T) {
	t.Parallel()
	mostKinds(t, func(t *testing.T, k broker.Kind) {
		old := broker.Start(t, k, broker.Options{Name: "old", Persistent: true, Elements: auditing})
		fresh := broker.Start(t, broker.Hopwire, broker.Options{Name: "new", Elements: auditing})
		d := jms.Start(t, jms.V5)
		d.Connect(old.URL()).Send("queue://orders", 2, "m{}")
		conn := d.Connect(fresh.URL())
		audit, mirror := conn.Consumer("queue://audit"), conn.Consumer("topic://Mirror.orders")
		drain := broker.Command(t, "drain", old.URL(), "--to", fresh.URL(), "orders", "audit")
		if out, err := drain.CombinedOutput(); err != nil {
			t.Fatalf("hopwire drain: %v\n%s", err, out)
		}
		conn.Send("queue://orders", 1, "last")
		expectBodies(t, "the audit queue", audit, "m0", "m1", "last")
		expectBodies(t, "the mirror", mirror, "last")
	})
}
