package sim

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestAFirstForwardToAHopwireBrokerIsNoResend(t *testing.T) {
	var f History
	m := &message.Message{BrokerPath: []message.BrokerID{"ID:a"}}
	for i, c := range []struct {
		to     NodeConfig
		resend bool
	}{
		{NodeConfig{Name: "b"}, false},
		{NodeConfig{Name: "c"}, false},
		{NodeConfig{Name: "b"}, true},
		{NodeConfig{Name: "d", ActiveMQ: true}, true},
	} {
		if got := f.resends(m, &Node{cfg: c.to}); got != c.resend {
			t.Errorf("[%d] to %s: resend=%t", i, c.to.Name, got)
		}
	}
}
