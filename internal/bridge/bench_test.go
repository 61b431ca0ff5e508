package bridge

import (
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// BenchmarkForward is what the bridge itself costs of a persistent message: its verdict, its way
// out, the peer's answer, and that the home broker is told.
func BenchmarkForward(b *testing.B) {
	const batch = 100
	w := newWorld(&testing.T{}, nil)
	w.connect(Hello{})
	w.consume(1, "Q")
	w.home.idle, w.env.idle = true, true
	s := w.home.sub(w.t, "queue://Q")
	m := text("Q", 1)
	x := network.Delivery{Consumer: s.Info.ID, Message: m}
	c := &candidate{m: m}
	w.link.take()
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		s.Filter.Verdict(c)
		x.Ref = message.CopyRef{Destination: m.Destination, Seq: uint64(n)}
		s.Sink.Deliver(x)
		if n%batch == batch-1 {
			for _, c := range w.link.take() {
				w.dial.receive(&message.Response{Correlation: c.(*message.Message).CommandID})
			}
			w.env.settle()
		}
	}
}

// BenchmarkArrival is the same of a message that a peer forwards.
func BenchmarkArrival(b *testing.B) {
	w := newWorld(&testing.T{}, func(o *Options) { o.Duplex = true })
	w.connect(Hello{})
	w.home.idle, w.env.idle = true, true
	m := text("Q", 1)
	m.BrokerPath, m.ResponseRequired = []message.BrokerID{peerInfo.ID}, true
	b.ReportAllocs()
	for n := int32(1); b.Loop(); n++ {
		m.CommandID = n
		w.dial.receive(m)
		if n%100 == 0 {
			w.link.sent = w.link.sent[:0]
		}
	}
}
