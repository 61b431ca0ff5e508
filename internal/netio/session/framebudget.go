package session

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

const (
	// slowCheck is how often the progress of large frames is checked while others wait for memory.
	slowCheck = 10 * time.Second
	// Between two checks a frame must receive slowBytes, or 1/slowShare of its reserved memory if that
	// is more. So no frame, however large, blocks others for more than a few minutes.
	slowBytes = 256 << 10
	slowShare = 30
	// Frames of up to smallFrame bytes have a separate pool, of 1/smallShare of the limit.
	smallFrame = 1 << 20
	smallShare = 4
)

// frameBudget limits the memory of large frames that the loop has not handled yet; after that the
// broker accounts for them. Memory is reserved piece by piece as a frame arrives, in order of
// request.
//
// Frames that each hold a part and wait for the rest would deadlock, so one frame at a time may
// exceed the limit: used <= limit + one frame. Small frames try a separate pool first, so that they
// need not wait for large ones.
//
// While others wait, a frame that arrives too slowly loses its connection. Otherwise a peer that
// sends a byte a minute could hold the memory for ever.
type frameBudget struct {
	mu        sync.Mutex
	limit     int64 // of used; 0 is no limit
	used      int64 // bytes reserved from the main pool
	smallUsed int64 // bytes reserved from the pool for small frames
	reading   map[*reservation]bool
	waiting   []*reservation
	overdraft *reservation // the one frame that may exceed the limit
	slowTimer *time.Timer
	waits     int64 // frames that had to wait, since the start
	slow      int64 // connections closed for being too slow
}

// reservation is the memory that one frame holds of the budget.
type reservation struct {
	size         int64 // of the whole frame
	held, want   int64
	heldSmall    int64 // the part of held that is from the pool for small frames
	lastReceived int64 // received at the last check; -1 before the first
	waited       bool
	granted      chan struct{} // closed when the pending request is granted
	received     atomic.Int64
	fail         func(error)
}

// FrameStats describes the large frames that are being read.
type FrameStats struct {
	Bytes      int64 // memory that they hold
	LimitBytes int64 // the limit of Bytes; 0 is none
	Waiting    int   // connections that are paused until memory is free
	Waited     int64 // frames that had to wait, since the start
	Slow       int64 // connections closed for being too slow while others waited
}

// LimitFrames limits the memory of large frames that are being read to n bytes; 0 is no limit. It
// must be called before the first session starts.
func (h *Hub) LimitFrames(n int64) { h.frames.limit = n }

// FrameStats returns the state of the budget for large frames. It may be called from any goroutine.
func (h *Hub) FrameStats() FrameStats {
	r := &h.frames
	r.mu.Lock()
	defer r.mu.Unlock()
	return FrameStats{Bytes: r.used + r.smallUsed, LimitBytes: r.limit, Waiting: len(r.waiting),
		Waited: r.waits, Slow: r.slow}
}

// request reserves n more bytes for a frame of size bytes. It returns nil if they were granted at
// once, and otherwise a channel that is closed when they are.
func (r *frameBudget) request(l *reservation, n, size int64) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reading == nil {
		r.reading = map[*reservation]bool{}
	}
	r.reading[l] = true
	l.want, l.size = n, size
	if r.grantSmall(l) {
		return nil
	}
	if l == r.overdraft || len(r.waiting) == 0 && r.fits(l) {
		r.grant(l)
		return nil
	}
	granted := make(chan struct{})
	l.granted = granted
	r.waiting = append(r.waiting, l)
	r.advance()
	if l.granted != nil && !l.waited {
		l.waited = true
		r.waits++
	}
	return granted
}

func (r *frameBudget) fits(l *reservation) bool { return r.limit == 0 || r.used+l.want <= r.limit }

func (r *frameBudget) grant(l *reservation) {
	r.used += l.want
	l.complete()
}

// isSmall reports whether the pending request may be served from the pool for small frames.
func (r *frameBudget) isSmall(l *reservation) bool {
	return l.size <= smallFrame && l.want <= r.limit/smallShare
}

// grantSmall serves the pending request from the pool for small frames, if it can.
func (r *frameBudget) grantSmall(l *reservation) bool {
	if !r.isSmall(l) || r.smallUsed+l.want > r.limit/smallShare {
		return false
	}
	r.smallUsed += l.want
	l.heldSmall += l.want
	l.complete()
	return true
}

// complete records that the pending request was granted, and wakes the reader.
func (l *reservation) complete() {
	l.held += l.want
	l.want, l.lastReceived = 0, -1
	if l.granted != nil {
		close(l.granted)
		l.granted = nil
	}
}

// advance grants the waiting requests that fit either pool, and lets one more exceed the limit. It
// runs the timer for slow frames only while requests wait.
func (r *frameBudget) advance() {
	r.waiting = slices.DeleteFunc(r.waiting, r.grantSmall)
	for len(r.waiting) > 0 {
		l := r.waiting[0]
		if !r.fits(l) {
			if r.overdraft != nil {
				break
			}
			r.overdraft = l
		}
		r.waiting = slices.Delete(r.waiting, 0, 1)
		r.grant(l)
	}
	switch {
	case len(r.waiting) == 0 && r.slowTimer != nil:
		r.slowTimer.Stop()
		r.slowTimer = nil
		for l := range r.reading {
			l.lastReceived = -1
		}
	case len(r.waiting) > 0 && r.slowTimer == nil:
		r.slowTimer = time.AfterFunc(slowCheck, r.closeSlow)
	}
}

// closeSlow closes the connections of frames that arrive too slowly while others wait for their
// memory. Memory from the pool for small frames counts only if a small frame waits.
func (r *frameBudget) closeSlow() {
	var slow []func()
	r.mu.Lock()
	if r.slowTimer != nil {
		r.slowTimer.Reset(slowCheck)
		smallWaits := slices.ContainsFunc(r.waiting, r.isSmall)
		for l := range r.reading {
			received, least := l.received.Load(), max(slowBytes, l.held/slowShare)
			waitedFor := l.held > l.heldSmall || smallWaits
			if waitedFor && l.want == 0 && l.lastReceived >= 0 && received-l.lastReceived < least {
				slow = append(slow, func() {
					l.fail(message.Errorf(message.Limit, "%s: a large frame arrives too slowly (%d bytes"+
						" so far, fewer than %d in the last %v) while other connections wait for its memory",
						message.FrameSlow, received, least,
						slowCheck))
				})
				r.slow++
				delete(r.reading, l) // report it only once
			}
			l.lastReceived = received
		}
	}
	r.mu.Unlock()
	for _, end := range slow {
		end()
	}
}

// arrived records that the frame is complete, which ends the checks of its progress.
func (r *frameBudget) arrived(l *reservation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.reading, l)
}

// release returns a reservation's memory. l may be nil.
func (r *frameBudget) release(l *reservation) {
	if l == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.reading, l)
	if i := slices.Index(r.waiting, l); i >= 0 {
		r.waiting = slices.Delete(r.waiting, i, i+1)
	}
	r.used -= l.held - l.heldSmall
	r.smallUsed -= l.heldSmall
	l.held, l.heldSmall = 0, 0
	if r.overdraft == l {
		r.overdraft = nil
	}
	r.advance()
}

// frameReserver is one session's FrameBudget.
type frameReserver struct {
	budget     *frameBudget
	conn       *transport.Conn
	connClosed <-chan struct{}
	fail       func(error)
	current    *reservation // of the current frame; nil unless it is large
}

// Take implements FrameBudget.
func (b *frameReserver) Take(n, size int) error {
	if b.current == nil {
		b.current = &reservation{lastReceived: -1, fail: b.fail}
	}
	granted := b.budget.request(b.current, int64(n), int64(size))
	if granted == nil {
		return nil
	}
	b.conn.Hold(true)
	defer b.conn.Hold(false)
	select {
	case <-granted:
		return nil
	case <-b.connClosed:
		return net.ErrClosed
	}
}

// Came implements FrameBudget.
func (b *frameReserver) Came(n int) { b.current.received.Add(int64(n)) }

// detach returns the reservation of the frame just read, if any. The caller must release it.
func (b *frameReserver) detach() *reservation {
	l := b.current
	b.current = nil
	if l != nil {
		b.budget.arrived(l)
	}
	return l
}
