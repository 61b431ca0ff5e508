package network

import (
	"slices"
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
