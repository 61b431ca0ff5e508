package selector

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// text joins up to n random parts.
func (g generator) text(n int, parts ...string) (text string) {
	for range g.IntN(n + 1) {
		text += oneOf(g, parts...)
	}
	return text
}

// subject returns a short text, which may have bytes that are not UTF-8.
func (g generator) subject() string {
	return g.text(5, "a", "a", "b", "A", "é", "%", "\xc3", "\xa9", "\ufffd")
}

func TestAPatternOfTextsMatchesWhatBacktrackingMatches(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(3, 4))}
	results := map[bool]int{}
	for range 50_000 {
		pattern := g.text(5, "a", "a", "b", "é", "%", "%", "%", "!%", "_", "\ufffd")
		elems, subject := compileLike(pattern, '!'), g.subject()
		want := matchLike(elems, subject)
		if got := likeMatcher(elems)(subject); got != want {
			t.Fatalf("%q LIKE %q is %t", subject, pattern, got)
		}
		results[want]++
	}
	if min(results[true], results[false]) < 2000 {
		t.Errorf("the results %v are too one-sided to prove much", results)
	}
}

func TestEveryMatchOfARegularExpressionContainsItsRequiredText(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(5, 6))}
	checked := 0
	for range 20_000 {
		pattern := g.text(5, "a", "a", "b", "é", "\ufffd", `\x{d800}`, ".", "*", "+", "?", "{0,2}",
			"|", "^", "$", "(?i)", "[aA]", "(a|b)", "(ab)", "(?i:a)")
		re, err := regexp.Compile(pattern)
		if err != nil {
			continue
		}
		required := requiredText(pattern)
		for range 10 {
			subject := g.subject()
			if required == "" || !re.MatchString(subject) {
				continue
			}
			if !strings.Contains(subject, required) {
				t.Fatalf("%q matches %q, which lacks %q", pattern, subject, required)
			}
			checked++
		}
	}
	if checked < 2000 {
		t.Errorf("only %d matches had a required text", checked)
	}
}
