package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// pendingBytesLimit is the size of unwritten messages above which the journal is backlogged.
const pendingBytesLimit = 64 << 20

// queueFull is the queue at which blockBytes blocks sends.
var queueFull = queueNamed("full")

// setPendingBytes simulates a slow disk. It counts the bytes in a write group that has no changes,
// and therefore never becomes durable.
func (h *testBroker) setPendingBytes(n int64) {
	j := h.b.journal
	j.Separately(func() { j.AddPending(n - j.PendingBytes()) })
}

// blockedAt returns the number of sends that flow control blocks at a destination.
func (h *testBroker) blockedAt(name message.Destination) int {
	return h.b.ingress.BlockedCount(h.b.dests.Find(name))
}

func (h *testBroker) sendsAt(d *dest.Destination) ingress.DestStats {
	return h.b.ingress.StatsOf(d)
}

func (g *testClient) waitingBytes() int64 { return g.sender.WaitingBytes() }

func (g *testClient) shouldPause() bool { return g.sender.ShouldPause() }

// blockBytes fills the memory of a broker withSmallMemory, and then has exactly that many bytes of
// the client's sends blocked. bytes must be a multiple of 1 MiB.
func (g *testClient) blockBytes(bytes int64) {
	g.h.t.Helper()
	id := string(g.conn.ID)
	g.do(g.newLargeMessage(id, queueFull, 1000, 2<<20, false))
	m := g.newLargeMessage(id, queueFull, 1000, 0, false)
	m.Content = make([]byte, 1<<20-m.Size())
	for range bytes >> 20 {
		m = m.Clone()
		m.ID.Sequence++
		g.Handle(m)
	}
	if g.waitingBytes() != bytes {
		g.h.t.Fatalf("%d bytes are blocked, want %d", g.waitingBytes(), bytes)
	}
}

func TestPersistentTopicSendsRespectMemoryLimit(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	d := topicNamed("t")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	if e := c.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "c", Session: 1},
		Destination: d, PrefetchSize: 1}); e != nil {
		t.Fatal(e)
	}
	for n := range int64(300) {
		p.Handle(p.newLargeMessage("p", d, n+1, 10_000, true))
	}
	h.run()
	if used := h.b.dests.Memory.Used(); used > 2<<20 {
		t.Errorf("memory is charged %d bytes of %d", used, h.b.dests.Memory.Limit())
	}
	if h.blockedAt(d) == 0 {
		t.Error("no send is blocked")
	}
}

func TestSendsThatArriveAfterThePauseAreNotRefused(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	d := queueNamed("q")
	p := h.connect("p", "p", "", nil)
	send := func(n int64) { p.Handle(p.newLargeMessage("p", d, n, 1<<20, false)) }
	const few = ingress.PauseBytes >> 20
	for n := range int64(few) {
		send(n + 1)
	}
	if p.shouldPause() {
		t.Error("the connection should not pause below the limit")
	}
	send(few + 1)
	send(few + 2)
	if !p.shouldPause() {
		t.Errorf("the connection should pause with %d blocked bytes", p.waitingBytes())
	}
	for n := range int64(100) {
		send(n + few + 3)
	}
	if h.b.ingress.Usage().Waiting != p.waitingBytes() {
		t.Errorf("the connection has %d waiting bytes, the broker %d", p.waitingBytes(),
			h.b.ingress.Usage().Waiting)
	}
	if want := few + 102 - 1; h.blockedAt(d) != want || p.refusals() > 0 {
		t.Errorf("%d sends are blocked, want %d; %d are refused", h.blockedAt(d), want, p.refusals())
	}
	c := h.connect("c", "c", "", nil)
	id := c.consume("c", d)
	for n := 0; n < len(c.delivered); n++ {
		c.ack(id, d, c.delivered[n], message.IndividualAck, message.TransactionID{})
	}
	if h.b.ingress.Usage().Waiting != 0 || p.waitingBytes() != 0 || h.b.dests.Memory.Used() != 0 ||
		p.shouldPause() {
		t.Errorf("after consuming, the broker has %d waiting bytes and the connection %d; %d bytes"+
			" are in memory", h.b.ingress.Usage().Waiting, p.waitingBytes(),
			h.b.dests.Memory.Used())
	}
}

func TestConnectionWithUnackedMessageIsNotPaused(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	g := h.connect("g", "g", "", nil)
	id := g.consume("g", queueNamed("in"))
	g.produce("g", queueNamed("in"), 1)
	for n := range int64(2 * ingress.PauseBytes >> 20) {
		g.Handle(g.newLargeMessage("g", queueNamed("out"), n+2, 1<<20, false))
	}
	if g.shouldPause() {
		t.Error("the connection is paused although it has a message to acknowledge")
	}
	g.ack(id, queueNamed("in"), g.delivered[0], message.IndividualAck, message.TransactionID{})
	if !g.shouldPause() {
		t.Error("the connection is not paused although it has nothing to acknowledge")
	}
}

// flood sends enough messages to a queue that more than ingress.PauseBytes are blocked.
func (g *testClient) flood(d message.Destination, persistent bool, tx message.TransactionID) {
	g.h.t.Helper()
	for n := range int64(ingress.PauseBytes>>20 + 10) {
		m := g.newLargeMessage("g", d, n+100, 1<<20, persistent)
		m.Transaction = tx
		g.Handle(m)
	}
	g.h.run()
	if g.waitingBytes() < ingress.PauseBytes {
		g.h.t.Fatalf("only %d bytes are blocked", g.waitingBytes())
	}
}

// The command that frees space comes after the blocked sends, so the broker must keep reading.
func TestConnectionThatMayFreeSpaceIsNotPaused(t *testing.T) {
	q := queueNamed("q")
	for name, c := range map[string]struct{ hold, release func(g *testClient) }{
		"a transaction holds the memory": {func(g *testClient) {
			tx := g.begin("g", 1)
			for n := range int64(8) {
				m := g.newLargeMessage("g", q, n+1, 1<<20, true)
				m.Transaction = tx
				g.Handle(m)
			}
			g.flood(q, true, g.begin("g", 2))
		}, func(g *testClient) {
			if e := g.finish(message.TransactionID{Connection: "g", Value: 1},
				message.Rollback); e != nil {
				t.Error(e)
			}
		}},
		"a transaction has acknowledged for a closed consumer": {func(g *testClient) {
			id := g.consume("g", q)
			if e := g.do(g.newLargeMessage("g", q, 1, 8<<20, false)); e != nil {
				t.Fatal(e)
			}
			g.ack(id, q, g.delivered[0], message.IndividualAck, g.begin("g", 1))
			g.do(&message.RemoveInfo{Object: id})
			g.flood(q, false, message.TransactionID{})
		}, func(g *testClient) {
			if e := g.finish(message.TransactionID{Connection: "g", Value: 1},
				message.CommitOnePhase); e != nil {
				t.Error(e)
			}
		}},
		"a consumer pulls": {func(g *testClient) {
			g.consumeWith("g", q, 0, "")
			if e := g.do(g.newLargeMessage("g", q, 1, 8<<20, false)); e != nil {
				t.Fatal(e)
			}
			g.flood(q, false, message.TransactionID{})
		}, nil},
	} {
		h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 8 << 20 })
		g := h.connect("g", "g", "", nil)
		c.hold(g)
		if g.paused {
			t.Errorf("%s: the connection is paused", name)
		}
		if c.release == nil {
			continue
		}
		was := g.waitingBytes()
		c.release(g)
		h.run()
		if g.waitingBytes() >= was {
			t.Errorf("%s: %d bytes are still blocked", name, g.waitingBytes())
		}
	}
}

// While the store refuses writes, only acknowledgements can free disk space.
func TestConnectionWithUnackedMessageIsNotPausedOnFullStore(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	id := g.consume("g", queueNamed("in"))
	g.produce("g", queueNamed("in"), 1)
	var list []*message.Message
	for n := range int64(pendingBytesLimit>>20 + 1) {
		list = append(list, g.newLargeMessage("g", queueNamed("out"), n+2, 1<<20, true))
	}
	for _, m := range list {
		g.Handle(m)
	}
	h.b.EndIteration()
	h.disk.SetCapacity(1, 1000)
	h.run()
	g.flood(queueNamed("out"), true, message.TransactionID{})
	if h.b.journal.PendingBytes() <= pendingBytesLimit || !h.b.journal.Holding() {
		t.Fatalf("the store has refused nothing: %d bytes are pending", h.b.journal.PendingBytes())
	}
	if g.paused {
		t.Error("the connection is paused although it has a message to acknowledge")
	}
	g.ack(id, queueNamed("in"), g.delivered[0], message.IndividualAck, message.TransactionID{})
	h.run()
	if !g.shouldPause() {
		t.Error("the connection is not paused although it has nothing to acknowledge")
	}
}

func TestFullStoreIsPolledWithOneTimer(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	h.space = func() store.Space { return store.Space{FreeBytes: -1, Full: true} }
	for n := range int64(20) {
		g.Handle(g.newMessage("g", queueNamed("q"), n+1))
		h.run()
	}
	for range 10 {
		h.advance(time.Second)
	}
	if n := h.unfiredTimers(); n > 2 { // the second is for the expiry scan
		t.Errorf("%d timers are set, want at most 2", n)
	}
	h.space = nil
	h.advance(time.Second)
	if n := h.b.dests.Find(queueNamed("q")).Queue.Len(); n != 20 {
		t.Errorf("%d of 20 sends have resumed", n)
	}
}

func TestTinyMemoryLimitIsNotRoundedToZero(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 60 })
	if h.b.dests.Memory.Full() {
		t.Error("memory is full although none is used")
	}
}

func TestPersistentForwardDoesNotWaitForMemory(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	x := h.connect("x", "x", "", peerNamed("x", "10"))
	h.b.dests.Memory.Add(2 << 20)
	if e := x.produce("x", queueNamed("q"), 1); e != nil || !x.answered(x.lastCommand) {
		t.Errorf("a peer's persistent send is blocked or refused: %v", e)
	}
}

func TestBatchSizeIsBoundedForClientsAndPeers(t *testing.T) {
	for _, peer := range []bool{false, true} {
		h := startBroker(t, nil, nil)
		var info *message.BrokerInfo
		if peer {
			info = peerNamed("x", "1000")
		}
		x := h.connect("x", "x", "", info)
		most, waited, counted := int64(0), false, false
		h.onCommit = func(b *store.Batch) {
			most = max(most, b.Bytes)
			waited = waited || h.b.ingress.Usage().Waiting > 0
			counted = counted || h.b.ingress.ForwardsExceed(0)
		}
		many := int32(pendingBytesLimit>>20 + 20) // a client could not have many more blocked
		if peer {
			many *= 3
		}
		var list []*message.Message
		for n := range int64(many) {
			list = append(list, x.newLargeMessage("x", queueNamed("q"), n+1, 1<<20, true))
		}
		for _, m := range list {
			x.submit(m)
		}
		last := x.lastCommand
		h.run()
		if !waited || counted {
			t.Errorf("peer %v: sends were blocked: %v; they counted against the limit: %v", peer, waited,
				counted)
		}
		if most > pendingBytesLimit+2<<20 {
			t.Errorf("peer %v: a batch of %d bytes", peer, most)
		}
		for n := last - many + 1; n <= last; n++ {
			if !x.answered(n) {
				t.Fatalf("peer %v: send %d has no answer", peer, n)
			}
		}
		stored := h.storedMessages(queueNamed("q"))
		for i, s := range stored {
			if s.Message.ID.Sequence != int64(i+1) {
				t.Fatalf("peer %v: message %d is stored as number %d", peer, s.Message.ID.Sequence, i+1)
			}
		}
		if len(stored) != int(many) {
			t.Errorf("peer %v: %d of %d are stored", peer, len(stored), many)
		}
	}
}

func TestForwardBlockedBySlowDiskIsNeverRefused(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	x := h.connect("x", "x", "", peerNamed("x", "1000"))
	h.connect("y", "y", "", peerNamed("y", "1000")).blockBytes(ingress.CeilingBytes)
	h.setPendingBytes(pendingBytesLimit + 1)
	x.doBlocked(x.newMessage("x", queueNamed("q"), 1))
	h.setPendingBytes(0)
	h.run()
	if !x.answered(x.lastCommand) {
		t.Error("the send has not resumed")
	}
}

func TestConnectionIsPausedWhileTooManyBytesAreBlocked(t *testing.T) {
	for _, end := range []string{"gone", "closed", "consumed"} {
		h := startBroker(t, nil, withSmallMemory)
		d := queueNamed("q")
		p := h.connect("p", "p", "", nil)
		const many = ingress.PauseBytes>>20 + 2
		for n := range int64(many) {
			p.Handle(p.newLargeMessage("p", d, n+1, 1<<20, false))
		}
		if !p.paused {
			t.Fatalf("the connection is not paused with %d blocked bytes", p.waitingBytes())
		}
		switch end {
		case "gone":
			p.Gone()
		case "closed":
			p.close("a test")
		default:
			c := h.connect("c", "c", "", nil)
			id := c.consume("c", d)
			for n := 0; n < len(c.delivered); n++ {
				c.ack(id, d, c.delivered[n], message.IndividualAck, message.TransactionID{})
			}
			h.run()
		}
		if p.paused || h.b.ingress.Stats().PausedConnections > 0 {
			t.Errorf("%s: the connection is still paused", end)
		}
	}
}

func TestSendFailIfNoSpaceAppliesInTransaction(t *testing.T) {
	for _, fails := range []bool{false, true} {
		h := startBroker(t, nil, func(o *Options) {
			withSmallMemory(o)
			e := policy.NewEntry()
			e.Memory.SendFailIfNoSpace = &fails
			o.Policies = &policy.Map{Default: e}
		})
		d := queueNamed("q")
		g, other := h.connect("g", "g", "", nil), h.connect("o", "o", "", nil)
		tx := g.begin("g", 1)
		first := g.newMessage("g", queueNamed("other"), 1)
		first.Transaction = tx
		g.do(first)
		other.Handle(other.newLargeMessage("o", d, 1, 2<<20, false)) // fills memory
		h.run()
		m := g.newLargeMessage("g", d, 2, 100, false)
		m.Transaction = tx
		if e := g.do(m); (e != nil) != fails {
			t.Errorf("sendFailIfNoSpace=%v: the send is answered with %v", fails, e)
		}
	}
}

func TestBlockedSendsAreKeptIfTheClientTakesThemForDelivered(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(*testClient)
		kept int
	}{
		{"the socket is gone", func(g *testClient) { g.Gone() }, 2},
		{"the broker closes the connection", func(g *testClient) { g.close("a test") }, 2},
		{"the client reconnects", func(g *testClient) { g.h.connectFailover("g", true) }, 2},
		{"the client closes", func(g *testClient) {
			g.do(&message.RemoveInfo{Object: message.ConnectionID("g")})
			g.Handle(&message.ShutdownInfo{})
			g.Gone()
		}, 3},
		{"the client shuts down", func(g *testClient) { g.Handle(&message.ShutdownInfo{}) }, 3},
	} {
		h := startBroker(t, nil, withSmallMemory)
		d := queueNamed("q")
		g, other := h.connect("g", "g", "", nil), h.connect("o", "o", "", nil)
		other.Handle(other.newLargeMessage("o", d, 1, 2<<20, false)) // fills memory
		g.Handle(g.newLargeMessage("g", d, 1, 100, false))
		other.Handle(other.newLargeMessage("o", d, 2, 100, false))
		g.submit(g.newLargeMessage("g", d, 2, 100, false))
		settled := g.newLargeMessage("g", d, 3, 100, false)
		settled.NeverResent = true
		g.submit(settled)
		c.end(g)
		h.run()
		if n := h.blockedAt(d); n != 1+c.kept {
			t.Errorf("%s: %d sends are blocked, want %d", c.name, n, 1+c.kept)
		}
		if n := h.b.rt.Counts.Reasons[message.ConnectionGone]; int(n) != 3-c.kept {
			t.Errorf("%s: %d sends are counted as dropped, want %d", c.name, n, 3-c.kept)
		}
	}
}

func TestSlowDiskPausesConnectionDespiteUnackedMessage(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	g := h.connect("g", "g", "", nil)
	g.consume("g", queueNamed("in"))
	g.produce("g", queueNamed("in"), 1)
	g.blockBytes(ingress.PauseBytes)
	for pending, want := range map[int64]bool{pendingBytesLimit: false, pendingBytesLimit + 1: true} {
		h.setPendingBytes(pending)
		if g.shouldPause() != want {
			t.Errorf("with %d pending bytes, ShouldPause is %v", pending, !want)
		}
	}
}

func TestPendingBytesCountTwiceAgainstDiskSpace(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	g.produce("g", queueNamed("q"), 1)
	h.space = func() store.Space { return store.Space{FreeBytes: 100, ReserveBytes: 50} }
	for pending, want := range map[int64]bool{25: false, 26: true} {
		h.setPendingBytes(pending)
		if got := h.b.ingress.StoreFull(h.b.dests.Find(queueNamed("q"))); got != want {
			t.Errorf("with %d pending bytes, StoreFull is %v", pending, got)
		}
	}
}

func TestBrokerMemoryLimitAppliesWithoutProducerFlowControl(t *testing.T) {
	for _, d := range []message.Destination{queueNamed("q"), topicNamed("q")} {
		h := startBroker(t, nil, func(o *Options) {
			withSmallMemory(o)
			e := policy.NewEntry()
			e.Memory.ProducerFlowControl, e.Memory.LimitBytes = false, 100_000
			o.Policies = &policy.Map{Default: e}
		})
		c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
		id := message.ConsumerID{Connection: "c", Session: 1}
		if e := c.do(&message.ConsumerInfo{ID: id, Destination: d, PrefetchSize: 1}); e != nil {
			t.Fatal(e)
		}
		const many = 100
		for n := range int64(many) {
			p.Handle(p.newLargeMessage("p", d, n+1, 100_000, false))
		}
		h.run()
		if used := h.b.dests.Memory.Used(); used < 800_000 || used > 1_200_000 {
			t.Errorf("%s: %d bytes are used of %d", d, used, h.b.dests.Memory.Limit())
		}
		reported := false
		for _, e := range h.events {
			reported = reported || e.Kind == event.SendBlocked && e.Reason == message.MemoryFull &&
				e.Dest == d
		}
		if !reported {
			t.Errorf("%s: the blocked sends are not logged", d)
		}
		for n := 0; n < len(c.delivered); n++ {
			c.ack(id, d, c.delivered[n], message.StandardAck, message.TransactionID{})
			h.run()
		}
		if len(c.delivered) != many || h.b.ingress.Usage().Waiting != 0 {
			t.Errorf("%s: %d of %d messages were delivered, %d bytes are blocked", d, len(c.delivered), many,
				h.b.ingress.Usage().Waiting)
		}
	}
}

func TestClientFasterThanDiskIsPausedUntilStoreAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		options              func(*Options)
		consumed, full, held bool
	}{
		"a backlog":         {held: true},
		"a full disk":       {full: true, held: true},
		"a consumer":        {consumed: true},
		"sendFailIfNoSpace": {options: func(o *Options) { o.SendFailIfNoSpace = true }},
		"a timeout":         {options: func(o *Options) { o.SendFailIfNoSpaceAfter = time.Second }},
	} {
		h, q := startBroker(t, nil, c.options), queueNamed("q")
		g, modest := h.connect("g", "g", "", nil), h.connect("m", "m", "", nil)
		if c.consumed {
			modest.consume("m", q)
		}
		g.produce("g", q, 1)
		small := modest.newLargeMessage("m", q, 1, 100, true)
		first, large := g.newLargeMessage("g", q, 2, 100, true), g.newLargeMessage("g", q, 3,
			ingress.IntakeBytes, true)
		g.Handle(first)
		h.b.EndIteration()
		g.Handle(large)
		modest.Handle(small)
		h.b.EndIteration()
		if g.paused != c.held || modest.paused || h.b.ingress.Usage().Waiting > 0 {
			t.Errorf("%s: the fast client is paused: %v, the other: %v; %d bytes are blocked", name,
				g.paused, modest.paused, h.b.ingress.Usage().Waiting)
		}
		if c.full {
			h.disk.SetCapacity(1, 1000)
		}
		h.run()
		if g.paused {
			t.Errorf("%s: the client is still paused after the store has answered", name)
		}
	}
}

func TestShrinkLowersPauseAndBacklogLimits(t *testing.T) {
	for shrink, want := range map[uint]bool{0: false, 3: true} {
		h := startBroker(t, nil, func(o *Options) { withSmallMemory(o); o.Shrink = shrink })
		g := h.connect("g", "g", "", nil)
		h.setPendingBytes(pendingBytesLimit / 4)
		g.blockBytes(ingress.PauseBytes / 4)
		if g.shouldPause() != want || h.b.journal.Backlogged() != want {
			t.Errorf("halved %d times: paused %t, backlogged %t", shrink, g.shouldPause(),
				h.b.journal.Backlogged())
		}
	}
}
