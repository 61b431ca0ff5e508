package link

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/options"
	bridgesession "hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
)

func TestMessagesCrossALinkToWhereTheConsumerIs(t *testing.T) {
	a, b := newTestBroker(t, "a"), newTestBroker(t, "b")
	a.connect(b.uri(), nil)
	a.until4(bridge.Running)
	q := queue("orders")
	consumer := b.user("consumer")
	consumer.consume(q)
	producer := a.user("producer")
	const n = 200
	for i := range n {
		producer.produce(q, int64(i+1), fmt.Sprint("order ", i))
	}
	for i := range n {
		if m := consumer.receive(); string(m.Content) != fmt.Sprint("order ", i) {
			t.Fatalf("got %q at %d", m.Content, i)
		}
	}
	a.until("all is answered", func() bool {
		s := a.connector.Status()
		return s.Answered == n && s.InFlight == 0 && a.broker.Status().Destinations[0].Size == 0
	})
}

func TestADuplexLinkCarriesBothWays(t *testing.T) {
	a, b := newTestBroker(t, "a"), newTestBroker(t, "b")
	a.connect(b.uri(), func(o *options.Options) { o.Duplex = true })
	a.until4(bridge.Running)
	b.until("the half of b runs", func() bool {
		acc := b.home.Accepted()
		return len(acc) == 1 && acc[0].Status().State == bridge.Running
	})
	here, there := queue("to.a"), queue("to.b")
	ca, cb := a.user("ca"), b.user("cb")
	ca.consume(here)
	cb.consume(there)
	pa, pb := a.user("pa"), b.user("pb")
	for i := range 50 {
		pa.produce(there, int64(i+1), fmt.Sprint(i))
		pb.produce(here, int64(i+1), fmt.Sprint(i))
	}
	for i := range 50 {
		if m := cb.receive(); string(m.Content) != fmt.Sprint(i) {
			t.Fatalf("at b: %q, want %d", m.Content, i)
		}
		if m := ca.receive(); string(m.Content) != fmt.Sprint(i) {
			t.Fatalf("at a: %q, want %d", m.Content, i)
		}
	}
	// The end of the connection ends both halves and gives the client id back.
	a.ask(func() { a.connector.Restart("test") })
	b.until("a new half took the old one's place", func() bool {
		acc := b.home.Accepted()
		return len(acc) == 1 && acc[0].Status().State == bridge.Running
	})
	a.until4(bridge.Running)
	pa.produce(there, 51, "again")
	if m := cb.receive(); string(m.Content) != "again" {
		t.Fatalf("after the restart: %q", m.Content)
	}
}

func TestAHopwirePeerIsKnown(t *testing.T) {
	a, b := newTestBroker(t, "a"), newTestBroker(t, "b")
	a.connect(b.uri()+"?wireFormat.cacheEnabled=true&wireFormat.tightEncodingEnabled=true", nil)
	a.until("the peer is known as Hopwire", func() bool {
		s := a.connector.Status()
		return s.State == bridge.Running && s.Hopwire && s.Peer.Name == "b"
	})
	a.ask(func() {
		if s := a.connector.Status(); s.Peer.ID != b.broker.Info().ID {
			t.Errorf("the peer is %+v", s.Peer)
		}
	})
}

// A broker whose link is taken over by another broker of its name learns why, for any kind of
// bridge.
func TestABrokerLearnsThatAnotherOfItsNameTookItsLink(t *testing.T) {
	for _, duplex := range []bool{false, true} {
		hub, one, two := newTestBroker(t, "hub"), newTestBroker(t, "shop+1"), newTestBroker(t, "shop+2")
		change := func(o *options.Options) { o.Name, o.Duplex = "up", duplex }
		one.connect(hub.uri(), change)
		one.until4(bridge.Running)
		two.connect(hub.uri(), change)
		one.until("the first knows why", func() bool {
			return strings.Contains(one.connector.Status().Error,
				"the peer closed the link: two brokers are named shop")
		})
		hub.ask(func() {
			if n := hub.broker.Status().Counts.Reasons[message.SameName]; n == 0 {
				t.Error("the hub does not count it")
			}
		})
	}
}

func TestABrokerWithItsHubsNameIsReported(t *testing.T) {
	hub, shop := newTestBroker(t, "hub"), newTestBroker(t, "hub+2")
	shop.connect(hub.uri(), nil)
	shop.until("it is counted", func() bool {
		return slices.Contains(shop.connector.Status().Counts,
			bridgesession.Count{Reason: message.SameName, N: 1})
	})
}

// The message takes minutes. The receiver hears its parts, and the sender hears the echoes, because
// there are no periodic keep-alives.
func TestBothEndsOfASlowLinkHearEachOtherDuringOneMessage(t *testing.T) {
	const slow = "?wireFormat.maxBytesPerSecond=4000&wireFormat.maxInactivityDuration=0" +
		"&useInactivityMonitor=false"
	for _, duplex := range []bool{false, true} {
		t.Run(fmt.Sprint("duplex=", duplex), func(t *testing.T) {
			t.Parallel()
			a, b := newTestBroker(t, "a"), newTestBroker(t, "b")
			a.connect(b.uri()+slow, func(o *options.Options) { o.Duplex = duplex })
			b.user("consumer").consume(queue("large"))
			a.user("producer").produce(queue("large"), 1, strings.Repeat("x", 1<<20))
			a.until("the message is under way", func() bool { return a.connector.Status().InFlight == 1 })
			for _, end := range []*testBroker{b, a} {
				var heard func() bool
				end.ask(func() {
					channels := append(end.home.Channels(), end.broker.Channels()...)
					heard = channels[0].Out.(inputWatcher).WatchInput()
				})
				for range 4 {
					end.until("the peer is heard", heard)
				}
			}
		})
	}
}

// The large message would take hours if the small one had to wait for it.
func TestAnotherQueuesMessagePassesALargeOne(t *testing.T) {
	a, b := newTestBroker(t, "a"), newTestBroker(t, "b")
	a.connect(b.uri()+"?wireFormat.maxBytesPerSecond=8000", nil)
	b.user("idle").consume(queue("large"))
	consumer := b.user("consumer")
	consumer.consume(queue("small"))
	producer := a.user("producer")
	producer.produce(queue("large"), 1, strings.Repeat("x", 30<<20))
	a.until("the message is under way", func() bool { return a.connector.Status().InFlight == 1 })
	producer.produce(queue("small"), 2, "passes")
	if m := consumer.receive(); string(m.Content) != "passes" {
		t.Errorf("got %.20q", m.Content)
	}
}

func TestLargeMessagesArriveWholeAndInOrderInEachEncoding(t *testing.T) {
	for _, options := range []string{"", "&wireFormat.compress=true",
		"&wireFormat.cacheEnabled=true&wireFormat.tightEncodingEnabled=true"} {
		a, b := newTestBroker(t, "a"), newTestBroker(t, "b")
		a.connect(b.uri()+"?wireFormat.maxBytesPerSecond=5000000"+options, nil)
		consumer := b.user("consumer")
		consumer.consume(queue("Q"))
		bodies := []string{strings.Repeat("0123456", 130_000), "small", strings.Repeat("abc", 200_000)}
		producer := a.user("producer")
		for i, body := range bodies {
			producer.produce(queue("Q"), int64(i+1), body)
		}
		for i, body := range bodies {
			if m := consumer.receive(); string(m.Content) != body {
				t.Errorf("with %q, message %d has %d bytes: %.20q", options, i, len(m.Content), m.Content)
			}
		}
	}
}
