package broker

import (
	"cmp"
	"errors"
	"strings"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// A connection ends in one of two places: in close, if the core ends it or the client has asked
// for that, and in Gone, if its socket has closed. Whichever comes first reports why.

// close closes the connection from the broker's side. why is "" if the client has asked for it.
func (c *Connection) close(why string) {
	cn := c.conn
	if cn.Closed {
		return
	}
	inOrder := why == ""
	if !inOrder {
		c.countEnd(cn.ClosedFor, why)
		c.reportEnd(why, cn.ClosedFor != "")
		if cn.ClosedFor != message.LinkStolen { // that client has had an error of a special class
			c.Explain(why)
		}
	}
	c.sender.Disconnected(inOrder)
	cn.Out.Cut()
	c.release()
	cn.Closed = true
	c.sender.UpdatePause()
	cn.Out.Close(why)
}

// Explain tells an OpenWire client why its connection is about to end, and reports whether it has
// done so. The fronts of the other protocols do that themselves.
//
// A failover client is not told. It reconnects without its application noticing, whereas a
// ConnectionError reaches the ExceptionListener, on which Spring and connection pools close the
// connection. A bridge would take the error for the loss of a message.
func (c *Connection) Explain(why string) bool {
	cn := c.conn
	if cn.Remote.Protocol != conn.OpenWire || !cn.Opened || cn.IsBridge || cn.FailsOver() ||
		c.b.rt.Stopping() {
		return false
	}
	text := "broker " + c.b.rt.Name + " closes the connection: " + why
	cn.Out.Send(&message.ConnectionError{Exception: message.Exception(errors.New(text))})
	return true
}

// Dropped reports why the front has ended the connection. Call it before Gone. It returns false for
// a connection that has never tried to log in, which may be a port scan and is left to the caller.
func (c *Connection) Dropped(why error) (reported bool) {
	cn := c.conn
	if !cn.Closed {
		c.countEnd(message.ReasonOf(why), why.Error())
		c.reportEnd(why.Error(), !cn.IsBridge) // the loss of a bridge has its own warning
	}
	return cn.Closed || c.refused || c.hasLoggedIn()
}

// Gone must be called when the connection's socket has closed.
func (c *Connection) Gone() {
	if c.conn.Closed {
		return
	}
	if len(c.waiting.held) > 0 { // the commands that have arrived are executed first
		c.conn.IsGone = true
		return
	}
	if c.conn.Opened {
		c.sender.Disconnected(false)
	}
	if c.sender.HasRecalls() && c.transactions.Any() {
		// A commit may be waiting for the send grant of a message group. A client that asks for no
		// confirmation may close its socket directly after the commit, and expects no rollback.
		c.conn.IsGone = true
		c.conn.Out.Cut()
		c.sender.AfterRecalls(c.Gone)
		return
	}
	c.conn.Closed, c.conn.Lost = true, true
	c.conn.Out.Cut()
	c.inbound.Lost()
	c.release()
	c.sender.UpdatePause()
}

// hasLoggedIn stays true after a logout.
func (c *Connection) hasLoggedIn() bool { return c.conn.Info != nil }

// reportEnd logs whose connection the broker ends, and why. A refused login has been logged
// already, and a stop has one line for all.
func (c *Connection) reportEnd(why string, isFault bool) {
	cn := c.conn
	if !c.hasLoggedIn() || c.b.rt.Stopping() {
		return
	}
	e := event.Event{Kind: event.ConnectionEnded, Reason: cn.ClosedFor, Text: why, Of: cn.ClientID,
		Client: c.conn.Identity(cn.ClientID, cn.Principal.User)}
	if isFault {
		e.Kind = event.ConnectionDropped
	}
	// A generated client id is new with each connection, so it would never count as a repetition.
	if strings.HasPrefix(cn.ClientID, "ID:") {
		e.Of = cn.Principal.User + " at " + cn.Remote.Host()
	}
	c.b.rt.Emit(e)
}

// countEnd counts a connection that the broker ends. reason may be "".
func (c *Connection) countEnd(reason message.Reason, why string) {
	cn := c.conn
	expires := cn.Principal.Expires
	switch {
	case c.refused: // the login has been counted
	case cn.IsBridge && reason == "": // the bridge has its own finding
	case !expires.IsZero() && expires.UnixMilli() <= c.b.rt.Wall(): // every token ends
	case c.hasLoggedIn():
		cn.CountDisconnection(cmp.Or(reason, message.Disconnected), why)
	default:
		cn.CountDisconnection(cmp.Or(reason, message.HandshakeFailed), why)
	}
}

// CountRefusal counts something that the front has refused without asking the core.
func (c *Connection) CountRefusal(err error) { c.conn.CountRefusal(message.Destination{}, err) }

// CountFailedConnection counts a connection that has ended before Connect.
func (b *Broker) CountFailedConnection(reason message.Reason, connector, remote, why string) {
	b.rt.Fail(failure.Failure{Reason: reason, Client: event.Client{Address: remote},
		Source: connector, Text: why + " (connector " + connector + ")"})
}
