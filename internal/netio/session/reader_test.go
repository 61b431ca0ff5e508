package session

import (
	"slices"
	"testing"

	"hopwire/internal/domain/message"
)

func TestAReaderPausesOnlyForAcksThatDelayNothing(t *testing.T) {
	ack := []message.Command{&message.MessageAck{}}
	asking := &message.MessageAck{}
	asking.ResponseRequired = true
	for _, c := range []struct {
		then    string
		read    []message.Command
		written uint64
		rest    bool
	}{
		{"one more", ack, 0, true},
		{"one more, after a delivery", ack, 1, false},
		{"one that wants an answer", []message.Command{asking}, 0, false},
		{"a send", []message.Command{ack[0], &message.Message{}}, 0, false},
		{"a short run", []message.Command{&ackRun{more: 1}}, 0, true},
		{"a flood in one run", []message.Command{&ackRun{more: trickleFlood}}, 0, false},
		{"a flood", slices.Repeat(ack, trickleFlood), 0, false},
	} {
		var tr ackTrickle
		for i := range trickleAcks {
			if tr.observe(ack, 0) {
				t.Fatalf("it rests after %d acknowledgements", i+1)
			}
		}
		if rest := tr.observe(c.read, c.written); rest != c.rest {
			t.Errorf("%s: rests %v, want %v", c.then, rest, c.rest)
		}
	}
}
