package broker

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

func shopQueue(n int) message.Destination { return queueNamed(fmt.Sprint("shop.", n)) }

// ackLatest acknowledges the message that the client has received last.
func (g *testClient) ackLatest(c message.ConsumerID) {
	id := g.delivered[len(g.delivered)-1]
	g.ack(c, g.from[id], id, message.IndividualAck, message.TransactionID{})
}

func TestAnAcknowledgementUnderAWildcardWakesOnlyAFewQueues(t *testing.T) {
	const queues, acks = 500, 100
	h := startUnchecked(t, nil)
	sender := h.connect("s", "s", "", nil)
	for n := range 2 * queues {
		sender.Handle(sender.newMessage("s", shopQueue(n%queues), int64(n+1)))
	}
	h.run()
	worker := h.connect("w", "w", "", nil)
	c := worker.consumeWith("w", queueNamed("shop.>"), 1, "")
	passes := 0
	h.b.dests.Events.DispatchEnded.Add(func(*dest.Destination) { passes++ })
	served := map[message.Destination]bool{}
	for range acks {
		worker.ackLatest(c)
		served[worker.from[worker.delivered[len(worker.delivered)-1]]] = true
	}
	if len(worker.delivered) != acks+1 || len(served) != acks || passes > 20*acks {
		t.Errorf("%d messages of %d queues took %d dispatch passes", len(worker.delivered), len(served),
			passes)
	}
}

// Most queues are empty or have only a message that the selector refuses, so a round needs many
// batches. Meanwhile queues come and go.
func TestAWildcardFindsEachMessageAmongManyChangingQueues(t *testing.T) {
	for seed := range uint64(30) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		h := startUnchecked(t, nil)
		sender, sent, wanted := h.connect("s", "s", "", nil), int64(0), 0
		send := func(queue int, kind string) {
			sent++
			m := sender.newMessage("s", shopQueue(queue), sent)
			m.CorrelationID = kind
			sender.Handle(m)
		}
		worker := h.connect("w", "w", "", nil)
		c := worker.consumeWith("w", queueNamed("shop.>"), 1, "JMSCorrelationID = 'job'")
		queues, changes := 100, 0
		h.b.dests.Events.DispatchEnded.Add(func(*dest.Destination) {
			if changes == 0 || rnd.IntN(10) > 0 {
				return
			}
			changes--
			h.b.rt.Soon(func() {
				if d := h.b.dests.Find(shopQueue(rnd.IntN(queues/2) * 2)); d != nil && rnd.IntN(3) > 0 {
					worker.findConsumer(c).Detach(d)
				} else {
					send(queues, "other")
					queues += 2
				}
			})
		})
		send(1, "job")
		h.run()
		for wanted = 2; wanted < 30; wanted++ {
			for n := range queues { // the window is full, so this blocks every cursor
				send(n, "other")
			}
			send(2*rnd.IntN(50)+1, "job") // no queue with an odd number is detached
			h.run()
			changes = 3
			worker.ackLatest(c)
			if len(worker.delivered) != wanted {
				t.Fatalf("seed %d: job %d has not been delivered", seed, wanted)
			}
		}
	}
}
