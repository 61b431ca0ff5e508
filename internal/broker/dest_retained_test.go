package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
)

func retainedMessage(t *testing.T, g *testClient, n int64, persistent bool) *message.Message {
	t.Helper()
	m := g.newLargeMessage("p", topicNamed("t"), n, 10, persistent)
	if err := m.SetProperties(message.Property{Name: recovery.Retain, Value: true}); err != nil {
		t.Fatal(err)
	}
	return m
}

// storedRetained returns the sequence of the only retained message in the store, or 0.
func storedRetained(t *testing.T, h *testBroker) int64 {
	t.Helper()
	records, err := h.disk.CrashClone(0).Records()
	if err != nil || len(records) > 1 {
		t.Fatalf("%d records, %v", len(records), err)
	}
	if len(records) == 0 {
		return 0
	}
	return records[0].Message.ID.Sequence
}

func TestAPersistentRetainedMessageIsConfirmedWhenItIsStored(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	sent := p.submit(retainedMessage(t, p, 1, true))
	h.b.EndIteration()
	goOn := h.stallStore()
	h.run()
	if p.answered(sent) {
		t.Error("it is confirmed before it is stored")
	}
	goOn()
	h.run()
	if !p.answered(sent) || storedRetained(t, h) != 1 {
		t.Error("it is not stored and confirmed")
	}
}

func TestAWriteThatAFullStoreHoldsDoesNotUndoALaterChangeOfItsRecord(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("c", "s", "t", nil).leave()
	p := h.connect("p", "p", "", nil)
	sent := p.submitThenFillStore(retainedMessage(t, p, 1, true))
	h.run()
	clearing := retainedMessage(t, p, 2, false)
	clearing.Content = nil
	p.do(clearing)
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if got := storedRetained(t, h); !p.answered(sent) || got != 0 {
		t.Errorf("confirmed: %t; the store retains message %d", p.answered(sent), got)
	}
}
