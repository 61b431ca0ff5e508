package jolokia

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Package test/monitoring tests the handler with real brokers and clients.

func TestAPatternMatchesAsInJMX(t *testing.T) {
	name := objectName{domain: "org.x"}.with("type", "Broker", "name", "a:b*")
	for pattern, want := range map[string]bool{
		"org.x:name=a_b&ast;,type=Broker": true,
		"org.x:type=Broker":               false,
		"org.x:type=Broker,*":             true,
		"org.?:*,name=a*":                 true,
		"*:*":                             true,
		"org:*":                           false,
		"org.x:type=*,name=*,more=*":      false,
		`org.x:type="Broker,x",*`:         false,
	} {
		if p, err := parseName(pattern); err != nil || p.matches(name) != want {
			t.Errorf("%s matches %s: %t, %v; want %t", pattern, name, !want, err, want)
		}
	}
	for _, text := range []string{"", "a", "a:", "a:b", "a:=c", "a:b=c,", "a:b*=c"} {
		if _, err := parseName(text); err == nil {
			t.Errorf("%q is accepted as a name", text)
		}
	}
}

func TestGlobAgreesWithARegularExpression(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pattern := rapid.StringMatching(`[aü*?]{0,6}`).Draw(t, "pattern")
		text := rapid.StringMatching(`[aüb]{0,6}`).Draw(t, "text")
		want := regexp.MustCompile("^" + strings.NewReplacer("*", ".*", "?", ".").Replace(pattern) + "$").
			MatchString(text)
		if glob(pattern, text) != want {
			t.Fatalf("glob gives %t", !want)
		}
	})
}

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
	if got := jsonText(r); err != nil || got != want {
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
		if got := jsonText(o.truncate(part, 0)); err != nil || got != tt.want {
			t.Errorf("%s?%s: got %s, %v; want %s", tt.path, tt.query, got, err, tt.want)
		}
	}
}

func TestUptimeHasItsTwoLargestUnits(t *testing.T) {
	const minute = 60_000
	for ms, want := range map[int64]string{5905: "5.905 seconds", minute + 1: "1 minute",
		62 * minute: "1 hour 2 minutes", 48 * 60 * minute: "2 days", 25 * 60 * minute: "1 day 1 hour"} {
		if got := uptimeText(ms); got != want {
			t.Errorf("%d ms: got %q, want %q", ms, got, want)
		}
	}
}

func TestTheProcessHasAValueForEachAttribute(t *testing.T) {
	for _, b := range processBeans(&process{}) {
		for _, a := range b.class.attributes {
			// A metric that a later Go has renamed panics here.
			if value := jsonText(a.get(b.state)); value == "null" || strings.HasPrefix(value, "json:") {
				t.Errorf("%s: %s is %s", b.name, a.name, value)
			}
		}
	}
}
