// Package golden keeps generated pages of the manual current, and released encodings unchanged.
package golden

import (
	"os"
	"regexp"
	"testing"
)

// Page fails the test unless the file at path holds text. With update it writes the file instead.
func Page(t testing.TB, path, text string, update bool) {
	t.Helper()
	if update {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile(path); err != nil || string(have) != text {
		t.Errorf("%s is out of date (%v); run this package's tests with -run %s -update", path, err,
			t.Name())
	}
}

var quoted = regexp.MustCompile(`([\s(])'([^'\n]+)'`)

// CodeSpans turns 'text' into a Markdown code span, which a raw string literal cannot contain.
// Apostrophes stay as they are.
func CodeSpans(text string) string { return quoted.ReplaceAllString(text, "$1`$2`") }
