package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

func retainedMessage(t *testing.T, g *testClient, n int64, persistent bool) *message.Message {
	t.Helper()
	m := g.newLargeMessage(string(g.conn.ID), topicNamed("t"), n, 10, persistent)
	if err := m.SetProperties(message.Property{Name: recovery.Retain, Value: true}); err != nil {
		t.Fatal(err)
	}
	return m
}

// storedRetained returns the sequence of the only retained message in the store, or 0.
func storedRetained(t *testing.T, h *testBroker) int64 {
	t.Helper()
	records, err := store.AllRecords(h.disk.CrashClone(0))
	if err != nil || len(records) > 1 {
		t.Fatalf("%d records, %v", len(records), err)
	}
	if len(records) == 0 {
		return 0
	}
	return records[0].Message.ID.Sequence
}

func TestAPersistentRetainedMessageIsConfirmedWhenItIsStored(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	sent := p.submit(retainedMessage(t, p, 1, true))
	h.b.EndIteration()
	goOn := h.stallStore()
	h.run()
	if p.answered(sent) {
		t.Error("it is confirmed before it is stored")
	}
	goOn()
	h.run()
	if !p.answered(sent) || storedRetained(t, h) != 1 {
		t.Error("it is not stored and confirmed")
	}
}

func TestAWriteThatAFullStoreHoldsDoesNotUndoALaterChangeOfItsRecord(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("c", "s", "t", nil).leave()
	p := h.connect("p", "p", "", nil)
	sent := p.submitThenFillStore(retainedMessage(t, p, 1, true))
	h.run()
	clearing := retainedMessage(t, p, 2, false)
	clearing.Content = nil
	p.do(clearing)
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if got := storedRetained(t, h); !p.answered(sent) || got != 0 {
		t.Errorf("confirmed: %t; the store retains message %d", p.answered(sent), got)
	}
}

// Only the second message is for the durable subscription, so the store refuses only that send.
func TestAFullStoreLosesNoConfirmedRetainedMessageToALaterSend(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("c", "s", "t", func(c *message.ConsumerInfo) { c.Selector = "JMSType = 'x'" }).leave()
	p, other := h.connect("p", "p", "", nil), h.connect("other", "other", "", nil)
	p.mustDo(retainedMessage(t, p, 1, true))
	selected := retainedMessage(t, other, 3, true)
	selected.Type = "x"
	first := p.submit(retainedMessage(t, p, 2, true))
	second := other.submitThenFillStore(selected)
	h.run()
	if !p.answered(first) || other.answered(second) {
		t.Fatalf("confirmed: %t and %t, want only the first", p.answered(first), other.answered(second))
	}
	if got := storedRetained(t, h); got < 2 {
		t.Errorf("the store retains message %d, which a confirmed send has replaced", got)
	}
}

// retainedSequence returns the sequence of the retained message of topic "t", or 0.
func retainedSequence(h *testBroker) int64 {
	if d := h.b.dests.Find(topicNamed("t")); d != nil && d.Retained() != nil {
		return d.Retained().ID.Sequence
	}
	return 0
}

// wantRetainedAfterCrash crashes a broker twice. The first restart must have left only the topic's
// own record.
func wantRetainedAfterCrash(t *testing.T, h *testBroker, want int64) {
	t.Helper()
	for restart := range 2 {
		h = h.crashAndRestart()
		h.run()
		h.advance(time.Second)
		got, stored := retainedSequence(h), storedRetained(t, h)
		if got != want || stored != want {
			t.Errorf("restart %d: retained = %d, stored = %d, want %d", restart+1, got, stored, want)
		}
	}
}

// runUntil stops at the first task that makes a condition true, before any later write.
func (h *testBroker) runUntil(holds func() bool) {
	h.t.Helper()
	for !holds() {
		if !h.runOne() {
			h.t.Fatal("the broker is idle, and the condition does not hold")
		}
	}
}

// retainIn sends the persistent retained message n in a transaction.
func (g *testClient) retainIn(tx message.TransactionID, n int64, body string) {
	m := retainedMessage(g.h.t, g, n, true)
	m.Transaction = tx
	m.Content = []byte(body)
	g.mustDo(m)
}

func TestACommittedRetainedMessageSurvivesACrash(t *testing.T) {
	for name, c := range map[string]struct {
		commit func(p *testClient) (command int32)
		want   int64
	}{
		"the last of a transaction": {want: 3, commit: func(p *testClient) int32 {
			tx := p.begin("p", 1)
			p.retainIn(tx, 2, "x")
			p.retainIn(tx, 3, "x")
			return p.submit(commitOf(tx))
		}},
		"one that clears the topic": {want: 0, commit: func(p *testClient) int32 {
			tx := p.begin("p", 1)
			p.retainIn(tx, 2, "")
			return p.submit(commitOf(tx))
		}},
		"a prepared branch": {want: 2, commit: func(p *testClient) int32 {
			p.xaStep(xid(1), message.Begin)
			p.retainIn(xid(1), 2, "x")
			p.xaStep(xid(1), message.End)
			p.xaStep(xid(1), message.Prepare)
			wantRetainedAfterCrash(p.h.t, p.h, 1)
			return p.submit(&message.TransactionInfo{ID: xid(1), Type: message.CommitTwoPhase})
		}},
		"a commit during the write of another": {want: 2, commit: func(p *testClient) int32 {
			other := p.h.connect("other", "other", "", nil)
			first, second := other.begin("other", 1), p.begin("p", 1)
			p.retainIn(second, 2, "x")
			other.retainIn(first, 3, "x")
			other.submit(commitOf(first))
			p.h.b.EndIteration()
			return p.submit(commitOf(second))
		}},
		"two commits in one write": {want: 2, commit: func(p *testClient) int32 {
			other := p.h.connect("other", "other", "", nil)
			first, second := other.begin("other", 1), p.begin("p", 1)
			p.retainIn(second, 2, "x")
			other.retainIn(first, 3, "x")
			other.submit(commitOf(first))
			return p.submit(commitOf(second))
		}},
		"a send that overtakes the commit": {want: 2, commit: func(p *testClient) int32 {
			tx := p.begin("p", 1)
			p.retainIn(tx, 2, "x")
			other := p.h.connect("other", "other", "", nil)
			m := retainedMessage(p.h.t, other, 3, true)
			commit := p.submit(commitOf(tx))
			other.submit(m)
			return commit
		}},
	} {
		t.Run(name, func(t *testing.T) {
			h := startBroker(t, nil, nil)
			p := h.connect("p", "p", "", nil)
			p.mustDo(retainedMessage(t, p, 1, true))
			commit := c.commit(p)
			h.runUntil(func() bool { return p.answered(commit) })
			if got := retainedSequence(h); got != c.want {
				t.Errorf("retained before the crash = %d, want %d", got, c.want)
			}
			wantRetainedAfterCrash(t, h, c.want)

			// Without a crash, the commit leaves nothing that could replace a later message.
			p.mustDo(retainedMessage(t, p, 9, true))
			wantRetainedAfterCrash(t, h, 9)
		})
	}
}

func TestACommitThatAFullStoreHoldsRetainsNothing(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	p.mustDo(retainedMessage(t, p, 1, true))
	tx := p.begin("p", 1)
	p.retainIn(tx, 2, "x")
	p.sendTx(tx, queueNamed("q"), 3)
	commit := p.submitThenFillStore(commitOf(tx))
	if got := storedRetained(t, h); p.answered(commit) || got != 1 {
		t.Fatalf("confirmed = %t, stored = %d, want false and 1", p.answered(commit), got)
	}
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	wantRetainedAfterCrash(t, h, 2)
}

func TestAScheduledRetainedMessageIsStoredWhenItsJobIsDeleted(t *testing.T) {
	h := startBroker(t, nil, withScheduler())
	p := h.connect("p", "p", "", nil)
	p.mustDo(p.scheduled(topicNamed("t"), 1, recovery.Retain, true, "AMQ_SCHEDULED_DELAY", 1000))
	fired := false
	h.aroundAnswer = func(answer func()) {
		answer()
		if !fired && retainedSequence(h) == 1 {
			fired = true
			wantRetainedAfterCrash(t, h, 1)
		}
	}
	h.advance(2 * time.Second)
	if !fired {
		t.Error("the job has not fired")
	}
}

// The key and the value are a sample of what a release has stored. Do not change them.
func TestAStagedRetainedRecordOfFormat1IsRead(t *testing.T) {
	h := startBroker(t, nil, nil)
	m := retainedMessage(t, h.connect("p", "p", "", nil), 7, true)
	h.b.journal.PutRecord("retained-staged1/0000000000000002/t",
		[]byte("\x01\x00\x01\x40\x80\x94\xeb\xdc\x03\xc0\x84\x3d\x04ID:b"), m)
	h.run()
	h.advance(time.Second)
	wantRetainedAfterCrash(t, h, 7)
}
