package broker

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"hopwire/test/kit/rundir"
)

// binary returns the path of a Hopwire broker's executable.
func (b *Broker) binary() (string, error) {
	switch {
	case b.kind == Base:
		return exec.LookPath(os.Getenv("HOPWIRE_BASE"))
	case b.o.Bench:
		return buildPlain()
	}
	return buildTested()
}

// hopwire returns the command for a Hopwire broker.
func (b *Broker) hopwire() *exec.Cmd {
	b.t.Helper()
	binary, err := b.binary()
	if err != nil {
		b.t.Fatal(err)
	}
	args := append([]string{"start"}, b.o.Flags...)
	if b.o.Compat != 0 {
		args = append(args, fmt.Sprintf("--compat=%d", b.o.Compat))
	}
	cmd := exec.Command(binary, append(args, filepath.Join(b.dir, "activemq.xml"))...)
	cmd.Dir = b.dir
	cmd.Env = append(rundir.Environ(b.t), b.o.Env...)
	return cmd
}

// Binary returns the path of the hopwire binary without assertions.
func Binary() (string, error) { return buildPlain() }

// Command returns a command that runs the hopwire binary under test, in the test's registry. The
// caller starts it.
func Command(t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	binary, err := buildTested()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, args...)
	cmd.Env = rundir.Environ(t)
	return cmd
}

// Each variant of the hopwire binary is built at most once per process: one with expensive
// assertions, and one without.
var (
	buildTested = sync.OnceValues(func() (string, error) {
		// Only a debugger reads DWARF, which takes a third of the linker's time.
		return build("test", "-w -X=hopwire/internal/store/disk.assertions=on")
	})
	buildPlain = sync.OnceValues(func() (string, error) {
		return build("plain", "")
	})
)

// build builds a binary into the module's bin directory, with these linker flags and HOPWIRE_PGO.
// It renames the file into place, because other test processes may be building it too.
func build(name, ldflags string) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	// Benchmarks name the release's profile. With it, every package has to be compiled again.
	pgo := cmp.Or(os.Getenv("HOPWIRE_PGO"), "off")
	if pgo != "off" {
		name += "-pgo"
	}
	binary := filepath.Join(root, "bin", "hopwire-"+name)
	fresh := fmt.Sprintf("%s-%d", binary, os.Getpid())
	_ = os.Link(binary, fresh) // if there is one that is up to date, go does not link again
	defer os.Remove(fresh)     // renaming a file to its own hard link does nothing
	cmd := exec.Command("go", "build", "-trimpath", "-ldflags="+ldflags, "-pgo="+pgo, "-o", fresh,
		"./cmd/hopwire")
	cmd.Dir, cmd.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build ./cmd/hopwire: %w\n%s", err, out)
	}
	if err := copyIfNew(fresh, binary); err != nil {
		return "", err
	}
	return binary, os.Rename(fresh, binary)
}

// copyIfNew replaces fresh with a copy of itself, unless it is the same file as old. Linux may hold
// the linker's output in larger pieces than an installed file, and a process then counts about 4 MB
// more as resident.
func copyIfNew(fresh, old string) error {
	a, err := os.Stat(fresh)
	if err != nil {
		return err
	}
	if b, err := os.Stat(old); err == nil && os.SameFile(a, b) {
		return nil
	}
	if runtime.GOOS != "linux" {
		return nil
	}
	copied := fresh + "-copy"
	if out, err := exec.Command("cp", fresh, copied).CombinedOutput(); err != nil {
		return fmt.Errorf("cp: %w\n%s", err, out)
	}
	return os.Rename(copied, fresh)
}

// moduleRoot returns the directory that has go.mod.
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
