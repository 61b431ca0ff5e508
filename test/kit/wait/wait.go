// Package wait lets a test poll for a condition that has no event to wait on. At the deadline the
// test fails with the last observed state.
package wait

import (
	"testing"
	"time"
)

// Timeout is how long a test waits for a result that must come. It only ends a test that has
// failed, so it allows for a very busy machine. A limit that is itself the assertion belongs in a
// test with need.Idle.
const Timeout = 2 * time.Minute

// pause is the polling interval.
const pause = 20 * time.Millisecond

// For calls look until it reports done. After within, it fails the test with what and the last
// value of saw. It must be called from the test's own goroutine.
func For(t testing.TB, within time.Duration, what string, look func() (saw string, done bool)) {
	t.Helper()
	deadline, tick := time.After(within), time.Tick(pause)
	for {
		saw, done := look()
		if done {
			return
		}
		select {
		case <-deadline:
			t.Fatalf("after %v still not %s: %s", within, what, saw)
		case <-tick:
		}
	}
}
