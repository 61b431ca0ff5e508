package broker

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

func TestAcksAreWrittenToFullStore(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	id := c.consume("c", q)
	for n := range int64(10) {
		p.produce("p", q, n+1)
	}
	tx := c.begin("c", 1)
	sent := p.submitThenFillStore(p.newMessage("p", queueNamed("other"), 11))
	for i, m := range c.delivered[:8] {
		if i < 4 {
			c.ack(id, q, m, message.IndividualAck, message.TransactionID{})
		} else {
			c.ack(id, q, m, message.StandardAck, tx)
		}
	}
	if e := c.finish(tx, message.CommitOnePhase); e != nil {
		t.Error(e)
	}
	if !c.answered(c.lastCommand) {
		t.Error("a commit that only deletes waits for space")
	}
	if n := len(h.storedMessages(q)); n != 2 {
		t.Errorf("8 of 10 are acknowledged, the full store has %d left", n)
	}
	if p.answered(sent) {
		t.Error("the send was confirmed without being stored")
	}
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if !p.answered(sent) || len(h.storedMessages(queueNamed("other"))) != 1 {
		t.Error("the send was not stored when there was space")
	}
}

func TestTransactionWithSendsIsHeldAtomically(t *testing.T) {
	h := startBroker(t, nil, nil)
	q, out := queueNamed("q"), queueNamed("out")
	c := h.connect("c", "c", "", nil)
	id := c.consume("c", q)
	c.produce("c", q, 1)
	c.produce("c", q, 2)
	tx := c.begin("c", 1)
	m := c.newMessage("c", out, 3)
	m.Transaction = tx
	c.do(m)
	c.ack(id, q, c.delivered[0], message.StandardAck, tx)
	commit := c.submitThenFillStore(&message.TransactionInfo{Connection: "c", ID: tx,
		Type: message.CommitOnePhase})
	c.ack(id, q, c.delivered[1], message.IndividualAck, message.TransactionID{})
	if in := h.storedMessages(q); len(in) != 1 || in[0].Message.ID != c.delivered[0] ||
		c.answered(commit) {
		t.Errorf("the store has %d messages, want the transaction's; answered: %v", len(in),
			c.answered(commit))
	}
	// After a crash no part of the transaction has taken effect.
	again := startBroker(t, h.disk.CrashClone(0), nil)
	a, b := again.b.dests.Find(q).Queue.Len(), again.b.dests.Find(out)
	if a != 1 || b != nil && b.Queue.Len() != 0 {
		t.Errorf("after a crash: %d in q, %v", a, b)
	}
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if !c.answered(commit) || len(h.storedMessages(q)) != 0 || len(h.storedMessages(out)) != 1 {
		t.Error("the transaction did not become durable when there was space")
	}
}

func TestHeadersOfHeldChangesAreSortedByDestination(t *testing.T) {
	for range 5 { // map order would be right once in 20! runs
		h := startBroker(t, nil, nil)
		var last []store.Op // cloned, because the journal reuses the slice
		h.onCommit = func(b *store.Batch) { last = slices.Clone(b.Ops) }
		p := h.connect("p", "p", "", nil)
		var messages []*message.Message
		for n := range int64(20) {
			messages = append(messages, p.newMessage("p", queueNamed("q"+string(rune('a'+n))), n+1))
		}
		for _, m := range messages {
			p.submit(m)
		}
		h.b.EndIteration()
		h.disk.SetCapacity(1, 1000)
		h.run()
		h.disk.SetCapacity(0, 0)
		h.advance(2 * time.Second)
		var ids []store.DestID
		for _, op := range last {
			if op.Kind == store.PutHeader {
				ids = append(ids, op.Dest)
			}
		}
		if len(ids) != 20 || !slices.IsSorted(ids) {
			t.Fatalf("the order of the headers is %v", ids)
		}
	}
}

func TestMessageConsumedWhileHeldIsNotWritten(t *testing.T) {
	for _, c := range []struct{ inFlight, redelivered bool }{{}, {true, false}, {false, true},
		{true, true}} {
		h := startBroker(t, nil, nil)
		q := queueNamed("q")
		g := h.connect("g", "g", "", nil)
		id := g.consume("g", q)
		m := g.newMessage("g", q, 1)
		m.CommandID, m.ResponseRequired = 1000, true
		g.Handle(m)
		h.b.EndIteration()
		h.disk.SetCapacity(1, 1000)
		if !c.inFlight {
			h.run()
		}
		if c.redelivered { // the redelivery count follows an unwritten put
			g.Handle(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnknown})
			g.Handle(&message.ConsumerInfo{ID: id, Destination: q, PrefetchSize: 10})
			h.b.EndIteration()
		}
		g.Handle(&message.MessageAck{Destination: q, Consumer: id, Type: message.IndividualAck,
			Last: m.ID, HasLast: true, Count: 1})
		g.Handle(g.newMessage("g", queueNamed("other"), 2))
		h.run()
		if !g.answered(1000) {
			t.Errorf("%+v: a consumed message is not confirmed", c)
		}
		h.disk.SetCapacity(0, 0)
		h.advance(2 * time.Second)
		if n := len(h.storedMessages(q)); n != 0 || h.b.journal.PendingBytes() != 0 {
			t.Errorf("%+v: %d stored, %d bytes not durable", c, n, h.b.journal.PendingBytes())
		}
		if n := len(h.storedMessages(queueNamed("other"))); n != 1 {
			t.Errorf("%+v: the other message is stored %d times", c, n)
		}
	}
}

func TestQueueWithHeldChangesCanBeRemoved(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	g := h.connect("g", "g", "", nil)
	sent := g.submitThenFillStore(g.newMessage("g", q, 1))
	if e := g.do(&message.DestinationInfo{Destination: q, Op: message.RemoveDestination}); e != nil {
		t.Fatal(e)
	}
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if !g.answered(sent) {
		t.Error("the send is not answered")
	}
	if again := startBroker(t, h.disk, nil); again.b.dests.Find(q) != nil {
		t.Error("the queue is back after a restart")
	}
}

func TestBlockedSendSurvivesBriefFreeSpace(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	g := h.connect("g", "g", "", nil)
	checks, free := 0, -1
	h.space = func() store.Space {
		checks++
		return store.Space{FreeBytes: -1, Full: checks != free}
	}
	g.doBlocked(g.newMessage("g", q, 1))
	free = checks + 1
	h.run()
	h.space = nil
	h.advance(time.Minute)
	if !g.answered(g.lastCommand) || h.b.dests.Find(q).Queue.Len() != 1 {
		t.Error("the send is lost: one check found space and the next did not")
	}
}

func TestDeadLetterIsHeldWithDeletionOfOriginal(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c := h.connect("c", "c", "", nil)
	id := c.consume("c", q)
	for n := range int64(3) {
		c.produce("c", q, n+1)
	}
	c.submitThenFillStore(&message.MessageAck{Destination: q, Consumer: id, Type: message.PoisonAck,
		Last: c.delivered[0], HasLast: true, Count: 1})
	c.ack(id, q, c.delivered[1], message.IndividualAck, message.TransactionID{})
	if in := h.storedMessages(q); len(in) != 2 || in[0].Message.ID != c.delivered[0] {
		t.Errorf("the store has %d messages, want the poisoned one and the last", len(in))
	}
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if in, dead := len(h.storedMessages(q)),
		len(h.storedMessages(queueNamed("ActiveMQ.DLQ"))); in != 1 || dead != 1 {
		t.Errorf("%d in the queue and %d dead letters, want 1 and 1", in, dead)
	}
}

func TestBridgeForwardsFromFullStore(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c := h.connect("c", "c", "", nil)
	c.produce("c", q, 1)
	c.submitThenFillStore(c.newMessage("c", queueNamed("other"), 2))
	e := &testBridge{}
	h.subscribeBridge("ID:p", q, e)
	if len(e.forwarded) != 1 {
		t.Error("a stored message waits for the space that another send needs")
	}
}

func TestConsumedMessageOfRefusedBatchIsNotPending(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	id := c.consume("c", q)
	m := p.newLargeMessage("p", q, 1, 10_000, true)
	m.CommandID, m.ResponseRequired = 1000, true
	h.run()
	p.Handle(m)
	h.b.EndIteration() // the batch is in flight
	h.disk.SetCapacity(1, 1000)
	c.Handle(&message.MessageAck{Destination: q, Consumer: id, Type: message.IndividualAck,
		Last: c.delivered[0], HasLast: true, Count: 1})
	h.run()
	if n := h.b.journal.PendingBytes(); n != 0 || !p.answered(1000) {
		t.Errorf("%d bytes are pending; the send is answered: %v", n, p.answered(1000))
	}
}
