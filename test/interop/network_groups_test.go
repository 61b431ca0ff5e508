package interop

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

func TestManyGroupsKeepTheirOrderWhenTheirConsumerOnAnotherBrokerCloses(t *testing.T) {
	need.Idle(t) // a peer that does not answer within seconds counts as unreachable
	for _, roaming := range []bool{false, true} {
		t.Run(fmt.Sprint("roamingClients=", roaming), func(t *testing.T) {
			o := broker.Options{Name: "b", Persistent: true,
				Attributes: fmt.Sprintf(`roamingClients="%t"`, roaming)}
			b := broker.Start(t, broker.Hopwire, o)
			link := proxy.Start(t, b.Addr())
			link.Delay(20 * time.Millisecond)
			o.Name = "a"
			o.Connectors = []broker.Connector{{Name: "ab", URI: "static:(" + link.URL() + ")",
				Attributes: `duplex="true"`}}
			a := broker.Start(t, broker.Hopwire, o)
			redeployGroupsConsumer(t, a, b)
		})
	}
}

// redeployGroupsConsumer closes a consumer on b that has a backlog in many groups, while a producer
// on a goes on sending to them.
func redeployGroupsConsumer(t *testing.T, a, b *broker.Broker) {
	const groups = 40
	d := jms.Start(t, jms.V5)
	producer := d.Connect(a.URL())
	sent := map[string][]string{}
	total := 0
	sendRound := func(n int) {
		for i := range groups {
			group := fmt.Sprint("customer-", i)
			sent[group] = append(sent[group], producer.Put(jms.SendOptions{Dest: "queue://G", N: n,
				Body: group, Props: map[string]string{"JMSXGroupID": "string:" + group}})...)
			total += n
		}
	}
	// It acknowledges nothing, so all that it has got is left behind.
	first := d.Connect(b.URL()).Session(jms.Client).Consumer(jms.ConsumerOptions{Dest: "queue://G"})
	a.WaitConsumers("G", 1, wait.Timeout)
	sendRound(5)
	first.Wait(total, wait.Timeout)
	second := d.Connect(a.URL()).Consumer("queue://G")

	closed := make(chan error, 1)
	go func() { closed <- first.Close() }()
	for range 3 {
		sendRound(1)
	}
	must.OK(t, <-closed)

	received := map[string][]string{}
	for _, m := range second.Wait(total, wait.Timeout) {
		received[m.Body] = append(received[m.Body], m.ID)
	}
	for group, want := range sent {
		if got := received[group]; !slices.Equal(got, want) {
			t.Errorf("%s: received %q, want %q", group, got, want)
		}
	}
}

func TestEachGroupHasOneWorkerWithUneditedFiles(t *testing.T) {
	need.Idle(t) // a peer that does not answer within seconds counts as unreachable
	const groups, rounds = 40, 3
	o := broker.Options{Name: "b", Persistent: true, Flags: []string{"--one-hop"}}
	b := broker.Start(t, broker.Hopwire, o)
	o.Name = "a"
	o.Connectors = []broker.Connector{{Name: "ab", URI: broker.Static(b),
		Attributes: `duplex="true" decreaseNetworkConsumerPriority="true"`}}
	a := broker.Start(t, broker.Hopwire, o)
	d := jms.Start(t, jms.V5)
	conns := []*jms.Conn{d.Connect(a.URL()), d.Connect(b.URL())}
	workers := []*jms.Consumer{conns[0].Consumer("queue://G"), conns[1].Consumer("queue://G")}
	a.WaitConsumers("G", 2, wait.Timeout)
	b.WaitConsumers("G", 2, wait.Timeout)

	// Half of the groups begin on each broker, and every group is sent to both.
	for i := range groups * rounds {
		group := fmt.Sprint("customer-", i%groups)
		for j := range conns {
			conns[(i+j)%len(conns)].Put(jms.SendOptions{Dest: "queue://G", Body: group,
				Props: map[string]string{"JMSXGroupID": "string:" + group}})
		}
	}
	wait.For(t, wait.Timeout, "all messages", func() (string, bool) {
		total := workers[0].Count() + workers[1].Count()
		return fmt.Sprint(total), total == groups*rounds*len(conns)
	})
	var held []int
	for _, w := range workers {
		own := map[string]bool{}
		for _, m := range w.Wait(w.Count(), wait.Timeout) {
			own[m.Body] = true
		}
		held = append(held, len(own))
	}
	if held[0]+held[1] != groups || slices.Min(held) == 0 {
		t.Errorf("the workers hold %v groups, want %d in all, and some for each", held, groups)
	}
}

func TestGroupsInARoamingTriangle(t *testing.T) {
	need.Idle(t) // a peer that does not answer within seconds counts as unreachable
	brokers := broker.StartRoamingTriangle(t, broker.Options{Persistent: true}, 5*time.Millisecond)
	for name, test := range map[string]func(*testing.T, []*jms.Conn){
		"new workers get new groups":                  joinWorkers,
		"a pool keeps a group's order":                sendThroughAPool,
		"an exclusive standby gets the backlog first": redeployExclusiveConsumer,
	} {
		t.Run(name, func(t *testing.T) {
			d := jms.Start(t, jms.V5)
			var pool []*jms.Conn
			for _, b := range brokers {
				pool = append(pool, d.Connect(b.URL()))
			}
			test(t, pool)
		})
	}
}

func TestAGroupsSenderDoesNotTimeOutBesideAFrozenBroker(t *testing.T) {
	need.Idle(t) // each send must beat the client's timeout
	brokers := broker.StartRoamingTriangle(t, broker.Options{Persistent: true}, 5*time.Millisecond)
	d := jms.Start(t, jms.V5)
	c := d.Connect(brokers[0].URL() + "?jms.sendTimeout=2000")
	// The first send to a new queue waits for 3 s, until the frozen broker's links count as silent.
	patient := d.Connect(brokers[0].URL() + "?jms.sendTimeout=5000").Session(jms.Auto)
	hurried := c.Session(jms.Auto)
	send := func(session *jms.Session, queue string) (sent []string) {
		for i := range 20 {
			sent = append(sent, session.Send(jms.SendOptions{Dest: queue,
				Props: map[string]string{"JMSXGroupID": fmt.Sprint("string:order-", i)}})...)
		}
		return sent
	}
	used, unused := c.Consumer("queue://USED"), c.Consumer("queue://UNUSED")
	before := send(hurried, "queue://USED")
	brokers[2].Pause()
	defer brokers[2].Resume()
	expectSendOrder(t, used, append(before, send(hurried, "queue://USED")...))
	expectSendOrder(t, unused, send(patient, "queue://UNUSED"))
}

// awaitNews returns when all brokers have heard of the consumers of a connection. They hear of a
// later subscription after those, and it is confirmed only then.
func awaitNews(t *testing.T, c *jms.Conn) { must.OK(t, c.Consumer("topic://NEWS").Close()) }

func joinWorkers(t *testing.T, pool []*jms.Conn) {
	const queue = "queue://SHARED"
	const before, each = 1000, 50
	sent := 0
	sendGroups := func(c *jms.Conn, n int) {
		session := c.Session(jms.Transacted)
		for range n {
			sent++
			session.Send(jms.SendOptions{Dest: queue, Props: map[string]string{
				"JMSXGroupID": fmt.Sprint("string:order-", sent), "JMSXGroupSeq": "int:-1"}})
		}
		must.OK(t, session.Commit())
	}
	a := pool[0].Consumer(queue)
	sendGroups(pool[0], before)
	a.Wait(before, wait.Timeout)
	b := pool[1].Consumer(queue)
	c := pool[2].Consumer(queue)

	// The workers may need a few seconds to get their shares.
	wait.For(t, 10*time.Second, "half of an even share for each worker", func() (string, bool) {
		had := []int{a.Count(), b.Count(), c.Count()}
		for _, conn := range pool {
			sendGroups(conn, each)
		}
		wait.For(t, wait.Timeout, fmt.Sprint(sent, " messages"), func() (string, bool) {
			total := a.Count() + b.Count() + c.Count()
			return fmt.Sprint(total), total == sent
		})
		shares := []int{a.Count() - had[0], b.Count() - had[1], c.Count() - had[2]}
		return fmt.Sprint(shares), slices.Min(shares) >= each/2
	})
}

func sendThroughAPool(t *testing.T, pool []*jms.Conn) {
	const queue = "queue://POOLED"
	consumer := pool[0].Consumer(queue)
	var sessions []*jms.Session
	for _, c := range pool {
		sessions = append(sessions, c.Session(jms.Auto))
	}
	var sent []string
	for i := range 150 {
		sent = append(sent, sessions[i%len(sessions)].Send(jms.SendOptions{Dest: queue,
			Props: map[string]string{"JMSXGroupID": "string:customer"}})...)
	}
	expectSendOrder(t, consumer, sent)
}

func redeployExclusiveConsumer(t *testing.T, pool []*jms.Conn) {
	const queue = "queue://EXCLUSIVE"
	const consumed = 5
	active := pool[0].Session(jms.Auto).Consumer(jms.ConsumerOptions{Pull: true,
		Dest: queue + "?consumer.exclusive=true&consumer.prefetchSize=1"})
	awaitNews(t, pool[0])
	standby := pool[1].Consumer(queue + "?consumer.exclusive=true")
	sent := pool[1].Send(queue, 50, "old {}")
	if got := active.Receive(consumed, wait.Timeout); len(got) != consumed {
		t.Fatalf("the active consumer got %d messages, want %d", len(got), consumed)
	}
	must.OK(t, active.Close())
	sent = append(sent, pool[1].Send(queue, 50, "new {}")...)
	expectSendOrder(t, standby, sent[consumed:])
}

// expectSendOrder waits for the messages with the given ids, which must come in that order.
func expectSendOrder(t *testing.T, c *jms.Consumer, sent []string) {
	t.Helper()
	for due, m := range c.Wait(len(sent), wait.Timeout) {
		if got := slices.Index(sent, m.ID); got != due {
			t.Fatalf("got message %d, want %d", got, due)
		}
	}
}
