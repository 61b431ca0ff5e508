package sim

import "hopwire/internal/domain/message"

// Grant lets a consumer with ConsumerSpec.Credit receive n more messages, in place of the credit
// that it had. With drain, the broker withdraws what it cannot use at once.
func (s *Consumer) Grant(n int, drain bool) {
	if !s.closed {
		s.c.send(&message.ConsumerCredit{Consumer: s.id, Limit: int64(s.Got + len(s.buffer) + n),
			Drain: drain})
	}
}

// Release gives back the oldest queue message that is handled and not acknowledged. failed counts
// its delivery as an attempt.
func (s *Consumer) Release(failed bool) {
	if s.closed || len(s.open) == 0 {
		return
	}
	h := s.open[0].History
	s.open = s.open[1:]
	s.c.send(&message.MessageRelease{Consumer: s.id, Destination: h.Dest, ID: h.ID, Failed: failed})
}
