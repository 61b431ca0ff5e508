package idp

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

// Recipe returns the login module below a heading of the manual's page on identity providers,
// without its semicolon. replacements are pairs of a placeholder, which must occur, and its value.
// The test's package must be two folders below the root.
func Recipe(t testing.TB, heading string, replacements ...string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/security/identity-providers.md")
	must.OK(t, err)
	block := regexp.MustCompile("(?s)# " + regexp.QuoteMeta(heading) + "\n.*?```\n(.*?);\n```")
	found := block.FindSubmatch(page)
	if found == nil {
		t.Fatalf("the manual has no recipe for %s", heading)
	}
	module := string(found[1])
	for i := 0; i < len(replacements); i += 2 {
		if !strings.Contains(module, replacements[i]) {
			t.Fatalf("the recipe for %s has no %s", heading, replacements[i])
		}
	}
	return strings.NewReplacer(replacements...).Replace(module)
}
