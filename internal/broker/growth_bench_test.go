package broker

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// repeater is a client that repeats one operation. It asks for no responses, so that the harness
// does no work that grows.
type repeater struct {
	*testClient
	others []*testClient
}

func (r *repeater) run(commands ...message.Command) {
	for _, c := range commands {
		r.Handle(c)
	}
	r.h.run()
}

func nthConsumer(i int64, d message.Destination) *message.ConsumerInfo {
	return &message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1, Value: i},
		Destination: d, PrefetchSize: 1}
}

func nthMessage(i int64, d message.Destination, props ...message.Property) *message.Message {
	p := message.ProducerID{Connection: "g", Session: 1, Value: 1}
	m := &message.Message{Producer: p, Destination: d, Persistent: true,
		ID: message.MessageID{Producer: p, Sequence: i}}
	if len(props) > 0 {
		_ = m.SetProperties(props...) // it has no others
	}
	return m
}

func nthQueue(i int64) message.Destination { return queueNamed(fmt.Sprint("q.", i)) }

func nthTopic(i int64) message.Destination { return topicNamed(fmt.Sprint("t.", i)) }

func nthTemp(i int64) message.Destination {
	return message.Destination{Kind: message.TempQueue, Name: fmt.Sprint("g:", i)}
}

func opens(to func(int64) message.Destination, change func(int64, *message.ConsumerInfo),
) func(*repeater, int64) {
	return func(r *repeater, i int64) {
		c := nthConsumer(i, to(i))
		if change != nil {
			change(i, c)
		}
		r.run(c)
	}
}

func closeConsumer(r *repeater, i int64) {
	r.run(&message.RemoveInfo{Object: nthConsumer(i, queueQ).ID})
}

func removes(d func(int64) message.Destination) func(*repeater, int64) {
	return func(r *repeater, i int64) {
		r.run(&message.DestinationInfo{Destination: d(i), Op: message.RemoveDestination})
	}
}

func nthStep(id message.TransactionID, how message.TransactionType) *message.TransactionInfo {
	return &message.TransactionInfo{Connection: "g", ID: id, Type: how}
}

var oneTx = message.TransactionID{Connection: "g", Value: 1}

func oneQueue(int64) message.Destination { return queueQ }

func oneTopic(int64) message.Destination { return topicNamed("t") }

func asDurable(i int64, c *message.ConsumerInfo) { c.SubscriptionName = fmt.Sprint(i) }

func unsubscribe(r *repeater, i int64) {
	closeConsumer(r, i)
	r.run(&message.RemoveSubscriptionInfo{SubscriptionName: fmt.Sprint(i)})
}

// repeatables are the operations that a client can repeat. Each is done n times, and then undone n
// times, the newest first. undo may be nil.
var repeatables = []struct {
	name     string
	do, undo func(r *repeater, i int64)
}{
	{"connection", func(r *repeater, i int64) {
		r.others = append(r.others, r.h.connect(fmt.Sprint(i), fmt.Sprint(i), "", nil))
	}, func(r *repeater, i int64) { r.others[i-1].Gone() }},
	{"session with a consumer and a producer", func(r *repeater, i int64) {
		c := nthConsumer(i, nthQueue(i))
		c.ID.Session = i + 1
		r.run(&message.SessionInfo{ID: c.ID.SessionID()}, c,
			&message.ProducerInfo{ID: message.ProducerID(c.ID), Destination: c.Destination})
	}, func(r *repeater, i int64) {
		r.run(&message.RemoveInfo{Object: message.SessionID{Connection: "g", Value: i + 1}})
	}},
	{"producer of one queue", func(r *repeater, i int64) {
		r.run(&message.ProducerInfo{ID: message.ProducerID{Connection: "g", Session: 1, Value: i + 1},
			Destination: queueQ})
	}, func(r *repeater, i int64) {
		r.run(&message.RemoveInfo{Object: message.ProducerID{Connection: "g", Session: 1, Value: i + 1}})
	}},
	{"consumer of its own queue", opens(nthQueue, nil), closeConsumer},
	{"consumer of one queue", opens(oneQueue, nil), closeConsumer},
	{"consumer of one topic", opens(oneTopic, nil), closeConsumer},
	{"consumer with a selector", opens(oneTopic, func(i int64, c *message.ConsumerInfo) {
		c.Selector = fmt.Sprintf("key = '%d'", i)
	}), closeConsumer},
	{"consumer with a wildcard", opens(func(i int64) message.Destination {
		return topicNamed(fmt.Sprint("t.", i, ".>"))
	}, nil), closeConsumer},
	{"consumer of advisories", opens(func(i int64) message.Destination {
		return topicNamed(fmt.Sprint("ActiveMQ.Advisory.Expired.Queue.q.", i))
	}, nil), closeConsumer},
	{"browser", opens(oneQueue, func(_ int64, c *message.ConsumerInfo) { c.Browser = true }),
		closeConsumer},
	{"durable subscription of its own topic", opens(nthTopic, asDurable), unsubscribe},
	{"durable subscription of one topic", opens(oneTopic, asDurable), unsubscribe},
	{"queue", func(r *repeater, i int64) { r.run(nthMessage(i, nthQueue(i))) }, removes(nthQueue)},
	{"temporary queue", func(r *repeater, i int64) {
		r.run(&message.DestinationInfo{Destination: nthTemp(i)})
	}, removes(nthTemp)},
	{"retained message", func(r *repeater, i int64) {
		r.run(nthMessage(i, nthTopic(i), message.Property{Name: "ActiveMQ.Retain", Value: true}))
	}, removes(nthTopic)},
	{"virtual topic with its queue", func(r *repeater, i int64) {
		r.run(nthConsumer(i, queueNamed(fmt.Sprint("Consumer.a.VirtualTopic.", i))),
			nthMessage(i, topicNamed(fmt.Sprint("VirtualTopic.", i))))
	}, closeConsumer},
	{"scheduled message", func(r *repeater, i int64) {
		r.run(nthMessage(i, nthQueue(i%100), message.Property{Name: delayKey, Value: 1_000_000 - i}))
	}, nil},
	{"message of its own group", func(r *repeater, i int64) {
		if i == 1 {
			c := nthConsumer(1, queueQ)
			c.PrefetchSize = 1 << 20
			r.run(c)
		}
		m := nthMessage(i, queueQ)
		m.GroupID = fmt.Sprint(i)
		r.run(m)
	}, func(r *repeater, i int64) {
		id := nthMessage(i, queueQ).ID
		r.run(&message.MessageAck{Consumer: nthConsumer(1, queueQ).ID, Destination: queueQ, Count: 1,
			Type: message.IndividualAck, First: id, Last: id, HasFirst: true, HasLast: true})
	}},
	{"consumer that acknowledges in one transaction", func(r *repeater, i int64) {
		m, c := nthMessage(i, nthQueue(i)), nthConsumer(i, nthQueue(i))
		r.run(nthStep(oneTx, message.Begin), m, c)
		r.run(&message.MessageAck{Consumer: c.ID, Destination: c.Destination, Count: 1,
			Type: message.StandardAck, Last: m.ID, HasLast: true, Transaction: oneTx})
	}, nil},
	{"prepared branch", func(r *repeater, i int64) {
		m := nthMessage(i, queueQ)
		m.Transaction = xid(int(i))
		r.run(nthStep(m.Transaction, message.Begin), m, nthStep(m.Transaction, prepare))
	}, func(r *repeater, i int64) { r.run(nthStep(xid(int(i)), commit2)) }},
}

// repeat returns the time of one repetition of each half of an operation.
func repeat(t *testing.T, n int64, do, undo func(*repeater, int64)) (each [2]time.Duration) {
	h := startUnchecked(t, withScheduler(func(o *Options) {
		o.Virtual.Topics = []policy.VirtualTopic{policy.BuiltInVirtualTopic()}
	}))
	r := &repeater{testClient: h.connect("g", "g", "", nil)}
	r.run(&message.ProducerInfo{ID: nthMessage(0, queueQ).Producer})
	began := cpuTime(t)
	for i := range n {
		do(r, i+1)
	}
	done := cpuTime(t)
	for i := n; i > 0 && undo != nil; i-- {
		undo(r, i)
	}
	for _, c := range r.received {
		if e, ok := c.(*message.ConnectionError); ok {
			t.Fatal(e.Exception)
		}
	}
	r.Gone()
	h.run()
	return [2]time.Duration{(done - began) / time.Duration(n), (cpuTime(t) - done) / time.Duration(n)}
}

func TestTheOperationsOfTheGrowthBenchmarkAreAccepted(t *testing.T) {
	for _, op := range repeatables {
		t.Run(op.name, func(t *testing.T) { repeat(t, 3, op.do, op.undo) })
	}
}

// BenchmarkGrowth repeats each operation 1,000 and 10,000 times. It reports the CPU time of one
// repetition among 10,000, and its ratio to one among 1,000: 1 is linear, and 10 quadratic.
func BenchmarkGrowth(b *testing.B) {
	const n = 1000
	for _, op := range repeatables {
		b.Run(op.name, func(b *testing.B) {
			var few, many [2]time.Duration
			for b.Loop() {
				few = repeat(&testing.T{}, n, op.do, op.undo)
				many = repeat(&testing.T{}, 10*n, op.do, op.undo)
			}
			b.ReportMetric(0, "ns/op")
			for i, half := range []string{"do", "undo"} {
				b.ReportMetric(float64(many[i]), "ns/"+half)
				b.ReportMetric(float64(many[i])/float64(max(few[i], 1)), half+"-growth")
			}
		})
	}
}
