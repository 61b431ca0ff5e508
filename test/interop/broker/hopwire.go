package broker

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// hopwire is the command of this tree's own broker.
func (b *Broker) hopwire() *exec.Cmd {
	b.t.Helper()
	builder := buildTested
	switch {
	case b.kind == Base:
		builder = func() (string, error) { return exec.LookPath(os.Getenv("HOPWIRE_BASE")) }
	case b.o.Bench:
		builder = buildPlain
	}
	binary, err := builder()
	if err != nil {
		b.t.Fatal(err)
	}
	args := []string{"start"}
	if b.o.Compat != 0 {
		args = append(args, fmt.Sprintf("--compat=%d", b.o.Compat))
	}
	cmd := exec.Command(binary, append(args, filepath.Join(b.dir, "activemq.xml"))...)
	cmd.Dir = b.dir
	return cmd
}

// Command is a command line of the tested hopwire binary, to be run by the caller.
func Command(t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	binary, err := buildTested()
	if err != nil {
		t.Fatal(err)
	}
	return exec.Command(binary, args...)
}

// The hopwire binary is built at most once in this process, with heavy assertions or as
// `make build` does.
var (
	buildTested = sync.OnceValues(func() (string, error) {
		return build("test", "-tags=invariants")
	})
	buildPlain = sync.OnceValues(func() (string, error) {
		return build("bench", "-trimpath", "CGO_ENABLED=0")
	})
)

// build makes a binary in the tree's folder bin. It is moved into place, so that test processes
// beside this one may do the same.
func build(name, flag string, env ...string) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	binary := filepath.Join(root, "bin", "hopwire-"+name)
	fresh := fmt.Sprintf("%s-%d", binary, os.Getpid())
	cmd := exec.Command("go", "build", flag, "-o", fresh, "./cmd/hopwire")
	cmd.Dir, cmd.Env = root, append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build ./cmd/hopwire: %w\n%s", err, out)
	}
	return binary, os.Rename(fresh, binary)
}

// moduleRoot is the folder with the go.mod of the tree in which the test runs.
func moduleRoot() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("no go.mod above %s", start)
		}
	}
}
