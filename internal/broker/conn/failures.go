package conn

import (
	"cmp"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// aftermath is the time after a failure in which the end of its connection is a part of it.
const aftermath = 5 * time.Second

// Fail counts a failure of the connection's client. It sets f.Client, unless the caller has.
func (c *Conn) Fail(f failure.Failure) {
	if f.Client == (event.Client{}) {
		f.Client = *c.Identity(c.ClientID, c.Principal.User)
	}
	if c.IsBridge {
		f.Peer = c.Peer.Name
	}
	switch f.Reason {
	case message.Returned, message.Poisoned, message.SessionNotKept: // those end no connection
	default:
		c.failedUntil = c.rt.Mono() + aftermath
	}
	c.rt.Fail(f)
}

// CountRefusal counts that the client was refused something. at may be zero.
func (c *Conn) CountRefusal(at message.Destination, err error) {
	f := failure.Failure{Reason: cmp.Or(message.ReasonOf(err), message.CommandRefused), Dest: at,
		Kind: message.Exception(err).Kind, Text: err.Error()}
	switch {
	case c.IsBridge && (f.Reason == message.CommandRefused || f.Reason == message.TempGone):
		return // brokers use refusals to tell each other of changes
	case !c.Opened && c.hasJustFailed():
		return // a client may send its next commands before it learns that its login has failed
	case f.Kind == message.RolledBack && c.hasJustFailed():
		return // the commit fails for a send that has been counted
	case f.Reason == message.TempGone:
		f.Text = ""
		f.IsExcused = c.Sends.Total()-c.lastLateReply > failure.Occasional
		c.lastLateReply = c.Sends.Total()
	case f.Reason.IsShortage():
		f.Summary = "a send was refused for lack of room"
	}
	c.Fail(f)
}

// CountDisconnection counts that the broker ends the connection, unless that follows from a failure
// which has been counted.
func (c *Conn) CountDisconnection(reason message.Reason, why string) {
	if !c.hasJustFailed() {
		c.Fail(failure.Failure{Reason: reason, Text: why})
	}
}

func (c *Conn) hasJustFailed() bool { return c.rt.Mono() < c.failedUntil }

// destinationOf returns the destination that a command names, or zero.
func destinationOf(cmd message.Command) message.Destination {
	switch cmd := cmd.(type) {
	case *message.Message:
		return cmd.Destination
	case *message.MessageAck:
		return cmd.Destination
	case *message.ConsumerInfo:
		return cmd.Destination
	case *message.ProducerInfo:
		return cmd.Destination
	case *message.DestinationInfo:
		return cmd.Destination
	}
	return message.Destination{}
}

// asksForQueueList recognises the consumers with which hopwire consumer and hopwire browse look for
// a misspelt name. They do without the list if their user may not read it, so that is no failure.
func asksForQueueList(cmd message.Command) bool {
	info, ok := cmd.(*message.ConsumerInfo)
	if !ok || info.DispatchAsync {
		return false
	}
	name := info.Destination.Name
	return name == "ActiveMQ.Advisory.Queue" || name == "ActiveMQ.Advisory.Connection"
}
