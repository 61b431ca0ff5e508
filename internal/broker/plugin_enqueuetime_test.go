package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/plugin/statistics"
	"hopwire/openwire/primitive"
)

func TestEnqueueTimesRunFromArrivalToDispatch(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.Statistics = true })
	g := h.connect("c", "c", "", nil)
	g.produce("c", queueQ, 1)
	h.advance(2 * time.Second)
	g.produce("c", queueQ, 2)
	h.advance(time.Second)
	g.consume("c", queueQ)
	want := map[string]float64{"minEnqueueTime": 1000, "averageEnqueueTime": 2000,
		"maxEnqueueTime": 3000}
	asker, replyTo := h.connect("a", "a", "", nil), queueNamed("replies")
	asker.consume("a", replyTo)
	for i, name := range []string{statistics.BrokerRequest, statistics.DestinationRequest + ".q"} {
		request := asker.newMessage("a", queueNamed(name), int64(i+1))
		request.ReplyTo = replyTo
		if e := asker.do(request); e != nil || len(asker.advisories) != i+1 {
			t.Fatalf("%s: %d replies so far, %v", name, len(asker.advisories), e)
		}
		values, err := primitive.ParseMap(asker.advisories[i].Content)
		if err != nil {
			t.Fatal(err)
		}
		for key, ms := range want {
			if got, _ := values.Get(key); got != ms {
				t.Errorf("%s: %s is %v, want %v", name, key, got, ms)
			}
		}
	}
}
