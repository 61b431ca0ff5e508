package broker

import (
	"slices"
	"testing"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

func TestMessagesDeliveredBeforeCrashAreMarkedRedelivered(t *testing.T) {
	q := queueNamed("q")
	for name, prefetch := range map[string]int32{"small window": 1, "large window": 1000} {
		t.Run(name, func(t *testing.T) {
			h := startedWithBacklog(t, q, 5)
			c := h.connect("c", "c", "", nil)
			id := c.consumeWith("c", q, prefetch, "")
			c.ack(id, q, c.delivered[0], message.IndividualAck, message.TransactionID{})
			got := len(c.delivered)
			for crashes := range 3 { // the count is of deliveries, not of crashes
				h = h.crashAndRestart()
				c = h.connect("c", "c", "", nil)
				c.consumeWith("c", q, 1000, "")
				if len(c.redeliveries) != 4 {
					t.Fatalf("received %d messages, want 4", len(c.redeliveries))
				}
				for i, n := range c.redeliveries[:got-min(1, got-1)] {
					if n != 1 {
						t.Errorf("after %d crashes message %d has the redelivery count %d, want 1", crashes+1, i, n)
					}
				}
			}
		})
	}
}

func TestMessagesDeliveredBeforeDurableAreMarkedRedelivered(t *testing.T) {
	q := queueNamed("q")
	h := startBroker(t, nil, nil)
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	c.consumeWith("c", q, 1000, "")
	for n := range int64(3) {
		p.produce("p", q, n+1)
	}
	h = h.crashAndRestart()
	c = h.connect("k", "k", "", nil)
	c.consumeWith("k", q, 1000, "")
	if !slices.Equal(c.redeliveries, []int32{1, 1, 1}) {
		t.Errorf("the redelivery counts are %v, want all 1", c.redeliveries)
	}
}

func TestStoredMessageWaitsForDurableDeliveredMark(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 3)
	h = h.crashAndRestart() // the messages are now only in the store
	c := h.connect("c", "c", "", nil)
	c.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "c", Session: 1, Value: 1},
		Destination: q, PrefetchSize: 1})
	if len(c.delivered) != 1 {
		t.Fatalf("%d messages delivered, want 1", len(c.delivered))
	}
	seen := false
	for _, x := range durableHeaders(t, h) {
		seen = seen || x.Destination == q && x.DeliveredBelow > 1
	}
	if !seen {
		t.Error("the first message was delivered, but no durable mark covers it")
	}
}

func TestDeliveredMarkIsDurableBeforeFirstDelivery(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 3)
	h = h.crashAndRestart()
	c := h.connect("c", "c", "", nil)
	c.submit(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "c", Session: 1, Value: 1},
		Destination: q, PrefetchSize: 1000})
	for n := 0; len(c.delivered) == 0; n++ {
		if n == 1000 {
			t.Fatal("nothing is delivered")
		}
		before := h.disk.CrashClone(0)
		h.runOne()
		if len(c.delivered) == 0 {
			continue
		}
		again := startBroker(t, before, nil)
		if counts := again.redeliveryCounts(q); len(counts) != 3 || slices.Contains(counts, 0) {
			t.Errorf("after a crash at the first delivery the redelivery counts are %v", counts)
		}
	}
}

func TestCleanStopMarksNoUnseenMessageRedelivered(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 5)
	c := h.connect("c", "c", "", nil)
	c.consumeWith("c", q, 2, "")
	c.do(&message.RemoveInfo{Object: message.ConnectionID("c"),
		LastDelivered: message.LastDeliveredUnset})
	h.stop()
	if counts := h.crashAndRestart().redeliveryCounts(q); !slices.Equal(counts, []int32{0, 0, 0, 0,
		0}) {
		t.Errorf("the redelivery counts are %v, want all 0", counts)
	}
}

func TestDeliveredMarkOfCrashSurvivesCleanStop(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 5)
	h.connect("c", "c", "", nil).consumeWith("c", q, 1000, "")
	h = h.crashAndRestart()
	h.stop()
	if counts := h.crashAndRestart().redeliveryCounts(q); len(counts) != 5 || slices.Contains(counts,
		0) {
		t.Errorf("the redelivery counts are %v, want all 1", counts)
	}
}

func TestCrashDoesNotAddToLaterRedeliveryCount(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 1)
	h.connect("c", "c", "", nil).consumeWith("c", q, 1000, "")
	h = h.crashAndRestart()
	a := h.connect("a", "a", "", nil)
	a.consumeWith("a", q, 1000, "")
	a.Gone()
	b := h.connect("b", "b", "", nil)
	b.consumeWith("b", q, 1000, "")
	if !slices.Equal(b.redeliveries, []int32{1}) {
		t.Errorf("the redelivery counts are %v, want 1: the crash must not count", b.redeliveries)
	}
}

func TestMessagesSentAfterCrashAreNotMarkedRedelivered(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 1)
	h.connect("c", "c", "", nil).consumeWith("c", q, 1000, "")
	h = h.crashAndRestart()
	p := h.connect("p2", "p2", "", nil)
	for n := range int64(3) {
		p.produce("p2", q, n+1)
	}
	h = h.crashAndRestart()
	c := h.connect("c", "c", "", nil)
	c.consumeWith("c", q, 1000, "")
	if !slices.Equal(c.redeliveries, []int32{1, 0, 0, 0}) {
		t.Errorf("the redelivery counts are %v", c.redeliveries)
	}
}

func TestAcksLingerUntilSyncIsNeeded(t *testing.T) {
	var h *testBroker
	var g *testClient
	var id message.ConsumerID
	const sent = journal.MaxLingerOps + 10
	ackAsync := func(from, to int) {
		for _, m := range g.delivered[from:to] {
			g.Handle(&message.MessageAck{Destination: queueQ, Consumer: id, Last: m, HasLast: true,
				Type: message.IndividualAck, Count: 1})
			h.run()
		}
	}
	sendAsync := func(bytes int) {
		p := message.ProducerID{Connection: g.cid("g"), Session: 1, Value: 1}
		g.do(&message.ProducerInfo{ID: p})
		g.Handle(&message.Message{Producer: p, Destination: queueNamed("other"), Persistent: true,
			ID: message.MessageID{Producer: p, Sequence: 1}, Content: make([]byte, bytes)})
		h.run()
	}
	for _, c := range []struct {
		reason  string
		then    func()
		deleted int
	}{
		{"none: only the first, after an idle period", func() {}, 1},
		{"the linger time has passed", func() { h.advance(journal.DefaultLinger) }, 3},
		{"none: an asynchronous send", func() { sendAsync(1) }, 1},
		{"a large asynchronous send", func() { sendAsync(journal.MaxLingerBytes) }, 3},
		{"a send that a bridge waits for", func() {
			h.subscribeBridge("ID:p", queueNamed("other"), &testBridge{})
			sendAsync(1)
		}, 3},
		{"a synchronous send", func() { g.produce("g", queueNamed("other"), sent+1) }, 3},
		{"their consumer closes", func() { g.do(&message.RemoveInfo{Object: id}) }, 3},
		{"many acknowledgements", func() { ackAsync(3, sent) }, 1 + journal.MaxLingerOps},
		{"a synchronous acknowledgement", func() {
			g.ack(id, queueQ, g.delivered[3], message.IndividualAck, message.TransactionID{})
		}, 4},
	} {
		h = startBroker(t, nil, func(o *Options) { o.AckLinger = journal.DefaultLinger })
		p := h.connect("p", "p", "", nil)
		for n := range int64(sent) {
			p.produce("p", queueQ, n+1)
		}
		g = h.connect("g", "g", "", nil)
		id = g.consumeWith("g", queueQ, sent, "")
		h.advance(journal.DefaultLinger)
		ackAsync(0, 3)
		c.then()
		if deleted := sent - len(h.storedMessages(queueQ)); deleted != c.deleted {
			t.Errorf("%s: %d messages are deleted from the store, want %d", c.reason, deleted, c.deleted)
		}
	}
}

// discardStore accepts every batch without storing it.
type discardStore struct{ *testBroker }

func (n discardStore) Commit(_ *store.Batch, done func(error)) {
	n.storeJobs = append(n.storeJobs, func() { done(nil) })
}

// benchRound is the number of messages in one benchmark iteration.
const benchRound = 100

// journalLoad is the producer and the consumers of a benchmark.
type journalLoad struct {
	h         *testBroker
	p         *testClient
	consumers []*durableClient
	template  *message.Message
}

// send sends n messages, in tx unless that is zero.
func (l *journalLoad) send(n int, tx message.TransactionID) {
	for range n {
		l.template.ID.Sequence++
		m := *l.template
		m.Transaction = tx
		l.p.Handle(&m)
	}
}

// ack acknowledges all delivered messages.
func (l *journalLoad) ack() {
	for _, c := range l.consumers {
		for _, id := range c.delivered {
			c.Handle(&message.MessageAck{Consumer: c.id, Destination: l.template.Destination, Last: id,
				HasLast: true, Count: 1, Type: message.IndividualAck})
		}
		c.delivered, c.redeliveries, c.from = c.delivered[:0], c.redeliveries[:0], nil
	}
}

// BenchmarkJournal measures the core's cost of persistent messages, without that of the store.
func BenchmarkJournal(b *testing.B) {
	for _, c := range []struct {
		name   string
		topics int // durable subscriptions of a topic; 0 for a queue
		round  func(l *journalLoad)
	}{
		{"queue/acked when durable", 0, func(l *journalLoad) {
			l.send(benchRound, noTx)
			l.h.run()
			l.ack()
			l.h.run()
		}},
		{"queue/acked before durable", 0, func(l *journalLoad) {
			l.send(1, noTx)
			l.h.b.EndIteration() // the first batch is in flight
			l.send(benchRound-1, noTx)
			l.h.b.EndIteration()
			l.ack()
			l.h.run()
		}},
		{"queue/one by one", 0, func(l *journalLoad) {
			for range benchRound {
				l.send(1, noTx)
				l.h.run()
				l.ack()
				l.h.run()
			}
		}},
		{"queue/transaction", 0, func(l *journalLoad) {
			tx := l.p.begin("p", 1)
			l.send(benchRound, tx)
			l.p.submit(commitOf(tx))
			l.h.run()
			l.ack()
			l.h.run()
		}},
		{"10 durables", 10, func(l *journalLoad) {
			l.send(benchRound/10, noTx)
			l.h.run()
			l.ack()
			l.h.run()
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			h := &testBroker{t: &testing.T{}, disk: mem.New()}
			h.b = New(h, discardStore{h}, nil, Options{Name: "b", ID: "ID:b", Persistent: true,
				Advisories: true})
			l := &journalLoad{h: h, p: h.connect("p", "p", "", nil)}
			l.template = l.p.newMessage("p", queueQ, 1)
			for n := range c.topics {
				l.template.Destination = topicNamed("T")
				l.consumers = append(l.consumers, h.subscribe(string(rune('a'+n)), "s", "T", nil))
			}
			if c.topics == 0 {
				g := h.connect("c", "c", "", nil)
				l.consumers = []*durableClient{{g, g.consume("c", queueQ)}}
			}
			b.ReportAllocs()
			for b.Loop() {
				c.round(l)
				l.p.received = l.p.received[:0]
			}
			if q := h.b.dests.Find(l.template.Destination); q.Queue != nil && q.Queue.Len() > 0 {
				b.Error("messages are left")
			}
		})
	}
}
