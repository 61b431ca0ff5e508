package interop

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// deliveryCounts lists the JMSXDeliveryCount of messages.
func deliveryCounts(messages []jms.Msg) string {
	var counts []string
	for _, m := range messages {
		counts = append(counts, m.DeliveryCount())
	}
	return strings.Join(counts, " ")
}

// pullFrom returns the options of a consumer of a queue, or of a durable subscriber of a topic.
func pullFrom(dest string) jms.ConsumerOptions {
	o := jms.ConsumerOptions{Dest: dest, Pull: true}
	if strings.HasPrefix(dest, "topic://") {
		o.Durable = "s"
	}
	return o
}

// The client sends a message to the dead letter queue, unseen, if its count is above
// maximumRedeliveries and the broker has not exempted it. Each restart finds the whole backlog in
// the consumer's prefetch.
func TestRestartsSendNoUnseenMessageToTheDeadLetterQueue(t *testing.T) {
	t.Parallel()
	const forgets = `<policyEntry queue=">" persistJMSRedelivered="false"/>
		<policyEntry topic=">" persistJMSRedelivered="false"/>`
	for _, c := range []struct {
		name, policy  string
		deliveryCount int
	}{{"by default", "", 2}, {"persistJMSRedelivered is false", forgets, 1}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			const sent = 20
			b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true, Policy: c.policy})
			conn := must.Get(jms.Start(t, jms.V5).Dial(jms.ConnectOptions{ClientID: "c",
				URL: failover(b) + "&" + noRedeliveries}))(t)
			s := conn.Session(jms.Transacted)
			consumers := []*jms.Consumer{s.Consumer(pullFrom("queue://Q")),
				s.Consumer(pullFrom("topic://T"))}
			conn.Send("queue://Q", sent, "{}")
			conn.Send("topic://T", sent, "{}")
			take := func(n int) {
				for _, k := range consumers {
					k.Receive(n, wait.Timeout)
				}
				must.OK(t, s.Commit())
			}
			stops := []func(){b.Stop, b.Kill9, b.Stop, b.Stop}
			for i, stop := range stops {
				take(1)
				stop()
				b.Restart()
				conn.WaitResumed(i+1, wait.Timeout)
			}
			take(sent - len(stops))
			want := "1" + strings.Repeat(fmt.Sprint(" ", c.deliveryCount), sent-1)
			for _, k := range consumers {
				if got := deliveryCounts(k.Received()); got != want {
					t.Errorf("the delivery counts are %s, want %s", got, want)
				}
			}
			if n := b.Queue("ActiveMQ.DLQ").Size; n > 0 {
				t.Errorf("%d dead letters", n)
			}
		})
	}
}

func TestAKillMarksNoMessageThatWasNeverDispatched(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
	d := jms.Start(t, jms.V5)
	conn := must.Get(d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "c"}))(t)
	s := conn.Session(jms.Individual)
	left := conn.Session(jms.Auto).Consumer(pullFrom("queue://LEFT"))
	conn.Send("queue://LEFT", 1, "{}")
	left.Receive(1, wait.Timeout)
	must.OK(t, left.Close())
	must.OK(t, s.Consumer(pullFrom("topic://T")).Close())
	want := map[string]string{"queue://LEFT": "1 1 1 1 1", "queue://PREFETCH": "2 2 1 1 1",
		"queue://SELECTOR": "1 2 1 2 1", "topic://T": "2 2 1 1 1"}
	for dest := range want {
		s.Send(jms.SendOptions{Dest: dest, N: 5, Body: "{}", Props: map[string]string{"n": "int:{}"}})
	}
	for _, o := range []jms.ConsumerOptions{
		{Dest: "queue://SELECTOR", Selector: "n = 1 OR n = 3", Pull: true},
		pullFrom("queue://PREFETCH?consumer.prefetchSize=0"),
		pullFrom("topic://T?consumer.prefetchSize=0"),
	} {
		s.Consumer(o).Receive(2, wait.Timeout)
	}
	// The marks are exact two review periods after the last delivery. A period lasts up to 250 ms,
	// and does not end while the store is busy, so a confirmed send precedes and follows each.
	empty := conn.Consumer("queue://EMPTY")
	for range 3 {
		conn.Send("queue://SYNC", 1, "{}")
		empty.Silent(300 * time.Millisecond)
	}
	conn.Send("queue://SYNC", 1, "{}")
	b.Kill9()
	b.Restart()
	s = must.Get(d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "c"}))(t).Session(jms.Auto)
	for dest, counts := range want {
		if got := deliveryCounts(s.Consumer(pullFrom(dest)).Receive(5, wait.Timeout)); got != counts {
			t.Errorf("%s: the delivery counts are %s, want %s", dest, got, counts)
		}
	}
}

// hold starts a consumer in Python that hangs on its first message, and returns what it prints.
func hold(t *testing.T, b *broker.Broker, name string, more ...string) (string, *child.Process) {
	protocol, kind, _ := strings.Cut(name, "-")
	python := need.Python(t,
		map[string]string{"stomp": "stomp", "mqtt": "paho.mqtt", "amqp": "proton"}[protocol])
	cmd := exec.Command(python, append([]string{"testdata/holder.py", protocol,
		strconv.Itoa(b.PortOf(protocol)), kind, name}, more...)...)
	r, w, err := os.Pipe()
	must.OK(t, err)
	defer r.Close()
	cmd.Stdout = w
	p := child.Start(t, cmd)
	must.OK(t, w.Close())
	must.OK(t, r.SetReadDeadline(time.Now().Add(wait.Timeout)))
	line := must.Get(bufio.NewReader(r).ReadString('\n'))(t)
	return strings.TrimSpace(line), p
}

func TestStopsTogetherMarkAMessageOnceInEachProtocol(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Protocols: []string{"stomp", "mqtt", "amqp"}})
	d := jms.Start(t, jms.V5)
	names := []string{"stomp-queue", "stomp-topic", "amqp-queue", "amqp-topic", "mqtt-topic"}
	for _, name := range names {
		protocol, kind, _ := strings.Cut(name, "-")
		pythonCrasher(t, b, protocol, kind, name) // it creates the durable subscription
		d.Connect(b.URL()).Send(kind+"://"+name, 1, "m{}")
	}
	for round, want := range []string{"m0 0", "m0 1", "m0 1"} {
		var holders []*child.Process
		for _, name := range names {
			got, p := hold(t, b, name)
			holders = append(holders, p)
			if got != want {
				t.Errorf("%s after %d stops: %q, want %q", name, round, got, want)
			}
		}
		b.Stop()
		for _, p := range holders {
			p.Kill()
		}
		b.Restart()
	}
	// STOMP has only a flag.
	if got := deliveryCounts(d.Connect(b.URL()).Browse("queue://stomp-queue", "")); got != "2" {
		t.Errorf("after three stops with a STOMP consumer, the delivery count is %s, want 2", got)
	}
}

func TestWhatAnApplicationSawBeforeItClosedIsMarked(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Protocols: []string{"amqp"}})
	d := jms.Start(t, jms.V5)
	open := func(mode jms.Mode, dests ...string) (*jms.Conn, []*jms.Consumer) {
		conn := must.Get(d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "c"}))(t)
		s := conn.Session(mode)
		var consumers []*jms.Consumer
		for _, dest := range dests {
			consumers = append(consumers, s.Consumer(pullFrom(dest)))
		}
		return conn, consumers
	}
	expect := func(want string, dests ...string) {
		t.Helper()
		conn, consumers := open(jms.Auto, dests...)
		for i, k := range consumers {
			got := deliveryCounts(k.Receive(len(strings.Fields(want)), wait.Timeout))
			if got != want {
				t.Errorf("%s: the delivery counts are %s, want %s", dests[i], got, want)
			}
		}
		must.OK(t, conn.Close())
	}
	dests := []string{"topic://T", "queue://A", "queue://B"}
	for _, mode := range []jms.Mode{jms.Client, jms.Transacted} {
		conn, consumers := open(mode, dests...)
		for i, k := range consumers {
			conn.Send(dests[i], 1, "seen")
			k.Receive(1, wait.Timeout)
		}
		for _, dest := range dests {
			conn.Send(dest, 1, "unseen")
		}
		must.OK(t, conn.Close())
		expect("2 1", dests...)
	}
	for _, dest := range dests[:2] {
		conn, consumers := open(jms.Individual, dest)
		conn.Send(dest, 6, "{}")
		must.OK(t, consumers[0].AckID(consumers[0].Receive(5, wait.Timeout)[4].ID))
		must.OK(t, conn.Close())
		expect("2 2 2 2 1", dest)
	}
	d.Connect(b.URL()).Send("queue://amqp-queue", 1, "m{}")
	for _, want := range []string{"m0 0", "m0 1", "m0 1"} {
		got, p := hold(t, b, "amqp-queue", "detach")
		if code := p.Wait(t); got != want || code != 0 {
			t.Errorf("an AMQP client that closes its link gets %q and exits with %d, want %q", got, code,
				want)
		}
	}
}

func TestAResendOfAQueuedMessageIsNeverStoredAgain(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Policy: `<policyEntry queue=">" maxQueueAuditDepth="10"/>`})
	d, link := jms.Start(t, jms.V5), proxy.Start(t, b.Addr())
	url := "failover:(" + link.URL() + ")?initialReconnectDelay=50&useExponentialBackOff=false"
	hasSize := func(n int) func(broker.Stats) bool {
		return func(s broker.Stats) bool { return s.Size == n }
	}
	// More producers than maxProducersToAudit miss the confirmation of their second message.
	const connections, each = 4, 20
	var sessions []*jms.Session
	for range connections {
		conn := d.Connect(url)
		for range each {
			s := conn.Session(jms.Auto)
			s.Send(jms.SendOptions{Dest: "queue://MANY", Body: "first"})
			sessions = append(sessions, s)
		}
	}
	// One client repeats more messages than maxQueueAuditDepth from its cache.
	const cached = 200
	deep := d.Connect(url + "&trackMessages=true&maxCacheSize=10000000&jms.useAsyncSend=true")
	async := deep.Session(jms.Auto)
	async.Send(jms.SendOptions{Dest: "queue://DEEP", N: cached, Body: "{}"})
	b.WaitQueue("DEEP", wait.Timeout, "all messages", hasSize(cached))

	link.Swallow(proxy.Down)
	var sending sync.WaitGroup
	failures := make([]error, len(sessions))
	for i, s := range sessions {
		sending.Go(func() {
			_, failures[i] = s.TrySend(jms.SendOptions{Dest: "queue://MANY", Body: "second",
				Blocked: wait.Timeout})
		})
	}
	b.WaitQueue("MANY", wait.Timeout, "all messages", hasSize(2*len(sessions)))
	d.Connect(b.URL()).Send("queue://SYNC", 1, "{}") // the earlier messages are now on the disk
	b.Kill9()
	link.Heal()
	link.Break()
	b.Restart()
	sending.Wait()
	if i := slices.IndexFunc(failures, func(err error) bool { return err != nil }); i >= 0 {
		t.Fatal(failures[i])
	}
	if n := b.Queue("MANY").Size; n != 2*len(sessions) {
		t.Errorf("%d producers have sent two messages each, and %d are queued", len(sessions), n)
	}
	deep.WaitResumed(1, wait.Timeout)
	async.Send(jms.SendOptions{Dest: "queue://DEEP", Body: "last", Type: "last"})
	last := jms.ConsumerOptions{Dest: "queue://DEEP", Selector: "JMSType = 'last'", Pull: true}
	d.Connect(b.URL()).Session(jms.Client).Consumer(last).Receive(1, wait.Timeout)
	if n := b.Queue("DEEP").Size; n != cached+1 {
		t.Errorf("%d messages were sent, and %d are queued", cached+1, n)
	}
}

func TestAMessageThatHangsItsConsumersBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	for _, abortConnection := range []bool{true, false} {
		t.Run(fmt.Sprint("abortConnection=", abortConnection), func(t *testing.T) {
			t.Parallel()
			limited := fmt.Sprintf(` maxDeliveryAttempts="2"><slowConsumerStrategy>
				<abortSlowAckConsumerStrategy maxTimeSinceLastAck="1000" maxSlowDuration="100"
				checkPeriod="100" abortConnection="%v"/></slowConsumerStrategy></policyEntry>`,
				abortConnection)
			b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
				Protocols: []string{"stomp", "mqtt", "amqp"},
				Policy:    `<policyEntry queue=">"` + limited + `<policyEntry topic=">"` + limited})
			d := jms.Start(t, jms.V5)
			conn := d.Connect(b.URL())
			for i, name := range []string{"jms-queue", "stomp-queue", "amqp-queue", "mqtt-topic"} {
				protocol, kind, _ := strings.Cut(name, "-")
				if kind == "topic" {
					pythonCrasher(t, b, protocol, kind, name) // it creates the durable subscription
				}
				conn.Send(kind+"://"+name, 1, "m{}")
				for range 2 {
					if protocol == "jms" {
						// Without a prefetch, the time until the abort begins when the application asks.
						s := d.Connect(b.URL()).Session(jms.Individual)
						s.Consumer(pullFrom("queue://"+name+"?consumer.prefetchSize=0")).Receive(1, wait.Timeout)
					} else {
						hold(t, b, name)
					}
					// The next MQTT client would replace this one, which counts as a failure too.
					wait.For(t, wait.Timeout, "the abort", func() (string, bool) {
						return b.Log(10), b.LogHas("slow consumer aborted", name)
					})
				}
				b.WaitQueue("ActiveMQ.DLQ", wait.Timeout, "the dead letter of "+name,
					func(s broker.Stats) bool { return s.Size == i+1 })
			}
		})
	}
}
