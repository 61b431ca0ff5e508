package bridge

import (
	"slices"
	"testing"

	"hopwire/internal/message"
)

func TestReachIsJudgedOnlyWherePathsAreShort(t *testing.T) {
	for _, c := range []struct {
		consumer, message int // brokers in their paths
		want              message.Reason
	}{
		{2, 4, message.TTLMessage},
		{reachSteps + 1, 4, message.ReplayDelay},
		{2, message.PathFold + 1, message.ReplayDelay},
	} {
		w := newWorld(t, func(o *Options) { o.MessageTTL, o.ConsumerTTL = 1, -1 })
		w.connect(Hello{HopwireLevel: 1})
		far := consumer(1, "queue://Q")
		far.BrokerPath = slices.Repeat([]message.BrokerID{"ID:far"}, c.consumer)
		w.advise("Consumer.Queue.Q", far)
		path := slices.Repeat([]message.BrokerID{peerInfo.ID}, c.message)
		path[0] = "ID:origin"
		v := w.home.sub(t, "queue://Q").Filter.Verdict(candidate{m: pathed("queue://Q", path...),
			replay: delayed})
		if v.Reason != c.want {
			t.Errorf("%+v: %+v", c, v)
		}
	}
}
