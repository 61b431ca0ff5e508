package session

import (
	"sync"
	"time"
)

// Fence holds back the output of a hub's sessions while another broker may be the master. It is
// checked as the output is encoded, so that it also stops what the loop had queued before the
// process was frozen. Keep-alives pass, so that the clients wait.
type Fence struct {
	// Open reports whether output may be sent at this time. Any goroutine may call it.
	Open func(now time.Time) bool

	mu   sync.Mutex
	held map[*Session]struct{}
}

// SetFence gives the hub a fence. Call it before the first session starts.
func (h *Hub) SetFence(f *Fence) { h.fence = f }

// holds reports whether a session's output must wait for Release. f may be nil.
func (f *Fence) holds(s *Session, now time.Time) bool {
	if f == nil || f.Open(now) {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.Open(time.Now()) { // Release may have just run
		return false
	}
	if f.held == nil {
		f.held = map[*Session]struct{}{}
	}
	f.held[s] = struct{}{}
	return true
}

// forget removes a session that has ended. f may be nil.
func (f *Fence) forget(s *Session) {
	if f != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.held, s)
	}
}

// Release lets the held sessions try again. Call it, on any goroutine, when Open may have become
// true.
func (f *Fence) Release() {
	f.mu.Lock()
	held := f.held
	f.held = nil
	f.mu.Unlock()
	for s := range held {
		s.writer.Wake()
	}
}
