package broker

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

// replay is a failover client that has reconnected after its broker's crash.
type replay struct {
	*testClient
}

func startReplay(t *testing.T) replay {
	h := startBroker(t, nil, nil)
	h.connectFailover("c", false).produce("c", queueNamed("earlier"), 1)
	return replay{h.crashAndRestart().connectFailover("c", true)}
}

func producerNumbered(n int64) message.ProducerID {
	return message.ProducerID{Connection: "c", Session: 1, Value: n}
}

func (r replay) open(producer int64) {
	r.mustDo(&message.ProducerInfo{ID: producerNumbered(producer)})
}

// send sends a producer's first message, whose sequence number is that of the producer.
func (r replay) send(producer int64) {
	p := producerNumbered(producer)
	r.submit(&message.Message{Producer: p, Destination: queueQ, Persistent: true,
		ID: message.MessageID{Producer: p, Sequence: producer}})
	r.h.advance(time.Second)
}

func (r replay) close(producer int64, commandID int32) {
	r.Handle(&message.RemoveInfo{CommandID: commandID, Object: producerNumbered(producer)})
}

func TestOnlyTheOrderOfCommandsProvesThatAProducerIsNew(t *testing.T) {
	for name, c := range map[string]struct {
		play func(replay)
		want string // an asterisk is the redelivered flag
	}{
		"the replay stalls before each command": {func(r replay) {
			r.open(2)
			r.h.advance(2 * time.Second)
			r.open(3)
			r.h.advance(2 * time.Second)
			r.send(2)
			r.send(3)
		}, "2* 3*"},
		"a producer follows a message": {func(r replay) {
			r.open(2)
			r.open(3)
			r.send(2)
			r.open(4)
			r.send(4)
			r.send(3)
		}, "2* 4 3*"},
		"a producer follows the application's close": {func(r replay) {
			r.open(2)
			r.close(2, 70)
			r.open(3)
			r.send(3)
		}, "3"},
		"a producer follows the close in a replayed transaction": {func(r replay) {
			r.open(2)
			r.close(2, 0)
			r.open(3)
			r.send(3)
		}, "3*"},
	} {
		r := startReplay(t)
		c.play(r)
		if got := r.h.contents(); got != c.want {
			t.Errorf("%s: the queue has %q, want %q", name, got, c.want)
		}
	}
}
