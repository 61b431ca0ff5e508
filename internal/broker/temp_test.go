package broker

import (
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/policy"
	"hopwire/internal/store"
)

// A temporary destination is not of the store: neither is what is sent there, nor its sequences.
func TestTemporaryDestinationsAreNotStored(t *testing.T) {
	h := open(t, nil, nil)
	ops := 0
	h.committing = func(b *store.Batch) { ops += len(b.Ops) }
	g := h.connect("ID:g", "g", "", nil)
	for _, kind := range []message.Kind{message.TempQueue, message.TempTopic} {
		d := message.Destination{Kind: kind, Name: "ID:g:1"}
		if e := g.do(&message.DestinationInfo{Connection: "ID:g", Destination: d}); e != nil {
			t.Fatal(e)
		}
		if e := g.produce("ID:g", d, 1); e != nil {
			t.Fatal(e)
		}
		tx := g.begin("ID:g", 1)
		m := g.mail("ID:g", d, 2)
		m.Transaction = tx
		g.do(m)
		if e := g.finish(tx, message.CommitOnePhase); e != nil {
			t.Fatal(e)
		}
		if h.again().b.find(d) != nil {
			t.Errorf("%s is there after a kill, and nobody owns it", d)
		}
	}
	g.Gone()
	h.turn()
	if ops != 0 {
		t.Errorf("%d changes were written for them", ops)
	}
}

// Earlier versions wrote headers of temporary queues.
func TestStoredTemporaryDestinationsAreDropped(t *testing.T) {
	h := open(t, nil, nil)
	left := store.Header{ID: 7, Destination: tempQueue, Reserved: 1000}
	put := &store.Batch{Ops: []store.Op{{Kind: store.PutHeader, Header: &left}}}
	if err := h.disk.Apply([]*store.Batch{put}); err != nil {
		t.Fatal(err)
	}
	h = open(t, h.disk, nil)
	h.turn()
	if h.b.find(tempQueue) != nil || len(headersOf(t, h)) != 0 {
		t.Errorf("it is there; in the store are %v", headersOf(t, h))
	}
	h = open(t, h.disk, nil)
	if d := h.b.destination(queueNamed("q")); d.id <= 7 {
		t.Errorf("its number %d is given again", d.id)
	}
}

func TestASendMakesATemporaryDestinationWhereThatIsAllowed(t *testing.T) {
	h := open(t, nil, func(o *Options) { o.CreateTempsOnSend = true })
	claimed := message.Destination{Kind: message.TempQueue, Name: "ID:o:1"}
	left := message.Destination{Kind: message.TempQueue, Name: "ID:o:2"}
	g := h.connect("g", "g", "", nil)
	if e := g.produce("g", claimed, 1); e != nil {
		t.Fatal(e)
	}
	if e := g.do(&message.ProducerInfo{Destination: left,
		ID: message.ProducerID{Connection: "g", Session: 1, Value: 2}}); e != nil {
		t.Fatal(e)
	}
	owner := h.connect("ID:o", "o", "", nil)
	owner.do(&message.DestinationInfo{Connection: "ID:o", Destination: claimed})
	g.Gone()
	if owner.consume("ID:o", claimed); len(owner.got) != 1 || h.b.find(left) != nil {
		t.Errorf("its owner got %d; what nobody claimed is %v", len(owner.got), h.b.find(left))
	}
}

func TestWhoMayConsumeFromATemporaryDestinationOfAnother(t *testing.T) {
	temp := message.Destination{Kind: message.TempQueue, Name: "ID:o:1"}
	for _, c := range []struct{ guard, allow, may bool }{
		{false, false, true}, {true, false, false}, {true, true, true},
	} {
		for _, name := range []string{temp.Name, ">"} {
			h := open(t, nil, func(o *Options) { o.GuardTemps = c.guard })
			owner, g := h.connect("ID:o", "o", "", nil), h.connect("g", "g", "", nil)
			owner.do(&message.DestinationInfo{Connection: "ID:o", Destination: temp})
			d := h.b.find(temp)
			d.policy = policy.NewEntry()
			d.policy.AllowTempDestinationStealing = c.allow
			g.produce("g", temp, 1)
			e := g.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1},
				Destination: message.Destination{Kind: temp.Kind, Name: name}, PrefetchSize: 1})
			if (len(g.got) == 1) != c.may || (e == nil) != (c.may || name == ">") {
				t.Errorf("%+v, %s: %d came, %v", c, name, len(g.got), e)
			}
			owner.consume("ID:o", temp)
		}
	}
}
