package session

import (
	"math"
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
// While others wait and their line stands still, a frame that arrives too slowly loses its
// connection. Otherwise a peer that sends a byte a minute could hold the memory for ever.
type frameBudget struct {
	mu        sync.Mutex
	limit     int64 // of used; 0 is no limit
	used      int64 // bytes reserved from the main pool
	smallUsed int64 // bytes reserved from the pool for small frames
	reading   map[*reservation]bool
	waiting   []*reservation
	overdraft *reservation // the one frame that may exceed the limit
	slowTimer *time.Timer
	lastFirst *reservation // the first of waiting at the last check, unless it was served since
	waits     int64        // frames that had to wait, since the start
	slow      int64        // connections closed for being too slow
}

// reservation is the memory that one frame holds of the budget.
type reservation struct {
	size         int64 // of the whole frame
	held, want   int64
	heldSmall    int64 // the part of held that is from the pool for small frames
	lastReceived int64 // received at the last check; -1 before the first
	isKept       bool  // it outlasts batches, for a body that arrives in pieces
	waited       bool
	overdrawn    bool          // it is the budget's overdraft
	granted      chan struct{} // closed when the pending request is granted
	received     atomic.Int64
	fail         func(error)
	isPaused     *atomic.Bool // frameReserver.isPaused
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
	b := &h.frames
	b.mu.Lock()
	defer b.mu.Unlock()
	waiting := len(b.waiting) + int(h.pressure.gatedCount.Load())
	return FrameStats{Bytes: b.used + b.smallUsed, LimitBytes: b.limit, Waiting: waiting,
		Waited: b.waits, Slow: b.slow}
}

// request reserves n more bytes for a frame of size bytes. It returns nil if they were granted at
// once, and otherwise a channel that is closed when they are.
func (b *frameBudget) request(r *reservation, n, size int64) <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reading == nil {
		b.reading = map[*reservation]bool{}
	}
	b.reading[r] = true
	r.want, r.size = n, size
	if b.grantSmall(r) {
		return nil
	}
	if r == b.overdraft || len(b.waiting) == 0 && b.fits(r) {
		b.grant(r)
		return nil
	}
	granted := make(chan struct{})
	r.granted = granted
	b.waiting = append(b.waiting, r)
	b.advance()
	if r.granted != nil {
		b.countWait(r)
	}
	return granted
}

func (b *frameBudget) countWait(r *reservation) {
	if !r.waited {
		r.waited = true
		b.waits++
	}
}

// giveBack undoes the last grant, of n bytes, of which small were from the pool for small frames.
// The frame's progress is not checked until its next request.
func (b *frameBudget) giveBack(r *reservation, n, small int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.reading, r)
	b.countWait(r)
	b.used -= n - small
	b.smallUsed -= small
	r.held -= n
	r.heldSmall -= small
	if b.overdraft == r {
		b.overdraft = nil
		r.overdrawn = false
	}
	b.advance()
}

func (b *frameBudget) fits(r *reservation) bool { return b.limit == 0 || b.used+r.want <= b.limit }

func (b *frameBudget) grant(r *reservation) {
	b.used += r.want
	r.complete()
}

// isSmall reports whether the pending request may be served from the pool for small frames.
func (b *frameBudget) isSmall(r *reservation) bool {
	return r.size <= smallFrame && r.want <= b.limit/smallShare
}

// grantSmall serves the pending request from the pool for small frames, if it can.
func (b *frameBudget) grantSmall(r *reservation) bool {
	if !b.isSmall(r) || b.smallUsed+r.want > b.limit/smallShare {
		return false
	}
	b.smallUsed += r.want
	r.heldSmall += r.want
	r.complete()
	return true
}

// complete records that the pending request was granted, and wakes the reader.
func (r *reservation) complete() {
	r.held += r.want
	r.want = 0
	// Each piece of a body is a request, so only a wait excuses such a body from the next check.
	if !r.isKept || r.granted != nil {
		r.lastReceived = -1
	}
	if r.granted != nil {
		close(r.granted)
		r.granted = nil
	}
}

// advance grants the waiting requests that fit either pool, and lets one more exceed the limit. It
// runs the timer for slow frames only while requests wait.
func (b *frameBudget) advance() {
	b.waiting = slices.DeleteFunc(b.waiting, b.grantSmall)
	for len(b.waiting) > 0 {
		r := b.waiting[0]
		if !b.fits(r) {
			if b.overdraft != nil {
				break
			}
			b.overdraft = r
			r.overdrawn = true
		}
		b.waiting = slices.Delete(b.waiting, 0, 1)
		b.lastFirst = nil
		b.grant(r)
	}
	switch {
	case len(b.waiting) == 0 && b.slowTimer != nil:
		b.slowTimer.Stop()
		b.slowTimer = nil
		for r := range b.reading {
			r.lastReceived = -1
		}
	case len(b.waiting) > 0 && b.slowTimer == nil:
		b.slowTimer = time.AfterFunc(slowCheck, b.closeSlow)
	}
}

// closeSlow closes the connections of frames that arrive too slowly while others wait for their
// memory. Memory from the pool for small frames counts only if a small frame waits.
func (b *frameBudget) closeSlow() {
	var slow []func()
	b.mu.Lock()
	if b.slowTimer != nil {
		b.slowTimer.Reset(slowCheck)
		smallWaits := slices.ContainsFunc(b.waiting, b.isSmall)
		// In a burst the network drops packets, and some senders pause for many seconds. They do no
		// harm while the other frames make room.
		standsStill := b.waiting[0] == b.lastFirst
		b.lastFirst = b.waiting[0]
		for r := range b.reading {
			// A whole frame is read to its end during a pause, but the next piece of a body is not.
			if r.isKept && r.isPaused.Load() {
				r.lastReceived = -1
				continue
			}
			received, least := r.received.Load(), max(slowBytes, r.held/slowShare)
			waitedFor := standsStill && (r.held > r.heldSmall || smallWaits)
			if waitedFor && r.want == 0 && r.lastReceived >= 0 && received-r.lastReceived < least {
				slow = append(slow, func() {
					err := message.Errorf(message.Limit, "%s: a large frame arrives too slowly (%d bytes"+
						" so far, fewer than %d in the last %v) while other connections wait for its memory",
						message.FrameSlow, received, least, slowCheck)
					r.fail(message.WithReason(message.FrameSlow, err))
				})
				b.slow++
				delete(b.reading, r) // report it only once
			}
			r.lastReceived = received
		}
	}
	b.mu.Unlock()
	for _, end := range slow {
		end()
	}
}

// arrived records that the frame is complete, which ends the checks of its progress.
func (b *frameBudget) arrived(r *reservation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.reading, r)
}

// setKept sets reservation.isKept.
func (b *frameBudget) setKept(r *reservation, isKept bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r.isKept = isKept
}

// split moves all but kept bytes of a reservation into a new one. It returns nil if there are no
// others.
func (b *frameBudget) split(r *reservation, kept int64) *reservation {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.held <= kept {
		return nil
	}
	rest := &reservation{held: r.held - kept, heldSmall: min(r.heldSmall, r.held-kept)}
	r.held = kept
	r.heldSmall -= rest.heldSmall
	return rest
}

// release returns a reservation's memory. r may be nil.
func (b *frameBudget) release(r *reservation) {
	if r == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.reading, r)
	if i := slices.Index(b.waiting, r); i >= 0 {
		b.waiting = slices.Delete(b.waiting, i, i+1)
	}
	b.used -= r.held - r.heldSmall
	b.smallUsed -= r.heldSmall
	r.held, r.heldSmall = 0, 0
	if b.overdraft == r {
		b.overdraft = nil
	}
	b.advance()
}

// frameReserver is one session's FrameBudget.
type frameReserver struct {
	budget     *frameBudget
	conn       *transport.Conn
	connClosed <-chan struct{}
	fail       func(error)
	gate       *Session     // whose FrameGate is asked; may be nil
	current    *reservation // of the current frame; nil unless it is large
	// keptBytes is the part of current that belongs to the pieces of a body. The frames that arrive
	// between the pieces use the same reservation. With a second one, a frame could wait for the
	// overdraft of its own session, which only later pieces can end.
	keptBytes int64
	isPaused  atomic.Bool // see Session.Hold
}

// Take implements FrameBudget. It asks the gate after each grant, because the broker may have
// become crowded while the frame waited for the budget.
func (b *frameReserver) Take(n, size int) error {
	if b.current == nil {
		b.current = &reservation{lastReceived: -1, fail: b.fail, isPaused: &b.isPaused}
	}
	r := b.current
	// The frame that exceeds the limit must finish, because no other can until then.
	mustFinish := r.overdrawn
	for {
		smallBefore := r.heldSmall
		err := b.await(b.budget.request(r, int64(n), int64(size)))
		if err != nil || mustFinish || b.gate == nil {
			return err
		}
		opened, err := b.gate.askGate()
		if opened == nil {
			return err
		}
		// The frames that the gate admits need the memory meanwhile.
		b.budget.giveBack(r, int64(n), r.heldSmall-smallBefore)
		if err := b.await(opened); err != nil {
			return err
		}
	}
}

// await waits until a channel is closed, unless it is nil.
func (b *frameReserver) await(done <-chan struct{}) error {
	if done == nil {
		return nil
	}
	b.conn.Hold(true)
	defer b.conn.Hold(false)
	select {
	case <-done:
		return nil
	case <-b.connClosed:
		return net.ErrClosed
	}
}

// Came implements FrameBudget. The frames between the pieces of a body are no progress of that
// body.
func (b *frameReserver) Came(n int) {
	if b.keptBytes == 0 {
		b.current.received.Add(int64(n))
	}
}

// keep implements Stream.KeepPieces.
func (b *frameReserver) keep(total int64) error {
	if more := total - b.keptBytes; more > 0 {
		// The body's size is not known yet, so it must not use the pool for small frames.
		if err := b.Take(int(more), math.MaxInt32); err != nil {
			return err
		}
		b.current.received.Add(more)
		if b.keptBytes == 0 {
			b.budget.setKept(b.current, true)
		}
	}
	b.keptBytes = total
	return nil
}

// endKeeping implements Stream.ReleasePieces.
func (b *frameReserver) endKeeping() { b.keptBytes = 0 }

// releaseAll releases the pieces of a body that the end of the session has left incomplete.
func (b *frameReserver) releaseAll() {
	b.endKeeping()
	b.budget.release(b.detach())
}

// detach returns the reservation of the frame just read, if any. The caller must release it.
func (b *frameReserver) detach() *reservation {
	r := b.current
	if b.keptBytes > 0 {
		return b.budget.split(r, b.keptBytes)
	}
	b.current = nil
	if r != nil {
		b.budget.arrived(r)
	}
	return r
}
