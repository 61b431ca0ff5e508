package broker

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

func TestAQueueNeedsAttentionWhileItsConsumersKeepRejectingMessages(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("orders")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	id := c.consume("c", q)
	var sequence int64
	handle := func(how message.AckType) {
		sequence++
		m := p.newMessage("p", q, sequence)
		m.Persistent = true
		p.do(m)
		c.ack(id, q, m.ID, how, message.TransactionID{})
		h.advance(6 * time.Second)
	}
	expect := func(when string, want bool) {
		t.Helper()
		var found *inspect.Attention
		h.b.Attention(10, func(a *inspect.Attention) { found = a })
		h.run()
		if got := slices.ContainsFunc(found.Failing, func(f inspect.Failing) bool {
			return f.Dest == q && f.Severity == inspect.Warning && f.Reason == message.Poisoned
		}); got != want {
			t.Errorf("%s: warning = %v, want %v", when, got, want)
		}
	}
	handle(message.PoisonAck)
	handle(message.PoisonAck)
	expect("after two", false)
	handle(message.PoisonAck)
	expect("after three", true)
	for range failure.Occasional {
		handle(message.StandardAck)
	}
	handle(message.PoisonAck)
	expect("after one among many that were consumed", false)
}
