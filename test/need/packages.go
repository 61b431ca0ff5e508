package need

import (
	"os/exec"
	"testing"
)

// PackageTool requires a program that reads packages: dpkg-deb or rpm.
func PackageTool(t testing.TB, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		require(t, "PackageTool", program+" is not in the PATH")
	}
}
