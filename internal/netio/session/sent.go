package session

// WhenSent calls f on the loop when the output that is queued now has left the process: it has been
// written to the socket, or the connection has ended. The calls are in order.
func (s *Session) WhenSent(f func()) {
	if s.outputEnded {
		s.cfg.Hub.loop.Post(f)
		return
	}
	s.whenSent = append(s.whenSent, f)
	s.put(item{kind: markItem, size: itemBytes, class: messages})
}

// markReached runs on the loop for each markItem.
func (s *Session) markReached() {
	if len(s.whenSent) > 0 {
		f := s.whenSent[0]
		s.whenSent[0], s.whenSent = nil, s.whenSent[1:]
		f()
	}
}

// endMarks runs on the loop when the writer has stopped.
func (s *Session) endMarks() {
	s.outputEnded = true
	for len(s.whenSent) > 0 {
		s.markReached()
	}
}
