package ingress

import (
	"time"

	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// implausibleMs is the distance from now at which a message's time must be a mistake. Seconds in
// place of milliseconds, or a date in place of a duration, are off by the time since 1970.
const implausibleMs = 20 * 365 * 24 * 60 * 60_000

// checkExpiration counts a client's message that has expired decades ago.
func (in *Ingress) checkExpiration(s *Send) {
	if at := s.Message.Expiration; at > 0 && in.rt.Wall()-at > implausibleMs {
		s.countWrongTime("it expired on "+dateOf(at),
			"make that client give the expiration as a time in milliseconds since 1970")
	}
}

// checkDue counts a client's message that is scheduled for decades from now.
func (in *Ingress) checkDue(s *Send, due int64) {
	if due-in.rt.Wall() > implausibleMs {
		s.countWrongTime("it is due on "+dateOf(due), "make that client give "+DelayProperty+
			" as a duration in milliseconds; hopwire list jobs shows the messages")
	}
}

func (s *Send) countWrongTime(text, fix string) {
	if s.Conn != nil && s.Peer == nil {
		s.Conn.Fail(failure.Failure{Reason: message.WrongTime, Dest: s.Name, Text: text, Fix: fix})
	}
}

func dateOf(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateOnly) }
