package broker

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

func TestDedupRecordNumbersAreNotReusedAfterRestart(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}
	for n := range int64(5) {
		h.receive(p, n, true)
	}
	d := h.b.dests.Find(queueQ)
	h.b.journal.Add(store.Op{Kind: store.DropDedup, Dest: d.ID, Peer: "ID:p",
		Dedup: store.DedupRecord{N: 100}}) // all records, including the latest
	h.run()
	h = startBroker(t, h.disk, nil)
	if h.receive(p, 5, true) != 1 {
		t.Error("a forward after the restart was not answered")
	}
	receipts, err := h.disk.Dedup(d.ID)
	got := receipts.Peers
	if err != nil || len(got) != 1 || len(got[0].List) != 1 || got[0].List[0].N != 6 {
		t.Errorf("the records are %+v, %v; want only number 6", got, err)
	}
}

func TestNonPersistentForwardsDoNotEvictStoredDedupRecords(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}
	h.receive(p, 0, true)
	for n := range int64(2700) {
		h.receive(p, 1+n, false)
	}
	h = startBroker(t, h.disk, nil)
	h.receive(p, 0, true)
	if n := h.b.dests.Find(queueQ).Counts.Duplicates; n != 1 {
		t.Errorf("%d duplicates, want 1", n)
	}
}

func TestFailedReadOfDedupRecordsIsRetried(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.failingReads = 2
	p := network.Peer{ID: "ID:p", Hopwire: true}
	answers := 0
	for n := range int64(3) {
		m := &message.Message{Destination: queueQ, Persistent: true,
			BrokerPath: []message.BrokerID{p.ID}, ID: message.MessageID{Sequence: n}}
		h.b.Receive(m, p, func(error) { answers++ })
		h.run()
	}
	if answers != 0 {
		t.Fatalf("%d forwards were answered before the records were read", answers)
	}
	h.advance(3 * time.Second)
	if answers != 3 || h.b.dests.Find(queueQ).Queue.Len() != 3 {
		t.Errorf("%d forwards were answered, %d are in the queue; want 3", answers,
			h.b.dests.Find(queueQ).Queue.Len())
	}
}

// startAfterFailover returns a broker that has received a client's message m from a peer and has
// restarted since. The client, g, has now failed over to this broker.
func startAfterFailover(t *testing.T, change func(*Options)) (h *testBroker, g *testClient,
	m *message.Message) {
	producer := message.ProducerID{Connection: "c", Session: 1, Value: 1}
	m = &message.Message{Destination: queueQ, Persistent: true, Producer: producer,
		ID: message.MessageID{Producer: producer, Sequence: 1}}
	first := *m
	first.BrokerPath = []message.BrokerID{"ID:p"}
	h = startBroker(t, nil, nil)
	h.b.Receive(&first, network.Peer{ID: "ID:p"}, func(error) {})
	h.run()
	h = startBroker(t, h.disk, change)
	g = &testClient{h: h}
	g.Connection = h.b.Connect(g, Remote{Address: "test"}, nil)
	g.do(&message.ConnectionInfo{ID: "c", ClientID: "c", FailoverReconnect: true})
	g.do(&message.SessionInfo{ID: message.SessionID{Connection: "c", Value: 1}})
	g.do(&message.ProducerInfo{ID: producer})
	return h, g, m
}

// The peer forwarded the message, but died before it confirmed the send to the client.
func TestFailoverResendMatchesPeersDedupRecordAfterRestart(t *testing.T) {
	h, g, m := startAfterFailover(t, nil)
	if e := g.do(m); e != nil {
		t.Fatal(e)
	}
	if n := h.b.dests.Find(queueQ).Queue.Len(); n != 1 {
		t.Errorf("the queue has %d messages, want 1", n)
	}
}

func TestFailoverResendIsDetectedWithAuditDisabled(t *testing.T) {
	for _, d := range []message.Destination{topicNamed("t"), queueNamed("q")} {
		h := startBroker(t, nil, func(o *Options) {
			e := policy.NewEntry()
			e.EnableAudit = false
			o.Policies = &policy.Map{Default: e}
		})
		c := h.connect("c", "c", "", nil)
		c.consume("c", d)
		p := h.connect("p", "p", "", nil)
		p.produce("p", d, 1)
		p.produce("p", d, 2)
		p.Gone()
		h.run()
		p = &testClient{h: h}
		p.Connection = h.b.Connect(p, Remote{Address: "test"}, nil)
		p.do(&message.ConnectionInfo{ID: "p", ClientID: "p", FailoverReconnect: true})
		p.do(&message.SessionInfo{ID: message.SessionID{Connection: "p", Value: 1}})
		p.produce("p", d, 2)
		p.produce("p", d, 3)
		if len(c.delivered) != 3 || h.b.rt.Counts.Duplicates != 1 {
			t.Errorf("%s: %v, %d duplicates", d, c.delivered, h.b.rt.Counts.Duplicates)
		}
	}
}

func TestTransactionRepeatedAfterFailoverIsDeduplicated(t *testing.T) {
	for _, c := range []struct {
		how  string
		end  func(g *testClient, tx message.TransactionID)
		want int64
	}{
		{"committed", func(g *testClient, tx message.TransactionID) {
			n := g.submit(&message.TransactionInfo{Connection: "c", ID: tx, Type: message.CommitOnePhase})
			if g.answered(n) {
				t.Error("the commit does not wait for the duplicate-detection records")
			}
			g.h.run()
			if r := g.response(n); r == nil || r.Exception != nil {
				t.Errorf("the commit is answered with %v", r)
			}
		}, 2},
		{"rolled back", func(g *testClient, tx message.TransactionID) {
			if e := g.finish(tx, message.Rollback); e != nil {
				t.Error(e)
			}
		}, 1},
		{"disconnected", func(g *testClient, _ message.TransactionID) { g.Gone() }, 1},
	} {
		h, g, m := startAfterFailover(t, nil)
		tx := g.begin("c", 1)
		late := *m
		late.ID.Sequence = 2
		m.Transaction, late.Transaction = tx, tx
		g.Handle(m)
		g.submit(&late)
		c.end(g, tx)
		h.run()
		if n := h.b.dests.Find(queueQ).Queue.Len(); n != c.want {
			t.Errorf("%s: the queue has %d messages, want %d", c.how, n, c.want)
		}
		if g.waitingBytes() != 0 || h.b.ingress.Usage().Transacted != 0 {
			t.Errorf("%s: %d bytes are waiting, %d are in open transactions", c.how, g.waitingBytes(),
				h.b.ingress.Usage().Transacted)
		}
	}
}

func TestCommitFailsWhenItsWaitingSendIsRefused(t *testing.T) {
	h, g, m := startAfterFailover(t, func(o *Options) { o.SendFailIfNoSpace = true })
	h.space = func() store.Space { return store.Space{FreeBytes: -1, Full: true} }
	m.Transaction = g.begin("c", 1)
	g.Handle(m)
	n := g.submit(&message.TransactionInfo{Connection: "c", ID: m.Transaction,
		Type: message.CommitOnePhase})
	h.run()
	if r := g.response(n); r == nil || r.Exception == nil {
		t.Errorf("the commit is answered with %v, want an exception", r)
	}
}

func TestPeerResendToTopicIsConfirmedWhenOriginalIsDurable(t *testing.T) {
	for _, wire := range []string{"T", "T,queue://q", "U,T"} {
		h := startBroker(t, nil, nil)
		h.subscribe("s", "s", "T", nil).leave()
		late := h.connect("late", "late", "", nil)
		answered := make([]bool, 2)
		for i := range answered {
			m := &message.Message{Destination: topicNamed(wire), Persistent: true,
				BrokerPath: []message.BrokerID{"ID:a"},
				ID:         message.MessageID{Producer: message.ProducerID{Connection: "x"}, Sequence: 1}}
			if i > 0 && wire == "T" { // a consumer that subscribes in between gets the resend
				late.Handle(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "late", Session: 1},
					Destination: m.Destination, PrefetchSize: 9})
			}
			h.b.Receive(m, network.Peer{ID: "ID:a", Name: "a"}, func(err error) {
				if err != nil {
					t.Fatal(err)
				}
				answered[i] = true
			})
			for range 6 { // runs everything but the store's requests
				h.b.EndIteration()
				if len(h.soon) > 0 {
					h.soon[0]()
					h.soon = h.soon[1:]
				}
			}
		}
		lost := startBroker(t, h.disk.CrashClone(0), nil)
		if n := lost.b.dests.Durables()[0].Dest.Queue.Len(); n == 0 && (answered[0] || answered[1]) {
			t.Errorf("%s: the original is answered: %v, the resend: %v; neither would survive a crash", wire,
				answered[0], answered[1])
		}
		if wire == "T" && len(late.delivered) != 1 {
			t.Errorf("the late subscriber got %d messages, want 1", len(late.delivered))
		}
		h.run()
		if !answered[0] || !answered[1] || h.b.dests.Durables()[0].Dest.Queue.Len() != 1 {
			t.Errorf("%s: after the write, the original is answered: %v, the resend: %v", wire, answered[0],
				answered[1])
		}
	}
}

// acceptsFrom has a peer forward the first message of producer p. It reports false if the broker
// drops the message as a duplicate.
func (h *testBroker) acceptsFrom(peer message.BrokerID) bool {
	before := h.b.rt.Counts.Duplicates
	id := message.MessageID{Producer: message.ProducerID{Connection: "p", Session: 1, Value: 1},
		Sequence: 1}
	h.b.Receive(&message.Message{ID: id, Destination: queueQ, Persistent: true,
		BrokerPath: []message.BrokerID{peer}}, network.Peer{ID: peer, Hopwire: true}, func(error) {})
	h.run()
	return h.b.rt.Counts.Duplicates == before
}

// A producer that failed over has sent one message to two brokers. The first copy has arrived here,
// from the producer or from a peer, when the second arrives by another path.
func TestMultipathDuplicateIsAcceptedOnlyIfFirstCopyMayHaveLeft(t *testing.T) {
	for _, local := range []bool{false, true} {
		for _, c := range []struct{ left, killed bool }{{}, {left: true}, {killed: true}, {true, true}} {
			h := startBroker(t, nil, nil)
			if local {
				h.connectFailover("p", false).produce("p", queueQ, 1)
			} else {
				h.acceptsFrom("ID:x")
			}
			if c.left {
				e := &testBridge{}
				id := h.subscribeBridge("ID:y", queueQ, e)
				h.b.Settle(id, e.forwarded, network.Acked)
				h.run()
			}
			if c.killed {
				h = h.crashAndRestart()
			}
			if accepted := h.acceptsFrom("ID:y"); accepted != c.left {
				t.Errorf("local=%v %+v: accepted=%v", local, c, accepted)
			}
			if h.acceptsFrom("ID:y") || !local && h.acceptsFrom("ID:x") {
				t.Errorf("local=%v %+v: a resend was accepted", local, c)
			}
		}
	}
}

// A folded broker path gives its number of visits as a count, which the peer can set to anything.
func TestReplayToActiveMQIsFastAfterManyVisits(t *testing.T) {
	h, e := startBroker(t, nil, nil), &testBridge{}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:amq", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: message.ConsumerID{Connection: "n", Value: 1},
			Destination: queueQ, PrefetchSize: 10,
			BrokerPath: []message.BrokerID{"ID:amq"}}}); err != nil {
		t.Fatal(err)
	}
	withinCPUTime(t, "the replay", 200*time.Millisecond, func() {
		h.b.Receive(&message.Message{Destination: queueQ, Persistent: true,
			BrokerPath: []message.BrokerID{h.b.rt.ID, h.b.rt.ID + " x20000000", "ID:amq"}},
			network.Peer{ID: "ID:amq"}, func(error) {})
		h.run()
	})
	if len(e.forwarded) != 1 {
		t.Errorf("%d were forwarded", len(e.forwarded))
	}
}

const day = 24 * time.Hour

// restartAfter crashes the broker and starts a new one d later.
func (h *testBroker) restartAfter(d time.Duration) *testBroker {
	h.t.Helper()
	return startBrokerAt(h.t, h.Now+d, h.disk.CrashClone(0), nil)
}

// storedDedupCount counts a destination's duplicate-detection records in the store.
func (h *testBroker) storedDedupCount(d message.Destination) (n int) {
	h.t.Helper()
	list, err := h.disk.Dedup(h.b.dests.Find(d).ID)
	if err != nil {
		h.t.Fatal(err)
	}
	for _, p := range list.Peers {
		n += len(p.List)
	}
	return n
}

// An ActiveMQ broker has a new id after each restart, so records would otherwise pile up.
func TestDedupRecordsOfAbsentPeersExpire(t *testing.T) {
	h := startBroker(t, nil, nil)
	for n := range int64(100) {
		h.receive(network.Peer{ID: message.BrokerID(fmt.Sprint("ID:p", n)), Prefetch: 1000}, n, true)
	}
	p := network.Peer{ID: "ID:p0", Prefetch: 1000}
	for n := range int64(3) {
		h = h.restartAfter(20 * day)
		h.receive(p, 1000+n, true)
	}
	if n := h.b.dests.Find(queueQ).Dedup.Len(); n != 4 || h.storedDedupCount(queueQ) != 4 {
		t.Errorf("%d records are in memory, %d in the store; want the 4 of one peer", n,
			h.storedDedupCount(queueQ))
	}
	if n := h.b.peers.Count(); n != 1 || h.b.peers.Has("") {
		t.Errorf("%d peers are remembered", n)
	}
	h = h.restartAfter(peers.RetentionDays * day)
	h.receive(p, 1000, true)
	if n := h.b.dests.Find(queueQ).Counts.Duplicates; n != 1 {
		t.Errorf("%d duplicates from a peer that was seen a month ago, want 1", n)
	}
	h = h.restartAfter((peers.RetentionDays + 1) * day)
	if h.receive(p, 1003, true) != 1 || h.storedDedupCount(queueQ) != 1 {
		t.Errorf("%d records are stored after an expired peer has returned, want 1",
			h.storedDedupCount(queueQ))
	}
}

func TestForwardingMarksOfAbsentPeersExpire(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.putInDoubt("ID:x", queueQ, 3)
	for after, want := range map[time.Duration]int{peers.RetentionDays * day: 1,
		(peers.RetentionDays + 1) * day: 0} {
		again := h.restartAfter(after)
		if n := len(again.b.InDoubtPeers()); n != want {
			t.Errorf("%d peers are in doubt after %v, want %d", n, after, want)
		}
	}
}

// A store of an older version has no last-seen days. Its peers count as seen at the first start.
func TestDedupRecordsOfOlderStoreExpireFromFirstStart(t *testing.T) {
	h := startBroker(t, nil, nil)
	p, other := network.Peer{ID: "ID:p", Prefetch: 1000}, network.Peer{ID: "ID:o", Prefetch: 1000}
	h.receive(p, 1, true)
	forget := &store.Batch{Ops: []store.Op{{Kind: store.PutMeta, Name: peers.MetaName}}}
	if err := h.disk.Apply([]*store.Batch{forget}); err != nil {
		t.Fatal(err)
	}
	h = h.restartAfter(100 * day)
	h.receive(other, 2, true)
	h = h.restartAfter(peers.RetentionDays * day)
	h.receive(other, 3, true)
	if n := h.storedDedupCount(queueQ); n != 3 {
		t.Errorf("%d records are stored within the retention time, want 3", n)
	}
	h = h.restartAfter(1 * day)
	h.receive(other, 4, true)
	if n := h.storedDedupCount(queueQ); n != 3 {
		t.Errorf("%d records are stored after the retention time, want the 3 of one peer", n)
	}
}

func TestPeerLastSeenIsWrittenOnceADay(t *testing.T) {
	h := startBroker(t, nil, nil)
	writes := 0
	h.onCommit = func(b *store.Batch) {
		for _, op := range b.Ops {
			if op.Kind == store.PutMeta && op.Name == peers.MetaName {
				writes++
			}
		}
	}
	for n := range int64(100) {
		h.Now += time.Hour
		h.receive(network.Peer{ID: "ID:p\n0 \"ID:q\"", Prefetch: 1000}, n, true)
	}
	if writes != 5 {
		t.Errorf("%d writes in 100 hours, want 5", writes)
	}
	if seen, err := peers.ReadLastSeen(h.disk); err != nil || len(seen) != 2 {
		t.Errorf("the stored last-seen days are %v, %v", seen, err)
	}
}
