package interop

import (
	"slices"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// noRedeliveries is the default of Mule's connector.
const noRedeliveries = "jms.redeliveryPolicy.maximumRedeliveries=0"

func countFlagged(all []jms.Msg) (n int) {
	for _, m := range all {
		if m.Redelivered {
			n++
		}
	}
	return n
}

// sendEachWithANewProducer sends as an uncached JmsTemplate does.
func sendEachWithANewProducer(t *testing.T, conn *jms.Conn, n int) {
	for range n {
		s := conn.Session(jms.Auto)
		s.Send(jms.SendOptions{Dest: "queue://Q", Body: "new"})
		must.OK(t, s.Close())
	}
}

// takeWithoutRetries receives n messages in a transacted session with maximumRedeliveries=0.
func takeWithoutRetries(t *testing.T, d *jms.Driver, b *broker.Broker, n int) []jms.Msg {
	t.Helper()
	conn := d.Connect(b.URL() + "?" + noRedeliveries)
	s := conn.Session(jms.Transacted)
	got := s.Consumer(pullFrom("queue://Q")).Receive(n, wait.Timeout)
	must.OK(t, s.Commit())
	must.OK(t, conn.Close())
	if len(got) != n {
		t.Fatalf("%d of %d messages have arrived", len(got), n)
	}
	return got
}

func failoverInOrder(first, second string) string {
	return "failover:(" + first + "," + second + ")?randomize=false&initialReconnectDelay=50"
}

func TestNewMessagesAfterAKillReachAConsumerWithoutRetries(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
	versions := []jms.Version{jms.V5, jms.V6}
	for _, version := range versions {
		d := jms.Start(t, version)
		sender := d.Connect(failover(b))
		sendEachWithANewProducer(t, sender, 1)
		takeWithoutRetries(t, d, b, 1)
		b.Kill9()
		b.Restart()
		sender.WaitResumed(1, wait.Timeout)
		sendEachWithANewProducer(t, sender, 20)
		// Nothing proves that the first producer is new.
		if n := countFlagged(takeWithoutRetries(t, d, b, 20)); n > 1 {
			t.Errorf("%v: %d of 20 new messages have the redelivered flag", version, n)
		}
		must.OK(t, sender.Close())
	}
}

func TestNewMessagesAfterACleanStopHaveNoFlagOnAnotherBroker(t *testing.T) {
	t.Parallel()
	all, _ := broker.StartTriangle(t, broker.Options{Persistent: true})
	a, b, c := all[0], all[1], all[2]
	d := jms.Start(t, jms.V5)
	url := failoverInOrder(a.URL(), b.URL())
	template, cached := d.Connect(url), d.Connect(url)
	sendEachWithANewProducer(t, template, 2)
	cached.Send("queue://Q", 2, "old")
	takeWithoutRetries(t, d, c, 4)
	a.Stop()
	template.WaitResumed(1, wait.Timeout)
	cached.WaitResumed(1, wait.Timeout)
	sendEachWithANewProducer(t, template, 10)
	cached.Send("queue://Q", 10, "new")
	if n := countFlagged(takeWithoutRetries(t, d, c, 20)); n > 0 {
		t.Errorf("%d of 20 new messages have the redelivered flag", n)
	}
}

// A broker that has stopped cleanly may still have a message that its client repeats: the client
// has missed the answer, or repeats even its answered sends.
func TestRepeatsAfterACleanStopKeepTheirFlag(t *testing.T) {
	t.Parallel()
	all, _ := broker.StartTriangle(t, broker.Options{Persistent: true})
	a, b := all[0], all[1]
	d := jms.Start(t, jms.V5)
	lossy, tracked := proxy.Start(t, a.Addr()), proxy.Start(t, a.Addr())
	unanswered := d.Connect(failoverInOrder(lossy.URL(), b.URL())).Session(jms.Auto)
	unanswered.Send(jms.SendOptions{Dest: "queue://Q", Body: "answered"})
	d.Connect(failoverInOrder(tracked.URL(), b.URL())+"&trackMessages=true").
		Send("queue://Q", 3, "tracked {}")
	lossy.Swallow(proxy.Down)
	sent := make(chan error)
	go func() {
		_, err := unanswered.TrySend(jms.SendOptions{Dest: "queue://Q", Body: "unanswered",
			Blocked: wait.Timeout})
		sent <- err
	}()
	takeWithoutRetries(t, d, a, 5)

	// Both clients notice the stop only when nobody can ask that broker any more.
	lossy.Stall(proxy.Down)
	tracked.Stall(proxy.Down)
	a.Stop()
	lossy.Close()
	tracked.Close()
	must.OK(t, <-sent)
	repeats := takeWithoutRetries(t, d, b, 4)
	bodies := slices.Sorted(slices.Values(jms.Bodies(repeats)))
	want := []string{"tracked 0", "tracked 1", "tracked 2", "unanswered"}
	if !slices.Equal(bodies, want) || countFlagged(repeats) != len(want) {
		t.Errorf("the repeats are %q, and %d of them have the flag", bodies, countFlagged(repeats))
	}
}

// A program sets maximumRedeliveries=0 so that it never processes a message again after its crash.
func TestOnlyAConsumersOwnCrashMakesADeadLetterOverTwoRestarts(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
	d, link := jms.Start(t, jms.V5), proxy.Start(t, b.Addr())
	holdOne := func(url, body string) {
		d.Connect(b.URL()).Put(jms.SendOptions{Dest: "queue://Q", Body: body, Type: body})
		d.Connect(url).Session(jms.Transacted).Consumer(jms.ConsumerOptions{Dest: "queue://Q",
			Selector: "JMSType = '" + body + "'"}).Wait(1, wait.Timeout)
	}
	holdOne(link.URL(), "crashes")
	link.Break()
	b.WaitConsumers("Q", 0, wait.Timeout)
	holdOne(b.URL(), "interrupted")
	b.Stop()
	b.Restart()
	b.Kill9()
	b.Restart()

	m := takeWithoutRetries(t, d, b, 1)[0]
	if m.Body != "interrupted" || !m.Redelivered || m.Props["redeliveryDelay"] != "byte:0" {
		t.Errorf("the consumer has received %+v", m)
	}
	dead := d.Connect(b.URL()).Consumer("queue://ActiveMQ.DLQ").Wait(1, wait.Timeout)[0]
	if dead.Body != "crashes" {
		t.Errorf("the dead letter is %q", dead.Body)
	}
}
