package broker

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store/mem"
)

func withPriorities(o *Options) {
	e := policy.NewEntry()
	e.Dispatch.Prioritized = true
	o.Policies = &policy.Map{Default: e}
	withSmallMemory(o)
}

func (h *testBroker) crashWithPriorities() *testBroker {
	h.t.Helper()
	return startBroker(h.t, h.disk.CrashClone(0), withPriorities)
}

func priorityOf(n int64) uint8 { return uint8(n * 7 % 10) }

// sendPriorities sends the messages 1 to count, of 1 kB and with priorityOf their number. It
// returns their numbers in priority order. change may be nil.
func (g *testClient) sendPriorities(d message.Destination, count int64,
	change func(*message.Message)) (want []int64) {
	first := g.newLargeMessage(string(g.conn.ID), d, 0, 1000, true)
	for n := int64(1); n <= count; n++ {
		m := first.Clone()
		m.ID.Sequence, m.Priority = n, priorityOf(n)
		if change != nil {
			change(m)
		}
		if e := g.do(m); e != nil {
			g.h.t.Fatal(e)
		}
		want = append(want, n)
	}
	slices.SortStableFunc(want, func(a, b int64) int {
		return cmp.Compare(priorityOf(b), priorityOf(a))
	})
	return want
}

// wantInOrder acknowledges every delivery, and checks their numbers and the broker's memory.
func (g *testClient) wantInOrder(c message.ConsumerID, d message.Destination, want []int64) {
	t := g.h.t
	t.Helper()
	for i, n := range want {
		if i >= len(g.delivered) || g.delivered[i].Sequence != n {
			t.Fatalf("message %d is not number %d; %d were delivered", i, n, len(g.delivered))
		}
		g.ack(c, d, g.delivered[i], message.StandardAck, message.TransactionID{})
		if used := g.h.b.dests.Memory.Used(); used > 3<<20 {
			t.Fatalf("%d bytes are in memory at message %d", used, i)
		}
	}
	if len(g.delivered) != len(want) {
		t.Errorf("%d messages were delivered, want %d", len(g.delivered), len(want))
	}
}

func TestABacklogBeyondMemoryIsDeliveredByPriorityFromBothStores(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { withPriorities(o); o.TempStore = memoryTempStore{} })
	g := h.connect("g", "g", "", nil)
	want := g.sendPriorities(queueQ, 5000,
		func(m *message.Message) { m.Persistent = m.ID.Sequence%3 > 0 })
	if q := h.b.dests.Find(queueQ).Queue; q.PagedOutSpilled() == 0 ||
		q.PagedOut() == q.PagedOutSpilled() {
		t.Fatalf("%d are paged out, %d of them spilled", q.PagedOut(), q.PagedOutSpilled())
	}
	b := h.connect("b", "b", "", nil)
	b.browse("b", queueQ, 1000)
	if !slices.EqualFunc(b.delivered, want[:400],
		func(id message.MessageID, n int64) bool { return id.Sequence == n }) {
		t.Errorf("a browser saw %s", deliveredSequences(b))
	}
	g.wantInOrder(g.consumeWith("g", queueQ, 10, ""), queueQ, want)
}

func TestALargeTransactionIsDeliveredByPriority(t *testing.T) {
	for _, tx := range []message.TransactionID{{Connection: "g", Value: 1}, xid(1)} {
		h := startBroker(t, nil, withPriorities)
		g := h.connect("g", "g", "", nil)
		g.xaSteps(tx, message.Begin, "ok")
		want := g.sendPriorities(queueQ, largeCount,
			func(m *message.Message) { m.Transaction, m.Content = tx, largeBody })
		if tx.XA {
			g.xaSteps(tx, prepare, "vote 0")
			h = h.crashWithPriorities()
			g = h.connect("g", "g", "", nil)
			g.xaSteps(tx, commit2, "ok")
		} else if e := g.do(commitOf(tx)); e != nil {
			t.Fatal(e)
		}
		g.wantInOrder(g.consumeWith("g", queueQ, 1, ""), queueQ, want)
	}
}

func TestARecoveredBranchReturnsItsMessageToItsPriority(t *testing.T) {
	h := startBroker(t, nil, withPriorities)
	g := h.connect("g", "g", "", nil)
	want := g.sendPriorities(queueQ, 30, nil)
	c := g.consumeWith("g", queueQ, 10, "JMSPriority = 4")
	g.xaSteps(xid(1), begin, "ok")
	g.ack(c, queueQ, g.delivered[0], message.StandardAck, xid(1))
	g.xaSteps(xid(1), prepare, "vote 0")
	h = h.crashWithPriorities()
	if n := h.b.dests.Find(queueQ).Queue.Withheld(); n != 1 {
		t.Fatalf("%d messages are withheld", n)
	}
	g = h.connect("g", "g", "", nil)
	g.xaSteps(xid(1), message.Rollback, "ok")
	g.wantInOrder(g.consumeWith("g", queueQ, 1, ""), queueQ, want)
}

func TestExplainFindsTheOldestMessageBehindHigherPriorities(t *testing.T) {
	h := startBroker(t, nil, withPriorities)
	g := h.connect("g", "g", "", nil)
	for n, priority := range []uint8{4, 9, 0} {
		m := g.newMessage("g", queueQ, int64(n))
		m.Priority = priority
		g.do(m)
		h.advance(time.Second)
	}
	h = startBrokerAt(t, h.Now, h.disk.CrashClone(0), withPriorities)
	if rows := h.explain(queueQ).Rows; len(rows) != 1 || rows[0].Oldest.ID.Sequence != 0 ||
		rows[0].Oldest.Age < 3*time.Second {
		t.Errorf("the explanation is %+v", rows)
	}
}

func TestPurgeAndExplainCoverAllPriorities(t *testing.T) {
	h := startBroker(t, nil, withPriorities)
	h.connect("g", "g", "", nil).sendPriorities(queueQ, 3000, nil)
	for _, h := range []*testBroker{h.crashWithPriorities(), h} {
		if e := h.explain(queueQ); len(e.Rows) != 1 || e.Rows[0].Count != 3000 {
			t.Errorf("the explanation is %+v", e.Rows)
		}
		if got := h.purge(queueQ); got.Dropped != 3000 || len(h.storedMessages(queueQ)) > 0 {
			t.Errorf("%+v, and %d messages are stored", got, len(h.storedMessages(queueQ)))
		}
		h.wantQueueSize(queueQ, 0)
	}
}

// The message that a subscription takes last may be the oldest of the topic's log.
func TestATopicLogKeepsWhatAPrioritizedSubscriptionNeedsAndNoMore(t *testing.T) {
	topic := topicNamed("T")
	for name, end := range map[string]func(*testBroker, []int64){
		"consumed": func(h *testBroker, want []int64) {
			r := h.subscribe("c", "s", "T", nil)
			r.wantInOrder(r.id, topic, want)
		},
		"expired": func(h *testBroker, _ []int64) { h.advance(2 * time.Minute) },
	} {
		h := startBroker(t, mem.New(), withPriorities)
		h.subscribe("c", "s", "T", nil).leave()
		want := h.connect("g", "g", "", nil).sendPriorities(topic, 3000,
			func(m *message.Message) { m.Expiration = h.Wall() + 60_000 })
		h = h.crashWithPriorities()
		end(h, want)
		h.advance(time.Second)
		for _, header := range h.storedHeaders(false) {
			if header.IsLog() && header.Head <= 3000 {
				t.Errorf("%s: the head of the log is still %d", name, header.Head)
			}
		}
		if n := h.b.dests.FindDurable("c", "s").Size(); n != 0 {
			t.Errorf("%s: %d messages are left", name, n)
		}
	}
}

func TestARetroactiveSubscriptionInheritsEveryPriority(t *testing.T) {
	for _, count := range []int64{30, 3000} { // from memory, and from the store
		h := startBroker(t, nil, withPriorities)
		h.subscribe("c", "s", "T", nil).leave()
		want := h.connect("g", "g", "", nil).sendPriorities(topicNamed("T"), count, nil)
		r := h.subscribe("d", "s", "T", func(c *message.ConsumerInfo) { c.Retroactive = true })
		r.wantInOrder(r.id, topicNamed("T"), want)
	}
}
