package channels

import (
	"testing"

	"hopwire/internal/store"
)

// The keys in this test are in users' stores. Add to them, but do not change them.
func TestTheRecordsOfNeighboursKeepTheirKeys(t *testing.T) {
	var n Neighbours
	n.Restore([]store.Record{{Key: "neighbour/several", Value: []byte("true")}})
	if !n.StoresAllRetained() {
		t.Error("it has forgotten that it had several peers")
	}
}
