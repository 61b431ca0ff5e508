package session

// Parting is a Handler that tells its peer why the session ends, if a timeout ends it.
type Parting interface {
	// Part queues the last output, or reports false if it has none for this peer. It may call Close.
	Part(why error) bool
}

// part ends the session for a timeout, from any goroutine. A Parting handler gets to send the
// reason. Otherwise silently ends the session.
func (s *Session) part(why error, silently func(error)) {
	h, ok := s.cfg.Handler.(Parting)
	if !ok {
		silently(why)
		return
	}
	s.setCause(why)
	posted := s.cfg.Hub.loop.Post(func() {
		// A held session has unread input that must still be handled. It times out only if the peer's
		// machine has gone, so nobody could be told.
		if !s.closed && !s.finished && !s.held && h.Part(why) {
			s.Close(why.Error())
		} else {
			silently(why)
		}
	})
	if !posted {
		silently(why)
	}
}

// peerSilent ends the session of a peer that has sent nothing for too long.
func (s *Session) peerSilent(why error) { s.part(why, s.peerLost) }
