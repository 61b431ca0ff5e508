package peer

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
	"hopwire/internal/store/replicated"
)

// Options configures a member's port.
type Options struct {
	// Bind is the URI to listen on: tcp://host:port or ssl://host:port. The other members are dialed
	// with the same scheme. Only its TLS options have an effect, such as needClientAuth and
	// verifyHostName, and they apply to both directions.
	Bind string
	// Address is the host:port by which the others know and dial this member, of at most 255 bytes.
	Address string
	// Token is the secret that all members share. It may be empty, and then anybody is a member.
	Token string
	// Keys has the certificate and the trusted authorities for ssl://, both to listen and to dial.
	// It is asked for each connection, so a key store that is reloaded takes effect.
	Keys tlsconfig.Source
	Log  *slog.Logger // may be nil
	// Commands serves a connection of another member's DialCommands, which is closed afterwards. If
	// it is nil, or there is no Token, such connections are refused.
	Commands func(from string, c net.Conn)
	// Clients takes over a connection of another member's DialClient, and must return when ctx ends.
	// If it is nil, or there is no Token, such connections are refused.
	Clients func(ctx context.Context, from string, c *transport.Conn)
}

// Network is a member's open port.
type Network interface {
	replicated.Network
	Dialer
}

// Dialer opens the connections that a slave needs for its operators and clients.
type Dialer interface {
	// DialCommands opens an encrypted connection to the Options.Commands of another member.
	DialCommands(ctx context.Context, to string) (net.Conn, error)
	// DialClient opens a connection to the Options.Clients of another member. With secret, it is
	// encrypted even if the members use tcp://.
	DialClient(ctx context.Context, to string, secret bool) (*transport.Conn, error)
}

const (
	// maxConnections limits the accepted connections, except those that have proved to carry a client.
	// Half of them may be in a TLS handshake.
	maxConnections = 256
	// maxPacketBytes is the largest packet.
	maxPacketBytes = 16 << 20
	// silence is how long a connection for packets may carry nothing before it is closed.
	silence = 2 * time.Second
	// dialTimeout limits one attempt to connect, with both handshakes.
	dialTimeout = 3 * time.Second
	// streamTimeout is how long a stream may make no progress.
	streamTimeout = 30 * time.Second
	// unusedPeriod is how long the connections to a member are kept, at least, after the last Send.
	unusedPeriod = 30 * time.Second
)

// network implements Network.
type network struct {
	opts     Options
	socket   transport.Options
	listener *transport.Listener
	group    *rungroup.Group

	mu    sync.Mutex
	links map[string]*link // by address
}

// Listen opens a member's port, and passes what arrives there to r until the network is closed.
func Listen(o Options, r replicated.Receiver) (Network, error) {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	u, err := transport.ParseListenURI(o.Bind)
	if err != nil {
		return nil, err
	}
	given, err := transport.ParseOptions(u)
	if err != nil {
		return nil, err
	}
	if err := checkAddress(o.Address); err != nil {
		return nil, err
	}
	if u.Encrypted() && o.Keys == nil {
		return nil, message.Errorf(message.IllegalState, "%s has no certificate; add an <sslContext>", u)
	}
	n := &network{opts: o, socket: transport.DefaultOptions(), links: map[string]*link{}}
	n.socket.TLS, n.socket.MaximumConnections = given.TLS, maxConnections
	n.socket.ConnectionTimeout, n.socket.StallTimeout = dialTimeout, streamTimeout
	if n.listener, err = transport.ListenWith(u, n.socket, o.Log); err != nil {
		return nil, err
	}
	// Otherwise too many clients would cost a master its majority.
	n.listener.UseReservedFiles()
	n.group = rungroup.New(context.Background()) // Close stops it
	p := newPort(o, r, n.group, n.noteAlive)
	if u.Encrypted() {
		n.listener.UseTLS(o.Keys, func(remote string, f *tlsconfig.Failure) { p.refused(remote, f) })
		if o.Clients != nil {
			// After a failover, a thousand clients can be waiting for their handshakes on any member.
			n.listener.SeparateHandshakes()
		}
	}
	n.group.Go("members' port", func(ctx context.Context) error {
		return n.listener.Serve(ctx, p.accept)
	})
	n.group.Go("unused members", func(ctx context.Context) error {
		rungroup.Every(ctx, unusedPeriod, n.dropUnused)
		return nil
	})
	return n, nil
}

// Send implements replicated.Network. It never blocks, and loses the packet if there is no
// connection or its queue is full. The first call for an address starts to connect to it.
func (n *network) Send(to string, packet []byte, bulk bool) {
	if l := n.useLink(to); bulk {
		l.bulk.send(packet)
	} else {
		l.small.send(packet)
	}
}

// SendProbe implements replicated.Network.
func (n *network) SendProbe(to string, packet []byte) {
	way := &n.useLink(to).probe
	way.lastProbe.Store(new(time.Now()))
	way.send(packet)
}

// Packets implements replicated.Network. It counts the lane of the heartbeats, whose rate does not
// depend on the load.
func (n *network) Packets(to string) (sent, lost int) {
	if out := n.useLink(to).small.outbox.Load(); out != nil {
		return out.newSegments()
	}
	return 0, 0
}

// useLink returns the link to a member, which it starts if necessary.
func (n *network) useLink(to string) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[to]
	if l == nil {
		l = n.startLink(to)
		n.links[to] = l
	}
	l.used = true
	return l
}

// dropUnused ends the links that have had no Send since the previous call, such as one to a member
// that was removed.
func (n *network) dropUnused() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for to, l := range n.links {
		if !l.used {
			l.stop()
			delete(n.links, to)
		}
		l.used = false
	}
}

// Fault implements replicated.Network.
func (n *network) Fault(to string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.links[to]; l != nil {
		if fault := cmp.Or(l.small.fault.Load(), l.bulk.fault.Load()); fault != nil {
			return *fault
		}
	}
	return ""
}

// Dial implements replicated.Network.
func (n *network) Dial(ctx context.Context, to string) (replicated.Stream, error) {
	c, err := n.connect(ctx, to, to, streamKind)
	if err != nil {
		return nil, err
	}
	open := n.group.Context()
	return &stream{conn: c, release: closeWith(open, c), ended: open.Err}, nil
}

// connect dials the member to at an address, and completes both handshakes.
func (n *network) connect(ctx context.Context, to, address string,
	k kind) (*transport.Conn, error) {
	c, _, err := n.connectAndProve(ctx, to, address, k)
	return c, err
}

// connectAndProve is connect for a caller that needs the handshake.
func (n *network) connectAndProve(ctx context.Context, to, address string,
	k kind) (*transport.Conn, *handshake, error) {
	if err := checkAddress(to); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, nil, simplify(ctx, err)
	}
	c := transport.Wrap(socket, n.socket)
	if n.listener.Encrypted() {
		host, _, _ := net.SplitHostPort(to) // checkAddress has accepted it
		c, err = transport.Secure(ctx, c, tlsconfig.Client(n.opts.Keys.Credentials(), n.socket.TLS, host))
		if err != nil {
			return nil, nil, err
		}
	}
	release := closeWith(ctx, c)
	h, err := newHandshake(c, n.opts.Token)
	if err == nil {
		err = h.dial(hello{kind: k, from: n.opts.Address, to: to})
	}
	if !release() || err != nil {
		c.Close()
		return nil, nil, simplify(ctx, cmp.Or(err, ctx.Err()))
	}
	return c, h, nil
}

// errNoAnswer is the error of an attempt that has timed out.
var errNoAnswer = message.Errorf(message.Unavailable, "no answer within %s", dialTimeout)

// simplify reduces the error of an attempt to its reason, because the caller knows the address.
func simplify(attempt context.Context, err error) error {
	if deadline, _ := attempt.Deadline(); !time.Now().Before(deadline) {
		return errNoAnswer
	}
	return transport.Simplify(err, dialTimeout)
}

// closeWith closes c when ctx ends. release undoes that, and reports false if it is too late.
func closeWith(ctx context.Context, c *transport.Conn) (release func() bool) {
	return context.AfterFunc(ctx, func() { c.Close() })
}

// Close implements replicated.Network. The port can be opened again as soon as it has returned.
func (n *network) Close() error {
	_ = n.listener.Close() // it fails only at a second call
	n.group.Stop()
	return n.group.Wait()
}
