package session

import (
	"net"
	"slices"
	"sync/atomic"
	"time"
)

// A session reads ahead, and a read of 64 KiB can decode to megabytes of small messages. That is
// fast for a few busy sessions, but a thousand of them would fill any memory. So the hub makes all
// sessions read with restraint while the loop is far behind, or while the broker is crowded with
// sends that it cannot take yet.

const (
	// maxQueuedBytes is the estimated memory of all batches that wait for the loop, from which
	// sessions no longer read ahead.
	maxQueuedBytes = 16 << 20
	// batchBytes is the estimate for the bodies in a batch. Large frames have their own budget.
	batchBytes = 16 << 10
	// gatePoll is how often the handlers that have refused a large frame are asked again.
	gatePoll = 10 * time.Millisecond
)

// FrameGate is a Handler that decides whether its session reads large frames while the broker is
// crowded; see Hub.WatchCrowding.
type FrameGate interface {
	// AdmitsLargeFrame is called on the loop, again and again until it returns true.
	AdmitsLargeFrame() bool
}

// pressure is the state of a hub by which readers restrain themselves.
type pressure struct {
	queuedBytes atomic.Int64 // of the batches that the loop has not handled yet
	crowded     atomic.Bool
	gatedCount  atomic.Int64 // len(gated), for other goroutines
	gated       []gatedFrame // owned by the loop; in order of arrival
}

// gatedFrame is a large frame that its session's FrameGate has refused.
type gatedFrame struct {
	s      *Session
	opened chan<- struct{}
}

// WatchCrowding makes the hub call crowded at the end of each loop iteration. While that returns
// true, each session waits for the loop after each message, and asks its FrameGate before it takes
// memory for a large one. Call it before the loop runs.
func (h *Hub) WatchCrowding(crowded func() bool) {
	h.loop.OnIteration(func() {
		// All readers load the flag, so it is written only when it changes.
		if now := crowded(); now != h.pressure.crowded.Load() {
			h.pressure.crowded.Store(now)
		}
	})
}

// restrains reports whether sessions must pass one message at a time to the loop.
func (p *pressure) restrains() bool {
	return p.crowded.Load() || p.queuedBytes.Load() >= maxQueuedBytes
}

// Restrained reports whether a Reader should end its batch after the first message, and keep the
// rest of its input undecoded.
func (st *Stream) Restrained() bool { return st.s.cfg.Hub.pressure.restrains() }

// askGate asks the session's FrameGate whether a large frame may be read. It returns nil if so, and
// otherwise a channel that is closed when it is worth asking again. The reader calls it.
func (s *Session) askGate() (<-chan struct{}, error) {
	hub := s.cfg.Hub
	if !hub.pressure.crowded.Load() {
		return nil, nil
	}
	answer := make(chan chan struct{}, 1)
	if !hub.loop.Post(func() { answer <- hub.gate(s) }) {
		return nil, errLoopGone
	}
	s.conn.Hold(true)
	defer s.conn.Hold(false)
	select {
	case opened := <-answer:
		return opened, nil
	case <-s.connClosed:
		return nil, net.ErrClosed
	}
}

// gate is the loop's part of askGate.
func (h *Hub) gate(s *Session) (opened chan struct{}) {
	if s.admitsLargeFrame() {
		return nil
	}
	p := &h.pressure
	if len(p.gated) == 0 {
		h.loop.After(gatePoll, h.pollGates)
	}
	opened = make(chan struct{})
	p.gated = append(p.gated, gatedFrame{s, opened})
	p.gatedCount.Store(int64(len(p.gated)))
	return opened
}

// pollGates wakes the readers whose frames would be admitted now.
func (h *Hub) pollGates() {
	p := &h.pressure
	p.gated = slices.DeleteFunc(p.gated, func(f gatedFrame) bool {
		admitted := f.s.admitsLargeFrame()
		if admitted {
			close(f.opened)
		}
		return admitted
	})
	p.gatedCount.Store(int64(len(p.gated)))
	if len(p.gated) > 0 {
		h.loop.After(gatePoll, h.pollGates)
	}
}

func (s *Session) admitsLargeFrame() bool {
	gate, hasGate := s.cfg.Handler.(FrameGate)
	// A session that ends must read on to see its peer close.
	return !hasGate || s.closed || s.finished || s.isDraining() || gate.AdmitsLargeFrame()
}
