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

// Each case is what a broker reports today, in words that no release has used, and what 0.2.0
// reports of the same state.
func TestTheCauseComesFromValuesAndForReleasedBrokersFromTheirWording(t *testing.T) {
	const idle = `"rows":[{"reason":"NO_CONSUMER","count":1}],`
	for _, c := range []struct {
		today, released string
		want            Cause
	}{
		{`"rows":[{"reason":"MEMORY_FULL","who":"x","flowControl":true}]`,
			`"rows":[{"reason":"MEMORY_FULL","who":"sends blocked by flow control"}]`,
			Cause{Reason: "PAUSED"}},
		{`"rows":[{"reason":"REPLAY_OFF","count":1,"remark":"x","fix":"do"}]`,
			`"rows":[{"reason":"REPLAY_OFF","count":1,"remark":"x; to let messages return to it, do"}]`,
			Cause{Reason: "REPLAY_OFF", Fix: "do; a change in the file takes effect when you " +
				manage.RestartAdvice("a")}},
		{idle + `"hints":["x"],"advice":[{"text":"why","fix":"do"}]`, idle + `"hints":["why; do"]`,
			Cause{Reason: "NO_CONSUMER", Details: "why", Fix: "do"}},
		{idle + `"ways":[{"reason":"EXCLUDED","text":"x; y","advice":{"text":"a; b","fix":"do"}}]`,
			idle + `"ways":[{"reason":"EXCLUDED","text":"a; b; do"}]`,
			Cause{Reason: "EXCLUDED", Details: "a; b",
				Fix: "connect a consumer; only if the consumers are meant to be on the peer, do"}},
		{idle + `"refused":[{"right":"write"},{"right":"read","isBridge":true},` +
			`{"right":"read","releases":"do"}]`,
			idle + `"refused":[{"what":"write to Q"},{"what":"read from Q","who":"bridge to b"},` +
				`{"what":"read from Q","releases":"do"}]`,
			Cause{Reason: "DENIED", Fix: "do"}},
	} {
		for _, report := range []string{c.today, c.released} {
			var x manage.Explanation
			if err := json.Unmarshal([]byte("{"+report+"}"), &x); err != nil {
				t.Fatal(err)
			}
			x.Rows = append(x.Rows, manage.ExplanationRow{Reason: "PAUSED"}) // wins only over a lighter row
			got := Diagnose([]Whereabouts{{Broker: "a", Explanation: &x}})
			if got.Reason != c.want.Reason || got.Details != c.want.Details || got.Fix != c.want.Fix ||
				!strings.HasPrefix(got.Text, got.Summary) || !strings.HasSuffix(got.Text, got.Details) {
				t.Errorf("%s: got %+v, want %+v", report, got, c.want)
			}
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
