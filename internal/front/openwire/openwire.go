// Package openwire is the front.Protocol for OpenWire, which both clients and peer brokers use. The
// encoding is in package wire.
//
// When a peer asks for a duplex bridge, its connection stays registered with the broker, client id
// included, but its commands go to the bridge that front.Peers starts. The connection and the
// bridge end together.
//
// # Messages above the frame limit
//
// After the login, a frame above wireFormat.maxFrameSize is skipped rather than stored. The send
// fails with an exception that names both sizes, or with a ConnectionError if it asked for no
// response, and its transaction can only roll back. So a failover client sees the error once
// instead of resending the message on every new connection. If the object cache is enabled, the
// connection closes after the response. A message that exceeds a consumer's own limit is
// dead-lettered with the cause.
package openwire

import (
	"log/slog"

	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/internal/netio/wire"
	"hopwire/openwire"
)

// Protocol is OpenWire.
var Protocol = front.Protocol{Name: "OpenWire", Configure: configure}

func configure(o transport.Options) (front.Acceptor, error) {
	offer, err := wire.OfferOf(o.WireFormat)
	if err != nil {
		return nil, err
	}
	codecs := wire.NewCodecs(offer)
	return func(c *front.Conn) (session.Codec, session.Handler) {
		return codecs.New(), &handler{Conn: c}
	}, nil
}

// handler adds the broker's greeting and duplex bridges to a front.Conn.
type handler struct {
	*front.Conn

	// The duplex bridge that has taken over the connection's commands; nil if there is none.
	bridgeReceive func(message.Command)
	bridgeDown    func(error)
}

// Up implements session.Handler.
func (h *handler) Up() {
	var duplex func(*message.BrokerInfo)
	if h.Options.Peers != nil {
		duplex = h.startDuplex
	}
	h.Connect(wire.PeerOf(h.Session).HopwireLevel, duplex)
	h.Session.Send(h.Options.Broker.Greeting())
}

// Receive implements session.Handler.
func (h *handler) Receive(c message.Command) {
	if h.bridgeReceive != nil && !h.Core.IsRenewal(c) {
		h.bridgeReceive(c)
		return
	}
	if u, ok := c.(*message.Unknown); ok && u.Type == openwire.TypeMessageDispatchNotification {
		h.refuseNotification(u)
		return
	}
	h.Conn.Receive(c)
}

// OnlyCounts implements session.AckCounter.
func (h *handler) OnlyCounts(a *message.MessageAck) bool {
	return h.bridgeReceive == nil && h.Core.OnlyCounts(a)
}

func (h *handler) refuseNotification(u *message.Unknown) {
	if u.ResponseRequired {
		h.Session.Send(&message.Response{
			Correlation: u.CommandID,
			Exception: message.Exception(message.Errorf(message.Protocol,
				"MessageDispatchNotification is not supported: it belongs to ActiveMQ's replicating"+
					" master/slave mode")),
		})
	}
}

// startDuplex is called by the broker after the peer has logged in.
func (h *handler) startDuplex(info *message.BrokerInfo) {
	receive, down, err := h.Options.Peers.Adopt(h.Session, info, h.Core.Principal())
	if err != nil {
		h.Options.Log.Warn("duplex bridge refused", slog.String("connector", h.Options.Name),
			slog.String("remote", h.Session.Remote()), slog.String("peer", info.Name),
			slog.String("error", err.Error()))
		h.Session.Send(&message.ConnectionError{Exception: message.Exception(err)})
		h.Session.Close(err.Error())
		return
	}
	h.bridgeReceive, h.bridgeDown = receive, down
}

// Unsent implements session.Handler. A message that a duplex bridge forwarded is returned to it.
func (h *handler) Unsent(c message.Command, err error) {
	if m, ok := c.(*message.Message); ok && h.bridgeReceive != nil {
		h.bridgeReceive(wire.Unsendable(m, err))
		return
	}
	h.Conn.Unsent(c, err)
}

// Part implements session.Parting.
func (h *handler) Part(why error) bool { return h.Core != nil && h.Core.Explain(why.Error()) }

// Down implements session.Handler.
func (h *handler) Down(err error) {
	down := h.bridgeDown
	h.bridgeReceive, h.bridgeDown = nil, nil
	if down != nil {
		down(err)
		err = nil // the bridge has logged it
	}
	h.Conn.Down(err)
}
