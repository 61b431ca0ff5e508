package broker

import (
	"testing"

	"hopwire/internal/message"
)

func TestACommitWaitsForItsOwnBatchAlone(t *testing.T) {
	h := open(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	first, second := g.begin("g", 1), g.begin("g", 2)
	g.sendTx(first, queueQ, 1)
	g.sendTx(second, queueQ, 2)
	n := g.hand(&message.TransactionInfo{ID: first, Type: message.CommitOnePhase})
	h.b.EndIteration()
	g.hand(&message.TransactionInfo{ID: second, Type: message.CommitOnePhase})
	if h.step(); g.answer(n) == nil {
		t.Error("it is durable, and waits behind a later commit")
	}
}

func TestACommitOnItsWayAtAStopIsAnswered(t *testing.T) {
	h := open(t, nil, nil)
	g, o := h.connect("g", "g", "", nil), h.connect("o", "o", "", nil)
	m, tx := o.mail("o", queueNamed("x"), 1), g.begin("g", 1)
	g.sendTx(tx, queueQ, 1)
	n := g.hand(&message.TransactionInfo{ID: tx, Type: message.CommitOnePhase})
	h.b.EndIteration()
	o.hand(m)
	if h.stop(); g.answer(n) == nil {
		t.Error("it is done and not answered")
	}
}
