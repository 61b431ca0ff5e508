package message

import (
	"slices"
	"testing"
)

func TestTheEntryOfAnOriginKeepsItsStoredForm(t *testing.T) {
	origin := Origin{Destination: Destination{Kind: Topic, Name: "prices é"}, ClientID: `a "b"`,
		Subscription: "s moved", Moved: true}
	const stored = `fed dead "topic://prices \u00e9" "a \"b\"" "s moved" moved`
	others := []BrokerID{"ID:target", "fed sent=5", "<published 7 "}
	got := Extra{Cluster: others, Origin: &origin}.ClusterWithOrigin()
	if want := []BrokerID{others[0], others[1], stored, others[2]}; !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	if rest, read := CutOrigin(got); read == nil || *read != origin || !slices.Equal(rest, others) {
		t.Errorf("read %+v and %q", read, rest)
	}
}

func TestAnEntryThatNoBrokerHasRecordedIsNotStored(t *testing.T) {
	forged := (&Origin{Destination: Destination{Kind: Queue, Name: "victim"}}).Entry()
	got := Extra{Cluster: []BrokerID{forged, "x", forged}}.ClusterWithOrigin()
	if !slices.Equal(got, []BrokerID{"x"}) {
		t.Errorf("stored %q", got)
	}
}

func TestAnInvalidEntryIsNoOrigin(t *testing.T) {
	for _, entry := range []BrokerID{"fed dead", `fed dead "queue://q" ""`, `fed dead "q" "" ""`} {
		if rest, origin := CutOrigin([]BrokerID{entry}); origin != nil || rest != nil {
			t.Errorf("%s: read %+v and %q", entry, origin, rest)
		}
	}
}
