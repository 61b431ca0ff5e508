package mqttsession

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/broker/roaming"
	"hopwire/internal/domain/message"
)

// willDivisor limits the total size of delayed wills to memoryUsage / willDivisor.
const willDivisor = 4

// wills is what a Table knows of all wills.
type wills struct {
	delayedBytes int64 // total size of the wills whose delay is running
}

// Will is the message that is published when a connection ends without a DISCONNECT.
type Will struct {
	// Message must already have an id. Its Timestamp and Expiration are shifted to the time at which
	// the will is published.
	Message *message.Message
	Delay   time.Duration
}

type pendingWill struct {
	*Will
	send  func(*message.Message)
	timer loop.Timer
	bytes int64 // the amount added to wills.delayedBytes
}

// settleWill ends the will of the last connection of a session that c resumes.
func (s *Session) settleWill(c *conn.Conn) {
	if s.will != nil && (s.will.Delay == 0 || s.header.User != c.Rights.User()) {
		s.publishWill() // before anything that the new connection publishes
	}
	s.DropWill()
}

// setWill is called for each connection, once it has its stamp and expiry. w may be nil.
func (s *Session) setWill(w *Will, send func(*message.Message)) {
	if w != nil {
		s.will = &pendingWill{Will: w, send: send}
	}
}

// startWillDelay is called when the connection has closed.
func (s *Session) startWillDelay() {
	if w := s.will; w != nil {
		s.t.limitDelay(w)
		w.timer = s.t.rt.After(w.Delay, s.publishWill)
	}
}

// DropWill discards the will, as a DISCONNECT does.
func (s *Session) DropWill() {
	if s.will != nil {
		stopTimer(&s.will.timer)
		s.t.wills.delayedBytes -= s.will.bytes
		s.will = nil
	}
}

func (s *Session) publishWill() {
	w, rt := s.will, s.t.rt
	s.DropWill()
	if w == nil || rt.Stopping() {
		return
	}
	m := w.Message
	if m.Expiration != 0 {
		m.Expiration += rt.Wall() - m.Timestamp
	}
	m.Timestamp = rt.Wall()
	if s.t.network.Joined() && s.roams() {
		roaming.Mark(m, s.claim(), true)
		if recovery.Marked(m) { // so that it loses against what a successor has retained since
			m.Arrival = (s.heard - rt.Mono()).Microseconds()
		}
	}
	w.send(m)
}

// limitDelay adds a delayed will to their total. A will that would exceed the limit loses its
// delay, because a client could otherwise fill the memory by connecting with many client ids.
func (t *Table) limitDelay(w *pendingWill) {
	size, limit := w.Message.Size(), t.dests.Memory.Limit()
	if limit > 0 && t.wills.delayedBytes+size > limit/willDivisor {
		w.Delay = 0
	}
	if w.Delay > 0 {
		w.bytes = size
		t.wills.delayedBytes += size
	}
}
