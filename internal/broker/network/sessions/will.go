package sessions

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
)

// willDivisor limits the total size of delayed wills to memoryUsage / willDivisor.
const willDivisor = 4

// willQueryTime is how long a will waits at most for the other brokers' answers.
const willQueryTime = roaming.AnswerTime

type wills struct {
	delayedBytes int64 // total size of the wills whose delay is running

	deps     WillDeps
	restored map[string][]*restoredWill // by client id
}

// Will is the message that is published when a connection ends without a DISCONNECT.
type Will struct {
	// Message must already have an id. Its Timestamp and Expiration are shifted to the time at which
	// the will is published.
	Message *message.Message
	Delay   time.Duration
}

// WillSender publishes a will with the permissions of its connection. It calls settled in the write
// group that stores the message, or when the message is refused.
type WillSender = func(m *message.Message, settled func())

type pendingWill struct {
	*Will
	send  WillSender
	as    *message.Principal // the user of its connection, while that is open
	key   string             // the key of its record; "" if it is not stored
	timer loop.Timer
	bytes int64 // the amount added to wills.delayedBytes
}

// settleWill ends the will of the last connection of a session that c resumes.
func (s *Device) settleWill(c *conn.Conn) {
	if s.will != nil && (s.will.Delay == 0 || s.header.User != c.Permissions.User()) {
		s.publishWill() // before anything that the new connection publishes
	}
	s.DropWill()
}

// setWill is called for each connection, once it has its connect time and expiry. w may be nil.
func (s *Device) setWill(w *Will, send WillSender) {
	s.devices.settleRestoredWills(s.header.ClientID, s.conn.Principal.User, w)
	if w != nil {
		s.will = &pendingWill{Will: w, send: send, as: &s.conn.Principal}
		s.storeWill()
	}
}

func (s *Device) startWillDelay() {
	w := s.will
	if w == nil {
		return
	}
	if !s.t.rt.Stopping() {
		s.devices.limitDelay(w)
	}
	if w.Delay > 0 {
		s.storeWill() // with the time from which the delay runs
	}
	w.as = nil
	w.timer = s.t.rt.After(w.Delay, s.publishUnlessMoved)
}

// publishUnlessMoved publishes a will that is due. If a link has opened or closed since its
// connection began, this broker may have missed the device's next connect. So it first asks the
// other brokers, whose answer drops the will. A silent peer delays the will by willQueryTime.
func (s *Device) publishUnlessMoved() {
	t, w := s.t, s.will
	if w == nil || s.since > t.relinked || !s.roams() || t.rt.Stopping() {
		s.publishWill()
		return
	}
	publish := func() {
		if s.will == w {
			s.publishWill()
		}
	}
	w.timer = t.rt.After(willQueryTime, publish)
	t.network.AskForSuccessor(s.claim(), publish)
}

// DropWill discards the will, as a DISCONNECT does.
func (s *Device) DropWill() {
	if w := s.takeWill(); w != nil {
		s.devices.deleteWill(w.key)
	}
}

// takeWill removes the will from the session, but not from the store. It returns nil if there is
// none.
func (s *Device) takeWill() *pendingWill {
	w := s.will
	if w != nil {
		loop.Stop(&w.timer)
		s.devices.wills.delayedBytes -= w.bytes
		s.will = nil
	}
	return w
}

func (s *Device) publishWill() {
	t, w := s.devices, s.takeWill()
	if w == nil || t.rt.Stopping() { // after a stop, the next run finds the will's record
		return
	}
	m := t.dateWill(w.Message)
	if t.network.Joined() && s.roams() {
		markWill(m, s.claim(), t.rt.Mono()-s.heard)
	}
	w.send(m, func() { t.deleteWill(w.key) })
}

// dateWill returns a copy of a will's message, dated now. The store may be reading the original.
func (t *Devices) dateWill(will *message.Message) *message.Message {
	m := will.Clone()
	if m.Expiration != 0 {
		m.Expiration += t.rt.Wall() - m.Timestamp
	}
	m.Timestamp = t.rt.Wall()
	return m
}

// markWill adds to a will the identity of its connection, so that other brokers can tell whether
// the will is stale. silence is the time since the client's last packet.
func markWill(m *message.Message, of roaming.Claim, silence time.Duration) {
	roaming.Mark(m, of, true)
	if recovery.Marked(m) { // backdate a retained will, so that a successor's later message wins
		m.Arrival = -silence.Microseconds()
	}
}

// limitDelay adds a delayed will to their total. A will that would exceed the limit loses its
// delay, because a client could otherwise fill the memory by connecting with many client ids.
func (t *Devices) limitDelay(w *pendingWill) {
	size, limit := w.Message.Size(), t.dests.Memory.Limit()
	if limit > 0 && t.wills.delayedBytes+size > limit/willDivisor {
		w.Delay = 0
	}
	if w.Delay > 0 {
		w.bytes = size
		t.wills.delayedBytes += size
	}
}
