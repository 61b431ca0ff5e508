package front

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/address/iplist"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
)

// Protocol is a wire protocol that a transport connector can serve.
type Protocol struct {
	// Name appears in log lines, such as "OpenWire".
	Name string
	// Configure validates the options of a connector's URI and returns the connector's Acceptor. It
	// must have no side effects, because checking a configuration calls it too.
	Configure func(transport.Options) (Acceptor, error)
	// Select takes the place of Configure for a connector that serves several protocols.
	Select func(transport.Options) (Selector, error)
}

// Validate checks the options of a connector's URI.
func (p Protocol) Validate(o transport.Options) (err error) {
	if p.Select != nil {
		_, err = p.Select(o)
	} else {
		_, err = p.Configure(o)
	}
	return err
}

// Acceptor returns the codec and the handler for a new connection. The handler is c itself, or a
// value that embeds it. An Acceptor runs off the loop, before c.Session is set.
type Acceptor func(c *Conn) (session.Codec, session.Handler)

// Options configure a Listener.
type Options struct {
	Name     string // of the transport connector; the default is its URI
	URI      string // with options
	Version  string // Hopwire's, for a protocol that announces it
	Protocol Protocol
	// Keys are the credentials for a URI whose scheme has TLS.
	Keys tlsconfig.Source
	// InProcess, if set, is listened on instead of the URI's port.
	InProcess *transport.InProcess
	// Accepting, if set, is the URI's port, which is open already. Its owner accepts the connections,
	// and calls Serve and HandshakeFailed.
	Accepting *transport.Listener
	// LinkStealing lets a client reconnect under its client id, which closes its old connection.
	LinkStealing bool
	Quota        *message.Quota // per connection; nil is none
	// Broker and Hub must share one loop.
	Broker *broker.Broker
	Hub    *session.Hub
	Group  *rungroup.Group
	// Peers takes over duplex connections; nil refuses duplex bridges.
	Peers Peers
	Log   *slog.Logger // nil logs nothing
}

// Peers starts the accepting half of duplex bridges. Package link implements it.
type Peers interface {
	// Adopt starts a bridge on the session of a peer that has logged in. It runs on the loop. From
	// then on receive gets the peer's commands, and down is called once when the connection ends. The
	// bridge ends the connection by closing the session.
	Adopt(s *session.Session, info *message.BrokerInfo, as message.Principal) (
		receive func(message.Command), down func(error), err error)
}

// Listener accepts the connections of one transport connector.
type Listener struct {
	opt      Options
	accept   Acceptor // nil if there is a selector
	selector Selector
	socket   *transport.Listener
	closeLog closeLog
	refusals closeLog // for Conn.Warn, so that its lines cannot crowd out the others

	postedFailures atomic.Int64
}

// Listen opens the connector's port. Nothing is accepted before Start.
func Listen(o Options) (*Listener, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Name = cmp.Or(o.Name, o.URI)
	socket, err := o.listen()
	if err != nil {
		return nil, err
	}
	l := &Listener{opt: o, socket: socket, closeLog: closeLog{log: o.Log, connector: o.Name},
		refusals: closeLog{log: o.Log, connector: o.Name}}
	if o.Protocol.Select != nil {
		l.selector, err = o.Protocol.Select(socket.Options())
	} else {
		l.accept, err = o.Protocol.Configure(socket.Options())
	}
	if err != nil {
		_ = socket.Close()
		return nil, err
	}
	l.closeLog.failed = l.countFailure
	socket.OnRefusal(l.countFailure)
	if ignored := socket.Options().Ignored; len(ignored) > 0 {
		o.Log.Warn("ignoring unsupported options in the transport connector's uri",
			slog.String("connector", o.Name), slog.Any("options", ignored))
	}
	if socket.Encrypted() && o.Keys != nil && o.Accepting == nil {
		socket.UseTLS(o.Keys, l.closeLog.handshakeFailed)
	}
	return l, nil
}

func (o *Options) listen() (*transport.Listener, error) {
	if o.Accepting != nil {
		return o.Accepting, nil
	}
	if o.InProcess != nil {
		return transport.ListenInProcess(o.InProcess, o.Log), nil
	}
	return transport.Listen(o.URI, o.Log)
}

// Start accepts connections until Close is called or the run group stops.
func (l *Listener) Start() {
	if l.opt.Accepting != nil {
		return
	}
	l.opt.Group.Go("accept "+l.opt.Name, func(ctx context.Context) error {
		return l.socket.Serve(ctx, l.Serve)
	})
}

// Addr returns the listening address, with the actual port if the URI has port 0.
func (l *Listener) Addr() string { return l.socket.Addr().String() }

// Open returns the number of open connections.
func (l *Listener) Open() int { return l.socket.Open() }

// Use returns what its connections take of the limits.
func (l *Listener) Use() transport.Use { return l.socket.Use() }

// Refused returns how many connections were refused because there were too many.
func (l *Listener) Refused() int64 { return l.socket.Refused() }

// Addresses returns the lists of the addresses that may connect, or nil.
func (l *Listener) Addresses() *iplist.Policy { return l.socket.Addresses() }

// SetAddresses replaces those lists, and returns how many connections it has closed for them.
func (l *Listener) SetAddresses(p *iplist.Policy) int { return l.socket.SetAddresses(p) }

// RefuseAll sets whether each new connection is closed at once.
func (l *Listener) RefuseAll(on bool) { l.socket.RefuseAll(on) }

// CloseConnections closes the sockets of all open connections.
func (l *Listener) CloseConnections() { l.socket.CloseConnections() }

// Suspend closes the port and its connections, until Resume.
func (l *Listener) Suspend() { l.socket.Suspend() }

// Resume opens the port again.
func (l *Listener) Resume() error { return l.socket.Resume() }

// IsSuspended reports whether Suspend has closed the port.
func (l *Listener) IsSuspended() bool { return l.socket.IsSuspended() }

// Close stops accepting. Open connections continue.
func (l *Listener) Close() { _ = l.socket.Close() }

// Adopt admits a client that another member relays; see transport.Listener.Adopt.
func (l *Listener) Adopt(ctx context.Context, c *transport.Conn, from transport.Origin) error {
	return l.socket.Adopt(ctx, c, from)
}

// HandshakeFailed records a failed TLS handshake that the listener has not run itself.
func (l *Listener) HandshakeFailed(remote string, f *tlsconfig.Failure) {
	l.closeLog.handshakeFailed(remote, f)
}

// Serve starts the session of an admitted connection, and does not block.
func (l *Listener) Serve(socket *transport.Conn) {
	if l.selector != nil {
		l.selectProtocol(socket)
		return
	}
	l.startSession(socket, Choice{Name: l.opt.Protocol.Name, Accept: l.accept})
}

func (l *Listener) startSession(socket *transport.Conn, protocol Choice) {
	c := &Conn{Options: &l.opt, closeLog: &l.closeLog, refusals: &l.refusals,
		protocol: protocol.Name, socket: socket, remote: socket.Remote(),
		foreignPage: protocol.ForeignPage}
	codec, handler := protocol.Accept(c)
	options := socket.Options()
	c.Session = session.New(session.Config{
		Hub: l.opt.Hub, Group: l.opt.Group, Name: protocol.Name, Conn: socket, Codec: codec,
		Handler: handler, HandshakeTimeout: options.LoginTimeout(protocol.Name), Guarded: true,
	})
	c.Session.Start()
}
