// Package latency judges whether a store's writes are slow, from the times that they take. It reads
// no clock: its caller passes the monotonic time.
package latency

import (
	"slices"
	"time"
)

const (
	// A write is slow if it takes slowWrite, plus the time for its bytes at slowBytesPerSecond. A
	// rotating disk under load stays below both.
	slowWrite          = 100 * time.Millisecond
	slowBytesPerSecond = 10 << 20
	// hangingWrite replaces slowWrite for a write that has not ended. One such write is enough.
	hangingWrite = 5 * time.Second

	// A store is slow if most of its last keptWrites within maxAge were slow, and at least
	// minSlowWrites. A few stalls are normal.
	keptWrites    = 16
	maxAge        = 5 * time.Minute
	minSlowWrites = 5
)

// Meter watches the writes of one store. Its zero value is ready for use.
type Meter struct {
	running []write // oldest first
	ended   [keptWrites]write
	count   int // of all writes that have ended
}

type write struct {
	began    time.Duration
	transfer time.Duration // the time that its bytes may take
	took     time.Duration
}

// Begin notes the start of a write.
func (m *Meter) Begin(now time.Duration, bytes int64) {
	transfer := time.Duration(bytes) * (time.Second / slowBytesPerSecond)
	m.running = append(m.running, write{began: now, transfer: transfer})
}

// End notes the end of the oldest write that has begun.
func (m *Meter) End(now time.Duration) {
	w := m.running[0]
	m.running = slices.Delete(m.running, 0, 1)
	w.took = now - w.began
	m.ended[m.count%keptWrites] = w
	m.count++
}

// Slow returns how long a write takes if the store is slow, and otherwise 0.
func (m *Meter) Slow(now time.Duration) time.Duration {
	if len(m.running) > 0 {
		if w := m.running[0]; now-w.began >= hangingWrite+w.transfer {
			return now - w.began
		}
	}
	var recent, slow int
	var total time.Duration
	for _, w := range m.ended[:min(m.count, keptWrites)] {
		if now-w.began > maxAge {
			continue
		}
		recent++
		if w.took >= slowWrite+w.transfer {
			slow++
			total += w.took
		}
	}
	if slow < minSlowWrites || 2*slow <= recent {
		return 0
	}
	return total / time.Duration(slow)
}
