package bridge

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

func TestARetroactiveConsumerIsRecalledForOnce(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.ConsumerTTL = 5 })
	w.connect(Hello{})
	subs := func(when string, want ...string) {
		t.Helper()
		var got []string
		for _, s := range w.home.subs {
			got = append(got, fmt.Sprintf("retroactive %t, renewed %t", s.Info.Retroactive, s.Renewed))
		}
		same(t, when, got, want)
	}
	c := consumer(1, "topic://T")
	c.Retroactive, c.BrokerPath = true, []message.BrokerID{"ID:far", "ID:further"}
	w.advise("Consumer.Topic.T", c)
	subs("a retroactive consumer", "retroactive true, renewed false")
	d := consumer(2, "topic://T")
	d.Retroactive = true
	w.advise("Consumer.Topic.T", d) // nearer: the subscription is made anew
	subs("a nearer one", "retroactive false, renewed true")
	w.unconsume(1)
	w.unconsume(2)
	subs("none")
	w.consume(3, "topic://T")
	subs("an ordinary one", "retroactive false, renewed false")
}

// Without its way the peer would answer for any fork, also for one that it has sent on to be dropped
// for this one.
func TestAForwardThatIsTakenBackIsAskedAboutWithItsWay(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.MessageTTL = 5 })
	w.connect(Hello{HopwireLevel: 1})
	w.consume(1, "queue://Q")
	w.link.take()
	w.deliver("queue://Q", 1, pathed("queue://Q", "ID:far"))
	m := w.link.take()[0].(*message.Message)
	w.unconsume(1)
	w.env.advance(recallWait)
	var got []network.DoubtKey
	for _, c := range w.link.take() {
		if c, is := c.(*message.ControlCommand); is {
			talk, _ := network.ParseTalk(c.Command)
			got = append(got, talk.Keys...)
		}
	}
	want := []network.DoubtKey{{Destination: m.Destination,
		Key: message.Receipt(m, m.Destination, m.BrokerPath, peerInfo.ID),
		Way: message.Way(m.BrokerPath[:1], string(w.home.info.ID))}}
	if !slices.Equal(got, want) {
		t.Errorf("asked about %v, want %v", got, want)
	}
}
