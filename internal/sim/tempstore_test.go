package sim

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/policy"
	"hopwire/test/kit/need"
)

// playTempStore forwards mostly non-persistent messages between two brokers with little memory,
// whose temp stores are at times full, slow or unreadable. No broker crashes, so every message must
// arrive exactly once.
func playTempStore(seed uint64) (found []string, spilled int64) {
	w := New(seed, Options{DiskJitter: 30 * time.Millisecond})
	rnd := w.Rand()
	e := policy.NewEntry()
	e.Memory.LimitBytes = []int64{0, 30_000}[rnd.IntN(2)]
	e.Memory.ProducerFlowControl = rnd.IntN(2) == 0
	for _, name := range []string{"a", "b"} {
		w.Broker(NodeConfig{Name: name, TempStore: true, MemoryLimit: 60_000,
			Policies: &policy.Map{Default: e}})
	}
	a, b := w.Node("a"), w.Node("b")
	o := options.Default(5)
	o.Name, o.URIs, o.InDoubtTimeout = "nc", []string{"sim://b"}, options.NeverTimeout
	o.PrefetchSize = int32(1 + rnd.IntN(100))
	a.Connect(o)
	violate := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	w.ledger.onceOnly(violate)
	w.Run(time.Second)
	reader := w.Client("C")
	reader.Connect(b)
	opened := rnd.IntN(40)
	var writers []*Client
	for i := range 3 {
		c := w.Client(fmt.Sprint("P", i))
		c.Connect([]*Node{b, a}[min(i, 1)])
		writers = append(writers, c)
	}
	for step := range 60 {
		if step == opened {
			reader.Consume(ConsumerSpec{From: queueQ, Prefetch: 1 + rnd.IntN(300),
				Work: time.Duration(rnd.IntN(3)) * time.Millisecond})
		}
		n := []*Node{a, b}[rnd.IntN(2)]
		switch what := rnd.IntN(10); what {
		case 0, 1, 2:
			diskFault(w, n, what)
		default:
			for range 1 + rnd.IntN(30) {
				writers[rnd.IntN(len(writers))].Send(MessageSpec{To: queueQ, Volatile: rnd.IntN(4) > 0,
					Body: make([]byte, rnd.IntN(100))}, func(error) {})
			}
		}
		w.Run(w.within(60 * time.Millisecond))
	}
	for _, n := range []*Node{a, b} {
		n.TempStoreCapacity(0, 0)
		n.FailReads(0)
		n.Slow(0)
	}
	w.Run(2 * time.Minute)
	for _, f := range w.ledger.Order {
		if !f.Confirmed || !slices.ContainsFunc(f.Deliveries, func(d *Delivery) bool {
			return d.Handled
		}) {
			violate("lost: %s", f)
		}
	}
	for _, n := range []*Node{a, b} {
		if x := n.Core().Status().Spool; x.Count != 0 || x.Bytes != 0 {
			violate("%s: %+v is left in the temp store", n.Name(), x)
		}
		spilled += n.Spilled()
	}
	return append(found, w.Notes()...), spilled
}

// diskFault makes a broker's disk full, slow or unreadable for a while.
func diskFault(w *World, n *Node, what int) {
	switch what {
	case 0:
		n.TempStoreCapacity(int64(1+w.rnd.IntN(60_000)), 8_000)
		w.After(w.within(2*time.Second), func() { n.TempStoreCapacity(0, 0) })
	case 1:
		n.Slow(w.within(100 * time.Millisecond))
	default:
		n.FailReads(w.rnd.IntN(60))
		w.After(w.within(2*time.Second), func() { n.FailReads(0) })
	}
}

func TestTheTempStoreLosesAndDuplicatesNothing(t *testing.T) {
	need.Slow(t)
	var used atomic.Int64
	first, count := seedsOf(t)
	sweep(first, count, func(seed uint64) {
		found, spilled := playTempStore(seed)
		if len(found) > 0 {
			t.Errorf("seed %d: %s", seed, found[0])
		}
		used.Add(spilled)
	})
	if used.Load() == 0 {
		t.Error("nothing was ever spilled")
	}
	t.Logf("%d messages were spilled", used.Load())
}
