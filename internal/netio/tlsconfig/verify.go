package tlsconfig

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/clip"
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

// maxChain is the most certificates of a peer that are looked at.
const maxChain = 32

// verify returns the chain from a peer's certificate to the trust store.
func (c *Credentials) verify(presented []*x509.Certificate, use x509.ExtKeyUsage, now time.Time,
) ([]*x509.Certificate, error) {
	presented = presented[:min(len(presented), maxChain)]
	leaf := presented[:1]
	// Java does not examine a certificate that is itself in the trust store, not even its dates.
	// keytool's are valid for 90 days by default, so working networks run on expired ones.
	if c.trustsItself(leaf[0], now) {
		if err := checkRevocation(c.Revocations, leaf, now); err != nil {
			return nil, err
		}
		return leaf, nil
	}
	chains, err := c.buildChains(presented, use, now)
	if err != nil {
		return nil, c.explainUntrusted(presented, use, err, now)
	}
	if err := checkPurpose(leaf[0], use); err != nil {
		return nil, err
	}
	for _, chain := range chains {
		if err = cmp.Or(checkConstraints(chain), checkRevocation(c.Revocations, chain, now)); err == nil {
			return chain, nil
		}
	}
	return nil, err
}

// trustsItself reports whether a peer's own certificate is in the trust store.
func (c *Credentials) trustsItself(leaf *x509.Certificate, now time.Time) bool {
	if c.Anchors == nil && c.Trusted != nil { // only Verify can look into a pool
		bare := *leaf
		bare.UnhandledCriticalExtensions = nil
		chains, _ := bare.Verify(x509.VerifyOptions{Roots: c.Trusted, CurrentTime: leaf.NotBefore,
			KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		return len(chains) > 0 && len(chains[0]) == 1
	}
	// Java trusts a subject with its key, and so a certificate renewed by keytool -selfcert. The
	// owner of a revoked certificate must not get in that way, under a new serial number.
	return slices.ContainsFunc(c.Anchors, func(a *x509.Certificate) bool {
		return bytes.Equal(a.RawSubject, leaf.RawSubject) &&
			bytes.Equal(a.RawSubjectPublicKeyInfo, leaf.RawSubjectPublicKeyInfo) &&
			(a.Equal(leaf) || checkRevocation(c.Revocations, []*x509.Certificate{a}, now) == nil)
	})
}

// buildChains has package x509 verify a peer's certificates. It gives it copies, in which equal
// names have equal bytes, and the critical extensions that this package checks count as known. The
// chains have the originals.
func (c *Credentials) buildChains(presented []*x509.Certificate, use x509.ExtKeyUsage,
	now time.Time) ([][]*x509.Certificate, error) {
	originals := map[*x509.Certificate]*x509.Certificate{}
	adapt := func(original *x509.Certificate) *x509.Certificate {
		adapted := *original
		adapted.UnhandledCriticalExtensions = unknownCritical(original)
		if c.Anchors != nil { // a pool alone cannot be adapted
			adapted.RawIssuer = []byte(strings.Join(canonical(original.RawIssuer), ","))
			adapted.RawSubject = []byte(strings.Join(canonical(original.RawSubject), ","))
		}
		originals[&adapted] = original
		return &adapted
	}
	o := x509.VerifyOptions{Roots: c.Trusted, Intermediates: x509.NewCertPool(), CurrentTime: now,
		KeyUsages: []x509.ExtKeyUsage{use}}
	for _, issuer := range presented[1:] {
		o.Intermediates.AddCert(adapt(issuer))
	}
	if c.Anchors != nil {
		o.Roots = x509.NewCertPool()
	}
	for _, a := range c.Anchors {
		hasIssued := func(p *x509.Certificate) bool { return NamesIssuer(p, a) }
		if canIssue(a) && slices.ContainsFunc(presented, hasIssued) {
			o.Roots.AddCert(adapt(a))
		}
	}
	chains, err := adapt(presented[0]).Verify(o)
	for _, chain := range chains {
		for i, member := range chain {
			chain[i] = cmp.Or(originals[member], member)
		}
	}
	return chains, err
}

// canIssue reports whether a certificate may be an issuer. X.509 has a CA flag since version 3.
func canIssue(c *x509.Certificate) bool { return c.IsCA || c.Version < 3 }

// CheckHostName is checkName for an address that has the option verifyHostName.
func CheckHostName(c *x509.Certificate, host string) error {
	if err := checkName(c, host); err != nil {
		return fmt.Errorf("%w, or set verifyHostName=false", err)
	}
	return nil
}

// checkName fails unless a certificate is for a host. As in Java, the common name counts if the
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
		" subject alternative names", shown(strings.Join(all, ", ")), host, kind)
}

// Subject returns a certificate's subject in quotes, short enough for a line of the log.
func Subject(c *x509.Certificate) string {
	name := c.Subject.String()
	if name == "" {
		name = strings.Join(c.DNSNames, ", ")
	}
	return fmt.Sprintf("%q", shown(name))
}

// Date formats the start or end of a period of validity.
func Date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

// maxShownBytes limits a text that a peer has chosen.
const maxShownBytes = 200

func shown(text string) string {
	return clip.WithDots(text, maxShownBytes)
}
