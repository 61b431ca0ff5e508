package need

import (
	"os"
	"testing"
)

// Quick reports whether slow tests are left out: HOPWIRE_QUICK is set, as `make test` does.
func Quick() bool { return os.Getenv("HOPWIRE_QUICK") != "" }

// Slow marks a test that takes several seconds. `make test` skips it; `make test-slow` and a plain
// `go test` run it.
func Slow(t testing.TB) {
	t.Helper()
	if Quick() {
		t.Skipf("need.Slow: a slow test; to run it: make test-all")
	}
}

// Long marks a test that is too long to repeat with the race detector. It is skipped by -short,
// which `make race` sets.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skipf("need.Long: -short leaves it out; to run it: make test-all")
	}
}

// Idle marks a test that limits how long something may take. It is skipped if HOPWIRE_BUSY is set,
// as by every target that runs several packages at once. `make test-timed` runs it.
func Idle(t testing.TB) {
	t.Helper()
	if os.Getenv("HOPWIRE_BUSY") != "" {
		t.Skipf("need.Idle: a timed test; to run it: make test-timed")
	}
}

// Request marks a measurement or a tool in the form of a test. It is skipped, even in CI, unless
// it was requested; how names the command or variable that does so.
func Request(t testing.TB, requested bool, how string) {
	t.Helper()
	if !requested {
		t.Skipf("need.Request: it runs only on request: %s", how)
	}
}

// NotApplicable skips a case of a table for which the rule under test does not hold, such as one
// about two ActiveMQ brokers. The reason must not depend on the machine.
func NotApplicable(t testing.TB, why string) {
	t.Helper()
	t.Skipf("need.NotApplicable: %s", why)
}
