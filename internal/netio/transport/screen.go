package transport

import (
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/address/iplist"
)

// screen applies a listener's address lists. It knows the address of each open connection, so that
// a change of the lists also ends the connections that they no longer admit.
type screen struct {
	mu         sync.Mutex
	policy     *iplist.Policy
	admitted   map[net.Conn]netip.Addr
	refusesAll bool
	// isSuspended also refuses the clients that other members relay.
	isSuspended atomic.Bool

	lastLine time.Time
	unlogged int64 // refusals since lastLine
}

// Addresses returns the lists that are in force, or nil.
func (l *Listener) Addresses() *iplist.Policy {
	l.screen.mu.Lock()
	defer l.screen.mu.Unlock()
	return l.screen.policy
}

// SetAddresses replaces the lists of addresses that may connect; nil admits all. It closes the
// connections that they do not admit, and returns their number.
func (l *Listener) SetAddresses(p *iplist.Policy) (closed int) {
	s := &l.screen
	var barred []net.Conn
	s.mu.Lock()
	s.policy = p
	for socket, from := range s.admitted {
		if !p.Admits(from) {
			barred = append(barred, socket)
		}
	}
	s.mu.Unlock()
	for _, socket := range barred {
		_ = socket.Close() // its reader fails, and ends the session
	}
	return len(barred)
}

// RefuseAll sets whether each new connection is closed at once, without a line in the log. The port
// stays open, so that no other process can take it.
func (l *Listener) RefuseAll(on bool) {
	l.screen.mu.Lock()
	defer l.screen.mu.Unlock()
	l.screen.refusesAll = on
}

// CloseConnections closes the sockets of all open connections.
func (l *Listener) CloseConnections() {
	l.screen.mu.Lock()
	sockets := slices.Collect(maps.Keys(l.screen.admitted))
	l.screen.mu.Unlock()
	for _, socket := range sockets {
		_ = socket.Close() // its reader fails, and ends the session
	}
}

// admitsAddress reports whether a socket's client may connect, and logs a refusal. Behind a load
// balancer, client is not the socket's own address.
func (l *Listener) admitsAddress(socket net.Conn, client net.Addr) bool {
	s, from := &l.screen, ipOf(client)
	s.mu.Lock()
	if s.refusesAll || s.isSuspended.Load() {
		s.mu.Unlock()
		return false
	}
	if s.policy.Admits(from) {
		s.admitted[socket] = from
		s.mu.Unlock()
		return true
	}
	s.unlogged++
	count, isDue := s.unlogged, time.Since(s.lastLine) >= reportEvery
	if isDue {
		s.lastLine = time.Now()
		s.unlogged = 0
	}
	s.mu.Unlock()
	l.tellRefusal(message.AddressDenied, client.String(), "the address lists do not admit it")
	if isDue {
		l.log.Warn("a connection is refused for its address; if that is wrong, change the allowList or"+
			" denyList of the connector", slog.String("connector", l.uri.String()),
			slog.String("remote", client.String()), slog.Int64("count", count))
	}
	return false
}

func (s *screen) forget(socket net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.admitted, socket)
}

// ipOf returns the IP address of a TCP peer, and the zero value for any other.
func ipOf(a net.Addr) netip.Addr {
	tcp, _ := a.(*net.TCPAddr)
	return tcp.AddrPort().Addr().Unmap().WithZone("")
}
