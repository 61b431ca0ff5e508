package peers

import (
	"reflect"
	"testing"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/core"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// stoppedClock runs no timer and no event.
type stoppedClock struct{ loop.Env }

func (stoppedClock) Wall() int64                            { return 9000 }
func (stoppedClock) Soon(func())                            {}
func (stoppedClock) After(time.Duration, func()) loop.Timer { return nil }

// The records in this test are in users' stores. Add to them, but do not change them.
func TestTheRecordsOfPeersKeepTheirForm(t *testing.T) {
	var records []store.Record
	for key, value := range map[string]string{
		"neighbour/id/ID:shop-1": "shop",
		"neighbour/id/ID:a":      "a",
		"neighbour/state/ID:a":   `{"version":1,"peer":true,"name":"a","awaySince":5000}`,
		"neighbour/state/ID:b": `{"version":1,"peer":true,"name":"b","awaySince":5000,` +
			`"cause":"removed","latest":{"time":6000,"retired":true}}`,
		// It was retired, and then linked again by 0.5.0, which writes only the name.
		"neighbour/id/ID:c": "c",
		"neighbour/state/ID:c": `{"version":1,"peer":true,"name":"c","awaySince":5000,` +
			`"cause":"removed","latest":{"time":6000,"retired":true}}`,
		// 0.10.0 has marked it as a broker of 0.9.0.
		"neighbour/id/ID:d":    "d",
		"neighbour/state/ID:d": `{"version":1,"peer":true,"name":"d","awaySince":5000,"older":true}`,
	} {
		records = append(records, store.Record{Key: key, Value: []byte(value)})
	}
	d := New(&core.Runtime{Env: stoppedClock{}}, nil, nil)
	d.Restore(records)
	want := []network.KnownPeer{
		{ID: "ID:a", Name: "a", State: network.PeerAway, AwaySince: time.UnixMilli(5000)},
		{ID: "ID:b", Name: "b", State: network.PeerRetired, Cause: network.Removed},
		{ID: "ID:c", Name: "c", State: network.PeerAway, AwaySince: time.UnixMilli(9000)},
		{ID: "ID:d", Name: "d", State: network.PeerAway, AwaySince: time.UnixMilli(5000)},
		{ID: "ID:shop-1", Name: "shop", State: network.PeerAway, AwaySince: time.UnixMilli(9000)},
	}
	if got := d.Peers(network.PeerAway, network.PeerRetired); !reflect.DeepEqual(got, want) {
		t.Errorf("peers = %+v, want %+v", got, want)
	}
}
