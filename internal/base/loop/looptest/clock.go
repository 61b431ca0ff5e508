// Package looptest has a manual clock for tests of code that runs on a loop.
package looptest

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
)

// Clock has the clocks and timers of a [loop.Env]. Its time passes only when the test moves it. A
// test embeds it, and adds Soon and Rand if the code needs them. The zero value is ready to use.
type Clock struct {
	// Now is the monotonic time. If a test moves it forward directly, no timer runs, as if the loop
	// were busy for that long.
	Now time.Duration

	timers  []*timer // the pending ones, by their time and then in the order of their start
	stopped int
}

type timer struct {
	clock *Clock
	at    time.Duration
	f     func()
}

func (t *timer) Stop() {
	if t.clock.remove(t) {
		t.clock.stopped++
	}
}

// remove reports whether the timer was pending.
func (c *Clock) remove(t *timer) bool {
	i := slices.Index(c.timers, t)
	if i >= 0 {
		c.timers = slices.Delete(c.timers, i, i+1)
	}
	return i >= 0
}

// Wall returns Now in milliseconds.
func (c *Clock) Wall() int64 { return c.Now.Milliseconds() }

// Mono returns Now.
func (c *Clock) Mono() time.Duration { return c.Now }

// Look returns Now.
func (c *Clock) Look() time.Duration { return c.Now }

// After starts a timer, which Advance or Step runs.
func (c *Clock) After(d time.Duration, f func()) loop.Timer {
	t := &timer{clock: c, at: c.Now + max(0, d), f: f}
	i := len(c.timers)
	for i > 0 && c.timers[i-1].at > t.at {
		i--
	}
	c.timers = slices.Insert(c.timers, i, t)
	return t
}

// Pending returns the number of timers that have neither run nor been stopped.
func (c *Clock) Pending() int { return len(c.timers) }

// Stopped returns the number of timers that were stopped before they ran.
func (c *Clock) Stopped() int { return c.stopped }

// RunDue runs the timers that are due now. Unlike Advance, it runs no timer that they start.
func (c *Clock) RunDue() {
	for _, t := range slices.Clone(c.timers) {
		if t.at <= c.Now && c.remove(t) {
			t.f()
		}
	}
}

// Step moves the clock to the next timer, and runs that timer. It panics if none is pending.
func (c *Clock) Step() {
	t := c.timers[0]
	c.timers = c.timers[1:]
	c.Now = max(c.Now, t.at)
	t.f()
}

// Advance moves the clock by d, and runs each timer at its time.
func (c *Clock) Advance(d time.Duration) { c.AdvanceWith(d, func() {}) }

// AdvanceWith is Advance for a test with further queues of work. It calls settle after each timer.
func (c *Clock) AdvanceWith(d time.Duration, settle func()) {
	end := c.Now + d
	for len(c.timers) > 0 && c.timers[0].at <= end {
		c.Step()
		settle()
	}
	c.Now = end
}
