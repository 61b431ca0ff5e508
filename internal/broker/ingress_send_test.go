package broker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

func TestTransactedSendFromPeerIsRefused(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("x", "x", "", peerNamed("x", "10"))
	tx := g.begin("x", 1)
	m := g.newMessage("x", queueNamed("q"), 1)
	m.Transaction = tx
	if e := g.do(m); e == nil || !strings.Contains(e.Message, "part of a transaction") {
		t.Errorf("answered with %v", e)
	}
	if e := g.finish(tx, message.CommitOnePhase); e != nil {
		t.Error(e)
	}
}

func TestNegativeSequenceIsNotTakenForDuplicate(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	h.connect("c", "c", "", nil).produce("c", q, 1)
	x := h.connect("x", "x", "", peerNamed("x", "10"))
	m := x.newMessage("x", q, 1)
	m.ID = message.MessageID{Sequence: -5, Producer: message.ProducerID{Connection: "c",
		Session: 1, Value: 1}}
	if e := x.do(m); e != nil {
		t.Error(e)
	}
	if n := h.b.dests.Find(q).Queue.Len(); n != 2 {
		t.Errorf("the queue has %d messages, want 2", n)
	}
}

func TestInvalidDestinationNamesAreRefused(t *testing.T) {
	for _, name := range []string{"", ",", " , ", strings.Repeat("n", dest.MaxNameBytes+1),
		"a," + strings.Repeat("n", dest.MaxNameBytes+1)} {
		h := startBroker(t, nil, nil)
		g := h.connect("g", "g", "", nil)
		d := queueNamed(name)
		commands := map[string]message.Command{
			"message": g.newMessage("g", d, 1),
			"consumer": &message.ConsumerInfo{Destination: d,
				ID: message.ConsumerID{Connection: "g", Session: 1}},
			"producer": &message.ProducerInfo{Destination: d,
				ID: message.ProducerID{Connection: "g", Session: 1, Value: 9}},
			"destination": &message.DestinationInfo{Destination: d},
		}
		for what, c := range commands {
			e := g.do(c)
			if e == nil || e.Class != "javax.jms.InvalidDestinationException" || len(e.Message) > 300 {
				t.Errorf("%s with %.10q: %v", what, name, e)
			}
		}
		if n := len(h.b.dests.All()); n != 0 {
			t.Errorf("%.10q: %d destinations were created", name, n)
		}
	}
}

// startRecordingWarnings starts a broker and collects the reasons of its send warnings.
func startRecordingWarnings(t *testing.T) (*testBroker, *[]message.Reason) {
	reported := &[]message.Reason{}
	return startBroker(t, nil, func(o *Options) {
		o.Observe = func(e event.Event) {
			if e.Kind == event.SendWarning && e.Reason != "" {
				*reported = append(*reported, e.Reason)
			}
		}
	}), reported
}

// Without a scheduler, the client's own broker counts each scheduled message and logs the first.
func TestScheduledMessagesAreCounted(t *testing.T) {
	h, reported := startRecordingWarnings(t)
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
	if n := h.b.rt.Counts.Reasons[message.NotScheduled]; n != 2 {
		t.Errorf("%d are counted, want 2", n)
	}
	if !slices.Equal(*reported, []message.Reason{message.NotScheduled}) {
		t.Errorf("the warnings are %v", *reported)
	}
}

// refusedEvents counts the SendRefused events of a destination that have a reason.
func (h *testBroker) refusedEvents(d message.Destination, r message.Reason) (n int) {
	for _, e := range h.events {
		if e.Kind == event.SendRefused && e.Dest == d && e.Reason == r {
			n++
		}
	}
	return n
}

// A send can be refused for lack of space at once, after a timeout, or in a transaction.
func TestRefusedSendIsCountedAndLoggedAtItsDestination(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Options)
		size   int
		tx     bool
	}{
		"at once":          {func(o *Options) { o.SendFailIfNoSpace = true }, 100, false},
		"after a timeout":  {func(o *Options) { o.SendFailIfNoSpaceAfter = time.Second }, 100, false},
		"in a transaction": {func(*Options) {}, ingress.MaxTransactionBytes + 1, true},
	} {
		h, m, _ := startWithFullMemory(t, c.change)
		d := queueNamed("other")
		var tx message.TransactionID
		if c.tx {
			tx = m.begin("m", 1)
		}
		for n, size := range []int{1 << 20, c.size} {
			x := m.newLargeMessage("m", d, int64(n)+2, size, false)
			x.Transaction = tx
			m.Handle(x)
		}
		h.run()
		if c.tx { // once the first send resumes, its transaction fills the memory
			id := m.consume("m", queueNamed("q"))
			m.ack(id, queueNamed("q"), m.delivered[0], message.StandardAck, message.TransactionID{})
		}
		h.advance(time.Minute)
		at := h.b.dests.Find(d).Reasons[message.MemoryFull]
		if reported := h.refusedEvents(d, message.MemoryFull); at == 0 || int64(reported) != at ||
			h.b.rt.Counts.Reasons[message.MemoryFull] != at {
			t.Errorf("%s: the destination counts %d refusals, the broker %d, and %d are logged", name, at,
				h.b.rt.Counts.Reasons[message.MemoryFull], reported)
		}
	}
}

func TestAdvisoryWithoutSubscriberAllocatesNothing(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	d := queueNamed(strings.Repeat("x,", 500))
	info := &message.ConsumerInfo{Destination: d}
	if n := testing.AllocsPerRun(100, func() { h.b.advisories.ConsumerOpened(info) }); n != 0 {
		t.Errorf("an advisory without subscribers costs %v allocations", n)
	}
	g.consume("g", topicNamed("ActiveMQ.Advisory.Consumer.>"))
	h.b.advisories.ConsumerOpened(info)
	if len(g.delivered) != 1 {
		t.Errorf("the subscriber got %v", g.delivered)
	}
}
