package front

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"hopwire/internal/netio/transport"
)

// Selector finds the protocol of a new connection, and returns the connection to speak it on. It
// runs on a goroutine of its own. Its reads fail when the handshake timeout expires.
type Selector func(*transport.Conn) (*transport.Conn, Choice, error)

// Choice is the protocol that a Selector has found.
type Choice struct {
	Name   string
	Accept Acceptor
	// ForeignPage is that of conn.Remote.
	ForeignPage string
}

// selectProtocol starts the session of a connection as soon as its protocol is known.
func (l *Listener) selectProtocol(socket *transport.Conn) {
	o := socket.Options()
	timeout := cmp.Or(o.DetectionTimeout, o.ConnectionTimeout, transport.DefaultConnectionTimeout)
	closeSocket := func() { _ = socket.Close() }
	started := l.opt.Group.Go("select protocol", func(ctx context.Context) error {
		stop, timer := context.AfterFunc(ctx, closeSocket), time.AfterFunc(timeout, closeSocket)
		upper, protocol, err := l.selector(socket)
		stop()
		if !timer.Stop() && err != nil {
			err = fmt.Errorf("no handshake within %v", timeout)
		}
		if err != nil {
			l.closeLog.unselected(socket.Remote(), err)
			closeSocket()
			return nil
		}
		l.startSession(upper, protocol)
		return nil
	})
	if !started {
		closeSocket()
	}
}
