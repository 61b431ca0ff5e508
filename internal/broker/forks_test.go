package broker

import (
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// brings has a peer forward the first message of producer p, and reports whether that was taken.
func (h *house) brings(peer message.BrokerID) bool {
	before := h.b.counts.Duplicates
	id := message.MessageID{Producer: message.ProducerID{Connection: "p", Session: 1, Value: 1},
		Sequence: 1}
	h.b.Receive(&message.Message{ID: id, Destination: queueQ, Persistent: true,
		BrokerPath: []message.BrokerID{peer}}, network.Peer{ID: peer, Hopwire: true}, func(error) {})
	h.turn()
	return h.b.counts.Duplicates == before
}

// A producer that fails over has sent a message to two brokers. The first fork is here, from it or
// from a peer, when the second comes.
func TestAForkIsTakenWhenTheFirstMayHaveLeft(t *testing.T) {
	for _, own := range []bool{false, true} {
		for _, c := range []struct{ left, killed bool }{{}, {left: true}, {killed: true}, {true, true}} {
			h := open(t, nil, nil)
			if own {
				h.tolerant("p", false).produce("p", queueQ, 1)
			} else {
				h.brings("ID:x")
			}
			if c.left {
				e := &bridgeEnd{}
				id := h.bridge("ID:y", queueQ, e)
				h.b.Settle(id, e.got, network.Acked)
				h.turn()
			}
			if c.killed {
				h = h.killed()
			}
			if taken := h.brings("ID:y"); taken != c.left {
				t.Errorf("own=%v %+v: taken=%v", own, c, taken)
			}
			if h.brings("ID:y") || !own && h.brings("ID:x") {
				t.Errorf("own=%v %+v: a resend was taken", own, c)
			}
		}
	}
}

// A folded path tells its visits by a number, which is the peer's to choose.
func TestAReplayToActiveMQCostsNoMoreAfterManyVisits(t *testing.T) {
	h, e := open(t, nil, nil), &bridgeEnd{}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:amq", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: message.ConsumerID{Connection: "n", Value: 1},
			Destination: queueQ, PrefetchSize: 10}}); err != nil {
		t.Fatal(err)
	}
	longest(t, "the replay", 200*time.Millisecond, func() {
		h.b.Receive(&message.Message{Destination: queueQ, Persistent: true,
			BrokerPath: []message.BrokerID{h.b.opt.ID, h.b.opt.ID + " x20000000", "ID:amq"}},
			network.Peer{ID: "ID:amq"}, func(error) {})
		h.turn()
	})
	if len(e.got) != 1 {
		t.Errorf("%d were forwarded", len(e.got))
	}
}
