package web

import (
	"crypto/x509"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// certifiedHost returns the host that an RMI stub names on a port with TLS. A current JDK verifies
// that the certificate is valid for that host, whichever address the user has typed. bound is the
// host that the port listens on, and local the address to which the client has connected.
func certifiedHost(certificate *x509.Certificate, bound string, local netip.Addr) string {
	names := certificate.DNSNames
	if len(names) == 0 { // Java then checks the common name
		names = []string{certificate.Subject.CommonName}
	}
	isCertified := func(host string) bool {
		return certificate.VerifyHostname(host) == nil || slices.Contains(names, host)
	}
	boundAddress, err := netip.ParseAddr(bound)
	machine, _ := os.Hostname() // "" is in no certificate
	candidates := []string{local.String()}
	if err != nil { // it is a name
		candidates = append(candidates, bound)
	}
	if local.IsLoopback() {
		candidates = append(candidates, "localhost")
	}
	// The machine's names need not lead to a port that listens on loopback only.
	if !boundAddress.IsLoopback() {
		candidates = append(candidates, machine)
		others := slices.DeleteFunc(slices.Clone(certificate.DNSNames), func(name string) bool {
			return name == "localhost" || strings.Contains(name, "*")
		})
		isOwn := func(name string) bool { return strings.HasPrefix(name, machine+".") }
		if i := slices.IndexFunc(others, isOwn); i >= 0 {
			candidates = append(candidates, others[i])
		}
		candidates = append(candidates, others...)
	}
	for _, host := range candidates {
		if host != "" && isCertified(host) {
			return host
		}
	}
	return local.String() // an older JDK accepts it
}
