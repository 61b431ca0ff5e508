package jolokia

import (
	"net/url"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/web/mbean"
)

// Package test/monitoring tests the handler with real brokers and clients.

func TestAPathKeepsItsPartsWhenItIsJoinedAndSplit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		parts := rapid.SliceOf(rapid.StringMatching(`[a/!]{1,4}`)).Draw(t, "parts")
		if got := splitPath(joinPath(parts)); !slices.Equal(got, parts) {
			t.Fatalf("got %q", got)
		}
	})
}

func TestAGetHasNullAndTheEmptyStringAsArguments(t *testing.T) {
	r, err := parseGet(`/EXEC/a:b=c!/d/op/[null]/""/x!!/`, nil)
	want := `{"type":"exec","mbean":"a:b=c/d","operation":"op","arguments":[null,"","x!"]}`
	if got := mbean.JSONText(r); err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestInnerPathsAndLimitsShapeAValue(t *testing.T) {
	value := object{"a": object{"used": 1, "max": 2}, "b": []any{object{"used": 3}, 4, 5}}
	for _, tt := range []struct{ path, query, want string }{
		{"a/used", "", "1"},
		{"b/0/used", "", "3"},
		{"b/3", "", "null"},
		{"*/used", "", `{"a":1}`},
		{"b/*/used", "", `[3]`},
		{"b", "maxCollectionSize=2", `[{"used":3},4]`},
		{"b", "maxDepth=1", `["{\"used\":3}",4,5]`},
	} {
		query, _ := url.ParseQuery(tt.query)
		o, err := parseOptions(query, nil)
		part, _ := extract(value, splitPath(tt.path))
		if got := mbean.JSONText(o.truncate(part, 0)); err != nil || got != tt.want {
			t.Errorf("%s?%s: got %s, %v; want %s", tt.path, tt.query, got, err, tt.want)
		}
	}
}
