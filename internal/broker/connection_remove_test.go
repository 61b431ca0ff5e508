package broker

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestRemovingAConnectionThatIsNotOpenIsNoErrorAndEndsNoOther(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("c", "c", "", nil)
	g.mustDo(&message.RemoveInfo{Object: message.ConnectionID("other")})
	if !g.conn.Opened {
		t.Error("removing another id has ended the connection")
	}
	for range 2 {
		g.mustDo(&message.RemoveInfo{Object: message.ConnectionID("c")})
	}
	if g.conn.Opened {
		t.Error("the connection is still open")
	}
}
