package operate

import (
	"slices"
	"testing"

	"hopwire/internal/manage"
)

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
