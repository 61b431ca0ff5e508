package session

import "time"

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
