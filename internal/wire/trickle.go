package wire

import (
	"time"

	"hopwire/internal/message"
)

// ackTrickle finds a consumer that works off what it has in hand and acknowledges one by one.
// To wake for each of these costs more than all else about them, so the reader lets them gather.
type ackTrickle struct {
	acks    int    // in a row that want no answer, since anything was delivered
	written uint64 // deliveries until then
}

const (
	// trickleAcks that brought no delivery show that no message waits for the room they make.
	trickleAcks = 8
	// trickleFlood in one read have gathered by themselves.
	trickleFlood = 128
	// trickleRest is how long they gather, and whatever the peer says behind them waits.
	trickleRest = time.Millisecond
)

// saw takes the commands of one read and the count of all deliveries, and reports whether the
// reader rests before the next.
func (t *ackTrickle) saw(cmds []message.Command, written uint64) (rest bool) {
	if written != t.written {
		*t = ackTrickle{written: written}
	}
	idle := t.acks // the loop has had these
	for _, c := range cmds {
		a, ok := c.(*message.MessageAck)
		if !ok || a.ResponseRequired || !a.Transaction.IsZero() {
			t.acks = 0
			return false
		}
	}
	t.acks += len(cmds)
	return idle >= trickleAcks && len(cmds) < trickleFlood
}
