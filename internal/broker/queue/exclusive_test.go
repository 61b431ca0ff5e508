package queue

import (
	"testing"
	"time"
)

// The bridge delays a message and, when the delay ends, refuses it for the local consumer's sake.
func TestAMessageGoesToTheNextInLineWhenTheRemoteOwnerRefusesItAfterADelay(t *testing.T) {
	for _, window := range []int{0, 1} { // with a full window the bridge never sees the message
		w := newWorld()
		exclusive := Exclusive{On: true}
		w.attach(&testSub{room: window, delay: time.Second, consumer: true},
			Traits{Network: true, Exclusive: exclusive})
		local := w.attach(&testSub{room: 1}, Traits{Exclusive: exclusive})
		w.add(false)
		w.settle()
		if len(local.took) != 0 {
			t.Errorf("window %d: the standby took a message that the owner may still take", window)
		}
		w.Advance(time.Second)
		w.settle()
		if got := seqsOf(local.took); got != "[1]" {
			t.Errorf("window %d: the standby took %s, want [1]", window, got)
		}
	}
}

func TestAMessageGoesToTheNextInLineWhenTheRulesOfTheRemoteOwnerChange(t *testing.T) {
	w := newWorld()
	remote := w.attach(&testSub{}, Traits{Network: true, Exclusive: Exclusive{On: true}})
	local := w.attach(&testSub{room: 1}, Traits{})
	w.add(false)
	w.settle()
	remote.consumer = true
	remote.slot.Rescan()
	w.settle()
	if got := seqsOf(local.took); got != "[1]" {
		t.Errorf("the standby took %s, want [1]", got)
	}
}
