package progress

import (
	"cmp"
	"slices"
	"time"
)

// DefaultLimit is the default of Meter.Limit.
const DefaultLimit = 5 * time.Second

const (
	// leastBytesPerSecond is the rate at which large work must move. The time for its bytes at this
	// rate is added to the limit.
	leastBytesPerSecond = 1 << 20

	// Work is failing after minFailures errors that span the limit, if each has followed the previous
	// error within failureGap. Successes in between do not count, because one unreadable sector fails
	// only the reads that need it.
	minFailures = 3
	failureGap  = 10 * time.Second

	// Work recovers for firstRecovery after a fault, and twice as long after each further fault.
	firstRecovery = 10 * time.Second
	maxRecovery   = 160 * time.Second
	// faultMemory is the time without a fault after which the earlier faults are forgotten.
	faultMemory = 10 * time.Minute
)

// State says whether a kind of work advances.
type State string

// The states.
const (
	Sound      State = ""           // the work advances, or there is none
	Stalled    State = "stalled"    // work waits, and nothing has advanced for the limit
	Failing    State = "failing"    // work has kept ending with errors for the limit
	Recovering State = "recovering" // it was stalled or failing a short time ago
)

// Health is the judgement of one kind of work. The zero value is sound.
type Health struct {
	State State
	// For is the time since stalled work last advanced, since the first error of failing work, or
	// since the end of the fault of recovering work.
	For time.Duration
	// Faults counts how often the work has stalled or begun to fail, including the present fault. The
	// count starts again after ten minutes without a fault.
	Faults int
	// Err is the last error of failing work, and otherwise nil.
	Err error
}

// IsStuck reports whether the work is stalled or failing now.
func (h Health) IsStuck() bool { return h.State == Stalled || h.State == Failing }

// IsSound reports whether the work is neither stuck nor recovering.
func (h Health) IsSound() bool { return h.State == Sound }

// Meter watches one kind of work. Its zero value is ready for use.
//
// A caller that sees each piece of work uses Begin and End. A caller that can only look at the
// work from time to time uses Observe instead.
type Meter struct {
	// Limit is how long work may wait or fail before it is stuck. The default is DefaultLimit.
	Limit time.Duration

	running  []Work // oldest first
	waiting  bool   // according to Observe
	advanced time.Duration
	failures failures
	recent   recentWork

	stuck, stalled bool // at the last call
	faults         int
	faultEnd       time.Duration // when the last fault ended
}

// Work is a piece of work that has begun.
type Work struct {
	began time.Duration
	bytes int64
}

// failures is a series of errors.
type failures struct {
	count       int
	first, last time.Duration
	err         error
}

// Begin notes the start of a piece of work that moves so many bytes. Several pieces may run at
// once, and end in any order.
func (m *Meter) Begin(now time.Duration, bytes int64) Work {
	if !m.hasWork() {
		m.advanced = now
	}
	w := Work{began: now, bytes: bytes}
	m.running = append(m.running, w)
	return w
}

// End notes the end of a piece of work. err is nil unless the machine is to blame for its failure.
func (m *Meter) End(now time.Duration, w Work, err error) {
	m.Advance(now)
	if i := slices.Index(m.running, w); i >= 0 {
		m.running = slices.Delete(m.running, i, i+1)
	}
	if err != nil {
		m.Fail(now, err)
		return
	}
	m.recent.add(w, now)
}

// Advance notes that the work has moved, for example by a part of a large transfer.
func (m *Meter) Advance(now time.Duration) {
	m.update(now)
	m.advanced = now
	m.update(now)
}

// Observe notes whether work is waiting now. Call Advance whenever that work moves.
func (m *Meter) Observe(now time.Duration, waiting bool) {
	m.update(now)
	if !m.hasWork() {
		m.advanced = now
	}
	m.waiting = waiting
	m.update(now)
}

// Fail notes an error of work that had no Begin.
func (m *Meter) Fail(now time.Duration, err error) {
	m.update(now)
	f := &m.failures
	if f.count == 0 || now-f.last >= failureGap {
		*f = failures{first: now}
	}
	f.count++
	f.last = now
	f.err = err
	m.update(now)
}

// Health judges the work.
func (m *Meter) Health(now time.Duration) Health {
	m.update(now)
	h := Health{Faults: m.faults}
	switch {
	case m.isStalled(now):
		h.State = Stalled
		h.For = now - m.advanced
	case m.isFailing(now):
		h.State = Failing
		h.For = now - m.failures.first
		h.Err = m.failures.err
	case m.faults > 0 && now-m.faultEnd < m.recovery():
		h.State = Recovering
		h.For = now - m.faultEnd
	}
	return h
}

// update counts a fault that has begun since the last call, and notes the end of one.
func (m *Meter) update(now time.Duration) {
	stalled := m.isStalled(now)
	stuck := stalled || m.isFailing(now)
	if m.stuck && !stuck {
		m.faultEnd = now
		if !m.stalled {
			// A stall ends in a call, but a series of errors may have ended long before this call.
			m.faultEnd = m.failures.last + failureGap
		}
	}
	if !m.stuck && now-m.faultEnd >= faultMemory {
		m.faults = 0
	}
	if stuck && !m.stuck {
		m.faults++
	}
	m.stuck = stuck
	m.stalled = stalled
}

func (m *Meter) hasWork() bool { return m.waiting || len(m.running) > 0 }

func (m *Meter) limit() time.Duration { return cmp.Or(m.Limit, DefaultLimit) }

func (m *Meter) isStalled(now time.Duration) bool {
	limit := m.limit()
	if len(m.running) > 0 {
		limit += m.running[0].timeAt(leastBytesPerSecond)
	}
	return m.hasWork() && now-m.advanced >= limit
}

func (m *Meter) isFailing(now time.Duration) bool {
	f := &m.failures
	return f.count >= minFailures && f.last-f.first >= m.limit() && now-f.last < failureGap
}

// recovery returns for how long the work recovers from its last fault.
func (m *Meter) recovery() time.Duration {
	const maxDoublings = 8 // more than maxRecovery needs, and too few to overflow
	return min(firstRecovery<<min(m.faults-1, maxDoublings), maxRecovery)
}

// timeAt returns how long the work's bytes take at a rate.
func (w Work) timeAt(bytesPerSecond time.Duration) time.Duration {
	return time.Duration(w.bytes) * (time.Second / bytesPerSecond)
}
