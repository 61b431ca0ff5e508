package broker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

func TestConsumerJoinsRecreatedQueue(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c := h.connect("c", "c", "", nil)
	c.consume("c", q)
	p := h.connect("p", "p", "", nil)
	p.produce("p", q, 1)
	if e := p.do(&message.DestinationInfo{Destination: q, Op: message.RemoveDestination,
		Timeout: 1}); e != nil {
		t.Fatal(e)
	}
	p.produce("p", q, 2)
	if len(c.delivered) != 2 {
		t.Errorf("the consumer got %v, want both messages", c.delivered)
	}
}

func TestAckForRemovedQueueDoesNotAffectRecreatedQueue(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c := h.connect("c", "c", "", nil)
	id := c.consume("c", q)
	p := h.connect("p", "p", "", nil)
	p.produce("p", q, 1)
	p.do(&message.DestinationInfo{Destination: q, Op: message.RemoveDestination, Timeout: 1})
	p.produce("p", q, 2)
	c.do(&message.MessageAck{Destination: q, Consumer: id, Type: message.IndividualAck,
		Last: c.delivered[0], HasLast: true, Count: 1})
	d := h.b.dests.Find(q)
	if d.Queue.Len() != 1 || d.StoredCount() != 1 {
		t.Errorf("the new queue has %d entries, %d stored; want 1 and 1", d.Queue.Len(), d.StoredCount())
	}
	if err := h.disk.Check(); err != nil {
		t.Error(err)
	}
}

func TestRemovedEmptyQueueStaysRemovedAfterRestart(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	g := h.connect("g", "g", "", nil)
	g.do(&message.DestinationInfo{Destination: q})
	g.do(&message.DestinationInfo{Destination: q, Op: message.RemoveDestination})
	if startBroker(t, h.disk, nil).b.dests.Find(q) != nil {
		t.Error("the removed queue exists after the restart")
	}
}

func TestBrokerSequencesIncreaseAcrossRestarts(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	for start := range int64(3) {
		h = startBroker(t, h.disk, nil)
		h.connect("g", "g", "", nil).produce("g", q, start+1)
	}
	last := int64(0)
	for _, s := range h.storedMessages(q) {
		if s.Message.BrokerSequence <= last {
			t.Errorf("%s has broker sequence %d, which is not above %d", s.Message.ID,
				s.Message.BrokerSequence, last)
		}
		last = s.Message.BrokerSequence
	}
}

func TestExpiredSendIsConfirmedWhenDeadLetterIsDurable(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	m := g.newMessage("g", queueNamed("q"), 1)
	m.Expiration, m.CommandID, m.ResponseRequired = 1, 500, true
	g.Handle(m)
	h.b.EndIteration()
	if g.answered(500) {
		t.Error("the send is confirmed before anything is durable")
	}
	h.run()
	if !g.answered(500) || len(h.storedMessages(queueNamed("ActiveMQ.DLQ"))) != 1 {
		t.Error("the send is not confirmed, or its dead letter is not stored")
	}
}

func TestExplainGivesReasonForEveryMessage(t *testing.T) {
	rows := func(h *testBroker, q message.Destination) map[message.Reason]int64 {
		out := map[message.Reason]int64{}
		h.b.Explain(q, nil, func(x *inspect.Explanation) {
			for _, r := range x.Rows {
				out[r.Reason] += r.Count
				if r.Remedy == "" {
					t.Errorf("%s has no remedy", r.Reason)
				}
			}
			out["rest"] = x.Stored
		})
		h.run()
		return out
	}
	q := queueNamed("q")
	if got := rows(restartedWithBacklog(t, q, 250), q); got[message.NoConsumer] != 250 ||
		got["rest"] != 0 {
		t.Errorf("after a restart: %v, want 250 without a consumer", got)
	}
	h := startBroker(t, nil, withSmallMemory)
	p := h.connect("p", "p", "", nil)
	late := p.newMessage("p", q, 1)
	late.Expiration = h.Wall() + 10
	p.Handle(late)
	h.run()
	h.advance(time.Second)
	if got := rows(h, q); got[message.Expired] != 1 {
		t.Errorf("an expired message: %v", got)
	}
	full := queueNamed("full")
	for n := range int64(3) {
		p.Handle(p.newLargeMessage("p", full, n+2, 1<<20, false))
	}
	if got := rows(h, full); got[message.MemoryFull] != 2 || got[message.NoConsumer] != 1 {
		t.Errorf("blocked sends: %v", got)
	}
}

func TestExplainFindsPagedOutMessage(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 450)
	for _, n := range []int64{1, 449, 9999} {
		id := message.MessageID{Sequence: n, Producer: message.ProducerID{Connection: "p",
			Session: 1, Value: 1}}
		var x *inspect.Explanation
		h.b.Explain(q, &id, func(e *inspect.Explanation) { x = e })
		h.run()
		want := n < 9999
		if x == nil || x.Found != want || want && (len(x.Rows) != 1 || x.Rows[0].Count != 1 ||
			x.Rows[0].Reason != message.NoConsumer) {
			t.Errorf("message %d: %+v", n, x)
		}
	}
}

// A broker never stores two destinations with one name. If it finds two, it serves the newer and
// logs the other.
func TestNewerOfTwoStoredQueuesWithOneNameIsServed(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("c", "c", "", nil)
	for n := range int64(3) {
		g.produce("c", queueQ, n+1)
	}
	older := h.b.dests.Find(queueQ).ID
	clone := h.disk.CrashClone(0)
	header := store.Header{ID: older + 10, Destination: queueQ, Head: 1, Reserved: 1000, Count: 2}
	ops := []store.Op{{Kind: store.PutHeader, Dest: header.ID, Header: &header}}
	for seq := range store.Seq(2) {
		ops = append(ops, store.Op{Kind: store.PutMessage, Dest: header.ID, Seq: seq + 1,
			Message: &message.Message{Destination: queueQ, Persistent: true,
				ID: message.MessageID{Producer: producerP, Sequence: 100 + int64(seq)}}})
	}
	if err := clone.Apply([]*store.Batch{{Ops: ops}}); err != nil {
		t.Fatal(err)
	}
	h = startBroker(t, clone, nil)
	h.skipStoreCheck = true
	if n := h.unreadableEvents(); n != 1 || h.b.rt.Counts.Reasons[message.Unreadable] != 3 {
		t.Errorf("logged %d times, counted %d", n, h.b.rt.Counts.Reasons[message.Unreadable])
	}
	r := h.connect("r", "r", "", nil)
	r.consume("r", queueQ)
	d := h.b.dests.Find(queueQ)
	if len(r.delivered) != 2 || d.ID != header.ID || h.b.dests.ByID(older) != nil {
		t.Errorf("%d messages of destination %d", len(r.delivered), d.ID)
	}
	for other := range h.b.dests.Named() {
		if other.Name == queueQ && other != d {
			t.Error("the older destination is registered too")
		}
	}
}

func TestStatisticsRequestOnTopicGetsReply(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.Statistics = true })
	g := h.connect("g", "g", "", nil)
	g.consume("g", topicNamed("T"))
	ask := topicNamed("ActiveMQ.Statistics.Destination.T")
	m := g.newMessage("g", ask, 1)
	m.ReplyTo = queueNamed("reply")
	g.do(m)
	if r := h.b.dests.Find(queueNamed("reply")); r == nil || r.Queue.Len() != 1 {
		t.Error("there is no reply")
	}
	if h.b.dests.Find(ask) != nil {
		t.Error("the topic of the request stays")
	}
}

// If one member of a composite is refused, the consumer creates none of the others.
func TestRefusedCompositeConsumerCreatesNoDestination(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	d := queueNamed("A,temp-queue://gone:1")
	e := g.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1, Value: 1},
		Destination: d, PrefetchSize: 1})
	if e == nil {
		t.Fatal("the consumer is not refused")
	}
	if h.b.dests.Find(queueNamed("A")) != nil {
		t.Error("the refused consumer created a queue")
	}
}

// timedSender connects a client, or a peer, and returns a function that sends a message with the
// given timestamp and expiration.
func timedSender(h *testBroker, peer *message.BrokerInfo) func(times [2]int64) *message.Message {
	g := h.connect("c1", "client", "u", peer)
	p := message.ProducerID{Connection: "c1", Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p})
	n := int64(0)
	return func(times [2]int64) *message.Message {
		n++
		m := &message.Message{Producer: p, Destination: queueNamed("q"), Persistent: true,
			ID: message.MessageID{Producer: p, Sequence: n}, Timestamp: times[0], Expiration: times[1]}
		if peer != nil {
			m.BrokerPath = []message.BrokerID{peer.ID}
		}
		g.do(m)
		return m
	}
}

func TestSlowProducerClockIsLoggedOnce(t *testing.T) {
	var logged []event.Event
	h := startBroker(t, nil, func(o *Options) {
		o.Observe = func(e event.Event) { logged = append(logged, e) }
	})
	send := timedSender(h, nil)
	for range 3 {
		send([2]int64{h.Wall() - 600_000, h.Wall() - 540_000})
	}
	for words, want := range map[string]int{"about 600 s behind": 1, "by the producer's clock": 3} {
		if n := len(slices.DeleteFunc(slices.Clone(logged), func(e event.Event) bool {
			return !strings.Contains(e.Text, words)
		})); n != want {
			t.Errorf("%q is logged %d times, want %d: %v", words, n, want, logged)
		}
	}
	if c := h.b.rt.Counts; c.Reasons[message.ClockSkew] != 3 || c.DeadLetters != 3 {
		t.Errorf("counted: %+v", c)
	}
}

func TestTimeStampingPluginUsesBrokerClock(t *testing.T) {
	const now = 1_000_000
	type plugin = policy.TimeStamping
	slow, fast := [2]int64{now - 600_000, now - 540_000}, [2]int64{now + 600_000, now + 660_000}
	right, peer := [2]int64{now, now + 60_000}, peerNamed("p", "10")
	for _, c := range []struct {
		plugin     plugin
		from       *message.BrokerInfo
		sent, want [2]int64 // timestamp and expiration
	}{
		{plugin{}, nil, slow, right},
		{plugin{}, nil, fast, right},
		{plugin{FutureOnly: true}, nil, fast, fast},
		{plugin{FutureOnly: true}, nil, slow, right},
		{plugin{}, peer, slow, slow},
		{plugin{ProcessNetworkMessages: true}, peer, slow, right},
		{plugin{ZeroExpirationOverride: time.Minute}, nil, [2]int64{}, [2]int64{}},
		{plugin{ZeroExpirationOverride: time.Minute}, nil, [2]int64{5, 0}, right},
		{plugin{ZeroExpirationOverride: time.Hour}, nil, slow, right},
		{plugin{Ceiling: time.Second}, nil, slow, [2]int64{now, now + 1000}},
		{plugin{Ceiling: time.Second}, nil, [2]int64{5, 0}, [2]int64{now, 0}},
	} {
		m := timedSender(startBroker(t, nil, func(o *Options) { o.TimeStamping = &c.plugin }),
			c.from)(c.sent)
		if got := [2]int64{m.Timestamp, m.Expiration}; got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
