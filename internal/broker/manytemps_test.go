package broker

import (
	"fmt"
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

func TestTenThousandTemporaryDestinationsOfAPeerGoWithIt(t *testing.T) {
	h := open(t, nil, nil)
	link := network.Event{Peer: message.BrokerInfo{ID: "ID:p"}, Link: "l", Started: true, Temps: true}
	h.b.Advise(link)
	for n := range 10_000 {
		if err := h.b.Temp(network.Peer{ID: "ID:p"}, &message.DestinationInfo{Op: message.AddDestination,
			Destination: message.Destination{Kind: message.TempQueue, Name: fmt.Sprint("ID:c:", n)},
			BrokerPath:  []message.BrokerID{"ID:p"}}); err != nil {
			t.Fatal(err)
		}
	}
	h.connect("g", "g", "", nil).produce("g", queueQ, 1)
	if there, stored := len(h.b.order), len(headersOf(t, h)); there != 10_001 || stored != 1 {
		t.Errorf("%d destinations, %d in the store", there, stored)
	}
	link.Started = false
	h.b.Advise(link)
	h.pass(2 * mirrorPatience)
	if h.has(queueQ, 1); len(h.b.dests.all) != 1 || len(h.b.networks.mirrored) > 0 {
		t.Errorf("%d destinations are left, and %v", len(h.b.dests.all), h.b.networks.mirrored)
	}
}

func TestANewClientKnowsEveryTemporaryQueueBeforeItCanSend(t *testing.T) {
	const n = 1500
	h := open(t, nil, nil)
	owner := h.connect("o", "o", "", nil)
	for i := range n {
		owner.do(&message.DestinationInfo{Connection: "o", Op: message.AddDestination,
			Destination: message.Destination{Kind: message.TempQueue, Name: fmt.Sprint("o:", i)}})
	}
	for _, id := range []string{"fast", "slow"} {
		g := h.connect(id, id, "", nil)
		g.do(&message.SessionInfo{ID: message.SessionID{Connection: g.cid(id), Value: -1}})
		g.full = id == "slow"
		asked := g.hand(&message.ConsumerInfo{PrefetchSize: 1000,
			ID:          message.ConsumerID{Connection: g.cid(id), Session: -1, Value: 1},
			Destination: topicNamed(network.TempQueueAdvisory + "," + network.TempTopicAdvisory)})
		if h.turn(); g.full {
			if g.answer(asked) != nil {
				t.Error("the consumer is answered before its advisories are sent")
			}
			g.full = false
			g.onRoom()
			h.turn()
		}
		if r := g.answer(asked); r == nil || r.Exception != nil || len(g.heard) != n {
			t.Errorf("%s: answer %+v after %d advisories, want %d", id, r, len(g.heard), n)
		}
	}
}
