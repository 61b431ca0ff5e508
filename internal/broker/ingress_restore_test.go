package broker

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Loading many sequence windows and duplicate-detection records does not block the loop, and all of
// them are known when the first send continues.
func TestDedupRecordsAreRestoredInSlices(t *testing.T) {
	const producers, depth, records = 3000, 10_000, 40_000
	for slow, auditDepth := range map[bool]int{false: depth,
		true: depth / 2} { // the policy may have changed
		many := func(o *Options) {
			e := policy.NewEntry()
			e.MaxProducersToAudit, e.MaxQueueAuditDepth = 2*producers, auditDepth
			o.Policies = &policy.Map{Default: e}
		}
		h := startUnchecked(t, many)
		h.connectFailover("p", false).produce("p", queueQ, 1)
		h.receive(network.Peer{ID: "ID:q", Hopwire: true}, 0, true)
		id := h.b.dests.Find(queueQ).ID
		batch := &store.Batch{}
		for i := range producers {
			for _, n := range []int64{3, 4000, 4500} {
				batch.Ops = append(batch.Ops, store.Op{Kind: store.PutProducerSeq, Dest: id, Count: depth,
					ID: &message.MessageID{Sequence: n,
						Producer: message.ProducerID{Connection: message.ConnectionID(fmt.Sprint("c", i)),
							Session: 1, Value: 1}}})
			}
		}
		for i := range uint64(records) {
			r := store.DedupRecord{N: i + 1}
			copy(r.Key[:], fmt.Sprint(i))
			batch.Ops = append(batch.Ops, store.Op{Kind: store.PutDedup, Dest: id, Peer: "ID:p",
				Dedup: r})
		}
		if err := h.disk.Apply([]*store.Batch{batch}); err != nil {
			t.Fatal(err)
		}
		h = startBroker(t, h.disk.CrashClone(0), many)
		h.skipStoreCheck = true
		// A step is one producer or a few records. On a slow machine the clock ends a slice earlier.
		steps, perSlice := producers+records/ingress.RestoreStepRecords, ingress.RestoreSteps
		if slow {
			perSlice = 8 // steps between two readings of the clock
			h.mono = func() time.Duration { h.Now += ingress.RestoreTime; return h.Now }
		}
		p := h.connectFailover("p", true)
		p.submit(p.newMessage("p", queueQ, 1))
		slices := 0
		withinCPUTime(t, "the restore", time.Second, func() {
			for more := true; more; more = h.runOne() {
				if len(h.soon) > 0 && h.b.dests.Find(queueQ).Dedup == nil {
					slices++
				}
			}
		})
		if slices < steps/perSlice {
			t.Errorf("slow: %v; %d slices for %d steps, want %d or more", slow, slices, steps,
				steps/perSlice)
		}
		d := h.b.dests.Find(queueQ)
		if n := d.Dedup.Len(); n != records+1 || h.b.rt.Counts.Duplicates != 1 {
			t.Errorf("%d records are restored; %d duplicates", n, h.b.rt.Counts.Duplicates)
		}
		for i := range producers {
			c := message.ProducerID{Connection: message.ConnectionID(fmt.Sprint("c", i)), Session: 1,
				Value: 1}
			for n, want := range map[int64]bool{3: true, 4: false, 4000: true, 4500: true} {
				if d.Producers.Has(message.MessageID{Producer: c, Sequence: n}) != want {
					t.Fatalf("sequence %d of %v is known: %v", n, c, !want)
				}
			}
		}
	}
}

// A producer that may resend is forgotten when its destination is removed, when the audit evicts
// it, and when it closes.
func TestResenderIsForgottenWithItsLastAuditEntry(t *testing.T) {
	h := startBroker(t, nil, withSmallAudit)
	p := h.connectFailover("p", false)
	for i := range int64(20) {
		p.produce("p", queueNamed(fmt.Sprint("q", i%10)), i)
	}
	one := message.ProducerID{Connection: "p", Session: 1, Value: 1}
	if n := len(h.b.ingress.AuditedResenders()["p"][one]); n != 10 {
		t.Fatalf("the producer is audited at %d destinations, want 10", n)
	}
	for i := range 9 {
		if err := h.b.dests.Find(queueNamed(fmt.Sprint("q", i))).Remove(true); err != nil {
			t.Error(err)
		}
	}
	last := h.b.dests.Find(queueNamed("q9"))
	if at := h.b.ingress.AuditedResenders()["p"][one]; len(at) != 1 || at[0] != last {
		t.Errorf("the producer is audited at %d destinations, want only q9",
			len(h.b.ingress.AuditedResenders()["p"][one]))
	}
	for i := range 5 {
		name := fmt.Sprint("o", i)
		h.purge(queueNamed("q9"))
		p.Gone() // an open producer is not evicted
		h.advance(ingress.ReturnTime)
		p = h.connectFailover(name, false)
		p.produce(name, queueNamed("q9"), 1)
	}
	if len(h.b.ingress.AuditedResenders()) != 3 || h.b.ingress.AuditedResenders()["p"] != nil {
		t.Errorf("the resenders are %v, want the last 3 of q9", h.b.ingress.AuditedResenders())
	}
	for i := range 5 {
		h.connectFailover(fmt.Sprint("o", i), true).do(&message.RemoveInfo{
			Object: message.ConnectionID(fmt.Sprint("o", i))})
	}
	if len(h.b.ingress.AuditedResenders()) != 0 {
		t.Errorf("all clients have closed, but the resenders are %v", h.b.ingress.AuditedResenders())
	}
}

// A closed producer leaves the audit even if it has sent only non-persistent messages.
func TestClosedNonPersistentProducerFreesAuditEntry(t *testing.T) {
	h := startBroker(t, nil, withSmallAudit)
	send := func(g *testClient, name string) {
		m := g.newMessage(name, queueQ, 1)
		m.Persistent = false
		if e := g.do(m); e != nil {
			t.Fatal(e)
		}
	}
	p := h.connectFailover("p", false)
	send(p, "p")
	for i := range 5 {
		name := fmt.Sprint("j", i)
		j := h.connectFailover(name, false)
		send(j, name)
		j.do(&message.RemoveInfo{Object: message.ConnectionID(name)})
	}
	p.Gone()
	send(h.connectFailover("p", true), "p")
	if h.b.rt.Counts.Duplicates != 1 {
		t.Errorf("%d duplicates, want 1", h.b.rt.Counts.Duplicates)
	}
}

// A peer may ask about twice its prefetch of messages, even if its first query came before its
// first message.
func TestDedupRecordsCoverPeerPrefetch(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	h.connect("c", "c", "", nil).produce("c", q, 1)
	const prefetch = 5000
	peer := network.Peer{ID: "ID:a", Name: "a", Hopwire: true, Prefetch: prefetch}
	h.b.Known(askerOnOurLink(peer.ID), nil, []network.InDoubtKey{{Destination: q}}, func([]bool,
		bool) {
	})
	h.run()
	var keys []network.InDoubtKey
	for n := range int64(2 * prefetch) {
		m := &message.Message{Destination: q, Persistent: true, BrokerPath: []message.BrokerID{"ID:a"},
			ID: message.MessageID{Producer: message.ProducerID{Connection: "x"}, Sequence: n}}
		keys = append(keys, network.InDoubtKey{Destination: q,
			Key: message.NewDedupKey(m, q, m.BrokerPath, "ID:b")})
		h.b.Receive(m, peer, func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		})
	}
	h.run()
	unknown := 0
	h.b.Known(askerOnOurLink(peer.ID), nil, keys[len(keys)-prefetch:], func(known []bool, _ bool) {
		for _, k := range known {
			if !k {
				unknown++
			}
		}
	})
	h.run()
	if unknown > 0 {
		t.Errorf("%d of the last %d messages have no record", unknown, prefetch)
	}
}
