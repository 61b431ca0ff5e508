package web

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

// The limits of connections. One address cannot take all of them, so that probes still get through.
const (
	maxConnections = 512
	maxPerAddress  = 128
	// A client is cut off if it does not read writeChunk bytes within writeTimeout.
	writeChunk   = 256 << 10
	writeTimeout = 10 * time.Second
)

// connections counts the open connections of a server.
type connections struct {
	mu    sync.Mutex
	total int
	from  map[netip.Addr]int
}

func newConnections() *connections { return &connections{from: map[netip.Addr]int{}} }

// add counts a connection, or reports false if there is no room for it.
func (c *connections) add(from netip.Addr) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.total >= maxConnections || c.from[from] >= maxPerAddress {
		return false
	}
	c.total++
	c.from[from]++
	return true
}

func (c *connections) remove(from netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total--
	if c.from[from]--; c.from[from] == 0 {
		delete(c.from, from)
	}
}

// limitedListener closes connections beyond the limits at once.
type limitedListener struct {
	net.Listener
	open *connections
}

// Accept implements net.Listener.
func (l limitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if from := addressOf(conn.RemoteAddr().String()); l.open.add(from) {
			return &limitedConn{conn, sync.OnceFunc(func() { l.open.remove(from) })}, nil
		}
		conn.Close()
	}
}

// addressOf returns the IP address in HOST:PORT.
func addressOf(remote string) netip.Addr {
	a, _ := netip.ParseAddrPort(remote) // an invalid address is not loopback and in no range
	return a.Addr().Unmap().WithZone("")
}

// limitedConn cuts off a slow reader. A deadline for the whole response would also end the streams.
type limitedConn struct {
	net.Conn
	release func()
}

// Write implements net.Conn.
func (c *limitedConn) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		var n int
		if err = c.SetWriteDeadline(time.Now().Add(writeTimeout)); err == nil {
			n, err = c.Conn.Write(p[written:min(written+writeChunk, len(p))])
		}
		written += n
	}
	return written, err
}

// CloseWrite lets net/http deliver its refusal of a request that it has not read to the end.
func (c *limitedConn) CloseWrite() error {
	if tcp, is := c.Conn.(*net.TCPConn); is {
		return tcp.CloseWrite()
	}
	return nil
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	c.release()
	return c.Conn.Close()
}
