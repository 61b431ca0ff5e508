package broker

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A send that waits for the duplicate-detection records cannot be confirmed once its connection is
// gone. If it continued, the client's resend would store the message twice.
func TestSendAwaitingDedupRecordsIsDroppedWithItsConnection(t *testing.T) {
	for _, c := range []struct {
		how, in string
		stored  int
	}{
		{"stop", "", 1}, {"stop", "its transaction", 1}, {"stop", "a branch", 1},
		{"gone", "", 1}, {"gone", "its transaction", 1}, {"gone", "a branch", 1},
		{"leaves", "", 2},
	} {
		h := startBroker(t, nil, nil)
		h.connectFailover("p", false).produce("p", queueQ, 1)
		h = h.crashAndRestart()
		p, g := h.connectFailover("p", false), h.connectFailover("g", false)
		p.staysOpen, g.staysOpen = true, true
		m := p.newMessage("p", queueQ, 2)
		switch c.in {
		case "its transaction":
			m.Transaction = p.begin("p", 1)
		case "a branch":
			g.xaSteps(xid(1), begin, "ok")
			p.xaSteps(xid(1), begin, "ok")
			m.Transaction = xid(1)
		}
		n := p.submit(m)
		resume := h.stallStore() // before the records are read
		switch c.how {
		case "stop":
			h.b.Stop(func() {}, func() {})
			h.advance(settleSilence - settleTick)
			if c.in == "a branch" {
				g.submit(&message.TransactionInfo{Connection: "g", ID: xid(1), Type: end})
			}
			h.advance(settleTick)
		case "gone":
			p.Gone()
		case "leaves":
			p.Handle(&message.ShutdownInfo{})
		}
		var commit int32
		if c.in == "a branch" {
			commit = g.submit(&message.TransactionInfo{Connection: "g", ID: xid(1), Type: commit1})
		}
		resume()
		h.run()
		if commit > 0 && g.xaOutcome(commit, nil) != "100" {
			t.Errorf("%s: the commit that lacks the send is answered with %s", c.how,
				g.xaOutcome(commit, nil))
		}
		gone := int64(1)
		if c.how == "leaves" || c.in == "its transaction" {
			gone = 0
		}
		if k := h.b.rt.Counts.Reasons[message.ConnectionGone]; k != gone {
			t.Errorf("%s, in %q: the drop is counted %d times", c.how, c.in, k)
		}
		if h.b.ingress.Usage().Waiting != 0 || h.b.ingress.Stats().LoadingDestinations != 0 {
			t.Errorf("%s, in %q: %d bytes wait", c.how, c.in, h.b.ingress.Usage().Waiting)
		}
		if k := len(h.crashAndRestart().storedMessages(queueQ)); k != c.stored || p.answered(n) {
			t.Errorf("%s, in %q: %d messages are stored, want %d; answered: %v", c.how, c.in, k, c.stored,
				p.answered(n))
		}
	}
}

// While the records cannot be read, waiting sends are counted, limited and explained, and they are
// dropped with their connection.
func TestSendsAwaitingDedupRecordsAreBounded(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.connectFailover("p", false).produce("p", queueQ, 1)
	h = h.crashAndRestart()
	h.failingReads = 1 << 30
	p := h.connectFailover("p", true)
	largeMessage := func(n int) *message.Message {
		m := p.newMessage("p", queueQ, int64(n))
		m.Content = make([]byte, 1<<20)
		return m
	}
	var sent []int32
	for n := range 15 {
		sent = append(sent, p.submit(largeMessage(n+2)))
	}
	if p.paused {
		t.Error("the connection is paused with only 15 MiB waiting")
	}
	sent = append(sent, p.submit(largeMessage(17)))
	d := h.b.dests.Find(queueQ)
	if !p.paused || p.waitingBytes() < ingress.PauseBytes ||
		h.b.ingress.Usage().Waiting != p.waitingBytes() {
		t.Errorf("paused: %v; the connection has %d waiting bytes, the broker %d", p.paused,
			p.waitingBytes(), h.b.ingress.Usage().Waiting)
	}
	h.advance(10 * time.Second)
	if x := h.explain(queueQ); len(x.Rows) != 2 || x.Rows[0].Reason != message.ReceiptsUnread ||
		x.Rows[0].Count != 16 || x.Rows[0].Oldest.Age != 10*time.Second || x.Status.Parked != 16 {
		t.Errorf("explained as %+v, with %d blocked sends", x.Rows, x.Status.Parked)
	}
	if !slices.Contains(h.waitsOf(queueQ), message.ReceiptsUnread) ||
		h.b.rt.Counts.Reasons[message.ReceiptsUnread] < 10 || d.Reasons[message.ReceiptsUnread] < 10 {
		t.Errorf("the status has the reasons %v; %d failed reads are counted", h.waitsOf(queueQ),
			h.b.rt.Counts.Reasons[message.ReceiptsUnread])
	}
	o := h.connectFailover("o", true)
	other := o.submit(o.newMessage("o", queueQ, 1))
	for range 20 { // the client reconnects again and again
		p.Gone()
		h.run()
		if h.b.ingress.Usage().Waiting != o.waitingBytes() || h.sendsAt(d).LoadSends != 1 ||
			h.sendsAt(d).LoadWaiters > 32 {
			t.Fatalf("closed connections have left %d bytes, %d sends and %d list entries",
				h.b.ingress.Usage().Waiting, h.sendsAt(d).LoadSends, h.sendsAt(d).LoadWaiters)
		}
		p, sent = h.connectFailover("p", true), nil
		for n := range 5 {
			sent = append(sent, p.submit(largeMessage(n+2)))
		}
		h.advance(time.Second)
	}
	h.failingReads = 0
	h.advance(2 * time.Second)
	for _, n := range sent {
		if !p.answered(n) || !o.answered(other) {
			t.Errorf("command %d is not answered", n)
		}
	}
	if k := len(h.storedMessages(queueQ)); k != 7 ||
		h.b.ingress.Usage().Waiting+p.waitingBytes() != 0 || p.paused ||
		h.b.ingress.Stats().LoadingDestinations != 0 {
		t.Errorf("%d are stored, want 7; %d bytes wait; paused: %v", k, h.b.ingress.Usage().Waiting,
			p.paused)
	}
}

// A client with an unacknowledged message is read on, but only within the reserve.
func TestSendsAwaitingDedupRecordsAreNeverRefused(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.connectFailover("p", false).produce("p", queueQ, 1)
	h.connect("o", "o", "", nil).produce("o", queueNamed("other"), 1)
	h = h.crashAndRestart()
	p := h.connectFailover("p", true)
	p.consume("p", queueNamed("other"))
	h.failingReads = 1 << 30
	for n := range 70 {
		m := p.newMessage("p", queueQ, int64(n+2))
		m.Content = make([]byte, 1<<20)
		k := p.submit(m)
		h.run()
		if p.answered(k) {
			t.Fatalf("send %d is answered before the records are read", n)
		}
		if want := p.waitingBytes() >= ingress.ReserveBytes/2; p.paused != want {
			t.Fatalf("with %d waiting bytes, paused is %v", p.waitingBytes(), p.paused)
		}
	}
	h.failingReads = 0
	h.advance(2 * time.Second)
	if k := len(h.storedMessages(queueQ)); k != 71 || h.b.ingress.Usage().Waiting != 0 {
		t.Errorf("%d are stored, want 71; %d bytes wait", k, h.b.ingress.Usage().Waiting)
	}
}

func TestExplainFindsSendAwaitingDedupRecords(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.connectFailover("p", false).produce("p", queueQ, 1)
	h = h.crashAndRestart()
	h.failingReads = 3
	p := h.connectFailover("p", true)
	p.submit(p.newMessage("p", queueQ, 2))
	m := p.newMessage("p", queueQ, 3)
	p.submit(m)
	h.run()
	for _, c := range []struct {
		n    int64
		want int64
	}{{3, 1}, {4, 0}} {
		id := m.ID
		id.Sequence = c.n
		var x *inspect.Explanation
		h.b.Explain(queueQ, &id, func(e *inspect.Explanation) { x = e })
		h.run()
		rows := int64(0)
		for _, r := range x.Rows {
			rows += r.Count
		}
		if rows != c.want || x.Found != (c.want > 0) {
			t.Errorf("message %d: found %v, %+v", c.n, x.Found, x.Rows)
		}
	}
}

// A peer's send also waits for the records, but it is never refused and does not count against the
// limit of waiting sends.
func TestForwardAwaitingDedupRecordsIsDroppedWithItsLink(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.connectFailover("p", false).produce("p", queueQ, 1)
	h = startBroker(t, h.disk.CrashClone(0), withSmallMemory)
	h.connect("y", "y", "", peerNamed("y", "1000")).blockBytes(ingress.CeilingBytes)
	h.failingReads = 1
	b := h.connect("peer", "peer", "", peerNamed("peer", "10"))
	m := b.newMessage("peer", queueQ, 5)
	m.BrokerPath = []message.BrokerID{"ID:peer"}
	n := b.submit(m)
	if d := h.b.dests.Find(queueQ); h.sendsAt(d).LoadSends != 1 || b.answered(n) ||
		h.b.ingress.Usage().Waiting != ingress.CeilingBytes {
		t.Fatalf("%d sends wait, the broker counts %d bytes; response %v, records %v",
			h.sendsAt(d).LoadSends, h.b.ingress.Usage().Waiting, b.response(n), d.Dedup)
	}
	b.Gone()
	if d := h.b.dests.Find(queueQ); h.sendsAt(d).LoadSends != 0 ||
		h.b.rt.Counts.Reasons[message.ConnectionGone] != 1 {
		t.Errorf("%d sends of a closed link still wait", h.sendsAt(d).LoadSends)
	}
	h.connect("r", "r", "", nil).remove(queueFull)
	h.advance(3 * time.Second)
	if k := len(h.storedMessages(queueQ)); k != 1 || h.b.ingress.Usage().Waiting != 0 {
		t.Errorf("%d are stored, want 1; %d bytes wait", k, h.b.ingress.Usage().Waiting)
	}
}

// Forwarding a message updates its record. Any number of such updates share one waiter.
func TestForwardedMessagesRequestOneReadOfDedupRecords(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.connectFailover("p", false).produce("p", queueQ, 1)
	h = h.crashAndRestart()
	h.failingReads = 1
	d := h.b.dests.Find(queueQ)
	for n := range int64(20) {
		h.b.ingress.Forwarded(d, &message.Message{ID: message.MessageID{Sequence: n},
			BrokerPath: []message.BrokerID{"ID:a"}}, &network.Subscription{Peer: "ID:b"})
	}
	if h.sendsAt(d).LoadWaiters != 1 || h.sendsAt(d).LoadForwards != 20 {
		t.Errorf("%d waiters and %d pending updates", h.sendsAt(d).LoadWaiters, h.sendsAt(d).LoadForwards)
	}
	h.run()
	h.advance(3 * time.Second)
	if d.Dedup == nil || h.sendsAt(d).LoadWaiters+h.sendsAt(d).LoadForwards != 0 {
		t.Errorf("%d sends are blocked", h.sendsAt(d).LoadWaiters)
	}
}
