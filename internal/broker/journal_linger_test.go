package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

func startLingering(t *testing.T) *testBroker {
	return startBroker(t, nil, func(o *Options) { o.AckLinger = journal.DefaultLinger })
}

func TestTheDeletionOfAForwardedMessageWaitsOnlyIfThePeerCanBeAsked(t *testing.T) {
	const long = journal.ForwardedLingerFactor * journal.DefaultLinger
	for name, c := range map[string]struct {
		peer network.Subscription
		then func(*testBroker)
		left int
	}{
		"ActiveMQ":     {},
		"forwardAhead": {peer: network.Subscription{Hopwire: true, ForwardAhead: true}},
		"Hopwire": {peer: network.Subscription{Hopwire: true}, left: 1,
			then: func(h *testBroker) { h.advance(long - time.Millisecond) }},
		"the time has passed": {peer: network.Subscription{Hopwire: true},
			then: func(h *testBroker) { h.advance(long) }},
		"an acknowledgement does not wait with it": {peer: network.Subscription{Hopwire: true},
			then: func(h *testBroker) {
				g, other := h.connect("g", "g", "", nil), queueNamed("other")
				id := g.consume("g", other)
				g.ackAsync(id, other, g.delivered[0], message.TransactionID{})
			}},
	} {
		t.Run(name, func(t *testing.T) {
			h, e, s := startLingering(t), &testBridge{}, c.peer
			p := h.connect("p", "p", "", nil)
			p.produce("p", queueNamed("other"), 1)
			p.produce("p", queueQ, 2)
			s.Peer, s.Filter, s.Sink = "ID:p", e, e
			s.Info = &message.ConsumerInfo{ID: message.ConsumerID{Connection: "bridge"},
				Destination: queueQ, PrefetchSize: 1000}
			if err := h.b.Subscribe(&s); err != nil {
				t.Fatal(err)
			}
			h.run()
			if len(e.forwarded) != 1 {
				t.Fatalf("%d messages are forwarded", len(e.forwarded))
			}
			h.advance(journal.DefaultLinger)
			h.b.Settle(s.Info.ID, e.forwarded, network.Acked)
			h.run()
			if c.then != nil {
				c.then(h)
			}
			if left := len(h.storedMessages(queueQ)); left != c.left {
				t.Errorf("%d messages are in the store, want %d", left, c.left)
			}
		})
	}
}

// lingerLoad is a broker to which a peer forwards persistent messages for a consumer.
type lingerLoad struct {
	*testBroker
	consumer  *testClient
	id        message.ConsumerID
	sent      int64
	confirmed int
	beside    func() // runs at each step of stream, unless it is nil
}

func startLingerLoad(t *testing.T) *lingerLoad {
	l := &lingerLoad{testBroker: startLingering(t)}
	l.consumer = l.connect("g", "g", "", nil)
	l.id = l.consumer.consumeWith("g", queueQ, 1000, "")
	l.forward(peerP) // the first message also writes the queue's header
	l.advance(time.Second)
	l.confirmed = 0
	return l
}

func (l *lingerLoad) forward(from network.Peer) {
	l.sent++
	l.b.Receive(&message.Message{Destination: queueQ, Persistent: true,
		BrokerPath: []message.BrokerID{from.ID},
		ID:         message.MessageID{Producer: producerP, Sequence: l.sent}},
		from, func(error) { l.confirmed++ })
	l.run()
}

func TestAPeersMessageThatIsConsumedAtOnceCostsOneSync(t *testing.T) {
	l := startLingerLoad(t)
	before := l.b.journal.Batches()
	l.forward(peerP)
	l.consumer.Handle(&message.MessageAck{Consumer: l.id, Destination: queueQ, Count: 1,
		Type: message.IndividualAck, Last: l.consumer.delivered[1], HasLast: true})
	l.run()
	if l.confirmed != 0 {
		t.Fatal("the message is confirmed before its duplicate-detection record is written")
	}
	l.advance(journal.DefaultLinger)
	if l.confirmed != 1 {
		t.Error("the message is not confirmed in time")
	}
	l.advance(time.Second)
	if syncs := l.b.journal.Batches() - before; syncs != 1 {
		t.Errorf("%d syncs, want 1", syncs)
	}
}

func TestAPeerIsNotHeldUpByLingering(t *testing.T) {
	for name, peers := range map[string][]network.Peer{
		"a second message": {peerP, peerP},
		"a window of one":  {{ID: "ID:p", Hopwire: true, Prefetch: 1}},
		"ActiveMQ":         {{ID: "ID:p", Prefetch: 1000}},
	} {
		l := startLingerLoad(t)
		for _, p := range peers {
			l.forward(p)
		}
		if l.confirmed != len(peers) {
			t.Errorf("%s: %d of %d messages are confirmed at once", name, l.confirmed, len(peers))
		}
	}
}

// stream forwards n messages, one every 100 µs, as far as the peer's window allows. A sync takes
// 150 µs. It returns the syncs, and how long the peer was held up.
func (l *lingerLoad) stream(n, window int) (syncs int, heldUp time.Duration) {
	const step = 100 * time.Microsecond
	before := l.b.journal.Batches()
	l.aroundAnswer = func(answer func()) { l.After(150*time.Microsecond, answer) }
	defer func() { l.aroundAnswer = nil }()
	for last := l.sent + int64(n); l.sent < last; {
		if unconfirmed := int(l.sent) - 1 - l.confirmed; unconfirmed < window {
			l.forward(peerP)
		} else {
			heldUp += step
		}
		if l.beside != nil {
			l.beside()
		}
		l.advance(step)
	}
	return int(l.b.journal.Batches() - before), heldUp
}

func TestAStreamFromAPeerSharesItsSyncs(t *testing.T) {
	l := startLingerLoad(t)
	l.stream(1000, 1000)
	if syncs, _ := l.stream(160, 1000); syncs > 11 {
		t.Errorf("syncs for 160 messages = %d, want one for each 16", syncs)
	}
}

func TestAPeerWithASmallWindowDoesNotKeepWaitingForTheLinger(t *testing.T) {
	for _, window := range []int{2, 3, 15, 16} {
		l := startLingerLoad(t)
		l.stream(1000, 1000) // as before a reload that lowers the peer's queuePrefetch
		l.stream(100, window)
		const n = 1000
		syncs, heldUp := l.stream(n, window)
		if most := time.Duration(syncs) * 200 * time.Microsecond; heldUp > most {
			t.Errorf("window %d: held up for %v, want at most the %v of the syncs", window, heldUp, most)
		}
	}
}

func TestAnotherStreamDoesNotHideAPeersSmallWindow(t *testing.T) {
	for name, other := range map[string]struct {
		peer  message.BrokerID
		queue message.Destination
	}{
		"another peer":  {"ID:other", queueQ},
		"another queue": {peerP.ID, queueNamed("other")},
	} {
		l, peer, steps := startLingerLoad(t), peerP, int64(0)
		peer.ID = other.peer
		l.beside = func() {
			steps++
			if steps%7 == 0 {
				l.b.Receive(&message.Message{Destination: other.queue, Persistent: true,
					BrokerPath: []message.BrokerID{peer.ID}, ID: message.MessageID{Sequence: steps,
						Producer: message.ProducerID{Connection: "other"}}}, peer, func(error) {})
				l.run()
			}
		}
		syncs, heldUp := l.stream(1000, 2)
		if most := time.Duration(syncs) * 200 * time.Microsecond; heldUp > most {
			t.Errorf("%s: held up for %v, want at most the %v of the syncs", name, heldUp, most)
		}
	}
}

func TestALaterMessageOfAPeerDoesNotProlongTheWaitOfTheFirst(t *testing.T) {
	l := startLingerLoad(t)
	l.stream(1000, 1000)
	l.advance(time.Millisecond)
	for before := l.b.journal.Batches(); l.b.journal.Batches() == before; {
		l.forward(peerP)
	}
	confirmed := l.confirmed
	l.forward(peerP)
	l.advance(journal.DefaultLinger - time.Millisecond)
	l.forward(peerP)
	if l.confirmed != confirmed {
		t.Fatal("two messages do not linger")
	}
	l.advance(time.Millisecond)
	if got := l.confirmed - confirmed; got != 2 {
		t.Errorf("confirmed = %d, want 2", got)
	}
}

// With a window of one that the peer does not know of, every message would linger there.
func TestAPolicyLeavesRoomForASecondMessageToAPeerThatLingers(t *testing.T) {
	for name, c := range map[string]struct {
		hopwire  bool
		prefetch int32
		want     int
	}{
		"Hopwire":             {true, 1000, 2},
		"a prefetchSize of 1": {true, 1, 1},
		"ActiveMQ":            {false, 1000, 1},
	} {
		h, e := startBroker(t, nil, func(o *Options) {
			o.Policies = &policy.Map{Default: policy.NewEntry()}
			o.Policies.Default.Configured, o.Policies.Default.Prefetch.Queue = true, 1
		}), &testBridge{}
		p := h.connect("p", "p", "", nil)
		for sequence := range int64(3) {
			p.produce("p", queueQ, sequence+1)
		}
		if err := h.b.Subscribe(&network.Subscription{Peer: "ID:p", Hopwire: c.hopwire, Filter: e,
			Sink: e, Info: &message.ConsumerInfo{ID: message.ConsumerID{Connection: "bridge"},
				Destination: queueQ, PrefetchSize: c.prefetch}}); err != nil {
			t.Fatal(err)
		}
		h.run()
		if len(e.forwarded) != c.want {
			t.Errorf("%s: %d messages are in flight, want %d", name, len(e.forwarded), c.want)
		}
	}
}

func TestOnlyTheCloseOfAQueuesConsumerEndsTheLinger(t *testing.T) {
	for from, left := range map[message.Destination]int{topicNamed("T"): 1, queueNamed("other"): 0} {
		h := startLingering(t)
		g := h.connect("g", "g", "", nil)
		closing, id := g.consume("g", from), g.consume("g", queueQ)
		g.produce("g", queueQ, 1)
		g.ackAsync(id, queueQ, g.delivered[0], message.TransactionID{})
		g.mustDo(&message.RemoveInfo{Object: closing})
		if got := len(h.storedMessages(queueQ)); got != left {
			t.Errorf("after a consumer of %s has closed, %d messages are stored, want %d", from, got, left)
		}
	}
}
