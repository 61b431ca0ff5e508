package allbrokers

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"
)

// Options say which HTTP ports of other brokers a broker may use, and how.
type Options struct {
	// File is the path of the file of peers, or "". It is read for each request.
	File string
	// TLS returns the configuration that verifies a host.
	TLS func(host string) (*tls.Config, error)
	// Encrypted means that operators reach this broker with TLS.
	Encrypted bool
	// HasLogin means that this broker's HTTP port has a login.
	HasLogin bool
}

// Ports is a broker's way to the HTTP ports of other brokers. It is safe for concurrent use.
type Ports struct {
	options   Options
	transport *http.Transport

	mu       sync.Mutex
	timedOut map[address]time.Time // see probeTime
}

const (
	dialTimeout = 10 * time.Second
	idleTimeout = 30 * time.Second // less than that of a broker's HTTP port
)

// NewPorts connects to nothing yet.
func NewPorts(o Options) *Ports {
	p := &Ports{options: o, timedOut: map[address]time.Time{}}
	dialer := &net.Dialer{Timeout: dialTimeout}
	// A Transport by itself follows no redirect and uses no proxy. Either would take the login to an
	// address that is not in the file.
	p.transport = &http.Transport{DialContext: dialer.DialContext, IdleConnTimeout: idleTimeout,
		MaxIdleConnsPerHost: 4, DisableCompression: true,
		DialTLSContext: func(ctx context.Context, network, hostPort string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(hostPort) // the Transport has joined them
			config, err := o.TLS(host)
			if err != nil {
				return nil, err
			}
			return (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, network, hostPort)
		}}
	return p
}

// Close closes the connections that are not in use.
func (p *Ports) Close() { p.transport.CloseIdleConnections() }

// Caller describes the request of an operator.
type Caller struct {
	// Local serves this broker's own API. The context of a request has the operator's permissions.
	Local http.Handler
	// Authorization is the header with the operator's login, or "".
	Authorization string
	// NoLogin says why the operator's login cannot be passed on, or is "".
	NoLogin string
	// Encrypted means that the request has come with TLS, perhaps to a proxy.
	Encrypted bool
	// RefusedAt has the addresses from RefusedHeader, which are not sent the login again.
	RefusedAt []string
}

// RefusedHeader has the HTTP addresses of the brokers that have refused an operator's login,
// separated by spaces. The console sends it, because each attempt of a page that polls would be a
// warning in that broker's log, and may lock the operator's account.
const RefusedHeader = "Hopwire-Refused"

// Network is all brokers, as one operator may use them.
type Network struct {
	ports  *Ports
	caller Caller
}

// For returns the network for one request.
func (p *Ports) For(c Caller) *Network { return &Network{ports: p, caller: c} }

// permit decides whether an address may be used, and whether it is sent the operator's login.
func (n *Network) permit(a address, list addressList) (withLogin bool, err error) {
	o := &n.ports.options
	switch isListed := list.covers(a); {
	case !isListed && !o.HasLogin && a.isLoopback() && a.scheme == "http" && a.path == "":
		// This is a trial on one machine, where every local user may use every port anyway.
		return false, nil
	case !isListed && a.isLoopback():
		return false, fmt.Errorf("it serves HTTP only on its own machine, at %s; give it an address"+
			" with --http, and add that to %s", a, n.fileName())
	case !isListed:
		return false, fmt.Errorf("it announces the HTTP address %s; if that broker may receive the"+
			" logins of operators, add the address to %s", a, n.fileName())
	case a.scheme != "https" && !a.isLoopback() && (o.Encrypted || n.caller.Encrypted):
		return false, fmt.Errorf("%s has no TLS, and would expose the login and the messages; give"+
			" that port a key store", a)
	}
	return true, nil
}

func (n *Network) fileName() string {
	if n.ports.options.File == "" {
		return "a file for --http-peers"
	}
	return n.ports.options.File
}

// The time that an address has to say which broker it is. An address that has timed out gets less
// for a while, or one frozen broker would slow down every page of the console.
const (
	probeTimeout      = 3 * time.Second
	shortProbeTimeout = 300 * time.Millisecond
	shortProbesFor    = time.Minute
)

func (p *Ports) probeTime(a address) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.timedOut[a]) < shortProbesFor {
		return shortProbeTimeout
	}
	delete(p.timedOut, a)
	return probeTimeout
}

func (p *Ports) noteTimeout(a address) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, known := p.timedOut[a]; !known {
		p.timedOut[a] = time.Now()
	}
}
