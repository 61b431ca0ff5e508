package operate

import (
	"slices"
	"testing"

	"hopwire/internal/manage"
)

func TestAHostThatIsBehindItsOwnClusterIsAFinding(t *testing.T) {
	deployments := []*manage.Deployment{
		{Number: 7, ID: "old", Cluster: "prod"},
		{Number: 8, ID: "new", Cluster: "prod", TimeMs: 2},
		{Number: 8, ID: "parallel", Cluster: "prod", TimeMs: 1},
		{Number: 8, ID: "new", Cluster: "prod", TimeMs: 2, Edited: true},
		{Number: 3, ID: "linked", Cluster: "shop"},
		nil, // it was set up by hand
	}
	var group manage.Group
	var mesh Map
	for i, d := range deployments {
		name := string(rune('a' + i))
		group.Members = append(group.Members,
			manage.Member{Address: name, Condition: manage.MemberOK, Deployment: d})
		mesh.Brokers = append(mesh.Brokers,
			MapBroker{Name: name, Report: &MapReport{Deployment: d, Attention: &Attention{}}})
	}
	var got []string
	for _, f := range slices.Concat(MemberFindings(&group), AttentionOf(&mesh, nil).Findings,
		editedFindings(&manage.Status{Deployment: deployments[3]})) {
		got = append(got, f.Broker+"|"+f.Text)
	}
	want := []string{
		"|d has files that have changed since deployment 8",
		"|a runs deployment 7, but b runs deployment 8",
		"|c runs a different deployment 8 than b",
		"a|this host runs deployment 7, but b runs deployment 8",
		"c|this host runs a different deployment 8 than b",
		"|this host has files that have changed since deployment 8",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the findings are %q, want %q", got, want)
	}
}
