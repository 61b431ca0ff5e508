package session

import (
	"io"
	"time"
)

// While a login waits, the reader does not read, and so it would not notice that the peer has
// closed. The session therefore looks at the socket, after pauses that double between these limits.
const (
	minAbandonPoll = 100 * time.Millisecond
	maxAbandonPoll = 500 * time.Millisecond
)

// Lookahead is a Reader that can tell whether anything follows a login. ReadBatch cannot be used
// for that, because it would apply the limits before the login to the next frame.
type Lookahead interface {
	// HasMore reports whether input other than keep-alives follows the last batch, and leaves that
	// input to ReadBatch. It is called between two batches, after the peer has closed.
	HasMore() bool
}

// readerOrder is what the loop tells a reader that waits for a lockstep batch.
type readerOrder uint8

const (
	readOn    readerOrder = iota // the batch has been handled
	lookAhead                    // end the session if nothing follows the batch
)

// HoldLogin implements conn.LoginHolder.
func (s *Session) HoldLogin(reconnects bool) time.Duration {
	// By default this is 25 s, which ends before the 30 s after which many clients stop waiting.
	hold := s.cfg.HandshakeTimeout - s.cfg.HandshakeTimeout/6
	if reconnects {
		hold = max(hold, s.conn.Options().ReconnectLoginTimeout)
	}
	if s.loginTimer != nil && s.loginTimer.Stop() {
		s.loginTimer.Reset(hold + s.cfg.HandshakeTimeout)
	}
	return hold
}

// Places implements conn.LoginHolder.
func (s *Session) Places() (used, most int) { return s.conn.Places() }

func (s *Session) awaitsLogin() bool { return s.suspended && !s.closed && !s.trusted.Load() }

// watchLogin calls EndIfAbandoned when the peer closes while its login waits.
func (s *Session) watchLogin(pause time.Duration) {
	if s.watchesLogin || !s.awaitsLogin() {
		return
	}
	s.watchesLogin = true
	s.cfg.Hub.loop.After(pause, func() {
		s.watchesLogin = false
		if s.awaitsLogin() && s.conn.Inflow().Ended {
			s.EndIfAbandoned()
		} else {
			s.watchLogin(min(2*pause, maxAbandonPoll))
		}
	})
}

// EndIfAbandoned implements conn.LoginHolder.
func (s *Session) EndIfAbandoned() {
	if !s.awaitsLogin() || len(s.stalled) != 1 {
		return
	}
	// The channel must keep room for readOn.
	if b := s.stalled[0]; b.next == len(b.cmds) && len(s.orders) == 0 {
		s.orders <- lookAhead
	}
}

// awaitHandled blocks the reader until the loop has handled its batch, or the connection is closed.
func (s *Session) awaitHandled() {
	for {
		select {
		case order := <-s.orders:
			if order == readOn {
				return
			}
			if r, ok := s.reader.(Lookahead); ok && !r.HasMore() {
				s.fail(io.EOF)
			}
		case <-s.connClosed:
			return
		}
	}
}
