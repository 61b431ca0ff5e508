package broker

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
)

// Each seed lets a consumer hold some messages, of which it has acknowledged some in a transaction.
// After the purge, the consumer settles the deleted messages in every way that it has.
func TestAPurgeOfDeliveredMessagesSurvivesWhatTheConsumerDoesNext(t *testing.T) {
	ackTypes := []message.AckType{message.IndividualAck, message.StandardAck, message.PoisonAck,
		message.ExpiredAck, message.DeliveredAck, message.RedeliveredAck}
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		count := 1 + r.IntN(12)
		h := startedWithBacklog(t, queueQ, int64(count))
		if r.IntN(2) == 0 {
			h = h.crashAndRestart()
		}
		g := h.connect("c", "c", "", nil)
		consumer := g.consumeWith("c", queueQ, 1+r.Int32N(12), "")
		tx, inTransaction := g.begin("c", 1), r.IntN(len(g.delivered)+1)
		for _, id := range g.delivered[:inTransaction] {
			g.ack(consumer, queueQ, id, message.StandardAck, tx)
		}

		copied := h.apply(admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo,
			IncludeDelivered: true})
		purged := h.apply(admin.Request{Action: admin.Delete, Queue: queueQ, IncludeDelivered: true})
		if copied.Done != int64(count) || purged.Done != int64(count-inTransaction) ||
			purged.Held != (admin.Held{Transacted: int64(inTransaction)}) {
			t.Fatalf("seed %d: of %d messages, %d in a transaction: copied %+v, purged %+v", seed, count,
				inTransaction, copied, purged)
		}

		for _, id := range g.delivered[inTransaction:] {
			switch r.IntN(3) {
			case 0:
				g.ack(consumer, queueQ, id, ackTypes[r.IntN(len(ackTypes))], message.TransactionID{})
			case 1:
				g.ack(consumer, queueQ, id, message.IndividualAck, tx)
			}
		}
		outcome, want := rollback, numbers(1, inTransaction)
		if r.IntN(2) == 0 {
			outcome, want = commit1, nil
		}
		if e := g.finish(tx, outcome); e != nil {
			t.Fatalf("seed %d: the transaction ends with %v", seed, e)
		}
		g.produce("c", queueQ, 100)
		want = append(want, strconv.Itoa(100))
		g.do(&message.RemoveInfo{Object: consumer})
		for _, after := range []*testBroker{h, h.crashAndRestart()} {
			if got := bodiesOf(after.listed(queueQ)); !slices.Equal(got, want) {
				t.Fatalf("seed %d: the queue has %v, want %v", seed, got, want)
			}
			if dead := after.listed(queueNamed("ActiveMQ.DLQ")); len(dead) > 0 {
				t.Fatalf("seed %d: %d purged messages have become dead letters", seed, len(dead))
			}
		}
	}
}

func TestAMoveLeavesDeliveredMessagesAndACopyLeavesUncommittedOnes(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 2)
	g := h.connect("c", "c", "", nil)
	g.consumeWith("c", queueQ, 1, "")
	g.sendTx(g.begin("c", 1), queueQ, 3)
	request := admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo, IncludeDelivered: true}
	if got := h.apply(request); got.Done != 2 {
		t.Errorf("the copy: %+v", got)
	}
	request.Action = admin.Move
	if got := h.apply(request); got.Done != 1 || got.InFlight != 1 {
		t.Errorf("the move: %+v", got)
	}
}
