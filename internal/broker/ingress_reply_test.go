package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func (h *testBroker) advertiseTemp(op message.DestinationOp) {
	h.t.Helper()
	info := &message.DestinationInfo{Destination: tempQueue, Op: op}
	if err := h.b.Temp(network.Peer{ID: "ID:a"}, info, ""); err != nil {
		h.t.Fatal(err)
	}
	h.run()
}

func TestRepliesWaitForTempDestinationInOrder(t *testing.T) {
	h, g := startWithPeerRequest(t)
	var sent []int32
	for n := range int64(3) {
		g.doBlocked(g.newMessage("g", tempQueue, n+1))
		sent = append(sent, g.lastCommand)
	}
	if g.sender.WaitingBytes() == 0 {
		t.Fatal("the waiting replies are not charged to their connection")
	}
	h.advance(ingress.ReplyTimeout - time.Millisecond)
	h.advertiseTemp(message.AddDestination)
	if g.sender.WaitingBytes() != 0 ||
		len(h.b.ingress.AwaitedTemps())+h.b.ingress.ReplyStats().Expected != 0 {
		t.Errorf("%d bytes wait, %v", g.sender.WaitingBytes(), h.b.ingress.ReplyStats())
	}
	c := h.connect("c", "c", "", nil)
	c.consume("c", tempQueue)
	for i, n := range sent {
		if !g.answered(n) || len(c.delivered) <= i || c.delivered[i].Sequence != int64(i+1) {
			t.Errorf("reply %d: answered %v, got %v", i+1, g.answered(n), c.delivered)
		}
	}
	h.advance(time.Minute)
	if n := h.b.rt.Counts.Reasons[message.TempUnseen]; n != 0 {
		t.Errorf("%d are counted as refused", n)
	}
}

func TestReplyIsRefusedAfterTimeout(t *testing.T) {
	h, g := startWithPeerRequest(t)
	g.doBlocked(g.newMessage("g", tempQueue, 1))
	first := g.lastCommand
	h.advance(ingress.ReplyTimeout)
	h.run()
	if !g.answered(first) || h.b.rt.Counts.Reasons[message.TempUnseen] != 1 ||
		g.sender.WaitingBytes() != 0 {
		t.Errorf("answered %v, reasons %v", g.answered(first), h.b.rt.Counts.Reasons)
	}
	if e := g.produce("g", tempQueue, 2); e == nil {
		t.Error("a later reply is accepted")
	}
}

func TestReplyDoesNotWaitIfNoAdvisoryCanCome(t *testing.T) {
	for name, change := range map[string]func(h *testBroker){
		"no bridge leads back": func(h *testBroker) {
			h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: "ID:a"}})
		},
		"advertised and removed": func(h *testBroker) {
			h.advertiseTemp(message.AddDestination)
			h.advertiseTemp(message.RemoveDestination)
		},
		"removed without being advertised": func(h *testBroker) {
			h.advertiseTemp(message.RemoveDestination)
		},
		"timed out": func(h *testBroker) { h.advance(ingress.ReplyTimeout) },
	} {
		h, g := startWithPeerRequest(t)
		change(h)
		if e := g.produce("g", tempQueue, 1); e == nil {
			t.Errorf("%s: the reply is not refused", name)
		}
	}
	h, _ := startWithPeerRequest(t)
	g := h.connect("ID:far-2", "far", "", nil)
	m := &message.Message{Destination: queueNamed("q"), ReplyTo: message.Destination{
		Kind: message.TempQueue, Name: "ID:far-2:1"}, ID: message.MessageID{Sequence: 2}}
	h.b.Receive(m, network.Peer{ID: "ID:a"}, func(error) {})
	if e := g.produce("ID:far-2", m.ReplyTo, 1); e == nil {
		t.Error("the owner is here and has no such queue: the reply is not refused")
	}
}

func TestProducerMayOpenOnExpectedDestination(t *testing.T) {
	h, g := startWithPeerRequest(t)
	p := message.ProducerID{Connection: "g", Session: 1, Value: 7}
	if e := g.do(&message.ProducerInfo{ID: p, Destination: tempQueue}); e != nil {
		t.Fatal(e)
	}
	m := &message.Message{Producer: p, Destination: tempQueue, ID: message.MessageID{Producer: p}}
	g.doBlocked(m)
	h.advertiseTemp(message.AddDestination)
	if n := h.b.dests.Find(tempQueue).Queue.Len(); n != 1 {
		t.Errorf("%d of 1 replies arrived", n)
	}
}

func TestCommitWaitsForWaitingReply(t *testing.T) {
	for _, advertised := range []bool{true, false} {
		h, g := startWithPeerRequest(t)
		tx := g.begin("g", 1)
		reply, other := g.newMessage("g", tempQueue, 1), g.newMessage("g", queueNamed("log"), 2)
		reply.Transaction, other.Transaction = tx, tx
		g.doBlocked(reply)
		if e := g.do(other); e != nil { // must not release the reply
			t.Fatal(e)
		}
		g.doBlocked(&message.TransactionInfo{Connection: "g", ID: tx, Type: message.CommitOnePhase})
		commit := g.lastCommand
		if advertised {
			h.advertiseTemp(message.AddDestination)
		} else {
			h.advance(ingress.ReplyTimeout)
			h.run()
		}
		if !g.answered(commit) {
			t.Fatalf("advertised %v: no answer to the commit", advertised)
		}
		if d := h.b.dests.Find(tempQueue); advertised && (d == nil || d.Queue.Len() != 1) {
			t.Error("the reply was not enqueued")
		}
		if n := h.b.dests.Find(queueNamed("log")).Queue.Len(); n != 1 {
			t.Errorf("advertised %v: %d messages of the transaction in the other queue", advertised, n)
		}
	}
}

func TestWaitingReplyIsDroppedOnDisconnectOrRollback(t *testing.T) {
	for name, end := range map[string]func(*testClient, message.TransactionID){
		"disconnect": func(g *testClient, _ message.TransactionID) { g.Gone() },
		"rollback": func(g *testClient, tx message.TransactionID) {
			if e := g.finish(tx, message.Rollback); e != nil {
				t.Error(e)
			}
		},
	} {
		h, g := startWithPeerRequest(t)
		tx := g.begin("g", 1)
		m := g.newMessage("g", tempQueue, 1)
		if name == "rollback" {
			m.Transaction = tx
		}
		g.doBlocked(m)
		end(g, tx)
		if len(h.b.ingress.AwaitedTemps()) != 0 || g.sender.WaitingBytes() != 0 ||
			h.b.ingress.Usage().Waiting != 0 {
			t.Errorf("%s: replies wait for %v, with %d bytes", name, h.b.ingress.AwaitedTemps(),
				h.b.ingress.Usage().Waiting)
		}
		h.advertiseTemp(message.AddDestination)
		if n := h.b.dests.Find(tempQueue).Queue.Len(); n != 0 {
			t.Errorf("%s: %d replies arrived", name, n)
		}
	}
}

func TestExpectedRepliesAreBounded(t *testing.T) {
	h, _ := startWithPeerRequest(t)
	for n := range int64(2 * ingress.MaxExpected) {
		m := &message.Message{Destination: queueNamed("q"), ID: message.MessageID{Sequence: n + 9},
			ReplyTo: message.Destination{Kind: message.TempQueue,
				Name: "ID:x-" + time.Duration(n).String() + ":1"}}
		h.b.Receive(m, network.Peer{ID: "ID:a"}, func(error) {})
	}
	if r := h.b.ingress.ReplyStats(); r.Expected > ingress.MaxExpected ||
		r.Listed > ingress.MaxExpected {
		t.Errorf("%d are expected, %d listed", r.Expected, r.Listed)
	}
	h.run()
}

func TestWaitingRepliesAppearInStatusAndExplain(t *testing.T) {
	h, g := startWithPeerRequest(t)
	g.doBlocked(g.newMessage("g", tempQueue, 1))
	g.doBlocked(g.newMessage("g", tempQueue, 2))
	var seen []inspect.DestinationStatus
	for _, d := range h.b.Status().Destinations {
		if d.Name == tempQueue {
			seen = append(seen, d)
		}
	}
	if len(seen) != 1 || seen[0].Parked != 2 || !slices.Equal(seen[0].Waits,
		[]message.Reason{message.TempUnseen}) {
		t.Errorf("the status is %+v", seen)
	}
	explain := func(id *message.MessageID) (x *inspect.Explanation) {
		h.b.Explain(tempQueue, id, func(e *inspect.Explanation) { x = e })
		return x
	}
	if x := explain(nil); x == nil || len(x.Rows) != 1 || x.Rows[0].Count != 2 ||
		x.Rows[0].Reason != message.TempUnseen || x.Rows[0].Remedy == "" {
		t.Errorf("explained as %+v", x)
	}
	id := message.MessageID{Producer: g.newMessage("g", tempQueue, 0).Producer, Sequence: 2}
	if x := explain(&id); x == nil || !x.Found || x.Rows[0].Oldest.ID != id {
		t.Errorf("a waiting reply is explained as %+v", x)
	}
	id.Sequence = 3
	if x := explain(&id); x == nil || x.Found {
		t.Errorf("an unknown message is explained as %+v", x)
	}
	h.advance(ingress.ReplyTimeout)
	if x := explain(nil); x != nil {
		t.Errorf("without waiting replies, explained as %+v", x)
	}
}

// expectReply has a peer forward a request for temporary queue number n, and returns that queue.
func (h *testBroker) expectReply(n int) message.Destination {
	to := message.Destination{Kind: message.TempQueue, Name: fmt.Sprintf("ID:far-2:%d", n)}
	h.receiveRequest(to)
	return to
}

func TestObsoleteExpectationsDoNotEvictCurrentOnes(t *testing.T) {
	h, g := startWithPeerRequest(t)
	twice := h.expectReply(0)
	h.b.ingress.TempReady(twice)
	h.expectReply(0)
	for n := range 3 * ingress.MaxExpected {
		h.b.ingress.TempReady(h.expectReply(n + 1))
	}
	if r := h.b.ingress.ReplyStats(); r.Expected != 2 || r.Listed > 2*ingress.MaxExpected {
		t.Errorf("%d are expected, %d listed; want 2", r.Expected, r.Listed)
	}
	g.doBlocked(g.newMessage("g", twice, 1))
	for n := range 2 * ingress.MaxExpected {
		h.expectReply(-n - 1)
	}
	if r := h.b.ingress.ReplyStats(); r.Expected != ingress.MaxExpected ||
		h.b.ingress.ReplyDeadline(twice) != 0 {
		t.Errorf("%d are expected, want %d", r.Expected, ingress.MaxExpected)
	}
	h.advance(ingress.ReplyTimeout)
	h.expectReply(1)
	if r := h.b.ingress.ReplyStats(); r.Expected != 1 || r.Listed != 1 {
		t.Errorf("%d are expected, %d listed; want 1", r.Expected, r.Listed)
	}
}

func TestOldestExpectationIsEvictedFirst(t *testing.T) {
	h, _ := startWithPeerRequest(t) // tempQueue is the oldest expectation
	twice := h.expectReply(0)
	h.b.ingress.TempReady(twice)
	h.advance(time.Millisecond)
	for n := range ingress.MaxExpected {
		h.expectReply(n)
	}
	if r := h.b.ingress.ReplyStats(); r.Expected != ingress.MaxExpected ||
		h.b.ingress.ReplyDeadline(tempQueue) != 0 || h.b.ingress.ReplyDeadline(twice) == 0 {
		t.Errorf("%d are expected; deadlines: %v for the oldest, %v for the renewed one", r.Expected,
			h.b.ingress.ReplyDeadline(tempQueue), h.b.ingress.ReplyDeadline(twice))
	}
}

func TestReplyToTempTopicWaitsOnceForSubscriber(t *testing.T) {
	const peer = "ID:a"
	topic := message.Destination{Kind: message.TempTopic, Name: "ID:far-1:2"}
	for _, advertised := range []bool{true, false} {
		h, g := startWithPeerRequest(t)
		reply := func(n int64) bool {
			h.receiveRequest(topic)
			g.Handle(g.newMessage("g", topic, n))
			h.run()
			return g.sender.WaitingBytes() == 0
		}
		early := reply(1)
		if err := h.b.Temp(network.Peer{ID: peer},
			&message.DestinationInfo{Destination: topic}, ""); err != nil {
			t.Fatal(err)
		}
		if early || reply(2) {
			t.Fatal("a reply is accepted before the topic has a subscriber")
		}
		e := &testBridge{}
		if advertised {
			h.subscribeBridge(peer, topic, e)
		} else {
			h.advance(ingress.ReplyTimeout)
		}
		if !reply(3) || advertised && len(e.forwarded) != 3 {
			t.Errorf("subscribed %v: %d bytes wait, %d forwarded", advertised, g.sender.WaitingBytes(),
				len(e.forwarded))
		}
	}
}

// receiveRequest has peer "ID:a" forward a request with the given ReplyTo.
func (h *testBroker) receiveRequest(replyTo message.Destination) {
	m := &message.Message{Destination: topicNamed("requests"), ReplyTo: replyTo,
		ID: message.MessageID{Sequence: int64(h.Rand())}}
	h.b.Receive(m, network.Peer{ID: "ID:a"}, func(error) {})
	h.run()
}
