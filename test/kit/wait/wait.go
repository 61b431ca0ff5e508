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

const (
	pause    = 20 * time.Millisecond  // the polling interval
	maxPause = 500 * time.Millisecond // the longest interval of Sparingly
)

// For calls look until it reports done. After within, it fails the test with what and the last
// value of saw. It must be called from the test's own goroutine.
func For(t testing.TB, within time.Duration, what string, look func() (saw string, done bool)) {
	t.Helper()
	tick := time.Tick(pause)
	poll(t, within, what, look, func() <-chan time.Time { return tick })
}

// Sparingly is like For, for a costly look, such as one that runs a command. For would repeat such
// a look without a break, and so take a whole processor for as long as the test waits. After each
// look, Sparingly pauses for a quarter of the time that it has waited, so a quick result is still
// seen soon. It may miss a state that lasts less than a second.
func Sparingly(t testing.TB, within time.Duration, what string,
	look func() (saw string, done bool)) {
	t.Helper()
	began := time.Now()
	poll(t, within, what, look, func() <-chan time.Time {
		return time.After(min(max(pause, time.Since(began)/4), maxPause))
	})
}

// poll calls look until it reports done. After each look it waits for a channel from next.
func poll(t testing.TB, within time.Duration, what string, look func() (saw string, done bool),
	next func() <-chan time.Time) {
	t.Helper()
	deadline := time.After(within)
	for {
		saw, done := look()
		if done {
			return
		}
		select {
		case <-deadline:
			t.Fatalf("after %v still not %s: %s", within, what, saw)
		case <-next():
		}
	}
}
