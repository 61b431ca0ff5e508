package generate

import (
	"fmt"
	"strconv"
	"time"
)

// applications generates the producers and consumers.
func (t *generator) applications() {
	for i := range t.Consumers {
		from := pick(t.dice, t.queues...)
		if t.has(Wildcards) {
			from = pick(t.dice, from, "Q.>", "Q.0,Q.1")
		}
		t.consumer("C"+strconv.Itoa(i), from)
	}
	if t.has(Topics) {
		t.targets = append(t.targets, "topic://NEWS")
		t.consumer("N0", "topic://NEWS")
		t.consumer("N1", pick(t.dice, "topic://NEWS", "topic://T"))
		if t.has(Wildcards) {
			t.consumer("N2", "topic://*")
		}
	}
	if t.has(VirtualTopics) {
		t.fanOut("V", "topic://VirtualTopic.V", "Consumer.A.VirtualTopic.V", "Consumer.B.VirtualTopic.V")
	}
	if t.has(Composites) {
		t.fanOut("B", "BOTH", "X", "Y")
	}
	if t.has(VirtualDemand) {
		t.fanOut("F", "topic://FEED", "Z")
	}
	if t.has(Requests) {
		t.requests()
	}
	if t.has(Durables) {
		t.durables()
	}
	var brokers []string
	for i := range t.Producers {
		brokers = append(brokers, t.anyBroker())
		t.producer("P"+strconv.Itoa(i), brokers[i])
	}
	if len(t.kept) == 0 {
		return
	}
	// A first message establishes which subscriptions each producer reaches.
	t.add("run 3s")
	for _, broker := range brokers {
		for _, target := range t.kept {
			t.add("send %s %s", broker, target)
		}
	}
	t.add("run 3s")
}

// fanOut adds a destination that feeds several queues, and a consumer for each queue.
func (t *generator) fanOut(prefix, target string, queues ...string) {
	t.targets, t.kept = append(t.targets, target), append(t.kept, target)
	for i, queue := range queues {
		name := prefix + strconv.Itoa(i)
		t.add("sub %s %s as %s", t.anyBroker(), queue, name)
		t.consumer(name, queue)
	}
}

// durables generates durable subscribers, each of which comes and goes on one broker.
func (t *generator) durables() {
	const topic = "topic://T"
	t.targets, t.kept = append(t.targets, topic), append(t.kept, topic)
	for i := range 1 + t.IntN(2) {
		name := "D" + strconv.Itoa(i)
		sub := fmt.Sprintf("sub %s %s as %s durable=s stays", t.anyBroker(), topic, name)
		t.add("%s", sub)
		t.visits(name, func() string { return sub + t.consumerOptions() })
	}
	if !t.has(Unsubscribes) {
		return
	}
	for i := range 1 + t.IntN(3) {
		at, broker := t.within(t.Length), t.anyBroker()
		t.at(at, "sub %s %s as U%d durable=s stays%s%s", broker, topic, i, t.consumerOptions(),
			when(t.has(Selectors), "selector=(color='red')"))
		t.at(at+t.within(t.millis(30, 3000)), "unsubscribe %s as U%d durable=s tries", broker, i)
	}
}

// requests generates a service and applications that send it requests.
func (t *generator) requests() {
	t.add("sub %s ASK as R stays reply", t.anyBroker())
	for i := range 1 + t.IntN(3) {
		t.at(t.within(t.Length), "converse %s ASK as A%d n=%d wait=%v tries%s", t.anyBroker(), i,
			1+t.IntN(3), t.millis(10, 100, 2000), when(t.some(30), "topic"))
	}
}

func (t *generator) consumer(name, from string) {
	t.visits(name, func() string {
		return fmt.Sprintf("sub %s %s as %s stays", t.anyBroker(), from, name) + t.consumerOptions() +
			when(t.has(Selectors) && t.some(50), "selector=(color='red')")
	})
}

// consumerOptions chooses a consumer's prefetch, acknowledgement mode and speed.
func (t *generator) consumerOptions() string {
	ack := pick(t.dice, "auto", "auto", "client", "client", "individual", "individual", "manual")
	if t.has(Transactions) && t.some(50) {
		ack = "transacted"
	}
	return fmt.Sprintf(" prefetch=%d ack=%s batch=%d work=%v", pick(t.dice, -1, 1, 5, 100, 1000), ack,
		1+t.IntN(5), t.within(20*time.Millisecond))
}

// visits connects a consumer and, with the feature Hop, makes it leave and return repeatedly.
func (t *generator) visits(name string, sub func() string) {
	for at := t.within(t.Length / 2); at < t.Length; {
		t.at(at, "%s", sub())
		if !t.has(Hop) {
			return
		}
		stay := min(t.Length, 4*time.Second)
		if t.has(Flap) && t.some(70) {
			stay = 30 * time.Millisecond
		}
		at += t.within(stay)
		if t.has(Kills) && t.some(33) {
			t.at(at, "kill %s noticed=%v", name, t.Noticed)
		} else {
			t.at(at, "close %s", name)
		}
		at += t.within(stay / 6)
	}
}

// producer generates a producer that sends in bursts.
func (t *generator) producer(name, broker string) {
	at := t.within(time.Second)
	for left := t.Messages; left > 0 && at < t.Length; {
		n := min(left, 1+t.IntN(pick(t.dice, 3, 3, 8, 8, 40)))
		t.at(at, "send %s %s as %s n=%d body=%d%s", broker, pick(t.dice, t.targets...), name, n,
			t.IntN(pick(t.dice, 200, 200, 3000)), t.messageOptions())
		left -= n
		if t.some(60) {
			at += t.within(min(t.Length/2, t.Length*12/time.Duration(t.Messages)))
		}
	}
	if t.has(Resend) { // reconnect once more, to resend the unconfirmed messages
		t.at(t.Length+t.within(4*time.Second), "send %s %s as %s n=0 failover", broker, t.targets[0],
			name)
	}
}

func (t *generator) messageOptions() string {
	return when(t.has(Resend), "failover") + when(t.has(Volatile) && t.some(40), "volatile") +
		when(t.has(Selectors), "color=%s", pick(t.dice, "red", "blue")) +
		when(t.has(Expiry) && t.some(40), "expires=%v", t.millis(10, 300, 4000)) +
		when(t.some(10), "type=Advisory") + // an ordinary JMSType for clients
		when(t.has(Groups) && t.some(75), "group=g%d groupSeq=%d", t.IntN(3),
			pick(t.dice, 0, 0, 0, 1, -1)) +
		when(t.has(Transactions) && t.some(40), "%s", pick(t.dice, "commit", "commit", "rollback")) +
		t.priority() + t.delay()
}
