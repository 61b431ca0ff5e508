package broker

import (
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

// sink is an out-box that keeps what it was delivered until it is acknowledged.
type sink struct {
	*guest
	got []*message.Message
}

func (s *sink) Deliver(_ message.ConsumerID, _ message.Destination, m *message.Message, _ int32) {
	s.got = append(s.got, m)
}

// passBatch is how many messages a call of what passing gives takes through the broker.
const passBatch = 100

// passing makes a broker without codec and socket. By pass, messages that are not persistent are
// sent, dispatched to one consumer, and acknowledged one by one.
func passing(t *testing.T, to message.Destination) (b *Broker, pass func()) {
	h := &house{t: t, disk: mem.New()}
	o := Options{Name: "b", ID: "ID:b", Persistent: true, Advisories: true,
		Observe: func(Event) {}}
	h.b = New(h, h.storage(&o), nil, o)
	p, c := h.connect("p", "p", "", nil), &sink{guest: h.connect("c", "c", "", nil)}
	mail := p.mail("p", to, 1)
	mail.Persistent = false
	id := c.consume("c", to)
	c.out = c
	ack := message.MessageAck{Consumer: id, Destination: to, HasLast: true, HasFirst: true,
		Count: 1, Type: message.StandardAck}
	var messages [passBatch]message.Message
	return h.b, func() {
		for n := range messages {
			m := &messages[n]
			*m = *mail
			mail.ID.Sequence++
			p.Handle(m)
		}
		h.b.EndIteration()
		for _, m := range c.got {
			ack.First, ack.Last = m.ID, m.ID
			c.Handle(&ack)
		}
		h.b.EndIteration()
		c.got = c.got[:0]
	}
}

func TestAMessageThatPassesATopicCostsNoAllocation(t *testing.T) {
	_, pass := passing(t, topicNamed("T"))
	if n := testing.AllocsPerRun(20, pass); n > passBatch/2 {
		t.Errorf("%v allocations for %d messages", n, passBatch)
	}
}

func TestABusyQueueReservesSequencesEverMoreSeldom(t *testing.T) {
	b, pass := passing(t, queueQ)
	blocks, d := map[uint64]bool{}, b.find(queueQ)
	for range 30 * sequenceBlock / passBatch {
		if pass(); d.reserved < d.queue.NextSeq() {
			t.Fatalf("%d are reserved, %d is next", d.reserved, d.queue.NextSeq())
		}
		blocks[d.reserved] = true
	}
	if len(blocks) != 6 {
		t.Errorf("blocks end at %v, want six that double", blocks)
	}
}

func BenchmarkPassing(b *testing.B) {
	for name, to := range map[string]message.Destination{
		"queue": queueQ, "topic": topicNamed("T"),
	} {
		b.Run(name, func(b *testing.B) {
			_, pass := passing(&testing.T{}, to)
			b.ReportAllocs()
			for i := 0; i < b.N; i += passBatch {
				pass()
			}
		})
	}
}

func TestADeliveryMayBeWrittenBeforeTheStoreIsWoken(t *testing.T) {
	h := open(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	g.consume("g", queueQ)
	m, written, commits := g.mail("g", queueQ, 1), 0, 0
	h.b.opt.Dispatched = func() { written = len(g.got) }
	h.committing = func(*store.Batch) {
		if commits++; written != 1 {
			t.Errorf("%d deliveries were written before batch %d", written, commits)
		}
	}
	if g.do(m); commits == 0 {
		t.Error("nothing was stored")
	}
}
