package broker

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
)

var noTx message.TransactionID

const (
	begin    = message.Begin
	end      = message.End
	prepare  = message.Prepare
	commit1  = message.CommitOnePhase
	commit2  = message.CommitTwoPhase
	rollback = message.Rollback
)

func (g *testClient) begin(id string, n int64) message.TransactionID {
	tx := message.TransactionID{Connection: g.cid(id), Value: n}
	if e := g.do(&message.TransactionInfo{Connection: g.cid(id), ID: tx,
		Type: message.Begin}); e != nil {
		g.h.t.Fatal(e)
	}
	return tx
}

func (g *testClient) finish(tx message.TransactionID,
	how message.TransactionType) *message.Throwable {
	return g.do(&message.TransactionInfo{Connection: tx.Connection, ID: tx, Type: how})
}

func commitOf(tx message.TransactionID) *message.TransactionInfo {
	return &message.TransactionInfo{Connection: "c", ID: tx, Type: message.CommitOnePhase}
}

// sendTx sends message n in a transaction.
func (g *testClient) sendTx(tx message.TransactionID, d message.Destination, n int64) {
	g.h.t.Helper()
	if e := g.trySendTx(tx, d, n); e != nil {
		g.h.t.Errorf("message %d in %s is answered with %v", n, tx, e)
	}
}

func (g *testClient) trySendTx(tx message.TransactionID, d message.Destination,
	n int64) *message.Throwable {
	m := g.newMessage(string(g.conn.ID), d, n)
	m.Transaction = tx
	return g.do(m)
}

// largeTx is a transaction that has spilled to the store and has acknowledged the only message of
// queue "in".
type largeTx struct {
	*testClient
	tx message.TransactionID
}

// xid returns the id of XA branch n.
func xid(n int) message.TransactionID {
	return message.TransactionID{XA: true, FormatID: 77, Global: fmt.Sprint("g", n), Branch: "b"}
}

// xaStep executes one step of a branch. It returns "ok", the vote, the code of an XAException, the
// class of another exception, or "nothing".
func (g *testClient) xaStep(tx message.TransactionID, how message.TransactionType) string {
	n := g.submit(&message.TransactionInfo{Connection: g.conn.ID, ID: tx, Type: how})
	g.h.run()
	return g.xaOutcome(n, nil)
}

func (g *testClient) xaOutcome(n int32, e *message.Throwable) string {
	switch {
	case e == nil:
	case e.Class == "javax.transaction.xa.XAException":
		return e.Message[strings.LastIndex(e.Message, "xaErrorCode:")+len("xaErrorCode:"):]
	default:
		return e.Class
	}
	for _, s := range g.received {
		r, ok := s.(*message.Response)
		switch {
		case !ok || r.Correlation != n:
		case r.Exception != nil:
			return g.xaOutcome(n, r.Exception)
		case r.Shape == message.IntegerResponse:
			return fmt.Sprint("vote ", r.Result)
		default:
			return "ok"
		}
	}
	return "nothing"
}

// xaSteps executes pairs of a step and its expected outcome.
func (g *testClient) xaSteps(tx message.TransactionID, steps ...any) {
	g.h.t.Helper()
	for i := 0; i < len(steps); i += 2 {
		how := steps[i].(message.TransactionType)
		if got := g.xaStep(tx, how); got != steps[i+1] {
			g.h.t.Errorf("step %d of %s is answered with %s, want %s", how, tx, got, steps[i+1])
		}
	}
}

// startWithPreparedBranch returns a broker on which client c has prepared a branch. The branch
// acknowledged 1 and 2 of queue "in" and 21 of c's durable subscription to topic "T". It sent 11
// and 12 to queue "out" and 13 to "T".
func startWithPreparedBranch(t *testing.T) (*testBroker, *durableClient) {
	h := startBroker(t, nil, nil)
	s := h.subscribe("c", "s", "T", nil)
	h.publish("T", 21, 22)
	for n := range int64(3) {
		s.produce("c", queueNamed("in"), n+1)
	}
	c := s.consumeWith("c", queueNamed("in"), 2, "")
	s.xaSteps(xid(1), begin, "ok")
	for n, d := range []message.Destination{queueNamed("out"), queueNamed("out"), topicNamed("T")} {
		s.sendTx(xid(1), d, int64(11+n))
	}
	for _, id := range s.delivered {
		if from := s.from[id]; from == topicNamed("T") && id.Sequence == 21 {
			s.ack(s.id, from, id, message.StandardAck, xid(1))
		} else if from != topicNamed("T") {
			s.ack(c, from, id, message.StandardAck, xid(1))
		}
	}
	s.xaSteps(xid(1), end, "ok", prepare, "vote 0")
	return h, s
}
