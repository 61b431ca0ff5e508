package wire

import (
	"bytes"
	"reflect"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/wire/fastpath"
	"hopwire/openwire"
)

// ways is one connection's codec with and without the fast path. Both keep state between frames.
type ways struct {
	shortIn, longIn   *Decoder
	shortOut, longOut *Encoder
}

func newWays(f openwire.Format) ways {
	w := ways{NewDecoder(f), NewDecoder(f), NewEncoder(f), NewEncoder(f)}
	w.longIn.fast, w.longOut.fast = nil, nil
	return w
}

// agree decodes a frame by both paths, encodes a message again, and compares the results.
func (w ways) agree(t *testing.T, frame []byte) {
	t.Helper()
	got, err := w.shortIn.Decode(frame)
	want, wantErr := w.longIn.Decode(frame)
	if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(err, wantErr) {
		t.Fatalf("%x\n got %+v, %v\nwant %+v, %v", frame, got, err, want, wantErr)
	}
	m, ok := want.(*message.Message)
	if !ok {
		return
	}
	out := func(e *Encoder) []byte { // what fails is left out
		b, _ := e.Append([]byte("before"), m)
		b, _ = e.AppendDelivery(b, message.ConsumerID(m.Producer), m.ReplyTo, m, 3, 4)
		return b
	}
	if got, want := out(w.shortOut), out(w.longOut); !bytes.Equal(got, want) {
		t.Fatalf("%+v\n got %x\nwant %x", m, got, want)
	}
}

var newest = openwire.Format{Version: openwire.MaxVersion}

// usualFrames use every field that the fast path supports, each with a distinct value.
func usualFrames(t testing.TB) (frames [][]byte) {
	head := message.Header{CommandID: 1, ResponseRequired: true}
	id := message.MessageID{Sequence: 2,
		Producer: message.ProducerID{Connection: "ID:origin-1", Session: 3, Value: 4}}
	queue := message.Destination{Kind: message.Queue, Name: "orders"}
	tx := message.TransactionID{Connection: "tx", Value: 5}
	m := &message.Message{Header: head, ID: id, Destination: queue, Transaction: tx,
		Producer:            message.ProducerID{Connection: "p", Session: 6, Value: 7},
		OriginalDestination: message.Destination{Kind: message.Topic, Name: "o"},
		ReplyTo:             message.Destination{Kind: message.TempTopic, Name: "r"},
		GroupID:             "g", CorrelationID: "c", Type: "t", UserID: "u", Priority: 8,
		Expiration: 9, Timestamp: 10, Arrival: 11, BrokerInTime: 12, BrokerOutTime: 13,
		BrokerSequence: 14, RedeliveryCounter: 15, GroupSequence: 16, Body: message.TextBody,
		Content: []byte("body"), Properties: []byte{}, BrokerPath: []message.BrokerID{"a", "b"}}
	m.SetOriginalTransaction(message.TransactionID{Connection: "first", Value: 17})
	ack := &message.MessageAck{Header: head, Destination: queue, Transaction: tx, Count: 6,
		Consumer: message.ConsumerID{Connection: "c", Session: 7, Value: 8}, First: id,
		Last: message.MessageID{Producer: m.Producer, Sequence: 9}, HasFirst: true, HasLast: true}
	for _, c := range []message.Command{m, ack, &message.Response{Header: head, Correlation: 2}} {
		frame, err := newWays(newest).longOut.Append(nil, c)
		if err != nil {
			t.Fatal(err)
		}
		frames = append(frames, frame[4:])
	}
	return frames
}

func TestCommonFramesTakeTheFastPath(t *testing.T) {
	frames, w := usualFrames(t), newWays(newest)
	var m message.Message
	d, e := w.shortIn.fast, w.shortOut.fast
	if !d.Message(frames[0], &m) || !d.Ack(frames[1], new(message.MessageAck)) ||
		!d.Response(frames[2], new(message.Response)) {
		t.Fatal("a usual frame is declined")
	}
	if _, ok := e.Dispatch(nil, message.ConsumerID(m.Producer), m.Destination, &m, 0, 0); !ok {
		t.Error("a usual dispatch is declined")
	}
}

func TestBothPathsAgreeOnTheVectors(t *testing.T) {
	vectors(t, func(v vector) {
		if fastpath.Supports(v.format()) {
			newWays(v.format()).agree(t, v.frame(t)[4:])
		}
	})
}

func TestBothPathsAgreeWhicheverByteIsChanged(t *testing.T) {
	w := newWays(newest)
	for _, frame := range usualFrames(t) {
		w.agree(t, append(bytes.Clone(frame), 0))
		for i, was := range frame {
			w.agree(t, frame[:i])
			for _, frame[i] = range []byte{0, 1, '?', 0x80, 0xff, was - 1, was + 1, was} {
				w.agree(t, frame)
				w.agree(t, frame) // what was declined is not known the second time
			}
		}
	}
}

func TestBothPathsAgreeAtThePeersLimit(t *testing.T) {
	frame := usualFrames(t)[0]
	for over := -1; over < 60; over++ {
		f := newest
		f.MaxFrameSize = int64(len(frame) + over)
		newWays(f).agree(t, frame)
	}
}

func FuzzBothWaysAgree(f *testing.F) {
	for _, frame := range usualFrames(f) {
		f.Add(frame, frame)
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		w := newWays(newest)
		w.agree(t, first)
		w.agree(t, second)
	})
}

// following returns the acknowledgement after a in a run.
func following(a message.MessageAck) *message.MessageAck {
	a.CommandID++
	a.Last.Sequence++
	if a.HasFirst {
		a.First.Sequence++
	}
	return &a
}

func TestOnlyTheExactSuccessorOfAnAckContinuesARun(t *testing.T) {
	w := newWays(newest)
	encode := func(a *message.MessageAck) []byte {
		frame, err := w.longOut.Append(nil, a)
		if err != nil {
			t.Fatal(err)
		}
		return frame[4:]
	}
	continues := func(a *message.MessageAck, frame []byte) bool {
		before := encode(a)
		if _, err := w.shortIn.Decode(before); err != nil {
			t.Fatal(err)
		}
		return w.shortIn.fast.NextAck(before, frame)
	}
	id := message.MessageID{Sequence: 255, Producer: message.ProducerID{Connection: "p", Value: 4}}
	lastOnly := message.MessageAck{Type: message.StandardAck, Count: 1, Last: id, HasLast: true,
		Consumer:    message.ConsumerID{Connection: "c"},
		Destination: message.Destination{Kind: message.Topic, Name: "news"}}
	both := lastOnly
	both.First, both.HasFirst = id, true
	for _, a := range []*message.MessageAck{&lastOnly, &both} {
		want := following(*a)
		frame := encode(want)
		if !continues(a, frame) || continues(a, frame[1:]) || continues(a, encode(a)) {
			t.Errorf("the successor of %+v is not told from other frames", a)
		}
		for i, was := range frame {
			for _, frame[i] = range []byte{0, 1, 0x80, was - 1, was + 1, was} {
				got, _ := w.longIn.Decode(frame)
				if continues(a, frame) && !reflect.DeepEqual(got, want) {
					t.Fatalf("%+v is taken for %+v", got, want)
				}
			}
		}
	}
	for name, change := range map[string]func(*message.MessageAck){
		"of two messages":     func(a *message.MessageAck) { a.Count = 2 },
		"with a response":     func(a *message.MessageAck) { a.ResponseRequired = true },
		"of a poison message": func(a *message.MessageAck) { a.Type = message.PoisonAck },
		"on the general path": func(a *message.MessageAck) { a.Destination.Name = "nouvelles-é" },
	} {
		a := both
		change(&a)
		if continues(&a, encode(following(a))) {
			t.Errorf("an acknowledgement %s begins a run", name)
		}
	}
}
