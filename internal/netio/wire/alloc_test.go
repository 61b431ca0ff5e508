package wire

import (
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/openwire"
)

func formats() map[string]openwire.Format {
	return map[string]openwire.Format{
		"loose": {Version: openwire.MaxVersion},
		"tight": {Version: openwire.MaxVersion, Tight: true, Cache: true, CacheSize: 1024},
	}
}

func sample() *message.Message {
	p := message.ProducerID{Connection: "ID:host-1-2-3:1", Session: 1, Value: 1}
	return &message.Message{
		ID: message.MessageID{Producer: p, Sequence: 1}, Producer: p,
		Destination: message.Destination{Kind: message.Queue, Name: "orders.in"},
		Persistent:  true, Priority: 4, Timestamp: 1_700_000_000_000, Body: message.BytesBody,
		Content: make([]byte, 1024), Properties: []byte{0, 0, 0, 0},
		BrokerPath: []message.BrokerID{"ID:a", "ID:b"},
	}
}

func TestAMessageCostsTwoAllocationsInAndNoneOut(t *testing.T) {
	for name, f := range formats() {
		m := sample()
		frame, err := NewEncoder(f).Append(nil, m)
		if err != nil {
			t.Fatal(err)
		}
		d, e := NewDecoder(f), NewEncoder(f)
		in := func() {
			if _, err := d.Decode(frame[4:]); err != nil {
				t.Fatal(err)
			}
		}
		in()
		if n := testing.AllocsPerRun(100, in); n > 2 {
			t.Errorf("%s: %v allocations in, want 2", name, n)
		}
		buf := make([]byte, 0, 4096)
		to := message.ConsumerID{Connection: "ID:c", Session: 1, Value: 1}
		out := func() {
			if _, err := e.AppendDelivery(buf[:0], to, m.Destination, m, 0, 1); err != nil {
				t.Fatal(err)
			}
			if _, err := e.AppendResponse(buf[:0], 1); err != nil {
				t.Fatal(err)
			}
		}
		out()
		if n := testing.AllocsPerRun(100, out); n > 0 {
			t.Errorf("%s: %v allocations out, want none", name, n)
		}
	}
}

func TestAnAckCostsNoAllocation(t *testing.T) {
	for name, f := range formats() {
		a := &message.MessageAck{
			Destination: sample().Destination, Type: message.StandardAck,
			Consumer: message.ConsumerID{Connection: "ID:c", Session: 1, Value: 1},
			Last:     sample().ID, First: sample().ID, HasFirst: true, HasLast: true, Count: 1,
		}
		frame, err := NewEncoder(f).Append(nil, a)
		if err != nil {
			t.Fatal(err)
		}
		d := NewDecoder(f)
		var of session.Acks
		in := func() {
			const many = 200 // more than a slab has
			for range many {
				if _, err := d.decode(frame[4:], &of); err != nil {
					t.Fatal(err)
				}
			}
			of.Reset()
		}
		in()
		if n := testing.AllocsPerRun(100, in); n > 1 { // a pool may be emptied meanwhile
			t.Errorf("%s: %v allocations, want none", name, n)
		}
	}
}

// Acknowledgements are pooled. Each one of a batch is distinct, and a reused one is zeroed.
func TestAcksOfABatchAreDistinct(t *testing.T) {
	var of session.Acks
	for round := range 2 {
		var all []*message.MessageAck
		for n := range 200 {
			a := of.Next()
			if *a != (message.MessageAck{}) {
				t.Fatalf("round %d: number %d has %+v", round, n, a)
			}
			a.Count, a.First.Text = int32(n+1), "t"
			all = append(all, a)
		}
		for n, a := range all {
			if a.Count != int32(n+1) {
				t.Errorf("round %d: number %d has the count %d", round, n, a.Count)
			}
		}
		of.Reset()
	}
}

func BenchmarkMessageIn(b *testing.B) {
	for name, f := range formats() {
		b.Run(name, func(b *testing.B) {
			frame, err := NewEncoder(f).Append(nil, sample())
			if err != nil {
				b.Fatal(err)
			}
			d := NewDecoder(f)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := d.Decode(frame[4:]); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkDeliveryOut(b *testing.B) {
	for name, f := range formats() {
		b.Run(name, func(b *testing.B) {
			e, m := NewEncoder(f), sample()
			buf := make([]byte, 0, 4096)
			to := message.ConsumerID{Connection: "ID:c", Session: 1, Value: 1}
			b.ReportAllocs()
			for b.Loop() {
				if _, err := e.AppendDelivery(buf[:0], to, m.Destination, m, 0, 1); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
