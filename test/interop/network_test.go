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
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// way selects which broker opens the bridge that carries messages from a to b.
type way int

const (
	oneWay    way = iota // a, for this direction only
	duplexA              // a, for both directions
	duplexB              // b, for both directions
	twoOneWay            // both, each for its own direction
)

func (w way) String() string {
	return [...]string{"one way", "duplex from a", "duplex from b", "two one way"}[w]
}

// quick holds the URI options that make a bridge reconnect quickly.
const quick = "?initialReconnectDelay=200&maxReconnectDelay=200&useExponentialBackOff=false"

// linked starts the two brokers of a scenario with a bridge between them.
func linked(t *testing.T, p pair, w way, o broker.Options,
	attributes string) (a, b *broker.Broker) {
	t.Helper()
	o.Compat = p.compat()
	oa, ob := o, o
	oa.Name, ob.Name = "a", "b"
	return joined(t, p, w, oa, ob, broker.Connector{Name: "link", Attributes: attributes})
}

// joined is like linked, but takes separate options for each broker and any connector.
func joined(t *testing.T, p pair, w way, oa, ob broker.Options,
	link broker.Connector) (a, b *broker.Broker) {
	t.Helper()
	if w == duplexA || w == duplexB {
		link.Attributes += ` duplex="true"`
	}
	if w == twoOneWay {
		oa.Port = broker.FreePort(t)
	}
	if w == duplexB {
		a = broker.Start(t, p.a, oa)
		link.URI = broker.Static(a) + quick
		ob.Connectors = []broker.Connector{link}
		return a, broker.Start(t, p.b, ob)
	}
	if w == twoOneWay {
		back := link
		back.URI = fmt.Sprintf("static:(tcp://127.0.0.1:%d)", oa.Port) + quick
		ob.Connectors = []broker.Connector{back}
	}
	b = broker.Start(t, p.b, ob)
	link.URI = broker.Static(b) + quick
	oa.Connectors = []broker.Connector{link}
	return broker.Start(t, p.a, oa), b
}

// eachWay runs a scenario with every pair of brokers and each of the given ways. Outside soak runs,
// ActiveMQ 6 gets only duplexA, in which it opens the bridge as a and accepts it as b.
func eachWay(t *testing.T, ways []way, play func(t *testing.T, p pair, w way)) {
	t.Helper()
	pairSubtests(t, func(t *testing.T, p pair) {
		for _, w := range ways {
			t.Run(w.String(), func(t *testing.T) {
				if p.newer() && w != duplexA {
					need.Soak(t)
				}
				need.NoRepeat(t)
				play(t, p, w)
			})
		}
	})
}

// replaying returns a policy that replays messages to their origin when there is no local consumer.
func replaying(delay time.Duration) string {
	return fmt.Sprintf(`<policyEntry queue=">" enableAudit="false" expireMessagesPeriod="0">`+
		`<networkBridgeFilterFactory><conditionalNetworkBridgeFilterFactory `+
		`replayWhenNoConsumers="true" replayDelay="%d"/></networkBridgeFilterFactory></policyEntry>`,
		delay.Milliseconds())
}

func TestMessagesFollowTheirConsumerBack(t *testing.T) {
	t.Parallel()
	eachWay(t, []way{duplexA, duplexB, twoOneWay}, func(t *testing.T, p pair, w way) {
		if p.a.Real() && p.b.Real() {
			need.NotApplicable(t, "two ActiveMQs lose some: a late acknowledgement meets the returned copy")
		}
		a, b := linked(t, p, w, broker.Options{Persistent: true, Policy: replaying(0)},
			`networkTTL="5"`)
		hop{total: 200, early: 50}.play(t, a, b)
	})
}

const replayDelay = 3 * time.Second

func TestReplayDelayEndsByItself(t *testing.T) {
	pairSubtests(t, func(t *testing.T, p pair) {
		if p.b.Real() {
			need.NotApplicable(t, "ActiveMQ looks at a refused message only when something else happens")
		}
		if p.newer() {
			need.Soak(t)
		}
		need.NoRepeat(t)
		for _, w := range []way{duplexA, duplexB} {
			t.Run(w.String(), func(t *testing.T) { replayLate(t, p, w) })
		}
	})
}

func TestMessagesComeBackSoonAfterTheReplayDelay(t *testing.T) {
	need.Idle(t)
	t.Parallel()
	took := replayLate(t, pair{broker.Hopwire, broker.Hopwire}, duplexA)
	if took > replayDelay+5*time.Second {
		t.Errorf("the last came back after %v, with a delay of %v", took, replayDelay)
	}
}

// replayLate plays a hop between brokers that have a replay delay.
func replayLate(t *testing.T, p pair, w way) time.Duration {
	a, b := linked(t, p, w, broker.Options{Persistent: true, Policy: replaying(replayDelay)},
		`networkTTL="5"`)
	return hop{total: 60, early: 20}.play(t, a, b)
}

// hop is a consumer that receives some messages on b, and the rest on a, where they were sent.
type hop struct{ total, early int }

// play returns the time from the arrival of all messages on b to the return of the last one.
func (h hop) play(t *testing.T, a, b *broker.Broker) time.Duration {
	t.Helper()
	const queue = "Q.HOP"
	d := jms.Start(t, jms.V5)
	onA, onB := d.Connect(a.URL()), d.Connect(b.URL())
	before := onB.Session(jms.Auto).Consumer(
		jms.ConsumerOptions{Dest: "queue://" + queue + "?consumer.prefetchSize=1", Pull: true})
	a.WaitConsumers(queue, 1, wait.Timeout)
	s := onA.Session(jms.Transacted)
	s.Send(jms.SendOptions{Dest: "queue://" + queue, N: h.total, Body: "{}"})
	must.OK(t, s.Commit())
	before.Receive(h.early, wait.Timeout)
	a.WaitQueue(queue, wait.Timeout, "empty", empty)
	arrived := time.Now()
	must.OK(t, before.Close())
	a.WaitConsumers(queue, 0, wait.Timeout)
	after := onA.Session(jms.Auto).Consumer(
		jms.ConsumerOptions{Dest: "queue://" + queue + "?consumer.prefetchSize=1"})
	got := after.Wait(h.total-h.early, wait.Timeout)
	after.Silent(200 * time.Millisecond)
	once(t, h.total, before, after)
	a.WaitQueue(queue, wait.Timeout, "empty", empty)
	b.WaitQueue(queue, wait.Timeout, "empty", empty)
	return got[len(got)-1].At.Sub(arrived)
}

// once checks that the consumers together received each of the bodies 0 to n-1 exactly once.
func once(t *testing.T, n int, consumers ...*jms.Consumer) {
	t.Helper()
	lost, twice := tally(t, n, consumers...)
	if len(lost)+len(twice) > 0 {
		t.Errorf("of %d messages %d are lost %v and %d came twice %v", n, len(lost), few(lost),
			len(twice), few(twice))
	}
}

// tally returns the bodies from 0 to n-1 that no consumer received, and those that were received
// more than once.
func tally(t *testing.T, n int, consumers ...*jms.Consumer) (lost, twice []int) {
	t.Helper()
	counts := make([]int, n)
	for _, c := range consumers {
		for _, m := range c.Received() {
			digits, _, _ := strings.Cut(m.Body, " ")
			counts[number(t, digits)]++
		}
	}
	for i, count := range counts {
		if count == 0 {
			lost = append(lost, i)
		}
		if count > 1 {
			twice = append(twice, i)
		}
	}
	return lost, twice
}

func few(list []int) []int { return list[:min(len(list), 20)] }

func TestDuplexBridgesShareAsOneWayOnes(t *testing.T) {
	t.Parallel()
	eachWay(t, []way{duplexA, duplexB}, func(t *testing.T, p pair, w way) {
		const queue, n = "Q.TEST", 30
		a, b := linked(t, p, w, broker.Options{}, `decreaseNetworkConsumerPriority="false"`)
		d := jms.Start(t, jms.V6)
		onA, onB := d.Connect(a.URL()), d.Connect(b.URL())
		local := onA.Consumer("queue://" + queue)
		a.WaitConsumers(queue, 1, wait.Timeout)
		b.WaitConsumers(queue, 1, wait.Timeout)
		one := onB.Consumer("queue://" + queue)
		a.WaitConsumers(queue, 2, wait.Timeout)
		two := onB.Consumer("queue://" + queue)
		b.WaitConsumers(queue, 3, wait.Timeout)
		onA.Send("queue://"+queue, n, "{}")
		jms.WaitTotal(t, n, wait.Timeout, local, one, two)
		counts := []int{one.Count(), two.Count()}
		slices.Sort(counts)
		if local.Count() != 15 || !slices.Equal(counts, []int{7, 8}) {
			t.Errorf("local %d, remote %v", local.Count(), counts)
		}
		once(t, n, local, one, two)
	})
}

func TestRepliesCrossTheBridge(t *testing.T) {
	t.Parallel()
	eachWay(t, []way{twoOneWay, duplexA, duplexB}, func(t *testing.T, p pair, w way) {
		a, b := linked(t, p, w, broker.Options{}, "")
		switch {
		case w != twoOneWay:
			asks(t, a, b, "")
		case p.b == broker.Hopwire:
			// A request can overtake the advisory of its reply queue. Hopwire then holds the reply, but a
			// client that watches the advisories would not even send it.
			asks(t, a, b, "?jms.watchTopicAdvisories=false")
		default:
			asksAgain(t, a, b)
		}
	})
}

func TestRepliesCrossThreeBrokers(t *testing.T) {
	t.Parallel()
	c := broker.Start(t, broker.Hopwire, broker.Options{Name: "c"})
	to := func(peer *broker.Broker) []broker.Connector {
		return []broker.Connector{{Name: "link", URI: broker.Static(peer) + quick,
			Attributes: `duplex="true" networkTTL="3"`}}
	}
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Connectors: to(c)})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Connectors: to(b)})
	asks(t, a, c, "")
}

// asks tests request/reply with a requester on a and a server on b. Each request has its own
// temporary queue. The options end the server's URL.
func asks(t *testing.T, a, b *broker.Broker, options string) {
	t.Helper()
	server := serve(t, a, b, options)
	for _, v := range []jms.Version{jms.V5, jms.V6} {
		conn := jms.Start(t, v).Connect(a.URL())
		for range 5 {
			got := conn.Request(jms.SendOptions{Dest: asked, Body: "?"}, 1, wait.Timeout)
			if len(got) != 1 || got[0].Body != "reply to "+got[0].CorrelationID {
				t.Fatalf("replies = %+v, want one; the server's exceptions: %v", got, server.Faults())
			}
		}
	}
}

// asksAgain is like asks, for two one-way bridges. The first request may reach b before b's own
// bridge knows the temporary queue, and ActiveMQ then refuses the reply. The request is therefore
// repeated until it is answered.
func asksAgain(t *testing.T, a, b *broker.Broker) {
	t.Helper()
	serve(t, a, b, "")
	s := jms.Start(t, jms.V5).Connect(a.URL()).Session(jms.Auto)
	temp, err := s.Temporary(false)
	must.OK(t, err)
	c := s.Consumer(jms.ConsumerOptions{Dest: temp})
	question := jms.SendOptions{Dest: asked, Body: "?", ReplyTo: temp}
	next := time.Now()
	wait.For(t, wait.Timeout, "answered", func() (string, bool) {
		if c.Count() == 0 && time.Now().After(next) {
			s.Send(question)
			next = time.Now().Add(time.Second)
		}
		return "no reply", c.Count() > 0
	})
	ids := s.Send(jms.SendOptions{Dest: asked, N: 5, Body: "?", ReplyTo: temp})
	// Replies to the repeated request may still come first.
	wait.For(t, wait.Timeout, fmt.Sprint("the replies to ", ids), func() (string, bool) {
		var answered []string
		for _, m := range c.Received() {
			answered = append(answered, m.CorrelationID)
		}
		last := answered[max(0, len(answered)-len(ids)):]
		return fmt.Sprint(answered), slices.Equal(last, ids)
	})
}

const asked = "queue://Q.ASK"

// serve starts a server on b, and waits until there are routes from a to b and back.
func serve(t *testing.T, a, b *broker.Broker, options string) *jms.Consumer {
	t.Helper()
	d := jms.Start(t, jms.V5)
	session := d.Connect(b.URL() + options).Session(jms.Auto)
	server := session.Consumer(jms.ConsumerOptions{Dest: asked, Reply: true})
	a.WaitConsumers("Q.ASK", 1, wait.Timeout)
	d.Connect(a.URL()).Consumer("queue://Q.BACK")
	b.WaitConsumers("Q.BACK", 1, wait.Timeout)
	return server
}
