package clientrelay

import (
	"log/slog"
	"sync"
	"time"
)

// warningPeriod is the least time between two warnings. Any client can cause one.
const warningPeriod = time.Minute

// warnings logs why clients are not relayed. It is safe for concurrent use.
type warnings struct {
	log *slog.Logger

	mu       sync.Mutex
	last     time.Time
	unlogged int
}

// notRelayed logs a failure, unless one was logged lately. other is the member at the other end.
func (w *warnings) notRelayed(other string, why error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unlogged++
	if time.Since(w.last) < warningPeriod {
		return
	}
	w.log.Warn("a client could not be relayed", "member", other, "error", why.Error(),
		"count", w.unlogged)
	w.last = time.Now()
	w.unlogged = 0
}
