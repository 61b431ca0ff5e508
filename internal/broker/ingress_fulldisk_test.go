package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// resendFixture is a broker with a consumer of queueQ, and a sender that may resend.
type resendFixture struct {
	*testBroker
	restarted bool // this is not the broker's first run
	peer      bool // the sender is a peer, not a failover client
	c         *testClient
	id        message.ConsumerID
	p         *testClient
	forwards  map[int64]*bool // by sequence: whether it has been answered
	commands  map[int64]int32
}

func newResendFixture(h *testBroker, peer, again bool) *resendFixture {
	k := &resendFixture{testBroker: h, peer: peer, restarted: again, forwards: map[int64]*bool{},
		commands: map[int64]int32{}}
	k.c = h.connect("c", "c", "", nil)
	if !peer {
		k.p = h.connectFailover("p", again)
		k.p.do(&message.ProducerInfo{ID: producerP})
	}
	k.id = k.c.consume("c", queueQ)
	if !again {
		k.send(queueQ, 1) // loads the duplicate-detection records
		h.run()
		k.c.ack(k.id, queueQ, k.c.delivered[0], message.StandardAck, noTx)
	}
	return k
}

// send sends message n without ending the loop iteration.
func (k *resendFixture) send(d message.Destination, n int64) {
	m := &message.Message{Producer: producerP, Destination: d, Persistent: true,
		ID: message.MessageID{Producer: producerP, Sequence: n}, Content: []byte("x")}
	if k.peer {
		m.BrokerPath = []message.BrokerID{peerP.ID}
		answered := false
		k.forwards[n] = &answered
		k.b.Receive(m, peerP, func(error) { answered = true })
		return
	}
	k.commands[n] = k.p.submit(m)
}

func (k *resendFixture) answered(n int64) bool {
	if k.peer {
		return *k.forwards[n]
	}
	return k.p.answered(k.commands[n])
}

// sendFromOtherClient sends a message to another queue without ending the loop iteration.
func (k *resendFixture) sendFromOtherClient() (g *testClient, n int32) {
	g = k.connect("o", "o", "", nil)
	m := g.newMessage("o", queueNamed("other"), 1)
	return g, g.submit(m)
}

// acknowledge consumes message n, and returns the id of the acknowledgement or commit command.
func (k *resendFixture) acknowledge(n int64, how string) int32 {
	id := k.c.delivered[slices.IndexFunc(k.c.delivered, func(id message.MessageID) bool {
		return id.Sequence == n
	})]
	if how == "plain" {
		return k.c.submit(&message.MessageAck{Consumer: k.id, Destination: queueQ,
			Type: message.IndividualAck, First: id, Last: id, HasFirst: true, HasLast: true, Count: 1})
	}
	tx := k.c.begin("c", n)
	k.c.handleAck(k.id, id, message.IndividualAck, tx)
	return k.c.submit(commitOf(tx))
}

// replaceConsumer closes the consumer and opens another, which gets its messages redelivered.
func (k *resendFixture) replaceConsumer() {
	k.c.Handle(&message.RemoveInfo{Object: k.id, LastDelivered: message.LastDeliveredUnknown})
	k.c.delivered = nil
	k.id = k.c.consume("c", queueQ)
	k.b.EndIteration()
}

// restartWithSpace crashes the broker and starts a new one whose disk has space.
func (k *resendFixture) restartWithSpace() *resendFixture {
	h := k.crashAndRestart()
	h.disk.SetCapacity(0, 0)
	return newResendFixture(h, k.peer, true)
}

// resend sends some messages again, and returns how many of them are delivered.
func (k *resendFixture) resend(numbers ...int64) int {
	before := len(k.c.delivered)
	for _, n := range numbers {
		k.send(queueQ, n)
		k.run()
	}
	return len(k.c.delivered) - before
}

// A message is consumed before it could be written to the full disk. Its duplicate-detection record
// must be durable by the time the consumer is answered.
func TestMessageConsumedOnFullDiskIsDeduplicatedAfterRestart(t *testing.T) {
	for _, peer := range []bool{true, false} {
		for _, how := range []string{"plain", "transaction"} {
			for _, when := range []string{"in flight", "held", "redelivered", "returned in flight"} {
				for _, end := range []string{"stop", "crash"} {
					name := fmt.Sprintf("peer %v, %s, %s, %s", peer, how, when, end)
					k := newResendFixture(startBroker(t, nil, nil), peer, false)
					_, other := k.sendFromOtherClient()
					k.send(queueQ, 2)
					k.b.EndIteration()
					if len(k.c.delivered) != 2 {
						t.Fatal("the message is not dispatched before it is written")
					}
					k.disk.SetCapacity(1, 1000)
					if when == "returned in flight" {
						k.replaceConsumer()
					}
					if when != "in flight" {
						k.run()
						k.advance(3 * time.Second)
						if k.answered(2) {
							t.Fatalf("%s: the send is confirmed, but not stored", name)
						}
					}
					if when == "redelivered" {
						k.replaceConsumer()
						k.replaceConsumer() // the redelivery count goes up twice
					}
					n := k.acknowledge(2, how)
					for !k.c.answered(n) && k.runOne() {
					}
					if !k.c.answered(n) {
						t.Errorf("%s: the consumer waits for space", name)
					}
					if end == "stop" {
						k.run()
						if !k.answered(2) || !k.b.journal.Holding() {
							t.Errorf("%s: the send is answered: %v; the other client's send (%d) is no longer held: %v",
								name, k.answered(2), other, !k.b.journal.Holding())
						}
						k.advance(time.Minute)
						k.stop()
					}
					if got := k.restartWithSpace().resend(2); got != 0 {
						t.Errorf("%s: a consumed message is delivered again", name)
					}
				}
			}
		}
	}
}

// If the record were written before its message, a crash would make the resend look like a
// duplicate, and the message would be lost.
func TestDedupRecordIsHeldWithUnconsumedMessage(t *testing.T) {
	for _, peer := range []bool{true, false} {
		k := newResendFixture(startBroker(t, nil, nil), peer, false)
		k.sendFromOtherClient()
		both, _ := message.ParseDestination("q,B", message.Queue)
		k.send(queueQ, 2)
		k.send(both, 3)
		k.b.EndIteration()
		k.disk.SetCapacity(1, 1000)
		k.run()
		k.advance(3 * time.Second)
		k.acknowledge(3, "plain")
		k.run()
		k.advance(3 * time.Second)
		if k.answered(2) || k.answered(3) {
			t.Errorf("peer %v: sends 2 and 3 are answered: %v %v", peer, k.answered(2), k.answered(3))
		}
		again := k.restartWithSpace()
		again.send(both, 3)
		again.run()
		if n := again.b.dests.Find(queueNamed("B")); n == nil || n.Queue.Len() != 1 {
			t.Errorf("peer %v: the unconsumed copy is lost", peer)
		}
		if again.resend(2) != 1 {
			t.Errorf("peer %v: an unconsumed message is lost", peer)
		}
		k.disk.SetCapacity(0, 0)
		k.advance(5 * time.Second)
		again = k.restartWithSpace()
		again.send(both, 3)
		again.run()
		if n := again.b.dests.Find(queueNamed("B")).Queue.Len(); !k.answered(2) || !k.answered(3) ||
			again.resend(2) != 0 || n != 1 {
			t.Errorf("peer %v: with space, sends 2 and 3 are answered: %v %v; B has %d messages", peer,
				k.answered(2), k.answered(3), n)
		}
	}
}

// Consuming a later message makes its record durable ahead of earlier ones.
func TestDedupRecordsBecomeDurableInAnyOrder(t *testing.T) {
	for _, peer := range []bool{true, false} {
		for _, end := range []string{"crash", "stop", "space"} {
			k := newResendFixture(startBroker(t, nil, nil), peer, false)
			k.sendFromOtherClient()
			for n := range int64(3) {
				k.send(queueQ, n+2)
			}
			k.b.EndIteration()
			k.disk.SetCapacity(1, 1000)
			k.run()
			n := k.acknowledge(3, "transaction")
			k.run()
			if !k.c.answered(n) || k.answered(2) || !k.answered(3) || k.answered(4) {
				t.Errorf("peer %v, %s: the commit is answered: %v; sends 2 to 4: %v %v %v", peer, end,
					k.c.answered(n), k.answered(2), k.answered(3), k.answered(4))
			}
			lost := 2 // these were never confirmed
			switch end {
			case "stop":
				k.c.Gone()
				k.stop()
			case "space":
				k.disk.SetCapacity(0, 0)
				k.advance(5 * time.Second)
				if !k.answered(2) || !k.answered(4) || len(k.storedMessages(queueQ)) != 2 {
					t.Errorf("peer %v: with space, sends 2 and 4 are answered: %v %v; %d are stored", peer,
						k.answered(2), k.answered(4), len(k.storedMessages(queueQ)))
				}
				lost = 0
			}
			again := k.restartWithSpace()
			if got := again.resend(3, 2, 4); got != lost {
				t.Errorf("peer %v, %s: %d resends are delivered, want %d", peer, end, got, lost)
			}
			if again = again.restartWithSpace(); again.resend(2, 3, 4) != 0 {
				t.Errorf("peer %v, %s: a resend is delivered after another restart", peer, end)
			}
		}
	}
}

// Consuming a held dead letter also releases its original's write, and so confirms the send.
func TestConsumingDeadLetterOnFullDiskConfirmsOriginalSend(t *testing.T) {
	for _, peer := range []bool{true, false} {
		k := newResendFixture(startBroker(t, nil, nil), peer, false)
		dead := k.c.consume("c", queueDLQ)
		k.sendFromOtherClient()
		k.send(queueQ, 2)
		k.b.EndIteration()
		k.c.handleAck(k.id, k.c.delivered[1], message.PoisonAck, noTx)
		k.disk.SetCapacity(1, 1000)
		k.run()
		k.advance(3 * time.Second)
		if k.answered(2) != !peer && k.answered(2) || len(k.c.delivered) != 3 {
			t.Fatalf("the send is answered: %v, deliveries %d", k.answered(2), len(k.c.delivered))
		}
		k.c.handleAck(dead, k.c.delivered[2], message.StandardAck, noTx)
		k.run()
		if !k.answered(2) {
			t.Errorf("peer %v: the send waits for space that it does not need", peer)
		}
		if again := k.restartWithSpace(); again.resend(2) != 0 ||
			len(again.storedMessages(queueDLQ)) != 0 {
			t.Errorf("peer %v: a consumed message is delivered again", peer)
		}
	}
}

func TestAllIsDurableOnceEveryHeldMessageIsConsumed(t *testing.T) {
	k := newResendFixture(startBroker(t, nil, nil), true, false)
	k.send(queueQ, 2)
	k.send(queueQ, 3)
	k.b.EndIteration()
	k.disk.SetCapacity(1, 1000)
	k.run()
	all := false
	k.b.journal.WhenAllDurable(func() { all = true })
	k.acknowledge(2, "plain")
	k.run()
	if all {
		t.Error("WhenAllDurable has fired while a message is held")
	}
	k.acknowledge(3, "plain")
	k.run()
	if !all || k.b.journal.Holding() || k.b.journal.PendingBytes() != 0 {
		t.Errorf("WhenAllDurable has fired: %v; %d bytes are pending", all, k.b.journal.PendingBytes())
	}
	k.c.delivered = nil
	k.send(queueQ, 4)
	k.advance(time.Second)
	k.disk.SetCapacity(0, 0)
	k.advance(5 * time.Second)
	if !k.answered(4) || len(k.storedMessages(queueQ)) != 1 {
		t.Errorf("with space, the next send is answered: %v", k.answered(4))
	}
}

func TestHeldProducerSequencesAreDroppedWithTheirProducer(t *testing.T) {
	for _, consumed := range []bool{false, true} {
		k := newResendFixture(startBroker(t, nil, nil), false, false)
		k.sendFromOtherClient()
		k.send(queueQ, 2)
		k.b.EndIteration()
		k.disk.SetCapacity(1, 1000)
		k.run()
		k.p.do(&message.RemoveInfo{Object: producerP})
		if consumed {
			k.acknowledge(2, "plain")
			k.run()
		}
		k.disk.SetCapacity(0, 0)
		k.advance(5 * time.Second)
		k.wantStoredWindows(queueQ)
	}
}

// A producer is evicted from the audit while its sequence is held, and then sends again. Its new
// sequence must be stored.
func TestProducerEvictedOnFullDiskIsAuditedAgain(t *testing.T) {
	h := startBroker(t, nil, withSmallAudit)
	k := newResendFixture(h, false, false)
	k.sendFromOtherClient()
	k.send(queueQ, 2)
	k.b.EndIteration()
	k.disk.SetCapacity(1, 1000)
	k.run()
	d := k.b.dests.Find(queueQ)
	d.Producers.Keeps = nil // as beyond MaxKeptProducers
	for n := range 3 {      // non-persistent messages reach the audit although the disk is full
		name := fmt.Sprint("x", n)
		x := k.connectFailover(name, false)
		if e := x.do(x.newLargeMessage(name, queueQ, 1, 0, false)); e != nil {
			t.Fatal(e)
		}
		d.Producers.MarkStored(producerOf(name))
	}
	if d.Producers.IsStored(producerP) {
		t.Fatal("the producer was not evicted")
	}
	k.space = func() store.Space { return store.Space{FreeBytes: -1} }
	k.send(queueQ, 3)
	k.space = nil
	k.run()
	n := k.acknowledge(3, "transaction")
	k.run()
	if !k.c.answered(n) {
		t.Error("the commit waits for space")
	}
	if got := k.restartWithSpace().resend(3); got != 0 {
		t.Error("a consumed message is delivered again")
	}
}

// The stored headers must stay right when a held dead letter is consumed, which releases the
// deletion of its stored original.
func TestStoredOriginalIsDeletedWithConsumedDeadLetter(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 2)
	k := &resendFixture{testBroker: h, c: h.connect("c", "c", "", nil)}
	k.id = k.c.consume("c", queueQ)
	dead := k.c.consume("c", queueDLQ)
	k.sendFromOtherClient()
	k.c.handleAck(k.id, k.c.delivered[0], message.PoisonAck, noTx)
	k.b.EndIteration()
	k.disk.SetCapacity(1, 1000)
	k.run()
	k.c.handleAck(dead, k.c.delivered[2], message.StandardAck, noTx)
	k.run() // the harness checks the headers
	if n := k.countAfterCrash(queueQ, queueDLQ); n != 1 || !k.b.journal.Holding() {
		t.Errorf("%d of 2 messages survive a crash, want 1", n)
	}
}

var queueDLQ = queueNamed("ActiveMQ.DLQ")

// handleAck passes an acknowledgement to the broker without ending the loop iteration.
func (g *testClient) handleAck(id message.ConsumerID, m message.MessageID, how message.AckType,
	tx message.TransactionID) {
	g.Handle(&message.MessageAck{Consumer: id, Destination: g.from[m], Type: how, Transaction: tx,
		First: m, Last: m, HasFirst: true, HasLast: true, Count: 1})
}

// countAfterCrash counts the messages of some queues that survive a crash.
func (h *testBroker) countAfterCrash(queues ...message.Destination) (n int) {
	again := h.crashAndRestart()
	for _, q := range queues {
		n += len(again.redeliveryCounts(q))
	}
	return n
}

// A message that is consumed before it is written is only as safe as the operation that consumed
// it. A commit that also sends, or a dead letter, may be held by the full disk.
func TestSendConsumedBeforeWriteIsConfirmedWithConsumingOperation(t *testing.T) {
	out := queueNamed("out")
	for _, how := range []string{"commit", "one phase commit", "poison", "expired"} {
		for _, when := range []string{"collected", "in flight"} {
			h := startBroker(t, nil, nil)
			p, c := h.connect("p", "p", "", nil), h.connect("c", "c", "", nil)
			id := c.consume("c", queueQ)
			tx := c.begin("c", 1)
			if how == "one phase commit" {
				tx = xid(1)
				c.xaSteps(tx, begin, "ok")
			}
			c.sendTx(tx, out, 1)
			filler, m := p.newMessage("p", queueNamed("filler"), 1), p.newMessage("p", queueQ, 2)
			if when == "collected" {
				p.submit(filler)
				h.b.EndIteration()
			}
			n := p.submit(m)
			h.b.EndIteration()
			if len(c.delivered) != 1 {
				t.Fatal("the message is not dispatched before it is written")
			}
			var commit int32
			switch how {
			case "poison":
				c.handleAck(id, c.delivered[0], message.PoisonAck, noTx)
			case "expired":
				c.handleAck(id, c.delivered[0], message.ExpiredAck, noTx)
			default:
				c.handleAck(id, c.delivered[0], message.StandardAck, tx)
				commit = c.submit(commitOf(tx))
			}
			if when == "collected" {
				h.runOne()
			}
			h.disk.SetCapacity(1, 1000)
			h.run()
			h.advance(3 * time.Second) // the retries fail
			if p.answered(n) || commit > 0 && c.answered(commit) {
				t.Errorf("%s, %s: a full disk confirms the send (%v), the commit (%v); a crash leaves %d", how,
					when, p.answered(n), commit > 0 && c.answered(commit), h.countAfterCrash(queueQ, queueDLQ))
			}
			h.disk.SetCapacity(0, 0)
			h.advance(5 * time.Second)
			if !p.answered(n) || commit > 0 && !c.answered(commit) {
				t.Errorf("%s, %s: with space, the send is confirmed: %v", how, when, p.answered(n))
			}
			dead := 1
			if commit > 0 {
				dead = 0
			}
			if in, d := h.countAfterCrash(queueQ), h.countAfterCrash(queueDLQ); in != 0 || d != dead {
				t.Errorf("%s, %s: %d messages and %d dead letters are left", how, when, in, d)
			}
		}
	}
}

// A dead letter is consumed before it is written. Its original must not be deleted until the commit
// that consumed the dead letter is durable.
func TestOriginalOfUnwrittenDeadLetterSurvivesUntilCommit(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 1)
	c, p := h.connect("c", "c", "", nil), h.connect("f", "f", "", nil)
	id := c.consume("c", queueQ)
	dead := c.consume("c", queueDLQ)
	tx := c.begin("c", 1)
	c.sendTx(tx, queueNamed("out"), 1)
	m := p.newMessage("f", queueNamed("filler"), 1)
	p.submit(m)
	h.b.EndIteration() // the filler is being written
	c.handleAck(id, c.delivered[0], message.PoisonAck, noTx)
	h.b.EndIteration()
	if len(c.delivered) != 2 {
		t.Fatal("the dead letter is not dispatched before it is written")
	}
	c.handleAck(dead, c.delivered[1], message.StandardAck, tx)
	commit := c.submit(commitOf(tx))
	h.runOne()
	h.disk.SetCapacity(1, 1000)
	h.run()
	if n := h.countAfterCrash(queueQ, queueDLQ); n != 1 || c.answered(commit) {
		t.Errorf("a crash leaves %d of 1; the commit is answered: %v", n, c.answered(commit))
	}
	h.disk.SetCapacity(0, 0)
	h.advance(5 * time.Second)
	if n := h.countAfterCrash(queueQ, queueDLQ); n != 0 || !c.answered(commit) {
		t.Errorf("with space, %d messages are left; the commit is answered: %v", n, c.answered(commit))
	}
}

// Acknowledgements free space, so a transaction that only acknowledges must not wait for it.
func TestAckOnlyCommitConfirmsUnwrittenSendOnFullDisk(t *testing.T) {
	h := startBroker(t, nil, nil)
	p, c := h.connect("p", "p", "", nil), h.connect("c", "c", "", nil)
	id := c.consume("c", queueQ)
	tx := c.begin("c", 1)
	n := p.submit(p.newMessage("p", queueQ, 1))
	h.b.EndIteration()
	c.handleAck(id, c.delivered[0], message.StandardAck, tx)
	commit := c.submit(commitOf(tx))
	h.disk.SetCapacity(1, 1000)
	h.run()
	if !c.answered(commit) || !p.answered(n) {
		t.Errorf("the commit is answered: %v, the send: %v", c.answered(commit), p.answered(n))
	}
}

// One copy is consumed by a commit that becomes durable. The send must not wait for that commit's
// write group any longer, even if the journal has reused the group for held changes.
func TestSendWithAllCopiesConsumedNeedsNoSpace(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 3)
	p, c := h.connect("f", "f", "", nil), h.connect("c", "c", "", nil)
	id := c.consume("c", queueQ)
	other := c.consume("c", queueNamed("B"))
	first := c.consume("c", queueNamed("A"))
	poison := slices.Clone(c.delivered)
	tx := c.begin("c", 1)
	both, filler := p.newMessage("f", queueNamed("A,B"), 2), p.newMessage("f", queueNamed("filler"), 1)
	p.submit(filler)
	h.b.EndIteration() // the filler is being written
	n := p.submit(both)
	h.b.EndIteration()
	if len(c.delivered) != 5 {
		t.Fatal("the message is not dispatched before it is written")
	}
	c.Handle(&message.MessageAck{Consumer: first, Destination: queueNamed("A"), Last: both.ID,
		HasLast: true, Count: 1, Type: message.StandardAck, Transaction: tx})
	c.handleAck(id, poison[0], message.StandardAck, tx)
	commit := c.submit(commitOf(tx))
	h.disk.SetCapacity(1, 1000)
	h.run()
	if !c.answered(commit) || p.answered(n) {
		t.Errorf("answered: the commit %v, the send %v", c.answered(commit), p.answered(n))
	}
	for _, m := range poison[1:] {
		c.handleAck(id, m, message.PoisonAck, noTx)
	}
	h.run()
	c.Handle(&message.MessageAck{Consumer: other, Destination: queueNamed("B"), Last: both.ID,
		HasLast: true, Count: 1, Type: message.IndividualAck})
	h.advance(5 * time.Second)
	if !p.answered(n) {
		t.Error("the send waits for space that it does not need")
	}
}

// A transaction that stores nothing must not wait behind held writes, because consuming is the only
// way to free space.
func TestCommitThatStoresNothingSucceedsOnFullDisk(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	r := h.connect("r", "r", "", nil)
	reply := message.Destination{Kind: message.TempQueue, Name: "r:1"}
	r.do(&message.DestinationInfo{Connection: "r", Destination: reply, Op: message.AddDestination})
	r.consume("r", reply)
	id := c.consume("c", q)
	for n := range int64(10) {
		p.produce("p", q, n+1)
	}
	tx := c.begin("c", 1)
	m := c.newMessage("c", reply, 1)
	m.Persistent, m.Transaction = false, tx
	p.submitThenFillStore(p.newMessage("p", queueNamed("other"), 11)) // its write is held
	c.do(m)
	c.ack(id, q, c.delivered[0], message.StandardAck, tx)
	n := c.submit(&message.TransactionInfo{Connection: "c", ID: tx, Type: message.CommitOnePhase})
	h.advance(time.Minute)
	if !c.answered(n) {
		t.Errorf("the commit waits behind a held write; %d of 10 messages are in the store",
			len(h.storedMessages(q)))
	}
	if len(r.delivered) != 1 {
		t.Errorf("the reply is not delivered")
	}
}

func TestResendOfDurableMessageIsConfirmedOnFullDisk(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	connect := func() *testClient {
		g := &testClient{h: h}
		g.Connection = h.b.Connect(g, Remote{Address: "test"}, nil)
		g.do(&message.ConnectionInfo{ID: "c", ClientID: "c", FailoverReconnect: true})
		g.do(&message.SessionInfo{ID: message.SessionID{Connection: "c", Value: 1}})
		return g
	}
	g := connect()
	if e := g.produce("c", q, 1); e != nil { // durable
		t.Fatal(e)
	}
	p := h.connect("p", "p", "", nil)
	p.submitThenFillStore(p.newMessage("p", queueNamed("other"), 1)) // its write is held
	g = connect()
	m := g.newMessage("c", q, 1)
	n := g.submit(m)
	h.advance(time.Minute)
	if !g.answered(n) {
		t.Error("the resend of a durable message waits behind a held write")
	}
}
