package compat

import (
	"os"
	"slices"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

const differencesFile = "differences.txt"

// goodReasons are the reasons for which a result may differ from that of a release.
var goodReasons = []string{"corrected", "reworded", "allowed", "retired"}

// noDigest is the digest of a test, whose output is not repeatable.
const noDigest = "-"

// readDifferences returns the digest of each listed script or test, by its name.
func readDifferences(t *testing.T) map[string]string {
	t.Helper()
	digests := map[string]string{}
	for i, line := range strings.Split(string(must.Get(os.ReadFile(differencesFile))(t)), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		head, why, _ := strings.Cut(line, ": ")
		fields := strings.Fields(head)
		if len(fields) != 3 || !slices.Contains(goodReasons, fields[2]) || why == "" {
			t.Fatalf("%s:%d: write NAME DIGEST REASON: WHY, with one of the reasons %v",
				differencesFile, i+1, goodReasons)
		}
		digests[fields[0]] = fields[1]
	}
	return digests
}
