package broker

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/store"
)

// largeCount messages of largeBody are 24 times the memory of a limited house.
const largeCount = 96

var largeBody = make([]byte, 256<<10)

// large is a transaction with an overflow, which has taken the one message of queue "in".
type large struct {
	*guest
	tx message.TransactionID
}

// eachLarge runs f for a local transaction and for a branch; begin makes one in a new house.
func eachLarge(t *testing.T, f func(t *testing.T, begin func() large)) {
	for name, tx := range map[string]message.TransactionID{
		"local": {Connection: "g", Value: 1}, "xa": xid(1),
	} {
		t.Run(name, func(t *testing.T) {
			f(t, func() large {
				l := large{open(t, nil, limited).connect("g", "g", "", nil), tx}
				in := queueNamed("in")
				id := l.consume("g", in)
				l.produce("g", in, 1)
				l.walk(tx, message.Begin, "ok")
				l.ack(id, in, l.got[0], message.StandardAck, tx)
				l.pour(queueQ, 1, largeCount)
				return l
			})
		})
	}
}

// pour sends messages from..to without a turn between them.
func (l large) pour(d message.Destination, from, to int64) {
	first := l.mail("g", d, 0)
	for n := from; n <= to; n++ {
		m := first.Clone()
		m.ID.Sequence, m.Content, m.Transaction = n, largeBody, l.tx
		l.Handle(m)
	}
}

// askCommit prepares a branch, and hands the commit over.
func (l large) askCommit() int32 {
	if l.tx.XA {
		l.walk(l.tx, message.Prepare, "vote 0")
	}
	return l.hand(&message.TransactionInfo{ID: l.tx, Type: message.CommitOnePhase})
}

// tookEffect reports whether the transaction took effect, and wants nothing else left of it.
func (h *house) tookEffect(sent int) bool {
	h.t.Helper()
	h.turn()
	var page []store.Stored
	taken := true
	for _, x := range headersOf(h.t, h) {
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
		h.t.Errorf("%d of %d sends are there; the acknowledgement: %v", len(page), sent, taken)
	}
	for i, s := range page {
		if s.Message.ID.Sequence != int64(i+1) {
			h.t.Fatalf("message %d is in place %d", s.Message.ID.Sequence, i+1)
		}
	}
	if err := h.balance(); err != nil || h.b.openBytes != 0 || len(h.b.overflows) != 0 {
		h.t.Errorf("%v; %d bytes are open, %d overflows", err, h.b.openBytes, len(h.b.overflows))
	}
	if h.b.unstoredBytes != 0 || h.b.claimedBytes != 0 {
		h.t.Errorf("%d bytes are still expected in memory, %d on the disk", h.b.unstoredBytes,
			h.b.claimedBytes)
	}
	return taken
}

func TestALargeTransactionCommitsInBoundedMemory(t *testing.T) {
	eachLarge(t, func(t *testing.T, begin func() large) {
		const all = 5 * largeCount
		l := begin()
		h := l.h
		if l.pour(queueQ, largeCount+1, all); !l.held {
			t.Error("a client that is faster than the disk is read on")
		}
		n, most := l.askCommit(), int64(0)
		for l.answer(n) == nil && h.step() {
			most = max(most, h.b.memory.Used())
		}
		if got := l.outcome(n, nil); got != "ok" || h.b.find(queueQ).queue.Len() != all {
			t.Errorf("answered with %s when %d are there", got, h.b.find(queueQ).queue.Len())
		}
		if !h.tookEffect(all) || most > 2*transactionBytes {
			t.Errorf("it is not committed, or took too much: %d bytes", most)
		}
	})
}

func TestACrashLeavesALargeTransactionWholeOrNot(t *testing.T) {
	eachLarge(t, func(t *testing.T, begin func() large) {
		l := begin()
		var outcomes []bool
		n := l.askCommit()
		for more := true; more; more = l.h.step() {
			next := open(t, l.h.disk.CrashClone(0), limited)
			for _, tx := range next.b.transactions() {
				next.b.ForceXA(tx.ID, false, "", func(error) {})
			}
			outcomes = append(outcomes, next.tookEffect(largeCount))
			if l.answer(n) != nil && !outcomes[len(outcomes)-1] {
				t.Error("a commit that was answered is lost")
			}
		}
		if !slices.Equal(slices.Compact(slices.Clone(outcomes)), []bool{false, true}) {
			t.Errorf("committed, step by step: %v", outcomes)
		}
	})
}

// eachStep runs f for each moment of a large commit: so many steps after command n asked for it.
func eachStep(t *testing.T, f func(t *testing.T, l large, n int32, steps int)) {
	eachLarge(t, func(t *testing.T, begin func() large) {
		for steps, more := 0, true; more; steps++ {
			l := begin()
			n := l.askCommit()
			for range steps {
				more = l.h.step()
			}
			f(t, l, n, steps)
		}
	})
}

func TestALargeCommitAtAStopIsDoneIfItIsAnswered(t *testing.T) {
	eachStep(t, func(t *testing.T, l large, n int32, steps int) {
		l.h.stop()
		done := open(t, l.h.disk.CrashClone(0), limited).tookEffect(largeCount)
		if got := l.outcome(n, nil); done != (got == "ok") {
			t.Errorf("after %d steps: answered with %s, done: %v", steps, got, done)
		}
	})
}

func TestALargeBranchIsPreparedOverARestart(t *testing.T) {
	l := large{open(t, nil, limited).connect("g", "g", "", nil), xid(1)}
	l.walk(l.tx, message.Begin, "ok")
	l.pour(queueQ, 1, largeCount)
	l.walk(l.tx, message.Prepare, "vote 0")
	h := open(t, l.h.disk.CrashClone(0), limited)
	if list := h.b.transactions(); len(list) != 1 || list[0].Sends != largeCount {
		t.Errorf("prepared: %+v", list)
	}
	h.connect("m", "m", "", nil).walk(l.tx, message.CommitTwoPhase, "ok")
	h.tookEffect(largeCount)
}

func TestALargeTransactionThatFailsLeavesNothing(t *testing.T) {
	refused := func(l large) {
		l.pour(queueQ, largeCount+1, largeCount+1)
		l.step(l.tx, message.CommitOnePhase)
	}
	eachLarge(t, func(t *testing.T, begin func() large) {
		for name, end := range map[string]func(large){
			"rolled back":           func(l large) { l.h.turn(); l.step(l.tx, message.Rollback) },
			"gone as it is written": func(l large) { l.h.step(); l.Gone() },
			"above storeUsage":      func(l large) { l.h.b.opt.StoreLimitBytes = 1 << 20; refused(l) },
			"too many":              func(l large) { l.h.b.opt.MaxUncommitted = largeCount; refused(l) },
			"gone at a full disk": func(l large) {
				l.h.disk.SetCapacity(1, 1000)
				l.step(l.tx, message.CommitOnePhase)
				l.Gone()
				l.h.disk.SetCapacity(0, 0)
			},
		} {
			l := begin()
			end(l)
			if l.h.pass(time.Minute); l.h.tookEffect(largeCount) {
				t.Errorf("%s: it is committed", name)
			}
		}
	})
}

func TestALargeCommitGoesOnWhenTheDiskHasRoomAgain(t *testing.T) {
	eachStep(t, func(t *testing.T, l large, n int32, steps int) {
		l.h.disk.SetCapacity(1, 1000)
		l.h.turn()
		l.h.disk.SetCapacity(0, 0)
		if l.h.pass(time.Minute); !l.h.tookEffect(largeCount) || l.outcome(n, nil) != "ok" {
			t.Errorf("full after %d steps: answered with %s", steps, l.outcome(n, nil))
		}
	})
}

func TestALargeCommitKeepsThePaceOfASlowSubscriber(t *testing.T) {
	eachLarge(t, func(t *testing.T, begin func() large) {
		l, topic := begin(), topicNamed("t")
		c, id := l.h.slowBesideDurable(topic)
		l.pour(topic, 1, largeCount)
		n := l.askCommit()
		l.h.turn()
		for i := 0; i < len(c.got); i++ {
			if used := l.h.b.memory.Used(); used > transactionBytes {
				t.Fatalf("%d bytes wait in memory", used)
			}
			c.ack(id, topic, c.got[i], message.StandardAck, message.TransactionID{})
			l.h.pass(time.Second)
		}
		if len(c.got) != largeCount || l.outcome(n, nil) != "ok" {
			t.Errorf("%d came, and the commit is answered with %s", len(c.got), l.outcome(n, nil))
		}
	})
}

func TestNothingPassesTheSendThatMakesATransactionLarge(t *testing.T) {
	h := open(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	tx := g.begin("g", 1)
	g.sendTx(tx, queueQ, 1)
	h.b.journal.undurable += 2 * undurableMax // of others, on a slow disk
	for n, size := range []int{transactionBytes, 1} {
		m := g.big("g", queueQ, int64(n+2), size, true)
		m.Transaction = tx
		g.tell(m)
	}
	h.b.journal.undurable -= 2 * undurableMax
	g.walk(tx, message.CommitOnePhase, "ok")
	h.tookEffect(3)
}

func TestALargeTransactionThatFailoverRepeatsIsThereOnce(t *testing.T) {
	h, topic := open(t, nil, nil), topicNamed("t")
	c, g := h.connect("c", "c", "", nil), h.connect("g", "g", "", nil)
	c.consume("c", topic)
	for range 2 {
		l := large{g, g.begin("g", 1)}
		l.pour(queueQ, 1, largeCount)
		l.pour(topic, 1, 3)
		l.walk(l.tx, message.CommitOnePhase, "ok")
		g.info.FailoverReconnect = true
	}
	if h.tookEffect(largeCount); len(c.got) != 3 {
		t.Errorf("%d of 3 came from the topic", len(c.got))
	}
}

// Read on, it would be refused for what takes a moment; held for ever, it could not acknowledge.
func TestALargeTransactionIsHeldWhileNumbersAreReadUnlessThatFails(t *testing.T) {
	for _, failures := range []int{0, 1000} {
		h := open(t, nil, nil)
		g := h.tolerant("g", false)
		l := large{g, g.begin("g", 1)}
		g.sendTx(l.tx, queueNamed("other"), 1)
		if l.pour(queueQ, 1, largeCount); !l.held {
			t.Error("it is read on")
		}
		h.broken = failures
		if h.turn(); l.held {
			t.Errorf("with %d failures it stays held", failures)
		}
	}
}

func TestTheFirstSendThatWaitsForNumbersMayHoldItsClient(t *testing.T) {
	g := open(t, nil, nil).tolerant("g", false)
	tx := g.begin("g", 1)
	g.sendTx(tx, queueNamed("other"), 1)
	m := g.mail("g", queueQ, 2)
	m.Content, m.Transaction = make([]byte, congestedBytes), tx
	if g.Handle(m); !g.held {
		t.Error("it is read on")
	}
}
