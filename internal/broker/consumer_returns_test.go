package broker

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// A connection's close names one message for all its consumers. Those of the others may have been
// seen, or not. They are marked, but that does not add up.
func TestCloseOfAConnectionMarksWhatEachConsumerMayHaveSeen(t *testing.T) {
	other := queueNamed("other")
	for _, forgets := range []bool{false, true} {
		h := startBroker(t, nil, withPolicy(func(e *policy.Entry) { e.ForgetsDeliveries = forgets }))
		h.subscribe("c", "s", "T", nil).leave()
		h.publish("T", 1, 1)
		h.publish("queue://other", 2, 2)
		h.publish("queue://q", 3, 4)
		h.publish("T", 5, 5)
		named := h.storedMessages(queueQ)[0].Message.BrokerSequence
		var g *durableClient
		for range 3 {
			g = h.subscribe("c", "s", "T", nil)
			for i, d := range []message.Destination{other, queueQ} {
				id := message.ConsumerID{Connection: "c", Session: 1, Value: int64(100 + i)}
				g.do(&message.ConsumerInfo{ID: id, Destination: d, PrefetchSize: 10})
			}
			g.do(&message.RemoveInfo{Object: g.conn.ID, LastDelivered: named})
		}
		want := []int32{1, 0, 1, 2, 0} // of the messages 1, 5, 2, 3 and 4
		if forgets {
			want[2] = 0 // as in ActiveMQ
		}
		if !slices.Equal(g.redeliveries, want) {
			t.Errorf("forgets %v: %s have the counts %v, want %v", forgets, g.sequences(),
				g.redeliveries, want)
		}
	}
}

func TestMessagesBeforeAnAcknowledgedOneAreMarked(t *testing.T) {
	for how, object := range map[string]func(message.ConsumerID) any{
		"consumer":   func(id message.ConsumerID) any { return id },
		"session":    func(id message.ConsumerID) any { return id.SessionID() },
		"connection": func(id message.ConsumerID) any { return id.Connection },
	} {
		h := startedWithBacklog(t, queueQ, 5)
		third := h.storedMessages(queueQ)[2].Message
		g := h.connect("c", "c", "", nil)
		id := g.consume("c", queueQ)
		g.ack(id, queueQ, third.ID, message.IndividualAck, message.TransactionID{})
		g.do(&message.RemoveInfo{Object: object(id), LastDelivered: third.BrokerSequence})
		if got := h.contents(); got != "1* 2* 4 5" {
			t.Errorf("after the close of the %s, the queue has %q", how, got)
		}
	}
}

// By priority, an older message comes later. It has not been seen if the consumer's own is named.
func TestCloseMarksNoOlderMessageBehindTheLastSeen(t *testing.T) {
	h := startBroker(t, nil, withPolicy(func(e *policy.Entry) { e.Dispatch.Prioritized = true }))
	g := h.connect("c", "c", "", nil)
	for n := range int64(2) {
		m := g.newMessage("c", queueQ, n+1)
		m.Priority = uint8(4 + n)
		g.do(m)
	}
	urgent := h.storedMessages(queueQ)[0].Message
	id := g.consume("c", queueQ)
	g.ack(id, queueQ, urgent.ID, message.StandardAck, message.TransactionID{})
	g.do(&message.RemoveInfo{Object: g.conn.ID, LastDelivered: urgent.BrokerSequence})
	if got := h.contents(); got != "1" {
		t.Errorf("the queue has %q", got)
	}
}

func TestAbortedConsumerCountsTowardTheDeliveryLimit(t *testing.T) {
	for _, kind := range []policy.SlowConsumerKind{policy.AbortSlow, policy.AbortSlowAck} {
		for _, how := range []string{"connection", "by the client", "by the broker"} {
			h := startBroker(t, startedWithBacklog(t, queueQ, 3).disk, func(o *Options) {
				withSlowStrategy(kind, func(s *policy.SlowConsumer) {
					s.AbortConnection = how == "connection"
				})(o)
				o.Policies.Default.MaxDeliveryAttempts = 2
			})
			first := h.storedMessages(queueQ)[0].Message.BrokerSequence
			for attempt, want := range []string{"", "1"} {
				g := h.connect("c", "c", "", nil)
				id := g.consumeWith("c", queueQ, 2, "")
				for seconds := 0; !g.gone && g.closeRequests(id) == 0; seconds++ {
					if seconds == 60 {
						t.Fatalf("%v, %s: the consumer is not aborted", kind, how)
					}
					h.advance(time.Second)
				}
				if how == "by the client" {
					g.do(&message.RemoveInfo{Object: id, LastDelivered: first})
				}
				h.advance(consumer.AbortGrace)
				g.Gone()
				if got := h.deadLetters(); got != want {
					t.Errorf("%v, %s: after %d aborts the dead letters are %q", kind, how, attempt+1, got)
				}
			}
		}
	}
}
