package hostile

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"hopwire/openwire"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// noise returns a persistent message of n incompressible bytes.
func (k *raw) noise(d *openwire.Destination, n int) *openwire.Message {
	m := k.message(d, 1, n)
	m.Persistent = true
	rand.Read(m.Content)
	return m
}

func TestATransactionLargerThanMemoryIsWholeAfterAKillInItsCommit(t *testing.T) {
	const size, count = 128 << 10, 768
	p := newProcess(t, setup{body: memory64})
	k := login(t, p.addr(), "large")
	conn := &openwire.ConnectionId{Value: k.id}
	tx := &openwire.LocalTransactionId{ConnectionID: conn, Value: 1}
	k.Send(&openwire.TransactionInfo{ConnectionID: conn, TransactionID: tx,
		Type: openwire.TransactionBegin})
	m := k.noise(queueName("L"), size)
	for n := range int64(count) {
		m.TransactionID, m.MessageID.ProducerSequenceID = tx, n+1
		k.Send(m)
	}
	k.subscribe(1, queueName("L"), 1)
	k.Send(&openwire.TransactionInfo{ConnectionID: conn, TransactionID: tx,
		Type: openwire.TransactionCommitOnePhase})
	await[*openwire.MessageDispatch](k)
	sent := p.peakRSS()
	p.kill()
	p.start()
	wait.For(t, wait.Timeout, "whole", func() (string, bool) {
		n := queue(p.status(), "L").Size
		return fmt.Sprint(n, " messages"), n == count
	})
	t.Logf("%d MiB: %d MiB at the peak as they came, %d in the commit", size*count>>20, sent>>20,
		p.peakRSS()>>20)
}

// idleDurables creates offline durable subscriptions to topic T, numbered from..to.
func (k *raw) idleDurables(from, to int64) {
	for n := from; n <= to; n++ {
		k.Send(&openwire.ConsumerInfo{ConsumerID: k.consumer(n), Destination: topicName("T"),
			SubscriptionName: fmt.Sprint("s", n)}, &openwire.RemoveInfo{ObjectID: k.consumer(n)})
	}
	k.alive()
}

func TestManyDurablesShareOneCopyAndStartAtOnce(t *testing.T) {
	need.Idle(t)
	const size, many = 4 << 20, 10_000
	p := newProcess(t, setup{})
	k := login(t, p.addr(), "many")
	k.idleDurables(1, 1000)
	m := k.noise(topicName("T"), size)
	m.BaseCommand = command(7, true)
	k.Send(m)
	k.answer(7)
	k.idleDurables(1001, many)
	k.Socket.Close()
	best := time.Hour // best of several starts, because the machine may be busy
	for i := 0; i < 3 && best > time.Second; i++ {
		p.stop()
		best = min(best, p.start())
	}
	s := p.status()
	t.Logf("a start takes %v; the store has %d KiB", best, s.StoreBytes>>10)
	if len(s.Subscriptions) != many || s.StoreBytes < size || s.StoreBytes > 4*size ||
		best > 5*time.Second {
		t.Errorf("%d subscriptions of %d, or too much of either", len(s.Subscriptions), many)
	}
}

func TestAMessageOfAHundredMegabytesComesBack(t *testing.T) {
	const size = 100_000_000
	k := login(t, newProcess(t, setup{}).addr(), "both")
	m := k.message(queueName("L"), 1, size)
	m.Persistent, m.BaseCommand = true, command(7, true)
	k.Send(m)
	k.answer(7)
	k.Send(&openwire.ConsumerInfo{ConsumerID: k.consumer(1), Destination: queueName("L"),
		PrefetchSize: 1})
	if n := len(await[*openwire.MessageDispatch](k).Message.Content); n != size {
		t.Errorf("%d bytes came", n)
	}
}
