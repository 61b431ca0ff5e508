package need

import (
	"os/exec"
	"strings"
	"testing"
)

// Commit requires git and a clone that has a commit, and returns the clone's root directory. A
// source archive has no commits, and a shallow clone lacks the older ones.
func Commit(t testing.TB, commit string) string {
	t.Helper()
	out, err := exec.Command("git", "rev-parse", "--show-toplevel", commit+"^{commit}").Output()
	Feature(t, err == nil,
		"a git clone with commit "+commit+"; in a shallow clone run: git fetch --unshallow")
	root, _, _ := strings.Cut(string(out), "\n")
	return root
}
