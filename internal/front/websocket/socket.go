package websocket

import (
	"context"
	"sync"

	"hopwire/internal/netio/transport"
)

// socket is the connection as the library sees it. It writes many messages with one system call,
// where the library would make one for each.
type socket struct {
	*transport.Conn

	mu        sync.Mutex // held while writing
	collected *[]byte    // nil unless output is collected
	ended     bool       // a close frame has been sent, so further frames are dropped

	pongMu  sync.Mutex
	writing bool   // from collect to the end of flush
	pong    []byte // the frame that answers the last ping received meanwhile
}

// The first bytes of frames.
const finalText, finalBinary, finalClose, finalPong = 0x81, 0x82, 0x88, 0x8a

// collectBytes is the most output that is collected.
const collectBytes = 64 << 10

var buffers = sync.Pool{New: func() any { return new(make([]byte, 0, collectBytes)) }}

// collect holds output back until flush.
func (s *socket) collect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.collected == nil {
		s.collected = buffers.Get().(*[]byte)
		s.pongMu.Lock()
		s.writing = true
		s.pongMu.Unlock()
	}
}

func (s *socket) Write(p []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return len(p), nil
	}
	// The library closes the socket right after a close frame. Data may look like one, which only
	// costs a write.
	b, urgent := s.collected, len(p) > 0 && p[0] == finalClose
	if b != nil && (urgent || len(*b)+len(p) > collectBytes) {
		err, *b = s.WriteAll(*b), (*b)[:0]
	}
	switch {
	case err != nil:
	case b == nil || urgent || len(p) > collectBytes:
		err = s.WriteAll(p)
	default:
		*b = append(*b, p...)
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// flush writes the collected output. It must be called between two messages.
func (s *socket) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.collected
	if b == nil {
		return nil
	}
	err := s.WriteAll(*b)
	s.collected, *b = nil, (*b)[:0]
	buffers.Put(b)

	s.pongMu.Lock()
	pong := s.pong
	s.writing, s.pong = false, nil
	s.pongMu.Unlock()
	if err != nil {
		return err
	}
	return s.WriteAll(pong)
}

// sendClose writes a close frame with the status 1000, normal closure. It must be called after
// flush.
func (s *socket) sendClose() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	return s.WriteAll([]byte{finalClose, 2, 0x03, 0xe8})
}

// onPing leaves a ping to the library, unless messages are being written: then flush answers it.
// The library would close the connection of a slow consumer whose pong has to wait.
func (s *socket) onPing(_ context.Context, payload []byte) bool {
	s.pongMu.Lock()
	defer s.pongMu.Unlock()
	if s.writing {
		s.pong = append([]byte{finalPong, byte(len(payload))}, payload...) // at most 125 bytes
	}
	return !s.writing
}
