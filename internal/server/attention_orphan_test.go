package server

import (
	"slices"
	"testing"

	"hopwire/internal/bridge"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/network"
)

// adopt-durable without --peer needs a bridge to the orphan's peer.
func TestTheOrphanOfARemovedPeerIsNotToBeAdoptedByThatPeer(t *testing.T) {
	key := network.DurableKey{ClientID: "bridge", Name: "orphan"}
	for isRemoved, want := range map[bool]string{false: "hopwire adopt-durable bridge orphan",
		true: "hopwire remove-durable bridge orphan"} {
		f := &inspect.Finding{Durable: key}
		markOrphan(f, []bridge.Orphan{{DurableKey: key, PeerIsRemoved: isRemoved}})
		if !slices.Equal(f.Row.Commands, []string{want}) {
			t.Errorf("the commands are %q, want %q", f.Row.Commands, want)
		}
	}
}
