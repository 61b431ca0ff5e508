package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
	"hopwire/openwire"
)

// loginTimeout is the least time that a login gets with failover. There connectionTimeout is set
// low to pass over silent addresses, while a new master may have all its clients to admit at once.
const loginTimeout = 30 * time.Second

// connect opens a link on the result of a dial: it exchanges the hellos, and sends the
// ConnectionInfo and waits for the response. A *BrokerError means that the broker refused the
// connection. If ctx ends, the error is the context's and says nothing about the broker.
func (c *Conn) connect(ctx context.Context, s socket, reconnect bool) (*link, error) {
	callerCtx, e := ctx, s.to
	ctx, cancel := e.withTimeout(ctx)
	defer cancel()
	conn, err := c.secure(ctx, s)
	if end := contextErr(callerCtx); err != nil && end != nil {
		return nil, fmt.Errorf("%s: %w", e.addr, end)
	}
	if err != nil {
		return nil, unavailable(e.addr, err)
	}
	// Closing the socket unblocks everything below when the context ends.
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	l, err := c.exchangeHellos(conn, e)
	hurried := c.target.failover != nil && e.connectTimeout > 0 && e.connectTimeout < loginTimeout
	if err == nil && hurried && stop() {
		e.connectTimeout = loginTimeout
		ctx, cancel = e.withTimeout(callerCtx)
		defer cancel()
		stop = context.AfterFunc(ctx, func() { conn.Close() })
	}
	if err == nil {
		l.start(e.monitor)
		err = c.login(l, reconnect)
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err == nil {
		return l, nil
	}
	conn.Close()
	if l != nil {
		err = l.causeOr(err)
		l.end(err)
	}
	if end := contextErr(callerCtx); end != nil {
		return nil, fmt.Errorf("%s: %w", e.addr, end)
	}
	if ctx.Err() != nil {
		err = transport.Simplify(ctx.Err(), e.connectTimeout)
		if l == nil || l.enc == nil { // a broker sends its hello as soon as it accepts
			err = fmt.Errorf("%w; is that an OpenWire port? ActiveMQ's is usually 61616", err)
		}
	}
	if _, refused := errors.AsType[*BrokerError](err); refused {
		return nil, fmt.Errorf("%s: %w", e.addr, err)
	}
	return nil, unavailable(e.addr, err)
}

// contextErr is ctx.Err, but also checks the deadline: a dialer may fail at the deadline just
// before the context reports it.
func contextErr(ctx context.Context) error {
	if deadline, ok := ctx.Deadline(); ok && ctx.Err() == nil && !time.Now().Before(deadline) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

// noStallTimeout lets a write wait for as long as the broker's flow control blocks it.
const noStallTimeout = 100 * 365 * 24 * time.Hour

// secure returns the connection of a dial, with TLS if the address asks for it.
func (c *Conn) secure(ctx context.Context, s socket) (net.Conn, error) {
	e := s.to
	if s.err != nil || !e.encrypted {
		return s.conn, transport.Simplify(s.err, e.connectTimeout)
	}
	o := transport.DefaultOptions()
	o.ConnectionTimeout, o.KeepAlive = e.connectTimeout, e.keepAlive
	o.StallTimeout = noStallTimeout
	host, _, _ := net.SplitHostPort(e.addr) // it was joined from its parts
	return transport.Secure(ctx, transport.Wrap(s.conn, o),
		tlsconfig.ClientOf(c.settings.tls, e.tls, host))
}

// socket is the result of a dial.
type socket struct {
	to   endpoint
	conn net.Conn
	err  error
}

func (c *Conn) dialSocket(ctx context.Context, e endpoint) socket {
	ctx, cancel := e.withTimeout(ctx)
	defer cancel()
	s := socket{to: e}
	if c.settings.dial != nil {
		s.conn, s.err = c.settings.dial(ctx, e.addr)
		return s
	}
	dialer := net.Dialer{KeepAlive: -1}
	if e.keepAlive {
		dialer.KeepAlive = 0
	}
	s.conn, s.err = dialer.DialContext(ctx, "tcp", e.addr)
	return s
}

// withTimeout limits a step of connecting to the address's connectionTimeout.
func (e *endpoint) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if e.connectTimeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, e.connectTimeout)
}

// exchangeHellos negotiates the wire format.
func (c *Conn) exchangeHellos(conn net.Conn, e endpoint) (*link, error) {
	hello, err := openwire.NewHello(e.version, e.hello)
	if err != nil {
		return nil, err
	}
	out, err := hello.AppendFrame(nil)
	if err != nil {
		return nil, err
	}
	l := &link{
		addr: e.addr, conn: conn, kick: make(chan struct{}, 1), closed: make(chan struct{}),
		tasks: rungroup.New(context.Background()), opened: time.Now(),
	}
	l.frames = openwire.NewFrameReader(l)
	// Both sides write first, and on an unbuffered pipe a write blocks until the peer reads.
	written := make(chan error, 1)
	l.tasks.Go("greet", func(context.Context) error {
		_, err := conn.Write(out)
		written <- err
		return nil
	})
	batch, err := l.frames.ReadBatch()
	if len(batch) == 0 {
		return l, err
	}
	peer, err := openwire.DecodeHello(batch[0])
	if err != nil {
		return l, err
	}
	l.batch = batch[1:]
	if err = <-written; err != nil {
		return l, err
	}
	if l.format, err = openwire.Negotiate(hello, peer); err != nil {
		return l, err
	}
	if theirs, err := peer.Options(); err == nil {
		l.readTimeout = transport.ReadTimeout(e.hello.MaxInactivityDuration,
			theirs.MaxInactivityDuration)
		l.isHopwire = theirs.ProviderName == e.hello.ProviderName
		_, l.hasWatchers = theirs.Extra.Get(watchProperty)
	}
	limit := int64(0)
	if e.hello.MaxFrameSizeEnabled {
		limit = e.hello.MaxFrameSize
	}
	l.frames.SetLimit(limit)
	if tcp, ok := conn.(*net.TCPConn); ok {
		if err = tcp.SetNoDelay(l.format.TCPNoDelay); err != nil {
			return l, err
		}
	}
	l.lastRead.Store(int64(l.age()))
	l.enc, l.dec = openwire.NewEncoder(l.format), openwire.NewDecoder(l.format)
	return l, nil
}

// login sends the ConnectionInfo, and handles incoming commands until its response arrives.
func (c *Conn) login(l *link, reconnect bool) error {
	info := *c.info
	if reconnect {
		info.FailoverReconnect = true
		control := &openwire.ConnectionControl{FaultTolerant: true}
		if err := l.add(control); err != nil {
			return err
		}
	}
	if err := l.add(&info); err != nil {
		return err
	}
	for {
		cmd, err := l.next()
		if err != nil {
			return err
		}
		switch x := cmd.(type) {
		case *openwire.Response:
			if x.CorrelationID == info.CommandID {
				return nil
			}
		case *openwire.ExceptionResponse:
			if x.CorrelationID == info.CommandID {
				return brokerError(x.Exception)
			}
		case *openwire.ConnectionError:
			return brokerError(x.Exception)
		case *openwire.KeepAliveInfo, *openwire.WireFormatInfo:
		case *openwire.ConnectionControl:
			c.onConnectionControl(l, x)
		case *openwire.BrokerInfo:
			c.mu.Lock()
			c.broker = x
			c.mu.Unlock()
		}
	}
}
