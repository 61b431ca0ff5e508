package selector

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestALongPatternMatchesWhatBacktrackingMatches(t *testing.T) {
	matches := 0
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`(a{1,70}|b|é){6,12}a{65}`).Draw(t, "text")
		// The pattern is the text with a few characters replaced, so that it often matches.
		pattern := []rune(text)
		for range rapid.IntRange(0, 6).Draw(t, "changes") {
			at := rapid.IntRange(0, len(pattern)-1).Draw(t, "at")
			pattern[at] = rapid.SampledFrom([]rune("%%%__b")).Draw(t, "element")
		}
		text = rapid.StringMatching(`[ab]{0,2}`).Draw(t, "start") +
			strings.Replace(text, "b", rapid.StringMatching(`b{0,2}`).Draw(t, "inside"), 1)
		elems := compileLike(string(pattern), -1)
		want := matchLike(elems, text)
		if got := likeMatcher(elems)(text); got != want {
			t.Fatalf("%q LIKE %q is %t", text, string(pattern), got)
		}
		if want {
			matches++
		}
	})
	if matches == 0 {
		t.Error("no pattern has matched")
	}
}

// With backtracking, each of these would take 300,000,000,000 steps.
func TestALongPatternDoesNotCostTheProductOfTheLengths(t *testing.T) {
	run, text := strings.Repeat("a", 30_000)+"b", strings.Repeat("a", 10_000_000)
	for _, pattern := range []string{"%" + run, "%" + run + "%", "%_" + run} {
		if likeMatcher(compileLike(pattern, -1))(text) {
			t.Errorf("%.5s… matches", pattern)
		}
	}
}
