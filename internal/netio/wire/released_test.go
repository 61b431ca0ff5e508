package wire

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/internal/netio/transport"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

func TestTheHandshakeKeepsItsProperties(t *testing.T) {
	offer := DefaultOffer()
	offer.Shape = transport.Shape{Compress: true, BytesPerSecond: MinBytesPerSecond}
	var got []string
	for _, e := range offer.withShape().withRun(1).Options.Extra {
		got = append(got, fmt.Sprintf("%s %T", e.Key, e.Value))
	}
	want := []string{"HopwireLink int32", "HopwireWatch bool", "HopwireCompress bool",
		"HopwireBytesPerSecond int64", "HopwireRun int64", "HopwireClock int64"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
