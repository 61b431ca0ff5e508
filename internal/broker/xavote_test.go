package broker

import (
	"testing"

	"hopwire/internal/message"
)

// A branch that did nothing is over with its prepare. One that acknowledged something did
// something, as with ActiveMQ, though of a topic's message nothing is left to commit.
func TestABranchThatDidNothingVotesSo(t *testing.T) {
	h := open(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	g.walk(xid(1), begin, "ok", end, "ok", prepare, "vote 3")
	id := g.consume("g", topicNamed("t"))
	g.produce("g", topicNamed("t"), 1)
	g.walk(xid(2), begin, "ok")
	g.ack(id, topicNamed("t"), g.got[0], message.StandardAck, xid(2))
	g.walk(xid(2), end, "ok", prepare, "vote 0", commit2, "ok")
	h.over("acknowledged")
}

// A crash would bring the branch back, with a copy that a peer has.
func TestWhatAPreparedBranchAcknowledgedCrossesNoBridgeBeforeItsRollbackIsDurable(t *testing.T) {
	h := stocked(t, queueQ, 1)
	g, e := h.connect("g", "g", "", nil), &bridgeEnd{}
	id := g.consume("g", queueQ)
	g.walk(xid(1), begin, "ok")
	g.ack(id, queueQ, g.got[0], message.StandardAck, xid(1))
	g.walk(xid(1), end, "ok", prepare, "vote 0")
	g.do(&message.RemoveInfo{Object: id})
	h.bridge("ID:peer", queueQ, e)
	g.produce("g", queueQ, 2) // with it the mark toward the peer is durable
	g.hand(&message.TransactionInfo{ID: xid(1), Type: message.Rollback})
	if h.b.EndIteration(); len(e.got) != 1 {
		t.Errorf("%d forwards while the rollback is on its way, want the other message", len(e.got))
	}
	if h.turn(); len(e.got) != 2 {
		t.Errorf("%d forwards after the rollback, want both", len(e.got))
	}
}
