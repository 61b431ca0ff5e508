package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/config"
)

// roamingTriangle returns three linked brokers with roamingClients.
func roamingTriangle(t *testing.T, w *World) []*Node {
	names := []string{"a", "b", "c"}
	for _, name := range names {
		file := parseRoaming(t, name)
		w.Broker(NodeConfig{Name: name, File: file})
	}
	for i, n := range w.nodes {
		o := options.Default(6)
		o.Duplex = true
		o.URIs = []string{"sim://" + names[(i+1)%len(names)]}
		n.Connect(o)
		w.Delay(n.Name(), names[(i+1)%len(names)], 5*time.Millisecond)
	}
	return w.nodes
}

func parseRoaming(t *testing.T, name string) *config.Config {
	xml := `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="` + name +
		`" roamingClients="true"/>`
	c, err := config.Parse("/"+name+".xml", []byte(xml), config.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// playResends lets producers lose their connections and resend on any broker. With faults, brokers
// also crash, stop and lose their links.
func playResends(t *testing.T, seed uint64, faults bool) *Ledger {
	w := New(seed, Options{Jitter: 3 * time.Millisecond, DiskJitter: 10 * time.Millisecond})
	rnd := w.Rand()
	nodes := roamingTriangle(t, w)
	anyNode := func() *Node { return nodes[rnd.IntN(len(nodes))] }
	var writers []*Client
	for i, n := range nodes {
		reader := w.Client(fmt.Sprint("C", i))
		stay(n, reader, reader.Connect, func() { reader.Consume(ConsumerSpec{From: queueQ}) })
		writers = append(writers, w.Client(fmt.Sprint("P", i)))
	}
	w.Run(2 * time.Second)
	for range 40 {
		p := writers[rnd.IntN(len(writers))]
		if p.node == nil && !p.Reconnect(anyNode()) {
			continue
		}
		for range 1 + rnd.IntN(3) {
			p.Send(MessageSpec{To: queueQ}, func(error) {})
		}
		w.Run(w.within(20 * time.Millisecond))
		switch n, event := anyNode(), rnd.IntN(10); {
		case event < 6:
			p.Crash(w.within(time.Second))
		case !faults:
		case event == 6:
			w.Reset(n.Name(), anyNode().Name(), time.Second)
		case event == 7 && !n.Stopping():
			n.Stop(func() { w.After(time.Second, n.Start) })
		case event == 8:
			n.Crash(false, 0)
			w.After(w.within(2*time.Second), n.Start)
		}
		w.Run(w.within(300 * time.Millisecond))
	}
	w.Run(10 * time.Second)
	for _, p := range writers {
		if p.node == nil {
			p.Reconnect(anyNode())
		}
	}
	w.Run(time.Minute)
	return w.ledger
}

func TestAResendOnAnotherBrokerArrivesOnceAndUnmarked(t *testing.T) {
	for seed := range uint64(20) {
		for _, h := range playResends(t, seed, false).Order {
			if len(h.Deliveries) != 1 || h.Deliveries[0].Redelivery > 0 {
				t.Fatalf("seed %d: want one unmarked delivery: %s", seed, h)
			}
		}
	}
}

func TestAResendThatCannotBeSettledIsMarked(t *testing.T) {
	for seed := range uint64(40) {
		for _, h := range playResends(t, seed, true).Order {
			// A consumer may get a message that its broker loses in a crash before it is stored.
			unmarked := slices.DeleteFunc(slices.Clone(h.Deliveries), func(d *Delivery) bool {
				return d.Redelivery > 0 || !d.Final
			})
			if len(h.Deliveries) == 0 || len(unmarked) > 1 {
				t.Fatalf("seed %d: want a delivery, and at most one without a mark: %s", seed, h)
			}
		}
	}
}
