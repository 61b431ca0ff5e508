// Package loop is the event loop that owns a broker's state. Events run one at a time and in order,
// so the core needs no locks. The core sees only [Env]. [Loop] implements it with the real clock,
// and the simulation has its own implementation.
//
// Events come from [Loop.Post]: a batch of decoded commands, a finished commit, a page that was
// read, a request on the control socket. One iteration runs up to 1,000 events, or those that it
// can begin within 1 ms. Then the [Loop.OnIteration] hooks dispatch the queues, hand one batch to
// the store and wake the writers. So a hundred commands from one read cost one dispatch, one commit
// and one write.
//
// Under load the loop runs on its own goroutine. When it is idle, a reader runs its batch itself
// with [Loop.Do], while the data is still in its CPU's cache.
//
// An event must never block. Slow work is requested with a callback that runs on the loop later.
package loop

import "time"

// Env is the core's only access to time and randomness. Its methods must be called on the loop, and
// the functions passed to it run there.
type Env interface {
	// Wall returns the time in ms since the epoch. It may jump in both directions. Both clocks stand
	// still during an event, unless Look is called.
	Wall() int64
	// Mono returns the time since the loop began. It never goes back and never jumps.
	Mono() time.Duration
	// Look refreshes both clocks and returns Mono. Long work calls it to check its time budget.
	Look() time.Duration
	// After runs f once after d, by the monotonic clock, unless the timer is stopped first.
	After(d time.Duration, f func()) Timer
	// Soon runs f after all events that are queued now. Long work uses it to continue in steps.
	Soon(f func())
	// Rand returns 64 random bits.
	Rand() uint64
}

// Timer is a pending After. Stop is idempotent, and f does not run after it.
type Timer interface{ Stop() }

// Stop stops the timer in a variable, if there is one, and clears the variable.
func Stop(t *Timer) {
	if *t != nil {
		(*t).Stop()
		*t = nil
	}
}
