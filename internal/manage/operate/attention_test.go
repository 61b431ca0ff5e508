package operate

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/internal/manage"
)

func TestAnEventIsAWarningOnlyWhileItKeepsComingAndIsNotRoutine(t *testing.T) {
	const nowMs = 1_000_000
	for _, c := range []struct {
		reason string
		times  int
		agoMs  int64
		want   string
	}{
		{"DENIED", repeatedEvents - 1, 0, manage.Notice},
		{"DENIED", repeatedEvents, ongoingMs, manage.Warning},
		{"DENIED", repeatedEvents, ongoingMs + 1, manage.Notice},
		{"DENIED", repeatedEvents, recentMs, manage.Notice},
		{"DENIED", repeatedEvents, recentMs + 1, ""},
		{"LINK_STOLEN", 100, 0, manage.Notice},
		{"STORE_FULL", 100, 0, ""}, // the store's state says whether it still holds
	} {
		e := Event{TimeMs: nowMs - c.agoMs, Level: "WARN",
			Fields: []Field{{"reason", c.reason}, {"sinceLastLine", fmt.Sprint(c.times - 1)}}}
		got := ""
		for _, f := range FindingsOfEvents("a", []Event{e}, nowMs, false) {
			got += f.Severity
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestDropsForLackOfRoomAreOneFindingForAllDestinations(t *testing.T) {
	var events []Event
	for i := range repeatedEvents {
		events = append(events, Event{Level: "WARN", Text: "message dropped",
			Fields: []Field{{"reason", "MEMORY_FULL"}, {"destination", fmt.Sprint("topic://t", i)}}})
	}
	got := FindingsOfEvents("a", events, 0, false)
	if len(got) != 1 || got[0].Severity != manage.Warning || got[0].Reason != "MEMORY_FULL" {
		t.Errorf("findings = %+v, want one warning of MEMORY_FULL", got)
	}
}

func TestAPeerCanNeitherHideFindingsNorSpeakForAnotherBroker(t *testing.T) {
	loud := &Attention{Critical: 500, Warnings: -1, Findings: slices.Repeat(
		[]Finding{{Severity: manage.Critical, Broker: "a", Count: 1000}}, 500)}
	own := &Attention{}
	own.Add(Finding{Severity: manage.Warning, Text: "own"})
	all := AttentionOf(&Map{Brokers: []MapBroker{{Name: "a", Local: true, Report: &MapReport{}},
		{Name: "b", Report: &MapReport{Attention: loud}}}}, own)
	first, last := all.Findings[0], all.Findings[len(all.Findings)-1]
	if all.Warnings != 1 || first.Broker != "b" || last.Text != "own" {
		t.Errorf("%d warnings, from %+v to %+v", all.Warnings, first, last)
	}
}

func TestAReleasedBrokerWithUnconsumedQueuesIsNotShownAsHealthy(t *testing.T) {
	m := JoinViews([]View{{ID: "1", Name: "old", Report: &MapReport{Counts: Counts{Unconsumed: 2}}}})
	if a := m.Brokers[0].Report.Attention; a.Warnings != 1 {
		t.Errorf("got %+v", a)
	}
}
