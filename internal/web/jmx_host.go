package web

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// lookupTimeout limits the lookups of all names of a certificate together.
	lookupTimeout = 2 * time.Second
	// stubHostLife is how long a stub's host is reused. Anybody can ask for a stub.
	stubHostLife = 30 * time.Second
)

// stubHosts chooses the host that an RMI stub names on a port with TLS. A current JDK verifies that
// the certificate is valid for that host, whichever address the user has typed. But a certificate
// may also name other brokers, or an alias of several, and lead the client to another broker.
type stubHosts struct {
	bound   string // the host that the port listens on
	machine string // the machine's name, or ""
	own     func() []netip.Addr
	lookUp  func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu      sync.Mutex
	chosen  map[netip.Addr]string // by the address to which a client has connected
	expires time.Time
}

func newStubHosts(address string) *stubHosts {
	bound, _, _ := net.SplitHostPort(address) // it has been listened on
	machine, _ := os.Hostname()
	return &stubHosts{bound: bound, machine: machine, own: machineAddresses,
		lookUp: net.DefaultResolver.LookupNetIP}
}

// machineAddresses returns the sorted addresses of the machine's interfaces, except those that are
// valid on one link only.
func machineAddresses() (all []netip.Addr) {
	found, _ := net.InterfaceAddrs() // without them, only a client's own choice counts
	for _, a := range found {
		if p, err := netip.ParsePrefix(a.String()); err == nil && !p.Addr().IsLinkLocalUnicast() {
			all = append(all, p.Addr())
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all
}

// portIdentity returns a text that differs between the JMX ports of two brokers, and as a rule
// stays the same over a restart. Two brokers may have the same name.
func portIdentity(l net.Listener) string {
	machine, _ := os.Hostname()
	return fmt.Sprint(machine, " ", l.Addr(), " ", machineAddresses())
}

// hostFor returns the host for a client that has connected to the address local.
func (s *stubHosts) hostFor(certificate *x509.Certificate, local netip.Addr) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now(); now.After(s.expires) {
		s.chosen = map[netip.Addr]string{}
		s.expires = now.Add(stubHostLife)
	}
	if s.chosen[local] == "" {
		s.chosen[local] = s.choose(certificate, local)
	}
	return s.chosen[local]
}

func (s *stubHosts) choose(certificate *x509.Certificate, local netip.Addr) string {
	names := certificate.DNSNames
	if len(names) == 0 { // Java then checks the common name
		names = []string{certificate.Subject.CommonName}
	}
	bound, err := netip.ParseAddr(s.bound)
	candidates := []string{local.String()}
	if err != nil { // it is a name
		candidates = append(candidates, s.bound)
	}
	if local.IsLoopback() {
		candidates = append(candidates, "localhost")
	}
	listensOnAll := s.bound == "" || bound.IsUnspecified()
	if listensOnAll {
		candidates = append(candidates, s.machine)
	}
	for _, host := range candidates {
		isCertified := certificate.VerifyHostname(host) == nil || slices.Contains(names, host)
		if host != "" && isCertified {
			return host
		}
	}
	// The machine's full name goes first, because an alias may move to another broker.
	isFullName := func(name string) bool { return strings.HasPrefix(name, s.machine+".") }
	if i := slices.IndexFunc(names, isFullName); i >= 0 {
		names = slices.Concat(names[i:i+1], names)
	}
	served := []netip.Addr{local}
	if listensOnAll {
		served = append(served, s.own()...)
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	for _, name := range names {
		if name != "localhost" && !strings.Contains(name, "*") && s.leadsTo(ctx, name, served) {
			return name
		}
	}
	return local.String() // an older JDK accepts it, and a newer one fails
}

// leadsTo reports whether a name has addresses of the family of served[0], and all are in served.
func (s *stubHosts) leadsTo(ctx context.Context, name string, served []netip.Addr) bool {
	network := "ip6"
	if served[0].Is4() {
		network = "ip4"
	}
	found, err := s.lookUp(ctx, network, name)
	isElsewhere := func(a netip.Addr) bool {
		// Debian gives the machine's own names the address 127.0.1.1.
		isOwnName := a.IsLoopback() && len(served) > 1
		return !isOwnName && !slices.Contains(served, a.Unmap())
	}
	return err == nil && len(found) > 0 && !slices.ContainsFunc(found, isElsewhere)
}
