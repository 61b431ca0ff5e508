package channels

import (
	"slices"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// The keys in this test are in users' stores. Add to them, but do not change them.
func TestTheRecordsOfNeighboursKeepTheirKeys(t *testing.T) {
	n := Neighbours{known: known{names: map[message.BrokerID]string{},
		lastByName: map[string]message.BrokerID{}}}
	n.Restore([]store.Record{{Key: "neighbour/id/ID:shop-1", Value: []byte("shop")},
		{Key: "neighbour/several", Value: []byte("true")}})
	if got := slices.Collect(n.Known()); !slices.Equal(got, []message.BrokerID{"ID:shop-1"}) {
		t.Errorf("it knows %q", got)
	}
	if !n.StoresAllRetained() {
		t.Error("it has forgotten that it had several peers")
	}
}
