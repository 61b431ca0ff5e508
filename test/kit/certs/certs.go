// Package certs makes certificate authorities, certificates, stores and revocation lists for tests.
//
//	ca := certs.NewCA(t, "Test CA")
//	broker := ca.Issue("CN=localhost", certs.Hosts("localhost", "127.0.0.1"))
//	xml := certs.SSLContext(t, broker, ca)    // a whole <sslContext> element
//	config := ca.ClientConfig(ca.Issue("CN=alice,O=Shop"))
package certs

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"hopwire/test/kit/must"
)

// Password protects every store and key.
const Password = "changeit"

// Identity is a certificate with its key.
type Identity struct {
	Certificate *x509.Certificate
	Key         *ecdsa.PrivateKey
	Issuer      *Identity // nil if it is self-signed

	t testing.TB
}

// Option changes a certificate before it is signed.
type Option func(*x509.Certificate)

// Hosts adds names and IP addresses as subject alternative names.
func Hosts(hosts ...string) Option {
	return func(c *x509.Certificate) {
		for _, h := range hosts {
			if ip := net.ParseIP(h); ip != nil {
				c.IPAddresses = append(c.IPAddresses, ip)
			} else {
				c.DNSNames = append(c.DNSNames, h)
			}
		}
	}
}

// Loopback makes a certificate valid for localhost and 127.0.0.1.
var Loopback = Hosts("localhost", "127.0.0.1")

// ExpiresIn replaces the default of a year. A negative time makes an expired certificate.
func ExpiresIn(d time.Duration) Option {
	return func(c *x509.Certificate) { c.NotAfter = time.Now().Add(d) }
}

// Authority makes a certificate that can issue others.
func Authority(c *x509.Certificate) {
	c.IsCA, c.BasicConstraintsValid = true, true
	c.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
}

// ServerOnly gives a certificate the extended key usage serverAuth, and no other.
func ServerOnly(c *x509.Certificate) {
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
}

// NewCA returns a root authority with a common name.
func NewCA(t testing.TB, name string) *Identity { return SelfSigned(t, "CN="+name, Authority) }

// SelfSigned returns a certificate like that of keytool -genkeypair. For subject, see Issue.
func SelfSigned(t testing.TB, subject string, options ...Option) *Identity {
	return create(t, nil, subject, options)
}

// Issue returns a certificate signed by id. subject is written as Java prints it, from the parts
// CN, OU, O, L, ST and C: "CN=alice, O=Shop".
func (id *Identity) Issue(subject string, options ...Option) *Identity {
	return create(id.t, id, subject, options)
}

func create(t testing.TB, issuer *Identity, subject string, options []Option) *Identity {
	const year = 365 * 24 * time.Hour
	id := &Identity{Issuer: issuer, t: t}
	id.Key = must.Value(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	c := &x509.Certificate{Subject: name(subject), NotBefore: time.Now().Add(-year),
		NotAfter: time.Now().Add(year)}
	for _, o := range options {
		o(c)
	}
	parent, key := c, id.Key
	if issuer != nil {
		parent, key = issuer.Certificate, issuer.Key
	}
	der := must.Value(x509.CreateCertificate(rand.Reader, c, parent, id.Key.Public(), key))
	id.Certificate = must.Value(x509.ParseCertificate(der))
	return id
}

func name(subject string) (n pkix.Name) {
	types := map[string]int{"CN": 3, "C": 6, "L": 7, "ST": 8, "O": 10, "OU": 11}
	for _, part := range slices.Backward(strings.Split(subject, ",")) {
		key, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		n.ExtraNames = append(n.ExtraNames,
			pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{2, 5, 4, types[key]}, Value: value})
	}
	return n
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// Chain returns the certificate followed by its issuers.
func (id *Identity) Chain() (chain []*x509.Certificate) {
	for ; id != nil; id = id.Issuer {
		chain = append(chain, id.Certificate)
	}
	return chain
}

// TLS returns the identity for a tls.Config.
func (id *Identity) TLS() tls.Certificate {
	c := tls.Certificate{PrivateKey: id.Key, Leaf: id.Certificate}
	for _, x := range id.Chain() {
		c.Certificate = append(c.Certificate, x.Raw)
	}
	return c
}

// ClientConfig returns a configuration that trusts id, and presents one of own if it is asked.
func (id *Identity) ClientConfig(own ...*Identity) *tls.Config {
	c := &tls.Config{RootCAs: x509.NewCertPool()}
	c.RootCAs.AddCert(id.Certificate)
	for _, o := range own {
		c.Certificates = append(c.Certificates, o.TLS())
	}
	return c
}

// CertificatePEM returns the certificate alone, for a trust store.
func (id *Identity) CertificatePEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: id.Certificate.Raw})
}

// KeyPEM returns the private key.
func (id *Identity) KeyPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY",
		Bytes: must.Value(x509.MarshalPKCS8PrivateKey(id.Key))})
}

// PEM returns a key store: the key and the chain.
func (id *Identity) PEM() []byte {
	out := id.KeyPEM()
	for ; id != nil; id = id.Issuer {
		out = append(out, id.CertificatePEM()...)
	}
	return out
}

// PKCS12 returns a key store.
func (id *Identity) PKCS12() []byte {
	return must.Value(pkcs12.Modern2023.Encode(id.Key, id.Certificate, id.Chain()[1:], Password))
}

// JKS returns a store with a key entry for own, unless that is nil, and trusted certificates.
func JKS(own *Identity, trusted ...*Identity) []byte {
	store := jks.New()
	if own != nil {
		e := jks.PrivateKeyEntry{PrivateKey: must.Value(x509.MarshalPKCS8PrivateKey(own.Key))}
		for _, c := range own.Chain() {
			e.CertificateChain = append(e.CertificateChain, jks.Certificate{Type: "X.509", Content: c.Raw})
		}
		check(store.SetPrivateKeyEntry("key", e, []byte(Password)))
	}
	for i, id := range trusted {
		check(store.SetTrustedCertificateEntry(fmt.Sprint("trusted", i), jks.TrustedCertificateEntry{
			Certificate: jks.Certificate{Type: "X.509", Content: id.Certificate.Raw}}))
	}
	var out bytes.Buffer
	check(store.Store(&out, []byte(Password)))
	return out.Bytes()
}

// CRL returns a revocation list of id in PEM, issued a day ago, which expires after validFor.
func (id *Identity) CRL(validFor time.Duration, revoked ...*Identity) []byte {
	issued := time.Now().Add(-24 * time.Hour)
	l := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: issued,
		NextUpdate: time.Now().Add(validFor)}
	for _, r := range revoked {
		l.RevokedCertificateEntries = append(l.RevokedCertificateEntries,
			x509.RevocationListEntry{SerialNumber: r.Certificate.SerialNumber, RevocationTime: issued})
	}
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL",
		Bytes: must.Value(x509.CreateRevocationList(rand.Reader, l, id.Certificate, id.Key))})
}

// File writes data into a new temporary directory, and returns the path.
func File(t testing.TB, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// SSLContext writes a key store for own and a trust store, and returns the <sslContext> child of
// <broker> that names them. ActiveMQ can read it too.
func SSLContext(t testing.TB, own *Identity, trusted ...*Identity) string {
	t.Helper()
	return fmt.Sprintf(`<sslContext><sslContext keyStore="%s" keyStorePassword="%s"`+
		` trustStore="%s" trustStorePassword="%[2]s"/></sslContext>`,
		File(t, "broker.p12", own.PKCS12()), Password, File(t, "trust.jks", JKS(nil, trusted...)))
}
