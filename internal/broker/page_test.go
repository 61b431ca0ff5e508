package broker

import (
	"testing"

	"hopwire/internal/broker/queue"
)

func TestAPageOfUsualMessagesEndsByItsBytes(t *testing.T) {
	h, q := quick(t, nil), queueNamed("q")
	g := h.connect("g", "g", "", nil)
	for n := range int64(1000) {
		g.Handle(g.big("g", q, n+1, 1<<10, true))
	}
	h.turn()
	size := int64(0)
	h.b.find(q).host.readStored(1, 1000, func(page []*queue.Entry, _ uint64) {
		for _, c := range page {
			size += c.Message.Size()
		}
	})
	if h.turn(); size != queue.PageBytes {
		t.Errorf("a page has %d bytes", size)
	}
}
