package broker

import (
	"testing"
	"time"
)

func TestEnqueueTimesRunFromArrivalToDispatch(t *testing.T) {
	h := open(t, nil, func(o *Options) { o.Statistics = true })
	g := h.connect("c", "c", "", nil)
	g.produce("c", queueQ, 1)
	h.pass(2 * time.Second)
	g.produce("c", queueQ, 2)
	h.pass(time.Second)
	g.consume("c", queueQ)
	want := map[string]float64{"minEnqueueTime": 1000, "averageEnqueueTime": 2000,
		"maxEnqueueTime": 3000}
	found := 0
	for _, p := range append(h.b.brokerStatistics(), h.b.destinationStatistics(h.b.find(queueQ))...) {
		if ms, ok := want[p.Name]; ok && p.Value == ms {
			found++
		}
	}
	if found != 2*len(want) {
		t.Errorf("broker %+v, queue %+v, want %v", h.b.times, h.b.find(queueQ).times, want)
	}
}
