package broker

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// The lists are twice as long as the wire allows: a cost that grows with their square is over 10 s.
func TestAPeerThatNamesManyBrokersDoesNotHoldTheLoop(t *testing.T) {
	many := make([]message.BrokerID, 64_000)
	for i := range many {
		many[i] = message.BrokerID("ID:" + strconv.Itoa(i))
	}
	for name, c := range map[string]struct{ path, targets []message.BrokerID }{
		"targets": {many[:1], slices.Concat(many, many[:5])},
		"path":    {many, many[:1]},
	} {
		h, e, topic := open(t, nil, nil), &bridgeEnd{}, topicNamed("T")
		if err := h.b.Subscribe(&network.Subscription{Peer: "ID:p", Filter: e, Sink: e, Hopwire: true,
			Durable: &network.DurableMetadata{Peer: "ID:p", MessageTTL: 1 << 20, Relays: true},
			Info: &message.ConsumerInfo{ID: message.ConsumerID{Connection: "n", Value: 1},
				Destination: topic, PrefetchSize: 10, ClientID: "n",
				SubscriptionName: network.DurablePrefix + "T"}}); err != nil {
			t.Fatal(err)
		}
		m := &message.Message{Destination: topic, BrokerPath: c.path}
		network.SetTargets(m, append(slices.Clip(c.targets), network.TransitOnly))
		longest(t, name, 2*time.Second, func() {
			h.b.Receive(m, network.Peer{ID: "ID:liar", Hopwire: true}, func(error) {})
			h.turn()
		})
		if len(e.got) != 1 {
			t.Fatalf("%s: %d were forwarded", name, len(e.got))
		}
		kept := h.b.durables.list[0].dest.queue.HeldEntry(e.got[0].Seq).Message
		if got, want := len(network.StoredTargets(kept)), min(len(c.targets), len(many))+1; got != want {
			t.Errorf("%s: it goes on with %d targets, want %d", name, got, want)
		}
	}
}

func TestAShortcutIsForNoSubscriberThoughTheFirstCopyIsForgotten(t *testing.T) {
	h := open(t, nil, nil)
	a, answers := h.subscribe("a", "s", "T", nil), 0
	for n, targets := range [][]message.BrokerID{{network.Shortcut(3), network.TransitOnly}, nil} {
		m := &message.Message{Destination: topicNamed("T"), Persistent: true,
			BrokerPath: []message.BrokerID{"ID:o", "ID:p"}, ID: message.MessageID{Sequence: int64(n)}}
		network.SetTargets(m, targets)
		h.b.Receive(m, network.Peer{ID: "ID:p", Hopwire: true}, func(error) { answers++ })
		h.turn()
	}
	if answers != 2 || len(a.got) != 1 || a.got[0].Sequence != 1 {
		t.Errorf("%d of 2 are answered, and the subscriber got %v; want the second", answers, a.got)
	}
}
