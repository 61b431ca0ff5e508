package mbean

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Package test/monitoring tests the MBeans with real brokers and clients.

func TestAPatternMatchesAsInJMX(t *testing.T) {
	name := ObjectName{domain: "org.x"}.with("type", "Broker", "name", "a:b*")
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
		if p, err := ParseName(pattern); err != nil || p.Matches(name) != want {
			t.Errorf("%s matches %s: %t, %v; want %t", pattern, name, !want, err, want)
		}
	}
	for _, text := range []string{"", "a", "a:", "a:b", "a:=c", "a:b=c,", "a:b*=c"} {
		if _, err := ParseName(text); err == nil {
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
		if Glob(pattern, text) != want {
			t.Fatalf("glob gives %t", !want)
		}
	})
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
		for _, a := range b.Class.Attributes {
			// A metric that a later Go has renamed panics here.
			if value := JSONText(Plain(a.get(b.state))); value == "null" ||
				strings.HasPrefix(value, "json:") {
				t.Errorf("%s: %s is %s", b.Name, a.Name, value)
			}
		}
	}
}
