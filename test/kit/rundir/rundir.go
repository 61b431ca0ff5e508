// Package rundir gives each test its own registry of running brokers. Its commands then find
// neither the brokers of parallel tests nor those of the user.
package rundir

import (
	"os"
	"path"
	"sync"
	"testing"

	"hopwire/test/kit/need"
)

// variable is control.RegistryVariable. That package would link much of the broker into every test.
const variable = "HOPWIRE_RUNTIME_DIR"

var (
	inherited = location()

	mu   sync.Mutex
	dirs = map[string]string{} // by the name of a running test
)

// location returns the variables that decide where the registry is.
func location() [2]string { return [2]string{os.Getenv(variable), os.Getenv("TMPDIR")} }

// Of returns the registry of a test. A subtest shares that of its parent, if the parent has one
// already. It returns "" if the test has chosen a registry itself, with t.Setenv.
func Of(t testing.TB) string {
	t.Helper()
	if location() != inherited {
		return ""
	}
	mu.Lock()
	defer mu.Unlock()
	own := path.Clean(t.Name())
	for name := own; name != "."; name = path.Dir(name) {
		if dir, ok := dirs[name]; ok {
			return dir
		}
	}
	dirs[own] = need.ShortDir(t)
	t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		delete(dirs, own)
	})
	return dirs[own]
}

// Environ returns the environment for a process that uses the test's registry.
func Environ(t testing.TB) []string {
	t.Helper()
	if dir := Of(t); dir != "" {
		return append(os.Environ(), variable+"="+dir)
	}
	return os.Environ()
}

// Use makes this process use the test's registry, for a broker with a control socket that runs
// inside it. Such a test cannot be parallel.
func Use(t testing.TB) {
	t.Helper()
	if dir := Of(t); dir != "" {
		t.Setenv(variable, dir)
	}
}
