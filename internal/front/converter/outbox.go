package converter

import (
	"errors"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

// Session is what a Client uses of a session.Session. The simulation has one of its own.
type Session interface {
	conn.LoginGate
	conn.Inlet
	conn.Pauser
	conn.Buffered
	Room() bool
	OnRoom(f func())
	Send(frame message.Command)
	DeliverFrame(frame message.Command, m *message.Message)
	Written() uint64
	OnWritten(f func())
	Watch(silence, keepAlive time.Duration)
	OnSilence(silence time.Duration, f func())
	Cut()
	Finish()
	Close(why string)
}

// outbox is the broker's side of a Client. The Session provides the rest of conn.Outbox.
type outbox struct {
	Session
	c *Client
}

// Deliver implements conn.Outbox.
func (o outbox) Deliver(to message.ConsumerID, from message.Destination, m *message.Message,
	redelivery int32) {
	o.c.depth++
	o.c.protocol.Deliver(Delivery{Consumer: to, From: from, Message: m, Redelivery: redelivery})
	o.c.depth--
}

// OtherLogin implements conn.AmbiguousLogin. It forgets the password.
func (o outbox) OtherLogin() (user, password string, ok bool) {
	other := o.c.OtherLogin
	if other == nil {
		return "", "", false
	}
	o.c.OtherLogin = nil
	return other.User, other.Password, true
}

// Respond implements conn.Outbox.
func (o outbox) Respond(correlation int32) {
	o.c.depth++
	o.c.answer(correlation, nil)
	o.c.depth--
}

// Send implements conn.Outbox.
func (o outbox) Send(cmd message.Command) {
	c := o.c
	c.depth++
	defer func() { c.depth-- }()
	switch cmd := cmd.(type) {
	case *message.Response:
		c.answer(cmd.Correlation, cmd.Exception)
	case *message.ConnectionError:
		c.protocol.Fail(cmd.Exception)
	case *message.MessageDispatch, *message.ConsumerControl:
		c.protocol.Notify(cmd)
	}
}

// Close implements conn.Outbox.
func (o outbox) Close(why string) {
	if why != "" {
		o.Send(&message.ConnectionError{Exception: message.Exception(errors.New(why))})
	}
	o.Session.Close(why)
}

// HoldDeliveries asks the broker to deliver nothing more while on is true. It is for a Protocol
// that keeps deliveries back, where the Session's limit does not count them.
func (c *Client) HoldDeliveries(on bool) {
	if c.holding != on {
		c.holding = on
		if !on {
			c.Defer(c.onRoom)
		}
	}
}

// Room implements conn.Outbox.
func (o outbox) Room() bool { return !o.c.holding && o.Session.Room() }

// OnRoom implements conn.Outbox.
func (o outbox) OnRoom(f func()) {
	o.c.onRoom = f
	o.Session.OnRoom(f)
}

// Stopper is a Protocol that notifies its client when the broker stops.
type Stopper interface {
	// Stopping is called before the last output of the connection is sent, possibly more than once.
	Stopping()
}

// Finish implements conn.Outbox.
func (o outbox) Finish() {
	if s, ok := o.c.protocol.(Stopper); ok {
		s.Stopping()
	}
	o.Session.Finish()
}

// Windowed is a Protocol that keeps deliveries outside the session's queue while the client's
// window is closed.
type Windowed interface {
	// KeepsBrowsed reports whether it keeps a message for a queue browser.
	KeepsBrowsed() bool
}

// windowPoll is how often WhenSent asks a Windowed protocol.
const windowPoll = 50 * time.Millisecond

// WhenSent implements conn.Buffered.
func (o outbox) WhenSent(f func()) { o.whenSent(f, o.c.Loop().Mono()) }

// whenSent treats a window that stays closed like a socket that is not read, because other browsers
// may be waiting for the memory.
func (o outbox) whenSent(f func(), since time.Duration) {
	w, windowed := o.c.protocol.(Windowed)
	switch l := o.c.Loop(); {
	case !windowed || !o.c.Core.Opened() || !w.KeepsBrowsed():
		o.Session.WhenSent(f)
	case l.Mono()-since < transport.DefaultStallTimeout:
		l.After(windowPoll, func() { o.whenSent(f, since) })
	default:
		o.Close("the client has not accepted a browsed message for " +
			transport.DefaultStallTimeout.String())
		o.Session.WhenSent(f)
	}
}

// ConvertedBytes implements conn.Converter. A compressed body counts as the most that it can expand
// to, because finding out would take the memory.
func (outbox) ConvertedBytes(m *message.Message) int64 {
	const maxDeflateRatio = 1032
	if m.Compressed {
		return m.Size() + min(int64(len(m.Content))*maxDeflateRatio, MaxBodyBytes)
	}
	return m.Size()
}
