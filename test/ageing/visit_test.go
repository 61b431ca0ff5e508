package ageing

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// visit is one piece of an application's work, on a goroutine beside the test's. As a testing.TB,
// it lets the test kit end that goroutine, and it runs its cleanups when the work is done.
type visit struct {
	testing.TB
	load     *load
	ctx      context.Context
	number   uint64 // unique in the run
	lane     string // no other visit has it at the same time, so it suits a destination's name
	cleanups []func()
}

func (v *visit) Cleanup(f func()) { v.cleanups = append(v.cleanups, f) }

func (v *visit) Fatal(args ...any) { v.Fatalf("%s", fmt.Sprint(args...)) }

func (v *visit) Fatalf(format string, args ...any) {
	v.Helper()
	if v.load.ctx.Err() == nil { // later failures follow from the first
		v.Errorf("%s, visit %d: %s", v.lane, v.number, fmt.Sprintf(format, args...))
	}
	v.load.abort()
	runtime.Goexit()
}

// do runs the work, and then its cleanups.
func (v *visit) do(work func(*visit)) {
	ctx, cancel := context.WithTimeout(v.load.ctx, wait.Timeout)
	defer cancel()
	v.ctx = ctx
	defer func() {
		for _, f := range slices.Backward(v.cleanups) {
			f()
		}
	}()
	work(v)
}

// name returns a name that has never been used.
func (v *visit) name(prefix string) string { return fmt.Sprint(prefix, v.load.numbers.Add(1)) }

// connect opens a failover: connection with a new client id. Connections with different offsets
// prefer different brokers.
func (v *visit) connect(offset uint64) *client.Conn {
	return v.connectAs(v.name("client-"), offset)
}

func (v *visit) connectAs(id string, offset uint64) *client.Conn {
	v.load.clients.Add(1)
	for {
		conn, err := dial(v.ctx, v.load.site.url(v.number+offset), id,
			client.WithDialer(v.load.sockets.dial))
		// If a login or a close was cut, the id is in use until the brokers have noticed that.
		var refusal *client.BrokerError
		if errors.As(err, &refusal) && strings.HasSuffix(refusal.Class, ".InvalidClientIDException") {
			continue
		}
		must.OK(v, err)
		v.Cleanup(func() { _ = conn.Close(v.ctx) }) // a fault may get in its way
		return conn
	}
}

func (v *visit) session(conn *client.Conn, mode client.AckMode) *client.Session {
	s := must.Get(conn.Session(v.ctx, mode))(v)
	v.Cleanup(func() { _ = s.Close(v.ctx) }) // the connection may have ended
	return s
}

// dial opens a connection whose messages never become dead letters through lost links.
func dial(ctx context.Context, url, id string, more ...client.Option) (*client.Conn, error) {
	return client.Dial(ctx, url, append(more, client.WithClientID(id),
		client.WithRedelivery(client.Redelivery{Maximum: -1}))...)
}

// sockets knows the open sockets of visits, in order to cut them.
type sockets struct {
	mu   sync.Mutex
	open map[*socket]bool
}

type socket struct {
	*net.TCPConn
	all *sockets
}

func (s *socket) Close() error {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	delete(s.all.open, s)
	return s.TCPConn.Close()
}

func (all *sockets) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	s := &socket{conn.(*net.TCPConn), all}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.open[s] = true
	return s, nil
}

// cut resets all of them.
func (all *sockets) cut() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for s := range all.open {
		_ = s.SetLinger(0) // it may be closed already
		_ = s.TCPConn.Close()
	}
}
