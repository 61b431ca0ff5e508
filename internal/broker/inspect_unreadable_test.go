package broker

import (
	"testing"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

func TestAQueueThatCannotBeReadForItsConsumerIsAFinding(t *testing.T) {
	h, q := startBroker(t, nil, nil), queueNamed("Q")
	g := h.connect("c", "c", "", nil)
	g.mustDo(messageWithID(g, q, 1, ""))
	h = startBroker(t, h.disk.CrashClone(0), nil)
	h.failingReads = 1000
	h.connect("c", "c", "", nil).consume("c", q)
	unreadable := inspect.Class{Severity: inspect.Critical, Reason: message.DiskStalled}
	if got := h.attention().Counts; got[unreadable] != 1 {
		t.Errorf("the findings are %v, want %v", got, unreadable)
	}
}
