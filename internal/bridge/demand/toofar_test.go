package demand

import (
	"testing"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func farConsumer(n int64, dest message.Destination,
	path ...message.BrokerID) *message.ConsumerInfo {
	return &message.ConsumerInfo{ID: message.ConsumerID{Connection: "far", Session: 1, Value: n},
		Destination: dest, NetworkSubscription: true, BrokerPath: path}
}

func TestNearestConsumerBeyondTheTTLIsRememberedWhileItExists(t *testing.T) {
	tb := newTable(&options.Options{ConsumerTTL: 1, MessageTTL: 1})
	q, all := message.Destination{Kind: message.Queue, Name: "a.b"},
		message.Destination{Kind: message.Queue, Name: "a.>"}
	want := func(when string, hops int) {
		t.Helper()
		if got := tb.NearestTooFar(q); got != hops {
			t.Errorf("%s: nearest is %d, want %d", when, got, hops)
		}
	}
	want("at first", 0)
	tb.Add(farConsumer(1, q, "y", "x"), network.RemoteDemand{})
	want("one over two brokers", 3)
	tb.Add(farConsumer(2, all, "x"), network.RemoteDemand{})
	want("a nearer pattern", 2)
	tb.Add(farConsumer(3, q, "ID:netA"), network.RemoteDemand{})
	tb.Remove(message.ConsumerID{Connection: "far", Session: 1, Value: 2})
	want("the pattern is gone", 3)
	tb.Add(farConsumer(1, q), network.RemoteDemand{})
	want("it came nearer and is admitted", 0)

	d := farConsumer(4, q, "x")
	d.ClientID, d.SubscriptionName = "c", "s"
	tb.Add(d, network.RemoteDemand{})
	tb.Remove(d.ID)
	want("a durable subscription whose consumer went", 2)
	tb.RemoveDurable("c", "s")
	want("a durable subscription that went", 0)
	if n, p := len(tb.tooFar.destinations)+len(tb.tooFar.hops), len(tb.tooFar.patterns); n+p > 0 {
		t.Errorf("%d entries and %d patterns stay behind", n, p)
	}
}

func TestConsumersBeyondTheTTLUseBoundedMemory(t *testing.T) {
	tb := newTable(&options.Options{ConsumerTTL: 1, MessageTTL: 1})
	q := message.Destination{Kind: message.Queue, Name: "q"}
	for i := range int64(maxTooFar + 10) {
		tb.Add(farConsumer(i, q, "x"), network.RemoteDemand{})
	}
	if n, m := len(tb.tooFar.destinations), len(tb.tooFar.hops[q]); n != maxTooFar || m != n {
		t.Errorf("%d and %d are kept, want %d", n, m, maxTooFar)
	}
}
