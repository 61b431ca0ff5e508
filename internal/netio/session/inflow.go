package session

import (
	"context"

	"hopwire/internal/domain/message"
)

// DrainBytes is how much input Drain reads in spite of Hold. It exceeds what Linux buffers by
// default at both ends of a socket, so a peer that sends more had not closed the connection.
const DrainBytes = 16 << 20

// Inflow returns the state of the session's input, including the input that is still in the socket.
func (s *Session) Inflow() message.Inflow {
	in := s.conn.Inflow()
	select {
	case <-s.connClosed: // Handler.Down follows the batches that have been read
		in.Ended = true
	default:
	}
	// A reader that waits for input holds one token. Each further missing token belongs to a batch.
	hasBatches := len(s.free)+s.heldBatches < readAhead-1
	isReaderBusy := !s.held && !s.conn.Listening()
	in.Pending = in.Pending || hasBatches || isReaderBusy
	in.Paused = s.isPaused()
	return in
}

// AskRelay asks the member that relays the connection about the input in its own socket. If it
// returns true, it calls answer on the loop later.
func (s *Session) AskRelay(answer func(message.Inflow)) (asked bool) {
	ask := s.conn.RelayInflow()
	return ask != nil && s.cfg.Group.Go("query to a slave", func(ctx context.Context) error {
		in := ask(ctx)
		s.cfg.Hub.loop.Post(func() { answer(in) })
		return nil
	})
}

// Drain lets a session that is about to be closed read up to DrainBytes in spite of Hold, because
// the peer may take the messages in the socket for delivered. Further calls add no bytes.
func (s *Session) Drain() {
	if s.drainUntil == 0 {
		s.drainUntil = s.conn.BytesRead() + DrainBytes
	}
	if !s.isPaused() {
		s.returnBatches()
	}
}

// isPaused reports whether the reader's tokens must be withheld.
func (s *Session) isPaused() bool { return s.held && !s.isDraining() }

// isDraining reports whether Drain is in force. A crowded broker has no memory to spend on finding
// out whether a peer has closed, so it drains only a session whose end has already arrived.
func (s *Session) isDraining() bool {
	if s.drainUntil == 0 || s.conn.BytesRead() >= s.drainUntil {
		return false
	}
	return !s.cfg.Hub.pressure.crowded.Load() || s.conn.Inflow().Ended
}

// closeOverdue closes a finished session after closeTimeout. A peer that has reset the connection
// can add no input, so its remaining commands are handled however long the broker takes for them.
func (s *Session) closeOverdue() {
	posted := s.wasReset.Load() && s.cfg.Hub.loop.Post(func() {
		if s.closed {
			s.closeConn()
		} else {
			s.startCloseTimer(&s.closeTimer, closeTimeout, s.closeOverdue)
		}
	})
	if !posted {
		s.closeConn()
	}
}
