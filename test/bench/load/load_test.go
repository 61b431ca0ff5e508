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

func encoded(t *testing.T, command openwire.DataStructure) []byte {
	t.Helper()
	f, err := openwire.NewEncoder(format).Append(nil, command)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func example() *openwire.MessageDispatch {
	producer := &openwire.ProducerId{ConnectionID: "ID:p", SessionID: 1, Value: 2}
	q := &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: "q"}
	return &openwire.MessageDispatch{Destination: q,
		ConsumerID: &openwire.ConsumerId{ConnectionID: "ID:consumer", SessionID: 3, Value: 4},
		Message: &openwire.Message{Type: openwire.TypeBytesMessage, ProducerID: producer,
			MessageID:   &openwire.MessageId{ProducerID: producer, ProducerSequenceID: 7},
			Destination: q, OriginalDestination: q, GroupID: "g", Content: []byte("the body")}}
}

func TestAStencilWritesWhatTheCodecDoes(t *testing.T) {
	for _, size := range []int{8, 0xfe, 70_000} {
		m := example().Message
		s, err := newStencil(*m, size, 5)
		if err != nil {
			t.Fatal(err)
		}
		m.GroupID = "00000002" // of message 7
		m.CommandID, m.ResponseRequired, m.Content = 9, size > 8, make([]byte, size)
		got, want := s.append([]byte{1}, m.BaseCommand, 7, m.Content)[1:], encoded(t, m)
		if !bytes.Equal(got, want) {
			t.Errorf("%d bytes:\ngot  %.200x\nwant %.200x", size, got, want)
		}
	}
}

func TestAStencilGivesEachMessageANewID(t *testing.T) {
	m := example().Message
	if err := m.SetProperties(duplicateID()); err != nil {
		t.Fatal(err)
	}
	s, err := newStencil(*m, 8, 0)
	if err != nil {
		t.Fatal(err)
	}
	const messages = 1000
	ids := map[string]bool{}
	for n := range messages {
		_, properties, _ := bytes.Cut(s.append(nil, m.BaseCommand, n, make([]byte, 8)),
			[]byte("_AMQ_DUPL_ID"))
		ids[string(properties)] = true
	}
	if len(ids) != messages {
		t.Errorf("different ids = %d, want %d", len(ids), messages)
	}
}

func TestADispatchIsAcknowledgedAsByTheCodec(t *testing.T) {
	sent, d := example(), dispatch{}
	if err := d.read(encoded(t, sent)[4:]); err != nil || string(d.body) != "the body" {
		t.Fatalf("%q, %v", d.body, err)
	}
	want := encoded(t, &openwire.MessageAck{CommandID: 9,
		Destination: sent.Destination, ConsumerID: sent.ConsumerID, AckType: openwire.AckStandard,
		FirstMessageID: sent.Message.MessageID, LastMessageID: sent.Message.MessageID, MessageCount: 1})
	if got := d.acknowledge([]byte{1}, 9)[1:]; !bytes.Equal(got, want) {
		t.Errorf("\ngot  %x\nwant %x", got, want)
	}
}

func TestADispatchThatEndsEarlyIsAnError(t *testing.T) {
	whole := encoded(t, example())[4:]
	for cut := range bytes.Index(whole, []byte("body")) + len("body") {
		if err := new(dispatch).read(whole[:cut]); err == nil {
			t.Fatalf("%d of %d bytes were taken for whole", cut, len(whole))
		}
	}
}
