// Package released builds the executables of earlier releases from the repository's history.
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

// The last release, and the one before it.
const (
	LastVersion = "0.8.0"
	LastCommit  = "7a44ae854b8023cec15d0239e2cb11a3a7eac293"

	PreviousVersion = "0.7.0"
	PreviousCommit  = "f616abbc1b9b11f077c5243064cb00cf346f812c"
)

// Commit060 is release 0.6.0, the last without deployment records and without --all-brokers.
const Commit060 = "af603d9d1428c67c5845feae9091769a5c172969"

// building keeps parallel tests from building the same release.
var building sync.Mutex

// Binary returns a commit's executable, and builds it if the cache lacks it.
func Binary(t *testing.T, commit string) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	dir := filepath.Join(need.Cache(), "releases", commit)
	binary := filepath.Join(dir, "hopwire")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	clone := need.Commit(t, commit)

	// Another process may be building too, so the finished file is renamed into place.
	must.OK(t, os.MkdirAll(dir, 0o755))
	source, err := os.MkdirTemp(dir, "source")
	must.OK(t, err)
	defer os.RemoveAll(source)
	archive := filepath.Join(source, "source.tar")
	run(t, clone, "git", "archive", "--output", archive, commit)
	run(t, source, "tar", "-xf", archive)
	// With the flags of `make build`, every unchanged package comes from Go's build cache.
	run(t, source, "env", "CGO_ENABLED=0", "GOWORK=off", "go", "build", "-trimpath", "-buildvcs=false",
		"-ldflags=-X hopwire/internal/cli.releaseCommit="+commit, "-o", "bin/", "./cmd/hopwire")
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
