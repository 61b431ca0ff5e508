package broker

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// These tests are about different messages that have the same application's id.

// withBody returns message n with a body, and with an application's id unless id is empty.
func withBody(g *testClient, d message.Destination, n int64, id, body string) *message.Message {
	m := messageWithID(g, d, n, id)
	m.Body = message.BytesBody
	m.Content = []byte(body)
	return m
}

func (g *testClient) sendIn(tx message.TransactionID, messages ...*message.Message) {
	for _, m := range messages {
		m.Transaction = tx
		g.mustDo(m)
	}
}

func (h *testBroker) warnsOfReuse() bool {
	return slices.ContainsFunc(h.attention().Failing, func(f inspect.Failing) bool {
		return f.Reason == "ID_REUSED" && f.Severity == inspect.Warning
	})
}

func TestAReusedIDIsADeadLetterThatCanBeRetried(t *testing.T) {
	h, q := startBroker(t, nil, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.mustDo(withBody(g, q, 1, "x", "first"))
	g.mustDo(withBody(g, q, 2, "x", "first"))
	if h.warnsOfReuse() {
		t.Error("a true repeat raises a warning")
	}
	reuse := g.submit(withBody(g, q, 3, "x", "second"))
	h.b.EndIteration()
	if g.answered(reuse) {
		t.Error("the send is confirmed before its dead letter is durable")
	}
	h.run()
	if !g.answered(reuse) || !h.warnsOfReuse() {
		t.Errorf("confirmed = %v, warning = %v, want both", g.answered(reuse), h.warnsOfReuse())
	}
	h = startBroker(t, h.disk.CrashClone(0), withWindow)
	h.wantListed(q, 1)
	h.apply(admin.Request{Action: admin.Retry, Queue: queueNamed("ActiveMQ.DLQ")})
	if got := h.listed(q); len(got) != 2 || string(got[1].Content) != "second" {
		t.Errorf("after the retry the queue has %v, want the second message too", got)
	}
}

func TestEachConfirmedMessageWithAReusedIDIsKept(t *testing.T) {
	const sends, bodyBytes = 100, 1000
	q, dlq := queueNamed("Q"), queueNamed("ActiveMQ.DLQ")
	for _, isTransacted := range []bool{false, true} {
		h := startBroker(t, nil, func(o *Options) {
			withWindow(o)
			o.Policies.Default.Memory.StoreLimitBytes = 20 * bodyBytes
		})
		g := h.connect("c", "c", "", nil)
		confirmed := 0
		for n := int64(1); n <= sends; n++ {
			m := withBody(g, q, n, "x", strings.Repeat("b", bodyBytes+int(n)))
			var refusal *message.Throwable
			if isTransacted {
				tx := g.begin("c", n)
				g.sendIn(tx, m)
				refusal = g.finish(tx, message.CommitOnePhase)
			} else {
				refusal = g.do(m)
			}
			if refusal == nil {
				confirmed++
			} else if !strings.Contains(refusal.Message, "give each message an id of its own") {
				t.Fatalf("message %d is refused with %v", n, refusal)
			}
		}
		if kept := len(h.listed(q)) + len(h.listed(dlq)); kept != confirmed || confirmed == sends {
			t.Errorf("transacted %t: %d are confirmed, and %d kept", isTransacted, confirmed, kept)
		}
		g.mustDo(withBody(g, q, sends+1, "y", "a new id is not held up"))
	}
}

func TestAReusedIDRaisesAWarningEvenWithoutADeadLetter(t *testing.T) {
	h, q := startBroker(t, nil, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.mustDo(withBody(g, q, 1, "x", "first"))
	m := withBody(g, q, 2, "x", "second")
	m.Persistent = false
	g.mustDo(m)
	h.wantListed(q, 1)
	if !h.warnsOfReuse() {
		t.Error("there is no warning")
	}
}

func TestATransactionMaySendBackWhatItConsumesWithOnlyTheID(t *testing.T) {
	h, q := startBroker(t, nil, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	consumer := g.consume("c", q)
	failed := withBody(g, q, 1, "x", "job")
	g.mustDo(failed)
	g.mustDo(withBody(g, q, 2, "y", "job"))
	tx := g.begin("c", 1)
	g.sendIn(tx, withBody(g, q, 3, "x", "job"), withBody(g, q, 4, "y", "job"))
	g.ack(consumer, q, failed.ID, message.StandardAck, tx)
	g.mustDo(commitOf(tx))
	if got := deliveredSequences(g); got != "1 2 3" {
		t.Errorf("delivered %q, want 1 2 3: message 4 repeats one that is not acknowledged", got)
	}
}

func TestABranchMayHaveOneIDForAllItsMessages(t *testing.T) {
	for _, laterID := range []string{"x", ""} {
		h, q := startBroker(t, nil, withWindow), queueNamed("Q")
		g := h.connect("c", "c", "", nil)
		prepareBatch := func(tx message.TransactionID, first int64) {
			g.xaSteps(tx, begin, "ok")
			g.sendIn(tx, withBody(g, q, first, "x", "a"), withBody(g, q, first+1, laterID, "b"))
			g.xaSteps(tx, end, "ok", prepare, "vote 0")
		}
		prepareBatch(xid(1), 1)
		prepareBatch(xid(2), 3)
		h = startBroker(t, h.disk.CrashClone(0), withWindow)
		g = h.connect("c", "c", "", nil)
		g.xaSteps(xid(1), message.CommitTwoPhase, "ok")
		g.xaSteps(xid(2), message.CommitTwoPhase, "ok")
		if laterID == "" { // the prepare drops a known transaction, which leaves the branch read-only
			g.xaSteps(xid(3), begin, "ok")
			g.sendIn(xid(3), withBody(g, q, 5, "x", "a"), withBody(g, q, 6, "", "b"))
			g.xaSteps(xid(3), end, "ok", prepare, "vote 3")
		}
		h.wantListed(q, 1, 2)
		if h.warnsOfReuse() {
			t.Errorf("with the later id %q: true repeats raise a warning", laterID)
		}
	}
}

func TestALargeTransactionWithOneIDOutlastsACrashInItsCommit(t *testing.T) {
	h, q := startUnchecked(t, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	tx := g.begin("c", 1)
	var want []int64
	for n := int64(1); n <= 14; n++ {
		g.sendIn(tx, withBody(g, q, n, "x", strings.Repeat("a", 1<<20+int(n/2))))
		want = append(want, n)
	}
	g.submit(commitOf(tx))
	h.runUntil(func() bool { return len(h.storedMessages(q)) > 0 })
	if len(h.storedMessages(q)) == len(want) {
		t.Fatal("the commit has ended before the crash")
	}
	h = startBroker(t, h.disk.CrashClone(0), withWindow)
	h.run()
	h.wantListed(q, want...)
}

func TestARouterPassesOnAProducersRepeatToTheWindow(t *testing.T) {
	inbox, q := queueNamed("inbox"), queueNamed("Q")
	h := startBroker(t, nil, withWindowAt(q))
	g := h.connect("c", "c", "", nil)
	var got []*message.Message
	g.onDeliver = func(m *message.Message) { got = append(got, m) }
	g.consume("c", inbox)
	g.mustDo(withBody(g, inbox, 1, "x", "a,b"))
	g.mustDo(withBody(g, inbox, 2, "x", "a,b"))
	n := int64(10)
	for _, received := range got {
		for _, part := range []string{"a", "b"} {
			n++
			m := withBody(g, q, n, "", part)
			m.Properties = received.Properties
			g.mustDo(m)
		}
	}
	if n != 14 {
		t.Fatalf("the router has sent %d parts, want 4", n-10)
	}
	h.wantListed(q, 11, 12)
}

func withWindowAt(q message.Destination) func(*Options) {
	return func(o *Options) {
		e := policy.NewEntry()
		e.Destination = q
		e.DuplicateWindow = testWindow
		o.Policies = &policy.Map{Default: policy.NewEntry(), Entries: []*policy.Entry{e}}
	}
}

func TestTransactionsMayRetryWithOnlyTheIDFromAQueueWithoutAWindow(t *testing.T) {
	q, parked := queueNamed("Q"), queueNamed("errors")
	h := startBroker(t, nil, withWindowAt(q))
	g := h.connect("c", "c", "", nil)
	consumers := map[message.Destination]message.ConsumerID{q: g.consume("c", q),
		parked: g.consume("c", parked)}
	m := withBody(g, q, 1, "x", "job")
	g.mustDo(m)
	for _, to := range []message.Destination{parked, q} {
		next := withBody(g, to, m.ID.Sequence+1, "x", "job")
		tx := g.begin("c", next.ID.Sequence)
		g.sendIn(tx, next)
		g.ack(consumers[m.Destination], m.Destination, m.ID, message.StandardAck, tx)
		g.mustDo(commitOf(tx))
		m = next
	}
	if got := strings.TrimSuffix(deliveredSequences(g), "*"); got != "1 2 3" {
		t.Errorf("delivered %q, want 1 2 3", got)
	}
}
