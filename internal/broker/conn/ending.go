package conn

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// A client that closes a connection without waiting for an answer can log in again before the
// broker has read the last commands of that connection. The login then waits for the connection's
// end. It cannot simply wait until the end comes, because the connection may be dead, or may belong
// to another program with the same client id. So the wait lasts while there is evidence of input.

// Inlet is an Outbox that can show the input which the broker has not executed yet.
type Inlet interface {
	Inflow() message.Inflow
	// AskRelay asks the slave that relays the connection about the input in the slave's own socket.
	// It returns false if there is no slave to ask, and otherwise calls answer in a later event.
	AskRelay(answer func(message.Inflow)) (asked bool)
	// Drain reads a bounded amount of further input, even if flow control pauses the connection.
	Drain()
}

const (
	// inflowPoll is the time between two looks at a connection's input. A wait is measured in looks,
	// so the time during which the whole broker stands still does not count as the client's silence.
	inflowPoll = 10 * time.Millisecond
	// TransitTime is the time allowed for input of which nothing shows yet, such as the input that a
	// load balancer is still passing on.
	TransitTime = 50 * time.Millisecond
	// SendingTime is how long a connection may keep sending before it is taken for a second client.
	SendingTime = 2 * time.Second
	// closedTime keeps a closed connection whose command never finishes from locking its client out.
	closedTime = 20 * time.Second
	// refusalTime is how long a login waits before it is refused because its client id is in use.
	refusalTime = 500 * time.Millisecond
)

// WaitLimits say how long AwaitEnd waits, depending on what the connection's input shows.
type WaitLimits struct {
	Silent  time.Duration // the limit since the last sign of input
	Sending time.Duration // the limit in all, unless the client has closed the connection
	Closed  time.Duration // the limit in all, if the client has closed the connection

	blind     time.Duration // the wait for a connection that has no Inlet
	asksRelay bool          // a silent connection is given up only if its slave has no input either
	replaces  bool          // the connection will be closed after the wait
}

// BeforeReplacing returns the WaitLimits of a login that will close the connection.
func BeforeReplacing(sending time.Duration) WaitLimits {
	return WaitLimits{Silent: TransitTime, Sending: sending, Closed: closedTime, asksRelay: true,
		replaces: true}
}

// BeforeRefusing returns the WaitLimits of a login that is refused if the connection stays open.
func BeforeRefusing() WaitLimits {
	return WaitLimits{Silent: refusalTime, Sending: refusalTime, Closed: closedTime, asksRelay: true,
		blind: refusalTime}
}

// endWait is one call of AwaitEnd.
type endWait struct {
	WaitLimits
	conn  *Conn
	inlet Inlet
	done  func() // nil once the wait is over
	timer loop.Timer

	waited, silence time.Duration
	bytes           uint64 // Inflow.Bytes at the last look
	ended           bool   // the client has closed, as this broker or the slave has seen
	asked           bool   // the slave has been asked during the current silence
}

// IsClosedByClient reports whether the end of the connection's input has arrived.
func (c *Conn) IsClosedByClient() bool {
	inlet, ok := c.Out.(Inlet)
	return ok && inlet.Inflow().Ended
}

// AwaitEnd waits until the connection has closed or logged out, or until p runs out. If it returns
// true, it calls done in a later event.
func (c *Conn) AwaitEnd(p WaitLimits, done func()) (waits bool) {
	inlet, hasInlet := c.Out.(Inlet)
	w := &endWait{WaitLimits: p, conn: c, inlet: inlet, done: done}
	switch {
	case c.Closed:
		return false
	case hasInlet:
		if !w.look() {
			return false
		}
		w.timer = c.rt.After(inflowPoll, w.poll)
	case p.blind == 0:
		return false
	default:
		w.timer = c.rt.After(p.blind, w.giveUp)
	}
	c.endWaits = append(c.endWaits, w)
	return true
}

// NotifyEnd ends the waits of AwaitEnd, in the order in which they began.
func (c *Conn) NotifyEnd() {
	for _, w := range c.endWaits {
		w.finish()
	}
	c.endWaits = nil
}

// look examines the connection's input, and reports whether the wait should go on.
func (w *endWait) look() bool {
	if w.replaces {
		w.inlet.Drain()
	}
	in := w.inlet.Inflow()
	w.ended = w.ended || in.Ended
	if in.Pending || in.Bytes != w.bytes {
		w.bytes = in.Bytes
		w.silence = 0
		w.asked = false
	}
	switch {
	case in.Paused: // the pause may last until somebody consumes
		return w.waited < min(w.Silent, w.Sending)
	case w.ended:
		return w.waited < w.Closed
	}
	return w.silence < w.Silent && w.waited < w.Sending
}

func (w *endWait) poll() {
	w.waited += inflowPoll
	w.silence += inflowPoll
	switch {
	case w.look():
		w.timer = w.conn.rt.After(inflowPoll, w.poll)
	case w.shouldAskRelay() && w.inlet.AskRelay(w.relayAnswered):
		w.asked = true
	default:
		w.giveUp()
	}
}

func (w *endWait) shouldAskRelay() bool {
	return w.asksRelay && !w.asked && !w.ended && w.waited <= w.Sending
}

// relayAnswered always looks once more, because the slave may just have passed the input on.
func (w *endWait) relayAnswered(in message.Inflow) {
	if w.done == nil {
		return
	}
	w.ended = in.Ended
	if in.Pending {
		w.silence = 0
		w.asked = false
	}
	w.timer = w.conn.rt.After(inflowPoll, w.poll)
}

// giveUp ends the wait although the connection is open. If the connection is about to be replaced,
// the earlier waits end first, because a login that is overtaken by a later one is refused.
func (w *endWait) giveUp() {
	waits := w.conn.endWaits
	last := slices.Index(waits, w)
	first := last
	if w.replaces {
		first = 0
	}
	for _, over := range waits[first : last+1] {
		over.finish()
	}
	w.conn.endWaits = slices.Delete(waits, first, last+1)
}

func (w *endWait) finish() {
	loop.Stop(&w.timer)
	w.conn.rt.Soon(w.done)
	w.done = nil
}
