package broker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

var sharedDLQ = queueNamed("ActiveMQ.DLQ")

func withDeliveryLimit(limit int) func(*Options) {
	return func(o *Options) {
		o.Policies = &policy.Map{Default: policy.NewEntry()}
		o.Policies.Default.MaxDeliveryAttempts = limit
	}
}

// limitedWithBacklog starts a broker with maxDeliveryAttempts and the messages 1 to n in queueQ.
func limitedWithBacklog(t *testing.T, limit int, n int64) *testBroker {
	return startBroker(t, startedWithBacklog(t, queueQ, n).disk, withDeliveryLimit(limit))
}

// crashConsumer loses the connection of a new consumer, and returns what that was sent.
func (h *testBroker) crashConsumer(d message.Destination) string {
	g := h.connect("c", "c", "", nil)
	g.consume("c", d)
	g.Gone()
	h.run()
	return deliveredSequences(g)
}

// deadLetters returns the sequence numbers in the shared dead letter queue.
func (h *testBroker) deadLetters() string {
	g := h.connect("dlq", "dlq", "", nil)
	defer g.Gone()
	g.browse("dlq", sharedDLQ, 1000)
	return strings.ReplaceAll(deliveredSequences(g), "*", "")
}

func (h *testBroker) failureRecords() (all []string) {
	h.advance(time.Second)
	records, err := store.AllRecords(h.disk)
	if err != nil {
		h.t.Fatal(err)
	}
	for _, r := range records {
		if strings.HasPrefix(r.Key, "failures/") {
			all = append(all, fmt.Sprintf("%s=%x", r.Key, r.Value))
		}
	}
	return all
}

func TestFailedDeliveriesAreStoredUntilTheirMessageLeaves(t *testing.T) {
	h := limitedWithBacklog(t, 3, 3)
	h.crashConsumer(queueQ)
	h.crashConsumer(queueQ)
	// This is the stored form, which later versions must read.
	const sample = "[failures/1/1=010002 failures/1/2=010001 failures/1/3=010001]"
	if got := fmt.Sprint(h.failureRecords()); got != sample {
		t.Errorf("stored %s, want %s", got, sample)
	}
	err := h.disk.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.PutRecord, Name: "failures/99/1", Value: []byte{1, 0, 1}},
		{Kind: store.PutRecord, Name: "failures/1/4", Value: []byte{2}}}}})
	if err != nil {
		t.Fatal(err)
	}
	h = startBroker(t, h.disk.CrashClone(0), withDeliveryLimit(3))
	if got := h.crashConsumer(queueQ) + ", " + h.deadLetters(); got != "1*, 1" {
		t.Errorf("after a restart, the delivery and the dead letters are %s", got)
	}
	if got := fmt.Sprint(h.failureRecords()); got != "[failures/1/2=010001 failures/1/3=010001]" {
		t.Errorf("then stored %s", got)
	}
	h.connect("admin", "admin", "", nil).remove(queueQ)
	if got := h.failureRecords(); got != nil {
		t.Errorf("a removed queue leaves %s", got)
	}
}

func TestOnlyALostConnectionCountsAsAFailedDelivery(t *testing.T) {
	for name, end := range map[string]func(*testBroker, *testClient, message.ConsumerID){
		"closed consumer": func(_ *testBroker, g *testClient, id message.ConsumerID) {
			g.do(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnknown})
		},
		"closed connection": func(_ *testBroker, g *testClient, _ message.ConsumerID) {
			g.Handle(&message.ShutdownInfo{})
		},
		"closed by the broker": func(_ *testBroker, g *testClient, _ message.ConsumerID) {
			g.conn.Close("an operator")
		},
		"never written": func(_ *testBroker, g *testClient, _ message.ConsumerID) { g.unsent = 2 },
		"stop":          func(h *testBroker, _ *testClient, _ message.ConsumerID) { h.stop() },
	} {
		h := limitedWithBacklog(t, 2, 2)
		g := h.connect("c", "c", "", nil)
		end(h, g, g.consume("c", queueQ))
		g.Gone()
		h.run()
		// A record with the number 0 counts no failed delivery.
		stored := slices.DeleteFunc(h.failureRecords(), func(record string) bool {
			return strings.HasSuffix(record, "=010000")
		})
		h = startBroker(t, h.disk.CrashClone(0), withDeliveryLimit(2))
		if got := h.crashConsumer(queueQ); len(stored) > 0 || len(strings.Fields(got)) != 2 {
			t.Errorf("%s: stored %s, and then delivered %s", name, stored, got)
		}
	}
}

func TestDeadLetterQueuesHaveNoDeliveryLimit(t *testing.T) {
	for _, kind := range []policy.DeadLetterKind{policy.DeadLetterShared,
		policy.DeadLetterIndividual} {
		strategy := policy.NewDeadLetter(kind)
		h := startBroker(t, startedWithBacklog(t, queueQ, 2).disk, func(o *Options) {
			withDeliveryLimit(2)(o)
			o.Policies.Default.DeadLetter = strategy
		})
		for range 3 {
			h.crashConsumer(queueQ)
		}
		for range 4 {
			if got := h.crashConsumer(strategy.Target(queueQ, "")); len(strings.Fields(got)) != 2 {
				t.Errorf("strategy %d: the dead letter queue delivers %q", kind, got)
			}
		}
	}
}

func TestAConsumerThatAcknowledgesInBatchesIsDelayedButNotStuck(t *testing.T) {
	h := limitedWithBacklog(t, 2, 3)
	h.crashConsumer(queueQ)
	g := h.connect("c", "c", "", nil)
	g.consume("c", queueQ)
	h.advance(9 * time.Second)
	before := deliveredSequences(g)
	h.advance(time.Second)
	g.Gone()
	h.run()
	if got := before + ", " + deliveredSequences(g); got != "1*, 1* 2* 3*" || h.deadLetters() != "" {
		t.Errorf("delivered %s, and the dead letters are %q", got, h.deadLetters())
	}
}

// worker is a consumer of a process. It handles one message at a time.
type worker struct {
	*testClient
	id    message.ConsumerID
	queue message.Destination
	done  int // of delivered
	spent int // seconds, on the next one
}

// runProcess runs consumers on their own connections, until message poison crashes them all or they
// are idle. Each message takes its number of seconds.
func (h *testBroker) runProcess(queues []message.Destination, prefetch int32, poison int64,
	seconds map[int64]int) (crashed bool) {
	var all []*worker
	for i, q := range queues {
		name := fmt.Sprint("w", i)
		g := h.connect(name, name, "", nil)
		all = append(all, &worker{testClient: g, id: g.consumeWith(name, q, prefetch, ""), queue: q})
	}
	for busy := true; busy && !crashed; {
		h.advance(time.Second)
		if err := h.b.Check(); err != nil {
			h.t.Fatal(err)
		}
		busy = false
		for _, w := range all {
			if w.done == len(w.delivered) || crashed {
				continue
			}
			m := w.delivered[w.done]
			busy, w.spent = true, w.spent+1
			switch {
			case w.spent < seconds[m.Sequence]:
			case m.Sequence == poison:
				crashed = true
			default:
				w.ack(w.id, w.queue, m, message.IndividualAck, message.TransactionID{})
				w.done, w.spent = w.done+1, 0
			}
		}
	}
	for _, w := range all {
		w.Gone()
	}
	h.run()
	return crashed
}

func TestACrashingProcessLosesOnlyItsPoisonMessageToTheDeadLetterQueue(t *testing.T) {
	queues := []message.Destination{queueQ, queueNamed("r")}
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		limit, poison, slowest := 1+r.IntN(4), 1+r.Int64N(12), []int{1, 5, 70}[r.IntN(3)]
		h := startBroker(t, nil, func(o *Options) {
			withDeliveryLimit(limit)(o)
			o.Policies.Default.Dispatch.Prioritized = seed%2 == 0
		})
		p, seconds := h.connect("p", "p", "", nil), map[int64]int{}
		for n := range int64(12) {
			m := p.newMessage("p", queues[r.IntN(2)], n+1)
			m.Priority, seconds[n+1] = uint8(r.IntN(3)), 1+r.IntN(slowest)
			p.do(m)
		}
		consumers := slices.Concat(queues, queues)[:2+r.IntN(3)]
		prefetch, crashes := []int32{1, 3, 100}[r.IntN(3)], 0
		for crashes < 20 && h.runProcess(consumers, prefetch, poison, seconds) {
			crashes++
		}
		left := h.b.dests.Get(queues[0]).Queue.Len() + h.b.dests.Get(queues[1]).Queue.Len()
		if got := h.deadLetters(); got != fmt.Sprint(poison) || left > 0 || crashes < limit ||
			slowest < 10 && crashes > max(3, limit) || h.failureRecords() != nil {
			t.Errorf("seed %d, limit %d: after %d crashes by %d, the dead letters are %q and %d are left",
				seed, limit, crashes, poison, got, left)
		}
	}
}
