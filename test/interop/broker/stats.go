package broker

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// Stats are the counters of one destination, from the statistics plugin.
type Stats struct {
	Exists                                 bool
	Size, Consumers, Producers             int
	Enqueued, Dequeued, Dispatched, Flying int // Flying is inflightCount
	Expired                                int
}

// Queue requests a queue's counters over JMS. They are zero if the queue does not exist.
func (b *Broker) Queue(name string) Stats { return b.destination("queue://", name) }

// Topic asks the broker for the counters of a topic, as Queue does for a queue.
func (b *Broker) Topic(name string) Stats { return b.destination("topic://", name) }

func (b *Broker) destination(scheme, name string) Stats {
	b.t.Helper()
	conn := jms.Start(b.t, jms.V5).Connect(b.URL() + "?jms.watchTopicAdvisories=false")
	defer conn.Close()
	return b.ask(conn, scheme, name)
}

func (b *Broker) ask(conn *jms.Conn, scheme, name string) Stats {
	b.t.Helper()
	if b.isBalanced {
		need.NotApplicable(b.t, "statistics describe one broker of a network")
	}
	question := jms.SendOptions{
		Dest: scheme + "ActiveMQ.Statistics.Destination." + name, Kind: "none",
	}
	for _, m := range conn.Ask(question, wait.Timeout) {
		if m.Entry("destinationName") != scheme+name {
			continue
		}
		number := func(key string) int {
			n, err := strconv.Atoi(m.Entry(key))
			if err != nil {
				b.t.Fatalf("%s %s: statistics of %s: %s=%q", b.kind, b.o.Name, name, key, m.Entry(key))
			}
			return n
		}
		return Stats{
			Exists: true, Size: number("size"), Consumers: number("consumerCount"),
			Producers: number("producerCount"), Enqueued: number("enqueueCount"),
			Dequeued: number("dequeueCount"), Dispatched: number("dispatchCount"),
			Flying: number("inflightCount"), Expired: number("expiredCount"),
		}
	}
	return Stats{}
}

// WaitQueue polls a queue's counters until ok accepts them.
func (b *Broker) WaitQueue(name string, within time.Duration, what string, ok func(Stats) bool) {
	b.t.Helper()
	conn := jms.Start(b.t, jms.V5).Connect(b.URL() + "?jms.watchTopicAdvisories=false")
	defer conn.Close()
	wait.For(b.t, within, fmt.Sprintf("%s on %s %s", what, b.kind, b.o.Name), func() (string, bool) {
		s := b.ask(conn, "queue://", name)
		return fmt.Sprintf("%+v", s), ok(s)
	})
}

// WaitConsumers waits until a queue has exactly n consumers, including network subscriptions.
func (b *Broker) WaitConsumers(queue string, n int, within time.Duration) {
	b.t.Helper()
	b.WaitQueue(queue, within, fmt.Sprintf("%d consumers of %s", n, queue),
		func(s Stats) bool { return s.Consumers == n })
}

// WaitDrained waits until a queue is empty and has dequeued the given number of messages.
func (b *Broker) WaitDrained(queue string, dequeued int, within time.Duration) {
	b.t.Helper()
	b.WaitQueue(queue, within, fmt.Sprintf("%s empty after %d messages", queue, dequeued),
		func(s Stats) bool { return s.Size == 0 && s.Dequeued == dequeued })
}

// LogHas reports whether a line of the broker's log contains all the words.
func (b *Broker) LogHas(words ...string) bool {
	for line := range strings.Lines(b.Log(1 << 20)) {
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(line, word) }) {
			return true
		}
	}
	return false
}
