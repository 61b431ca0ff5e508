package broker

import (
	"testing"

	"hopwire/internal/domain/message"
)

// startMixedConsumer opens one consumer of queue q and topic t, and sends four messages.
func startMixedConsumer(t *testing.T, prefetch int32) (*testBroker, *testClient,
	message.ConsumerID) {
	t.Helper()
	h := startBroker(t, nil, nil)
	c := h.connectRecording()
	id := message.ConsumerID{Connection: c.cid("c"), Session: 1, Value: 1}
	both := message.Destination{Kind: message.Queue, Name: "q,topic://t"}
	if e := c.do(&message.ConsumerInfo{ID: id, Destination: both, PrefetchSize: prefetch}); e != nil {
		t.Fatal(e)
	}
	c.sendAlternating(1)
	return h, c, id
}

// sendAlternating sends four messages, numbered from n, alternately to q and t.
func (g *testClient) sendAlternating(n int64) {
	for i := range int64(2) {
		g.produce("c", queueNamed("q"), n+2*i)
		g.produce("c", topicNamed("t"), n+2*i+1)
	}
}

func (g *testClient) ackRange(id message.ConsumerID, first, last int,
	tx message.TransactionID) error {
	a := &message.MessageAck{Consumer: id, Type: message.StandardAck,
		Destination: g.from[g.delivered[last]],
		First:       g.delivered[first], Last: g.delivered[last], HasFirst: true, HasLast: true,
		Count: int32(last - first + 1), Transaction: tx}
	if e := g.do(a); e != nil {
		return e
	}
	return nil
}

func (h *testBroker) queuedInQ() int64 { return h.b.dests.Find(queueNamed("q")).Queue.Len() }

func TestRangeAckCoversQueueAndTopicMessages(t *testing.T) {
	for _, c := range []struct {
		name        string
		first, last int
		left        int64
	}{
		{"ends with a topic message", 0, 3, 0},
		{"begins with a topic message", 1, 2, 1},
		{"only a topic message", 1, 1, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			h, g, id := startMixedConsumer(t, 100)
			if err := g.ackRange(id, c.first, c.last, message.TransactionID{}); err != nil {
				t.Fatal(err)
			}
			if n := h.queuedInQ(); n != c.left || len(h.storedMessages(queueNamed("q"))) != int(c.left) {
				t.Errorf("%d in the queue, %d stored; want %d", n, len(h.storedMessages(queueNamed("q"))),
					c.left)
			}
		})
	}
}

func TestTransactedAckCoversQueueAndTopicMessages(t *testing.T) {
	h, g, id := startMixedConsumer(t, 2)
	for _, how := range []message.TransactionType{message.Rollback, message.CommitOnePhase} {
		tx := g.begin("c", int64(how))
		if err := g.ackRange(id, 0, 3, tx); err != nil {
			t.Fatal(err)
		}
		if n := h.queuedInQ(); n != 2 {
			t.Errorf("%d in the queue before the end of the transaction", n)
		}
		if e := g.finish(tx, how); e != nil {
			t.Fatal(e)
		}
	}
	if n := h.queuedInQ(); n != 0 {
		t.Errorf("%d in the queue after the commit", n)
	}
	g.sendAlternating(5)
	if len(g.delivered) != 8 {
		t.Errorf("received %d messages, want 8: the commit frees the prefetch window", len(g.delivered))
	}
	if d := h.b.dests.Find(topicNamed("t")); d.Counts.Dequeued != 2 {
		t.Errorf("%d topic messages are counted as dequeued, want 2", d.Counts.Dequeued)
	}
}

func TestMixedConsumerHasSeparatePrefetchWindows(t *testing.T) {
	h, g, id := startMixedConsumer(t, 1)
	if len(g.delivered) != 2 {
		t.Fatalf("received %d messages, want one of each kind", len(g.delivered))
	}
	if err := g.ackRange(id, 0, 1, message.TransactionID{}); err != nil {
		t.Fatal(err)
	}
	if len(g.delivered) != 4 || h.queuedInQ() != 1 {
		t.Errorf("received %d messages, want 4; %d in the queue, want 1", len(g.delivered), h.queuedInQ())
	}
}

func TestLastDeliveredTopicMessageMarksEarlierQueueMessages(t *testing.T) {
	h, g, id := startMixedConsumer(t, 100)
	last := g.brokerSequences()[1]
	g.do(&message.RemoveInfo{Object: id, LastDelivered: last})
	other := h.connect("o", "o", "", nil)
	other.consume("o", queueNamed("q"))
	if len(other.redeliveries) != 2 || other.redeliveries[0] != 1 || other.redeliveries[1] != 0 {
		t.Errorf("redelivery counts %v, want 1 and 0", other.redeliveries)
	}
}

func TestCompositeCopiesHaveDistinctBrokerSequences(t *testing.T) {
	for seen := range 3 {
		h := startBroker(t, nil, nil)
		c := h.connectRecording()
		all := queueNamed("x,y,z")
		id := c.consume("c", all)
		c.produce("c", all, 1)
		c.do(&message.RemoveInfo{Object: id, LastDelivered: c.brokerSequences()[seen]})
		other := h.connect("o", "o", "", nil)
		other.consume("o", all)
		n := int32(0)
		for _, count := range other.redeliveries {
			n += count
		}
		if len(other.delivered) != 3 || n != int32(seen+1) {
			t.Errorf("received %d of 3; %d had been seen, and %d are marked as redelivered",
				len(other.delivered), seen+1, n)
		}
	}
}

// sequenceRecorder is a client's Outbox that also records the broker sequence of each delivery. A
// closing consumer reports one of them as the last that its application has seen.
type sequenceRecorder struct {
	*testClient
	sequences []int64
}

func (r *sequenceRecorder) Deliver(c message.ConsumerID, d message.Destination, m *message.Message,
	redelivery int32) {
	r.sequences = append(r.sequences, m.BrokerSequence)
	r.testClient.Deliver(c, d, m, redelivery)
}

// connectRecording connects client "c" with a sequenceRecorder.
func (h *testBroker) connectRecording() *testClient {
	g := h.connect("c", "c", "", nil)
	g.conn.Out = &sequenceRecorder{testClient: g}
	return g
}

func (g *testClient) brokerSequences() []int64 { return g.conn.Out.(*sequenceRecorder).sequences }

func TestFailedDeliveredAckDoesNotRollBackTransaction(t *testing.T) {
	h, g, id := startMixedConsumer(t, 100)
	tx := g.begin("c", 1)
	unknown := message.MessageID{Sequence: 99}
	a := &message.MessageAck{Consumer: id, Type: message.DeliveredAck, Destination: queueNamed("q"),
		Last: unknown, HasLast: true, Count: 1, Transaction: tx}
	if e := g.do(a); e == nil {
		t.Error("the acknowledgement of an unknown message is accepted")
	}
	if err := g.ackRange(id, 0, 3, tx); err != nil {
		t.Fatal(err)
	}
	if e := g.finish(tx, message.CommitOnePhase); e != nil || h.queuedInQ() != 0 {
		t.Errorf("the commit: %v, %d in the queue", e, h.queuedInQ())
	}
}
