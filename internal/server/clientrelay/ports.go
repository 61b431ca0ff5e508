package clientrelay

import (
	"context"
	"slices"
	"time"

	"hopwire/internal/netio/address/iplist"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
)

// reopenPause is the time between two attempts to open a port.
const reopenPause = 5 * time.Second

// Connector is a transport connector of a slave.
type Connector struct {
	// Key names the connector in a way that is the same on all members.
	Key string
	URI string // with options
	// Keys returns the credentials for a URI with TLS.
	Keys      func() (tlsconfig.Source, error)
	Addresses *iplist.Policy
	// Essential means that a broker does not run without this connector.
	Essential bool
}

// port is a Connector with its state, which Slave.mu guards.
type port struct {
	Connector
	listener *transport.Listener // nil while it is closed
	failed   time.Time           // of the last attempt to open it; zero if that has succeeded
}

func (s *Slave) openPorts(now time.Time) {
	for _, p := range s.ports {
		if p.listener != nil || now.Sub(p.failed) < reopenPause {
			continue
		}
		err := s.open(p)
		if err == nil {
			p.failed = time.Time{}
			continue
		}
		if p.failed.IsZero() {
			s.opts.Log.Error("this slave cannot open a transport connector; retrying",
				"connector", p.Key, "error", err)
		}
		p.failed = now
	}
}

func (s *Slave) open(p *port) error {
	l, err := transport.Listen(p.URI, s.opts.Log)
	if err != nil {
		return err
	}
	if l.Encrypted() {
		keys, err := p.Keys()
		if err != nil {
			_ = l.Close() // it has accepted nothing
			return err
		}
		l.UseTLS(keys, func(remote string, f *tlsconfig.Failure) { s.reportFailure(p.Key, remote, f) })
	}
	l.SetAddresses(p.Addresses)
	p.listener = l
	s.group.Go("accept "+p.Key, func(ctx context.Context) error {
		return l.Serve(ctx, func(c *transport.Conn) { s.accept(p.Key, c) })
	})
	return nil
}

// HasClosedPort reports whether the last attempt to open a port has failed, as it would after a
// takeover.
func (s *Slave) HasClosedPort() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	hasFailed := func(p *port) bool { return !p.failed.IsZero() }
	return !s.tookOver && slices.ContainsFunc(s.ports, hasFailed)
}

func (s *Slave) closePorts() {
	for _, p := range s.ports {
		if p.listener != nil {
			_ = p.listener.Close() // the broker may have closed it
			p.listener = nil
		}
	}
}

// SetAddresses replaces the address lists of a connector, and closes the clients that they bar.
func (s *Slave) SetAddresses(key string, addresses *iplist.Policy) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.ports {
		if p.Key != key {
			continue
		}
		p.Addresses = addresses
		if p.listener != nil {
			p.listener.SetAddresses(addresses)
		}
	}
}
