package bridge

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// recalling gives a forward whose consumer has left, and the question about it.
func recalling(t *testing.T) (w *world, m *message.Message, ask network.Talk) {
	w = newWorld(t, func(o *Options) { o.MessageTTL = 5 })
	w.connect(Hello{HopwireLevel: 1})
	w.consume(1, "queue://Q")
	w.link.take()
	w.deliver("queue://Q", 1, pathed("queue://Q", "ID:far"))
	m = w.link.take()[0].(*message.Message)
	w.unconsume(1)
	w.env.advance(recallWait)
	for _, c := range w.link.take() {
		if c, is := c.(*message.ControlCommand); is {
			if talk, err := network.ParseTalk(c.Command); err == nil && talk.Kind == network.Ask {
				return w, m, talk
			}
		}
	}
	t.Fatal("the peer is not asked")
	return
}

// Without its way the peer would answer for any fork, also for one that it has sent on to be
// dropped for this one.
func TestAForwardThatIsTakenBackIsAskedAboutWithItsWay(t *testing.T) {
	w, m, ask := recalling(t)
	want := []network.DoubtKey{{Destination: m.Destination,
		Key: message.Receipt(m, m.Destination, m.BrokerPath, peerInfo.ID),
		Way: message.Way(m.BrokerPath[:1], string(w.home.info.ID))}}
	if !slices.Equal(ask.Keys, want) {
		t.Errorf("asked about %v, want %v", ask.Keys, want)
	}
}

func TestAForwardThatIsRefusedIsNotFreeBeforeTheQuestionAboutItIsAnswered(t *testing.T) {
	w, m, ask := recalling(t)
	settles := func(c message.Command) bool {
		w.home.take()
		w.dial.receive(c)
		w.env.settle()
		return slices.ContainsFunc(w.home.take(), func(s string) bool {
			return strings.HasPrefix(s, settlementNames[network.Returned])
		})
	}
	if settles(&message.Response{Correlation: m.CommandID,
		Exception: &message.Throwable{Class: "javax.jms.ResourceAllocationException"}}) {
		t.Error("it is free by the refusal")
	}
	known := network.Talk{Kind: network.Known, ID: ask.ID, Known: []bool{false}}
	if !settles(&message.ControlCommand{Command: known.Encode()}) {
		t.Error("it is not free by the answer")
	}
}
