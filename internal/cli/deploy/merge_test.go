package deploy

import (
	"strings"
	"testing"
)

// text turns words into lines.
func text(words string) []byte {
	if words == "" {
		return []byte{}
	}
	return []byte(strings.ReplaceAll(words, " ", "\n") + "\n")
}

func wordsOf(data []byte) string {
	marks := strings.NewReplacer(conflictStart, "< ", conflictMiddle, "| ", conflictEnd, "> ")
	return strings.Join(strings.Fields(marks.Replace(string(data))), " ")
}

func TestUnrelatedEditsMergeAndContradictionsAreMarked(t *testing.T) {
	for name, x := range map[string]struct{ base, ours, theirs, want string }{
		"apart":                 {"a=1 b=1 c=1", "a=2 b=1 c=1", "a=1 b=1 c=2", "a=2 b=1 c=2"},
		"neighbours":            {"a=1 b=1", "a=2 b=1", "a=1 b=2", "a=2 b=2"},
		"both append":           {"a=1", "a=1 crm=1", "a=1 bill=1", "a=1 bill=1 crm=1"},
		"beside a removal":      {"a=1 shop=1", "a=1 shop=1 crm=1", "a=1 bill=1", "a=1 bill=1 crm=1"},
		"already pulled":        {"a=1 shop=1", "a=1 bill=1 crm=1", "a=1 bill=1", "a=1 bill=1 crm=1"},
		"from nothing":          {"", "a=1", "b=1", "b=1 a=1"},
		"one line, two values":  {"a=1 b=1", "a=2 b=1", "a=3 b=1", "< a=2 | a=3 > b=1"},
		"one name, added twice": {"a=1", "a=1 b=1", "a=1 b=2", "a=1 < b=1 | b=2 >"},
		"edited and revoked":    {"a=1 shop=1", "a=1 shop=2", "a=1", "a=1 < shop=2 | >"},
		"revoked and edited":    {"a=1 shop=1", "a=1", "a=1 shop=2", "a=1 < | shop=2 >"},
	} {
		merged := mergeLines(text(x.base), text(x.ours), text(x.theirs))
		if got := wordsOf(merged); got != x.want {
			t.Errorf("%s: the result is %q, want %q", name, got, x.want)
		}
		if hasConflict(merged) != strings.Contains(x.want, "|") {
			t.Errorf("%s: hasConflict is wrong for %q", name, merged)
		}
		// The hosts' change counts as seen only if merging it a second time changes nothing.
		again := mergeLines(text(x.base), merged, text(x.theirs))
		if !hasConflict(merged) && string(again) != string(merged) {
			t.Errorf("%s: a second merge gives %q", name, wordsOf(again))
		}
	}
}

func TestElementsConflictOnlyIfTheyHaveTheSameName(t *testing.T) {
	user := func(name, group string) string {
		return `<authenticationUser username="` + name + `" groups="` + group + `"/>` + "\n"
	}
	limit := func(n string) string { return `<memoryUsage><memoryUsage limit="` + n + `"/>` + "\n" }
	for _, x := range []struct {
		base, ours, theirs string
		want               bool
	}{
		{"", user("crm", "a"), user("billing", "a"), false},
		{"", user("crm", "a"), user("crm", "b"), true},
		{limit("1"), limit("2"), limit("3"), true},
	} {
		merged := mergeLines([]byte(x.base), []byte(x.ours), []byte(x.theirs))
		if hasConflict(merged) != x.want {
			t.Errorf("a conflict is expected: %v, but the result is\n%s", x.want, merged)
		}
	}
}

func TestWithoutABaseEachDifferenceIsAConflict(t *testing.T) {
	got := wordsOf(markDifferences(text("a shop b"), text("a b crm")))
	if want := "a < shop | > b < | crm >"; got != want {
		t.Errorf("the result is %q, want %q", got, want)
	}
}
