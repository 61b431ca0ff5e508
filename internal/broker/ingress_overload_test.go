package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// sharedBody is the memory of the messages of sendSized.
var sharedBody = make([]byte, ingress.CeilingBytes)

// sizedMessage returns a non-persistent message whose Size is exactly size.
func (g *testClient) sizedMessage(d message.Destination, size int64) *message.Message {
	m := g.newLargeMessage(string(g.conn.ID), d, int64(g.lastCommand)+1000, 0, false)
	g.lastCommand++
	n := size - m.Size()
	m.Content = sharedBody[:n:n]
	return m
}

// sendSized sends a sizedMessage asynchronously.
func (g *testClient) sendSized(d message.Destination, size int64) {
	g.Handle(g.sizedMessage(d, size))
}

// refusals returns the number of errors that the client has received.
func (g *testClient) refusals() (n int) {
	for _, c := range g.received {
		r, isResponse := c.(*message.Response)
		if _, isError := c.(*message.ConnectionError); isError || (isResponse && r.Exception != nil) {
			n++
		}
	}
	return n
}

// startWithWaiting returns a broker whose memory is full, and in which one client has a blocked
// send of that size.
func startWithWaiting(t *testing.T, bytes int64) *testBroker {
	h := startBroker(t, nil, withSmallMemory)
	other := h.connect("other", "other", "", nil)
	other.sendSized(queueFull, 2<<20)
	if bytes > 0 {
		other.sendSized(queueFull, bytes)
	}
	return h
}

// connectWorker opens a connection that has a message to acknowledge.
func (h *testBroker) connectWorker(id string) *testClient {
	g := h.connect(id, id, "", nil)
	g.consume(id, queueNamed(id))
	g.produce(id, queueNamed(id), 1)
	return g
}

func TestAClientIsPausedSoonerTheMoreSendsWait(t *testing.T) {
	const small, share = 2 << 10, ingress.SmallShareBytes
	for _, c := range []struct {
		all, own int64
		paused   bool
	}{
		{ingress.BusyBytes - 1, ingress.PauseBytes - 1, false},
		{ingress.BusyBytes - 1, ingress.PauseBytes, true},
		{ingress.BusyBytes, share - 1, false},
		{ingress.BusyBytes, share, true},
		{ingress.CrowdedBytes - 1, small, false},
		{ingress.CrowdedBytes, small, true},
		{ingress.CeilingBytes + small, small, true},
	} {
		h := startWithWaiting(t, c.all-c.own)
		g, idle := h.connect("g", "g", "", nil), h.connect("idle", "idle", "", nil)
		g.sendSized(queueFull, c.own)
		if g.paused != c.paused || g.refusals() > 0 || idle.shouldPause() {
			t.Errorf("%+v: paused %v with %d refusals; a client without sends: %v", c, g.paused,
				g.refusals(), idle.shouldPause())
		}
		if h.b.Crowded() != (c.all >= ingress.CrowdedBytes) {
			t.Errorf("%+v: Crowded is %v", c, h.b.Crowded())
		}
	}
}

func TestClientsThatMayFreeSpaceShareAReserve(t *testing.T) {
	const small, half = 2 << 10, ingress.ReserveBytes / 2
	h := startWithWaiting(t, ingress.CrowdedBytes)
	a, b, c := h.connectWorker("a"), h.connectWorker("b"), h.connectWorker("c")
	for i, step := range []struct {
		g      *testClient
		bytes  int64
		paused bool
	}{
		{a, half - small, false},
		{a, small, true}, // one client has half of the reserve
		{b, half - 2*small, false},
		{c, ingress.SmallShareBytes - small, false}, // the reserve is used up, but this is little
		{c, small, true},
	} {
		step.g.sendSized(queueFull, step.bytes)
		if step.g.paused != step.paused || step.g.refusals() > 0 {
			t.Errorf("step %d: paused %v with %d refusals", i, step.g.paused, step.g.refusals())
		}
	}
}

func TestLargeFramesWaitOnlyWhereTheyWouldBeBlocked(t *testing.T) {
	const small = 2 << 10
	for _, bytes := range []int64{ingress.CrowdedBytes - small - 1, ingress.CrowdedBytes - small} {
		h := startBroker(t, nil, withSmallMemory)
		connect := func(id string) *testClient { return h.connect(id, id, "", nil) }
		worker, healthy, early := h.connectWorker("worker"), connect("healthy"), connect("early")
		healthy.produce("healthy", queueNamed("stored"), 1)
		early.sendSized(queueFull, 2<<20) // the last that finds space
		connect("other").sendSized(queueFull, bytes)
		blocked, fresh := connect("blocked"), connect("fresh")
		blocked.sendSized(queueFull, small)
		h.run()

		open := !h.b.Crowded()
		for g, want := range map[*testClient]bool{worker: true, healthy: true, fresh: true,
			early: open, blocked: open} {
			if g.AdmitsLargeFrame() != want {
				t.Errorf("crowded %v: client %s is admitted: %v", !open, g.conn.ID, !want)
			}
		}
		h.setPendingBytes(pendingBytesLimit + 1)
		for g, want := range map[*testClient]bool{worker: true, healthy: open, fresh: open} {
			if g.AdmitsLargeFrame() != want {
				t.Errorf("crowded %v, slow disk: client %s is admitted: %v", !open, g.conn.ID, !want)
			}
		}
	}
}

func TestSmallSendsAloneKeepNoLargeFrameOut(t *testing.T) {
	const small = 64 << 10
	g := startWithWaiting(t, 0).connect("g", "g", "", nil)
	for range ingress.CrowdedBytes / small {
		g.sendSized(queueFull, small)
	}
	g.sendSized(queueFull, ingress.CrowdedBytes/2-1)
	if !g.AdmitsLargeFrame() {
		t.Error("a large frame must wait although few large sends do")
	}
	g.sendSized(queueFull, 1<<20)
	if g.AdmitsLargeFrame() {
		t.Error("a large frame is admitted although many large sends wait")
	}
}

func TestSendsOfAClientThatLeavesAreKeptUpToTheCeiling(t *testing.T) {
	const own = 2 << 10
	for how, leave := range map[string]func(*testClient){
		"lost":   func(g *testClient) { g.Gone() },
		"closed": func(g *testClient) { g.Handle(&message.ShutdownInfo{}) },
	} {
		for all, want := range map[int64]int{ingress.CeilingBytes - 1: 2, ingress.CeilingBytes: 1} {
			h := startWithWaiting(t, all-own)
			g := h.connect("g", "g", "", nil)
			g.sendSized(queueFull, own)
			leave(g)
			if n := h.blockedAt(queueFull); n != want {
				t.Errorf("%s with %d waiting bytes: %d sends stay, want %d", how, all, n, want)
			}
		}
	}
}

func TestADuplexLinkIsNeverPaused(t *testing.T) {
	h := startWithWaiting(t, ingress.CeilingBytes)
	peer := peerNamed("x", "1000")
	peer.Duplex = true
	x := h.connect("x", "x", "", peer)
	x.sendSized(queueFull, ingress.CeilingBytes)
	h.run()
	x.Handle(x.sizedMessage(queueFull, 2<<10))
	h.run()
	if x.paused {
		t.Error("the peer's confirmations are no longer read")
	}
}

func TestAForwardIsRefusedOnlyIfThePeerKeepsIt(t *testing.T) {
	for _, c := range []struct {
		before          int64
		confirmed       bool
		refused, paused bool
	}{
		{before: ingress.CeilingBytes - 1, confirmed: true},
		{before: ingress.CeilingBytes - 1},
		{before: ingress.CeilingBytes, confirmed: true, refused: true},
		{before: ingress.CeilingBytes, paused: true},
	} {
		h := startWithWaiting(t, ingress.CeilingBytes) // clients' sends do not count
		x := h.connect("x", "x", "", peerNamed("x", "1000"))
		x.sendSized(queueFull, c.before)
		h.run()
		if m := x.sizedMessage(queueFull, 2<<10); c.confirmed {
			x.submit(m)
		} else {
			x.Handle(m)
		}
		h.run()
		if (x.refusals() > 0) != c.refused || x.paused != c.paused {
			t.Errorf("%+v: %d refusals, paused %v", c, x.refusals(), x.paused)
		}
		h.connect("r", "r", "", nil).remove(queueFull)
		h.run()
		if x.paused {
			t.Errorf("%+v: the link stays paused", c)
		}
	}
}

func TestDestinationsTakeTurnsAtASlowDisk(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.Shrink = 10 }) // one message fills a batch
	flooder, modest := h.connect("f", "f", "", nil), h.connect("m", "m", "", nil)
	var flood []*message.Message
	for n := range int64(20) {
		flood = append(flood, flooder.newLargeMessage("f", queueNamed("flooded"), n+1, 100<<10, true))
	}
	single := modest.newLargeMessage("m", queueQ, 1, 100, true)
	for _, m := range flood {
		flooder.Handle(m)
	}
	n := modest.submit(single)
	for !modest.answered(n) && h.runOne() {
	}
	if left := h.blockedAt(queueNamed("flooded")); left < 15 {
		t.Errorf("the single send has waited until only %d of the flood were left", left)
	}
}

func TestATransactionWaitsForMemoryThatOthersHold(t *testing.T) {
	const count, limit = 12, 4 * ingress.MaxTransactionBytes
	for _, firstIsBlocked := range []bool{false, true} {
		h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = limit })
		g, other := h.connect("g", "g", "", nil), h.connect("other", "other", "", nil)
		tx := g.begin("g", 1)
		var sent []message.MessageID
		send := func() {
			m := g.sizedMessage(queueQ, 1<<20)
			m.Transaction = tx
			sent = append(sent, m.ID)
			g.Handle(m)
		}
		if !firstIsBlocked {
			send()
		}
		other.sendSized(queueFull, limit)
		for len(sent) < count {
			send()
		}
		commit := g.submit(&message.TransactionInfo{ID: tx, Type: message.CommitOnePhase})
		h.run()
		if g.answered(commit) {
			t.Fatalf("the commit is answered while memory is full: %v", g.response(commit).Exception)
		}
		other.remove(queueFull)
		other.consume("other", queueQ)
		if !g.answered(commit) || g.refusals() > 0 || !slices.Equal(other.delivered, sent) {
			t.Errorf("first send blocked %v: %d refusals; delivered %v", firstIsBlocked, g.refusals(),
				other.delivered)
		}
	}
}

// crowdMemory is the memory of the broker of startCrowd.
const crowdMemory = 8 << 20

// crowd is 20 clients with one open transaction each.
type crowd struct {
	*testBroker
	all []largeTx
}

func startCrowd(t *testing.T, changes ...func(*Options)) crowd {
	c := crowd{testBroker: startUnchecked(t, func(o *Options) {
		o.MemoryLimitBytes = crowdMemory
		o.Shrink = 4
		for _, change := range changes {
			change(o)
		}
	})}
	for i := range 20 {
		id := fmt.Sprint("c", i)
		g := c.connect(id, id, "", nil)
		c.all = append(c.all, largeTx{g, g.begin(id, 1)})
	}
	return c
}

func (l largeTx) sendSizedTx(size int64, persistent bool) {
	m := l.sizedMessage(queueQ, size)
	m.Persistent = persistent
	m.Transaction = l.tx
	l.Handle(m)
	l.h.run()
}

func (c crowd) sendInTurns(count int, size int64, persistent bool) {
	for range count {
		for _, l := range c.all {
			l.sendSizedTx(size, persistent)
		}
	}
}

func TestManyTransactionsSpillBeforeTheyExceedTheMemory(t *testing.T) {
	const count, size = 8, 128 << 10
	for persistent, bound := range map[bool]int64{true: crowdMemory / 2, false: crowdMemory} {
		c := startCrowd(t)
		c.sendInTurns(count, size, persistent)
		if held := c.b.ingress.Usage().Transacted; held < bound-size || held > bound {
			t.Errorf("persistent %v: the transactions hold %d bytes, want %d", persistent, held, bound)
		}
		for _, l := range c.all {
			if e := l.finish(l.tx, message.CommitOnePhase); e != nil {
				t.Error(e)
			}
		}
		if n := c.b.dests.Find(queueQ).Queue.Len(); int(n) != len(c.all)*count {
			t.Errorf("persistent %v: %d of %d messages have arrived", persistent, n, len(c.all)*count)
		}
		if n := len(c.storedMessages(queueQ)); persistent && n != len(c.all)*count {
			t.Errorf("%d of %d messages are stored", n, len(c.all)*count)
		}
	}
}

func TestASmallTransactionThatHasSpilledWaitsForAFullDisk(t *testing.T) {
	const count, size = 4, 128 << 10
	for _, excess := range []int64{0, 1} {
		c := startCrowd(t)
		c.sendInTurns(count, size, true)
		c.disk.SetCapacity(1, 1000)
		l := c.all[0]
		l.sendSizedTx(ingress.MaxTransactionBytes-count*size+excess, true)
		if l.refusals() != int(excess) {
			t.Fatalf("%d bytes above the limit: %d refusals", excess, l.refusals())
		}
		if excess > 0 {
			continue
		}
		commit := l.submitCommit()
		c.run()
		if l.answered(commit) {
			t.Fatalf("the commit is answered on a full disk: %v", l.response(commit).Exception)
		}
		c.disk.SetCapacity(0, 0)
		c.advance(time.Minute)
		if got := l.xaOutcome(commit, nil); got != "ok" || len(c.storedMessages(queueQ)) != count+1 {
			t.Errorf("the commit returned %s, and stored %d", got, len(c.storedMessages(queueQ)))
		}
	}
}

func TestSendFailIfNoSpaceAppliesToASmallTransactionThatHasSpilled(t *testing.T) {
	c := startCrowd(t, func(o *Options) { o.SendFailIfNoSpace = true })
	c.sendInTurns(4, 128<<10, true)
	l := c.all[0]
	before := l.refusals()
	c.disk.SetCapacity(1, 1000)
	l.sendSizedTx(128<<10, true)
	if before != 0 || l.refusals() != 1 {
		t.Errorf("%d refusals before the disk was full, and %d after", before, l.refusals())
	}
}

func TestOfflineSubscribersMissNothingOfABurstThatOutrunsTheTempStore(t *testing.T) {
	const count = 300
	h := startBroker(t, nil, withTempStore)
	subscribers := []string{"a", "b", "c", "d", "e"}
	for _, id := range subscribers {
		h.subscribe(id, "n", "t", nil).leave()
	}
	g := h.connect("g", "g", "", nil)
	var burst []*message.Message
	for range count {
		burst = append(burst, g.sizedMessage(topicNamed("t"), 10_000))
	}
	for _, m := range burst {
		g.Handle(m)
	}
	h.run()
	for _, id := range subscribers {
		if n := h.b.dests.FindDurable(id, "n").Dest.Queue.Len(); n != count {
			t.Errorf("subscriber %s has %d of %d messages", id, n, count)
		}
	}
}
