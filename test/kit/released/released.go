// Package released builds the executable of the last release from the repository's history.
package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// The last release, which is the only one that this tree promises to run beside.
const (
	Version = "0.10.0"
	Commit  = "a5e752235c1e49248062d396c9f4852c9b352686"
)

// building keeps parallel tests from building the release twice.
var building sync.Mutex

// Binary returns the release's executable, and builds it if the cache lacks it.
func Binary(t *testing.T) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	dir := filepath.Join(need.Cache(), "releases", Commit)
	binary := filepath.Join(dir, "hopwire")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	clone := need.Commit(t, Commit)

	// Another process may be building too, so the finished file is renamed into place.
	must.OK(t, os.MkdirAll(dir, 0o755))
	source, err := os.MkdirTemp(dir, "source")
	must.OK(t, err)
	defer os.RemoveAll(source)
	archive := filepath.Join(source, "source.tar")
	run(t, clone, "git", "archive", "--output", archive, Commit)
	run(t, source, "tar", "-xf", archive)
	// With the flags of `make build`, every unchanged package comes from Go's build cache.
	run(t, source, "env", "CGO_ENABLED=0", "GOWORK=off", "go", "build", "-trimpath", "-buildvcs=false",
		"-ldflags=-X hopwire/internal/cli.releaseCommit="+Commit, "-o", "bin/", "./cmd/hopwire")
	must.OK(t, os.Rename(filepath.Join(source, "bin", "hopwire"), binary))
	return binary
}

func run(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}
