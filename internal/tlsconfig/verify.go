package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// Credentials are the keys that one side presents, and the peers that it trusts. They must not
// change once they are in use.
type Credentials struct {
	Certificates []tls.Certificate
	// Trusted is the trust store. If it is nil, servers are verified with the system's certificate
	// authorities, and no client certificate is accepted.
	Trusted *x509.CertPool
	// Anchors are the certificates in Trusted, if they are known.
	Anchors []*x509.Certificate
	// Revocations are the lists of crlPath; nil checks no revocation.
	Revocations []*RevocationList
}

// Source supplies the current credentials. It must be safe for concurrent use.
type Source interface{ Credentials() *Credentials }

// verify returns the chain from a peer's certificate to the trust store.
func (c *Credentials) verify(presented []*x509.Certificate, use x509.ExtKeyUsage, now time.Time,
) ([]*x509.Certificate, error) {
	leaf := presented[0]
	o := x509.VerifyOptions{Roots: c.Trusted, Intermediates: x509.NewCertPool(), CurrentTime: now,
		KeyUsages: []x509.ExtKeyUsage{use}}
	for _, issuer := range presented[1:] {
		o.Intermediates.AddCert(issuer)
	}
	if slices.ContainsFunc(c.Anchors, func(a *x509.Certificate) bool {
		return bytes.Equal(a.RawSubject, leaf.RawSubject) &&
			bytes.Equal(a.RawSubjectPublicKeyInfo, leaf.RawSubjectPublicKeyInfo) &&
			checkRevocation(c.Revocations, []*x509.Certificate{a}, now) == nil
	}) {
		// Java trusts a subject with its key, and so a certificate renewed by keytool -selfcert. The
		// owner of a revoked certificate must not get in that way, under a new serial number.
		o.Roots = x509.NewCertPool()
		o.Roots.AddCert(leaf)
	}
	chains, err := leaf.Verify(o)
	if err != nil {
		// Java does not look at the dates of a certificate that is itself in the trust store. keytool's
		// are valid for 90 days by default, so working networks run on expired ones.
		o.CurrentTime, o.Intermediates = leaf.NotBefore, nil
		if chains, _ = leaf.Verify(o); len(chains) == 0 || len(chains[0]) > 1 {
			return nil, explainUntrusted(presented, err, now)
		}
	}
	for _, chain := range chains {
		if err = checkRevocation(c.Revocations, chain, now); err == nil {
			return chain, nil
		}
	}
	return nil, err
}

// explainUntrusted turns the error of x509's Verify into one that names the certificate.
func explainUntrusted(presented []*x509.Certificate, err error, now time.Time) error {
	leaf := presented[0]
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		switch c := invalid.Cert; {
		case invalid.Reason == x509.Expired && now.Before(c.NotBefore):
			return fmt.Errorf("certificate %s is not valid before %s; check the clocks", Subject(c),
				Date(c.NotBefore))
		case invalid.Reason == x509.Expired:
			return fmt.Errorf("certificate %s expired on %s; renew it", Subject(c), Date(c.NotAfter))
		case invalid.Reason == x509.IncompatibleUsage:
			return fmt.Errorf("the extended key usage of certificate %s does not allow this side of a"+
				" connection; issue it for serverAuth and clientAuth", Subject(leaf))
		}
	}
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	_, noRoots := errors.AsType[x509.SystemRootsError](err)
	switch last := presented[len(presented)-1]; {
	case !unknown && !noRoots:
		return fmt.Errorf("certificate %s is not accepted: %s", Subject(leaf), clip(err.Error()))
	case strings.Contains(err.Error(), "insecure algorithm"):
		return fmt.Errorf("certificate %s or its issuer is signed with SHA-1 or MD5; issue it again"+
			" with SHA-256", Subject(leaf))
	case bytes.Equal(leaf.RawIssuer, leaf.RawSubject):
		return fmt.Errorf("unknown issuer: certificate %s is self-signed; add it to the trust store",
			Subject(leaf))
	default:
		return fmt.Errorf("unknown issuer %q of certificate %s; add the issuer to the trust store",
			clip(last.Issuer.String()), Subject(leaf))
	}
}

// CheckHostName is checkName for an address that has the option verifyHostName.
func CheckHostName(c *x509.Certificate, host string) error {
	if err := checkName(c, host); err != nil {
		return fmt.Errorf("%w, or set verifyHostName=false", err)
	}
	return nil
}

// checkName reports whether a certificate is for a host. As in Java, the common name counts if the
// certificate has no DNS names, and an IP address must be among its alternative names.
func checkName(c *x509.Certificate, host string) error {
	named := *c
	if len(c.DNSNames) == 0 && c.Subject.CommonName != "" {
		named.DNSNames = []string{c.Subject.CommonName}
	}
	host, _, _ = strings.Cut(host, "%") // the zone of an IPv6 address
	if named.VerifyHostname(host) == nil {
		return nil
	}
	all := slices.Clone(named.DNSNames)
	for _, ip := range c.IPAddresses {
		all = append(all, ip.String())
	}
	kind := "name"
	if net.ParseIP(host) != nil {
		kind = "IP address"
	}
	return fmt.Errorf("wrong name: the certificate is for %q, not for %s; add that %s to its"+
		" subject alternative names", clip(strings.Join(all, ", ")), host, kind)
}

// Subject returns a certificate's subject in quotes, short enough for a line of the log.
func Subject(c *x509.Certificate) string {
	name := c.Subject.String()
	if name == "" {
		name = strings.Join(c.DNSNames, ", ")
	}
	return fmt.Sprintf("%q", clip(name))
}

// Date formats the start or end of a period of validity.
func Date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

// maxShownBytes limits a text that a peer has chosen.
const maxShownBytes = 200

func clip(text string) string {
	if len(text) <= maxShownBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxShownBytes], "") + "..."
}
