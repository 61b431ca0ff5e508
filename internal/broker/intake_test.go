package broker

import (
	"testing"
	"time"
)

func TestWhoOutrunsTheDiskIsNotReadUntilTheStoreAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		options              func(*Options)
		consumed, full, held bool
	}{
		"a backlog":         {held: true},
		"a full disk":       {full: true, held: true},
		"a consumer":        {consumed: true},
		"sendFailIfNoSpace": {options: func(o *Options) { o.SendFailIfNoSpace = true }},
		"a timeout":         {options: func(o *Options) { o.SendFailIfNoSpaceAfter = time.Second }},
	} {
		h, q := open(t, nil, c.options), queueNamed("q")
		g, modest := h.connect("g", "g", "", nil), h.connect("m", "m", "", nil)
		if c.consumed {
			modest.consume("m", q)
		}
		g.produce("g", q, 1)
		small := modest.big("m", q, 1, 100, true)
		first, large := g.big("g", q, 2, 100, true), g.big("g", q, 3, intakeBytes, true)
		g.Handle(first)
		h.b.EndIteration()
		g.Handle(large)
		modest.Handle(small)
		h.b.EndIteration()
		if g.held != c.held || modest.held || h.b.parkedBytes > 0 {
			t.Errorf("%s: who floods is held: %v, another: %v; %d bytes are parked", name, g.held,
				modest.held, h.b.parkedBytes)
		}
		if c.full {
			h.disk.SetCapacity(1, 1000)
		}
		if h.turn(); g.held {
			t.Errorf("%s: it is held when the store has answered", name)
		}
	}
}

func TestWithLittleMemoryAClientIsHeldSooner(t *testing.T) {
	for shrink, want := range map[uint]bool{0: false, 3: true} {
		h := open(t, nil, func(o *Options) { o.Shrink = shrink })
		g := h.connect("g", "g", "", nil)
		g.parkedBytes, h.b.journal.undurable = congestedBytes/4, undurableMax/4
		if g.congested() != want || h.b.journal.isBehind() != want {
			t.Errorf("halved %d times: held %t, behind %t", shrink, g.congested(), h.b.journal.isBehind())
		}
		g.parkedBytes, h.b.journal.undurable = 0, 0
	}
}
