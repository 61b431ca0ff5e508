package peering

import (
	"testing"

	"hopwire/internal/broker/ingress"
)

func TestParseWindowsBoundsPeerPrefetch(t *testing.T) {
	for _, x := range []struct {
		properties  string
		prefetch    int
		perConsumer bool
	}{
		{"", 0, false},
		{"#c\nprefetchSize=1000\nconduitSubscriptions=false\n", 1000, true},
		{"prefetchSize=-5\nconduitSubscriptions=true", 0, false},
		{"prefetchSize=99999999999999999999", ingress.MaxPeerPrefetch, false},
		{"prefetchSize=65537", ingress.MaxPeerPrefetch, false},
		{"prefetchSize=12x", 0, false},
	} {
		if n, each := parseWindows(x.properties); n != x.prefetch || each != x.perConsumer {
			t.Errorf("%q: %d %v, want %d %v", x.properties, n, each, x.prefetch, x.perConsumer)
		}
	}
}
