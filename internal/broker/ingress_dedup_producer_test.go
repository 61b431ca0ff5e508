package broker

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// storedWindows lists a destination's producer sequence windows in the store, each as the
// producer's connection id and its sequence numbers below 20.
func (h *testBroker) storedWindows(d message.Destination) (out []string) {
	h.t.Helper()
	r, err := h.disk.Dedup(h.b.dests.Find(d).ID)
	if err != nil {
		h.t.Fatal(err)
	}
	for _, p := range r.Producers {
		text := string(p.Producer.Connection)
		for n := range int64(20) {
			if p.Window.Has(n) {
				text += fmt.Sprint(" ", n)
			}
		}
		out = append(out, text)
	}
	return out
}

func (h *testBroker) wantStoredWindows(d message.Destination, want ...string) {
	h.t.Helper()
	if got := h.storedWindows(d); !slices.Equal(got, want) {
		h.t.Errorf("%s: the stored windows are %q, want %q", d, got, want)
	}
}

// A resend is detected whatever the destination, and whether or not the original was consumed.
func TestResendAfterCrashIsDetected(t *testing.T) {
	for _, wire := range []string{"queue://q", "topic://T", "topic://T,queue://q",
		"queue://q,topic://T", "topic://none,queue://q"} {
		for _, consumed := range []bool{false, true} {
			d, _ := message.ParseDestination(wire, message.Queue)
			h := startBroker(t, nil, nil)
			h.subscribe("s", "s", "T", nil).leave()
			p := h.connectFailover("p", false)
			for n := range int64(3) {
				p.produce("p", d, n+1)
			}
			want := 3
			if consumed {
				drainQueueAndDurable(h)
				want = 1
			}
			h = h.crashAndRestart()
			p = h.connectFailover("p", true)
			for _, n := range []int64{3, 1, 2, 4, 4} {
				if e := p.produce("p", d, n); e != nil {
					t.Fatal(e)
				}
			}
			if !consumed {
				want++
			}
			if h.b.rt.Counts.Duplicates != 4 {
				t.Errorf("%s, consumed %v: %d duplicates, want 4", wire, consumed, h.b.rt.Counts.Duplicates)
			}
			for _, x := range h.b.dests.All() {
				if x.Queue != nil && x.Queue.Len() > 0 && int(x.Queue.Len()) != want {
					t.Errorf("%s, consumed %v: %d messages, want %d", wire, consumed, x.Queue.Len(), want)
				}
			}
			if got := drainQueueAndDurable(h); !slices.Equal(got, slices.Repeat([]int{want}, len(got))) ||
				len(got) == 0 {
				t.Errorf("%s, consumed %v: consumers get %d messages, want %d", wire, consumed, got, want)
			}
		}
	}
}

// drainQueueAndDurable consumes queue q and durable subscription s. It returns the number of
// messages in each that was not empty.
func drainQueueAndDurable(h *testBroker) (counts []int) {
	h.t.Helper()
	for _, x := range h.b.dests.Durables() {
		if x.Dest.Queue.Len() > 0 {
			counts = append(counts, int(x.Dest.Queue.Len()))
		}
	}
	if q := h.b.dests.Find(queueQ); q != nil && q.Queue.Len() > 0 {
		counts = append(counts, int(q.Queue.Len()))
		c := h.connect("c", "c", "", nil)
		id := c.consume("c", queueQ)
		for _, m := range slices.Clone(c.delivered) {
			c.ack(id, queueQ, m, message.StandardAck, message.TransactionID{})
		}
		c.Gone()
		h.run()
	}
	r := h.subscribe("s", "s", "T", nil)
	r.ackAll()
	r.leave()
	return counts
}

// A sequence number is written no later than its message, and also if the message is consumed
// before it is written.
func TestProducerSequenceIsDurableWithItsMessage(t *testing.T) {
	h := startBroker(t, nil, nil)
	puts, numbers := map[int64]bool{}, map[int64]bool{}
	h.onCommit = func(b *store.Batch) {
		clear(puts)
		for _, op := range b.Ops {
			switch op.Kind {
			case store.PutMessage:
				puts[op.Message.ID.Sequence] = true
			case store.PutProducerSeq:
				numbers[op.ID.Sequence] = true
			}
		}
		for n := range puts {
			if !numbers[n] {
				t.Errorf("message %d is written without its sequence number", n)
			}
		}
	}
	p, c := h.connectFailover("p", false), h.connect("c", "c", "", nil)
	id := c.consume("c", queueQ)
	p.produce("p", queueQ, 1)
	first := p.newMessage("p", queueQ, 2)
	p.submit(first)
	p.submit(p.newMessage("p", queueQ, 3))
	h.b.EndIteration() // 2 and 3 are being written
	n := p.submit(p.newMessage("p", queueQ, 4))
	h.b.EndIteration()
	c.Handle(&message.MessageAck{Consumer: id, Destination: queueQ, Type: message.StandardAck,
		First: c.delivered[0], Last: c.delivered[len(c.delivered)-1], HasFirst: true, HasLast: true,
		Count: int32(len(c.delivered))})
	h.run()
	if len(c.delivered) != 4 || !p.answered(n) || puts[4] {
		t.Errorf("%v were consumed, 4 is answered: %v, written: %v", c.delivered, p.answered(n), puts[4])
	}
	h.wantStoredWindows(queueQ, "p 1 2 3 4")
}

func TestProducerSequenceIsHeldWithItsMessageOnFullDisk(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connectFailover("p", false)
	p.produce("p", queueQ, 1)
	n := p.submitThenFillStore(p.newMessage("p", queueQ, 2))
	h.wantStoredWindows(queueQ, "p 1")
	lost := startBroker(t, h.disk.CrashClone(0), nil)
	lost.disk.SetCapacity(0, 0)
	if again := lost.connectFailover("p", true); again.produce("p", queueQ, 2) != nil ||
		lost.b.rt.Counts.Duplicates != 0 || len(lost.storedMessages(queueQ)) != 2 {
		t.Errorf("a message that was never written is taken for a duplicate")
	}
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if !p.answered(n) {
		t.Error("the send is not answered although there is space")
	}
	h.wantStoredWindows(queueQ, "p 1 2")
}

func TestProducerSequencesOfTransactionAreStoredAtCommit(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connectFailover("p", false)
	send := func(n int64, tx message.TransactionID) {
		m := p.newMessage("p", queueQ, n)
		m.Transaction = tx
		if e := p.do(m); e != nil {
			t.Fatal(e)
		}
	}
	end := func(tx message.TransactionID, how message.TransactionType) {
		if e := p.finish(tx, how); e != nil {
			t.Error(e)
		}
	}
	undone, open, done := p.begin("p", 1), p.begin("p", 2), p.begin("p", 3)
	send(1, undone)
	send(2, open)
	send(3, done)
	send(4, message.TransactionID{})
	end(undone, message.Rollback)
	end(done, message.CommitOnePhase)
	h.wantStoredWindows(queueQ, "p 3 4")
	h = h.crashAndRestart()
	p = h.connectFailover("p", true)
	again := p.begin("p", 2)
	send(2, again)
	send(3, again)
	end(again, message.CommitOnePhase)
	if n := h.b.dests.Find(queueQ).Queue.Len(); n != 3 || h.b.rt.Counts.Duplicates != 1 {
		t.Errorf("%d messages, want 3; %d duplicates, want 1", n, h.b.rt.Counts.Duplicates)
	}
}

// The client fails over while its branch is being committed, and repeats the whole branch.
func TestProducerSequencesOfXABranchAreStoredAtCommit(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connectFailover("p", false)
	play := func() {
		p.xaSteps(xid(1), begin, "ok")
		p.sendTx(xid(1), queueQ, 5)
		p.xaSteps(xid(1), end, "ok", prepare, "vote 0")
	}
	play()
	h = h.crashAndRestart()
	h.connect("m", "m", "", nil).xaSteps(xid(1), commit2, "ok")
	h.wantStoredWindows(queueQ, "p 5")
	h = h.crashAndRestart()
	p = h.connectFailover("p", true)
	play()
	p.xaSteps(xid(1), commit2, "ok")
	if n := h.b.dests.Find(queueQ).Queue.Len(); n != 1 {
		t.Errorf("%d messages, want 1", n)
	}
}

func TestNoProducerSequenceIsStoredWithoutFailoverOrPersistence(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("s", "s", "T", nil).leave()
	h.onCommit = func(b *store.Batch) {
		for _, op := range b.Ops {
			if op.Kind == store.PutProducerSeq {
				t.Errorf("sequence number %d is written", op.ID.Sequence)
			}
		}
	}
	p, f := h.connect("p", "p", "", nil), h.connectFailover("f", false)
	p.produce("p", queueQ, 1)
	p.produce("p", topicNamed("T"), 2)
	f.produce("f", topicNamed("nobody"), 1) // this message is not stored
	m := f.newMessage("f", queueQ, 2)
	m.Persistent = false
	f.do(m)
	temp := message.Destination{Kind: message.TempQueue, Name: "f:1"} // stores no sequences
	f.do(&message.DestinationInfo{Connection: "f", Destination: temp})
	both, _ := message.ParseDestination(temp.String()+",queue://q", message.Queue)
	if e := f.produce("f", both, 3); e != nil || h.b.dests.Find(temp).Queue.Len() != 1 {
		t.Errorf("sent to %s: %v", both, e)
	}
}

func TestClosingProducerDeletesItsWindow(t *testing.T) {
	for _, c := range []struct {
		how   string
		close func(*testClient)
		want  []string
	}{
		{"producer", func(g *testClient) {
			g.do(&message.RemoveInfo{Object: message.ProducerID{Connection: "p", Session: 1, Value: 1}})
		}, nil},
		{"session", func(g *testClient) {
			g.do(&message.RemoveInfo{Object: message.SessionID{Connection: "p", Value: 1}})
		}, nil},
		{"connection", func(g *testClient) {
			g.do(&message.RemoveInfo{Object: message.ConnectionID("p")})
		}, nil},
		{"by a shutdown", func(g *testClient) { g.Handle(&message.ShutdownInfo{}) }, nil},
		{"not at all", func(g *testClient) { g.Gone() }, []string{"p 1"}},
	} {
		for _, again := range []bool{false, true} {
			h := startBroker(t, nil, nil)
			p := h.connectFailover("p", false)
			p.produce("p", queueQ, 1)
			p.produce("p", topicNamed("T"), 2)
			if again {
				h = h.crashAndRestart()
				p = h.connectFailover("p", true)
				p.produce("p", queueQ, 1)
			}
			batches := 0
			h.onCommit = func(*store.Batch) { batches++ }
			want := c.want
			if again {
				p.produce("p", queueQ, 3)
				batches = 0
				if want != nil {
					want = []string{"p 1 3"}
				}
			}
			c.close(p)
			h.run()
			if batches > 0 {
				t.Errorf("closing %s causes %d batches", c.how, batches)
			}
			h.connect("q", "q", "", nil).produce("q", queueQ, 1)
			h.wantStoredWindows(queueQ, want...)
		}
	}
}

func TestClosingProducerDeletesWindowHeldByFullDisk(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connectFailover("p", false)
	p.produce("p", queueQ, 1)
	p.submitThenFillStore(p.newMessage("p", queueQ, 2))
	p.do(&message.RemoveInfo{Object: message.ProducerID{Connection: "p", Session: 1, Value: 1}})
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if n := len(h.storedMessages(queueQ)); n != 2 {
		t.Fatalf("%d messages are stored", n)
	}
	h.connect("q", "q", "", nil).produce("q", queueQ, 1)
	h.wantStoredWindows(queueQ)
}

func TestStopDeletesWindowsOfClosedProducers(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connectFailover("p", false)
	p.produce("p", queueQ, 1)
	p.do(&message.RemoveInfo{Object: message.ConnectionID("p")})
	stopped := false
	h.b.Stop(func() {}, func() { stopped = true })
	for range 5 {
		h.run()
	}
	if !stopped {
		t.Error("the broker did not stop")
	}
	h.wantStoredWindows(queueQ)
}

// Neither closed producers nor clients without failover evict a producer that may resend.
func TestProducersThatCannotResendEvictNoWindow(t *testing.T) {
	one := message.ProducerID{Session: 1, Value: 1}
	for name, send := range map[string]func(h *testBroker, name string){
		"closed": func(h *testBroker, name string) {
			j := h.connectFailover(name, false)
			j.produce(name, queueQ, 1)
			one.Connection = message.ConnectionID(name)
			j.do(&message.RemoveInfo{Object: one})
		},
		"plain": func(h *testBroker, name string) {
			h.connect(name, name, "", nil).produce(name, queueQ, 1)
		},
	} {
		h := startBroker(t, nil, withSmallAudit)
		h.connectFailover("p", false).produce("p", queueQ, 1)
		for i := range 5 {
			send(h, fmt.Sprint("j", i))
		}
		if got := h.storedWindows(queueQ); !slices.Contains(got, "p 1") {
			t.Errorf("%s: the stored windows are %q, want p 1 among them", name, got)
		}
		h = startBroker(t, h.disk.CrashClone(0), withSmallAudit)
		for i := range 5 { // before p reconnects
			send(h, fmt.Sprint("k", i))
		}
		p := h.connectFailover("p", true)
		p.produce("p", queueQ, 1)
		p.produce("p", queueQ, 2)
		if n := len(h.storedMessages(queueQ)); n != 12 || h.b.rt.Counts.Duplicates != 1 {
			t.Errorf("%s: %d are stored, want 12; %d duplicates, want 1", name, n, h.b.rt.Counts.Duplicates)
		}
		if got := h.storedWindows(queueQ); !slices.Contains(got, "p 1 2") {
			t.Errorf("%s: the stored windows are %q, want p 1 2 among them", name, got)
		}
	}
}

func TestVanishedProducersAreRememberedWhileTheyMayReturn(t *testing.T) {
	const producers = 100
	h := startBroker(t, nil, withSmallAudit)
	h.advance(time.Hour)
	for i := range producers + 1 {
		name := fmt.Sprint("p", i)
		p := h.connectFailover(name, false)
		p.produce(name, queueQ, 1)
		p.Gone()
		h.purge(queueQ)
	}
	h.advance(ingress.ReturnTime / 2)
	for i := range producers {
		name := fmt.Sprint("p", i)
		h.connectFailover(name, true).produce(name, queueQ, 1)
	}
	if n := len(h.storedMessages(queueQ)); n != 0 {
		t.Errorf("%d resends are stored again", n)
	}
}

func TestWindowsOfVanishedProducersAreBoundedInAnEmptyQueue(t *testing.T) {
	h := startBroker(t, nil, withSmallAudit)
	for i := range 5 {
		name := fmt.Sprint("p", i)
		p := h.connectFailover(name, false)
		p.produce(name, queueQ, 1)
		p.Gone()
		h.purge(queueQ)
		h.advance(ingress.ReturnTime)
	}
	h.wantStoredWindows(queueQ, "p2 1", "p3 1", "p4 1")
	h = startBroker(t, h.disk.CrashClone(0), withSmallAudit)
	h.advance(ingress.ReturnTime)
	for i := range 2 {
		name := fmt.Sprint("n", i)
		h.connectFailover(name, false).produce(name, queueQ, 1)
		h.purge(queueQ)
	}
	h.connectFailover("n1", false).produce("n1", queueQ, 2)
	if got := h.storedWindows(queueQ); len(got) != 3 || got[0] != "n0 1" || got[1] != "n1 1 2" {
		t.Errorf("the stored windows are %q", got)
	}
}

// A resend must not be confirmed while a crash would lose the original.
func TestClientResendIsConfirmedWhenOriginalIsDurable(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connectFailover("p", false)
	p.produce("p", queueQ, 1)
	first := p.newMessage("p", queueQ, 2)
	second := *first
	p.submit(first)
	h.b.EndIteration()
	p.Gone()
	again := &testClient{h: h}
	again.Connection = h.b.Connect(again, Remote{Address: "test"}, nil)
	again.submit(&message.ConnectionInfo{ID: "p", ClientID: "p", FaultTolerant: true,
		FailoverReconnect: true})
	again.submit(&message.SessionInfo{ID: first.Producer.SessionID()})
	again.submit(&message.ProducerInfo{ID: first.Producer})
	n := again.submit(&second)
	h.b.EndIteration()
	if h.b.rt.Counts.Duplicates != 1 || again.answered(n) {
		t.Errorf("%d duplicates, want 1; the resend is answered: %v", h.b.rt.Counts.Duplicates,
			again.answered(n))
	}
	h.run()
	if !again.answered(n) || len(h.storedMessages(queueQ)) != 2 {
		t.Errorf("the resend is answered: %v; %d messages are stored", again.answered(n),
			len(h.storedMessages(queueQ)))
	}
}

// A client may use any sequence number. The highest must not make the stored windows unreadable.
func TestHighestSequenceNumberSurvivesRestart(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.connectFailover("p", false).produce("p", queueQ, math.MaxInt64)
	h.connectFailover("o", false).produce("o", queueQ, 1)
	h = h.crashAndRestart()
	p, o := h.connectFailover("p", true), h.connectFailover("o", true)
	p.produce("p", queueQ, math.MaxInt64)
	o.produce("o", queueQ, 1)
	o.produce("o", queueQ, 2)
	if n := len(h.storedMessages(queueQ)); n != 3 || h.b.rt.Counts.Duplicates != 2 {
		t.Errorf("%d are stored, want 3; %d duplicates, want 2", n, h.b.rt.Counts.Duplicates)
	}
}

// A producer that restarts its numbering loses no message, and its new numbers are audited.
func TestWindowFollowsProducerWhoseSequenceDrops(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connectFailover("p", false)
	for _, n := range []int64{1, 2, 1 << 62, 1, 2, 2, 3} {
		p.produce("p", queueQ, n)
	}
	if n := len(h.storedMessages(queueQ)); n != 6 || h.b.rt.Counts.Duplicates != 1 {
		t.Errorf("%d are stored, want 6; %d duplicates, want 1", n, h.b.rt.Counts.Duplicates)
	}
	h.wantStoredWindows(queueQ, "p 1 2 3")
	h = h.crashAndRestart()
	p = h.connectFailover("p", true)
	for _, n := range []int64{2, 3, 4} {
		p.produce("p", queueQ, n)
	}
	if n := len(h.storedMessages(queueQ)); n != 7 || h.b.rt.Counts.Duplicates != 2 {
		t.Errorf("after a crash %d are stored, want 7; %d duplicates, want 2", n,
			h.b.rt.Counts.Duplicates)
	}
}

// The destination and its other producers are not affected.
func TestDamagedWindowIsDeletedAndLogged(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.connectFailover("p", false).produce("p", queueQ, 1)
	h.connectFailover("o", false).produce("o", queueQ, 1)
	h = h.crashAndRestart()
	h.damagedProducers = "p"
	p, o := h.connectFailover("p", true), h.connectFailover("o", true)
	o.produce("o", queueQ, 1)
	p.produce("p", queueQ, 2)
	if n := len(h.storedMessages(queueQ)); n != 3 || h.b.rt.Counts.Duplicates != 1 {
		t.Errorf("%d are stored, want 3; %d duplicates, want 1", n, h.b.rt.Counts.Duplicates)
	}
	reported := 0
	for _, e := range h.events {
		if e.Kind == event.StoreProblem && e.Reason == message.Unreadable && e.Dest == queueQ {
			reported++
		}
	}
	if d := h.b.dests.Find(queueQ); reported != 1 || d.Reasons[message.Unreadable] != 1 ||
		h.b.rt.Counts.Reasons[message.Unreadable] != 1 {
		t.Errorf("the damage is logged %d times and counted %d times", reported,
			d.Reasons[message.Unreadable])
	}
	h.wantStoredWindows(queueQ, "o 1", "p 2")
}

func producerOf(client string) message.ProducerID {
	return message.ProducerID{Connection: message.ConnectionID(client), Session: 1, Value: 1}
}

// waysToCloseProducer are the objects of a RemoveInfo that closes the producer of client p.
var waysToCloseProducer = map[string]any{
	"producer":   producerOf("p"),
	"session":    message.SessionID{Connection: "p", Value: 1},
	"connection": message.ConnectionID("p"),
}

// After a failover, a producer may be closed on another connection than the one it sent on.
func TestClosingProducerAfterFailoverDeletesItsWindow(t *testing.T) {
	for how, object := range waysToCloseProducer {
		for _, opens := range []bool{false, true} {
			h := startBroker(t, nil, nil)
			p := h.connectFailover("p", false)
			p.produce("p", queueQ, 1)
			p.Gone()
			h.run()
			p = h.connectFailover("p", true)
			if opens || how == "producer" {
				p.do(&message.ProducerInfo{ID: producerOf("p")})
			}
			p.do(&message.RemoveInfo{Object: object})
			h.connect("o", "o", "", nil).produce("o", queueQ, 1)
			h.run()
			h.wantStoredWindows(queueQ)
			if h.b.ingress.Stats().ResendingConnections != 0 {
				t.Errorf("the %s is closed, but a producer may still resend: %+v", how, h.b.ingress.Stats())
			}
		}
	}
}

func TestClosingOneProducerKeepsWindowsOfOthers(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connectFailover("p", false)
	p.produce("p", queueQ, 1)
	two := message.SessionID{Connection: "p", Value: 2}
	other := message.ProducerID{Connection: "p", Session: 2, Value: 1}
	p.do(&message.SessionInfo{ID: two})
	p.do(&message.ProducerInfo{ID: other})
	m := p.newMessage("p", queueQ, 7)
	m.Producer, m.ID.Producer = other, other
	p.do(m)
	h.connectFailover("o", false).produce("o", queueQ, 3)
	p.do(&message.RemoveInfo{Object: two})
	h.connect("q", "q", "", nil).produce("q", queueQ, 1)
	h.wantStoredWindows(queueQ, "o 3", "p 1")
	p.do(&message.RemoveInfo{Object: message.ConnectionID("p")})
	again := h.connectFailover("p", true)
	again.produce("p", queueQ, 4)
	p.Handle(&message.ShutdownInfo{}) // this connection is already closed, so nothing is released
	h.connect("q", "q", "", nil).produce("q", queueQ, 2)
	h.wantStoredWindows(queueQ, "o 3", "p 4")
	again.Handle(&message.ShutdownInfo{})
	h.connect("q", "q", "", nil).produce("q", queueQ, 3)
	h.wantStoredWindows(queueQ, "o 3")
}

// commitBranchOfNewClient has a new client send to queueQ in XA branch i, and commits the branch.
// closeWhen says when the client closes: "before" the commit, "after" it, or "not" at all.
func (h *testBroker) commitBranchOfNewClient(i int, failover bool, closeWhen string) {
	name := fmt.Sprint("x", i)
	var g *testClient
	if failover {
		g = h.connectFailover(name, false)
	} else {
		g = h.connect(name, name, "", nil)
	}
	closes := func(now string) {
		if closeWhen == now {
			g.do(&message.RemoveInfo{Object: producerOf(name)})
			g.do(&message.RemoveInfo{Object: message.ConnectionID(name)})
		}
	}
	g.xaSteps(xid(i), begin, "ok")
	g.sendTx(xid(i), queueQ, 1)
	g.xaSteps(xid(i), end, "ok", prepare, "vote 0")
	closes("before")
	h.connect("m", "m", "", nil).xaSteps(xid(i), commit2, "ok")
	closes("after")
	g.Gone()
	h.run()
}

// Branches of clients that have closed, or do not use failover, evict no producer that may resend.
func TestFinishedXABranchesEvictNoWindow(t *testing.T) {
	for _, failover := range []bool{false, true} {
		for _, closeWhen := range []string{"before", "after", "not"} {
			for _, crash := range []bool{false, true} {
				if failover && closeWhen == "not" {
					continue // these clients may resend, so they do evict
				}
				h := startBroker(t, nil, withSmallAudit)
				p := h.connectFailover("p", false)
				p.produce("p", queueQ, 1)
				p.Gone() // before it gets the response
				h.run()
				for i := range 5 {
					h.commitBranchOfNewClient(i, failover, closeWhen)
				}
				h.run()
				if h.b.ingress.Stats().ResendingConnections != 1 {
					t.Errorf("failover %v, closed %s: want one resending connection: %+v", failover, closeWhen,
						h.b.ingress.Stats())
				}
				if crash {
					h = startBroker(t, h.disk.CrashClone(0), withSmallAudit)
				}
				h.connectFailover("p", true).produce("p", queueQ, 1)
				if n := len(h.storedMessages(queueQ)); n != 6 || h.b.rt.Counts.Duplicates != 1 {
					t.Errorf("failover %v, closed %s, crash %v: %d are stored, want 6; %d duplicates, want 1",
						failover, closeWhen, crash, n, h.b.rt.Counts.Duplicates)
				}
			}
		}
	}
}

// A failover client that misses the outcome repeats the branch, including the sends of producers
// that it has closed since.
func TestWindowOfProducerClosedInXABranchIsKept(t *testing.T) {
	for _, crash := range []bool{false, true} {
		h := startBroker(t, nil, nil)
		p := h.connectFailover("p", false)
		p.xaSteps(xid(1), begin, "ok")
		p.sendTx(xid(1), queueQ, 5)
		p.do(&message.RemoveInfo{Object: producerOf("p")})
		p.xaSteps(xid(1), end, "ok", prepare, "vote 0")
		p.submit(&message.TransactionInfo{Connection: "p", ID: xid(1), Type: commit2})
		p.Gone() // before it gets the response
		h.run()
		h.wantStoredWindows(queueQ, "p 5")
		if crash {
			h = h.crashAndRestart()
		}
		p = h.connectFailover("p", true)
		p.xaSteps(xid(1), begin, "ok")
		p.sendTx(xid(1), queueQ, 5)
		p.do(&message.RemoveInfo{Object: producerOf("p")})
		p.xaSteps(xid(1), end, "ok", prepare, "vote 0", commit2, "ok")
		if n := len(h.storedMessages(queueQ)); n != 1 || h.b.rt.Counts.Duplicates != 1 {
			t.Errorf("crash %v: %d are stored, %d duplicates", crash, n, h.b.rt.Counts.Duplicates)
		}
		p.do(&message.RemoveInfo{Object: message.ConnectionID("p")})
		h.connect("o", "o", "", nil).produce("o", queueQ, 1)
		h.wantStoredWindows(queueQ)
	}
}

// Clients without failover do not evict a window that is only in memory either.
func TestNonPersistentResendIsDetectedDespiteOtherProducers(t *testing.T) {
	h := startBroker(t, nil, withSmallAudit)
	p := h.connectFailover("p", false)
	send := func(n int64) {
		m := p.newMessage("p", queueQ, n)
		m.Persistent = false
		if e := p.do(m); e != nil {
			t.Error(e)
		}
	}
	send(1)
	for i := range 5 {
		name := fmt.Sprint("j", i)
		h.connect(name, name, "", nil).produce(name, queueQ, 1)
	}
	p.Gone()
	h.run()
	p = h.connectFailover("p", true)
	send(1)
	if h.b.rt.Counts.Duplicates != 1 {
		t.Errorf("%d duplicates, want 1", h.b.rt.Counts.Duplicates)
	}
}

// A send that resumes after its producer was closed must not create a window, because nothing would
// ever delete it.
func TestBlockedSendOfClosedProducerLeavesNoWindow(t *testing.T) {
	for how, object := range waysToCloseProducer {
		h := startBroker(t, nil, nil)
		p := h.connectFailover("p", false)
		p.produce("p", queueQ, 1)
		n := p.submitThenFillStore(p.newMessage("p", queueQ, 2))
		p.submit(p.newMessage("p", queueQ, 3))
		h.run()
		if d := h.b.dests.Find(queueQ); h.b.ingress.BlockedCount(d) == 0 || p.answered(n) {
			t.Fatalf("%d sends are blocked", h.b.ingress.BlockedCount(d))
		}
		p.do(&message.RemoveInfo{Object: object})
		h.disk.SetCapacity(0, 0)
		h.advance(3 * time.Second)
		if !p.answered(n) || len(h.storedMessages(queueQ)) != 3 {
			t.Fatalf("%d messages are stored", len(h.storedMessages(queueQ)))
		}
		h.connect("o", "o", "", nil).produce("o", queueQ, 1)
		h.wantStoredWindows(queueQ)
		if got := slices.Collect(h.b.dests.Find(queueQ).Producers.Resenders()); len(got) != 0 ||
			h.b.ingress.Stats().ResendingConnections != 0 {
			t.Errorf("%s: the audit still has the resenders %v; stats %+v", how, got, h.b.ingress.Stats())
		}
	}
}
