package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/audit"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
	"hopwire/test/kit/must"
)

// The scripts in test/network/repeats have the rules that need no look at the store.

const testWindow = time.Minute

func withWindow(o *Options) {
	e := policy.NewEntry()
	e.DuplicateWindow = testWindow
	o.Policies = &policy.Map{Default: e}
}

// messageWithID is newMessage for connection c, with an application's id.
func messageWithID[T string | int64 | []byte](g *testClient, d message.Destination, n int64,
	id T) *message.Message {
	m := g.newMessage("c", d, n)
	must.OK(g.h.t, m.SetProperties(message.Property{Name: policy.DefaultIDProperty, Value: id}))
	return m
}

func (h *testBroker) wantListed(q message.Destination, want ...int64) {
	h.t.Helper()
	var got []int64
	for _, m := range h.listed(q) {
		got = append(got, m.ID.Sequence)
	}
	if !slices.Equal(got, want) {
		h.t.Errorf("%s has the messages %v, want %v", q, got, want)
	}
}

func (h *testBroker) storedIDs(q message.Destination) int {
	state := must.Get(h.disk.Dedup(h.b.dests.Find(q).ID))(h.t)
	hasIDs := func(p store.PeerDedup) bool { return p.Peer == audit.IDSeries }
	i := slices.IndexFunc(state.Peers, hasIDs)
	if i < 0 {
		return 0
	}
	return (len(state.Peers[i].List) + 1) / 2 // each id has a second record, for its fingerprint
}

func TestAnIDIsTheSameAsTextNumberAndBytes(t *testing.T) {
	h, q := startBroker(t, nil, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.do(messageWithID(g, q, 1, "4711"))
	g.do(messageWithID(g, q, 2, int64(4711)))
	g.do(messageWithID(g, q, 3, []byte("4711")))
	g.do(messageWithID(g, q, 4, ""))
	g.do(messageWithID(g, q, 5, ""))
	h.wantListed(q, 1, 4, 5)
}

func TestTheCorrelationIDCanBeTheID(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withWindow(o)
		o.Policies.Default.DuplicateIDProperty = "JMSCorrelationID"
	})
	g, q := h.connect("c", "c", "", nil), queueNamed("Q")
	for n, id := range []string{"x", "x", "y", "", ""} {
		m := g.newMessage("c", q, int64(n+1))
		m.CorrelationID = id
		g.do(m)
	}
	h.wantListed(q, 1, 3, 4, 5)
}

func TestNobodyLearnsOfAMessageBeforeItsIDIsDurable(t *testing.T) {
	h, q := startBroker(t, nil, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.consume("c", q)
	g.do(messageWithID(g, q, 1, "earlier"))
	original, repeat := messageWithID(g, q, 2, "x"), messageWithID(g, q, 3, "x")
	first, second := g.submit(original), g.submit(repeat)
	h.b.EndIteration()
	if g.answered(first) || g.answered(second) || deliveredSequences(g) != "1" {
		t.Errorf("before the write: confirmed = %v and %v, delivered = %q, want only message 1",
			g.answered(first), g.answered(second), deliveredSequences(g))
	}
	h.run()
	if !g.answered(first) || !g.answered(second) || deliveredSequences(g) != "1 2" {
		t.Errorf("after the write: confirmed = %v and %v, delivered = %q, want both, and 1 2",
			g.answered(first), g.answered(second), deliveredSequences(g))
	}
}

func TestABranchIsCheckedAtItsCommitAfterARestart(t *testing.T) {
	h, q := startBroker(t, nil, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.xaSteps(xid(1), begin, "ok")
	for n, id := range []string{"x", "y"} {
		m := messageWithID(g, q, int64(n+1), id)
		m.Transaction = xid(1)
		g.do(m)
	}
	g.xaSteps(xid(1), end, "ok", prepare, "vote 0")
	g.do(messageWithID(g, q, 3, "x"))

	h = startBroker(t, h.disk.CrashClone(0), withWindow)
	g = h.connect("c", "c", "", nil)
	g.xaSteps(xid(1), message.CommitTwoPhase, "ok")
	g.do(messageWithID(g, q, 4, "y"))
	h.wantListed(q, 3, 2)
}

func TestALargeTransactionDropsItsRepeats(t *testing.T) {
	h, q := startUnchecked(t, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	for round := range int64(2) {
		tx := g.begin("c", round+1)
		for n := range 12 + round {
			m := messageWithID(g, q, 100*round+n+1, n)
			m.Content = make([]byte, 1<<20)
			m.Transaction = tx
			g.do(m)
		}
		if err := g.do(commitOf(tx)); err != nil {
			t.Fatal(err)
		}
	}
	h.wantListed(q, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 113)
}

func TestMovesAndExportsAreNoRepeats(t *testing.T) {
	h, q, other := startBroker(t, nil, withWindow), queueNamed("Q"), queueNamed("other")
	g := h.connect("c", "c", "", nil)
	g.do(messageWithID(g, q, 1, "x"))
	h.apply(admin.Request{Action: admin.Move, Queue: q, To: other})
	h.apply(admin.Request{Action: admin.Move, Queue: other, To: q})
	if n := len(h.listed(q)); n != 1 {
		t.Errorf("%d messages have come back, want 1", n)
	}
	h.purge(q)
	g.do(messageWithID(g, q, 2, "x"))
	h = startBroker(t, h.disk.CrashClone(0), withWindow)
	g = h.connect("c", network.ExportPrefix+"1", "", nil)
	g.do(messageWithID(g, q, 3, "x"))
	h.wantListed(q, 3)
}

func TestIDsLeaveTheStoreAfterTheirWindow(t *testing.T) {
	for _, restart := range []string{"none", "with the window", "without the window"} {
		t.Run("restart: "+restart, func(t *testing.T) {
			h, q := startUnchecked(t, withWindow), queueNamed("Q")
			g := h.connect("c", "c", "", nil)
			for n := range int64(5) {
				g.do(messageWithID(g, q, n+1, n))
			}
			h.advance(testWindow - time.Second)
			if n := h.storedIDs(q); n != 5 {
				t.Fatalf("the store has %d ids within the window, want 5", n)
			}
			switch restart {
			case "with the window":
				h = startBrokerAt(t, h.Now, h.disk.CrashClone(0), withWindow)
			case "without the window": // the first send of a failover client reads the records
				h = startBrokerAt(t, h.Now, h.disk.CrashClone(0), nil)
				h.connectFailover("f", false).produce("f", q, 1)
			}
			h.run()
			h.advance(3 * time.Second)
			if inMemory, _ := h.b.ingress.IDUse(); inMemory > 0 || h.storedIDs(q) > 0 {
				t.Errorf("%d ids are in memory and %d in the store, want none", inMemory, h.storedIDs(q))
			}
		})
	}
}

func TestAnInactiveQueueStaysUntilItsIDsAreForgotten(t *testing.T) {
	options := withInactiveGC(func(_ *Options, e *policy.Entry) { e.DuplicateWindow = testWindow })
	h, q := startBroker(t, nil, options), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.do(messageWithID(g, q, 1, "x"))
	h.purge(q)
	h = startBroker(t, h.disk.CrashClone(0), options)
	h.run()
	h.advance(testWindow - time.Second)
	if !h.b.dests.Exists(q) {
		t.Fatal("the queue is removed within the window")
	}
	h.advance(10 * time.Second)
	if h.b.dests.Exists(q) {
		t.Error("the queue is still there after the window")
	}
}

func TestADeletedQueueGivesItsIDsBack(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withWindow(o)
		o.MaxDuplicateIDs = 2
	})
	g, q, other := h.connect("c", "c", "", nil), queueNamed("Q"), queueNamed("other")
	for n := range int64(2) {
		g.do(messageWithID(g, q, n+1, fmt.Sprint(n)))
	}
	g.do(messageWithID(g, other, 3, "from the reserve"))
	h.purge(other)
	blocked := g.submit(messageWithID(g, other, 4, "x"))
	h.run()
	if got := h.waitsOf(other); !slices.Equal(got, []message.Reason{message.DuplicateIDsFull}) {
		t.Errorf("the send waits for %v, want DUPLICATE_IDS_FULL", got)
	}
	g.remove(q)
	if !g.answered(blocked) {
		t.Error("the send still waits")
	}
}

func TestDamageToOtherRecordsDeletesNoID(t *testing.T) {
	h, q := startBroker(t, nil, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.do(messageWithID(g, q, 1, "x"))
	h = startBroker(t, h.disk.CrashClone(0), withWindow)
	h.dedupDamaged = true
	g = h.connect("c", "c", "", nil)
	g.do(messageWithID(g, q, 2, "y"))
	h.advance(5 * time.Second)
	if n := h.storedIDs(q); n != 2 {
		t.Errorf("the store has %d ids, want 2", n)
	}
}

func TestMQTTsSessionLearnsOfARepeatOnlyAfterItsOriginalIsDurable(t *testing.T) {
	h, q := startBroker(t, nil, withWindow), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.do(messageWithID(g, q, 1, "earlier"))
	original, repeat := messageWithID(g, q, 2, "x"), messageWithID(g, q, 3, "x")
	g.submit(original)
	storedAtAccept := 0
	g.submit(message.ConditionalSend{Message: repeat, Accept: func() bool {
		storedAtAccept = h.storedIDs(q)
		return true
	}})
	h.run()
	if storedAtAccept != 2 {
		t.Errorf("the store had %d ids when the repeat was accepted, want 2", storedAtAccept)
	}
}
