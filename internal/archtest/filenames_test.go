package archtest

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"hopwire/test/kit/need"
)

// refusedInAModule matches the paths that golang.org/x/mod/module.CheckFilePath refuses: other
// characters than these, a final dot, and the names of Windows's devices.
var refusedInAModule = regexp.MustCompile(`[^\pL0-9/ !#$%&()+,.=@\[\]^_{}~-]|\.(/|$)|` +
	`(?i:(^|/)(con|prn|aux|nul|com[1-9]|lpt[1-9])([./]|$))`)

// One such file, even in testdata, keeps Go from fetching the module.
func TestEveryFileNameIsAllowedInAModuleZip(t *testing.T) {
	files, err := exec.Command("git", "-C", need.Commit(t, "HEAD"), "ls-files", "-z").Output()
	if err != nil {
		t.Fatal(err)
	}
	byLowerCase := map[string]string{}
	for path := range strings.SplitSeq(string(files), "\x00") {
		if part := refusedInAModule.FindString(path); part != "" {
			t.Errorf("%s: Go refuses %q in the name of a module's file; rename it", path, part)
		}
		lower := strings.ToLower(path)
		if other, taken := byLowerCase[lower]; taken && other != path {
			t.Errorf("%s differs from %s only in case; rename it", path, other)
		}
		byLowerCase[lower] = path
	}
}
