package broker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

func TestFullStoreFailsPrepareThatNeedsSpace(t *testing.T) {
	in, out := queueNamed("in"), queueNamed("out")
	for _, when := range []string{"full before", "refuses the batch", "something is held"} {
		h := startBroker(t, nil, nil)
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		c := g.consume("g", in)
		for n := range int64(3) {
			p.produce("p", in, n+1)
		}
		for n := range 2 {
			g.xaSteps(xid(n), begin, "ok")
			g.ack(c, in, g.delivered[n], message.StandardAck, xid(n))
		}
		g.sendTx(xid(0), out, 11)
		var got string
		switch when {
		case "full before":
			h.disk.SetCapacity(h.disk.Space().UsedBytes+90, 100)
			got = g.xaStep(xid(0), prepare)
		case "refuses the batch":
			got = g.xaOutcome(g.submitThenFillStore(&message.TransactionInfo{Connection: "g", ID: xid(0),
				Type: prepare}), nil)
		case "something is held":
			p.submitThenFillStore(p.newMessage("p", in, 4))
			g.ack(c, in, g.delivered[3], message.StandardAck, xid(1))
			got = g.xaStep(xid(1), prepare)
			g.xaSteps(xid(1), begin, "ok")
			g.ack(c, in, g.delivered[1], message.StandardAck, xid(1))
			g.xaSteps(xid(0), rollback, "ok")
		}
		if got != "107" {
			t.Errorf("%s: the prepare returned %s", when, got)
		}
		g.xaSteps(xid(0), commit2, "-4")
		g.xaSteps(xid(1), prepare, "vote 0", commit2, "ok")
		h.disk.SetCapacity(0, 0)
		h.advance(5 * time.Second)
		g.Gone()
		h.run()
		if d := h.b.dests.Find(out); d != nil && d.Queue.Len() != 0 {
			t.Errorf("%s: %d messages of the branch took effect", when, d.Queue.Len())
		}
		want := 2
		if when == "something is held" {
			want = 3
		}
		if got := h.redeliveryCounts(in); len(got) != want {
			t.Errorf("%s: %d messages are left, want %d", when, len(got), want)
		}
		h.wantNoBranches(when)
	}
}

func TestCommitOfPreparedBranchWaitsForSpace(t *testing.T) {
	h, c := startWithPreparedBranch(t)
	c.closeUnseen()
	h = h.crashAndRestart()
	h.disk.SetCapacity(1, 1000)
	m := h.connect("m", "m", "", nil)
	if got := m.xaStep(xid(1), commit2); got != "nothing" {
		t.Errorf("without space the commit returned %s", got)
	}
	n := m.lastCommand
	if ids := h.crashAndRestart().connect("m", "m", "", nil).recovered(); len(ids) != 1 {
		t.Error("a crash while the commit waits loses the branch")
	}
	if d := h.b.dests.Find(queueNamed("out")); d.Queue.Pending() != 0 || d.Queue.Len() != 2 {
		t.Error("the messages of the waiting commit are visible, or missing from the queue")
	}
	h.disk.SetCapacity(0, 0)
	h.advance(5 * time.Second)
	if got := m.xaOutcome(n, nil); got != "ok" {
		t.Errorf("with space the commit returned %s", got)
	}
	if got := h.received(); got != "3; 11 12; 22 13" {
		t.Errorf("clients receive %s", got)
	}
	h.wantNoBranches("it is committed")
}

func TestFailedSendMakesBranchRollbackOnly(t *testing.T) {
	for _, how := range []message.TransactionType{prepare, commit1} {
		h := startBroker(t, nil, nil)
		g := h.connect("g", "g", "", nil)
		g.xaSteps(xid(1), begin, "ok")
		g.sendTx(xid(1), queueNamed("q"), 1)
		m := g.newMessage("g", message.Destination{Kind: message.TempQueue, Name: "x:1"}, 2)
		m.Transaction = xid(1)
		g.Handle(m)
		g.xaSteps(xid(1), how, "100", rollback, "-4")
		h.wantNoBranches("a send failed")
	}
}

func TestPrepareWaitsForBlockedSends(t *testing.T) {
	for _, what := range []string{"space is freed", "rollback", "its connection is lost"} {
		h := startBroker(t, nil, withSmallMemory)
		q := queueNamed("q")
		g, m := h.connect("g", "g", "", nil), h.connect("m", "m", "", nil)
		m.Handle(m.newLargeMessage("m", q, 1, 2<<20, false))
		g.xaSteps(xid(1), begin, "ok")
		x := g.newLargeMessage("g", q, 2, 100, false)
		x.Transaction = xid(1)
		g.Handle(x)
		if got := m.xaStep(xid(1), prepare); got != "nothing" {
			t.Errorf("%s: the prepare returned %s", what, got)
		}
		n := m.lastCommand
		m.xaSteps(xid(1), prepare, "-6", commit1, "-6")
		want := "-4"
		switch what {
		case "space is freed":
			c := m.consume("m", q)
			m.ack(c, q, m.delivered[0], message.StandardAck, message.TransactionID{})
			h.advance(5 * time.Second)
			want = "vote 0"
		case "rollback":
			m.xaSteps(xid(1), rollback, "ok")
		default:
			g.Gone()
			h.run()
		}
		if got := m.xaOutcome(n, nil); got != want {
			t.Errorf("%s: the prepare returned %s, want %s", what, got, want)
		}
		if want == "vote 0" {
			m.xaSteps(xid(1), rollback, "ok")
		}
		h.wantNoBranches(what)
	}
}

func TestPreparedBranchesAreReported(t *testing.T) {
	h, c := startWithPreparedBranch(t)
	c.closeUnseen()
	for range 2 {
		h.advance(time.Minute)
		all := h.b.Status().Transactions
		if len(all) != 1 || all[0].ID != xid(1).String() || all[0].Sends != 3 || all[0].Acks != 3 ||
			all[0].Since < time.Minute {
			t.Errorf("the status has %+v", all)
		}
		e := h.explain(queueNamed("in"))
		i := slices.IndexFunc(e.Rows, func(r inspect.ExplainRow) bool {
			return r.Reason == message.InTransaction
		})
		if i < 0 || e.Rows[i].Count != 2 || e.Rows[i].Who != xid(1).String()+" (prepared)" {
			t.Errorf("explained by %+v", e.Rows)
		}
		id := message.MessageID{Sequence: 2,
			Producer: message.ProducerID{Connection: "c", Session: 1, Value: 1}}
		var x *inspect.Explanation
		h.b.Explain(queueNamed("in"), &id, func(e *inspect.Explanation) { x = e })
		h.run()
		if !x.Found || len(x.Rows) != 1 || x.Rows[0].Reason != message.InTransaction {
			t.Errorf("one acknowledged message is explained by %+v", x)
		}
		if w := h.waitsOf(queueNamed("in")); slices.Contains(w, message.InTransaction) !=
			(h.b.dests.Find(queueNamed("in")).Queue.Withheld() > 0) {
			t.Errorf("the wait reasons of the queue are %v", w)
		}
		h = h.crashAndRestart()
	}
	if n := len(h.events); n == 0 || h.events[0].Kind != event.XARecovered ||
		!strings.Contains(h.events[0].Text, "holds 3 sent and 3 acknowledged messages") {
		t.Errorf("the start logged %v", h.events)
	}
	var got []error
	note := func(err error) { got = append(got, err) }
	h.b.ForceXA("XID:none", true, "", note)
	h.b.ForceXA(xid(1).String(), true, "", note)
	h.b.ForceXA(xid(1).String(), true, "", note)
	h.run()
	if len(got) != 3 || message.KindOf(got[0]) != message.NotFound ||
		message.KindOf(got[1]) != message.IllegalState || got[2] != nil {
		t.Errorf("the forced commits returned %v", got)
	}
	h.wantNoBranches("after a forced commit")
}

func TestRecoveredBranchesFollowStrategy(t *testing.T) {
	for s, want := range map[txn.RecoveredStrategy]string{txn.CommitRecovered: "3*; 11 12; 22* 13",
		txn.RollbackRecovered: "1* 2* 3*; ; 21* 22*"} {
		h, _ := startWithPreparedBranch(t)
		h = startBroker(t, h.disk.CrashClone(0), func(o *Options) { o.Recovered = s })
		h.run()
		if got := h.receivedMarked(); got != want {
			t.Errorf("strategy %d: clients receive %s, want %s", s, got, want)
		}
		h.wantNoBranches("the strategy")
	}
}

func TestBranchWithUndecodableMessageIsNotCommitted(t *testing.T) {
	h, _ := startWithPreparedBranch(t)
	h = h.crashAndRestart()
	h.run() // the reads of the start, which identify what the branch has acknowledged
	h.unreadableSeqs = map[store.Seq]bool{2: true}
	h.failingReads = 1 // and the commit's first read fails
	m := h.connect("m", "m", "", nil)
	if got := m.xaStep(xid(1), commit2); got != "nothing" {
		t.Fatalf("the commit returned %s", got)
	}
	n := m.lastCommand
	h.advance(2 * time.Second)
	h.unreadableSeqs = nil
	if got := m.xaOutcome(n, nil); got != "-3" || h.b.rt.Counts.Reasons[message.Unreadable] == 0 {
		t.Fatalf("the commit returned %s, counted %v", got, h.b.rt.Counts.Reasons)
	}
	if all := h.b.transactions.Prepared(); len(all) != 1 || all[0].Lost != 1 || all[0].Sends != 2 {
		t.Errorf("prepared: %+v", all)
	}
	m.xaSteps(xid(1), commit2, "-3", rollback, "ok")
	if got := h.receivedMarked(); got != "1* 2* 3*; ; 21* 22*" {
		t.Errorf("clients receive %s", got)
	}
	h.wantNoBranches("it is rolled back")
}

// Where the disk gives nothing of what a branch sent, its commit would lose what a repair may find.
func TestBranchInDamagedRangeStaysPrepared(t *testing.T) {
	h, _ := startWithPreparedBranch(t)
	h = h.crashAndRestart()
	headers := h.storedHeaders(false)
	branch := headers[slices.IndexFunc(headers,
		func(x store.Header) bool { return x.Prepared != nil })]
	h.disk.Damage(branch.ID, 2, 3)
	m := h.connect("m", "m", "", nil)
	tx := branch.Prepared.ID
	for range 2 {
		if got := m.xaStep(tx, commit2); got != "-3" {
			t.Fatalf("the commit returned %s", got)
		}
		var no error
		h.b.ForceXA(tx.String(), true, "", func(err error) { no = err })
		h.run()
		if message.KindOf(no) != message.Corrupt || !strings.Contains(no.Error(), "hopwire repair FILE") {
			t.Errorf("the forced commit returned %v", no)
		}
	}
	if n := len(h.b.transactions.Prepared()); n == 0 {
		t.Error("the branch is no longer prepared")
	}
	h.disk.Repair()
	if got := m.xaStep(tx, commit2); got != "ok" {
		t.Errorf("when it is repaired, the commit returned %s", got)
	}
	h.wantNoBranches("it is committed")
}

func TestBranchIsPreparedInMemoryWithoutStore(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.Persistent = false })
	g, q := h.connect("g", "g", "", nil), queueNamed("q")
	g.xaSteps(xid(1), begin, "ok")
	g.sendTx(xid(1), q, 1)
	g.xaSteps(xid(1), prepare, "vote 0")
	g.Gone()
	h.run()
	m := h.connect("m", "m", "", nil)
	if d := h.b.dests.Find(q); d != nil && d.Queue.Len() != 0 {
		t.Error("the message of a prepared branch is in its queue")
	}
	m.xaSteps(xid(1), commit2, "ok")
	if n := h.b.dests.Find(q).Queue.Len(); n != 1 {
		t.Errorf("%d messages are queued", n)
	}
	h.wantNoBranches("it is committed")
}

func TestTransactionAboveMaxUncommittedRollsBack(t *testing.T) {
	for _, tx := range []message.TransactionID{xid(1), {Connection: "g", Value: 1}} {
		h := startBroker(t, nil, func(o *Options) { o.MaxUncommitted = 2 })
		g := h.connect("g", "g", "", nil)
		g.xaSteps(tx, begin, "ok")
		g.sendTx(tx, queueNamed("q"), 1)
		g.sendTx(tx, queueNamed("q"), 2)
		e := g.trySendTx(tx, queueNamed("q"), 3)
		if e == nil || e.Class != "javax.jms.ResourceAllocationException" {
			t.Errorf("the third send in %s returned %v", tx, e)
		}
		if got := g.xaStep(tx, commit1); got == "ok" {
			t.Errorf("%s is committed", tx)
		}
		if n := h.b.rt.Counts.Reasons[message.TransactionLimit]; n != 1 {
			t.Errorf("%d refusals are counted", n)
		}
		if d := h.b.dests.Find(queueNamed("q")); d != nil && d.Queue.Len() > 0 {
			t.Errorf("%d messages of %s took effect", d.Queue.Len(), tx)
		}
		h.wantNoBranches("it had too many sends")
	}
}

// startWithIncompleteBranch returns a broker after a repair that has lost the last message of its
// prepared branch.
func startWithIncompleteBranch(t *testing.T) *testBroker {
	t.Helper()
	h, _ := startWithPreparedBranch(t)
	disk := h.disk.CrashClone(0)
	headers, err := disk.Headers()
	if err != nil {
		t.Fatal(err)
	}
	var ops []store.Op
	for _, was := range headers {
		if was.Prepared == nil {
			continue
		}
		now := was
		now.ID, now.Prepared.Lost = 1<<40, 1
		page, err := disk.Page(store.PageRequest{Dest: was.ID, From: 1, To: 3, Count: 10})
		if err != nil {
			t.Fatal(err)
		}
		ops = []store.Op{{Kind: store.DropDestination, Dest: was.ID},
			{Kind: store.PutHeader, Header: &now}}
		for _, s := range page {
			ops = append(ops, store.Op{Kind: store.PutMessage, Dest: now.ID, Seq: s.Seq,
				Message: s.Message})
		}
	}
	if err := disk.Apply([]*store.Batch{{Ops: ops}}); err != nil || len(ops) != 4 {
		t.Fatal(len(ops), err)
	}
	return startBroker(t, disk.CrashClone(0), nil)
}

// A branch that has lost a message is reported. Neither a transaction manager nor an operator can
// commit it, because that would not be atomic. It can be rolled back.
func TestIncompleteBranchIsNotCommitted(t *testing.T) {
	h := startWithIncompleteBranch(t)
	all := h.b.Status().Transactions
	if len(all) != 1 || all[0].Lost != 1 || all[0].Sends != 2 || all[0].Acks != 3 {
		t.Errorf("the status has %+v", all)
	}
	found := ""
	for _, e := range h.events {
		if e.Kind == event.XARecovered {
			found = e.Text
		}
	}
	if !strings.Contains(found, "can only be rolled back, because 1 of its sent messages are lost") {
		t.Errorf("the start logged %q", found)
	}
	m := h.connect("m", "m", "", nil)
	m.xaSteps(xid(1), commit2, "-3", commit1, "-3")
	var forced error
	h.b.ForceXA(xid(1).String(), true, "someone", func(err error) { forced = err })
	h.run()
	if message.KindOf(forced) != message.Corrupt || h.unreadableEvents() == 0 {
		t.Errorf("the forced commit returned %v; logged %d times", forced, h.unreadableEvents())
	}
	h = h.crashAndRestart()
	if len(h.b.transactions.Prepared()) != 1 || h.b.transactions.Prepared()[0].Lost != 1 {
		t.Fatalf("after the refusals: %+v", h.b.transactions.Prepared())
	}
	m = h.connect("m", "m", "", nil)
	m.xaSteps(xid(1), rollback, "ok")
	if got, want := sortEachList(strings.ReplaceAll(h.received(), "*", "")),
		"1 2 3; ; 21 22"; got != want {
		t.Errorf("after the rollback clients receive %q, want %q", got, want)
	}
	h = h.crashAndRestart()
	if len(h.b.transactions.Prepared()) != 0 {
		t.Error("the branch is still prepared after the rollback")
	}
}

// The strategy that commits recovered branches skips incomplete ones.
func TestIncompleteBranchIsNotCommittedAtStart(t *testing.T) {
	disk := startWithIncompleteBranch(t).disk
	h := startBroker(t, disk.CrashClone(0), func(o *Options) { o.Recovered = txn.CommitRecovered })
	h.run()
	if len(h.b.transactions.Prepared()) != 1 || h.unreadableEvents() != 1 {
		t.Errorf("%d branches are prepared; logged %d times", len(h.b.transactions.Prepared()),
			h.unreadableEvents())
	}
}

func TestOnlyACommitOfALargeBranchOrBeyondTheLimitReadsItsMessages(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	branches := 0
	prepareOne := func(size int) message.TransactionID {
		branches++
		tx := xid(branches)
		g.xaSteps(tx, begin, "ok")
		m := g.newLargeMessage("g", queueQ, int64(branches), size, true)
		m.Transaction = tx
		g.mustDo(m)
		g.xaSteps(tx, prepare, "vote 0")
		return tx
	}
	wantReads := func(what string, tx message.TransactionID, want int) {
		t.Helper()
		before := h.messagesRead
		g.xaSteps(tx, commit2, "ok")
		if got := h.messagesRead - before; got != want {
			t.Errorf("the commit of %s read %d messages, want %d", what, got, want)
		}
	}
	wantReads("a large branch", prepareOne(64<<10), 1)
	var waiting []message.TransactionID
	for range 65 { // one more than fit into 4 MiB
		waiting = append(waiting, prepareOne(63<<10))
	}
	wantReads("the branch beyond the limit", waiting[64], 1)
	wantReads("the last branch within it", waiting[63], 0)
	wantReads("a branch that takes its place", prepareOne(63<<10), 0)
	h.wantQueueSize(queueQ, 4)
}
