package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

const (
	raceBody  = 64 << 10
	raceWrite = 8 * time.Millisecond // how long the disk takes
	fastAck   = 2 * time.Millisecond
	slowAck   = 100 * time.Millisecond
	raceStep  = time.Millisecond
)

// ackRace is a broker whose disk takes time, with a sender that waits for each confirmation, and a
// consumer.
type ackRace struct {
	*testBroker
	producer, consumer *testClient
	id                 message.ConsumerID
	template           message.Message
	writeTime          time.Duration // of a batch with a message; any other takes one step
	written            int           // messages
	batches            int
	writeEnds          time.Duration
}

func startAckRace(t *testing.T) *ackRace {
	r := &ackRace{testBroker: startLingering(t), writeTime: raceWrite}
	r.consumer = r.connect("g", "g", "", nil)
	r.id = r.consumer.consume("g", queueQ)
	r.producer = r.connect("p", "p", "", nil)
	r.template = *r.producer.newLargeMessage("p", queueQ, 0, raceBody, true)
	r.advance(time.Second)
	r.onCommit = func(b *store.Batch) {
		r.batches++
		r.writeEnds = r.Now + raceStep
		for _, op := range b.Ops {
			if op.Kind == store.PutMessage {
				r.written++
				r.writeEnds = r.Now + r.writeTime
			}
		}
	}
	return r
}

// pass lets time pass in steps, and ends each write when its time is up.
func (r *ackRace) pass(d time.Duration) {
	for end := r.Now + d; ; r.Now += raceStep {
		r.RunDue()
		r.b.EndIteration()
		for len(r.soon) > 0 || len(r.storeJobs) > 0 && r.Now >= r.writeEnds {
			r.runOne()
			r.b.EndIteration()
		}
		if r.Now >= end {
			return
		}
	}
}

func (r *ackRace) next() *message.Message {
	r.template.ID.Sequence++
	return r.template.Clone()
}

func (r *ackRace) ackLast() {
	r.consumer.Handle(&message.MessageAck{Consumer: r.id, Destination: queueQ, Count: 1,
		Type: message.IndividualAck, Last: r.template.ID, HasLast: true})
}

// await returns how long a client waits for a response.
func (r *ackRace) await(c *testClient, command int32) time.Duration {
	began := r.Now
	for r.pass(0); !c.answered(command); r.pass(raceStep) {
		if r.Now-began > time.Second {
			r.t.Fatal("the command is not answered")
		}
	}
	return r.Now - began
}

// send sends a message that the consumer acknowledges after some time, and then lets the disk come
// to rest. It returns how long the sender has waited.
func (r *ackRace) send(ackAfter time.Duration) time.Duration {
	began := r.Now
	command := r.producer.submit(r.next())
	for r.pass(0); r.Now-began < ackAfter && !r.producer.answered(command); {
		r.pass(raceStep)
	}
	waited := r.Now - began
	r.pass(ackAfter - waited)
	r.ackLast()
	waited += r.await(r.producer, command)
	r.pass(r.writeTime + journal.DefaultLinger + raceStep)
	return waited
}

// earnTrust sends until the next writes will linger.
func (r *ackRace) earnTrust() {
	for r.written < 4 {
		r.send(fastAck)
	}
	r.written = 0
}

func TestLargeMessagesAreRarelyWrittenWhileTheConsumerIsFasterThanTheDisk(t *testing.T) {
	r := startAckRace(t)
	for range 3 * journal.MaxSkippedWrites {
		r.send(fastAck)
	}
	r.written = 0
	for range 2 * (journal.MaxSkippedWrites + 1) {
		if waited := r.send(fastAck); waited != fastAck {
			t.Fatalf("the sender has waited %v, want %v", waited, fastAck)
		}
	}
	if r.written != 2 {
		t.Errorf("%d messages are written, want the 2 that measure the disk", r.written)
	}
}

func TestOnlyTheWriteOfALargeMessageLingersForAConsumer(t *testing.T) {
	overhead := int(new(message.Message).Size())
	const large = journal.LargeMessageBytes
	for size, want := range map[int]int{large - 1: 2, large: 1} {
		r := startAckRace(t)
		r.template.Content = make([]byte, size-overhead)
		r.send(fastAck)
		r.send(fastAck)
		if r.written != want {
			t.Errorf("of 2 messages of %d bytes, %d are written, want %d", size, r.written, want)
		}
	}
}

func TestASenderNeverWaitsForAConsumerThatIsSlowerThanTheDisk(t *testing.T) {
	for _, ackAfter := range []time.Duration{raceWrite, raceWrite + raceStep, slowAck} {
		r := startAckRace(t)
		for range 5 {
			if waited := r.send(ackAfter); waited != raceWrite {
				t.Errorf("with acknowledgements after %v, the sender waits %v, want %v", ackAfter,
					waited, raceWrite)
			}
		}
	}
}

func TestAConsumerThatBecomesSlowDelaysOneSendByOneWrite(t *testing.T) {
	const slowWrite = 4 * journal.MaxAckWait
	for write, linger := range map[time.Duration]time.Duration{
		raceWrite: raceWrite, slowWrite: journal.MaxAckWait,
	} {
		r := startAckRace(t)
		r.writeTime = write
		r.earnTrust()
		for _, want := range []time.Duration{linger + write, write, write} {
			if waited := r.send(2 * slowWrite); waited != want {
				t.Errorf("with writes of %v, the sender waits %v, want %v", write, waited, want)
			}
		}
	}
}

func TestOneStallOfTheDiskMakesOnlyOneSendWaitForASlowConsumer(t *testing.T) {
	const ackAfter = 3 * raceWrite
	r := startAckRace(t)
	r.writeTime = 10 * raceWrite
	r.send(ackAfter)
	r.writeTime = raceWrite
	for _, want := range []time.Duration{ackAfter, raceWrite, raceWrite} {
		if waited := r.send(ackAfter); waited != want {
			t.Errorf("the sender waits %v, want %v", waited, want)
		}
	}
}

func TestAStallOfTheDiskCountsOnceHoweverManyMessagesItHolds(t *testing.T) {
	r := startAckRace(t)
	r.writeTime = 10 * raceWrite
	first := r.template.ID
	const burst = 8
	for range burst {
		r.producer.submit(r.next())
	}
	r.pass(3 * raceWrite)
	first.Sequence++
	r.consumer.Handle(&message.MessageAck{Consumer: r.id, Destination: queueQ, Count: burst,
		Type: message.StandardAck, First: first, HasFirst: true, Last: r.template.ID, HasLast: true})
	r.pass(time.Second)
	r.writeTime = raceWrite
	for _, want := range []time.Duration{3 * raceWrite, raceWrite} {
		if waited := r.send(3 * raceWrite); waited != want {
			t.Errorf("the sender waits %v, want %v", waited, want)
		}
	}
}

// Every nth acknowledgement is late if one of n consumers is slow, or in a batch of n.
func TestFewSendsWaitInVainWhenFastAndSlowAcknowledgementsAlternate(t *testing.T) {
	const rounds = 10
	for n := 2; n <= 2*journal.WinsPerLoss; n++ {
		r, inVain := startAckRace(t), 0
		for range rounds {
			for range n - 1 {
				r.send(fastAck)
			}
			if r.send(3*raceWrite) > raceWrite {
				inVain++
			}
		}
		if most := rounds * n / journal.WinsPerLoss; inVain > most {
			t.Errorf("with one late acknowledgement in %d, %d sends wait in vain, want at most %d", n,
				inVain, most)
		}
		if n == 2*journal.WinsPerLoss && r.written > rounds*n/3 {
			t.Errorf("with one late acknowledgement in %d, %d of %d messages are written, want a third",
				n, r.written, rounds*n)
		}
	}
}

func TestAMessageForABridgeIsWrittenAtOnce(t *testing.T) {
	r := startAckRace(t)
	r.earnTrust()
	r.consumer.do(&message.RemoveInfo{Object: r.id})
	r.subscribeBridge("ID:p", queueQ, &testBridge{})
	r.pass(time.Second)
	if waited := r.await(r.producer, r.producer.submit(r.next())); waited != raceWrite {
		t.Errorf("the sender waits %v, want %v", waited, raceWrite)
	}
}

func TestAWriteThatLingersForAConsumerHoldsUpNobodyElse(t *testing.T) {
	for name, command := range map[string]func(*ackRace, *testClient) message.Command{
		"a small send": func(_ *ackRace, c *testClient) message.Command {
			return c.newMessage("o", queueQ, 1)
		},
		"a large send to another queue": func(_ *ackRace, c *testClient) message.Command {
			return c.newLargeMessage("o", queueNamed("other"), 1, raceBody, true)
		},
		"a new durable subscription": func(_ *ackRace, c *testClient) message.Command {
			return &message.ConsumerInfo{ID: message.ConsumerID{Connection: c.cid("o"), Session: 1},
				Destination: topicNamed("t"), SubscriptionName: "s", PrefetchSize: 1}
		},
	} {
		r := startAckRace(t)
		other := r.connect("o", "o", "", nil)
		c := command(r, other)
		r.earnTrust()
		r.producer.submit(r.next())
		r.pass(raceStep)
		if r.written != 0 {
			t.Fatalf("%s: the first write does not linger", name)
		}
		if waited := r.await(other, other.submit(c)); waited != raceWrite {
			t.Errorf("%s waits %v, want one write of %v", name, waited, raceWrite)
		}
	}
}

func TestAMessageThatNoConsumerHasIsWrittenAtOnce(t *testing.T) {
	r := startAckRace(t)
	r.earnTrust()
	r.consumer.do(&message.RemoveInfo{Object: r.id})
	if waited := r.await(r.producer, r.producer.submit(r.next())); waited != raceWrite {
		t.Errorf("the sender waits %v, want %v", waited, raceWrite)
	}
}

func TestAMuchSmallerMessageDoesNotWaitAsLongAsTheWriteOfALargerOne(t *testing.T) {
	r := startAckRace(t)
	r.template.Content = make([]byte, 4*raceBody)
	r.earnTrust()
	r.template.Content = make([]byte, raceBody)
	if waited := r.send(slowAck); waited != raceWrite {
		t.Errorf("the sender waits %v, want %v", waited, raceWrite)
	}
}

func TestAMessageWhoseWriteLingersIsConfirmedOnlyWhenItIsDurable(t *testing.T) {
	r := startAckRace(t)
	r.earnTrust()
	command := r.producer.submit(r.next())
	r.pass(raceStep)
	if r.written != 0 {
		t.Fatal("the write does not linger")
	}
	r.await(r.producer, command)
	if stored := len(r.storedMessages(queueQ)); stored != 1 {
		t.Errorf("%d messages are in the store at the confirmation, want 1", stored)
	}
}

func TestConsumedMessagesShareTheSyncOfTheirQueuesHeader(t *testing.T) {
	r := startAckRace(t)
	r.template.Content = make([]byte, journal.MaxLingerBytes)
	r.earnTrust()
	r.batches = 0
	const sends = 8
	for range sends {
		r.producer.submit(r.next())
		r.pass(raceStep)
		r.ackLast()
		r.pass(0)
	}
	if r.written != 0 || r.batches > 2 {
		t.Errorf("%d sends cause %d syncs with %d messages, want at most 2 with none", sends,
			r.batches, r.written)
	}
}

func TestAPeersLargeMessageLingersUnlessItsPrefetchIsOne(t *testing.T) {
	for prefetch, want := range map[int]int{1: 1, 2: 0} {
		r, peer := startAckRace(t), peerP
		peer.Prefetch = prefetch
		// A peer's first message has further records, which do not linger.
		r.b.Receive(&message.Message{Destination: queueQ, Persistent: true,
			BrokerPath: []message.BrokerID{peer.ID}, ID: message.MessageID{Producer: producerP}},
			peer, func(error) {})
		r.pass(time.Second)
		r.written = 0
		r.earnTrust()
		r.template.Content = make([]byte, journal.MaxLingerBytes)
		r.template.BrokerPath = []message.BrokerID{peer.ID}
		r.template.ID.Producer = producerP
		confirmed := false
		r.b.Receive(r.next(), peer, func(error) { confirmed = true })
		r.pass(fastAck)
		r.ackLast()
		r.pass(0)
		if confirmed {
			t.Fatal("the message is confirmed before its duplicate-detection record is written")
		}
		r.pass(raceWrite)
		if !confirmed || r.written != want {
			t.Errorf("with a prefetch of %d, confirmed = %v and %d messages are written, want true and %d",
				prefetch, confirmed, r.written, want)
		}
	}
}
