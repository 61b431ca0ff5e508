package interop

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// These tests move messages through a triangle with roamingClients, whose links have a delay.

func failoverURL(brokers ...*broker.Broker) string {
	return fmt.Sprintf("failover:(%s,%s)?randomize=false", brokers[0].URL(), brokers[1].URL())
}

func idsOf(messages []jms.Msg) (ids []string) {
	for _, m := range messages {
		ids = append(ids, m.ID)
	}
	return ids
}

func TestRepliesGoOnWhenARequestersOldBrokerReturns(t *testing.T) {
	t.Parallel()
	brokers, _ := broker.StartTriangle(t, broker.Options{Persistent: true})
	a, b, c := brokers[0], brokers[1], brokers[2]
	d := jms.Start(t, jms.V5)
	d.Connect(a.URL()).Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: asked, Reply: true})
	requester := d.Connect(failoverURL(c, b))
	s := requester.Session(jms.Auto)
	temp := must.Get(s.Temporary(false))(t)
	replies := s.Consumer(jms.ConsumerOptions{Dest: temp})

	c.Kill9()
	requester.WaitResumed(1, wait.Timeout)
	c.Restart()
	// Once c has a route to each of the others, both have heard what it knows.
	d.Connect(b.URL()).Consumer("queue://on.b")
	c.WaitConsumers("on.b", 1, wait.Timeout)
	d.Connect(c.URL()).Consumer("queue://on.c")
	a.WaitConsumers("on.c", 1, wait.Timeout)

	s.Send(jms.SendOptions{Dest: asked, N: 5, Body: "?", ReplyTo: temp})
	replies.Wait(5, wait.Timeout)
}

func TestAGroupKeepsItsOrderAroundALinkThatStaysSilent(t *testing.T) {
	need.Idle(t) // a peer that does not answer within seconds counts as unreachable
	brokers, links := broker.StartTriangle(t, broker.Options{Persistent: true})
	d := jms.Start(t, jms.V5)
	consumer := d.Connect(brokers[1].URL()).Consumer("queue://G")
	producer := d.Connect(brokers[0].URL())
	next := jms.SendOptions{Dest: "queue://G", N: 5,
		Props: map[string]string{"JMSXGroupID": "string:g"}}
	sent := producer.Put(next)
	consumer.Wait(len(sent), wait.Timeout)

	links[0].Swallow(proxy.Both)
	sent = append(sent, producer.Put(next)...) // these stay in doubt
	links[0].Cut()
	sent = append(sent, producer.Put(next)...)
	if got := idsOf(consumer.Wait(len(sent), wait.Timeout)); !slices.Equal(got, sent) {
		t.Errorf("received %q, want %q", got, sent)
	}
}

func TestACleanStopLeavesNoConfirmedMessageBehind(t *testing.T) {
	need.Idle(t) // a stop forwards for a few seconds
	brokers, _ := broker.StartTriangle(t, broker.Options{Persistent: true})
	a, b := brokers[0], brokers[1]
	d := jms.Start(t, jms.V5)
	consumer := d.Connect(b.URL()).Consumer("queue://Q")
	var confirmed atomic.Int64
	var hasStopped atomic.Bool
	var producers sync.WaitGroup
	for range 4 {
		s := d.Connect(failoverURL(a, b)).Session(jms.Auto)
		producers.Go(func() {
			for !hasStopped.Load() {
				if _, err := s.TrySend(jms.SendOptions{Dest: "queue://Q", Blocked: wait.Timeout}); err != nil {
					t.Error(err)
					return
				}
				confirmed.Add(1)
				<-time.After(5 * time.Millisecond) // a rate that the bridge keeps up with
			}
		})
	}
	consumer.Wait(50, wait.Timeout)
	a.Stop()
	hasStopped.Store(true)
	producers.Wait()
	consumer.Wait(int(confirmed.Load()), wait.Timeout)
}

func TestASubscriptionGetsWhatIsThenPublishedOnAnotherBroker(t *testing.T) {
	need.Idle(t) // a subscribe waits for the other brokers for 2 s
	brokers, _ := broker.StartTriangle(t, broker.Options{})
	d := jms.Start(t, jms.V5)
	subscriber := must.Get(connectLedger(d, brokers[0]))(t)
	publisher := d.Connect(brokers[1].URL())
	for i := range 10 {
		o := jms.ConsumerOptions{Dest: fmt.Sprint("topic://T", i)}
		if i%2 == 1 {
			o.Durable = fmt.Sprint("d", i)
		}
		subscription := subscriber.Session(jms.Auto).Consumer(o)
		publisher.Send(o.Dest, 1, "m")
		subscription.Wait(1, wait.Timeout)
	}
}

func TestAVirtualTopicsQueueGetsWhatIsPublishedWhileItsConsumerIsAway(t *testing.T) {
	t.Parallel()
	const queue = "Consumer.mail.VirtualTopic.signup"
	brokers, _ := broker.StartTriangle(t, broker.Options{Persistent: true})
	d := jms.Start(t, jms.V5)
	brokers[0].Stop()
	must.OK(t, d.Connect(brokers[1].URL()).Consumer("queue://"+queue).Close())
	brokers[0].Restart()
	brokers[0].WaitQueue(queue, wait.Timeout, "the queue",
		func(s broker.Stats) bool { return s.Exists })
	for _, b := range brokers {
		d.Connect(b.URL()).Send("topic://VirtualTopic.signup", 4, "m{}")
	}
	d.Connect(brokers[2].URL()).Consumer("queue://"+queue).Wait(12, wait.Timeout)
}

func TestAMeshWithOneHopOfDemandDoublesNothingOfAVirtualTopic(t *testing.T) {
	t.Parallel()
	const queue, topic = "Consumer.stock.VirtualTopic.moves", "topic://VirtualTopic.moves"
	ports := []int{broker.FreePort(t), broker.FreePort(t), broker.FreePort(t)}
	var brokers []*broker.Broker
	for i, port := range ports {
		o := broker.Options{Name: fmt.Sprint("b", i), Port: port}
		for _, peer := range slices.Delete(slices.Clone(ports), i, i+1) {
			o.Connectors = append(o.Connectors, broker.Connector{Name: fmt.Sprint("to", peer),
				URI:        fmt.Sprintf("static:(tcp://127.0.0.1:%d)", peer) + quick,
				Attributes: `consumerTTL="1" messageTTL="-1"`})
		}
		brokers = append(brokers, broker.Start(t, broker.Hopwire, o))
	}
	d := jms.Start(t, jms.V5)
	subscriber := d.Connect(brokers[2].URL()).Consumer(topic)
	onB := d.Connect(brokers[1].URL()).Consumer("queue://" + queue)
	onC := d.Connect(brokers[2].URL()).Consumer("queue://" + queue)
	for _, b := range brokers {
		b.WaitConsumers(queue, 2, wait.Timeout)
	}
	const n = 70
	d.Connect(brokers[0].URL()).Send(topic, n, "{}")
	subscriber.Wait(n, wait.Timeout)
	jms.WaitTotal(t, n, wait.Timeout, onB, onC)
	onB.Silent(200 * time.Millisecond)
	once(t, n, onB, onC)
}

func TestAWorkerThatPollsGetsWhatAnotherDoesNotAskFor(t *testing.T) {
	t.Parallel()
	brokers, _ := broker.StartTriangle(t, broker.Options{})
	d := jms.Start(t, jms.V5)
	polling := jms.ConsumerOptions{Dest: "queue://Q?consumer.prefetchSize=0", Pull: true}
	d.Connect(brokers[0].URL()).Session(jms.Auto).Consumer(polling)
	conn := d.Connect(brokers[1].URL())
	worker := conn.Session(jms.Auto).Consumer(polling)
	brokers[1].WaitConsumers("Q", 2, wait.Timeout)
	conn.Send("queue://Q", 8, "m{}")
	wait.For(t, wait.Timeout, "8 messages", func() (string, bool) {
		worker.Receive(1, 0)
		return fmt.Sprint(worker.Count()), worker.Count() == 8
	})
}
