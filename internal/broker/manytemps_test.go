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
