package operate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/manage"
)

func TestMergedTracesKeepTheOrderOfStepsWithinAMillisecond(t *testing.T) {
	steps := []TraceStep{{Broker: "shop", Step: "received"}, {Broker: "shop", Step: "forwarded"},
		{Broker: "hub", Step: "received"}}
	partial := &Trace{Brokers: []Tracing{{Broker: "hub"}}, Steps: steps[2:]}
	whole := &Trace{Brokers: []Tracing{{Broker: "shop"}, {Broker: "hub"}}, Steps: steps}
	if got := MergeTraces([]*Trace{partial, whole}).Steps; !slices.Equal(got, steps) {
		t.Errorf("%+v", got)
	}
}

func TestTheFixForDeadLettersIsToRetryThem(t *testing.T) {
	for name, want := range map[string]bool{"ActiveMQ.DLQ": true, "DLQ.orders": true, "DLQs": false} {
		cause := Diagnose([]Whereabouts{{Broker: "a", Explanation: &manage.Explanation{
			Destination: manage.Destination{Name: "queue://" + name},
			Rows:        []manage.ExplanationRow{{Reason: "NO_CONSUMER", Count: 2}}}}})
		if strings.Contains(cause.Fix, "hopwire retry") != want {
			t.Errorf("%s: %+v", name, cause)
		}
	}
}

func TestOnAHubTheCauseIsTheBridgeThatIsDown(t *testing.T) {
	x := &manage.Explanation{Rows: []manage.ExplanationRow{{Reason: "NO_CONSUMER", Count: 2}}}
	for i := range 100 {
		x.Ways = append(x.Ways, manage.ExplanationOfWay{Peer: fmt.Sprint("shop-", i),
			Reason: "NOT_INCLUDED"})
	}
	hub := []Whereabouts{{Broker: "hub", Explanation: x}}
	if got := Diagnose(hub).Text; !strings.HasSuffix(got, "the same holds for 99 other bridges") {
		t.Error(got)
	}
	x.Ways[70].Reason = "BRIDGE_DOWN"
	if got := Diagnose(hub).Text; got != "the bridge from hub to shop-70 is down" {
		t.Error(got)
	}
}
