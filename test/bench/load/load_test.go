package load

import (
	"bytes"
	"compress/gzip"
	"context"
	"testing"
	"time"

	"hopwire/openwire"
)

func TestAQuantileIsExactUpToAMillisecondAndCloseAbove(t *testing.T) {
	h := &hist{}
	for us := range 100_000 {
		h.add(time.Duration(us+1) * time.Microsecond)
	}
	for _, want := range []int64{1, 71, 333, 1023, 1025, 50_000, 99_000, 100_000} {
		got := h.quantile(float64(want) / 100_000).Microseconds()
		if got > want || got < want-want/1024*2 {
			t.Errorf("%d µs, want %d", got, want)
		}
	}
	if (&hist{}).quantile(.5) != 0 {
		t.Error("an empty histogram has a median")
	}
}

func TestBodiesCannotBeCompressedEvenTogether(t *testing.T) {
	var packed bytes.Buffer
	w, b := gzip.NewWriter(&packed), newBodies(1000)
	for range 1000 {
		if _, err := w.Write(b.next(time.Now())); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil || packed.Len() < 990_000 {
		t.Errorf("1,000,000 bytes became %d, %v", packed.Len(), err)
	}
}

func TestTheSlowestConsumerOfATopicHoldsItsProducersBack(t *testing.T) {
	for dest, want := range map[string]int{"topic://t": 2, "queue://q": 7} {
		l := newLane(Options{Dest: dest, Consumers: 2, InFlight: 10})
		l.take(10)
		l.received(0, 5)
		l.received(1, 2)
		if got := l.take(10); got != want {
			t.Errorf("%s: room for %d, want %d", dest, got, want)
		}
	}
}

func TestOptionsThatCannotBeRunAreRefused(t *testing.T) {
	good := Options{ProducerAddr: "127.0.0.1:1", Dest: "queue://q"}
	if err := good.Validate(); err != nil {
		t.Error(err)
	}
	for name, change := range map[string]func(*Options){
		"no address": func(o *Options) { o.ProducerAddr = "" },
		"no scheme":  func(o *Options) { o.Dest = "q" },
		"no room":    func(o *Options) { o.Size = 7 },
	} {
		o := good
		change(&o)
		if _, err := Run(context.Background(), o); err == nil {
			t.Errorf("%s: it ran", name)
		}
	}
}

func TestADispatchThatEndsEarlyIsAnError(t *testing.T) {
	c := newOpenWire(&conn{name: "c"}, Options{Dest: "queue://q", Queues: 12}.withDefaults())
	c.message.Content = []byte("body")
	frame, err := c.encoder.Append(nil, &openwire.MessageDispatch{
		ConsumerID: c.consumerID(11), Destination: c.dests[11], Message: &c.message})
	if err != nil {
		t.Fatal(err)
	}
	whole := frame[4:]
	n, err := c.dispatched(whole)
	if err != nil || n != 11 || string(c.received.Content) != "body" {
		t.Fatalf("subscription %d, body %q, %v", n, c.received.Content, err)
	}
	for cut := range len(whole) - 1 {
		if _, err := c.dispatched(whole[:cut]); err == nil {
			t.Fatalf("%d of %d bytes were taken for whole", cut, len(whole))
		}
	}
}
