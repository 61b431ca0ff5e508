package front

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"hopwire/internal/broker"
	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
)

// Conn is an accepted connection, and the session.Handler that joins it to the broker. It belongs
// to the loop.
type Conn struct {
	Options *Options // the listener's; read-only
	Session *session.Session
	Core    *broker.Connection // nil before the handshake is complete
	// LinkStealing, if set before Up, allows link stealing regardless of the listener's options.
	LinkStealing bool
	Paced        bool // see conn.Remote.Paced; set it before Up

	closeLog    *closeLog
	refusals    *closeLog
	socket      *transport.Conn
	protocol    string
	remote      string
	foreignPage string // see conn.Remote
	cause       error  // see Refuse
}

// Simulated returns a Conn that has no socket, no Session and no log, for the simulation.
func Simulated(b *broker.Broker, protocol, remote string) *Conn {
	log := &closeLog{log: slog.New(slog.DiscardHandler)}
	return &Conn{Options: &Options{Name: protocol, Broker: b, Log: log.log}, closeLog: log,
		refusals: log, protocol: protocol, remote: remote}
}

// Up implements session.Handler. It registers a client connection with the broker.
func (c *Conn) Up() { c.Connect(0, nil) }

// Connect is Up for a protocol that other brokers use too. hopwireLevel is the peer's HopwireLink
// level, or 0. The broker calls duplex when a peer that has logged in asks for a duplex bridge; nil
// refuses that.
func (c *Conn) Connect(hopwireLevel int, duplex func(*message.BrokerInfo)) {
	c.connect(c.Session, hopwireLevel, duplex)
}

// ConnectThrough is Up for a handler that must see the broker's output before the session does.
func (c *Conn) ConnectThrough(out conn.Outbox) { c.connect(out, 0, nil) }

func (c *Conn) connect(out conn.Outbox, hopwireLevel int, duplex func(*message.BrokerInfo)) {
	o := c.Options
	r := broker.Remote{Address: c.remote, Connector: o.Name, Protocol: conn.Protocol(c.protocol),
		HopwireLevel: hopwireLevel, Quota: o.Quota, LinkStealing: o.LinkStealing || c.LinkStealing,
		Paced: c.Paced, InProcess: o.InProcess != nil, ForeignPage: c.foreignPage}
	if c.socket != nil {
		r.TLS, r.PeerCertificates = c.socket.Encrypted(), c.socket.PeerCertificates()
		r.Member = c.socket.Member()
	}
	c.Core = o.Broker.Connect(out, r, duplex)
}

// Receive implements session.Handler.
func (c *Conn) Receive(cmd message.Command) { c.Core.Handle(cmd) }

// AdmitsLargeFrame implements session.FrameGate.
func (c *Conn) AdmitsLargeFrame() bool { return c.Core == nil || c.Core.AdmitsLargeFrame() }

// The broker finds these abilities of a session by type assertion.
var (
	_ conn.LoginGate   = (*session.Session)(nil)
	_ conn.LoginHolder = (*session.Session)(nil)
	_ conn.Inlet       = (*session.Session)(nil)
	_ conn.Pauser      = (*session.Session)(nil)
	_ conn.Buffered    = (*session.Session)(nil)
)

// Unsent implements session.Handler. A delivery that exceeds the peer's limits would be redelivered
// for ever, so it is rejected on the consumer's behalf, which dead-letters a queue's message. Any
// other command that cannot be sent closes the connection, unless it is optional.
func (c *Conn) Unsent(cmd message.Command, err error) {
	if message.IsOptional(cmd) {
		return
	}
	d, ok := cmd.(*message.MessageDispatch)
	if !ok || d.Message == nil {
		c.Session.Close(fmt.Sprintf("a %T cannot be sent to it: %v", cmd, err))
		return
	}
	c.Options.Log.Warn("cannot send a message to its consumer; skipping it for that consumer",
		slog.String("remote", c.remote), slog.String("destination", d.Destination.String()),
		slog.String("message", d.Message.ID.String()), slog.String("error", err.Error()))
	c.Core.Handle(&message.MessageAck{
		Consumer: d.Consumer, Destination: d.Destination, Type: message.PoisonAck, Count: 1,
		First: d.Message.ID, Last: d.Message.ID, HasFirst: true, HasLast: true,
		PoisonCause: &message.Throwable{Class: "java.io.IOException", Message: err.Error()},
	})
}

// Refuse records why the connection of a client that has broken its protocol is about to be closed.
// Down logs that, even if the client closes first.
func (c *Conn) Refuse(err error) { c.cause = cmp.Or(c.cause, err) }

// Warn counts and logs something that is refused while the client's connection goes on.
func (c *Conn) Warn(err error) {
	c.CountRefusal(err)
	c.LogRefusal(err)
}

// CountRefusal counts a refusal for the findings, unless it is the core's, which has counted it.
func (c *Conn) CountRefusal(err error) {
	if _, isOfCore := errors.AsType[*message.Throwable](err); !isOfCore {
		c.Core.CountRefusal(err)
	}
}

// LogRefusal logs a refusal that has been counted. Repetitions are held back.
func (c *Conn) LogRefusal(err error) {
	c.refusals.report(slog.LevelWarn, c.protocol+" frame refused", c.remote, err)
}

// Down implements session.Handler. It releases the connection in the broker. Every connection ends
// here, and unless the client or a stop has ended it, the log says why.
func (c *Conn) Down(err error) {
	if c.Core == nil {
		c.closeLog.beforeHandshake(c.protocol, c.remote, err)
		return
	}
	why := c.cause
	if why == nil && !isRoutineEnd(err) {
		why = err
	}
	switch {
	case why == nil || c.Core.Dropped(why):
	case c.cause != nil:
		c.closeLog.refused(c.protocol, c.remote, why)
	default:
		c.closeLog.beforeLogin(c.protocol, c.remote, why)
	}
	c.Core.Gone()
}
