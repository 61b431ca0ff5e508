package broker

import (
	"testing"
	"time"

	"hopwire/internal/message"
)

// What was not durable when it was looked last leaves memory when it is, as sends wait for that.
func TestWhatBecomesDurableMakesRoom(t *testing.T) {
	h := open(t, nil, limited)
	g := h.connect("g", "g", "", nil)
	g.Handle(g.big("g", queueNamed("stored"), 1, 2<<20, true))
	h.b.EndIteration() // nothing may leave
	g.Handle(g.big("g", queueNamed("plain"), 2, 100, false))
	if h.b.parkedBytes == 0 {
		t.Fatal("the send does not wait")
	}
	h.turn()
	if d := h.b.find(queueNamed("plain")); d.queue.Len() != 1 || h.b.parkedBytes != 0 {
		t.Errorf("%d copies are there, %d bytes wait", d.queue.Len(), h.b.parkedBytes)
	}
}

// While sends wait for memory, messages of others cost no more than before: what cannot leave is
// not looked through for each.
func TestASendThatWaitsBrakesNobody(t *testing.T) {
	h := quick(t, func(o *Options) {
		o.MemoryLimitBytes, o.ResidentBytes, o.Advisories = 200<<20, 64<<20, false
	})
	g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	m := g.mail("g", queueNamed("big"), 1)
	for n := int64(1); len(h.b.parked) == 0; n++ {
		x := *m
		x.ID.Sequence, x.Persistent = n, false
		g.Handle(&x)
		if n%1000 == 0 {
			h.turn()
		}
	}
	h.turn()
	q := queueNamed("other")
	c := p.consume("p", q)
	longest(t, "300 messages while one waits", time.Second, func() { // it was 2.5 s
		for n := range int64(300) {
			if e := p.produce("p", q, n+1); e != nil {
				t.Fatal(e)
			}
			p.ack(c, q, p.got[len(p.got)-1], message.StandardAck, message.TransactionID{})
		}
	})
}

func TestABacklogWithoutConsumersLeavesMemoryBeforeThatIsShort(t *testing.T) {
	const resident = 64 << 20
	h := quick(t, func(o *Options) { o.ResidentBytes = resident })
	g := h.connect("g", "g", "", nil)
	for n := range int64(32) {
		g.Handle(g.big("g", queueNamed("q"), n+1, 1<<20, true))
		h.turn()
	}
	if q := h.b.find(queueNamed("q")).queue; q.Len() != 32 || q.ResidentBytes() > resident/8 {
		t.Errorf("of %d copies %d bytes are in memory", q.Len(), q.ResidentBytes())
	}
}
