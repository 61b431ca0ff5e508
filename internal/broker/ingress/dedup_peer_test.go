package ingress

import (
	"testing"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/network"
)

func TestRecordLimitIsCapped(t *testing.T) {
	d := &dest.Destination{Consumers: make([]dest.Consumer, 50)}
	p := &network.Peer{Prefetch: MaxPeerPrefetch, PerConsumer: true}
	if n := recordLimit(d, p); n != maxDedupRecords {
		t.Errorf("the limit is %d, want %d", n, maxDedupRecords)
	}
}
