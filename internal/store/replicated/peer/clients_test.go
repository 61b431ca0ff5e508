package peer

import (
	"context"
	"errors"
	"testing"

	"hopwire/internal/netio/transport"
	"hopwire/test/kit/must"
)

// keepClient is an Options.Clients that holds each connection until the port closes.
func keepClient(ctx context.Context, _ string, c *transport.Conn) { closeWith(ctx, c) }

func TestOnlyAMemberWithTheTokenMayRelayAClient(t *testing.T) {
	_, master := echoing(t, "token")
	outsider, _ := echoing(t, "other")
	if _, err := outsider.DialClient(t.Context(), master, false); !errors.Is(err, errToken) {
		t.Errorf("with another token: %v, want %v", err, errToken)
	}
	_, open := echoing(t, "")
	anybody, _ := echoing(t, "")
	for _, k := range []kind{clientKind, sealedClientKind} {
		if _, err := anybody.(*network).connect(t.Context(), open, open, k); err == nil {
			t.Errorf("a port without a token has accepted a connection of kind %d", k)
		}
	}
	slave, _ := echoing(t, "token")
	if _, err := slave.DialClient(t.Context(), start(t, "token", nil).address(), false); err == nil {
		t.Error("a port without Options.Clients has accepted a client")
	}
}

func TestAClientWithTLSStaysEncryptedBetweenMembersWithout(t *testing.T) {
	_, master := echoing(t, "token")
	slave, _ := echoing(t, "token")
	for _, secret := range []bool{false, true} {
		c := must.Get(slave.DialClient(t.Context(), master, secret))(t)
		if c.Encrypted() != secret {
			t.Errorf("encrypted = %t, want %t", c.Encrypted(), secret)
		}
		c.Close()
	}
}
