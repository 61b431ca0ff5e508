package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify/ledger"
	"hopwire/internal/manage"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestARollingUpgradeOfATriangleLosesAndDoublesNoGroupedMessage(t *testing.T) {
	t.Parallel()
	brokers := startTriangle(t, roaming)
	// The first queue has workers all the time, and the second only after the last upgrade.
	flowing := &stream{name: "flowing"}
	backlog := &stream{name: "backlog"}
	for i, b := range brokers {
		others := slices.Delete(slices.Clone(brokers), i, i+1)
		leaveFirst := flowing.work(t, b)
		backlog.sendGroups(t, brokers)()
		flowing.sendGroups(t, brokers)()
		flowing.expectAllOnce(t)

		t.Logf("%s is upgraded, and its groups move", b.Name())
		leaveSecond := flowing.work(t, others[0])
		stop := flowing.sendGroups(t, others)
		leaveFirst()
		installThisTree(b)
		b.Restart()
		awaitTriangle(t, brokers)
		stop()
		flowing.expectAllOnce(t)
		leaveSecond()
	}
	for _, s := range []*stream{flowing, backlog} {
		for _, b := range brokers {
			s.work(t, b)
		}
		s.sendGroups(t, brokers)()
		s.expectAllOnce(t)
	}
}

func TestAGroupKeepsItsOrderWhenItsConsumerLeavesABrokerOfAnotherVersion(t *testing.T) {
	t.Parallel()
	brokers := startTriangle(t, settings{})
	installThisTree(brokers[0])
	brokers[0].Restart()
	awaitTriangle(t, brokers)
	moveGroup(t, "from-new", brokers[0], brokers[1])
	moveGroup(t, "from-old", brokers[1], brokers[0])
}

// moveGroup leaves a group's first messages on one broker, and then consumes it on its producer's.
func moveGroup(t *testing.T, name string, home, away *broker.Broker) {
	const half = 3
	queue := client.Queue(name)
	ctx := deadline(t)
	session, _ := connect(t, home.URL())
	producer := must.Get(session.Producer(ctx, queue))(t)
	sendFrom := func(first int) {
		for i := range half {
			m := client.NewText(strconv.Itoa(first + i))
			m.GroupID = "customer"
			must.OK(t, producer.Send(ctx, m))
		}
	}
	awaitQueue := func(what string, is func(manage.Destination) bool) {
		awaitStatus(t, home, what, func(s *manage.Status) bool {
			return slices.ContainsFunc(s.Destinations, func(d manage.Destination) bool {
				return d.Name == "queue://"+name && is(d)
			})
		})
	}
	other, leave := connect(t, away.URL())
	must.Get(other.Consumer(ctx, queue))(t)
	sendFrom(0)
	awaitQueue("the forwards", func(d manage.Destination) bool { return d.Dequeued == half })
	consumer := must.Get(session.Consumer(ctx, queue))(t)
	leave()
	awaitQueue("the route's end", func(d manage.Destination) bool { return d.Networks == 0 })
	sendFrom(half)
	for i := range 2 * half {
		if got := must.Get(must.Get(consumer.Receive(ctx))(t).Text())(t); got != strconv.Itoa(i) {
			t.Fatalf("%s: message %d is %s", name, i, got)
		}
	}
}

func startTriangle(t *testing.T, with settings) (brokers []*broker.Broker) {
	var connectors []broker.Connector
	for _, name := range []string{"a", "b", "c"} {
		b := newBroker(t, with, name, connectors...)
		b.Restart()
		brokers = append(brokers, b)
		connectors = append(connectors, broker.Connector{Name: "to-" + name, Attributes: `duplex="true"`,
			URI: "static:(" + b.URL() + ")?initialReconnectDelay=50&maxReconnectDelay=200"})
	}
	awaitTriangle(t, brokers)
	return brokers
}

func awaitTriangle(t *testing.T, brokers []*broker.Broker) {
	t.Helper()
	for _, b := range brokers {
		awaitStatus(t, b, "two links", func(s *manage.Status) bool {
			isDown := func(b manage.Bridge) bool { return b.State != "RUNNING" }
			return len(slices.DeleteFunc(s.Bridges, isDown)) == 2
		})
	}
}

// work records the messages of the stream's queue on a broker, until leave is called.
func (s *stream) work(t *testing.T, b *broker.Broker) (leave func()) {
	t.Helper()
	session, leave := connect(t, b.URL())
	record := func(_ context.Context, m *client.Message) error {
		body, _ := m.Text() // the ledger reports an empty text
		s.ArriveText(body)
		return nil
	}
	must.Get(session.Consume(t.Context(), client.Queue(s.name), record))(t)
	return leave
}

// sendGroups sends grouped messages to the brokers in turn: at least a batch to each, and then more
// until stop is called. Their order is not judged.
func (s *stream) sendGroups(t *testing.T, brokers []*broker.Broker) (stop func()) {
	t.Helper()
	const groups = 7
	var pool []*client.Producer
	for _, b := range brokers {
		session, _ := connect(t, b.URL())
		pool = append(pool, must.Get(session.Producer(deadline(t), client.Queue(s.name)))(t))
	}
	ctx := deadline(t)
	running, cancel := context.WithCancel(ctx)
	result := make(chan error, 1)
	go func() {
		defer close(result)
		pace := time.Tick(2 * time.Millisecond)
		for i := 0; i < batch*len(pool) || running.Err() == nil; i++ {
			<-pace
			number := s.Send(ledger.Unordered)
			m := client.NewText(strconv.Itoa(number))
			m.GroupID = fmt.Sprint("customer-", i%groups)
			if err := pool[i%len(pool)].Send(ctx, m); err != nil {
				result <- err
				return
			}
			s.Confirm(number, ledger.Confirmation{})
		}
	}()
	return func() {
		cancel()
		must.OK(t, <-result)
	}
}

// expectAllOnce is expectEachOnce for messages that may arrive in any order.
func (s *stream) expectAllOnce(t *testing.T) {
	t.Helper()
	wait.For(t, wait.Timeout, "all messages of "+s.name, func() (string, bool) {
		missing := s.Anomalies(ledger.Lost)
		return fmt.Sprint(missing), len(missing) == 0
	})
	s.expectEachOnce(t)
}
