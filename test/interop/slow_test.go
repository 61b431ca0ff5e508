package interop

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/wait"
)

// slowPolicies abort slow consumers. The prefix of a destination's name selects the strategy.
const slowPolicies = `
<policyEntry queue="slow.>"><slowConsumerStrategy>
  <abortSlowConsumerStrategy maxSlowDuration="1000" checkPeriod="500"/>
  </slowConsumerStrategy></policyEntry>
<policyEntry topic="slow.>"><slowConsumerStrategy>
  <abortSlowConsumerStrategy maxSlowDuration="1000" checkPeriod="500"/>
  </slowConsumerStrategy></policyEntry>
<policyEntry topic="often.>"><slowConsumerStrategy>
  <abortSlowConsumerStrategy maxSlowCount="1" maxSlowDuration="-1" checkPeriod="300"/>
  </slowConsumerStrategy></policyEntry>
<policyEntry queue="ack.>"><slowConsumerStrategy>
  <abortSlowAckConsumerStrategy maxTimeSinceLastAck="1000" maxSlowDuration="1000"
    checkPeriod="500"/></slowConsumerStrategy></policyEntry>
<policyEntry topic="ack.>"><slowConsumerStrategy>
  <abortSlowAckConsumerStrategy maxTimeSinceLastAck="1000" maxSlowDuration="1000"
    checkPeriod="500"/></slowConsumerStrategy></policyEntry>
<policyEntry queue="cut.>"><slowConsumerStrategy>
  <abortSlowAckConsumerStrategy maxTimeSinceLastAck="1000" maxSlowDuration="1000"
    checkPeriod="500" abortConnection="true"/></slowConsumerStrategy></policyEntry>
<policyEntry queue="idle.>"><slowConsumerStrategy>
  <abortSlowAckConsumerStrategy maxTimeSinceLastAck="1000" maxSlowDuration="1000"
    checkPeriod="500" ignoreIdleConsumers="false"/></slowConsumerStrategy></policyEntry>
`

// aborted is long enough for a strategy to detect and abort a slow consumer.
const aborted = 5 * time.Second

// outlast gives a strategy the time to abort a consumer of dest. If the transcript's next line has
// an exception, it also waits until only the given number of other consumers is left.
func (p *program) outlast(dest string, others int) {
	p.t.Helper()
	p.pause(aborted)
	if !strings.HasSuffix(p.nextResult(), "Exception") {
		return
	}
	kind, name, _ := strings.Cut(dest, "://")
	stats := p.b.Queue
	if kind == "topic" {
		stats = p.b.Topic
	}
	wait.For(p.t, wait.Timeout, "aborted", func() (string, bool) {
		n := stats(name).Consumers
		return fmt.Sprint(n, " consumers"), n <= others
	})
}

// over records the outcome of a receive, once the strategy has had time to abort the consumer.
func (p *program) over(label string, c *jms.Consumer) {
	p.t.Helper()
	_, err := c.TryReceive(1, 300*time.Millisecond)
	p.failed(label, err)
}

// slowScenarios are about consumers that are aborted. The time until an abort begins at the first
// delivery. So a consumer that must receive before its abort opens after the sends, which wait for
// the disk.
var slowScenarios = []scenario{
	{"a consumer that acknowledges nothing is aborted", func(p *program) {
		dest := p.under("ack", "")
		c := p.on("Consumer.Queue.ack." + p.name)
		p.send(dest, 3)
		in := p.pull(p.session(jms.Client), dest+"?consumer.prefetchSize=2")
		p.got("taken", in.Receive(2, wait.Timeout))
		p.about("it came and went", c, 2, "")
		p.over("it receives", in)
		p.got("another", p.conn.Consumer(dest).Wait(3, wait.Timeout))
	}},
	{"a consumer that does not look is aborted", func(p *program) {
		dest := p.under("ack", "")
		in := p.pull(p.session(jms.Auto), dest)
		p.send(dest, 3)
		p.outlast(dest, 0)
		p.over("it receives", in)
		p.got("another", p.pull(p.session(jms.Auto), dest).Receive(3, wait.Timeout))
	}},
	{"a transaction of a consumer that is aborted", func(p *program) {
		dest := p.under("ack", "")
		s := p.session(jms.Transacted)
		p.send(dest, 3)
		in := p.pull(s, dest)
		p.got("taken", in.Receive(2, wait.Timeout))
		p.outlast(dest, 0)
		p.failed("it commits", s.Commit())
		p.got("another", p.take(p.pull(p.session(jms.Auto), dest), 3, time.Second))
	}},
	{"a consumer that acknowledges stays", func(p *program) {
		dest := p.under("ack", "")
		in := p.pull(p.session(jms.Auto), dest)
		for range 10 {
			p.send(dest, 1)
			in.Receive(1, wait.Timeout)
			p.pause(500 * time.Millisecond)
		}
		p.over("it receives", in)
		p.say("taken: %d", in.Count())
	}},
	{"a consumer without messages stays", func(p *program) {
		in := p.pull(p.session(jms.Auto), p.under("ack", ""))
		p.pause(aborted)
		p.over("it receives", in)
	}},
	{"a consumer without messages does not stay everywhere", func(p *program) {
		in := p.pull(p.session(jms.Auto), p.under("idle", ""))
		p.outlast(p.under("idle", ""), 0)
		p.over("it receives", in)
	}},
	{"a topic's consumer that acknowledges nothing is aborted", func(p *program) {
		dest := "topic://ack." + p.name
		in := p.pull(p.session(jms.Client), dest)
		p.send(dest, 3)
		p.outlast(dest, 0)
		p.over("it receives", in)
		p.say("consumers: %d", p.b.Topic("ack."+p.name).Consumers)
	}},
	{"a slow consumer's connection is cut", func(p *program) {
		dest := p.under("cut", "")
		conn := p.d.Connect(p.b.URL())
		p.send(dest, 3)
		in := p.pull(conn.Session(jms.Client), dest)
		p.got("taken", in.Receive(1, wait.Timeout))
		p.say("cut: %t", conn.WaitFault(wait.Timeout) != nil)
		p.got("another", p.conn.Consumer(dest).Wait(3, wait.Timeout))
	}},
	{"a slow consumer of a queue is aborted", func(p *program) {
		dest := p.under("slow", "")
		in := p.pull(p.session(jms.Client), dest+"?consumer.prefetchSize=2")
		p.send(dest, 4)
		p.outlast(dest, 0)
		p.over("it receives", in)
		p.got("another", p.take(p.pull(p.session(jms.Auto), dest), 4, time.Second))
	}},
	{"a slow consumer of a topic is aborted", func(p *program) {
		dest := "topic://slow." + p.name
		in := p.pull(p.session(jms.Client), dest+"?consumer.prefetchSize=2")
		other := p.pull(p.session(jms.Auto), dest)
		p.send(dest, 8)
		p.outlast(dest, 1)
		p.over("it receives", in)
		p.say("consumers: %d", p.b.Topic("slow."+p.name).Consumers)
		p.got("another", other.Receive(8, wait.Timeout))
	}},
	{"a consumer that is slow too often is aborted", func(p *program) {
		dest := "topic://often." + p.name
		in := p.pull(p.session(jms.Client), dest+"?consumer.prefetchSize=2")
		p.send(dest, 8)
		p.outlast(dest, 0)
		p.over("it receives", in)
	}},
}

// TestSlowConsumersEndAsWithActiveMQ compares slow consumer strategies with ActiveMQ's transcripts;
// see TestAJMSProgramSeesWhatItSeesOfActiveMQ.
func TestSlowConsumersEndAsWithActiveMQ(t *testing.T) {
	mostKinds(t, oneBroker(func(t *testing.T, k broker.Kind) {
		b := broker.Start(t, k, broker.Options{Persistent: true, Policy: slowPolicies})
		playAll(t, b, play, slowScenarios)
	}))
}

// A peer may abort as slow the advisory consumer through which a bridge learns of demand.
func TestABridgeWhoseAdvisoriesAreAbortedHearsOn(t *testing.T) {
	b := broker.Start(t, broker.ActiveMQ, broker.Options{Name: "b", Policy: `
<policyEntry topic=">"><slowConsumerStrategy><abortSlowAckConsumerStrategy
  maxTimeSinceLastAck="500" maxSlowDuration="500" checkPeriod="500" ignoreIdleConsumers="false"/>
  </slowConsumerStrategy></policyEntry>`})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Connectors: []broker.Connector{
		{Name: "ab", URI: broker.Static(b)}}})
	d := jms.Start(t, jms.V5)
	there := d.Connect(b.URL() + "?jms.watchTopicAdvisories=false")
	there.Consumer("queue://first") // an advisory topic exists only after its first advisory
	aborts := func() int { return strings.Count(a.Log(1<<20), "SLOW_CONSUMER") }
	wait.For(t, wait.Timeout, "an abort in the log", func() (string, bool) {
		return fmt.Sprint(aborts()), aborts() > 0
	})
	over := time.Now().Add(3 * time.Second) // allow more aborts
	wait.For(t, wait.Timeout, "time to go by", func() (string, bool) {
		return "", time.Now().After(over)
	})
	c := there.Consumer("queue://Q")
	a.WaitConsumers("Q", 1, wait.Timeout)
	d.Connect(a.URL()).Send("queue://Q", 30, "m{}")
	c.Wait(30, wait.Timeout)
}
