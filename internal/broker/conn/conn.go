// Package conn holds the identity and the outgoing side of a client's or peer's connection, and the
// table of connections that have logged in.
//
// A connection's consumers, producers and transactions belong to packages consumer, ingress and
// txn. Package broker ties them together and executes the connection's commands.
package conn

import (
	"crypto/x509"
	"strings"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Outbox takes everything that the core sends to one connection. A protocol front implements it.
// Its methods are called on the loop and never block; output is flushed when the loop iteration
// ends.
type Outbox interface {
	// Room reports whether more messages should be delivered. It is false while much output waits
	// for the client to read. The function given to OnRoom is called when it becomes true again.
	Room() bool
	OnRoom(f func())
	// Deliver dispatches a message to a consumer.
	Deliver(c message.ConsumerID, d message.Destination, m *message.Message, redelivery int32)
	// Written is the number of deliveries that have been written to the socket, or are being
	// written.
	Written() uint64
	// Cut discards the deliveries that are not being written yet and all later ones, which makes
	// Written final. Other commands are still sent.
	Cut()
	// Respond sends an empty success response to the command with that id.
	Respond(correlation int32)
	// Send sends any other command.
	Send(c message.Command)
	// Finish half-closes the connection after the queued output. Commands keep arriving until the
	// client closes its side, for a few seconds at most. Finish may be called more than once.
	Finish()
	// Close closes the connection after the queued output. why is logged.
	Close(why string)
}

// Pauser is an Outbox that can apply back-pressure by not reading from the client.
type Pauser interface {
	Hold(on bool)
}

// Buffered is an Outbox whose output stays in memory until the client reads it.
type Buffered interface {
	// WhenSent calls f, in a later event, when the output so far has been written or discarded.
	WhenSent(f func())
}

// Converter is an Outbox whose protocol has its own form of a message.
type Converter interface {
	// ConvertedBytes estimates the memory that the delivery of a message holds.
	ConvertedBytes(m *message.Message) int64
}

// AmbiguousLogin is an Outbox whose protocol may allow a second reading of the credentials.
type AmbiguousLogin interface {
	// OtherLogin returns the credentials to try if those of the ConnectionInfo are denied.
	OtherLogin() (user, password string, ok bool)
}

// LoginGate is an Outbox that can hold back a connection's commands while its login is checked
// outside the loop, or while other brokers are asked. A connection without it is authenticated on
// the loop.
type LoginGate interface {
	// Suspend is called during a command. No further command must be passed to the broker until
	// Resume. Calls do not nest.
	Suspend()
	Resume()
	// Trust lifts the limits of an unauthenticated connection. It is called when a login has
	// succeeded, before the response is sent.
	Trust()
}

// Screener removes from an advisory what a connection may not see. Package advisory implements it.
type Screener interface {
	ScreenForClient(c *Conn, m *message.Message) *message.Message
}

// Protocol is the wire protocol of a connection. Its values appear in JSON and in the log.
type Protocol string

// The protocols. HTTP is not among them: it sends and browses without a connection.
const (
	OpenWire Protocol = "OpenWire"
	STOMP    Protocol = "STOMP"
	MQTT     Protocol = "MQTT"
	AMQP     Protocol = "AMQP"
)

// Remote describes where a connection comes from.
type Remote struct {
	Address      string
	Connector    string         // name of the transport connector
	Member       string         // the slave that relays the connection, or ""
	Protocol     Protocol       // "" in tests of the core
	InProcess    bool           // the client is in the broker's process, and speaks OpenWire
	HopwireLevel int            // protocol level of a Hopwire peer; 0 for clients and ActiveMQ
	LinkStealing bool           // allowLinkStealing of the transport connector
	Quota        *message.Quota // nil for no limits
	TLS          bool           // the connection is encrypted
	// ForeignPage is the quoted origin of a web page of another host, which may log in only with a
	// password. It is "" for every other client.
	ForeignPage string
	// Paced says that the protocol holds deliveries back although the prefetch has room, as MQTT's
	// Receive Maximum does. ActiveMQ would have dispatched those, so they are not pending messages.
	Paced bool
	// PeerCertificates is the verified chain of the other side, leaf first. It is nil if the other
	// side presented no certificate.
	PeerCertificates []*x509.Certificate
}

// Place returns the address for an operator, with the member that relays the connection.
func (r Remote) Place() string {
	if r.Member == "" {
		return r.Address
	}
	return r.Address + " through member " + r.Member
}

// Host returns the address without its port.
func (r Remote) Host() string {
	if i := strings.LastIndexByte(r.Address, ':'); i > 0 {
		return r.Address[:i]
	}
	return r.Address
}

// Conn is one connection. Package broker sets its exported fields, and package peering those of a
// bridge.
type Conn struct {
	Out        Outbox
	Remote     Remote
	Advisories Screener

	ID          message.ConnectionID
	ClientID    string
	Info        *message.ConnectionInfo // without the password
	Principal   message.Principal
	Permissions *access.Permissions
	// IsAdministrator means that the connection acts for an administrator of a management port.
	IsAdministrator bool
	// YieldsClientID means that the client closed the connection during its login, and may have a
	// newer connection. ClientID is then the connection's id, and not the one that the client gave.
	YieldsClientID bool

	IsBridge  bool         // the connection is a peer broker's bridge
	Peer      network.Peer // valid if IsBridge
	Connector string       // the name of the peer's networkConnector, if the peer gave it
	Withdrawn network.Withdrawn

	Opened bool // logged in
	Closed bool
	// IsGone says that the socket has ended, while commands from it still wait to be executed.
	IsGone bool
	// Lost says that the client has vanished or has been replaced by its successor, as after a crash.
	Lost bool
	// Finished is set during a clean stop. Commands that need a response are no longer executed.
	Finished bool
	Asked    time.Duration // when the client asked to log in, which may have waited; monotonic
	Since    time.Duration // time of the login; monotonic
	Number   uint64        // in login order

	// Close releases everything that the connection holds and closes it. why is "" if the client
	// asked for it. Otherwise the log and, where its protocol allows, the client get that text.
	Close func(why string)
	// ClosedFor is the reason code of CloseFor.
	ClosedFor message.Reason

	// Sends measures the messages from the client, and Deliveries those to it.
	Sends, Deliveries traffic.Meter

	rt            *core.Runtime
	sessions      map[int64]bool // by SessionID.Value
	endWaits      []*endWait     // in the order of the calls of AwaitEnd
	probe         *probe         // nil unless Probe waits for an answer
	lastLateReply int64          // the total of Sends at that time
	failedUntil   time.Duration  // the end of the aftermath of its last failure
}

// New creates a connection that has not logged in.
func New(rt *core.Runtime, out Outbox, r Remote, closer func(why string)) *Conn {
	return &Conn{rt: rt, Out: out, Remote: r, Close: closer, sessions: map[int64]bool{}}
}

// CloseFor is Close for a fault that has a reason code, which it counts.
func (c *Conn) CloseFor(r message.Reason, why string) {
	if !c.Closed {
		c.rt.Count(r)
		c.ClosedFor = r
		c.Close(why)
	}
}

// IsHopwire reports whether the connection is the bridge of a Hopwire broker.
func (c *Conn) IsHopwire() bool { return c.IsBridge && c.Peer.Hopwire }

// SpeaksOpenWire reports whether the connection's protocol is OpenWire, as in tests of the core.
func (c *Conn) SpeaksOpenWire() bool {
	return c.Remote.Protocol == OpenWire || c.Remote.Protocol == ""
}

// FailsOver reports whether the client uses the failover transport.
func (c *Conn) FailsOver() bool { return c.Info.FaultTolerant || c.Info.FailoverReconnect }

// NextDelivery returns the number that the next delivery will have in Outbox.Written's count.
func (c *Conn) NextDelivery() uint64 { return uint64(c.Deliveries.Total()) + 1 }

// Deliver dispatches a message to one of the connection's consumers.
func (c *Conn) Deliver(to message.ConsumerID, d message.Destination, m *message.Message,
	redelivery int32) {
	c.Deliveries.Add(c.rt.Mono(), 1)
	if m.Extra != nil && network.HasFedQueues(m) { // do not reveal the names of other users' queues
		m = m.Clone()
		network.ClearFedQueues(m)
	}
	if m.Data != nil && !m.Destination.IsAdvisory() { // a composite has copied an advisory
		m = c.Advisories.ScreenForClient(c, m)
	}
	c.Out.Deliver(to, d, m, redelivery)
}

// Answer reports the result of a command. Success is reported only if the client asked for a
// response.
func (c *Conn) Answer(cmd message.Command, err error) {
	h := cmd.Head()
	switch {
	case err == nil && h.ResponseRequired:
		c.Out.Respond(h.CommandID)
	case err != nil:
		if !asksForQueueList(cmd) {
			c.CountRefusal(destinationOf(cmd), err)
		}
		c.SendError(h, err)
	}
}

// SendError sends an error that the caller has counted: as the response if the client waits for
// one, else as a ConnectionError.
func (c *Conn) SendError(h *message.Header, err error) {
	t := message.Exception(err)
	if h.ResponseRequired {
		c.Out.Send(&message.Response{Correlation: h.CommandID, Exception: t})
		return
	}
	c.Out.Send(&message.ConnectionError{Exception: t})
}

// CheckOpen returns an error unless the connection has logged in with that id.
func (c *Conn) CheckOpen(id message.ConnectionID) error {
	if !c.Opened || id != c.ID {
		return message.Errorf(message.IllegalState,
			"Cannot use connection %s: it had not been registered", id)
	}
	return nil
}

// AddSession registers a session of this connection.
func (c *Conn) AddSession(id message.SessionID) { c.sessions[id.Value] = true }

// RemoveSession unregisters a session.
func (c *Conn) RemoveSession(id message.SessionID) {
	if id.Connection == c.ID {
		delete(c.sessions, id.Value)
	}
}

// CheckSession returns an error unless the session is open on this connection.
func (c *Conn) CheckSession(id message.SessionID) error {
	if err := c.CheckOpen(id.Connection); err != nil {
		return err
	}
	if !c.sessions[id.Value] {
		return message.Errorf(message.IllegalState,
			"Cannot use session %s: it had not been registered", id)
	}
	return nil
}

// QuotaError counts and returns the error for a connection that has reached its limit of
// "Producers" or "Consumers".
func (c *Conn) QuotaError(rt *core.Runtime, kind string, limit int) error {
	rt.Count(message.ConnectionQuota)
	return message.WithReason(message.ConnectionQuota, message.Errorf(message.IllegalState,
		"connection %s has reached maximum%sAllowedPerConnection (%d) of transport connector %s:"+
			" close one first", c.ID, kind, limit, c.Remote.Connector))
}
