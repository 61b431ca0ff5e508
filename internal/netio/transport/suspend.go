package transport

import (
	"context"
	"errors"
	"net"
	"sync"

	"hopwire/internal/domain/message"
)

// port is a listening socket that can be closed for a while. Accept waits meanwhile.
type port struct {
	addr   net.Addr
	config net.ListenConfig

	mu       sync.Mutex
	changed  sync.Cond
	socket   net.Listener // nil while the port is suspended
	isClosed bool         // for good
}

func newPort(socket net.Listener) *port {
	p := &port{addr: socket.Addr(), socket: socket}
	p.changed.L = &p.mu
	return p
}

func (p *port) Accept() (net.Conn, error) {
	for {
		p.mu.Lock()
		for p.socket == nil && !p.isClosed {
			p.changed.Wait()
		}
		socket := p.socket
		p.mu.Unlock()
		if socket == nil {
			return nil, net.ErrClosed
		}
		c, err := socket.Accept()
		p.mu.Lock()
		wasSuspended := p.socket != socket
		p.mu.Unlock()
		if !wasSuspended || !errors.Is(err, net.ErrClosed) {
			return c, err
		}
	}
}

func (p *port) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isClosed = true
	p.changed.Broadcast()
	if p.socket == nil {
		return nil
	}
	return p.socket.Close()
}

// Suspend closes the port and all open connections, until Resume. Serve goes on waiting.
func (l *Listener) Suspend() {
	p := l.l
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.socket != nil && !p.isClosed {
		_ = p.socket.Close() // nothing is written to a listening socket
		p.socket = nil
		l.screen.isSuspended.Store(true)
		l.CloseConnections()
	}
}

// Resume opens the port again, with the same address.
func (l *Listener) Resume() error {
	p := l.l
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.socket != nil || p.isClosed {
		return nil
	}
	socket, err := p.config.Listen(context.Background(), "tcp", p.addr.String())
	if err != nil {
		return listenError(l.uri, err)
	}
	p.socket = socket
	l.screen.isSuspended.Store(false)
	p.changed.Broadcast()
	return nil
}

// IsSuspended reports whether Suspend has closed the port.
func (l *Listener) IsSuspended() bool { return l.screen.isSuspended.Load() }

func listenError(u URI, err error) error {
	return &message.Error{Kind: message.Unavailable, Cause: err,
		Text: u.String() + ": " + reason(err, 0) + listenHint(u, err)}
}
