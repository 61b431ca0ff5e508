package broker

import (
	"testing"

	"hopwire/internal/message"
)

func TestAcknowledgementsLingerUntilThereIsAReasonToSync(t *testing.T) {
	var h *house
	var g *guest
	var id message.ConsumerID
	const sent = lingerMost + 10
	unasked := func(from, to int) {
		for _, m := range g.got[from:to] {
			g.Handle(&message.MessageAck{Destination: queueQ, Consumer: id, Last: m, HasLast: true,
				Type: message.IndividualAck, Count: 1})
			h.turn()
		}
	}
	sendUnasked := func(bytes int) {
		p := message.ProducerID{Connection: g.cid("g"), Session: 1, Value: 1}
		g.do(&message.ProducerInfo{ID: p})
		g.Handle(&message.Message{Producer: p, Destination: queueNamed("other"), Persistent: true,
			ID: message.MessageID{Producer: p, Sequence: 1}, Content: make([]byte, bytes)})
		h.turn()
	}
	for _, c := range []struct {
		reason string
		then   func()
		gone   int
	}{
		{"none: only the first, which came after a calm", func() {}, 1},
		{"their time is over", func() { h.pass(UsualAckLinger) }, 3},
		{"none: a put that wants no answer", func() { sendUnasked(1) }, 1},
		{"a large one", func() { sendUnasked(lingerBytes) }, 3},
		{"a bridge waits for one", func() {
			h.bridge("ID:p", queueNamed("other"), &bridgeEnd{})
			sendUnasked(1)
		}, 3},
		{"a put that wants one", func() { g.produce("g", queueNamed("other"), sent+1) }, 3},
		{"their consumer closes", func() { g.do(&message.RemoveInfo{Object: id}) }, 3},
		{"they are many", func() { unasked(3, sent) }, 1 + lingerMost},
		{"one wants an answer", func() {
			g.ack(id, queueQ, g.got[3], message.IndividualAck, message.TransactionID{})
		}, 4},
	} {
		h = stocked(t, queueQ, sent)
		g = h.connect("g", "g", "", nil)
		id = g.window("g", queueQ, sent, "")
		h.b.opt.AckLinger = UsualAckLinger
		unasked(0, 3)
		c.then()
		if gone := sent - len(h.stored(queueQ)); gone != c.gone {
			t.Errorf("%s: %d have left the store, want %d", c.reason, gone, c.gone)
		}
	}
}
