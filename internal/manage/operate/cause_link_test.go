package operate

import (
	"strings"
	"testing"

	"hopwire/internal/manage"
)

// The reports are those of a full mesh whose link from a to c drops large packets.
func TestALinkThatStallsIsNotMistakenForATTLOrForBusyConsumers(t *testing.T) {
	inFlight := manage.ExplanationRow{Reason: "IN_FLIGHT", Peer: "c", Count: 1, SinceMs: 60_000}
	busy := manage.ExplanationRow{Reason: "REMOTE_BUSY", Peer: "c", Count: 30, SinceMs: 60_000}
	unconsumed := []manage.ExplanationRow{{Reason: "NO_CONSUMER", Count: 5}}
	toB := manage.ExplanationOfWay{Peer: "b", Reason: "NO_DEMAND"}
	toC := manage.ExplanationOfWay{Peer: "c", Reason: "NO_DEMAND"}
	for name, x := range map[string]struct {
		onA, onC   manage.Explanation
		blamesLink bool
	}{
		"no demand": {blamesLink: true,
			onA: manage.Explanation{Rows: unconsumed, Ways: []manage.ExplanationOfWay{toB, toC}}},
		"no direct bridge": {
			onA: manage.Explanation{Rows: unconsumed, Ways: []manage.ExplanationOfWay{toB}}},
		"nothing arrives": {blamesLink: true,
			onA: manage.Explanation{Rows: []manage.ExplanationRow{busy, inFlight}}},
		"the consumer works": {onA: manage.Explanation{Rows: []manage.ExplanationRow{busy, inFlight}},
			onC: manage.Explanation{Departures: []manage.Departure{{How: "consumed", LastAgoMs: 500}}}},
	} {
		got := Diagnose([]Whereabouts{{Broker: "a", Explanation: &x.onA},
			{Broker: "b", Explanation: &manage.Explanation{Ways: []manage.ExplanationOfWay{toC}}},
			{Broker: "c", Explanation: &x.onC, ConsumerCount: 1}})
		if strings.Contains(got.Fix, "drops large packets") != x.blamesLink {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
