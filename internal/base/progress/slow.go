package progress

import "time"

const (
	// A piece of work is slow if it takes slowWork, plus the time for its bytes at slowBytesPerSecond.
	// The writes of a rotating disk under load stay below both.
	slowWork           = 100 * time.Millisecond
	slowBytesPerSecond = 10 << 20

	// A kind of work is slow if most of its last keptPieces within maxAge were slow, and at least
	// minSlowPieces. A few delays are normal.
	keptPieces    = 16
	maxAge        = 5 * time.Minute
	minSlowPieces = 5
)

// recentWork has the last pieces of work that have succeeded.
type recentWork struct {
	pieces [keptPieces]endedWork
	count  int // of all pieces
}

type endedWork struct {
	Work
	took time.Duration
}

func (r *recentWork) add(w Work, now time.Duration) {
	r.pieces[r.count%keptPieces] = endedWork{w, now - w.began}
	r.count++
}

// Slow returns how long a piece of work takes if that is slow for a disk, and otherwise 0. One
// piece that has been running for the limit is enough. Slow work is not stuck.
func (m *Meter) Slow(now time.Duration) time.Duration {
	if len(m.running) > 0 {
		if w := m.running[0]; now-w.began >= m.limit()+w.timeAt(slowBytesPerSecond) {
			return now - w.began
		}
	}
	var recent, slow int
	var total time.Duration
	for _, w := range m.recent.pieces[:min(m.recent.count, keptPieces)] {
		if now-w.began > maxAge {
			continue
		}
		recent++
		if w.took >= slowWork+w.timeAt(slowBytesPerSecond) {
			slow++
			total += w.took
		}
	}
	if slow < minSlowPieces || 2*slow <= recent {
		return 0
	}
	return total / time.Duration(slow)
}
