package broker

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// startWithBlockedSend returns a broker whose memory is full, and a queue at which one
// non-persistent send of client p is blocked.
func startWithBlockedSend(t *testing.T) (h *testBroker, q message.Destination, p *testClient) {
	h, q = startBroker(t, nil, withSmallMemory), queueNamed("q")
	o := h.connect("o", "o", "", nil)
	o.Handle(o.newLargeMessage("o", q, 1, 2<<20, false))
	p = h.connect("p", "p", "", nil)
	p.Handle(p.newLargeMessage("p", q, 1, 100, false))
	if n := h.blockedAt(q); n != 1 {
		t.Fatalf("%d sends are blocked", n)
	}
	return h, q, p
}

func TestPersistentSendOvertakesSendsBlockedByMemory(t *testing.T) {
	h, q, p := startWithBlockedSend(t)
	x := h.connect("x", "x", "", peerNamed("x", "10"))
	if e := x.produce("x", q, 7); e != nil {
		t.Errorf("a peer's send is refused: %v", e)
	}
	m := x.newMessage("x", q, 2) // a forward even overtakes its own producer's blocked send
	m.ID.Producer = p.newMessage("p", q, 0).Producer
	if e := x.do(m); e != nil {
		t.Errorf("a peer's send behind a non-persistent one is refused: %v", e)
	}
	l := h.connect("l", "l", "", nil)
	if e := l.produce("l", q, 1); e != nil {
		t.Errorf("another producer's send is refused: %v", e)
	}
	if n := h.blockedAt(q); n != 1 {
		t.Errorf("%d sends are blocked, want only the first", n)
	}
}

func TestBlockedSendsOfOneProducerKeepOrder(t *testing.T) {
	h, q, p := startWithBlockedSend(t)
	var want []message.MessageID
	for n := range int64(9) {
		p.Handle(p.newLargeMessage("p", q, n+2, 100, n%3 > 0))
		h.run()
	}
	for n := range int64(10) {
		want = append(want, message.MessageID{Producer: p.newMessage("p", q, 0).Producer,
			Sequence: n + 1})
	}
	if n := h.blockedAt(q); n != 10 {
		t.Fatalf("%d sends are blocked, want 10", n)
	}
	c := h.connect("c", "c", "", nil)
	id := c.consume("c", q)
	c.ack(id, q, c.delivered[0], message.IndividualAck, message.TransactionID{})
	if len(c.delivered) != 11 {
		t.Fatalf("%d messages were delivered", len(c.delivered))
	}
	for i, w := range want {
		if c.delivered[i+1] != w {
			t.Errorf("delivery %d is %v, want %v", i+1, c.delivered[i+1], w)
		}
	}
	if d := h.b.dests.Find(q); h.b.ingress.BlockedCount(d) != 0 || h.sendsAt(d).Producers != 0 {
		t.Errorf("no send is blocked, but the stats are %+v", h.sendsAt(d))
	}
}

// A new send must not take the space that was freed for blocked sends of its class.
func TestFreedSpaceGoesToOldestBlockedSend(t *testing.T) {
	h, q, _ := startWithBlockedSend(t)
	d := h.b.dests.Find(q)
	l := h.connect("l", "l", "", nil)
	m := l.newLargeMessage("l", q, 1, 100, false)
	h.b.dests.Memory.Add(-3 << 20) // frees space in the middle of a loop iteration
	l.Handle(m)
	if n := h.b.ingress.BlockedCount(d); n != 2 ||
		h.sendsAt(d).Blocked[0].Message.ID.Producer.Connection != "p" {
		t.Errorf("%d sends are blocked", n)
	}
	h.run()
	if n := h.b.ingress.BlockedCount(d); n != 0 {
		t.Errorf("%d sends are blocked", n)
	}
}

func TestBlockedSendReportsCurrentShortage(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.advance(time.Hour)
	g := h.connect("g", "g", "", nil)
	m := g.newMessage("g", queueNamed("q"), 1)
	h.setPendingBytes(pendingBytesLimit + 1)
	g.Handle(m)
	d := h.b.dests.Find(queueNamed("q"))
	if h.b.ingress.BlockedCount(d) != 1 || h.sendsAt(d).Blocked[0].Blocked() != message.MemoryFull {
		t.Fatal("the slow disk does not block the send")
	}
	h.setPendingBytes(0)
	h.space = func() store.Space { return store.Space{FreeBytes: -1, Full: true} }
	h.run()
	if r := h.sendsAt(d).Blocked[0].Blocked(); r != message.StoreFull {
		t.Errorf("the reason is %s, although the disk is full", r)
	}
	h.advance(time.Minute)
	g.Handle(g.newMessage("g", queueNamed("q"), 2))
	row := h.explain(d.Name).Rows[0]
	if row.Reason != message.StoreFull || row.Count != 2 ||
		row.Oldest != (inspect.Oldest{ID: m.ID, Age: time.Minute}) {
		t.Errorf("explained as %+v", row)
	}
	h.space = nil // the broker is not notified of free disk space
	h.advance(2 * ingress.SpacePoll)
	if h.b.ingress.BlockedCount(d) != 0 || d.Queue.Len() != 2 {
		t.Error("the disk was not polled for free space")
	}
}

func TestBlockedForwardCountsAgainstLimitOnlyOnFullDisk(t *testing.T) {
	h := startBroker(t, nil, nil)
	x := h.connect("x", "x", "", peerNamed("x", "1000"))
	h.setPendingBytes(pendingBytesLimit + 1)
	x.doBlocked(x.newMessage("x", queueNamed("q"), 1))
	if h.b.ingress.Usage().Waiting == 0 || h.b.ingress.ForwardsExceed(0) {
		t.Errorf("some of the %d bytes that wait for the slow disk count against the limit",
			h.b.ingress.Usage().Waiting)
	}
	h.setPendingBytes(0)
	h.space = func() store.Space { return store.Space{FreeBytes: -1, Full: true} }
	h.run()
	if !h.b.ingress.ForwardsExceed(0) {
		t.Error("a send that is blocked by a full disk does not count against the limit")
	}
	h.space = nil
	h.advance(2 * ingress.SpacePoll)
	if h.b.ingress.Usage().Waiting != 0 || x.waitingBytes() != 0 {
		t.Errorf("no send is blocked, but the broker counts %d bytes and the connection %d",
			h.b.ingress.Usage().Waiting, x.waitingBytes())
	}
}

func TestUnblockingStoredSendsKeepsProducerOrder(t *testing.T) {
	h, q, p := startWithBlockedSend(t)
	d := h.b.dests.Find(q)
	h.setPendingBytes(pendingBytesLimit + 1)
	p.Handle(p.newLargeMessage("p", q, 2, 100, true)) // blocked by the slow disk
	l := h.connect("l", "l", "", nil)
	l.Handle(l.newLargeMessage("l", q, 1, 100, true))
	if h.b.ingress.BlockedCount(d) != 3 {
		t.Fatalf("%d sends are blocked", h.b.ingress.BlockedCount(d))
	}
	h.setPendingBytes(0)
	h.run()
	if left := h.sendsAt(d).Blocked; len(left) != 2 || left[1].Message.ID.Producer.Connection != "p" {
		t.Errorf("%d sends are blocked, want the two of p", h.b.ingress.BlockedCount(d))
	}
	if h.sendsAt(d).InMemoryClass != 2 || h.b.ingress.BlockedCount(d) != 2 {
		t.Errorf("both sends should be in the in-memory class: %+v", h.sendsAt(d))
	}
}

// startWithBlockedForwards returns a broker whose slow disk blocks ten messages from peer x to
// topic T. Client a has an offline durable subscription to T.
func startWithBlockedForwards(t *testing.T) (h *testBroker, a *durableClient, x *testClient) {
	h = startBroker(t, nil, nil)
	a = h.subscribe("a", "s", "T", nil)
	a.do(&message.RemoveInfo{Object: a.id, LastDelivered: message.LastDeliveredUnset})
	x = h.connect("x", "x", "", peerNamed("x", "1000"))
	h.setPendingBytes(pendingBytesLimit + 1)
	for n := range int64(10) {
		x.doBlocked(x.newMessage("x", topicNamed("T"), n+1))
	}
	d := h.b.dests.Find(topicNamed("T"))
	if h.b.ingress.BlockedCount(d) != 10 || h.b.ingress.ForwardsExceed(0) ||
		h.sendsAt(d).PeerBytes == 0 || x.waitingBytes() == 0 {
		t.Fatalf("%d sends are blocked with %d bytes: %d of peers, %d of the connection",
			h.b.ingress.BlockedCount(d), h.b.ingress.Usage().Waiting, h.sendsAt(d).PeerBytes,
			x.waitingBytes())
	}
	return h, a, x
}

func TestBlockedByteCountsReturnToZeroWhenTopicChanges(t *testing.T) {
	for name, change := range map[string]func(h *testBroker, a *durableClient) *message.Throwable{
		"the topic is removed": func(h *testBroker, a *durableClient) *message.Throwable {
			a.leave()
			g := h.connect("g", "g", "", nil)
			return g.do(&message.DestinationInfo{Destination: topicNamed("T"),
				Op: message.RemoveDestination, Timeout: 1})
		},
		"the subscription is removed": func(_ *testBroker, a *durableClient) *message.Throwable {
			return a.do(&message.RemoveSubscriptionInfo{SubscriptionName: "s", ClientID: "a"})
		},
		"another subscription is added": func(h *testBroker, _ *durableClient) *message.Throwable {
			h.subscribe("b", "s", "T", nil)
			return nil
		},
	} {
		h, a, x := startWithBlockedForwards(t)
		d := h.b.dests.Find(topicNamed("T"))
		if e := change(h, a); e != nil {
			t.Errorf("%s: %v", name, e)
		}
		h.setPendingBytes(0)
		h.b.ingress.SpaceFreed()
		h.run()
		if h.b.ingress.BlockedCount(d) != 0 || h.b.ingress.Usage().Waiting != 0 ||
			h.sendsAt(d).PeerBytes != 0 || x.waitingBytes() != 0 {
			t.Errorf("%s: %d sends are blocked with %d bytes: %d of peers, %d of the connection", name,
				h.b.ingress.BlockedCount(d), h.b.ingress.Usage().Waiting, h.sendsAt(d).PeerBytes,
				x.waitingBytes())
		}
	}
}

// Without a durable subscription the messages are not stored, so a full store does not matter.
func TestUnsubscribeUnblocksTopicSendsOnFullStore(t *testing.T) {
	h, a, _ := startWithBlockedForwards(t)
	h.space = func() store.Space { return store.Space{FreeBytes: -1, Full: true} }
	h.run()
	if e := a.do(&message.RemoveSubscriptionInfo{SubscriptionName: "s", ClientID: "a"}); e != nil {
		t.Error(e)
	}
	h.advance(2 * ingress.SpacePoll)
	if n := h.blockedAt(topicNamed("T")); n != 0 || h.b.ingress.Usage().Waiting != 0 {
		t.Errorf("%d sends are blocked with %d bytes", n, h.b.ingress.Usage().Waiting)
	}
}

// blockOnSlowDisk has a slow disk block n small persistent sends of g. They are behind another
// producer's send, which is blocked by memory.
func (g *testClient) blockOnSlowDisk(q message.Destination, n int) {
	h := g.h
	h.setPendingBytes(pendingBytesLimit + 1)
	first := h.connect("first"+q.Name, "first"+q.Name, "", nil)
	first.Handle(first.newLargeMessage("first"+q.Name, q, 1, 1000, false))
	for i := range n {
		g.Handle(g.newLargeMessage("g", q, int64(i+1), 10, true))
	}
	if d := h.b.dests.Find(q); h.b.ingress.BlockedCount(d) != n+1 {
		h.t.Fatalf("%d sends are blocked", h.b.ingress.BlockedCount(d))
	}
}

func TestManyBlockedSendsResumeInSlicesAndLinearTime(t *testing.T) {
	const many = 16_000
	h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 1 << 30 })
	h.b.dests.Memory.Add(1 << 30)
	g := h.connect("g", "g", "", nil)
	g.blockOnSlowDisk(queueNamed("q"), many)
	g.blockOnSlowDisk(queueNamed("r"), 2*ingress.MaxUnblocked)
	late := g.newLargeMessage("g", queueNamed("q"), many+1, 10, true)
	h.setPendingBytes(0)
	q, r := h.b.dests.Find(queueNamed("q")), h.b.dests.Find(queueNamed("r"))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	h.b.ingress.Unblock()
	if n := h.b.ingress.BlockedCount(q); n != many+1-ingress.MaxUnblocked {
		t.Errorf("%d sends are blocked after one iteration", n)
	}
	g.Handle(late)
	if n := h.b.ingress.BlockedCount(q); n != many+2-ingress.MaxUnblocked ||
		h.sendsAt(q).StoredReason == "" {
		t.Errorf("after another send, %d are blocked by %q", n, h.sendsAt(q).StoredReason)
	}
	h.b.ingress.Unblock()
	if n := h.b.ingress.BlockedCount(r); n >= 2*ingress.MaxUnblocked {
		t.Errorf("the first queue starves the second, where %d sends are blocked", n)
	}
	for range 3 + many/ingress.MaxUnblocked {
		h.b.ingress.Unblock()
	}
	runtime.ReadMemStats(&after)
	if n, m := h.b.ingress.BlockedCount(q), h.b.ingress.BlockedCount(r); n > 1 || m > 1 {
		t.Errorf("%d and %d sends are still blocked", n, m)
	}
	if n := (after.TotalAlloc - before.TotalAlloc) >> 20; n > 200 {
		t.Errorf("resuming allocated %d MiB", n)
	}
}

func TestWaitingSendsThatAreDroppedAreCountedAndLogged(t *testing.T) {
	h, _, x := startWithBlockedForwards(t)
	topic := topicNamed("T")
	keys := []network.InDoubtKey{}
	for _, a := range h.sendsAt(h.b.dests.Find(topic)).Blocked[:3] {
		keys = append(keys, network.InDoubtKey{Destination: a.Name,
			Key: message.NewDedupKey(a.Message, a.Name, a.Message.BrokerPath, h.b.rt.ID)})
	}
	known := []bool{true}
	h.b.Known(askerOnOurLink("ID:x"), nil, keys, func(k []bool, _ bool) { known = k })
	h.run()
	if slices.Contains(known, true) || h.blockedAt(topic) != 7 {
		t.Fatalf("the peer's answer is %v, and %d sends are blocked", known, h.blockedAt(topic))
	}
	h.wantRemoved("a peer asked", topic, message.TakenBack, 3)
	x.Gone()

	h, a, _ := startWithBlockedForwards(t)
	a.leave()
	g := h.connect("g", "g", "", nil)
	g.do(&message.DestinationInfo{Destination: topic, Op: message.RemoveDestination, Timeout: 1})
	h.wantRemoved("the topic was removed", topic, message.NoConsumer, 10)

	h, r := startWithPeerRequest(t)
	r.doBlocked(r.newMessage("g", tempQueue, 1))
	r.Gone()
	h.wantRemoved("the connection closed", tempQueue, message.ConnectionGone, 1)

	h, r = startWithPeerRequest(t)
	r.doBlocked(r.newMessage("g", tempQueue, 1))
	h.advance(ingress.ReplyTimeout)
	h.wantRemoved("no peer advertised it", tempQueue, message.TempUnseen, 1)
}

func TestSendBlockedEventNamesClient(t *testing.T) {
	h, _, _ := startWithBlockedSend(t)
	for _, e := range h.events {
		if e.Kind == event.SendBlocked {
			if want := "client p at test, starting with message p:"; !strings.HasPrefix(e.Text, want) {
				t.Errorf("the event's text is %q, want %s…", e.Text, want)
			}
			return
		}
	}
	t.Error("there is no SendBlocked event")
}

func TestBlockingSendsOfManyProducersIsFast(t *testing.T) {
	h := startUnchecked(t, func(o *Options) { o.MemoryLimitBytes = 1000 })
	g := h.connect("g", "g", "", nil)
	q := queueNamed("q")
	const many = 20_000
	producer := func(p int64) message.ProducerID {
		return message.ProducerID{Connection: "g", Session: 1, Value: p}
	}
	for p := range int64(many) {
		g.Handle(&message.ProducerInfo{ID: producer(p)})
	}
	h.run()
	withinCPUTime(t, "the sends of 20,000 producers, three times in turn", 2*time.Second, func() {
		for n := range int64(3 * many) {
			p := producer(n % many)
			// The persistent messages have space, and are blocked only to keep their producer's order.
			g.Handle(&message.Message{Producer: p, Destination: q, Persistent: n >= many,
				ID: message.MessageID{Producer: p, Sequence: n}, Content: make([]byte, 100)})
		}
	})
	if d := h.b.dests.Find(q); h.b.ingress.BlockedCount(d) < 2*many {
		t.Errorf("%d sends are blocked", h.b.ingress.BlockedCount(d))
	}
}
