package transport

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
)

// InProcess is a listener without a port, for connections from the same process, like ActiveMQ's
// vm://.
type InProcess struct {
	name   string
	dialed atomic.Uint64
	accept chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// NewInProcess returns a listener that has name as the host of its addresses.
func NewInProcess(name string) *InProcess {
	return &InProcess{name: name, accept: make(chan net.Conn), closed: make(chan struct{})}
}

// vmAddr is an address in ActiveMQ's form: vm://name#3 is the third connection.
type vmAddr string

func (vmAddr) Network() string  { return "vm" }
func (a vmAddr) String() string { return string(a) }

// vmConn is the listener's end of a connection, with a unique remote address.
type vmConn struct {
	net.Conn
	remote vmAddr
}

func (c vmConn) RemoteAddr() net.Addr { return c.remote }

// CloseWrite half-closes the underlying connection, if it supports that.
func (c vmConn) CloseWrite() error {
	w, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok {
		return errors.ErrUnsupported
	}
	return w.CloseWrite()
}

// Addr implements net.Listener.
func (i *InProcess) Addr() net.Addr { return vmAddr(i.name) }

// Accept implements net.Listener.
func (i *InProcess) Accept() (net.Conn, error) {
	select {
	case c := <-i.accept:
		return c, nil
	case <-i.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. Open connections continue.
func (i *InProcess) Close() error {
	i.once.Do(func() { close(i.closed) })
	return nil
}

// Dial returns the client's end of a new connection, once it is accepted. After Close it fails with
// net.ErrClosed.
func (i *InProcess) Dial(ctx context.Context) (net.Conn, error) {
	theirs, ours, err := socketPair()
	if err != nil {
		return nil, Simplify(err, 0)
	}
	n := strconv.FormatUint(i.dialed.Add(1), 10)
	accepted := vmConn{ours, vmAddr(i.name + "#" + n)}
	select {
	case <-i.closed: // checked first, because select picks at random
		err = net.ErrClosed
	default:
		select {
		case i.accept <- accepted:
			return theirs, nil
		case <-i.closed:
			err = net.ErrClosed
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	theirs.Close()
	ours.Close()
	return nil, err
}

// ListenInProcess returns a Listener for i, with the default options. log may be nil.
func ListenInProcess(i *InProcess, log *slog.Logger) *Listener {
	u := URI{Scheme: "vm", Host: i.name, text: "vm://" + i.name}
	return NewListener(i, u, DefaultOptions(), log)
}
