package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/tlsconfig"
)

// Origin describes a client that another member of a replicated store has accepted.
type Origin struct {
	Member  string         // the address of that member in its group
	Address netip.AddrPort // the client's
	TLS     bool
	// Certificates is the client's chain, leaf first. The client has proved to the member that it has
	// the leaf's key.
	Certificates []*x509.Certificate
	// Inflow asks the member about the client's input, and waits a few seconds at most for the answer.
	// It is nil if the member is too old to be asked.
	Inflow func(context.Context) message.Inflow
}

// ErrNotAdmitted is the error of Adopt for a client that the listener has refused. The listener has
// logged the reason, as it does for its own clients.
var ErrNotAdmitted = errors.New("the connector does not admit the client")

// Adopt makes c, which carries the bytes of a client, one of the listener's connections. The
// listener's address lists, limits, trust store and options apply, and from then on c describes the
// client. c must be detached, and is closed when ctx ends. After an error the caller closes it.
func (l *Listener) Adopt(ctx context.Context, c *Conn, from Origin) error {
	if from.TLS != l.Encrypted() || (from.TLS && !c.Encrypted()) {
		return errors.New("the client's connection and the connector differ in their use of TLS")
	}
	socket, client := c.socket(), net.TCPAddrFromAddrPort(from.Address)
	if !l.admitsAddress(socket.Conn, client) {
		return ErrNotAdmitted
	}
	freePlace := l.takePlace(socket.Conn, client)
	if freePlace == nil {
		return ErrNotAdmitted
	}
	var trusted bool
	if from.Certificates, trusted = l.verify(client, from.Certificates); !trusted {
		freePlace()
		return ErrNotAdmitted
	}
	// As in SetAddresses, the reader fails and ends the session.
	unwatch := context.AfterFunc(ctx, func() { _ = socket.Conn.Close() })
	socket.listener = l
	socket.release = func() {
		unwatch()
		freePlace()
	}
	if tcp, ok := socket.Conn.(*net.TCPConn); ok {
		// The other member's machine may restart before its group has missed it.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Minute})
	}
	c.setOptions(l.opt)
	c.ExpectNoDelay() // of the other member
	c.client = client
	c.origin = &from
	return nil
}

// verify returns the chain that the listener's own handshake would have found. The other member's
// trust store or revocation list may be out of date.
func (l *Listener) verify(client net.Addr, presented []*x509.Certificate,
) (chain []*x509.Certificate, trusted bool) {
	if l.handshakes == nil {
		return nil, true
	}
	h := tlsconfig.Server(l.handshakes.keys.Credentials(), l.opt.TLS, hostOf(client))
	if check := h.Config.VerifyConnection; check != nil { // or the listener asks for no certificate
		if err := check(tls.ConnectionState{PeerCertificates: presented}); err != nil {
			l.handshakes.failed("tcp://"+client.String(), h.Explain(err))
			return nil, false
		}
	}
	return h.Chain(), true
}

// Member returns the Origin.Member of an adopted connection, and "" for any other.
func (c *Conn) Member() string {
	if c.origin == nil {
		return ""
	}
	return c.origin.Member
}

// Detach frees the connection's place in the listener that has accepted it. No other goroutine may
// use or close the connection meanwhile.
func (c *Conn) Detach() {
	if socket := c.socket(); socket.release != nil {
		socket.release()
		socket.release = nil
	}
}

// UsesReservedFile reports whether the connection has one of the files of [ReservedFiles].
func (c *Conn) UsesReservedFile() bool {
	return usesReservedFile(c.socket().Conn, OpenFileLimit())
}

// setOptions replaces the timeouts and the protocol's options. The socket keeps its own options.
func (c *Conn) setOptions(o Options) {
	socket := c.socket()
	socket.opt = o
	socket.opt.SoTimeout = 0 // only the top of the connection applies it
	c.opt = o
	c.armed = time.Time{}
	if c.tls != nil {
		c.tls.records.armed = time.Time{}
	}
}
