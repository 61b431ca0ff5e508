package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

// A reader pastes these entries beside those of hopwire init --hosts, which they replace.
func TestEachNarrowPolicyEntryOfTheManualKeepsAStoreLimit(t *testing.T) {
	narrowEntry := regexp.MustCompile(`<policyEntry (queue|topic)="\w[^"]*"(\s+\w+="[^"]*")*`)
	checked := 0
	for _, page := range must.Get(filepath.Glob(filepath.Join(root, "docs/*/*.md")))(t) {
		for _, entry := range narrowEntry.FindAllString(string(must.Get(os.ReadFile(page))(t)), -1) {
			checked++
			if !strings.Contains(entry, "storeLimit=") {
				t.Errorf("%s: %s> has no storeLimit", page, entry)
			}
		}
	}
	if checked == 0 {
		t.Error("the manual has no narrow policyEntry")
	}
}
