package broker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
)

// recovered returns the result of an XA recover.
func (g *testClient) recovered() (ids []message.TransactionID) {
	g.do(&message.TransactionInfo{Connection: g.conn.ID, Type: message.Recover})
	for _, s := range g.received {
		if r, ok := s.(*message.Response); ok && r.Correlation == g.lastCommand &&
			r.Shape == message.DataArrayResponse {
			ids = r.Array
		}
	}
	return ids
}

// received returns the sequences that new consumers get from "in", from "out" and from the durable
// subscription, separated by semicolons.
func (h *testBroker) received() string { return strings.ReplaceAll(h.receivedMarked(), "*", "") }

// receivedMarked is like received, and marks redeliveries with *.
func (h *testBroker) receivedMarked() string {
	h.t.Helper()
	var out []string
	for _, q := range []string{"in", "out"} {
		g := h.connect("seer", "seer", "", nil)
		g.consumeWith("seer", queueNamed(q), 100, "")
		out = append(out, deliveredSequences(g))
		g.do(&message.RemoveInfo{Object: message.ConnectionID("seer"),
			LastDelivered: message.LastDeliveredUnset})
		g.Gone()
		h.run()
	}
	r := h.subscribe("c", "s", "T", nil)
	out = append(out, deliveredSequences(r.testClient))
	r.leave()
	return strings.Join(out, "; ")
}

// sortEachList sorts the sequences within each part of a result of received.
func sortEachList(seen string) string {
	lists := strings.Split(seen, "; ")
	for i, list := range lists {
		one := strings.Fields(list)
		slices.Sort(one)
		lists[i] = strings.Join(one, " ")
	}
	return strings.Join(lists, "; ")
}

// wantNoBranches checks that no branch is left, closes all connections and checks the accounts.
func (h *testBroker) wantNoBranches(what string) {
	h.t.Helper()
	stats := h.b.transactions.Stats()
	if n := stats.Branches + stats.Preparing + len(h.b.transactions.Prepared()); n != 0 {
		h.t.Errorf("%s: %d branches are left", what, n)
	}
	for _, x := range h.storedHeaders(false) {
		if x.Prepared != nil {
			h.t.Errorf("%s: branch %s is left in the store", what, x.Prepared.ID)
		}
	}
	h.dropConnections()
	h.run()
	if err := h.checkAccounts(); err != nil {
		h.t.Errorf("%s: %v", what, err)
	}
}

// dropConnections closes the sockets of all connections.
func (h *testBroker) dropConnections() {
	for _, c := range slices.Clone(h.b.conns.All()) {
		h.b.connections[c].Gone()
	}
}

// closeUnseen closes the connection, if it is open, without marking its messages as redelivered.
func (r *durableClient) closeUnseen() {
	r.submit(&message.RemoveInfo{Object: r.conn.ID, LastDelivered: message.LastDeliveredUnset})
	r.Gone()
	r.h.run()
}

func TestPreparedBranchWaitsForItsOutcome(t *testing.T) {
	for _, way := range []string{"at once", "its connection is lost", "stop", "crash", "crash twice"} {
		for _, commits := range []bool{true, false} {
			h, c := startWithPreparedBranch(t)
			what := fmt.Sprintf("%s, commit %v", way, commits)
			switch way {
			case "stop":
				c.closeUnseen()
				h.stop()
				h = h.crashAndRestart()
			case "crash", "crash twice":
				h = h.crashAndRestart()
				if way == "crash twice" {
					h = h.crashAndRestart()
				}
			case "its connection is lost":
				c.closeUnseen()
			}
			m := h.connect("m", "m", "", nil)
			if ids := m.recovered(); !slices.Equal(ids, []message.TransactionID{xid(1)}) {
				t.Errorf("%s: recovered %v", what, ids)
			}
			for q, want := range map[string]int64{"in": 3, "out": 0} {
				d := h.b.dests.Find(queueNamed(q))
				if d != nil && d.Queue.Len()+d.Queue.Withheld() != want {
					t.Errorf("%s: %d messages are in %s, want %d", what, d.Queue.Len(), q, want)
				}
				if e := m.do(&message.DestinationInfo{Destination: queueNamed(q), Timeout: 1,
					Op: message.RemoveDestination}); (e != nil) != (q == "in") {
					t.Errorf("%s: the removal of %s returned %v", what, q, e)
				}
			}
			if way != "at once" {
				if got := h.received(); got != "3; ; 22" {
					t.Errorf("%s: before the outcome clients receive %q", what, got)
				}
			}
			if commits {
				m.xaSteps(xid(1), commit2, "ok", commit2, "-4")
			} else {
				m.xaSteps(xid(1), rollback, "ok", rollback, "-4")
			}
			c.closeUnseen()
			if ids := m.recovered(); len(ids) != 0 {
				t.Errorf("%s: recovered %v after the outcome", what, ids)
			}
			want := "3; 11 12; 13 22"
			if !commits {
				want = "1 2 3; ; 21 22"
			}
			for _, when := range []string{"after", "and after a restart"} {
				if got := sortEachList(h.received()); got != want {
					t.Errorf("%s: %s the outcome clients receive %q, want %q", what, when, got, want)
				}
				h.wantNoBranches(what)
				h = h.crashAndRestart()
			}
		}
	}
}

// The broker crashes at every step of a prepare, a commit and a rollback.
func TestBranchIsAtomicAcrossCrash(t *testing.T) {
	for _, commits := range []bool{true, false} {
		h, c := startWithPreparedBranch(t)
		c.xaSteps(xid(2), begin, "ok")
		c.sendTx(xid(2), queueNamed("out"), 31)
		c.sendTx(xid(2), queueNamed("out"), 32)
		how := message.CommitTwoPhase
		if !commits {
			how = message.Rollback
		}
		for _, s := range []struct {
			tx  message.TransactionID
			how message.TransactionType
		}{{xid(2), prepare}, {xid(1), how}, {xid(2), how}} {
			c.lastCommand++
			cmd := &message.TransactionInfo{Connection: "c", ID: s.tx, Type: s.how}
			cmd.CommandID, cmd.ResponseRequired = c.lastCommand, true
			c.Handle(cmd)
			for more := true; more; more = h.runOne() {
				answered := c.answered(c.lastCommand)
				x := h.crashAndRestart()
				x.wantAtomic(s.tx, s.how, answered)
			}
		}
	}
}

// wantAtomic checks branches 1 and 2 after a crash during step how of branch tx.
func (h *testBroker) wantAtomic(tx message.TransactionID, how message.TransactionType,
	answered bool) {
	h.t.Helper()
	m := h.connect("m", "m", "", nil)
	is := slices.Contains(m.recovered(), tx)
	if answered && is != (how == prepare) {
		h.t.Errorf("step %d of %s was answered; prepared: %v", how, tx, is)
	}
	for _, id := range m.recovered() {
		m.xaSteps(id, commit2, "ok")
	}
	want := "11 12"
	if tx == xid(2) {
		want = "31 32"
	}
	got := h.received()
	in := strings.Contains(got, want)
	switch {
	case !in && (strings.Contains(got, want[:2]) || strings.Contains(got, want[3:])):
		h.t.Errorf("only a part of %s took effect: %s", tx, got)
	case is && !in:
		h.t.Errorf("%s was prepared and committed, but clients receive %s", tx, got)
	case answered && how == rollback && in:
		h.t.Errorf("%s was rolled back, but clients receive %s", tx, got)
	case answered && how == commit2 && !in:
		h.t.Errorf("%s was committed, but clients receive %s", tx, got)
	}
	h.wantNoBranches("after a crash")
}

func TestXAStepsOutOfOrderAreRefused(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	q := queueNamed("q")
	g.xaSteps(xid(1), commit1, "-4", commit2, "-4", rollback, "-4", message.Forget, "-4", end, "ok",
		prepare, "java.lang.IllegalStateException")
	g.xaSteps(xid(1), begin, "ok", begin, "ok", prepare, "vote 3", commit2, "-4")
	g.xaSteps(xid(1), begin, "ok", commit1, "ok", rollback, "-4")
	g.xaSteps(xid(1), begin, "ok", rollback, "ok", rollback, "-4")
	g.xaSteps(xid(1), begin, "ok")
	g.sendTx(xid(1), q, 1)
	g.xaSteps(xid(1), begin, "ok", commit2, "-6", message.TransactionType(9), "-5", commit1, "ok")
	g.xaSteps(xid(2), begin, "ok")
	g.sendTx(xid(2), q, 2)
	g.xaSteps(xid(2), prepare, "vote 0", prepare, "vote 0", begin, "ok")
	if e := g.trySendTx(xid(2), q, 3); e == nil || !strings.HasSuffix(e.Message, "xaErrorCode:-6") {
		t.Errorf("a send in a prepared branch returned %v", e)
	}
	g.xaSteps(xid(2), message.Forget, "ok", commit2, "-4")
	if e := g.trySendTx(xid(2), q, 3); e == nil || !strings.HasSuffix(e.Message, "xaErrorCode:-4") {
		t.Errorf("a send in an unknown branch returned %v", e)
	}
	if n := h.b.dests.Find(q).Queue.Len(); n != 1 {
		t.Errorf("%d messages are queued, want 1", n)
	}
	h.wantNoBranches("at the end")
}

func TestXABranchesAreBounded(t *testing.T) {
	h := startBroker(t, nil, nil)
	var g *testClient
	for n := range txn.MaxBranches {
		if n%txn.MaxPerConnection == 0 {
			id := fmt.Sprint("g", n)
			g = h.connect(id, id, "", nil)
		}
		c := &message.TransactionInfo{Connection: g.conn.ID, ID: xid(n), Type: message.Begin}
		g.Handle(c)
	}
	g.xaSteps(xid(txn.MaxBranches), begin, "-3")
	g.xaSteps(xid(1), begin, "ok")
	h.dropConnections()
	g = h.connect("g", "g", "", nil)
	long := xid(1)
	long.Branch = strings.Repeat("b", txn.MaxXidBytes+1)
	g.xaSteps(long, begin, "-5")
	for n := range txn.MaxPerConnection {
		g.Handle(&message.TransactionInfo{Connection: "g", ID: xid(n), Type: message.Begin})
	}
	g.xaSteps(xid(txn.MaxPerConnection), begin, "-3")
	if n := h.b.rt.Counts.Reasons[message.TransactionLimit]; n != 2 {
		t.Errorf("%d refusals are counted, want 2", n)
	}
	g.Gone()
	h.wantNoBranches("all disconnected")
}

func TestOpenBranchEndsWithConnectionThatBeganIt(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	a, b := h.connect("a", "a", "", nil), h.connect("b", "b", "", nil)
	for n := range int64(2) {
		a.produce("a", q, n+1)
	}
	a.xaSteps(xid(1), begin, "ok")
	b.xaSteps(xid(1), begin, "ok")
	c := b.consume("b", q)
	b.ack(c, q, b.delivered[0], message.StandardAck, xid(1))
	b.sendTx(xid(1), queueNamed("out"), 3)
	b.do(&message.RemoveInfo{Object: message.ConnectionID("b"),
		LastDelivered: message.LastDeliveredUnset})
	b.Gone()
	h.run()
	if n := h.b.dests.Find(q).Queue.Pending(); n != 1 {
		t.Errorf("%d messages are pending, want only the one that the branch has not acknowledged", n)
	}
	a.Gone()
	h.run()
	if got := h.connect("m", "m", "", nil).xaStep(xid(1), commit1); got != "-4" {
		t.Errorf("the commit of the rolled-back branch returned %s", got)
	}
	if got := h.redeliveryCounts(q); !slices.Equal(got, []int32{0, 1}) && !slices.Equal(got,
		[]int32{1, 0}) {
		t.Errorf("the redelivery counts are %v", got)
	}
	h.wantNoBranches("its connection is gone")
}

func TestFailoverClientCanReplayPreparedBranch(t *testing.T) {
	h, _ := startWithPreparedBranch(t)
	g := &testClient{h: h}
	g.Connection = h.b.Connect(g, Remote{Address: "test"}, nil)
	g.do(&message.ConnectionInfo{ID: "c", ClientID: "c", FailoverReconnect: true})
	g.do(&message.SessionInfo{ID: message.SessionID{Connection: "c", Value: 1}})
	g.xaSteps(xid(1), begin, "ok")
	if e := g.trySendTx(xid(1), queueNamed("out"), 11); e != nil {
		t.Errorf("a send that is repeated returned %v", e)
	}
	c := g.consume("c", queueNamed("in"))
	g.ack(c, queueNamed("in"), message.MessageID{Sequence: 1}, message.StandardAck, xid(1))
	g.xaSteps(xid(1), prepare, "vote 0", commit2, "ok")
	g.Gone()
	h.run()
	if got := sortEachList(h.received()); got != "3; 11 12; 13 22" {
		t.Errorf("clients receive %s", got)
	}
	h.wantNoBranches("it is committed")
}

func TestCommandsAreDeferredWhileBranchIsWritten(t *testing.T) {
	h := startBroker(t, nil, nil)
	g, q := h.connect("g", "g", "", nil), queueNamed("q")
	g.xaSteps(xid(1), begin, "ok")
	g.sendTx(xid(1), q, 1)
	at := g.lastCommand
	for _, how := range []message.TransactionType{prepare, prepare, commit2, commit2, rollback} {
		g.lastCommand++
		c := &message.TransactionInfo{Connection: "g", ID: xid(1), Type: how}
		c.CommandID, c.ResponseRequired = g.lastCommand, true
		g.Handle(c)
	}
	h.run()
	var got []string
	for n := at + 1; n <= g.lastCommand; n++ {
		got = append(got, g.xaOutcome(n, nil))
	}
	if want := []string{"vote 0", "vote 0", "ok", "ok", "-4"}; !slices.Equal(got, want) {
		t.Errorf("the command returned %v, want %v", got, want)
	}
	g.xaSteps(xid(2), begin, "ok")
	g.sendTx(xid(2), q, 2)
	for range txn.MaxDeferred + 5 {
		c := &message.TransactionInfo{Connection: "g", ID: xid(2), Type: prepare}
		c.CommandID, c.ResponseRequired = 9999, true
		g.Handle(c)
	}
	if got := g.xaOutcome(9999, nil); got != "-6" {
		t.Errorf("the %dth command returned %s", txn.MaxDeferred+2, got)
	}
	h.run()
	g.xaSteps(xid(2), rollback, "ok")
	h.wantNoBranches("at the end")
}

// An empty branch is finished by its prepare. As in ActiveMQ, a branch that has acknowledged a
// topic message is not empty, although nothing is left to commit.
func TestEmptyBranchVotesReadOnly(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	g.xaSteps(xid(1), begin, "ok", end, "ok", prepare, "vote 3")
	id := g.consume("g", topicNamed("t"))
	g.produce("g", topicNamed("t"), 1)
	g.xaSteps(xid(2), begin, "ok")
	g.ack(id, topicNamed("t"), g.delivered[0], message.StandardAck, xid(2))
	g.xaSteps(xid(2), end, "ok", prepare, "vote 0", commit2, "ok")
	h.wantNoBranches("acknowledged")
}

// Otherwise a crash would restore the branch with a message that a peer already has.
func TestMessageOfPreparedBranchIsForwardedOnlyAfterDurableRollback(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 1)
	g, e := h.connect("g", "g", "", nil), &testBridge{}
	id := g.consume("g", queueQ)
	g.xaSteps(xid(1), begin, "ok")
	g.ack(id, queueQ, g.delivered[0], message.StandardAck, xid(1))
	g.xaSteps(xid(1), end, "ok", prepare, "vote 0")
	g.do(&message.RemoveInfo{Object: id})
	h.subscribeBridge("ID:peer", queueQ, e)
	g.produce("g", queueQ, 2) // also makes the forwarding mark for the peer durable
	g.submit(&message.TransactionInfo{ID: xid(1), Type: message.Rollback})
	h.b.EndIteration()
	if len(e.forwarded) != 1 {
		t.Errorf("%d forwards while the rollback is being written, want only the other message",
			len(e.forwarded))
	}
	h.run()
	if len(e.forwarded) != 2 {
		t.Errorf("%d forwards after the rollback, want both", len(e.forwarded))
	}
}

// A branch is rolled back after an open consumer has acknowledged a message in it. If the
// consumer's own client asked for the rollback, that client redelivers the message. Otherwise the
// broker does, with a higher redelivery count, and continues with later messages.
func TestRollbackUnknownToConsumerRedelivers(t *testing.T) {
	q := queueNamed("in")
	for who, want := range map[string]struct {
		got  string
		left int // in flight
	}{
		"its client":                       {"1 2", 1},
		"another connection":               {"1 2 1* 3", 0},
		"the operator":                     {"1 2 1* 3", 0},
		"the loss of its first connection": {"1 2 1* 3", 0},
	} {
		h := startBroker(t, nil, nil)
		c, m := h.connect("c", "c", "", nil), h.connect("m", "m", "", nil)
		for n := range int64(2) {
			c.produce("c", q, n+1)
		}
		id := c.consumeWith("c", q, 1, "")
		m.xaSteps(xid(1), begin, "ok")
		c.ack(id, q, c.delivered[0], message.StandardAck, xid(1))
		if who != "the loss of its first connection" {
			c.xaSteps(xid(1), prepare, "vote 0")
		}
		done := 1
		settle := func() {
			for ; done < len(c.delivered); done++ {
				c.ack(id, q, c.delivered[done], message.IndividualAck, message.TransactionID{})
			}
		}
		settle()
		switch who {
		case "its client":
			c.xaSteps(xid(1), rollback, "ok")
		case "another connection":
			m.xaSteps(xid(1), rollback, "ok")
		case "the operator":
			h.b.ForceXA(xid(1).String(), false, "", func(err error) {
				if err != nil {
					t.Error(err)
				}
			})
			h.run()
		default:
			m.Gone()
			h.run()
		}
		settle()
		c.produce("c", q, 3)
		settle()
		inFlight := h.b.dests.Find(q).Consumers[0].(*consumer.Consumer).Stats().InFlight
		if got, n := deliveredSequences(c), int(inFlight); got != want.got || n != want.left {
			t.Errorf("rollback by %s: the consumer received %s and has %d in flight, want %s and %d",
				who, got, n, want.got, want.left)
		}
		h.wantNoBranches(who)
	}
}

// The messages that a branch has acknowledged fill the memory. A connection that has joined or
// prepared the branch must be able to complete it, however many of its sends are blocked.
func TestConnectionIsNotPausedWhileItsBranchHoldsMemory(t *testing.T) {
	in, out := queueNamed("in"), queueNamed("out")
	for _, how := range []string{"prepared", "joined", "none"} {
		h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 2 << 20 })
		c, o := h.connect("c", "c", "", nil), h.connect("o", "o", "", nil)
		c.produce("c", queueNamed("x"), 0)
		for n := range int64(2) {
			c.do(c.newLargeMessage("c", in, n+1, 1<<20, false))
		}
		o.xaSteps(xid(1), begin, "ok")
		id := c.consumeWith("c", in, 10, "")
		if how != "none" {
			c.xaSteps(xid(1), begin, "ok")
		}
		for _, m := range c.delivered {
			c.ack(id, in, m, message.StandardAck, xid(1))
		}
		if how == "prepared" {
			c.xaSteps(xid(1), prepare, "vote 0")
		}
		c.do(&message.RemoveInfo{Object: id})
		for n := range int64(17) {
			c.submit(c.newLargeMessage("c", out, n+10, 1<<20, false))
		}
		h.run()
		waiting := h.b.ingress.Usage().Waiting
		if c.paused != (how == "none") || waiting < ingress.PauseBytes {
			t.Errorf("%s: paused: %v, with %d bytes of blocked sends", how, c.paused, waiting)
		}
		o.xaSteps(xid(1), rollback, "ok")
		h.wantNoBranches(how)
		if c.transactions.Any() || o.transactions.Any() {
			t.Errorf("%s: a connection still takes part in a completed branch", how)
		}
	}
}

func TestQueueIsNotRemovedWhileBranchPrepares(t *testing.T) {
	h := startBroker(t, nil, nil)
	q, c := queueNamed("in"), h.connect("c", "c", "", nil)
	c.produce("c", q, 1)
	id := c.consumeWith("c", q, 10, "")
	c.xaSteps(xid(1), begin, "ok")
	c.ack(id, q, c.delivered[0], message.StandardAck, xid(1))
	n := c.submit(&message.TransactionInfo{Connection: "c", ID: xid(1), Type: prepare})
	if err := h.b.dests.Find(q).Remove(true); message.KindOf(err) != message.IllegalState {
		t.Errorf("the removal returned %v", err)
	}
	h.run()
	if got := c.xaOutcome(n, nil); got != "vote 0" {
		t.Errorf("the prepare returned %s", got)
	}
	c.xaSteps(xid(1), commit2, "ok")
	if err := h.b.dests.Find(q).Remove(true); err != nil {
		t.Errorf("the removal after the commit returned %v", err)
	}
	h.wantNoBranches("its queue is removed")
}

// A send is blocked in a branch that another connection began. If the send is lost with its
// connection, the branch must not commit without it.
func TestLostBlockedSendMakesSharedBranchRollbackOnly(t *testing.T) {
	q := queueNamed("q")
	for _, cleanClose := range []bool{false, true} {
		h := startBroker(t, nil, withSmallMemory)
		a, b := h.connect("a", "a", "", nil), h.connect("b", "b", "", nil)
		a.Handle(a.newLargeMessage("a", q, 1, 2<<20, false))
		a.xaSteps(xid(1), begin, "ok")
		b.xaSteps(xid(1), begin, "ok")
		m := b.newLargeMessage("b", q, 2, 100, false)
		m.Transaction = xid(1)
		b.doBlocked(m)
		n := a.submit(&message.TransactionInfo{Connection: "a", ID: xid(1), Type: prepare})
		lost := int64(1)
		if cleanClose { // a clean close keeps its blocked sends
			lost = 0
			b.do(&message.RemoveInfo{Object: message.ConnectionID("b")})
			b.close("")
			h.run()
			a.do(&message.DestinationInfo{Destination: q, Timeout: 1, Op: message.RemoveDestination})
		} else {
			b.Gone()
			h.run()
		}
		if got := a.xaOutcome(n, nil); got != "100" {
			t.Errorf("clean close %v: the prepare returned %s", cleanClose, got)
		}
		if got := h.b.rt.Counts.Reasons[message.ConnectionGone]; got != lost {
			t.Errorf("clean close %v: %d lost sends are counted, want %d", cleanClose, got, lost)
		}
		h.wantNoBranches("its sender is gone")
	}
}

func TestUnsubscribeCountsMessagesHeldByBranch(t *testing.T) {
	for _, restarted := range []bool{true, false} {
		h, s := startWithPreparedBranch(t)
		if restarted {
			h = h.crashAndRestart()
		} else {
			s.leave()
		}
		c := h.connect("x", "c", "", nil)
		if e := c.do(&message.RemoveSubscriptionInfo{SubscriptionName: "s"}); e != nil {
			t.Fatal(e)
		}
		if n := h.b.rt.Counts.Reasons[message.Unsubscribed]; n != 2 {
			t.Errorf("restarted %v: %d messages are counted, want 2", restarted, n)
		}
		last := h.events[len(h.events)-1]
		for _, e := range h.events {
			if e.Kind == event.SubscriptionRemoved {
				last = e
			}
		}
		if !strings.Contains(last.Text, "2 messages pending for it are deleted; prepared"+
			" transactions, for example "+xid(1).String()+", have acknowledged 1 of them") {
			t.Errorf("restarted %v: logged as %q", restarted, last.Text)
		}
		c.xaSteps(xid(1), commit2, "ok")
		h.wantNoBranches("its subscription is gone")
	}
}

func TestRollbackFromConsumersProcessDoesNotRedeliver(t *testing.T) {
	const own = "ID:a-host-4001-1700-1:1"
	for _, x := range []struct {
		manager string
		asks    bool
		got     string
	}{
		{"ID:a-host-4001-1700-3:2", true, "1"},
		{"ID:a-host-4001-1700-3:2", false, "1 1*"},
		{"ID:a-host-4002-1700-1:1", true, "1 1*"},
	} {
		h := startBroker(t, nil, nil)
		c, m := h.connect(own, "c", "", nil), h.connect(x.manager, "m", "", nil)
		id := c.consume(own, queueQ)
		c.produce(own, queueQ, 1)
		m.xaSteps(xid(1), begin, "ok")
		c.ack(id, queueQ, c.delivered[0], message.StandardAck, xid(1))
		if x.asks {
			m.xaSteps(xid(1), rollback, "ok")
		}
		m.Gone()
		h.run()
		if deliveredSequences(c) != x.got {
			t.Errorf("%+v: the consumer gets %s", x, deliveredSequences(c))
		}
	}
}

// A refused asynchronous command makes a branch rollback-only if its connection takes part in the
// branch. Otherwise it has no effect on the branch.
func TestRefusedCommandOfNonParticipantLeavesBranchIntact(t *testing.T) {
	in, out, secret := queueNamed("in"), queueNamed("out"), queueNamed("secret")
	send := func(eve *testClient, d message.Destination, n int64) {
		m := eve.newMessage("e", d, n)
		m.Transaction = xid(1)
		eve.Handle(m)
	}
	for what, refuse := range map[string]func(eve *testClient){
		"a denied send":           func(eve *testClient) { send(eve, secret, 1) },
		"a send to an empty name": func(eve *testClient) { send(eve, queueNamed(""), 1) },
		"a send above the frame limit": func(eve *testClient) {
			eve.Handle(&message.Oversized{Message: &message.Message{Transaction: xid(1),
				Destination: out}, Cause: errors.New("too large")})
		},
		"an acknowledgement of an unknown message": func(eve *testClient) {
			id := eve.consume("e", in)
			eve.Handle(&message.MessageAck{Consumer: id, Destination: in, HasLast: true,
				Type: message.StandardAck, Transaction: xid(1), Count: 1,
				Last: message.MessageID{Sequence: 77}})
		},
		"a send above the limit": func(eve *testClient) {
			send(eve, out, 1)
		},
	} {
		for _, part := range []string{"none", "joined", "sent"} {
			_, change := withRules("amy all >", "eve all in", "eve all out", "eve all more")
			h := startBroker(t, nil, func(o *Options) {
				change(o)
				if what == "a send above the limit" { // the sends below use it up
					o.MaxUncommitted = map[string]int{"none": 1, "joined": 1, "sent": 2}[part]
				}
			})
			amy, eve := h.connect("a", "a", "amy", nil), h.connect("e", "e", "eve", nil)
			for n := range int64(2) {
				amy.produce("a", in, n+1)
			}
			amy.xaSteps(xid(1), begin, "ok")
			amy.sendTx(xid(1), out, 11)
			switch part {
			case "joined":
				eve.xaSteps(xid(1), begin, "ok")
			case "sent":
				eve.sendTx(xid(1), queueNamed("more"), 12)
			}
			eve.do(&message.ProducerInfo{ID: message.ProducerID{Connection: "e", Session: 1, Value: 1}})
			refuse(eve)
			h.run()
			got := amy.xaStep(xid(1), commit1)
			if rolledBack := got != "ok"; rolledBack != (part != "none") {
				t.Errorf("%s, eve's part: %s: the commit returned %s", what, part, got)
			}
		}
	}
}

// After a failover a client resends into its prepared branch. Only messages that the branch already
// has are accepted, and no destination is created.
func TestPreparedBranchAcceptsOnlyKnownResends(t *testing.T) {
	_, change := withRules("boss all >", "boss all topic://>", "amy all MINE")
	for _, restarted := range []bool{false, true} {
		for _, c := range []struct {
			d    message.Destination
			n    int64
			user string
			want string // the exception's class or XA code
		}{
			{queueNamed("MINE"), 2, "amy", ""},
			{topicNamed("MINE"), 2, "boss", ""}, // does not exist
			{queueNamed("MINE"), 3, "amy", "-6"},
			{queueNamed("SECRET"), 2, "amy", "java.lang.SecurityException"},
			{queueNamed("MINE,SECRET"), 2, "amy", "java.lang.SecurityException"},
			{message.Destination{}, 2, "boss", "javax.jms.InvalidDestinationException"},
			{queueNamed(""), 2, "boss", "javax.jms.InvalidDestinationException"},
			{queueNamed(","), 2, "boss", "javax.jms.InvalidDestinationException"},
			{queueNamed(strings.Repeat("x", dest.MaxNameBytes+1)), 2, "boss",
				"javax.jms.InvalidDestinationException"},
		} {
			h := startBroker(t, nil, change)
			g := h.connect("g", "g", c.user, nil)
			g.produce("g", queueNamed("MINE"), 1)
			g.xaSteps(xid(1), begin, "ok")
			g.sendTx(xid(1), queueNamed("MINE"), 2)
			g.xaSteps(xid(1), prepare, "vote 0")
			want := c.want
			if restarted {
				h = startBroker(t, h.disk.CrashClone(0), change)
				g = h.connect("g", "g", c.user, nil)
				g.do(&message.ProducerInfo{ID: message.ProducerID{Connection: "g", Session: 1, Value: 1}})
			}
			g.conn.Info.FailoverReconnect = true
			before := len(h.b.dests.All())
			got := ""
			if e := g.trySendTx(xid(1), c.d, c.n); e != nil {
				got = g.xaOutcome(0, e)
			}
			if got != want || len(h.b.dests.All()) != before {
				t.Errorf("restarted %v, message %d to %.20s by %s: created %d destinations and returned %q,"+
					" want %q", restarted, c.n, c.d, c.user, len(h.b.dests.All())-before, got, want)
			}
			if n := h.b.rt.Counts.Reasons[message.DuplicateMessage]; n > 0 != (want == "") {
				t.Errorf("message %d to %.20s: %d duplicates are counted", c.n, c.d, n)
			}
			g.xaSteps(xid(1), rollback, "ok")
			if n := h.b.transactions.Stats().KnownIDs; n != 0 {
				t.Errorf("%d message ids are remembered after the rollback", n)
			}
		}
	}
}

// prepareSends prepares branch 1 with n large messages.
func prepareSends(p *testClient, d message.Destination, n int64) {
	p.xaSteps(xid(1), begin, "ok")
	largeTx{p, xid(1)}.sendLarge(d, 1, n)
	p.xaSteps(xid(1), prepare, "vote 0")
}

// The client has not learned of the commit and replays the branch. Another connection commits it.
func TestBranchReplayedByFailoverIsDeliveredOnce(t *testing.T) {
	for _, d := range []message.Destination{queueQ, topicNamed("t")} {
		for _, c := range []struct {
			sends   int64
			crashed bool
		}{{2, false}, {2, true}, {40, false}, {40, true}} {
			h := startBroker(t, nil, nil)
			h.addSlowSubscriber(topicNamed("t"))
			for _, again := range []bool{false, true} {
				h = h.crashAndRestart()
				prepareSends(h.connectFailover("g", again), d, c.sends)
				if c.crashed {
					h = h.crashAndRestart()
				}
				h.connect("m", "m", "", nil).xaSteps(xid(1), commit2, "ok")
			}
			if n := h.b.rt.Counts.Duplicates; n != c.sends {
				t.Errorf("%s, %+v: %d duplicates are detected", d, c, n)
			}
		}
	}
}

func TestALargePreparedBranchTellsANewSendFromAResend(t *testing.T) {
	const sends = 40
	h := startBroker(t, nil, nil)
	prepareSends(h.connectFailover("g", false), queueQ, sends)
	h = h.crashAndRestart()
	g := h.connectFailover("g", true)
	resent, added := g.newMessage("g", queueQ, sends), g.newMessage("g", queueQ, sends+1)
	resent.Transaction = xid(1)
	added.Transaction = xid(1)
	resend, newSend := g.submit(resent), g.submit(added)
	g.xaSteps(xid(1), commit2, "ok") // it arrives during the read
	if got := g.response(resend); got == nil || got.Exception != nil {
		t.Errorf("answer to the resend = %+v, want a confirmation", got)
	}
	if got := g.response(newSend); got == nil || got.Exception == nil {
		t.Errorf("answer to the new send = %+v, want a refusal", got)
	}
	h.wantQueueSize(queueQ, sends)
}

func TestStopLeavesBranchPreparedIfDedupReadFails(t *testing.T) {
	h := startBroker(t, nil, nil)
	prepareSends(h.connectFailover("g", false), queueQ, 1)
	h = h.crashAndRestart()
	m := h.connect("m", "m", "", nil)
	n := m.submit(&message.TransactionInfo{ID: xid(1), Type: commit2})
	for !slices.ContainsFunc(h.b.dests.All(), h.b.ingress.Loading) && h.runOne() {
	}
	h.failingReads = 1 << 30
	h.stop()
	if left := h.crashAndRestart().b.transactions.Prepared(); m.response(n) != nil || len(left) != 1 {
		t.Errorf("the command returned %s; prepared: %v", m.xaOutcome(n, nil), left)
	}
}
