package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// exactAfter is the time after which a queue's cover is exact.
const exactAfter = 2*journal.ReviewPeriod + time.Millisecond

func withPolicy(change func(*policy.Entry)) func(*Options) {
	return func(o *Options) {
		if o.Policies == nil {
			o.Policies = &policy.Map{Default: policy.NewEntry()}
		}
		change(o.Policies.Default)
	}
}

// contents consumes queueQ, and lists it as deliveredSequences does.
func (h *testBroker) contents() string {
	g := h.connect("all", "all", "", nil)
	g.consumeWith("all", queueQ, 100_000, "")
	return deliveredSequences(g)
}

// sendTyped sends one message to queueQ for each letter, which becomes its JMSType.
func (g *testClient) sendTyped(first int64, types string) {
	for i, letter := range types {
		m := g.newMessage(string(g.conn.ID), queueQ, first+int64(i))
		m.Type = string(letter)
		if e := g.do(m); e != nil {
			g.h.t.Fatal(e)
		}
	}
}

func TestCrashMarksOnlyWhatWasDispatched(t *testing.T) {
	for _, c := range []struct {
		name string
		play func(h *testBroker, p, g *testClient)
		want string
	}{
		{"a prefetch, at once", func(_ *testBroker, p, g *testClient) {
			p.sendTyped(1, "aaaa")
			g.consumeWith("c", queueQ, 2, "")
		}, "1* 2* 3 4"},
		{"a full window", func(_ *testBroker, p, g *testClient) {
			g.consumeWith("c", queueQ, 2, "")
			p.sendTyped(1, "aaaa")
		}, "1* 2* 3 4"},
		{"a transaction", func(_ *testBroker, p, g *testClient) {
			g.consumeWith("c", queueQ, 2, "")
			tx := p.begin("p", 1)
			for n := range int64(4) {
				p.sendTx(tx, queueQ, n+1)
			}
			if e := p.finish(tx, message.CommitOnePhase); e != nil {
				t.Fatal(e)
			}
		}, "1* 2* 3 4"},
		{"the consumer left before the sends", func(h *testBroker, p, g *testClient) {
			id := g.consume("c", queueQ)
			p.sendTyped(1, "a")
			g.ackFirst(id, queueQ)
			g.Gone()
			h.advance(exactAfter)
			p.sendTyped(2, "aaa")
		}, "2 3 4"},
		{"a prefetch that was returned unseen", func(h *testBroker, p, g *testClient) {
			p.sendTyped(1, "aaa")
			id := g.consume("c", queueQ)
			first := h.storedMessages(queueQ)[0].Message
			g.do(&message.RemoveInfo{Object: id, LastDelivered: first.BrokerSequence})
			h.advance(exactAfter)
		}, "1* 2 3"},
		{"a selector", func(h *testBroker, p, g *testClient) {
			p.sendTyped(1, "abbab")
			g.consumeWith("c", queueQ, 1000, "JMSType = 'b'")
			p.sendTyped(6, "aba")
			h.advance(exactAfter)
		}, "1 2* 3* 4 5* 6 7* 8"},
		{"a second selector", func(h *testBroker, p, g *testClient) {
			p.sendTyped(1, "abcab")
			g.consumeWith("c", queueQ, 1000, "JMSType = 'b'")
			h.advance(exactAfter)
			g.consumeWith("c", queueQ, 1, "JMSType = 'c'")
		}, "1 2* 3* 4 5*"},
		{"a pause", func(h *testBroker, p, g *testClient) {
			g.consume("c", queueQ)
			p.sendTyped(1, "a")
			h.pause(queueQ, true)
			p.sendTyped(2, "aa")
			h.advance(exactAfter)
		}, "1* 2 3"},
	} {
		h := startBroker(t, nil, nil)
		c.play(h, h.connect("p", "p", "", nil), h.connect("c", "c", "", nil))
		h = h.crashAndRestart()
		h.stop() // neither a clean stop nor a further crash changes the marks
		h = h.crashAndRestart().crashAndRestart()
		h.pause(queueQ, false)
		if got := h.contents(); got != c.want {
			t.Errorf("%s: the queue has %q, want %q", c.name, got, c.want)
		}
	}
}

// The sequences of a subscription are sparse, and those of a backlog are not in memory.
func TestCrashMarksOnlyWhatADurableSubscriberWasSent(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("s", "s", "T", nil).leave()
	for n := range int64(5) {
		h.publish("T", n+1, n+1)
		h.publish("other", 1, 3)
	}
	h = h.crashAndRestart()
	h.subscribe("s", "s", "T", func(info *message.ConsumerInfo) { info.PrefetchSize = 3 })
	h = h.crashAndRestart()
	if got := deliveredSequences(h.subscribe("s", "s", "T", nil).testClient); got != "1* 2* 3* 4 5" {
		t.Errorf("the subscription has %q", got)
	}
}

// Whenever the broker crashes, all that a consumer holds is marked. At rest, nothing else is.
func TestCoverFollowsRandomConsumers(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		options := withPolicy(func(e *policy.Entry) {
			e.Dispatch.Prioritized = true
		})
		if rapid.Bool().Draw(r, "plain") {
			options = nil
		}
		h := startBroker(t, nil, options)
		p := h.connect("p", "p", "", nil)
		var consumers []*durableClient
		dispatched := map[int64]bool{}
		verify := func(exact bool) {
			again := startBroker(t, h.disk.CrashClone(0), options)
			g := again.connect("all", "all", "", nil)
			g.consume("all", queueQ)
			for i, id := range g.delivered {
				marked := g.redeliveries[i] > 0
				if dispatched[id.Sequence] != marked && (exact || !marked) {
					r.Fatalf("message %d is marked: %v, in %s", id.Sequence, marked, deliveredSequences(g))
				}
			}
		}
		for step := range int64(40) {
			switch what := rapid.IntRange(0, 9).Draw(r, "what"); {
			case what < 4:
				m := p.newMessage("p", queueQ, step+1)
				m.Type = rapid.SampledFrom([]string{"a", "b", "c"}).Draw(r, "type")
				m.Priority = rapid.Uint8Range(4, 5).Draw(r, "priority")
				p.submit(m)
			case what == 4:
				name := fmt.Sprint("c", step)
				g := &durableClient{testClient: h.connect(name, name, "", nil)}
				g.onDeliver = func(m *message.Message) { dispatched[m.ID.Sequence] = true }
				g.id = g.consumeWith(name, queueQ, rapid.Int32Range(1, 4).Draw(r, "prefetch"),
					rapid.SampledFrom([]string{"", "JMSType = 'a'", "JMSType = 'b'"}).Draw(r, "selector"))
				consumers = append(consumers, g)
			case what < 8 && len(consumers) > 0:
				g := rapid.SampledFrom(consumers).Draw(r, "consumer")
				if len(g.delivered) > 0 {
					g.submit(&message.MessageAck{Consumer: g.id, Destination: queueQ, Last: g.delivered[0],
						HasLast: true, Count: 1, Type: message.IndividualAck})
					g.delivered = g.delivered[1:]
				}
			case what == 8:
				h.advance(journal.ReviewPeriod)
			}
			for range rapid.IntRange(0, 2).Draw(r, "events") {
				h.runOne()
			}
			if step%4 == 0 {
				verify(false)
			}
		}
		h.run()
		h.advance(time.Second) // a write that the clock has overtaken lengthens the periods
		verify(true)
	})
}

// consumeOneByOne acknowledges n messages with a prefetch of 1, and returns how many deliveries had
// to wait for the store. The consumer needs work for each message.
func consumeOneByOne(h *testBroker, n int, work time.Duration) (waits int) {
	g := h.connect("c", "c", "", nil)
	id := g.consumeWith("c", queueQ, 1, "")
	for i := range n {
		h.advance(work)
		g.Handle(&message.MessageAck{Consumer: id, Destination: queueQ, Last: g.delivered[i],
			HasLast: true, Count: 1, Type: message.StandardAck})
		h.b.EndIteration()
		if len(g.delivered) == i+1 {
			waits++
		}
		h.run()
	}
	return waits
}

func TestOnlyAConsumerThatKeepsWaitingGetsALead(t *testing.T) {
	const consumed = 200
	marked := func(h *testBroker) int { return strings.Count(h.crashAndRestart().contents(), "*") }

	h := startedWithBacklog(t, queueQ, 2*consumed)
	consumeOneByOne(h, consumed, journal.ReviewPeriod/(journal.WaitsBeforeLead-2))
	if n := marked(h); n != 1 {
		t.Errorf("beside a slow consumer, %d messages are marked, want the one that it holds", n)
	}

	h = startedWithBacklog(t, queueQ, 2*consumed)
	const perPeriod = 20
	waits := consumeOneByOne(h, consumed, journal.ReviewPeriod/perPeriod)
	if n := marked(h); waits > consumed/10 || n > 2*perPeriod {
		t.Errorf("a fast consumer waits %d times, and %d messages are marked", waits, n)
	}
	h.advance(exactAfter)
	if n := marked(h); n != 1 {
		t.Errorf("when the fast consumer has stopped, %d messages are marked, want 1", n)
	}
}

func TestAConsumerEarnsItsLeadOnceForAllPriorities(t *testing.T) {
	const count, perPeriod = 1000, 200
	waits := func(prioritized bool) int {
		h := startBroker(t, nil, func(o *Options) {
			o.Policies = &policy.Map{Default: policy.NewEntry()}
			o.Policies.Default.Dispatch.Prioritized = prioritized
		})
		p := h.connect("p", "p", "", nil)
		for n := range int64(count) {
			m := p.newMessage("p", queueQ, n+1)
			m.Priority = uint8(n % 10)
			p.mustDo(m)
		}
		return consumeOneByOne(h, count-1, journal.ReviewPeriod/perPeriod)
	}
	if plain, got := waits(false), waits(true); got > plain+10 {
		t.Errorf("%d waits with priorities, want at most %d and one for each priority", got, plain)
	}
}

func TestCommitReachesAWaitingConsumerAfterOneSync(t *testing.T) {
	h := startBroker(t, nil, nil)
	p, g := h.connect("p", "p", "", nil), h.connect("c", "c", "", nil)
	g.consume("c", queueQ)
	tx := p.begin("p", 1)
	p.sendTx(tx, queueQ, 1)
	p.sendTx(tx, queueQ, 2)
	batches := 0
	h.onCommit = func(*store.Batch) { batches++ }
	if e := p.finish(tx, message.CommitOnePhase); e != nil {
		t.Fatal(e)
	}
	h.advance(exactAfter)
	if len(g.delivered) != 2 || batches != 1 {
		t.Errorf("%d messages are delivered with %d batches, want 2 with 1", len(g.delivered), batches)
	}
}

// The deletion waits with the dead letter for space, so the original is still in the store.
func TestRejectedMessageStaysCoveredOnAFullDisk(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 1)
	g := h.connect("c", "c", "", nil)
	id := g.consume("c", queueQ)
	g.submitThenFillStore(&message.MessageAck{Consumer: id, Destination: queueQ,
		Last: g.delivered[0], HasLast: true, Count: 1, Type: message.PoisonAck})
	h.advance(exactAfter)
	h.b.journal.Touch(&h.b.dests.Find(queueQ).State)
	h.run()
	if got := h.crashAndRestart().contents(); got != "1*" {
		t.Errorf("the queue has %q", got)
	}
}

func TestGapsAreStoredOnlyWithTheirHeader(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.connect("p", "p", "", nil).sendTyped(1, "aabab")
	h.connect("c", "c", "", nil).consumeWith("c", queueQ, 1000, "JMSType = 'b'")
	const key, sample = "failures/undelivered/1/0", "[failures/undelivered/1/0=010600030101]"
	if got := fmt.Sprint(h.failureRecords()); got != sample {
		t.Fatalf("the records are %s, want %s", got, sample)
	}
	for name, value := range map[string][]byte{"another bound": {1, 7, 0, 3}, "cut": {1, 6, 0},
		"another version": {2, 6, 0, 3}, "beyond the bound": {1, 6, 0, 7}, "empty": nil} {
		disk := h.disk.CrashClone(0)
		record := store.Op{Kind: store.PutRecord, Name: key, Value: value}
		if err := disk.Apply([]*store.Batch{{Ops: []store.Op{record}}}); err != nil {
			t.Fatal(err)
		}
		again := startBroker(t, disk, nil)
		if got := again.contents(); got != "1* 2* 3* 4* 5*" || again.failureRecords() != nil {
			t.Errorf("%s: the queue has %q, and the store %s", name, got, again.failureRecords())
		}
	}
	h.connect("o", "o", "", nil).remove(queueQ)
	if got := h.failureRecords(); got != nil {
		t.Errorf("a removed queue leaves %s", got)
	}
}

func TestStopsTogetherAddOneToADeliveryCount(t *testing.T) {
	for _, forgets := range []bool{false, true} {
		options := withPolicy(func(e *policy.Entry) { e.ForgetsDeliveries = forgets })
		h := startBroker(t, nil, options)
		h.subscribe("s", "s", "T", nil).leave()
		h.publish("topic://T,queue://q", 1, 3)
		for round := range 8 {
			g := h.connect("c", "c", "", nil)
			id := g.consumeWith("c", queueQ, 2, "")
			s := h.subscribe("s", "s", "T", func(info *message.ConsumerInfo) { info.PrefetchSize = 2 })
			want := []int32{1, 1}
			if round == 0 || forgets {
				want = []int32{0, 0}
			}
			if !slices.Equal(g.redeliveries, want) || !slices.Equal(s.redeliveries, want) {
				t.Errorf("forgets %v, after %d stops: the counts are %v and %v, want %v", forgets, round,
					g.redeliveries, s.redeliveries, want)
			}
			if round == 4 { // the stop rolls an open transaction back
				g.ack(id, queueQ, g.delivered[0], message.StandardAck, g.begin("c", 1))
			}
			if round%3 != 2 {
				h.stop()
			}
			h = startBroker(t, h.disk.CrashClone(0), options)
		}
		// A consumer's own failures still add up.
		h.crashConsumer(queueQ)
		h.crashConsumer(queueQ)
		want := []int32{3, 3, 3}
		if forgets {
			want = []int32{2, 2, 2}
		}
		if got := h.redeliveryCounts(queueQ); !slices.Equal(got, want) {
			t.Errorf("forgets %v: after two lost connections the counts are %v", forgets, got)
		}
	}
}

func TestPauseOutlastsACrashUntilItIsResumedOrItsQueueIsRemoved(t *testing.T) {
	records := func(h *testBroker) (all []string) {
		h.run()
		stored, err := store.AllRecords(h.disk)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range stored {
			all = append(all, fmt.Sprintf("%s=%x", r.Key, r.Value))
		}
		return all
	}
	h := startedWithBacklog(t, queueQ, 2)
	h.pause(queueQ, true)
	if got := records(h); !slices.Equal(got, []string{"failures/paused/1=01"}) {
		t.Errorf("the records are %s", got)
	}
	h = h.crashAndRestart()
	if got := h.contents(); got != "" {
		t.Errorf("a paused queue delivers %q", got)
	}
	removed := h.crashAndRestart()
	removed.connect("o", "o", "", nil).remove(queueQ)
	h.pause(queueQ, false)
	if got := h.crashAndRestart().contents(); got != "1* 2*" {
		t.Errorf("a resumed queue delivers %q", got)
	}
	if left := append(records(h), records(removed)...); left != nil {
		t.Errorf("%s is left in the store", left)
	}
}
