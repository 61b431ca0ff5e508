package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// largeCount messages of largeBody are 24 times the limit of withSmallMemory.
const largeCount = 96

var largeBody = make([]byte, 256<<10)

// beginLarge starts a broker with little memory and any further options, and opens a large
// transaction on it.
type beginLarge func(changes ...func(*Options)) largeTx

// forEachLargeKind runs f for a local transaction and for an XA branch.
func forEachLargeKind(t *testing.T, f func(t *testing.T, begin beginLarge)) {
	for name, tx := range map[string]message.TransactionID{
		"local": {Connection: "g", Value: 1}, "xa": xid(1),
	} {
		t.Run(name, func(t *testing.T) {
			f(t, func(changes ...func(*Options)) largeTx {
				h := startBroker(t, nil, func(o *Options) {
					withSmallMemory(o)
					for _, change := range changes {
						change(o)
					}
				})
				l := largeTx{h.connect("g", "g", "", nil), tx}
				in := queueNamed("in")
				id := l.consume("g", in)
				l.produce("g", in, 1)
				l.xaSteps(tx, message.Begin, "ok")
				l.ack(id, in, l.delivered[0], message.StandardAck, tx)
				l.sendLarge(queueQ, 1, largeCount)
				return l
			})
		})
	}
}

// sendLarge sends the messages from..to within one loop iteration.
func (l largeTx) sendLarge(d message.Destination, from, to int64) {
	first := l.newMessage("g", d, 0)
	for n := from; n <= to; n++ {
		m := first.Clone()
		m.ID.Sequence, m.Content, m.Transaction = n, largeBody, l.tx
		l.Handle(m)
	}
}

// submitCommit prepares the transaction if it is a branch, and submits its commit.
func (l largeTx) submitCommit() int32 {
	if l.tx.XA {
		l.xaSteps(l.tx, message.Prepare, "vote 0")
	}
	return l.submit(&message.TransactionInfo{ID: l.tx, Type: message.CommitOnePhase})
}

// tookEffect reports whether the transaction is committed. It checks that the outcome is atomic and
// that no chunk, memory or reservation is left.
func (h *testBroker) tookEffect(sent int) bool {
	h.t.Helper()
	h.run()
	var page []store.Stored
	taken := true
	for _, x := range durableHeaders(h.t, h) {
		switch {
		case x.Prepared != nil:
			h.t.Errorf("%s is left in the store", x.Prepared.ID)
		case x.Destination == queueQ:
			page, _ = h.disk.Page(store.PageRequest{Dest: x.ID, To: x.Reserved})
		case x.Count > 0:
			taken = false
		}
	}
	if taken && len(page) != sent || !taken && len(page) != 0 {
		h.t.Errorf("%d of %d sends are stored; the acknowledgement is committed: %v", len(page), sent,
			taken)
	}
	for i, s := range page {
		if s.Message.ID.Sequence != int64(i+1) {
			h.t.Fatalf("message %d is at position %d", s.Message.ID.Sequence, i+1)
		}
	}
	stats, open := h.b.transactions.Stats(), h.b.ingress.Usage().Transacted
	if err := h.checkAccounts(); err != nil || open != 0 || stats.LargeCommits != 0 {
		h.t.Errorf("%v; open transactions hold %d bytes; %d large commits are in progress", err, open,
			stats.LargeCommits)
	}
	if stats.UnstoredBytes != 0 || stats.ReservedBytes != 0 {
		h.t.Errorf("%d bytes of memory and %d of disk space stay reserved", stats.UnstoredBytes,
			stats.ReservedBytes)
	}
	return taken
}

func TestLargeTransactionCommitsInBoundedMemory(t *testing.T) {
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		const all = 5 * largeCount
		l := begin()
		h := l.h
		l.sendLarge(queueQ, largeCount+1, all)
		if !l.paused {
			t.Error("a client that is faster than the disk is not paused")
		}
		n, peak := l.submitCommit(), int64(0)
		for l.response(n) == nil && h.runOne() {
			peak = max(peak, h.b.dests.Memory.Used())
		}
		if got := l.xaOutcome(n, nil); got != "ok" || h.b.dests.Find(queueQ).Queue.Len() != all {
			t.Errorf("the commit returned %s with %d messages in the queue", got,
				h.b.dests.Find(queueQ).Queue.Len())
		}
		if !h.tookEffect(all) || peak > 2*ingress.MaxTransactionBytes {
			t.Errorf("the commit is incomplete, or used too much memory: %d bytes", peak)
		}
	})
}

func TestLargeTransactionIsAtomicAcrossCrash(t *testing.T) {
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		l := begin()
		var outcomes []bool
		n := l.submitCommit()
		for more := true; more; more = l.h.runOne() {
			next := startBroker(t, l.h.disk.CrashClone(0), withSmallMemory)
			for _, tx := range next.b.transactions.Prepared() {
				next.b.ForceXA(tx.ID, false, "", func(error) {})
			}
			outcomes = append(outcomes, next.tookEffect(largeCount))
			if l.response(n) != nil && !outcomes[len(outcomes)-1] {
				t.Error("a commit that was answered is lost")
			}
		}
		if !slices.Equal(slices.Compact(slices.Clone(outcomes)), []bool{false, true}) {
			t.Errorf("committed, step by step: %v", outcomes)
		}
	})
}

// forEachCommitStep calls f at every point of a large commit: that many steps after command n has
// asked for it.
func forEachCommitStep(t *testing.T, f func(t *testing.T, l largeTx, n int32, steps int)) {
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		for steps, more := 0, true; more; steps++ {
			l := begin()
			n := l.submitCommit()
			for range steps {
				more = l.h.runOne()
			}
			f(t, l, n, steps)
		}
	})
}

func TestLargeCommitAtStopTakesEffectOnlyIfAnswered(t *testing.T) {
	forEachCommitStep(t, func(t *testing.T, l largeTx, n int32, steps int) {
		l.h.stop()
		done := startBroker(t, l.h.disk.CrashClone(0), withSmallMemory).tookEffect(largeCount)
		if got := l.xaOutcome(n, nil); done != (got == "ok") {
			t.Errorf("after %d steps: the commit returned %s; committed: %v", steps, got, done)
		}
	})
}

func TestLargeBranchStaysPreparedAcrossRestart(t *testing.T) {
	l := largeTx{startBroker(t, nil, withSmallMemory).connect("g", "g", "", nil), xid(1)}
	l.xaSteps(l.tx, message.Begin, "ok")
	l.sendLarge(queueQ, 1, largeCount)
	l.xaSteps(l.tx, message.Prepare, "vote 0")
	h := startBroker(t, l.h.disk.CrashClone(0), withSmallMemory)
	if list := h.b.transactions.Prepared(); len(list) != 1 || list[0].Sends != largeCount {
		t.Errorf("prepared: %+v", list)
	}
	h.connect("m", "m", "", nil).xaSteps(l.tx, message.CommitTwoPhase, "ok")
	h.tookEffect(largeCount)
}

func TestFailedLargeTransactionLeavesNothing(t *testing.T) {
	const storeLimit = 1 << 40
	refused := func(l largeTx) {
		l.sendLarge(queueQ, largeCount+1, largeCount+1)
		l.xaStep(l.tx, message.CommitOnePhase)
	}
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		for name, end := range map[string]func(largeTx){
			"rolled back":                   func(l largeTx) { l.h.run(); l.xaStep(l.tx, message.Rollback) },
			"disconnected during the write": func(l largeTx) { l.h.runOne(); l.Gone() },
			"above storeUsage": func(l largeTx) {
				l.h.space = func() store.Space { // other data leaves 1 MiB of the limit
					s := l.h.disk.Space()
					s.UsedBytes += storeLimit - 1<<20
					return s
				}
				refused(l)
			},
			"too many": refused,
			"disconnected with a full disk": func(l largeTx) {
				l.h.disk.SetCapacity(1, 1000)
				l.xaStep(l.tx, message.CommitOnePhase)
				l.Gone()
				l.h.disk.SetCapacity(0, 0)
			},
		} {
			l := begin(func(o *Options) {
				switch name {
				case "above storeUsage":
					o.StoreLimitBytes = storeLimit
				case "too many":
					o.MaxUncommitted = largeCount
				}
			})
			end(l)
			l.h.advance(time.Minute)
			if l.h.tookEffect(largeCount) {
				t.Errorf("%s: the transaction is committed", name)
			}
		}
	})
}

func TestLargeCommitResumesWhenDiskHasSpace(t *testing.T) {
	forEachCommitStep(t, func(t *testing.T, l largeTx, n int32, steps int) {
		l.h.disk.SetCapacity(1, 1000)
		l.h.run()
		l.h.disk.SetCapacity(0, 0)
		l.h.advance(time.Minute)
		if !l.h.tookEffect(largeCount) || l.xaOutcome(n, nil) != "ok" {
			t.Errorf("full after %d steps: the command returned %s", steps, l.xaOutcome(n, nil))
		}
	})
}

func TestLargeCommitWaitsForSlowSubscriber(t *testing.T) {
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		l, topic := begin(), topicNamed("t")
		c, id := l.h.addSlowSubscriber(topic)
		l.sendLarge(topic, 1, largeCount)
		n := l.submitCommit()
		l.h.run()
		for i := 0; i < len(c.delivered); i++ {
			if used := l.h.b.dests.Memory.Used(); used > ingress.MaxTransactionBytes {
				t.Fatalf("%d bytes wait in memory", used)
			}
			c.ack(id, topic, c.delivered[i], message.StandardAck, message.TransactionID{})
			l.h.advance(time.Second)
		}
		if len(c.delivered) != largeCount || l.xaOutcome(n, nil) != "ok" {
			t.Errorf("received %d messages; the commit returned %s", len(c.delivered), l.xaOutcome(n, nil))
		}
	})
}

func TestFirstSpilledSendIsNotOvertaken(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	tx := g.begin("g", 1)
	g.sendTx(tx, queueQ, 1)
	// Other clients' messages wait for a slow disk. A group without changes is never written.
	const others = 128 << 20
	j := h.b.journal
	j.Separately(func() { j.AddPending(others) })
	if !j.Backlogged() {
		t.Fatal("the journal is not backlogged")
	}
	for n, size := range []int{ingress.MaxTransactionBytes, 1} {
		m := g.newLargeMessage("g", queueQ, int64(n+2), size, true)
		m.Transaction = tx
		g.doBlocked(m)
	}
	j.Separately(func() { j.AddPending(-others) })
	g.xaSteps(tx, message.CommitOnePhase, "ok")
	h.tookEffect(3)
}

func TestLargeTransactionReplayedByFailoverIsDeliveredOnce(t *testing.T) {
	h, topic := startBroker(t, nil, nil), topicNamed("t")
	c, g := h.connect("c", "c", "", nil), h.connect("g", "g", "", nil)
	c.consume("c", topic)
	for range 2 {
		l := largeTx{g, g.begin("g", 1)}
		l.sendLarge(queueQ, 1, largeCount)
		l.sendLarge(topic, 1, 3)
		l.xaSteps(l.tx, message.CommitOnePhase, "ok")
		g.conn.Info.FailoverReconnect = true
	}
	h.tookEffect(largeCount)
	if len(c.delivered) != 3 {
		t.Errorf("received %d messages from the topic, want 3", len(c.delivered))
	}
}

// Without the pause the client would be refused during a short read. If it stayed paused after a
// failed read, it could not acknowledge.
func TestLargeTransactionPausesDuringDedupReadUnlessReadFails(t *testing.T) {
	for _, failures := range []int{0, 1000} {
		h := startBroker(t, nil, nil)
		g := h.connectFailover("g", false)
		l := largeTx{g, g.begin("g", 1)}
		g.sendTx(l.tx, queueNamed("other"), 1)
		l.sendLarge(queueQ, 1, largeCount)
		if !l.paused {
			t.Error("the connection is not paused")
		}
		h.failingReads = failures
		h.run()
		if l.paused {
			t.Errorf("with %d failing reads the connection stays paused", failures)
		}
	}
}

func TestFirstSendAwaitingDedupReadCanPauseClient(t *testing.T) {
	g := startBroker(t, nil, nil).connectFailover("g", false)
	tx := g.begin("g", 1)
	g.sendTx(tx, queueNamed("other"), 1)
	m := g.newMessage("g", queueQ, 2)
	m.Content, m.Transaction = make([]byte, ingress.PauseBytes), tx
	g.Handle(m)
	if !g.paused {
		t.Error("the connection is not paused")
	}
}

// crashAtCommitRecord commits, crashes the broker as soon as the commit record is durable, and
// returns the restarted broker.
func (l largeTx) crashAtCommitRecord() *testBroker {
	h := l.h
	l.submitCommit()
	isCommitRecord := func(x store.Header) bool { return isChunk(x) && x.Prepared.ID.Value == 0 }
	for more := true; more && !slices.ContainsFunc(h.storedHeaders(false), isCommitRecord); {
		more = h.runOne()
	}
	next := startBroker(h.t, h.disk.CrashClone(0), nil)
	next.run()
	return next
}

// isChunk reports whether a header is that of a chunk or a commit record.
func isChunk(x store.Header) bool { return x.Prepared != nil && !x.Prepared.ID.XA }

func (h *testBroker) storedChunks() (ids []store.DestID) {
	h.run()
	for _, x := range durableHeaders(h.t, h) {
		if isChunk(x) {
			ids = append(ids, x.ID)
		}
	}
	return ids
}

func TestReplayedLargeCommitIsDeliveredOnceAfterCrash(t *testing.T) {
	g := startBroker(t, nil, nil).connect("g", "g", "", nil)
	g.conn.Info.FaultTolerant = true
	l := largeTx{g, g.begin("g", 1)}
	l.sendLarge(queueQ, 1, largeCount)
	l.xaSteps(l.tx, message.CommitOnePhase, "ok")
	g.conn.Info.FailoverReconnect = true
	g.begin("g", 1)
	l.sendLarge(queueQ, 1, largeCount)
	l.crashAtCommitRecord().tookEffect(largeCount)
}

func TestLargeCommitCountsNonPersistentMessagesLostInRestart(t *testing.T) {
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		l := begin()
		m := l.newLargeMessage("g", queueQ, largeCount+1, 10, false)
		m.Transaction = l.tx
		l.Handle(m)
		if n := l.crashAtCommitRecord().b.rt.Counts.Reasons[message.ConnectionGone]; n != 1 {
			t.Errorf("%d dropped messages are counted, want 1", n)
		}
	})
}

func TestLargeCommitDoesNotWaitForUnstoredMessages(t *testing.T) {
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		for n, fits := range map[int64]bool{30: true, 100: false} {
			l, topic := begin(), topicNamed("t")
			c := l.h.connect("c", "c", "", nil)
			c.do(&message.ConsumerInfo{Destination: topic, PrefetchSize: 1,
				ID: message.ConsumerID{Connection: "c", Session: 1}})
			l.sendLarge(topic, 1, n)
			k := l.submit(&message.TransactionInfo{ID: l.tx, Type: message.CommitOnePhase})
			l.h.run()
			waits := l.response(k) == nil
			c.Gone()
			if waits || l.h.tookEffect(largeCount) != fits {
				t.Errorf("with %d messages for the topic the commit returned %s", n, l.xaOutcome(k, nil))
			}
		}
	})
}

func TestBlockedLargeCommitIsReported(t *testing.T) {
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		l, topic := begin(), topicNamed("t")
		l.h.addSlowSubscriber(topic)
		l.sendLarge(topic, 1, largeCount)
		l.submitCommit()
		l.h.run()
		l.h.advance(time.Second)
		logged := slices.ContainsFunc(l.h.events, func(e event.Event) bool {
			return e.Kind == event.SendBlocked && e.Dest == topic
		})
		d := l.h.b.dests.Find(topic)
		if why := l.h.waitsOf(topic); !logged || d.Reasons[message.MemoryFull] != 1 ||
			!slices.Contains(why, message.MemoryFull) {
			t.Errorf("logged: %v; counted: %v; in the status: %v", logged, d.Reasons, why)
		}
	})
}

// addSlowSubscriber gives a topic an offline durable subscription, so that its messages are stored,
// and a consumer with a prefetch of 1, whose backlog stays in memory.
func (h *testBroker) addSlowSubscriber(topic message.Destination) (*testClient,
	message.ConsumerID) {
	d := h.connect("d", "d", "", nil)
	d.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "d", Session: 1},
		Destination: topic, SubscriptionName: "s"})
	d.Gone()
	c, id := h.connect("c", "c", "", nil), message.ConsumerID{Connection: "c", Session: 1}
	c.do(&message.ConsumerInfo{ID: id, Destination: topic, PrefetchSize: 1})
	return c, id
}

func TestLargeCommitWithUnreadableChunkReturnsError(t *testing.T) {
	forEachLargeKind(t, func(t *testing.T, begin beginLarge) {
		l := begin()
		l.h.disk.Damage(l.h.storedChunks()[1], 2, 3)
		asked := []int32{l.submitCommit(),
			l.submit(&message.TransactionInfo{ID: l.tx, Type: message.CommitOnePhase})}
		l.h.run()
		for _, n := range asked {
			if got := l.xaOutcome(n, nil); l.response(n) == nil || got == "ok" || l.tx.XA && got != "5" {
				t.Errorf("the command returned %s", got)
			}
		}
		l.h.disk.Repair()
		h := startBroker(t, l.h.disk.CrashClone(0), nil)
		if left := h.storedChunks(); len(left) > 0 || h.b.dests.Find(queueQ).Queue.Len() != largeCount {
			t.Errorf("after a repair the queue has %d messages; chunks left: %v",
				h.b.dests.Find(queueQ).Queue.Len(), left)
		}
	})
}

func TestLargeBranchWithMissingChunkIsNotCommitted(t *testing.T) {
	l := largeTx{startBroker(t, nil, nil).connect("g", "g", "", nil), xid(1)}
	l.xaSteps(l.tx, message.Begin, "ok")
	l.sendLarge(queueQ, 1, largeCount)
	l.xaSteps(l.tx, message.Prepare, "vote 0")
	for _, id := range slices.Backward(l.h.storedChunks()) {
		lose := []store.Op{{Kind: store.DropDestination, Dest: id}}
		if err := l.h.disk.Apply([]*store.Batch{{Ops: lose}}); err != nil {
			t.Fatal(err)
		}
		h := startBroker(t, l.h.disk.CrashClone(0), nil)
		if x := h.b.transactions.Prepared()[0]; x.Lost == 0 || x.Lost+x.Sends != largeCount {
			t.Errorf("prepared: %+v", x)
		}
		h.connect("m", "m", "", nil).xaSteps(l.tx, commit2, "-3", rollback, "ok")
	}
}

func TestLargeBranchRolledBackOnFullDiskHoldsNothing(t *testing.T) {
	for name, end := range map[string]func(largeTx){
		"prepare":   func(l largeTx) { l.xaSteps(l.tx, message.Prepare, "107") },
		"collected": func(l largeTx) { l.xaSteps(l.tx, rollback, "ok") },
		"in flight": func(l largeTx) { l.h.b.EndIteration(); l.xaSteps(l.tx, rollback, "ok") },
		"held":      func(l largeTx) { l.h.run(); l.xaSteps(l.tx, rollback, "ok") },
	} {
		h := startBroker(t, nil, nil)
		l := largeTx{h.connect("g", "g", "", nil), xid(1)}
		l.xaSteps(l.tx, message.Begin, "ok")
		l.sendLarge(queueQ, 1, largeCount)
		h.disk.SetCapacity(1, 1000)
		end(l)
		h.advance(time.Minute)
		if j := h.b.journal; len(h.storedChunks()) > 0 || j.Holding() || j.PendingBytes() != 0 {
			t.Errorf("%s: changes are held: %v; %d bytes are pending", name, j.Holding(), j.PendingBytes())
		}
	}
}

func TestLargeTransactionIsRefusedOrHasSpaceToCommit(t *testing.T) {
	for mib := int64(14); mib <= 62; mib += 4 {
		h := startBroker(t, nil, nil)
		g := h.connect("g", "g", "", nil)
		h.disk.SetCapacity(mib<<20, 1000)
		l := largeTx{g, g.begin("g", 1)}
		for n := range int64(largeCount) {
			l.sendLarge(queueQ, n+1, n+1)
			h.run()
		}
		n := l.submitCommit()
		h.run()
		if l.response(n) == nil || mib == 62 && l.xaOutcome(n, nil) != "ok" {
			t.Errorf("with %d MiB: %s", mib, l.xaOutcome(n, nil))
		}
	}
}

// openInterleaved opens a transaction on each of several new connections, and lets them take turns
// at sending.
func (h *testBroker) openInterleaved(clients int, xa bool, d message.Destination,
	sends int64) (all []largeTx) {
	for i := range clients {
		id := fmt.Sprint("g", i)
		l := largeTx{h.connect(id, id, "", nil), xid(i)}
		if !xa {
			l.tx = message.TransactionID{Connection: l.conn.ID, Value: 1}
		}
		l.xaSteps(l.tx, begin, "ok")
		all = append(all, l)
	}
	for n := range sends {
		for _, l := range all {
			m := l.newMessage(string(l.conn.ID), d, n+1)
			m.Content, m.Transaction = largeBody, l.tx
			l.do(m) // if a send is refused, the others must still commit
		}
	}
	return all
}

// commitTogether submits all commits in one loop iteration and checks that they succeed.
func (h *testBroker) commitTogether(all []largeTx) {
	h.t.Helper()
	for _, l := range all {
		if l.tx.XA {
			l.xaSteps(l.tx, prepare, "vote 0")
		}
	}
	for _, l := range all {
		l.submit(&message.TransactionInfo{ID: l.tx, Type: commit1})
	}
	h.run()
	h.advance(time.Minute)
	for _, l := range all {
		if got := l.xaOutcome(l.lastCommand, nil); got != "ok" {
			h.t.Errorf("%s returned %s", l.tx, got)
		}
	}
	if n := h.b.transactions.Stats().ReservedBytes; n != 0 {
		h.t.Errorf("%d bytes of disk space stay reserved", n)
	}
}

func TestAcceptedSendsHaveSpaceToCommit(t *testing.T) {
	for name, c := range map[string]struct {
		clients int
		to      string
		sends   int64
	}{
		"small ones": {12, "q", 30},
		"large ones": {6, "q", 100},
		"composite":  {1, "q,r,s", 400},
		"composites": {2, "q,r", 200},
		"wide":       {1, wideComposite(20).Name, 28},
	} {
		for _, xa := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", xa), func(t *testing.T) {
				h := startBroker(t, nil, nil)
				h.smallDisk(128 << 20)
				h.commitTogether(h.openInterleaved(c.clients, xa, queueNamed(c.to), c.sends))
			})
		}
	}
}

func TestQueuedCommitAtStopTakesEffectOnlyIfAnswered(t *testing.T) {
	for _, xa := range []bool{false, true} {
		h := startBroker(t, nil, nil)
		all := h.openInterleaved(3, xa, queueQ, 30)
		for _, l := range all {
			if xa {
				l.xaSteps(l.tx, prepare, "vote 0")
			}
		}
		h.smallDisk(h.disk.Space().UsedBytes + 20<<20)
		for _, l := range all {
			l.submit(&message.TransactionInfo{ID: l.tx, Type: commit1})
		}
		h.stop()
		var want int64
		for _, l := range all {
			if l.xaOutcome(l.lastCommand, nil) == "ok" {
				want += 30
			}
		}
		if got := h.crashAndRestart().b.dests.Find(queueQ).StoredCount(); got != want || want == 0 {
			t.Errorf("xa %v: %d messages are stored, %d were confirmed", xa, got, want)
		}
	}
}

// Retrying at once would keep the loop busy forever.
func TestOversizedBatchIsRetriedAfterDelay(t *testing.T) {
	h := startBroker(t, nil, nil)
	l := h.openInterleaved(1, false, queueQ, 30)[0]
	h.smallDisk(10 << 20)
	l.xaSteps(l.tx, commit1, "nothing")
	h.smallDisk(20 << 20)
	h.advance(journal.MaxRetryDelay)
	if l.xaOutcome(l.lastCommand, nil) != "ok" {
		t.Errorf("with space the commit returned %s", l.xaOutcome(l.lastCommand, nil))
	}
}

// wideComposite returns a composite of that many queues.
func wideComposite(members int) message.Destination {
	name := "q"
	for i := 1; i < members; i++ {
		name += fmt.Sprint(",q", i)
	}
	return queueNamed(name)
}

// openWithSends connects a client and sends that many messages of largeBody in a transaction.
func (h *testBroker) openWithSends(id string, d message.Destination, sends int64) largeTx {
	g := h.connect(id, id, "", nil)
	l := largeTx{g, g.begin(id, 1)}
	for n := range sends {
		m := l.newMessage(id, d, n+1)
		m.Content, m.Transaction = largeBody, l.tx
		l.do(m)
	}
	return l
}

func TestCommitsThatFitSeparatelyAreNotMerged(t *testing.T) {
	h := startBroker(t, nil, nil)
	all := []largeTx{h.openWithSends("a", queueQ, 15), h.openWithSends("b", queueQ, 31)}
	h.smallDisk(21 << 20)
	h.commitTogether(all)
}

func TestStoredSendDoesNotOvertakeQueuedCommit(t *testing.T) {
	h := startBroker(t, nil, nil)
	all := []largeTx{h.openWithSends("a", queueQ, 30), h.openWithSends("b", queueQ, 30),
		h.openWithSends("c", queueQ, 1)}
	p := h.connect("p", "p", "", nil)
	plain := p.newMessage("p", queueQ, 1)
	h.smallDisk(26 << 20)
	for _, l := range all {
		l.submitCommit()
	}
	p.submit(plain)
	if n := h.b.dests.Find(queueQ).StoredCount(); n != 30 {
		t.Errorf("%d messages are being written, want the 30 of the first commit", n)
	}
	if !slices.ContainsFunc(h.events, func(e event.Event) bool {
		return e.Kind == event.SendBlocked && e.Dest.IsZero() && e.Reason == message.StoreFull
	}) {
		t.Error("the queueing of commits is not logged")
	}
	h.run()
	if h.b.dests.Find(queueQ).StoredCount() != 62 {
		t.Errorf("%d of 62 messages are stored", h.b.dests.Find(queueQ).StoredCount())
	}
}

func TestWideCompositeSendDoesNotInflateOtherReservations(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.smallDisk(128 << 20)
	l := h.openWithSends("g", wideComposite(50), 1)
	l.sendLarge(queueQ, 2, largeCount)
	h.commitTogether([]largeTx{l})
}

func TestUnstoredSendsReserveNoDiskSpace(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.smallDisk(80 << 20)
	h.openWithSends("t", message.Destination{Kind: message.Topic, Name: "t"}, 200)
	l := h.openWithSends("g", queueQ, 0)
	for n := range int64(largeCount) {
		l.sendLarge(queueQ, n+1, n+1)
		h.run()
	}
	h.commitTogether([]largeTx{l})
}
