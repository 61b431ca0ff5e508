package broker

import (
	"slices"
	"testing"

	"hopwire/internal/message"
)

// lacking opens a broker that notes the reasons of its warnings.
func lacking(t *testing.T) (*house, *[]message.Reason) {
	told := &[]message.Reason{}
	return open(t, nil, func(o *Options) {
		o.Observe = func(e Event) {
			if e.Kind == NotAsMeant && e.Reason != "" {
				*told = append(*told, e.Reason)
			}
		}
	}), told
}

// A message that asks to be delivered later is delivered at once, and counted by the broker that a
// client sent it to.
func TestScheduledMessagesAreCounted(t *testing.T) {
	h, told := lacking(t)
	g := h.connect("c1", "client", "u", nil)
	p := message.ProducerID{Connection: "c1", Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p})
	for i, name := range []string{"AMQ_SCHEDULED_DELAY", "AMQ_SCHEDULED_CRON", "AMQ_SCHEDULED_ID",
		"color"} {
		m := &message.Message{Producer: p, Destination: queueNamed("q"), Persistent: true,
			ID: message.MessageID{Producer: p, Sequence: int64(i + 1)}}
		if err := m.SetProperties(message.Property{Name: name, Value: "5000"}); err != nil {
			t.Fatal(err)
		}
		if e := g.do(m); e != nil {
			t.Fatal(e)
		}
	}
	if n := h.b.counts.Reasons[message.NotScheduled]; n != 2 {
		t.Errorf("%d are counted, want 2", n)
	}
	if !slices.Equal(*told, []message.Reason{message.NotScheduled}) {
		t.Errorf("told of %v", *told)
	}
}
