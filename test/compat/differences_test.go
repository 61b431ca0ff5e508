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
var goodReasons = []string{"corrected", "reworded", "allowed"}

// subject names a script or a test of a release.
type subject struct{ release, name string }

// noDigest is the digest of a test, whose output is not repeatable.
const noDigest = "-"

// readDifferences returns the digest of each listed difference.
func readDifferences(t *testing.T) map[subject]string {
	t.Helper()
	digests := map[subject]string{}
	for i, line := range strings.Split(string(must.Get(os.ReadFile(differencesFile))(t)), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		head, why, _ := strings.Cut(line, ": ")
		fields := strings.Fields(head)
		if len(fields) != 4 || !slices.Contains(goodReasons, fields[3]) || why == "" {
			t.Fatalf("%s:%d: write RELEASES NAME DIGEST REASON: WHY, with one of the reasons %v",
				differencesFile, i+1, goodReasons)
		}
		for version := range strings.SplitSeq(fields[0], ",") {
			if !slices.ContainsFunc(played, func(r release) bool { return r.version == version }) {
				t.Fatalf("%s:%d: release %s is not played; remove it", differencesFile, i+1, version)
			}
			digests[subject{version, fields[1]}] = fields[2]
		}
	}
	return digests
}
