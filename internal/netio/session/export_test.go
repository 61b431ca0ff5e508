package session

import (
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"hopwire/internal/domain/message"
)

// The tests that need a codec use OpenWire's. Package wire imports this one, so they are external,
// and see the internals through this file.
const (
	CloseTimeout = closeTimeout
	CloseLinger  = closeLinger
	ReadAhead    = readAhead
	SetupBatches = setupBatches
	ItemBytes    = itemBytes
	SlowBytes    = slowBytes

	MaxQueuedBytes = maxQueuedBytes
	MaxGrownStacks = maxGrownStacks
)

func (s *Session) Hub() *Hub                { return s.cfg.Hub }
func (s *Session) PeerLost(err error)       { s.peerLost(err) }
func (s *Session) Closed() bool             { return s.closed }
func (s *Session) UnsentMessages() int64    { return s.unsent[messages].Load() }
func (s *Session) UnsentAnswers() int64     { return s.unsent[answers].Load() }
func (s *Session) UnsentForwards() int64    { return s.unsent[forwards].Load() }
func (h *Hub) PreLoginBytes() *atomic.Int64 { return &h.preLoginBytes }
func (h *Hub) GrownStacks() *atomic.Int32   { return &h.grownStacks }
func (h *Hub) QueuedBytes() *atomic.Int64   { return &h.pressure.queuedBytes }

// OtherFrame stands for a large frame that another session of the hub is reading.
func (h *Hub) OtherFrame() (frame FrameBudget, release func()) {
	r, _, _ := newReserver(&h.frames)
	return r, func() { h.frames.release(r.detach()) }
}

func TestTheEstimatesCoverTheSizeOfItems(t *testing.T) {
	if size := 2 * unsafe.Sizeof(item{}); itemBytes < size {
		t.Errorf("an item takes %d bytes in a growing list and is counted as %d", size, itemBytes)
	}
	if size := unsafe.Sizeof(message.Message{}); messageBytes < size {
		t.Errorf("a message takes %d bytes and is counted as %d", size, messageBytes)
	}
	if size := unsafe.Sizeof(message.Response{}); commandBytes < size {
		t.Errorf("a response takes %d bytes and is counted as %d", size, commandBytes)
	}
}

func (s *Session) Finished() bool { return s.finished }

func (s *Session) CloseOverdue() { s.closeOverdue() }

func (s *Session) CloseTimers() map[string]*time.Timer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return map[string]*time.Timer{"closeTimeout": s.closeTimer, "closeLinger": s.lingerTimer}
}

// AwaitsBatch reports whether the reader has used up its batches.
func (s *Session) AwaitsBatch() bool { return len(s.free) == 0 && !s.conn.Listening() }
