package broker

import (
	"testing"

	"hopwire/internal/message"
)

func TestNoClientSendsToASuccessor(t *testing.T) {
	for target, taken := range map[message.ConnectionID]bool{"c2": true, successorConnection: false} {
		h := open(t, nil, func(*Options) {})
		g := h.connect("c1", "client", "u", nil)
		p := message.ProducerID{Connection: "c1", Session: 1, Value: 1}
		g.do(&message.ProducerInfo{ID: p})
		x := g.do(withTarget(&message.Message{Producer: p, Destination: queueNamed("q"),
			ID: message.MessageID{Producer: p, Sequence: 1}}, message.ConsumerID{Connection: target}))
		if (x == nil) != taken {
			t.Errorf("a message for %s is answered with %v", target, x)
		}
	}
}
