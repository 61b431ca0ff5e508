package swarm

import (
	"fmt"
	"strconv"
	"time"
)

// applications draws who sends and who consumes.
func (t *teller) applications() {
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
	var homes []string
	for i := range t.Producers {
		homes = append(homes, t.anyBroker())
		t.producer("P"+strconv.Itoa(i), homes[i])
	}
	if len(t.kept) == 0 {
		return
	}
	// A first message shows which subscriptions each producer reaches.
	t.say("run 3s")
	for _, home := range homes {
		for _, target := range t.kept {
			t.say("send %s %s", home, target)
		}
	}
	t.say("run 3s")
}

// fanOut has producers send to a destination that feeds some queues, each with a consumer.
func (t *teller) fanOut(prefix, target string, queues ...string) {
	t.targets, t.kept = append(t.targets, target), append(t.kept, target)
	for i, queue := range queues {
		name := prefix + strconv.Itoa(i)
		t.say("sub %s %s as %s", t.anyBroker(), queue, name)
		t.consumer(name, queue)
	}
}

// durables draws durable subscribers, each of which comes and goes at one broker.
func (t *teller) durables() {
	const topic = "topic://T"
	t.targets, t.kept = append(t.targets, topic), append(t.kept, topic)
	for i := range 1 + t.IntN(2) {
		name := "D" + strconv.Itoa(i)
		sub := fmt.Sprintf("sub %s %s as %s durable=s stays", t.anyBroker(), topic, name)
		t.say("%s", sub)
		t.visits(name, func() string { return sub + t.habits() })
	}
	if !t.has(Unsubscribes) {
		return
	}
	for i := range 1 + t.IntN(3) {
		at, home := t.within(t.Length), t.anyBroker()
		t.at(at, "sub %s %s as U%d durable=s stays%s", home, topic, i, t.habits())
		t.at(at+t.within(t.millis(30, 3000)), "unsubscribe %s as U%d durable=s tries", home, i)
	}
}

// requests draws a service, and applications that ask it.
func (t *teller) requests() {
	t.say("sub %s ASK as R stays reply", t.anyBroker())
	for i := range 1 + t.IntN(3) {
		t.at(t.within(t.Length), "converse %s ASK as A%d n=%d wait=%v tries%s", t.anyBroker(), i,
			1+t.IntN(3), t.millis(10, 100, 2000), when(t.some(30), "topic"))
	}
}

func (t *teller) consumer(name, from string) {
	t.visits(name, func() string {
		return fmt.Sprintf("sub %s %s as %s stays", t.anyBroker(), from, name) + t.habits() +
			when(t.has(Selectors) && t.some(50), "selector=(color='red')")
	})
}

// habits draws how a consumer works.
func (t *teller) habits() string {
	ack := pick(t.dice, "auto", "auto", "client", "client", "individual", "individual", "manual")
	if t.has(Transactions) && t.some(50) {
		ack = "transacted"
	}
	return fmt.Sprintf(" prefetch=%d ack=%s batch=%d work=%v", pick(t.dice, -1, 1, 5, 100, 1000), ack,
		1+t.IntN(5), t.within(20*time.Millisecond))
}

// visits has a consumer come and, if consumers hop, go and come again.
func (t *teller) visits(name string, sub func() string) {
	for at := t.within(t.Length / 2); at < t.Length; {
		t.at(at, "%s", sub())
		if !t.has(Hop) {
			return
		}
		stay := min(t.Length, 4*time.Second)
		if t.has(Flap) && t.some(70) {
			stay = 30 * time.Millisecond
		}
		if at += t.within(stay); t.has(Kills) && t.some(33) {
			t.at(at, "kill %s noticed=%v", name, t.Noticed)
		} else {
			t.at(at, "close %s", name)
		}
		at += t.within(stay / 6)
	}
}

// producer sends its messages in bursts.
func (t *teller) producer(name, home string) {
	at := t.within(time.Second)
	for left := t.Messages; left > 0 && at < t.Length; {
		n := min(left, 1+t.IntN(pick(t.dice, 3, 3, 8, 8, 40)))
		t.at(at, "send %s %s as %s n=%d body=%d%s", home, pick(t.dice, t.targets...), name, n,
			t.IntN(pick(t.dice, 200, 200, 3000)), t.mail())
		if left -= n; t.some(60) {
			at += t.within(min(t.Length/2, t.Length*12/time.Duration(t.Messages)))
		}
	}
	if t.has(Resend) { // it comes back for what has no answer
		t.at(t.Length+t.within(4*time.Second), "send %s %s as %s n=0 failover", home, t.targets[0], name)
	}
}

func (t *teller) mail() string {
	return when(t.has(Resend), "failover") + when(t.has(Volatile) && t.some(40), "volatile") +
		when(t.has(Selectors), "color=%s", pick(t.dice, "red", "blue")) +
		when(t.has(Expiry) && t.some(40), "expires=%v", t.millis(10, 300, 4000)) +
		when(t.some(10), "type=Advisory") + // a word like any other, to clients
		when(t.has(Groups) && t.some(75), "group=g%d groupSeq=%d", t.IntN(3),
			pick(t.dice, 0, 0, 0, 1, -1)) +
		when(t.has(Transactions) && t.some(40), "%s", pick(t.dice, "commit", "commit", "rollback"))
}
