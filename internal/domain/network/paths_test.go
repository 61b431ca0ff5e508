package network

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
)

// This text is in users' stores and between their brokers. Add to it, but do not change it.
func TestPathsKeepTheirText(t *testing.T) {
	const text Paths = `[{"path":["a","b"],"maxHops":1,"excluded":["T.1"]}]`
	own := DemandPath{MaxHops: AnyHops}
	paths := []DemandPath{own.Over("a", 3, []string{"T.1"}).Over("b", -1, []string{"T.1"})}
	if got := JoinPaths(paths); got != text {
		t.Errorf("got %s", got)
	}
	if got := text.Split(nil, 0); !slices.EqualFunc(got, paths, DemandPath.Equal) {
		t.Errorf("got %v", got)
	}
}

func TestInvalidPathsAreLeftOut(t *testing.T) {
	own := []message.BrokerID{"a"}
	implied := []DemandPath{{Brokers: own, MaxHops: 2}}
	for text, want := range map[Paths][]DemandPath{
		"":                              implied,
		"{":                             implied,
		"[]":                            nil,
		`[{"maxHops":1}]`:               nil,
		`[{"path":["a"],"maxHops":-2}]`: nil,
	} {
		if got := text.Split(own, 3); !slices.EqualFunc(got, want, DemandPath.Equal) {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

func TestPathsBeyondTheLimitsCountAsEmpty(t *testing.T) {
	own := []message.BrokerID{"own"}
	path := DemandPath{Brokers: []message.BrokerID{"a"}}
	most := slices.Repeat([]DemandPath{path}, maxPathsToBroker)
	if got := JoinPaths(most).Split(own, 3); len(got) != len(most) {
		t.Errorf("%d paths are left at the limit", len(got))
	}
	long := path
	long.Excluded = []string{strings.Repeat("x", maxPathsBytes)}
	for _, paths := range [][]DemandPath{{long}, append(most, path)} {
		if got := JoinPaths(paths).Split(own, 3); len(got) != 1 || got[0].Brokers[0] != "own" {
			t.Errorf("%d paths were accepted", len(paths))
		}
	}
}
