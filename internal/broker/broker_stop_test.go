package broker

import (
	"errors"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// beginStop starts a clean stop. The result becomes true when the stop is complete.
func (h *testBroker) beginStop() (stopped *bool) {
	stopped = new(bool)
	h.b.Stop(func() {}, func() { *stopped = true })
	h.run()
	return stopped
}

// ackAsync acknowledges a message without asking for a response, as JMS clients do.
func (g *testClient) ackAsync(id message.ConsumerID, d message.Destination, m message.MessageID,
	tx message.TransactionID) {
	g.Handle(&message.MessageAck{Consumer: id, Destination: d, Type: message.StandardAck,
		Transaction: tx, Last: m, HasLast: true, Count: 1})
	g.h.run()
}

func TestStopWithIdleClientsTakesOneTick(t *testing.T) {
	h := startBroker(t, nil, nil)
	c := h.connect("c", "c", "", nil)
	c.consume("c", queueNamed("q"))
	h.advance(time.Second)
	stopped := h.beginStop()
	h.advance(settleTick)
	if !*stopped || !c.sawEOF {
		t.Errorf("stopped: %v, EOF: %v", *stopped, c.sawEOF)
	}
}

func TestStopForSuccessorServesOthersWhileAConsumerAcknowledges(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 1)
	c, other := h.connect("c", "c", "", nil), h.connect("other", "other", "", nil)
	id, stopped := c.consumeWith("c", q, 1, ""), false
	h.b.StopForSuccessor(func() {}, func() { stopped = true })
	h.advance(settleSilence - 2*settleTick)
	if other.sawEOF {
		t.Fatal("a client was left without a broker while the consumer had time")
	}
	c.ackAsync(id, q, c.delivered[0], noTx)
	h.advance(settleTick)
	if !c.sawEOF || !other.sawEOF || !stopped {
		t.Errorf("EOF: %v and %v, stopped: %v", c.sawEOF, other.sawEOF, stopped)
	}
}

// A client must not be left in doubt whether the acknowledgements of its delivered messages
// arrived.
func TestStopLetsConsumersAcknowledge(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 5)
	c := h.connect("c", "c", "", nil)
	id := c.consumeWith("c", q, 3, "")
	stopped := h.beginStop()
	for i := range 3 {
		h.advance(settleSilence - settleTick)
		if c.sawEOF {
			t.Fatalf("the client got EOF with %d of 3 messages acknowledged", i)
		}
		c.ackAsync(id, q, c.delivered[i], noTx)
	}
	h.advance(settleTick)
	if !c.sawEOF || !*stopped {
		t.Errorf("with all messages acknowledged, EOF: %v, stopped: %v", c.sawEOF, *stopped)
	}
	if n := c.conn.NextDelivery() - 1; n != 3 {
		t.Errorf("%d messages were dispatched, want 3", n)
	}
	if counts := h.crashAndRestart().redeliveryCounts(q); !slices.Equal(counts, []int32{0, 0}) {
		t.Errorf("the redelivery counts are %v, want two first deliveries", counts)
	}
}

func TestStopLetsOpenTransactionCommit(t *testing.T) {
	q, out := queueNamed("q"), queueNamed("out")
	h := startedWithBacklog(t, q, 1)
	c := h.connect("c", "c", "", nil)
	id := c.consumeWith("c", q, 1, "")
	tx := c.begin("c", 1)
	c.ackAsync(id, q, c.delivered[0], tx)
	stopped := h.beginStop()
	m := c.newMessage("c", out, 2)
	m.Transaction = tx
	c.Handle(m)
	h.run()
	if c.sawEOF {
		t.Fatal("the client got EOF during its transaction")
	}
	n := c.submit(commitOf(tx))
	h.run()
	h.advance(settleTick)
	if !c.answered(n) || !*stopped {
		t.Errorf("answered %v, stopped %v", c.answered(n), *stopped)
	}
	h = h.crashAndRestart()
	if in, sent := h.redeliveryCounts(q), h.redeliveryCounts(out); len(in) != 0 || len(sent) != 1 {
		t.Errorf("%d input messages are left, want 0; %d were sent, want 1", len(in), len(sent))
	}
}

// A client assumes that an unanswered commit was rolled back, so such a commit is not executed.
func TestCommitAfterEOFIsNotExecuted(t *testing.T) {
	q, out := queueNamed("q"), queueNamed("out")
	h := startedWithBacklog(t, q, 1)
	c := h.connect("c", "c", "", nil)
	c.staysOpen = true
	id := c.consumeWith("c", q, 1, "")
	tx := c.begin("c", 1)
	c.ackAsync(id, q, c.delivered[0], tx)
	m := c.newMessage("c", out, 2)
	m.Transaction = tx
	c.do(m)
	stopped := h.beginStop()
	h.advance(settleSilence)
	if !c.sawEOF {
		t.Fatal("a silent client did not get EOF")
	}
	n := c.submit(commitOf(tx))
	h.run()
	c.Gone()
	h.run()
	if !*stopped || c.response(n) != nil {
		t.Errorf("stopped: %v, answered: %v", *stopped, c.response(n))
	}
	h = h.crashAndRestart()
	if in, sent := h.redeliveryCounts(q), h.redeliveryCounts(out); !slices.Equal(in, []int32{1}) ||
		len(sent) != 0 {
		t.Errorf("the redelivery counts are %v, want one redelivery; %d were sent, want 0", in, len(sent))
	}
}

func TestAcksAfterEOFAreExecuted(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 5)
	c := h.connect("c", "c", "", nil)
	c.staysOpen = true
	id := c.consumeWith("c", q, 4, "")
	c.unsent = 1 // the fourth delivery never reached the socket
	lateSend := c.newMessage("c", queueNamed("late"), 9)
	stopped := h.beginStop()
	h.advance(settleSilence)
	c.ackAsync(id, q, c.delivered[0], noTx)
	late := c.submit(&message.ProducerInfo{ID: message.ProducerID{Connection: "c", Session: 1}})
	c.submit(lateSend)
	c.ackAsync(id, q, c.delivered[1], noTx)
	if *stopped || !c.sawEOF {
		t.Fatalf("stopped: %v, EOF: %v", *stopped, c.sawEOF)
	}
	c.Gone()
	h.run()
	if !*stopped || c.answered(late) {
		t.Errorf("stopped after the client closed: %v; a command after EOF is answered: %v", *stopped,
			c.answered(late))
	}
	h = h.crashAndRestart()
	if counts := h.redeliveryCounts(q); !slices.Equal(counts, []int32{1, 0, 0}) {
		t.Errorf("the redelivery counts are %v, want one redelivery and two first deliveries",
			counts)
	}
	if n := len(h.redeliveryCounts(queueNamed("late"))); n != 0 {
		t.Error("a send was stored and not answered")
	}
}

func TestStopPhasesHaveTimeLimits(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 400)
	c := h.connect("c", "c", "", nil)
	c.staysOpen = true
	id := c.consumeWith("c", q, 400, "")
	stopped, n := h.beginStop(), 0
	for began := h.Now; !c.sawEOF; n++ {
		if h.Now-began > settleTime {
			t.Fatal("an active client did not get EOF in time")
		}
		c.ackAsync(id, q, c.delivered[n], noTx)
		h.advance(settleTick)
	}
	if n < int(settleTime/settleTick)-1 {
		t.Errorf("the client had time for only %d acknowledgements", n)
	}
	h.advance(leaveTime - settleTick)
	if *stopped {
		t.Error("the stop ended before the client had time to leave")
	}
	h.advance(2 * settleTick)
	if !*stopped || !c.gone {
		t.Error("a client that does not close blocks the stop")
	}
}

// A send that is still blocked at EOF is dropped if its client waits for the confirmation. If it
// were stored later, the client would still repeat it.
func TestBlockedSendIsNotResumedAfterEOF(t *testing.T) {
	for _, full := range []string{"store", "memory", "memory, in a transaction"} {
		h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 1 << 20 })
		q, out := queueNamed("q"), queueNamed("out")
		c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
		c.staysOpen, p.staysOpen = true, true
		id := c.consume("c", q)
		var sent int32
		switch full {
		case "store":
			p.produce("p", q, 1)
			sent = p.submitThenFillStore(p.newMessage("p", out, 2))
		case "memory":
			p.Handle(p.newLargeMessage("p", q, 1, 2<<20, false))
			h.run()
			sent = p.submit(p.newLargeMessage("p", out, 2, 100, false))
		default:
			p.Handle(p.newLargeMessage("p", q, 1, 2<<20, false))
			h.run()
			m := p.newLargeMessage("p", out, 2, 100, false)
			m.Transaction = p.begin("p", 1)
			p.Handle(m)
			sent = p.submit(&message.TransactionInfo{Connection: "p", ID: m.Transaction,
				Type: message.CommitOnePhase})
		}
		h.run()
		stopped := h.beginStop()
		h.advance(settleSilence)
		if !c.sawEOF || !p.sawEOF || p.answered(sent) {
			t.Fatalf("%s: EOF: %v and %v; answered: %v", full, c.sawEOF, p.sawEOF, p.answered(sent))
		}
		h.disk.SetCapacity(0, 0)
		c.ackAsync(id, q, c.delivered[0], noTx)
		h.advance(2 * time.Second)
		c.Gone()
		p.Gone()
		h.run()
		if !*stopped || p.answered(sent) {
			t.Errorf("%s: stopped %v, answered %v", full, *stopped, p.answered(sent))
		}
		if d := h.b.dests.Find(out); d != nil && d.Queue.Len() > 0 && full != "store" {
			t.Errorf("%s: the unanswered send is in its queue", full)
		}
		if n := len(h.crashAndRestart().redeliveryCounts(out)); n != 0 {
			t.Errorf("%s: the unanswered send is stored", full)
		}
	}
}

// One of the connections that take part in a branch may be finished before the others.
func TestCommandIgnoredInStopMakesBranchRollbackOnly(t *testing.T) {
	q, out := queueNamed("q"), queueNamed("out")
	for what, count := range map[string]message.Reason{"an acknowledgement": "",
		"a send": message.ConnectionGone, "a send above the frame limit": message.FrameTooBig} {
		h := startedWithBacklog(t, q, 1)
		c, m := h.connect("c", "c", "", nil), h.connect("m", "m", "", nil)
		c.staysOpen, m.staysOpen = true, true
		id := c.consumeWith("c", q, 1, "")
		late := c.newMessage("c", out, 2)
		m.xaSteps(xid(1), begin, "ok")
		m.sendTx(xid(1), out, 1)
		c.xaSteps(xid(1), begin, "ok")
		h.beginStop()
		h.advance(settleSilence - settleTick)
		m.xaSteps(xid(1), end, "ok")
		h.advance(settleTick)
		if !c.sawEOF || m.sawEOF {
			t.Fatalf("EOF: %v and %v, want only the first", c.sawEOF, m.sawEOF)
		}
		switch what {
		case "an acknowledgement":
			c.ackAsync(id, q, c.delivered[0], xid(1))
		case "a send":
			late.CommandID, late.ResponseRequired, late.Transaction = 0, false, xid(1)
			c.Handle(late)
		default:
			c.Handle(&message.Oversized{Message: &message.Message{Transaction: xid(1),
				Destination: out}, Cause: errors.New("too large")})
		}
		if got := m.xaStep(xid(1), commit1); got != "100" {
			t.Errorf("after %s was ignored, the commit returned %s", what, got)
		}
		if n := h.b.rt.Counts.Reasons[count]; count != "" && n != 1 {
			t.Errorf("%s that was ignored is counted %d times", what, n)
		}
	}
}

// A finished client cannot force the rollback of another client's branch by guessing its xid.
func TestIgnoredCommandOfNonParticipantLeavesBranchIntact(t *testing.T) {
	q, out := queueNamed("q"), queueNamed("out")
	h := startedWithBacklog(t, q, 1)
	eve, m := h.connect("e", "e", "", nil), h.connect("m", "m", "", nil)
	eve.staysOpen, m.staysOpen = true, true
	id := eve.consumeWith("e", q, 1, "")
	late := eve.newMessage("e", out, 2)
	late.CommandID, late.ResponseRequired, late.Transaction = 0, false, xid(1)
	m.xaSteps(xid(1), begin, "ok")
	m.sendTx(xid(1), out, 1)
	h.beginStop()
	h.advance(settleSilence - settleTick)
	m.xaSteps(xid(1), end, "ok")
	h.advance(settleTick)
	if !eve.sawEOF || m.sawEOF {
		t.Fatalf("EOF: %v and %v, want only the first", eve.sawEOF, m.sawEOF)
	}
	eve.Handle(late)
	eve.ackAsync(id, q, eve.delivered[0], xid(1))
	eve.Handle(&message.Oversized{Message: &message.Message{Transaction: xid(1),
		Destination: out}, Cause: errors.New("too large")})
	m.xaSteps(xid(1), commit1, "ok")
}

// The caller of Stop gives each phase its own timeout.
func TestStopReportsEachPhase(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 1)
	c := h.connect("c", "c", "", nil)
	c.staysOpen = true
	c.consumeWith("c", queueQ, 1, "")
	var at []time.Duration
	began := h.Now
	record := func() { at = append(at, h.Now-began) }
	h.b.Stop(record, record)
	h.run()
	h.advance(settleSilence)
	resume := h.stallStore()
	h.advance(3 * time.Second)
	resume()
	h.advance(leaveTime + settleTick)
	if len(at) != 4 || at[0] != settleSilence || at[3] > settleSilence+leaveTime+4*time.Second {
		t.Errorf("the phases began, and the last one ended, after %v", at)
	}
}

// A broker may have many prefetch windows, so a stop does not check them in every loop iteration.
func TestStopChecksWindowsOncePerTick(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 2)
	c := h.connect("c", "c", "", nil)
	c.consumeWith("c", queueQ, 2, "")
	h.beginStop()
	was := c.writtenCalls
	for range 100 {
		h.run()
	}
	if n := c.writtenCalls - was; n != 0 {
		t.Errorf("100 loop iterations between two ticks checked the windows %d times", n)
	}
	h.advance(10 * settleTick)
	if c.writtenCalls-was > 10 {
		t.Errorf("10 ticks checked the windows %d times", c.writtenCalls-was)
	}
	if c.sawEOF {
		t.Error("the client got no time to acknowledge")
	}
}

func TestStopDropsChangesHeldByFullStore(t *testing.T) {
	h := startBroker(t, nil, nil)
	q, out := queueNamed("q"), queueNamed("out")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	id := c.consume("c", q)
	for n := range int64(3) {
		p.produce("p", q, n+1)
	}
	tx := c.begin("c", 1)
	m := c.newMessage("c", out, 4)
	m.Transaction = tx
	c.do(m)
	c.ack(id, q, c.delivered[0], message.StandardAck, tx)
	commit := c.submitThenFillStore(&message.TransactionInfo{Connection: "c", ID: tx,
		Type: message.CommitOnePhase})
	sent := p.submitThenFillStore(p.newMessage("p", out, 5))
	c.ack(id, q, c.delivered[1], message.IndividualAck, message.TransactionID{})
	h.stop()
	if c.answered(commit) || p.answered(sent) {
		t.Error("a command was confirmed without being stored")
	}
	h.disk.SetCapacity(0, 0)
	h.advance(10 * time.Second)
	h = h.crashAndRestart()
	if d := h.b.dests.Find(out); d != nil && d.Queue.Len() != 0 {
		t.Errorf("%d unconfirmed messages are stored", d.Queue.Len())
	}
	c = h.connect("c", "c", "", nil)
	c.consume("c", q)
	if !slices.Equal(c.redeliveries, []int32{1, 1}) {
		t.Errorf("the redelivery counts are %v, want messages 1 and 3 redelivered once each",
			c.redeliveries)
	}
}

// A send that is being written at a stop is answered, so that its producer does not repeat it on
// the next broker. Later sends that need a confirmation are not executed.
func TestStopAnswersSendBeingWritten(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	p.produce("p", queueNamed("q"), 1)
	c := h.connect("c", "c", "", nil)
	id := c.consume("c", queueNamed("q"))
	m, late := p.newMessage("p", queueNamed("q"), 2), p.newMessage("p", queueNamed("q"), 3)
	p.lastCommand++
	m.CommandID, m.ResponseRequired = p.lastCommand, true
	p.Handle(m)
	sent := p.lastCommand
	p.staysOpen = true
	stopped := h.beginStop()
	h.advance(settleTick)
	p.submit(late)
	c.Handle(&message.MessageAck{Consumer: id, Destination: queueNamed("q"), Last: c.delivered[0],
		HasLast: true, Count: 1, Type: message.StandardAck})
	p.Gone()
	h.run()
	h.advance(settleTick)
	if !*stopped || !p.answered(sent) || !p.sawEOF {
		t.Errorf("stopped: %v, answered: %v, EOF: %v", *stopped, p.answered(sent), p.sawEOF)
	}
	if n := len(h.storedMessages(queueNamed("q"))); n != 1 {
		t.Errorf("%d messages are stored of 2, of which one is acknowledged", n)
	}
}

// An exception would make the application think that its transaction failed. Without a response the
// client fails over.
func TestStopLeavesTransactionsUnanswered(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 1 << 20 })
	q := queueNamed("q")
	p, c := h.connect("p", "p", "", nil), h.connect("c", "c", "", nil)
	p.produce("p", q, 1)
	id := c.consume("c", q)
	p.Handle(p.newLargeMessage("p", queueNamed("full"), 2, 2<<20, false))
	tx := p.begin("p", 3)
	m := p.newLargeMessage("p", queueNamed("full"), 3, 100, false)
	m.Transaction = tx
	p.Handle(m)
	waits := p.submit(&message.TransactionInfo{Connection: "p", ID: tx, Type: message.CommitOnePhase})
	h.run()
	late := p.newLargeMessage("p", q, 5, 10, true)
	p.submit(p.newMessage("p", q, 4)) // its batch will be in flight
	h.b.EndIteration()
	p.staysOpen, c.staysOpen = true, true
	h.b.Stop(func() {}, func() {})
	h.advance(settleSilence)
	if !p.sawEOF || !c.sawEOF {
		t.Fatal("the clients did not get EOF")
	}
	own := message.TransactionID{Connection: "c", Value: 7}
	c.submit(&message.TransactionInfo{Connection: "c", ID: own, Type: message.Begin})
	ack := func(tx message.TransactionID) int32 {
		return c.submit(&message.MessageAck{Consumer: id, Destination: q, Type: message.StandardAck,
			Transaction: tx, Last: c.delivered[0], HasLast: true, Count: 1})
	}
	local, branch := ack(own), ack(xid(4))
	late.Persistent = false // a persistent one would be stored
	p.Handle(late)
	h.run()
	if p.response(waits) != nil || c.response(local) != nil || c.response(branch) != nil {
		t.Errorf("answered: %v %v %v", p.response(waits), c.response(local), c.response(branch))
	}
	if n := h.b.rt.Counts.Reasons[message.ConnectionGone]; n != 1 {
		t.Errorf("%d late sends are counted, want 1", n)
	}
}

func TestStopWritesHeldChangesThatFitAgain(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	p.produce("p", queueNamed("q"), 1)
	p.submitThenFillStore(p.newMessage("p", queueNamed("q"), 2))
	h.disk.SetCapacity(0, 0)
	h.stop()
	if n := len(h.storedMessages(queueNamed("q"))); n != 2 {
		t.Errorf("%d of 2 messages are stored", n)
	}
}

func TestStopAnswersCommitInFlight(t *testing.T) {
	h := startBroker(t, nil, nil)
	g, o := h.connect("g", "g", "", nil), h.connect("o", "o", "", nil)
	m, tx := o.newMessage("o", queueNamed("x"), 1), g.begin("g", 1)
	g.sendTx(tx, queueQ, 1)
	n := g.submit(&message.TransactionInfo{ID: tx, Type: message.CommitOnePhase})
	h.b.EndIteration()
	o.submit(m)
	h.stop()
	if g.response(n) == nil {
		t.Error("the commit was written but not answered")
	}
}

// A recovered branch has no connection until one asks for its outcome. That one is answered before
// EOF, however long the branch's messages take to read.
func TestStopAnswersOutcomeOfRecoveredBranch(t *testing.T) {
	for _, how := range []message.TransactionType{commit1, commit2, rollback} {
		for _, when := range []string{"at once", "after the silence", "unreadable"} {
			h, _ := startWithPreparedBranch(t)
			h = h.crashAndRestart()
			m, other := h.connect("m", "m", "", nil), h.connect("o", "o", "", nil)
			m.staysOpen, other.staysOpen = true, true
			stopped := h.beginStop()
			if when == "unreadable" {
				h.failingReads = 1 << 30
			}
			n := m.submit(&message.TransactionInfo{Connection: "m", ID: xid(1), Type: how})
			also := other.submit(&message.TransactionInfo{Connection: "o", ID: xid(1), Type: how})
			h.b.EndIteration()
			if when == "after the silence" {
				resume := h.stallStore()
				h.advance(settleSilence + settleTick)
				if how != rollback && (m.sawEOF || other.sawEOF) {
					t.Errorf("%d: a client got EOF before the outcome", how)
				}
				resume()
			}
			h.run()
			h.advance(3 * time.Second)
			if !m.sawEOF || !other.sawEOF {
				t.Fatalf("%d, %s: a client did not get EOF", how, when)
			}
			m.Gone()
			other.Gone()
			h.run()
			h.failingReads = 0
			executed := len(h.crashAndRestart().b.transactions.Prepared()) == 0
			want := how == rollback || when != "unreadable"
			if !*stopped || executed != want || m.answered(n) != want || other.answered(also) != want {
				t.Errorf("%d, %s: stopped: %v; executed: %v, want %v; answered: %v and %v", how, when, *stopped,
					executed, want, m.answered(n), other.answered(also))
			}
		}
	}
}

// A commit that waits for another connection's prepare is not executed if its own client has got
// EOF meanwhile.
func TestCommitAwaitingPrepareIsNotExecutedAfterEOF(t *testing.T) {
	h := startBroker(t, nil, nil)
	g, m := h.connect("g", "g", "", nil), h.connect("m", "m", "", nil)
	g.staysOpen, m.staysOpen = true, true
	g.xaSteps(xid(1), begin, "ok")
	g.sendTx(xid(1), queueQ, 1)
	g.submit(&message.TransactionInfo{Connection: "g", ID: xid(1), Type: prepare})
	h.b.EndIteration()
	n := m.submit(&message.TransactionInfo{Connection: "m", ID: xid(1), Type: commit2})
	h.b.Stop(func() {}, func() {})
	resume := h.stallStore()
	h.advance(settleSilence + settleTick)
	resume()
	if !m.sawEOF {
		t.Fatal("the client did not get EOF")
	}
	if executed := len(h.crashAndRestart().b.transactions.Prepared()) == 0; executed || m.answered(n) {
		t.Errorf("executed %v, answered %v", executed, m.answered(n))
	}
}

// The commit of a branch may wait for another connection's blocked send.
func TestCommitAwaitingSendIsNotExecutedAfterEOF(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	full, q := queueNamed("full"), queueNamed("q")
	g, m, c := h.connect("g", "g", "", nil), h.connect("m", "m", "", nil),
		h.connect("c", "c", "", nil)
	g.staysOpen, m.staysOpen, c.staysOpen = true, true, true
	g.Handle(g.newLargeMessage("g", full, 1, 2<<20, false))
	h.run()
	id := c.consume("c", full)
	g.xaSteps(xid(1), begin, "ok")
	x := g.newLargeMessage("g", q, 2, 100, false)
	x.Transaction = xid(1)
	g.Handle(x)
	n := m.submit(&message.TransactionInfo{Connection: "m", ID: xid(1), Type: commit1})
	h.run()
	h.beginStop()
	h.advance(settleSilence - settleTick)
	g.xaSteps(xid(1), end, "ok")
	c.ackAsync(id, full, message.MessageID{}, xid(9)) // keeps c from being silent
	h.advance(2 * settleTick)
	if !m.sawEOF || g.sawEOF || c.sawEOF {
		t.Fatalf("EOF: %v, %v and %v, want only the first", m.sawEOF, g.sawEOF, c.sawEOF)
	}
	c.ackAsync(id, full, c.delivered[0], noTx)
	h.advance(2 * settleTick)
	if d := h.b.dests.Find(q); d != nil && d.Queue.Len() != 0 || m.answered(n) {
		t.Errorf("executed %v, answered %v", d.Queue.Len(), m.answered(n))
	}
}

// startWithFullStore returns a broker that has reached its storeUsage, and in which a few messages
// fill a batch.
func startWithFullStore(t *testing.T) *testBroker {
	h := startBroker(t, nil, func(o *Options) { o.Shrink = 10 })
	h.connect("first", "first", "", nil).produce("first", queueQ, 1)
	h.b.ingress.SetStoreLimit(1)
	return h
}

// storedSequences lists the sequence numbers of the messages that queueQ has after a restart.
func (h *testBroker) storedSequences() (all []int64) {
	for _, s := range h.crashAndRestart().storedMessages(queueQ) {
		all = append(all, s.Message.ID.Sequence)
	}
	return all
}

func TestStopStoresTheSendsThatNoClientRepeats(t *testing.T) {
	const size = 100 << 10 // more than a batch
	h := startWithFullStore(t)
	p, left := h.connect("p", "p", "", nil), h.connect("left", "left", "", nil)
	p.staysOpen = true
	left.submit(left.newLargeMessage("left", queueQ, 2, size, true))
	left.Handle(&message.ShutdownInfo{})
	m := map[int64]*message.Message{}
	for n := int64(3); n <= 9; n++ {
		m[n] = p.newLargeMessage("p", queueQ, n, size, true)
	}
	m[5].NeverResent = true
	m[8].NeverResent = true
	p.Handle(m[3])
	p.submit(m[4]) // its client repeats it
	p.submit(m[5])
	progress, stopped := 0, false
	h.b.Stop(func() { progress++ }, func() { stopped = true })
	h.advance(settleTick)
	if !p.sawEOF {
		t.Fatal("the client did not get EOF")
	}
	p.Handle(m[6]) // from here on, they were in the socket
	p.submit(m[7])
	p.submit(m[8])
	p.Handle(m[9])
	p.Gone()
	h.run()
	if got := h.storedSequences(); !stopped || !slices.Equal(got, []int64{1, 2, 3, 5, 6, 8, 9}) {
		t.Errorf("stopped: %v, with the messages %v", stopped, got)
	}
	if laterPhases := 3; progress <= laterPhases {
		t.Error("the writes of blocked sends do not count as progress")
	}
}

func TestStopTakesLateSendsUpToTheCeiling(t *testing.T) {
	const ceiling = ingress.CeilingBytes >> 10
	for waiting, want := range map[int64]int{ceiling - 1: 3, ceiling: 2} {
		h := startWithFullStore(t)
		p := h.connect("p", "p", "", nil)
		p.staysOpen = true
		late := []*message.Message{p.sizedMessage(queueQ, waiting), p.sizedMessage(queueQ, 2<<10)}
		h.beginStop()
		h.advance(settleTick)
		for _, m := range late {
			m.Persistent = true
			p.Handle(m)
		}
		p.Gone()
		h.run()
		dropped := int(h.b.rt.Counts.Reasons[message.ConnectionGone])
		if got := h.storedSequences(); len(got) != want || dropped != 3-want {
			t.Errorf("with %d waiting bytes, %v are stored and %d dropped", waiting, got, dropped)
		}
	}
}

func TestStopCountsTheSendsThatTheDiskCannotHold(t *testing.T) {
	const count = 20
	h := startWithFullStore(t)
	p := h.connect("p", "p", "", nil)
	for n := range int64(count) {
		p.Handle(p.newLargeMessage("p", queueQ, n+2, 10<<10, true))
	}
	h.smallDisk(100 << 10)
	h.stop()
	stored := len(h.storedSequences()) - 1
	dropped := int(h.b.rt.Counts.Reasons[message.ConnectionGone])
	if stored == 0 || dropped == 0 || stored+dropped != count {
		t.Errorf("of %d sends, %d are stored and %d counted as dropped", count, stored, dropped)
	}
}

// beginGrace starts a grace period. The result becomes true when the period is over.
func (h *testBroker) beginGrace() (isOver *bool) {
	isOver = new(bool)
	h.b.ServeThroughGrace(func() { *isOver = true })
	h.run()
	return isOver
}

func withGracePeriod(o *Options) { o.StopGracePeriod = 20 * time.Second }

func TestOthersAreServedWhileAnIdleConsumerKeepsItsGracePeriod(t *testing.T) {
	for _, job := range []time.Duration{0, 100 * time.Millisecond, 2 * time.Second} {
		h, work := startBroker(t, nil, withGracePeriod), queueNamed("work")
		idle := h.connect("idle", "idle", "", nil)
		idle.consume("idle", queueQ)
		idle.produce("idle", queueQ, 1)
		isOver := h.beginGrace()
		began := h.Mono()
		worker := h.connect("worker", "worker", "", nil)
		id := worker.consumeWith("worker", work, 1, "")
		var lastDelivery time.Duration
		for sent, done := int64(1), 0; !*isOver; sent++ {
			worker.produce("worker", work, sent)
			if len(worker.delivered) > done {
				lastDelivery = h.Mono() - began
				h.advance(job)
				worker.ackAsync(id, work, worker.delivered[done], noTx)
				done++
			}
			h.advance(2 * graceTick)
		}
		if took := h.Mono() - began; took < 20*time.Second || took > 21*time.Second {
			t.Errorf("jobs of %s: the period has lasted %s", job, took)
		}
		// A job begins only if it can be expected to end before the stop.
		if left := 20*time.Second - lastDelivery; left > 3*job+settleSilence ||
			(job > settleSilence && left < job) {
			t.Errorf("jobs of %s: the last one began %s before the end", job, left)
		}
	}
}

func TestAGracePeriodEndsWithTheWorkThatWasOpen(t *testing.T) {
	h := startBroker(t, nil, withGracePeriod)
	worker, sender := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	id := worker.consumeWith("c", queueQ, 1, "")
	sender.produce("p", queueQ, 1)
	sender.produce("p", queueQ, 2)
	isOver := h.beginGrace()
	h.advance(12 * time.Second)
	if *isOver {
		t.Fatal("the period has ended during a job")
	}
	worker.ackAsync(id, queueQ, worker.delivered[0], noTx)
	h.advance(graceTick)
	if !*isOver {
		t.Error("the period goes on after the job")
	}
	if len(worker.delivered) != 1 {
		t.Errorf("the worker got %d jobs, although the stop would interrupt the second",
			len(worker.delivered))
	}
}

func TestAJobThatBeginsInAGracePeriodHasTheRestOfIt(t *testing.T) {
	h, other := startBroker(t, nil, withGracePeriod), queueNamed("other")
	first, second := h.connect("first", "first", "", nil), h.connect("second", "second", "", nil)
	bystander := h.connect("bystander", "bystander", "", nil)
	firstID := first.consumeWith("first", queueQ, 1, "")
	first.produce("first", queueQ, 1)
	secondID := second.consumeWith("second", queueQ, 1, "")
	bystanderID := bystander.consumeWith("bystander", other, 1, "")
	isOver := h.beginGrace()
	for n := int64(2); n < 32; n++ {
		first.produce("first", queueQ, n)
		h.advance(100 * time.Millisecond)
		second.ackAsync(secondID, queueQ, second.delivered[len(second.delivered)-1], noTx)
	}
	first.produce("first", queueQ, 32) // the second worker, which has been quick, needs 3 s for it
	first.ackAsync(firstID, queueQ, first.delivered[0], noTx)
	h.advance(time.Second)
	bystander.produce("bystander", other, 1)
	if len(bystander.delivered) != 1 {
		t.Fatal("another consumer is not served during the job")
	}
	bystander.ackAsync(bystanderID, other, bystander.delivered[0], noTx)
	h.advance(2 * time.Second)
	if *isOver {
		t.Fatal("the period has ended during the job")
	}
	second.ackAsync(secondID, queueQ, second.delivered[len(second.delivered)-1], noTx)
	h.advance(2 * graceTick)
	if !*isOver {
		t.Error("the period goes on after the job")
	}
}

func TestAGracePeriodWaitsOnlyForTheTransactionsThatWereOpen(t *testing.T) {
	h := startBroker(t, nil, withGracePeriod)
	c := h.connect("c", "c", "", nil)
	tx := c.begin("c", 1)
	isOver := h.beginGrace()
	h.advance(5 * time.Second)
	if *isOver {
		t.Fatal("the period has ended during a transaction")
	}
	c.begin("c", 2)
	c.mustDo(&message.TransactionInfo{ID: tx, Type: message.CommitOnePhase})
	h.advance(graceTick)
	if !*isOver {
		t.Error("the period waits for a later transaction")
	}
}
