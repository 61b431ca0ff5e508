package broker

import (
	"errors"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
)

func TestTransactionKeepsAcksOfClosedConsumer(t *testing.T) {
	for _, commit := range []bool{true, false} {
		h := startBroker(t, nil, nil)
		q := queueNamed("q")
		c, other := h.connect("c", "c", "", nil), h.connect("o", "o", "", nil)
		id := c.consume("c", q)
		c.produce("c", q, 1)
		tx := c.begin("c", 1)
		c.ack(id, q, c.delivered[0], message.StandardAck, tx)
		c.do(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnknown})
		to := other.consume("o", q)
		if len(other.delivered) != 0 {
			t.Fatal("another consumer received a message that a transaction has acknowledged")
		}
		how, left := message.CommitOnePhase, int64(0)
		if !commit {
			how, left = message.Rollback, 1
		}
		if e := c.finish(tx, how); e != nil {
			t.Error(e)
		}
		if n := h.b.dests.Find(q).Queue.Len(); n != left || len(h.storedMessages(q)) != int(left) ||
			len(other.delivered) != int(left) {
			t.Errorf("commit %v: %d in the queue, %d stored, %d redelivered", commit, n,
				len(h.storedMessages(q)), len(other.delivered))
		}
		if !commit {
			other.ack(to, q, other.delivered[0], message.StandardAck, message.TransactionID{})
		}
		if used := h.b.dests.Memory.Used(); used != 0 {
			t.Errorf("commit %v: %d bytes stay charged", commit, used)
		}
	}
}

func TestOpenTransactionsAreChargedAndBounded(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 4 << 20 })
	q := queueNamed("q")
	g := h.connect("g", "g", "", nil)
	var open []message.TransactionID
	for n := range int64(20) {
		tx := g.begin("g", n+1)
		open = append(open, tx)
		for i := range int64(200) {
			m := g.newLargeMessage("g", q, n*1000+i+1, 10_000, true)
			m.Transaction = tx
			g.Handle(m)
		}
	}
	if used := h.b.dests.Memory.Used(); used > ingress.MaxTransactionBytes || used < 4<<20 {
		t.Errorf("open transactions are charged %d bytes", used)
	}
	for _, tx := range open {
		if e := g.finish(tx, message.CommitOnePhase); e != nil {
			t.Error(e)
		}
	}
	h.run()
	if n := h.b.dests.Find(q).Queue.Len(); n != 4000 || g.transactions.Any() {
		t.Errorf("%d of 4000 messages are queued; a transaction is open: %v", n, g.transactions.Any())
	}
	for n := range int64(txn.MaxPerConnection) {
		g.begin("g", n+1)
	}
	if e := g.do(&message.TransactionInfo{ID: message.TransactionID{Connection: "g", Value: -1},
		Type: message.Begin}); e == nil {
		t.Error("there is no limit of open transactions")
	}
	c := h.connect("c", "c", "", nil)
	id := c.consume("c", q)
	for n := 0; n < len(c.delivered); n++ {
		c.Handle(&message.MessageAck{Destination: q, Consumer: id, Last: c.delivered[n], HasLast: true,
			Type: message.IndividualAck, Count: 1})
		h.run()
	}
	if used := h.b.dests.Memory.Used(); used != 0 {
		t.Errorf("all is consumed and %d bytes are charged", used)
	}
}

// startOversizedTransaction opens a transaction whose asynchronous, non-persistent sends exceed the
// memory limit.
func startOversizedTransaction(t *testing.T, tolerant bool) (*testBroker, *testClient,
	message.TransactionID) {
	h := startBroker(t, nil, func(o *Options) {
		withSmallMemory(o)
		o.CommitWithoutFailed = tolerant
	})
	g := h.connect("g", "g", "", nil)
	tx := g.begin("g", 1)
	for n := range int64(100) {
		m := g.newLargeMessage("g", queueNamed("q"), n+1, 200_000, false)
		m.Transaction = tx
		g.Handle(m)
	}
	return h, g, tx
}

func TestTransactionBeyondMemoryFailsAndFreesMemory(t *testing.T) {
	h, g, tx := startOversizedTransaction(t, false)
	if e := g.finish(tx, message.CommitOnePhase); e == nil ||
		e.Class != "javax.jms.TransactionRolledBackException" {
		t.Errorf("the commit returned %v", e)
	}
	if used := h.b.dests.Memory.Used(); used != 0 {
		t.Errorf("%d bytes stay charged", used)
	}
}

func TestTransactionCanCommitWithoutFailedSends(t *testing.T) {
	h, g, tx := startOversizedTransaction(t, true)
	m := g.newMessage("g", queueNamed("q"), 101)
	m.Transaction = tx
	g.Handle(&message.Oversized{Message: m, Cause: errors.New("too large")})
	if e := g.finish(tx, message.CommitOnePhase); e != nil {
		t.Errorf("the commit returned %v", e)
	}
	if n := h.b.dests.Find(queueNamed("q")).Queue.Len(); n == 0 || n >= 100 {
		t.Errorf("%d of 100 messages are queued, want some but not all", n)
	}
}

func TestRollbackDiscardsBlockedSends(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	q := queueNamed("q")
	g := h.connect("g", "g", "", nil)
	g.Handle(g.newLargeMessage("g", q, 1, 2<<20, false))
	tx := g.begin("g", 1)
	m := g.newLargeMessage("g", q, 2, 100, false)
	m.Transaction = tx
	g.Handle(m)
	if h.b.ingress.BlockedCount(h.b.dests.Find(q)) != 1 {
		t.Fatal("the send does not wait")
	}
	if e := g.finish(tx, message.Rollback); e != nil {
		t.Error(e)
	}
	if h.b.ingress.BlockedCount(h.b.dests.Find(q)) != 0 || h.b.ingress.Usage().Waiting != 0 {
		t.Error("a send of the transaction is still blocked")
	}
}

func TestTransactionEndsWithItsConnection(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	tx := g.begin("g", 1)
	m := g.newMessage("g", queueNamed("q"), 1)
	m.Transaction = tx
	g.do(m)
	g.do(&message.RemoveInfo{Object: message.ConnectionID("g")})
	if g.transactions.Any() {
		t.Error("the closed connection has a transaction")
	}
	if e := g.do(&message.TransactionInfo{ID: tx, Type: message.Begin}); e == nil {
		t.Error("a connection that is not logged in begins a transaction")
	}
	g.do(&message.ConnectionInfo{ID: "g", ClientID: "g"})
	if !g.Opened() || g.conn.CheckSession(message.SessionID{Connection: "g", Value: 1}) == nil {
		t.Error("the second login failed, or the session of the first is still open")
	}
	if e := g.finish(tx, message.CommitOnePhase); e == nil {
		t.Error("a transaction of the closed connection is committed")
	}
}

func TestTransactedStatisticsRequestGetsReply(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.Statistics = true })
	g := h.connect("g", "g", "", nil)
	tx := g.begin("g", 1)
	m := g.newMessage("g", queueNamed("ActiveMQ.Statistics.Broker"), 1)
	m.Transaction, m.ReplyTo = tx, queueNamed("reply")
	g.do(m)
	if e := g.finish(tx, message.CommitOnePhase); e != nil {
		t.Error(e)
	}
	if r := h.b.dests.Find(queueNamed("reply")); r == nil || r.Queue.Len() != 1 {
		t.Error("there is no reply")
	}
	if h.b.dests.Find(queueNamed("ActiveMQ.Statistics.Broker")) != nil {
		t.Error("the request stays in its queue")
	}
}

// A commit's topic message reaches a consumer that subscribes while the commit waits for the store,
// even if the topic is swept or removed meanwhile.
func TestHeldCommitReachesItsTopic(t *testing.T) {
	topic, temp := topicNamed("t"), message.Destination{Kind: message.TempTopic, Name: "o:1"}
	sweep := func(h *testBroker, _ *testClient) { h.advance(20 * time.Second) }
	local := message.TransactionID{Connection: "g", Value: 1}
	for _, c := range []struct {
		name      string
		tx        message.TransactionID
		to        message.Destination
		meanwhile func(h *testBroker, owner *testClient)
		got       int
		counted   message.Reason
	}{
		{"nothing", local, topic, func(*testBroker, *testClient) {}, 1, ""},
		{"a sweep", local, topic, sweep, 1, ""},
		{"a sweep, branch", xid(1), topic, sweep, 1, ""},
		{"removed", local, topic, func(_ *testBroker, o *testClient) { o.remove(topic) }, 1, ""},
		{"its owner disconnects", local, temp, func(_ *testBroker, o *testClient) { o.Gone() }, 0,
			message.NoConsumer},
		{"the message expires", local, topic, func(h *testBroker, _ *testClient) { h.advance(time.Hour) },
			0, message.Expired},
	} {
		h := startBroker(t, nil, withInactiveGC(nil))
		owner, g := h.connect("o", "o", "", nil), h.connect("g", "g", "", nil)
		if e := owner.do(&message.DestinationInfo{Destination: temp}); e != nil {
			t.Fatal(e)
		}
		commit := &message.TransactionInfo{Connection: "g", ID: c.tx, Type: message.CommitOnePhase}
		g.do(&message.TransactionInfo{Connection: "g", ID: c.tx, Type: message.Begin})
		g.sendTx(c.tx, queueQ, 1)
		m := g.newMessage("g", c.to, 2)
		m.Transaction, m.Persistent, m.Expiration = c.tx, false, h.Wall()+60_000
		g.do(m)
		if c.tx.XA {
			g.xaSteps(c.tx, message.End, "ok", message.Prepare, "vote 0")
			commit.Type = message.CommitTwoPhase
		}
		h.disk.SetCapacity(1, 1000)
		n := g.submit(commit)
		h.run()
		c.meanwhile(h, owner)
		if g.answered(n) {
			t.Fatalf("%s: the commit did not wait", c.name)
		}
		if n := h.b.rt.Counts.Reasons[message.Inactive]; n != 0 {
			t.Errorf("%s: %d destinations were removed as inactive", c.name, n)
		}
		r := h.connect("c", "c", "", nil)
		r.submit(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "c", Session: 1, Value: 1},
			Destination: c.to, PrefetchSize: 10})
		h.disk.SetCapacity(0, 0)
		h.advance(5 * time.Second)
		if len(r.delivered) != c.got || !g.answered(n) ||
			h.b.dests.Memory.Used() > h.b.dests.Find(queueQ).Usage.Used() ||
			c.counted != "" && h.b.rt.Counts.Reasons[c.counted] != 1 {
			t.Errorf("%s: answered: %t; received %d, want %d; counted %v", c.name, g.answered(n),
				len(r.delivered),
				c.got, h.b.rt.Counts.Reasons)
		}
		r.Gone()
		h.advance(10 * time.Second)
		if h.b.dests.Find(topicNamed("t")) != nil {
			t.Errorf("%s: the inactive topic is not removed", c.name)
		}
	}
}

// A topic message is dead-lettered once, whether or not a durable subscription has it.
func TestMessageExpiredDuringHeldCommitIsDeadLetteredOnce(t *testing.T) {
	for _, durable := range []bool{false, true} {
		h, tp := startBroker(t, nil, nil), topicNamed("t")
		if durable {
			h.subscribe("c", "n", "t", nil).leave()
		}
		g := h.connect("g", "g", "", nil)
		tx := g.begin("g", 1)
		m := g.newMessage("g", tp, 1)
		m.Transaction, m.Persistent, m.Expiration = tx, true, h.Wall()+60_000
		g.do(m)
		g.sendTx(tx, queueQ, 2)
		h.disk.SetCapacity(1, 1000)
		n := g.submit(&message.TransactionInfo{Connection: "g", ID: tx, Type: message.CommitOnePhase})
		h.advance(time.Hour)
		if g.answered(n) {
			t.Fatal("the commit did not wait")
		}
		h.disk.SetCapacity(0, 0)
		h.advance(time.Hour)
		dead := h.b.dests.Find(queueNamed("ActiveMQ.DLQ"))
		if dead == nil || dead.Queue.Len() != 1 || h.b.rt.Counts.Expired != 1 || !g.answered(n) {
			t.Errorf("durable %t: %d expired, dead letters: %v", durable, h.b.rt.Counts.Expired,
				dead != nil && dead.Queue.Len() == 1)
		}
	}
}

func TestAllStatisticsRequestsOfTransactionGetReplies(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.Statistics = true })
	g := h.connect("g", "g", "", nil)
	tx := g.begin("g", 1)
	for n := range int64(2) { // the reply removes the queue that the request created
		m := g.newMessage("g", queueNamed("ActiveMQ.Statistics.Broker"), n+1)
		m.Transaction, m.ReplyTo = tx, queueNamed("reply")
		g.do(m)
	}
	if e := g.finish(tx, message.CommitOnePhase); e != nil {
		t.Error(e)
	}
	if n := h.b.dests.Find(queueNamed("reply")).Queue.Len(); n != 2 {
		t.Errorf("%d requests have replies, want 2", n)
	}
	if h.b.dests.Find(queueNamed("ActiveMQ.Statistics.Broker")) != nil {
		t.Error("the request stays in its queue")
	}
}

// A message that expires before the commit is handled as if it were sent at the commit, once for
// each destination.
func TestMessageExpiredInOpenTransactionIsNotDelivered(t *testing.T) {
	for _, to := range []message.Destination{queueNamed("d"), topicNamed("d"),
		queueNamed("d,topic://e")} {
		h := startBroker(t, nil, nil)
		var all []*testClient
		for _, d := range []message.Destination{queueNamed("d"), topicNamed("d"), topicNamed("e")} {
			c := h.connect(d.String(), d.String(), "", nil)
			c.consume(d.String(), d)
			all = append(all, c)
		}
		durable, other := h.subscribe("u", "u", "d", nil), h.subscribe("v", "v", "d", nil)
		g := h.connect("g", "g", "", nil)
		tx := g.begin("g", 1)
		for n := range int64(2) {
			m := g.newMessage("g", to, n+1)
			m.Persistent, m.Transaction = true, tx
			if n == 0 {
				m.Expiration = h.Wall() + 1000
			}
			g.do(m)
		}
		h.advance(2 * time.Second)
		if e := g.finish(tx, message.CommitOnePhase); e != nil {
			t.Error(e)
		}
		copies := len(to.Split())
		dead := h.b.dests.Find(queueNamed("ActiveMQ.DLQ"))
		if dead == nil || dead.Queue.Len() != int64(copies) || h.b.rt.Counts.Expired != int64(copies) {
			t.Errorf("%s: %d expired, %d dead letters, not %d", to, h.b.rt.Counts.Expired,
				h.b.rt.Counts.DeadLetters, copies)
		}
		if to.IsTopic() {
			all, copies = append(all, durable.testClient, other.testClient), copies+2
		}
		for _, c := range all {
			for _, id := range c.delivered {
				copies--
				if id.Sequence != 2 {
					t.Errorf("%s: %s got message %d", to, c.conn.ID, id.Sequence)
				}
			}
		}
		if copies != 0 {
			t.Errorf("%s: %d copies of the unexpired message are missing", to, copies)
		}
	}
}

func TestTransactedReplyDoesNotRecreateTempDestination(t *testing.T) {
	temp := message.Destination{Kind: message.TempQueue, Name: "r:1"}
	other := message.Destination{Kind: message.Queue, Name: "temp-queue://r:1,queue://q"}
	for name, to := range map[string]message.Destination{"alone": temp, "in a composite": other} {
		h := startBroker(t, nil, nil)
		r, p := h.connect("r", "r", "", nil), h.connect("p", "p", "", nil)
		if e := r.do(&message.DestinationInfo{Destination: temp}); e != nil {
			t.Fatal(e)
		}
		tx := p.begin("p", 1)
		m := p.newMessage("p", to, 1)
		m.Transaction = tx
		if e := p.do(m); e != nil {
			t.Fatal(e)
		}
		r.Gone()
		if e := p.finish(tx, message.CommitOnePhase); e != nil {
			t.Error(e)
		}
		if h.b.dests.Find(temp) != nil {
			t.Errorf("%s: the reply recreated the destination of a closed requester", name)
		}
		if h.b.rt.Counts.Reasons[message.NoConsumer] != 1 ||
			h.b.dests.Memory.Used() != 0 && name == "alone" {
			t.Errorf("%s: counted %v, %d bytes charged", name, h.b.rt.Counts.Reasons,
				h.b.dests.Memory.Used())
		}
		logged := false
		for _, e := range h.events {
			logged = logged || e.Kind == event.MessageDropped && e.Dest == temp
		}
		if !logged {
			t.Errorf("%s: the dropped reply is not logged", name)
		}
		if name == "in a composite" && h.b.dests.Find(queueNamed("q")).Queue.Len() != 1 {
			t.Error("the other member of the composite received nothing")
		}
	}
}

// A failover client begins its open transaction again, but its acknowledgements were lost with the
// previous connection.
func TestTransactionWhoseAcksWereLostInFailoverRollsBack(t *testing.T) {
	for _, c := range []struct {
		name        string
		id          message.TransactionID
		again       bool
		lost, acked int
		want        bool // the commit or prepare succeeds
	}{
		{"restored, one is lost", message.TransactionID{Connection: "c", Value: 1}, true, 1, 0, false},
		{"restored, none is lost", message.TransactionID{Connection: "c", Value: 1}, true, 0, 0, true},
		{"restored, one is there", message.TransactionID{Connection: "c", Value: 1}, true, 1, 1, true},
		{"a first connection", message.TransactionID{Connection: "c", Value: 1}, false, 1, 0, true},
		{"a branch, restored, one is lost", xid(1), true, 1, 0, false},
		{"a branch, restored, none is lost", xid(1), true, 0, 0, true},
	} {
		for _, end := range []message.TransactionType{message.CommitOnePhase, message.Prepare} {
			if end == message.Prepare && !c.id.XA {
				continue
			}
			h := startBroker(t, nil, nil)
			g := h.connectFailover("c", c.again)
			q := queueNamed("q")
			id := g.consume("c", q)
			g.produce("c", q, 1)
			if e := g.do(&message.TransactionInfo{Connection: "c", ID: c.id,
				Type: message.Begin}); e != nil {
				t.Fatal(e)
			}
			if c.acked > 0 {
				g.ack(id, q, g.delivered[0], message.StandardAck, c.id)
			}
			g.lastCommand += int32(c.lost)
			e := g.do(&message.TransactionInfo{Connection: "c", ID: c.id, Type: end})
			if (e == nil) != c.want {
				t.Errorf("%s, step %d: the command returned %v", c.name, end, e)
			}
			if e != nil && (h.b.transactions.Stats().Branches > 0 || g.transactions.Any()) {
				t.Errorf("%s: the transaction stays", c.name)
			}
		}
	}
}

func TestACommitRollsBackIfOneOfSeveralConsumersMayHaveLostItsAck(t *testing.T) {
	for _, lost := range []int32{0, 1} {
		g := startBroker(t, nil, nil).connectFailover("c", true)
		other := queueNamed("other")
		g.consume("c", other)
		id := g.consume("c", queueQ)
		g.produce("c", queueQ, 1)
		tx := g.begin("c", 1)
		g.lastCommand += lost // the acknowledgement of the other consumer
		g.ack(id, queueQ, g.delivered[0], message.StandardAck, tx)
		if e := g.finish(tx, message.CommitOnePhase); (e == nil) != (lost == 0) {
			t.Errorf("with %d lost commands, the commit returned %v", lost, e)
		}
	}
}

func TestReplayedSendsRollBackOnlyIfAcksMayHaveBeenLost(t *testing.T) {
	for name, c := range map[string]struct {
		lostBefore, lostAfter                   int32 // command ids, around the send
		noConsumer, closesProducer, afterReplay bool
		commits                                 bool
	}{
		"nothing is lost":             {commits: true},
		"an ack is lost":              {lostAfter: 1},
		"the loss precedes the send":  {lostBefore: 1, commits: true},
		"the session only sends":      {lostAfter: 1, noConsumer: true, commits: true},
		"a producer's close is lost":  {lostAfter: 1, closesProducer: true, commits: true},
		"a close and an ack are lost": {lostAfter: 2, closesProducer: true},
		"it began after the failover": {lostAfter: 1, afterReplay: true, commits: true},
	} {
		g := startBroker(t, nil, nil).connectFailover("c", true)
		if !c.noConsumer {
			g.consume("c", queueQ)
		}
		if c.afterReplay {
			if e := g.finish(g.begin("c", 1), message.CommitOnePhase); e != nil {
				t.Fatal(e)
			}
		}
		m := g.newLargeMessage("c", queueNamed("out"), 7, 10, true)
		tx := g.begin("c", 2)
		m.Transaction = tx
		g.lastCommand += c.lostBefore
		g.do(m)
		if c.closesProducer {
			g.Handle(&message.RemoveInfo{Object: m.Producer})
		}
		g.lastCommand += c.lostAfter
		if e := g.finish(tx, message.CommitOnePhase); (e == nil) != c.commits {
			t.Errorf("%s: commit = %v, want success: %v", name, e, c.commits)
		}
	}
}

// If a consumer is closed before it acknowledges, its messages go to other consumers. The sends
// that the transaction made for them must then be rolled back.
func TestTransactionOfAbortedConsumerRollsBack(t *testing.T) {
	for _, d := range []message.Destination{queueQ, topicNamed("T")} {
		h := startBroker(t, nil, nil)
		g := h.connect("g", "g", "", nil)
		id := g.consume("g", d)
		g.produce("g", d, 1)
		g.do(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnknown})
		g.ack(id, d, g.delivered[0], message.DeliveredAck, message.TransactionID{})
		g.ack(id, d, g.delivered[0], message.StandardAck, message.TransactionID{})
		out := queueNamed("out")
		tx := g.begin("g", 1)
		m := g.newLargeMessage("g", out, 7, 10, true)
		m.Transaction = tx
		g.Handle(m)
		g.Handle(&message.MessageAck{Consumer: id, Destination: d, First: g.delivered[0], HasFirst: true,
			Last: g.delivered[0], HasLast: true, Count: 1, Type: message.StandardAck, Transaction: tx})
		e := g.finish(tx, message.CommitOnePhase)
		if e == nil || !strings.Contains(e.Message, "does not exist") {
			t.Errorf("%s: the commit returned %+v", d, e)
		}
		if x := h.b.dests.Find(out); x != nil && x.Queue.Len() != 0 {
			t.Errorf("%s: %d sends took effect", d, x.Queue.Len())
		}
	}
}

// When space is freed, one blocked send may be refused as too large. The commit still waits until
// the transaction's other blocked sends are admitted.
func TestCommitWaitsForAllBlockedSends(t *testing.T) {
	for _, without := range []bool{false, true} {
		h, m, q := startWithFullMemory(t, func(o *Options) { o.CommitWithoutFailed = without })
		g := h.connect("g", "g", "", nil)
		tx := g.begin("g", 1)
		for n, size := range []int{100, ingress.MaxTransactionBytes + 1, 100} {
			x := g.newLargeMessage("g", q, int64(n)+2, size, false)
			x.Transaction = tx
			g.Handle(x)
		}
		h.run()
		n := g.submit(&message.TransactionInfo{ID: tx, Type: message.CommitOnePhase})
		h.run()
		if g.response(n) != nil {
			t.Fatal("the commit does not wait")
		}
		c := m.consume("m", q)
		m.ack(c, q, m.delivered[0], message.StandardAck, message.TransactionID{})
		h.run()
		r := g.response(n)
		if r == nil {
			t.Fatal("the commit is not answered")
		}
		if without != (r.Exception == nil) || without != (len(m.delivered) == 3) {
			t.Errorf("without=%v: the commit returned %v, and %d messages were received", without,
				r.Exception, len(m.delivered))
		}
		for _, id := range m.delivered[1:] {
			m.ack(c, q, id, message.IndividualAck, message.TransactionID{})
		}
		h.run()
		if open, used := h.b.ingress.Usage().Transacted, h.b.dests.Memory.Used(); open != 0 || used != 0 {
			t.Errorf("without=%v: transactions are charged %d bytes and the broker %d, want 0", without,
				open, used)
		}
	}
}

// The connection that waits for a send's response need not be the one that rolls back.
func TestRollbackAnswersBlockedSends(t *testing.T) {
	h, _, q := startWithFullMemory(t, func(*Options) {})
	g, o := h.connect("g", "g", "", nil), h.connect("o", "o", "", nil)
	x := message.TransactionID{XA: true, FormatID: 1, Global: "g", Branch: "b"}
	for _, c := range []*testClient{g, o} {
		if e := c.do(&message.TransactionInfo{ID: x, Type: message.Begin}); e != nil {
			t.Fatal(e)
		}
	}
	sync, async := g.newLargeMessage("g", q, 2, 100, false), g.newLargeMessage("g", q, 3, 100, false)
	sync.Transaction, async.Transaction = x, x
	n := g.submit(sync)
	h.run()
	g.Handle(async)
	h.run()
	if g.response(n) != nil {
		t.Fatal("the send does not wait")
	}
	before := len(g.received)
	if e := o.do(&message.TransactionInfo{ID: x, Type: message.Rollback}); e != nil {
		t.Fatal(e)
	}
	r := g.response(n)
	if r == nil || r.Exception == nil || !strings.Contains(r.Exception.Message, "rolled back") {
		t.Errorf("the send that waited returned %+v", r)
	}
	if len(g.received) != before+1 {
		t.Errorf("received %d commands, want only the response", len(g.received)-before)
	}
}

func TestRollbackReleasesProducerWindowOfBlockedSends(t *testing.T) {
	h, _, q := startWithFullMemory(t, func(*Options) {})
	g := h.connect("g", "g", "", nil)
	p := message.ProducerID{Connection: "g", Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p, WindowSize: 1000})
	tx := g.begin("g", 1)
	x := &message.Message{Producer: p, Destination: q, Transaction: tx,
		ID: message.MessageID{Producer: p, Sequence: 2}, Content: make([]byte, 100)}
	g.Handle(x)
	h.run()
	if e := g.finish(tx, message.Rollback); e != nil {
		t.Fatal(e)
	}
	acks := 0
	for _, c := range g.received {
		if _, ok := c.(*message.ProducerAck); ok {
			acks++
		}
	}
	if acks != 1 {
		t.Errorf("%d ProducerAcks for 1 send: the producer's window stays full", acks)
	}
}

func TestCommitWaitsOnlyForItsOwnBatch(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	first, second := g.begin("g", 1), g.begin("g", 2)
	g.sendTx(first, queueQ, 1)
	g.sendTx(second, queueQ, 2)
	n := g.submit(&message.TransactionInfo{ID: first, Type: message.CommitOnePhase})
	h.b.EndIteration()
	g.submit(&message.TransactionInfo{ID: second, Type: message.CommitOnePhase})
	h.runOne()
	if g.response(n) == nil {
		t.Error("the first commit is durable, but waits for the later one")
	}
}

// numberedClient is a client that has failed over. The test chooses its command ids.
type numberedClient struct{ *testClient }

func (f numberedClient) transact(how message.TransactionType, tx int64, commandID int32) {
	f.Handle(&message.TransactionInfo{CommandID: commandID, Connection: "c",
		ID: message.TransactionID{Connection: "c", Value: tx}, Type: how})
}

func (f numberedClient) keepAlive(commandID int32) {
	f.Handle(&message.KeepAliveInfo{CommandID: commandID})
}

func TestEmptyCommitNeedsAllCommandIDsSinceBegin(t *testing.T) {
	for _, c := range []struct {
		commit int32
		fails  bool
	}{{11, false}, {13, false}, {14, true}} {
		h := startBroker(t, nil, nil)
		g := h.connectFailover("c", true)
		f := numberedClient{g}
		f.transact(message.Begin, 1, 10)
		if c.commit > 11 {
			f.keepAlive(11)
			f.keepAlive(5) // replayed from before the transaction
			f.keepAlive(12)
		}
		commit := &message.TransactionInfo{Connection: "c", Type: message.CommitOnePhase,
			ID: message.TransactionID{Connection: "c", Value: 1}}
		g.lastCommand = c.commit - 1
		if e := g.do(commit); (e != nil) != c.fails {
			t.Errorf("a commit with command id %d returned %v", c.commit, e)
		}
	}
}

// Missing command ids fail a commit only if the transaction is empty and the same connection began
// it.
func TestLostCommandsFailOnlyOwnEmptyTransaction(t *testing.T) {
	h := startBroker(t, nil, nil)
	c := h.connectFailover("c", true)
	id := c.consume("c", topicNamed("T"))
	h.connect("p", "p", "", nil).produce("p", topicNamed("T"), 1)
	if len(c.delivered) != 1 {
		t.Fatalf("received %d messages, want 1", len(c.delivered))
	}
	for _, hasAck := range []bool{false, true} {
		tx := c.begin("c", 1)
		c.lastCommand += 10 // these commands were lost
		if hasAck {
			c.ack(id, topicNamed("T"), c.delivered[0], message.StandardAck, tx)
		}
		if e := c.finish(tx, message.CommitOnePhase); (e == nil) != hasAck {
			t.Errorf("with an acknowledgement: %v; the commit returned %v", hasAck, e)
		}
	}
	g := h.connect("g", "g", "", nil)
	g.xaSteps(xid(1), begin, "ok")
	c.lastCommand += 10
	c.xaSteps(xid(1), begin, "ok", end, "ok", commit1, "ok")
}
