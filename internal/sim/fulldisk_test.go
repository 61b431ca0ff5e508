package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/test/kit/need"
)

// playFull repeatedly fills the disk of a broker, and crashes and stops it. Meanwhile a peer
// forwards to it, failover producers send, and a consumer takes all messages.
func playFull(seed uint64, fault *PlantedFault) (found []string) {
	w := New(seed, Options{DiskJitter: 30 * time.Millisecond})
	rnd := w.Rand()
	a, b := w.Broker(NodeConfig{Name: "a"}), w.Broker(NodeConfig{Name: "b", Fault: fault})
	o := options.Default(5)
	o.Name, o.URIs, o.InDoubtTimeout = "nc", []string{"sim://b"}, options.NeverTimeout
	a.Connect(o)
	b.disk.acksAlwaysFit = true
	b.Slow(time.Duration(rnd.IntN(3)) * 20 * time.Millisecond)
	violate := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	w.ledger.onceOnly(violate)
	mode := []AckMode{Auto, Transacted}[rnd.IntN(2)]
	reader := w.Client("C").WithFixedID()
	stay(b, reader, reader.Connect, func() {
		reader.Consume(ConsumerSpec{From: queueQ, Mode: mode, Work: time.Duration(rnd.IntN(3)) * 10 *
			time.Millisecond})
	})
	w.Run(2 * time.Second)
	var writers []*Client
	for i := range 3 {
		n := a
		if i == 0 {
			n = b
		}
		c := w.Client(fmt.Sprint("P", i))
		stay(n, c, c.Reconnect, func() {})
		writers = append(writers, c)
	}
	for range 60 {
		switch rnd.IntN(12) {
		case 0, 1:
			b.Capacity(1, 1<<20)
			w.After(w.within(time.Second), func() { b.Capacity(0, 0) })
		case 2:
			w.Reset("a", "b", 0)
		case 3:
			w.Reset("client P0", "b", 0)
		case 4:
			b.Crash(false, 0)
			w.Run(w.within(100 * time.Millisecond))
			b.Start()
		case 5:
			b.Stop(b.Start)
		default:
			for range 1 + rnd.IntN(8) {
				if p := writers[rnd.IntN(len(writers))]; p.node != nil {
					p.Send(MessageSpec{To: queueQ, Body: make([]byte, rnd.IntN(100))}, func(error) {})
				}
			}
		}
		w.Run(w.within(60 * time.Millisecond))
	}
	b.Capacity(0, 0)
	w.Run(2 * time.Second)
	b.Capacity(0, 0)
	b.Start()
	w.Run(2 * time.Minute)
	for _, f := range w.ledger.Order {
		if !f.Confirmed || !slices.ContainsFunc(f.Deliveries, func(d *Delivery) bool {
			return d.Handled
		}) {
			violate("lost: %s", f)
		}
	}
	return append(found, w.Notes()...)
}

func TestAFullDiskLosesAndDuplicatesNothing(t *testing.T) {
	need.Slow(t)
	first, count := seedsOf(t)
	sweep(first, count, func(seed uint64) {
		if found := playFull(seed, nil); len(found) > 0 {
			t.Errorf("seed %d: %s", seed, found[0])
		}
	})
	shown := uint64(0)
	for seed := uint64(1); seed <= plantedSeeds && shown == 0; seed++ {
		if len(playFull(seed, &PlantedFault{Store: dedupRecordsAhead})) > 0 {
			shown = seed
		}
	}
	t.Logf("dedup records ahead of their messages: seed %d", shown)
	if shown == 0 {
		t.Errorf("%d seeds do not show dedup records that are durable before their messages",
			plantedSeeds)
	}
}
