package operate

import (
	"encoding/json"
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
	if got := Diagnose(hub); !strings.Contains(got.Text, "the lists of 100 bridges of hub") ||
		strings.Contains(got.Text+got.Fix, "shop-") {
		t.Errorf("one shop is blamed for the queue of another: %+v", got)
	}
	x.Ways[70].Reason = "BRIDGE_DOWN"
	if got := Diagnose(hub).Text; got != "the bridge from hub to shop-70 is down" {
		t.Error(got)
	}
}

// The reports use words that no broker uses, so that the cause cannot come from their wording.
func TestTheCauseComesFromValues(t *testing.T) {
	const idle = `"rows":[{"reason":"NO_CONSUMER","count":1}],`
	for report, want := range map[string]Cause{
		`"rows":[{"reason":"MEMORY_FULL","who":"x","flowControl":true}]`: {Reason: "PAUSED"},
		`"rows":[{"reason":"REPLAY_OFF","count":1,"remark":"x","fix":"do"}]`: {Reason: "REPLAY_OFF",
			Fix: "do; a change in the file takes effect when you " + manage.RestartAdvice("a")},
		idle + `"hints":["x"],"advice":[{"text":"why","fix":"do"}]`: {Reason: "NO_CONSUMER",
			Details: "why", Fix: "do"},
		idle + `"ways":[{"reason":"EXCLUDED","text":"x; y","advice":{"text":"a; b","fix":"do"}}]`: {
			Reason: "EXCLUDED", Details: "a; b",
			Fix: "connect a consumer; only if the consumers are meant to be on the peer, do"},
		idle + `"refused":[{"right":"write"},{"right":"read","isBridge":true},` +
			`{"right":"read","releases":"do"}]`: {Reason: "DENIED", Fix: "do"},
	} {
		var x manage.Explanation
		if err := json.Unmarshal([]byte("{"+report+"}"), &x); err != nil {
			t.Fatal(err)
		}
		x.Rows = append(x.Rows, manage.ExplanationRow{Reason: "PAUSED"}) // wins only over a lighter row
		got := Diagnose([]Whereabouts{{Broker: "a", Explanation: &x}})
		if got.Reason != want.Reason || got.Details != want.Details || got.Fix != want.Fix ||
			!strings.HasPrefix(got.Text, got.Summary) || !strings.HasSuffix(got.Text, got.Details) {
			t.Errorf("%s: got %+v, want %+v", report, got, want)
		}
	}
}

func TestReplayIsNotTheCauseWhereAConsumerTakesTheMessages(t *testing.T) {
	for selector, want := range map[string]string{"": "REMOTE_BUSY", "a = 1": "REPLAY_OFF"} {
		row := func(reason string, count int64) *manage.Explanation {
			return &manage.Explanation{
				Rows: []manage.ExplanationRow{{Reason: reason, Count: count, SinceMs: 5000}}}
		}
		b := Whereabouts{Broker: "b", Explanation: row("REPLAY_OFF", 4), Consumers: make([]Consumer, 1)}
		b.Consumers[0].Selector = selector
		got := Diagnose([]Whereabouts{{Broker: "a", Explanation: row("REMOTE_BUSY", 574)}, b})
		if got.Reason != want {
			t.Errorf("with the selector %q: %+v", selector, got)
		}
	}
}
